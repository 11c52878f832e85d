// Runs a network in slices, so that it can be asked and stopped at any moment, and travels through its time.
//
// To go back, the engine restores the last snapshot before that moment, and runs the network again from there.
// Everything happens as it did before: the network repeats the list of what was done in it, and its seed is its only
// source of chance.

import { condense } from "./condense.js";
import { Pace } from "./pace.js";
import { Past } from "./past.js";
import { isMemoryFull } from "./snapshots.js";

/** After this time, the engine lets messages in. */
const SLICE_MS = 20;
/** One question to the machine should take about this long. */
const STEP_MS = 6;
/** A calm network runs through a minute in no time, and the next second can have a block that a hundred nodes check. */
const LONGEST_STEP_MS = 1000;
/** The page gets events at most ten times a second. */
const BATCH_MS = 100;
/** While the network waits for its time, the engine looks at the clock this often. */
const IDLE_MS = 25;
/** There is a snapshot after this much computing, so a jump does not take much longer. */
const SNAPSHOT_MS = 200;
/** If copies are slow, they should not take more than a fifth of the time. But a jump must stay short. */
const SNAPSHOT_COST = 5;
const LONGEST_GAP_MS = 400;
/**
 * With more events in a batch, the page gets the whole state instead, and for the next batches the network makes no
 * events.
 */
const FLOOD = 4000;
const QUIET_BATCHES = 10;

/**
 * What the page gets.
 * @typedef {object} Batch
 * @property {{ type: string }[]} events
 * @property {number} now_ms
 * @property {number} end_ms How far the present world has come.
 * @property {number} speed The network's time over the computer's, as measured.
 * @property {number} factor The same, as wanted.
 * @property {boolean} paused
 * @property {number | null} goal_ms The moment to which the network travels.
 */

/**
 * What the page gets after an action in the world.
 * @typedef {object} Told
 * @property {string} link
 * @property {import("./machine.js").Action[]} actions
 * @property {number[]} endings When the other endings end.
 */

/**
 * @typedef {object} Surroundings
 * @property {() => number} clock
 * @property {(work: () => void, ms: number) => void} later
 * @property {(message: object) => void} post Sends a message to the page.
 * @property {number} limit Bytes for snapshots.
 */

export class Engine {
    /**
     * @param {import("./machine.js").Machine} machine
     * @param {Surroundings} surroundings
     */
    constructor(machine, { clock, later, post, limit }) {
        this.machine = machine;
        this.clock = clock;
        this.later = later;
        this.post = post;
        this.past = new Past(limit);
        this.pace = new Pace();
        this.isOpen = false;
        this.isAwake = false;
        this.sent = -Infinity;
        /** Called when the network has arrived at the goal, or broke down. */
        this.onArrival = () => {};
        /** @type {(error: any) => void} */
        this.onFailure = () => {};
        this.enter(0);
    }

    /** The network is at another moment, or is another one. */
    enter(now) {
        this.now = now;
        /** The length of a step in the network's time. It adapts to how long a step takes. */
        this.step = 10;
        this.events = [];
        this.quiet = 0;
        this.goal = null;
        this.copying = null;
        /** Computing since the last snapshot, and the time that it took to make that one. */
        this.spent = 0;
        this.cost = 0;
        this.pace.start(this.clock(), now);
    }

    /** Continues to work, if there is anything to do. */
    wake(ms = 0) {
        if (this.isAwake) return;
        this.isAwake = true;
        this.later(() => {
            this.isAwake = false;
            try {
                this.slice();
            } catch (error) {
                this.onFailure(error);
            }
        }, ms);
    }

    slice() {
        if (!this.isOpen) return;
        const start = this.clock();
        let isBusy = true;
        while (isBusy && this.clock() - start < SLICE_MS) isBusy = this.work();
        if (this.clock() - this.sent >= BATCH_MS) this.report();
        if (isBusy || !this.pace.isPaused || this.events.length > 0) this.wake(isBusy ? 0 : IDLE_MS);
    }

