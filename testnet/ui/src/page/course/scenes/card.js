// The card below the people. It shows what a scene tells, and starts and ends the scenes.

import { ATTACK } from "./attack.js";
import { byId, html, onceAFrame, rescueFocus, setAttribute, setText, shrink } from "../../common/dom.js";
import { reply } from "../../details/controls.js";
import { Histogram } from "../../details/meters.js";
import { Play, isStillRunning, repair } from "./play.js";
import { Question } from "../class/question.js";
import { scenesFor } from "./scenes.js";
import { Signals } from "./signals.js";
import { Spread } from "./spread.js";
import { refusal, say } from "../../common/words.js";

/** The figures of scenes, by the part of the state that they show. */
const CHARTS = { intervals: Histogram, spread: Spread, newRules: Signals };

/** @typedef {keyof typeof CHARTS} Chart */

/** The scene that an address names, such as #scene=fork. */
const sceneIn = (address) => /^#scene=([\w-]+)$/.exec(address)?.[1];

export class Card {
    /**
     * @param {import("../../state/state.js").ViewModel} model
     * @param {Question} question
     * @param {(action: string) => boolean} can The controls that can be used.
     * @param {() => boolean} isStill Whether nothing moves on the stage.
     */
    constructor(model, question, can, isStill) {
        this.isStill = isStill;
        this.model = model;
        this.source = model.source;
        this.question = question;
        this.box = byId("scene");
        /** The scene that plays. @type {import("./scenes.js").Scene | null} */
        this.scene = null;
        /** @type {Play | null} */
        this.play = null;
        /** Whether the scene has told everything. */
        this.isOver = false;
        /** The text of the button for which the scene waits. @type {string | null} */
        this.label = null;
        /** In the place of that button: what the scene waits for outside of the page. */
        this.note = "";
        /** When the attack began that this page has left or is stopping. @type {number | undefined} */
        this.left = undefined;
        /** Whether the scene itself starts another network, which ends other scenes. */
        this.isMoving = false;
        this.scenes = scenesFor(this.source, can);
        this.charts = Object.fromEntries(Object.entries(CHARTS).map(([name, Kind]) => [name, new Kind()]));
        this.text = () => "";
        /** @type {Chart | null} */
        this.chart = null;
        /** Called when the button that goes on may have another text. */
        this.onChange = () => {};
        /** Called when a scene begins. */
        this.onStart = () => {};
        this.build();
        this.close();
    }

    /** All parts stay in the page, so that the focus does, and screen readers hear what changes. */
    build() {
        this.title = html("h2", { tabindex: -1 });
        this.said = html("p", { id: "said", role: "status" });
        this.problem = html("p", { class: "bad", role: "alert" });
        const charts = Object.values(this.charts).map((chart) => chart.drawing);
        this.box.replaceChildren(this.title, this.said, ...charts, this.problem);
        this.keepInSight(this.box.closest(".money"));

        this.shares = /** @type {HTMLSelectElement} */ (byId("attack-share"));
        this.shares.addEventListener("keydown", (event) => {
            if (event.key !== "Enter") return;
            event.preventDefault();
            byId("go").focus();
            this.forward();
        });
    }

    /** Payments give way to the balances and the card, and then the card's text gets smaller. */
    keepInSight(column) {
        const fit = () => shrink(column, [column, byId("card")]);
        new ResizeObserver(fit).observe(column);
        let before = "";
        const follow = onceAFrame(() => {
            // Amounts and heights change all the time, and need the same space.
            const now = `${byId("attack-choice").hidden}${column.textContent.replace(/\d/g, "0")}`;
            if (now !== before) fit();
            before = now;
        });
        new MutationObserver(follow).observe(column, { subtree: true, childList: true, attributeFilter: ["hidden"] });
    }

    /** Returns to the stage without a scene. */
    close() {
        if (this.play) this.report(false);
        this.leave();
        this.enter(null);
    }

    /** Reports whether a scene plays here. Pages that only look do not keep a scene alive. */
    async report(plays) {
        if (this.source.allowed) await this.source.setScene?.(plays);
    }

    /** @param {import("./scenes.js").Scene | null} scene */
    enter(scene) {
        this.scene = scene;
        this.isOver = false;
        setText(this.title, scene?.title ?? "");
        setText(this.problem, "");
        byId("card").hidden = !scene;
        this.tell(scene ? say("scene.starts") : "", null);
        setAttribute(document.body, "data-scene", scene?.id ?? null);
        this.offer(null);
    }

