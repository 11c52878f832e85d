// What the phone knows, and which one thing it shows. This file only computes; screens.js draws. Times are milliseconds
// of any steady clock.

/**
 * What fills the screen for a while, the most important first: how long it stays, and how long it waits while something
 * else covers it. Those that stay long have a button.
 */
const MOMENTS = {
    result: { stays: 45_000, waits: 60_000 },
    side: { stays: 10_000, waits: 10_000 },
    healed: { stays: 45_000, waits: 90_000 },
    refused: { stays: 45_000, waits: 10_000 },
    found: { stays: 6000, waits: 10_000 },
    coin: { stays: 6000, waits: 10_000 },
};

/** A scene cuts the links for a moment to let two miners find a block at once. That is not a split of the hall. */
const SHORTEST_SPLIT_MS = 3000;
const ROUNDS_KEPT = 24;
const VOTES_KEPT = 50;
/** A node that lacks more blocks than this shows how it checks them. */
const FAR_BEHIND = 3;

/** Nobody should tap on news by mistake while they pay. */
const PAYING = new Set(["whom", "amount", "type"]);
/** These need no connection. */
const OWN = new Set(["me", "words", "blocks"]);

/** @typedef {{ question: number, answer: number, isRight?: boolean }} Vote */

export class Phone {
    /**
     * @param {{ name: string, votes?: Vote[] }} seat What the browser has kept.
     * @param {boolean} hasNode Whether a node can run here.
     */
    constructor({ name, votes = [] }, hasNode) {
        this.name = name;
        this.votes = votes;
        this.hasNode = hasNode;
        /** @type {"none" | "calling" | "up" | "lost"} */
        this.link = name ? "calling" : "none";
        /** Why the class has refused this phone, and why its node has stopped. */
        this.refusal = "";
        this.trouble = "";
        this.isLocked = false;
        /** The open question. */
        this.question = null;
        this.isAside = false;
        /** The number of the last question whose result has come. */
        this.lastResult = null;
        /** The number of the last question that it could answer. */
        this.lastOpen = null;
        /** @type {{ name: string, cable: number | null }[]} */
        this.neighbours = [];
        /** The split, from its beginning until it is clear which history stays. */
        this.split = null;
        this.mining = { rate: 0, taps: false };
        /** The miner's last rounds, the oldest first. */
        this.rounds = [];
        /** See `View` in testnet/course/class/phone/src/view.rs. */
        this.view = null;
        this.tipAt = -Infinity;
        /** The screen that the owner has chosen. @type {Record<string, any>} */
        this.page = { name: "rest" };
        /** @type {Map<string, Record<string, any>>} */
        this.moments = new Map();
    }

    /** The class said something: see `ToPhone` in testnet/course/class/core/src/words.rs. */
    hear(said, now) {
        if (said.say === "welcome") {
            Object.assign(this, { name: said.name, link: "up", refusal: "", isLocked: false, neighbours: [] });
            // A class that knows no split says nothing about it.
            if (this.split) this.split.isDoubted = true;
        }
        if (said.say === "refused") {
            this.refusal = said.reason;
            if (said.reason === "no_name") this.link = "none";
        }
        if (said.say === "lock") this.isLocked = said.locked;
        if (said.say === "question") this.hearQuestion(said, now);
        if (said.say === "place") {
            this.neighbours = said.neighbours;
            this.hearSplit(said.split, now);
        }
        if (said.say === "mine") {
            if (said.taps && !this.mining.taps && this.page.name === "rest") this.page = { name: "mine" };
            this.mining = said;
        }
    }

    /** The connection has ended. */
    lose() {
        if (this.link !== "none") this.link = "lost";
    }

    /** This phone's vote on a question. */
    voteOn({ number }) {
        return this.votes.find((vote) => vote.question === number);
    }

    /** @param {number} answer */
    vote(answer) {
        const old = this.voteOn(this.question);
        const others = this.votes.filter((vote) => vote !== old);
        this.votes = [...others, { question: this.question.number, answer }].slice(-VOTES_KEPT);
    }

    hearQuestion(question, now) {
        const wasOpen = this.question?.number === question.number;
        const isOpen = question.answers.length > 0 && !question.is_over;
        this.question = isOpen ? question : null;
        this.isAside &&= wasOpen;
        if (isOpen) this.lastOpen = question.number;
        // What happens next may contradict an answer that the stage has taken away.
        if (isOpen || question.answers.length === 0) this.moments.delete("result");
        // The vote ends before the hall sees what happens, and the answer comes after that.
        const isAnswered = question.is_over && (question.right !== null || Boolean(question.reason));
        if (!isAnswered || question.answers.length === 0 || this.lastResult === question.number) return;
        this.lastResult = question.number;
        const vote = this.voteOn(question);
        if (vote && question.right !== null) vote.isRight = vote.answer === question.right;
        // A newcomer has never seen this question.
        if (vote || this.lastOpen === question.number) this.begin("result", { question, chosen: vote?.answer }, now);
    }

