// Lets the user draw a line through the network. It cuts the links that it crosses.

import { cross, sideOf } from "./places.js";
import { svg } from "../common/dom.js";

/** A shorter movement is a click. */
const LEAST = 16;

export class Knife {
    /** @param {import("./network.js").Network} network */
    constructor(network) {
        this.network = network;
        this.line = svg("line", { class: "knife", hidden: "" });
        this.start = null;
        /** Whether the last movement was a line. The browser also reports it as a click. */
        this.hasCut = false;
        const { drawing } = network;
        drawing.addEventListener("pointerdown", (event) => this.begin(event));
        drawing.addEventListener("pointermove", (event) => this.move(event));
        drawing.addEventListener("pointercancel", () => {
            this.start = null;
        });
        window.addEventListener("pointerup", (event) => this.end(event));
    }

    begin(event) {
        this.hasCut = false;
        // Only for a mouse or a pen, because a finger scrolls the page.
        if (
            !this.network.controls.allowed ||
            event.button !== 0 ||
            event.pointerType === "touch" ||
            event.target.closest("[data-link]")
        )
            return;
        // Otherwise the browser would select text.
        event.preventDefault();
        this.start = this.network.pointOf(event);
    }

    move(event) {
        if (!this.start) return;
        const end = this.network.pointOf(event);
        if (Math.hypot(end.x - this.start.x, end.y - this.start.y) < LEAST) return;
        this.hasCut = true;
        this.line.removeAttribute("hidden");
        for (const [name, value] of Object.entries({ x1: this.start.x, y1: this.start.y, x2: end.x, y2: end.y }))
            this.line.setAttribute(name, String(value));
    }

    end(event) {
        if (!this.start) return;
        const [from, to] = [this.start, this.network.pointOf(event)];
        this.start = null;
        this.line.setAttribute("hidden", "");
        if (!this.hasCut) return;
        const { model, controls } = this.network;
        const at = (index) => this.network.place(index);
        if (this.network.size.isCrowd) {
            // Nobody can aim at one of a thousand links, so the line separates the nodes on its two sides.
            const side = [...model.nodes.values()].filter((node) => sideOf(from, to, at(node.index)) > 0);
            if (side.length > 0 && side.length < model.nodes.size) controls.separate(side.map((node) => node.name));
            return;
        }
        const crossed = [...model.links.values()].filter(
            (link) => link.state !== "cut" && cross(from, to, at(link.a), at(link.b)),
        );
        if (crossed.length > 0) controls.cutAll(crossed);
    }
}
