// How far the network's clock should be. It follows the computer's clock, slower or faster. If the network cannot keep
// up, it does not catch up later.

/** The network may be late by this much of the computer's time. */
const LATE_MS = 250;
/** The speed that the page shows is an average over this time. */
const MEASURED_MS = 1000;

export class Pace {
    constructor() {
        /** The network's time over the computer's. Infinity means as fast as it goes. */
        this.factor = 1;
        this.isPaused = false;
        this.start(0, 0);
    }

    /**
     * The network's clock shows `ms` now, when the computer's shows `clock`. Call this after every jump and every
     * change.
     */
    start(clock, ms) {
        this.from = { clock, ms };
        this.mark = { clock, ms };
        this.speed = 0;
    }

    /** The time up to which the network should have run. */
    due(clock, ms) {
        if (this.isPaused) return ms;
        if (this.factor === Infinity) return Infinity;
        const due = this.from.ms + (clock - this.from.clock) * this.factor;
        const latest = ms + LATE_MS * this.factor;
        if (due <= latest) return due;
        this.from = { clock, ms: latest };
        return latest;
    }

    /** Measures how fast the network really is. */
    measure(clock, ms) {
        const passed = clock - this.mark.clock;
        if (passed < MEASURED_MS) return;
        this.speed = (ms - this.mark.ms) / passed;
        this.mark = { clock, ms };
    }
}
