// Writes people, amounts, and the state of a payment as short texts.

import { mark } from "../common/dom.js";
import { chainOf, extendsTip } from "./histories.js";
import { paymentsAhead } from "./rush.js";
import { language, say } from "../common/words.js";

/** Notches in a TALLY. A notch is the smallest unit. */
export const NOTCHES = 100_000_000;
const MOST_PARTS = 8;
/** No line ends inside of a range. */
const TO = "\u2060–\u2060";
const LIST = new Intl.ListFormat(language);

/** "Alice" for "alice". Without a name, the other text. */
export const person = (name, otherwise = say("payment.somebody")) =>
    name ? name[0].toUpperCase() + name.slice(1) : otherwise;

/** An amount such as 997.50. It leaves out digits as small as fees, so that it can be read from a distance. */
export const amount = (notches) =>
    notches === null || notches === undefined
        ? "…"
        : (notches / NOTCHES).toLocaleString(language, {
              minimumFractionDigits: 2,
              maximumFractionDigits: notches % 1_000_000 && notches < NOTCHES ? 8 : 2,
          });

/** "Alice → Bob", or "Alice → Bob and 2 more". */
export function title({ from, to, more }) {
    const receiver = person(to, say("payment.address"));
    return `${person(from)} → ${more > 0 ? say("payment.more", { who: receiver, n: more }) : receiver}`;
}

/** "Alice → Bob 2.50", if the amount is known. */
export const titleWithAmount = (payment) => `${title(payment)} ${payment.amount ? amount(payment.amount) : ""}`;

/**
 * A transaction as a version of a payment. A higher fee makes a new version, and at most one can confirm.
 * @typedef {{ txid: string, original?: string } & Record<string, any>} Version
 */

/** The id that all versions of a payment share. @param {Version} payment */
export const firstTxid = ({ txid, original }) => original ?? txid;

/**
 * The version that stands for a payment: the one in the best chain, or else the newest.
 * @param {Version} payment
 * @param {import("./state.js").ViewModel} model
 * @returns {Version}
 */
export function currentVersion(payment, model) {
    const versions = [...model.payments.values()].filter((other) => firstTxid(other) === firstTxid(payment));
    return versions.find(({ height }) => typeof height === "number") ?? versions.at(-1) ?? payment;
}

/** Each payment once, in the order of the first versions. @param {import("./state.js").ViewModel} model */
export const currentPayments = (model) => [
    ...new Set([...model.payments.values()].map((payment) => currentVersion(payment, model))),
];

/** The names of the colours, for texts. */
export const COLOUR = {
    a: say("colour.a"),
    b: say("colour.b"),
    c: say("colour.c"),
    red: say("colour.red"),
    plain: "",
    lost: "",
};

/**
 * The state of a payment.
 * @typedef {object} Place
 * @property {"waits" | "in" | "only" | "back" | "lost"} state
 * @property {string} text
 * @property {string} tone The colour of the history that contains it; "gold" while it waits.
 * @property {number | null} height
 * @property {number} [confirmations] Up to the drawn tip, if all histories contain it.
 */

/**
 * @param {any} payment
 * @param {import("./state.js").ViewModel} model
 * @param {import("./histories.js").Picture} picture
 * @returns {Place}
 */
