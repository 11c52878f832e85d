import assert from "node:assert/strict";
import test from "node:test";

import { Dispatcher } from "../dispatcher.js";
import { Engine } from "../engine.js";
import { BLOCK_MS, Network } from "./network.js";

const SETTINGS = { seed: 5, nodes: 4 };
const MEGABYTE = 2 ** 20;

/** An engine on a clock that moves only when the test lets it. */
class Bench {
    constructor(options = {}) {
        this.time = { ms: 0 };
        this.network = new Network({ clock: this.time, ...options });
        this.timers = [];
        this.posted = [];
        this.slices = [];
        const later = (work, ms) => this.timers.push({ work, at: this.time.ms + ms });
        this.engine = new Engine(this.network.machine(), {
            clock: () => this.time.ms,
            later,
            post: (message) => this.posted.push(message),
            limit: options.limit ?? 16 * MEGABYTE,
        });
        this.dispatcher = new Dispatcher(this.engine);
        this.id = 0;
    }

    /** Lets time pass. */
    pass(ms) {
        const end = this.time.ms + ms;
        while (this.time.ms < end) {
            const due = this.timers.filter((timer) => timer.at <= this.time.ms);
            this.timers = this.timers.filter((timer) => !due.includes(timer));
            for (const { work } of due) {
                const start = this.time.ms;
                work();
                this.slices.push(this.time.ms - start);
            }
            this.time.ms += 1;
        }
    }

    send(question) {
        this.id += 1;
        this.dispatcher.receive({ id: this.id, question });
        return this.id;
    }

    /** Asks, and lets time pass until there is an answer. */
    ask(question) {
        const id = this.send(question);
        for (let tries = 0; tries < 10_000; tries += 1) {
            const message = this.posted.find((one) => one.id === id);
            if (message) return message.answer;
            this.pass(1);
        }
        throw new Error(`no answer to ${JSON.stringify(question)}`);
    }

    get batches() {
        return this.posted.filter((message) => message.batch).map((message) => message.batch);
    }

    get story() {
        return this.posted.findLast((message) => message.story).story;
    }

    get last() {
        return this.batches.at(-1);
    }

    /** Lets the network run until this moment of its time, and stops it there. */
    play(until) {
        this.ask({ pace: { paused: true } });
        return this.ask({ jump: until });
    }
}

function begun(options) {
    const bench = new Bench(options);
    assert.equal(bench.ask({ new: SETTINGS }).error, undefined);
    return bench;
}

test("the network follows the chosen speed", () => {
    const bench = begun();
    bench.pass(4000);
    assert.ok(Math.abs(bench.engine.now - 4000) <= 50, `${bench.engine.now}`);
    bench.ask({ pace: { factor: 0.25 } });
    const before = bench.engine.now;
    bench.pass(4000);
    assert.ok(Math.abs(bench.engine.now - before - 1000) <= 50, `${bench.engine.now - before}`);
    bench.ask({ pace: { paused: true } });
    const stopped = bench.engine.now;
    bench.pass(1000);
    assert.equal(bench.engine.now, stopped);
});

test("a busy network lets messages in every 20 ms", () => {
    const bench = begun({ cost: 5 });
    bench.ask({ pace: { factor: Infinity } });
    bench.slices = [];
    bench.pass(2000);
    assert.ok(bench.engine.now > 100 * BLOCK_MS);
    assert.ok(Math.max(...bench.slices) <= 40, `${Math.max(...bench.slices)}`);
});

test("the page gets at most ten batches a second", () => {
    const bench = begun({ cost: 1 });
    bench.ask({ pace: { factor: Infinity } });
    const before = bench.batches.length;
    bench.pass(3000);
    assert.ok(bench.batches.length - before <= 30, `${bench.batches.length - before}`);
    assert.ok(bench.batches.length - before >= 20);
});

test("a jump back and forward gives the same world", () => {
    const bench = begun({ cost: 3 });
    bench.play(30 * BLOCK_MS);
    bench.ask({ control: { action: "mine", salt: 3 } });
    bench.play(200 * BLOCK_MS);
    const { hash } = bench.ask({ hash: {} });
    for (const ms of [0, 150_500, 29_999, 31_000]) {
        assert.deepEqual(bench.ask({ jump: ms }), { now_ms: ms });
        assert.notEqual(bench.ask({ hash: {} }).hash, hash);
    }
    bench.ask({ jump: 200 * BLOCK_MS });
    assert.equal(bench.ask({ hash: {} }).hash, hash);
    assert.equal(bench.story.endings.length, 0, "looking back changes nothing");
});

