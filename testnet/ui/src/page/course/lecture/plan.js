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

import { say } from "../../common/words.js";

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
    scene: [
        "payment",
        "fork",
        "split",
        "attack",
        "patience",
        "luck",
        "difficulty",
        "gossip",
        "upgrade",
        "selfish",
        "latency",
        "eclipse",
    ],
    view: ["hash", "signature", "break", "doors", "overtake", "details"],
    lab: ["double-spend", "selfish", "latency", "partition"],
    words: null,
    world: null,
    stage: null,
};
const HEADING = /^(#{1,2})\s+(.*?)\s*$/;
/**
 * What people and their editors make of a heading: indented, without the space, with more signs, or with a backslash
 * before each.
 */
const LOOSE_HEADING = /^\s*((?:\\?#)+)\s*(.*?)\s*$/;
const DURATION = /\s*\((\d+(?:[.,]\d+)?)\s*(?:(\p{L}+)\.?)?\)$/u;
/** Any other word means minutes, because plans may be in any language. */
const HOURS = /^(?:h|hrs?|hours?|heures?|horas?|or[ae]|uur|st|std|stunden?|ч|час\p{L}*)$/iu;
const SECONDS = /^(?:s|se[ckg]\p{L}*|с|сек\p{L}*|秒)$/iu;
/** The code page in which Windows saves text for these languages. Most others have windows-1252. */
const CODE_PAGES = {
    "windows-1250": ["cs", "hr", "hu", "pl", "ro", "sk", "sl"],
    "windows-1251": ["be", "bg", "mk", "ru", "uk"],
    "windows-1253": ["el"],
    "windows-1254": ["tr"],
    "windows-1255": ["he"],
    "windows-1256": ["ar", "fa"],
    "windows-1257": ["et", "lt", "lv"],
    shift_jis: ["ja"],
    "euc-kr": ["ko"],
    gbk: ["zh"],
};
const SHOWN = /^(\w+)\s*:\s*(.*?)\s*$/;
const ITEM = /^\s*[-*]\s+/;
const WORLD = /^(?:.*#)?(v\d+(?:&.*)?)$/;

/**
 * The text of a file. One that is not Unicode does not name its code page, so the language of the browser decides.
 * @param {Uint8Array} bytes
 * @param {string} locale Such as de-AT.
 */
export function decodePlan(bytes, locale) {
    if (bytes[0] === 0xff && bytes[1] === 0xfe) return new TextDecoder("utf-16le").decode(bytes);
    if (bytes[0] === 0xfe && bytes[1] === 0xff) return new TextDecoder("utf-16be").decode(bytes);
    try {
        return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    } catch {
        const page = Object.keys(CODE_PAGES).find((name) => CODE_PAGES[name].includes(locale.split("-")[0]));
        return new TextDecoder(page ?? "windows-1252").decode(bytes);
    }
}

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
    const lines = text.replace(/^\uFEFF/, "").split(/\r\n?|\n/);
    for (const [index, line] of lines.entries()) {
        const number = index + 1;
        const [sign, title] = readHeading(lines, index);
        if (sign && heading) blame(heading, say("lecture.shows_nothing"));
        if (sign) heading = 0;
        if (sign === "#") {
            if (plan.title || plan.steps.length > 0) blame(number, say("lecture.second_title"));
            else plan.title = title;
        } else if (sign) {
            const minutes = readMinutes(title);
            if (minutes === null) blame(number, say("lecture.no_minutes"));
            /** @type {Step} */
            const step = {
                title: title.replace(DURATION, ""),
                minutes: minutes ?? 0,
                starts: plan.minutes,
                kind: "stage",
                what: "",
                notes: "",
            };
            plan.steps.push(step);
            plan.minutes = rounded(plan.minutes + step.minutes);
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

/**
 * The sign of a heading, # or ##, and its text. Nothing for other lines: notes may have `### Questions` or `#hashtag`.
 */
function readHeading(lines, index) {
    const exact = HEADING.exec(lines[index]);
    if (exact) return exact.slice(1);
    const [, signs, title] = LOOSE_HEADING.exec(lines[index]) ?? [];
    if (!title) return [];
    const sign = signs.replaceAll("\\", "");
    const next = lines.find((line, later) => later > index && line.trim()) ?? "";
    if (sign === "##" || Object.hasOwn(KINDS, splitShown(next.trim()).kind)) return ["##", title];
    return sign === "#" && lines.findIndex((line) => line.trim()) === index ? ["#", title] : [];
}

const rounded = (minutes) => Math.round(minutes * 100) / 100;

/** The minutes in the brackets at the end of a heading, or null. */
function readMinutes(title) {
    const [, digits, unit = ""] = DURATION.exec(title) ?? [];
    if (!digits) return null;
    const number = Number(digits.replace(",", "."));
    if (HOURS.test(unit)) return rounded(number * 60);
    return SECONDS.test(unit) ? rounded(number / 60) : number;
}

function splitShown(line) {
    const [, word = line, what = ""] = SHOWN.exec(line) ?? [];
    return { kind: word.toLowerCase(), what };
}

/** Reads the line that says what the stage shows. Returns what is wrong with it. */
function readShown(line, step) {
    const { kind, what } = splitShown(line);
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
    const parts = line
        .replace(/\s+/g, " ")
        .trim()
        .split(/\*\*(.+?)\*\*|`(.+?)`|\*(.+?)\*/);
    return parts
        .map((text, index) => ({ text, tag: /** @type {const} */ ([null, "strong", "code", "em"])[index % 4] }))
        .filter(({ text }) => text);
}
