// The playground's first screen says what this is, and leads to a payment and to the attack. The screen behind it
// leads to everything else.

import { byId, html, setAttribute, setText, svg } from "./common/dom.js";
import { person } from "./state/money.js";
import { figureOf } from "./stage/people.js";
import { coin } from "./course/scenes/sketch.js";
import { say } from "./common/words.js";

/** Alice, four computers, and Bob. */
const PLACES = [
    [150, 250],
    [560, 250],
    [790, 440],
    [960, 110],
    [1240, 350],
    [1650, 180],
];
const LINKS = [
    [0, 1],
    [1, 2],
    [1, 3],
    [1, 4],
    [2, 4],
    [3, 4],
    [4, 5],
];

function picture() {
    const at = (place, ...parts) => svg("g", { transform: `translate(${PLACES[place].join(" ")})` }, ...parts);
    const list = () => [
        svg("path", { class: "wire", d: "M-50 0H50" }),
        ...[-62, -29, 4, 37].map((x) => svg("rect", { class: "usual", x, y: -13, width: 25, height: 26, rx: 5 })),
    ];
    const computers = [1, 2, 3, 4].map((place) => at(place, svg("circle", { class: "host", r: 92 }), ...list()));
    const one = (place, name, towards) =>
        at(place, figureOf(name, 120, towards), svg("text", { y: 184, "font-size": 54 }, person(name)));
    const wires = LINKS.map(([from, to]) =>
        svg("path", { class: "wire", d: `M${PLACES[from].join(" ")}L${PLACES[to].join(" ")}` }),
    );
    const offer = svg("g", { class: "offer" }, coin(340, 250, 50));
    const attributes = { class: "sketch", viewBox: "0 0 1800 545", role: "img", "aria-label": say("welcome.figure") };
    return svg("svg", attributes, ...wires, ...computers, one(0, "alice", [1, 0]), one(5, "bob", [-1, 0.4]), offer);
}

/** It is one of the steps of page.js. */
export class Welcome {
    /**
     * @param {import("./state/state.js").ViewModel} model
     * @param {import("./course/scenes/card.js").Card} card
     */
    constructor(model, card) {
        this.model = model;
        this.card = card;
        this.button = /** @type {HTMLButtonElement} */ (byId("see-how"));
        this.button.addEventListener("click", () => this.forward());
        this.attack = /** @type {HTMLButtonElement} */ (byId("see-attack"));
        this.attack.addEventListener("click", () => this.forward("attack"));
        if (!model.source.isSimulated) setAttribute(byId("more-back"), "href", "#");
        byId("welcome-figure").append(picture());
        byId("more-scenes").append(...card.scenes.map(({ id, title }) => html("a", { href: `#scene=${id}` }, title)));
    }

    /** Call this when the class has changed, and for the first picture. */
    draw() {
        const { class: own, source } = this.model;
        this.button.disabled = !source.allowed;
        this.attack.disabled = !source.allowed;
        setAttribute(byId("to-class"), "href", own ? "#class" : null);
        setText(byId("about-class"), own ? say("more.class.about") : say("more.class.start"));
    }

    /** Shows a scene, without a question about it. */
    forward(scene = "payment") {
        if (this.button.disabled) return false;
        location.hash = "";
        // A playground may be paused.
        this.model.source.pace?.(1);
        this.card.start(scene, "showing");
        return true;
    }
}
