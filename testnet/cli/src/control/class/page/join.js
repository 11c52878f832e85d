// The page that a phone opens to join a class. Phones whose browser cannot run a node still vote.

import { drawNode, drawQuestion } from "./board.js";
import { byId, setText } from "./dom.js";
import { Connection, findSeat, keepSeat } from "./seat.js";
import { say, translate } from "./words.js";

/** As in testnet/class/src/words.rs. */
const VERSION = 1;
const WAITING_MS = 1000;
/** What the node need not hear. */
const FOR_PAGE = new Set(["here", "refused", "question", "lock"]);

translate(document);
/** An address on this server, which may be below a path. */
const at = (path) => new URL(`.${path}`, import.meta.url).href;
const { place, program } = document.body.dataset;
const seat = findSeat();
/** @type {Connection | null} */
let connection = null;
/** @type {Worker | null} */
let node = null;
/** The network file of the node that runs. */
let network = "";
let question = { number: 0, text: "", answers: [], right: null, is_over: false };
/** The answer that was chosen, with the number of its question. */
let vote = { question: -1, answer: null };
let questions = 0;
/** @type {Map<number, (answer: any) => void>} */
const asked = new Map();

const ask = (what) => new Promise((resolve) => {
    questions += 1;
    asked.set(questions, resolve);
    node?.postMessage({ question: what, id: questions });
});

function startNode(welcome) {
    if (!program || typeof WebAssembly !== "object") {
        setText(byId("problem"), say("join.only-votes"));
        return;
    }
    node?.terminate();
    network = welcome.network;
    const worker = new Worker(at("/node-of-phone.js"));
    node = worker;
    worker.addEventListener("message", ({ data }) => {
        if (worker !== node) return;
        if (data.remember) remember(data.remember);
        if (data.say) connection.say(data.say);
        if (data.frame) connection.say(data.frame);
        if (data.view) {
            setName(data.view.name);
            drawNode(data.view);
        }
        if (data.trouble) setText(byId("problem"), say("join.trouble", { why: data.trouble }));
        if (data.id) asked.get(data.id)?.(data.answer);
        asked.delete(data.id);
    });
    node.postMessage({ start: { program: at(program), network, date_ms: welcome.date_ms, entropy: seat.entropy, remembered: seat.purse ?? "" } });
}

/** Keeps what the wallet has written down. If the browser cannot, the payment must not leave: it would be forgotten when the page is loaded again. */
function remember(purse) {
    seat.purse = purse;
    try {
        keepSeat(seat);
    } catch {
        node.terminate();
        node = null;
        setText(byId("problem"), say("join.no-room"));
    }
}

/** The class may give this phone another name, because the old one belongs to somebody else. */
function setName(name) {
    if (!name || name === byId("me").textContent) return;
    setText(byId("me"), name);
    const code = /** @type {HTMLImageElement} */ (byId("code"));
    code.src = at(`${place}/code/${encodeURIComponent(name)}`);
}

function hear(said) {
    if (said.say === "welcome") {
        setName(said.name);
        setText(byId("state"), say("join.here"));
        setText(byId("problem"), "");
        if (said.network !== network) startNode(said);
    }
    if (said.say === "question") {
        question = said;
        drawVote();
    }
    if (said.say === "mine") byId("tap").hidden = !said.taps;
    if (said.say === "lock") byId("lock").hidden = !said.locked;
    if (said.say === "refused") {
        if (said.reason === "full") connection.isFull = true;
        else connection.end();
        // Otherwise the page would never ask for another name.
        if (said.reason === "no_name") keepSeat({ ...seat, name: "" });
        setText(byId("problem"), say({ full: "join.full", no_name: "join.no-name" }[said.reason] ?? "join.old"));
    }
    if (!FOR_PAGE.has(said.say)) node?.postMessage({ question: { ask: "hear", said } });
}

function drawVote() {
    drawQuestion(question, vote.question === question.number ? vote.answer : null, (answer) => {
        vote = { question: question.number, answer };
        connection.say({ say: "vote", ...vote });
        drawVote();
    });
}

function join() {
    byId("enter").hidden = true;
    const address = at(`${place}/socket`).replace(/^http/, "ws");
    connection = new Connection(address, () => ({ say: "hello", version: VERSION, key: seat.key, name: seat.name }), {
        said: hear,
        frame: (frame) => node?.postMessage({ frame }, { transfer: [frame] }),
        lost: () => {
            setText(byId("state"), say("join.lost"));
            node?.postMessage({ question: { ask: "lost" } });
        },
    });
    setInterval(() => node?.postMessage({ waiting: connection.waiting }), WAITING_MS);
}

const field = (id) => /** @type {HTMLInputElement} */ (byId(id));

/** Runs an action instead of sending a form. */
const submit = (id, action) => byId(id).addEventListener("submit", (event) => {
    event.preventDefault();
    action();
});

submit("enter", () => {
    seat.name = field("name").value.trim();
    keepSeat(seat);
    join();
});
submit("pay", async () => {
    const { error, is_alone: isAlone } = await ask({ ask: "pay", to: field("to").value, amount: field("amount").value.trim().replace(",", ".") });
    setText(byId("paid"), error ?? say(isAlone ? "join.paid-later" : "join.paid", { who: field("to").value }));
});
byId("tap").addEventListener("click", () => node?.postMessage({ question: { ask: "tap" } }));
byId("secret").addEventListener("toggle", async () => {
    const { words } = await ask({ ask: "words" });
    setText(byId("words"), words ?? "");
});

/** A camera has read somebody's code. */
function readAddress() {
    const payee = /^#pay=(.+)$/.exec(location.hash)?.[1];
    if (payee) field("to").value = decodeURIComponent(payee);
}
window.addEventListener("hashchange", readAddress);
readAddress();

if (seat.name) join();
else {
    byId("enter").hidden = false;
    setText(byId("state"), "");
}
