// What the phone shows: the question, the node and the money. All text of others is inserted as text.

import { byId, html, setText, short } from "./dom.js";
import { figure, say } from "./words.js";

const NOTCHES = 100_000_000;
const LINES = 12;

/** A nickname, or the ends of an address. */
const nameOf = (who) => (who.length > 20 ? short(who) : who);

const tally = (notches) => `${figure(notches / NOTCHES, 8)} TALLY`;

/**
 * @param {{ number: number, text: string, answers: string[], right: number | null, is_over: boolean }} question
 * @param {number | null} chosen
 * @param {(answer: number) => void} vote
 */
export function drawQuestion(question, chosen, vote) {
    byId("question").hidden = question.answers.length === 0;
    setText(byId("asked"), question.text);
    byId("answers").replaceChildren(...question.answers.map((answer, index) => {
        const button = /** @type {HTMLButtonElement} */ (html("button", { type: "button", "aria-pressed": String(index === chosen) }, answer));
        button.disabled = question.is_over;
        button.className = question.is_over && index === question.right ? "right" : "";
        button.addEventListener("click", () => vote(index));
        return button;
    }));
    const { right } = question;
    const outcome = right === null || right === undefined ? say("join.no-answer") : right === chosen ? say("join.right") : say("join.wrong", { answer: question.answers[right] });
    setText(byId("outcome"), question.is_over ? outcome : chosen === null ? "" : say("join.voted"));
}

/** @param {Record<string, any>} view See `View` in testnet/phone/src/phone.rs. */
export function drawNode(view) {
    byId("node").hidden = false;
    byId("money").hidden = false;
    const { height, peers, found } = view;
    setText(byId("progress"), view.is_syncing ? say("join.reads", { height }) : say("join.progress", { height, peers, found }));
    byId("blocks").replaceChildren(...view.blocks.map(({ height: at, miner, payments }) => {
        const text = say("join.block", { height: at, miner: miner ?? say("join.somebody"), payments });
        return html("li", { class: miner === view.name ? "own" : null }, text);
    }));
    byId("catches").replaceChildren(...view.catches.map(({ twice_by: by, text }) => html("li", {}, by ? say("join.twice", { who: nameOf(by) }) : say("join.refused", { text }))));
    drawMoney(view);
}

function drawMoney(view) {
    setText(byId("balance"), tally(view.balance));
    const people = view.people.join("\n");
    if (byId("people").dataset.all !== people) {
        byId("people").dataset.all = people;
        byId("people").replaceChildren(...view.people.map((name) => html("option", { value: name })));
    }
    byId("lines").replaceChildren(...view.lines.slice(0, LINES).map((line) => {
        const values = { amount: tally(line.amount), who: nameOf(line.other ?? "") };
        const what = !line.other ? say("join.reward", values) : line.is_income ? say("join.income", values) : say("join.expense", values);
        const waits = line.trouble === "lost" ? say("join.is-lost") : line.trouble === "unsent" ? say("join.unsent") : say("join.waits");
        const where = line.height === null ? waits : say("join.in-block", { height: line.height });
        return html("li", { class: line.is_income ? "good" : null }, what, " ", html("small", {}, where));
    }));
}
