// Looks inside a node: its last messages, its chain, its mempool and its peers.

import { byId, duration, html, setAttribute, setText, short } from "../../../../ui/src/page/common/dom.js";
import { amount, person } from "../../../../ui/src/page/state/money.js";
import { fixed, refusal, say, told } from "../../../../ui/src/page/common/words.js";

const REFRESH_MS = 500;
/** `docs/build` puts this page beside the book, under this name. Elsewhere there is no book to link to. */
const IN_THE_BOOK = /\/play\.html$/;

/** What each tab shows of an answer. */
const TABS = {
    messages: { of: ({ messages }) => [...messages].reverse(), make: message, none: say("inside.no-message") },
    chain: { of: ({ chain }) => chain, make: block, none: say("clock.none") },
    mempool: { of: ({ mempool }) => mempool, make: payment, none: say("inside.no-payment") },
    peers: { of: ({ peers }) => peers, make: peer, none: say("inside.no-peer") },
};

export class Inside {
    /**
     * @param {import("./simulation.js").Simulation} simulation
     * @param {import("../../../../ui/src/page/page.js").Page} page
     */
    constructor(simulation, page) {
        this.simulation = simulation;
        this.model = page.model;
        this.box = byId("inside");
        this.node = null;
        this.tab = "messages";
        this.choice = /** @type {HTMLSelectElement} */ (byId("inside-node"));
        this.choice.addEventListener("change", () => page.chooseNode(this.choice.value));
        byId("inside-close").addEventListener("click", () => page.chooseNode(null));
        this.tabs = /** @type {HTMLButtonElement[]} */ ([...document.querySelectorAll("#inside-tabs button")]);
        for (const button of this.tabs) button.addEventListener("click", () => this.turn(button.value));
        byId("inside-tabs").addEventListener("keydown", (event) => this.press(event));
        this.turn(this.tab);
        setInterval(() => this.refresh(), REFRESH_MS);
    }

    /**
     * Shows a node that was chosen on the stage; null closes the panel.
     * @param {string | null} name
     */
    show(name) {
        this.node = [...this.model.nodes.values()].find((node) => node.name === name) ?? null;
        this.box.hidden = !this.node;
        this.key = null;
        if (!this.node) return;
        const names = [...this.model.nodes.values()].map((node) => node.name);
        if (this.choice.options.length !== names.length)
            this.choice.replaceChildren(...names.map((value) => html("option", { value }, value)));
        this.choice.value = this.node.name;
        // On a phone it is below the network.
        this.box.scrollIntoView({ block: "nearest" });
        this.refresh();
    }

    turn(tab) {
        this.tab = tab;
        this.key = null;
        for (const button of this.tabs) {
            setAttribute(button, "aria-selected", String(button.value === tab));
            button.tabIndex = button.value === tab ? 0 : -1;
        }
        setAttribute(byId("inside-list"), "aria-labelledby", `tab-${tab}`);
        this.refresh();
    }

    /** Arrow keys move between the tabs. */
    press(event) {
        const step = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
        if (!step) return;
        const next = this.tabs.at((this.tabs.findIndex(({ value }) => value === this.tab) + step) % this.tabs.length);
        event.preventDefault();
        this.turn(next.value);
        next.focus();
    }

    async refresh() {
        const { node, tab } = this;
        if (!node || this.box.hidden || document.hidden || this.isAsking) return;
        // A network that stands still has no news.
        const { batch, story } = this.simulation;
        const key = `${node.name} ${tab} ${batch.now_ms} ${story.link}`;
        if (key === this.key || batch.goal_ms !== null) return;
        this.isAsking = true;
        const answer = await this.simulation.ask({ inside: { node: node.index } });
        this.isAsking = false;
        if (node !== this.node || tab !== this.tab) return;
        this.key = key;
        this.draw(answer);
    }

    draw(answer) {
        const { of, make, none } = TABS[this.tab];
        const entries = answer.error ? [] : of(answer);
        const list = byId("inside-list");
        // A reader who has scrolled down must not lose the place.
        if (list.scrollTop > 0 && this.tab === "messages" && !this.simulation.batch.paused) return;
        list.replaceChildren(
            ...(entries.length > 0
                ? entries.map(make)
                : [html("p", { class: "faint" }, answer.error ? refusal(answer) : none)]),
        );
        for (const button of this.tabs)
            if (!answer.error && button.value !== "messages")
                setText(button, `${say(TAB_NAMES[button.value])} ${count(button.value, answer)}`.trim());
    }
}

/** @type {Record<string, import("../../../../ui/src/page/common/words.js").Key>} */
const TAB_NAMES = { chain: "inside.chain", mempool: "inside.mempool", peers: "inside.peers" };

/** The chain's last blocks are never all of it, so its height says more. */
const count = (tab, answer) => (tab === "chain" ? (answer.chain[0]?.height ?? "") : answer[tab].length);

function message({ at_ms: at, direction, peer: index, name, kind, text, text_said: said, refused }) {
    const isIn = direction === "in";
    const way = html(
        "span",
        { class: `way-${direction}` },
        `${isIn ? "←" : "→"} `,
        html("span", { class: "hidden" }, `${isIn ? say("inside.from") : say("inside.to")} `),
        name ?? `node-${index + 1}`,
    );
    const head = html("p", {}, html("span", { class: "faint" }, duration(at)), " ", way, " ", html("b", {}, kind));
    const entry = html("article", { class: refused ? "refused" : null }, head, html("p", {}, told(text, said)));
    if (refused)
        entry.append(html("p", { class: "bad" }, say("inside.refused", { reason: refused.text }), " ", rule(refused)));
    return entry;
}

function rule({ rule: name, page }) {
    if (!page || !IN_THE_BOOK.test(location.pathname)) return html("span", {}, `(${name})`);
    return html("a", { href: page, target: "_blank", rel: "noopener" }, name);
}

function block({ hash, height, miner, transactions, time_ms: at }) {
    const payments = say("block.payments", { n: Math.max(0, transactions - 1) });
    const what = height === 0 ? say("block.first") : `${miner ?? say("shares.unknown")}, ${payments}`;
    return html(
        "article",
        {},
        html(
            "p",
            {},
            html("b", {}, say("block.number", { height })),
            " ",
            html("span", { class: "faint" }, height === 0 ? "" : duration(at)),
        ),
        html("p", {}, what, " ", html("code", {}, short(hash))),
    );
}

function payment({ txid, from, to, amount: sum, fee, size }) {
    const who = `${person(from)} → ${person(to, say("pay.an-address"))} ${amount(sum)}`;
    return html(
        "article",
        {},
        html("p", {}, html("b", {}, who)),
        html(
            "p",
            { class: "faint" },
            `${say("payments.fee", { size, rate: fixed(fee / size, 1) })} `,
            html("code", {}, short(txid)),
        ),
    );
}

function peer({ name, node, direction, height, ping_ms: ping }) {
    const way = direction === "in" ? say("inside.called") : say("inside.was-called");
    const facts = [
        way,
        say("inside.has-block", { height }),
        ping === null || ping === undefined ? null : say("inside.answers", { time: `${ping} ms` }),
    ]
        .filter(Boolean)
        .join(", ");
    return html(
        "article",
        {},
        html("p", {}, html("b", {}, name ?? (node === null ? say("inside.stranger") : `node-${node + 1}`))),
        html("p", { class: "faint" }, facts),
    );
}
