// The phones' part of a question. They get it and its answer. The hall first sees who has answered but never what, and
// then one dot for each vote.

import { byId, html, setAttribute, setText } from "../../common/dom.js";
import { faceColour, initial } from "../../common/face.js";
import { say } from "../../common/words.js";

/** More votes for one answer are a solid bar. */
const MOST_DOTS = 40;
/** More people have no room for letters. */
const MOST_LETTERS = 60;
/** The people stand in rows that are this many times as wide as all are high. */
const WIDE = 5.5;

/** Colours are for histories, so answers have letters. */
export const letterOf = (index) => "ABCDEFGH"[index];

export class Votes {
    /**
     * @param {import("../../state/state.js").ViewModel} model
     * @param {import("../../page.js").Source} source
     */
    constructor(model, source) {
        this.model = model;
        this.source = source;
        /**
         * The last control. The next one waits for it, or a question could overtake the end of the one before. @type
         * {Promise<unknown>}
         */
        this.sent = Promise.resolve();
        this.drawn = "";
    }

    get canAsk() {
        return Boolean(this.model.class) && this.source.allowed;
    }

    /** The votes for each answer. */
    get counts() {
        return this.canAsk ? this.model.class.votes : [];
    }

    /** How many have answered, and how many could. */
    get turnout() {
        const n = this.counts.reduce((sum, one) => sum + one, 0);
        return { n, of: this.canAsk ? Math.max(n, this.model.class.awake) : 0 };
    }

    get hasVoters() {
        return this.turnout.of > 0;
    }

    send(action, body) {
        if (this.canAsk) this.sent = this.sent.then(() => this.source.control(action, body));
        return this.sent;
    }

    /** @param {import("./question.js").Asked} asked */
    ask({ story, question, answers }) {
        return this.send("ask", { story, question, answers });
    }

    /** @param {import("./question.js").Outcome} outcome */
    answer({ right, reason }) {
        return this.send("answer", { right, reason });
    }

    close() {
        this.send("ask", { answers: [] });
    }

    /**
     * @param {HTMLElement[]} rows One for each answer.
     * @param {{ isSecret: boolean, right: number | null, guess: number | null }} how
     */
    draw(rows, { isSecret, right, guess }) {
        const { counts, turnout } = this;
        const isCounted = !isSecret && counts.length === rows.length && (right === null || turnout.n > 0);
        const list = byId("question-answers");
        const most = Math.max(1, ...counts);
        list.classList.toggle("counted", isCounted);
        list.classList.toggle("solid", most > MOST_DOTS);
        list.style.setProperty("--most", isCounted ? String(most) : "1");
        for (const [index, row] of rows.entries()) {
            row.style.setProperty("--n", isCounted ? String(counts[index]) : "0");
            setText(row.querySelector(".tally b"), isCounted ? String(counts[index]) : "");
        }
        setText(byId("voted"), this.inWords(isCounted, right, guess));
        this.drawPeople(isSecret ? turnout.of : 0);
    }

    inWords(isCounted, right, guess) {
        const { counts, turnout } = this;
        if (right === null) return this.hasVoters ? say("question.answered", turnout) : "";
        if (isCounted) return say("question.right", { n: counts[right], of: turnout.n });
        if (guess === null) return "";
        return guess === right ? say("question.hit") : say("question.missed", { letter: letterOf(guess) });
    }

    /** A filled circle for each who has answered, and a dashed one for each of the others. */
    drawPeople(count) {
        const names = count > 0 ? this.model.class.answered : [];
        const key = JSON.stringify([count, names]);
        if (key === this.drawn) return;
        this.drawn = key;
        const circles = Array.from({ length: count }, (_, index) => {
            const name = names[index];
            const circle = html("i", {}, name && count <= MOST_LETTERS ? initial(name) : "");
            setAttribute(circle, "class", name ? "voted" : null);
            if (name) circle.style.background = faceColour(name);
            return circle;
        });
        byId("voters").style.setProperty(
            "--rows",
            String(Math.max(count > 2 * WIDE ? 3 : 1, Math.ceil(Math.sqrt(count / WIDE)))),
        );
        byId("voters").replaceChildren(...circles);
    }
}
