import assert from "node:assert/strict";
import test from "node:test";

import { condense } from "../condense.js";

const many = (count, make) => Array.from({ length: count }, (_, index) => make(index));

test("few events stay as they are", () => {
    const events = many(100, (index) => ({ type: "node", node: { index: 0, height: index } }));
    assert.deepEqual(condense(events), events);
});

test("of many events about a node the last one stays", () => {
    const events = many(5000, (index) => ({ type: "node", node: { index: index % 7, height: index } }));
    const kept = condense(events);
    assert.deepEqual(
        kept.map(({ node }) => node.height),
        many(7, (index) => 4993 + index),
    );
});

test("a state replaces all events before it", () => {
    const state = { type: "state" };
    assert.deepEqual(condense([{ type: "notice", text: "old" }, state, { type: "notice", text: "new" }]), [
        state,
        { type: "notice", text: "new" },
    ]);
});

test("the order of different events stays", () => {
    const events = many(900, (index) =>
        index % 2 === 0 ? { type: "tip", node: 0, height: index } : { type: "pulse", id: String(index) },
    );
    const kept = condense(events);
    assert.equal(kept.filter(({ type }) => type === "pulse").length, 240);
    assert.equal(
        kept.findIndex(({ type }) => type === "tip"),
        kept.length - 2,
    );
});
