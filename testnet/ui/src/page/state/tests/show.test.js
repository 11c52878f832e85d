// Only what is true now is on the stage. What is over stays until the audience has read it, and never comes back.

import assert from "node:assert/strict";
import test from "node:test";

import { START, block, modelOf, state } from "./fixtures.js";

const { show } = await import("../show.js");

const WALLETS = [
    { name: "alice", node: 0 },
    { name: "bob", node: 2 },
];
const PAYMENT = { txid: "t", seen_ms: START + 1500, from: "alice", to: "bob", nodes: [0, 1, 2, 3], blocks: [] };
const attack = (phase, more = {}) => ({
    started_ms: START,
    phase,
    attacker_blocks: 3,
    honest_blocks: 2,
    node: { name: "attacker" },
    blocks: [],
    ...more,
});

/** A page whose clocks the test sets. */
async function page(first = state({ height: 1, wallets: WALLETS })) {
    const { model: known, source } = await modelOf(first);
    let now = 1000;
    performance.now = () => now;
    known.look();
    return {
        known,
        source,
        apply: (event) => {
            known.apply(event);
            known.look();
        },
        /** Lets time pass, for the network and the audience. */
        pass: (ms) => {
            now += ms;
            source.ms += ms;
            return known.moments.pass(known);
        },
        shown: () => {
            known.look();
            return show(known);
        },
        said() {
            return this.shown()
                .sentence.map(({ text }) => text)
                .join("");
        },
    };
}

test("an attacker who pays stays cut off", async () => {
    const stage = await page();
    const prepares = (more) => stage.apply({ type: "attack", attack: attack("preparing", more) });
    prepares({ allowed: "preparing" });
    assert.equal(stage.shown().attacker?.isOpen, true);
    prepares({ allowed: "preparing", waits_for: "paying" });
    assert.equal(stage.shown().attacker?.isOpen, false);
    prepares({ allowed: "paying" });
    assert.equal(stage.shown().attacker?.isOpen, false);
});

test("a secret block is apart from the public history", async () => {
    const secret = { hash: "s2", prev: "a1", height: 2 };
    const stage = await page();
    stage.apply({ type: "attack", attack: attack("mining", { blocks: [secret] }) });
    const { branches, places } = stage.shown();
    assert.deepEqual(
        branches.map(({ tone, work, nodes, secret: isSecret }) => [tone, work, nodes.length, isSecret]),
        [
            ["a", 0, 4, false],
            ["red", 1, 0, true],
        ],
    );
    assert.deepEqual([places.get("a1")?.lane, places.get("s2")?.lane], [0, 1]);
    stage.known.apply({ type: "block", block: block(2) });
    for (let node = 0; node < 4; node += 1) stage.apply({ type: "tip", node, hash: "a2", height: 2, reorg_depth: 0 });
    assert.deepEqual(
        stage.shown().branches.map(({ tone, work }) => [tone, work]),
        [
            ["a", 1],
            ["red", 1],
        ],
    );
});

test("a stopped attacker shows nothing", async () => {
    const stage = await page();
    stage.apply({ type: "attack", attack: attack("mining") });
    assert.equal(stage.shown().attacker?.text, "3 secret");
    stage.apply({ type: "attack", attack: attack("done") });
    assert.equal(stage.shown().attacker, null);
    assert.equal(stage.said(), "The attack was stopped before its end.");
});

test("an interrupted attack says what became of the payment", async () => {
    const stage = await page();
    const payment = { key: "story.payment-stays", values: { n: 2 } };
    stage.apply({ type: "attack", attack: attack("mining") });
    stage.apply({ type: "attack", attack: attack("done", { payment_said: payment }) });
    assert.equal(stage.said(), "The attack ended early. Bob keeps the payment, which has 2 confirmations.");
});

test("a terminal's attack has the usual sentence", async () => {
    const stage = await page();
    stage.apply({ type: "attack", attack: attack("preparing", { waits_for_enter: "paying", is_paused: true }) });
    assert.equal(stage.said(), "Alice has cut off a node of her own. Now she pays Bob, through another one.");
    assert.equal(stage.shown().attacker?.isOpen, false);
});

