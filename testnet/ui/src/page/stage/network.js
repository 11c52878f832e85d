// The network on the stage: nodes in the colour of the history that they follow, links, people at their nodes, an
// attacker beside the others, and the way of a chosen block or payment. What moves along the links is drawn by
// pulses.js. A network of hundreds has dots instead of circles (dots.js).

import { Arrivals } from "./arrivals.js";
import { ATTACKER, Attacker, GOODS, MERCHANT } from "./attacker.js";
import { Chosen } from "./chosen.js";
import { Dots } from "./dots.js";
import { byId, mark, setAttribute, setText, sizeOf, svg } from "../common/dom.js";
import { Knife } from "./knife.js";
import { clipped, disc, feast, halfWidth, hasNameTag, inset, nameTag, personAt } from "./people.js";
import { fromLeft, layout } from "./places.js";
import { onPress } from "../common/press.js";
import { Spots } from "./spots.js";
import { linkKey } from "../state/state.js";
import { say } from "../common/words.js";

/** The share of the width that an attacker needs beside a few nodes. */
const ATTACKERS_SHARE = 0.38;
/** Smaller circles stand so close that their names must be short. */
const ROOMY = 44;

export class Network {
    /**
     * @param {import("../state/state.js").ViewModel} model
     * @param {import("../details/controls.js").Controls} controls
     */
    constructor(model, controls) {
        this.model = model;
        this.controls = controls;
        this.box = byId("network");
        this.view = { width: 1124, height: 500 };
        this.drawing = svg("svg", { role: "img", "aria-label": say("network.label") });
        this.nodes = new Map();
        this.links = new Map();
        /** @type {import("./places.js").Layout} */
        this.size = { radius: 74, isCrowd: false, places: new Map(), names: [] };
        /** The attacker beside the nodes. @type {import("./attacker.js").Enemy | null} */
        this.enemy = null;
        /** Where Bob keeps the goods, from the middle of his node. */
        this.merchantsGoods = { x: 0, y: 0 };
        /** Called when the places changed. */
        this.onFit = () => {};
        this.arrivals = new Arrivals();
        this.feast = svg("g", { class: "feast" });
        this.dots = new Dots(this);
        this.attacker = new Attacker(this);
        this.knife = new Knife(this);
        /**
         * Called when the user chooses a node, and with null when no node is chosen any more. @type {(name: string |
         * null, index: number | null) => void}
         */
        this.onNode = () => {};
        this.chosen = new Chosen(this, (name, index) => this.onNode(name, index));
        this.box.prepend(this.dots.canvas, this.drawing);
        this.dots.colours();
        new ResizeObserver(() => this.fit()).observe(this.box);
    }

    fit() {
        const view = sizeOf(this.box);
        if (view.width < 50 || view.height < 50 || (view.width === this.view.width && view.height === this.view.height))
            return;
        this.view = view;
        this.onFit();
    }

    /** Reads the colours of the stylesheet again. */
    colours() {
        this.dots.colours();
        if (this.size.isCrowd && this.picture) this.dots.draw(this.picture);
    }

    /** The position of a node in the drawing. */
    place(index) {
        return this.size.places.get(index) ?? { x: this.view.width / 2, y: this.view.height / 2 };
    }

    /** The point of the drawing under the mouse. */
    pointOf(event) {
        const box = this.drawing.getBoundingClientRect();
        return {
            x: ((event.clientX - box.left) / box.width) * this.view.width,
            y: ((event.clientY - box.top) / box.height) * this.view.height,
        };
    }

