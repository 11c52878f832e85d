// The forms and buttons. Each sends one control, and shows the answer beside itself.

import { byId, html, setAttribute, setText, short } from "../common/dom.js";
import { LIST, Links } from "./links.js";
import { readAmount, writeAmount } from "../common/numbers.js";
import { person } from "../state/money.js";
import { onPress, onSubmit } from "../common/press.js";
import { asSentence, language, refusal, say, told } from "../common/words.js";

/** Real networks lack these controls. */
const SIMULATED = ["share", "selfish", "stop_selfish", "eclipse", "end_eclipse"];
/** Simulated networks lack these. */
const REAL = ["crowd", "bump"];
/** A wallet carries these out. */
const PAYING = ["pay", "bump"];
/**
 * A wallet says in English why it does not pay. Its exit code says enough in other languages. @type {Record<number,
 * import("../common/words.js").Key>}
 */
const UNPAID = { 2: "pay.unfit", 3: "pay.poor", 4: "pay.refused", 5: "pay.no-node" };

/** The form of Pay opens with this amount. */
const USUAL_NOTCHES = 250_000_000n;

export class Controls {
    /**
     * @param {import("../state/state.js").ViewModel} model
     * @param {import("../page.js").Source} source
     */
    constructor(model, source) {
        this.model = model;
        this.source = source;
        /**
         * Whether the network has a control. The page hides the others, and the scenes that need them. @param {string}
         * action
         */
        this.can = (action) => !(source.isSimulated ? REAL : SIMULATED).includes(action);
        for (const element of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("[data-control]")))
            element.classList.toggle("cannot", !this.can(element.dataset.control));
        // If time itself can be slowed and stopped, nobody needs to slow the miners.
        if (source.pace) for (const id of ["speeds", "do-pause"]) byId(id).classList.add("cannot");
        this.links = new Links(model, this);
        byId("watching").hidden = this.allowed;
        document.body.classList.toggle("watching", !this.allowed);
        if (!this.allowed) reply(byId("network-answer"), say("controls.watch"), "");
        for (const fieldset of document.querySelectorAll("fieldset.control"))
            fieldset.toggleAttribute("disabled", !this.allowed);
        byId("pay").querySelector("[name=amount]").setAttribute("value", writeAmount(USUAL_NOTCHES));
        this.form("pay", (data) => {
            const to = data.get("to") === "address" ? data.get("address") : data.get("to");
            const node = data.get("node");
            return {
                from: data.get("from"),
                to: to.trim(),
                amount: amountToPay(data.get("amount")),
                ...(node ? { node } : {}),
                ...(data.has("fee_rate") ? chosenFee() : {}),
            };
        });
        this.form("partition", () => ({ side: this.links.side() }));
        this.form("attack", (data) => ({
            share: Number(data.get("share")) / 100,
            confirmations: Number(data.get("confirmations")),
            steps: data.has("steps"),
        }));
        this.button("heal-all", "heal", {}, "links-answer");
        this.button("stop-attack", "stop_attack", {}, "attack-answer");
        const to = /** @type {HTMLSelectElement} */ (byId("pay-to"));
        to.addEventListener("change", () => {
            byId("pay-address-label").hidden = to.value !== "address";
        });
    }

    get allowed() {
        return this.source.allowed;
    }

    /** Sends a control and shows its answer in the element `answer`. Returns whether it succeeded. */
    async send(action, body, answer) {
        // Older answers may not be true any more, such as "cut" beside a link that is now healed.
        this.clearAnswers();
        reply(answer, "…", "");
        const result = await this.source.control(action, body);
        // A payment without an answer is no failure: the wallet sends it again by itself.
        const isUnknown = result.ok && result.answer === "unknown";
        if (isUnknown) reply(answer, say("done.unknown"), "");
        else if (PAYING.includes(action) && language !== "en" && !result.error_said && result.code in UNPAID)
            reply(answer, say(UNPAID[result.code]), "bad");
        else reply(answer, result.ok ? done(result) : refusal(result), result.ok ? "good" : "bad");
        return result.ok;
    }

    clearAnswers() {
        for (const answer of document.querySelectorAll("output.answer")) reply(answer, "", "");
    }

    /** The form sends the control of its name. */
    form(name, body) {
        const form = /** @type {HTMLFormElement} */ (byId(name));
        onSubmit(form, async () => {
            const answer = byId(`${name}-answer`);
            try {
                await this.send(name, body(new FormData(form)), answer);
            } catch (error) {
                reply(answer, error.message, "bad");
            }
        });
    }

    button(id, action, body, answer) {
        onPress(byId(id), () => this.send(action, body, byId(answer)));
    }

    /** Cuts all links between these nodes and the others. */
    separate(side) {
        return this.send("partition", { side }, byId("network-answer"));
    }

    toggleLink(link) {
        if (!this.allowed || !this.can("cut")) return;
        const [a, b] = [this.model.name(link.a), this.model.name(link.b)];
        this.send(link.state === "cut" ? "heal" : "cut", { a, b }, byId("network-answer"));
    }

    async cutAll(links) {
        let cut = 0;
        for (const link of links) {
            const ends = { a: this.model.name(link.a), b: this.model.name(link.b) };
            if (!(await this.send("cut", ends, byId("network-answer")))) return;
            cut += 1;
        }
        reply(byId("network-answer"), say("controls.cut-all", { n: cut }), "good");
    }

    /** Fills the lists of nodes, wallets and links. */
    build() {
        if (this.model.network.watched) {
            setText(byId("watching"), say("controls.elsewhere"));
            reply(byId("network-answer"), say("controls.elsewhere"), "");
        }
        // In a crowd, only the nodes of people are worth a choice.
        const homes = new Set(this.model.wallets.map((wallet) => wallet.node));
        const choice = [...this.model.nodes.values()].filter(
            (node) => this.model.nodes.size <= LIST || homes.has(node.index),
        );
        byId("pay-node").replaceChildren(
            html("option", { value: "" }, say("pay.own-node")),
            ...choice.map(({ name }) => html("option", { value: name }, name)),
        );
        const wallets = this.model.wallets.map((wallet) => wallet.name);
        options(byId("pay-from"), wallets);
        options(byId("pay-to"), wallets, ["address"], wallets[1]);
        this.links.build();
    }
}

