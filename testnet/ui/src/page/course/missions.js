// Missions: tasks for people who try things out. The network says how far each is (view_model/missions.rs). Here is
// the list of all, and the chosen one, which stays on the stage until it is done.

import { byId, setAttribute, setText } from "../common/dom.js";
import { keep, kept, memory } from "../common/memory.js";
import { say, told } from "../common/words.js";

const MEMORY = "missions";
const BEFORE_LECTURE = "missions-before-lecture";

/** @typedef {import("../common/words.js").LocalizedMessage} LocalizedMessage */
/** @typedef {{ name: string, done_ms?: number, text: string, text_said: LocalizedMessage }} Mission */

export class Missions {
    /**
     * @param {import("../state/state.js").ViewModel} model
     * @param {(action: string) => boolean} can The controls of this network.
     */
    constructor(model, can) {
        this.model = model;
        this.can = can;
        this.items = /** @type {HTMLLIElement[]} */ ([...byId("all-missions").children]);
        const { chosen = null, done = {} } = remembered();
        /** The name of the chosen mission. @type {string | null} */
        this.chosen = chosen;
        /**
         * The missions that were done in simulated networks, by their names. These networks come and go, and the page
         * stays. @type {Record<string, Mission>}
         */
        this.done = done;
        this.isHinted = false;
        /**
         * When missions were done, by their names, as the page last saw it outside a lecture. During a lecture the tab
         * keeps this, because the network goes on while the page reloads. @type {Record<string, number> | null}
         */
        this.beforeLecture = JSON.parse(kept(BEFORE_LECTURE) ?? "null");
        /** When a lecture has done missions, by their names. @type {Map<string, number>} */
        this.lectured = new Map();
        for (const item of this.items)
            item.querySelector("button").addEventListener("click", () => this.start(item.dataset.mission));
        byId("mission-close").addEventListener("click", () => this.choose(null));
        byId("mission-next").addEventListener("click", () => this.choose(this.next()));
        byId("mission-hint").addEventListener("click", () => {
            this.isHinted = !this.isHinted;
            this.draw();
        });
    }

    /** Chooses a mission in the list, and shows the stage, where one works on it. */
    start(name) {
        this.choose(name);
        window.addEventListener("hashchange", () => byId("mission").focus(), { once: true });
        location.hash = "";
    }

    choose(name) {
        // The button that was clicked may disappear.
        if (name && !byId("mission").hidden) byId("mission").focus();
        this.chosen = name;
        this.isHinted = false;
        this.save();
        this.draw();
    }

    /** The next mission that is not done and possible here; null after the last one. */
    next() {
        const place = this.items.findIndex((item) => item.dataset.mission === this.chosen);
        const others = [...this.items.slice(place + 1), ...this.items.slice(0, Math.max(0, place))];
        return (
            others.find((item) => this.isPossible(item) && !this.result(item.dataset.mission))?.dataset.mission ?? null
        );
    }

    isPossible(item) {
        return !("simulated" in item.dataset) || this.can("selfish");
    }

    /** What happened in a mission that is done. */
    result(name) {
        const mission = this.model.missions.get(name);
        return this.counts(mission) ? mission : this.done[name];
    }

    draw() {
        this.reopen();
        this.learn();
        setAttribute(byId("to-missions"), "hidden", this.model.missions.size === 0 ? "" : null);
        for (const item of this.items) this.drawItem(item);
        const done = this.items.filter((item) => this.result(item.dataset.mission)).length;
        setText(byId("missions-done"), say("mission.count", { done, all: this.items.length }));
        this.drawChosen();
    }

    /** @param {Mission | undefined} mission */
    counts(mission) {
        return mission?.done_ms !== undefined && mission.done_ms !== this.lectured.get(mission.name);
    }

    /** What the scenes of a lecture do is not the work of its audience. */
    reopen() {
        const { missions, source } = this.model;
        const isLecture = document.body.hasAttribute("data-lecture");
        const done = [...missions.values()].filter((mission) => this.counts(mission));

        if (!isLecture || !this.beforeLecture)
            this.beforeLecture = Object.fromEntries(done.map(({ name, done_ms: ms }) => [name, ms]));
        keep(BEFORE_LECTURE, JSON.stringify(isLecture ? this.beforeLecture : null));

        const fresh = done.filter(({ name, done_ms: ms }) => ms !== this.beforeLecture[name]);
        if (fresh.length === 0 || !source.allowed) return;
        for (const { name, done_ms: ms } of fresh) this.lectured.set(name, ms);
        source.control("reopen", { missions: fresh.map(({ name }) => name) });
    }

    /** Remembers what was done in a simulated network. A real one remembers it itself. */
    learn() {
        if (this.model.source.start_ms === undefined) return;
        const news = [...this.model.missions.values()].filter(
            (mission) => this.counts(mission) && !this.done[mission.name],
        );
        for (const mission of news) this.done[mission.name] = mission;
        if (news.length > 0) this.save();
    }

    save() {
        memory()?.setItem(MEMORY, JSON.stringify({ chosen: this.chosen, done: this.done }));
    }

    drawItem(item) {
        const { mission: name } = item.dataset;
        const result = this.result(name);
        const button = item.querySelector("button");
        setAttribute(item, "class", result ? "done" : null);
        setAttribute(button, "aria-pressed", String(name === this.chosen));
        button.disabled = !this.isPossible(item);
        setText(
            item.querySelector(".state"),
            result || this.isPossible(item) ? inWords(result) : say("mission.simulated"),
        );
        item.querySelector("details").hidden = Boolean(result) || !this.isPossible(item);
    }

    drawChosen() {
        const item = this.items.find((one) => one.dataset.mission === this.chosen);
        const section = byId("mission");
        section.hidden = !item || this.model.missions.size === 0;
        if (section.hidden) return;
        const result = this.result(this.chosen);
        setAttribute(section, "class", result ? "mission done" : "mission");
        setText(byId("mission-task"), item.querySelector("button").textContent);
        const state = this.isHinted
            ? item.querySelector("details p").textContent
            : inWords(this.model.missions.get(this.chosen));
        setText(byId("mission-state"), result ? "" : state);
        setText(byId("mission-result"), result ? inWords(result) : "");
        setAttribute(byId("mission-hint"), "aria-expanded", String(this.isHinted));
        byId("mission-hint").hidden = Boolean(result);
        byId("mission-next").hidden = !result || !this.next();
    }
}

/** What happened, or what is missing. */
const inWords = (mission) => (mission ? told(mission.text, mission.text_said) : "");

function remembered() {
    try {
        return JSON.parse(memory()?.getItem(MEMORY) ?? "{}");
    } catch {
        return {};
    }
}