test("a jump takes less than half a second", () => {
    const bench = begun({ cost: 3 });
    bench.play(3600 * BLOCK_MS);
    for (const ms of [1_800_000, 10_000, 3_599_000, 2_400_000]) {
        const before = bench.time.ms;
        bench.ask({ jump: ms });
        assert.ok(bench.time.ms - before < 500, `${bench.time.ms - before} ms to ${ms}`);
    }
});

test("acting in the past makes another ending", () => {
    const bench = begun();
    bench.play(50 * BLOCK_MS);
    const first = bench.ask({ hash: {} }).hash;
    bench.ask({ jump: 20_500 });
    assert.equal(bench.ask({ control: { action: "refused" } }).ok, false);
    assert.equal(bench.last.end_ms, 50_000, "a refusal changes nothing");
    assert.equal(bench.ask({ control: { action: "cut", salt: 9 } }).ok, true);
    assert.equal(bench.last.end_ms, 20_500);
    assert.deepEqual(bench.story.endings, [50_000]);
    bench.play(50 * BLOCK_MS);
    const second = bench.ask({ hash: {} }).hash;
    assert.notEqual(second, first);

    assert.deepEqual(bench.ask({ ending: 0 }), { now_ms: 50_000 });
    assert.equal(bench.ask({ hash: {} }).hash, first);
    assert.deepEqual(bench.story.endings, [50_000]);
    bench.ask({ ending: 0 });
    assert.equal(bench.ask({ hash: {} }).hash, second);
});

test("a link shows the same moment in another tab", () => {
    const bench = begun();
    bench.play(10 * BLOCK_MS);
    bench.ask({ control: { action: "pay", salt: 1 } });
    bench.play(42 * BLOCK_MS);
    const { link } = bench.ask({ link: {} });
    const other = new Bench();
    other.ask({ open: link });
    const { hash, now_ms: now } = other.ask({ hash: {} });
    assert.equal(now, 42_000);
    assert.equal(hash, bench.ask({ hash: {} }).hash);
    assert.equal(other.last.paused, true);
    // Its past is there, too.
    other.ask({ jump: 5000 });
    bench.ask({ jump: 5000 });
    assert.equal(other.ask({ hash: {} }).hash, bench.ask({ hash: {} }).hash);
});

test("a refused world leaves the present one alone", () => {
    const bench = begun();
    bench.play(5 * BLOCK_MS);
    const { hash } = bench.ask({ hash: {} });
    assert.match(bench.ask({ new: { nodes: 501 } }).error, /from 1 to 500/);
    assert.match(bench.ask({ open: "v9" }).error, /damaged/);
    assert.equal(bench.ask({ hash: {} }).hash, hash);
});

test("after a breakdown the world continues before it", () => {
    const bench = begun({ fails: 60 * BLOCK_MS, cost: 20 });
    bench.ask({ pace: { factor: Infinity } });
    while (!bench.posted.some((message) => message.trouble)) bench.pass(10);
    const { trouble } = bench.posted.find((message) => message.trouble);
    assert.match(trouble.text, /a block fell down/);
    assert.equal(trouble.is_over, false);
    assert.equal(bench.last.paused, true);
    assert.ok(bench.last.now_ms < 60_000);
    assert.equal(bench.ask({ control: { action: "mine", salt: 1 } }).ok, true);
});

test("without memory for snapshots the network goes on", () => {
    const internal = new Error("allocation size overflow");
    internal.name = "InternalError";
    for (const error of [new RangeError("Array buffer allocation failed"), "out of memory", internal]) {
        const bench = new Bench();
        bench.ask({ new: SETTINGS });
        let tries = 0;
        const next = () => {
            tries += 1;
            throw error;
        };
        bench.engine.past.store.take = () => /** @type {any} */ ({ next });
        bench.play(60 * BLOCK_MS);
        bench.play(30 * BLOCK_MS);
        assert.ok(tries > 0);
        assert.equal(bench.last.now_ms, 30 * BLOCK_MS);
        assert.deepEqual(
            bench.posted.filter((message) => message.trouble),
            [],
            String(error),
        );
    }
});

test("a new destination replaces the old one", () => {
    const bench = begun({ cost: 30 });
    bench.play(300 * BLOCK_MS);
    const first = bench.send({ jump: 100_900 });
    const second = bench.send({ jump: 7_000 });
    bench.ask({ state: {} });
    const answers = [first, second].map((id) => bench.posted.find((message) => message.id === id).answer);
    assert.deepEqual(answers, [{ now_ms: 7_000 }, { now_ms: 7_000 }]);
});
