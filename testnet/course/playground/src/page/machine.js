// The network as a WebAssembly module. It imports nothing, so it has no clock, no randomness and no files: it changes
// only when the page asks a question. Questions and answers are JSON.

/** Memory grows by pages of this size. */
export const PAGE_BYTES = 65_536;

/**
 * A refusal. Only the page knows the reader's language, so this names the text.
 * @param {import("../../../../ui/src/page/common/words.js").Key} key
 * @param {import("../../../../ui/src/page/common/words.js").Values} [values]
 */
export const refuse = (key, values = {}) => ({ error: key, error_said: { key, values } });

/**
 * The questions. Each is an object with one of these fields. Times are in milliseconds of the network's own clock,
 * which starts at 0.
 *
 * | question | answer |
 * |---|---|
 * | `new`: Settings | World at its start |
 * | `open`: the text of a link | World at its start, which then follows the link's actions |
 * | `follow`: the text of a link | `{}`; the present world repeats the link's actions that it has not done yet, each at its time |
 * | `run`: `{ until_ms, silent }` | `{ now_ms, events }`; without events if it is silent |
 * | `state` | `{ events: [the whole state] }` |
 * | `control`: `{ action, … }` | `{ ok, … }` as `POST /api/control`. A success ends the following of a link |
 * | `block`: hash | `{ hash, header, coinbase, branch }` |
 * | `link` | Link |
 * | `hash` | `{ hash, events, now_ms, is_other }`: the hash over everything that has happened, and whether the author of the opened link saw another network |
 * | `inside`: `{ node }` | Inside |
 * | `lab`: `{ name, settings, part }` | Measured |
 *
 * @typedef {object} World A network at its start.
 * @property {{ type: string }[]} events
 * @property {number} now_ms
 * @property {Settings} settings
 * @property {number} look_at_ms The moment that the link shows.
 * @property {Action[]} actions What the link says that is still to be done.
 *
 * @typedef {import("../../../../ui/src/page/common/words.js").LocalizedMessage} LocalizedMessage
 * @typedef {{ at_ms: number, text: string, text_said?: LocalizedMessage }} Action
 * @typedef {{ link: string, actions: Action[] }} Link The present world, and what was done in it.
 * @typedef {Record<string, any>} Settings
 * @typedef {{ error: string, error_said?: LocalizedMessage, hint?: string, hint_said?: LocalizedMessage }} Refusal
 * Every question can be refused.
 */

/**
 * What a node knows.
 * @typedef {object} Inside
 * @property {number} node
 * @property {{ hash: string, height: number, miner?: string, transactions?: number, time_ms?: number }[]} chain Its
 * last blocks.
 * @property {{ txid: string, from?: string, to?: string, amount?: number, fee?: number, size?: number }[]} mempool
 * @property {{ node: number, name?: string, direction?: string, height?: number }[]} peers
 * @property {Message[]} messages
 *
 * @typedef {object} Message
 * @property {number} at_ms
 * @property {"in" | "out"} direction
 * @property {number} peer
 * @property {string} kind
 * @property {string} text
 * @property {{ rule: string, text: string, page?: string }} [refused]
 */

/**
 * What a lab has measured, up to and with this part. Part 0 has only the theory.
 * @typedef {object} Measured
 * @property {number} part
 * @property {number} parts The lab is complete with the part before this number.
 * @property {Plot} plot
 *
 * @typedef {{ title: string, x: Axis, y: Axis, series: Series[] }} Plot
 * @typedef {{ label: string, logarithmic?: boolean }} Axis
 * @typedef {{ name: string, is_line: boolean, points: { x: number, y: number, interval?: [number, number] | null }[] }} Series
 */

/**
 * The exports of the module. Each returns an address or a length.
 * @typedef {object} Exports
 * @property {WebAssembly.Memory} memory
 * @property {(length: number) => number} allocate Makes room for a question.
 * @property {(length: number) => number} call Answers the question.
 * @property {() => number} answer
 * @property {() => number} failure Makes the reason of a failure the answer.
 */

export class Machine {
    /** @param {() => Exports} start Makes a new instance, with a memory of its own. */
    constructor(start) {
        this.start = start;
        this.exports = start();
        this.encoder = new TextEncoder();
        this.decoder = new TextDecoder();
    }

    get memory() {
        return this.exports.memory;
    }

    /**
     * @param {object} question
     * @returns {any} The answer; a refusal has the field `error`.
     */
    ask(question) {
        const text = this.encoder.encode(JSON.stringify(question));
        // WebAssembly's numbers have a sign, addresses do not.
        const at = this.exports.allocate(text.length) >>> 0;
        // The buffer is a new one after the memory has grown, so no view of it is kept.
        new Uint8Array(this.memory.buffer, at, text.length).set(text);
        try {
            return JSON.parse(this.read(this.exports.call(text.length)));
        } catch (error) {
            throw this.reason(error);
        }
    }

    read(length) {
        return this.decoder.decode(new Uint8Array(this.memory.buffer, this.exports.answer() >>> 0, length >>> 0));
    }

    /** A module that fails can only stop, but it writes the reason down before. */
    reason(error) {
        try {
            return new Error(this.read(this.exports.failure()) || error.message);
        } catch {
            return error;
        }
    }

    /** Asks a new instance. It replaces the present one, unless it refuses or fails. */
    renew(question) {
        const before = this.exports;
        try {
            this.exports = this.start();
            const answer = this.ask(question);
            if (answer.error) this.exports = before;
            return answer;
        } catch (error) {
            this.exports = before;
            return refuse("trouble.cannot-start", { reason: error?.message ?? String(error) });
        }
    }

    /**
     * Gives the memory this size, before a snapshot is written into it. Memory cannot shrink, and the module would
     * never use the rest of a larger one. So a new instance replaces one that is too large or has failed.
     * @param {number} bytes
     */
    resize(bytes, isBroken = false) {
        if (isBroken || this.memory.buffer.byteLength > bytes) this.exports = this.start();
        const missing = bytes - this.memory.buffer.byteLength;
        if (missing > 0) this.memory.grow(missing / PAGE_BYTES);
    }
}