    /** Does one step. Returns whether there is more to do now. */
    work() {
        if (this.copying) return this.copy();
        const due = this.goal ?? this.pace.due(this.clock(), this.now);
        const until = Math.floor(Math.min(due, this.now + this.step));
        const isDue = until > this.now;
        if (isDue) this.run(until, this.goal !== null || this.quiet > 0);
        if (this.spent > Math.min(LONGEST_GAP_MS, Math.max(SNAPSHOT_MS, SNAPSHOT_COST * this.cost))) this.startCopy();
        else if (this.goal !== null && this.now >= this.goal) this.arrive();
        return isDue || this.copying !== null;
    }

    run(until, silent) {
        const start = this.clock();
        const { events = [] } = this.machine.ask({ run: { until_ms: until, silent } });
        const took = this.clock() - start;
        if (until > this.now) {
            const better = Math.min(2, Math.max(0.3, STEP_MS / Math.max(took, 0.1)));
            this.step = Math.min(LONGEST_STEP_MS, Math.max(1, this.step * better));
        }
        this.now = until;
        this.past.end = Math.max(this.past.end, until);
        this.spent += took;
        for (const event of events) this.events.push(event);
    }

    startCopy() {
        this.copying = this.past.store.take(this.machine.memory, this.now);
        this.cost = 0;
    }

    /** Copies a part of the memory. */
    copy() {
        const start = this.clock();
        try {
            const { done, value } = this.copying.next();
            if (done) this.past.add(value);
            if (done) this.copying = null;
        } catch (error) {
            if (!isMemoryFull(error)) throw error;
            // The browser has no memory for it. The network goes on with fewer snapshots.
            this.copying = null;
            this.past.shrink();
        }
        if (!this.copying) this.spent = 0;
        this.cost += this.clock() - start;
        return true;
    }

    /** The memory must not change while it is copied. So the copy is completed before anybody asks the machine. */
    finishCopy() {
        while (this.copying) this.copy();
    }

    /** Before the network leaves its end, it makes a snapshot, so that the way back is short. */
    markEnd() {
        this.finishCopy();
        if (this.goal !== null || this.now < this.past.end || this.spent === 0) return;
        this.startCopy();
        this.finishCopy();
    }

    /** Travels to another moment of the present world. */
    travel(ms) {
        if (ms < this.now) this.markEnd();
        this.finishCopy();
        const nearest = this.past.before(ms);
        if (ms < this.now || (nearest && nearest.ms > this.now)) this.restore(nearest);
        this.goal = ms;
        this.wake();
    }

    /**
     * Makes the network what it was at a snapshot. Without a snapshot, it starts from the beginning.
     * @param {import("./snapshots.js").Snapshot | null} snapshot
     */
    restore(snapshot, isBroken = false) {
        const { story, store } = this.past;
        if (snapshot) store.restore(snapshot, this.machine, isBroken);
        else this.machine.resize(0, isBroken);
        const { error } = this.machine.ask(snapshot ? { follow: story.link } : { open: story.link });
        if (error) throw new Error(error);
        this.enter(snapshot?.ms ?? 0);
    }

    arrive() {
        // What was done at this very moment belongs to it.
        this.run(this.now, true);
        this.goal = null;
        this.pace.start(this.clock(), this.now);
        this.refresh();
        this.onArrival();
    }

    /** Sends the whole state. */
    refresh() {
        this.finishCopy();
        this.events = this.machine.ask({ state: {} }).events;
        this.report();
    }

    report() {
        if (this.events.length > FLOOD) this.quiet = QUIET_BATCHES;
        if (this.quiet > 0 && this.goal === null) {
            this.finishCopy();
            this.quiet -= 1;
            this.events = this.machine.ask({ state: {} }).events;
        }
        this.sent = this.clock();
        this.pace.measure(this.sent, this.now);
        const events = condense(this.events);
        this.events = [];
        this.post({ batch: this.batch(events) });
    }

    /** @returns {Batch} */
    batch(events) {
        const { past, pace, goal } = this;
        return {
            events,
            now_ms: this.now,
            end_ms: past.end,
            speed: pace.speed,
            factor: pace.factor,
            paused: pace.isPaused,
            goal_ms: goal,
        };
    }

    /** Tells the page which actions there were in the present world, and which other endings it has. */
    tell() {
        const { story, others } = this.past;
        this.post({
            story: { link: story.link, actions: story.actions ?? [], endings: others.map((ending) => ending.ms) },
        });
    }
}
