// Keeps a page of the explorer up to date: it asks for the same page again, and copies what has changed.
//
// In the control room, the page comes from a node that nobody trusts. So this script takes no address and no code from
// the page.

// This tells the type checker that the file is a module.
export {};

const INTERVAL_MS = 1000;
/** The page reports a silent node after this time, but waits longer for the answer. */
const SILENCE_MS = 2000;
const TIMEOUT_MS = 30_000;

const FOLLOWING = "This page updates itself.";
const PAUSED = "Updates are paused.";
const SILENT = "The node does not answer. This page may be out of date.";
const CLOSED = "The server asks for a token. Reload this page to log in.";

/** The units of an age, as the node writes them. @type {[number, string][]} */
const UNITS = [
    [31_556_952, "years"],
    [86_400, "days"],
    [3_600, "h"],
    [60, "min"],
];

const controls = document.getElementById("live");
const status = document.createElement("span");
const button = document.createElement("button");
let isPaused = false;
let loadedAt = Date.now();

status.setAttribute("role", "status");
button.addEventListener("click", () => setPaused(!isPaused));
controls.append(status, button);
setPaused(false);

setInterval(showAges, INTERVAL_MS);
for (;;) {
    await new Promise((resolve) => setTimeout(resolve, INTERVAL_MS));
    if (!isPaused && !document.hidden) await update();
}

/** @param {boolean} value */
function setPaused(value) {
    isPaused = value;
    button.textContent = isPaused ? "Resume" : "Pause";
    report(FOLLOWING);
}

/** @param {string} message */
function report(message) {
    const shown = isPaused ? PAUSED : message;
    // A screen reader repeats the status whenever it is written.
    if (status.textContent !== shown) status.textContent = shown;
    status.classList.toggle("bad", shown === SILENT || shown === CLOSED);
}

async function update() {
    const silence = setTimeout(report, SILENCE_MS, SILENT);
    const message = await fetchChanges().catch(() => SILENT);

    clearTimeout(silence);
    report(message);
}

/** @returns {Promise<string>} the status to show */
async function fetchChanges() {
    const url = new URL(location.href);
    url.searchParams.set("since", controls.dataset.version);
    const signal = AbortSignal.timeout(TIMEOUT_MS);
    const response = await fetch(url, { headers: { Accept: "text/html" }, redirect: "error", signal });

    if (response.status === 204) return FOLLOWING;
    if (response.status === 401) return CLOSED;
    if (!response.headers.get("Content-Type")?.startsWith("text/html")) return SILENT;

    // The error page of a proxy has no version.
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    if (!page.getElementById("live")) return SILENT;

    if (!isPaused) show(page);
    return FOLLOWING;
}

/** @param {Document} page */
function show(page) {
    const focused = document.activeElement;
    document.title = page.title;
    copy(page.querySelector("main"), document.querySelector("main"));
    loadedAt = Date.now();

    // A link that has moved to another row is a new element.
    if (focused && !focused.isConnected) {
        const links = [...document.querySelectorAll("a")];
        links.find((link) => keyOf(link) === keyOf(focused))?.focus({ preventScroll: true });
    }
}

/**
 * Makes an element equal to its new version. Elements that stay keep their focus, selection and scrolling.
 * @param {Element} from
 * @param {Element} to
 */
function copy(from, to) {
    for (const name of to.getAttributeNames()) {
        if (!from.hasAttribute(name)) to.removeAttribute(name);
    }
    for (const { name, value } of from.attributes) {
        if (to.getAttribute(name) !== value) to.setAttribute(name, value);
    }
    if (to !== controls) copyChildren(from, to);
}

/**
 * Only inserts and removes, because an element that is moved loses its focus and selection too.
 * @param {Element} from
 * @param {Element} to
 */
function copyChildren(from, to) {
    const wanted = [...from.childNodes];
    const wantedKeys = wanted.map(keyOf);
    const present = [...to.childNodes];
    const presentKeys = present.map(keyOf);

    for (const child of wanted) {
        while (present.length && presentKeys[0] !== wantedKeys[0] && isSurplus(presentKeys, wantedKeys)) {
            presentKeys.shift();
            present.shift().remove();
        }

        if (presentKeys[0] !== wantedKeys.shift()) {
            to.insertBefore(child, present[0] ?? null);
            continue;
        }
        presentKeys.shift();
        const same = present.shift();
        if (same instanceof Text) setText(same, child.textContent);
        else if (same instanceof Element) copy(/** @type {Element} */ (child), same);
    }
    for (const child of present) child.remove();
}

/**
 * Whether the first of the present nodes has more of its kind than the new page needs.
 * @param {string[]} present
 * @param {string[]} wanted
 */
function isSurplus(present, wanted) {
    const isSame = (/** @type {string} */ key) => key === present[0];
    return present.filter(isSame).length > wanted.filter(isSame).length;
}

/**
 * Nodes with equal keys are versions of each other. A link, and a row with a link, is known by where it leads.
 * @param {Node} node
 */
function keyOf(node) {
    if (!(node instanceof Element)) return node.nodeName;

    const link = node.matches("tr") ? node.querySelector("a") : node;
    // The link to a transaction also names its block once that has left the active chain.
    const target = link?.getAttribute("href")?.split("?block=")[0];
    return `${node.nodeName} ${target ?? (node.id || node.classList[0])}`;
}

/**
 * Replaces only the letters that differ, so that a selection of the others stays.
 * @param {Text} node
 * @param {string} text
 */
function setText(node, text) {
    const old = node.data;
    if (old === text) return;

    const shorter = Math.min(old.length, text.length);
    let start = 0;
    while (start < shorter && old[start] === text[start]) start++;
    let end = 0;
    while (start + end < shorter && old.at(-1 - end) === text.at(-1 - end)) end++;

    node.replaceData(start, old.length - start - end, text.slice(start, text.length - end));
}

/** Ages grow while nothing else changes, so the node does not have to send them again. */
function showAges() {
    if (isPaused || document.hidden) return;

    const passed = Math.floor((Date.now() - loadedAt) / 1000);
    for (const element of document.querySelectorAll("[data-age]")) {
        const age = Number(element.getAttribute("data-age")) + passed;
        const seconds = Math.abs(age);
        const [size, unit] = UNITS.find(([each]) => seconds >= 2 * each) ?? [1, "s"];

        const text = `${Math.floor(seconds / size)} ${unit} ${age < 0 ? "ahead" : "ago"}`;
        if (element.firstChild instanceof Text) setText(element.firstChild, text);
    }
}
