// The attack in the details: its phases, both chains from the fork on, the state of the merchant and of the attacker,
// the theory, the verdict and the bill.

import { drawBill } from "../stage/bill.js";
import { byId, html, setAttribute, setText, short } from "../common/dom.js";
import { chanceInWords } from "../stage/headline.js";
import { figure, say, told } from "../common/words.js";

const PHASES = ["preparing", "paying", "mining", "shipped", "publishing", "done"];
/** @type {Record<string, import("../common/words.js").Key>} */
const NAMES = {
    preparing: "race.preparing",
    paying: "race.paying",
    mining: "race.mining",
    shipped: "race.shipped",
    publishing: "race.publishing",
    done: "race.done",
};
/** A chain with more blocks than this is shortened. */
const LONGEST = 24;

export class Race {
    constructor(model) {
        this.model = model;
        this.panel = byId("race");
        this.phases = new Map(PHASES.map((phase) => [phase, html("li", { "data-phase": phase }, say(NAMES[phase]))]));
        byId("phases").append(...this.phases.values());
        this.story = [];
        this.bill = html("div", { class: "bill" });
        byId("verdict").after(this.bill);
    }

    draw() {
        const { attack } = this.model;
        this.panel.hidden = !attack;
        byId("no-race").hidden = Boolean(attack);
        /** @type {HTMLButtonElement} */ (byId("stop-attack")).disabled = !attack || attack.phase === "done";
        if (!attack) return;
        setAttribute(this.panel, "data-phase", attack.phase);
        const now = PHASES.indexOf(attack.phase);
        PHASES.forEach((phase, index) => {
            const item = this.phases.get(phase);
            setAttribute(item, "class", index < now || attack.phase === "done" ? "past" : null);
            setAttribute(item, "aria-current", index === now ? "step" : null);
        });
        const privately = attack.phase !== "publishing" && attack.phase !== "done";
        this.lane(byId("honest-lane"), attack.honest_blocks ?? 0, "honest", attack.confirmations);
        this.lane(
            byId("attacker-lane"),
            attack.attacker_blocks ?? 0,
            privately ? "attacker hidden-chain" : "attacker",
            null,
        );
        setText(
            byId("fork-point"),
            attack.fork_height !== null && attack.fork_height !== undefined
                ? say("race.fork", { height: attack.fork_height })
                : say("race.no-fork"),
        );
        const terms = say("race.terms", { percent: figure(100 * attack.share), n: attack.confirmations });
        setText(byId("odds"), [terms, inTheory(attack.probability_by_theory)].join(" "));
        setText(byId("merchant"), merchant(attack));
        setText(byId("attacker"), attacker(attack));
        this.tellStory((attack.story ?? []).map((line, index) => told(line, attack.story_said?.[index])));
        this.verdict(attack.verdict);
        drawBill(this.bill, attack.verdict);
    }

    lane(lane, count, kind, confirmations) {
        const shown = Math.min(count, LONGEST);
        const key = `${count} ${kind} ${confirmations}`;
        if (lane.dataset.key === key) return;
        lane.dataset.key = key;
        lane.dataset.count = count;
        const boxes = Array.from({ length: shown }, (_, index) => {
            const number = count - shown + index + 1;
            const confirms = confirmations !== null && number <= confirmations;
            return html("span", { class: `step ${kind}${confirms ? " confirms" : ""}` }, String(number));
        });
        const more = count > shown ? [html("span", { class: "faint" }, say("race.more", { n: count - shown }))] : [];
        lane.replaceChildren(...more, ...boxes, html("span", { class: "total" }, say("race.blocks", { n: count })));
    }

    tellStory(story) {
        const list = byId("story");
        if (story.length < this.story.length || this.story.some((line, index) => line !== story[index])) {
            list.replaceChildren();
            this.story = [];
        }
        for (const line of story.slice(this.story.length)) list.append(html("li", {}, line));
        this.story = [...story];
    }

    verdict(verdict) {
        const box = byId("verdict");
        box.hidden = !verdict;
        if (!verdict) return;
        setAttribute(box, "class", `verdict ${verdict.double_spent ? "bad" : "good"}`);
        const lead = verdict.double_spent ? say("race.double-spend") : say("race.failed");
        const depth = verdict.reorg_depth ? [say("race.discarded", { n: verdict.reorg_depth })] : [];
        const length = say("race.length", {
            secret: verdict.attacker_blocks,
            honest: verdict.honest_blocks,
            time: `${Math.round(verdict.seconds)} s`,
        });
        setText(box, [lead, ...depth, length, inTheory(verdict.probability_by_theory)].join(" "));
    }
}

function inTheory(chance) {
    if (chance === null || chance === undefined) return "";
    return say("race.theory", { percent: chanceInWords(chance) });
}

/**
 * Whether the merchant saw enough confirmations. The phase does not tell this, because an attack can be stopped
 * earlier.
 */
function hasShipped(attack) {
    return Boolean(attack.payment) && (attack.confirmations_seen ?? 0) >= attack.confirmations;
}

function merchant(attack) {
    const seen = Math.min(attack.confirmations_seen ?? 0, attack.confirmations);
    if (attack.payment_said) return told("", attack.payment_said);
    if (attack.verdict?.double_spent) return say("merchant.lost");
    if (attack.verdict) return seen >= attack.confirmations ? say("merchant.paid") : say("merchant.keeps");
    if (!attack.payment) return say("merchant.waits");
    const payment = { id: short(attack.payment), seen, all: attack.confirmations };
    return hasShipped(attack) ? say("merchant.shipped", payment) : say("merchant.sees", payment);
}

function attacker(attack) {
    if (attack.verdict) return attack.verdict.double_spent ? say("thief.won") : say("thief.lost");
    const lead = (attack.attacker_blocks ?? 0) - (attack.honest_blocks ?? 0);
    const place =
        lead > 0
            ? say("thief.ahead", { n: lead })
            : lead === 0
              ? say("thief.equal")
              : say("thief.behind", { n: -lead });
    const goods = hasShipped(attack) ? say("thief.has-goods", { place }) : say("thief.waits", { place });
    const limit = attack.give_up_at ? [say("thief.limit", { n: attack.give_up_at })] : [];
    const conflict = attack.conflict ? [say("thief.conflict", { id: short(attack.conflict) })] : [];
    return [goods, ...limit, ...conflict].join(" ");
}
