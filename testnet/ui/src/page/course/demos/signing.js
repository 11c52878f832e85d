// A signature: Alice signs a payment, somebody changes it, and a node says whether it would accept it. Nothing is sent.

import { byId, html, setAttribute, setText } from "../../common/dom.js";
import { readAmount, writeAmount } from "../../common/numbers.js";
import { person } from "../../state/money.js";
import { whyRefused } from "../../common/refusals.js";
import { refusal, say } from "../../common/words.js";

const GROUP = /.{1,4}/g;

export class Signing {
    /**
     * @param {import("../../state/state.js").ViewModel} model
     * @param {import("../../page.js").Source} source
     */
    constructor(model, source) {
        this.model = model;
        this.source = source;
        this.to = /** @type {HTMLSelectElement} */ (byId("signed-to"));
        this.amount = /** @type {HTMLInputElement} */ (byId("signed-amount"));
        this.buttons = /** @type {HTMLButtonElement[]} */ ([
            byId("sign-payment"),
            byId("ask-node"),
            byId("forge-payment"),
        ]);
        /** What was signed, with the transaction. @type {any} */
        this.signed = null;
        this.isBusy = false;
        /** What the clicker has shown already. */
        this.steps = { changed: false, forged: false, asked: false };
        byId("signed").addEventListener("submit", (event) => event.preventDefault());
        for (const field of [this.to, this.amount]) field.addEventListener("input", () => this.change());
        byId("ask-node").addEventListener("click", () => this.ask());
        byId("sign-payment").addEventListener("click", () => this.sign(this.payer));
        byId("forge-payment").addEventListener("click", () => this.sign(this.receiver));
    }

    get payer() {
        return this.model.wallets[0]?.name;
    }

    get receiver() {
        return this.model.wallets[1]?.name;
    }

    /** The payment as the form has it. It has no amount if the field cannot be read. */
    get wanted() {
        return { to: this.to.value, amount: readAmount(this.amount.value).tally };
    }

    /** Fills in the people as soon as they are known. */
    follow() {
        const { payer, receiver, source } = this;
        const lacks = !receiver ? say("signature.nobody") : !source.allowed ? say("signature.watching") : "";
        setText(byId("signature-lacks"), lacks);
        byId("signature-lacks").hidden = lacks === "";
        const names = this.model.wallets.slice(1).map((wallet) => wallet.name);
        if (this.people !== names.join()) {
            this.people = names.join();
            this.to.replaceChildren(...names.map((name) => html("option", { value: name }, person(name))));
            this.signed = null;
        }
        setText(byId("signed-from"), person(payer, "–"));
        setText(byId("sign-payment"), say("signature.sign", { name: person(payer, "–") }));
        setText(byId("forge-payment"), say("signature.sign", { name: person(receiver, "–") }));
        this.draw();
    }

    draw() {
        const { signed, wanted } = this;
        const isUsable = this.source.allowed && Boolean(this.receiver) && !this.isBusy;
        const [sign, ask, forge] = this.buttons;
        ask.disabled = !isUsable || !signed;
        sign.disabled = !isUsable;
        forge.disabled = !isUsable || !signed;
        const groups = signed?.signatures[0].match(GROUP) ?? [];
        byId("signature-digits").replaceChildren(...groups.map((group) => html("span", {}, group)));
        const isSame = signed?.to === wanted.to && signed?.amount === wanted.amount;
        setAttribute(byId("signature-digits"), "class", `groups${signed && !isSame ? " other" : ""}`);
        const amount = signed && writeAmount(signed.notches);
        const values = { name: person(this.payer, "–"), to: person(signed?.to), amount };
        setText(byId("signed-for"), signed ? say("signature.for", values) : say("signature.none", values));
    }

    /** The answer to an earlier payment says nothing about this one. */
    change() {
        this.tell("", null);
        this.steps.asked = false;
        this.draw();
    }

    tell(text, isGood) {
        setText(byId("signature-verdict"), text);
        setAttribute(byId("signature-verdict"), "class", `verdict${isGood === null ? "" : isGood ? " good" : " bad"}`);
    }

    /** Sends a control, with the buttons off. Returns null after a refusal. */
    async send(action, body) {
        const { problem } = readAmount(this.amount.value);
        if (problem) {
            this.tell(problem, false);
            return null;
        }

        this.isBusy = true;
        this.tell("…", null);
        this.draw();
        const answer = await this.source.control(action, body);
        this.isBusy = false;
        if (!answer.ok) this.tell(refusal(answer), false);
        return answer.ok ? answer : null;
    }

    /** Has somebody sign the payment. Only the payer's wallet has the key. */
    async sign(name) {
        const { wanted, payer } = this;
        const { notches } = readAmount(this.amount.value);
        const answer = await this.send("sign", { from: payer, ...wanted, by: name });
        if (answer?.refused) this.tell(say("signature.noKey", { name: person(name), payer: person(payer) }), false);
        else if (answer) {
            this.signed = { ...wanted, ...answer, notches };
            this.steps.asked = false;
            this.tell("", null);
        }
        this.draw();
    }

    /** Asks a node whether it would accept the payment as the form has it, with the signature that there is. */
    async ask() {
        const { signed, wanted } = this;
        const answer = await this.send("check", { transaction: signed.transaction, output: signed.output, ...wanted });
        // Somebody may have changed the payment in the meantime.
        if (answer && JSON.stringify(wanted) !== JSON.stringify(this.wanted)) this.tell("", null);
        else if (answer) {
            const values = { node: answer.node, name: person(this.payer), why: whyRefused(answer.reason) };
            this.tell(
                answer.reason ? say("signature.refused", values) : say("signature.accepted", values),
                !answer.reason,
            );
        }
        this.draw();
    }

    /** The next step for a clicker. Returns false after the last one, or if nothing can be signed here. */
    forward() {
        const { steps } = this;
        if (!this.source.allowed || !this.receiver) return false;
        if (this.isBusy) return true;
        if (!this.signed) this.sign(this.payer);
        else if (!steps.asked) {
            steps.asked = true;
            this.ask();
        } else if (!steps.changed) {
            steps.changed = true;
            this.amount.value = `${this.amount.value}0`;
            this.change();
        } else if (!steps.forged) {
            steps.forged = true;
            this.sign(this.receiver);
        } else if (this.signed.amount !== this.wanted.amount) this.sign(this.payer);
        else return false;
        return true;
    }
}
