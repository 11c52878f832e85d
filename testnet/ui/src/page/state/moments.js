// What the audience must have time to read: a fork that has ended, a payment that got its block, an attack that is
// over. Each is an event with an end, in the state. The audience's time counts, because people read as slowly as always
// when the network runs fast; it stands still while the miners do.

import { currentVersion, whereIs } from "./money.js";

const READ_MS = 12_000;
/** Nobody could read about a shorter fork. Most of them are only a block that has not reached all nodes yet. */
const FORK_MS = 600;
/** More new blocks than this within the time are too many for news and animations. */
const MOST_BLOCKS = 5;
const WITHIN_MS = 5000;
/** How long the finder of a block is celebrated, also while the miners are paused. */
const FEAST_MS = 4000;

/**
 * @typedef {{ name: string, node: number, height: number, hash: string, ends: number }} Find A block that a phone has found. It ends in the page's time.
 */

export class Moments {
    constructor() {
        this.forget();
        this.last = { page: performance.now(), network: 0 };
    }

    /** Call this after a jump in time, for another network, and when a scene begins. */
    forget() {
        /** How long the audience has watched a network that works. */
        this.watched = 0;
        /** The fork that is open. */
        this.fork = null;
        /**
         * `tints` has the winner's blocks since the fork, which keep their colour for as long. @type {{ ends: number,
         * parted: boolean, payments: string[], tints: Map<string, string> } | null}
         */
        this.joined = null;
        /** The latest payment that got its block. @type {{ ends: number, txid: string } | null} */
        this.paid = null;
        /** An attack that is over, and has no last screen. @type {{ ends: number, attack: any } | null} */
        this.attack = null;
        /** The attack whose last screen is shown. Time does not end it. @type {Record<string, any> | null} */
        this.ending = null;
        /** When that attack ended, in the network's time. */
        this.endedAt = 0;
        /** @type {Find | null} */
        this.found = null;
        /** The newest blocks of the last picture. @type {Set<string> | null} */
        this.tips = null;
        /** The payments whose block is old news. */
        this.known = null;
        this.highest = null;
        /** When the last new heights came, in the page's time. @type {number[]} */
        this.arrivals = [];
        /** Whether blocks come too fast to be read. */
        this.isFast = false;
    }

    /** Lets time pass, and removes what has ended. Returns whether this changed what is shown. */
    pass(model) {
        const now = { page: performance.now(), network: model.now() };
        const wasFork = this.isFork;
        if (now.network !== this.last.network && model.speed > 0) this.watched += now.page - this.last.page;
        this.last = now;
        let isChanged = this.hurry(now.page) || wasFork !== this.isFork;
        for (const name of /** @type {const} */ (["joined", "paid", "attack"])) {
            if (!this[name] || this.watched < this[name].ends) continue;
            // An interrupted attack is the last picture of its scene, until the user goes on.
            if (name === "attack" && model.isScene && model.source.allowed) continue;
            this[name] = null;
            isChanged = true;
        }
        if (this.found && now.page >= this.found.ends) {
            this.found = null;
            isChanged = true;
        }
        return isChanged;
    }

    hurry(now) {
        this.arrivals = this.arrivals.filter((ms) => now - ms < WITHIN_MS).slice(-2 * MOST_BLOCKS);
        const isFast = this.arrivals.length > (this.isFast ? MOST_BLOCKS / 2 : MOST_BLOCKS);
        const isChanged = isFast !== this.isFast;
        this.isFast = isFast;
        return isChanged;
    }

    /** Whether the open fork has lasted long enough to be told. */
    get isFork() {
        return Boolean(this.fork) && this.last.page - this.fork.since >= FORK_MS;
    }

    /**
     * Notices what has happened since the last picture.
     * @param {import("./state.js").ViewModel} model
     * @param {import("./histories.js").Picture} picture
     */
    follow(model, picture) {
        this.pass(model);
        this.followBlocks(picture);
        this.followFinds(model, picture);
        this.followFork(model, picture);
        this.followPayments(model, picture);
        this.followEnding(model);
    }

