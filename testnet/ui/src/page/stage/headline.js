// The top of the stage: the sentence, one line below it, and the link to the explorer.

import { byId, html, setAttribute, setText } from "../common/dom.js";
import { linkToHome } from "../state/explorers.js";
import { figure, say } from "../common/words.js";

/** These sentences about the network's state add nothing to the headline. */
const MINING = ["condition.mining", "condition.pace"];
const USUAL = [...MINING, "condition.in-sync", "condition.held"];
/** An attack causes these, and its own picture explains them. */
const USUAL_IN_ATTACK = [...USUAL, "condition.tied", "condition.catching-up"];
/** The last digit of a probability, as in the terminal. */
const PRECISION = 0.0001;

/**
 * The network's state, if it says more than the headline.
 * @param {import("../state/state.js").ViewModel} model
 */
export function statusOf({ condition, runningAttack }) {
    const usual = runningAttack ? USUAL_IN_ATTACK : USUAL;
    if (condition.every(({ said }) => usual.includes(said.key))) return "";
    return condition.map(({ said }) => say(said.key, said.values)).join(" ");
}

/**
 * A probability in percent. No attack is certain or hopeless, so it is never rounded to 100 or 0.
 * @param {number} probability
 */
export function chanceInWords(probability) {
    const inPercent = (/** @type {number} */ part) => `${figure(100 * part, 2)}\u00a0%`;

    if (probability > 1 - PRECISION) return say("stage.above", { share: inPercent(1 - PRECISION) });
    if (probability < PRECISION) return say("stage.below", { share: inPercent(PRECISION) });
    return inPercent(probability);
}

/** @param {Record<string, any>} attack */
const oddsOf = (attack) =>
    say("stage.odds", { chance: chanceInWords(attack.probability_by_theory), n: attack.give_up_at });

/** @param {import("../state/state.js").ViewModel} model */
function invitation({ condition }) {
    const mining = condition.find(({ said }) => MINING.includes(said.key));
    return mining ? `${say("stage.spacing", mining.said.values)} ${say("stage.click")}` : say("stage.click");
}

export class Headline {
    /** @param {import("../state/state.js").ViewModel} model */
    constructor(model) {
        this.model = model;
        /** The sentence that is written, as JSON. */
        this.written = "";
    }

    /** @param {import("../state/sentence.js").Part[]} sentence */
    write(sentence) {
        const key = JSON.stringify(sentence);
        if (key === this.written) return;
        this.written = key;

        const spans = sentence.map(({ text, tone }) =>
            html("span", { class: tone && tone !== "plain" ? `t-${tone}` : null }, text),
        );
        byId("sentence").replaceChildren(...spans);
    }

    /** Draws everything but the sentence. */
    draw() {
        const { model } = this;
        const attack = model.runningAttack;

        // Other scenes pause the miners and cut links themselves, and explain that in their own words.
        const status = attack || !model.isScene ? statusOf(model) : "";
        setText(byId("condition"), status);
        setText(byId("attack-odds"), attack ? oddsOf(attack) : "");
        setText(byId("invitation"), status || attack || model.isScene ? "" : invitation(model));

        const explorer = linkToHome(model);
        setAttribute(byId("to-explorer"), "href", explorer);
        setAttribute(byId("to-explorer"), "hidden", explorer ? null : "");
    }
}
