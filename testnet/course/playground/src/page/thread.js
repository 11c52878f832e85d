// A worker with a module of its own, and the questions that wait for its answers.

import { say } from "../../../../ui/src/page/common/words.js";

const OVER = { error: say("trouble.over") };

export class Thread {
    /**
     * @param {{ code: string, module: string }} parts The worker's script, and the module as base64 of gzip.
     * @param {(message: any) => void} hear Called with the messages that are not answers.
     */
    constructor({ code, module }, hear) {
        /** @type {Map<number, (answer: any) => void>} */
        this.waiting = new Map();
        this.asked = 0;
        this.isOver = false;
        this.hear = hear;
        // A page from disk may not load a worker from a file.
        const address = URL.createObjectURL(new Blob([code], { type: "text/javascript" }));
        this.worker = new Worker(address);
        this.worker.addEventListener("message", () => URL.revokeObjectURL(address), { once: true });
        this.worker.addEventListener("message", ({ data }) => this.receive(data));
        this.worker.addEventListener("error", (event) => {
            event.preventDefault();
            this.fail(event.message || say("trouble.worker"));
        });
        this.worker.postMessage({ module });
    }

    receive(message) {
        if (message.id === undefined) {
            if (message.trouble?.is_over) this.fail(message.trouble.text);
            else this.hear(message);
            return;
        }
        this.waiting.get(message.id)?.(message.answer);
        this.waiting.delete(message.id);
    }

    /**
     * @param {object} question See machine.js and dispatcher.js.
     * @returns {Promise<any>}
     */
    ask(question) {
        if (this.isOver) return Promise.resolve(OVER);
        this.asked += 1;
        const id = this.asked;
        return new Promise((resolve) => {
            this.waiting.set(id, resolve);
            this.worker.postMessage({ id, question });
        });
    }

    /** There will be no more answers. */
    fail(text) {
        this.end();
        this.hear({ trouble: { text, is_over: true } });
    }

    end() {
        this.worker.terminate();
        this.isOver = true;
        for (const resolve of this.waiting.values()) resolve(OVER);
        this.waiting.clear();
    }
}
