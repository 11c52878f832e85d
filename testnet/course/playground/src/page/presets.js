// Examples for the form of a new network, and lists of hash rates.

/** @type {[import("../../../../ui/src/page/common/words.js").Key, Record<string, string | number>][]} */
export const PRESETS = [
    ["preset.classroom", { nodes: 10, spacing: 10, place: "constant", delay: 100, payments: 12, rates: "equal" }],
    ["preset.world", { nodes: 60, spacing: 30, place: "regions", payments: 30, rates: "pools" }],
    ["preset.fast", { nodes: 20, spacing: 1, place: "regions", payments: 30, rates: "equal" }],
    ["preset.giant", { nodes: 10, spacing: 10, place: "constant", delay: 100, payments: 12, rates: "big" }],
    ["preset.crowd", { nodes: 500, spacing: 60, place: "regions", payments: 60, rates: "pools" }],
];

/** A giant's share of the hash rate, and the shares of pools, in percent. The others have the rest together. */
const RATES = { big: [40], pools: [30, 20, 15, 10, 5] };
/** Shares are whole numbers. With this sum, those of 500 nodes are still exact enough. */
const SUM = 10_000;

/**
 * The hash rate of each node.
 * @param {string} rates
 * @param {number} nodes
 * @param {string} own The user's list.
 */
export function sharesOf(rates, nodes, own) {
    if (rates === "own")
        return own
            .split(/[\s,;]+/)
            .filter(Boolean)
            .map(Number);
    const large = (RATES[rates] ?? []).slice(0, Math.max(0, nodes - 1)).map((percent) => (percent * SUM) / 100);
    if (large.length === 0) return [];
    const rest = SUM - large.reduce((sum, share) => sum + share, 0);
    const small = Math.max(1, Math.round(rest / (nodes - large.length)));
    return [...large, ...new Array(nodes - large.length).fill(small)];
}

/** A short seed, which one can read out. */
export const someSeed = () => crypto.getRandomValues(new Uint32Array(1))[0] % 100_000;
