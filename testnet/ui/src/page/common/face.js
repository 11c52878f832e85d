// A person is a filled circle, on the stage and on phones. Its colour follows from the name, so both show the same one.

import { svg } from "./dom.js";

/**
 * White has a contrast of 4.5 on each, and each has one of 3 on light and on dark paper. Blue and orange are for
 * histories.
 */
const COLOURS = ["#7a4bc4", "#14736f", "#8a6200", "#b03475", "#5a7029", "#9a3fa8", "#5b6b8c", "#1f7a45"];
const WHITE = "#fff";
const DARK = "#10141f";

/** A person's colour. Capitals make no difference. @param {string} name */
export function faceColour(name) {
    let sum = 0;
    for (const sign of name.toLowerCase()) sum = (sum * 31 + sign.codePointAt(0)) % 9973;
    return COLOURS[sum % COLOURS.length];
}

/** The first sign of a name, as a reader sees it. @param {string} name */
export function initial(name) {
    const signs = Intl.Segmenter ? Array.from(new Intl.Segmenter().segment(name), ({ segment }) => segment) : [...name];
    return (signs[0] ?? "?").toUpperCase();
}

/** @typedef {"awake" | "happy" | "stern" | "asleep"} Mood */

/**
 * A person's circle with eyes, around the point 0, 0. It needs no styles; the eyes have the class `eyes`, so that a
 * page can let them blink.
 * @param {string} name
 * @param {number} radius
 * @param {{ mood?: Mood, towards?: number[] }} [how] `towards` is the direction of the look, such as [0, -1] for up.
 * @returns {SVGGElement}
 */
export function face(name, radius, { mood = "awake", towards = [0, 0] } = {}) {
    const fill = faceColour(name);
    const lid = (d) => svg("path", { d, fill: "none", stroke: WHITE, "stroke-width": 11, "stroke-linecap": "round" });
    const length = Math.hypot(towards[0], towards[1]) || 1;
    const [right, down] = towards.map((part) => (14 * part) / length);
    const eye = (x) => {
        if (mood === "happy") return [lid(`M${x - 26} 2q26-48 52 0`)];
        if (mood === "asleep") return [lid(`M${x - 24}-10q24 18 48 0`)];
        const open = [
            svg("circle", { cx: x, cy: -10, r: 28, fill: WHITE }),
            svg("circle", { class: "pupil", cx: x + right, cy: down - 10, r: 13, fill: DARK }),
        ];
        return mood === "stern" ? [...open, svg("path", { d: `M${x - 30}-40h60v22h-60z`, fill })] : open;
    };
    const eyes = svg("g", { class: "eyes" }, ...eye(-36), ...eye(36));
    return svg("g", { class: "face", transform: `scale(${radius / 100})` }, svg("circle", { r: 100, fill }), eyes);
}
