// The chain at the top of the stage. The newest blocks are at the right, and each history that nodes follow has a lane
// and a colour. The element of a block stays the same until the block leaves the picture, so that the stylesheet can
// move it smoothly.

import { THIEF } from "./attacker.js";
import { arrange, byId, keepRows, mark, setAttribute, setText, sizeOf, svg } from "../common/dom.js";
import { person } from "../state/money.js";
import { clipped } from "./people.js";
import { Queue } from "./queue.js";
import { say } from "../common/words.js";

/** Sizes in the unit of the stage (see `sizeOf`). Three lanes need smaller blocks than two. */
const ROOMY = { block: 120, gap: 24, lane: 138, top: 17 };
const TIGHT = { block: 86, gap: 22, lane: 96, top: 7 };
const HEIGHT = 292;
/** The space for the text beside the newest blocks. */
const LABELS = 460;
/** On a phone there is no space for text beside a single history. */
const NARROW = 900;
/** A block has room for so many letters, and for some more if they are narrower. */
const LETTERS = { wide: 7, narrow: 9 };
/** A block has a dot for each payment, in up to two rows. */
const DOTS = { most: 10, inRow: 5, step: 20, radius: 8, y: 67 };
const MIDDLE = ROOMY.block / 2;
/** The distance from a block to the ring that marks it. The ring must fit between two lanes. */
const RING_GAP = 9;

export class Chain {
    /**
     * @param {import("../state/state.js").ViewModel} model
     * @param {(hash: string) => void} open
     */
    constructor(model, open) {
        this.model = model;
        this.box = byId("chain");
        this.world = svg("g", { class: "world" });
        this.labels = svg("g", { class: "labels" });
        this.next = svg("g", { class: "next" });
        this.queue = new Queue(model);
        // A new block covers the next one, whose place it takes: the texts already count it.
        this.drawing = svg(
            "svg",
            { role: "group", "aria-label": say("chain.label") },
            this.next,
            this.queue.root,
            this.world,
            this.labels,
        );
        this.box.append(this.drawing);
        this.blocks = new Map();
        /** The hash of the block whose card is open. @type {string | null} */
        this.opened = null;
        this.origin = null;
        this.width = 1792;
        const chosen = (event) => event.target.closest("[data-block]")?.dataset.block;
        this.drawing.addEventListener("click", (event) => {
            if (chosen(event)) open(chosen(event));
        });
        this.drawing.addEventListener("keydown", (event) => {
            if (!chosen(event) || (event.key !== "Enter" && event.key !== " ")) return;
            event.preventDefault();
            open(chosen(event));
        });
        this.makeNext();
    }

    /** Reads the available width. Returns whether the drawing must change. */
    fit() {
        const { width } = sizeOf(this.box);
        if (width === 0 || width === this.width) return false;
        this.width = width;
        return true;
    }

    /**
     * Marks the block whose card is open.
     * @param {string | null} opened Its hash.
     */
    markOpened(opened) {
        this.opened = opened;
        for (const [hash, { root }] of this.blocks) setAttribute(root, "aria-expanded", String(hash === opened));
    }