export function whereIs(payment, model, picture) {
    const blocks = (payment.blocks ?? []).map((hash) => model.blocks.get(hash)).filter(Boolean);
    const living = picture.branches.filter((branch) => !branch.secret);
    const having = living.filter((branch) => blocks.some((block) => branch.blocks.has(block.hash)));
    const block = blocks.find((one) => having[0]?.blocks.has(one.hash));
    if (having.length > 0 && having.length === living.length) {
        const height = block.height;
        const confirmations = 1 + Math.min(...living.map((branch) => branch.height)) - height;
        const text = say("payment.in", { height, n: confirmations });
        return { state: "in", text, tone: "good", height, confirmations };
    }
    if (having.length > 0) {
        const { tone } = having[0];
        const missing = living.filter((branch) => !having.includes(branch)).flatMap((branch) => branch.nodes);
        const reader = model.wallets.find((wallet) => wallet.name === payment.to && missing.includes(wallet.node));
        const values = { height: block.height, colour: COLOUR[tone], who: person(reader?.name) };
        return {
            state: "only",
            text: reader ? say("payment.only.but", values) : say("payment.only", values),
            tone,
            height: block.height,
        };
    }

    // The program's height may be that of another moment. It counts only below the blocks that are known here.
    const height = payment.height ?? Infinity;
    const isOld = living.some((branch) => height <= branch.height - branch.blocks.size);
    if (isOld && payment.nodes.length === 0)
        return { state: "in", text: say("payment.old", { height }), tone: "good", height };

    const isAboveTip = ({ hash }) => chainOf(model, hash).some((one) => extendsTip(one, living));
    return underWay(payment, model, blocks.find((one) => !isAboveTip(one))?.height, blocks.some(isAboveTip));
}

/**
 * For a payment that no drawn history contains.
 * @param {number | undefined} dropped The height of a dropped block that contains it.
 * @param {boolean} isComing Whether it has left the mempools for a block that is not drawn yet.
 * @returns {Place}
 */
function underWay(payment, model, dropped, isComing) {
    const waits = payment.nodes.length;
    const running = model.tellers.length;
    if (waits > 0 || isComing) {
        const known = waits > 0 && waits < running ? ` ${say("payment.known", { waits, running })}` : "";
        const ahead = paymentsAhead(model, payment.txid);
        const waiting = ahead > 0 ? say("payment.queued", { n: ahead }) : say("payment.waits");
        const text = dropped === undefined ? waiting : say("payment.back", { height: dropped });
        return { state: dropped === undefined ? "waits" : "back", text: text + known, tone: "gold", height: null };
    }
    const lost = (text) => /** @type {Place} */ ({ state: "lost", text, tone: "lost", height: dropped ?? null });
    const current = currentVersion(payment, model);
    if (current.txid !== payment.txid)
        return lost(current.fee > payment.fee ? say("payment.replaced") : say("payment.not-needed"));
    if (payment.gone === "replaced") return lost(say("payment.replaced"));
    if (["evicted", "expired"].includes(payment.gone)) return lost(say("payment.forgotten"));
    // A payment whose block was dropped waits again, unless its coin was spent in the meantime. That is what an
    // attacker does.
    if (dropped !== undefined && payment.lost_at?.length > 0)
        return lost(say("payment.lost", { height: dropped, who: person(payment.from) }));
    if (payment.gone === "conflict") return lost(say("payment.conflict", { who: person(payment.from) }));
    return lost(say("payment.gone"));
}

/** A list of nodes by their numbers, such as "1–4 and 7". */
export function nodesInWords(model, indices) {
    const phones = indices.filter((index) => model.nodes.get(index)?.phone).length;
    if (phones > 0)
        return say("nodes.and-phones", {
            list: nodesInWords(
                model,
                indices.filter((index) => !model.nodes.get(index)?.phone),
            ),
            n: phones,
        });
    const numbers = indices.map((index) => Number(mark(model.name(index)))).sort((a, b) => a - b);
    const runs = [];
    for (const number of numbers) {
        const last = runs.at(-1);
        if (last && last.at(-1) === number - 1) last.push(number);
        else runs.push([number]);
    }
    const parts = runs.flatMap((run) => (run.length > 2 ? [`${run[0]}${TO}${run.at(-1)}`] : run.map(String)));
    // Nobody could read a longer list at a glance.
    return parts.length > MOST_PARTS ? say("nodes.many", { n: numbers.length }) : LIST.format(parts);
}

/** A miner's name in the reader's language; null if nobody knows it. */
export function minerName(name) {
    if (name === "attacker") return say("race.attacker");
    return name === "unknown" ? null : name;
}
