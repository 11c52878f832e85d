// The page that a phone opens to join a class. It connects the class, the node, the screens and the owner's taps.
// Phones that cannot run a node still vote.

import { byId, onceAFrame, setText } from "../../../ui/src/page/common/dom.js";
import { readAmount } from "../../../ui/src/page/common/numbers.js";
import { Phone } from "./phone.js";
import { isRepeat } from "../../../ui/src/page/common/press.js";
import { redraw } from "./redraw.js";
import { draw } from "./screens.js";
import { Connection, findSeat, keepSeat } from "./seat.js";
import { choose, language, say } from "../../../ui/src/page/common/words.js";

/** As in testnet/course/class/core/src/words.rs. */
const VERSION = 1;
const WAITING_MS = 1000;
/** Moments end by themselves, so the page looks this often. */
const LOOK_MS = 500;
/**
 * A screen that came by itself ignores taps for this long: they were meant for the one before. Somebody who mines by
 * tapping needs longer to stop.
 */
const GUARD_MS = { usual: 500, tapping: 1500 };
/** What the node need not hear. */
const FOR_PAGE = new Set(["here", "refused", "question", "lock", "place"]);

/** An address on this server, which may be below a path. */
const at = (path) => new URL(`.${path}`, import.meta.url).href;
const { place, program } = document.body.dataset;
const root = byId("phone");
const seat = findSeat();
const phone = new Phone(seat, Boolean(program) && typeof WebAssembly === "object");
/** @type {Connection | null} */
let connection = null;
/** It loads its program while the owner thinks of a name. @type {Worker | null} */
let node = phone.hasNode ? loadNode() : null;
/** The network file of the node that runs. */
let network = "";
let questions = 0;
/** @type {Map<number, (answer: any) => void>} */
const asked = new Map();
let shown = { name: "", key: "" };
let guardedUntil = 0;

/** Draws now. `isWanted` says that the owner has asked for the change. */
function show(isWanted = false) {
    const now = performance.now();
    const about = phone.screen(now);
    const screen = draw(phone, about, now);
    const { key } = screen.dataset;
    if (key !== shown.key) {
        guardedUntil = isWanted || !shown.key ? 0 : now + (shown.name === "mine" ? GUARD_MS.tapping : GUARD_MS.usual);
        setText(byId("news"), screen.querySelector("h1")?.textContent ?? "");
        shown = { name: about.name, key };
    }
    screen.classList.toggle("guarded", now < guardedUntil);
    redraw(root, [screen]);
}

const showSoon = onceAFrame(() => show());

const ask = (what) =>
    new Promise((resolve) => {
        questions += 1;
        asked.set(questions, resolve);
        node?.postMessage({ question: what, id: questions });
    });

function loadNode() {
    const worker = new Worker(at("/node-of-phone.js"));
    worker.addEventListener("message", ({ data }) => {
        if (worker !== node) return;
        if (data.remember) remember(data.remember);
        if (data.say) connection.say(data.say);
        if (data.frame) connection.say(data.frame);
        if (data.trouble) stopNode(say("join.trouble", { why: data.trouble }));
        if (data.view) {
            phone.see(data.view, performance.now());
            showSoon();
        }
        if (data.id) asked.get(data.id)?.(data.answer);
        asked.delete(data.id);
    });
    // In a crowded Wi-Fi, the script itself may not arrive.
    worker.addEventListener("error", ({ message }) => {
        if (worker === node) stopNode(say("join.trouble", { why: message ?? "node-of-phone.js" }));
    });
    worker.postMessage({ load: at(program) });
    return worker;
}

function startNode(welcome) {
    if (network) {
        node.terminate();
        node = loadNode();
        phone.forgetNode();
    }
    network = welcome.network;
    node.postMessage({
        start: {
            program: at(program),
            network,
            date_ms: welcome.date_ms,
            entropy: seat.entropy,
            remembered: seat.purse ?? "",
        },
    });
}

function stopNode(why) {
    node.terminate();
    node = null;
    phone.forgetNode();
    Object.assign(phone, { hasNode: false, trouble: why });
}

/** Returns whether the browser has kept it. */
function keep(change) {
    try {
        keepSeat(Object.assign(seat, change));
        return true;
    } catch {
        return false;
    }
}

/**
 * Keeps what the wallet has written down. If the browser cannot, the payment must not leave: it would be forgotten when
 * the page is loaded again.
 */
function remember(purse) {
    if (!keep({ purse })) stopNode(say("join.no-room"));
}

