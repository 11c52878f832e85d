// A question owns the screen: first its answers, then the votes, and at last the right answer beside its reason. Scenes
// and the first steps ask with it. The phones of a class get the same question. Without them, a click on an answer
// marks what the hall guesses.

import { byId, html, setAttribute, setText, shrink } from "../../common/dom.js";
import { keep, kept } from "../../common/memory.js";
import { Votes, letterOf } from "./votes.js";
import { say } from "../../common/words.js";

/** A press that comes this soon was meant for the picture before. */
const LOOK_MS = 700;
/** The name under which the tab remembers its open question. */
const OPEN = "question";
/** Longer texts are written smaller. */
const MOST_LARGE = { headline: 32, reason: 90 };

/**
 * @typedef {object} Asked
 * @property {string} story What one must know first.
 * @property {string} question
 * @property {string[]} answers
 * @property {string} go The text of the button that leads back from the question.
 * @property {Element | null} [figure]
 * @property {string} [scene] The scene that asks.
 */

/**
 * @typedef {object} Outcome
 * @property {number} right
 * @property {string} reason
 * @property {Element | null} [figure]
 * @property {string | null} [go] The text of the button that leads back. Without it, the answer is the end.
 */

export class Question {
    /**
     * @param {import("../../state/state.js").ViewModel} model
     * @param {import("../../page.js").Source} source
     */
    constructor(model, source) {
        this.root = byId("question");
        this.votes = new Votes(model, source);
        /**
         * "away": it is open, and the hall watches what happens. @type {"closed" | "asked" | "counted" | "away" |
         * "told"}
         */
        this.phase = "closed";
        /** @type {Asked | null} */
        this.asked = null;
        /** @type {Outcome | null} */
        this.outcome = null;
        /** The view that has asked. */
        this.view = "stage";
        /** The answer that was clicked here. @type {number | null} */
        this.guess = null;
        /** The time in which no press counts. @type {Promise<unknown> | null} */
        this.looking = null;
        this.onward = () => {};
        /** Called when the button that goes on may have another text. */
        this.onChange = () => {};
        new ResizeObserver(() => this.fit()).observe(this.root);
    }

    /** The question that was open when the page was loaded again. The phones still have it. @returns {Asked | null} */
    static get left() {
        return JSON.parse(kept(OPEN) || "null");
    }

    get isShown() {
        return this.phase !== "closed" && this.phase !== "away" && document.body.dataset.view === this.view;
    }

    /** The text of the button that goes on; null while a press would do nothing. */
    get label() {
        if (this.looking) return null;
        if (this.phase === "told") return this.outcome.go ?? say("scene.next");
        return this.phase === "asked" && this.votes.hasVoters ? say("question.count") : this.asked.go;
    }

    /**
     * Shows a question, in place of the last one.
     * @param {Asked} asked
     * @param {string} view The view that it covers.
     * @param {() => void} [onward] Called when the hall looks at that view again.
     */
    ask(asked, view, onward = () => {}) {
        this.adopt(asked, view);
        this.onward = onward;
        this.show("asked", this.votes.ask(asked));
    }

    /** Makes a question the open one, without asking it. @param {Asked} asked */
    adopt(asked, view = "stage") {
        Object.assign(this, { asked, view, phase: "away", guess: null, outcome: null });
        keep(OPEN, JSON.stringify({ ...asked, figure: null }));
        byId("question-answers").replaceChildren(...asked.answers.map((text, index) => this.row(text, index)));
    }

    row(text, index) {
        const parts = [
            html("b", { class: "letter" }, letterOf(index)),
            html("span", { class: "text" }, text),
            html("span", { class: "tally" }, html("i"), html("b")),
        ];
        const button = html("button", { type: "button", "aria-pressed": "false" }, ...parts);
        button.addEventListener("click", () => {
            this.guess = this.guess === index ? null : index;
            this.draw();
        });
        return html("li", {}, button);
    }

    /**
     * Shows the answer to the open question.
     * @param {Outcome} outcome
     * @param {() => void} [onward]
     */
    tell(outcome, onward = () => {}) {
        this.outcome = outcome;
        this.onward = onward;
        this.show("told", this.votes.answer(outcome));
    }

    /** Takes the question from the screen and from the phones. */
    close() {
        if (this.phase === "closed") return;
        Object.assign(this, { phase: "closed", asked: null, looking: null });
        keep(OPEN, "");
        this.votes.close();
        this.draw();
    }

    /** Does what its button says. Returns false if that is up to somebody else. */
    forward() {
        if (!this.isShown) return false;
        if (this.looking) return true;
        if (this.phase === "asked" && this.votes.hasVoters) {
            this.show("counted");
            return true;
        }
        if (this.phase === "told" && !this.outcome.go) return false;
        // Nobody changes a vote while the outcome can be seen.
        if (this.phase === "counted") this.votes.send("answer", {});
        if (this.phase === "told") this.close();
        else this.phase = "away";
        this.onward();
        this.draw();
        return true;
    }

    /**
     * @param {"asked" | "counted" | "told"} phase
     * @param {Promise<unknown>} [sent] Resolves when the phones know of it.
     */
    show(phase, sent) {
        const { asked, outcome } = this;
        const isTold = phase === "told";
        const headline = isTold ? `✓ ${asked.answers[outcome.right]}` : asked.question;
        const [figure, reason] = isTold ? [outcome.figure, outcome.reason] : [phase === "asked" && asked.figure, ""];
        setText(byId("question-story"), isTold ? asked.question : asked.story);
        setText(byId("question-asked"), headline);
        setText(byId("question-reason"), reason);
        byId("question-asked").classList.toggle("long", headline.length > MOST_LARGE.headline);
        byId("question-reason").classList.toggle("long", reason.length > MOST_LARGE.reason);
        byId("question-figure").replaceChildren(...(figure ? [figure] : []));
        byId("question-aside").hidden = !figure && !reason;
        this.phase = phase;
        this.look(sent);
        this.draw();
        this.fit();
        byId("question-asked").focus({ preventScroll: true });
    }

    /** Ignores presses until the hall and the phones have seen what is new. */
    async look(sent) {
        const looking = Promise.all([
            sent,
            new Promise((resolve) => {
                setTimeout(resolve, LOOK_MS);
            }),
        ]);
        this.looking = looking;
        await looking;
        if (this.looking !== looking) return;
        this.looking = null;
        this.draw();
    }

    fit() {
        if (this.isShown) shrink(this.root, [byId("question-answers"), byId("question-aside")]);
    }

    /** Call this when the class or the view has changed. */
    draw() {
        const { isShown, phase, guess } = this;
        this.root.hidden = !isShown;
        setAttribute(document.body, "data-question", isShown ? phase : null);
        if (isShown) {
            const right = phase === "told" ? this.outcome.right : null;
            const rows = [...byId("question-answers").querySelectorAll("button")];
            for (const [index, row] of rows.entries()) {
                setAttribute(row, "aria-pressed", String(index === guess));
                setAttribute(row, "class", index === right ? "right" : null);
                row.disabled = phase === "told";
            }
            this.votes.draw(rows, { isSecret: phase === "asked", right, guess });
        }
        this.onChange();
    }
}
