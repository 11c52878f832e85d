import assert from "node:assert/strict";
import test from "node:test";

import { beginningOf, read, withRests } from "../address.js";
import { sharesOf } from "../presets.js";

test("an address names a view, a scene, a lab or a world", () => {
    assert.deepEqual(read(""), { view: "" });
    for (const view of ["start", "more", "details"]) assert.deepEqual(read(`#${view}`), { view });
    assert.deepEqual(read("#scene=fork"), { scene: "fork" });
    assert.deepEqual(read("#lab=double-spend"), { lab: "double-spend" });
    assert.deepEqual(read("#v1&seed=7&at=2500"), { link: "v1&seed=7&at=2500" });
});

test("in a lecture, the address also has the network in which it began", () => {
    assert.deepEqual(read("#lecture"), { view: "lecture" });
    assert.deepEqual(read("#lecture=90&step=7"), { lecture: "lecture=90&step=7", link: undefined });
    assert.deepEqual(read("#lecture=own&v1&seed=7&nodes=5"), { lecture: "lecture=own", link: "v1&seed=7&nodes=5" });
    assert.equal(beginningOf("v1&seed=7&do=3:mine-1&at=5"), "v1&seed=7");
});

test("a pasted link may have spaces and escapes", () => {
    assert.deepEqual(read(" https://example.org/play.html#v1%26seed=7 \n"), { link: "v1&seed=7" });
    assert.deepEqual(read("v1&seed=7"), { link: "v1&seed=7" });
    assert.deepEqual(read("#100%"), { link: "100%" });
});

test("the address changes less than 100 times in 30 s, and is right in the end", (context) => {
    context.mock.timers.enable({ apis: ["setTimeout"] });
    const written = [];
    let moment = 0;
    const follow = withRests(() => written.push(moment));
    for (; moment < 3000; moment += 1) {
        follow();
        context.mock.timers.tick(10);
    }
    assert.equal(written[0], 0);
    assert.ok(written.length > 30 && written.length < 100, String(written.length));
    follow();
    context.mock.timers.tick(1000);
    assert.equal(written.at(-1), 3000);
    const { length } = written;
    context.mock.timers.tick(10_000);
    assert.equal(written.length, length);
});

test("hash rates have the chosen shares", () => {
    const share = (all, index) => all[index] / all.reduce((sum, one) => sum + one, 0);
    for (const nodes of [2, 10, 500]) {
        const all = sharesOf("big", nodes, "");
        assert.equal(all.length, nodes);
        assert.ok(Math.abs(share(all, 0) - 0.4) < 0.01, `${nodes}: ${share(all, 0)}`);
    }
    assert.equal(sharesOf("pools", 3, "").length, 3);
    assert.deepEqual(sharesOf("equal", 5, "1, 2"), []);
    assert.deepEqual(sharesOf("big", 1, ""), []);
    assert.deepEqual(sharesOf("own", 3, "5, 3;1"), [5, 3, 1]);
});
