// The phone's pictures. A filled circle is a person, and its edge is a history. Only the owner has eyes. A dashed edge
// waits, or is searched for.

import { svg } from "../../../ui/src/page/common/dom.js";
import { face, faceColour, initial } from "../../../ui/src/page/common/face.js";
import { figure, say } from "../../../ui/src/page/common/words.js";

const NOTCHES = 100_000_000;
const WIDTH = 350;
const MIDDLE = WIDTH / 2;
const [UP, DOWN] = [
    [0, -1],
    [0, 1],
];
/** Where the owner is among the neighbours. @type {[number, number]} */
const CENTRE = [MIDDLE, 205];
/** Their places, in the order in which they are taken. @type {[number, number][]} */
const AROUND = [
    [54, 50],
    [296, 348],
    [296, 50],
    [54, 348],
    [MIDDLE, 38],
    [MIDDLE, 360],
    [40, 196],
    [310, 196],
];
/** Nicknames are shorter. */
const SHORTEST_ADDRESS = 30;

/** An amount in coins, rounded down: fees would make it long. */
export const coins = (notches) =>
    notches < NOTCHES / 100 ? notches / NOTCHES : Math.floor(notches / (NOTCHES / 100)) / 100;

const numberOfNode = (name) => /^node-(\d+)$/.exec(name)?.[1];

/** A name as people read it. */
export function called(name) {
    if (!name || (name.length >= SHORTEST_ADDRESS && /^\w+$/.test(name))) return say("join.somebody");
    if (numberOfNode(name)) return say("join.node", { n: numberOfNode(name) });
    return /^[a-z]+$/.test(name) ? name[0].toUpperCase() + name.slice(1) : name;
}

/** Who has found a block. */
export const finder = (block) => (block.reward === null ? called(block.miner) : say("join.you"));

/** The zeros with which a hash begins. */
export const zeros = (hash) => /^0*/.exec(hash)[0].length;

/** About how wide a bold text is, in units of its size. */
function widthOf(signs) {
    const width = (sign) => {
        if (sign > "\u2e7f") return 1.25;
        if (/[MWmw@]/.test(sign)) return 1.08;
        if (/[fijlrtI .,]/.test(sign)) return 0.44;
        return /[A-Z]/.test(sign) ? 0.82 : 0.7;
    };
    return signs.reduce((sum, sign) => sum + width(sign), 0);
}

/** A text that gets smaller until it fits, and then shorter. */
function text(words, x, y, size, { width = WIDTH, kind = null } = {}) {
    let signs = [...String(words)];
    const fitting = Math.max(Math.min(size, kind === "soft" ? 12 : 16), Math.min(size, width / widthOf(signs)));
    while (signs.length > 2 && widthOf(signs) * fitting > width + 1) signs = [...signs.slice(0, -2), "…"];
    return svg("text", { x, y, "font-size": fitting.toFixed(1), class: kind }, signs.join(""));
}

const at = (x, y, attributes, ...parts) =>
    svg("g", { transform: `translate(${x} ${y})`, ...attributes }, ...parts.filter(Boolean));
const turned = (degrees, ...parts) => svg("g", { transform: `rotate(${degrees})` }, ...parts.filter(Boolean));
const ring = (r, kind = "ring") => svg("circle", { r, class: kind });
const wire = ([x, y], [toX, toY], kind = "wire") => svg("path", { d: `M${x} ${y}L${toX} ${toY}`, class: kind });
const button = (label, action, value = null) => ({
    role: "button",
    tabindex: 0,
    "aria-label": label,
    "data-do": action,
    "data-value": value,
});

/** The words beside a picture say the same, so a screen reader skips it, unless it has buttons. */
const picture = (height, parts, label = null) =>
    svg(
        "svg",
        {
            viewBox: `0 0 ${WIDTH} ${height}`,
            ...(label ? { role: "group", "aria-label": label } : { "aria-hidden": true }),
        },
        ...parts.filter(Boolean),
    );

