// A scene at work. A scene is a function that tells its story in order, and waits for the audience or for the network.
// What it can use is here; card.js shows it.

import { seconds } from "../../common/dom.js";
import { refusal, say } from "../../common/words.js";

/** Ends the function of a scene that was left. */
const OVER = new Error("the scene is over");

/** Events about one change arrive one by one. So a step fails only if it has looked impossible for this long. */
const IMPOSSIBLE_MS = 3000;

export class Play {
    /**
     * @param {import("./card.js").Card} card
     * @param {import("../../state/state.js").ViewModel} model
     * @param {import("../../page.js").Source} source
     */
    constructor(card, model, source) {
        this.card = card;
        this.model = model;
        this.source = source;
        this.isOver = false;
        /** Whether the audience gets the scene's question. */
        this.asks = true;
        /** What the user has chosen for an attack. @type {import("./attack.js").Terms | null} */
        this.terms = null;
        /** Whether the scene has begun in the middle of an attack. */
        this.isJoined = false;
        /** Whether the scene tells the attack that runs, or is starting one. */
        this.followsAttack = false;
        /** How many times as fast as real time the network runs. */
        this.times = 1;
        /**
         * What the scene waits for. @type {{ condition: () => any, go: (value?: any) => void, stop: (error: Error) =>
         * void } | null}
         */
        this.waiting = null;
    }

    /** The histories, as they are now. */
    get picture() {
        return this.model.picture;
    }

    /** The expected time between blocks, as text. */
    get spacing() {
        return seconds(this.model.intervals.expected_seconds);
    }

    /**
     * Says something. A function is called again whenever something has changed.
     * @param {string | (() => string)} text
     * @param {import("./card.js").Chart | null} [chart] A figure below the text: the time between blocks, how a block
     * spreads, or who is ready for new rules.
     */
    tell(text, chart = null) {
        this.check();
        this.card.tell(text, chart);
    }

    /**
     * Asks the audience, and waits until somebody goes on.
     * @param {import("../class/question.js").Asked} asked
     */
    async ask(asked) {
        this.tell(asked.story);
        if (!this.asks) return;
        const answered = this.until(() => false);
        this.card.ask(asked);
        await answered;
    }

    /**
     * Waits until somebody presses the button with this text, or the key that does the same, or until nobody needs to.
     */
    next(text, isNeedless = () => false) {
        return this.wait(isNeedless, text);
    }

    /** Waits until the audience has seen everything arrive. */
    arrival() {
        return this.until(() => this.card.isStill());
    }

    /**
     * Waits until the network has done something.
     * @param {() => any} condition
     * @param {() => boolean} [isImpossible] Whether that can no longer happen. Then the scene ends, and says so.
     */
    async until(condition, isImpossible = () => false) {
        let possibleAt = performance.now();
        let hasFailed = false;
        await this.wait(() => {
            if (condition()) return true;
            if (!isImpossible()) possibleAt = performance.now();
            hasFailed = performance.now() - possibleAt > IMPOSSIBLE_MS;
            return hasFailed;
        }, null);

        if (hasFailed) throw new Error(say("scene.disturbed"));
    }

    /**
     * Waits for a step that the page cannot take. The note stands in the place of the button.
     * @param {string} note
     * @param {() => boolean} isTaken
     */
    elsewhere(note, isTaken) {
        return this.wait(isTaken, null, note);
    }

    /**
     * Lets the user choose the attacker's share of the hash rate.
     * @param {number} usual
     */
    async chooseShare(usual) {
        const chosen = this.next(say("scene.attack.start"));
        this.card.offerShares(usual);
        await chosen;
        return this.card.chosenShare;
    }

    wait(condition, button, note = "") {
        this.check();
        return new Promise((go, stop) => {
            this.waiting = { condition, go, stop };
            this.card.offer(button, note);
            this.look();
        });
    }

    /** Call this when something has changed. */
    look() {
        if (this.waiting?.condition()) this.proceed();
    }

    /** The button was pressed, or what the scene waits for has happened. */
    proceed() {
        const { waiting } = this;
        this.waiting = null;
        this.card.offer(null);
        waiting?.go();
    }

