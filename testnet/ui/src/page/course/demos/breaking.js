// "Break a chain": the user changes an amount in one of the newest blocks. Hashes and work are computed here as nodes
// do it, and the user can ask the nodes what they think of the changed blocks.

import { byId, html, setAttribute, setText, short, zerosMarked } from "../../common/dom.js";
import { Guess } from "./guess.js";
import { minerName, person } from "../../state/money.js";
import { readAmount, writeAmount } from "../../common/numbers.js";
import { Draft } from "../../common/rawblock.js";
import { whyRefused } from "../../common/refusals.js";
import { search } from "../../common/sha256.js";
import { changeSketch } from "../scenes/sketch.js";
import { figure, refusal, say } from "../../common/words.js";

const BLOCKS = 4;
/** Hashes that can be computed between two frames. */
const TRIES = 12_000;
/** An amount has at least this many decimals, as on the stage. */
const DECIMALS = 2;

export class Breaking {
    /**
     * @param {import("../../state/state.js").ViewModel} model
     * @param {import("../../page.js").Source} source
     * @param {import("../class/question.js").Question} question
     */
    constructor(model, source, question) {
        this.model = model;
        this.source = source;
        this.list = byId("links-of-chain");
        this.guess = new Guess(byId("break-guess"), question, "break");
        this.cells = [];
        this.isLoaded = false;
        this.mining = null;
        this.isAsking = false;
        /** The hashes that the nodes were asked about last. */
        this.asked = "";
        byId("fresh-chain").addEventListener("click", () => this.load());
        byId("offer").addEventListener("click", () => this.offer());
        byId("whole-hashes").addEventListener("click", (event) => {
            const isWhole = this.list.classList.toggle("long");
            setAttribute(/** @type {Element} */ (event.currentTarget), "aria-pressed", isWhole);
        });
    }

    open() {
        this.isLoaded = false;
    }

    /**
     * Loads the blocks as soon as there are some.
     * @param {import("../../state/show.js").Shown} shown
     */
    follow(shown) {
        this.shown = shown;
        if (!this.isLoaded) this.load();
    }

    /**
     * Loads the newest blocks that all nodes have. The first block of all is a part of the rules, so nobody can change
     * it.
     */
    async load() {
        this.mining = null;
        this.asked = "";
        const trunk = [...this.shown.places]
            .filter(([, place]) => place.lane === 0 && place.tone !== "lost")
            .map(([hash]) => this.model.blocks.get(hash));
        const newest = trunk
            .filter((block) => !block.private && block.height > 0)
            .sort((a, b) => b.height - a.height)
            .slice(0, BLOCKS)
            .reverse();
        this.isLoaded = newest.length > 0;
        const raw = await Promise.all(newest.map((block) => this.source.block(block.hash)));
        this.cells = raw.flatMap((one, index) => (one ? [this.make(one, newest[index])] : []));
        this.list.replaceChildren(...this.cells.map((cell) => cell.root));
        this.say(this.cells.length > 0 ? (this.source.allowed ? "" : say("break.watching")) : say("break.empty"));
        this.draw();
    }

    say(text, isBad = false) {
        setText(byId("verdict-of-nodes"), text);
        setAttribute(byId("verdict-of-nodes"), "class", `verdict${isBad ? " bad" : ""}`);
    }

    make(raw, block) {
        const payment = this.model.payments.get(raw.payments?.[0]?.txid);
        const draft = new Draft(raw, block.height, payment?.amount);
        const [from, to] = [person(payment?.from), person(payment?.to, say("payment.address"))];
        const what =
            draft.position > 0
                ? say("break.pays", { from, to })
                : say("break.reward", { miner: minerName(block.miner) ?? say("payment.somebody") });
        const input = /** @type {HTMLInputElement} */ (
            html("input", { inputmode: "decimal", autocomplete: "off", size: 8 })
        );
        input.value = writeAmount(draft.amount, DECIMALS);
        const more = block.transactions - 2;
        const [prev, hash, nonce, state] = [html("dd"), html("dd"), html("dd"), html("p", { class: "state" })];
        const mine = /** @type {HTMLButtonElement} */ (html("button", { type: "button" }, say("break.mine")));
        const name = (text) => html("dt", {}, text);
        const facts = html(
            "dl",
            {},
            name(say("break.before")),
            prev,
            name(say("break.number")),
            nonce,
            name(say("break.hash")),
            hash,
        );
        const payments = html("label", {}, html("span", {}, what), input, " TALLY");
        const rest = html("p", { class: "rest" }, more > 0 ? say("break.more", { more }) : "");
        const title = html("h2", {}, say("break.block", { height: block.height }));
        const root = html("li", { "data-draft": block.height }, title, payments, rest, facts, state, mine);
        const cell = { draft, from, root, input, prev, hash, nonce, state, mine };
        input.addEventListener("input", () => {
            const { notches, problem } = readAmount(input.value);
            setAttribute(input, "aria-invalid", problem ? "true" : null);
            this.say(problem && input.value ? problem : "", Boolean(problem));
            if (problem) return;

            draft.amount = notches;
            this.draw();
        });
        mine.addEventListener("click", () => this.mine(this.cells.indexOf(cell)));
        return cell;
    }

    get changed() {
        return this.cells.filter(({ draft }) => draft.hash !== draft.original);
    }

