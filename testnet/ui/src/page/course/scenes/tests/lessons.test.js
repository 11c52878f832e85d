import assert from "node:assert/strict";
import test from "node:test";

import "../../../state/tests/fixtures.js";

const { lostByTheory } = await import("../lessons.js");

test("the share of lost blocks is that of the lab", () => {
    const percent = (miners, delay) => Math.round(1000 * lostByTheory(miners, delay)) / 10;
    assert.deepEqual([percent(12, 0.725), percent(20, 0.5), percent(12, 0)], [38.4, 31.6, 0]);
});
