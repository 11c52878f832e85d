import assert from "node:assert/strict";
import test from "node:test";

import { block, modelOf, state } from "./fixtures.js";

const { linkToBlock, linkToPayment } = await import("../explorers.js");

/** Nodes 1 and 2 follow branch a. Node 3 follows branch b, and node 4 has dropped it. */
async function splitNetwork() {
    const first = state({ height: 4 });
    first.blocks.push(block(2, "b", "a"), block(3, "b"), { ...block(5, "s", "a"), private: true });
    for (const node of first.nodes) node.web = node.name;
    Object.assign(first.nodes[2], { tip: "b3", height: 3 });
    first.nodes[3].other_tips = ["b3"];

    return (await modelOf(first)).model;
}

const kill = (model, index) => model.apply({ type: "node", node: { ...model.nodes.get(index), running: false } });

test("a block opens on a running node that has it", async () => {
    const model = await splitNetwork();
    assert.equal(linkToBlock(model, { hash: "a2" }), "node-1/block/a2");
    assert.equal(linkToBlock(model, { hash: "b2" }), "node-3/block/b2");
    assert.equal(linkToBlock(model, { hash: "s5" }), null);

    kill(model, 2);
    assert.equal(linkToBlock(model, { hash: "b2" }), "node-4/block/b2");

    kill(model, 3);
    assert.equal(linkToBlock(model, { hash: "b2" }), null);
});

test("a payment opens on a running node that has it", async () => {
    const model = await splitNetwork();
    const link = (payment) => linkToPayment(model, { txid: "t", height: null, ...payment });
    assert.equal(link({ nodes: [1] }), "node-2/tx/t");
    assert.equal(link({ nodes: [1], blocks: ["b2"] }), "node-3/tx/t");
    assert.equal(link({ lost_at: [3] }), "node-4/tx/t");
    assert.equal(link({ height: 1, blocks: ["forgotten"] }), "node-1/tx/t");
    assert.equal(link({}), null);

    kill(model, 2);
    assert.equal(link({ blocks: ["b2"] }), "node-4/tx/t");
});
