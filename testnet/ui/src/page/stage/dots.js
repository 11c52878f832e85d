// Many nodes, as dots on a canvas: hundreds of elements would take longer to draw than there is time between two
// updates. A dot has the colour of the history that the node follows. It is hollow while the node has not heard of the
// newest block.

import { html, sharpen } from "../common/dom.js";
import { faceColour, initial } from "../common/face.js";

const TONES = ["plain", "a", "b", "c", "red", "gold"];
/** More links than this could not be told apart. */
const LINKS = 260;
/** A smaller dot has no room for a letter. */
const LETTERED = 14;

export class Dots {
    /** @param {import("./network.js").Network} network */
    constructor(network) {
        this.network = network;
        // A canvas does not use the colours of the stylesheet by itself. These elements have them.
        this.samples = TONES.map((tone) => html("i", { class: `t-${tone}` }));
        this.canvas = /** @type {HTMLCanvasElement} */ (
            html("canvas", { class: "dots", "aria-hidden": "true", hidden: "" }, ...this.samples)
        );
        this.context = this.canvas.getContext("2d");
        this.colours();
    }

    colours() {
        this.ink = Object.fromEntries(TONES.map((tone, index) => [tone, getComputedStyle(this.samples[index]).color]));
        this.font = getComputedStyle(this.canvas).fontFamily;
    }

    resize() {
        sharpen(this.canvas, this.network.view);
    }

    /** @param {import("../state/histories.js").Picture} picture */
    draw(picture) {
        const { context, network } = this;
        context.clearRect(0, 0, network.view.width, network.view.height);
        this.drawLinks();
        const { full, hollow, down } = this.sort(picture);
        for (const [tone, places] of full) {
            context.fillStyle = this.ink[tone] ?? this.ink.plain;
            this.circles(places, network.size.radius);
            context.fill();
        }
        const width = Math.max(1.5, network.size.radius / 4);
        context.lineWidth = width;
        for (const [tone, places] of [...hollow, ["red", down]]) {
            context.strokeStyle = this.ink[tone] ?? this.ink.plain;
            if (places === down) context.setLineDash([width, 1.5 * width]);
            this.circles(places, network.size.radius - width / 2);
            context.stroke();
        }
        context.setLineDash([]);
        this.drawOwners(picture);
    }

    /** A phone has its owner's colour. While histories compete, that leaves more of the dot to them. */
    drawOwners(picture) {
        const { context, network } = this;
        const radius = network.size.radius * (picture.branches.length > 1 ? 0.55 : 0.85);
        Object.assign(context, { font: `700 ${radius * 1.2}px ${this.font}`, textAlign: "center" });
        for (const { index, name } of network.model.running.filter((node) => node.phone)) {
            const place = network.place(index);
            context.fillStyle = faceColour(name);
            this.circles([place], radius);
            context.fill();
            context.fillStyle = "#fff";
            if (radius >= LETTERED) context.fillText(initial(name), place.x, place.y + radius * 0.42);
        }
    }

    /** Sorts the nodes by how they are drawn. */
    sort(picture) {
        const { network } = this;
        const toneOf = (node) => picture.tones.get(node.index) ?? "plain";
        const heights = new Map();
        for (const node of network.model.nodes.values())
            heights.set(toneOf(node), Math.max(heights.get(toneOf(node)) ?? 0, node.height ?? 0));
        const [full, hollow, down] = [new Map(), new Map(), []];
        const put = (map, tone, place) => (map.has(tone) ? map.get(tone).push(place) : map.set(tone, [place]));
        // With many blocks a second, most dots would only flicker.
        const isCalm = !document.body.classList.contains("busy");
        for (const node of network.model.nodes.values()) {
            const place = network.place(node.index);
            const tone = toneOf(node);
            if (!node.running && node.phone) put(hollow, "plain", place);
            else if (!node.running || node.answers === false) down.push(place);
            else put(isCalm && node.height < heights.get(tone) ? hollow : full, tone, place);
        }
        return { full, hollow, down };
    }

    /** One path for all circles, which is much faster than one for each. */
    circles(places, radius) {
        this.context.beginPath();
        for (const { x, y } of places) {
            this.context.moveTo(x + radius, y);
            this.context.arc(x, y, radius, 0, 2 * Math.PI);
        }
    }

    /** Links are faint. Those that the user cut are red. */
    drawLinks() {
        const all = this.network.model.linksShown;
        this.context.lineWidth = 2;
        this.lines(
            all.filter((link) => link.state === "up"),
            this.ink.plain,
            0.3,
            [],
        );
        this.lines(
            all.filter((link) => link.state === "cut"),
            this.ink.red,
            0.55,
            [2, 9],
        );
        this.context.setLineDash([]);
        this.context.globalAlpha = 1;
    }

    /** Nothing is drawn if there are too many. */
    lines(links, ink, alpha, dash) {
        const { context, network } = this;
        if (links.length > LINKS) return;
        context.globalAlpha = alpha;
        context.strokeStyle = ink;
        context.setLineDash(dash);
        context.beginPath();
        for (const { a, b } of links) {
            const [from, to] = [network.place(a), network.place(b)];
            context.moveTo(from.x, from.y);
            context.lineTo(to.x, to.y);
        }
        context.stroke();
    }
}
