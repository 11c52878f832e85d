import assert from "node:assert/strict";
import test from "node:test";
import "./room.js";

const { Play } = await import("../play.js");
const { scenesFor } = await import("../scenes.js");

test("an attack may go on in another window", async () => {
    const sent = [];
    const source = /** @type {any} */ ({ control: async (action) => sent.push(action) });
    const card = /** @type {any} */ ({ tell() {}, answer() {}, offer() {} });
    const room = /** @type {any} */ ({ attack: { phase: "shipped", waits_for: "shipped" } });
    const play = new Play(card, room, source);
    const end = scenesFor(source, () => true).find(({ id }) => id === "attack").play(play, true);
    room.attack = { phase: "done", waits_for: null };
    play.look();
    await end;
    assert.deepEqual(sent, []);
});
