// The double spend, in the place of the chain: one coin with two arrows. Each leads to a history with one of the two
// transactions that spend the coin.

import { THIEF } from "./attacker.js";
import { coinAt } from "./coins.js";
import { byId, setAttribute, sizeOf, svg } from "./dom.js";
import { person } from "./money.js";
import { figureOf } from "./people.js";
import { percent, say } from "./words.js";

/** Sizes in the unit of the stage (see `sizeOf`). */
const HEIGHT = 292;
const MIDDLE = HEIGHT / 2;
const LANES = [66, 230];
const BLOCK = 96;
const STEP = 118;
/** The space for the text beside the newest blocks. */
const LABELS = 360;
/** A narrower picture is scaled down, and leaves out the blocks after the first. */
const WIDE = 1500;
const NARROW = 890;

/**
 * One of the two histories.
 * @typedef {object} Lane
 * @property {"public" | "secret"} name
 * @property {string} tone
 * @property {number} blocks Since the fork.
 * @property {import("./coins.js").CoinState} state Of its transaction's outputs.
 * @property {[number[], string][]} outputs Their values, and who gets them.
 * @property {string} fate
 * @property {number} share Of the hash rate.
 * @property {boolean} isSecret
 * @property {boolean} hasRewards
 */

/**
 * Both histories of an attack. This only computes.
 * @param {boolean} isPublic Whether Alice has published hers.
 * @returns {Lane[]}
 */