    /** @param {import("../state/show.js").Shown} picture */
    draw(picture) {
        const { model } = this;
        setAttribute(this.drawing, "viewBox", `0 0 ${this.width} ${HEIGHT}`);
        const isNarrow = this.width < NARROW;
        const labels = model.crowd ? Queue.width(isNarrow) : isNarrow ? 210 : LABELS;
        const columns = (size) => Math.max(1, Math.floor((this.width - labels + size.gap) / (size.block + size.gap)));
        const highest = highestShown(picture, columns(ROOMY));
        const lowest = Math.max(0, highest - columns(ROOMY));
        const placed = [...picture.places].map(([hash, place]) => ({ block: model.blocks.get(hash), ...place }));
        const shown = placed.filter(({ block }) => block.height >= lowest && block.height <= highest);
        this.lanes = shown.reduce((most, { lane }) => Math.max(most, lane + 1), 1);
        this.size = this.lanes > 2 ? TIGHT : ROOMY;
        this.origin ??= lowest;
        const base = Math.max(0, highest - columns(this.size) + 1);
        this.shift = (base - this.origin) * (this.size.block + this.size.gap);
        this.world.style.transform = `translateX(${-this.shift}px)`;
        setAttribute(this.drawing, "class", base > 0 ? "long" : null);
        const keep = new Set(shown.map(({ block }) => block.hash));
        keepRows(this.blocks, (hash) => keep.has(hash));
        for (const one of shown) this.place(one, picture);
        this.markOpened(this.opened);
        // Screen readers and the keyboard follow this order.
        arrange(
            this.world,
            shown
                .sort((a, b) => a.block.height - b.block.height || a.lane - b.lane)
                .map(({ block }) => this.blocks.get(block.hash).root),
        );
        this.highest = highest;
        this.right = this.x(highest) - this.shift + this.size.block;
        this.drawNext(picture);
        this.drawLabels(picture);
    }

    x(height) {
        return (height - this.origin) * (this.size.block + this.size.gap) + 3;
    }

    y(lane) {
        return this.lanes === 1 ? (HEIGHT - this.size.block) / 2 : this.size.top + lane * this.size.lane;
    }

    place({ block, lane, tone }, picture) {
        const { size } = this;
        let drawn = this.blocks.get(block.hash);
        if (!drawn) {
            drawn = this.make(block);
            this.blocks.set(block.hash, drawn);
        }
        const [x, y] = [this.x(block.height), this.y(lane)];
        const parent = picture.places.get(block.prev);
        const rise = parent ? this.y(parent.lane) - y : null;
        const key = `${x} ${y} ${size.block} ${rise}`;
        if (drawn.key !== key) {
            drawn.key = key;
            drawn.root.style.transform = `translate(${x}px, ${y}px)`;
            setAttribute(drawn.inner, "transform", `scale(${size.block / ROOMY.block})`);
            setAttribute(drawn.link, "d", link(rise, size));
        }
        const secret = block.private ? " secret" : "";
        const shown = tone === "plain" ? (picture.tints.get(block.hash) ?? tone) : tone;
        setAttribute(
            drawn.root,
            "class",
            `cube t-${shown}${secret}${block.hash === picture.found?.hash ? " found" : ""}`,
        );
        const miner = this.minerOf(block);
        setText(drawn.miner, clipped(miner, LETTERS.narrow));
        setAttribute(drawn.miner, "textLength", miner.length > LETTERS.wide ? 104 : null);
        setAttribute(drawn.root, "data-tone", shown);
        const payments = Math.max(0, (block.transactions ?? 1) - 1);
        drawPayments(drawn.payments, payments);
        setAttribute(
            drawn.root,
            "aria-label",
            say("chain.block", { height: block.height, miner: miner || "?", n: payments }),
        );
    }

    /** Nodes have numbers, and phones the nicknames of their owners. */
    minerOf({ height, miner }) {
        const { model } = this;
        if (height === 0) return "";
        if (model.phoneCalled(miner)) return miner;
        if (miner === THIEF || (model.attack && miner === model.attackersName)) return person(THIEF);
        return /\d$/.test(miner ?? "") ? say("chain.miner", { node: mark(miner) }) : mark(miner);
    }

    make(block) {
        const path = svg("path", { class: "link" });
        const digits = String(block.height).length;
        const height = svg(
            "text",
            { class: "height", x: MIDDLE, y: 41, "font-size": Math.min(38, 152 / digits) },
            String(block.height),
        );
        const miner = svg("text", {
            class: "miner",
            x: MIDDLE,
            y: 109,
            "font-size": 22,
            lengthAdjust: "spacingAndGlyphs",
        });
        const payments = svg("g", { class: "paid" });
        const inner = svg("g", {}, face(), ring(), miner, height, payments);
        const root = svg(
            "g",
            { "data-block": block.hash, "data-height": block.height, tabindex: 0, role: "button" },
            path,
            inner,
        );
        return { root, inner, link: path, payments, miner, key: "" };
    }

