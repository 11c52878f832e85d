// The block tree in the details. Higher blocks are further right, and the main chain is the top lane. The element of a
// block stays the same until the block leaves the picture. In a reorganisation it moves to another lane, and the
// stylesheet animates that.

import { byId, html, keepRows, mark, minerClass, ranges, setAttribute, setText, short, svg } from "../common/dom.js";
import { HEIGHTS } from "../state/state.js";
import { sort } from "../state/branches.js";
import { minerName } from "../state/money.js";
import { fixed, say } from "../common/words.js";

const CELL = 38;
const BLOCK = { width: 28, height: 26 };
const LANE = 54;
const TOP = 44;
const LEFT = 14;
/** The space beside the newest block for the names of the nodes that follow it. */
const RIGHT = 24;

/** @type {Record<string, import("../common/words.js").Key>} */
const KINDS = { main: "tree.on-main", fork: "tree.on-fork", stale: "tree.is-stale", private: "tree.is-private" };

export class Tree {
    constructor(model, onSelect) {
        this.model = model;
        this.onSelect = onSelect;
        this.box = byId("tree");
        this.details = byId("block");
        this.world = svg("g", { class: "world" });
        this.drawing = svg("svg", { role: "img", "aria-label": say("tree.drawing") }, this.world);
        this.box.append(this.drawing);
        this.places = new Map();
        this.axis = new Map();
        this.main = null;
        /** The height that was at the left edge when the drawing was made. */
        this.origin = null;
        this.selected = null;
        this.follow = true;
        this.box.addEventListener("keydown", (event) => this.key(event));
        this.box.addEventListener("click", (event) => {
            const group = /** @type {SVGElement | null} */ (
                /** @type {Element} */ (event.target).closest("[data-hash]")
            );
            if (group) this.select(group.dataset.hash);
        });
        this.box.addEventListener("scroll", () => {
            this.follow = this.box.scrollLeft + this.box.clientWidth > this.box.scrollWidth - CELL;
        });
    }

    /** Draws what changed. Returns the branches, from which other parts take their colours. */
    draw() {
        const { model } = this;
        const sorted = sort(model, this.main);
        this.main = sorted.main;
        this.sorted = sorted;
        this.window();
        keepRows(this.places, (hash) => model.blocks.has(hash));
        for (const block of model.blocks.values()) this.place(block, sorted);
        this.size(sorted.depth);
        if (this.selected) this.tell();
        return sorted;
    }

    /** Computes which heights are shown, and moves the drawing there. */
    window() {
        let highest = 0;
        for (const block of this.model.blocks.values()) highest = Math.max(highest, block.height);
        this.base = Math.max(0, highest - HEIGHTS + 1);
        this.highest = highest;
        this.origin ??= this.base;
        this.world.style.transform = `translateX(${(this.origin - this.base) * CELL}px)`;
        for (const [height, label] of this.axis) {
            if (height < this.base) {
                label.remove();
                this.axis.delete(height);
            }
        }
        for (let height = Math.ceil(this.base / 5) * 5; height <= highest; height += 5) {
            if (this.axis.has(height)) continue;
            const label = svg("text", { class: "axis", x: this.x(height) + BLOCK.width / 2, y: 14 }, String(height));
            this.axis.set(height, label);
            this.world.append(label);
        }
    }

    x(height) {
        return LEFT + (height - this.origin) * CELL;
    }

    size(depth) {
        const width = LEFT + (this.highest - this.base + 1) * CELL + RIGHT;
        // Empty lanes stay, so that the page below does not jump.
        this.lanes = Math.max(this.lanes ?? 2, depth);
        const height = TOP + this.lanes * LANE;
        const changed = width !== this.width;
        this.width = width;
        setAttribute(this.drawing, "width", width);
        setAttribute(this.drawing, "height", height);
        if (changed && this.follow) this.box.scrollLeft = this.box.scrollWidth;
    }