export function lanesOf(attack, isPublic) {
    const { coins, verdict, share, honest_blocks: others, attacker_blocks: hers } = attack;
    const [hasWon, hasLost] = [verdict?.double_spent === true, verdict?.double_spent === false];
    /** @type {Lane["outputs"]} */
    const change = coins.change ? [[[coins.change], say("double.change")]] : [];
    /** @type {Lane} */
    const honest = {
        name: "public",
        tone: hasWon ? "lost" : "a",
        blocks: others,
        state: hasWon ? "lost" : attack.confirmations_seen > 0 ? "unspent" : "waiting",
        outputs: [[[coins.price], say("double.to-bob")], ...change],
        fate: hasWon ? say("double.dropped") : say("double.public"),
        share: 1 - share,
        isSecret: false,
        hasRewards: false,
    };
    const isSecret = !isPublic && !verdict;
    /** @type {Lane} */
    const secret = {
        name: "secret",
        tone: "red",
        blocks: hers,
        state: "waiting",
        outputs: [[coins.back.slice(0, 2), say("double.back")]],
        fate: isSecret ? say("chain.secret") : say("chain.ahead"),
        share,
        isSecret,
        hasRewards: hasWon,
    };
    if (hasWon) Object.assign(secret, { state: "unspent", fate: say("double.rewards", { n: hers }) });
    if (hasLost) Object.assign(secret, { state: "lost", tone: "lost", fate: say("double.dropped") });
    return [honest, secret];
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

    /** @param {import("./show.js").Shown} shown */
    draw({ doubleSpend }) {
        this.box.classList.toggle("attacked", Boolean(doubleSpend));
        if (!doubleSpend) return;
        const { attack, lanes } = doubleSpend;
        const room = sizeOf(this.box).width;
        const key = JSON.stringify([room, lanes, attack.fork_height, attack.coins]);
        if (key === this.key) return;
        this.key = key;
        this.isWide = room >= WIDE - LABELS;
        this.width = this.isWide ? Math.max(room, WIDE) : NARROW;
        /** Where the coin is, and where the two transactions begin and end. */
        this.x = this.isWide ? { coin: 220, from: 390, to: 1010 } : { coin: 88, from: 210, to: 680 };
        this.fork = attack.fork_height;
        setAttribute(this.drawing, "viewBox", `0 0 ${this.width} ${HEIGHT}`);
        const sides = lanes.map(({ blocks, fate }) => `${say("chain.length", { n: blocks })}, ${fate}`);
        setAttribute(this.drawing, "aria-label", `${say("double.label")} ${sides.join("; ")}`);
        const drawn = lanes.map((lane, row) => this.lane(lane, LANES[row]));
        this.drawing.replaceChildren(...drawn, ...this.origin(attack.coins));
    }

    /** The last block that both histories have, and Alice's coin. */
    origin({ spent, inputs }) {
        const { coin, from } = this.x;
        const fork = svg("g", { class: "t-plain" }, box(4, MIDDLE, BLOCK, BLOCK), this.height(52, MIDDLE, 0));
        return [
            ...(this.isWide ? [fork] : []),
            coinAt(coin, MIDDLE, 66, { value: spent, state: "spent", count: inputs }),
            svg("g", { transform: `translate(${coin - 54} ${MIDDLE + 48})` }, figureOf(THIEF, 28, [1, 0])),
            text(from - 50, MIDDLE + 11, 28, say("double.coin", { n: inputs }), "start"),
        ];
    }

    /** The height of the block that is this many above the fork. */
    height(x, y, above) {
        const name = String(this.fork + above);
        return text(x, y + 12, name.length > 3 ? 28 : 38, name, "height");
    }

    /** @param {Lane} lane */
    lane(lane, y) {
        const { coin, from, to } = this.x;
        const wire = this.isWide ? `M52 ${MIDDLE}V${y + (y < MIDDLE ? -44 : 44)}H${from}` : "";
        const band = `M${coin} ${MIDDLE}C${coin + 80} ${MIDDLE} ${coin + 50} ${y} ${from - 16} ${y}`;
        const kind = `t-${lane.tone}${lane.isSecret || lane.blocks === 0 ? " secret" : ""}`;
        const blocks = this.isWide ? this.blocks(lane, y) : [];
        return svg(
            "g",
            { class: kind, "data-lane": lane.name, "data-state": lane.state },
            svg("path", { class: "link", d: wire }),
            box(from, y, to - from, 116),
            svg("path", { class: "band edge", d: band }),
            svg("path", { class: "arrow", d: `M${from - 18} ${y - 30}l34 30l-34 30z` }),
            svg("path", { class: "band", d: `${band}h4` }),
            ...this.outputs(lane, y),
            ...blocks,
            ...this.label(lane, y),
        );
    }

    /** @param {Lane} lane */
    outputs({ outputs, state }, y) {
        let x = this.x.from + 66;
        return outputs.flatMap(([values, owner], index) => {
            const coins = values.map((value, place) => coinAt(x + 84 * place, y, 38, { value, state }));
            const words = text(x + 84 * values.length - 36, y + 11, index ? 25 : 31, owner, index ? "remark" : "owner");
            x += 84 * values.length + 156;
            return [...coins, words];
        });
    }

    /** The first block is the end of the transaction's box. A long history has a gap after it. @param {Lane} lane */
    blocks({ name, blocks, hasRewards }, y) {
        const { to } = this.x;
        const places = Math.floor((this.width - LABELS - to) / STEP);
        const hidden = blocks - 1 > places ? blocks - places : 0;
        const block = (x, above) => [
            this.height(x, y - (name === "secret" ? 10 : 0), above),
            ...(name === "secret" ? [text(x, y + 32, 21, person(THIEF), "miner")] : []),
            ...(hasRewards ? [coinAt(x + 42, y - 44, 20, { value: null, state: "unspent", is_reward: true })] : []),
        ];
        const later = Array.from({ length: Math.max(0, Math.min(places, blocks - 1)) }, (_, place) => {
            const left = to + STEP * (place + 1) - BLOCK;
            const link = svg("path", { class: "link", d: `M${left} ${y}h${BLOCK - STEP}` });
            if (hidden && place === 0) return [link, text(left + 48, y + 12, 36, `+${hidden}`, "who")];
            return [link, box(left, y, BLOCK, BLOCK), ...block(left + 48, place + 2 + Math.max(0, hidden - 1))];
        });
        return [...later.flat(), ...(blocks > 0 ? block(to - 58, 1) : [text(to - 58, y + 14, 40, "?", "who")])];
    }

    /** @param {Lane} lane */
    label({ blocks, fate, share }, y) {
        const x = this.isWide ? this.width - LABELS + 24 : this.x.to + 14;
        const width = this.width - x - 6;
        return [
            text(x, y - 30, 31, say("chain.length", { n: blocks }), "length"),
            text(x, y - 1, 26, fate, "remark"),
            svg("rect", { class: "all", x, y: y + 11, width, height: 12, rx: 4 }),
            svg("rect", { class: "share", x, y: y + 11, width: width * share, height: 12, rx: 4 }),
            text(x, y + 50, 24, this.isWide ? say("double.share", { share: percent(share) }) : percent(share), "rate"),
        ];
    }
}
