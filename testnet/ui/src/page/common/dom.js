// Helpers for all parts of the page: they make elements, write text, and limit drawing to once in each animation frame.
// Numbers and times have the form of the reader's language. Text is inserted only with textContent, so text from the
// chain can never become HTML.

import { fixed, language } from "./words.js";

const SVG = "http://www.w3.org/2000/svg";

export const byId = (id) => document.getElementById(id);

function fill(element, attributes, children) {
    for (const [name, value] of Object.entries(attributes)) {
        if (value !== null && value !== undefined) element.setAttribute(name, value);
    }
    element.append(...children);
    return element;
}

/** Makes an HTML element. Children are elements or text. */
export const html = (tag, attributes = {}, ...children) => fill(document.createElement(tag), attributes, children);

/** Makes an SVG element. */
export const svg = (tag, attributes = {}, ...children) =>
    fill(document.createElementNS(SVG, tag), attributes, children);

/** @type {WeakMap<Element, string>} */
const written = new WeakMap();

/** Writes a text if it is not the last one that this function wrote. */
export function setText(element, text) {
    if (written.get(element) === text) return;
    written.set(element, text);
    element.textContent = text;
}

/** Sets an attribute if it has another value. null removes it. */
export function setAttribute(element, name, value) {
    if (value === null) {
        if (element.hasAttribute(name)) element.removeAttribute(name);
    } else if (element.getAttribute(name) !== String(value)) {
        element.setAttribute(name, value);
    }
}

/**
 * Puts elements into this order below their parent. Those at their places are not touched, because an element that
 * moves loses the focus.
 */
export function arrange(parent, elements) {
    for (const [place, element] of elements.entries()) {
        if (parent.children[place] !== element) parent.insertBefore(element, parent.children[place] ?? null);
    }
}

/** Removes the elements of the rows that are not kept. Each row has its element as `root`. */
export function keepRows(rows, isKept) {
    for (const [key, { root }] of rows) {
        if (isKept(key)) continue;
        root.remove();
        rows.delete(key);
    }
}

/** Moves the focus to the first element that accepts it, if the one that had it is hidden now. */
export function rescueFocus(/** @type {HTMLElement[]} */ ...elements) {
    // A page in a frame must not take the keyboard from the page around it.
    if (window.parent !== window && !document.hasFocus()) return;

    for (const element of elements) {
        const focused = document.activeElement;
        if (focused !== document.body && focused.getClientRects().length > 0) return;
        element.focus({ preventScroll: true });
    }
}

/** The first and the last digits of a hash. All hashes of blocks start with zeros, so the end distinguishes them. */
export const short = (hash) => (hash ? `${hash.slice(0, 6)}…${hash.slice(-6)}` : "–");

/** A hash, or the ends of one, with its first zeros marked: they are the proof of work. */
export function zerosMarked(hash, name = "hash") {
    const [zeros] = /^0*/.exec(hash);
    return html("span", { class: name }, html("mark", {}, zeros), hash.slice(zeros.length));
}

/** A short text for a block or a circle: "12" for "node-12", or the first letter of a name without a number. */
export function mark(name) {
    if (!name) return "?";
    const number = /(\d+)$/.exec(name);
    return number ? number[1] : name[0].toUpperCase();
}

/** The classes for a miner's colour. After ten miners the colours repeat with another shape. */
export function minerClass(name) {
    const number = /(\d+)$/.exec(name ?? "");
    if (!number) return name ? "m-other" : "m-unknown";
    const index = Number(number[1]) - 1;
    return `m${((index % 10) + 10) % 10} k${Math.floor(index / 10) % 3}`;
}

/** A hash rate with its unit. */
export function rate(hashes) {
    if (hashes === null || hashes === undefined) return "–";
    /** @type {[number, string][]} */
    const units = [
        [1e9, " GH/s"],
        [1e6, " MH/s"],
        [1e3, " kH/s"],
    ];
    for (const [size, unit] of units) {
        if (hashes >= size) return `${fixed(hashes / size, hashes >= 100 * size ? 0 : 1)}${unit}`;
    }
    return `${Math.round(hashes)} H/s`;
}

/** A time of day. */
export const clock = (ms) => new Date(ms).toLocaleTimeString(language, { hour12: false });

/** A duration as 2:31 or 1:02:31. */
export function duration(ms) {
    const all = Math.max(0, Math.floor(ms / 1000));
    const two = (value) => String(value).padStart(2, "0");
    const [hours, minutes] = [Math.floor(all / 3600), Math.floor(all / 60) % 60];
    return `${hours > 0 ? `${hours}:${two(minutes)}` : minutes}:${two(all % 60)}`;
}

/** A number of seconds, rounded. */
export const seconds = (value) => (value < 10 ? `${fixed(value, 1)} s` : `${Math.round(value)} s`);

export const mean = (values) => values.reduce((sum, value) => sum + value, 0) / values.length;

/** Writes numbers as ranges: 1, 2, 3, 5 become "1–3, 5". */
export function ranges(numbers) {
    const parts = [];
    for (let start = 0; start < numbers.length;) {
        let end = start;
        while (end + 1 < numbers.length && numbers[end + 1] === numbers[end] + 1) end += 1;
        if (end - start < 2) parts.push(...numbers.slice(start, end + 1));
        else parts.push(`${numbers[start]}–${numbers[end]}`);
        start = end + 1;
    }
    return parts.join(", ");
}

/**
 * The size of a part of the stage in the unit of its drawings: a pixel on a screen 1,080 pixels high, where 1em is 28
 * pixels.
 */
export function sizeOf(box) {
    const unit = Number.parseFloat(getComputedStyle(box).fontSize) / 28;
    return { width: Math.round(box.clientWidth / unit), height: Math.round(box.clientHeight / unit) };
}

/** The steps by which a stylesheet can save space. */
const FITS = ["1", "2", "3", "4", "5", "6"];

/** Adds steps to an element's `data-fit` until nothing in these boxes is out of sight. */
export function shrink(element, boxes) {
    for (let steps = 0; steps <= FITS.length; steps += 1) {
        setAttribute(element, "data-fit", FITS.slice(0, steps).join(" "));
        if (boxes.every((box) => box.scrollHeight <= box.clientHeight)) return;
    }
}

/** Makes a canvas as sharp as the screen, within reason, and lets it draw in the unit of this view. */
export function sharpen(canvas, { width, height }) {
    const scale = Math.min(window.devicePixelRatio || 1, 2);
    canvas.width = Math.max(1, Math.round(canvas.clientWidth * scale));
    canvas.height = Math.max(1, Math.round(canvas.clientHeight * scale));
    canvas.getContext("2d").setTransform(canvas.width / width, 0, 0, canvas.height / height, 0, 0);
}

const still = window.matchMedia("(prefers-reduced-motion: reduce)");

/** Whether the user's system asks for no animations. */
export const reducedMotion = () => still.matches;

/** Returns a function that calls `draw` in the next animation frame, but only once, however often it is called. */
export function onceAFrame(draw) {
    let waiting = false;
    return () => {
        if (waiting) return;
        waiting = true;
        requestAnimationFrame((now) => {
            waiting = false;
            draw(now);
        });
    };
}