    /** Replaces all elements. Call this when there are other nodes or links, or another size. */
    build() {
        const { model, view } = this;
        setAttribute(this.drawing, "viewBox", `0 0 ${view.width} ${view.height}`);
        const all = fromLeft(model);
        this.size = this.layOut(all);
        const { isCrowd } = this.size;
        const lines = [...model.links.values()].map(({ a, b }) => [this.place(a), this.place(b)]);
        this.spots = new Spots(this.size, lines, view);
        // Nodes that run elsewhere choose their peers themselves. Links that they do not use are hidden.
        setAttribute(
            this.drawing,
            "class",
            [model.network.watched ? "free" : "", isCrowd ? "crowd" : ""].join(" ").trim() || null,
        );
        this.links = new Map();
        this.nodes = new Map();
        this.way = svg("g", { class: "way" });
        const links = svg("g", {}, ...(isCrowd ? [] : [...model.links.values()].map((link) => this.makeLink(link))));
        const nodes = svg("g", {}, ...(isCrowd ? this.facesOfCrowd() : all.map((node) => this.makeNode(node))));
        const names = this.size.names.map(({ text, x }) => svg("text", { class: "part", x, y: 24 }, text));
        this.drawing.replaceChildren(
            ...names,
            links,
            this.way,
            this.attacker.root,
            this.attacker.siege,
            nodes,
            this.attacker.goods,
            this.feast,
            this.chosen.root,
            this.knife.line,
        );
        this.dots.canvas.hidden = !isCrowd;
        if (isCrowd) this.dots.resize();
        this.updateLinks();
        this.attacker.draw();
        this.chosen.draw();
    }

    layOut(nodes) {
        const { width, height } = this.view;
        if (!this.enemy) return layout(nodes, this.view);
        const size = layout(nodes, this.view, ATTACKERS_SHARE);
        const beside = size.isCrowd ? layout(nodes, { width: width - Attacker.width, height }) : size;
        this.size = beside;
        beside.places.set(ATTACKER, this.attacker.placeIn(this.view));
        return beside;
    }

    makeLink(link) {
        const [from, to] = [this.place(link.a), this.place(link.b)];
        const ends = { x1: from.x, y1: from.y, x2: to.x, y2: to.y };
        const title = svg("title");
        const delay = svg("text", { class: "delay", x: (from.x + to.x) / 2, y: (from.y + to.y) / 2 + 8 });
        const root = svg(
            "g",
            { "data-link": linkKey(link) },
            svg("line", { class: "wire", ...ends }),
            delay,
            svg("path", { class: "grip", d: strip(from, to) }),
            title,
        );
        onPress(root, () => this.controls.toggleLink(this.model.links.get(linkKey(link))));
        this.links.set(linkKey(link), { root, title, delay });
        return root;
    }

    updateLinks(picture = this.picture) {
        this.picture = picture;
        for (const link of this.model.linksShown) {
            const drawn = this.links.get(linkKey(link));
            if (!drawn) continue;
            const [a, b] = [picture?.tones.get(link.a), picture?.tones.get(link.b)];
            setAttribute(drawn.root, "class", `link ${link.state} t-${a === b && a ? a : "plain"}`);
            const values = {
                a: this.model.name(link.a),
                b: this.model.name(link.b),
                seconds: (link.delay_ms ?? 0) / 1000,
            };
            const isSlow = link.state !== "cut" && values.seconds > 0;
            setText(
                drawn.title,
                say(link.state === "cut" ? "network.cut" : isSlow ? "network.slow" : "network.link", values),
            );
            setText(drawn.delay, isSlow ? say("network.delay", values) : "");
        }
    }

    /** Whether a node is in the lower half of the picture. */
    isLow(index) {
        return this.place(index).y > this.view.height / 2;
    }

    makeNode(node) {
        const { x, y } = this.place(node.index);
        const { radius } = this.size;
        const isBig = radius >= 60 && !node.phone;
        const number = svg(
            "text",
            { class: "number", "font-size": Math.max(24, radius * 0.64), y: isBig ? 2 : radius * 0.26 },
            mark(node.name),
        );
        const height = svg("text", { class: "height", "font-size": radius / 3.1, y: radius * 0.44 });
        const title = svg("title");
        const guests = svg("g", { class: "guests" });
        const inside = node.phone ? this.owner(node) : [number, height, ...this.people(node.index)];
        const root = svg(
            "g",
            { "data-node": node.name, transform: `translate(${x} ${y})` },
            guests,
            svg("circle", { class: "body", r: radius }),
            ...inside,
            title,
        );
        this.nodes.set(node.index, { root, height, title, isBig, guests });
        return root;
    }

