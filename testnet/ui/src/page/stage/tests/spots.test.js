import assert from "node:assert/strict";
import test from "node:test";
import { state } from "../../state/tests/fixtures.js";

const { layout } = await import("../places.js");
const { Spots } = await import("../spots.js");

test("people cover no node, and stay in sight", () => {
    for (const view of [
        { width: 996, height: 480 },
        { width: 616, height: 392 },
    ]) {
        for (const nodes of [1, 2, 3, 4, 6, 9]) {
            const drawn = layout(state({ nodes }).nodes, view);
            const spots = new Spots(drawn, [], view);
            const circles = [...drawn.places.values()].map((place) => ({ ...place, size: drawn.radius }));

            for (const home of [0, Math.floor(nodes / 2)].map((index) => drawn.places.get(index))) {
                const { x, y, size } = spots.take(home, { size: 32, hasName: true });
                const head = { x: home.x + x, y: home.y + y, size };
                const isClear = (other) => Math.hypot(other.x - head.x, other.y - head.y) >= other.size + size;

                assert.ok(circles.every(isClear), `${nodes} nodes in ${view.width}`);
                assert.ok(Math.min(head.x, head.y, view.width - head.x, view.height - head.y) >= size);
                circles.push(head);
            }
        }
    }
});
