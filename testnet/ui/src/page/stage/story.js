// The people with their money, and the latest payments.

import { pileInLine } from "./coins.js";
import { arrange, byId, html, keepRows, setAttribute, setText, svg } from "../common/dom.js";
import { NOTCHES, amount, firstTxid, person, title, whereIs } from "../state/money.js";
import { figureOf } from "./people.js";
import { PayMore } from "./fees.js";
import { rateInWords } from "../state/rush.js";
import { figure, say } from "../common/words.js";

/** There is space for this many people. */
const PEOPLE = 4;

export class Story {
    /**
     * @param {import("../state/state.js").ViewModel} model
     * @param {import("../details/controls.js").Controls} controls
     * @param {(txid: string) => void} choose
     */
    constructor(model, controls, choose) {
        this.model = model;
        this.controls = controls;
        this.choose = choose;
        this.people = byId("people");
        this.transfers = byId("transfers");
        this.rows = new Map();
        this.lines = new Map();
    }

    /** @param {import("../state/show.js").Shown} picture */
    draw(picture) {
        const people = peopleShown(this.model);
        keepRows(this.rows, (name) => people.some((wallet) => wallet.name === name));
        for (const wallet of people) this.drawPerson(wallet, picture);
        arrange(
            this.people,
            people.map((wallet) => this.rows.get(wallet.name).root),
        );
        this.drawPayments(picture);
    }

    drawPerson(wallet, picture) {
        let row = this.rows.get(wallet.name);
        if (!row) {
            const face = svg(
                "svg",
                { viewBox: "-50 -50 100 100", "aria-hidden": "true" },
                figureOf(wallet.name, 50, [1, 0]),
            );
            const node = html("span", { class: "note" });
            const sum = html("span", { class: "sum" });
            const coins = html("span", { class: "coins" });
            const root = html(
                "li",
                { "data-person": wallet.name },
                face,
                html("span", { class: "name" }, person(wallet.name), node),
                html("span", { class: "balance" }, sum, " ", html("small", {}, "TALLY")),
                coins,
            );
            // A mark that ended would begin again whenever the people are shown again.
            sum.addEventListener("animationend", () => setAttribute(sum, "class", "sum"));
            row = { root, node, sum, coins };
            this.rows.set(wallet.name, row);
        }
        const asks = this.model.nodes.get(wallet.node);
        setText(row.node, asks ? say("people.at", { node: wallet.node + 1 }) : "");
        const tone = `t-${picture.tones.get(wallet.node) ?? "plain"}`;
        setAttribute(row.node, "class", `note ${tone}`);
        setAttribute(row.root, "class", tone);
        const piles = wallet.coins ?? [];
        const key = JSON.stringify(piles);
        if (key !== row.key) row.coins.replaceChildren(...piles.map(pileInLine));
        row.key = key;
        // A reward counts from its block on, so that nobody gets richer without a cause when it matures.
        const money = typeof wallet.balance === "number" ? wallet.balance + (wallet.immature ?? 0) : null;
        if (row.money === money) return;
        // An amount that changed is marked for a moment.
        const moved = Math.abs((money ?? 0) - (row.money ?? money ?? 0)) >= NOTCHES / 100;
        setAttribute(row.sum, "class", `sum${moved ? (money > row.money ? " up" : " down") : ""}`);
        setAttribute(row.sum, "title", money === null ? null : `${figure(money / NOTCHES, 8)} TALLY`);
        row.money = money;
        setText(row.sum, amount(money));
    }

    drawPayments(picture) {
        const { payments: latest } = picture;
        keepRows(this.lines, (txid) => latest.some((payment) => firstTxid(payment) === txid));
        for (const payment of latest) {
            const line = this.lineOf(payment);
            const place = whereIs(payment, this.model, picture);
            setText(line.head, title(payment));
            setText(line.sum, payment.amount === null || payment.amount === undefined ? "" : amount(payment.amount));
            setText(line.where, place.text);
            setAttribute(line.root, "class", `transfer t-${place.tone} ${place.state}`);
            setAttribute(line.root, "data-state", place.state);
            setAttribute(line.root, "data-payment", payment.txid);

            setText(line.rate, this.model.crowd ? rateInWords((1000 * payment.fee) / payment.size) : "");
            line.payMore.draw(payment, place.state);
        }
        arrange(
            this.transfers,
            latest.map((payment) => this.lineOf(payment).root),
        );
    }

    /** All versions of a payment have one line. @param {import("../state/money.js").Version} payment */
    lineOf(payment) {
        const key = firstTxid(payment);
        if (this.lines.has(key)) return this.lines.get(key);

        const head = html("b", {});
        const sum = html("b", { class: "much" });
        const rate = html("span", { class: "fee-rate" });
        const where = html("span", { class: "note" });
        const who = html("span", { class: "who" }, head, " ", sum);
        const button = html("button", { type: "button" }, who, " ", rate, where);
        const root = html("li", {}, button);
        button.addEventListener("click", () => this.choose(root.dataset.payment));

        this.lines.set(key, { root, head, sum, rate, where, payMore: new PayMore(this.controls, root) });
        return this.lines.get(key);
    }
}

/** The people who are shown: those of the scene, or those with the latest payments if there are too many. */
function peopleShown(model) {
    const people = model.wallets.filter((wallet) => wallet.name !== "miner");
    // In all scenes the first one pays the second one.
    if (model.isScene) return people.slice(0, 2);
    const latest = new Map(
        [...model.payments.values()].flatMap(({ from, to }, index) => [
            [from, index],
            [to, index],
        ]),
    );
    const when = (wallet) => latest.get(wallet.name) ?? -1;
    const chosen = new Set([...people].sort((a, b) => when(b) - when(a)).slice(0, PEOPLE));
    return people.filter((wallet) => chosen.has(wallet));
}
