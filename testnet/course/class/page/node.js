// The worker of a phone. It runs the node, so the page never waits for it, and keeps the blocks in the browser.

const TICK_MS = 100;
const DIGITS = 64;
const [ASK, FRAME, KEPT] = [0, 1, 2];
const [ANSWER, SAY, SEND, KEEP, REMEMBER] = [0, 1, 2, 3, 4];

const text = new TextDecoder();
const bytesOf = (value) => new TextEncoder().encode(JSON.stringify(value));

/** The functions of the compiled module. @type {any} */
let machine = null;
let buffered = 0;
let shown = "";
/** @type {Promise<IDBDatabase | null>} */
let shelf = Promise.resolve(null);

/** Answers a question, and carries out what the node wants. */
function ask(kind, bytes) {
    const address = machine.allocate(bytes.length + 1);
    const room = new Uint8Array(machine.memory.buffer, address, bytes.length + 1);
    room[0] = kind;
    room.set(bytes, 1);
    let length;
    try {
        length = machine.call(bytes.length + 1, performance.now());
    } catch (error) {
        const reason = new Uint8Array(machine.memory.buffer, machine.answer(), machine.failure());
        fail(text.decode(reason) || String(error));
        return {};
    }
    const answer = new Uint8Array(machine.memory.buffer, machine.answer(), length).slice();
    const view = new DataView(answer.buffer);
    let result = {};
    for (let start = 0; start < length;) {
        const size = view.getUint32(start + 1, true);
        const part = answer.slice(start + 5, start + 5 + size);
        if (answer[start] === ANSWER) result = JSON.parse(text.decode(part));
        if (answer[start] === SAY) self.postMessage({ say: JSON.parse(text.decode(part)) });
        if (answer[start] === SEND) self.postMessage({ frame: part.buffer }, { transfer: [part.buffer] });
        if (answer[start] === KEEP) keep(part);
        if (answer[start] === REMEMBER) self.postMessage({ remember: text.decode(part) });
        start += 5 + size;
    }
    return result;
}

function fail(trouble) {
    machine = null;
    self.postMessage({ trouble });
}

/** The database with the blocks; null if this browser has none for us. */
const openShelf = () =>
    new Promise((resolve) => {
        try {
            const request = indexedDB.open("tallystick", 1);
            request.onupgradeneeded = () => {
                request.result.createObjectStore("blocks", { autoIncrement: true });
                request.result.createObjectStore("network");
            };
            request.onsuccess = () => resolve(request.result);
            request.onerror = () => resolve(null);
        } catch {
            resolve(null);
        }
    });

/** The blocks of this network from an earlier visit. Those of another one are deleted. */
async function keptBlocks(network) {
    const database = await shelf;
    if (!database) return [];
    return new Promise((resolve) => {
        const change = database.transaction(["blocks", "network"], "readwrite");
        const [blocks, file] = [change.objectStore("blocks"), change.objectStore("network")];
        const before = file.get("file");
        before.onsuccess = () => {
            if (before.result !== network) {
                blocks.clear();
                file.put(network, "file");
            }
            const all = blocks.getAll();
            all.onsuccess = () => resolve(all.result);
        };
        change.onerror = () => resolve([]);
    });
}

async function keep(part) {
    const database = await shelf;
    const block = { hash: text.decode(part.subarray(0, DIGITS)), bytes: part.slice(DIGITS) };
    // If the browser has no more room, the next visit reads these blocks from peers.
    database?.transaction("blocks", "readwrite").objectStore("blocks").add(block);
}

/** The program, which may load before the node starts. @type {Promise<ArrayBuffer> | null} */
let loading = null;

async function load(program) {
    const response = await fetch(program);
    if (!response.ok) throw new Error(`${response.status} ${response.statusText}`);
    return response.arrayBuffer();
}

async function start({ program, network, date_ms: date, entropy, remembered }) {
    try {
        const random = (address, length) =>
            crypto.getRandomValues(new Uint8Array(machine.memory.buffer, address, length));
        const { instance } = await WebAssembly.instantiate((await loading) ?? (await load(program)), {
            page: { fill_random: random },
        });
        machine = instance.exports;
        loading = null;
        shelf = openShelf();
        const blocks = await keptBlocks(network);
        const [seed] = crypto.getRandomValues(new Uint32Array(1));
        const trusted = blocks.at(-1)?.hash ?? null;
        const { error } = ask(
            ASK,
            bytesOf({ ask: "start", network, date_ms: date, entropy, remembered, seed, trusted }),
        );
        if (error) throw new Error(error);
        for (const block of blocks) ask(KEPT, block.bytes);
        setInterval(tick, TICK_MS);
    } catch (error) {
        fail(String(error?.message ?? error));
    }
}

function tick() {
    if (!machine) return;
    const view = JSON.stringify(ask(ASK, bytesOf({ ask: "tick", buffered })));
    if (machine && view !== shown) self.postMessage({ view: JSON.parse(view) });
    shown = view;
}

/** What comes before the node runs waits for it. @type {Promise<void>} */
let ready = Promise.resolve();
self.addEventListener("message", ({ data }) => {
    // If this fails, the start tries again.
    if (data.load) loading = load(data.load).catch(() => null);
    if (data.start) ready = start(data.start);
    ready.then(() => {
        if (!machine) return;
        if (data.frame) ask(FRAME, new Uint8Array(data.frame));
        if (data.waiting !== undefined) buffered = data.waiting;
        if (data.question) {
            const answer = ask(ASK, bytesOf(data.question));
            if (!data.id) return;
            // The page sees a payment before it hears that it is made.
            tick();
            self.postMessage({ id: data.id, answer });
        }
    });
});
