// The list of payments in the details: the state of each, and the way of a chosen one through the network.

import { byId, html, keepRows, seconds, setAttribute, setText, short } from "../common/dom.js";
import { LIST } from "./links.js";
import { PayMore } from "../stage/fees.js";
import { titleWithAmount, whereIs } from "../state/money.js";
import { wayInWords } from "./tree.js";
import { fixed, say } from "../common/words.js";

export class Payments {
    constructor(model, controls, onSelect) {
        this.model = model;
        this.controls = controls;
        this.onSelect = onSelect;
        this.list = byId("payments");
        this.steps = byId("way");
        this.rows = new Map();
        this.selected = null;
    }

    /** @param {import("../state/histories.js").Picture} picture */
    draw(picture) {
        const { model } = this;
        keepRows(this.rows, (txid) => model.payments.has(txid));
        for (const payment of model.payments.values()) this.row(payment, picture);
        byId("no-payments").hidden = model.payments.size > 0;
        if (this.selected) this.tell();
    }

    row(payment, picture) {
        let row = this.rows.get(payment.txid);
        if (!row) {
            const name = html("span", { class: "hash", title: payment.txid }, short(payment.txid));
            const who = html("b");
            const dots = html("span", { class: "dots", "aria-hidden": "true" });
            const where = html("span", { class: "where" });
            const fee = html("span", { class: "faint" });
            const button = html("button", { type: "button", "aria-pressed": "false" }, who, name, dots, where, fee);
            button.addEventListener("click", () => this.select(payment.txid));
            const root = html("li", { "data-txid": payment.txid }, button);
            row = { root, who, dots, where, fee, button, payMore: new PayMore(this.controls, root) };
            this.rows.set(payment.txid, row);
            this.list.prepend(root);
        }
        const running = this.model.tellers.length;
        const has = new Set(payment.nodes);
        const { state, height, text } = whereIs(payment, this.model, picture);
        row.payMore.draw(payment, state);
        const confirmed = state === "in";
        this.dots(row.dots, has, confirmed);
        setAttribute(row.root, "data-height", confirmed ? height : null);
        setText(row.who, payment.from ? titleWithAmount(payment) : "");
        const place = confirmed
            ? say("payments.in-block", { height })
            : has.size > 0 && state !== "only"
              ? say("payments.waits", { some: has.size, all: running })
              : text;
        setText(row.where, place);
        setText(
            row.fee,
            payment.size ? say("payments.fee", { size: payment.size, rate: fixed(payment.fee / payment.size, 1) }) : "",
        );
    }

    /** A dot for each node. Of many nodes, each dot stands for several. */
    dots(box, has, confirmed) {
        const all = [...this.model.nodes.keys()];
        const nodes = all.length <= LIST ? all : all.filter((_, place) => place % Math.ceil(all.length / LIST) === 0);
        while (box.children.length > nodes.length) box.lastChild.remove();
        while (box.children.length < nodes.length) box.append(html("i"));
        nodes.forEach((index, place) =>
            setAttribute(box.children[place], "class", confirmed ? "done" : has.has(index) ? "on" : null),
        );
    }

    select(txid) {
        this.selected = txid === this.selected ? null : txid;
        for (const [id, row] of this.rows) setAttribute(row.button, "aria-pressed", String(id === this.selected));
        this.tell();
        this.onSelect(this.selected);
    }

    deselect() {
        if (this.selected) this.select(this.selected);
    }

    tell() {
        const way = this.model.ways.get(this.selected);
        const payment = this.model.payments.get(this.selected);
        if (!payment) {
            this.selected = null;
            this.steps.replaceChildren();
            return;
        }
        if (!way) {
            this.steps.replaceChildren(html("p", { class: "faint" }, say("payments.unseen")));
            return;
        }
        if (this.drawn === `${this.selected} ${way.steps.length}`) return;
        this.drawn = `${this.selected} ${way.steps.length}`;
        const first = way.steps[0].ms;
        const items = way.steps.map(({ from, to, ms }) => {
            const text =
                from === null
                    ? say("way.entered", { node: this.model.name(to) })
                    : `${this.model.name(from)} → ${this.model.name(to)}`;
            // Real nodes are asked about ten times a second, so shorter times cannot be measured.
            return html(
                "li",
                {},
                ms - first < 100 ? text : say("way.after", { step: text, time: seconds((ms - first) / 1000) }),
            );
        });
        this.steps.replaceChildren(
            html("p", {}, say("way.payment", { id: short(this.selected), way: wayInWords(way) })),
            html("ol", {}, ...items),
        );
    }
}
