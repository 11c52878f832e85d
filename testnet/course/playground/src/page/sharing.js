// Links to a moment. A link has all that a network is made of, so it works without a server.

import { addressOf, beginningOf, read, withRests } from "./address.js";
import { reply } from "../../../../ui/src/page/details/controls.js";
import { byId, setText } from "../../../../ui/src/page/common/dom.js";
import { refusal, say } from "../../../../ui/src/page/common/words.js";

export class Sharing {
    /** @param {import("./simulation.js").Simulation} simulation */
    constructor(simulation) {
        this.simulation = simulation;
        this.dialog = /** @type {HTMLDialogElement} */ (byId("sharing"));
        this.text = /** @type {HTMLTextAreaElement} */ (byId("link-text"));
        byId("do-share").addEventListener("click", () => this.show());
        byId("link-copy").addEventListener("click", () => this.copy());
        byId("sharing-close").addEventListener("click", () => this.dialog.close());
        byId("open-form").addEventListener("submit", (event) => {
            event.preventDefault();
            this.open(new FormData(/** @type {HTMLFormElement} */ (event.target)).get("link"));
        });
    }

    async show() {
        const { link } = await this.simulation.ask({ link: {} });
        const { hash } = await this.simulation.ask({ hash: {} });
        this.text.value = addressOf(link);
        setText(byId("world-hash"), hash ?? "");
        byId("link-local").hidden = location.protocol !== "file:";
        reply(byId("link-answer"), "", "");
        reply(byId("open-answer"), "", "");
        this.dialog.showModal();
        this.text.select();
        this.text.scrollTop = 0;
    }

    /** A page from disk may not have the permission for the clipboard. */
    async copy() {
        const isCopied = await navigator.clipboard?.writeText(this.text.value).then(
            () => true,
            () => false,
        );
        this.text.select();
        if (isCopied || document.execCommand("copy")) reply(byId("link-answer"), say("share.copied"), "good");
        else reply(byId("link-answer"), say("share.not-copied"), "");
    }

    async open(text) {
        const { link } = read(String(text));
        const answer = link ? await this.simulation.open(link) : { error: say("share.no-link") };
        if (answer.error) reply(byId("open-answer"), refusal(answer), "bad");
        else this.dialog.close();
    }
}

/** Keeps the address of a whole page at the present network, so that one can copy it, and load the page again. */
export class Address {
    /**
     * @param {import("./simulation.js").Simulation} simulation
     * @param {import("../../../../ui/src/page/course/lecture/lecture.js").Lecture} lecture
     */
    constructor(simulation, lecture) {
        this.simulation = simulation;
        this.lecture = lecture;
        this.key = "";
        /** Call this when the time or the story has changed. */
        this.follow = withRests(() => this.write());
    }

    async write() {
        const { batch, story } = this.simulation;
        if (read(location.hash).lecture) return this.keepHome();
        // While the network runs, its time would change the address all the time.
        const key = `${story.link} ${batch.paused ? batch.now_ms : ""}`;
        if (key === this.key || batch.goal_ms !== null || !story.link) return;
        this.key = key;
        const shown = read(location.hash);
        // A link may say what happens after its moment, which a new one would not.
        if (shown.link === story.link && batch.now_ms === this.simulation.look_at_ms) return;
        const { link } = await this.simulation.ask({ link: {} });
        if (!link || shown.lecture || (shown.view !== "" && shown.link === undefined)) return;
        history.replaceState({ isOwn: true }, "", `#${link}`);
    }

    /**
     * The network in which a lecture begins stays in the address, so it is there again after the page was loaded again,
     * or after a scene with its own network.
     */
    keepHome() {
        const { story } = this.simulation;
        const { lecture, link } = read(location.hash);
        if (link === undefined && story.link)
            history.replaceState({ isOwn: true }, "", `#${lecture}&${beginningOf(story.link)}`);
    }

    /**
     * The link that the user has typed or clicked. Going back to an address that was written here must not replace the
     * network.
     */
    get wanted() {
        return history.state?.isOwn ? undefined : read(this.lecture.place).link;
    }
}
