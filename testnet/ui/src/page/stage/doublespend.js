// The double spend, in the place of the chain: one coin with two arrows. Each leads to a history with one of the two
// transactions that spend the coin.

import { THIEF } from "./attacker.js";
import { coinAt } from "./coins.js";
import { byId, html, setAttribute, sizeOf, svg } from "../common/dom.js";
import { rowOf } from "../state/lanes.js";
import { figureOf } from "./people.js";
import { percent, say } from "../common/words.js";

/** Sizes in the unit of the stage (see `sizeOf`). */
const BLOCK = 96;
const STEP = 118;
/** The space for the text beside the newest blocks. */
const LABELS = 250;
/** A smaller box gets the narrow layout. */
const LEAST_WIDE = 1140;
/** Where the coin is, where the two transactions begin and end, and how far they are from the middle. */
const WIDE = { width: 1780, height: 364, coin: 240, from: 440, to: 1050, spread: 104 };
/** Here the blocks have rows of their own, above and below the transactions. */
const NARROW = { width: 890, height: 580, coin: 88, from: 210, to: 670, spread: 96 };
/** In the narrow layout, the blocks are this far from their transaction. */
const ROW = 128;

/** @typedef {import("../state/lanes.js").Lane} Lane */
/** @typedef {import("../state/lanes.js").Row} Row */
/** @typedef {import("../state/lanes.js").Cell} Cell */

/** The hash rates of both sides, as one bar below their nodes. @param {Lane[]} lanes */
function drawShares([honest, secret]) {
    const bar = html("div", {});
    bar.style.setProperty("--honest", `${100 * honest.share}%`);
    byId("hash-shares").replaceChildren(
        bar,
        html("span", { class: "t-a" }, say("double.others", { share: percent(honest.share) })),
        html("span", { class: "t-red" }, say("double.share", { share: percent(secret.share) })),
    );
}

const text = (x, y, size, content, kind = null) => svg("text", { x, y, "font-size": size, class: kind }, content);
const box = (x, y, width, height) => svg("rect", { class: "face", x, y: y - height / 2, width, height, rx: 16 });

export class DoubleSpend {
    constructor() {
        this.box = byId("chain");
        this.drawing = svg("svg", { id: "double-spend", role: "img" });
        this.box.append(this.drawing);
        this.key = "";
    }

    /** @param {import("../state/show.js").Shown} shown */
    draw({ doubleSpend }) {
        this.box.classList.toggle("attacked", Boolean(doubleSpend));
        if (!doubleSpend) return;
        const { attack, lanes } = doubleSpend;
        const space = sizeOf(this.box).width;
        const key = JSON.stringify([space, lanes, attack.fork_height, attack.coins]);
        if (key === this.key) return;
        this.key = key;

        this.isWide = space >= LEAST_WIDE;
        this.layout = this.isWide ? { ...WIDE, width: Math.max(space, WIDE.width) } : NARROW;
        const { width, height, from, to, spread } = this.layout;
        /** Where the first block ends. */
        this.start = this.isWide ? to : from + BLOCK;
        const columns = Math.floor((width - this.start - (this.isWide ? LABELS : 0)) / STEP);
        const longest = Math.max(...lanes.map(({ blocks }) => blocks));
        this.fork = attack.fork_height;

        drawShares(lanes);
        setAttribute(this.drawing, "viewBox", `0 ${-height / 2} ${width} ${height}`);
        const sides = lanes.map(({ blocks, fate }) => `${say("chain.length", { n: blocks })}, ${fate}`);
        setAttribute(this.drawing, "aria-label", `${say("double.label")} ${sides.join("; ")}`);
        const drawn = lanes.map((lane, index) =>
            this.lane(lane, rowOf(lane, longest, columns), index === 0 ? -spread : spread),
        );
        this.drawing.replaceChildren(...drawn, ...this.origin(attack.coins));
    }

    /** The last block that both histories have, and Alice's coin. */
    origin({ spent, inputs }) {
        const { coin, from } = this.layout;
        const fork = svg("g", { class: "t-plain" }, box(4, 0, BLOCK, BLOCK), this.height(52, 0, 0));
        return [
            ...(this.isWide ? [fork] : []),
            coinAt(coin, 0, 66, { value: spent, state: "spent", count: inputs }),
            svg("g", { transform: `translate(${coin - 54} 48)` }, figureOf(THIEF, 28, [1, 0])),
            text(from - 50, 11, 28, say("double.coin", { n: inputs }), "start"),
        ];
    }

