// The words of all pages, in the reader's language. Each language has one file, such as en.js. A text may contain:
//
//     {name}                      a value
//     {count|a block|# blocks}    a form for each plural of the language, in the order of `FORMS`; # is the number
//     [Alice](red)                a part in a colour of the stage, for `parts`

import { de } from "../../../../core/src/languages/de.js";
import { en } from "../../../../core/src/languages/en.js";
import { memory } from "./memory.js";

/** @typedef {keyof typeof en} Key */
/** @typedef {Record<string, string | number | LocalizedMessage | null | undefined>} Values */

/**
 * A sentence of a program, so that the page can say it in another language.
 * @typedef {{ key: string, values?: Values }} LocalizedMessage
 */

/** @type {Record<string, Partial<Record<Key, string>>>} */
export const LANGUAGES = { en, de };
const FORMS = ["zero", "one", "two", "few", "many", "other"];
const VALUE = /\{(\w+)(?:\|([^}]*))?\}/g;
const COLOURED = /\[([^\]]*)\]\(([^)]*)\)/g;
const MEMORY = "language";

/**
 * The language of the page: what the address asks for with `?language=de`, what the reader has chosen, or the first
 * that the browser prefers and we have.
 */
export const language =
    [asked(), memory()?.getItem(MEMORY), ...(globalThis.navigator?.languages ?? [])]
        .map((one) => one?.slice(0, 2))
        .find((one) => one in LANGUAGES) ?? "en";

const plurals = new Intl.PluralRules(language);
const forms = FORMS.filter((form) =>
    plurals.resolvedOptions().pluralCategories.includes(/** @type {Intl.LDMLPluralRule} */ (form)),
);

function asked() {
    return new URLSearchParams(globalThis.location?.search ?? "").get("language");
}

/** Remembers the language that the reader has chosen, and loads the page again in it. */
export function choose(name) {
    memory()?.setItem(MEMORY, name);
    const address = new URL(location.href);
    if (memory()) address.searchParams.delete(MEMORY);
    else address.searchParams.set(MEMORY, name);
    if (address.href === location.href) location.reload();
    else location.replace(address);
}

/** A number as people write it, with at most so many digits after the point. */
export const figure = (value, digits = 1) => value.toLocaleString(language, { maximumFractionDigits: digits });

/** A share between 0 and 1 in percent. */
export const percent = (part) => `${figure(100 * part, part > 0.99 && part < 1 ? 1 : 0)} %`;

/** A number with exactly so many digits after the point, for numbers that change or are below each other. */
export const fixed = (value, digits) =>
    value.toLocaleString(language, { minimumFractionDigits: digits, maximumFractionDigits: digits });

function written(value) {
    if (value && typeof value === "object") return told("", value);
    return typeof value === "number"
        ? value.toLocaleString(language, { useGrouping: false, maximumFractionDigits: 8 })
        : String(value ?? "");
}

function fill(text, values) {
    return text.replace(VALUE, (_, name, choice) => {
        const value = values[name];
        if (choice === undefined) return written(value);
        const all = choice.split("|");
        return (all[forms.indexOf(plurals.select(Number(value)))] ?? all.at(-1)).replace("#", written(value));
    });
}

/**
 * A text in the reader's language.
 * @param {Key} key
 * @param {Values} [values]
 */
export const say = (key, values = {}) => fill(LANGUAGES[language][key] ?? en[key] ?? key, values);

/**
 * A text whose parts have colours.
 * @param {Key} key
 * @param {Values} [values]
 * @returns {{ text: string, tone?: string }[]}
 */
export function parts(key, values = {}) {
    const text = LANGUAGES[language][key] ?? en[key] ?? key;
    const found = [];
    let end = 0;
    for (const match of text.matchAll(COLOURED)) {
        if (match.index > end) found.push({ text: fill(text.slice(end, match.index), values) });
        found.push({ text: fill(match[1], values), tone: fill(match[2], values) });
        end = match.index + match[0].length;
    }
    if (end < text.length) found.push({ text: fill(text.slice(end), values) });
    return found;
}

/**
 * What a program says: in the reader's language if the page knows the sentence, otherwise as the program wrote it.
 * @param {string} text
 * @param {LocalizedMessage | null | undefined} said
 */
export const told = (text, said) => (said && isKnown(said.key) ? say(said.key, said.values) : text);

/** Programs write without a capital and a full stop. @param {string} text */
export const asSentence = (text) => `${text[0].toUpperCase()}${text.slice(1)}${/[.!?]$/.test(text) ? "" : "."}`;

/**
 * Why a program refused something, and what one can do, as sentences.
 * @param {{ error?: string, error_said?: LocalizedMessage, hint?: string, hint_said?: LocalizedMessage }} answer
 */
export function refusal({ error, error_said: reason, hint, hint_said: help }) {
    return [told(error, reason), told(hint, help)].filter(Boolean).map(asSentence).join(" ");
}

/** Whether a text exists, for a key that came from elsewhere. @returns {key is Key} */
const isKnown = (key) => key in en;

/** The attributes that name the texts of an element, and where each text belongs. */
const PLACES = {
    "data-say": null,
    "data-say-label": "aria-label",
    "data-say-title": "title",
    "data-say-hint": "placeholder",
};

/** Writes the texts of all elements below this one that name theirs. */
export function translate(root) {
    for (const [name, attribute] of Object.entries(PLACES)) {
        for (const element of root.querySelectorAll(`[${name}]`)) {
            const text = say(element.getAttribute(name));
            if (attribute) element.setAttribute(attribute, text);
            else element.textContent = text;
        }
    }
}
