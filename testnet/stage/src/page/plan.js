// Reads the plan of a lecture: a text that a lecturer writes in any editor.
//
//     # How strangers agree
//
//     What to prepare.
//
//     ## Who keeps the list? (5 min)
//     words: Who keeps the list if nobody is trusted?
//
//     Notes for this step, which only the lecturer sees.
//
// Each step names what the stage shows, in the line below its heading. `KINDS` has the possible lines.

import { say } from "./words.js";

/** @typedef {"scene" | "view" | "stage" | "words" | "world" | "lab"} Kind */

/**
 * @typedef {object} Step
 * @property {string} title
 * @property {number} minutes
 * @property {number} starts The minutes of all steps before.
 * @property {Kind} kind
 * @property {string} what The name of a scene, a view or a lab; a link's text, or the words.
 * @property {string} notes
 */

/** @typedef {{ line: number, text: string }} Mistake */
/** @typedef {{ title: string, notes: string, minutes: number, steps: Step[], mistakes: Mistake[] }} Plan */

/** The names that a kind allows. null: any text. `stage` needs none. @type {Record<Kind, string[] | null>} */
const KINDS = {
    scene: ["payment", "fork", "split", "attack", "patience", "luck", "difficulty", "gossip", "upgrade", "selfish", "latency", "eclipse"],
    view: ["hash", "signature", "break", "doors", "overtake", "details"],
    lab: ["double-spend", "selfish", "latency", "partition"],
    words: null,
    world: null,
    stage: null,
};
const HEADING = /^(#{1,2})\s+(.*?)\s*$/;
const MINUTES = /\s*\((\d+(?:[.,]\d+)?)[\s\u00a0]*(?:\p{L}+\.?)?\)$/u;
const SHOWN = /^(\w+)\s*:\s*(.*?)\s*$/;
const ITEM = /^\s*[-*]\s+/;
const WORLD = /^(?:.*#)?(v\d+(?:&.*)?)$/;

/**
 * @param {string} text
 * @returns {Plan}
 */
export function readPlan(text) {
    /** @type {Plan} */
    const plan = { title: "", notes: "", minutes: 0, steps: [], mistakes: [] };
    const blame = (line, sentence) => plan.mistakes.push({ line, text: sentence });
    /** What the next lines of notes belong to. @type {{ notes: string }} */
    let part = plan;
    /** The line of a heading that nothing has followed yet. */
    let heading = 0;
    const lines = text.replace(/^\uFEFF/, "").split(/\r?\n/);
    for (const [index, line] of lines.entries()) {
        const number = index + 1;
        const [, sign, title] = HEADING.exec(line) ?? [];
        if (sign && heading) blame(heading, say("lecture.shows_nothing"));
        if (sign) heading = 0;
        if (sign === "#") {
            if (plan.title || plan.steps.length > 0) blame(number, say("lecture.second_title"));
            else plan.title = title;
        } else if (sign) {
            const minutes = MINUTES.exec(title);
            if (!minutes) blame(number, say("lecture.no_minutes"));
            /** @type {Step} */
            const step = { title: title.replace(MINUTES, ""), minutes: 0, starts: plan.minutes, kind: "stage", what: "", notes: "" };
            if (minutes) step.minutes = Number(minutes[1].replace(",", "."));
            plan.steps.push(step);
            plan.minutes += step.minutes;
            part = step;
            heading = number;
        } else if (heading && line.trim()) {
            heading = 0;
            const mistake = readShown(line.trim(), plan.steps.at(-1));
            if (mistake) blame(number, mistake);
        } else {
            part.notes += `${line}\n`;
        }
    }
    if (heading) blame(heading, say("lecture.shows_nothing"));
    if (!plan.title) blame(1, say("lecture.no_title"));
    if (plan.steps.length === 0) blame(lines.length, say("lecture.no_steps"));
    for (const one of [plan, ...plan.steps]) one.notes = one.notes.trim();
    return plan;
}

/** Reads the line that says what the stage shows. Returns what is wrong with it. */
function readShown(line, step) {
    const [, word = line, what = ""] = SHOWN.exec(line) ?? [];
    const kind = word.toLowerCase();
    if (!Object.hasOwn(KINDS, kind)) return say("lecture.unknown_line", { line });
    const names = KINDS[kind];
    if (names && !names.includes(what)) return say("lecture.unknown_name", { kind, what, names: names.join(", ") });
    if (kind === "words" && !what) return say("lecture.no_words");
    if (kind === "world" && !WORLD.test(what)) return say("lecture.no_world");
    step.kind = kind;
    step.what = kind === "world" ? WORLD.exec(what)[1] : what;
    return null;
}

/** The address, from its # on, of what a step shows. Words are in the view of the lecture. */
export function addressOfStep({ kind, what }) {
    if (kind === "scene" || kind === "lab") return `#${kind}=${what}`;
    return { view: `#${what}`, world: `#${what}`, words: "#lecture", stage: "#" }[kind];
}

/**
 * Notes as paragraphs and lists. Each line has its parts, some of which are marked like **this**, `this` or *this*.
 * @param {string} notes
 * @returns {{ isList: boolean, lines: { text: string, tag: "strong" | "code" | "em" | null }[][] }[]}
 */
export function readNotes(notes) {
    const blocks = notes.split(/\n\s*\n/).filter((block) => block.trim());
    return blocks.map((block) => {
        const isList = ITEM.test(block);
        const lines = isList ? block.split(/\n(?=\s*[-*]\s)/) : [block];
        return { isList, lines: lines.map((line) => marked(line.replace(ITEM, ""))) };
    });
}

function marked(line) {
    // After each text without marks comes a part for each kind of mark. All but one of them are undefined.
    const parts = line.replace(/\s+/g, " ").trim().split(/\*\*(.+?)\*\*|`(.+?)`|\*(.+?)\*/);
    return parts.map((text, index) => ({ text, tag: /** @type {const} */ ([null, "strong", "code", "em"])[index % 4] })).filter(({ text }) => text);
}
