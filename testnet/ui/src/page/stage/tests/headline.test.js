import assert from "node:assert/strict";
import test from "node:test";
import "../../state/tests/fixtures.js";

const { chanceInWords, statusOf } = await import("../headline.js");

test("the status appears only if something is unusual", () => {
    const sentence = (key) => ({ said: { key: `condition.${key}`, values: { count: 2, height: 7 } } });
    const status = (...keys) => statusOf({ condition: keys.map(sentence) });

    assert.equal(status("mining"), "");
    assert.equal(status("in-sync", "held"), "");
    assert.equal(status("in-sync", "paused"), "2 nodes are in sync at block 7. The miners are paused.");
});

test("no chance is rounded to certainty", () => {
    const chances = [0.99999, 0.9953, 0.000001].map((chance) => chanceInWords(chance).replace(/\s/g, " "));
    assert.deepEqual(chances, ["above 99.99 %", "99.53 %", "below 0.01 %"]);
});
