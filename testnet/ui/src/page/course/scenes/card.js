// The card beside the people. It shows the choice of scenes, what a scene tells, or the form for a payment. It also
// starts and ends the scenes.

import { byId, html, onceAFrame, setAttribute, setText, shrink } from "../../common/dom.js";
import { Histogram } from "../../details/meters.js";
import { Play, repair } from "./play.js";
import { Question } from "../class/question.js";
import { scenesFor } from "./scenes.js";
import { Signals } from "./signals.js";
import { Spread } from "./spread.js";
import { refusal, say } from "../../common/words.js";

/** This scene has a button of its own. It also continues an attack that was started elsewhere. */
const ATTACK = "attack";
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
        /** Whether the scene itself starts another network, which ends other scenes. */
        this.isMoving = false;
        this.scenes = scenesFor(this.source, can);
        this.charts = Object.fromEntries(Object.entries(CHARTS).map(([name, Kind]) => [name, new Kind()]));
        this.text = () => "";
        /** @type {Chart | null} */
        this.chart = null;
        /** Called when the button that goes on may have another text. */
        this.onChange = () => {};
        this.build();
        this.menu();
    }

    /** All parts stay in the page, so that the focus does, and screen readers hear what changes. */
    build() {
        this.title = html("h2", { tabindex: -1 });
        this.said = html("p", { id: "said", role: "status" });
        this.problem = html("p", { class: "bad", role: "alert" });
        const listed = this.scenes.filter(({ id }) => id !== ATTACK);
        const buttons = listed.map((scene) => {
            const button = /** @type {HTMLButtonElement} */ (
                html("button", { type: "button", "data-scene": scene.id }, scene.title)
            );
            button.disabled = !this.source.allowed;
            button.addEventListener("click", () => this.start(scene.id));
            return button;
        });
        this.list = html("div", { class: "menu" }, ...buttons);
        const charts = Object.values(this.charts).map((chart) => chart.drawing);
        this.box.replaceChildren(this.title, this.list, this.said, ...charts, this.problem);
        this.keepInSight(this.box.closest(".money"));
    }

    /** Payments and people give way to the card, and then its text gets smaller. */
    keepInSight(column) {
        const fit = () => shrink(column, [this.box.parentElement]);
        new ResizeObserver(fit).observe(column);
        let before = "";
        const follow = onceAFrame(() => {
            // Amounts and heights change all the time, and need the same space.
            const now = `${this.box.hidden}${column.textContent.replace(/\d/g, "0")}`;
            if (now !== before) fit();
            before = now;
        });
        new MutationObserver(follow).observe(column, { subtree: true, childList: true, attributeFilter: ["hidden"] });
    }

    /** Shows the scene, or the form for a payment. */
    show(what) {
        byId("pay").hidden = what !== "pay";
        this.box.hidden = what === "pay";
    }

    menu() {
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
        setText(this.title, scene?.title ?? say("scene.title"));
        setText(this.problem, "");
        this.list.hidden = scene !== null;
        this.tell(scene ? say("scene.starts") : "", null);
        this.show("scene");
        setAttribute(document.body, "data-scene", scene?.id ?? null);
        this.offer(null);
    }

    leave() {
        if (this.play) this.question.close();
        this.play?.leave();
        this.play = null;
        this.model.setScene(false);
    }

    /**
     * Starts a scene.
     * @param {string} id
     * @param {"asking" | "showing" | "joining"} [how] Showing asks no question. Joining continues an attack that runs.
     * @param {import("./scenes.js").Terms | null} [terms] For an attack, in place of the scene's own.
     */
    async start(id, how = "asking", terms = null) {
        const isJoined = how === "joining";
        this.leave();
        if (!isJoined) this.left = this.model.attack?.started_ms;
        const scene = this.scenes.find((one) => one.id === id);
        const play = new Play(this, this.model, this.source);
        play.asks = how === "asking";
        play.terms = terms;
        this.play = play;
        this.enter(scene);
        this.title.focus({ preventScroll: true });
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
        if (play === this.play) this.finish(problem);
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
            this.menu();
            moments.end(ending, endedAt);
            byId("ending").focus({ preventScroll: true });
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
     * @param {import("./scenes.js").Terms} terms
     */
    showAttack(terms) {
        // A playground may be paused.
        this.source.pace?.(1);
        this.start(ATTACK, "showing", terms);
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
        else setText(this.problem, say("scene.unknown", { name }));
    }

    /**
     * Call this for the first picture. If the page was loaded again during an attack, its scene goes on, and the phones
     * keep their question.
     */
    resume(address) {
        const { left } = Question;
        const { attack } = this.model;
        const scene = this.scenes.find(({ id }) => id === (sceneIn(address) ?? left?.scene));
        const goesOn = this.source.allowed && attack && attack.phase !== "done" && scene?.needs.includes("go_on");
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
        if (this.scene && !this.isMoving) this.menu();
    }

    /** Ends the scene, undoes its changes, and shows the choice of scenes. */
    async end() {
        this.left = this.model.attack?.started_ms;
        // The scene may have ended in a hurry.
        if (this.play.times !== 1) this.source.pace?.(1);

        const { model, source } = this;
        // The attack ends for all pages, also if this scene has only joined it.
        const isAttacking = this.scene.needs.includes("go_on") && model.attack && model.attack.phase !== "done";
        if (source.setScene && isAttacking) source.control("stop_attack", {}, true);

        this.menu();
        this.title.focus({ preventScroll: true });
        if (!source.setScene) await repair(model, source);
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
    offer(text) {
        this.label = text;
        this.onChange();
    }

    /** Call this when something has changed. */
    draw() {
        const { attack } = this.model;
        // This attack was started in the details, or before the page was opened, and it waits. The user needs the
        // button that continues it.
        if (attack?.waits_for && !this.scene?.needs.includes("go_on") && attack.started_ms !== this.left)
            this.start(ATTACK, "joining");
        if (!this.play) return;
        this.play.look();
        this.write();
    }
}
