// The row at the bottom during a scene or a question. Its one dark button says what comes next, and is always in the
// same place.

import { byId, setText } from "../../common/dom.js";

export class Foot {
    /** @param {import("../../page.js").Page} page */
    constructor(page) {
        this.page = page;
        this.go = byId("go");
        /** A button loses the focus while it is hidden, and the next Enter would do nothing. */
        this.hadFocus = false;
        this.go.addEventListener("click", () => page.press());
        byId("again").addEventListener("click", () =>
            page.card.start(page.card.scene.id, "asking", page.card.play.terms),
        );
        byId("close-scene").addEventListener("click", () => {
            if (page.view === "stage") page.card.end(true);
            else page.question.close();
            /** @type {any} */ (page.steps[page.view])?.guess?.draw();
        });
    }

    /** What the next press does; null while it does nothing, and without a scene or a question. */
    get label() {
        const { question, card, view, model } = this.page;
        if (question.isShown) return question.label;
        return view === "stage" && model.source.allowed ? card.label : null;
    }

    draw() {
        const { label, go } = this;
        const { question, card, view, model } = this.page;
        const isScene = view === "stage" && card.scene !== null;
        byId("foot").hidden = !isScene && !question.isShown;
        byId("again").hidden = !isScene || !card.isOver || !model.source.allowed;
        byId("close-scene").hidden = !byId("again").hidden;
        setText(byId("awaited"), isScene ? card.note : "");
        if (!go.hidden) this.hadFocus = document.activeElement === go;
        const appears = go.hidden && label !== null;
        go.hidden = label === null;
        setText(go, label ?? "");
        if (appears && this.hadFocus && !question.isShown) go.focus({ preventScroll: true });
    }
}