    /**
     * A block holds if its hash has enough zeros, if it contains the hash of the block before it, and if that block
     * holds. Mining mends only this.
     */
    draw() {
        let before = null;
        let isValid = true;
        for (const cell of this.cells) {
            const { draft } = cell;
            const isLinked = before === null || draft.prev === before.hash;
            const { hasWork } = draft;
            const why = !isLinked
                ? say("break.noLink")
                : !hasWork
                  ? say("break.noWork")
                  : !isValid
                    ? say("break.brokenBefore")
                    : "";
            isValid = isValid && isLinked && hasWork;
            cell.prev.replaceChildren(digits(draft.prev));
            cell.hash.replaceChildren(digits(draft.hash));
            setText(cell.nonce, figure(draft.nonce));
            const isChanged = draft.hash !== draft.original;
            setText(cell.state, why || (isChanged ? withWorkAgain(cell) : say("break.same")));
            setAttribute(cell.root, "class", isValid ? (isChanged ? "changed" : "whole") : "broken");
            setAttribute(cell.prev, "class", isLinked ? null : "cut");
            cell.mine.disabled = isValid || this.mining !== null;
            before = draft;
        }
        const isChanged = this.changed.length > 0;
        /** @type {HTMLButtonElement} */ (byId("offer")).disabled =
            !isChanged || !this.source.allowed || this.mining !== null || this.isAsking;
        this.ask(isChanged && isValid);
    }

    /** Asks how many blocks must be mined again. The answer comes when it is done. */
    ask(isDone) {
        const [first] = this.changed.length > 0 ? this.changed : this.cells.slice(1);
        byId("break-guess").hidden = !first;
        if (!first) return;
        const { height } = first.draft;
        const last = this.cells.at(-1).draft.height;
        const [story, question] = [say("break.story", { height, last }), say("break.question")];
        const answers = this.cells.map((_, index) => say("chain.length", { n: index + 1 }));
        const sketch = changeSketch(
            this.cells.map(({ draft }) => draft.height),
            height,
        );
        this.guess.pose({ story, question, answers, figure: sketch }, `${story} ${question}`);
        this.guess.answer(
            isDone
                ? { right: last - height, reason: say("break.answer", { count: last - height + 1, height, last }) }
                : null,
        );
    }

    /** Puts the hash of the block before it into a block, and searches for a nonce. */
    mine(index) {
        const { draft, nonce, state } = this.cells[index];
        if (index > 0) draft.follow(this.cells[index - 1].draft.hash);
        let tried = 0;
        const job = {};
        this.mining = job;
        this.say("");
        this.draw();
        const some = () => {
            if (this.mining !== job) return;
            const found = search(draft.header, draft.target, tried, TRIES);
            tried += TRIES;
            setText(nonce, figure(found ?? tried));
            if (found === null) {
                setText(state, say("break.tries", { tries: figure(tried) }));
                setTimeout(some);
                return;
            }
            draft.nonce = found;
            this.mining = null;
            this.draw();
        };
        some();
    }

    /** Submits the changed blocks to all nodes, in their order. */
    async offer() {
        const drafts = this.changed.map(({ draft }) => draft);
        this.asked = this.state;
        this.isAsking = true;
        this.say("…");
        this.draw();
        const { text, isBad } = await this.judge(drafts);
        this.isAsking = false;
        this.say(text, isBad);
        this.draw();
    }

    async judge(drafts) {
        for (const draft of drafts) {
            const answer = await this.source.control("offer", draft.offer);
            if (!answer.ok) return { text: refusal(answer), isBad: true };
            const refused = answer.verdicts.filter((one) => one.reason);
            if (refused.length === 0) continue;
            const values = {
                refused: refused.length,
                nodes: answer.verdicts.length,
                height: draft.height,
                why: whyRefused(refused[0].reason),
            };
            const isByAll = refused.length === answer.verdicts.length;
            return { text: isByAll ? say("break.allRefuse", values) : say("break.someRefuse", values), isBad: true };
        }
        // Nodes check signatures and rewards only when they follow a history.
        const forged = this.changed.map(withWorkAgain).find((fault) => fault !== say("break.mended"));
        if (forged) return { text: say("break.forged", { fault: forged }), isBad: true };
        const ahead =
            Math.max(...[...this.model.nodes.values()].map((node) => node.height ?? 0)) - drafts.at(-1).height;
        return { text: ahead > 0 ? say("break.longer", { ahead }) : say("break.first"), isBad: false };
    }

    /** The present hashes: a question to the nodes is about them. */
    get state() {
        return this.cells.map(({ draft }) => draft.hash).join();
    }

    /**
     * The next step for a clicker: ask the hall, change an amount, ask the nodes, mine the blocks again, answer, ask
     * the nodes once more. Returns false after the last one.
     */
    forward() {
        const { cells } = this;
        if (cells.length === 0) return false;
        if (this.mining || this.isAsking) return true;
        const broken = cells.findIndex(({ root }) => root.classList.contains("broken"));
        if (this.guess.askOnce() || this.guess.reveal()) return true;
        if (this.changed.length === 0) {
            const { input, draft } = cells[Math.min(1, cells.length - 1)];
            // A miner may take less than the reward, but never more.
            input.value = draft.position > 0 ? `1${input.value}` : writeAmount(draft.amount / 10n, DECIMALS);
            input.dispatchEvent(new Event("input"));
        } else if (this.source.allowed && (this.asked === "" || (broken < 0 && this.asked !== this.state)))
            this.offer();
        else if (broken >= 0) this.mine(broken);
        else return false;
        return true;
    }
}

/** What is still wrong with a block that was mined again. Nodes would find it as soon as they followed that history. */
function withWorkAgain({ draft, from }) {
    if (draft.position === 0) return draft.amount > draft.first ? say("break.stillGreedy") : say("break.mended");
    return draft.amount === draft.first ? say("break.mended") : say("break.unsigned", { from });
}

/** The list shows the ends of a hash, or all of it. */
const digits = (hash) =>
    html("span", { class: "hash", title: hash }, zerosMarked(short(hash), "ends"), zerosMarked(hash, "all"));