test("an attacker who loses her lead stays secret", async () => {
    const stage = await page();
    stage.apply({ type: "attack", attack: attack("shipped", { waits_for: "publishing", is_paused: true }) });
    stage.known.published = START;
    assert.match(stage.said(), /^Alice publishes/);

    stage.apply({ type: "attack", attack: attack("shipped", { honest_blocks: 3 }) });
    assert.match(stage.said(), /until she has more work and more blocks/);
    assert.equal(stage.shown().attacker?.isOpen, false);
});

test("an attack from before the page was opened is no news", async () => {
    const stage = await page(state({ height: 1, attack: attack("done", { verdict: { double_spent: true } }) }));
    assert.equal(stage.said(), "4 nodes write one history, block by block.");
});

test("a scene is not about the attack before it", async () => {
    const stage = await page();
    stage.known.setScene(true);
    stage.apply({ type: "payment", payment: PAYMENT });
    stage.apply({ type: "attack", attack: attack("done", { payment: PAYMENT.txid }) });
    assert.equal(stage.shown().payments.length, 1);
    stage.known.setScene(true);
    assert.deepEqual(stage.shown().payments, []);
});

test("an attack that a scene has stopped is no news", async () => {
    const stage = await page();
    stage.apply({ type: "attack", attack: attack("mining") });
    stage.known.setScene(true);
    stage.known.question = "Can she?";
    stage.apply({ type: "attack", attack: attack("done") });
    assert.equal(stage.said(), "Can she?");
});

test("a phone's find is a short feast", async () => {
    const stage = await page();
    const find = (height, miner) => {
        stage.known.apply({ type: "block", block: { ...block(height), miner } });
        stage.apply({ type: "tip", node: 4, hash: `a${height}`, height, reorg_depth: 0 });
    };
    stage.apply({ type: "node", node: { index: 4, name: "Mia", phone: true, running: true, height: 1, tip: "a1" } });
    stage.apply({ type: "link", link: { a: 3, b: 4, state: "up" } });
    find(2, "node-1");
    assert.equal(stage.shown().found, null);
    find(3, "Mia");
    assert.deepEqual([stage.said(), stage.shown().found.node], ["Mia found block 3!", 4]);
    stage.apply({ type: "speed", speed: 0 });
    assert.equal(stage.pass(4000), true);
    assert.equal(stage.shown().found, null);
});

test("a longer history is longer in a sketch, too", async () => {
    const { heightsShown } = await import("../../course/scenes/sketch.js");
    assert.deepEqual(
        [heightsShown(10, 2, 4), heightsShown(10, 4, 4)],
        [
            [11, 12],
            [11, 12, 13, 14],
        ],
    );
    assert.deepEqual(
        [heightsShown(10, 8, 9), heightsShown(10, 9, 9)],
        [
            [11, null, 18],
            [11, null, 18, 19],
        ],
    );
});

test("while the miners are paused, one can explain what has ended", async () => {
    const stage = await page();
    for (const hash of ["a2", "b2"]) stage.known.apply({ type: "block", block: { ...block(2, hash[0], "a") } });
    stage.apply({ type: "tip", node: 0, hash: "a2", height: 2, reorg_depth: 0 });
    stage.apply({ type: "tip", node: 1, hash: "b2", height: 2, reorg_depth: 0 });
    assert.equal(stage.pass(1000), true, "it is drawn again, although nothing happens");
    assert.equal(stage.said(), "Two blocks at once: the next block decides which one stays.");
    stage.apply({ type: "block", block: block(3) });
    for (const node of [0, 1, 2, 3]) stage.apply({ type: "tip", node, hash: "a3", height: 3, reorg_depth: 1 });
    stage.apply({ type: "speed", speed: 0 });
    stage.pass(100_000);
    assert.equal(stage.said(), "One history again: the other one is dropped.");
    stage.apply({ type: "speed", speed: 1 });
    stage.pass(20_000);
    assert.equal(stage.said(), "4 nodes write one history, block by block.");
});

