// The page. It receives events, keeps their content (state.js), and lets each part redraw what changed, at most once in
// each animation frame. It does not know where the events come from.

import { byId, onceAFrame, setAttribute, setText } from "./common/dom.js";
import { Bar } from "./stage/bar.js";
import { Breaking } from "./course/demos/breaking.js";
import { Card } from "./course/scenes/card.js";
import { Chain } from "./stage/chain.js";
import { ClassView } from "./course/class/class.js";
import { Controls } from "./details/controls.js";
import { Desk } from "./course/lecture/desk.js";
import { DoubleSpend } from "./stage/doublespend.js";
import { Ending } from "./stage/ending.js";
import { FeeChoice } from "./stage/fees.js";
import { Foot } from "./course/scenes/foot.js";
import { Hashing } from "./course/demos/hashing.js";
import { drawHead, drawNews } from "./details/head.js";
import { Headline } from "./stage/headline.js";
import { Lecture } from "./course/lecture/lecture.js";
import { keep, kept } from "./common/memory.js";
import { Clock, Shares } from "./details/meters.js";
import { Missions } from "./course/missions.js";
import { Network } from "./stage/network.js";
import { Nodes } from "./details/nodes.js";
import { Opened } from "./stage/opened.js";
import { Payments } from "./details/payments.js";
import { Pulses } from "./stage/pulses.js";
import { Question } from "./course/class/question.js";
import { Race } from "./details/race.js";
import { show } from "./state/show.js";
import { Signing } from "./course/demos/signing.js";
import { ViewModel } from "./state/state.js";
import { Story } from "./stage/story.js";
import { tales } from "./course/demos/tales.js";
import { Tree, branchesInWords, legend } from "./details/tree.js";
import { looks, views } from "./views.js";
import { Welcome } from "./welcome.js";
import { language, parts, say, translate } from "./common/words.js";

/**
 * The network behind the page: carries out the controls, and reads blocks. Whoever owns it passes its events to
 * `Page.take`.
 * @typedef {object} Source
 * @property {boolean} allowed Whether controls may be used.
 * @property {() => number} now The network's time, in milliseconds since the Unix epoch, as in the events. All clocks
 * of the page follow it. It may be faster or slower than real time, stand still, and jump. After a jump, and for
 * another network, the next event must be a `state`.
 * @property {(action: string, body?: object, isOfScene?: boolean) => Promise<Answer>} control Carries out a control.
 * @property {(plays: boolean) => Promise<unknown>} [setScene] Reports that a scene begins or ends in this page. A network
 * that outlives the page then undoes what the scene has changed.
 * @property {(hash: string) => Promise<RawBlock | null>} block A block's header and coinbase; null if no node has the
 * block.
 * @property {boolean} [isSimulated] Then it has more controls, such as `selfish` and `eclipse`.
 * @property {number} [start_ms] If the network's time is not that of any clock on a wall: when it began. The page then
 * shows times since that moment.
 * @property {(times: number) => void} [pace] Lets the network's time run this many times as fast as real time; 0 stops
 * it. Scenes use it.
 * @property {(settings: object) => Promise<Answer>} [world] Starts another network. Scenes use it, if they show nothing
 * in the present one. What the settings leave out stays as it is. Resolves when `Page.take` has the new state.
 * @property {() => boolean} [paysByChance] Whether people pay each other without being told.
 * @property {() => Promise<void>} [keep] Called before the page is loaded again in another language. A network that
 * lives in the page writes itself into the address.
 * @property {() => boolean} [forward] Lets a network that waits for the audience go on. Returns false if it does not
 * wait.
 * @property {(node: string | null) => void} [inside] Called when the user chooses a node, and with null when no node is
 * chosen any more.
 */

/**
 * The answer to a control. A refusal has an `error` and sometimes a `hint`.
 * @typedef {{ ok: boolean, error?: string, hint?: string } & Record<string, any>} Answer
 */

/**
 * What a block's hash is made of. All values are in hex.
 * @typedef {object} RawBlock
 * @property {string} hash
 * @property {string} header The 80 bytes that are hashed.
 * @property {string} coinbase The first transaction.
 * @property {string[]} branch The siblings of the coinbase on the way to the Merkle root.
 * @property {RawPayment[]} [payments] The first payments.
 */