/** Somebody else: a person, or one of the lecturer's nodes. */
function other(name, r) {
    const number = numberOfNode(name);
    if (number) return [ring(r), text(number, 0, r * 0.32, r * 0.9, { width: r * 1.5 })];
    return [
        ring(r),
        svg("circle", { r: r - 6, fill: faceColour(name) }),
        text(initial(called(name)), 0, r * 0.3, r * 0.85, { kind: "on-face" }),
    ];
}

const me = (name, x, y, r, how, attributes = {}) => at(x, y, attributes, ring(r + 8, "ring mine"), face(name, r, how));

export const portrait = (name) => svg("svg", { viewBox: "-40 -40 80 80", "aria-hidden": true }, ...other(name, 36));

/** The owner alone. @param {Parameters<typeof face>[2]} how */
export const alone = (name, how) =>
    svg("svg", { viewBox: "-104 -104 208 208", "aria-hidden": true }, me(name, 0, 0, 90, how));

const named = (name) => text(name, MIDDLE, CENTRE[1] + 108, 30, { width: 190, kind: "name" });

/** Before the node has neighbours. */
export function arriving(name) {
    const free = AROUND.slice(0, 4);
    return picture(400, [
        ...free.map((place) => wire(CENTRE, place, "wire sought")),
        ...free.map(([x, y]) => at(x, y, {}, ring(34, "ring sought"))),
        me(name, ...CENTRE, 70, { towards: DOWN }),
        named(name),
    ]);
}

export function cutOff(name, canOpen) {
    const wires = AROUND.slice(0, 4).map((place) => wire(CENTRE, place, "wire cut"));
    return picture(
        400,
        [...wires, me(name, ...CENTRE, 70, { mood: "asleep" }, canOpen ? button(name, "open", "me") : {}), named(name)],
        canOpen ? name : null,
    );
}

export function voter(name) {
    const letter = (sign, x, y) =>
        at(
            x,
            y,
            {},
            svg("rect", { x: -30, y: -30, width: 60, height: 60, rx: 15, class: "key" }),
            text(sign, 0, 13, 36, { kind: "on-key" }),
        );
    return picture(330, [
        letter("A", 80, 66),
        letter("B", MIDDLE, 50),
        letter("C", 270, 66),
        at(...CENTRE, {}, face(name, 76, { towards: UP })),
        named(name),
    ]);
}

/** A square for each block, or for several in a long chain. */
export function checking(name, done, all) {
    const count = Math.min(all, 64);
    const square = (_, index) => {
        const isDone = index < Math.floor((count * done) / all);
        return at(
            3 + (index % 8) * 43.5,
            3 + Math.floor(index / 8) * 38,
            { class: isDone ? "checked" : "unchecked" },
            svg("rect", { width: 36, height: 31, rx: 6 }),
            isDone && svg("path", { d: "M9 16l6 6 12-13" }),
        );
    };
    const below = Math.ceil(count / 8) * 38;
    return picture(below + 140, [
        ...Array.from({ length: count }, square),
        me(name, MIDDLE, below + 74, 52, { towards: UP }),
    ]);
}

function cube(block, size, kind = "cube", label = finder(block)) {
    const half = size / 2;
    return [
        svg("rect", { x: -half, y: -half, width: size, height: size, rx: size / 6, class: kind }),
        text(block.height, 0, label ? size * 0.04 : size * 0.15, size * 0.42, { width: size * 0.84 }),
        label && text(label, 0, size * 0.33, size * 0.24, { width: size * 0.9, kind: "soft" }),
    ];
}

/** The place of each neighbour, so that nobody jumps when another one leaves. @type {Map<string, number>} */
const places = new Map();

/**
 * The owner and the neighbours. `news` is a block that one of them has just brought.
 * @param {string} name
 * @param {{ name: string, cable: number | null }[]} all
 * @param {{ cable: number, block: any } | null} news
 */
