// The class: where phones join, who is there, and what the lecturer can do. Its votes are shown beside the questions of the scenes (votes.js).

import { byId, html, setAttribute, setText, svg } from "./dom.js";
import { leftHalf } from "./scenes.js";
import { say } from "./words.js";

const COINS = "2";
/** The white border that a camera needs. */
const QUIET = 4;
const WARNINGS = {
    full: "class.full",
    relay_full: "class.relay-full",
    slow_relay: "class.slow-relay",
    too_long: "class.too-long",
    overload: "class.overload",
};

export class ClassView {
    /**
     * @param {import("./state.js").Room} room
     * @param {import("./controls.js").Controls} controls
     */
    constructor(room, controls) {
        this.room = room;
        this.controls = controls;
        this.drawing = svg("path");
        byId("class-code").append(this.drawing);
        const click = (id, action, body) => byId(id).addEventListener("click", () => this.send(action, body()));
        click("class-coins", "coins", () => ({ amount: COINS }));
        click("class-lock", "lock", () => ({ locked: !room.class.locked }));
        click("class-tap", "tap", () => ({ taps: !room.class.by_tapping }));
        click("class-arm", "arm", () => ({ side: room.class.attackers > 0 ? [] : leftHalf(room) }));
        click("class-cheat", "cheat", () => ({ forged: false }));
        click("class-forge", "cheat", () => ({ forged: true }));
    }

    send(action, body) {
        return this.controls.send(action, body, byId("class-answer"));
    }

    draw() {
        const { class: own } = this.room;
        byId("to-class").hidden = !own;
        if (!own) return;
        setText(byId("to-class"), own.awake + own.asleep > 0 ? say("class.count", { awake: own.awake, asleep: own.asleep }) : say("class.title"));
        setText(byId("class-name"), own.name);
        setText(byId("class-address"), own.address);
        setText(byId("class-count"), say("class.count", { awake: own.awake, asleep: own.asleep }));
        setText(byId("class-check"), advice(own));
        setText(byId("class-problem"), problems(own));
        setAttribute(byId("class-code"), "viewBox", `${-QUIET} ${-QUIET} ${own.qr_size + 2 * QUIET} ${own.qr_size + 2 * QUIET}`);
        setAttribute(this.drawing, "d", own.qr);
        setText(byId("class-lock"), own.locked ? say("class.unlock") : say("class.lock"));
        setText(byId("class-tap"), own.by_tapping ? say("class.by-themselves") : say("class.tap"));
        setText(byId("class-arm"), own.attackers > 0 ? say("class.disarm") : say("class.arm"));
        const names = own.people.join("\n");
        if (names === this.names) return;
        this.names = names;
        byId("class-people").replaceChildren(...own.people.map((name) => {
            const button = /** @type {HTMLButtonElement} */ (html("button", { type: "button" }, name));
            button.disabled = !this.controls.allowed;
            button.addEventListener("click", () => this.send("mute", { name }));
            return html("li", {}, button);
        }));
    }
}

/** What is wrong with the class, or was a moment ago. */
function problems({ problem, warnings = [], has_program: hasProgram }) {
    if (problem) return say("class.relay", { why: problem });
    return [...warnings.map((warning) => say(WARNINGS[warning])), ...(hasProgram ? [] : [say("class.only-votes")])].join(" ");
}

/** What keeps the last phone from getting further. */
function advice({ reached, has_program: hasProgram }) {
    if (reached === "nothing") return say("class.reached.nothing");
    if (reached === "page") return say("class.reached.page");
    return reached === "class" && hasProgram ? say("class.reached.class") : "";
}
