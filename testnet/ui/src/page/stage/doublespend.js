// The double spend, in the place of the chain: one coin with two arrows. Each leads to a history with one of the two
// transactions that spend the coin.

import { THIEF } from "./attacker.js";
import { coinAt } from "./coins.js";
import { byId, html, setAttribute, sizeOf, svg } from "../common/dom.js";
import { person, whereIs } from "../state/money.js";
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

/**
 * One of the two histories.
 * @typedef {object} Lane
 * @property {"public" | "secret"} name
 * @property {string} tone
 * @property {number} blocks Since the fork.
 * @property {number} later Those of them that came after Alice's own, when her history had won.
 * @property {import("./coins.js").CoinState} state Of its transaction's outputs.
 * @property {[number[], string][]} outputs Their values, and who gets them.
 * @property {string} fate
 * @property {number} share Of the hash rate.
 * @property {boolean} isSecret
 * @property {boolean} hasRewards
 */

/**
 * Both histories of an attack. The one that the nodes follow ends at their tip, also after the race.
 * @param {import("../state/state.js").Room} room
 * @returns {Lane[]}
 */
export function lanesOf(attack, room) {
    const { coins, verdict, share, attacker_blocks: hers } = attack;
    const hasWon = verdict?.double_spent ?? room.isRobbed(attack);
    const hasLost = verdict?.double_spent === false;
    const others = hasLost ? room.honestLength(attack) : attack.honest_blocks;
    const later = hasWon ? Math.max(0, room.picture.height - attack.fork_height - hers) : 0;

    const payment = room.payments.get(attack.payment);
    const place = payment && whereIs(payment, room, room.picture);
    const waits = place ? place.state === "waits" || place.state === "back" : attack.confirmations_seen === 0;

    /** @type {Lane["outputs"]} */
    const change = coins.change ? [[[coins.change], say("double.change")]] : [];
    /** @type {Lane} */
    const honest = {
        name: "public",
        tone: hasWon ? "lost" : "a",
        blocks: others,
        later: 0,
        state: hasWon ? "lost" : waits ? "waiting" : "unspent",
        outputs: [[[coins.price], say("double.to-bob")], ...change],
        fate: hasWon ? say("double.dropped") : say("double.public"),
        share: 1 - share,
        isSecret: false,
        hasRewards: false,
    };
    const isSecret = !room.isPublished && !verdict && !hasWon;
    /** @type {Lane} */
    const secret = {
        name: "secret",
        tone: "red",
        blocks: hers + later,
        later,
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

/**
 * A place in both histories: one block, or several that are folded.
 * @typedef {{ last: number, count: number }} Column `last` is counted from the fork.
 */

/**
 * The columns after the first block. Both histories are folded at the same heights, and a column ends at each tip, so
 * the longer history is drawn longer.
 * @param {number[]} lengths Of the two histories.
 * @param {number} places At least 2.
 * @returns {Column[]}
 */
export function columnsOf(lengths, places) {
    const shorter = Math.max(1, Math.min(...lengths));
    const longer = Math.max(1, ...lengths);
    if (longer === 1) return [];

    const fair = Math.round((places * (shorter - 1)) / (longer - 1));
    const common = fold(1, shorter, Math.max(1, Math.min(fair, longer > shorter ? places - 1 : places)));
    return [...common, ...fold(shorter, longer, places - common.length)];
}

/** The blocks above `base` up to `tip`. The oldest share a column if there are too many. */
function fold(base, tip, places) {
    const length = Math.min(tip - base, places);
    return Array.from({ length }, (_, index) => {
        const last = tip - length + 1 + index;
        return { last, count: index === 0 ? last - base : 1 };
    });
}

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
        const room = sizeOf(this.box).width;
        const key = JSON.stringify([room, lanes, attack.fork_height, attack.coins]);
        if (key === this.key) return;
        this.key = key;

        this.isWide = room >= LEAST_WIDE;
        this.layout = this.isWide ? { ...WIDE, width: Math.max(room, WIDE.width) } : NARROW;
        const { width, height, from, to, spread } = this.layout;
        /** Where the first block ends. */
        this.start = this.isWide ? to : from + BLOCK;
        const places = Math.floor((width - this.start - (this.isWide ? LABELS : 0)) / STEP);
        const raced = lanes.map(({ blocks, later }) => blocks - later);
        this.columns = columnsOf(raced, lanes[1].later > 0 ? places - 1 : places);
        this.fork = attack.fork_height;

        drawShares(lanes);
        setAttribute(this.drawing, "viewBox", `0 ${-height / 2} ${width} ${height}`);
        const sides = lanes.map(({ blocks, fate }) => `${say("chain.length", { n: blocks })}, ${fate}`);
        setAttribute(this.drawing, "aria-label", `${say("double.label")} ${sides.join("; ")}`);
        const drawn = lanes.map((lane, row) => this.lane(lane, row === 0 ? -spread : spread));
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
        const name = String(this.fork + above);
        return text(x, y + 12, name.length > 3 ? 28 : 38, name, "height");
    }

    /** @param {Lane} lane */
    lane(lane, y) {
        const { coin, from, to } = this.layout;
        const wire = this.isWide
            ? `M52 0V${y + (y < 0 ? -44 : 44)}H${from}`
            : `M${from + 48} ${y}v${Math.sign(y) * 128}`;
        const band = `M${coin} 0C${coin + 80} 0 ${coin + 50} ${y} ${from - 16} ${y}`;
        const kind = `t-${lane.tone}${lane.isSecret || lane.blocks === 0 ? " secret" : ""}`;
        return svg(
            "g",
            { class: kind, "data-lane": lane.name, "data-state": lane.state },
            svg("path", { class: "link", d: wire }),
            box(from, y, to - from, 116),
            svg("path", { class: "band edge", d: band }),
            svg("path", { class: "arrow", d: `M${from - 18} ${y - 30}l34 30l-34 30z` }),
            svg("path", { class: "band", d: `${band}h4` }),
            ...this.outputs(lane, y),
            ...this.blocks(lane, this.isWide ? y : y + Math.sign(y) * 128),
            ...this.label(lane, y),
        );
    }

    /** @param {Lane} lane */
    outputs({ outputs, state }, y) {
        let x = this.layout.from + 66;
        return outputs.flatMap(([values, owner], index) => {
            const coins = values.map((value, place) => coinAt(x + 84 * place, y, 38, { value, state }));
            const words = text(x + 84 * values.length - 36, y + 11, index ? 25 : 31, owner, index ? "remark" : "owner");
            x += 84 * values.length + 156;
            return [...coins, words];
        });
    }

    /** In the wide layout, the first block is the end of the transaction's box. @param {Lane} lane */
    blocks({ name, blocks, later, hasRewards }, y) {
        const hers = (x, above) => [
            this.height(x, y - 10, above),
            text(x, y + 32, 21, person(THIEF), "miner"),
            ...(hasRewards ? [coinAt(x + 42, y - 44, 20, { value: null, state: "unspent", is_reward: true })] : []),
        ];
        const raced = blocks - later;
        const block = (x, above) => (name === "secret" && above <= raced ? hers(x, above) : [this.height(x, y, above)]);

        const columns = this.columns.filter(({ last }) => last <= raced);
        if (later > 0) columns.push({ last: blocks, count: later });
        const others = columns.flatMap(({ last, count }, index) => {
            const left = this.start + STEP * (index + 1) - BLOCK;
            const link = svg("path", { class: "link", d: `M${left} ${y}h${BLOCK - STEP}` });
            const content = count > 1 ? [text(left + 48, y + 12, 32, `+${count}`, "who")] : block(left + 48, last);
            return [link, box(left, y, BLOCK, BLOCK), ...content];
        });

        const frame = this.isWide
            ? svg("path", { class: "divider", d: `M${this.start - BLOCK - 4} ${y - 42}v84` })
            : box(this.start - BLOCK, y, BLOCK, BLOCK);
        const x = this.start - 48;
        return [...others, frame, ...(blocks > 0 ? block(x, 1) : [text(x, y + 14, 40, "?", "who")])];
    }

    /** @param {Lane} lane */
    label({ blocks, fate }, y) {
        const x = this.isWide ? this.layout.width - LABELS + 24 : this.layout.to + 12;
        return [text(x, y - 6, 34, say("chain.length", { n: blocks }), "length"), text(x, y + 30, 26, fate, "remark")];
    }
}
