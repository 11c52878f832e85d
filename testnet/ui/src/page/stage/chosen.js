// Lets the user choose a node, with the mouse, a finger or the keyboard, and marks it and its links.

import { byId, setAttribute, setText, svg } from "../common/dom.js";
import { sideOf } from "./places.js";
import { say } from "../common/words.js";

/** A finger is not exact. */
const REACH = 18;
const STEPS = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };

export class Chosen {
    /**
     * @param {import("./network.js").Network} network
     * @param {(name: string | null, index: number | null) => void} tell
     */
    constructor(network, tell) {
        this.network = network;
        this.tell = tell;
        this.node = null;
        this.root = svg("g", { class: "chosen" });
        const { drawing } = network;
        drawing.setAttribute("tabindex", "0");
        drawing.setAttribute("role", "group");
        drawing.setAttribute("aria-label", say("stage.keys"));
        drawing.addEventListener("click", (event) => {
            if (!network.knife.hasCut && !event.target.closest("[data-link]"))
                this.choose(this.nearest(network.pointOf(event)));
        });
        drawing.addEventListener("keydown", (event) => this.key(event));
    }

    /** The node at a point; null if there is none. */
    nearest(point) {
        const reach = this.network.size.radius + (this.network.size.isCrowd ? 4 : REACH);
        let [best, least] = [null, reach];
        for (const index of this.network.model.nodes.keys()) {
            const { x, y } = this.network.place(index);
            const distance = Math.hypot(x - point.x, y - point.y);
            if (distance < least) [best, least] = [index, distance];
        }
        return best;
    }

    /** Chooses a node by its index. The same node again, or null, ends the choice. */
    choose(index) {
        const chosen = index === this.node ? null : index;
        if (chosen === this.node) return;
        this.node = chosen;
        this.draw();
        const node = chosen === null ? null : this.network.model.nodes.get(chosen);
        setAttribute(this.network.box, "data-chosen", node?.name ?? null);
        // For screen readers.
        setText(
            byId("chosen-node"),
            node
                ? `${node.name}: ${node.running ? say("block.number", { height: node.height ?? "?" }) : say("nodes.down")}`
                : "",
        );
        this.tell(node?.name ?? null, chosen);
    }

    key(event) {
        if (event.key === "Escape" && this.node !== null) return this.choose(null);
        const step = STEPS[event.key];
        if (!step) return undefined;
        event.preventDefault();
        const next = this.node === null ? Math.min(...this.network.model.nodes.keys()) : this.neighbour(step);
        if (next !== null && next !== this.node) this.choose(next);
        return undefined;
    }

    /** The nearest node in this direction, within an angle of 45 degrees to both sides. */
    neighbour([dx, dy]) {
        const from = this.network.place(this.node);
        const [upper, lower] = [
            { x: from.x + dx + dy, y: from.y + dy - dx },
            { x: from.x + dx - dy, y: from.y + dy + dx },
        ];
        let [best, least] = [null, Infinity];
        for (const index of this.network.model.nodes.keys()) {
            const to = this.network.place(index);
            const distance = Math.hypot(to.x - from.x, to.y - from.y);
            if (index === this.node || distance >= least || sideOf(from, upper, to) < 0 || sideOf(from, lower, to) > 0)
                continue;
            [best, least] = [index, distance];
        }
        return best;
    }

    draw() {
        const { model, size } = this.network;
        if (this.node !== null && !model.nodes.has(this.node)) this.node = null;
        if (this.node === null) {
            this.root.replaceChildren();
            return;
        }
        const ring = (index, kind) => {
            const { x, y } = this.network.place(index);
            return svg("circle", { class: kind, cx: x, cy: y, r: size.radius + (kind === "ring" ? 7 : 3) });
        };
        const links = [...model.links.values()].filter(
            (link) => link.state === "up" && (link.a === this.node || link.b === this.node),
        );
        const lines = links.map(({ a, b }) => {
            const [from, to] = [this.network.place(a), this.network.place(b)];
            return svg("line", { x1: from.x, y1: from.y, x2: to.x, y2: to.y });
        });
        // The circles of a few nodes show their links anyway.
        const peers = size.isCrowd ? [...lines, ...links.map(({ a, b }) => ring(a === this.node ? b : a, "peer"))] : [];
        this.root.replaceChildren(...peers, ring(this.node, "ring"));
    }
}
