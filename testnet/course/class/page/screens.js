// The screens of the phone. Each shows one thing, and has its buttons at the bottom. A button names its action with
// `data-do`; join.js carries it out.

import { html, svg } from "../../../ui/src/page/common/dom.js";
import { initial } from "../../../ui/src/page/common/face.js";
import { alone, arriving, called, checking, coins, columns, cutOff, feast } from "./pictures.js";
import { finder, meeting, network, portrait, refusing, reorg, transfer, voter, zeros } from "./pictures.js";
import { LANGUAGES, figure, language, say } from "../../../ui/src/page/common/words.js";

/** The four largest that the owner can pay are offered. */
const AMOUNTS = [0.1, 0.2, 0.5, 1, 2, 5, 10];
/** How long a new block stays on the wire that has brought it. */
const NEWS_MS = 4000;
/** A longer list of people has buttons that jump to a letter. */
const FEW_PEOPLE = 15;
const JUMPS = 5;
const OTHER = { orange: "blue", blue: "orange" };

/**
 * `kind` has classes for the whole screen. `body` scrolls if it must, and `thumb` is always in sight. A tap anywhere
 * ends a screen that `leaves`.
 * @typedef {{ kind?: string, top?: Element, body: any[], thumb?: any[], leaves?: boolean }} Screen
 * @typedef {(phone: import("./phone.js").Phone, about: Record<string, any>, now: number) => Screen} Draw
 */

const fig = (picture, kind = "fig") => html("div", { class: kind }, picture);
const title = (words, id = null) => html("h1", { id }, words);
const line = (words, kind = null) => html("p", { class: kind }, words);
const problem = (words) => html("p", { id: "problem", role: "alert" }, words);
const list = (kind, items, id = null) => html("ul", { class: kind, id }, ...items.filter(Boolean));
const item = (kind, words, small = null) =>
    html("li", { class: kind }, html("span", {}, words, small ? html("small", {}, small) : ""));
const button = (words, action, value = null, kind = null) =>
    html("button", { type: "button", class: kind, "data-do": action, "data-value": value }, words);
const row = (...parts) => html("div", { class: "row" }, ...parts);
const goOn = () => button(say("join.go-on"), "dismiss", null, "main");
const back = (to, kind = null) => button(say("join.back"), "open", to, kind);
const sum = ({ balance }) =>
    html(
        "span",
        { id: "balance", class: "sum", role: "img", "aria-label": say("join.coins", { n: coins(balance) }) },
        figure(coins(balance), 2),
    );
const purse = (view) => html("div", { class: "purse" }, sum(view), button(say("join.pay"), "open", "whom", "main"));
const letter = (index) => html("span", { class: "letter" }, String.fromCharCode(65 + (index % 26)));
const colour = (side) => (side === "orange" ? say("join.orange") : say("join.blue"));

/** One line above a quiet screen, which leads back to what is still going on. */
function banner(phone) {
    if (phone.question) return button(say("join.to-question"), "question", null, "banner");
    return phone.side
        ? button(
              phone.side === "orange" ? say("join.side.orange") : say("join.side.blue"),
              "side",
              null,
              `banner t-${phone.side}`,
          )
        : null;
}

function score({ votes }) {
    const judged = votes.filter(({ isRight }) => isRight !== undefined);
    return (
        judged.length > 0 &&
        html(
            "p",
            { id: "score" },
            say("join.score", { n: judged.filter(({ isRight }) => isRight).length, of: judged.length }),
        )
    );
}

/** @type {Draw} */
function enter(phone) {
    const name = html("input", {
        id: "name",
        name: "name",
        maxlength: 16,
        required: "",
        autocomplete: "off",
        placeholder: say("join.name"),
        "aria-label": say("join.name"),
    });
    const form = html(
        "form",
        { id: "enter" },
        name,
        html("button", { class: "main" }, say("join.enter")),
        line(say("join.worthless"), "faint"),
    );
    return {
        body: [fig(arriving(phone.name)), phone.refusal ? problem(say("join.no-name")) : title(say("join.title"))],
        thumb: [form],
    };
}

/** @type {Draw} */
const start = (phone) => ({
    kind: "looks",
    top: banner(phone),
    body: [
        fig(arriving(phone.name)),
        title(say("join.start")),
        line(phone.view ? say("join.start.peers") : say("join.start.loads")),
    ],
});

/** @type {Draw} */
const check = ({ name, view }) => ({
    body: [
        fig(checking(name, view.height, view.headers)),
        title(say("join.check")),
        line(say("join.check.so-far", { n: view.height, of: view.headers })),
    ],
});