    followBlocks({ height }) {
        const fresh = Math.min(MOST_BLOCKS + 1, height - (this.highest ?? height));
        for (let count = 0; count < fresh; count += 1) this.arrivals.push(this.last.page);
        this.highest = height;
        this.hurry(this.last.page);
    }

    followFinds(model, { branches }) {
        // A block's miner may be known later than the block.
        const tips = branches.map(({ tip }) => model.blocks.get(tip)).filter((block) => block.miner || !this.tips);
        for (const { hash, height, miner } of tips.filter((block) => this.tips && !this.tips.has(block.hash))) {
            const phone = model.phoneCalled(miner);
            if (phone) this.found = { name: miner, node: phone.index, height, hash, ends: this.last.page + FEAST_MS };
        }
        this.tips = new Set(tips.map(({ hash }) => hash));
    }

    followFork(model, picture) {
        const open = picture.branches.filter((branch) => !branch.secret);
        const isParted = picture.groups.length > 1;
        if (open.length > 1) {
            const payments = [...model.payments.values()].filter(
                (payment) => model.isOurs(payment) && whereIs(payment, model, picture).state === "only",
            );
            // One block against one is an ordinary fork, even if the network is split.
            const isSplit = isParted && open.some((branch) => branch.length > 1);
            this.fork = {
                since: this.fork?.since ?? this.last.page,
                parted: this.fork?.parted || isSplit,
                payments,
                places: picture.places,
            };
        } else if (this.fork && open.length === 1) {
            const gone = this.fork.payments.filter(
                (payment) => !currentVersion(payment, model).blocks.some((hash) => open[0].blocks.has(hash)),
            );
            if (this.fork.parted || this.isFork) {
                const own = [...this.fork.places].filter(
                    ([hash, { tone }]) => tone !== "plain" && tone !== "lost" && open[0].blocks.has(hash),
                );
                const tints = new Map(own.map(([hash, { tone }]) => [hash, tone]));
                this.joined = {
                    ends: this.watched + READ_MS,
                    parted: this.fork.parted,
                    payments: gone.map(({ txid }) => txid),
                    tints,
                };
            }
            this.fork = null;
        }
        if (isParted) this.joined = null;
    }

    followPayments(model, picture) {
        const ours = [...model.payments.values()].filter((payment) => model.isOurs(payment));
        const settled = new Set(
            ours.filter((payment) => whereIs(payment, model, picture).state === "in").map(({ txid }) => txid),
        );
        const fresh = ours
            .filter(({ txid }) => this.known && settled.has(txid) && !this.known.settled.has(txid))
            .at(-1);
        if (fresh) this.paid = { ends: this.watched + READ_MS / 2, txid: fresh.txid };
        // A new payment is more interesting than what is over.
        if (this.known && ours.some(({ txid }) => !this.known.all.has(txid))) this.joined = null;
        this.known = { settled, all: new Set(ours.map(({ txid }) => txid)) };
    }

    /**
     * A new attack or payment ends the last screen. A payment that the reorg has returned to a mempool is not new.
     * @param {import("./state.js").ViewModel} model
     */
    followEnding(model) {
        if (!this.ending) return;

        const { payment, conflict, started_ms: started } = this.ending;
        const isNew = ({ txid, seen_ms: seen }) => seen > this.endedAt && txid !== payment && txid !== conflict;
        const hasNewPayment = [...model.payments.values()].some((one) => isNew(one) && model.isOurs(one));
        const hasNewAttack = model.attack && model.attack.started_ms !== started;
        if (hasNewPayment || hasNewAttack) model.leaveEnding();
    }

    /**
     * Call this when an attack that ran is over.
     * @param {Record<string, any>} attack
     * @param {number} ms The network's time.
     */
    end(attack, ms) {
        this.ending = attack.verdict && attack.coins ? attack : null;
        this.endedAt = ms;
        this.attack = this.ending ? null : { ends: this.watched + 2 * READ_MS, attack };
        this.joined = null;
    }
}