    leave() {
        if (this.play && this.question.asked?.scene) this.question.close();
        this.play?.leave();
        this.play = null;
        this.model.setScene(false);
    }

    /**
     * Plays a scene. Returns why it failed, if it did.
     * @param {string} id
     * @param {"asking" | "showing" | "joining"} [how] Showing asks no question. Joining continues an attack that runs.
     * @param {import("./attack.js").Terms | null} [terms] For an attack, in place of the scene's own.
     */
    async start(id, how = "asking", terms = null) {
        const isJoined = how === "joining";
        this.leave();
        if (!isJoined) this.left = this.model.attack?.started_ms;
        const scene = this.scenes.find((one) => one.id === id);
        const play = new Play(this, this.model, this.source);
        play.asks = how === "asking";
        play.terms = terms;
        play.isJoined = isJoined;
        play.followsAttack = isJoined;
        this.play = play;
        this.onStart();
        this.enter(scene);
        // On a phone, the reader has scrolled down to the buttons.
        if (!byId("stage").hidden) window.scrollTo(0, 0);
        if (isJoined) rescueFocus(this.title);
        else this.title.focus({ preventScroll: true });

        const problem = await play.run(async () => {
            if (this.source.setScene) await this.report(true);
            play.check();
            const isNoisy = scene.isAboutMoney && !isJoined && this.source.paysByChance?.();
            if (scene.world || isNoisy) await this.move(scene.world ?? { payments_a_minute: 0 }, play);
            if (!isJoined) await repair(this.model, this.source);
            play.check();
            this.model.setScene(true, isJoined);
            this.model.question = scene.title;
            await scene.play(play, isJoined);
        });
        if (play !== this.play) return null;

        this.finish(problem);
        // An attack from elsewhere has prevented the scene.
        if (problem && !isJoined && !this.source.isSimulated) this.joinAttack(problem);
        return problem;
    }

    /**
     * The scene has told everything, or has failed.
     * @param {string | null} problem
     */
    finish(problem) {
        const { moments } = this.model;
        const { ending, endedAt } = moments;
        // Without a question, the scene is done. The attack's last screen outlives it, and has buttons of its own.
        if (ending && !this.isAsking) {
            this.close();
            moments.end(ending, endedAt);
            rescueFocus(byId("ending"));
            return;
        }

        // Nobody may be at a page that has only joined. The headline says for a while how the attack has ended.
        if (this.play.isJoined && !problem && !this.isAsking) {
            this.close();
            if (this.model.attack) moments.end(this.model.attack, endedAt);
            return;
        }

        this.report(false);
        if (problem) this.question.close();
        setText(this.problem, problem ?? "");
        this.isOver = true;
        this.offer(say("scene.next"));
    }

    /**
     * Steps through an attack, without a question.
     * @param {import("./attack.js").Terms | null} [terms] Without them, the user chooses Alice's share.
     */
    showAttack(terms = null) {
        // A playground may be paused.
        this.source.pace?.(1);
        return this.start(ATTACK, "showing", terms);
    }

    /** Starts another network for the scene. */
    async move(settings, play) {
        this.isMoving = true;
        play.pace(1);
        const answer = await this.source.world(settings);
        this.isMoving = false;
        play.check();
        if (!answer.ok) throw new Error(refusal(answer));
    }

    /** Opens the scene that an address names. */
    follow(address) {
        const name = sceneIn(address);
        if (!name || !this.source.allowed) return;
        if (this.scenes.some((scene) => scene.id === name)) this.start(name);
        else if (this.scene) setText(this.problem, say("scene.unknown", { name }));
        else reply(byId("network-answer"), say("scene.unknown", { name }), "bad");
    }

    /**
     * Call this for the first picture. If the page was loaded again during an attack, its scene goes on, and the phones
     * keep their question.
     */
    resume(address) {
        const { left } = Question;
        const scene = this.scenes.find(({ id }) => id === (sceneIn(address) ?? left?.scene));
        const goesOn = this.source.allowed && this.model.runningAttack && scene?.needs.includes("go_on");
        if (goesOn) this.start(scene.id, "joining");
        if (left) this.question.adopt(left);
        if (!goesOn || left?.scene !== scene.id) this.question.close();
        if (!goesOn) this.follow(address);
    }

    /**
     * Ends the scene without repairs. Call this after a jump in time: what the scene is about may not have happened
     * yet.
     */
    forget() {
        if (this.scene && !this.isMoving) this.close();
    }

