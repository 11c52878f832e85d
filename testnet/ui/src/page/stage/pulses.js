// Draws what moves along the links: a square for a block, a coin with its amount for a payment. They are painted on a
// canvas, because moving elements would be too slow: thirty nodes and five blocks a second make 150 of them a second.

import { byId, reducedMotion, sharpen } from "../common/dom.js";
import { amount } from "../state/money.js";

/** Payments are slower, so that one can follow them. */
const TRAVEL_MS = { block: 450, payment: 900 };
const RING_MS = 600;
/** More than this at the same time could not be seen. The newest are left out. */
const MOST = 240;
/** In a crowd a node only lights up, which is faster to draw. */
const MOST_IN_CROWD = 1000;
const LIGHT_MS = 500;
/** Events come in batches. Those of one batch are shown over this time at most, in the order in which they happened. */
const BATCH_MS = 250;
/** With this many at the same time, thirty frames a second are enough, and amounts are not written. */
const BUSY = 20;
const BUSY_FRAME_MS = 30;

export class Pulses {
    /**
     * @param {import("./network.js").Network} network
     * @param {import("../state/state.js").ViewModel} model
     */
    constructor(network, model) {
        this.network = network;
        this.model = model;
        this.canvas = /** @type {HTMLCanvasElement} */ (byId("pulses"));
        this.context = this.canvas.getContext("2d");
        this.moving = [];
        this.seen = 0;
        this.last = 0;
        /** The end of the last batch, in the network's time and in the page's. */
        this.before = { network: 0, page: 0 };
        new ResizeObserver(() => this.resize()).observe(this.canvas);
        this.colours();
        this.frame = (now) => this.draw(now);
    }

    /** Reads the colours of the stylesheet, which a canvas does not use by itself. */
    colours() {
        const style = getComputedStyle(this.canvas);
        this.ink = { block: style.getPropertyValue("color"), payment: style.getPropertyValue("outline-color") };
        this.font = `650 28px ${style.getPropertyValue("font-family")}`;
    }

    resize() {
        sharpen(this.canvas, this.network.view);
    }

    /** Removes all. Call this after a jump in time. */
    clear() {
        this.moving = [];
        this.network.arrivals.forget();
        this.context.clearRect(0, 0, this.network.view.width, this.network.view.height);
    }

    /**
     * Returns a function that tells how long after the start of its batch a pulse is drawn. A fast network does more in
     * a batch, but a batch takes as long.
     */
    delays() {
        const [network, page] = [this.model.now(), performance.now()];
        const { before } = this;
        this.before = { network, page };
        const scale =
            network > before.network ? Math.min(BATCH_MS, page - before.page) / (network - before.network) : 0;
        return (ms) => (ms === undefined ? 0 : Math.min(BATCH_MS, Math.max(0, (ms - before.network) * scale)));
    }

    add(pulses) {
        this.seen += pulses.length;
        this.canvas.dataset.seen = String(this.seen);
        if (document.hidden || this.canvas.clientWidth === 0) return;
        const start = performance.now();
        const delays = this.delays();
        const { isCrowd } = this.network.size;
        // With many blocks a second, hundreds of lights would only flicker.
        if (isCrowd && document.body.classList.contains("busy")) return;
        const asleep = this.moving.length === 0;
        for (const { kind, id, from, to, time_ms: time } of pulses) {
            // A scene shows only its own payments.
            if (kind === "payment" && this.model.isScene && !this.model.isOurs({ txid: id })) continue;
            if (this.moving.length >= (isCrowd ? MOST_IN_CROWD : MOST)) break;
            const pulse = { kind, id, from: from ?? null, to, start: start + delays(time) };
            if (!isCrowd && (kind === "payment" || !this.model.moments.isFast))
                pulse.start = this.network.arrivals.plan(pulse, pulse.start, duration(pulse));
            this.moving.push(pulse);
        }
        if (asleep && this.moving.length > 0) requestAnimationFrame(this.frame);
    }

