// The links in the details: which nodes to separate from the others, and a button for each link.

import { byId, html, keepRows, mark, setAttribute, setText } from "../common/dom.js";
import { linkKey } from "../state/state.js";
import { onPress } from "../common/press.js";
import { say } from "../common/words.js";

/** Nobody looks for something in a longer list. */
export const LIST = 50;
const RANGE = /^\s*(\d+)(?:\s*[–-]\s*(\d+))?\s*$/;
/** @type {Record<string, import("../common/words.js").Key>} */
const STATES = { up: "links.up", cut: "links.is-cut", down: "links.down" };

/**
 * What the button makes each message take, in seconds: long enough to watch, and shorter than the time between blocks.
 */
const DELAY = 2;

export class Links {
    /**
     * @param {import("../state/state.js").ViewModel} model
     * @param {import("./controls.js").Controls} controls
     */
    constructor(model, controls) {
        this.model = model;
        this.controls = controls;
        this.rows = new Map();
    }

    /** Makes the choice of nodes and the list of links. */
    build() {
        const names = [...this.model.nodes.values()].map((node) => node.name);
        const box = (name) => html("label", {}, html("input", { type: "checkbox", name: "side", value: name }), name);
        const field = () =>
            html("input", {
                name: "range",
                value: `1–${Math.floor(names.length / 2)}`,
                autocomplete: "off",
                "aria-label": say("links.numbers"),
            });
        byId("sides").replaceChildren(...(names.length > LIST ? [field()] : names.map(box)));
        this.rows = new Map();
        byId("links").replaceChildren();
        this.update();
    }

    /** The names of the nodes that the user wants to separate. */
    side() {
        const field = /** @type {HTMLInputElement | null} */ (document.querySelector("#sides [name=range]"));
        if (!field)
            return [...document.querySelectorAll("#sides :checked")].map(
                (box) => /** @type {HTMLInputElement} */ (box).value,
            );
        const ranges = field.value.split(",").map((part) => RANGE.exec(part));
        if (ranges.includes(null)) throw new Error(say("links.example"));
        const inside = (number) =>
            ranges.some(([, from, to]) => number >= Number(from) && number <= Number(to ?? from));
        return [...this.model.nodes.values()].map((node) => node.name).filter((name) => inside(Number(mark(name))));
    }

    /** Of many links, only those that are cut are listed. */
    update() {
        const all = [...this.model.links.values()];
        const shown = (all.length > LIST ? all.filter((link) => link.state === "cut") : all).slice(0, LIST);
        setText(byId("links-shown"), all.length > LIST ? say("links.all-cut") : say("links.single"));
        const keys = new Set(shown.map(linkKey));
        keepRows(this.rows, (key) => keys.has(key));
        for (const link of shown) this.row(link);
    }

    row(link) {
        const key = linkKey(link);
        let row = this.rows.get(key);
        if (!row) {
            row = this.make(link);
            this.rows.set(key, row);
            byId("links").append(row.root);
        }
        const ends = { a: this.model.name(link.a), b: this.model.name(link.b) };
        const isCut = link.state === "cut";
        const seconds = (link.delay_ms ?? 0) / 1000;
        setText(row.state, seconds > 0 && !isCut ? say("network.delay", { seconds }) : say(STATES[link.state]));
        setText(row.button, isCut ? say("links.heal-short") : say("links.cut"));
        setAttribute(row.button, "aria-label", isCut ? say("links.heal-one", ends) : say("links.cut-one", ends));
        row.slow.hidden = isCut || !this.controls.can("slow");
        setText(row.slow, seconds > 0 ? say("links.heal-short") : say("links.slow"));
        setAttribute(
            row.slow,
            "aria-label",
            seconds > 0 ? say("links.heal-one", ends) : say("links.slow-one", { ...ends, seconds: DELAY }),
        );
    }

    make(link) {
        const state = html("span", { class: "faint" });
        const button = html("button", { type: "button" });
        onPress(button, () => {
            const { a, b, state: now } = this.model.links.get(linkKey(link));
            const ends = { a: this.model.name(a), b: this.model.name(b) };
            return this.controls.send(now === "cut" ? "heal" : "cut", ends, byId("links-answer"));
        });
        const slow = html("button", { type: "button" });
        onPress(slow, () => {
            const { a, b, delay_ms: delay } = this.model.links.get(linkKey(link));
            const ends = { a: this.model.name(a), b: this.model.name(b) };
            if (delay) return this.controls.send("heal", ends, byId("links-answer"));
            return this.controls.send("slow", { ...ends, seconds: DELAY }, byId("links-answer"));
        });
        const root = html("li", {}, `${this.model.name(link.a)} – ${this.model.name(link.b)}`, state, slow, button);
        return { root, state, button, slow };
    }
}