    /** The height of the block that is this many above the fork. */
    height(x, y, above) {
        const name = `#${this.fork + above}`;
        const size = Math.min(32, 112 / name.length);
        return text(x, y + 0.36 * size, size, name, "height");
    }

    /**
     * @param {Lane} lane
     * @param {Row} row
     * @param {number} y
     */
    lane(lane, row, y) {
        const { coin, from, to } = this.layout;
        const side = Math.sign(y);
        const indent = STEP * row.indent;
        const left = this.isWide ? from + indent : from;

        const wire = this.isWide
            ? `M52 0V${y + 44 * side}H${left}`
            : `M${from + 48} ${y}v${69 * side}h${indent}V${y + ROW * side}`;
        const band = `M${coin} 0C${coin + 80} 0 ${coin + 50} ${y} ${from - 16} ${y}H${left - 16}`;
        const kind = `t-${lane.tone}${lane.isSecret || lane.paidIn === null ? " secret" : ""}`;

        return svg(
            "g",
            { class: kind, "data-lane": lane.name, "data-state": lane.state },
            svg("path", { class: "link", d: wire }),
            box(left, y, to - from, 116),
            svg("path", { class: "band edge", d: band }),
            svg("path", { class: "arrow", d: `M${left - 18} ${y - 30}l34 30l-34 30z` }),
            svg("path", { class: "band", d: `${band}h4` }),
            ...this.outputs(lane, left, y),
            ...this.earlierBlocks(row, y),
            ...this.blocks(lane, row, this.isWide ? y : y + ROW * side),
            ...this.label(lane, y),
        );
    }

    /** @param {Lane} lane */
    outputs({ outputs, state }, left, y) {
        let x = left + 66;
        return outputs.flatMap(([values, owner], index) => {
            const coins = values.map((value, place) => coinAt(x + 84 * place, y, 38, { value, state }));
            const words = text(x + 84 * values.length - 36, y + 11, index ? 25 : 29, owner, index ? "remark" : "owner");
            x += 84 * values.length + 156;
            return [...coins, words];
        });
    }

    /**
     * The blocks between the fork and the transaction.
     * @param {Row} row
     * @param {number} y
     */
    earlierBlocks({ before, indent }, y) {
        if (!before) return [];
        if (this.isWide) return this.cell(before, STEP - 8, y + 24 * Math.sign(y));

        const left = this.layout.from + STEP * (indent - 1);
        const middle = y + ROW * Math.sign(y);
        const link = svg("path", { class: "link", d: `M${left} ${middle}h${STEP}` });
        return [link, ...this.cell(before, left, middle)];
    }

    /**
     * The block with the transaction, and those after it. In the wide layout, it is the end of the transaction's box.
     * @param {Lane} lane
     * @param {Row} row
     * @param {number} y
     */
    blocks({ paidIn, state, hasRewards }, { indent, after }, y) {
        const first = this.start - BLOCK + STEP * indent;
        const reward = (left) =>
            hasRewards ? [coinAt(left + 90, y - 44, 20, { value: null, state: "unspent", is_reward: true })] : [];

        const frame = this.isWide
            ? svg("path", { class: "divider", d: `M${first - 4} ${y - 42}v84` })
            : box(first, y, BLOCK, BLOCK);
        const name =
            paidIn === null
                ? text(first + 48, y + 14, 40, state === "lost" ? "–" : "?", "who")
                : this.height(first + 46, y, paidIn);

        const others = after.flatMap((cell, index) => {
            const left = first + STEP * (index + 1);
            const link = svg("path", { class: "link", d: `M${left} ${y}h${BLOCK - STEP}` });
            return [link, ...this.cell(cell, left, y), ...reward(left)];
        });
        return [frame, name, ...reward(first), ...others];
    }

    /**
     * @param {Cell} cell
     * @param {number} left
     * @param {number} y
     */
    cell({ last, count }, left, y) {
        const x = left + BLOCK / 2;
        const frame = box(left, y, BLOCK, BLOCK);
        if (count === 1) return [frame, this.height(x, y, last)];

        const lines = [text(x, y - 2, 32, `${count} `, "who"), text(x, y + 27, 26, say("double.more"), "who")];
        return [frame, svg("g", { class: "fold" }, ...lines)];
    }

    /** @param {Lane} lane */
    label({ blocks, fate }, y) {
        const x = this.isWide ? this.layout.width - LABELS + 24 : this.layout.to + 12;
        return [text(x, y - 6, 34, say("chain.length", { n: blocks }), "length"), text(x, y + 30, 26, fate, "remark")];
    }
}
