import assert from "node:assert/strict";
import test from "node:test";

globalThis.location = /** @type {any} */ ({ search: "?language=de" });
const { LANGUAGES, figure, language, parts, refusal, say } = await import("../words.js");

test("the address chooses the language", () => {
    assert.equal(language, "de");
    assert.equal(say("language"), "Deutsch");
    assert.equal(figure(0.51), "0,5");
});

test("values, plurals and colours are filled in", () => {
    /** @type {any} */ (LANGUAGES.de)["test"] = "[{who}](red) hat {n|einen Block|# Blöcke}.";
    const key = /** @type {any} */ ("test");
    assert.deepEqual(parts(key, { who: "Alice", n: 1 }), [
        { text: "Alice", tone: "red" },
        { text: " hat einen Block." },
    ]);
    assert.equal(parts(key, { who: "Alice", n: 3 }).at(-1)?.text, " hat 3 Blöcke.");
});

test("a refusal becomes sentences, in the reader's language if the page knows them", () => {
    assert.equal(refusal({ error: "node-1 is down", hint: "start it first" }), "Node-1 is down. Start it first.");
    assert.equal(refusal({ error: "Nothing runs." }), "Nothing runs.");
    const said = { key: "block.mined-by", values: { miner: { key: "block.unknown" } } };
    assert.equal(refusal({ error: "unknown", error_said: said }), "Gefunden von einem unbekannten Miner.");
});
