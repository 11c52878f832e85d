// The scenes of the 51 % attack. They also tell an attack that a terminal or another page has started.

import { MERCHANT, THIEF } from "../../stage/attacker.js";
import { historiesSketch, paymentSketch } from "./sketch.js";
import { percent, say, told } from "../../common/words.js";

/** @typedef {import("./play.js").Play} Play */
/** @typedef {{ share: number, confirmations: number }} Terms Alice's share of the hash rate, and what Bob waits for. */

/** @type {Terms} */
export const MAJORITY = { share: 0.6, confirmations: 2 };
/** @type {Terms} */
export const MINORITY = { share: 0.3, confirmations: 6 };

/** From this probability on, an attack "usually" succeeds. */
const USUALLY = 0.5;

/** Both histories at the end of an attack. */
function raceSketch({ verdict, fork_height: base, payment_height: paidAt }) {
    const hasWon = verdict.double_spent;
    const coin = paidAt ?? base + 1;
    const honest = {
        tone: "a",
        length: hasWon ? verdict.reorg_depth : verdict.honest_blocks,
        coin,
        people: [MERCHANT],
        isDropped: hasWon,
    };
    const hers = {
        tone: "red",
        length: verdict.attacker_blocks,
        people: [THIEF],
        hasGoods: hasWon,
        isDropped: !hasWon,
    };
    return historiesSketch(
        base,
        [honest, hers].filter(({ length }) => length > 0),
    );
}

/**
 * The first step: the audience gets its question, or the user chooses Alice's share.
 * @param {Play} play
 * @param {Terms} usual
 */
async function introduce(play, usual) {
    if (!play.asks && !play.terms) {
        play.tell(say("scene.attack.choose"));
        play.terms = { ...usual, share: await play.chooseShare(usual.share) };
    }

    const terms = play.terms ?? usual;
    await play.ask({
        story: say("scene.attack.begin", { share: percent(terms.share), n: terms.confirmations }),
        question: say("scene.attack.ask"),
        answers: [say("scene.attack.never"), say("scene.attack.sometimes"), say("scene.attack.usually")],
        go: say("scene.attack.start"),
        figure: paymentSketch([THIEF, MERCHANT], true),
    });
    return terms;
}

/**
 * Starts an attack, and waits for its first record. There is one even if the attack fails at once.
 * @param {Play} play
 * @param {Terms} terms
 */
async function launch(play, terms) {
    const { model } = play;
    const before = model.lastAttackStart;

    play.followsAttack = true;
    await play.control("attack", { ...terms, steps: true });
    play.tell(say("scene.attack.copies"));
    await play.until(() => model.lastAttackStart !== before);
}

/** The phase that may begin when somebody says so, on a page or in a terminal. @param {Play} play */
const awaitedPhase = ({ model }) => model.runningAttack?.waits_for ?? model.runningAttack?.waits_for_enter;

/**
 * Waits for the lecturer, and lets the next phase of the attack begin.
 * @param {Play} play
 * @param {string} phase
 */
async function beginPhase(play, phase) {
    const { model } = play;
    const isInTerminal = Boolean(model.attack.waits_for_enter);
    // Somebody else may go on, in another window.
    const isOver = () => awaitedPhase(play) !== phase;
    const ask = (/** @type {string | (() => string)} */ text, /** @type {string} */ step) => {
        play.tell(text);
        return isInTerminal ? play.elsewhere(say("scene.attack.enter", { step }), isOver) : play.next(step, isOver);
    };

    // A block that was on its way may still arrive, so the texts follow the attack.
    const now = () => model.attack ?? {};
    if (phase === "paying") await ask(say("scene.attack.paying"), say("scene.attack.paying.go"));
    if (phase === "shipped")
        await ask(() => say("scene.attack.ship", { n: now().confirmations_seen }), say("scene.attack.ship.go"));
    if (phase === "publishing") {
        const counts = () => say("scene.attack.publish", { n: now().attacker_blocks, others: now().honest_blocks });
        await ask(counts, say("scene.attack.publish.go"));
        if (isOver()) return;

        // The nodes would decide within milliseconds, so they hear of her blocks only after a pause.
        model.published = model.attack.started_ms;
        model.touch("attack");
        await ask(say("scene.attack.valid"), say("break.ask"));
    }

    // Another page may be faster.
    if (!isOver()) await play.control("go_on", {}, "refusal.nobody-waits");
}

/** @param {Record<string, any>} attack */
function progressOf({ phase, allowed, honest_blocks: others, attacker_blocks: hers }) {
    if (phase === "preparing") return allowed === "paying" ? say("scene.attack.pays") : say("scene.attack.copies");
    return phase === "publishing" ? say("scene.attack.valid") : say("scene.attack.race", { others, hers });
}

/** Tells the attack until it is over. @param {Play} play */
async function follow(play) {
    const { model } = play;
    while (model.runningAttack) {
        const { confirmations } = model.attack;
        const phase = awaitedPhase(play);
        play.pace(1);
        if (phase) await beginPhase(play, phase);

        // The more confirmations, the longer the race.
        play.pace(Math.max(1, confirmations));
        play.tell(() => progressOf(model.attack ?? {}));
        await play.until(() => !model.runningAttack || (awaitedPhase(play) ?? phase) !== phase);
    }
    play.followsAttack = false;
}

/** @param {Record<string, any> | null} attack */
function whyNoVerdict(attack) {
    const end = attack?.story_said?.find(({ key }) => key === "story.early");
    // An error is a string, and an interrupt is a sentence with a key.
    return typeof end?.values.why === "string" ? told("", end) : say("scene.attack.stopped");
}

/** @param {Play} play */
async function conclude(play) {
    const { attack } = play.model;
    const verdict = attack?.verdict;
    if (!verdict) return play.result(null, whyNoVerdict(attack));

    const what = verdict.double_spent
        ? say("scene.attack.won", { hers: verdict.attacker_blocks, n: verdict.reorg_depth })
        : say("scene.attack.lost");
    if (!play.card.isAsking) return play.result(null, what);

    await play.linger();
    const theory = verdict.probability_by_theory;
    const reason = `${what} ${say("scene.attack.theory", { share: percent(theory) })}`;
    return play.result(theory >= USUALLY ? 2 : 1, reason, { figure: raceSketch(attack) });
}

/**
 * The attack against a merchant who waits for some confirmations.
 * @param {Terms} terms
 * @returns {Pick<import("./scenes.js").Scene, "needs" | "isAboutMoney" | "play">}
 */
const attackWith = (terms) => ({
    needs: ["attack", "go_on"],
    isAboutMoney: true,
    play: async (play, isJoined) => {
        if (!isJoined) await launch(play, await introduce(play, terms));
        await follow(play);
        await conclude(play);
    },
});

/** @type {import("./scenes.js").Scene} */
export const majorityAttack = { id: "attack", title: say("scene.attack"), ...attackWith(MAJORITY) };

/** @type {import("./scenes.js").Scene} */
export const minorityAttack = { id: "patience", title: say("scene.patience"), ...attackWith(MINORITY) };

/** The id of the scene that has a button of its own. */
export const ATTACK = majorityAttack.id;
