// Draws coins: full if they are unspent, hollow if spent, dashed while they wait, grey and struck if lost. A miner's
// reward has a jagged edge. The program has rounded their values, and has put equal ones on piles.

import { html, svg } from "../common/dom.js";
import { NOTCHES } from "../state/money.js";
import { language, say } from "../common/words.js";

const RADIUS = 41;
const CORNERS = 24;

/** @typedef {"unspent" | "spent" | "waiting" | "lost"} CoinState */

/**
 * @typedef {object} Pile
 * @property {number | null} value Of each coin, in notches; null if they differ.
 * @property {CoinState} state
 * @property {number} [count]
 * @property {boolean} [has_more] Whether there are more coins than were counted.
 * @property {boolean} [is_reward]
 */

/** The value on a coin. @param {number} notches */
export const valueOf = (notches) =>
    (notches / NOTCHES).toLocaleString(language, { maximumFractionDigits: 8, useGrouping: false });

function edge(isReward) {
    if (!isReward) return svg("circle", { class: "disc", r: RADIUS });
    const corner = (_, step) => {
        const [angle, radius] = [(2 * Math.PI * step) / CORNERS, step % 2 ? RADIUS - 5 : RADIUS + 2];
        return `${(radius * Math.sin(angle)).toFixed(1)},${(radius * Math.cos(angle)).toFixed(1)}`;
    };
    return svg("polygon", { class: "disc", points: Array.from({ length: CORNERS }, corner).join(" ") });
}

/**
 * A coin or a pile around a point.
 * @param {number} x
 * @param {number} y
 * @param {number} radius
 * @param {Pile} pile
 */
export function coinAt(x, y, radius, { value, state, count = 1, is_reward: isReward = false }) {
    const text = value === null ? (isReward ? "" : "…") : valueOf(value);
    const behind = isReward ? [] : [12, 6].slice(Math.max(0, 3 - count));
    return svg(
        "g",
        { class: `coin ${state}`, transform: `translate(${x} ${y}) scale(${radius / RADIUS})` },
        ...behind.map((right) => svg("circle", { class: "disc", cx: right, r: RADIUS })),
        edge(isReward),
        ...(state === "spent" ? [svg("circle", { class: "hole", r: RADIUS - 7 })] : []),
        svg("text", { "font-size": Math.min(36, 108 / (text.length + 0.3)) }, text),
    );
}

/**
 * A pile in a line of text, with the number of its coins.
 * @param {Pile} pile
 */
export function pileInLine(pile) {
    const { count = 1, value, state, is_reward: isReward } = pile;
    const kind = isReward ? say("coins.reward") : state === "waiting" ? say("coins.waiting") : "";
    const coins = say("coins.pile", { n: count, value: value === null ? "…" : valueOf(value) });
    const label = `${pile.has_more ? ">" : ""} ${coins} ${kind}`.trim();
    const times = count > 1 ? `×${count}${pile.has_more ? "+" : ""}` : "";
    const attributes = { viewBox: `-44 -44 ${count > 1 && !isReward ? 100 : 88} 88`, role: "img", "aria-label": label };
    const drawing = svg("svg", attributes, coinAt(0, 0, RADIUS, pile));
    return html("span", { title: label, "data-reward": isReward ? "" : null }, drawing, times);
}