    place(block, sorted) {
        const { lane, kind, letter } = sorted.lanes.get(block.hash) ?? { lane: 0, kind: "stale", letter: null };
        let group = this.places.get(block.hash);
        if (!group) {
            group = this.make(block);
            this.places.set(block.hash, group);
        }
        const parent = sorted.lanes.get(block.prev);
        const rise = parent ? (parent.lane - lane) * LANE : null;
        if (group.lane !== lane) {
            group.root.style.transform = `translate(${this.x(block.height)}px, ${TOP + lane * LANE}px)`;
            group.lane = lane;
        }
        if (group.rise !== rise) {
            group.rise = rise;
            const middle = BLOCK.height / 2;
            const reach = CELL - BLOCK.width;
            setAttribute(
                group.edge,
                "d",
                rise === null ? "" : `M0 ${middle} C${-reach} ${middle} 0 ${middle + rise} ${-reach} ${middle + rise}`,
            );
        }
        const selected = block.hash === this.selected ? " selected" : "";
        const branch = letter ? ` b-${letter}` : "";
        const moved = group.kind && group.kind !== kind ? ` turned-${kind}` : (group.turned ?? "");
        group.turned = moved;
        group.kind = kind;
        setAttribute(group.root, "class", `block ${kind} ${group.miner}${branch}${moved}${selected}`);
        setAttribute(group.root, "data-kind", kind);
        const followers = sorted.followers.get(block.hash);
        setText(group.tips, followers ? this.followers(followers, letter) : "");
    }

    followers(indices, letter) {
        const numbers = indices.map((index) => mark(this.model.name(index)));
        const allNumbers = numbers.every((number) => /^\d+$/.test(number));
        const list = allNumbers ? ranges(numbers.map(Number).sort((a, b) => a - b)) : numbers.join(", ");
        const shown = list.length > 8 ? say("tree.nodes", { n: indices.length }) : list;
        return letter && letter !== "A" ? `${letter}: ${shown}` : shown;
    }

    make(block) {
        const edge = svg("path", { class: "edge" });
        const box = svg("rect", { class: "box", width: BLOCK.width, height: BLOCK.height });
        const text = svg(
            "text",
            { class: "mark", x: BLOCK.width / 2, y: BLOCK.height / 2 + 5 },
            block.height === 0 ? "0" : mark(block.miner),
        );
        const cross = svg("path", { class: "cross", d: `M-3 ${BLOCK.height + 3} L${BLOCK.width + 3} -3` });
        const tips = svg("text", { class: "tips", x: BLOCK.width / 2, y: -6 });
        const root = svg("g", { "data-hash": block.hash, "data-height": block.height }, edge, box, text, cross, tips);
        this.world.append(root);
        return {
            root,
            edge,
            tips,
            miner: block.height === 0 ? "m-unknown" : minerClass(block.miner),
            lane: null,
            kind: null,
        };
    }

    select(hash) {
        this.selected = hash === this.selected ? null : hash;
        this.draw();
        this.tell();
        this.onSelect(this.selected);
        if (!this.selected) return;
        // The stylesheet may have enlarged the drawing.
        const zoom = this.box.scrollWidth / Math.max(this.width, this.box.clientWidth);
        const x = (LEFT + (this.model.blocks.get(hash).height - this.base) * CELL) * Math.max(1, zoom);
        if (x < this.box.scrollLeft || x > this.box.scrollLeft + this.box.clientWidth - CELL) {
            this.box.scrollLeft = x - this.box.clientWidth / 2;
        }
    }

