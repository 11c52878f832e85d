// What a payer can do about fees in a rush hour: choose one, and pay more later. The rates come from a node and from
// the wallet.

import { byId, html, setAttribute, setText } from "../common/dom.js";
import { onPress } from "../common/press.js";
import { paymentsAhead, rateInWords } from "../state/rush.js";
import { say } from "../common/words.js";

/** @type {{ name: string, text: import("../common/words.js").Key, blocks: string }[]} */
const CHOICES = [
    { name: "next_block", text: "pay.next-block", blocks: "1" },
    { name: "six_blocks", text: "pay.six-blocks", blocks: "6" },
    { name: "minimum", text: "pay.minimum", blocks: "" },
];

/** The list of fees in the form of Pay. Its rates are for a usual payment from confirmed coins. */
export class FeeChoice {
    /** @param {import("../state/state.js").ViewModel} model */
    constructor(model) {
        this.model = model;
        this.select = /** @type {HTMLSelectElement} */ (byId("pay-fee"));
        this.select.append(...CHOICES.map((it) => html("option", { "data-fee": it.name, "data-blocks": it.blocks })));
        this.select.selectedIndex = CHOICES.findIndex(({ name }) => name === "six_blocks");
    }

    draw() {
        const rates = this.model.crowd?.fee_rates;
        setAttribute(byId("pay-fee-label"), "hidden", rates ? null : "");
        this.select.disabled = !rates;
        if (!rates) return;

        // The options stay, so that a new block does not undo the user's choice.
        for (const [index, { name, text }] of CHOICES.entries()) {
            const option = this.select.options[index];
            setAttribute(option, "value", String(rates[name] / 1000));
            setText(option, say(text, { rate: rateInWords(rates[name]) }));
        }
    }
}

/** The button "Pay more" of one payment, with its answer. */
export class PayMore {
    /**
     * @param {import("../details/controls.js").Controls} controls
     * @param {Element} row The payment's row, which gets both.
     */
    constructor(controls, row) {
        this.controls = controls;
        this.button = html("button", { type: "button", class: "pay-more", hidden: "" }, say("pay.more"));
        this.answer = html("output", { class: "answer" });
        row.append(this.button, this.answer);

        onPress(this.button, () => controls.send("bump", this.request, this.answer));
    }

    /**
     * @param {{ txid: string, from: string | null }} payment
     * @param {import("../state/money.js").Place["state"]} state
     */
    draw({ txid, from }, state) {
        const { model, allowed } = this.controls;
        const hasWallet = model.wallets.some(({ name }) => name === from);
        const isOffered = allowed && model.crowd && hasWallet && ["waits", "back"].includes(state);

        this.request = { from, txid };
        setAttribute(this.button, "hidden", isOffered ? null : "");
        // No fee is faster than the next block.
        setAttribute(this.button, "disabled", paymentsAhead(model, txid) > 0 ? null : "");
    }
}
