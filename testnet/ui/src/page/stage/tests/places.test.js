import assert from "node:assert/strict";
import test from "node:test";

import { modelOf, state } from "../../state/tests/fixtures.js";

const { fromLeft, layout } = await import("../places.js");
const SPACES = [
    { width: 1124, height: 500 },
    { width: 390, height: 290 },
    { width: 2200, height: 420 },
];
const REGIONS = ["North America", "Europe", "Japan"];

const nodes = (count, region = () => undefined) =>
    state({ nodes: count }).nodes.map((node) => ({ ...node, region: region(node.index) }));

function check(places, radius, { width, height }, what) {
    const all = [...places.values()];
    for (const [index, one] of all.entries()) {
        assert.ok(
            one.x >= radius && one.x <= width - radius && one.y >= radius && one.y <= height - radius,
            `${what}: node ${index} is inside`,
        );
        for (const other of all.slice(index + 1))
            assert.ok(Math.hypot(one.x - other.x, one.y - other.y) > 2 * radius, `${what}: no nodes overlap`);
    }
}

test("dots never overlap and stay inside", () => {
    for (const space of SPACES) {
        for (const count of [31, 32, 47, 100, 333, 500]) {
            for (const region of [() => undefined, (index) => REGIONS[index % 3]]) {
                const { isCrowd, places, radius } = layout(nodes(count, region), space);
                assert.ok(isCrowd && places.size === count);
                check(places, radius, space, `${count} in ${space.width}x${space.height}, ${region(0)}`);
            }
        }
    }
});

test("the first half of a crowd is on the left", () => {
    const { places } = layout(nodes(100), SPACES[0]);
    const xs = [...places].sort(([a], [b]) => a - b).map(([, { x }]) => x);
    assert.ok(Math.max(...xs.slice(0, 50)) <= Math.min(...xs.slice(50)));
});

test("a world is drawn from west to east", async () => {
    const known = await modelOf(state({ nodes: 60 }));
    for (const node of known.model.nodes.values()) node.region = REGIONS[node.index % 3];
    const drawn = fromLeft(known.model);
    assert.deepEqual(
        [drawn[0], drawn[30], drawn[59]].map((node) => node.region),
        REGIONS,
    );
    assert.deepEqual(
        layout(drawn, SPACES[0]).names.map(({ text }) => text),
        ["Americas", "Europe", "Asia–Pacific"],
    );
});

test("the name of a narrow part fits", () => {
    const world = nodes(60).map((node) => ({ ...node, region: REGIONS[node.index < 55 ? node.index % 2 : 2] }));
    const { names } = layout(world, { width: 640, height: 480 });
    assert.equal(names.at(-1).text, "Asia–Pacific");
    assert.ok(names.at(-1).x <= 640 - 132, "at 11 units a letter");
});

test("a few nodes are circles in their order", async () => {
    const known = await modelOf(state({ nodes: 30 }));
    const { isCrowd, places } = layout(fromLeft(known.model), SPACES[0]);
    assert.equal(isCrowd, false);
    assert.deepEqual(
        [...places.keys()],
        Array.from({ length: 30 }, (_, index) => index),
    );
});
