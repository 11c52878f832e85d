// Starts the playground: the stage, a network in a worker, and what only a simulated network can do.

import { read } from "./address.js";
import { byId, setText } from "../../../../ui/src/page/common/dom.js";
import { Inside } from "./inside.js";
import { Labs } from "./labs.js";
import { isForNotes } from "../../../../ui/src/page/course/lecture/notes.js";
import { Page } from "../../../../ui/src/page/page.js";
import { someSeed } from "./presets.js";
import { SettingsForm } from "./settings.js";
import { Address, Sharing } from "./sharing.js";
import { Simulation } from "./simulation.js";
import { Time } from "./time.js";
import { Trouble } from "./trouble.js";
import { refusal, say, translate } from "../../../../ui/src/page/common/words.js";

/** Views without the network. What they ask it about must not change in the meantime. */
const STEPS = new Set(["hash", "signature", "break", "doors", "overtake"]);
/** What old browsers lack. */
const NEEDED = ["WebAssembly", "DecompressionStream", "Worker"];

class Playground {
    /** @param {{ code: string, module: string }} parts */
    constructor(parts) {
        const simulation = new Simulation(parts);
        const page = new Page(simulation);
        this.isOnScreen = true;
        /** Whether the network is paused only because it is not visible. */
        this.isResting = false;
        this.simulation = simulation;
        this.page = page;
        this.place();
        // A chapter of the book has said already what this is.
        if (!isEmbedded) page.greet();
        this.time = new Time(simulation, page.model);
        this.inside = new Inside(simulation, page);
        this.labs = new Labs(parts);
        this.address = new Address(simulation, page.lecture);
        this.trouble = new Trouble(simulation, () => this.begin());
        new SettingsForm(simulation);
        new Sharing(simulation);
        simulation.onNode = (node) => this.inside.show(node);
        simulation.onEvents = (events) => page.take(events);
        simulation.onOther = () => this.trouble.say(say("playground.other"), say("playground.other.hint"));
        simulation.onChange = () => {
            this.time.draw();
            if (!isEmbedded) this.address.follow();
        };
        window.addEventListener("hashchange", () => {
            this.look();
            this.follow();
        });
        for (const id of ["scenes-menu", "again"]) byId(id).addEventListener("click", (event) => this.resume(event));
        document.addEventListener("visibilitychange", () => this.rest());
        // In the book, the reader scrolls past the playground.
        new IntersectionObserver(([entry]) => {
            this.isOnScreen = entry.isIntersecting;
            this.rest();
        }).observe(document.body);
    }

    /** Moves the playground's own elements to their places on the stage. */
    place() {
        this.page.add("row", byId("time"));
        this.page.add("beside", byId("inside"));
        this.page.add("bar", byId("own-buttons"));
        this.page.add("inside", byId("to-labs"));
        this.page.addView("lab", byId("view-labs"));
        for (const id of ["time", "own-buttons", "to-labs"]) byId(id).hidden = false;
        document.body.classList.toggle("embedded", isEmbedded);
    }

    /** A new network, which is different each time. */
    begin() {
        return this.simulation.begin({ new: { seed: someSeed() } });
    }

    /** Goes where the address says. */
    async start() {
        const link = read(this.page.lecture.place).link ?? read(location.hash).link;
        if (!link || !(await this.open(link))) {
            const answer = await this.begin();
            if (answer.error) this.trouble.say(say("trouble.no-start"), refusal(answer));
        }
        this.look();
    }

    /** Returns whether the link works. */
    async open(link) {
        const answer = await this.simulation.open(link);
        if (answer.error) this.trouble.say(say("trouble.bad-link"), refusal(answer));
        return answer.ok;
    }

    /** Opens the network that the address wants. */
    async follow() {
        const { address, page, simulation } = this;
        const { lecture, link: home } = read(location.hash);
        const { wanted } = address;
        // At once: the next step may bring a network of its own.
        if (lecture) address.keepHome();
        if (wanted) {
            await this.open(wanted);
            simulation.isGuest = lecture !== undefined;
        } else if (lecture && home && simulation.isGuest && !page.card.scene?.world) {
            // The step before had a network of its own, and the next scene needs that of the lecture.
            if (!(await this.open(home))) return;
            simulation.forward();
            page.card.follow(page.lecture.place);
        }
    }

    /** Shows the lab that the address names. */
    look() {
        this.labs.show(read(this.page.lecture.place).lab ?? null);
        this.rest();
    }

    /** Scenes need a network that runs. */
    resume(event) {
        if (event.target.closest("button") && this.simulation.batch.paused)
            this.simulation.ask({ pace: { paused: false } });
    }

    /** Pauses the network while it is not visible. */
    rest() {
        const { lab, view } = read(this.page.lecture.place);
        const isSeen = !document.hidden && this.isOnScreen && lab === undefined && !STEPS.has(view);
        if (isSeen ? !this.isResting : this.isResting || this.simulation.batch.paused) return;
        this.isResting = !isSeen;
        this.simulation.ask({ pace: { paused: !isSeen } });
    }
}

/** The book shows the playground in a frame. */
const isEmbedded = window.parent !== window;

function start() {
    translate(document);
    const missing = NEEDED.filter((name) => !(name in window));
    if (missing.length > 0) {
        setText(byId("starting"), say("playground.lacks", { missing: missing.join(", ") }));
        return;
    }
    if (isForNotes()) return;
    const parts = { code: byId("worker").textContent, module: byId("module").textContent.trim() };
    new Playground(parts).start();
    byId("starting").remove();
    // The page does not need this text twice.
    byId("module").remove();
}

start();