/**
 * A payment in a block.
 * @typedef {object} RawPayment
 * @property {number} position Its place among the block's transactions.
 * @property {string} txid
 * @property {string} transaction In hex.
 * @property {number} outputs_at Where its list of outputs begins, in bytes.
 * @property {(string | null)[]} branch Its siblings on the way to the Merkle root. null: it is paired with itself.
 */

/**
 * A view without the stage that a clicker can lead through, such as one of the first steps.
 * @typedef {object} Step
 * @property {() => boolean} forward Does what a clicker wants. Returns false after the last step.
 * @property {() => void} [open] Called when the view is shown.
 * @property {(shown: import("./state/show.js").Shown) => void} [follow] Called when the network has changed.
 */

const TICK_MS = 250;
/** After a jump in time, blocks would fly to their new places. */
const JUMP_MS = 150;
/** The tab remembers under this name that it has shown the page. */
const VISITED = "visited";

export class Page {
    /** @param {Source} source */
    constructor(source) {
        document.documentElement.lang = language;
        translate(document);
        this.model = new ViewModel(source);
        this.chosen = null;
        this.view = "stage";
        this.schedule = onceAFrame(() => this.draw());
        this.model.onChange = this.schedule;
        this.makeStage(source);
        this.makeDetails();
        legend();
        looks(source, () => {
            this.pulses.colours();
            this.network.colours();
        });
        /** The views by their names. @type {Map<string, HTMLElement>} */
        this.views = new Map([["stage", byId("stage")]]);
        for (const name of ["details", ...Object.keys(this.steps), "missions", "lecture", "more"])
            this.views.set(name, byId(`view-${name}`));
        this.lecture = new Lecture(this);
        this.desk = new Desk(this);
        this.foot = new Foot(this);
        for (const part of [this.card, this.question]) {
            part.onChange = () => {
                this.foot.draw();
                this.desk.tell();
            };
        }
        this.switchView = views(
            this.views,
            (view) => this.show(view),
            () => this.lecture.place,
        );
        window.addEventListener("hashchange", () => {
            if (this.shown) this.card.follow(this.lecture.place);
        });
        new ResizeObserver(() => {
            if (this.chain.fit()) this.redraw();
        }).observe(byId("chain"));
        // In a lecture, this key does more (lecture.js).
        window.addEventListener("keydown", (event) => {
            if (event.key === "PageDown" && this.press()) event.preventDefault();
        });
        setInterval(() => this.tick(), TICK_MS);
        this.still();
    }

    makeStage(source) {
        const { model } = this;
        this.controls = new Controls(model, source);
        /** Everything on the stage is drawn from this. @type {import("./state/show.js").Shown | null} */
        this.shown = null;
        this.headline = new Headline(model);
        this.network = new Network(model, this.controls);
        this.pulses = new Pulses(this.network, model);
        this.opened = new Opened(model, source, this.controls, (thing) => {
            this.choose(thing && thing.kind !== "node" ? thing.id : null);
            this.chain.markOpened(thing?.kind === "block" ? thing.id : null);
            if (thing?.kind !== "node" && !source.inside) this.network.chosen.choose(null);
        });
        // A simulated node shows more of itself.
        this.network.onNode = source.inside
            ? (name) => source.inside(name)
            : (_, index) => (index === null ? this.opened.close() : this.opened.open("node", index));
        this.chain = new Chain(model, (hash) => this.opened.open("block", hash));
        this.doubleSpend = new DoubleSpend();
        this.story = new Story(model, this.controls, (txid) => this.opened.open("payment", txid));
        this.feeChoice = new FeeChoice(model);
        this.question = new Question(model, source);
        this.card = new Card(model, this.question, this.controls.can, () => this.pulses.moving.length === 0);
        this.bar = new Bar(model, this.controls, this.card);
        this.ending = new Ending(model, this.card);
        this.welcome = new Welcome(model, this.card);
        this.class = new ClassView(model);
        const first = {
            hash: new Hashing(this.question),
            signature: new Signing(model, source),
            break: new Breaking(model, source, this.question),
        };
        /** By the names of their views. @type {Record<string, Step>} */
        this.steps = { start: this.welcome, class: this.class, ...first, ...tales() };
        this.missions = new Missions(model, this.controls.can);
        this.network.onFit = () => {
            this.pulses.resize();
            this.redraw("shape");
        };
    }

