// The card beside the people. It shows the choice of scenes, the question of a scene with its answers, or the form for a payment.

import { byId, html, setAttribute, setText } from "./dom.js";
import { choicesFrom } from "./guess.js";
import { Histogram } from "./meters.js";
import { Play, repair } from "./play.js";
import { scenesFor } from "./scenes.js";
import { Signals } from "./signals.js";
import { Spread } from "./spread.js";
import { Votes } from "./votes.js";
import { refusal, say } from "./words.js";

/** The scene that continues an attack which was started elsewhere. */
const ATTACK = "attack";
/** The smallest size of the text in the stylesheet. */
const SMALLEST = 5;

export class Card {
    /**
     * @param {import("./state.js").Room} room
     * @param {import("./page.js").Source} source
     * @param {(action: string) => boolean} can The controls that can be used.
     * @param {() => boolean} isStill Whether nothing moves on the stage.
     */
    constructor(room, source, can, isStill) {
        this.isStill = isStill;
        this.room = room;
        this.source = source;
        this.box = byId("scene");
        /** The scene that plays. @type {import("./scenes.js").Scene | null} */
        this.scene = null;
        /** @type {Play | null} */
        this.play = null;
        /** Whether the scene itself starts another network, which ends other scenes. */
        this.isMoving = false;
        this.scenes = scenesFor(source, can);
        this.charts = { intervals: new Histogram(), spread: new Spread(), newRules: new Signals() };
        this.text = () => "";
        /** @type {"intervals" | "spread" | "newRules" | null} */
        this.chart = null;
        this.votes = new Votes(room, source);
        this.build();
        this.menu();
    }

    /** All parts stay in the page, so that the focus does, and screen readers hear what changes. */
    build() {
        this.title = html("h2", { tabindex: -1 });
        this.said = html("p", { id: "said", role: "status" });
        this.question = html("legend", {});
        this.answers = html("div", { class: "answers" });
        this.poll = html("fieldset", { class: "poll", "aria-live": "polite" }, this.question, this.answers, this.votes.line);
        this.problem = html("p", { class: "bad", role: "alert" });
        this.go = /** @type {HTMLButtonElement} */ (html("button", { type: "button", class: "primary", id: "go", "aria-keyshortcuts": "PageDown" }));
        this.again = /** @type {HTMLButtonElement} */ (html("button", { type: "button", id: "again" }, say("scene.again")));
        this.again.disabled = !this.source.allowed;
        this.close = html("button", { type: "button", id: "close-scene" }, say("scene.end"));
        this.list = html("div", { class: "menu" });
        const charts = Object.values(this.charts).map((chart) => chart.drawing);
        const head = html("div", { class: "title" }, this.title, html("a", { id: "to-tales", href: "#doors" }, say("tale.link")), this.again, this.close);
        this.box.replaceChildren(head, this.list, this.said, ...charts, this.poll, this.problem, this.go);
        this.go.addEventListener("click", () => this.forward());
        this.again.addEventListener("click", () => this.start(this.scene.id));
        this.close.addEventListener("click", () => this.end());
        const buttons = this.scenes.map((scene) => {
            const button = /** @type {HTMLButtonElement} */ (html("button", { type: "button", "data-scene": scene.id }, scene.title));
            button.disabled = !this.source.allowed;
            button.addEventListener("click", () => this.start(scene.id));
            return button;
        });
        this.list.replaceChildren(...buttons);
        new ResizeObserver(() => this.fit()).observe(this.box.closest(".money"));
    }

    /** Shows the scene, or the form for a payment. */
    show(what) {
        byId("pay").hidden = what !== "pay";
        this.box.hidden = what === "pay";
    }

    menu() {
        this.leave();
        this.scene = null;
        setText(this.title, say("scene.title"));
        for (const one of [this.again, this.close, this.poll, this.go]) one.hidden = true;
        this.list.hidden = false;
        this.tell("", null);
        this.said.hidden = true;
        setText(this.problem, "");
        this.show("scene");
        document.body.removeAttribute("data-scene");
    }

    leave() {
        this.play?.leave();
        this.play = null;
        this.room.setScene(false);
    }

    /**
     * Starts a scene.
     * @param {string} id
     * @param {boolean} [isJoined] Whether its attack runs already.
     */
    async start(id, isJoined = false) {
        this.leave();
        const scene = this.scenes.find((one) => one.id === id);
        const play = new Play(this, this.room, this.source);
        this.scene = scene;
        this.play = play;
        setText(this.title, scene.title);
        setText(this.problem, "");
        this.answers.replaceChildren();
        for (const one of [this.again, this.poll, this.go, this.list]) one.hidden = true;
        this.said.hidden = false;
        this.close.hidden = false;
        this.tell(say("scene.starts"), null);
        this.show("scene");
        document.body.setAttribute("data-scene", id);
        this.title.focus({ preventScroll: true });
        const problem = await play.run(async () => {
            if (scene.world) await this.move(scene.world, play);
            if (!isJoined) await repair(this.room, this.source);
            play.check();
            this.room.setScene(true);
            this.room.question = scene.title;
            await scene.play(play, isJoined);
        });
        if (play !== this.play) return;
        setText(this.problem, problem ?? "");
        this.go.hidden = true;
        this.again.hidden = false;
    }

