// Reads the numbers and amounts that people type, and writes amounts into fields, as the page's language does.
//
// A single point or comma starts the decimals, because some keypads have only one of them. But if the language writes
// that sign between thousands, and three digits follow, the text has two readings and is refused. So no text is one
// number in English and another in German.

import { figure, say } from "./words.js";

/** A point or a comma. */
const [, SEPARATOR] = figure(0.5);
/** Digits with at most one point or comma. */
const PLAIN = /^(?=.*\d)(?<whole>\d*)(?:(?<sign>[.,])(?<fraction>\d*))?$/;
/** Thousands with one sign between them, and perhaps decimals after the other sign. */
const GROUPED = /^(?<whole>[1-9]\d{0,2}(?<sign>[.,])\d{3}(?:\k<sign>\d{3})*)(?:(?!\k<sign>)[.,](?<fraction>\d*))?$/;
const UNIT = /\s*(?:tally|(?<isInNotches>notch|notches))$/i;
/** A notch is the last of these digits of a TALLY. */
const DECIMALS = 8;
/** A transaction has eight bytes for an amount. */
const MAX_NOTCHES = 2n ** 64n - 1n;

/**
 * Reads a number that is not negative. Returns its digits before and after the decimal separator, or a sentence that
 * says how to write it.
 * @param {string} text
 * @returns {{ whole?: string, fraction?: string, problem?: string }}
 */
export function readNumber(text) {
    const plain = PLAIN.exec(text)?.groups;
    const digits = plain ?? GROUPED.exec(text)?.groups;
    if (!digits) return { problem: say("number.unreadable", { text }) };

    const whole = String(BigInt(digits.whole.replace(/\D/g, "")));
    const fraction = (digits.fraction ?? "").replace(/0+$/, "");

    // On a German page, 1.000 is a thousand to one reader and one to another.
    if (plain?.fraction?.length === 3 && plain.sign !== SEPARATOR && whole !== "0") {
        const readings = { large: whole + plain.fraction, small: fraction ? whole + SEPARATOR + fraction : whole };
        return { problem: say("number.ambiguous", { text, ...readings }) };
    }
    return { whole, fraction };
}

/**
 * Reads an amount in TALLY, or in notches if it has that unit. `tally` is the amount as controls take it.
 * @param {string} typed
 * @returns {{ notches?: bigint, tally?: string, problem?: string }}
 */
export function readAmount(typed) {
    const text = typed.trim();
    const { whole, fraction, problem } = readNumber(text.replace(UNIT, ""));
    if (problem) return { problem };

    const decimals = UNIT.exec(text)?.groups.isInNotches ? 0 : DECIMALS;
    if (fraction.length > decimals) return { problem: say("number.too-exact", { text }) };

    const notches = BigInt(whole + fraction.padEnd(decimals, "0"));
    if (notches > MAX_NOTCHES) return { problem: say("number.too-large", { text }) };
    return { notches, tally: inTally(notches, ".", 0) };
}

/**
 * An amount with all its digits, as `readAmount` reads it.
 * @param {bigint} notches
 * @param {number} [leastDecimals]
 */
export const writeAmount = (notches, leastDecimals = 0) => inTally(notches, SEPARATOR, leastDecimals);

/**
 * @param {bigint} notches
 * @param {string} separator
 * @param {number} leastDecimals
 */
function inTally(notches, separator, leastDecimals) {
    const digits = String(notches).padStart(DECIMALS + 1, "0");
    const whole = digits.slice(0, -DECIMALS);
    const fraction = digits.slice(-DECIMALS).replace(/0+$/, "").padEnd(leastDecimals, "0");
    return fraction ? whole + separator + fraction : whole;
}
