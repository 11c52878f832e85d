// Finds the histories: one if all nodes agree, and one for each branch that nodes follow if there is a fork. A history
// keeps its colour and its lane as long as nodes follow it. This file only computes; others draw.

/** The colours of competing histories. An attacker's is always red. */
const TONES = ["a", "b", "c"];
/** More lanes could not be read from a distance. The tree in the details shows all branches. */
const LANES = 3;

/**
 * @typedef {object} Branch
 * @property {string} tone Its colour: plain for the only history, a, b or c for competing ones, red for an attacker's.
 * @property {string} tip
 * @property {number} height
 * @property {number} length Blocks since the fork.
 * @property {number} work Work since the fork, in blocks of the difficulty at the fork.
 * @property {number[]} nodes The nodes that follow it.
 * @property {boolean} secret Whether only the attacker has it.
 * @property {string} [brokenRule] The rule by which other nodes refuse it.
 * @property {Set<string>} blocks Its blocks, as far as they are known.
 */

/**
 * @typedef {object} Picture
 * @property {Branch[]} branches The histories that nodes follow, sorted by lane.
 * @property {number} height That of the highest block that is public.
 * @property {Map<string, { lane: number, tone: string }>} places Where each block is drawn. The tone "lost" means that
 * no node follows its branch.
 * @property {Map<number, string>} tones The colour of the history that a node follows.
 * @property {number[][]} groups Running nodes that can reach each other, the largest group last.
 */

/**
 * @typedef {{ root: string, tone: string }[]} Colours The colour of each history by its first block, in the order of the lanes.
 */

/**
 * @param {import("./state.js").ViewModel} model
 * @returns {{ picture: Picture, colours: Colours }}
 */
export function histories(model) {
    const leaves = leavesOf(model);
    const common = inAll(leaves.map((leaf) => leaf.chain));
    const fork = model.blocks.get(leaves[0]?.chain.find((hash) => common.has(hash)));
    const colours = leaves.length > 1 ? colour(model, leaves, common) : [];
    const branches =
        leaves.length > 1 ? compete(model, leaves, common, colours, fork) : leaves.map((leaf) => alone(leaf));
    const places = new Map();
    for (const hash of common) places.set(hash, { lane: 0, tone: "plain" });
    branches.forEach((branch, lane) => {
        for (const hash of branch.blocks) {
            if (!places.has(hash)) places.set(hash, { lane: Math.min(lane, LANES - 1), tone: branch.tone });
        }
    });
    const tones = new Map();
    for (const branch of branches) for (const node of branch.nodes) tones.set(node, branch.tone);
    placeLost(model, places, branches);
    const height = Math.max(0, ...branches.filter((branch) => !branch.secret).map((branch) => branch.height));
    return { picture: { branches, height, places, tones, groups: groupsOf(model) }, colours };
}

/** The blocks that some nodes follow and others refuse, each with its `rule`, `followers` and `refusers`. */
export function refusalsOf(model) {
    return model.condition.filter(({ said }) => said.key === "condition.refused").map(({ said }) => said.values);
}

/** The rule by which others refuse the history of these nodes, if they do. */
function ruleBrokenBy(model, nodes) {
    return refusalsOf(model).find(({ followers: all }) => nodes.some((node) => all.includes(node)))?.rule;
}

/** Gives every history its colour: the one that it had before, or the next free one. */
function colour(model, leaves, common) {
    const taken = new Set();
    for (const leaf of leaves) {
        const own = model.colours.find(
            (one) => !taken.has(one) && leaf.chain.includes(one.root) && !common.has(one.root),
        );
        leaf.known = leaf.brokenRule && own?.tone !== "red" ? undefined : own;
        if (leaf.known) taken.add(leaf.known);
    }
    const colours = model.colours.filter((one) => taken.has(one));
    const fresh = leaves
        .filter((leaf) => !leaf.known)
        .sort((a, b) => rootOf(model, a, common).seen_ms - rootOf(model, b, common).seen_ms);
    for (const leaf of fresh) {
        const free =
            [...toneOfSide(model, leaf), ...TONES].find((tone) => colours.every((one) => one.tone !== tone)) ??
            TONES.at(-1);
        const root = rootOf(model, leaf, common);
        const isHers = leaf.secret || (model.selfish && root.miner === model.selfish.miner);
        leaf.known = { root: root.hash, tone: isHers || leaf.brokenRule ? "red" : free };
        colours.push(leaf.known);
    }
    // The attacker's chain stays below the others, also after it is published.
    return colours.sort((a, b) => Number(a.tone === "red") - Number(b.tone === "red"));
}

