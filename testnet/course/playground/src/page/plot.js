// A diagram of a lab: lines for theories, dots with their intervals for what was measured.

import { html, setAttribute, svg } from "../../../../ui/src/page/common/dom.js";
import { figure, say } from "../../../../ui/src/page/common/words.js";

/** The space around the lines, if a line of text is 16 high. */
const EDGE = { left: 48, right: 14, top: 10, bottom: 46 };
/** A diagram is this much wider than high, but not lower than this. */
const SHAPE = 1.9;
const LOWEST = 260;
const TICKS = 5;

/** Round numbers between two others, about `count` of them. */
function ticks(from, to, count = TICKS) {
    const raw = (to - from) / count;
    const power = 10 ** Math.floor(Math.log10(raw));
    const step = power * ([1, 2, 5].find((factor) => factor * power >= raw) ?? 10);
    const first = Math.ceil(from / step - 1e-9);
    return Array.from(
        { length: Math.floor(to / step + 1e-9) - first + 1 },
        (_, index) => +((first + index) * step).toPrecision(12),
    );
}

/** 1, 2, 5, 10, 20 … between two numbers. */
function powers(from, to) {
    const all = [];
    for (let power = Math.floor(Math.log10(from)); power <= Math.log10(to); power += 1)
        all.push(...[1, 2, 5].map((factor) => +(factor * 10 ** power).toPrecision(6)));
    return all.filter((value) => value >= from * 0.999 && value <= to * 1.001);
}

export class Diagram {
    constructor() {
        this.drawing = svg("svg", { role: "img" });
        this.legend = html("ul", { class: "legend" });
        this.root = html("figure", {}, this.drawing, this.legend);
    }

    /** @param {import("./machine.js").Plot} plot */
    draw({ title, x, y, series }) {
        this.fit();
        this.scale(x, series);
        const { width, height } = this;
        const floor = height - EDGE.bottom;
        const across = (x.logarithmic ? powers : ticks)(this.left, this.right);
        const grid = [
            ...across.map((value) =>
                svg("text", { x: this.x(value), y: floor + 18, class: "middle" }, figure(value, 6)),
            ),
            ...ticks(0, this.top).flatMap((value) => [
                svg("line", {
                    class: "grid",
                    x1: EDGE.left,
                    x2: width - EDGE.right,
                    y1: this.y(value),
                    y2: this.y(value),
                }),
                svg("text", { x: EDGE.left - 8, y: this.y(value) + 5, class: "end" }, figure(value, 6)),
            ]),
            svg("text", { x: (EDGE.left + width - EDGE.right) / 2, y: height - 6, class: "middle" }, x.label),
        ];
        const drawn = series.map((one, index) => (one.is_line ? this.line(one, index) : this.dots(one)));
        this.drawing.replaceChildren(...grid, ...drawn);
        setAttribute(this.drawing, "aria-label", say("lab.diagram", { title, x: x.label, y: y.label }));
        this.explain(series, y);
    }

    /** The text in the diagram is as large as that around it, on every screen. */
    fit() {
        const unit = Number.parseFloat(getComputedStyle(this.root).fontSize) / 16;
        this.width = Math.max(300, Math.round(this.root.clientWidth / unit));
        this.height = Math.max(LOWEST, Math.round(Math.min(this.width / SHAPE, (0.55 * window.innerHeight) / unit)));
        setAttribute(this.drawing, "viewBox", `0 0 ${this.width} ${this.height}`);
    }

    /** The theory decides how large the diagram is, so that it stays the same while dots come. */
    scale(x, series) {
        const lines = series.filter((one) => one.is_line);
        const points = (lines.length > 0 ? lines : series).flatMap((one) => one.points);
        this.left = Math.min(...points.map((point) => point.x));
        this.right = Math.max(...points.map((point) => point.x));
        this.top = 1.08 * Math.max(...points.map((point) => point.y), 1e-6);
        this.isLogarithmic = x.logarithmic;
    }

    x(value) {
        const part = this.isLogarithmic
            ? Math.log(value / this.left) / Math.log(this.right / this.left)
            : (value - this.left) / (this.right - this.left);
        return +(EDGE.left + part * (this.width - EDGE.left - EDGE.right)).toFixed(1);
    }

    /** Chance can lead the first dots far away. They stay at the edge. */
    y(value) {
        const part = Math.min(1, Math.max(0, value / this.top));
        return +(this.height - EDGE.bottom - part * (this.height - EDGE.top - EDGE.bottom)).toFixed(1);
    }

    line({ points }, index) {
        return svg("polyline", {
            class: `line-${index}`,
            points: points.map(({ x, y }) => `${this.x(x)},${this.y(y)}`).join(" "),
        });
    }

    dots({ points }) {
        const dots = points.flatMap(({ x, y, interval }) => {
            const dot = svg("circle", { cx: this.x(x), cy: this.y(y), r: 4.5 });
            if (!interval) return [dot];
            return [
                svg("line", { x1: this.x(x), x2: this.x(x), y1: this.y(interval[0]), y2: this.y(interval[1]) }),
                dot,
            ];
        });
        return svg("g", { class: "measured" }, ...dots);
    }

    explain(series, y) {
        const key = JSON.stringify([series.map((one) => one.name), y.label]);
        if (key === this.key) return;
        this.key = key;
        const sign = ({ is_line: isLine }, index) =>
            svg(
                "svg",
                { viewBox: "0 0 40 16", "aria-hidden": "true" },
                isLine
                    ? svg("polyline", { class: `line-${index}`, points: "0,8 40,8" })
                    : svg(
                          "g",
                          { class: "measured" },
                          svg("line", { x1: 20, x2: 20, y1: 0, y2: 16 }),
                          svg("circle", { cx: 20, cy: 8, r: 5 }),
                      ),
            );
        this.legend.replaceChildren(
            html("li", {}, y.label),
            ...series.map((one, index) => html("li", {}, sign(one, index), one.name)),
        );
    }
}
