// The two histories of a double spend: how long they are, what became of their coins, and which blocks are folded.
// This file only computes; doublespend.js draws.

import { whereIs } from "./money.js";
import { say } from "../common/words.js";

/**
 * One of the two histories. Its blocks are counted from the fork.
 * @typedef {object} Lane
 * @property {"public" | "secret"} name
 * @property {string} tone
 * @property {number} blocks
 * @property {number | null} paidIn The block that contains its transaction, if one does.
 * @property {import("../stage/coins.js").CoinState} state Of its transaction's outputs.
 * @property {[number[], string][]} outputs Their values, and who gets them.
 * @property {string} fate
 * @property {number} share Of the hash rate.
 * @property {boolean} isSecret
 * @property {boolean} hasRewards
 */

/**
 * Both histories of an attack. After its verdict they depend only on its record, so they stand still.
 * @param {Record<string, any>} attack
 * @param {import("./state.js").ViewModel} model
 * @returns {Lane[]}
 */
export function lanesOf(attack, model) {
    const honest = honestLane(attack, model);
    const hers = attackersLane(attack, model);
    const dropped = /** @type {const} */ ({ state: "lost", tone: "lost", fate: say("double.dropped") });

    if (attack.verdict?.double_spent ?? model.isRobbed(attack)) {
        return [
            { ...honest, ...dropped },
            { ...hers, state: "unspent", fate: say("double.hers"), isSecret: false, hasRewards: true },
        ];
    }
    return [honest, attack.verdict ? { ...hers, ...dropped, isSecret: false } : hers];
}

/** @returns {Lane} */
function honestLane(attack, model) {
    const { price, change } = attack.coins;
    /** @type {Lane["outputs"]} */
    const outputs = [[[price], say("double.to-bob")]];
    if (change) outputs.push([[change], say("double.change")]);

    const paidIn = blockOfPayment(attack);
    const payment = attack.verdict ? null : model.payments.get(attack.payment);
    const waits = payment ? ["waits", "back"].includes(whereIs(payment, model, model.picture).state) : paidIn === null;

    return {
        name: "public",
        tone: "a",
        blocks: attack.honest_blocks,
        paidIn,
        state: waits ? "waiting" : "unspent",
        outputs,
        fate: say("double.public"),
        share: 1 - attack.share,
        isSecret: false,
        hasRewards: false,
    };
}

/** @returns {Lane} */
function attackersLane(attack, { isPublished }) {
    return {
        name: "secret",
        tone: "red",
        blocks: attack.attacker_blocks,
        paidIn: attack.attacker_blocks > 0 ? 1 : null,
        state: "waiting",
        outputs: [[attack.coins.back.slice(0, 2), say("double.back")]],
        fate: isPublished ? say("chain.ahead") : say("chain.secret"),
        share: attack.share,
        isSecret: !isPublished,
        hasRewards: false,
    };
}

/**
 * The honest block with Bob's payment. If the record does not name it, the confirmations tell which one it is.
 * @returns {number | null}
 */
function blockOfPayment({
    payment_height: height,
    fork_height: fork,
    honest_blocks: blocks,
    confirmations_seen: seen,
}) {
    const block = height ? height - fork : Math.max(1, blocks - seen + 1);
    return block <= blocks ? block : null;
}

/** @typedef {{ last: number, count: number }} Cell One block, or several that are folded. */

/**
 * How a history is drawn around the block with its transaction.
 * @typedef {object} Row
 * @property {Cell | null} before The blocks that were found before it. Usually there are none.
 * @property {number} indent The columns by which they move it to the right.
 * @property {Cell[]} after
 */

/**
 * Fits a history into the picture. Only the longer one may use the last column, so it is drawn longer.
 * @param {Pick<Lane, "blocks" | "paidIn">} lane
 * @param {number} longest The blocks of the longer history.
 * @param {number} columns The space after the first block: at least 2.
 * @returns {Row}
 */
export function rowOf({ blocks, paidIn }, longest, columns) {
    const width = Math.min(Math.max(0, blocks - 1), blocks < longest ? columns - 1 : columns);
    const earlier = paidIn === null ? blocks : paidIn - 1;
    const after = fold(paidIn ?? blocks, blocks, width);

    return { before: fold(0, earlier, 1)[0] ?? null, indent: width - after.length, after };
}

/**
 * The blocks above `base` up to `tip`. The oldest share a cell if there are too many.
 * @returns {Cell[]}
 */
function fold(base, tip, columns) {
    const length = Math.min(tip - base, columns);
    return Array.from({ length }, (_, index) => {
        const last = tip - length + 1 + index;
        return { last, count: index === 0 ? last - base : 1 };
    });
}
