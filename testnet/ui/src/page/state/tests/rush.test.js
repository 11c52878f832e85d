import assert from "node:assert/strict";
import { test } from "node:test";

import { drawnPayments, nextBlocks, paymentsAhead } from "../rush.js";

/** A block whose payments have these fee rates, and are named after them. */
const block = (...rates) => ({
    count: rates.length,
    maxfeerate: rates[0],
    minfeerate: rates.at(-1),
    transactions: rates.map((feerate) => ({ txid: `tx${feerate}`, feerate })),
});
const BLOCKS = [block(90, 80), block(70, 60), block(50, 40), block(30, 1)];

test("the last drawn block stands for all others", () => {
    assert.deepEqual(nextBlocks(BLOCKS, 4), BLOCKS);
    assert.deepEqual(nextBlocks(BLOCKS, 3), [BLOCKS[0], BLOCKS[1], { ...block(50, 40, 30, 1), isRest: true }]);
});

test("a person's payment is drawn however far back it waits", () => {
    const drawn = drawnPayments(block(50, 40, 30, 1).transactions, 3, ({ txid }) => txid === "tx1");
    assert.deepEqual(drawn, block(50, 40, 1).transactions);
});

test("only a payment that misses the next block has others ahead", () => {
    const model = { crowd: { queue: { blocks: BLOCKS } } };
    const ahead = ["tx80", "tx70", "tx1", "unknown"].map((txid) => paymentsAhead(model, txid));
    assert.deepEqual(ahead, [0, 2, 7, 0]);
    assert.equal(paymentsAhead({ crowd: null }, "tx1"), 0);
});
