// The row of buttons at the bottom of the stage. Three of them open a drawer above the row: the form for a payment, the
// scenes, and everything else.

import { byId, html, setAttribute, setText } from "../common/dom.js";
import { ATTACK } from "../course/scenes/attack.js";
import { onPress } from "../common/press.js";
import { leftHalf } from "../course/scenes/scenes.js";
import { say } from "../common/words.js";

/** @param {string} selector */
const buttons = (selector) => /** @type {HTMLButtonElement[]} */ ([...byId("bar").querySelectorAll(selector)]);

/** @param {HTMLElement} opener */
const drawerOf = (opener) => byId(opener.getAttribute("aria-controls"));

export class Bar {
    /**
     * @param {import("../state/state.js").ViewModel} model
     * @param {import("../details/controls.js").Controls} controls
     * @param {import("../course/scenes/card.js").Card} card
     */
    constructor(model, controls, card) {
        this.model = model;
        this.controls = controls;
        this.speeds = buttons("#speeds > button");
        this.openers = buttons("[aria-controls]");
        /** The button whose drawer is open. @type {HTMLElement | null} */
        this.opener = null;
        /** The speed to which the miners return after a pause. */
        this.lastSpeed = 1;

        this.offerControls();
        this.offerScenes(card);
        this.offerDrawers();
        for (const button of buttons("button:is([data-control], [data-scene]), #speeds > button"))
            button.disabled = !controls.allowed;
    }

    offerControls() {
        const { model } = this;
        onPress(byId("do-crowd"), () => this.ask("crowd", { on: !model.crowd }));
        onPress(byId("do-split"), () => this.ask("partition", { side: leftHalf(model) }));
        onPress(byId("do-heal"), () => this.ask("heal"));

        onPress(byId("do-pause"), () => this.ask("speed", { factor: model.speed > 0 ? 0 : this.lastSpeed }));
        for (const button of this.speeds) onPress(button, () => this.ask("speed", { factor: Number(button.value) }));
    }

    /** @param {import("../course/scenes/card.js").Card} card */
    offerScenes(card) {
        byId("watch-tour").addEventListener("click", () => card.start("payment", "showing"));
        byId("watch-attack").addEventListener("click", () => card.showAttack());
        // A simulated network adds buttons of its own to the row.
        if (this.model.source.isSimulated) setText(byId("watch-attack"), say("bar.attack"));

        for (const { id, title } of card.scenes.filter((scene) => scene.id !== ATTACK)) {
            const button = html("button", { type: "button", "data-scene": id }, title);
            button.addEventListener("click", () => card.start(id));
            byId("scene-list").append(button);
        }
        card.onStart = () => this.open(null);
    }

    offerDrawers() {
        for (const opener of this.openers)
            opener.addEventListener("click", () => this.open(opener === this.opener ? null : opener));

        window.addEventListener("keydown", (event) => {
            if (event.key !== "Escape") return;
            this.opener?.focus();
            this.open(null);
        });
    }

    /**
     * Opens the drawer of a button, and closes the others.
     * @param {HTMLElement | null} opener
     */
    open(opener) {
        this.opener = opener;
        for (const one of this.openers) {
            setAttribute(one, "aria-expanded", String(one === opener));
            drawerOf(one).hidden = one !== opener;
        }

        // A drawer comes before the row, so Tab would not lead into it.
        if (opener) drawerOf(opener).focus();
    }

    /**
     * The bar shows only errors. The stage shows the effect of a successful action, which may come before the answer.
     * So the button does not wait for the answer.
     */
    ask(action, body = {}) {
        this.controls.send(action, body, byId("network-answer"));
    }

    draw() {
        const { crowd, speed } = this.model;

        // A class refuses a rush hour.
        byId("do-crowd").hidden = Boolean(this.model.class);
        setText(byId("do-crowd"), crowd ? say("bar.crowd.end") : say("bar.crowd"));

        const links = [...this.model.links.values()];
        const needsHealing = links.some((link) => link.state === "cut" || link.delay_ms);
        byId("do-heal").hidden = !needsHealing;
        byId("do-split").hidden = needsHealing || links.length === 0;

        if (speed > 0) this.lastSpeed = speed;
        setText(byId("do-pause"), speed > 0 ? say("bar.pause-miners") : say("bar.resume"));
        for (const button of this.speeds) setAttribute(button, "aria-pressed", String(Number(button.value) === speed));
    }
}
