// The queue of a rush hour, in the place of the next block. Each dashed block is one that miners would build if nobody
// else paid, and each tile in it is a payment: the stronger its colour, the higher its fee rate. A person's payment is
// a coin with the payer's letter.

import { keepRows, setAttribute, setText, svg } from "../common/dom.js";
import { initial } from "../common/face.js";
import { firstTxid, person, titleWithAmount, whereIs } from "../state/money.js";
import { drawnPayments, nextBlocks } from "../state/rush.js";
import { figure, say } from "../common/words.js";

/** Sizes in the unit of the stage. A block has three rows of three tiles. */
const BLOCK = 120;
const GAP = 20;
const TILE = 30;
const TILE_GAP = 6;
const MARGIN = 9;
const COLUMNS = 3;
/** The number of blocks that are drawn. */
const MOST = { wide: 5, narrow: 3 };
/** The fee rate with the full colour, in notches a byte. */
const TOP_RATE = 100;

const perByte = (rate) => figure(rate / 1000, rate < 10_000 ? 1 : 0);

export class Queue {
    /** @param {import("../state/state.js").ViewModel} model */
    constructor(model) {
        this.model = model;
        this.title = svg("text", { class: "caption", y: -52 });
        this.blocks = svg("g", {});
        this.marks = svg("g", {});
        this.root = svg("g", { class: "queue", hidden: "" }, this.title, this.blocks, this.marks);
        /** The coins of people's payments. @type {Map<string, { root: SVGElement }>} */
        this.coins = new Map();
    }

    /** The space that the queue needs beside the chain. @param {boolean} isNarrow */
    static width(isNarrow) {
        return (isNarrow ? MOST.narrow : MOST.wide) * (BLOCK + GAP) + GAP;
    }

    hide() {
        setAttribute(this.root, "hidden", "");
    }

    /**
     * @param {import("../state/show.js").Shown} picture
     * @param {{ x: number, middle: number, isNarrow: boolean }} place
     */
    draw(picture, { x, middle, isNarrow }) {
        const { model } = this;
        setAttribute(this.root, "hidden", null);
        this.root.style.transform = `translate(${x}px, ${middle - BLOCK / 2}px)`;
        setText(this.title, isNarrow ? say("queue.short") : say("queue.title"));

        // The queue may be a moment older than the chain. A payment that a drawn block has does not wait.
        const isWaiting = (payment) => ["waits", "back"].includes(whereIs(payment, model, picture).state);
        const isMarked = ({ txid }) => model.payments.has(txid) && isWaiting(model.payments.get(txid));
        const blocks = nextBlocks(model.crowd.queue.blocks, isNarrow ? MOST.narrow : MOST.wide).map((block) => ({
            ...block,
            transactions: drawnPayments(block.transactions, COLUMNS * COLUMNS, isMarked),
        }));

        const marked = blocks.flatMap((block, column) =>
            block.transactions.flatMap((queued, index) =>
                isMarked(queued) ? [{ payment: model.payments.get(queued.txid), column, index }] : [],
            ),
        );
        const key = JSON.stringify([blocks, marked.map(({ payment }) => titleWithAmount(payment))]);
        if (key === this.key) return;
        this.key = key;

        const payers = (column) => marked.filter((one) => one.column === column).map(({ payment }) => payment.from);
        this.blocks.replaceChildren(...blocks.map((block, column) => drawBlock(block, column, payers(column))));
        this.moveCoins(marked);
    }

    /** A replacement keeps the coin of its payment, which moves from the old place to the new one. */
    moveCoins(marked) {
        const keys = new Set();
        for (const { payment, column, index } of marked) {
            const title = titleWithAmount(payment);
            const key = `${firstTxid(payment)} ${title}`;
            keys.add(key);

            if (!this.coins.has(key)) {
                this.coins.set(key, { root: drawCoin(payment, title) });
                this.marks.append(this.coins.get(key).root);
            }
            const tile = tileAt(index);
            const x = column * (BLOCK + GAP) + tile.x + TILE / 2;
            this.coins.get(key).root.style.transform = `translate(${x}px, ${tile.y + TILE / 2}px)`;
        }
        keepRows(this.coins, (key) => keys.has(key));
    }
}

const tileAt = (index) => ({
    x: MARGIN + (index % COLUMNS) * (TILE + TILE_GAP),
    y: MARGIN + Math.floor(index / COLUMNS) * (TILE + TILE_GAP),
});

/** @param {(string | null)[]} payers The people whose payments are in it. */
function drawBlock(block, column, payers) {
    const high = perByte(block.maxfeerate);
    const low = perByte(block.minfeerate);
    const text = (name, y, words) => svg("text", { class: name, x: BLOCK / 2, y }, words);
    const names = payers.length === 1 ? person(payers[0]) : payers.map((name) => initial(person(name))).join(" ");

    return svg(
        "g",
        {
            class: block.isRest ? "rest" : null,
            transform: `translate(${column * (BLOCK + GAP)} 0)`,
            role: "img",
            "aria-label": say("queue.block", { n: block.count, high, low }),
        },
        svg("rect", { class: "face", width: BLOCK, height: BLOCK, rx: 16 }),
        ...block.transactions.map(drawTile),
        text("payers", -12, names),
        text("rates", BLOCK + 34, high === low ? high : `${high}–${low}`),
        text("count", BLOCK + 64, block.isRest ? say("queue.rest", { n: block.count }) : ""),
    );
}

function drawTile({ feerate }, index) {
    const strength = Math.min(1, Math.log(Math.max(1, feerate / 1000)) / Math.log(TOP_RATE));
    const opacity = (0.12 + 0.88 * strength ** 1.5).toFixed(2);
    return svg("rect", { class: "tile", ...tileAt(index), width: TILE, height: TILE, rx: 5, "fill-opacity": opacity });
}

function drawCoin(payment, title) {
    return svg(
        "g",
        { class: "mark coin" },
        svg("circle", { class: "coin", r: TILE / 2 + 5 }),
        svg("text", {}, initial(person(payment.from))),
        svg("title", {}, title),
    );
}
