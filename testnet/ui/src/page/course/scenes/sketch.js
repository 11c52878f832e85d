// The pictures beside a question and its answer. Unlike the stage they stand still, so they always agree with the text
// beside them.

import { seconds, svg } from "../../common/dom.js";
import { person } from "../../state/money.js";
import { figureOf, parcel } from "../../stage/people.js";
import { say } from "../../common/words.js";

const BLOCK = 96;
const STEP = 122;
const LANE = 150;
/** A longer history has a gap. */
const MOST_BLOCKS = 4;

/**
 * A history since the last block that all have.
 * @typedef {object} Lane
 * @property {string} tone
 * @property {number} length
 * @property {number | null} [coin] The height of the block with the payment.
 * @property {string[]} [people] Who follows it.
 * @property {boolean} [hasGoods]
 * @property {boolean} [isDropped]
 */

const at = (x, y, ...parts) => svg("g", { transform: `translate(${x} ${y})` }, ...parts);
const text = (x, y, size, content, kind = null) => svg("text", { x, y, "font-size": size, class: kind }, content);
const wire = (d, kind = "") => svg("path", { class: `wire ${kind}`, d });
const sketch = (width, height, label, ...parts) =>
    svg("svg", { class: "sketch", viewBox: `0 0 ${width} ${height}`, role: "img", "aria-label": label }, ...parts);

export const coin = (x, y, r) => svg("circle", { class: "coin", cx: x, cy: y, r });

/** A block around the point x, y. */
function block(x, y, name, kind = null) {
    const box = svg("rect", { x: -BLOCK / 2, y: -BLOCK / 2, width: BLOCK, height: BLOCK, rx: 16, class: kind });
    return at(x, y, box, text(0, 13, name.length > 3 ? 30 : 38, name));
}

/** The heights that stand for a history; null is the gap. The longest history always gets the most places. */
export function heightsShown(base, length, longest) {
    const all = Array.from({ length }, (_, index) => base + 1 + index);
    const places = length === longest ? MOST_BLOCKS : MOST_BLOCKS - 1;
    return length <= places ? all : [all[0], null, ...all.slice(2 - places)];
}

/**
 * One history, or two that compete.
 * @param {number} base The last block that all have.
 * @param {Lane[]} lanes
 * @param {boolean} [waitsAgain] Whether the payment of the dropped history waits for the next block of the other one.
 */
export function historiesSketch(base, lanes, waitsAgain = false) {
    const longest = Math.max(...lanes.map(({ length }) => length));
    const shown = lanes.map(({ length }) => heightsShown(base, length, longest));
    const x = (place) => BLOCK / 2 + 4 + place * STEP;
    const y = (lane) => 74 + lane * LANE;
    const middle = y((lanes.length - 1) / 2);
    const drawn = lanes.map((lane, row) => {
        const heights = shown[row];
        const paid = lane.coin ? heights.indexOf(heights.includes(lane.coin) ? lane.coin : null) : -1;
        const cells = heights.map((height, index) =>
            height === null
                ? text(x(index + 1), y(row) + 4, 60, "…", "haloed")
                : block(x(index + 1), y(row), String(height)),
        );
        const slashes = lane.isDropped
            ? heights.flatMap((height, index) =>
                  height === null ? [] : [wire(`M${x(index + 1) - 56} ${y(row) + 56}l30-30m52-52l30-30`, "slash")],
              )
            : [];
        const end = x(heights.length + 1);
        const people = (lane.people ?? []).map((name, index) =>
            at(end + index * STEP, y(row) - 8, figureOf(name, 44, [-1, 0]), text(0, 80, 34, person(name), "toned")),
        );
        const line = wire(
            `M${x(0)} ${middle}h${BLOCK / 2}C${x(0.6)} ${middle} ${x(0.4)} ${y(row)} ${x(1) - BLOCK / 2} ${y(row)}H${x(heights.length)}`,
        );
        const things = [
            ...(paid >= 0 && !waitsAgain ? [coin(x(paid + 1) + 44, y(row) - 44, 22)] : []),
            ...(lane.hasGoods ? [at(end + 66, y(row) + 12, parcel(26))] : []),
        ];
        return svg(
            "g",
            { class: `t-${lane.tone}${lane.isDropped ? " dropped" : ""}` },
            line,
            ...cells,
            ...slashes,
            ...people,
            ...things,
        );
    });
    const ends = lanes.map((lane, row) => shown[row].length + (lane.people?.length ?? 0) + (lane.hasGoods ? 0.4 : 0));
    const next = Math.max(shown[0].length, (shown[1]?.length ?? 0) + 1) + 1;
    const again = waitsAgain
        ? waitingAgain({ from: x(shown[0].length), x: x(next), y: y(0) }, { x: x(shown[1].length), y: y(1) })
        : [];
    const width = x(waitsAgain ? next : Math.max(...ends)) + BLOCK / 2 + 24;
    const label = lanes
        .map(({ length, isDropped }) =>
            isDropped ? say("sketch.dropped", { n: length, base }) : say("sketch.history", { n: length, base }),
        )
        .join(" ");
    return sketch(width, y(lanes.length - 1) + 84, label, ...drawn, block(x(0), middle, String(base)), ...again);
}

