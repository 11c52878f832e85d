// The figure in a scene that shows how a block spreads: how many nodes have it after which time.

import { setAttribute, setText, svg } from "../../common/dom.js";
import { say } from "../../common/words.js";

const PLOT = { width: 420, height: 190, left: 46, right: 14, bottom: 30, top: 14 };
/** The axis of time ends at one of these, in seconds. */
const ENDS = [1, 2, 5, 10, 20, 60];

export class Spread {
    constructor() {
        const floor = PLOT.height - PLOT.bottom;
        this.curve = svg("path", { class: "curve" });
        this.second = svg("line", { class: "hand", y1: PLOT.top, y2: floor });
        this.end = svg("text", { class: "axis", x: PLOT.width - PLOT.right - 18, y: PLOT.height - 6 });
        this.all = svg("text", { class: "axis", x: PLOT.left / 2, y: PLOT.top + 12 });
        const axes = svg("path", {
            class: "floor",
            fill: "none",
            d: `M${PLOT.left} ${PLOT.top} V${floor} H${PLOT.width - PLOT.right}`,
        });
        this.drawing = svg("svg", {
            class: "histogram",
            viewBox: `0 0 ${PLOT.width} ${PLOT.height}`,
            role: "img",
            "aria-label": say("scene.spread.figure"),
            hidden: "",
        });
        this.drawing.append(
            axes,
            this.second,
            this.curve,
            svg("text", { class: "axis", x: PLOT.left, y: PLOT.height - 6 }, "0"),
            this.end,
            this.all,
        );
    }

    /** @param {{ after_ms: number[], nodes: number } | null} spread */
    draw(spread) {
        const times = spread ? [...spread.after_ms].sort((a, b) => a - b) : [];
        const nodes = Math.max(spread?.nodes ?? 1, times.length);
        const longest = (times.at(-1) ?? 0) / 1000;
        const end = ENDS.find((seconds) => seconds >= longest) ?? longest;
        const x = (ms) => PLOT.left + (ms / 1000 / end) * (PLOT.width - PLOT.left - PLOT.right);
        const y = (count) => PLOT.height - PLOT.bottom - (count / nodes) * (PLOT.height - PLOT.bottom - PLOT.top);
        setAttribute(
            this.curve,
            "d",
            times.length > 0
                ? `M${x(0)} ${y(0)} ${times.map((ms, index) => `H${x(ms).toFixed(1)} V${y(index + 1).toFixed(1)}`).join(" ")}`
                : "",
        );
        setAttribute(this.second, "x1", x(1000).toFixed(1));
        setAttribute(this.second, "x2", x(1000).toFixed(1));
        setText(this.end, `${+end.toFixed(1)} s`);
        setText(this.all, String(nodes));
    }
}
