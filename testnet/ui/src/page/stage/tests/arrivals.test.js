import assert from "node:assert/strict";
import test from "node:test";

import { Arrivals } from "../arrivals.js";

const at = (height) => ({ tip: `a${height}`, height, tone: "plain" });

test("a node shows a block when its square has arrived", () => {
    const arrivals = new Arrivals();
    const heights = (height, now) => [0, 1, 2].map((node) => arrivals.look(node, at(height), now).height);
    assert.deepEqual(heights(27, 0), [27, 27, 27]);
    assert.deepEqual(heights(28, 1000), [27, 27, 27], "its way is not known yet");
    const starts = [
        [null, 0],
        [0, 1],
        [1, 2],
    ].map(([from, to]) => arrivals.plan({ id: "a28", from, to }, 1100, 450));
    assert.deepEqual(starts, [1100, 1100, 1550]);
    assert.deepEqual(
        [1100, 1550, 2000].map((now) => heights(28, now)),
        [
            [28, 27, 27],
            [28, 28, 27],
            [28, 28, 28],
        ],
    );
});

test("no node waits forever", () => {
    const arrivals = new Arrivals();
    arrivals.look(0, at(1), 0);
    assert.equal(arrivals.look(0, at(2), 0).until, 700);
    assert.equal(arrivals.look(0, at(2), 700).height, 2, "there is no square");
    const shown = [3, 4, 5, 6].map((height) => {
        arrivals.plan({ id: `a${height}`, from: 1, to: 0 }, 1000 * height, 2000);
        return arrivals.look(0, at(height), 1000 * height).height;
    });
    assert.deepEqual(shown, [2, 2, 2, 6], "a newer square is always on its way");
});
