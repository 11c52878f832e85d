// People in the picture of the network. A person is a filled circle in their own colour, and a node is a hollow one.
// Alice and Bob have eyes, and so has whoever has just found a block.

import { svg } from "../common/dom.js";
import { face, faceColour, initial } from "../common/face.js";
import { person } from "../state/money.js";

/** The people of all stories. */
const HEROES = ["alice", "bob"];
const CONFETTI = ["gold", "a", "good", "c", "b"];
const PIECES = 18;

/** A circle with a letter. */
export function disc(name, radius) {
    const letter = svg("text", { class: "initial", "font-size": radius * 1.1, y: radius * 0.39 }, initial(name));
    return svg("g", {}, svg("circle", { r: radius, fill: faceColour(name) }), letter);
}

/** Somebody with a wallet. @param {number[]} towards */
export const figureOf = (name, radius, towards) =>
    HEROES.includes(name) ? face(name, radius, { towards }) : disc(name, radius);

/** The first letters of a name that is too long. */
export function clipped(name, most) {
    const letters = [...name];
    return letters.length > most ? `${letters.slice(0, most - 1).join("")}…` : name;
}

/** A name beside its circle. @param {number} [x] */
export const nameTag = (name, size, y, x = 0) => svg("text", { class: "haloed", "font-size": size, x, y }, name);

/** Half the width of a bold text, rather too much than too little. */
export const halfWidth = (text, size) => 0.34 * size * [...text].length;

/** How far a centred text must move to stay inside of a picture. */
export function inset(x, text, size, width) {
    const half = halfWidth(text, size);
    return Math.max(0, half - x) - Math.max(0, x + half - width);
}

/** What Bob sells. */
export function parcel(half) {
    const string = svg("path", { d: `M0 ${-half}V${half}M${-half} 0H${half}` });
    return svg(
        "g",
        { class: "parcel" },
        svg("rect", { x: -half, y: -half, width: 2 * half, height: 2 * half, rx: half / 5 }),
        string,
    );
}

/** Whether the picture shows this person's name. Others have their initial. @param {string} name */
export const hasNameTag = (name) => HEROES.includes(name);

/**
 * Somebody at their node, who looks at it.
 * @param {string} name
 * @param {import("./spots.js").Spot} spot
 * @param {boolean} hasTag
 */
export function personAt(name, { size, x, y, isNameAbove }, hasTag) {
    const font = size * 0.9;
    const tag = hasTag ? [nameTag(person(name), font, isNameAbove ? -size - 10 : size + font)] : [];
    const parts = [
        svg("circle", { class: "rim", r: size + 2 }),
        figureOf(name, size, [x > 0 ? -1 : 1, -0.5 * Math.sign(y)]),
        ...tag,
        svg("title", {}, person(name)),
    ];
    return svg("g", { class: "person", "data-person": name, transform: `translate(${x} ${y})` }, ...parts);
}

/**
 * The finder of a block grows and is happy. That stays inside of the picture.
 * @param {string} name
 * @param {import("./places.js").Point} place
 * @param {{ width: number, height: number }} view
 */
export function feast(name, place, { width, height }) {
    const radius = Math.min(76, height / 4.4);
    const within = (value, least, most) => Math.max(least, Math.min(most, value));
    const [x, y] = [within(place.x, radius + 8, width - radius - 8), within(place.y, radius + 8, height - radius - 52)];
    const pieces = Array.from({ length: PIECES }, (_, index) => {
        const piece = svg("rect", {
            class: `t-${CONFETTI[index % CONFETTI.length]}`,
            x: radius * (1.25 + (index % 3) * 0.22),
            width: 15,
            height: 15,
            rx: 2,
        });
        return svg("g", { transform: `rotate(${(360 * index) / PIECES})` }, piece);
    });
    const finder = svg(
        "g",
        { class: "finder" },
        svg("circle", { class: "rim", r: radius + 5 }),
        face(name, radius, { mood: "happy" }),
    );
    const tag = nameTag(name, 40, radius + 42, inset(x, name, 40, width));
    return svg("g", { transform: `translate(${x} ${y})` }, svg("g", { class: "confetti" }, ...pieces), finder, tag);
}