    tell() {
        const block = this.model.blocks.get(this.selected);
        if (!block) {
            this.selected = null;
            setText(this.details, say("tree.click"));
            return;
        }
        const { kind } = this.sorted.lanes.get(block.hash);
        const way = this.model.ways.get(block.hash);
        const parts = [say("block.number", { height: block.height }), short(block.hash)];
        parts.push(
            block.height === 0
                ? say("block.first")
                : say("block.mined-by", { miner: minerName(block.miner) ?? say("block.unknown") }),
            say(KINDS[kind]),
        );
        if (block.transactions)
            parts.push(
                block.transactions === 1 ? say("block.empty") : say("block.payments", { n: block.transactions - 1 }),
            );
        if (block.seen_ms && block.height > 0) parts.push(say("block.seen", { time: this.model.clock(block.seen_ms) }));
        if (way) parts.push(wayInWords(way));
        setText(this.details, `${parts.join(" · ")}.`);
    }

    /** Arrow keys move the selection along the chain and between branches. */
    key(event) {
        const block = this.model.blocks.get(this.selected) ?? this.model.blocks.get(this.main);
        const steps = { ArrowLeft: [-1, 0], ArrowRight: [1, 0], ArrowUp: [0, -1], ArrowDown: [0, 1] };
        const step = steps[event.key];
        if (event.key === "Escape" && this.selected) this.select(this.selected);
        if (!step || !block) return;
        event.preventDefault();
        const next = this.selected ? this.neighbour(block, step) : block;
        if (next && next.hash !== this.selected) this.select(next.hash);
    }

    neighbour(block, [along, across]) {
        const lane = this.sorted.lanes.get(block.hash).lane;
        if (along === -1) return this.model.blocks.get(block.prev);
        const laneOf = (other) => this.sorted.lanes.get(other.hash).lane;
        const candidates = [...this.model.blocks.values()].filter((other) =>
            along === 1
                ? other.prev === block.hash
                : other.height === block.height && Math.sign(laneOf(other) - lane) === across,
        );
        return candidates.sort((a, b) => Math.abs(laneOf(a) - lane) - Math.abs(laneOf(b) - lane))[0];
    }
}

/** One line that tells which nodes follow which branch. */
export function branchesInWords(model, sorted) {
    const groups = new Map();
    for (const [index, letter] of sorted.letters) {
        if (!letter || !model.nodes.get(index)?.running) continue;
        if (!groups.has(letter)) groups.set(letter, []);
        groups.get(letter).push(Number(mark(model.name(index))) || model.name(index));
    }
    const list = [...groups].sort(([a], [b]) => (a < b ? -1 : 1));
    if (list.length === 0) return say("tree.down");
    if (list.length === 1) return say("tree.agree");
    const isRefused = model.picture.branches.some((branch) => branch.brokenRule);
    return say(isRefused ? "tree.refused" : "tree.disagree", {
        groups: list.map(([letter, names]) => `${letter}: ${ranges(names.sort((a, b) => a - b))}`).join("; "),
    });
}

/** How many nodes a block or a payment reached, and how fast. */
export function wayInWords(way) {
    const took = Math.max(...way.steps.map((step) => step.ms)) - way.steps[0].ms;
    const count = way.steps.length;
    return took < 100
        ? say("way.fast", { n: count })
        : say("way.slow", { n: count, time: `${fixed(took / 1000, 1)} s` });
}

/** Explains the signs of the tree. */
export function legend() {
    const one = (kind, text) => {
        const box = svg("svg", { width: 44, height: 30, viewBox: "-13 -2 44 30", "aria-hidden": "true" });
        const cross = svg("path", { class: "cross", d: `M-3 ${BLOCK.height + 3} L${BLOCK.width + 3} -3` });
        const body = svg(
            "g",
            { class: `block ${kind} m0` },
            svg("path", { class: "edge", d: "M-12 13 H0" }),
            svg("rect", { class: "box", width: 28, height: 26 }),
            cross,
        );
        box.append(body);
        return html("li", {}, box, text);
    };
    byId("legend").append(
        one("main b-A", say("tree.main")),
        one("fork b-B", say("tree.fork")),
        one("stale", say("tree.stale")),
        one("private", say("tree.private")),
    );
}