    /**
     * Ends the scene, and undoes its changes.
     * @param {boolean} [isWanted] Whether the user has pressed "End". Only that stops the attack of a terminal.
     */
    async end(isWanted = false) {
        const { model, source } = this;
        this.left = model.attack?.started_ms;
        // The scene may have ended in a hurry.
        if (this.play.times !== 1) source.pace?.(1);

        // The attack ends for all pages, also if this scene has only joined it.
        const mustStop = source.allowed && model.runningAttack && !source.isSimulated;
        const stopped = mustStop ? source.control("stop_attack", {}, !isWanted) : null;

        const { isJoined } = this.play;
        const opener = byId(this.scene.id === ATTACK ? "watch-attack" : "do-scenes");
        this.close();
        rescueFocus(opener);

        const answer = await stopped;
        if (answer && isStillRunning(answer)) this.joinAttack(isWanted ? refusal(answer) : "");
        else if (source.isSimulated || (!source.setScene && !isJoined)) await repair(model, source);
    }

    /**
     * Shows the attack that runs, if there is one.
     * @param {string} problem Why the last scene has failed. It stays in sight.
     */
    joinAttack(problem) {
        if (!this.model.runningAttack) return;
        this.left = undefined;
        this.start(ATTACK, "joining");
        setText(this.problem, problem);
    }

    /** Does what the scene waits for. Returns false if no scene plays, or if it is at its end. */
    forward() {
        if (!this.play || this.isOver) return false;
        if (this.label !== null && this.source.allowed) this.proceed();
        return true;
    }

    proceed() {
        // The network may stand still, because somebody has paused it.
        this.source.pace?.(this.play.times);
        this.play.proceed();
    }

    /**
     * Writes a text, which may change with the network.
     * @param {string | (() => string)} text
     * @param {Chart | null} chart
     */
    tell(text, chart) {
        this.text = typeof text === "string" ? () => text : text;
        this.chart = chart;
        for (const [name, one] of Object.entries(this.charts)) one.drawing.toggleAttribute("hidden", name !== chart);
        this.write();
    }

    write() {
        if (this.chart) this.charts[this.chart].draw(this.model[this.chart]);
        setText(this.said, this.text());
    }

    /** Whether the hall waits for an answer. */
    get isAsking() {
        return this.question.asked?.scene === this.scene.id;
    }

    /** @param {import("../class/question.js").Asked} asked */
    ask(asked) {
        this.model.question = asked.question;
        this.model.touch("question");
        this.question.ask({ ...asked, scene: this.scene.id }, "stage", () => this.proceed());
    }

    /**
     * Shows the answer, if there was a question and one of its answers is right. A chart stays as it is now.
     * @param {Omit<import("../class/question.js").Outcome, "right"> & { right: number | null }} outcome
     */
    answer(outcome) {
        this.model.question = this.scene.title;
        this.model.touch("question");
        if (!this.isAsking) return;
        const chart = this.chart && /** @type {Element} */ (this.charts[this.chart].drawing.cloneNode(true));
        if (outcome.right === null) this.question.close();
        else this.question.tell({ ...outcome, figure: outcome.figure ?? chart }, () => this.proceed());
    }

    /** Shows the button that goes on, or hides it. */
    offer(text, note = "") {
        this.label = text;
        this.note = note;
        byId("attack-choice").hidden = true;
        this.onChange();
    }

    /**
     * Shows the list of Alice's shares until the scene goes on. Enter accepts the usual one.
     * @param {number} usual
     */
    offerShares(usual) {
        this.shares.value = String(Math.round(100 * usual));
        byId("attack-choice").hidden = false;
        byId("go").focus({ preventScroll: true });
    }

    get chosenShare() {
        return Number(this.shares.value) / 100;
    }

    /** Whether an attack runs that was started elsewhere: in a terminal, in the details, or on another page. */
    get missesAttack() {
        const attack = this.model.runningAttack;
        if (!attack || attack.started_ms === this.left || (this.play?.followsAttack && !this.isOver)) return false;

        // In a simulated network, a scene would change the speed of time, and hide the buttons that travel in it.
        return !this.source.isSimulated || Boolean(attack.waits_for);
    }

    /** Call this when something has changed. */
    draw() {
        if (this.missesAttack) this.joinAttack(this.play?.followsAttack ? this.problem.textContent : "");
        if (!this.play) return;
        this.play.look();
        this.write();
    }
}
