// Chooses the explorer for a link. Nodes relay only the winning branch, so each has other blocks and payments.

import { chainOf } from "./histories.js";

/** @typedef {import("./state.js").ViewModel} ViewModel */
/** @typedef {(node: any) => boolean} Condition */

/** @param {ViewModel} model */
export const linkToHome = (model) => link(model, "", [() => true]);

/**
 * No node of the network has an attacker's secret block, so it has no link.
 * @param {ViewModel} model
 * @param {{ hash: string }} block
 */
export function linkToBlock(model, { hash }) {
    return link(model, `block/${hash}`, [inActiveChain(model, [hash]), inOtherBranch(model, [hash])]);
}

/**
 * @param {ViewModel} model
 * @param {Record<string, any>} payment
 */
export function linkToPayment(model, { txid, height, blocks = [], nodes = [], lost_at: lostAt = [] }) {
    const isBelowKnownBlocks = typeof height === "number" && !blocks.some((hash) => model.blocks.has(hash));
    const isConfirmed = isBelowKnownBlocks ? (node) => node.height >= height : inActiveChain(model, blocks);

    return link(model, `tx/${txid}`, [
        isConfirmed,
        (node) => nodes.includes(node.index),
        inOtherBranch(model, blocks),
        (node) => lostAt.includes(node.index),
    ]);
}

/**
 * The address of a page on a node that meets a condition. Simulated nodes and phones have no explorer.
 * @param {ViewModel} model
 * @param {string} page
 * @param {Condition[]} conditions The best one first.
 * @returns {string | null}
 */
function link(model, page, conditions) {
    const nodes = model.running.filter((node) => node.web && node.answers !== false);
    for (const condition of conditions) {
        const node = nodes.find(condition);
        if (node) return `${node.web}/${page}`;
    }
    return null;
}

/** @type {(model: ViewModel, hashes: string[]) => Condition} */
const inActiveChain = (model, hashes) => (node) => hasAny(model, model.knownTip(node), hashes);

/** @type {(model: ViewModel, hashes: string[]) => Condition} */
const inOtherBranch = (model, hashes) => (node) => node.other_tips?.some((tip) => hasAny(model, tip, hashes));

/** @type {(model: ViewModel, tip: string, hashes: string[]) => boolean} */
const hasAny = (model, tip, hashes) => chainOf(model, tip).some(({ hash }) => hashes.includes(hash));
