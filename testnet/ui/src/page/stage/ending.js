// The last screen of an attack. Below the picture of the double spend, the bill takes the place of the network, the
// people and the buttons. moments.js decides how long it stays.

import { drawBill } from "./bill.js";
import { byId, rescueFocus, setText } from "../common/dom.js";
import { MAJORITY, MINORITY } from "../course/scenes/attack.js";
import { onPress } from "../common/press.js";
import { percent, say } from "../common/words.js";

/**
 * How the race ended, in one sentence.
 * @param {Record<string, any>} attack
 * @param {import("../state/lanes.js").Lane[]} lanes
 */
export function summaryOf(attack, [honest, hers]) {
    const counts = { hers: hers.blocks, n: honest.blocks };

    if (!attack.verdict.double_spent) {
        const wasTooLate = attack.story_said?.some(({ key }) => key === "story.too-late");
        return wasTooLate ? say("ending.too-late") : say("ending.gave-up", counts);
    }

    if (honest.paidIn === null) return say("ending.unconfirmed", counts);
    return honest.paidIn === 1 ? say("ending.replaced", counts) : say("ending.replaced-more", counts);
}

/**
 * The same attack from the other side of one half.
 * @param {Record<string, any>} attack
 * @returns {import("../course/scenes/attack.js").Terms}
 */
const otherTerms = ({ share, confirmations }) => ({
    share: share > 0.5 ? MINORITY.share : MAJORITY.share,
    confirmations,
});

export class Ending {
    /**
     * @param {import("../state/state.js").ViewModel} model
     * @param {import("../course/scenes/card.js").Card} card
     */
    constructor(model, card) {
        this.model = model;
        this.card = card;
        this.root = byId("ending");
        /** The record that is drawn. @type {Record<string, any> | null} */
        this.attack = null;
        /** Why no other attack could follow this one. @type {{ attack: object, problem: string } | null} */
        this.refusal = null;

        this.retry = /** @type {HTMLButtonElement} */ (byId("retry-attack"));
        this.retry.disabled = !model.source.allowed;
        this.retry.hidden = !model.source.allowed;
        onPress(this.retry, () => void this.tryAgain());
        byId("leave-ending").addEventListener("click", () => model.leaveEnding());
    }

    /** If the next attack is refused, this screen stays, and shows the reason. */
    async tryAgain() {
        const { attack, card, model } = this;
        const problem = await card.showAttack(otherTerms(attack));
        if (!problem || model.lastAttackStart !== attack.started_ms) return;

        card.close();
        model.moments.end(attack, model.latest);
        this.refusal = { attack, problem };
    }

    /** Does what the dark button says. Returns false if it is not shown: a scene has a button of its own. */
    forward() {
        if (!this.attack || this.card.scene) return false;
        this.model.leaveEnding();
        return true;
    }

    /** @param {import("../state/show.js").Shown} shown */
    draw({ ending, doubleSpend }) {
        setText(byId("ending-problem"), ending && this.refusal?.attack === ending ? this.refusal.problem : "");
        if (ending === this.attack) return;
        this.attack = ending;
        this.root.hidden = !ending;
        byId("ending-summary").hidden = !ending;
        byId("stage").classList.toggle("ended", Boolean(ending));

        if (!ending) {
            rescueFocus(byId("watch-attack"), this.card.title);
            return;
        }

        setText(byId("ending-summary"), summaryOf(ending, doubleSpend.lanes));
        drawBill(byId("bill"), ending.verdict);
        setText(this.retry, say("ending.retry", { share: percent(otherTerms(ending).share) }));

        // On a phone, the reader may have scrolled down to the network.
        if (!byId("stage").hidden) window.scrollTo(0, 0);
        rescueFocus(this.root);
    }
}