    makeDetails() {
        const { model } = this;
        this.tree = new Tree(model, (hash) => {
            if (hash) this.payments.deselect();
            this.choose(hash);
        });
        this.payments = new Payments(model, this.controls, (txid) => {
            if (txid && this.tree.selected) this.tree.select(this.tree.selected);
            this.choose(txid);
        });
        this.nodes = new Nodes(model, this.controls);
        this.shares = new Shares(model);
        this.intervals = new Clock(model);
        this.race = new Race(model);
    }

    /** Greets a newcomer, unless the address names a view. A real network opens on the stage, or on its class. */
    greet() {
        const isNew = !kept(VISITED);
        keep(VISITED, "yes");
        this.isGreeting = isNew && location.hash === "" && this.model.source.allowed;
        if (this.isGreeting && this.model.source.isSimulated) this.replaceView("start");
    }

    replaceView(name) {
        history.replaceState(null, "", `#${name}`);
        this.switchView();
    }

    /**
     * Receives events, in their order. An event of the type "state" replaces everything.
     * @param {Record<string, any>[]} events
     */
    take(events) {
        for (const event of events) {
            if (event.type === "state") {
                this.connected(true);
                if (this.model.isOtherChain(event)) this.startAgain(event.time_ms);
                else if (this.model.isElsewhere(event)) this.jump(event.time_ms);
                // A network that was started again has forgotten what the scene waits for.
                else if (this.model.opened && event.opened_ms !== this.model.opened) this.card.forget();
            }
            this.model.apply(event);
        }
        // A hidden page does not draw, so its pulses would pile up.
        if (document.hidden) this.model.pulses.length = 0;
        this.schedule();
    }

    /**
     * Forgets what happened after this time, because the next state is from an earlier moment or of another network.
     */
    jump(ms) {
        this.model.forgetAfter(ms);
        this.still();
        this.pulses.clear();
        this.card.forget();
    }

    /** Nothing that the page has seen or answered is true of a network that has gone back, or was made again. */
    startAgain(ms) {
        this.jump(ms);
        this.model.forgetChain();
        this.opened.close();
        this.choose(null);
        this.controls.clearAnswers();
    }

    /** Draws the next picture without animations. */
    still() {
        document.body.classList.add("still");
        this.isStill = true;
    }

    /**
     * Adds something of the source's own: buttons in the bar, a row above it, a panel beside the network, which covers
     * the people while it is not hidden, or a link in the list of views.
     * @param {"bar" | "row" | "beside" | "inside"} place
     * @param {Element[]} elements
     */
    add(place, ...elements) {
        byId(`more-${place}`).append(...elements);
    }

    /** Adds a view of the source's own. The addresses #NAME and #NAME=… show it. */
    addView(name, element) {
        byId("stage").after(element);
        this.views.set(name, element);
        // The address may name it already.
        this.switchView();
    }

    /** Chooses a node by its name, as a click on it does; null ends the choice. */
    chooseNode(name) {
        const node = [...this.model.nodes.values()].find((one) => one.name === name);
        if ((node?.index ?? null) !== this.network.chosen.node) this.network.chosen.choose(node?.index ?? null);
    }

    /**
     * Call this when the connection is lost.
     * @param {import("./common/words.js").Key} why
     */
    lost(why = "error.lost") {
        this.why = why;
        this.connected(false);
        this.schedule();
    }

    connected(live) {
        const before = document.body.dataset.connection;
        setAttribute(document.body, "data-connection", live ? "live" : "lost");
        setText(byId("connection"), live ? say("details.live") : say("details.lost"));
        if (live && before === "lost") this.nodes.clear();
    }

    /** Shows the way of a block or a payment through the network. */
    choose(id) {
        this.chosen = id;
        this.network.showWay(id ? this.model.ways.get(id) : null);
    }

    show(view) {
        this.view = view;
        this.bar.open(null);
        this.redraw();
        this.lecture.draw();
        const { question, card } = this;
        const step = this.steps[view];
        // A scene goes on behind the details. But there is only one question at a time.
        if (step && question.asked?.scene && card.play) card.end();
        else if (question.view !== "stage") question.close();
        question.draw();
        this.class.call(false);
        step?.open?.();
        if (step) this.views.get(view).querySelector("h1").focus();
    }

