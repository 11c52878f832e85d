// The lecturer's window: notes, what comes next, a clock, the votes so far, and the buttons for the class. It is the
// same page with the address #notes, and asks the page that has opened it (desk.js). A page from disk has no other way
// to talk with another one.

import { listen } from "./clicker.js";
import { byId, duration, html, setAttribute, setText } from "../../common/dom.js";
import { onPress } from "../../common/press.js";
import { readNotes } from "./plan.js";
import { letterOf } from "../class/votes.js";
import { say, translate } from "../../common/words.js";

const ASK_MS = 1000;
/** Without an answer for this long, the lecture is closed. */
const SILENCE_MS = 5000;
const MINUTE_MS = 60_000;
/** A lecture that is this late needs a shorter step. */
const LATE_MS = 2 * MINUTE_MS;

/** The value that each element was last filled from, by its id. */
const built = new Map();

/** Fills an element again only if its value has changed. Returns whether it did. */
function fill(id, value, make) {
    const key = JSON.stringify(value);
    if (built.get(id) === key) return false;
    built.set(id, key);
    byId(id).replaceChildren(...make());
    return true;
}

class Notes {
    constructor() {
        this.view = byId("view-notes");
        translate(this.view);
        document.title = say("lecture.notes");
        document.body.dataset.view = "notes";
        for (const one of this.view.parentElement.children) /** @type {HTMLElement} */ (one).hidden = one !== this.view;
        this.heard = 0;
        this.told = null;
        for (const button of /** @type {NodeListOf<HTMLButtonElement>} */ (
            this.view.querySelectorAll("button[value]")
        )) {
            if (button.closest("aside")) onPress(button, () => this.send("class", { button: button.value }));
            else button.addEventListener("click", () => this.send(button.value));
        }
        listen((wish) => this.send(wish));
        window.addEventListener("message", ({ source, data }) => {
            if (source === window.opener && data && "notes" in data) this.take(data.notes);
        });
        setInterval(() => this.tick(), ASK_MS);
        this.tick();
    }

    send(wish, more = {}) {
        window.opener?.postMessage({ lecture: wish, ...more }, "*");
    }

    take(told) {
        this.told = told;
        this.heard = performance.now();
        this.draw();
    }

    tick() {
        this.send("hello");
        if (performance.now() - this.heard > SILENCE_MS) this.told = null;
        this.draw();
    }

    draw() {
        const { told } = this;
        setAttribute(this.view, "class", !told ? "alone" : told.plan ? null : "unplanned");
        if (!told) {
            setText(byId("notes-title"), this.heard ? say("lecture.over") : say("lecture.alone"));
            return;
        }
        const { plan } = told;
        const next = plan?.next
            ? say("lecture.next", { title: plan.next.title, n: plan.next.minutes })
            : say("lecture.last");
        setText(byId("notes-title"), plan?.title ?? told.scene ?? say("class.title"));
        setText(byId("notes-problem"), told.isBlank ? say("lecture.is_blank") : (plan?.problem ?? ""));
        setText(byId("notes-press"), told.press ?? say("lecture.forward"));
        setText(byId("notes-next"), plan ? next : "");
        this.drawNotes(plan?.notes ?? say("lecture.unplanned"));
        this.drawVotes(told.question);
        drawButtons(told.class, (name) => this.send("class", { button: "mute", name }));
        if (plan) this.drawClock(plan);
    }

    drawNotes(notes) {
        const write = (element, parts) =>
            html(element, {}, ...parts.map(({ text, tag }) => (tag ? html(tag, {}, text) : text)));
        const block = ({ isList, lines }) =>
            isList ? html("ul", {}, ...lines.map((line) => write("li", line))) : write("p", lines[0]);
        if (fill("notes-text", notes, () => readNotes(notes).map(block))) byId("notes-text").scrollTop = 0;
    }

    drawVotes(question) {
        setText(byId("notes-voted"), question ? say("lecture.votes", question.turnout) : "");
        const row = (text, index) => {
            const value = question.counts[index] ?? 0;
            return html(
                "li",
                {},
                html("b", { class: "letter" }, letterOf(index)),
                html("span", {}, text),
                html("meter", { value, max: Math.max(1, ...question.counts) }),
                html("b", {}, String(value)),
            );
        };
        fill("notes-votes", question, () => question?.answers.map(row) ?? []);
    }

    drawClock({ started, starts, minutes, total, steps, number }) {
        const passed = started ? Date.now() - started : 0;
        const late = passed - (starts + minutes) * MINUTE_MS;
        setText(byId("notes-clock"), duration(passed));
        setAttribute(byId("notes-clock"), "class", late > LATE_MS ? "late" : null);
        setText(
            byId("notes-plan"),
            minutes
                ? say("lecture.planned", { from: starts, to: starts + minutes, total })
                : say("lecture.minutes", { n: total }),
        );
        setAttribute(byId("notes-steps"), "aria-label", say("lecture.place", { number, all: steps.length }));
        // One piece for each step, as wide as its minutes.
        fill("notes-steps", [steps, number], () =>
            steps.map((length, index) => {
                const piece = html("i", { class: index + 1 < number ? "over" : index + 1 === number ? "now" : null });
                piece.style.flexGrow = String(length);
                return piece;
            }),
        );
    }
}

/** The buttons for the class. `mute` gets the name that was clicked. */
export function drawButtons(own, mute) {
    const aside = byId("notes-class");
    aside.hidden = !own;
    if (!own) return;
    setText(byId("notes-class-name"), own.name);
    setText(byId("notes-count"), own.count);
    setText(byId("notes-said"), own.said);
    setAttribute(byId("notes-said"), "class", own.isBad ? "bad" : null);
    setText(byId("notes-trouble"), own.trouble);
    for (const [name, isOn] of Object.entries(own.pressed))
        setAttribute(aside.querySelector(`[value=${name}]`), "aria-pressed", String(isOn));
    fill("notes-names", own.people, () =>
        own.people.map((name) => {
            const button = html("button", { type: "button" }, name);
            onPress(button, () => mute(name));
            return html("li", {}, button);
        }),
    );
}

/** Shows the notes if this window is for them. Then it needs no network. */
export function isForNotes() {
    if (location.hash !== "#notes") return false;
    new Notes();
    return true;
}