    hearSplit(told, now) {
        const { split, view } = this;
        if (told && !told.is_healed) {
            const isSame = split && !split.isHealed && split.side === told.side && split.since === told.since;
            this.split = isSame
                ? { ...split, isDoubted: false }
                : { side: told.side, since: told.since, at: now, isShown: false, isHealed: false };
        } else if (!told || !split?.isShown || (split.isDoubted && !split.isHealed)) {
            // A phone that has slept through the healing does not know what its side had found.
            this.split = null;
        } else {
            if (!split.isHealed) {
                Object.assign(split, { isHealed: true, hasBlocks: view?.height > split.since });
                this.begin("healed", { outcome: "open", side: split.side }, now);
            }
            Object.assign(split, { agreed: told.agreed, isDoubted: false });
        }
    }

    /** The colour of this phone's side, while the hall is split. */
    get side() {
        const { split } = this;
        return split?.isShown && !split.isHealed && !split.isDoubted ? split.side : null;
    }

    /** The node has news. What it had when the page was loaded is old. */
    see(view, now) {
        const before = this.view;
        this.view = view;
        this.name = view.name || this.name;
        if (!before) return;
        if (view.tip !== before.tip) this.tipAt = now;
        if (view.round && view.round.number !== before.round?.number)
            this.rounds = [...this.rounds, view.round].slice(-ROUNDS_KEPT);
        if (view.last_found && view.last_found.hash !== before.last_found?.hash)
            this.begin("found", { block: view.last_found }, now);
        if (view.caught > before.caught) this.begin("refused", { caught: view.catches.at(-1) }, now);
        if (view.reorg && view.reorg.number !== before.reorg?.number) this.seeReorg(view.reorg, now);
        const isNews = (line) => {
            const old = before.lines.find(({ txid }) => txid === line.txid);
            return old
                ? line.trouble === "lost" && old.trouble !== "lost"
                : line.height === null || line.height >= view.headers - 1;
        };
        const line = view.lines.find((one) => one.other && isNews(one));
        if (line) this.begin("coin", { txid: line.txid }, now);
    }

    seeReorg(reorg, now) {
        const { split } = this;
        // A block may have been on its way when the hall was split.
        const endsSplit = split?.isHealed && reorg.fork <= split.since + 1;
        if (endsSplit) this.split = null;
        if (endsSplit || reorg.own.length > 0)
            this.begin("healed", { outcome: "lost", side: endsSplit ? split.side : null, reorg }, now);
        if (reorg.own.length > 0) this.moments.delete("found");
    }

    begin(name, content, now) {
        this.moments.set(name, { name, ...content, until: now + MOMENTS[name].waits, isShown: false });
    }

    /** The owner has seen enough of a moment, or of the question. */
    dismiss(name) {
        if (name === "question") this.isAside = true;
        this.moments.delete(name);
    }

    /** Lets time pass. */
    advance(now) {
        const { split, view } = this;
        if (split && view && !split.isShown && now - split.at >= SHORTEST_SPLIT_MS) {
            split.isShown = true;
            this.moments.delete("healed");
            this.begin("side", {}, now);
        }
        // With the height of both sides and without a reorg, this phone was on the side that stays.
        if (split?.isHealed && Number.isInteger(split.agreed) && view?.height >= split.agreed) {
            this.split = null;
            this.begin("healed", { outcome: split.hasBlocks ? "stays" : "empty", side: split.side }, now);
        }
        if (!this.side) this.moments.delete("side");
        const coin = this.moments.get("coin");
        if (coin && !view?.lines.some(({ txid }) => txid === coin.txid)) this.moments.delete("coin");
        for (const [name, { until }] of this.moments) if (now >= until) this.moments.delete(name);
    }

    /** The one thing to show now: the name of a screen, and what it is about. @returns {Record<string, any>} */
    screen(now) {
        this.advance(now);
        const { view, page } = this;
        if (this.link === "none") return { name: "enter" };
        if (this.link === "up" && this.isLocked) return { name: "front" };
        if (this.refusal || this.link === "lost") return view && OWN.has(page.name) ? page : { name: "lost" };
        if (this.question && !this.isAside) return { name: "question" };
        const names = Object.keys(MOMENTS).filter((name) => name !== "coin" || !PAYING.has(page.name));
        const moment = this.moments.get(names.find((name) => this.moments.has(name)));
        if (moment) {
            if (!moment.isShown) Object.assign(moment, { isShown: true, until: now + MOMENTS[moment.name].stays });
            return moment;
        }
        if (this.link === "up" && !this.hasNode) return { name: "votes" };
        if (!view || (view.height === 0 && view.peers === 0)) return { name: "start" };
        return view.is_syncing && view.headers - view.height > FAR_BEHIND ? { name: "check" } : page;
    }

    /** The node has stopped, or another one starts in its place. */
    forgetNode() {
        Object.assign(this, { view: null, split: null, rounds: [], page: { name: "rest" } });
        for (const name of this.moments.keys()) if (name !== "result") this.moments.delete(name);
    }
}
