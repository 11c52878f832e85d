// The bill of an attack: what each side gained or lost. The attack has counted it (`Bill` in testnet/core), so this
// only lays it out.

import { html } from "../common/dom.js";
import { NOTCHES } from "../state/money.js";
import { figure, say, told } from "../common/words.js";

/** Fills a box with the bill, or hides the box if there is none. */
export function drawBill(box, bill) {
    const key = JSON.stringify(bill ?? null);
    if (box.dataset.key === key) return;
    box.dataset.key = key;
    box.hidden = !bill;
    if (!bill) return;

    const rows = [row("Alice", bill.alice), row("Bob", bill.bob), row(say("bill.miners"), bill.honest_miners)];
    const remarks = bill.remarks_said.map((remark) => told("", remark));
    box.replaceChildren(
        html("table", {}, html("caption", {}, say("bill.title")), html("tbody", {}, ...rows)),
        html("p", {}, remarks.join(" ")),
    );
}

function row(name, { net, reason_said: reason }) {
    const sign = net > 0 ? "+" : net < 0 ? "−" : "";
    return html(
        "tr",
        {},
        html("th", { scope: "row" }, name),
        html("td", { class: "net", "data-sign": sign }, `${sign}${figure(Math.abs(net) / NOTCHES, 8)}`),
        html("td", {}, told("", reason)),
    );
}