    /**
     * Lets the audience look at what has happened before the answer covers it. No miner changes it in the meantime.
     */
    async linger() {
        if (!this.card.isAsking) return;
        this.pace(1);
        await this.hold(true);
        await this.arrival();
        this.tell(this.card.question.asked.question);
        await this.next(say("question.reveal"));
    }

    /**
     * Says which of the answers was right, and why. With `go`, this waits for a button, and the scene continues.
     * @param {number | null} right
     * @param {string} reason
     * @param {{ figure?: Element | null, chart?: import("./card.js").Chart | null, go?: string | null }} [more]
     */
    async result(right, reason, { figure = null, chart = null, go = null } = {}) {
        this.pace(1);
        this.tell(reason, chart);
        const read = go && this.next(go);
        this.card.answer({ right, reason, figure, go });
        await read;
    }

    /** Carries out a control. A refusal ends the scene, unless it has the key `harmless`. */
    async control(action, body = {}, harmless = "") {
        this.check();
        const answer = await this.source.control(action, body, true);
        this.check();
        if (!answer.ok && answer.error_said?.key !== harmless) throw new Error(refusal(answer));
        return answer;
    }

    /** Lets the network's time run this many times as fast as real time, if it can. */
    pace(times) {
        this.check();
        this.times = times;
        this.source.pace?.(times);
    }

    /** Stops all miners, so that nothing happens before the audience has seen enough, or lets them work again. */
    hold(isHeld) {
        return this.control("speed", { factor: isHeld ? 0 : 1 });
    }

    /** Everybody follows one history, and no miner works. Two equal histories need one more block to decide. */
    async calm() {
        await this.hold(true);
        const isEqual = () => this.picture.branches[0].work === this.picture.branches[1]?.work;
        await this.until(() => this.picture.branches.length <= 1 || isEqual());
        while (this.picture.branches.length > 1) {
            const node = this.model.tellers.find((one) => one.tip === this.picture.branches[0].tip);
            const mined = await this.control("mine", { node: node?.name ?? this.model.name(0) });
            await this.until(() => this.model.blocks.has(mined.hash));
            // Until the picture has the new block, it still shows the old tie.
            const isDrawn = () => this.picture.branches.some(({ blocks }) => blocks.has(mined.hash));
            await this.until(() => this.picture.branches.length === 1 || (isDrawn() && isEqual()));
        }
    }

    /** A payment from the first person to the second one, through the payer's own node. */
    async pay() {
        const [from, to] = this.model.wallets;
        const node = this.model.nodes.get(from.node)?.name;
        const { txid } = await this.control("pay", {
            from: from.name,
            to: to.name,
            amount: "2.5",
            ...(node ? { node } : {}),
        });
        this.model.keep(txid);
        this.model.touch("payments");
        await this.until(() => this.model.payments.has(txid));
        return txid;
    }

    check() {
        if (this.isOver) throw OVER;
    }

    /** Leaves the scene. Whatever it waits for, it does nothing more. */
    leave() {
        this.isOver = true;
        this.waiting?.stop(OVER);
        this.waiting = null;
    }

    /**
     * Plays a scene to its end. Returns why it failed, if it did.
     * @param {(play: Play) => Promise<void>} scene
     * @returns {Promise<string | null>}
     */
    async run(scene) {
        try {
            await scene(this);
            return null;
        } catch (error) {
            return this.isOver ? null : error.message;
        }
    }
}

/**
 * Whether a request to stop an attack was refused although it runs. A scene may not stop the attack of a terminal.
 * @param {import("../../page.js").Answer} answer
 */
export const isStillRunning = ({ error_said: reason }) =>
    ["refusal.attack-runs", "refusal.attack-hangs"].includes(reason?.key);

/** Stops attackers, heals all links, and lets all miners work. Fails if an attack goes on. */
export async function repair(model, source) {
    const control = (action, body = {}) => source.control(action, body, true);
    if (model.selfish) await control("stop_selfish");
    if (model.eclipse) await control("end_eclipse");
    if (model.runningAttack) {
        const answer = await control("stop_attack");
        if (isStillRunning(answer)) throw new Error(refusal(answer));
    }
    if ([...model.links.values()].some((link) => link.state === "cut")) await control("heal");
    if (model.speed !== 1) await control("speed", { factor: 1 });
}