/** In a split hall, a history gets the colour that the phones of its side show. */
function toneOfSide(model, leaf) {
    const orange = new Set(model.class?.orange);
    if (orange.size === 0) return [];
    return [leaf.nodes.some((index) => orange.has(model.nodes.get(index).name)) ? "b" : "a"];
}

/** The competing histories, in the order of their lanes. */
function compete(model, leaves, common, colours, fork) {
    const place = (leaf) => colours.indexOf(leaf.known);
    const sorted = [...leaves].sort((a, b) => place(a) - place(b));
    return sorted.map((leaf) => ({
        tone: leaf.known.tone,
        brokenRule: leaf.brokenRule,
        tip: leaf.tip,
        height: leaf.height,
        length: leaf.chain.filter((hash) => !common.has(hash)).length,
        work: workSince(model, leaf, fork),
        nodes: leaf.nodes,
        secret: leaf.secret,
        blocks: new Set(leaf.chain),
    }));
}

function alone(leaf) {
    return {
        tone: "plain",
        tip: leaf.tip,
        height: leaf.height,
        length: 0,
        work: 0,
        nodes: leaf.nodes,
        secret: false,
        blocks: new Set(leaf.chain),
    };
}

/** The first block of a branch. */
function rootOf(model, leaf, common) {
    const own = leaf.chain.filter((hash) => !common.has(hash));
    // The public history has none while only an attacker has found a block.
    return model.blocks.get(own.at(-1) ?? leaf.tip);
}

/** The running nodes at each tip. @returns {Map<string, number[]>} */
export function followers(model) {
    const tips = new Map();
    for (const node of model.running) {
        const tip = model.knownTip(node);
        if (tip) push(tips, tip, node.index);
    }
    return tips;
}

/**
 * Whether a block builds on the tip of a history. It is not lost then: the nodes report their new tips a moment later.
 * @param {{ prev: string }} block
 * @param {Branch[]} branches
 */
export function extendsTip(block, branches) {
    return branches.some(({ tip }) => tip === block.prev);
}

/**
 * A block and its ancestors, as far as they are known and not `placed`. @param {{ has: (hash: string) => boolean }}
 * placed
 */
export function chainOf(model, tip, placed = new Set()) {
    const chain = [];
    for (let block = model.blocks.get(tip); block && !placed.has(block.hash); block = model.blocks.get(block.prev))
        chain.push(block);
    return chain;
}

/**
 * The branches beside the `placed` blocks, the highest first, each from its tip downwards. What the caller places is
 * not a part of later branches.
 */
export function* sideBranches(model, placed) {
    const parents = new Set([...model.blocks.values()].map((block) => block.prev));
    const tips = [...model.blocks.values()].filter((block) => !placed.has(block.hash) && !parents.has(block.hash));
    for (const tip of tips.sort((a, b) => b.height - a.height)) yield chainOf(model, tip.hash, placed);
}

/** The tips that are not part of another tip's chain, with their chains and the nodes that follow them. */
function leavesOf(model) {
    const tips = followers(model);
    const secret = secretTip(model);
    if (secret && !tips.has(secret.hash)) tips.set(secret.hash, []);
    // No node runs, so the page shows the highest chain that it knows.
    if (tips.size === 0 && model.blocks.size > 0)
        tips.set([...model.blocks.values()].reduce((a, b) => (b.height > a.height ? b : a)).hash, []);
    const sorted = [...tips].sort(([a], [b]) => model.blocks.get(b).height - model.blocks.get(a).height);
    const leaves = [];
    const late = [];
    for (const [tip, nodes] of sorted) {
        const brokenRule = ruleBrokenBy(model, nodes);
        // Nodes that refuse the blocks above their tip are not late.
        const on = leaves.filter((leaf) => leaf.chain.includes(tip) && leaf.brokenRule === brokenRule);
        // What others follow is a history of its own, also if an attacker builds on its tip.
        if (on.some((leaf) => !leaf.secret)) {
            late.push({ on, nodes });
            continue;
        }
        const chain = chainOf(model, tip).map((block) => block.hash);
        leaves.push({
            tip,
            chain,
            nodes: [...nodes],
            height: model.blocks.get(tip).height,
            // A node may report her tip before the block is known to be public.
            secret: tip === secret?.hash && nodes.length === 0,
            brokenRule,
            known: null,
        });
    }
    // A node whose tip is below the fork belongs to no branch yet. A node that is only late belongs to the branch of
    // its tip, but never to a secret one.
    for (const { on, nodes } of late) {
        const open = on.filter((leaf) => !leaf.secret);
        if (open.length === 1) open[0].nodes.push(...nodes);
    }
    for (const leaf of leaves) leaf.nodes.sort((a, b) => a - b);
    return leaves;
}

