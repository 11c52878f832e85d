// Answers the page's questions. Some are for the engine; the others are for the machine.

import { refuse } from "./machine.js";

const ANOTHER_WORLD = refuse("trouble.other-network");

/** Controls that change nothing in the network. */
const HARMLESS = new Set(["offer", "sign", "check", "reopen"]);

/**
 * Questions for the engine, in addition to those of machine.js:
 *
 * | question | answer |
 * |---|---|
 * | `pace`: `{ factor, paused }`, or one of the two | `{}` |
 * | `jump`: ms, also in the future | `{ now_ms }`, when the network has arrived |
 * | `ending`: the number of another ending | the same |
 *
 * While the network travels, all questions wait until it has arrived, except a new destination.
 */
export class Dispatcher {
    /** @param {import("./engine.js").Engine} engine */
    constructor(engine) {
        this.engine = engine;
        /** @type {{ id: number, question: any }[]} */
        this.waiting = [];
        engine.onArrival = () => this.serve();
        engine.onFailure = (error) => this.fail(error);
    }

    /** @param {{ id: number, question: any }} message */
    receive(message) {
        const { id, question } = message;
        const { engine } = this;
        try {
            if ("pace" in question) this.reply(id, this.setPace(question.pace));
            else if ("new" in question || "open" in question) this.reply(id, this.begin(question));
            else if ("jump" in question) this.travel(id, question.jump);
            else if (engine.goal !== null) this.waiting.push(message);
            else if ("ending" in question) this.turn(id, question.ending);
            else if ("control" in question) this.reply(id, this.act(question));
            else this.reply(id, this.ask(question));
        } catch (error) {
            this.fail(error);
            this.reply(id, refuse("trouble.crash"));
        }
    }

    reply(id, answer) {
        this.engine.post({ id, answer });
    }

    /** Answers those who waited for the arrival. */
    serve() {
        const { now } = this.engine;
        for (const message of this.waiting.splice(0)) {
            if ("jump" in message.question || "ending" in message.question) this.reply(message.id, { now_ms: now });
            else this.receive(message);
        }
    }

    ask(question) {
        this.engine.finishCopy();
        return this.engine.machine.ask(question);
    }

    setPace({ factor, paused }) {
        const { engine } = this;
        engine.pace.factor = factor ?? engine.pace.factor;
        engine.pace.isPaused = paused ?? engine.pace.isPaused;
        engine.pace.start(engine.clock(), engine.now);
        // A pause ends a journey into the future.
        if (paused && engine.goal > engine.past.end) engine.goal = engine.now;
        if (engine.isOpen) engine.report();
        engine.wake();
        return {};
    }

    /** Begins another world in a new memory. If that is not possible, the present one continues. */
    begin(question) {
        const { engine } = this;
        engine.finishCopy();
        const world = engine.machine.renew(question);
        if (world.error) return world;
        for (const { id } of this.waiting.splice(0)) this.reply(id, ANOTHER_WORLD);
        engine.past.clear(
            "open" in question ? { link: question.open, actions: world.actions } : engine.machine.ask({ link: {} }),
        );
        engine.enter(world.now_ms);
        engine.isOpen = true;
        engine.events = world.events;
        // The first snapshot is the beginning.
        engine.startCopy();
        engine.tell();
        engine.report();
        engine.past.end = Math.max(world.look_at_ms, ...world.actions.map((action) => action.at_ms));
        // The link shows a moment, so the network stops there.
        if (world.look_at_ms > engine.now) {
            engine.goal = world.look_at_ms;
            engine.pace.isPaused = true;
        }
        engine.wake();
        return { ...world, events: [] };
    }

    travel(id, ms) {
        const { engine } = this;
        if (!engine.isOpen) return this.reply(id, refuse("trouble.no-network"));
        this.waiting.push({ id, question: { jump: ms } });
        return engine.travel(Math.round(Math.max(0, ms)));
    }

    turn(id, number) {
        const { engine } = this;
        const ending = engine.past.others[number];
        if (!ending) return this.reply(id, refuse("trouble.forgotten"));
        engine.markEnd();
        engine.past.turnTo(ending);
        engine.tell();
        engine.restore(engine.past.before(ending.ms));
        this.waiting.push({ id, question: { ending: number } });
        return engine.travel(ending.ms);
    }

    /** Carries out a control. In the past, this begins another ending. */
    act(question) {
        const { engine } = this;
        const answer = this.ask(question);
        if (!answer.ok || HARMLESS.has(question.control.action)) return answer;
        engine.past.fork(engine.now, engine.machine.ask({ link: {} }));
        engine.tell();
        // The page should know the result before it gets the answer.
        engine.run(engine.now, false);
        engine.report();
        engine.wake();
        return answer;
    }

    /**
     * The machine failed. A world that is run again fails again, so it stops before that moment.
     * @param {any} error
     */
    fail(error) {
        const { engine } = this;
        const { now, past } = engine;
        for (const { id } of this.waiting.splice(0)) this.reply(id, refuse("trouble.crash"));
        const trouble = { text: String(error?.message ?? error), at_ms: now, is_over: true };
        engine.isOpen = false;
        try {
            if (past.story) {
                engine.restore(past.before(now), true);
                engine.pace.isPaused = true;
                engine.isOpen = true;
                past.end = engine.now;
                engine.refresh();
                trouble.is_over = false;
            }
        } catch (again) {
            trouble.text = String(again?.message ?? again);
        }
        engine.post({ trouble });
    }
}
