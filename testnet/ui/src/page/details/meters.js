// The figures in the details: each miner's share of the hash rate and of the blocks, and the time between blocks. That
// time follows an exponential distribution, because mining has no memory: earlier tries do not help.

import { byId, html, keepRows, mean, minerClass, rate, seconds, setAttribute, setText, svg } from "../common/dom.js";
import { minerName } from "../state/money.js";
import { figure, say } from "../common/words.js";

const BINS = 12;
/** The histogram ends at this many expected intervals. Longer ones are counted in the last bin. */
const SPAN = 4;
const PLOT = { width: 420, height: 190, left: 20, bottom: 26, top: 12 };

export class Shares {
    constructor(model) {
        this.model = model;
        this.list = byId("shares");
        this.rows = new Map();
    }

    draw() {
        const { shares } = this.model;
        const blocks = shares.reduce((sum, one) => sum + one.blocks, 0) || 1;
        const hashes = shares.reduce((sum, one) => sum + (one.hashrate ?? 0), 0) || 1;
        const most = Math.max(0.01, ...shares.flatMap((one) => [one.blocks / blocks, (one.hashrate ?? 0) / hashes]));
        const names = new Set(shares.map((one) => one.miner));
        keepRows(this.rows, (name) => names.has(name));
        for (const one of shares) this.row(one, one.blocks / blocks, (one.hashrate ?? 0) / hashes, most);
        byId("no-shares").hidden = shares.length > 0;
    }

    row(one, ofBlocks, ofHashes, most) {
        let row = this.rows.get(one.miner);
        if (!row) {
            const bars = {
                hashes: html("span", { class: "bar hashes" }),
                blocks: html("span", { class: "bar blocks" }),
            };
            const name = html("span", { class: "name" }, minerName(one.miner) ?? say("shares.unknown"));
            const figures = html("span", { class: "figures" });
            const root = html(
                "li",
                { class: minerClass(one.miner) },
                name,
                html("span", { class: "bars" }, bars.hashes, bars.blocks),
                figures,
            );
            row = { root, bars, figures };
            this.rows.set(one.miner, row);
            this.list.append(root);
        }
        row.bars.hashes.style.width = `${((100 * ofHashes) / most).toFixed(1)}%`;
        row.bars.blocks.style.width = `${((100 * ofBlocks) / most).toFixed(1)}%`;
        setText(
            row.figures,
            `${rate(one.hashrate)} · ${say("shares.blocks", { percent: Math.round(100 * ofBlocks) })}`,
        );
    }
}

/** A histogram of the time between blocks, with the expected curve. */
export class Histogram {
    constructor() {
        this.bars = Array.from({ length: BINS }, () => svg("rect", { class: "bin" }));
        this.curve = svg("path", { class: "curve" });
        this.hand = svg("line", { class: "hand", y1: PLOT.top, y2: PLOT.height - PLOT.bottom, hidden: "" });
        this.labels = Array.from({ length: SPAN + 1 }, (_, index) =>
            svg("text", { class: "axis", x: this.x(index / SPAN), y: PLOT.height - 6 }),
        );
        const floor = PLOT.height - PLOT.bottom;
        const axis = svg("line", { class: "floor", x1: PLOT.left, x2: PLOT.width - PLOT.left, y1: floor, y2: floor });
        this.drawing = svg("svg", {
            class: "histogram",
            viewBox: `0 0 ${PLOT.width} ${PLOT.height}`,
            role: "img",
            "aria-label": say("clock.histogram"),
        });
        this.drawing.append(...this.bars, this.curve, axis, this.hand, ...this.labels);
    }

    x(part) {
        return PLOT.left + part * (PLOT.width - 2 * PLOT.left);
    }

    /** @param {{ expected_seconds: number, seconds: number[] }} intervals */
    draw({ expected_seconds: expected, seconds: values }) {
        if (!expected) return;
        const width = (SPAN * expected) / BINS;
        const counts = new Array(BINS).fill(0);
        for (const value of values) counts[Math.min(BINS - 1, Math.max(0, Math.floor(value / width)))] += 1;
        // The expected number of blocks in a bin.
        const theory = (part) => values.length * (SPAN / BINS) * Math.exp(-part * SPAN);
        const most = Math.max(1, theory(0), ...counts);
        const height = PLOT.height - PLOT.bottom - PLOT.top;
        const y = (count) => PLOT.height - PLOT.bottom - (count / most) * height;
        counts.forEach((count, index) => {
            const bar = this.bars[index];
            setAttribute(bar, "x", (this.x(index / BINS) + 1).toFixed(1));
            setAttribute(bar, "width", (this.x(1 / BINS) - this.x(0) - 2).toFixed(1));
            setAttribute(bar, "y", y(count).toFixed(1));
            setAttribute(bar, "height", (PLOT.height - PLOT.bottom - y(count)).toFixed(1));
        });
        const points = Array.from(
            { length: 41 },
            (_, index) => `${this.x(index / 40).toFixed(1)} ${y(theory(index / 40)).toFixed(1)}`,
        );
        setAttribute(this.curve, "d", values.length > 0 ? `M${points.join(" L")}` : "");
        this.labels.forEach((label, index) => setText(label, index === 0 ? "0" : `${figure(index * expected, 2)} s`));
    }

    /** Moves the hand to the time since the last block. null hides it. */
    point(since, expected) {
        setAttribute(this.hand, "hidden", since === null ? "" : null);
        if (since !== null)
            this.hand.style.transform = `translateX(${this.x(Math.min(1, since / (SPAN * (expected || 1)))).toFixed(1)}px)`;
    }
}

export class Clock {
    constructor(model) {
        this.model = model;
        this.text = byId("since");
        this.summary = byId("intervals");
        this.histogram = new Histogram();
        byId("clock").append(this.histogram.drawing);
    }

    draw() {
        const { expected_seconds: expected, seconds: values } = this.model.intervals;
        if (!expected) return;
        this.histogram.draw(this.model.intervals);
        const aim = seconds(expected);
        setText(
            this.summary,
            values.length > 0
                ? say("clock.average", { n: values.length, mean: seconds(mean(values)), aim })
                : say("clock.aim", { aim }),
        );
    }

    /** Moves the hand; called a few times a second. */
    tick() {
        const { intervals, blocks } = this.model;
        let last = 0;
        let height = 0;
        for (const block of blocks.values()) {
            if (block.private || block.height === 0 || !block.seen_ms) continue;
            if (block.height >= height) {
                height = block.height;
                last = Math.max(last, block.seen_ms);
            }
        }
        if (!last) {
            setText(this.text, say("clock.none"));
            this.histogram.point(null, 0);
            return;
        }
        // The time while the network did not run does not count.
        const since = Math.max(0, (this.model.now() - Math.max(last, this.model.opened)) / 1000);
        setText(this.text, say("clock.since", { time: seconds(since) }));
        this.histogram.point(since, intervals.expected_seconds);
    }
}