    /** A phone is its owner. The name stands on the side of the middle, where there is room for it. */
    owner({ index, name }) {
        const { radius } = this.size;
        const [text, size] = radius >= ROOMY ? [clipped(name, 16), 26] : [clipped(name, 7), 20];
        const { x, y } = this.place(index);
        const { width, height } = this.view;
        // At the left and right edges, the neighbours are above and below.
        const isAtEdge = Math.abs(y - height / 2) < 0.75 * (height / 2 - radius);
        const beside = Math.sign(width / 2 - x) * (radius + 8 + halfWidth(text, size));
        const tag = isAtEdge
            ? nameTag(text, size, size / 3, beside)
            : nameTag(text, size, this.isLow(index) ? -radius - 12 : radius + size + 2, inset(x, text, size, width));
        return [svg("g", { class: "owner" }, disc(name, radius - 7), tag)];
    }

    /** The people at a node. An attacker stands at her own one. */
    people(index) {
        const { radius, isCrowd } = this.size;
        const size = radius >= 60 ? 32 : 24;
        const here = this.model.peopleAt(index).filter(({ name }) => name !== this.enemy?.owner);

        return here.map(({ name }, order) => {
            const hasName = hasNameTag(name) && (!isCrowd || order === 0);
            const spot = isCrowd
                ? { size, x: order * size * 2.1, y: 0, isNameAbove: this.isLow(index) }
                : this.spots.take(this.place(index), { size, hasName });

            if (name === MERCHANT && this.enemy) {
                this.merchantsGoods = isCrowd
                    ? { x: -size - 16, y: 10 }
                    : this.spots.take(this.place(index), { size: GOODS + 4, near: spot });
            }
            return personAt(name, spot, hasName);
        });
    }

    /** In a crowd, people are drawn over their nodes, and have the colour of the node around them. */
    facesOfCrowd() {
        const homes = [...new Set(this.model.wallets.map((wallet) => wallet.node))];
        this.homes = homes.map((index) => {
            const { x, y } = this.place(index);
            return { index, root: svg("g", { transform: `translate(${x} ${y})` }, ...this.people(index)) };
        });
        return this.homes.map(({ root }) => root);
    }

    /**
     * Gives the nodes the colours of their histories, and writes their heights.
     * @param {import("../state/show.js").Shown} picture
     */
    update(picture) {
        if (this.size.isCrowd) {
            this.dots.draw(picture);
            for (const { index, root } of this.homes)
                setAttribute(root, "class", `home t-${picture.tones.get(index) ?? "plain"}`);
        }
        if (this.model.moments.isFast) this.arrivals.forget();
        const now = performance.now();
        const drawn = [...this.model.nodes.values()].filter((node) => this.nodes.has(node.index));
        const next = Math.min(...drawn.map((node) => this.updateNode(node, picture, now) ?? Infinity));
        clearTimeout(this.timer);
        if (next < Infinity) this.timer = setTimeout(() => this.model.touch("nodes"), next - now);
        this.updateLinks(picture);
        this.attacker.draw();
        this.celebrate(picture.found);
        if (this.chosen.node !== null) this.chosen.draw();
    }

    /** Returns when a block that is on its way arrives. */
    updateNode(node, picture, now) {
        const drawn = this.nodes.get(node.index);
        const { height, tone, until } = this.arrivals.look(
            node.index,
            { tip: node.tip, height: node.height, tone: picture.tones.get(node.index) ?? "plain" },
            now,
        );
        const isSilent = node.running && node.answers === false;
        const isOld = this.model.network?.can_upgrade && !node.has_new_rules && !node.phone;
        const state = !node.running ? (node.phone ? "asleep" : "down") : isSilent ? "silent" : isOld ? "old" : "";
        setAttribute(
            drawn.root,
            "class",
            `node t-${tone} ${state} ${picture.found?.node === node.index ? "finds" : ""}`,
        );
        setAttribute(drawn.root, "data-tip", node.running ? node.tip : null);
        const what = !node.running
            ? say(node.phone ? "node.asleep" : "node.down")
            : isSilent
              ? say("node.silent")
              : say("node.block", { height: height ?? "?" });
        setText(drawn.height, drawn.isBig ? what : "");
        setText(drawn.title, `${node.name}: ${what}`);
        this.drawGuests(node, drawn.guests);
        return until;
    }