test("people read about a payment in their own time", async () => {
    const stage = await page();
    stage.apply({ type: "payment", payment: PAYMENT });
    assert.match(stage.said(), /^Alice pays Bob/);
    stage.known.apply({ type: "block", block: block(2) });
    for (let node = 0; node < 4; node += 1)
        stage.known.apply({ type: "tip", node, hash: "a2", height: 2, reorg_depth: 0 });
    // A fast network: minutes pass between two drawings.
    stage.source.ms += 600_000;
    stage.apply({ type: "payment", payment: { ...PAYMENT, nodes: [], blocks: ["a2"], height: 2 } });
    assert.equal(stage.said(), "Block 2 has Alice's payment: now it is part of the history.");
    stage.pass(10_000);
    assert.equal(stage.said(), "4 nodes write one history, block by block.");
});

test("payments of chance do not speak", async () => {
    const stage = await page();
    stage.source.start_ms = START;
    stage.apply({ type: "payment", payment: PAYMENT });
    assert.equal(stage.said(), "4 nodes write one history, block by block.");
    stage.known.keep("t");
    assert.match(stage.said(), /^Alice pays Bob/);
    stage.known.setScene(true);
    assert.deepEqual(stage.shown().payments, [], "a scene shows only its own");
});

test("with many blocks a second, the sentence stays", async () => {
    const stage = await page();
    const said = new Set();
    for (let height = 2; height < 30; height += 1) {
        stage.known.apply({ type: "block", block: block(height) });
        for (let node = 0; node < 4; node += 1)
            stage.known.apply({ type: "tip", node, hash: `a${height}`, height, reorg_depth: 0 });
        stage.apply({ type: "payment", payment: { ...PAYMENT, txid: `t${height}` } });
        stage.pass(200);
        if (height > 10) said.add(stage.said());
    }
    assert.deepEqual([...said], ["4 nodes write one history, faster than one can read."]);
});

test("the details give every branch a lane, and the most work the first one", async () => {
    const { sort } = await import("../branches.js");
    const one = (hash, prev, height, work, more = {}) => ({
        hash,
        prev,
        height,
        work: String(work).padStart(64, "0"),
        seen_ms: START,
        ...more,
    });
    const blocks = [
        one("g", "", 0, 1),
        one("a1", "g", 1, 2),
        one("a2", "a1", 2, 3),
        one("b1", "g", 1, 5),
        one("c1", "g", 1, 2),
        one("p3", "a2", 3, 0, { private: true }),
    ];
    const first = state({ height: 0 });
    const nodes = first.nodes.map((node, index) => ({ ...node, tip: ["a2", "a1", "b1", "g"][index] }));
    const { model: known } = await modelOf({ ...first, blocks, nodes });
    known.look();
    const { main, lanes, letters } = sort(known, null);
    assert.equal(main, "b1");
    const places = Object.fromEntries([...lanes].map(([hash, { lane, kind }]) => [hash, `${lane} ${kind}`]));
    assert.deepEqual(places, { g: "0 main", b1: "0 main", a1: "1 fork", a2: "1 fork", p3: "1 private", c1: "2 stale" });
    assert.deepEqual([...letters.values()], ["B", "B", "A", "A"]);
});

test("a refused branch is a history of its own, and never the main chain", async () => {
    const { sort } = await import("../branches.js");
    const { known, apply } = await page();
    apply({ type: "block", block: block(2, "b", "a") });
    apply({ type: "tip", node: 3, hash: "b2", height: 2, reorg_depth: 0 });
    const values = { count: 3, numbers: "1 to 3", height: 2, rule: "BLK-06", followers: [3] };
    apply({ type: "condition", condition: [{ said: { key: "condition.refused", values } }] });

    const { branches, sentence } = show(known);
    const text = sentence.map((part) => part.text).join("");
    assert.equal(text, "Nodes 1 to 3 refuse block 2: its reward is too high (rule BLK-06).");
    assert.deepEqual(branches[0].nodes, [0, 1, 2]);
    assert.equal(branches[1].tone, "red");
    assert.equal(sort(known, "b2").main, "a1");
});