/** Also after each new connection, because the last vote may have been lost with the old one. */
function sendVote() {
    keep({ votes: phone.votes });
    const vote = phone.question && phone.voteOn(phone.question);
    if (vote) connection.say({ say: "vote", question: vote.question, answer: vote.answer });
}

function hear(said) {
    if (said.say === "welcome" && node && said.network !== network) startNode(said);
    phone.hear(said, performance.now());
    if (said.say === "question") sendVote();
    if (said.say === "refused") {
        if (said.reason === "full") connection.isFull = true;
        else connection.end();
        // Otherwise the page would never ask for another name.
        if (said.reason === "no_name") keep({ name: "" });
    }
    if (!FOR_PAGE.has(said.say)) node?.postMessage({ question: { ask: "hear", said } });
    showSoon();
}

function join() {
    Object.assign(phone, { name: seat.name, link: "calling", refusal: "" });
    const address = at(`${place}/socket`).replace(/^http/, "ws");
    connection = new Connection(address, () => ({ say: "hello", version: VERSION, key: seat.key, name: seat.name }), {
        said: hear,
        frame: (frame) => node?.postMessage({ frame }, { transfer: [frame] }),
        lost: () => {
            phone.lose();
            node?.postMessage({ question: { ask: "lost" } });
        },
    });
}

async function pay(amount) {
    const { page } = phone;
    if (page.isPaying) return;
    page.isPaying = true;
    const { error, why = "other" } = await ask({ ask: "pay", to: page.to, amount });
    if (error) Object.assign(page, { isPaying: false, why });
    else phone.page = { name: "rest" };
    show(true);
}

async function open(name) {
    phone.dismiss("coin");
    const to = phone.page.name === "amount" ? phone.page.to : null;
    const page = { name, to, address: at(`${place}/code/${encodeURIComponent(phone.name)}`) };
    phone.page = page;
    if (name !== "words" && name !== "blocks") return;
    Object.assign(page, await ask({ ask: name }));
    show(true);
}

/** What the buttons do, each with its `data-value`. @type {Record<string, (value: string) => unknown>} */
const ACTIONS = {
    open,
    pay,
    language: choose,
    dismiss: () => phone.dismiss(shown.name),
    question: () => (phone.isAside = false),
    side: () => phone.begin("side", {}, performance.now()),
    payee: (to) => (phone.page = { name: "amount", to }),
    jump: (id) => byId(id).scrollIntoView(),
    tap: () => node?.postMessage({ question: { ask: "tap" } }),
    vote: (answer) => {
        phone.vote(Number(answer));
        sendVote();
    },
};

/** @param {Event} event */
function act({ target }) {
    const pressed = /** @type {HTMLElement | null} */ (/** @type {Element} */ (target).closest("[data-do]"));
    if (!pressed) return;
    ACTIONS[pressed.dataset.do](pressed.dataset.value);
    show(true);
}

const field = (id) => /** @type {HTMLInputElement} */ (byId(id)).value.trim();

root.addEventListener("click", (click) => {
    // The second half of a double tap must not pay, also if the first one has only chosen the recipient.
    const pays = /** @type {Element} */ (click.target).closest("[data-do=pay], [form=pay]");
    if (pays && isRepeat(click)) click.preventDefault();
    else act(click);
});
root.addEventListener("keydown", (event) => {
    // The buttons in pictures are not the browser's.
    if (event.target instanceof SVGElement && (event.key === "Enter" || event.key === " ")) act(event);
});
root.addEventListener("input", () => {
    // The circle gets its colour with each letter. And news may cover a form, which must come back as it was.
    if (shown.name === "enter") phone.name = field("name");
    else Object.assign(phone.page, { to: field("to"), amount: field("amount"), why: null });
    show(true);
});
root.addEventListener("submit", (event) => {
    event.preventDefault();
    if (shown.name === "enter") {
        keep({ name: field("name") });
        join();
    } else {
        const { tally, problem } = readAmount(field("amount"));
        Object.assign(phone.page, { to: field("to"), why: problem && "no_amount", problem });
        if (!problem) pay(tally);
    }
    show(true);
});

/** A camera has read somebody's code. */
function readAddress() {
    const to = new URLSearchParams(location.hash.slice(1)).get("pay");
    if (!to) return;
    phone.page = { name: "amount", to };
    history.replaceState(null, "", location.pathname + location.search);
}

document.documentElement.lang = language;
window.addEventListener("hashchange", readAddress);
readAddress();
if (seat.name) join();
show();
setInterval(showSoon, LOOK_MS);
setInterval(() => node?.postMessage({ waiting: connection?.waiting ?? 0 }), WAITING_MS);
