// The connection to a running `testnet up`. No other module knows HTTP, addresses and the token.

import { memory } from "../../../ui/src/page/common/memory.js";
import { say } from "../../../ui/src/page/common/words.js";

const TOKEN = "tallystick-token";
/** An address on this server, which may be below a path. */
const at = (path) => new URL(path, import.meta.url).href;
/** By this number the server knows when the last page of a scene has closed. */
const [PAGE] = crypto.getRandomValues(new Uint32Array(1));
const EVENTS = at(`api/events?page=${PAGE}`);
const RETRY_MS = 1000;

/**
 * Moves the token from the address to the storage of this tab, so that the user does not bookmark or share it by
 * mistake. If the browser stores nothing, the token stays in the address, so that the page can be loaded again.
 */
export function takeToken() {
    const token = /^#token=([\w.-]+)$/.exec(location.hash)?.[1];
    // A token with points only looks, and has done its work: see door.js.
    const isVisitor = token?.includes(".");
    if (isVisitor) history.replaceState(null, "", location.pathname + location.search);
    const found = isVisitor ? undefined : token;
    const storage = memory("sessionStorage");
    if (!storage) return found ?? null;
    if (found) {
        storage.setItem(TOKEN, found);
        history.replaceState(null, "", location.pathname + location.search);
    }
    return storage.getItem(TOKEN);
}

/**
 * An explorer opens in a new tab, and links back to the control room, which then needs the token. A new tab gets a copy
 * of this tab's storage only if it has an opener. It must not keep the opener, because its links may lead anywhere.
 * @param {MouseEvent} event
 */
export function openExplorer(event) {
    const link = event.target instanceof Element ? event.target.closest("a") : null;
    const isContextMenu = event.button > 1;
    if (isContextMenu || link?.target !== "_blank" || !link.href.startsWith(at("explorer/"))) return;

    const tab = window.open(link.href);
    if (!tab) return;
    tab.opener = null;
    event.preventDefault();
}

/** @typedef {import("../../../ui/src/page/page.js").Source} Source */

/** @implements {Source} */
export class Connection {
    /** @param {string | null} token */
    constructor(token) {
        this.token = token;
        this.offset = 0;
        this.hasSockets = true;
        /** Resolves when the server has answered all requests of scenes. @type {Promise<unknown>} */
        this.sceneRequests = Promise.resolve();
    }

    /**
     * The server's time. Its clock and the browser's may differ, and the user may change a clock while the page is
     * open.
     */
    now() {
        return performance.now() + this.offset;
    }

    get allowed() {
        return Boolean(this.token);
    }

    /**
     * Passes events on as they arrive. The first message of each connection is the whole state, so nothing is missed.
     * @param {(events: { type: string }[]) => void} take
     * @param {() => void} lost
     */
    listen(take, lost) {
        // A browser allows only six streams for all tabs together, but many WebSockets. Some proxies do not let these
        // through.
        const source = this.hasSockets ? new WebSocket(EVENTS.replace(/^http/, "ws")) : new EventSource(EVENTS);
        // A page that the browser keeps for its back button would stay connected, and keep its scene alive.
        window.onpagehide = () => source.dispatchEvent(new Event(this.hasSockets ? "close" : "error"));

        let isOpen = false;
        source.addEventListener("open", () => {
            isOpen = true;
            this.logInToExplorers();
        });
        source.addEventListener("message", (/** @type {MessageEvent} */ message) => {
            const events = JSON.parse(message.data);
            const state = events.findLast((event) => event.type === "state");
            if (state) this.offset = state.time_ms - performance.now();
            if (this.token) events.forEach(linkExplorers);
            take(events);
        });
        source.addEventListener(
            this.hasSockets ? "close" : "error",
            async () => {
                source.close();
                lost();
                if (!isOpen && (await answers())) this.hasSockets = !this.hasSockets;
                // Firefox delays WebSockets by up to a minute after others have failed. So the page opens none before
                // the server answers.
                do
                    await new Promise((resolve) => {
                        setTimeout(resolve, RETRY_MS);
                    });
                while (!(await answers()));
                this.listen(take, lost);
            },
            { once: true },
        );
    }

    /** A link cannot send the token. If the explorers need it, the server exchanges it for a cookie. */
    logInToExplorers() {
        if (!this.token) return;
        // If this fails, the connection is lost too, and the next one tries again.
        fetch(at("explorer/log-in"), { method: "POST", headers: { "X-Tally-Token": this.token } }).catch(() => null);
    }

    /**
     * @param {string} action
     * @param {object} [body]
     * @returns {Promise<import("../../../ui/src/page/page.js").Answer>}
     */
    control(action, body = {}, isOfScene = false) {
        const json = JSON.stringify({ action, ...body });
        const answer = this.send("POST", "api/control", json, isOfScene ? { "X-Tally-Scene": "1" } : {});
        if (isOfScene) this.sceneRequests = this.sceneRequests.then(() => answer);
        return answer;
    }

    /** Waits for the scene's controls first, because the server cannot undo one that is still on its way. */
    setScene(plays) {
        this.sceneRequests = this.sceneRequests.then(() => this.send(plays ? "POST" : "DELETE", `api/scene/${PAGE}`));
        return this.sceneRequests;
    }

    /** @returns {Promise<import("../../../ui/src/page/page.js").Answer>} */
    async send(method, path, body = null, moreHeaders = {}) {
        const headers = { "Content-Type": "application/json", "X-Tally-Token": this.token ?? "", ...moreHeaders };
        try {
            const response = await fetch(at(path), { method, headers, body });
            const text = await response.text();
            const answer = parse(text);
            if (response.ok) return { ok: true, ...answer };
            if (response.status === 401) return { ok: false, error: say("connection.old-token") };
            return {
                ...answer,
                ok: false,
                error: answer.error ?? (text.trim() || say("connection.status", { status: response.status })),
            };
        } catch {
            return { ok: false, error: say("connection.silent") };
        }
    }

    /**
     * @param {string} hash
     * @returns {Promise<import("../../../ui/src/page/page.js").RawBlock | null>}
     */
    async block(hash) {
        try {
            const response = await fetch(at(`api/block/${hash}`));
            return response.ok ? await response.json() : null;
        } catch {
            return null;
        }
    }
}

/** Links to the explorers below this page's address. The server cannot always see that its port is forwarded. */
function linkExplorers(event) {
    const link = (node) => {
        node.web &&= at(`explorer/${node.name}`);
    };
    if (event.type === "state") event.nodes.forEach(link);
    if (event.type === "node") link(event.node);
}

/** Whether the server is there. If it is closed now, the page gives way to the form for a token. */
const answers = () =>
    fetch(at(".")).then(
        (response) => {
            if (response.status === 401) location.reload();
            return response.ok;
        },
        () => false,
    );

/** @param {string} text */
function parse(text) {
    try {
        return JSON.parse(text);
    } catch {
        return {};
    }
}
