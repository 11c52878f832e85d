// The sentence at the top of the stage, which tells what happens now in words that a first-year student knows. It is
// about the most important thing.

import { refusalsOf } from "./histories.js";
import { currentPayments, nodesInWords, person, whereIs } from "./money.js";
import { paymentsAhead } from "./rush.js";
import { whyRefused } from "../common/refusals.js";
import { parts, say } from "../common/words.js";

/** Of this many heights, more than one block in ten was lost: then histories compete all the time. */
const HEIGHTS = 20;
const LOST = 2;

/**
 * @typedef {{ text: string, tone?: string }} Part A part of the sentence, in the colour of the history that it is about.
 */

/**
 * @param {import("./state.js").ViewModel} model
 * @param {import("./histories.js").Picture} picture
 * @returns {Part[]}
 */
export function sentence(model, picture) {
    const { attack, moments } = model;
    if (attack && attack.phase !== "done")
        return model.isPublished ? parts("sentence.attack.shows") : duringAttack(attack);
    if (moments.ending) return afterAttack(moments.ending);
    if (moments.attack) return afterAttack(moments.attack.attack);
    if (model.eclipse) return eclipsed(model);
    const [refusal] = refusalsOf(model);
    if (refusal) return refused(refusal);
    if (picture.groups.length > 1) return parted(model, picture);
    // What ends before one has read it is no news.
    if (moments.isFast) return fast(model, picture);
    if (moments.isFork) return forked(picture);
    const gone = missing(model);
    if (gone) return gone;
    if (model.selfish) return selfish(model.selfish);
    if (moments.joined) return joined(model, moments.joined);
    if (moments.found && !model.isScene)
        return parts("sentence.found", { name: moments.found.name, height: moments.found.height });
    return underWay(model, picture) ?? (model.question ? [{ text: model.question }] : calm(model, picture));
}

function duringAttack(attack) {
    switch (attack.waits_for ?? attack.waits_for_enter) {
        case "paying":
            return parts("sentence.attack.pays");
        case "shipped":
            return parts("sentence.attack.mines");
        case "publishing":
            return parts("sentence.attack.ahead");
        default:
    }
    switch (attack.phase) {
        // The lecturer has let her pay, but not all nodes have heard of it.
        case "preparing":
            return attack.allowed === "paying" ? parts("sentence.attack.pays") : parts("sentence.attack.prepares");
        case "shipped":
            return parts("sentence.attack.shipped");
        default:
            return parts("sentence.attack.mines");
    }
}

function afterAttack(attack) {
    if (attack.payment_said) return parts("sentence.attack.interrupted", { payment: attack.payment_said });
    if (!attack.verdict) return parts("sentence.attack.stopped");
    return attack.verdict.double_spent ? parts("sentence.attack.won") : parts("sentence.attack.lost");
}

function eclipsed(model) {
    const victim = model.peopleAt(model.eclipse.victim)[0];
    return victim
        ? parts("sentence.eclipse", { who: person(victim.name) })
        : parts("sentence.eclipse.node", { node: model.eclipse.victim + 1 });
}

function refused(refusal) {
    return parts("sentence.refused", { ...refusal, why: whyRefused(`${refusal.rule}, ${refusal.reason}`) });
}

function selfish({ blocks }) {
    return blocks.length === 0 ? parts("sentence.selfish") : parts("sentence.selfish.hides", { n: blocks.length });
}

function parted(model, picture) {
    const [first, others, ...more] = picture.groups;
    const open = picture.branches.filter((branch) => !branch.secret).length;
    const result =
        open === 1
            ? ""
            : model.speed === 0
              ? say("sentence.parted.still", { n: open })
              : say("sentence.parted.grow", { n: open });
    if (more.length > 0) return parts("sentence.parted.groups", { n: picture.groups.length, result });
    const values = {
        a: nodesInWords(model, first),
        n: first.length,
        b: nodesInWords(model, others),
        m: others.length,
        toneA: toneOf(picture, first),
        toneB: toneOf(picture, others),
        result,
    };
    return open === 1 ? parts("sentence.parted.one", values) : parts("sentence.parted", values);
}

/** The colour of these nodes, if all follow the same history. */
function toneOf(picture, group) {
    const tones = new Set(group.map((index) => picture.tones.get(index)));
    return tones.size === 1 ? ([...tones][0] ?? "plain") : "plain";
}

function forked(picture) {
    const open = picture.branches.filter((branch) => !branch.secret);
    const [one, two] = open;
    if (open.length !== 2 || one.work !== two.work) return parts("sentence.fork.more", { n: open.length });
    return one.length === 1 ? parts("sentence.fork") : parts("sentence.fork.equal");
}

function joined(model, { parted: wasParted, payments }) {
    const payment = model.payments.get(payments[0]);
    const lost = !payment
        ? ""
        : payments.length === 1
          ? say("sentence.joined.payment", { who: person(payment.from) })
          : say("sentence.joined.payments", { n: payments.length });
    return wasParted ? parts("sentence.joined.parted", { lost }) : parts("sentence.joined", { lost });
}

function missing(model) {
    const all = [...model.nodes.values()].filter((node) => !node.phone);
    const down = all.filter((node) => !node.running).map((node) => node.index);
    const silent = all.filter((node) => node.running && node.answers === false).map((node) => node.index);
    if (all.length > 0 && down.length === all.length) return parts("sentence.down.all");
    if (down.length > 0) return parts("sentence.down", { n: down.length, nodes: nodesInWords(model, down) });
    return silent.length > 0
        ? parts("sentence.silent", { n: silent.length, nodes: nodesInWords(model, silent) })
        : null;
}

/** Tells about our latest payment while it waits, and for some time after its block. */
function underWay(model, picture) {
    const payment = currentPayments(model).findLast((one) => model.isOurs(one));
    if (!payment) return null;
    const place = whereIs(payment, model, picture);
    const [from, to] = [person(payment.from), person(payment.to, say("payment.address"))];
    if (place.state === "waits" && paymentsAhead(model, payment.txid) > 0)
        return parts("sentence.payment.outbid", { from, to });
    if (place.state === "waits" || place.state === "back")
        return model.speed === 0
            ? parts("sentence.payment.still", { from, to })
            : parts("sentence.payment", { from, to });
    return model.moments.paid?.txid === payment.txid
        ? parts("sentence.payment.in", { from, height: place.height })
        : null;
}

/** With many blocks a second, only what stays true for some time can be read. */
function fast(model, picture) {
    if (model.selfish) return parts("sentence.fast.selfish");
    const highest = picture.branches[0]?.height ?? 0;
    const recent = [...model.blocks.values()].filter((block) => !block.private && block.height > highest - HEIGHTS);
    return recent.length > HEIGHTS + LOST
        ? parts("sentence.fast.forks")
        : parts("sentence.fast", { n: model.nodes.size });
}

function calm(model, picture) {
    const count = model.running.length;
    if (model.speed === 0) return parts("sentence.calm.still", { n: count });
    if (model.crowd) return parts("sentence.crowd");
    return picture.branches[0]?.height > 0
        ? parts("sentence.calm", { n: count })
        : parts("sentence.calm.first", { n: count });
}