/** @type {Draw} */
function votes(phone) {
    const why = phone.trouble || say("join.only-votes");
    return {
        top: banner(phone),
        body: [
            fig(voter(phone.name)),
            title(say("join.votes")),
            line(say("join.votes.next")),
            score(phone),
            line(why, "faint"),
        ],
    };
}

/** @type {Draw} */
function lost({ name, refusal, view }) {
    const why =
        refusal === "full"
            ? say("join.full")
            : refusal
              ? say("join.old")
              : view
                ? say("join.lost.safe")
                : say("join.lost.again");
    return { body: [fig(cutOff(name, Boolean(view))), title(say("join.lost")), line(why)] };
}

/** @type {Draw} */
const front = ({ name }) => ({
    kind: "full front",
    body: [fig(alone(name, { towards: [0, -1] })), title(say("join.look"), "lock")],
});

/** @type {Draw} */
function rest(phone, _, now) {
    const { view, side } = phone;
    const block = (one) => {
        const kind = side && one.height > phone.split.since ? `t-${side}` : "t-none";
        return html(
            "li",
            { class: `${kind} ${one.reward === null ? "" : "own"}`, "data-height": one.height },
            html("b", {}, one.height),
            html("small", { class: finder(one).length > 6 ? "long" : null }, finder(one)),
        );
    };
    const isTrying = phone.mining.rate > 0 && !phone.mining.taps && view.round;
    const digits = isTrying
        ? view.round.best.slice(0, Math.min(6, zeros(view.round.target) + 1))
        : phone.mining.taps
          ? say("join.next.tap")
          : say("join.next.pause");
    const next = html(
        "button",
        {
            type: "button",
            "data-do": "open",
            "data-value": "mine",
            "aria-label": say("join.next", { height: view.height + 1 }),
        },
        html("b", {}, "?"),
        html("small", {}, digits),
    );
    const news =
        now - phone.tipAt < NEWS_MS && view.from !== null && view.blocks[0]
            ? { cable: view.from, block: view.blocks[0] }
            : null;
    const blocks = list(
        view.height > 999 ? "blocks long" : "blocks",
        [...view.blocks.slice(0, 3).reverse().map(block), html("li", { class: "next" }, next)],
        "blocks",
    );
    return {
        kind: side ? `t-${side}` : null,
        top: banner(phone),
        body: [fig(network(phone.name, phone.neighbours, news)), blocks],
        thumb: [purse(view)],
    };
}

/** @type {Draw} */
function mine(phone) {
    const {
        name,
        view,
        rounds,
        mining: { rate, taps },
    } = phone;
    const [round, height] = [rounds.at(-1), view.height + 1];
    const needed = round ? zeros(round.target) : 4;
    const got = round ? zeros(round.best) : 0;
    const slot = (digit, index) => html("b", { class: index < got ? "zero" : index > got ? "off" : null }, digit);
    const digits = [...(round?.best ?? "?????").slice(0, needed + 1)];
    const slots = html(
        "div",
        { id: "try", class: "slots", "data-key": round?.number, role: "img", "aria-label": digits.join("") },
        ...digits.map(slot),
    );
    const cheer = !round
        ? say("join.mine.tap")
        : got >= needed
          ? say("join.mine.close")
          : got === needed - 1
            ? say("join.mine.good")
            : say("join.mine.again");
    const heading = rate === 0 ? say("join.mine.pause") : taps ? cheer : say("join.mine", { height });
    const rule = round ? say("join.mine.rule", { n: needed, height }) : say("join.mine.zeros");
    const body = [
        title(heading),
        slots,
        line(rule),
        round && line(say("join.mine.best", { n: figure(round.tries, 0) }), "faint"),
        fig(columns(rounds, needed), "past extra"),
    ];
    const self = alone(name, { towards: [0, -1], mood: rate === 0 ? "asleep" : "awake" });
    const tap = html("button", { id: "tap", type: "button", class: "tap", "data-do": "tap" }, self, say("join.tap"));
    return {
        kind: "tight",
        top: banner(phone),
        body: [...body, taps && rate > 0 ? tap : fig(self, "fig small")],
        thumb: [back("rest")],
    };
}

/** @type {Draw} */
const found = ({ name }, { block }) => ({
    kind: "full feast",
    leaves: true,
    body: [fig(feast(name, block)), title(say("join.found", { height: block.height })), line(say("join.found.look"))],
});