    draw(now) {
        if (this.moving.length > BUSY && now - this.last < BUSY_FRAME_MS) {
            requestAnimationFrame(this.frame);
            return;
        }
        this.last = now;
        const { context } = this;
        context.clearRect(0, 0, this.network.view.width, this.network.view.height);
        const { isCrowd } = this.network.size;
        this.moving = this.moving.filter((pulse) => now - pulse.start < (isCrowd ? LIGHT_MS : duration(pulse)));
        if (isCrowd) this.lights(now);
        const paint = reducedMotion() ? (pulse) => this.still(pulse) : (pulse) => this.move(pulse, now);
        if (!isCrowd) for (const pulse of this.moving) if (now >= pulse.start) paint(pulse);
        if (this.moving.length > 0) requestAnimationFrame(this.frame);
    }

    /**
     * In a crowd: rings around the nodes that something has just reached. All rings of one age are one path, which is
     * much faster to draw.
     */
    lights(now) {
        const { context, network } = this;
        const ages = new Map();
        for (const pulse of this.moving) {
            if (now < pulse.start) continue;
            const key = `${pulse.kind} ${Math.floor((8 * (now - pulse.start)) / LIGHT_MS)}`;
            if (!ages.has(key)) ages.set(key, []);
            ages.get(key).push(network.place(pulse.to));
        }
        context.lineWidth = Math.max(1.5, network.size.radius / 5);
        for (const [key, places] of ages) {
            const [kind, age] = key.split(" ");
            const radius = network.size.radius * (1.1 + (reducedMotion() ? 0 : Number(age) / 12));
            context.globalAlpha = 1 - Number(age) / 8;
            context.strokeStyle = this.ink[kind];
            context.beginPath();
            for (const { x, y } of places) {
                context.moveTo(x + radius, y);
                context.arc(x, y, radius, 0, 2 * Math.PI);
            }
            context.stroke();
        }
        context.globalAlpha = 1;
    }

    move(pulse, now) {
        const { context } = this;
        const { radius } = this.network.size;
        const to = this.network.place(pulse.to);
        const done = Math.max(0, (now - pulse.start) / duration(pulse));
        context.fillStyle = context.strokeStyle = this.ink[pulse.kind] ?? this.ink.block;
        if (pulse.from === null) {
            context.globalAlpha = Math.max(0, 1 - done);
            context.lineWidth = 5;
            context.beginPath();
            context.arc(to.x, to.y, radius + 4 + 24 * done, 0, 2 * Math.PI);
            context.stroke();
            context.globalAlpha = 1;
            return;
        }
        const from = this.network.place(pulse.from);
        // From edge to edge, so that the text in the nodes stays readable.
        const edge = radius / (Math.hypot(to.x - from.x, to.y - from.y) || 1);
        const part = Math.min(0.5, edge) + done * Math.max(0, 1 - 2 * edge);
        const [x, y] = [from.x + (to.x - from.x) * part, from.y + (to.y - from.y) * part];
        const half = radius < 40 ? 7 : 12;
        if (pulse.kind === "block") {
            context.fillRect(x - half, y - half, 2 * half, 2 * half);
            return;
        }
        context.beginPath();
        context.arc(x, y, half * 1.5, 0, 2 * Math.PI);
        context.fill();
        context.lineWidth = 3;
        context.strokeStyle = this.ink.block;
        context.stroke();
        const { amount: sum } = this.model.payments.get(pulse.id) ?? {};
        if (!sum || this.moving.length > BUSY) return;
        context.font = this.font;
        context.fillStyle = this.ink.block;
        context.fillText(amount(sum), x + half * 2, y - 12);
    }

    /** For users who do not want animations: the link lights up. */
    still(pulse) {
        if (pulse.from === null) return;
        const { context } = this;
        const [from, to] = [this.network.place(pulse.from), this.network.place(pulse.to)];
        context.strokeStyle = this.ink[pulse.kind] ?? this.ink.block;
        context.lineWidth = 7;
        context.beginPath();
        context.moveTo(from.x, from.y);
        context.lineTo(to.x, to.y);
        context.stroke();
    }
}

const duration = ({ kind, from }) => (from === null ? RING_MS : (TRAVEL_MS[kind] ?? TRAVEL_MS.block));
