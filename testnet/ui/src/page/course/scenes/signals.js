// The figure in a scene about new rules: the blocks of a window, which of them signal, and how many must.

import { setAttribute, setText, svg } from "../../common/dom.js";
import { say } from "../../common/words.js";

const PLOT = { width: 420, height: 96, gap: 4, top: 8 };

export class Signals {
    constructor() {
        this.blocks = svg("g", {});
        this.text = svg("text", { class: "axis", x: PLOT.width / 2, y: PLOT.height - 8 });
        this.drawing = svg("svg", {
            class: "histogram signals",
            viewBox: `0 0 ${PLOT.width} ${PLOT.height}`,
            role: "img",
            "aria-label": say("scene.upgrade.figure"),
            hidden: "",
        });
        this.drawing.append(this.blocks, this.text);
    }

    /**
     * @param {{ signalling: string, statistics: { period: number, threshold: number, count: number } } | null} rules
     */
    draw(rules) {
        if (!rules) return;
        const { period, threshold, count } = rules.statistics;
        while (this.blocks.childElementCount > period) this.blocks.lastElementChild.remove();
        while (this.blocks.childElementCount < period) this.blocks.append(svg("rect", { rx: 3 }));
        const width = PLOT.width / period;
        const size = Math.min(width, 54) - PLOT.gap;
        [...this.blocks.children].forEach((block, index) => {
            const sign = rules.signalling[index];
            setAttribute(block, "class", sign === "#" ? "ready" : sign === "-" ? "not-ready" : "to-come");
            setAttribute(block, "x", ((index + 0.5) * width - size / 2).toFixed(1));
            setAttribute(block, "y", String(PLOT.top));
            setAttribute(block, "width", size.toFixed(1));
            setAttribute(block, "height", size.toFixed(1));
        });
        setText(this.text, say("scene.upgrade.count", { count, threshold, period }));
    }
}