/** What a payment or a reward is, and where it is. */
function payment({ other, is_income: isIncome, amount }) {
    const values = { n: coins(amount), who: called(other) };
    return !other ? say("join.reward", values) : isIncome ? say("join.income", values) : say("join.expense", values);
}

const whereIs = ({ height, trouble }) =>
    height !== null
        ? say("join.in-block", { height })
        : trouble === "lost"
          ? say("join.is-lost")
          : trouble
            ? say("join.unsent")
            : say("join.waits");
const stateOf = ({ height, trouble }) => (height !== null ? "done" : trouble === "lost" ? "gone" : "open");

/** @type {Draw} */
function coin(phone, { txid }) {
    const { name, view } = phone;
    const own = view.lines.find((one) => one.txid === txid);
    // It leaves with the next announcement, a moment after it was made.
    const isSending = own.trouble === "unsent" && view.peers > 0;
    const first = own.is_income ? say("join.checked") : say("join.signed");
    const steps = [
        own.trouble !== "lost" && item("done", first),
        item(stateOf(own), isSending ? say("join.waits") : whereIs(own)),
    ];
    return {
        leaves: true,
        top: banner(phone),
        body: [fig(transfer(name, own)), title(payment(own)), list("steps", steps)],
        thumb: [purse(view)],
    };
}

/** @type {Draw} */
function whom({ view, neighbours }) {
    const all = [...view.people].sort(new Intl.Collator(language).compare);
    const isMany = all.length > FEW_PEOPLE;
    const near = all.filter((name) => isMany && neighbours.some((one) => one.name === name));
    const person = (name, id) =>
        html(
            "li",
            { id },
            html(
                "button",
                { type: "button", "data-do": "payee", "data-value": name },
                portrait(name),
                html("span", {}, called(name)),
            ),
        );
    const jump = (_, part) => {
        const [first, next] = [part, part + 1].map((one) => Math.floor((one * all.length) / JUMPS));
        return button(`${initial(all[first])}–${initial(all[next - 1])}`, "jump", `person-${first}`);
    };
    const faces = list(
        "faces",
        [...near.map((name) => person(name, null)), ...all.map((name, index) => person(name, `person-${index}`))],
        "people",
    );
    return {
        body: [title(say("join.whom")), faces],
        thumb: [
            isMany && html("div", { class: "row letters" }, ...Array.from({ length: JUMPS }, jump)),
            row(back("rest"), button(say("join.type"), "open", "type")),
        ],
    };
}

/**
 * Why the wallet has not paid: see `NotPaid` in testnet/course/class/phone/src/phone.rs.
 * @param {Record<string, any>} view
 * @param {Record<string, any>} page
 */
function notPaid(view, { why, to, problem: unreadable }) {
    if (why === "too_much")
        return [say("join.not-paid.too-much", { n: coins(view.spendable) }), maturing(view)].join(" ");
    const known = {
        nobody: say("join.not-paid.nobody", { who: to }),
        no_amount: unreadable,
        too_little: say("join.not-paid.too-little"),
    };
    return why ? (known[why] ?? say("join.not-paid.other")) : "";
}

/** @param {Record<string, any>} view */
const maturing = ({ matures_in: n }) => (n === null ? "" : say("join.matures", { n }));

/** @type {Draw} */
function amount({ view }, page) {
    // The fee comes on top.
    const offered = AMOUNTS.filter((one) => one < view.spendable / 1e8).slice(-4);
    const choice = (n) => {
        const pile = html(
            "span",
            { class: n < 1 ? "pile bits" : "pile" },
            ...Array.from({ length: n < 1 ? n * 10 : n }, () => html("i")),
        );
        return html("button", { type: "button", "data-do": "pay", "data-value": n }, figure(n), pile);
    };
    const choices =
        offered.length > 0
            ? html("div", { class: "amounts" }, ...offered.map(choice))
            : fig(portrait(page.to), "fig small");
    const hint = page.why
        ? problem(notPaid(view, page))
        : line(
              maturing(view) || (offered.length > 0 ? say("join.fee") : say("join.no-coins")),
              offered.length > 0 ? "faint" : null,
          );
    return {
        kind: "tight",
        body: [title(say("join.amount", { who: called(page.to) })), sum(view), choices, hint],
        thumb: [row(back("whom"), button(say("join.type"), "open", "type"))],
    };
}