/** Adds a value to the list at a key. */
function push(lists, key, value) {
    const list = lists.get(key);
    if (list) list.push(value);
    else lists.set(key, [value]);
}

/** The newest block that only an attacker has. After the end of an attack its secret blocks do not count. */
function secretTip(model) {
    let top = null;
    const isHiding = model.selfish || (model.attack && model.attack.phase !== "done");
    if (!isHiding) return top;
    for (const block of model.blocks.values()) if (block.private && block.height > (top?.height ?? -1)) top = block;
    return top;
}

function inAll(chains) {
    const [first, ...rest] = chains.map((chain) => new Set(chain));
    return new Set([...(first ?? [])].filter((hash) => rest.every((chain) => chain.has(hash))));
}

/**
 * The work of a branch since the fork, measured in blocks with the difficulty of the last common one. Of secret blocks
 * only the number is known.
 */
function workSince(model, leaf, fork) {
    const above = leaf.chain.filter((hash) => model.blocks.get(hash).height > (fork?.height ?? -1));
    const tip = model.blocks.get(above.find((hash) => model.blocks.get(hash).work));
    const hidden = above.filter((hash) => !model.blocks.get(hash).work).length;
    if (!tip || !fork?.work) return above.length;
    const before = model.blocks.get(fork.prev)?.work;
    const unit = number(fork.work) - (before ? number(before) : 0n);
    if (unit <= 0n) return above.length;
    return Number(((number(tip.work) - number(fork.work)) * 100n) / unit) / 100 + hidden;
}

const number = (hex) => BigInt(`0x${hex}`);

/** Places the branches that no node follows where there is space. The others are not drawn. */
function placeLost(model, places, branches) {
    const taken = Array.from({ length: LANES }, () => []);
    for (const [hash, { lane }] of places) taken[lane].push(model.blocks.get(hash).height);
    for (const run of sideBranches(model, places)) {
        if (extendsTip(run.at(-1), branches)) continue;

        const [from, to] = [run.at(-1).height - 1, run[0].height + 1];
        const lane = taken.findIndex(
            (heights, index) => index > 0 && heights.every((height) => height < from || height > to),
        );
        if (lane < 0) continue;
        for (const block of run) {
            places.set(block.hash, { lane, tone: "lost" });
            taken[lane].push(block.height);
        }
    }
}

/**
 * Groups of running nodes that are linked, directly or through others. Only a link that the user cut separates nodes,
 * because one that is down comes back. For nodes that run elsewhere we do not know the cuts: there, every missing link
 * separates.
 */
function groupsOf(model) {
    const { watched } = model.network;
    const running = [...model.nodes.values()]
        .filter((node) => node.running && (node.answers || !watched))
        .map((node) => node.index);
    const joins = (link) => (watched ? link.state === "up" : link.state !== "cut");
    const group = new Map(running.map((index) => [index, index]));
    const find = (index) => {
        let root = index;
        while (group.get(root) !== root) root = group.get(root);
        // The next search from here is short.
        group.set(index, root);
        return root;
    };
    for (const link of model.linksShown) {
        if (joins(link) && group.has(link.a) && group.has(link.b)) group.set(find(link.a), find(link.b));
    }
    const groups = new Map();
    for (const index of running) push(groups, find(index), index);
    return [...groups.values()].sort((a, b) => a.length - b.length || a[0] - b[0]);
}
