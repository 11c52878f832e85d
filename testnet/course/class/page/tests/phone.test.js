import assert from "node:assert/strict";
import test from "node:test";

import { de } from "../de.js";
import { en } from "../en.js";
import { Phone } from "../phone.js";

const VIEW = {
    name: "Mia",
    height: 10,
    headers: 10,
    tip: "a",
    peers: 4,
    lines: [],
    catches: [],
    caught: 0,
    reorg: null,
    round: null,
    last_found: null,
};
const QUESTION = {
    say: "question",
    number: 7,
    text: "Which one?",
    answers: ["this", "that"],
    right: null,
    is_over: false,
};
const RESULT = { ...QUESTION, right: 1, is_over: true, votes: [0, 1] };
const INCOME = { txid: "t", other: "Ben", is_income: true, amount: 5, height: null };

function joined(votes = []) {
    const phone = new Phone({ name: "Mia", votes }, true);
    phone.hear({ say: "welcome", name: "Mia" }, 0);
    phone.see(VIEW, 0);
    return phone;
}

const see = (phone, change, now = 0) => phone.see({ ...phone.view, ...change }, now);
const place = (phone, split, now) =>
    phone.hear(
        {
            say: "place",
            neighbours: [],
            split: { side: "orange", since: 10, is_healed: false, agreed: null, ...split },
        },
        now,
    );

/** A phone of the orange side, which has found this many blocks when the hall is healed. */
function healed(blocks) {
    const phone = joined();
    place(phone, {}, 0);
    assert.equal(phone.screen(3000).name, "side");
    see(phone, { height: 10 + blocks });
    place(phone, { is_healed: true }, 4000);
    assert.equal(phone.screen(4000).outcome, "open");
    return phone;
}

test("both languages have the same texts with the same values", () => {
    const values = (texts) =>
        Object.entries(texts).map(([key, text]) => [
            key,
            [...text.matchAll(/\{(\w+)/g)].map((match) => match[1]).sort(),
        ]);
    assert.deepEqual(values(de), values(en));
});

test("the most important thing is shown first", () => {
    const phone = joined();
    see(phone, { lines: [INCOME], last_found: { hash: "b" }, caught: 1, catches: [{}] });
    phone.hear(QUESTION, 0);
    phone.hear({ say: "lock", locked: true }, 0);
    assert.equal(phone.screen(0).name, "front");
    phone.hear({ say: "lock", locked: false }, 0);
    for (const name of ["question", "refused", "found", "coin", "rest"]) {
        assert.equal(phone.screen(0).name, name);
        phone.dismiss(name);
    }
});

test("a moment leaves by itself, and does not wait long", () => {
    const phone = joined();
    see(phone, { lines: [INCOME] });
    assert.deepEqual(
        [0, 5999, 6000].map((now) => phone.screen(now).name),
        ["coin", "coin", "rest"],
    );
    see(phone, { lines: [{ ...INCOME, height: 11 }] }, 6000);
    assert.equal(phone.screen(6000).name, "rest", "it is the same payment");
    phone.page = { name: "amount" };
    see(phone, { lines: [{ ...INCOME, trouble: "lost" }] }, 7000);
    assert.equal(phone.screen(7000).name, "amount");
    phone.page = { name: "rest" };
    assert.equal(phone.screen(17_000).name, "rest");
});

test("a vote outlives the page, but not its question", () => {
    const first = joined();
    first.hear(QUESTION, 0);
    first.vote(0);
    first.vote(1);
    const again = joined(JSON.parse(JSON.stringify(first.votes)));
    again.hear(RESULT, 0);
    assert.deepEqual(
        [again.screen(0).name, again.screen(0).chosen, again.votes.map((vote) => vote.isRight)],
        ["result", 1, [true]],
    );
    assert.equal(again.voteOn({ ...QUESTION, number: 8 }), undefined);
});

test("a closed question leaves, and a newcomer sees no old result", () => {
    const phone = joined();
    phone.hear(RESULT, 0);
    assert.equal(phone.screen(0).name, "rest");
    phone.hear({ ...QUESTION, number: 8 }, 0);
    assert.equal(phone.screen(0).name, "question");
    phone.hear({ ...QUESTION, number: 9, answers: [] }, 0);
    assert.equal(phone.screen(0).name, "rest");
});

test("a cut of a moment is no split", () => {
    const phone = joined();
    place(phone, {}, 0);
    assert.equal(phone.screen(1000).name, "rest");
    place(phone, { is_healed: true, agreed: 10 }, 2000);
    assert.deepEqual([phone.screen(5000).name, phone.side], ["rest", null]);
});

test("a history stays only when both sides agree", () => {
    const phone = healed(2);
    assert.equal(phone.screen(20_000).outcome, "open");
    place(phone, { is_healed: true, agreed: 12 }, 20_000);
    assert.equal(phone.screen(20_000).outcome, "stays");
});

test("a late phone does not take the agreement for a victory", () => {
    const phone = healed(1);
    place(phone, { is_healed: true, agreed: 13 }, 5000);
    assert.equal(phone.screen(5000).outcome, "open");
    see(phone, { height: 13, reorg: { number: 1, fork: 10, own: [] } }, 6000);
    assert.deepEqual([phone.screen(6000).outcome, phone.screen(6000).side], ["lost", "orange"]);
});

test("a side without blocks neither wins nor loses", () => {
    const phone = healed(0);
    see(phone, { height: 12 });
    place(phone, { is_healed: true, agreed: 12 }, 5000);
    assert.equal(phone.screen(5000).outcome, "empty");
});

test("an ordinary reorg is shown if it costs a block", () => {
    const phone = joined();
    see(phone, { reorg: { number: 1, fork: 9, own: [] } });
    assert.equal(phone.screen(0).name, "rest");
    see(phone, { last_found: { hash: "b" } });
    see(phone, { reorg: { number: 2, fork: 10, own: [11] } });
    assert.equal(phone.screen(0).outcome, "lost");
    phone.dismiss("healed");
    assert.equal(phone.screen(0).name, "rest", "no feast for a block that is gone");
});

test("the vote ends before the answer, which leaves with the stage's", () => {
    const phone = joined();
    phone.hear(QUESTION, 0);
    phone.hear({ ...QUESTION, is_over: true }, 1);
    assert.equal(phone.screen(1).name, "rest");
    phone.hear(RESULT, 2);
    assert.equal(phone.screen(2).name, "result", "also for somebody who did not vote");
    phone.hear({ ...QUESTION, number: 8, answers: [] }, 3);
    assert.equal(phone.screen(3).name, "rest");
});

test("a phone that slept through the healing claims nothing about it", () => {
    const phone = joined();
    place(phone, {}, 0);
    assert.equal(phone.screen(3000).name, "side");
    phone.hear({ say: "welcome", name: "Mia" }, 60_000);
    place(phone, { is_healed: true, agreed: 14 }, 60_000);
    assert.equal(phone.screen(60_000).name, "rest");
});
