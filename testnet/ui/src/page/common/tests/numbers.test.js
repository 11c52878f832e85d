import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import test from "node:test";

/** The module as a page in this language has it. A module reads the language once, so each gets its own words.js. */
async function load(language) {
    globalThis.location = /** @type {any} */ ({ search: `?language=${language}` });
    const words = new URL(`../words.js?${language}`, import.meta.url).href;
    const source = readFileSync(new URL("../numbers.js", import.meta.url), "utf8").replace("./words.js", words);
    return import(`data:text/javascript,${encodeURIComponent(source)}`);
}

const en = await load("en");
const de = await load("de");

test("an amount with one reading works in every language", () => {
    const amounts = {
        2.5: ["2.5", "2,5", " 2,50 ", "2,5000000000", "2,5 TALLY", "2.5tally", "250000000notch", "250.000.000 notches"],
        1297.5: ["1297,5", "1.297,50", "1,297.50", "1.297,500"],
        1000: ["1000", "1.000,00", "1,000.", "1000,"],
        1000000: ["1.000.000", "1,000,000"],
        0.001: ["0.001", "0,001", ".001", ",001"],
        1.2345: ["1.2345", "1,2345"],
        99999999.99999999: ["99.999.999,99999999"],
    };
    for (const [tally, texts] of Object.entries(amounts)) {
        for (const text of texts) {
            assert.equal(en.readAmount(text).tally, tally, text);
            assert.equal(de.readAmount(text).tally, tally, text);
        }
    }
});

test("three decimals need the language's own separator", () => {
    assert.equal(en.readAmount("1.000").tally, "1");
    assert.equal(de.readAmount("1,000").tally, "1");
    assert.equal(de.readAmount("1,125").notches, 112_500_000n);

    assert.deepEqual(en.readAmount("1,000"), { problem: "“1,000” can mean two numbers. Write 1000 or 1." });
    assert.deepEqual(de.readAmount("1.250 TALLY"), {
        problem: "„1.250“ kann zwei Zahlen bedeuten. Schreibe 1250 oder 1,25.",
    });
    assert.match(de.readAmount("1000.000").problem, /zwei Zahlen/);
});

test("anything else is refused with a reason", () => {
    for (const text of ["", ",", "much", "-1", "1e3", "1 000", "1.2.3", "1,00,000", "12.34,5", "0.100,5", "1.000.00"])
        assert.match(en.readAmount(text).problem, /is not a number/, text);

    assert.match(en.readAmount("0.000000001").problem, /too many decimals/);
    assert.match(en.readAmount("1.5notch").problem, /too many decimals/);
    assert.match(en.readAmount("184467440737.09551616").problem, /too large/);
});

test("a page reads the amounts that it writes", () => {
    assert.equal(de.writeAmount(250_000_000n), "2,5");
    assert.equal(en.writeAmount(500_000_000n, 2), "5.00");

    for (const { readAmount, writeAmount } of [en, de]) {
        for (const notches of [0n, 1n, 112_500_000n, 100_000_000_000n, 2n ** 64n - 1n])
            assert.equal(readAmount(writeAmount(notches)).notches, notches);
    }
});
