// Arranges the whole tree of blocks for the details. The main chain is the valid history with the most work. Unlike on
// the stage, every other branch gets a lane. This file only computes; tree.js and nodes.js draw.

import { chainOf, followers, sideBranches } from "./histories.js";

/** The names of the branches that nodes follow. The main chain is A. */
const LETTERS = "ABCDEFGH";

/**
 * Sorts blocks into lanes.
 * `main` is the previous tip of the main chain: among branches with equal work the old one stays the main chain, as for
 * a node. Returns { main, lanes: hash → { lane, kind, letter }, followers: hash → [node index], letters: node index →
 * letter, depth }.
 */
export function sort(model, main) {
    const followed = model.picture.branches.filter((branch) => branch.nodes.length > 0);
    const valid = followed.filter((branch) => !branch.brokenRule);
    const best = choose(model, valid.length > 0 ? valid : followed, main);
    const trunk = new Set(chainOf(model, best).map((block) => block.hash));
    const alive = new Set(followed.flatMap((branch) => [...branch.blocks]));
    const lanes = new Map();
    for (const hash of trunk) lanes.set(hash, { lane: 0, kind: "main", letter: "A" });
    const segments = segmentsBeside(model, trunk);
    const depth = assignLanes(segments, lanes);
    nameBranches(model, segments, lanes, alive);
    const letters = new Map();
    for (const node of model.nodes.values()) letters.set(node.index, lanes.get(node.tip)?.letter ?? null);
    return { main: best, lanes, followers: followers(model), letters, depth };
}

/**
 * Work always has 64 hex digits, so it can be compared as text. Where it is not known, the height is nearly as good.
 */
function compareWork(a, b) {
    if (!a.work || !b.work) return a.height - b.height;
    return a.work === b.work ? 0 : a.work > b.work ? 1 : -1;
}

function choose(model, followed, main) {
    let best = null;
    for (const one of followed) {
        const order = best ? compareWork(model.blocks.get(one.tip), model.blocks.get(best.tip)) : 1;
        if (order > 0 || (order === 0 && one.blocks.has(main))) best = one;
    }
    if (best) return best.tip;
    // No node runs, so the main chain stays as it was.
    if (model.blocks.has(main)) return main;
    let highest = null;
    for (const block of model.blocks.values()) {
        if (!block.private && (!highest || block.height > highest.height)) highest = block;
    }
    return highest?.hash ?? null;
}

/**
 * The blocks beside the main chain, as branches from a fork to a tip. Blocks that two branches share belong to the
 * higher one.
 */
function segmentsBeside(model, trunk) {
    const taken = new Set(trunk);
    const segments = [];
    for (const run of sideBranches(model, taken)) {
        const [hashes, first] = [run.map((block) => block.hash), run.at(-1)];
        for (const hash of hashes) taken.add(hash);
        segments.push({ hashes, from: first.height, to: run[0].height, root: first.hash, parent: first.prev });
    }
    return segments.sort((a, b) => a.from - b.from || (a.root < b.root ? -1 : 1));
}

/** Gives every side branch the first lane below its parent's that is free along its whole length. */
function assignLanes(segments, lanes) {
    const taken = [];
    for (const segment of segments) {
        let lane = (lanes.get(segment.parent)?.lane ?? 0) + 1;
        const overlaps = (other) => other.from - 1 <= segment.to && segment.from - 1 <= other.to;
        while (taken[lane]?.some(overlaps)) lane += 1;
        (taken[lane] ??= []).push(segment);
        segment.lane = lane;
        for (const hash of segment.hashes) lanes.set(hash, { lane, kind: "stale", letter: null });
    }
    return Math.max(1, taken.length);
}

function nameBranches(model, segments, lanes, alive) {
    let next = 1;
    for (const segment of segments) {
        const isPrivate = segment.hashes.some((hash) => model.blocks.get(hash).private);
        const isAlive = segment.hashes.some((hash) => alive.has(hash));
        const letter = isAlive ? LETTERS[Math.min(next++, LETTERS.length - 1)] : null;
        for (const hash of segment.hashes) {
            const place = lanes.get(hash);
            place.letter = letter;
            if (isPrivate && model.blocks.get(hash).private) place.kind = "private";
            else if (alive.has(hash)) place.kind = "fork";
        }
    }
}