    /** Does what the dark button says. Returns false if there is nothing to do. */
    press() {
        if (this.lecture.here || this.class.isCalled) this.lecture.act("forward");
        else if (this.view !== "stage" || !this.card.isOver) return this.forward();
        else if (!this.question.forward()) this.card.end();
        return true;
    }

    /** Does the next step of what is shown, such as a scene. Returns false if nothing waits for one. */
    forward() {
        if (this.question.forward()) return true;
        const step = this.steps[this.view];
        if (step || this.view !== "stage") return step?.forward() ?? false;
        // A scene starts when the first message has come.
        return !this.shown || this.card.forward() || this.ending.forward() || (this.model.source.forward?.() ?? false);
    }

    redraw(part = "all") {
        this.model.touch(part);
        this.model.touch("blocks");
    }

    /** Updates what changes without an event: clocks, and what the audience has read. */
    tick() {
        if (!this.shown) return;
        if (this.model.moments.pass(this.model)) this.redraw();
        if (this.view === "details") this.intervals.tick();
        this.card.draw();
    }

    draw() {
        const { model } = this;
        // Nothing is known before the first message.
        if (!model.network) return this.headline.write(parts("sentence.looking"));
        const is = (...names) => model.dirty.has("all") || names.some((name) => model.dirty.has(name));
        const isFirst = !this.shown;
        model.look();
        this.shown = show(model);
        this.headline.write(document.body.dataset.connection === "lost" ? parts(this.why) : this.shown.sentence);
        document.body.classList.toggle("busy", model.moments.isFast);
        if (Boolean(this.shown.attacker) !== Boolean(this.network.enemy)) model.touch("places");
        this.network.enemy = this.shown.attacker;
        if (model.dirty.has("shape") || model.dirty.has("places")) this.network.build();
        if (model.dirty.has("shape")) {
            this.nodes.build();
            this.controls.build();
            if (this.chosen) this.choose(this.chosen);
        }
        if (is("pulses")) {
            this.pulses.add(model.pulses.splice(0));
            if (this.chosen) this.network.showWay(model.ways.get(this.chosen));
        }
        if (is("shape", "places", "blocks", "nodes", "links", "attack")) this.network.update(this.shown);
        this.drawStage(is);
        if (is("missions")) this.missions.draw();
        if (is("class", "links")) this.drawClass();
        if (this.view === "details") this.drawDetails(is);
        this.steps[this.view]?.follow?.(this.shown);
        setAttribute(document.body, "data-height", this.shown.height);
        model.dirty.clear();
        if (this.isStill) setTimeout(() => document.body.classList.remove("still"), JUMP_MS);
        this.isStill = false;
        if (isFirst) this.begin();
        this.card.draw();
        return undefined;
    }

    /** Call this after the first picture: now the scene that the address names can start, and a class can gather. */
    begin() {
        this.card.resume(this.lecture.place);
        if (this.isGreeting && location.hash === "" && this.model.class) this.replaceView("class");
    }

    drawClass() {
        this.class.draw();
        this.welcome.draw();
        this.question.draw();
    }

    drawStage(is) {
        this.headline.draw();
        this.ending.draw(this.shown);
        if (is("shape", "blocks", "links", "attack", "speed", "nodes", "crowd", "payments"))
            this.chain.draw(this.shown);
        if (is("shape", "blocks", "attack", "payments", "wallets")) this.doubleSpend.draw(this.shown);
        if (is("payments", "blocks", "wallets", "nodes", "attack", "crowd")) this.story.draw(this.shown);
        if (is("links", "speed", "crowd", "class")) this.bar.draw();
        if (is("crowd")) this.feeChoice.draw();
        this.opened.draw();
    }

    drawDetails(is) {
        const { model } = this;
        if (is("blocks") || !this.sorted) this.sorted = this.tree.draw();
        if (is("shape", "blocks", "nodes")) {
            this.nodes.update(this.sorted);
            setText(byId("agreement"), branchesInWords(model, this.sorted));
        }
        if (is("links")) this.controls.links.update();
        if (is("payments", "blocks", "crowd")) this.payments.draw(this.shown);
        if (is("shares")) this.shares.draw();
        if (is("intervals")) this.intervals.draw();
        if (is("attack")) this.race.draw();
        if (is("news")) drawNews(model);
        drawHead(model);
    }
}
