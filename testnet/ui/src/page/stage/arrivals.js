// When a block or a payment reaches each node in the picture. The real ones take milliseconds, and the drawn ones are
// slow enough to be seen. A node must not show a block whose square is still on its way.

/** The way of a block is known a little later than the nodes' tips. */
const PATIENCE_MS = 700;
/** No node is further behind than this, however many blocks follow. */
const LONGEST_MS = 3000;
const MOST = 2000;

/** @typedef {{ tip: string, height: number, tone: string }} Look What a node shows. */

export class Arrivals {
    constructor() {
        /** The page's time of each arrival, by the thing and the node. @type {Map<string, number>} */
        this.times = new Map();
        /**
         * What each node shows, and since when it has something newer. @type {Map<number, Look & { since?: number }>}
         */
        this.looks = new Map();
    }

    /** Call this when nodes are to show at once what they have. */
    forget() {
        this.looks.clear();
    }

    /** Returns when a pulse leaves: not before it has reached its sender. */
    plan({ id, from, to }, earliest, travel) {
        const start = Math.max(earliest, this.times.get(`${id} ${from}`) ?? 0);
        this.times.set(`${id} ${to}`, from === null ? start : start + travel);
        if (this.times.size > MOST) this.times.delete(this.times.keys().next().value);
        return start;
    }

    /**
     * What a node shows now. `until` is when that changes, if the node has something newer.
     * @param {number} index
     * @param {Look} real
     * @returns {Look & { until?: number }}
     */
    look(index, real, now) {
        const before = this.looks.get(index);
        if (before?.tip && before.tip !== real.tip) {
            before.since ??= now;
            const until = Math.min(
                this.times.get(`${real.tip} ${index}`) ?? before.since + PATIENCE_MS,
                before.since + LONGEST_MS,
            );
            if (until > now) return { ...before, until };
        }
        this.looks.set(index, { ...real });
        return real;
    }
}
