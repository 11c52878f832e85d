// A small network that answers as the module does, for tests in Node.js. All that it knows is in a WebAssembly memory,
// so a snapshot of the memory is a snapshot of the network. Every virtual second there is a block, whose hash depends
// on everything before it.

import { Machine, PAGE_BYTES } from "../machine.js";

const STATE = 4096;
const BUFFER = 3 * PAGE_BYTES;
/** Pages that change with every block, and pages that never change. */
const BUSY_PAGES = 2;
const STILL_PAGES = 8;
export const BLOCK_MS = 1000;
const QUESTION_MS = 0.1;

export class Network {
    /**
     * @param {{ clock?: { ms: number }, cost?: number, fails?: number }} [options] `cost`: milliseconds of a block.
     * `fails`: when the network breaks down.
     */
    constructor({ clock = { ms: 0 }, cost = 0, fails = Infinity } = {}) {
        Object.assign(this, { clock, cost, fails });
    }

    machine() {
        return new Machine(() => this.start());
    }

    start() {
        const memory = new WebAssembly.Memory({ initial: 4 + BUSY_PAGES + STILL_PAGES });
        let length = 0;
        return {
            memory,
            allocate: () => BUFFER,
            answer: () => BUFFER,
            failure: () => write(memory, BUFFER, "a block fell down"),
            call: (size) => {
                const question = JSON.parse(read(memory, BUFFER, size));
                // Even a question about nothing takes time.
                this.clock.ms += QUESTION_MS;
                const answer = JSON.stringify(this.answer(memory, question));
                length = write(memory, BUFFER, answer);
                return length;
            },
        };
    }

    answer(memory, question) {
        const state = load(memory);
        const [name] = Object.keys(question);
        const answer = this[name](state, question[name], memory);
        if (!answer.error) save(memory, state);
        return answer;
    }

    new(state, settings) {
        if (settings.nodes > 500) return { error: "nodes must be from 1 to 500, not 501" };
        Object.assign(state, { settings, now: 0, height: 0, hash: settings.seed, done: [], plan: [] });
        return { events: [{ type: "state", time_ms: 0 }], now_ms: 0, settings, look_at_ms: 0, actions: [] };
    }

    open(state, text) {
        const link = parse(text);
        if (!link) return { error: "the link is damaged", hint: "copy the whole link again" };
        const world = this.new(state, link.settings);
        this.follow(state, text);
        return { ...world, look_at_ms: link.look, actions: inWords(state.plan) };
    }

    follow(state, text) {
        state.plan = parse(text).done.slice(state.done.length);
        return {};
    }

    run(state, { until_ms: until, silent }, memory) {
        const events = [];
        for (;;) {
            const block = (state.height + 1) * BLOCK_MS;
            const next = Math.min(block, state.plan[0]?.at_ms ?? Infinity);
            if (next > until) break;
            if (next >= this.fails) throw new Error("unreachable");
            state.now = next;
            // What was done at this moment comes after its block, which was there already.
            if (next !== block) {
                this.do(state, state.plan.shift());
                continue;
            }
            this.clock.ms += this.cost;
            state.height += 1;
            state.hash = mix(state.hash, block);
            touch(memory, block);
            if (!silent) events.push({ type: "block", block: { hash: String(state.hash), height: block / BLOCK_MS } });
        }
        state.now = Math.max(state.now, until);
        return { now_ms: state.now, events };
    }

    do(state, deed) {
        state.hash = mix(state.hash, deed.control.salt);
        state.done.push(deed);
    }

    control(state, control) {
        if (control.action === "refused") return { ok: false, error: "node-1 is down" };
        state.plan = [];
        this.do(state, { at_ms: state.now, control });
        return { ok: true };
    }

    state(state) {
        return { events: [{ type: "state", time_ms: state.now, hash: state.hash }] };
    }

    link(state) {
        return {
            link: JSON.stringify({ settings: state.settings, done: state.done, look: state.now }),
            actions: inWords(state.done),
        };
    }

    hash(state) {
        return { hash: String(state.hash), events: 0, now_ms: state.now };
    }
}

const inWords = (deeds) => deeds.map(({ at_ms, control }) => ({ at_ms, text: control.action }));

function parse(text) {
    try {
        return JSON.parse(text);
    } catch {
        return null;
    }
}

const mix = (hash, value) => (Math.imul(hash ^ value, 2_654_435_761) ^ (hash >>> 7)) >>> 0;

/** Writes into the pages that change. */
function touch(memory, value) {
    const words = new Int32Array(memory.buffer);
    for (let page = 0; page < BUSY_PAGES; page += 1)
        words[((4 + page) * PAGE_BYTES) / 4 + ((value / BLOCK_MS) % 1000)] = value;
}

function read(memory, at, length) {
    return new TextDecoder().decode(new Uint8Array(memory.buffer, at, length));
}

function write(memory, at, text) {
    const bytes = new TextEncoder().encode(text);
    new Uint8Array(memory.buffer, at, bytes.length).set(bytes);
    return bytes.length;
}

function load(memory) {
    const [length] = new Uint32Array(memory.buffer, STATE, 1);
    return length === 0 ? {} : JSON.parse(read(memory, STATE + 4, length));
}

function save(memory, state) {
    new Uint32Array(memory.buffer, STATE, 1)[0] = write(memory, STATE + 4, JSON.stringify(state));
}
