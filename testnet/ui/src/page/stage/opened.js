// Shows what the user has clicked: what the hash of a block is made of, where a payment is, or how a node does.

import { byId, html, rate, setAttribute, setText, zerosMarked } from "../common/dom.js";
import { currentVersion, minerName, person, titleWithAmount, whereIs } from "../state/money.js";
import { linkToBlock, linkToPayment } from "../state/explorers.js";
import { NodeButtons } from "../details/nodes.js";
import { readHeader } from "../common/rawblock.js";
import { figure, say } from "../common/words.js";

/** @typedef {{ kind: "block" | "payment" | "node", id: any }} Thing The id is a hash, or the index of a node. */

export class Opened {
    /**
     * @param {import("../state/state.js").ViewModel} model
     * @param {import("../page.js").Source} source
     * @param {import("../details/controls.js").Controls} controls
     * @param {(thing: Thing | null) => void} choose Called when something is opened, and with null when it is closed.
     */
    constructor(model, source, controls, choose) {
        this.model = model;
        this.source = source;
        this.controls = controls;
        this.choose = choose;
        this.box = byId("opened");
        /** @type {Thing | null} */
        this.thing = null;
        /** The header of the block. */
        this.header = null;
        /** Only the card of a node has them. @type {NodeButtons | null} */
        this.buttons = null;
        this.before = null;
        byId("close-block").addEventListener("click", () => this.close());
        document.addEventListener("keydown", (event) => {
            if (event.key === "Escape" && this.thing) this.close();
        });
    }

    close() {
        if (!this.thing) return;
        this.thing = null;
        this.box.hidden = true;
        this.choose(null);
        this.before?.focus();
    }

    /** Opens something. A second click closes it. */
    async open(kind, id) {
        if (this.thing?.kind === kind && this.thing.id === id) return this.close();
        if (!this.thing) this.before = /** @type {HTMLElement | null} */ (document.activeElement);
        const thing = { kind, id };
        this.thing = thing;
        this.header = null;
        this.makeButtons(thing);
        this.draw();
        if (this.thing !== thing) return undefined;
        this.box.hidden = false;
        this.choose(thing);
        byId("close-block").focus();
        if (kind !== "block" || this.model.blocks.get(id).private) return undefined;
        const raw = await this.source.block(id);
        if (this.thing === thing && raw) {
            this.header = readHeader(raw.header);
            this.draw();
        }
        return undefined;
    }

    /** @param {Thing} thing */
    makeButtons({ kind, id }) {
        const buttons = kind === "node" ? new NodeButtons(this.controls, this.model.name(id)) : null;
        byId("node-buttons").replaceChildren(...(buttons ? [buttons.kill, buttons.start] : []));
        byId("node-answer").replaceChildren(buttons?.answer ?? "");
        this.buttons = buttons;
    }

    /** Writes what is true now. What the page has forgotten closes. */
    draw() {
        if (!this.thing) return;
        const { kind, id } = this.thing;
        const found = { block: this.model.blocks, payment: this.model.payments, node: this.model.nodes }[kind].get(id);
        if (!found) return this.close();
        const { name, rows, link } = {
            block: () => this.block(found),
            payment: () => this.payment(currentVersion(found, this.model)),
            node: () => this.node(found),
        }[kind]();
        setText(byId("opened-title"), name);
        this.buttons?.update(found);
        byId("block-facts").replaceChildren(
            ...rows.flatMap(([term, value, name]) => [html("dt", { class: name }, term), html("dd", {}, value)]),
        );
        byId("block-link").hidden = !link;
        setAttribute(byId("block-link"), "href", link);
    }

    block(block) {
        const rows = [
            [say("block.header"), say("block.header-size")],
            ...this.headerFields(block).map(([term, value]) => [term, value, "field"]),
            [say("block.hash"), zerosMarked(block.hash)],
            [
                say("block.miner"),
                block.height === 0 ? say("block.nobody") : (minerName(block.miner) ?? say("block.unknown")),
            ],
            [say("payments.title"), this.payments(block)],
        ];
        return { name: say("block.number", { height: block.height }), rows, link: linkToBlock(this.model, block) };
    }

    /**
     * In the order of their bytes. Only the node's answer has the Merkle root and the nonce.
     * @param {{ height: number, prev: string, time: number, private?: boolean }} block
     * @returns {[term: string, value: string | Element][]}
     */
    headerFields(block) {
        const { header } = this;
        const unknown = block.private ? say("block.secret") : "…";
        return [
            [say("block.before"), block.height === 0 ? say("block.is-first") : zerosMarked(block.prev)],
            [say("block.root"), header ? html("span", { class: "hash" }, header.root) : unknown],
            [say("block.time"), this.model.clock(1000 * (header?.time ?? block.time))],
            [say("block.nonce"), header ? figure(header.nonce) : unknown],
        ];
    }

    payments(block) {
        const known = [...this.model.payments.values()].filter((payment) => payment.blocks?.includes(block.hash));
        const more = Math.max(0, (block.transactions ?? 1) - 1 - known.length);
        const lines = known.map(titleWithAmount);
        if (more > 0) lines.push(known.length > 0 ? say("block.more", { n: more }) : String(more));
        return lines.length > 0
            ? html("span", {}, ...lines.flatMap((line, index) => (index > 0 ? [html("br"), line] : [line])))
            : say("block.no-payments");
    }

    payment(payment) {
        const way = this.model.ways.get(payment.txid);
        const rows = [
            [say("opened.where"), whereIs(payment, this.model, this.model.picture).text],
            [say("opened.seen"), payment.seen_ms ? this.model.clock(payment.seen_ms) : "–"],
            [say("opened.way"), way ? say("opened.reached", { n: way.steps.length }) : say("payments.unseen")],
            [
                say("opened.fee"),
                payment.size
                    ? say("payments.fee", { size: payment.size, rate: figure(payment.fee / payment.size) })
                    : "–",
            ],
            [say("opened.id"), html("span", { class: "hash" }, payment.txid)],
        ];
        return { name: titleWithAmount(payment), rows, link: linkToPayment(this.model, payment) };
    }

    node(node) {
        const state = !node.running
            ? say(node.phone ? "node.asleep" : "node.down")
            : node.answers === false
              ? say("node.silent")
              : say("opened.runs");
        const people = this.model.peopleAt(node.index).map(({ name }) => person(name));
        const rows = [
            [say("opened.state"), state],
            [say("opened.tip"), node.tip ? html("span", {}, `${node.height} `, zerosMarked(node.tip)) : "–"],
            [say("opened.peers"), String(node.peers ?? "–")],
            [say("opened.waiting"), String(node.mempool ?? "–")],
            [say("opened.miner"), rate(node.limit === null ? 0 : node.hashrate)],
            [say("opened.people"), people.join(", ") || "–"],
        ];
        return {
            name: node.phone ? node.name : say("opened.node", { node: node.index + 1 }),
            rows,
            link: node.running ? (node.web ?? null) : null,
        };
    }
}
