// The queue of a rush hour: which payment waits for which block. The crowd's payments are only in the queue. Those of
// people are also in `model.payments`, and that is how the page tells them apart.

import { figure, say } from "../common/words.js";

/**
 * A payment in the queue. Fee rates are in notches per 1,000 bytes.
 * @typedef {{ txid: string, feerate: number }} Queued
 */

/**
 * @typedef {{ count: number, maxfeerate: number, minfeerate: number, transactions: Queued[] }} QueuedBlock
 */

/**
 * The next blocks, at most `most` of them. The last one stands for all that are left, so that no person's payment is
 * missing from the picture.
 * @param {QueuedBlock[]} blocks
 * @param {number} most
 * @returns {(QueuedBlock & { isRest?: boolean })[]}
 */
export function nextBlocks(blocks, most) {
    if (blocks.length <= most) return blocks;

    const others = blocks.slice(most - 1);
    const rest = {
        count: others.reduce((sum, block) => sum + block.count, 0),
        maxfeerate: others[0].maxfeerate,
        minfeerate: others.at(-1).minfeerate,
        transactions: others.flatMap((block) => block.transactions),
        isRest: true,
    };
    return [...blocks.slice(0, most - 1), rest];
}

/**
 * At most `most` payments of a block, in their order. Those of people stay, and the crowd's last ones give way.
 * @param {Queued[]} payments
 * @param {number} most
 * @param {(payment: Queued) => boolean} isMarked
 */
export function drawnPayments(payments, most, isMarked) {
    const marked = payments.filter(isMarked).slice(0, most);
    const others = payments.filter((payment) => !isMarked(payment)).slice(0, most - marked.length);
    return payments.filter((payment) => marked.includes(payment) || others.includes(payment));
}

/**
 * How many payments are ahead of one that must wait for a later block than the next. Otherwise 0.
 * @param {{ crowd: { queue: { blocks: QueuedBlock[] } } | null }} model
 * @param {string} txid
 */
export function paymentsAhead({ crowd }, txid) {
    const blocks = crowd?.queue.blocks ?? [];
    const index = blocks.flatMap((block) => block.transactions).findIndex((payment) => payment.txid === txid);
    return index >= (blocks[0]?.transactions.length ?? 0) ? index : 0;
}

/** "34.5 notch/byte". @param {number} rate In notches per 1,000 bytes. */
export const rateInWords = (rate) => say("pay.rate", { rate: figure(rate / 1000) });