/** @type {Draw} */
function type({ view }, page) {
    const field = (id, words, more) =>
        html(
            "label",
            {},
            words,
            html("input", { id, name: id, required: "", autocomplete: "off", value: page[id], ...more }),
        );
    const form = html(
        "form",
        { id: "pay" },
        field("to", say("join.to"), { autocapitalize: "none" }),
        field("amount", say("join.how-many"), { inputmode: "decimal" }),
    );
    return {
        kind: "tight",
        body: [sum(view), form, problem(notPaid(view, page))],
        thumb: [row(back("whom"), html("button", { form: "pay", class: "main" }, say("join.pay")))],
    };
}

/** @type {Draw} */
function refused({ name }, { caught }) {
    const values = {
        who: called(caught.payer),
        kept: called(caught.kept),
        refused: called(caught.refused),
        rule: caught.rule,
    };
    const [heading, why] = refusal(caught, values);
    const next = caught.fraud === "twice" && html("p", {}, html("b", {}, say("join.twice.neighbour")));
    return { kind: "tight", body: [fig(refusing(name, caught)), title(heading), line(why), next], thumb: [goOn()] };
}

function refusal({ fraud }, values) {
    if (fraud === "twice") return [say("join.twice", values), say("join.twice.why", values)];
    if (fraud === "forged") return [say("join.forged", values), say("join.forged.why")];
    if (fraud === "payment") return [say("join.bad-payment"), say("join.bad-payment.why", values)];
    return fraud === "block"
        ? [say("join.bad-block"), say("join.bad-block.why")]
        : [say("join.bad-peer"), say("join.bad-peer.why")];
}

/** @type {Draw} */
function question(phone) {
    const { story, text, answers } = phone.question;
    const chosen = phone.voteOn(phone.question)?.answer;
    const answer = (words, index) =>
        html(
            "button",
            { type: "button", "data-do": "vote", "data-value": index, "aria-pressed": index === chosen },
            letter(index),
            html("span", {}, words),
        );
    return {
        kind: "tight",
        body: [
            story && line(story, "story"),
            html("h1", { id: "asked", class: text.length > 60 ? "long" : null }, text),
        ],
        thumb: [
            html("div", { id: "answers" }, ...answers.map(answer)),
            chosen === undefined ? button(say("join.later"), "dismiss", null, "quiet") : goOn(),
        ],
    };
}

/** @type {Draw} */
function result({ name }, { question: { answers, right, reason, votes: counts = [] }, chosen }) {
    const others = (counts[chosen] ?? 1) - 1;
    const wrong =
        others > 0 && chosen !== undefined
            ? say("join.not-alone", { n: others })
            : say("join.wrong", { answer: letter(right ?? 0).textContent });
    const heading = right === null ? say("join.no-answer") : right === chosen ? say("join.right") : wrong;
    const most = Math.max(1, ...counts);
    const bar = (words, index) =>
        html(
            "li",
            { class: index === right ? "right" : null },
            letter(index),
            html("span", {}, words, index === chosen ? html("small", {}, say("join.your-answer")) : ""),
            html("b", {}, `${index === right ? "✓ " : ""}${counts[index] ?? ""}`),
            svg(
                "svg",
                { "aria-hidden": true },
                svg("rect", { width: `${(100 * (counts[index] ?? 0)) / most}%`, height: "100%" }),
            ),
        );
    const self = alone(name, { mood: right === chosen ? "happy" : "awake", towards: [0.3, 1] });
    return {
        kind: "tight",
        body: [
            fig(self, "fig small extra"),
            title(heading, "outcome"),
            list("bars", answers.map(bar)),
            reason && line(reason, "story"),
        ],
        thumb: [goOn()],
    };
}

/** @type {Draw} */
const side = (phone) => ({
    kind: `full looks side t-${phone.side}`,
    leaves: true,
    body: [fig(alone(phone.name, { towards: [0, 0] })), title(colour(phone.side)), line(say("join.split"))],
});

/** What a reorg has cost. The payments go on, so they come from the newest view. */
function costs({ own, rewards, payments }, view) {
    const where = (one) =>
        stateOf(one) === "open"
            ? say("join.waits-again")
            : one.height === null
              ? whereIs(one)
              : say("join.in-other", { height: one.height });
    const lines = view.lines
        .filter(({ txid }) => payments.includes(txid))
        .map((one) => item(stateOf(one), payment(one), where(one)));
    const blocks =
        own.length > 0 &&
        item(
            "gone",
            own.length > 1 ? say("join.own-blocks", { n: own.length }) : say("join.own-block", { height: own[0] }),
            say("join.rewards-gone", { n: coins(rewards) }),
        );
    return list(
        "steps",
        blocks || lines.length > 0 ? [blocks, ...lines] : [item("done", say("join.no-loss"))],
        "costs",
    );
}

