// Copies of the module's memory. Full copies would soon fill any computer. But most of the memory stays as it is, and
// where it changes, only a few words do. So a snapshot has a page of its own only where much has changed. Otherwise it
// shares the page of the snapshot before, or stores the difference to it.

import { PAGE_BYTES } from "./machine.js";

const WORDS = PAGE_BYTES / 4;
/** A difference in more words is not worth it: a word with its place takes 6 bytes. */
const MOST_CHANGES = WORDS / 4;
/** Pages that are compared before the worker looks for messages. */
const PAGES_AT_ONCE = 64;

/**
 * The content of a page.
 * @typedef {object} Page
 * @property {Int32Array} words All words, or only those that differ from another page.
 * @property {Uint16Array | null} places Where these words are.
 * @property {Page | null} base The other page. It has all words.
 * @property {number} uses The number of snapshots and differences that need this page.
 */

/** @typedef {{ ms: number, pages: Page[] }} Snapshot The memory at a moment of the network's time. */

export class Snapshots {
    constructor() {
        /** What all snapshots together take. */
        this.bytes = 0;
        /** The snapshot that is most like the present memory. @type {Snapshot | null} */
        this.latest = null;
        /** Much of the memory is not used yet. @type {Page} */
        this.empty = { words: new Int32Array(WORDS), places: null, base: null, uses: 1 };
        /** The last difference that was found. */
        this.found = { words: new Int32Array(MOST_CHANGES), places: new Uint16Array(MOST_CHANGES) };
    }

    /**
     * Copies the memory. It must not change until the last step.
     * @param {WebAssembly.Memory} memory
     * @param {number} ms
     * @returns {Generator<undefined, Snapshot>}
     */
    *take(memory, ms) {
        const words = new Int32Array(memory.buffer);
        const known = this.latest?.pages ?? [];
        const pages = [];
        for (let start = 0; start < words.length; start += WORDS) {
            pages.push(this.page(words.subarray(start, start + WORDS), known[pages.length] ?? this.empty));
            if (pages.length % PAGES_AT_ONCE === 0) yield;
        }
        const snapshot = { ms, pages };
        for (const page of pages) this.use(page);
        this.latest = snapshot;
        return snapshot;
    }

    /**
     * The known page if it has these words, or a new one.
     * @returns {Page}
     */
    page(words, known) {
        const base = known.base ?? known;
        const count = this.compare(words, base.words);
        if (count > MOST_CHANGES) return { words: words.slice(), places: null, base: null, uses: 0 };
        const changes = { words: this.found.words.subarray(0, count), places: this.found.places.subarray(0, count) };
        const isKnown = known.base
            ? isSame(changes.words, known.words) && isSame(changes.places, known.places)
            : count === 0;
        if (isKnown) return known;
        return count === 0 ? base : { words: changes.words.slice(), places: changes.places.slice(), base, uses: 0 };
    }

    /** Finds the words that differ. Returns their number, or a larger one than MOST_CHANGES. */
    compare(words, base) {
        const { words: changed, places } = this.found;
        let count = 0;
        for (let place = 0; place < WORDS; place += 1) {
            const word = words[place];
            if (word === base[place]) continue;
            if (count === MOST_CHANGES) return count + 1;
            changed[count] = word;
            places[count] = place;
            count += 1;
        }
        return count;
    }

    use(page) {
        page.uses += 1;
        if (page.uses > 1) return;
        this.bytes += sizeOf(page);
        if (page.base) this.use(page.base);
    }

    /** Forgets a snapshot. Pages that no other one needs are garbage then. */
    release(snapshot) {
        for (const page of snapshot.pages) this.drop(page);
        if (this.latest === snapshot) this.latest = null;
    }

    drop(page) {
        page.uses -= 1;
        if (page.uses > 0) return;
        this.bytes -= sizeOf(page);
        if (page.base) this.drop(page.base);
    }

    /**
     * Makes the memory what it was.
     * @param {Snapshot} snapshot
     * @param {import("./machine.js").Machine} machine
     */
    restore(snapshot, machine, isBroken = false) {
        machine.resize(snapshot.pages.length * PAGE_BYTES, isBroken);
        const memory = new Int32Array(machine.memory.buffer);
        snapshot.pages.forEach(({ words, places, base }, index) => {
            const start = index * WORDS;
            memory.set(base ? base.words : words, start);
            places?.forEach((place, number) => {
                memory[start + place] = words[number];
            });
        });
        this.latest = snapshot;
    }
}

/**
 * Whether an error says that the browser has no memory left. Instead of a RangeError, Firefox may throw a mere text, or
 * an InternalError.
 * @param {any} error
 */
export const isMemoryFull = (error) =>
    error instanceof RangeError || ["out of memory", "allocation size overflow"].includes(error?.message ?? error);

const sizeOf = ({ words, places }) => words.byteLength + (places?.byteLength ?? 0);

const isSame = (a, b) => a.length === b.length && a.every((value, index) => value === b[index]);