    /**
     * The next block, which all miners search for. While histories compete it is not drawn, because each has its own
     * next block.
     */
    makeNext() {
        this.nextText = svg("text", { class: "height", x: MIDDLE, y: 41, "font-size": 38 }, "?");
        this.nextPayments = svg("g", { class: "paid" });
        this.next.append(svg("path", { class: "link", d: link(0, ROOMY) }), face(), this.nextText, this.nextPayments);
    }

    drawNext(picture) {
        const isAlone = picture.branches.length === 1;
        const place = picture.places.get(picture.branches[0]?.tip);
        setAttribute(this.next, "hidden", isAlone && place && !this.model.crowd ? null : "");
        if (!isAlone || !place || !this.model.crowd) this.queue.hide();
        if (!isAlone || !place) return;

        if (this.model.crowd) {
            // In any other lane, its caption would be cut off.
            const middle = HEIGHT / 2;
            this.queue.draw(picture, { x: this.right + this.size.gap, middle, isNarrow: this.width < NARROW });
            return;
        }
        const scale = this.size.block / ROOMY.block;
        this.next.style.transform = `translate(${this.right + this.size.gap}px, ${this.y(place.lane)}px) scale(${scale})`;
        this.waiting = [...this.model.nodes.values()].reduce(
            (most, node) => Math.max(most, node.running ? node.mempool : 0),
            0,
        );
        drawPayments(this.nextPayments, this.waiting);
        setAttribute(this.next, "class", this.model.speed === 0 ? "next still" : "next");
        setText(this.nextText, this.model.speed === 0 ? "Ⅱ" : "?");
    }

    /**
     * Writes beside each competing history how long it is, which nodes follow it, and whether it has the most work, and
     * beside a single one what comes next.
     */
    drawLabels(picture) {
        const branches = picture.branches.length > 1 ? picture.branches.slice(0, this.lanes) : [];
        const key = JSON.stringify([
            this.highest,
            branches.map((one) => [one.tone, one.work, one.length, one.nodes, one.secret, one.brokenRule]),
            this.right,
            this.lanes,
            this.waiting,
            this.model.speed,
            Boolean(this.model.crowd),
        ]);
        if (key === this.key) return;
        this.key = key;
        const most = Math.max(...branches.map((one) => one.work));
        const isTie = branches.filter((one) => one.work === most).length > 1;
        const isNarrow = this.width < NARROW;
        // A new block appears in the next column before the chain moves, so that column stays free if it can.
        const x = isNarrow
            ? Math.min(this.right + 30, this.width - 200)
            : this.right + this.size.gap + this.size.block + 16;
        const lines =
            branches.length === 0
                ? isNarrow || this.model.crowd
                    ? []
                    : [this.nextInWords(picture)]
                : branches.map((branch) => {
                      const y = this.y(laneOf(picture, branch)) + this.size.block / 2;
                      const hidden = Math.max(0, branch.height - this.highest);
                      const who =
                          hidden > 0 && !isNarrow
                              ? `${this.followers(branch)} · ${say("chain.hidden", { n: hidden })}`
                              : this.followers(branch);
                      const ahead = !isTie && branch.work === most ? [say("chain.ahead")] : [];
                      const verdict = branch.brokenRule ? [say("chain.refused", { rule: branch.brokenRule })] : ahead;
                      const rows = [say("chain.length", { n: branch.length }), who, ...verdict];
                      const top = y + 26 - 15 * rows.length;
                      return svg(
                          "g",
                          { class: `t-${branch.tone}`, "data-label": branch.tone },
                          ...rows.map((text, row) =>
                              svg("text", { class: row === 0 ? "work" : "who", x, y: top + 30 * row }, text),
                          ),
                      );
                  });
        this.labels.replaceChildren(...lines);
    }