/** @type {Draw} */
function healed({ name, view }, { outcome, side: own, reorg: then }) {
    const isOrange = own === "orange";
    const screen = (...body) => ({ kind: "tight", body, thumb: [goOn()] });
    if (outcome === "open")
        return screen(fig(meeting(name, own, OTHER[own])), title(say("join.healed")), line(say("join.healed.which")));
    if (outcome === "empty")
        return screen(
            fig(alone(name, { towards: [1, 0] }), "fig small"),
            title(say("join.healed")),
            line(say("join.healed.empty")),
        );
    if (outcome === "stays")
        return screen(
            fig(alone(name, { mood: "happy" }), `fig small t-${own}`),
            title(isOrange ? say("join.stays.orange") : say("join.stays.blue")),
            line(say("join.stays.why")),
        );
    // The new history may have grown since.
    const change = view.reorg.number === then.number ? view.reorg : then;
    const heading = !own ? say("join.gone") : isOrange ? say("join.gone.orange") : say("join.gone.blue");
    const why = !own ? say("join.gone.why") : isOrange ? say("join.gone.why.blue") : say("join.gone.why.orange");
    return screen(
        fig(reorg(change, view.height, own ? [own, OTHER[own]] : ["none", "none"])),
        title(heading),
        line(why),
        costs(change, view),
    );
}

/** @type {Draw} */
function me(phone) {
    const { name, view } = phone;
    const caught = view.catches
        .map((one) => item("gone", refusal(one, { who: called(one.payer) })[0], say("join.refused-here")))
        .reverse();
    const [code, words] = Object.entries(LANGUAGES).find(([one]) => one !== language);
    const doors = [
        button(say("join.be-paid"), "open", "code"),
        button(say("join.words"), "open", "words"),
        button(say("join.blocks"), "open", "blocks"),
        button(words["join.language"], "language", code),
    ];
    doors.at(-1).lang = code;
    const lines = list(
        "steps",
        [...view.lines.map((one) => item(stateOf(one), payment(one), whereIs(one))), ...caught],
        "lines",
    );
    return {
        kind: "tight",
        body: [
            title(name),
            html("p", { id: "found" }, say("join.found-so-far", { n: view.found })),
            score(phone),
            lines,
        ],
        thumb: [html("div", { class: "doors" }, ...doors), back("rest", "main")],
    };
}

/** @type {Draw} */
const code = (_, { address }) => ({
    kind: "tight",
    body: [title(say("join.be-paid")), fig(html("img", { id: "code", src: address, alt: "" })), line(say("join.scan"))],
    thumb: [back("me", "main")],
});

/** @type {Draw} */
function words(_, page) {
    const all = html(
        "ol",
        { id: "words" },
        ...(page.words?.split(" ") ?? []).map((word) => html("li", { lang: "en" }, word)),
    );
    return {
        kind: "tight",
        body: [title(say("join.words")), all, line(say("join.words.about"))],
        thumb: [back("me", "main")],
    };
}

/** @type {Draw} */
function blocks(_, page) {
    const block = (one) =>
        item(
            "done",
            say("join.block", { height: one.height, who: finder(one) }),
            say("join.block.payments", { n: one.payments }),
        );
    return {
        kind: "tight",
        body: [title(say("join.blocks")), list("steps", (page.blocks ?? []).map(block), "chain")],
        thumb: [back("me", "main")],
    };
}

const SCREENS = {
    enter,
    start,
    check,
    votes,
    lost,
    front,
    rest,
    mine,
    found,
    coin,
    whom,
    amount,
    type,
    refused,
    question,
    result,
    side,
    healed,
    me,
    code,
    words,
    blocks,
};

/** The element of a screen. @param {import("./phone.js").Phone} phone */
export function draw(phone, about, now) {
    const { kind, top, body, thumb = [], leaves } = SCREENS[about.name](phone, about, now);
    // Something else with the same screen is news too.
    const key = [
        about.name,
        about.txid,
        about.outcome,
        about.block?.hash,
        about.name === "question" && phone.question.number,
    ].join();
    const attributes = {
        class: `screen ${kind ?? ""}`,
        "data-screen": about.name,
        "data-key": key,
        "data-do": leaves ? "dismiss" : null,
    };
    return html(
        "section",
        attributes,
        top ?? html("div", { hidden: "" }),
        html("div", { class: "body" }, ...body.filter(Boolean)),
        html("div", { class: "thumb" }, ...thumb.filter(Boolean)),
    );
}
