// The worker. It owns the network, so the page never waits for it. The first message brings the packed module, and all
// others are questions.

import { Dispatcher } from "./dispatcher.js";
import { Engine } from "./engine.js";
import { Machine } from "./machine.js";

const MEGABYTE = 2 ** 20;
/** Snapshots may take this much, and less on a computer with less than 4 GB. */
const MOST_SNAPSHOTS = 128 * MEGABYTE;
const SNAPSHOTS_A_GIGABYTE = 32 * MEGABYTE;
/** For browsers that do not say how much memory there is. */
const USUAL_GIGABYTES = 4;

/** Unpacks base64 of gzip. */
async function unpack(text) {
    const letters = atob(text);
    // A loop, because Uint8Array.from() takes ten times as long.
    const packed = new Uint8Array(letters.length);
    for (let index = 0; index < letters.length; index += 1) packed[index] = letters.charCodeAt(index);
    // Not from a Blob: in a page from disk, Safari's workers cannot read one.
    const stream = new Response(packed).body.pipeThrough(new DecompressionStream("gzip"));
    return new Response(stream).arrayBuffer();
}

/**
 * Like setTimeout, but without the 4 ms that browsers add to short times. Messages from the page still get their turn.
 */
function makeLater() {
    const waiting = [];
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = () => waiting.shift()();
    return (work, ms) => {
        if (ms > 0) {
            setTimeout(work, ms);
            return;
        }
        waiting.push(work);
        port2.postMessage(null);
    };
}

/** Returns the dispatcher that answers questions; null if the network cannot start. */
async function start({ module: packed }) {
    try {
        const module = await WebAssembly.compile(await unpack(packed));
        const machine = new Machine(() => /** @type {any} */ (new WebAssembly.Instance(module, {}).exports));
        const memory = /** @type {any} */ (navigator).deviceMemory ?? USUAL_GIGABYTES;
        const limit = Math.min(MOST_SNAPSHOTS, memory * SNAPSHOTS_A_GIGABYTE);
        const engine = new Engine(machine, {
            clock: () => performance.now(),
            later: makeLater(),
            post: (message) => self.postMessage(message),
            limit,
        });
        return new Dispatcher(engine);
    } catch (error) {
        self.postMessage({ trouble: { text: String(error?.message ?? error), at_ms: 0, is_over: true } });
        return null;
    }
}

/** Questions that come before the module is ready wait for it. @type {Promise<Dispatcher | null> | null} */
let dispatcher = null;
self.addEventListener("message", ({ data }) => {
    if (dispatcher) dispatcher.then((ready) => ready?.receive(data));
    else dispatcher = start(data);
});