    nextInWords(picture) {
        const x = this.right + this.size.gap + this.size.block + 24;
        const y = this.y(picture.branches[0] ? laneOf(picture, picture.branches[0]) : 0) + this.size.block / 2;
        const what =
            this.waiting > 0
                ? say("chain.waiting", { n: this.waiting })
                : this.model.speed === 0
                  ? say("chain.paused")
                  : say("chain.who");
        return svg(
            "g",
            { class: "t-plain" },
            svg("text", { class: "work", x, y: y - 4 }, say("chain.next")),
            svg("text", { class: "who", x, y: y + 30 }, what),
        );
    }

    followers(branch) {
        if (branch.secret) return say("chain.secret");
        if (branch.tone === "red" && branch.nodes.length === 0) return say("chain.attacker");
        const count = branch.nodes.length;
        if (count === 0) return say("chain.nobody");
        if (branch.nodes.some((index) => this.model.nodes.get(index).phone)) return say("nodes.many", { n: count });
        const numbers = branch.nodes.map((index) => index + 1);
        const isRun = count > 2 && numbers.at(-1) - numbers[0] === count - 1;
        const list = isRun ? `${numbers[0]}–${numbers.at(-1)}` : numbers.join(", ");
        return list.length > 9 ? say("nodes.many", { n: count }) : say("chain.nodes", { n: count, list });
    }
}

/**
 * The highest block that is drawn. If one history is far ahead, its newest blocks are left out, so that the tips of the
 * others stay in the picture.
 */
function highestShown({ branches, places }, columns) {
    const tips = branches.map((branch) => branch.height);
    const highest = Math.max(0, ...tips);
    return places.size === 0 ? 0 : Math.min(highest, Math.min(...tips) + Math.floor(columns / 2));
}

const face = () => svg("rect", { class: "face", width: ROOMY.block, height: ROOMY.block, rx: 18 });

function ring() {
    const side = ROOMY.block + 2 * RING_GAP;
    return svg("rect", { class: "ring", x: -RING_GAP, y: -RING_GAP, width: side, height: side, rx: 18 + RING_GAP });
}

/**
 * Draws a dot for each payment of a block, or their number if they are too many.
 * @param {SVGElement} group
 * @param {number} count
 */
function drawPayments(group, count) {
    if (group.dataset.count === String(count)) return;
    group.dataset.count = String(count);

    const dot = (/** @type {number} */ x, y = 0) => svg("circle", { cx: MIDDLE + x, cy: DOTS.y + y, r: DOTS.radius });
    const row = (/** @type {number} */ length, y = 0) =>
        Array.from({ length }, (_, index) => dot((index - (length - 1) / 2) * DOTS.step, y));

    if (count > DOTS.most) {
        const text = `×${count}`;
        group.replaceChildren(dot(-8 * text.length - 2), svg("text", { x: MIDDLE + 10, y: DOTS.y + 8 }, text));
    } else if (count > DOTS.inRow) {
        group.replaceChildren(...row(DOTS.inRow, -DOTS.step / 2), ...row(count - DOTS.inRow, DOTS.step / 2));
    } else {
        group.replaceChildren(...row(count));
    }
}

const laneOf = (picture, branch) => picture.places.get(branch.tip)?.lane ?? 0;

/** The line from a block to the block before it, which may be in another lane. */
function link(rise, { block, gap }) {
    if (rise === null) return "";
    const middle = block / 2;
    if (rise === 0) return `M0 ${middle} H${-gap}`;
    return `M0 ${middle} C${-gap * 0.9} ${middle} ${-gap * 0.1} ${middle + rise} ${-gap} ${middle + rise}`;
}
