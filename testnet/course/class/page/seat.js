// The phone's seat in the class: what the browser keeps, and the connection, which comes back after every sleep.

import { memory } from "../../../ui/src/page/common/memory.js";

const MEMORY = "tallystick-seat";
const HERE_MS = 5000;
/** A connection that has brought nothing for this long is dead, even if the browser has not noticed. */
const SILENT_MS = 12_000;
/** A whole class wakes up at the same time, and should not call at the same time. */
const SPREAD_MS = 2000;
/** How much longer a phone waits after it has heard that the class is full. */
const FULL_MS = 10_000;

/**
 * What a phone keeps. `key` opens its seat, `entropy` is the secret of its wallet, and `purse`, a name that phones have
 * stored, what the wallet has written down.
 * @typedef {{ name: string, key: string, entropy: string, purse?: string, votes?: import("./phone.js").Vote[] }} Seat
 */

const secret = () =>
    [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, "0")).join("");

/** The seat of the last visit, or a new one without a name. @returns {Seat} */
export function findSeat() {
    try {
        const seat = JSON.parse(memory()?.getItem(MEMORY) ?? "null");
        if (seat) return seat;
    } catch {
        // It is damaged. A new one is better than none.
    }
    return { name: "", key: secret(), entropy: secret() };
}

/** @param {Seat} seat */
export const keepSeat = (seat) => memory()?.setItem(MEMORY, JSON.stringify(seat));

export class Connection {
    /**
     * @param {string} address
     * @param {() => object} hello What the phone says first.
     * @param {{ said: (said: any) => void, frame: (frame: ArrayBuffer) => void, lost: () => void }} hear
     */
    constructor(address, hello, hear) {
        this.address = address;
        this.hello = hello;
        this.hear = hear;
        /** @type {WebSocket | null} */
        this.socket = null;
        this.heard = 0;
        this.spoke = 0;
        this.isOver = false;
        this.isFull = false;
        this.open();
        setInterval(() => this.look(), HERE_MS);
        // A phone that was in a pocket has often lost its connection without a word.
        document.addEventListener("visibilitychange", () => {
            if (!document.hidden) this.look();
        });
    }

    open() {
        if (this.isOver) return;
        const socket = new WebSocket(this.address);
        socket.binaryType = "arraybuffer";
        this.socket = socket;
        this.isFull = false;
        this.heard = Date.now();
        socket.addEventListener("open", () => this.say(this.hello()));
        socket.addEventListener("message", ({ data }) => {
            if (socket !== this.socket) return;
            this.heard = Date.now();
            if (typeof data === "string") this.hear.said(JSON.parse(data));
            else this.hear.frame(data);
            // The timers of a hidden page may run only once a minute, but messages arrive. The class sends one before
            // it gives up.
            if (this.heard - this.spoke > HERE_MS) this.say({ say: "here" });
        });
        socket.addEventListener("close", () => {
            if (socket === this.socket) this.lose();
        });
    }

    look() {
        if (this.socket && Date.now() - this.heard > SILENT_MS) this.lose();
        else this.say({ say: "here" });
    }

    lose() {
        const { socket } = this;
        this.socket = null;
        socket?.close();
        this.hear.lost();
        setTimeout(() => this.open(), (this.isFull ? FULL_MS : 0) + SPREAD_MS / 4 + Math.random() * SPREAD_MS);
    }

    /** There is no way back, such as for a page that is too old. */
    end() {
        this.isOver = true;
        this.socket?.close();
        this.socket = null;
    }

    /** @param {object | ArrayBuffer} what */
    say(what) {
        if (this.socket?.readyState !== WebSocket.OPEN) return;
        this.spoke = Date.now();
        this.socket.send(what instanceof ArrayBuffer ? what : JSON.stringify(what));
    }

    /** The bytes that wait to be sent. */
    get waiting() {
        return this.socket?.bufferedAmount ?? 0;
    }
}
