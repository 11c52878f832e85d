import assert from "node:assert/strict";
import { Buffer } from "node:buffer";
import { readFileSync, readdirSync } from "node:fs";
import test from "node:test";

import "../../../state/tests/fixtures.js";

const { LANGUAGES, say } = await import("../../../common/words.js");
const { addressOfStep, decodePlan, readNotes, readPlan } = await import("../plan.js");
const { scenesFor } = await import("../../scenes/scenes.js");

const folder = new URL("../plans/", import.meta.url);
const names = readdirSync(folder).filter((name) => name.endsWith(".md") && !name.startsWith("."));
const shipped = names.map((name) => ({ name, text: readFileSync(new URL(name, folder), "utf8") }));

const PLAN = `# How strangers agree

Two rooms.

## Who keeps the list? (2.5 min)
words: Who keeps the list?

**Say:** hello.

## A fork (5)
Scene: fork
## Free play (1 Minute)

stage
`;

test("a plan has steps with their minutes and notes", () => {
    const plan = readPlan(PLAN.replaceAll("\n", "\r\n"));
    assert.deepEqual(plan.mistakes, []);
    assert.deepEqual([plan.title, plan.notes, plan.minutes], ["How strangers agree", "Two rooms.", 8.5]);
    assert.deepEqual(
        plan.steps.map(({ title, starts, kind, what, notes }) => [title, starts, kind, what, notes]),
        [
            ["Who keeps the list?", 0, "words", "Who keeps the list?", "**Say:** hello."],
            ["A fork", 2.5, "scene", "fork", ""],
            ["Free play", 7.5, "stage", "", ""],
        ],
    );
});

test("a heading that is written loosely keeps its step", () => {
    for (const start of ["##", "### ", " ## ", "\t##", "\\#\\# ", "\\## ", "#"]) {
        const plan = readPlan(`\\# Mine\n## First (1)\nstage\nA note.\n${start}A fork (5 min)\n\nscene: fork`);
        assert.deepEqual([plan.title, plan.mistakes], ["Mine", []], start);
        assert.deepEqual(
            plan.steps.map(({ title, minutes, what, notes }) => [title, minutes, what, notes]),
            [
                ["First", 1, "", "A note."],
                ["A fork", 5, "fork", ""],
            ],
            start,
        );
    }
    assert.deepEqual(readPlan("# A\n## B (1)\nstage\n### C\nscene: fork").mistakes, [
        { line: 4, text: say("lecture.no_minutes") },
    ]);
    assert.deepEqual(readPlan("# A\n## B (1)\nstage\n##C (1)").mistakes, [
        { line: 4, text: say("lecture.shows_nothing") },
    ]);
});

test("notes may have headings and hashtags", () => {
    const notes = "### Questions (2 min)\nAsk them.\n#bitcoin\n#lecture=90\n####";
    const { steps, mistakes } = readPlan(`# A\n## B (1)\nstage\n${notes}`);
    assert.deepEqual([mistakes, steps.map((step) => step.notes)], [[], [notes]]);
});

test("hours and seconds become minutes", () => {
    const minutes = {
        "1 h": 60,
        "1,5 Std.": 90,
        "2 hours": 120,
        "90 s": 1.5,
        "30 Sek.": 0.5,
        "20 seconds": 0.33,
        "5\u00a0min": 5,
        "5m": 5,
        "5 minutos": 5,
    };
    for (const [written, meant] of Object.entries(minutes))
        assert.equal(readPlan(`# A\n## B (${written})\nstage`).minutes, meant, written);
});

test("a file may have the encodings of Windows", () => {
    const text = "# Größe";
    const wide = Buffer.from(`\uFEFF${text}`, "utf16le");
    for (const bytes of [
        Buffer.from(text),
        Buffer.from(`\uFEFF${text}`),
        Buffer.from(text, "latin1"),
        wide,
        Buffer.from(wide).swap16(),
    ]) {
        assert.equal(decodePlan(bytes, "de-AT"), text);
    }
    assert.equal(decodePlan(Uint8Array.of(0xa3, 0xf3, 0x64, 0x9f), "pl"), "Łódź");
    assert.equal(decodePlan(Uint8Array.of(0xcf, 0xeb, 0xe0, 0xed), "uk-UA"), "План");
});

test("each mistake names its line", () => {
    const mistakes = (text) => readPlan(text).mistakes.map(({ line, text: said }) => [line, said]);
    assert.deepEqual(mistakes(""), [
        [1, say("lecture.no_title")],
        [1, say("lecture.no_steps")],
    ]);
    assert.deepEqual(mistakes("# A\n## B\nstage"), [[2, say("lecture.no_minutes")]]);
    assert.deepEqual(mistakes("# A\n## B (1)\n\n## C (1)\nstage\n# D"), [
        [2, say("lecture.shows_nothing")],
        [6, say("lecture.second_title")],
    ]);
    assert.deepEqual(mistakes("# A\n## B (1)\nSay: hello"), [[3, say("lecture.unknown_line", { line: "Say: hello" })]]);
    assert.deepEqual(mistakes("# A\n## B (1)\nwords:"), [[3, say("lecture.no_words")]]);
    assert.deepEqual(mistakes("# A\n## B (1)\nworld: seed=7"), [[3, say("lecture.no_world")]]);
    const [[line, said]] = mistakes("# A\n## B (1)\nscene: frok");
    assert.equal(line, 3);
    assert.match(said, /frok.*payment, fork/);
});

