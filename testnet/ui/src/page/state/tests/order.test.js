// A real network tells a block and the nodes' new tips in separate events, and in any order. The page is drawn between
// them.

import assert from "node:assert/strict";
import test from "node:test";

import { START, block, orders, modelOf, state, tip } from "./fixtures.js";

const { whereIs } = await import("../money.js");
const { show } = await import("../show.js");

/** Nodes 1 and 2 follow block a1, and nodes 3 and 4 block b1. The audience has seen this. */
async function tie() {
    performance.now = () => 0;
    const { model: known } = await modelOf(state({ height: 1 }));
    const rival = block(1, "b", "a");
    for (const event of [{ type: "block", block: rival }, tip(2, rival), tip(3, rival)]) known.apply(event);
    known.look();

    performance.now = () => 1000;
    return known;
}

const NEXT = block(2, "b");
const DECISIONS = orders([{ type: "block", block: NEXT }, ...[0, 1, 2, 3].map((node) => tip(node, NEXT))]);

/** Calls `check` with each picture, in all orders of the events that decide the tie. */
async function inEachPicture(check) {
    for (const events of DECISIONS) {
        const known = await tie();
        for (const event of events) {
            known.apply(event);
            known.look();
            check(show(known), known);
        }
    }
}

test("the block that decides a tie is never grey", () =>
    inEachPicture(({ places, tints }) => {
        assert.notEqual(places.get("b2")?.tone, "lost");
        assert.notEqual(tints.get("b2"), "lost");
    }));

test("the winning history is always there", () =>
    inEachPicture(({ branches }) => assert.ok(branches.some(({ blocks }) => blocks.has("b1")))));

test("a payment in the deciding block never seems dropped", () =>
    inEachPicture((picture, known) => {
        const payment = { txid: "t", seen_ms: START, nodes: [0], blocks: ["b2"] };
        assert.notEqual(whereIs(payment, known, picture).state, "back");
    }));

test("a branch that wins from behind does not stay grey", async () => {
    const known = await tie();
    const third = [block(1, "c", "a"), block(2, "c")];
    for (const one of third) known.apply({ type: "block", block: one });
    known.look();

    for (const node of [0, 1, 2, 3]) known.apply(tip(node, third[1]));
    known.look();
    assert.deepEqual([...show(known).tints], []);
});
