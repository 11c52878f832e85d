// The row with the network's time: pause, speeds, and a slider over the whole past.

import { byId, duration, html, setAttribute, setText, svg } from "../../../../ui/src/page/common/dom.js";
import { say, told } from "../../../../ui/src/page/common/words.js";

/** The keys move by this much. */
const KEY_MS = 10_000;
/** There is space for this many other endings. */
const ENDINGS = 2;
/** Elements that use all keys themselves, and those that use the space bar. */
const USES_KEYS = "input, textarea, select, dialog, [tabindex]";
const USES_SPACE = "button, a, summary";

export class Time {
    /**
     * @param {import("./simulation.js").Simulation} simulation
     * @param {import("../../../../ui/src/page/state/state.js").ViewModel} model
     */
    constructor(simulation, model) {
        this.simulation = simulation;
        this.model = model;
        this.slider = /** @type {HTMLInputElement} */ (byId("moment"));
        this.paces = /** @type {HTMLButtonElement[]} */ ([...document.querySelectorAll("#paces button")]);
        /** Whether the user moves the slider, and whether the network ran before. */
        this.isHeld = false;
        this.ran = false;
        byId("run").addEventListener("click", () => this.toggle());
        byId("to-end").addEventListener("click", () => this.jump(simulation.batch.end_ms));
        byId("fork").addEventListener("click", () => this.fork());
        for (const button of this.paces) button.addEventListener("click", () => simulation.pace(Number(button.value)));
        this.slider.addEventListener("input", () => this.drag());
        // There is no change if the slider comes back to its place.
        for (const end of ["change", "pointerup", "blur"]) this.slider.addEventListener(end, () => this.release());
        document.addEventListener("keydown", (event) => this.press(event));
        setInterval(() => this.tick(), 100);
    }

    toggle(paused = !this.simulation.batch.paused) {
        return this.simulation.ask({ pace: { paused } });
    }

    /** Travels to a moment. While the network is under way, only the last wish counts. */
    async jump(ms) {
        this.wish = ms;
        if (this.isUnderWay) return;
        this.isUnderWay = true;
        while (this.wish !== null) {
            const wish = this.wish;
            this.wish = null;
            await this.simulation.ask({ jump: wish });
        }
        this.isUnderWay = false;
    }

    drag() {
        if (!this.isHeld) {
            this.isHeld = true;
            this.ran = !this.simulation.batch.paused;
            if (this.ran) this.toggle(true);
        }
        this.jump(Math.min(Number(this.slider.value), this.simulation.batch.end_ms));
        this.tick();
    }

    release() {
        if (!this.isHeld) return;
        this.isHeld = false;
        if (this.ran) this.toggle(false);
        this.ran = false;
    }

    /**
     * Another ending of the same past: the miners draw their next blocks again, as after every change of their speed.
     */
    async fork() {
        await this.simulation.control("speed", { factor: this.model.speed });
        this.toggle(false);
    }

    press(event) {
        const { batch } = this.simulation;
        const isOther =
            event.defaultPrevented ||
            event.ctrlKey ||
            event.metaKey ||
            event.altKey ||
            !byId("question").hidden ||
            byId("stage").hidden;
        if (isOther || event.target.closest?.(USES_KEYS) || (event.key === " " && event.target.closest?.(USES_SPACE)))
            return;
        const step = event.shiftKey ? KEY_MS / 10 : KEY_MS;
        const acts = {
            " ": () => this.toggle(),
            ArrowLeft: () => this.jump(Math.max(0, (this.wish ?? batch.now_ms) - step)),
            ArrowRight: () => this.jump((this.wish ?? batch.now_ms) + step),
            Home: () => this.jump(0),
            End: () => this.jump(batch.end_ms),
        };
        if (!acts[event.key]) return;
        event.preventDefault();
        acts[event.key]();
    }

    /** Moves the clock and the slider. */
    tick() {
        const { batch, moment } = this.simulation;
        const end = Math.max(batch.end_ms, moment);
        const shown = this.isHeld ? Number(this.slider.value) : moment;
        setAttribute(this.slider, "max", Math.max(1000, Math.ceil(end / 1000) * 1000));
        if (!this.isHeld) this.slider.value = String(Math.round(moment / 1000) * 1000);
        setAttribute(this.slider, "aria-valuetext", duration(shown));
        setText(byId("moment-now"), duration(shown));
        setText(byId("moment-end"), duration(end));
    }

    /** Call this when the time, the speed or the story has changed. */
    draw() {
        const { batch, story } = this.simulation;
        const isPast = (batch.goal_ms ?? batch.now_ms) < batch.end_ms;
        setText(byId("run"), batch.paused ? say("time.run") : say("bar.pause"));
        setAttribute(byId("run"), "class", batch.paused ? "primary" : null);
        for (const button of this.paces)
            setAttribute(button, "aria-pressed", String(Number(button.value) === batch.factor));
        setAttribute(byId("time"), "data-travels", batch.goal_ms === null ? null : "");
        setAttribute(byId("time"), "data-speed", batch.speed.toFixed(1));
        for (const id of ["past-note", "fork", "to-end"]) byId(id).hidden = !isPast;
        setText(
            this.paces.at(-1),
            batch.factor === Infinity && batch.speed > 0 && !batch.paused
                ? `${Math.round(batch.speed)}×`
                : say("time.max"),
        );
        const end = Math.max(1000, batch.end_ms);
        const key = JSON.stringify([story, Math.round(end / 1000)]);
        if (key === this.key) return;
        this.key = key;
        this.drawMarks(story.actions, end);
        this.drawEndings(story.endings);
    }

    /** Marks the moments of all actions. */
    drawMarks(actions, end) {
        setAttribute(byId("marks"), "viewBox", `0 0 ${end} 10`);
        byId("marks").replaceChildren(
            ...actions.map(({ at_ms: x, text, text_said: said }) =>
                svg("line", { x1: x, x2: x, y1: 0, y2: 10 }, svg("title", {}, told(text, said))),
            ),
        );
    }

    drawEndings(endings) {
        const buttons = endings.map((end, number) => {
            const button = html(
                "button",
                { type: "button", class: "turn", title: say("time.another-ending") },
                say("time.ending", { time: duration(end) }),
            );
            button.addEventListener("click", () => this.simulation.ask({ ending: number }));
            return button;
        });
        byId("endings").replaceChildren(...buttons.slice(-ENDINGS));
    }
}
