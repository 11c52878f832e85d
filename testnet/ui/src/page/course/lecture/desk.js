// This page's end of the line to the lecturer's window (notes.js): it opens the window, tells it what to show, and does
// what its buttons ask for.

import { byId, setText } from "../../common/dom.js";
import { say } from "../../common/words.js";

export class Desk {
    /** @param {import("../../page.js").Page} page */
    constructor(page) {
        this.page = page;
        /** @type {Window | null} */
        this.window = null;
        window.addEventListener("message", (event) => this.hear(event));
        byId("class-notes").addEventListener("click", () => this.open());
    }

    /** The window is the same page with another address, because a page from disk may open nothing else. */
    open() {
        const opened = window.open(
            `${location.href.replace(/#.*$/, "")}#notes`,
            "tallystick-notes",
            "popup,width=1200,height=700",
        );
        setText(byId("lecture-problem"), opened ? "" : say("lecture.blocked"));
    }

    /** The window asks once a second, so it also finds this page after that was loaded again. */
    hear({ source, data }) {
        if (!data?.lecture || source?.opener !== window) return;
        const { lecture, class: own } = this.page;
        this.window = source;
        if (data.lecture === "restart") lecture.restart();
        else if (data.lecture === "class") {
            if (own.report) own.press(data.button, data.name);
        } else if (data.lecture !== "hello") lecture.act(data.lecture);
        this.tell();
    }

    tell() {
        if (!this.window) return;
        const { lecture, class: own, card, foot, question } = this.page;
        const { asked, votes } = question;
        const told = {
            plan: lecture.report,
            class: own.report,
            scene: card.scene?.title ?? null,
            question:
                asked && votes.hasVoters
                    ? { answers: asked.answers, counts: votes.counts, turnout: votes.turnout }
                    : null,
            press: own.isCalled ? say("class.hide-code") : foot.label,
            isBlank: !byId("blank").hidden,
        };
        this.window.postMessage({ notes: told.plan || told.class ? told : null }, "*");
    }
}
