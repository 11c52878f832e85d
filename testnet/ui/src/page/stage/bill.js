// The bill of an attack: what each side gained or lost, and what Bob can learn from it. The attack has counted it
// (`Verdict` in testnet/core), so this only lays it out.

import { html } from "../common/dom.js";
import { NOTCHES } from "../state/money.js";
import { figure, say, told } from "../common/words.js";

/**
 * Fills a box with the bill, or hides the box if there is none.
 * @param {HTMLElement} box
 * @param {Record<string, any> | null} verdict
 */
export function drawBill(box, verdict) {
    const key = JSON.stringify(verdict ?? null);
    if (box.dataset.key === key) return;
    box.dataset.key = key;

    const bill = verdict?.bill;
    box.hidden = !bill;
    if (!bill) return;

    const items = [item("Alice", bill.alice), item("Bob", bill.bob), item(say("bill.miners"), bill.honest_miners)];
    const remarks = [...bill.remarks_said, verdict.luck_said].map((said) => told("", said));

    box.replaceChildren(
        html("p", { class: "faint" }, say("bill.title")),
        html("ul", {}, ...items),
        html("p", { class: "remarks" }, remarks.filter(Boolean).join(" ")),
        html("p", { class: "advice" }, told("", verdict.advice_said)),
    );
}

function item(name, { net, reason_said: reason }) {
    const sign = net > 0 ? "+" : net < 0 ? "−" : "";
    const amount = html("b", { class: "net", "data-sign": sign }, `${sign}${figure(Math.abs(net) / NOTCHES, 8)}`);
    return html(
        "li",
        {},
        html("b", { class: "party" }, name),
        html("span", { class: "faint" }, amount, " TALLY"),
        html("span", { class: "reason" }, told("", reason)),
    );
}
