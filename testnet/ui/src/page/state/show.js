// From the state to what is shown: everything on the stage is drawn from the result of `show`, and depends on nothing
// else.

import { attackerOf } from "../stage/attacker.js";
import { lanesOf } from "../stage/doublespend.js";
import { sentence } from "./sentence.js";

/** There is space for this many payments. */
const PAYMENTS = 2;

/**
 * @typedef {import("./histories.js").Picture & {
 *     sentence: { text: string, tone?: string }[],
 *     attacker: import("../stage/attacker.js").Enemy | null,
 *     doubleSpend: { attack: any, lanes: import("../stage/doublespend.js").Lane[] } | null,
 *     found: import("./moments.js").Find | null,
 *     payments: any[],
 *     tints: Map<string, string>,
 * }} Shown `payments` has the newest first, and `tints` the colours of blocks in the common history that had one
 * before.
 */

/**
 * @param {import("./state.js").Room} room
 * @returns {Shown}
 */
export function show(room) {
    const { picture, moments } = room;
    const told = [...room.payments.values()].filter((payment) => !room.isScene || room.isOurs(payment));
    const hers = moments.attack?.attack.verdict?.double_spent ? [...room.attackers] : [];
    const ended = moments.attack?.attack.verdict ? moments.attack.attack : null;
    const attack = room.attack && room.attack.phase !== "done" ? room.attack : ended;
    return {
        ...picture,
        sentence: sentence(room, picture),
        attacker: attackerOf(room),
        doubleSpend: attack?.coins ? { attack, lanes: lanesOf(attack, room) } : null,
        found: moments.found,
        payments: told.slice(-PAYMENTS).reverse(),
        tints: new Map([...(moments.joined?.tints ?? []), ...hers.map((hash) => /** @type {const} */ ([hash, "red"]))]),
    };
}