test("a step may have the whole address of a network", () => {
    const { steps } = readPlan("# A\n## B (1)\nworld: https://example.org/play.html#v1&seed=7");
    assert.equal(addressOfStep(steps[0]), "#v1&seed=7");
});

test("a plan knows all scenes", () => {
    const all = scenesFor(/** @type {any} */ ({ world: () => {} }), () => true);
    const [{ text }] = readPlan("# A\n## B (1)\nscene: none").mistakes;
    assert.equal(
        text,
        say("lecture.unknown_name", { kind: "scene", what: "none", names: all.map(({ id }) => id).join(", ") }),
    );
});

test("the plans that come with the page are right in every language", () => {
    const shapes = new Map();
    for (const { name, text } of shipped) {
        const { mistakes, minutes, steps } = readPlan(text);
        const [planned, language] = name.split(".");
        assert.deepEqual(mistakes, [], name);
        if (planned !== "course") assert.equal(minutes, Number(planned), name);
        assert.ok(
            steps.every(({ notes }) => notes),
            `${name} has a step without notes`,
        );
        const shape = steps.map((step) => `${step.minutes} ${step.kind === "words" ? "words" : addressOfStep(step)}`);
        assert.deepEqual(shape, shapes.get(planned) ?? shape, `${name} has other steps than in another language`);
        shapes.set(planned, shape);
        assert.ok(language in LANGUAGES, name);
    }
    assert.deepEqual(
        shipped.filter(({ name }) => name.endsWith(".en.md")).map(({ name }) => name),
        ["15.en.md", "45.en.md", "90.en.md", "course.en.md"],
    );
});

test("the course has the same lectures on the stage and in the book", () => {
    const page = readFileSync(new URL("../../../../../../../docs/src/course.md", import.meta.url), "utf8");
    const written = [
        ...page.matchAll(/^## (\d+\. [^\n]*) \((\d+) min\)$.*?\*\*Question: (.*?)\*\*.*?#lecture=course&step=(\d+)/gms),
    ];
    const planned = [];
    for (const [index, { title, minutes, what }] of readPlan(
        shipped.find(({ name }) => name === "course.en.md").text,
    ).steps.entries()) {
        // A lecture begins with its question, and its scenes follow.
        if (/^\d+\. /.test(title)) planned.push([title, 0, what, index + 1]);
        planned.at(-1)[1] += minutes;
    }
    assert.equal(planned.length, 12);
    assert.deepEqual(
        written.map(([, title, minutes, question, step]) => [title, Number(minutes), question, Number(step)]),
        planned,
    );
});

test("the plan in the book is right", () => {
    const page = readFileSync(new URL("../../../../../../../docs/src/lecture.md", import.meta.url), "utf8");
    const { mistakes, steps } = readPlan(/```markdown\n(.*?)```/s.exec(page)[1]);
    assert.deepEqual(mistakes, []);
    assert.deepEqual(
        steps.map(({ kind }) => kind),
        ["words", "scene", "stage"],
    );
});

test("notes have paragraphs, lists and marks", () => {
    const plain = (text, tag = null) => ({ text, tag });
    assert.deepEqual(readNotes("**Say:** press `n`\nnow.\n\n- one\n- *two*"), [
        { isList: false, lines: [[plain("Say:", "strong"), plain(" press "), plain("n", "code"), plain(" now.")]] },
        { isList: true, lines: [[plain("one")], [plain("two", "em")]] },
    ]);
});

// Lecturers keep such files, so this text never changes.
test("a plan that a released version saved stays good", () => {
    const shown = [
        ...[
            "payment",
            "fork",
            "split",
            "attack",
            "patience",
            "luck",
            "difficulty",
            "gossip",
            "upgrade",
            "selfish",
            "latency",
            "eclipse",
        ].map((name) => [`scene: ${name}`, `#scene=${name}`]),
        ...["hash", "signature", "break", "details"].map((name) => [`view: ${name}`, `#${name}`]),
        ...["double-spend", "selfish", "latency", "partition"].map((name) => [`lab: ${name}`, `#lab=${name}`]),
        [
            "world: https://example.org/play.html#3f9a#v1&seed=7&do=30:partition-1..4,90:heal&at=95",
            "#v1&seed=7&do=30:partition-1..4,90:heal&at=95",
        ],
        ["words: Who keeps the list?", "#lecture"],
        ["stage", "#"],
    ];
    const plan = readPlan(
        `# Mine\n\nTwo rooms.\n${shown.map(([line]) => `\n## A step (1,5 Min.)\n${line}\n\n- **Say:** hello.\n`).join("")}`,
    );
    assert.deepEqual(plan.mistakes, []);
    assert.deepEqual(
        plan.steps.map((step) => [addressOfStep(step), step.minutes, step.notes]),
        shown.map(([, address]) => [address, 1.5, "- **Say:** hello."]),
    );
});
