import assert from "node:assert/strict";
import test from "node:test";

import "../../state/tests/room.js";

const { columnsOf } = await import("../doublespend.js");

test("the longer history is drawn longer, and no block is lost", () => {
    for (let honest = 1; honest < 30; honest += 1) {
        for (let hers = 1; hers < 30; hers += 1) {
            const columns = columnsOf([honest, hers], 4);
            const drawn = (length) => columns.filter(({ last }) => last <= length);
            const counted = (length) => drawn(length).reduce((sum, { count }) => sum + count, 1);

            assert.equal(columns.length, Math.min(4, Math.max(honest, hers) - 1));
            assert.equal(Math.sign(drawn(honest).length - drawn(hers).length), Math.sign(honest - hers));
            assert.deepEqual([counted(honest), counted(hers)], [honest, hers]);
        }
    }
});
