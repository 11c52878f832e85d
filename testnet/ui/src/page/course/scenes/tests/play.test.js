import assert from "node:assert/strict";
import test from "node:test";
import { setImmediate as settled } from "node:timers/promises";
import { block, modelOf, state } from "../../../state/tests/fixtures.js";

const { Play } = await import("../play.js");
const { scenesFor } = await import("../scenes.js");

test("an attack may go on in another window", async () => {
    const sent = [];
    const source = /** @type {any} */ ({ control: async (action) => sent.push(action) });
    const card = /** @type {any} */ ({ tell() {}, answer() {}, offer() {} });
    const { model } = await modelOf(state({ attack: { phase: "shipped", waits_for: "shipped" } }));
    const play = new Play(card, model, source);
    const end = scenesFor(source, () => true)
        .find(({ id }) => id === "attack")
        .play(play, true);
    model.attack = { phase: "done", waits_for: null };
    play.look();
    await end;
    assert.deepEqual(sent, []);
});

/**
 * Lets a scene begin while the nodes have these tips. The nodes then agree on a7, which comes before their tips do.
 * Returns how many blocks the scene mined.
 */
async function blocksToCalm(blocks, tips) {
    const told = state({ height: 5 });
    told.blocks.push(...blocks);
    for (const [index, node] of told.nodes.entries()) node.tip = tips[index];
    const { model } = await modelOf(told);
    let mined = 0;
    const source = /** @type {any} */ ({
        control: async (action) => ({ ok: true, hash: action === "mine" ? `a${6 + ++mined}` : null }),
    });
    const play = new Play(/** @type {any} */ ({ offer() {} }), model, source);
    const take = async (...events) => {
        for (const event of events) model.apply(event);
        model.look();
        model.dirty.clear();
        play.look();
        await settled();
    };
    await take();
    const calm = play.calm();
    await settled();
    await take({ type: "block", block: block(7) });
    await take(...tips.map((_, node) => ({ type: "tip", node, hash: "a7", height: 7 })));
    await calm;
    return mined;
}

test("a scene mines one block to end a tie, and none to end another fork", async () => {
    assert.equal(await blocksToCalm([block(6), block(6, "b", "a")], ["a6", "a6", "b6", "b6"]), 1);
    assert.equal(await blocksToCalm([block(6), block(7), block(6, "b", "a")], ["a7", "a7", "b6", "b6"]), 0);
});

test("a step that stays impossible ends its scene", async (context) => {
    let now = 0;
    context.mock.method(performance, "now", () => now);
    const play = new Play(/** @type {any} */ ({ offer() {} }), null, null);
    const problem = play.run(() =>
        play.until(
            () => false,
            () => now !== 5000,
        ),
    );

    for (now of [1000, 5000, 7000]) play.look();
    assert.notEqual(play.waiting, null);

    now = 9000;
    play.look();
    assert.match(await problem, /cannot go on/);
});
