import assert from "node:assert/strict";
import test from "node:test";

import "./fixtures.js";

const { rowOf } = await import("../lanes.js");

const COLUMNS = 4;
const LENGTHS = Array.from({ length: 31 }, (_, index) => index + 1);

const widthOf = ({ indent, after }) => indent + after.length;
const blocksOf = ({ before, after }) => after.reduce((sum, { count }) => sum + count, 1 + (before?.count ?? 0));

test("the longer history is drawn longer, and no block is lost", () => {
    for (const honest of LENGTHS) {
        for (const hers of LENGTHS) {
            for (const paidIn of LENGTHS.slice(0, honest)) {
                const longest = Math.max(honest, hers);
                const upper = rowOf({ blocks: honest, paidIn }, longest, COLUMNS);
                const lower = rowOf({ blocks: hers, paidIn: 1 }, longest, COLUMNS);

                assert.ok(widthOf(upper) <= COLUMNS);
                assert.equal(Math.sign(widthOf(upper) - widthOf(lower)), Math.sign(honest - hers));
                assert.deepEqual([blocksOf(upper), blocksOf(lower)], [honest, hers]);
            }
        }
    }
});

test("a long history folds once", () => {
    const { after } = rowOf({ blocks: 12, paidIn: 1 }, 12, COLUMNS);
    assert.deepEqual(
        after.map(({ count }) => count),
        [8, 1, 1, 1],
    );
});

test("a history without blocks has no cells", () => {
    assert.deepEqual(rowOf({ blocks: 0, paidIn: null }, 10, COLUMNS), { before: null, indent: 0, after: [] });
});
