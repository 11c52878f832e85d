// The page in a frame, such as an output of a notebook. There it cannot reach the server. The page around the frame
// passes on its requests, the answers and the events (`postMessage`):
//
//     from the frame                                         answer
//     {ready: true}                                          {events: […]} from then on, the state first; {lost: true} when the network has ended
//     {id, control: {action, …}} and {id, block: HASH}       {id, answer}, with the server's JSON

import { byId } from "../../../ui/src/page/common/dom.js";
import { drawButtons } from "../../../ui/src/page/course/lecture/notes.js";
import { Page } from "../../../ui/src/page/page.js";
import { onPress } from "../../../ui/src/page/common/press.js";
import { say } from "../../../ui/src/page/common/words.js";

/** @typedef {import("../../../ui/src/page/page.js").Source} Source */

/** @implements {Source} */
class Owner {
    constructor() {
        this.allowed = true;
        this.offset = 0;
        /** Who waits for an answer, by the number of the request. @type {Map<number, (answer: any) => void>} */
        this.waiting = new Map();
        this.requests = 0;
    }

    /** The network's time. The browser's clock may differ. */
    now() {
        return performance.now() + this.offset;
    }

    /** @param {{ control: object } | { block: string }} request */
    ask(request) {
        const id = ++this.requests;
        window.parent.postMessage({ id, ...request }, "*");
        return new Promise((resolve) => {
            this.waiting.set(id, resolve);
        });
    }

    /**
     * @param {string} action
     * @param {object} [body]
     * @returns {Promise<import("../../../ui/src/page/page.js").Answer>}
     */
    async control(action, body = {}) {
        const answer = await this.ask({ control: { action, ...body } });
        return answer ? { ok: !answer.error, ...answer } : { ok: false, error: say("connection.silent") };
    }

    /**
     * @param {string} hash
     * @returns {Promise<import("../../../ui/src/page/page.js").RawBlock | null>}
     */
    async block(hash) {
        const answer = await this.ask({ block: hash });
        return answer?.header ? answer : null;
    }

    /** @param {number} id @param {any} answer */
    take(id, answer) {
        this.waiting.get(id)?.(answer);
        this.waiting.delete(id);
    }
}

const owner = new Owner();
const page = new Page(owner);

window.addEventListener("message", ({ source, data }) => {
    if (source !== window.parent) return;
    if (data.id) owner.take(data.id, data.answer);
    if (data.lost) page.lost("error.ended");
    if (!data.events) return;
    for (const event of data.events) {
        if (event.type === "state") owner.offset = event.time_ms - performance.now();
        // The nodes' own pages are on the network's machine, which may not be the reader's.
        for (const node of event.nodes ?? (event.type === "node" ? [event.node] : [])) node.web = null;
    }
    page.take(data.events);
});

// These open the page's address again, and a frame has none.
byId("language").closest("label").remove();
for (const id of ["to-lecture", "give-lecture", "class-notes"]) byId(id).classList.add("cannot");
for (const button of document.querySelectorAll("button.language")) button.classList.add("cannot");

// A frame can open no window, so the buttons for the class stand beside its code.
byId("class-people").classList.add("cannot");
byId("class-check").before(byId("notes-class"));
for (const button of byId("notes-class").querySelectorAll("button"))
    onPress(button, () => page.class.press(button.value));
setInterval(() => drawButtons(page.class.report, (name) => page.class.press("mute", name)), 250);
page.desk.open = () => page.class.call(true);

window.parent.postMessage({ ready: true }, "*");
