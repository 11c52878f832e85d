// A hash alone: a text, its SHA-256, and the search for zeros. It needs no network.

import { byId, html, setAttribute, setText } from "../../common/dom.js";
import { Guess } from "./guess.js";
import { sha256, toHex } from "../../common/sha256.js";
import { figure, say } from "../../common/words.js";

const DIGITS = 64;
/** More zeros would take minutes. */
const MOST_ZEROS = 5;
/** What a clicker shows. It never has to wait long. */
const CLICKED = { tries: 3, zeros: 3 };
/** The search pauses after this time, so that the page can draw. */
const SLICE_MS = 25;

const encoder = new TextEncoder();

/** The zeros at the start of a hash, as hexadecimal digits. */
function zerosOf(hash) {
    const full = hash.findIndex((byte) => byte !== 0);
    if (full < 0) return DIGITS;
    return 2 * full + (hash[full] < 16 ? 1 : 0);
}

/** The number of bits in which two hashes differ. */
function distance(a, b) {
    let count = 0;
    a.forEach((byte, index) => {
        for (let rest = byte ^ b[index]; rest > 0; rest &= rest - 1) count += 1;
    });
    return count;
}

export class Hashing {
    /** @param {import("../class/question.js").Question} question */
    constructor(question) {
        this.text = /** @type {HTMLInputElement} */ (byId("hash-text"));
        this.number = /** @type {HTMLInputElement} */ (byId("hash-number"));
        this.button = /** @type {HTMLButtonElement} */ (byId("find-zeros"));
        this.digits = Array.from({ length: DIGITS }, () =>
            html("span", {}, html("b"), ...Array.from({ length: 4 }, () => html("i"))),
        );
        byId("hash-digits").append(...this.digits);
        this.guess = new Guess(byId("hash-guess"), question, "hash");
        this.guess.pose({
            story: say("hash.story"),
            question: say("hash.question"),
            answers: [2, 16, 100].map((times) => say("hash.times", { times })),
        });
        this.text.value = say("hash.example");
        this.hash = null;
        this.searching = null;
        this.isChanged = false;
        this.begin();
        this.text.addEventListener("input", () => {
            this.isChanged = true;
            this.begin();
        });
        this.number.addEventListener("input", () => this.tryNumber());
        byId("hashed").addEventListener("submit", (event) => {
            event.preventDefault();
            this.next();
        });
        this.button.addEventListener("click", () => this.search());
    }

    /** The hall may have left the question in the meantime. */
    open() {
        this.guess.draw();
    }

    /** The text that is hashed with a number at its end. */
    message(number) {
        return number === "" ? this.text.value : `${this.text.value} ${number}`;
    }

    /** For another text, the search starts again. */
    begin() {
        this.stop();
        this.tries = 0;
        this.best = null;
        this.goal = 1;
        byId("searches").replaceChildren();
        this.guess.answer(null);
        this.show();
        this.tell();
    }

    /** Shows the hash of the present text, and marks the bits that changed. */
    show() {
        const before = this.hash;
        this.hash = sha256(encoder.encode(this.message(this.number.value)));
        const hex = toHex(this.hash);
        const zeros = zerosOf(this.hash);
        this.digits.forEach((digit, index) => {
            const value = Number.parseInt(hex[index], 16);
            const old = before ? (before[index >> 1] >> (index % 2 ? 0 : 4)) & 15 : value;
            const [letter, ...bits] = digit.children;
            setText(letter, hex[index]);
            setAttribute(digit, "class", index < zeros ? "zero" : null);
            bits.forEach((bit, place) => {
                const mask = 8 >> place;
                setAttribute(
                    bit,
                    "class",
                    `${value & mask ? "one" : ""}${(value ^ old) & mask ? " changed" : ""}`.trim() || null,
                );
            });
        });
        setText(byId("hash-value"), hex);
        // A screen reader would read every try.
        if (this.searching) return;
        const bits = before ? distance(before, this.hash) : 0;
        setText(byId("hash-changes"), bits > 0 ? say("hash.changed", { bits }) : say("hash.start"));
    }

    /** Says how far the search is. */
    tell() {
        const { tries, best, goal } = this;
        setText(
            byId("best-hash"),
            best ? say("hash.best", { tries, zeros: best.zeros, number: best.number }) : say("hash.hand"),
        );
        setText(this.button, say("hash.find", { zeros: Math.min(goal, MOST_ZEROS) }));
        this.button.disabled = this.searching !== null || goal > MOST_ZEROS;
    }

    /** Counts a number that somebody has tried. */
    tryNumber() {
        this.stop();
        this.count(1);
    }

    /** Adds tries, the last of which is the present number. */
    count(tries) {
        this.show();
        const zeros = zerosOf(this.hash);
        this.tries += tries;
        if (!this.best || zeros > this.best.zeros) this.best = { zeros, number: this.number.value };
        this.tell();
    }

    next() {
        this.number.value = String((Number.parseInt(this.number.value, 10) || 0) + 1);
        this.tryNumber();
    }

    /** Ends a search that has found nothing yet. */
    stop() {
        if (this.searching) byId("searches").lastElementChild?.remove();
        this.searching = null;
    }

    /** Lets the computer try numbers until a hash has one zero more than last time. */
    search() {
        const { goal } = this;
        const job = {};
        this.searching = job;
        const start = (Number.parseInt(this.number.value, 10) || 0) + 1;
        const tries = html("td");
        byId("searches").append(
            html("tr", {}, html("th", { scope: "row" }, "0".repeat(goal)), tries, html("td", {}, figure(16 ** goal))),
        );
        this.tell();
        let number = start;
        const some = () => {
            if (this.searching !== job) return null;
            const end = performance.now() + SLICE_MS;
            let isFound = false;
            while (!isFound && performance.now() < end) {
                isFound = zerosOf(sha256(encoder.encode(this.message(String(number))))) >= goal;
                number += 1;
            }
            setText(tries, figure(number - start));
            this.number.value = String(number - 1);
            if (isFound) return this.found(number - start);
            this.show();
            return setTimeout(some);
        };
        some();
    }

    found(tries) {
        this.searching = null;
        this.goal += 1;
        // One search alone has nothing to compare with.
        if (this.goal > 2) this.guess.answer({ right: 1, reason: say("hash.answer") });
        this.count(tries);
    }

    /**
     * The next step for a clicker: change a letter, try some numbers, ask, search for more and more zeros, answer.
     * Returns false after the last one.
     */
    forward() {
        if (this.searching) return true;
        if (!this.isChanged) {
            const { value } = this.text;
            this.text.value = value.includes("Bob") ? value.replace("Bob", "Rob") : `${value}!`;
            this.text.dispatchEvent(new Event("input"));
        } else if (this.tries < CLICKED.tries) this.next();
        else if (this.goal === 2 && this.guess.askOnce()) return true;
        else if (this.goal <= CLICKED.zeros) this.search();
        else return this.guess.reveal();
        return true;
    }
}