export function network(name, all, news) {
    const shown = [...all].sort((a, b) => Number(a.cable === null) - Number(b.cable === null)).slice(0, AROUND.length);
    for (const known of places.keys()) if (!shown.some((one) => one.name === known)) places.delete(known);
    for (const one of shown)
        if (!places.has(one.name))
            places.set(
                one.name,
                AROUND.findIndex((_, index) => ![...places.values()].includes(index)),
            );
    const placeOf = (one) => AROUND[places.get(one.name)];
    const neighbour = (one) => {
        const [isNode, isCut] = [numberOfNode(one.name), one.cable === null];
        const role = isNode
            ? { role: "img", "aria-label": called(one.name) }
            : button(say("join.pay-to", { who: called(one.name) }), "payee", one.name);
        const label = text(called(one.name), 0, 56, 21, { width: places.get(one.name) < 6 ? 106 : 78, kind: "name" });
        return at(...placeOf(one), { class: isCut ? "t-none" : null, ...role }, ...other(one.name, 32), label);
    };
    const bringer = news && shown.find((one) => one.cable === news.cable);
    const towards = bringer ? placeOf(bringer).map((part, axis) => part - CENTRE[axis]) : DOWN;
    const angle = Math.round((Math.atan2(towards[1], towards[0]) * 180) / Math.PI);
    // It moves along the x axis, which is turned towards the neighbour.
    const block =
        bringer &&
        at(
            ...CENTRE,
            { "data-key": news.block.hash },
            turned(angle, svg("g", { class: "hop" }, turned(-angle, ...cube(news.block, 46, "cube", "")))),
        );
    const wires = shown.map((one) => wire(CENTRE, placeOf(one), one.cable === null ? "wire cut" : "wire"));
    const own = me(name, ...CENTRE, 66, { towards }, { id: "me", ...button(name, "open", "me") });
    return picture(
        424,
        [svg("g", {}, ...wires), svg("g", {}, ...shown.map(neighbour)), own, named(name), block],
        say("join.neighbours"),
    );
}

/** A column for each round, with a step for each zero. A block needs more than the dashed line. */
export function columns(rounds, needed) {
    const step = Math.min(16, 72 / (needed + 1));
    const column = ({ best }, index) => {
        const box = (_, level) =>
            svg("rect", { x: 0, y: -(level + 1) * step, width: 11, height: step - 2, class: "step" });
        return at(
            2 + index * 14.5,
            78,
            {},
            svg("path", { d: "M0 2h11", class: "ground" }),
            ...Array.from({ length: Math.min(zeros(best), needed + 1) }, box),
        );
    };
    return picture(84, [svg("path", { d: `M0 ${75 - needed * step}H${WIDTH}`, class: "goal" }), ...rounds.map(column)]);
}

const coin = (label, r, kind = "coin") => [
    ring(r, kind),
    text(label, 0, r * 0.3, r * 0.85, { width: r * 1.4, kind: "on-coin" }),
];

export function feast(name, block) {
    const bit = (_, index) => {
        const [x, y, size] = [(index * 137) % 340, (index * 211) % 430, 10 + (index % 3) * 6];
        return at(
            x,
            y,
            {},
            svg(
                "g",
                { class: `bit late-${index % 3}` },
                turned(
                    index * 29,
                    svg("rect", {
                        width: size,
                        height: size,
                        rx: 3,
                        fill: index % 3 ? faceColour(String(index)) : "#fff",
                    }),
                ),
            ),
        );
    };
    const prize = at(
        MIDDLE,
        120,
        {},
        svg(
            "g",
            { class: "pop" },
            ...cube(block, 160, "cube", name),
            at(84, -70, {}, ...coin(`+${figure(coins(block.reward), 0)}`, 44)),
        ),
    );
    return picture(440, [
        ...Array.from({ length: 36 }, bit),
        at(MIDDLE, 322, {}, svg("g", { class: "jump" }, face(name, 105, { mood: "happy" }))),
        prize,
    ]);
}

const verdict = (x, y, isGood) =>
    at(
        x,
        y,
        { class: isGood ? "verdict good" : "verdict bad" },
        ring(22, null),
        svg("path", { d: isGood ? "M-10 0l7 8 13-15" : "M-8-8l16 16m0-16l-16 16" }),
    );

