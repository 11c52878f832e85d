import assert from "node:assert/strict";
import test from "node:test";

import { START, block, modelOf, state } from "./fixtures.js";

test("an earlier state is a jump", async () => {
    const { model: known } = await modelOf(state({ height: 5, time_ms: START + 60_000 }));
    assert.equal(known.isElsewhere(state({ time_ms: START + 61_000 })), false);
    assert.equal(known.isElsewhere(state({ time_ms: START + 59_000 })), true);
    const other = state({ time_ms: START + 61_000 });
    other.network.genesis = "b0";
    assert.equal(known.isElsewhere(other), true, "another network");
});

test("events tell how late it is", async () => {
    const { model: known } = await modelOf();
    known.apply({ type: "block", block: block(9) });
    assert.equal(known.isElsewhere(state({ time_ms: START + 8000 })), true);
});

test("news from the future are forgotten", async () => {
    const { model: known, source } = await modelOf();
    known.tell("early");
    source.ms += 5000;
    known.tell("late");
    known.apply({ type: "pulse", kind: "block", id: "a1", to: 0, time_ms: START + 5000 });
    known.forgetAfter(START + 1000);
    assert.deepEqual(
        known.news.map(({ text }) => text),
        ["early"],
    );
    assert.equal(known.ways.size, 0);
});

test("a network of hundreds has one history", async () => {
    const { model: known } = await modelOf(state({ nodes: 500, height: 20 }));
    known.apply({ type: "block", block: block(21) });
    for (let node = 0; node < 200; node += 1)
        known.apply({ type: "tip", node, hash: "a21", height: 21, reorg_depth: 0 });
    known.look();
    const { branches, groups } = known.picture;
    assert.deepEqual(
        branches.map(({ tip, nodes }) => [tip, nodes.length]),
        [["a21", 500]],
    );
    assert.deepEqual(
        groups.map((group) => group.length),
        [500],
    );
});

test("payments of a scene outlive others", async () => {
    const { model: known } = await modelOf();
    known.keep("p0");
    for (let number = 0; number < 100; number += 1)
        known.apply({ type: "payment", payment: { txid: `p${number}`, seen_ms: START + number } });
    assert.deepEqual(
        [known.payments.size, known.payments.has("p0"), known.payments.has("p80"), known.payments.has("p81")],
        [20, true, false, true],
    );
});

test("blocks from before the start are no intervals", async () => {
    const { model: known, source } = await modelOf(state({ height: 9, time_ms: START + 10_000 }));
    const ten = { expected_seconds: 1, seconds: [1, 1, 1, 1, 1, 1, 1, 1, 1] };
    known.apply({ type: "intervals", ...ten });
    assert.equal(known.intervals.seconds.length, 9, "real nodes took their time for them");
    source.start_ms = START + 9000;
    known.apply({ type: "intervals", ...ten });
    assert.deepEqual(known.intervals.seconds, []);
    for (const height of [10, 11, 12]) known.apply({ type: "block", block: block(height) });
    known.apply({ type: "intervals", expected_seconds: 1, seconds: [...ten.seconds, 5, 6, 7] });
    assert.deepEqual(known.intervals.seconds, [6, 7]);
});
