// A network for the tests, and the little of a browser that the scripts need when they are loaded.

globalThis.window = { addEventListener() {}, matchMedia: () => ({ matches: false, addEventListener() {} }) };

export const START = 1_700_000_000_000;

export const block = (height, branch = "a", prev = branch) => ({
    hash: `${branch}${height}`,
    prev: height === 0 ? "" : `${prev}${height - 1}`,
    height,
    seen_ms: START + 1000 * height,
    work: String(height + 1).padStart(64, "0"),
});

export const tip = (node, { hash, height }) => ({ type: "tip", node, hash, height, reorg_depth: 0 });

/** All orders in which events may arrive. */
export function orders(events) {
    if (events.length === 0) return [[]];
    const beginningWith = (first) => orders(events.filter((one) => one !== first)).map((rest) => [first, ...rest]);
    return events.flatMap(beginningWith);
}

/** The state of a network in which all nodes have the same blocks. */
export const state = ({ nodes = 4, height = 0, time_ms = START, ...more } = {}) => ({
    type: "state",
    network: { name: "test", genesis: "a0", spacing_seconds: 10 },
    time_ms,
    nodes: Array.from({ length: nodes }, (_, index) => ({
        index,
        name: `node-${index + 1}`,
        running: true,
        answers: true,
        height,
        tip: `a${height}`,
        mempool: 0,
    })),
    links: Array.from({ length: nodes - 1 }, (_, index) => ({ a: index, b: index + 1, state: "up" })),
    blocks: Array.from({ length: height + 1 }, (_, index) => block(index)),
    wallets: [],
    ...more,
});

/** What the page knows, and a clock that the test sets. */
export async function modelOf(first = state()) {
    const { ViewModel } = await import("../state.js");
    const source = { ms: first.time_ms, now: () => source.ms };
    const made = new ViewModel(source);
    made.apply(first);
    return { model: made, source };
}