    /** @param {import("../state/moments.js").Find | null} found */
    celebrate(found) {
        const place = found && this.place(found.node);
        const key = JSON.stringify([found?.hash, place]);
        if (key === this.feast.dataset.key) return;
        this.feast.dataset.key = key;
        this.feast.replaceChildren(...(found ? [feast(found.name, place, this.view)] : []));
    }

    /** Draws nodes that somebody wrote, as hexagons with their names, between their neighbour and the middle. */
    drawGuests({ index, guests = [] }, group) {
        const key = guests.join("\n");
        if (group.dataset.names === key) return;
        group.dataset.names = key;
        const { radius } = this.size;
        const up = this.isLow(index) ? -1 : 1;
        const right = this.place(index).x > this.view.width / 2 ? -1 : 1;
        const size = Math.max(16, radius * 0.34);
        const corners = [0, 1, 2, 3, 4, 5].map((corner) => [
            Math.cos((corner * Math.PI) / 3),
            Math.sin((corner * Math.PI) / 3),
        ]);
        const points = corners.map(([x, y]) => `${(x * size).toFixed(1)},${(y * size).toFixed(1)}`).join(" ");
        group.replaceChildren(
            ...guests.map((name, place) => {
                const [x, y] = [right * radius * 1.05, up * (radius + size * (0.6 + 2.3 * place))];
                const label = svg(
                    "text",
                    { x: right * (size + 10), y: 8, "font-size": 24, class: right > 0 ? null : "before" },
                    clipped(name, 16),
                );
                const wire = svg("line", { class: "wire", x1: 0, y1: 0, x2: x, y2: y });
                return svg(
                    "g",
                    { class: "guest" },
                    wire,
                    svg(
                        "g",
                        { transform: `translate(${x} ${y})` },
                        svg("polygon", { points }),
                        label,
                        svg("title", {}, name),
                    ),
                );
            }),
        );
    }

    /** Draws the way of a block or a payment through the network. null removes it. */
    showWay(way) {
        if (!this.way) return;
        const lines = (way?.steps ?? []).filter((step) => step.from !== null).map((step) => this.arrow(step));
        const origin = way?.steps.find((step) => step.from === null);
        if (origin) {
            const { x, y } = this.place(origin.to);
            lines.push(svg("circle", { class: "origin", cx: x, cy: y, r: this.size.radius + 8 }));
        }
        this.way.replaceChildren(...lines);
        setAttribute(this.way, "class", `way ${way?.kind ?? ""}`);
    }

    arrow({ from, to }) {
        const [a, b] = [this.place(from), this.place(to)];
        if (this.size.isCrowd) return svg("path", { d: `M${a.x} ${a.y} L${b.x} ${b.y}` });
        const length = Math.hypot(b.x - a.x, b.y - a.y) || 1;
        const [dx, dy] = [(b.x - a.x) / length, (b.y - a.y) / length];
        const gap = this.size.radius + 5;
        const tip = { x: b.x - dx * gap, y: b.y - dy * gap };
        const wing = (side) => `${tip.x - dx * 20 + side * dy * 11} ${tip.y - dy * 20 - side * dx * 11}`;
        return svg("path", {
            d: `M${a.x + dx * gap} ${a.y + dy * gap} L${tip.x} ${tip.y} M${wing(1)} L${tip.x} ${tip.y} L${wing(-1)}`,
        });
    }
}

/** The area along a link that can be clicked, wide enough for a finger. */
function strip(from, to) {
    const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
    const [dx, dy] = [(15 * (to.y - from.y)) / length, (-15 * (to.x - from.x)) / length];
    return `M${from.x + dx} ${from.y + dy} L${to.x + dx} ${to.y + dy} L${to.x - dx} ${to.y - dy} L${from.x - dx} ${from.y - dy} Z`;
}
