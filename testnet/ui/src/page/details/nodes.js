// The table of nodes, with the state and the controls of each.

import { byId, html, mark, minerClass, rate, setAttribute, setText, short } from "../common/dom.js";
import { reply } from "./controls.js";
import { LIST } from "./links.js";
import { onPress } from "../common/press.js";
import { say } from "../common/words.js";

const RATES = ["0", "1k", "10k", "50k", "100k", "200k", "500k", "1M", "2M"];
const UNITS = { k: 1e3, M: 1e6 };
/** A simulated network has hash rates that no real one has. So they are offered as multiples of the first one. */
const MULTIPLES = [0, 0.25, 0.5, 1, 2, 4, 10];
/**
 * The cells of a row, with their titles for narrow screens.
 * @type {Record<string, import("../common/words.js").Key>}
 */
const COLUMNS = {
    state: "nodes.state",
    height: "nodes.height",
    chain: "nodes.tip",
    mempool: "nodes.waiting",
    peers: "nodes.peers",
    hashrate: "nodes.rate",
};

const value = (text) => Number.parseFloat(text) * (UNITS[text.at(-1)] ?? 1);

/** The buttons that control one node, for its row and for its card. */
export class NodeButtons {
    /**
     * @param {import("./controls.js").Controls} controls
     * @param {string} name
     */
    constructor(controls, name) {
        this.controls = controls;
        this.name = name;
        this.answer = html("output", { class: "answer" });

        this.mine = this.make("mine", say("nodes.mine"), say("nodes.mine-one", { name }));
        this.kill = this.make("kill", say("nodes.kill"), say("nodes.kill-one", { name }));
        this.start = this.make("start", say("nodes.start"), say("nodes.start-one", { name }));
        this.restart = this.make("restart", say("nodes.restart"), say("nodes.restart-one", { name }));
        this.upgrade = this.make("upgrade", say("nodes.upgrade"), say("nodes.upgrade-one", { name }));
    }

    make(action, text, label) {
        const made = html("button", { type: "button", "aria-label": label }, text);
        made.disabled = !this.controls.allowed;
        made.classList.toggle("cannot", !this.controls.can(action));

        // People click several times to get several blocks.
        const send = () => this.controls.send(action, { node: this.name }, this.answer);
        if (action === "mine") made.addEventListener("click", send);
        else onPress(made, send);
        return made;
    }

    /** Hides the buttons that do not fit the node's state. @param {Record<string, any>} node */
    update(node) {
        const isOwnProcess = node.running && !node.phone;

        this.mine.hidden = !node.running;
        this.kill.hidden = !isOwnProcess;
        this.start.hidden = node.running || node.phone;
        this.restart.hidden = !isOwnProcess;
        this.upgrade.hidden = !isOwnProcess || !this.controls.model.network.can_upgrade || node.has_new_rules;
    }
}

export class Nodes {
    constructor(model, controls) {
        this.model = model;
        this.controls = controls;
        this.body = byId("nodes");
        this.rows = new Map();
        /** Of many nodes, the table shows some, from this number on. */
        this.first = /** @type {HTMLInputElement} */ (byId("first-node").querySelector("input"));
        this.first.addEventListener("input", () => {
            this.build();
            if (this.sorted) this.update(this.sorted);
        });
    }

    build() {
        this.rows = new Map();
        const sorted = [...this.model.nodes.values()].sort((a, b) => a.index - b.index);
        const isShort = sorted.length <= LIST;
        byId("first-node").hidden = isShort;
        this.first.disabled = isShort;
        this.first.max = String(sorted.length);
        const from = isShort ? 0 : Math.max(0, Math.min(sorted.length, Number(this.first.value)) - 1);
        this.body.replaceChildren(...sorted.slice(from, from + LIST).map((node) => this.make(node)));
    }

    make(node) {
        const cells = Object.fromEntries(
            Object.entries(COLUMNS).map(([name, title]) => [
                name,
                html("td", { "data-label": say(title), class: name }),
            ]),
        );
        const row = { cells, buttons: new NodeButtons(this.controls, node.name) };
        const buttons = html("td", { class: "acts" }, ...this.acts(node, row));
        const badge = html("span", { class: `badge ${minerClass(node.name)}`, "aria-hidden": "true" }, mark(node.name));
        row.link = html("a", {}, node.name);
        row.root = html(
            "tr",
            { "data-node": node.name },
            html("th", { scope: "row" }, badge, row.link),
            ...Object.values(cells),
            buttons,
        );
        this.rows.set(node.index, row);
        return row.root;
    }

    acts(node, row) {
        const { name } = node;
        const { mine, kill, start, restart, upgrade, answer } = row.buttons;

        row.limit = html("select", { "aria-label": say("nodes.rate-of", { name }) });
        row.limit.disabled = !this.controls.allowed;
        row.limit.classList.toggle("cannot", !this.controls.can("limit"));
        row.limit.addEventListener("change", () =>
            this.controls.send("limit", { node: name, rate: value(row.limit.value) }, answer),
        );
        return [mine, row.limit, kill, start, restart, upgrade, answer];
    }

    update(sorted) {
        this.sorted = sorted;
        for (const node of this.model.nodes.values()) {
            const row = this.rows.get(node.index);
            if (row) this.updateRow(row, node, sorted.letters.get(node.index));
        }
    }

    updateRow(row, node, letter) {
        const { cells } = row;
        setAttribute(row.root, "class", node.running ? null : "down");
        setAttribute(row.link, "href", node.running ? node.web : null);
        // We do not know the process ids of nodes that run elsewhere, and simulated nodes have none.
        const isHere = !this.model.network.watched && this.model.source.start_ms === undefined;
        const pid = node.pid && isHere ? ` (${node.pid})` : "";
        setText(
            cells.state,
            !node.running
                ? say(node.phone ? "node.asleep" : "nodes.down")
                : node.answers === false
                  ? say("nodes.silent")
                  : `${say("nodes.runs")}${pid}`,
        );
        setText(cells.height, node.running ? String(node.height ?? "–") : "–");
        setText(cells.chain, node.running && node.tip ? `${letter ?? "?"} …${node.tip.slice(-6)}` : "–");
        setAttribute(cells.chain, "class", `chain ${letter ? `b-${letter}` : ""}`);
        setAttribute(cells.chain, "title", node.tip ? short(node.tip) : null);
        setText(cells.mempool, node.running ? String(node.mempool ?? "–") : "–");
        setText(cells.peers, node.running ? String(node.peers ?? "–") : "–");
        setText(cells.hashrate, node.running ? rate(node.limit === null ? 0 : node.hashrate) : "–");
        row.buttons.update(node);
        row.limit.hidden = !node.running || node.phone;
        this.updateLimit(row, node.limit ?? 0);
    }

    /** Fills the list of hash rates. It always contains the current one. */
    updateLimit(row, limit) {
        if (row.shown === limit) return;
        row.shown = limit;
        row.first ??= limit;
        const usual =
            this.controls.can("share") && row.first > 0 ? MULTIPLES.map((times) => String(times * row.first)) : RATES;
        const rates = usual.some((text) => value(text) === limit) ? usual : [...usual, String(limit)];
        const sorted = [...rates].sort((a, b) => value(a) - value(b));
        row.limit.replaceChildren(
            ...sorted.map((text) =>
                html("option", { value: text }, value(text) === 0 ? say("nodes.idle") : rate(value(text))),
            ),
        );
        row.limit.value = sorted.find((text) => value(text) === limit);
    }

    /** Removes the answers of controls. Call this after a new connection. */
    clear() {
        for (const row of this.rows.values()) reply(row.buttons.answer, "", "");
    }
}
