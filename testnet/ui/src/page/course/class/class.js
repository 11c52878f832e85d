// The class. The hall sees where phones join and who is there. The lecturer's buttons are in the other window
// (notes.js), and what they do is here.

import { byId, setAttribute, setText, svg } from "../../common/dom.js";
import { face } from "../../common/face.js";
import { clipped, disc, nameTag } from "../../stage/people.js";
import { leftHalf } from "../scenes/scenes.js";
import { asSentence, refusal, say, told } from "../../common/words.js";

const COINS = "2";
/** The white border that a camera needs. */
const QUIET = 4;
/** The picture of those who have joined. More people than `named` have no room for their names. */
const HALL = { width: 1000, height: 500, largest: 120, named: 40 };
const WARNINGS = {
    full: "class.full",
    relay_full: "class.relay-full",
    long_chain: "class.long-chain",
    slow_relay: "class.slow-relay",
    too_long: "class.too-long",
    overload: "class.overload",
};

/** It is one of the steps of page.js. */
export class ClassView {
    /** @param {import("../../state/state.js").ViewModel} model */
    constructor(model) {
        this.model = model;
        /** Whether the code covers another view, for those who come late. */
        this.isCalled = false;
        /** The answer to the lecturer's last button. */
        this.answer = { text: "", isBad: false, countsRefusals: false };
        /** Whether a button's payment waits for its answer. The buttons in the other window cannot know that. */
        this.isPaying = false;
        byId("class-begin").addEventListener("click", () => this.forward());
        byId("latecomers").addEventListener("click", () => this.call(true));
        for (const id of ["class-code", "small-code"]) byId(id).append(svg("path"));
    }

    /** Shows the large code over the present view, or takes it away. */
    call(isCalled) {
        this.isCalled = isCalled;
        byId("view-class").hidden = !isCalled && document.body.dataset.view !== "class";
        setAttribute(document.body, "data-code", isCalled ? "" : null);
        setText(byId("class-begin"), isCalled ? say("scene.next") : say("class.begin"));
        this.model.touch("class");
    }

    forward() {
        if (this.isCalled) this.call(false);
        else location.hash = "start";
        return true;
    }

    get isSplit() {
        return this.model.linksShown.some((link) => link.state === "cut");
    }

    /** Does what a button in the lecturer's window stands for. `name` is a nickname, for `mute`. */
    async press(button, name) {
        const { model } = this;
        const { class: own } = model;
        if (button === "code") return this.call(!this.isCalled);
        /** @type {Map<string, [string, object]>} */
        const controls = new Map([
            ["coins", ["coins", { amount: COINS }]],
            ["lock", ["lock", { locked: !own.locked }]],
            ["tap", ["tap", { taps: !own.by_tapping }]],
            ["split", this.isSplit ? ["heal", {}] : ["partition", { side: leftHalf(model) }]],
            ["arm", ["arm", { side: own.attackers > 0 ? [] : leftHalf(model) }]],
            ["cheat", ["cheat", { forged: false }]],
            ["forge", ["cheat", { forged: true }]],
            ["mute", ["mute", { name }]],
        ]);
        if (!controls.has(button)) return undefined;
        const [action, body] = controls.get(button);
        const pays = action === "coins" || action === "cheat";
        if (pays && this.isPaying) return undefined;

        this.answer = { text: "…", isBad: false, countsRefusals: false };
        if (pays) this.isPaying = true;
        const answer = await model.source.control(action, body);
        if (pays) this.isPaying = false;

        // A switch shows its effect by itself.
        const done = pays ? asSentence(told(answer.text ?? "…", answer.text_said)) : "";
        this.answer = {
            text: answer.ok ? done : refusal(answer),
            isBad: !answer.ok,
            countsRefusals: answer.ok && action === "cheat",
        };
        return model.touch("class");
    }

    /** What the lecturer's window shows of the class; null if there is none to control. */
    get report() {
        const { class: own, source } = this.model;
        if (!own || !source.allowed) return null;
        const { text, isBad, countsRefusals } = this.answer;
        return {
            name: own.name,
            count: say("class.count", { awake: own.awake, asleep: own.asleep }),
            pressed: {
                lock: own.locked,
                tap: own.by_tapping,
                code: this.isCalled,
                split: this.isSplit,
                arm: own.attackers > 0,
            },
            said: countsRefusals ? `${text} ${say("class.refused", { n: own.refused })}` : text,
            isBad,
            trouble: problems(own),
            people: own.people,
        };
    }

    draw() {
        const { class: own, source } = this.model;
        byId("latecomers").hidden = !own;
        byId("class-notes").hidden = !own || !source.allowed;
        setText(byId("class-check"), own ? advice(own) : say("more.class.start"));
        if (!own) return;
        setText(byId("class-address"), own.address);
        setText(byId("class-count"), say("class.here", { n: own.awake }));
        setText(byId("class-problem"), problems(own));
        for (const code of [byId("class-code"), byId("small-code")]) {
            setAttribute(code, "viewBox", `${-QUIET} ${-QUIET} ${own.qr_size + 2 * QUIET} ${own.qr_size + 2 * QUIET}`);
            setAttribute(code.firstElementChild, "d", own.qr);
        }
        const names = own.people.join("\n");
        if (names === this.names || byId("view-class").hidden) return;
        this.names = names;
        setAttribute(byId("class-people"), "viewBox", `0 0 ${HALL.width} ${HALL.height}`);
        byId("class-people").replaceChildren(...gathering(own.people));
    }
}

/** Everybody in the order in which they came, and an empty seat for the next one. The last one has eyes. */
function gathering(names) {
    const { width, height, largest, named } = HALL;
    const fits = (size) => Math.floor(width / size) * Math.floor(height / size) > names.length;
    let cell = 2 * largest;
    while (!fits(cell)) cell *= 0.97;
    const columns = Math.floor(width / cell);
    const radius = cell * (names.length > named ? 0.42 : 0.32);
    const seat = [
        svg("circle", { class: "empty", r: radius }),
        svg("text", { "font-size": radius, y: radius * 0.36 }, "?"),
    ];
    const people = names.map((name, index) => {
        const size = cell * 0.17;
        const tag = names.length > named ? [] : [nameTag(clipped(name, 9), size, radius + size * 1.1)];
        return [
            index === names.length - 1 ? face(name, radius, { towards: [0, -1] }) : disc(name, radius),
            ...tag,
            svg("title", {}, name),
        ];
    });
    const place = (index) =>
        `translate(${((index % columns) + 0.5) * cell} ${Math.floor(index / columns) * cell + radius + 4})`;
    return [...people, seat].map((parts, index) => svg("g", { transform: place(index) }, ...parts));
}

/** What is wrong with the class, or was a moment ago. */
function problems({ problem, warnings = [], has_program: hasProgram }) {
    if (problem) return say("class.relay", { why: problem });
    return [
        ...warnings.map((warning) => say(WARNINGS[warning])),
        ...(hasProgram ? [] : [say("class.only-votes")]),
    ].join(" ");
}

/** What keeps the last phone from getting further. */
function advice({ reached, has_program: hasProgram }) {
    if (reached === "nothing") return say("class.reached.nothing");
    if (reached === "page") return say("class.reached.page");
    return reached === "class" && hasProgram ? say("class.reached.class") : "";
}
