// The network of the playground, as a source for the stage. It runs in a worker; here is what the page knows about it.

import { Thread } from "./thread.js";

/** Between two messages, the page's clock goes on by itself for at most this time. */
const AHEAD_MS = 300;

/** @typedef {import("../../../../ui/src/page/page.js").Source} Source */

/** @implements {Source} */
export class Simulation {
    /** @param {{ code: string, module: string }} parts */
    constructor(parts) {
        this.parts = parts;
        this.allowed = true;
        this.isSimulated = true;
        /** The date at which the network's time begins. */
        this.start_ms = 0;
        /** @type {import("./engine.js").Batch} */
        this.batch = { events: [], now_ms: 0, end_ms: 0, speed: 0, factor: 1, paused: true, goal_ms: null };
        /** @type {import("./engine.js").Told} */
        this.story = { link: "", actions: [], endings: [] };
        /** @type {import("./machine.js").Settings} */
        this.settings = {};
        /** The moment that the opened link shows. */
        this.look_at_ms = 0;
        this.received = 0;
        /** Whether the present network is only for a scene, or for a step of a lecture. */
        this.isGuest = false;
        /** Called with the events of the network. @type {(events: { type: string }[]) => void} */
        this.onEvents = () => {};
        /** Called when the time, the speed or the story has changed. */
        this.onChange = () => {};
        /** @type {(trouble: { text: string, at_ms?: number, is_over: boolean }) => void} */
        this.onTrouble = () => {};
        /** Called when a link shows another network than its author saw. */
        this.onOther = () => {};
        /** Called when the user chooses a node on the stage. @type {(node: string | null) => void} */
        this.onNode = () => {};
        this.launch();
    }

    /** Starts a worker, in the place of one that has ended. */
    launch() {
        this.thread = new Thread(this.parts, (message) => this.hear(message));
    }

    hear({ batch, story, trouble }) {
        if (story) this.story = story;
        if (batch) this.take(batch);
        if (trouble) this.onTrouble(trouble);
        else this.onChange();
    }

    take(batch) {
        this.batch = batch;
        this.received = performance.now();
        const state = batch.events.findLast(({ type }) => type === "state");
        if (state) this.start_ms = state.time_ms - batch.now_ms;
        if (batch.events.length > 0) this.onEvents(batch.events);
    }

    /** Milliseconds since the network's beginning. */
    get moment() {
        const { now_ms: now, paused, goal_ms: goal, factor, speed } = this.batch;
        if (paused || goal !== null) return now;
        // The network may be slower than wanted. Its speed is known after a second.
        const pace = speed > 0 ? Math.min(factor, speed) : Math.min(factor, 1);
        return now + Math.min(AHEAD_MS, performance.now() - this.received) * pace;
    }

    now() {
        return this.start_ms + this.moment;
    }

    async keep() {
        const { link } = await this.ask({ link: {} });
        if (link) history.replaceState(null, "", `#${link}`);
    }

    inside(node) {
        this.onNode(node);
    }

    ask(question) {
        return this.thread.ask(question);
    }

    async control(action, body = {}) {
        const answer = await this.ask({ control: { action, ...body } });
        return { ...answer, ok: answer.error === undefined };
    }

    async block(hash) {
        const answer = await this.ask({ block: hash });
        return answer.error ? null : answer;
    }

    pace(times) {
        return this.ask({ pace: times === 0 ? { paused: true } : { factor: times, paused: false } });
    }

    /** Lets a paused network run. Returns false if it runs already. */
    forward() {
        const { paused } = this.batch;
        if (paused) this.ask({ pace: { paused: false } });
        return paused;
    }

    /**
     * Starts another network. What the settings leave out stays as it is.
     * @param {import("./machine.js").Settings} settings
     */
    async world(settings) {
        /** @type {import("./machine.js").Settings} */
        const { shares = [], ...others } = { ...this.settings, ...settings };
        // A list of hash rates is for one number of nodes.
        const fits = shares.length === others.nodes || "shares" in settings;
        const answer = await this.begin({ new: { ...others, shares: fits ? shares : [] } });
        this.isGuest = answer.ok;
        return answer;
    }

    paysByChance() {
        return this.settings.payments_a_minute > 0;
    }

    /** @param {string} link The text of a link, without the # */
    async open(link) {
        const answer = await this.begin({ open: link });
        // This is answered when the network has arrived at the moment of the link.
        if (answer.ok) this.ask({ hash: {} }).then((moment) => moment.is_other && this.onOther());
        return answer;
    }

    async begin(question) {
        const answer = await this.ask(question);
        if (!answer.error) {
            this.settings = answer.settings;
            this.look_at_ms = answer.look_at_ms;
            this.isGuest = false;
        }
        return { ...answer, ok: !answer.error };
    }
}
