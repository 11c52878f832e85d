// Where people and goods stand: beside their node, and if possible clear of links, other nodes, and each other.

import { mean } from "../common/dom.js";

/** @typedef {import("./places.js").Point} Point */
/** @typedef {Point & { size: number }} Circle `size` is the radius. */
/** @typedef {Circle & { isNameAbove: boolean }} Spot From the middle of the node. */

/** The number of directions that are tried around a node. */
const DIRECTIONS = 36;
/** Between a node and a person. */
const GAP = 7;
/** Covering a link is less bad than covering a node or a person. */
const LINK_WEIGHT = 0.2;

/** @type {(a: Point, b: Point) => number} */
const distance = (a, b) => Math.hypot(a.x - b.x, a.y - b.y);

/**
 * @param {Point} point
 * @param {Point[]} line
 */
function distanceToLine(point, [from, to]) {
    const dx = to.x - from.x;
    const dy = to.y - from.y;
    const along = ((point.x - from.x) * dx + (point.y - from.y) * dy) / (dx * dx + dy * dy || 1);
    const part = Math.max(0, Math.min(1, along));
    return distance(point, { x: from.x + part * dx, y: from.y + part * dy });
}

/**
 * The space that somebody takes. A name counts as three small circles.
 * @param {Point} node
 * @param {Spot} spot
 * @param {boolean} hasName
 * @returns {Circle[]}
 */
function outline(node, { x, y, size, isNameAbove }, hasName) {
    const head = { x: node.x + x, y: node.y + y, size };
    const nameY = head.y + (isNameAbove ? -1.6 : 1.6) * size;
    const name = [-0.9, 0, 0.9].map((side) => ({ x: head.x + side * size, y: nameY, size: size / 2 }));
    return hasName ? [head, ...name] : [head];
}

/** Hands out the free spots of one picture. */
export class Spots {
    /**
     * @param {Pick<import("./places.js").Layout, "places" | "radius">} layout
     * @param {Point[][]} links The two ends of each.
     * @param {{ width: number, height: number }} view
     */
    constructor({ places, radius }, links, view) {
        this.radius = radius;
        this.links = links;
        this.view = view;
        /** People prefer the side of their node that faces away from this line. */
        this.middle = mean(links.flat().map(({ x }) => x));
        /** @type {Circle[]} */
        this.taken = [...places.values()].map((place) => ({ ...place, size: radius }));
    }

    /**
     * Takes the best spot beside a node. Of equally free spots, the one closest to `near` wins.
     * @param {Point} node
     * @param {{ size: number, hasName?: boolean, near?: Point }} wish
     * @returns {Spot}
     */
    take(node, { size, hasName = false, near }) {
        const away = this.radius + GAP + size;
        const wanted = near ?? { x: node.x > this.middle ? away : -away, y: 0 };

        const candidates = Array.from({ length: DIRECTIONS }, (_, index) => {
            const angle = (2 * Math.PI * index) / DIRECTIONS;
            const y = Math.round(away * Math.sin(angle));
            const spot = { x: Math.round(away * Math.cos(angle)), y, size, isNameAbove: y < 0 };
            const covered = outline(node, spot, hasName).reduce((sum, circle) => sum + this.overlap(circle), 0);
            return { spot, cost: covered + distance(spot, wanted) / away };
        });

        const { spot } = candidates.reduce((best, one) => (one.cost < best.cost ? one : best));
        this.taken.push(...outline(node, spot, hasName));
        return spot;
    }

    /** How deep a circle reaches into other things, and over the edge of the picture. @param {Circle} circle */
    overlap(circle) {
        const { x, y, size } = circle;
        const depths = [
            size - Math.min(x, y, this.view.width - x, this.view.height - y),
            ...this.taken.map((other) => size + other.size - distance(circle, other)),
            ...this.links.map((link) => LINK_WEIGHT * (size - distanceToLine(circle, link))),
        ];
        return depths.reduce((sum, depth) => sum + Math.max(0, depth), 0);
    }
}