    /** Starts another network for the scene. */
    async move(settings, play) {
        this.isMoving = true;
        play.pace(1);
        const answer = await this.source.world(settings);
        this.isMoving = false;
        play.check();
        if (!answer.ok) throw new Error(refusal(answer));
    }

    /** Opens the scene that an address names, such as #scene=fork. */
    follow(address = location.hash) {
        const name = /^#scene=([\w-]+)$/.exec(address)?.[1];
        if (!name || !this.source.allowed) return;
        if (this.scenes.some((scene) => scene.id === name)) this.start(name);
        else setText(this.problem, say("scene.unknown", { name }));
    }

    /** Ends the scene without repairs. Call this after a jump in time: what the scene is about may not have happened yet. */
    forget() {
        if (this.scene && !this.isMoving) this.menu();
    }

    /** Ends the scene, repairs the network, and shows the choice of scenes. */
    async end() {
        this.left = this.room.attack?.started_ms;
        // The scene may have ended in a hurry.
        if (this.play.times !== 1) this.source.pace?.(1);
        this.menu();
        this.title.focus({ preventScroll: true });
        await repair(this.room, this.source);
    }

    /** Does what the scene waits for. Returns false if no scene plays, or if it is at its end. */
    forward() {
        if (!this.play || !this.again.hidden) return false;
        if (this.go.hidden) return true;
        // The network may stand still, because somebody has paused it.
        this.source.pace?.(this.play.times);
        // Until there is a result, only the text counts, and what the class has voted.
        this.poll.hidden = !this.votes.isOpen;
        this.votes.isCounted = true;
        this.play.proceed();
        return true;
    }

    /** Writes a text, which may change with the network. */
    tell(text, chart) {
        this.text = typeof text === "string" ? () => text : text;
        this.chart = chart;
        for (const [name, one] of Object.entries(this.charts)) one.drawing.toggleAttribute("hidden", name !== chart);
        this.write();
    }

    write() {
        const text = this.text();
        if (this.chart) this.charts[this.chart].draw(this.room[this.chart]);
        if (this.said.textContent === text) return;
        setText(this.said, text);
        this.fit();
    }

    /** Shows a question. The audience's guess is marked until the next question. */
    ask(question, answers) {
        setText(this.question, question);
        this.room.question = question;
        this.room.touch("question");
        this.answers.replaceChildren(...choicesFrom("guess", answers));
        this.votes.ask(question, answers);
        this.poll.className = "poll";
        this.poll.disabled = false;
        this.poll.hidden = false;
        this.fit();
    }

    /** Makes the text smaller until everything is in sight. */
    fit() {
        const card = this.box.parentElement;
        for (let size = 0; size <= SMALLEST; size += 1) {
            setAttribute(card, "data-fit", size);
            if (card.scrollHeight <= card.clientHeight) return;
        }
    }

    /** Marks the answer that was right. */
    answer(right) {
        for (const [index, label] of [...this.answers.children].entries()) {
            const isGuess = /** @type {HTMLInputElement} */ (label.firstElementChild).checked;
            label.className = index === right ? "right" : isGuess ? "wrong" : "";
            const note = isGuess ? (index === right ? say("scene.hit") : say("scene.guess")) : "";
            if (note) label.append(html("small", {}, note));
        }
        this.votes.answer(right);
        this.poll.className = "poll told";
        this.poll.classList.toggle("counted", this.votes.isOpen);
        this.poll.disabled = true;
        this.poll.hidden = right === null || this.answers.childElementCount === 0;
        this.fit();
    }

    /** Shows the button that goes on, or hides it. */
    offer(text) {
        const hadFocus = document.activeElement === this.go;
        this.go.hidden = text === null || !this.source.allowed;
        setText(this.go, text ?? "");
        this.fit();
        // Hidden buttons lose the focus, and the next key would do nothing.
        if (hadFocus && text === null) this.title.focus({ preventScroll: true });
    }

    /** Call this when something has changed. */
    draw() {
        const { attack } = this.room;
        // This attack was started in the details, or before the page was opened, and it waits. The user needs the button that continues it.
        if (attack?.waits_for && !this.scene?.needs.includes("go_on") && attack.started_ms !== this.left) this.start(ATTACK, true);
        this.votes.draw([...this.answers.children]);
        if (!this.play) return;
        this.play.look();
        this.write();
    }
}
