// A fast network sends more events than a page can draw. Most of them are soon out of date: of all news about a node,
// only the last one counts.

/** Fewer events are sent as they are. */
const FEW = 400;
/** More of them could not be seen between two drawings. */
const PULSES = 240;

/** What an event is about. Only the last event about the same thing is needed. */
const SUBJECTS = {
    node: ({ node }) => node.index,
    link: ({ link }) => `${link.a}-${link.b}`,
    block: ({ block }) => block.hash,
    payment: ({ payment }) => payment.txid,
    tip: ({ node }) => node,
    intervals: () => "",
    shares: () => "",
    wallets: () => "",
    attack: () => "",
    selfish: () => "",
    eclipse: () => "",
    spread: () => "",
    speed: () => "",
    mission: ({ mission }) => mission.name,
};

/**
 * Leaves out what later events replace. The others keep their order.
 * @param {any[]} events
 */
export function condense(events) {
    const state = events.findLastIndex((event) => event.type === "state");
    const fresh = state > 0 ? events.slice(state) : events;
    if (fresh.length <= FEW) return fresh;
    const seen = new Set();
    const kept = [];
    let pulses = 0;
    for (const event of [...fresh].reverse()) {
        if (event.type === "pulse") {
            pulses += 1;
            if (pulses <= PULSES) kept.push(event);
            continue;
        }
        const subject = SUBJECTS[event.type]?.(event);
        const key = `${event.type} ${subject}`;
        if (subject !== undefined && seen.has(key)) continue;
        seen.add(key);
        kept.push(event);
    }
    return kept.reverse();
}
