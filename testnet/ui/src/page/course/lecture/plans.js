// The choice of a plan for a lecture. The plans that come with the page can be edited here, and saved as files.

import { byId, html, setText } from "../../common/dom.js";
import { keep, kept } from "../../common/memory.js";
import { decodePlan, readPlan } from "./plan.js";
import { language, say } from "../../common/words.js";

/** The name of the plan that the lecturer has written or changed. */
const OWN = "own";

export class Plans {
    /** @param {(step: import("./plan.js").Step) => string | null} missing Why the page cannot show a step. */
    constructor(missing) {
        this.missing = missing;
        /** The texts that come with the page, by their names. @type {Map<string, string>} */
        this.texts = new Map();
        // English first: it helps out where a plan is missing.
        for (const code of ["en", language]) {
            for (const one of document.querySelectorAll(`[data-plan][lang="${code}"]`))
                this.texts.set(one.getAttribute("data-plan"), one.textContent);
        }
        /** @type {Map<string, import("./plan.js").Plan>} */
        this.read = new Map();
        this.name = kept(OWN) ? OWN : (this.texts.keys().next().value ?? "");
        this.editor = /** @type {HTMLTextAreaElement} */ (byId("plan-text"));
        this.editor.addEventListener("input", () => this.change(this.editor.value));
        byId("plan-start").addEventListener("click", () => {
            location.hash = `lecture=${this.name}`;
        });
        byId("plan-save").addEventListener("click", () => this.save());
        const file = /** @type {HTMLInputElement} */ (byId("plan-file"));
        byId("plan-open").addEventListener("click", () => file.click());
        file.addEventListener("change", async () => {
            if (file.files.length > 0)
                this.change(decodePlan(new Uint8Array(await file.files[0].arrayBuffer()), navigator.language));
            // The same file can be opened again after a change.
            file.value = "";
        });
    }

    text(name) {
        return name === OWN ? kept(OWN) : (this.texts.get(name) ?? null);
    }

    /** @returns {import("./plan.js").Plan | null} */
    find(name) {
        const text = this.text(name);
        if (text === null) return null;
        const plan = this.read.get(text) ?? readPlan(text);
        this.read = new Map([[text, plan]]);
        return plan;
    }

    /** The lecturer has another text. */
    change(text) {
        keep(OWN, text);
        this.name = OWN;
        this.draw();
    }

    choose(name) {
        this.name = name;
        this.draw();
    }

    draw() {
        const names = [...this.texts.keys(), ...(kept(OWN) === null ? [] : [OWN])];
        byId("plan-names").replaceChildren(...names.map((name) => this.button(name)));
        const plan = this.find(this.name);
        const text = this.text(this.name) ?? "";
        if (this.editor.value !== text) this.editor.value = text;
        if (!plan) return;
        setText(byId("plan-title"), plan.title);
        byId("plan-steps").replaceChildren(...plan.steps.map((step) => this.row(step)));
        byId("plan-mistakes").replaceChildren(...plan.mistakes.map((mistake) => this.mistake(mistake)));
        const start = /** @type {HTMLButtonElement} */ (byId("plan-start"));
        start.disabled = plan.mistakes.length > 0;
        // With a keyboard alone, the next key starts the lecture.
        if (!byId("lecture-plans").contains(document.activeElement)) start.focus();
    }

    button(name) {
        const text =
            { [OWN]: say("lecture.own"), course: say("lecture.course") }[name] ??
            say("lecture.minutes", { n: Number(name) });
        const button = html(
            "button",
            { type: "button", "data-name": name, "aria-pressed": String(name === this.name) },
            text,
        );
        button.addEventListener("click", () => {
            this.choose(name);
            /** @type {HTMLElement} */ (byId("plan-names").querySelector(`[data-name="${name}"]`)).focus();
        });
        return button;
    }

    row(step) {
        const problem = this.missing(step);
        const title = html("span", {}, step.title);
        if (problem) title.append(html("small", { class: "faint" }, problem));
        return html("li", {}, html("span", { class: "when" }, say("lecture.from", { minute: step.starts })), title);
    }

    /** A click on a mistake goes to its line. */
    mistake({ line, text }) {
        const button = html("button", { type: "button" }, say("lecture.line", { line, text }));
        button.addEventListener("click", () => {
            const lines = this.editor.value.split("\n");
            const start = lines.slice(0, line - 1).join("\n").length + (line > 1 ? 1 : 0);
            /** @type {HTMLDetailsElement} */ (this.editor.closest("details")).open = true;
            this.editor.focus();
            this.editor.setSelectionRange(start, start + lines[line - 1].length);
        });
        return html("li", {}, button);
    }

    save() {
        const address = URL.createObjectURL(new Blob([this.editor.value], { type: "text/markdown" }));
        html("a", { href: address, download: `${say("lecture.file")}-${this.name}.md` }).click();
        URL.revokeObjectURL(address);
    }
}
