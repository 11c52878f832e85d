// A question in one of the first steps. It is a line with a button, which lets it own the screen. Who does not press
// that reads the answer in the line.

import { html, setText } from "../../common/dom.js";
import { say } from "../../common/words.js";

export class Guess {
    /**
     * @param {HTMLElement} root An empty element.
     * @param {import("../class/question.js").Question} question
     * @param {string} view
     */
    constructor(root, question, view) {
        this.question = question;
        this.view = view;
        /** @type {import("../class/question.js").Asked | null} */
        this.asked = null;
        /** @type {{ right: number, reason: string } | null} */
        this.outcome = null;
        this.wasAsked = false;
        this.text = html("b");
        this.button = html("button", { type: "button" });
        this.said = html("p", { class: "say", role: "status" });
        this.button.addEventListener("click", () => (this.isOpen && this.outcome ? this.reveal() : this.ask()));
        root.append(html("p", {}, this.text, " ", this.button), this.said);
    }

    /** Whether the hall waits for the answer. */
    get isOpen() {
        return this.asked !== null && this.question.asked === this.asked;
    }

    /**
     * Sets the question. Another story makes it another one.
     * @param {Omit<import("../class/question.js").Asked, "go">} asked
     */
    pose(asked, line = asked.question) {
        if (asked.story === this.asked?.story) return;
        if (this.isOpen) this.question.close();
        this.asked = { ...asked, go: say("question.try") };
        this.wasAsked = false;
        setText(this.text, line);
        this.draw();
    }

    /** Sets the answer, or takes it away. */
    answer(outcome) {
        this.outcome = outcome;
        this.draw();
    }

    /** Asks, unless that is needless. Returns whether it did. */
    askOnce() {
        const isDue = this.asked !== null && !this.wasAsked && !this.outcome;
        if (isDue) this.ask();
        return isDue;
    }

    ask() {
        this.wasAsked = true;
        this.question.ask(this.asked, this.view, () => this.draw());
    }

    /** Shows the answer if the hall waits for it. Returns whether it did. */
    reveal() {
        const isDue = this.isOpen && this.outcome !== null;
        if (isDue)
            this.question.tell({ ...this.outcome, figure: this.asked.figure, go: say("scene.next") }, () =>
                this.draw(),
            );
        return isDue;
    }

    draw() {
        const { isOpen, outcome } = this;
        setText(this.button, isOpen && outcome ? say("question.reveal") : say("question.guess"));
        // It keeps its place, so that nothing moves.
        this.button.style.visibility = isOpen === Boolean(outcome) ? "" : "hidden";
        setText(this.said, outcome && !isOpen ? outcome.reason : "");
    }
}
