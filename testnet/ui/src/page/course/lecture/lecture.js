// Lecture mode: the steps of a plan in their order, with a clicker. The address has the plan and the step, such as
// #lecture=90&step=7. So the same step comes back when the page is loaded again. What a playground adds to the address
// stays there.

import { listen } from "./clicker.js";
import { byId, setAttribute, setText } from "../../common/dom.js";
import { keep, kept } from "../../common/memory.js";
import { addressOfStep } from "./plan.js";
import { Plans } from "./plans.js";
import { say } from "../../common/words.js";

const ADDRESS = /^#lecture=([\w-]+)(?:&step=(\d+))?(.*)$/;
const START = "lecture-start";
/** Longer words are written smaller. */
const MOST_LARGE = 60;

/**
 * Where a lecture is.
 * @typedef {object} Here
 * @property {string} name
 * @property {import("./plan.js").Plan} plan
 * @property {number} number Of the step; 0 is the title.
 * @property {import("./plan.js").Step | null} step
 * @property {string} rest What follows in the address.
 */

export class Lecture {
    /** @param {import("../../page.js").Page} page */
    constructor(page) {
        this.page = page;
        this.plans = new Plans((step) => this.missing(step));
        /** When the lecture began, on this computer's clock. 0: it has not begun. */
        this.started = Number(kept(START) ?? 0);
        listen(
            (wish) => this.act(wish),
            (wish) => this.here !== null || !byId("blank").hidden || (wish === "notes" && page.class.report !== null),
        );
    }

    /** @returns {Here | null} */
    get here() {
        const [, name, digits = "0", rest] = ADDRESS.exec(location.hash) ?? [];
        const plan = name ? this.plans.find(name) : null;
        if (!plan || plan.mistakes.length > 0) return null;
        const number = Math.min(Number(digits), plan.steps.length);
        return { name, plan, number, step: plan.steps[number - 1] ?? null, rest };
    }

    /** The address of what the page shows: in a lecture, that of the step. */
    get place() {
        const { here } = this;
        if (!here) return location.hash.startsWith("#lecture") ? "#lecture" : location.hash;
        return here.step && !this.missing(here.step) ? addressOfStep(here.step) : "#lecture";
    }

    /**
     * Why this page cannot show a step; null if it can.
     * @param {import("./plan.js").Step} step
     */
    missing({ kind, what }) {
        const { card, model, views } = this.page;
        if (kind === "scene" && !model.source.allowed) return say("lecture.only_watching");
        const isThere = {
            scene: () => card.scenes.some(({ id }) => id === what),
            view: () => views.has(what),
            lab: () => views.has("lab"),
            world: () => Boolean(model.source.world),
        }[kind];
        if (!isThere || isThere()) return null;
        return kind === "world" ? say("lecture.only_link") : say("lecture.needs_playground");
    }

    /** Call this when the address has changed. */
    draw() {
        const { here } = this;
        const problem = here?.step ? this.missing(here.step) : null;
        setAttribute(document.body, "data-lecture", here ? (problem ? "words" : (here.step?.kind ?? "words")) : null);
        byId("lecture-place").hidden = !here;
        byId("lecture-words").hidden = !here;
        byId("lecture-plans").hidden = Boolean(here);
        // A plan of one's own is only in the tab where it was opened.
        setText(byId("lecture-problem"), !here && ADDRESS.test(location.hash) ? say("lecture.no_plan") : "");
        if (here) this.drawStep(here, problem);
        else this.plans.draw();
    }

    drawStep({ plan, number, step }, problem) {
        const { card } = this.page;
        const isLink = problem && step.kind === "world";
        const words = step?.kind === "words" ? step.what : (step?.title ?? plan.title);
        setText(byId("lecture-place"), say("lecture.place", { number, all: plan.steps.length }));
        setText(byId("lecture-said"), words);
        setAttribute(byId("lecture-said"), "class", words.length > MOST_LARGE ? "long" : null);
        setText(byId("lecture-missing"), isLink ? say("lecture.take_home") : (problem ?? ""));
        setText(byId("lecture-link"), isLink ? `#${step.what}` : "");
        if (card.scene && (problem || step?.kind !== "scene")) card.end();
        if (!card.scene) this.page.model.leaveEnding();
    }

    /** Does what a key or a button wants. Without a plan, there is only what the page shows. */
    act(wish) {
        const { page, here } = this;
        const blank = byId("blank");
        setText(byId("lecture-problem"), "");
        if (wish === "notes") page.desk.open();
        // Any key brings the picture back, and does nothing else.
        else if (!blank.hidden || wish === "blank") blank.hidden = !blank.hidden;
        else if (page.class.isCalled) page.class.call(false);
        else if (!here) {
            if (wish === "forward") page.press();
        } else if (wish === "back") this.go(-1);
        else if (wish === "skip" || !page.forward()) this.go(1);
        page.desk.tell();
    }

    /** Goes some steps forward or back. */
    go(steps) {
        const { name, plan, number, rest } = this.here;
        const wanted = number + steps;
        if (wanted < 0 || wanted > plan.steps.length) return;
        if (!this.started) this.restart();
        location.hash = `lecture=${name}&step=${wanted}${rest}`;
    }

    /** The lecture begins at this moment. */
    restart() {
        this.started = Date.now();
        keep(START, String(this.started));
    }

    /** Where the lecture is, for the lecturer's window; null without one. */
    get report() {
        const { here, started } = this;
        if (!here) return null;
        const { plan, step, number } = here;
        const next = plan.steps[number];
        return {
            title: step?.title ?? plan.title,
            problem: step ? this.missing(step) : null,
            notes: step?.notes ?? plan.notes,
            number,
            steps: plan.steps.map(({ minutes }) => minutes),
            starts: step?.starts ?? 0,
            minutes: step?.minutes ?? 0,
            total: plan.minutes,
            next: next ? { title: next.title, minutes: next.minutes } : null,
            started,
        };
    }
}