/** A coin on its way between the owner and somebody else. */
export function transfer(name, line) {
    const isLost = line.trouble === "lost";
    const money = at(
        MIDDLE,
        190,
        {},
        svg(
            "g",
            { class: line.is_income ? "down" : "up" },
            ...coin(figure(coins(line.amount), 2), 44, line.height === null ? "coin waits" : "coin"),
        ),
    );
    return picture(420, [
        wire([MIDDLE, 60], [MIDDLE, 330]),
        svg("path", {
            d: line.is_income ? "M240 160v60m-16-18l16 18 16-18" : "M240 220v-60m-16 18l16-18 16 18",
            class: "wire arrow",
        }),
        money,
        at(MIDDLE, 82, {}, ...other(line.other, 46), text(called(line.other), 0, -56, 26)),
        me(name, MIDDLE, 332, 76, { towards: UP, mood: line.is_income && line.height !== null ? "happy" : "awake" }),
        isLost && verdict(MIDDLE - 40, 160, false),
    ]);
}

/** A payment as a slip of paper. */
function slip(x, degrees, isKept, from, to, sign) {
    const paper = svg("rect", {
        x: -76,
        y: -62,
        width: 152,
        height: 130,
        rx: 12,
        class: isKept ? "cube kept" : "cube refused",
    });
    const names = [text(called(from), 0, -24, 23, { width: 110 }), text(`→ ${to}`, 0, 8, 23, { width: 140 })];
    return at(x, 96, {}, turned(degrees, paper, ...names, sign, verdict(62, -62, isKept)));
}

/** What the node has refused: see `Fraud` in testnet/course/class/phone/src/view.rs. */
export function refusing(name, { fraud, payer, kept, refused }) {
    const same = () => at(0, 40, {}, ring(15, "coin"));
    const scrawl = svg("path", {
        d: "M-56 52c12-32 18-32 16-8s12 6 20-8 12 0 10 10 18-6 26-10 18 4 40 0",
        class: "wire",
    });
    const things =
        {
            twice: () => [
                slip(86, -4, true, payer, called(kept), same()),
                slip(254, 6, false, payer, called(refused), same()),
            ],
            forged: () => [slip(MIDDLE, -3, false, payer, "?", scrawl)],
        }[fraud] ??
        (() => [at(MIDDLE, 96, {}, ...cube({ height: "?" }, 120, "cube refused", ""), verdict(56, -56, false))]);
    return picture(350, [...things(), me(name, MIDDLE, 266, 70, { mood: "stern", towards: [1, -0.4] })]);
}

/** Two histories after their last common block. The upper one is dropped. */
export function reorg({ fork, depth, dropped, adopted }, height, [oldTone, newTone]) {
    const branch = (blocks, count, y, isDropped) =>
        blocks.flatMap((block, index) => {
            const x = 130 + index * 86;
            const link = svg("path", {
                d: index === 0 ? `M70 115C92 115 76 ${y} 96 ${y}` : `M${x - 52} ${y}h18`,
                class: "wire",
            });
            // The last square stands for all that do not fit.
            const content =
                index === blocks.length - 1 && count > blocks.length
                    ? cube({ height: `+${count - index}` }, 70, "cube", "")
                    : cube(block, 70);
            const mark = isDropped && at(28, -32, {}, svg("g", { transform: "scale(.65)" }, verdict(0, 0, false)));
            return [
                link,
                at(x, y, {}, svg("g", { class: isDropped ? "drop" : null }, ...content.filter(Boolean), mark)),
            ];
        });
    return picture(224, [
        svg("g", { class: `dropped t-${oldTone}` }, ...branch(dropped, depth, 52, true)),
        svg("g", { class: `t-${newTone}` }, ...branch(adopted, height - fork, 180, false)),
        at(38, 115, {}, ...cube({ height: fork }, 66, "cube", "")),
    ]);
}

/** The two sides are linked again. */
export function meeting(name, side, otherSide) {
    return picture(220, [
        wire([100, 110], [280, 110]),
        me(name, 96, 110, 76, { towards: [1, 0] }, { class: `t-${side}` }),
        at(280, 110, { class: `t-${otherSide}` }, ring(56, "ring mine"), text("?", 0, 20, 56)),
    ]);
}