/** The coin on its way from the dropped history to a block that nobody has found yet. */
function waitingAgain(next, dropped) {
    const way = wire(
        `M${dropped.x + 60} ${dropped.y}H${next.x - 40}q40 0 40-40V${next.y + 58}m-14 18l14-18l14 18`,
        "way",
    );
    const middle = (dropped.x + next.x) / 2 + 14;
    return [
        wire(`M${next.from + BLOCK / 2} ${next.y}H${next.x}`, "open"),
        block(next.x, next.y, "?", "open"),
        way,
        coin(middle, dropped.y, 26),
        text(middle + 14, dropped.y + 68, 30, say("sketch.waits"), "golden"),
    ];
}

/** The first person is about to pay the second one, who may have something to sell. */
export function paymentSketch([from, to], hasGoods = false) {
    const one = (x, name, look) => at(x, 110, figureOf(name, 92, [look, 0]), text(0, 150, 48, person(name)));
    const goods = hasGoods ? [at(404, 186, parcel(36))] : [];
    const label = say("break.pays", { from: person(from), to: person(to) });
    return sketch(
        600,
        290,
        label,
        wire("M200 110H392m-22-18l22 18l-22 18"),
        coin(280, 110, 44),
        one(100, from, 1),
        one(500, to, -1),
        ...goods,
    );
}

/** The last blocks, and the time without a new one. */
export function waitingSketch(height, time) {
    const last = [height - 1, height]
        .filter((one) => one >= 0)
        .map((one) => block(174 - (height - one) * STEP, 190, String(one)));
    const parts = [
        wire("M52 190H222"),
        wire("M232 190H490", "open"),
        wire("M232 134v-16H490v16"),
        text(361, 92, 84, time),
        text(361, 262, 34, say("sketch.no-block"), "soft"),
    ];
    return sketch(600, 290, `${time} ${say("sketch.no-block")}`, ...parts, ...last, block(548, 190, "?", "open"));
}

/**
 * How long all blocks took, and how much longer the late ones did.
 * @param {{ n: number, mean: number }} all
 * @param {{ n: number, mean: number }} late
 * @param {number} waited In seconds.
 */
export function luckSketch(all, late, waited) {
    const scale = 250 / Math.max(all.mean, late.mean);
    const bar = (y, { mean }, kind, what, how) => [
        text(0, y + 32, 34, what, "begins"),
        text(0, y + 72, 30, how, "below"),
        svg("rect", { class: kind, x: 360, y, width: mean * scale, height: 84, rx: 8 }),
        text(374 + mean * scale, y + 58, 44, seconds(mean), "begins"),
    ];
    const first = bar(16, all, "usual", say("sketch.all", { n: all.n }), say("sketch.took"));
    const second = bar(
        136,
        late,
        "late",
        say("sketch.late", { n: late.n }),
        say("sketch.more", { time: seconds(waited) }),
    );
    const label = say("scene.luck.found", {
        all: all.n,
        mean: seconds(all.mean),
        n: late.n,
        spacing: seconds(waited),
        rest: seconds(late.mean),
    });
    return sketch(780, 236, label, ...first, ...second, wire("M360 0V236"));
}

/** Blocks in a row, one of which somebody changes. */
export function changeSketch(heights, changed) {
    const x = (height) => 52 + (height - heights[0]) * STEP;
    const blocks = heights.map((height) =>
        svg("g", { class: height === changed ? "t-red" : null }, block(x(height), 130, String(height))),
    );
    const parts = [wire(`M52 130H${x(heights.at(-1))}`), ...blocks, text(x(changed), 62, 72, "✎", "changes")];
    return sketch(x(heights.at(-1)) + 52, 200, say("break.block", { height: changed }), ...parts);
}
