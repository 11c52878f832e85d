// The bar at the bottom of the stage, with the actions that a lecturer needs most. Above it, a real network shows its
// state, and the ways to the tour and the attack.

import { byId, setAttribute, setText } from "../common/dom.js";
import { MAJORITY, leftHalf } from "../course/scenes/scenes.js";
import { say } from "../common/words.js";

export class Bar {
    /**
     * @param {import("../state/state.js").ViewModel} model
     * @param {import("../details/controls.js").Controls} controls
     * @param {import("../course/scenes/card.js").Card} card
     */
    constructor(model, controls, card) {
        this.model = model;
        this.controls = controls;
        const click = (id, act) => byId(id).addEventListener("click", act);
        click("do-pay", () => card.show(byId("pay").hidden ? "pay" : "scene"));
        click("do-crowd", () => this.ask("crowd", { on: !model.crowd }));
        click("do-split", () => this.ask("partition", { side: leftHalf(model) }));
        click("do-heal", () => this.ask("heal"));
        click("watch-tour", () => card.start("payment", "showing"));
        click("do-scenes", () => card.menu());
        this.speeds = /** @type {HTMLButtonElement[]} */ ([...document.querySelectorAll("#speeds button")]);
        for (const button of this.speeds)
            button.addEventListener("click", () => this.ask("speed", { factor: Number(button.value) }));
        for (const id of ["do-pay", "do-crowd", "do-split", "do-heal", "watch-tour", "attack-share", "watch-attack"])
            /** @type {HTMLButtonElement} */ (byId(id)).disabled = !controls.allowed;
        for (const button of this.speeds) button.disabled = !controls.allowed;
        this.offerAttack(card);
    }

    /** @param {import("../course/scenes/card.js").Card} card */
    offerAttack(card) {
        const button = byId("watch-attack");
        const share = /** @type {HTMLSelectElement} */ (byId("attack-share"));
        share.value = String(Math.round(100 * MAJORITY.share));
        button.addEventListener("click", () => card.showAttack({ ...MAJORITY, share: Number(share.value) / 100 }));

        // A simulated network has its clock in the row above the bar, so a short form moves into the bar.
        if (this.model.source.isSimulated) {
            byId("do-scenes").before(byId("attack-choice"));
            setText(button, say("bar.attack"));
            share.previousElementSibling.classList.add("hidden");
        }
    }

    /** The bar shows only errors. The stage shows the effect of a successful action. */
    ask(action, body = {}) {
        return this.controls.send(action, body, byId("network-answer"));
    }

    draw() {
        const { condition } = this.model;
        byId("live").hidden = condition.length === 0;
        setText(byId("condition"), condition.map(({ said }) => say(said.key, said.values)).join(" "));

        // A class refuses a rush hour.
        byId("do-crowd").hidden = Boolean(this.model.class);
        setAttribute(byId("do-crowd"), "aria-pressed", String(Boolean(this.model.crowd)));

        const links = [...this.model.links.values()];
        const isCut = links.some((link) => link.state === "cut");
        byId("do-heal").hidden = !isCut && !links.some((link) => link.delay_ms);
        byId("do-split").hidden = isCut;
        for (const button of this.speeds)
            setAttribute(button, "aria-pressed", String(Number(button.value) === this.model.speed));
    }
}
