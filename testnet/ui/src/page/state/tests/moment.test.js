// One picture shows one moment, although blocks, payments, coins and the attack's record reach the page at different
// times.

import assert from "node:assert/strict";
import test from "node:test";

import { START, block, orders, modelOf, state, tip } from "./fixtures.js";

const { summaryOf } = await import("../../stage/ending.js");
const { whereIs } = await import("../money.js");
const { show } = await import("../show.js");

const PRICE = 5_000_000_000;
/** Alice forks at block a1. Her payment to Bob is in block a2. */
const HERS = [block(2, "s", "a"), block(3, "s"), block(4, "s")];
const PAYMENT = { txid: "t", seen_ms: START, from: "alice", to: "bob", nodes: [], blocks: ["a2"], height: 2 };

const record = (phase, more = {}) => ({
    started_ms: START,
    phase,
    share: 0.6,
    fork_height: 1,
    payment: "t",
    conflict: "conflict",
    coins: { inputs: 1, spent: PRICE, price: PRICE, back: [PRICE] },
    confirmations_seen: 2,
    honest_blocks: 2,
    attacker_blocks: 3,
    blocks: HERS.map(({ hash, prev, height }) => ({ hash, prev, height })),
    ...more,
});

const bob = (hash, coins) => [{ name: "bob", node: 1, tip: hash, coins }];

const WON = { type: "attack", attack: record("done", { verdict: { double_spent: true } }) };
const PUBLISHED = HERS.map((one) => ({ type: "block", block: one }));
const ROBBED = { type: "wallets", wallets: bob("s4", []) };

/** A block that reaches both nodes. */
const found = (one) => [{ type: "block", block: one }, tip(0, one), tip(1, one)];

/** Two nodes are at block a3, and Bob has his coin. `draw` applies events and returns the next picture. */
async function race(phase) {
    const wallets = bob("a3", [{ value: PRICE, count: 1, state: "unspent" }]);
    const { model: known } = await modelOf(
        state({ nodes: 2, height: 3, wallets, payments: [PAYMENT], attack: record(phase) }),
    );
    const draw = (...events) => {
        for (const event of events) known.apply(event);
        known.look();
        return show(known);
    };
    return { known, draw };
}

/** Calls `check` with each picture, in all orders of the events that end an attack. Returns the last pictures. */
async function inEachPicture(check) {
    const lost = { type: "payment", payment: { ...PAYMENT, height: null } };
    const last = [];
    for (const batches of orders([PUBLISHED, [tip(0, HERS[2])], [tip(1, HERS[2])], [lost], [ROBBED], [WON]])) {
        const { known, draw } = await race("publishing");
        for (const events of batches) check(draw(...events), known);
        last.push(draw());
    }
    return last;
}

test("Bob's coin is never both alive and struck out", async () => {
    const last = await inEachPicture(({ ending, doubleSpend: { lanes } }, { wallets }) => {
        // The last screen shows no wallets.
        assert.ok(ending || lanes[0].state !== "lost" || wallets[0].coins.length === 0);
    });
    assert.ok(last.every(({ doubleSpend }) => doubleSpend.attack.verdict && doubleSpend.lanes[0].state === "lost"));
});

test("a struck payment has no confirmations", () =>
    inEachPicture((picture, known) => {
        const place = whereIs(known.payments.get("t"), known, picture);
        assert.ok(picture.ending || picture.doubleSpend.lanes[0].state !== "lost" || place.state !== "in");
    }));

test("a payment is only in a drawn history's block", () =>
    inEachPicture((picture, known) => {
        const isDrawn = known.running.some((node) => node.tip === "a3");
        assert.ok(isDrawn || whereIs(known.payments.get("t"), known, picture).state === "lost");
    }));

test("a history that nodes follow is not secret", () =>
    inEachPicture(({ branches }) => assert.ok(branches.every(({ secret, nodes }) => !secret || nodes.length === 0))));

test("the coin is lost when the chain says so", async () => {
    const { draw } = await race("publishing");
    const { lanes } = draw(...PUBLISHED, ...found(HERS[2]), ROBBED).doubleSpend;
    assert.deepEqual([lanes[0].state, lanes[1].state], ["lost", "unspent"]);
});

test("the race is counted up to the drawn tip", async () => {
    const newer = { type: "attack", attack: record("mining", { honest_blocks: 3, confirmations_seen: 3 }) };
    for (const events of orders([...found(block(4)), newer])) {
        const { known, draw } = await race("mining");
        for (const event of events) {
            const { height, doubleSpend } = draw(event);
            assert.equal(doubleSpend.lanes[0].blocks, height - 1);
            assert.equal(known.attack.confirmations_seen, height - 1);
        }
    }
});

