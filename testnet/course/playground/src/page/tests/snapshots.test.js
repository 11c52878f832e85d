import assert from "node:assert/strict";
import test from "node:test";

import { Machine, PAGE_BYTES } from "../machine.js";
import { Past } from "../past.js";
import { Snapshots } from "../snapshots.js";

/** A machine whose memory a test writes itself. */
function blank(pages) {
    return new Machine(() => /** @type {any} */ ({ memory: new WebAssembly.Memory({ initial: pages }) }));
}

function take(store, machine, ms) {
    const steps = store.take(machine.memory, ms);
    for (;;) {
        const { done, value } = steps.next();
        if (done) return value;
    }
}

const bytes = (machine) => new Uint8Array(machine.memory.buffer);

test("a snapshot stores only what has changed", () => {
    const [store, machine] = [new Snapshots(), blank(10)];
    bytes(machine).fill(7, 0, 5 * PAGE_BYTES);
    take(store, machine, 0);
    assert.equal(store.bytes, 5 * PAGE_BYTES, "empty pages take nothing");
    bytes(machine)[3] = 8;
    take(store, machine, 1);
    assert.equal(store.bytes, 5 * PAGE_BYTES + 6, "one word with its place");
    take(store, machine, 2);
    assert.equal(store.bytes, 5 * PAGE_BYTES + 6, "nothing has changed");
    bytes(machine).fill(9, 0, PAGE_BYTES);
    take(store, machine, 3);
    assert.equal(store.bytes, 6 * PAGE_BYTES + 6, "a whole page");
});

test("a restored memory is the same to the byte", () => {
    const [store, machine] = [new Snapshots(), blank(4)];
    bytes(machine).forEach((_, index, all) => {
        all[index] = (index * 31) >>> 3;
    });
    const before = bytes(machine).slice();
    const snapshot = take(store, machine, 0);
    bytes(machine)[5 * 1000] += 1;
    bytes(machine).fill(3, 2 * PAGE_BYTES, 3 * PAGE_BYTES);
    const [changed, second] = [bytes(machine).slice(), take(store, machine, 1)];
    bytes(machine).fill(1);
    store.restore(snapshot, machine);
    assert.deepEqual(bytes(machine), before);
    store.release(snapshot);
    store.restore(second, machine);
    assert.deepEqual(bytes(machine), changed, "a difference keeps the page that it needs");
});

test("memory that has grown shrinks again", () => {
    const [store, machine] = [new Snapshots(), blank(4)];
    bytes(machine)[0] = 1;
    const snapshot = take(store, machine, 0);
    machine.memory.grow(20);
    store.restore(snapshot, machine);
    assert.equal(machine.memory.buffer.byteLength, 4 * PAGE_BYTES);
    assert.equal(bytes(machine)[0], 1);
});

test("a released snapshot gives its memory back", () => {
    const [store, machine] = [new Snapshots(), blank(4)];
    bytes(machine).fill(1);
    const first = take(store, machine, 0);
    bytes(machine)[0] = 2;
    const second = take(store, machine, 1);
    store.release(first);
    assert.equal(store.bytes, 4 * PAGE_BYTES + 6);
    store.release(second);
    assert.equal(store.bytes, 0);
});

test("thinning keeps the limit, both ends and the distant past", () => {
    const limit = 40 * PAGE_BYTES;
    const [past, machine] = [new Past(limit), blank(8)];
    for (let ms = 0; ms <= 300_000; ms += 1000) {
        past.end = ms;
        bytes(machine).fill(ms / 1000, 0, 2 * PAGE_BYTES);
        past.add(take(past.store, machine, ms));
        assert.ok(past.store.bytes <= limit);
    }
    const times = past.snapshots.map((snapshot) => snapshot.ms);
    assert.deepEqual([times[0], times.at(-1)], [0, 300_000]);
    assert.ok(times.length >= 15, `${times}`);
    assert.ok(times.filter((ms) => ms > 290_000).length >= 4, `most are near the end: ${times}`);
    assert.ok(
        times.some((ms) => ms < 100_000),
        `some are old: ${times}`,
    );
});
