// The past of a world: the actions in it, its latest moment, and snapshots of moments before. An action in the past
// makes another ending. The old ending is kept, because it is only a link, a time and one snapshot.

import { Snapshots } from "./snapshots.js";

/** Older endings are forgotten. */
const ENDINGS = 6;
/** Snapshots that are closer than this to the present moment are equally near. */
const NEAR_MS = 1000;

/**
 * @typedef {import("./machine.js").Link} Story All that was done in a world. Its link leads to the same ending again.
 */

/**
 * @typedef {object} Ending
 * @property {Story} story
 * @property {number} ms When it ends.
 * @property {number} shared Until when it is the same as the present world.
 * @property {import("./snapshots.js").Snapshot | null} last
 */

export class Past {
    /** @param {number} limit Bytes for all snapshots. */
    constructor(limit) {
        this.limit = limit;
        this.store = new Snapshots();
        this.clear(null);
    }

    /**
     * Another world begins.
     * @param {Story | null} story
     */
    clear(story) {
        for (const snapshot of this.snapshots ?? []) this.store.release(snapshot);
        for (const ending of this.others ?? []) this.forget(ending);
        this.story = story;
        this.end = 0;
        /** In the order of their times. @type {import("./snapshots.js").Snapshot[]} */
        this.snapshots = [];
        /** @type {Ending[]} */
        this.others = [];
    }

    /** The last snapshot that is not after this moment. */
    before(ms) {
        return this.snapshots.findLast((snapshot) => snapshot.ms <= ms) ?? null;
    }

    /** Adds the snapshot of the present moment. If all take too much memory, some of the others go. */
    add(snapshot) {
        const place = this.snapshots.findLastIndex((other) => other.ms <= snapshot.ms) + 1;
        this.snapshots.splice(place, 0, snapshot);
        this.thin(snapshot);
    }

    thin(present) {
        while (this.store.bytes > this.limit) {
            const least = this.leastNeeded(present);
            const ending = least < 0 ? this.others.find((other) => other.last) : null;
            if (least >= 0) this.store.release(this.snapshots.splice(least, 1)[0]);
            else if (ending) this.forget(ending);
            else break;
        }
    }

    /** There is less memory than we thought. */
    shrink() {
        this.limit = this.store.bytes / 2;
        if (this.snapshots.length > 0) this.thin(this.snapshots.at(-1));
    }

    /**
     * The snapshot that leaves the smallest gap, compared with its distance from the present moment. So there are many
     * around the moment at which the user looks, and ever fewer far away.
     */
    leastNeeded(present) {
        let [least, smallest] = [-1, Infinity];
        this.snapshots.forEach((snapshot, index) => {
            if (snapshot === present) return;
            const gap = (this.snapshots[index + 1]?.ms ?? this.end) - (this.snapshots[index - 1]?.ms ?? 0);
            // The beginning is the last one to go: many want to see it again.
            const weight = index === 0 ? Number.MAX_VALUE : gap / (Math.abs(present.ms - snapshot.ms) + NEAR_MS);
            if (weight < smallest) [least, smallest] = [index, weight];
        });
        return least;
    }

    /** There was an action at this moment. What came after it is another ending now. */
    fork(ms, story) {
        if (ms < this.end) this.leave(ms);
        this.story = story;
        this.end = ms;
    }

    /** Moves what follows this moment from the present world to the other endings. */
    leave(ms) {
        const later = this.snapshots.filter((snapshot) => snapshot.ms > ms);
        this.snapshots = this.snapshots.filter((snapshot) => snapshot.ms <= ms);
        const last = later.pop() ?? null;
        for (const snapshot of later) this.store.release(snapshot);
        for (const other of this.others) other.shared = Math.min(other.shared, ms);
        this.others.push({ story: this.story, ms: this.end, shared: ms, last });
        if (this.others.length > ENDINGS) this.forget(this.others.shift());
    }

    /** Makes another ending the present one. */
    turnTo(ending) {
        this.others = this.others.filter((other) => other !== ending);
        this.leave(ending.shared);
        this.story = ending.story;
        this.end = ending.ms;
        if (ending.last) this.snapshots.push(ending.last);
    }

    forget(ending) {
        if (ending.last) this.store.release(ending.last);
        ending.last = null;
    }
}