test("the last screen stands still", async () => {
    for (const hasWon of [true, false]) {
        const { known, draw } = await race("publishing");
        const first = draw({ type: "attack", attack: record("done", { verdict: { double_spent: hasWon } }) });

        for (let height = 4; height < 70; height += 1) draw(...found(block(height, hasWon ? "s" : "a")));
        known.moments.watched += 3_600_000;

        assert.ok(first.ending);
        for (const part of ["ending", "doubleSpend", "sentence"]) assert.deepEqual(draw()[part], first[part]);
    }
});

const paying = (txid, ms = START + 9000) => ({ type: "payment", payment: { ...PAYMENT, txid, seen_ms: ms } });

test("a new attack, scene or payment ends the last screen", async () => {
    const ways = [
        (known) => known.leaveEnding(),
        (known) => known.apply({ type: "attack", attack: record("preparing", { started_ms: START + 1 }) }),
        (known) => known.setScene(true),
        (known) => known.apply(paying("new")),
    ];
    for (const leave of ways) {
        const { known, draw } = await race("publishing");
        assert.ok(draw(WON).ending);

        leave(known);
        assert.equal(draw().ending, null);
    }
});

test("old and background payments keep the last screen", async () => {
    const { known, draw } = await race("publishing");
    assert.ok(draw(WON, paying("conflict"), paying("old", START)).ending);

    known.source.start_ms = START;
    assert.ok(draw(paying("background")).ending);
});

test("a page that reconnects gets the last screen once", async () => {
    const { known, draw } = await race("publishing");
    const snapshot = state({ nodes: 2, height: 3, attack: WON.attack });
    assert.ok(draw(snapshot).ending);
    assert.ok(draw(snapshot).ending);

    known.leaveEnding();
    assert.equal(draw(snapshot).ending, null);
});

test("the last screen says how the race ended", async () => {
    const lost = { verdict: { double_spent: false } };
    const cases = [
        [{}, /3 secret blocks have replaced the 2 that confirmed it/],
        [{ payment_height: 3 }, /replaced 2 public blocks/],
        [{ honest_blocks: 0, confirmations_seen: 0 }, /before any block confirmed it/],
        [{ ...lost, honest_blocks: 13 }, /gave up, with 3 secret blocks against 13/],
        [{ ...lost, story_said: [{ key: "story.too-late" }] }, /while Alice published/],
    ];
    for (const [more, words] of cases) {
        const { draw } = await race("publishing");
        const { ending, doubleSpend } = draw({ type: "attack", attack: { ...WON.attack, ...more } });
        assert.match(summaryOf(ending, doubleSpend.lanes), words);
    }
});

test("a dropped payment is lost only if a node says so", async () => {
    const { model: known } = await modelOf(state({ nodes: 2, height: 3 }));
    known.apply({ type: "block", block: block(2, "b", "a") });
    known.look();
    const said = (nodes) => whereIs({ ...PAYMENT, blocks: ["b2"], height: null, lost_at: nodes }, known, known.picture);

    assert.equal(said([]).text, "no node has it any more");
    assert.match(said([1]).text, /^lost with block 2/);
});

test("a payment waits until its block is drawn", async () => {
    const { model: known } = await modelOf(state({ nodes: 2, height: 1 }));
    const said = (...events) => {
        for (const event of events) known.apply(event);
        known.look();
        return whereIs(PAYMENT, known, known.picture).text;
    };
    assert.equal(said({ type: "block", block: block(2) }), "waits for a block");
    assert.equal(said(tip(0, block(2))), "in block 2, 1 confirmation");
    assert.equal(said({ type: "block", block: block(3) }), "in block 2, 1 confirmation");
    assert.equal(said(tip(0, block(3))), "in block 2, 2 confirmations");

    for (let height = 4; height < 70; height += 1) said(...found(block(height)));
    assert.equal(said(), "in block 2");
});

test("the network's state names the drawn tip", async () => {
    const condition = [{ said: { key: "condition.in-sync", values: { count: 2, height: 3 } } }];
    const { model: known } = await modelOf(state({ nodes: 2, height: 3, condition }));
    known.dirty.clear();

    for (const event of found(block(4))) known.apply(event);
    known.look();
    assert.equal(known.condition[0].said.values.height, 4);
    assert.ok(known.dirty.has("condition"));
});

test("the version that confirms stands for a payment", async () => {
    const versions = [
        { txid: "cheap", fee: 1 },
        { txid: "bumped", fee: 9, original: "cheap" },
    ];
    for (const [winner, loser, text] of [
        ["bumped", "cheap", /^replaced/],
        ["cheap", "bumped", /^not needed/],
    ]) {
        const fate = ({ txid }) => (txid === winner ? {} : { blocks: [], height: null, gone: "conflict" });
        const payments = versions.map((version) => ({ ...PAYMENT, ...version, ...fate(version) }));
        const { model: known } = await modelOf(state({ height: 2, payments }));
        known.look();

        const picture = show(known);
        assert.deepEqual(picture.payments, [known.payments.get(winner)]);
        assert.match(whereIs(known.payments.get(loser), known, picture).text, text);
    }
});
