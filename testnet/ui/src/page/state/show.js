// From the state to what is shown: everything on the stage is drawn from the result of `show`, and depends on nothing
// else.

import { attackerOf } from "../stage/attacker.js";
import { lanesOf } from "./lanes.js";
import { currentPayments } from "./money.js";
import { sentence } from "./sentence.js";

/** There is space for this many payments. */
const PAYMENTS = 3;

/**
 * @typedef {import("./histories.js").Picture & {
 *     sentence: { text: string, tone?: string }[],
 *     attacker: import("../stage/attacker.js").Enemy | null,
 *     doubleSpend: { attack: any, lanes: import("./lanes.js").Lane[] } | null,
 *     ending: Record<string, any> | null,
 *     found: import("./moments.js").Find | null,
 *     payments: any[],
 *     tints: Map<string, string>,
 * }} Shown `ending` is the record of the attack whose last screen is shown. `payments` has the newest first, and
 * `tints` the colours of blocks in the common history that had one before.
 */

/**
 * @param {import("./state.js").ViewModel} model
 * @returns {Shown}
 */
export function show(model) {
    const { picture, moments } = model;
    const told = currentPayments(model).filter((payment) => !model.isScene || model.isOurs(payment));
    const attack = model.runningAttack ?? moments.ending;
    return {
        ...picture,
        sentence: sentence(model, picture),
        attacker: attackerOf(model),
        doubleSpend: attack?.coins ? { attack, lanes: lanesOf(attack, model) } : null,
        ending: moments.ending,
        found: moments.found,
        payments: told.slice(-PAYMENTS).reverse(),
        tints: moments.joined?.tints ?? new Map(),
    };
}