function options(select, names, more = [], chosen = names[0]) {
    const before = select.value;
    const all = [...names, ...more];
    select.replaceChildren(
        ...all.map((name) =>
            html("option", { value: name }, name === "address" ? say("pay.an-address") : person(name)),
        ),
    );
    select.value = all.includes(before) ? before : (chosen ?? all[0]);
}

/** Writes an answer. `kind` is "good", "bad" or "". */
export function reply(output, text, kind) {
    setText(output, text);
    setAttribute(output, "class", `answer ${kind}`);
}

/** What was done, with the payment or the block that came of it. @param {Record<string, any>} answer */
function done({ text, text_said: said, txid, hash, nobody_mines: isIdle }) {
    const what = txid && isIdle ? say("done.pay-waits", { what: told(text, said) }) : told(text, said);
    const id = txid ?? hash;
    return asSentence(id ? `${what}: ${short(id)}` : what);
}

/**
 * The amount for the control, or `max` for all that the wallet has. Throws an error that says how to write it.
 * @param {string} typed
 */
function amountToPay(typed) {
    if (typed.trim().toLowerCase() === "max") return "max";

    const { tally, problem } = readAmount(typed);
    if (problem) throw new Error(problem);
    return tally;
}

/**
 * A number of blocks goes to the wallet as its target. A fixed rate would not pay for unconfirmed parents.
 * @returns {{confirm_within: number} | {fee_rate: string}}
 */
function chosenFee() {
    const [option] = /** @type {HTMLSelectElement} */ (byId("pay-fee")).selectedOptions;
    return option.dataset.blocks ? { confirm_within: Number(option.dataset.blocks) } : { fee_rate: option.value };
}
