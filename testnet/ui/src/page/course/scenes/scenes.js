// The scenes for a lecture. Each tells a story: it prepares the network, asks the audience, shows what happens, and
// says why. The attacks are in attack.js, and the scenes that only a simulated network can show in lessons.js. play.js
// has what a scene can use.

import { majorityAttack, minorityAttack } from "./attack.js";
import { mean } from "../../common/dom.js";
import { LESSONS } from "./lessons.js";
import { COLOUR, currentVersion, person, whereIs } from "../../state/money.js";
import { inOrder } from "../../stage/places.js";
import { historiesSketch, luckSketch, paymentSketch, waitingSketch } from "./sketch.js";
import { percent, say } from "../../common/words.js";

/**
 * @typedef {object} Scene
 * @property {string} id The address `#scene=ID` opens the scene.
 * @property {string} title
 * @property {string[]} needs The controls that it uses.
 * @property {object} [world] The settings of the network in which it plays. Without them: the present one.
 * @property {boolean} [isAboutMoney] Then nobody may pay in the background.
 * @property {(play: import("./play.js").Play, isJoined: boolean) => Promise<any>} play
 */

/**
 * The first half of the running nodes. Neighbours have neighbouring numbers, so each half stays connected. Except on a
 * map, it is the left half of the picture.
 */
export function leftHalf(model) {
    const running = inOrder(model.running);
    return running.slice(0, Math.floor(running.length / 2)).map((node) => node.name);
}

/** These nodes' share of the hash rate. */
function shareOf(model, indices) {
    const rate = (list) => list.reduce((sum, node) => sum + (node.limit ?? 0), 0);
    const all = rate(model.running);
    return all > 0 ? rate(indices.map((index) => model.nodes.get(index))) / all : 0;
}

/** The page forgets a payment if many others follow it. @returns {Partial<import("../../state/money.js").Place>} */
function placeOf({ model, picture }, txid) {
    const payment = model.payments.get(txid);
    return payment ? whereIs(currentVersion(payment, model), model, picture) : { state: "lost" };
}

const isWaiting = (play, txid) => placeOf(play, txid).state === "waits";
const isLost = (play, txid) => placeOf(play, txid).state === "lost";
const isSplit = ({ model }) => [...model.links.values()].some((link) => link.state === "cut");
const isOne = (play) => play.picture.branches.length === 1;
const isUneven = ({ picture: { branches } }) => branches.length === 2 && branches[0].work !== branches[1].work;

/** In all scenes the first person pays the second one. */
const couple = (model) => model.wallets.slice(0, 2).map(({ name }) => name);

/** The histories that compete now, for a sketch. Call `ending` when one of them has won. */
function rivals(play, txid = null) {
    const { model, picture } = play;
    const base = picture.branches[0].height - picture.branches[0].length;
    const place = txid && placeOf(play, txid);
    const lanes = picture.branches.map(({ tip, tone, length, nodes }) => {
        const people = txid
            ? model.wallets
                  .slice(0, 2)
                  .filter(({ node }) => nodes.includes(node))
                  .map(({ name }) => name)
            : [];
        return { tip, tone, length, people, coin: place?.tone === tone ? place.height : null };
    });
    const ending = () => {
        const [{ blocks, height }] = play.picture.branches;
        const winner = lanes.findIndex(({ tip }) => blocks.has(tip));
        const dropped = lanes
            .filter((_, index) => index !== winner)
            .map((lane) => ({ ...lane, people: [], isDropped: true }));
        const waitsAgain = Boolean(txid) && placeOf(play, txid).state !== "in";
        return {
            winner,
            figure: historiesSketch(
                base,
                [{ ...lanes[winner], people: [], length: height - base }, ...dropped],
                waitsAgain,
            ),
        };
    };
    return { figure: historiesSketch(base, lanes), ending };
}

/** @type {Scene} */
const payment = {
    id: "payment",
    title: say("scene.payment"),
    needs: ["pay", "speed"],
    isAboutMoney: true,
    play: async (play) => {
        const { model } = play;
        await play.calm();
        const answers = [say("scene.payment.once"), say("scene.payment.block"), say("scene.payment.agrees")];
        await play.ask({
            story: say("scene.payment.begin"),
            question: say("scene.payment.ask"),
            answers,
            go: say("scene.payment.go"),
            figure: paymentSketch(couple(model)),
        });
        play.tell(say("scene.payment.spreads"));
        const txid = await play.pay();
        const isKnownToAll = () =>
            model.payments.get(txid)?.nodes.length >= model.tellers.filter(({ answers }) => answers).length;
        await play.until(isKnownToAll, () => !isWaiting(play, txid) || isSplit(play));
        await play.arrival();
        play.tell(say("scene.payment.waits"));
        await play.next(say("scene.mine"));
        play.tell(say("scene.payment.mines", { spacing: play.spacing }));
        await play.hold(false);
        await play.until(
            () => placeOf(play, txid).state === "in",
            () => isLost(play, txid),
        );
        const { height } = placeOf(play, txid);
        await play.linger();
        await play.result(1, say("scene.payment.why", { height }), {
            figure: historiesSketch(height - 1, [
                { tone: "good", length: 1, coin: height, people: couple(model).slice(1) },
            ]),
        });
    },
};

/**
 * Two real miners rarely find a block within the same millisecond. So the halves cannot hear each other for a moment,
 * which the audience does not see.
 */
async function findTwoAtOnce(play) {
    const { model } = play;
    const side = leftHalf(model);
    const other = model.tellers.find((node) => !side.includes(node.name));
    const height = play.picture.height + 1;
    model.hidesCuts = true;
    await play.control("partition", { side });
    await Promise.all([play.control("mine", { node: side[0] }), play.control("mine", { node: other.name })]);
    const isDivided = ({ branches }) =>
        branches.length > 1 && branches.reduce((sum, branch) => sum + branch.nodes.length, 0) === model.running.length;
    await play.control("heal");
    await play.until(
        () => isDivided(play.picture) && !isSplit(play),
        () => isOne(play) && play.picture.height > height,
    );
    await play.arrival();
}

/** @type {Scene} */
const fork = {
    id: "fork",
    title: say("scene.fork"),
    needs: ["speed", "partition", "mine", "heal"],
    play: async (play) => {
        const { model } = play;
        await play.calm();
        play.tell(say("scene.fork.begin", { height: play.picture.branches[0].height + 1 }));
        await play.next(say("scene.fork.go"));
        await findTwoAtOnce(play);
        const sides = play.picture.branches.map(({ tone, nodes }) => ({
            colour: COLOUR[tone],
            share: percent(shareOf(model, nodes)),
        }));
        const { figure, ending } = rivals(play);
        play.tell(say("scene.fork.both"));
        await play.next(say("question.ask"));
        // By now the nodes have called each other again.
        model.hidesCuts = false;
        model.touch("links");
        const answers = [...sides.map(({ colour }) => person(colour)), say("scene.both")];
        await play.ask({
            story: say("scene.fork.both"),
            question: say("scene.fork.ask"),
            answers,
            go: say("scene.mine"),
            figure,
        });
        play.tell(say("scene.fork.mines"));
        await play.hold(false);
        await play.until(() => isOne(play));
        const end = ending();
        await play.linger();
        await play.result(end.winner, say("scene.fork.why", sides[end.winner]), { figure: end.figure });
    },
};

/** Each half writes a history, until only one has the payment and one has more work. Returns the payment. */
async function payInOneHalf(play) {
    await play.control("partition", { side: leftHalf(play.model) });
    play.tell(say("scene.split.pays"));
    const txid = await play.pay();
    await play.hold(false);
    await play.until(
        () => placeOf(play, txid).state === "only" && isUneven(play),
        () => !isSplit(play) || isLost(play, txid),
    );
    await play.hold(true);
    await play.arrival();
    return txid;
}

/** @type {Scene} */
const split = {
    id: "split",
    title: say("scene.split"),
    needs: ["partition", "pay", "heal", "speed"],
    isAboutMoney: true,
    play: async (play) => {
        await play.calm();
        play.tell(say("scene.split.begin"));
        await play.next(say("scene.split.go"));
        const txid = await payInOneHalf(play);
        const home = play.model.wallets[0].node;
        const share = shareOf(play.model, play.picture.groups.find((group) => group.includes(home)) ?? []);
        await play.next(say("question.ask"));
        const { figure, ending } = rivals(play, txid);
        const answers = [say("scene.split.alice"), say("scene.split.bob")];
        await play.ask({
            story: say("scene.split.only"),
            question: say("scene.split.ask"),
            answers,
            go: say("scene.split.heal"),
            figure,
        });
        await play.control("heal");
        play.tell(say("scene.split.meet"));
        // A block may have come at the last moment, and the halves are equal.
        await play.until(() => play.picture.groups.length === 1 && (isOne(play) || !isUneven(play)));
        await play.calm();
        const isBobs = placeOf(play, txid).state === "in";
        const end = ending();
        const luck =
            Math.abs(share - 0.5) < 0.01
                ? say("scene.split.luck")
                : say("scene.split.chance", { share: percent(share) });
        await play.linger();
        if (isBobs) return play.result(1, `${say("scene.split.why.bob")} ${luck}`, { figure: end.figure });
        // The next block makes this answer wrong, so it leaves the screen first.
        await play.result(0, `${say("scene.split.why.alice")} ${luck}`, { figure: end.figure, go: say("scene.mine") });
        play.tell(say("scene.split.waits"));
        await play.hold(false);
        await play.until(
            () => placeOf(play, txid).state === "in",
            () => isLost(play, txid),
        );
        return play.tell(say("scene.split.later", { height: placeOf(play, txid).height }));
    },
};

/** Enough blocks for a figure. A real network would take too long. */
const LUCKY = 50;
/** With fewer late blocks, their average says little. */
const FEW = 10;

/** @type {Scene} */
const luck = {
    id: "luck",
    title: say("scene.luck"),
    needs: [],
    play: async (play) => {
        const { model, spacing } = play;
        const answers = [say("scene.luck.now"), say("scene.luck.always"), say("scene.luck.twice")];
        const figure = waitingSketch(play.picture.height, spacing);
        await play.ask({
            story: say("scene.luck.begin", { spacing }),
            question: say("scene.luck.ask"),
            answers,
            go: say("scene.luck.go"),
            figure,
        });
        play.pace(60);
        play.tell(() => say("scene.luck.collects", { n: model.intervals.seconds.length }), "intervals");
        await play.until(() => model.intervals.seconds.length >= (model.source.pace ? LUCKY : 1));
        const { expected_seconds: expected, seconds: all } = model.intervals;
        const long = all.filter((value) => value > expected).map((value) => value - expected);
        const bars =
            long.length > 0
                ? luckSketch({ n: all.length, mean: mean(all) }, { n: long.length, mean: mean(long) }, expected)
                : null;
        await play.result(
            1,
            long.length < FEW ? `${say("scene.luck.why")} ${say("scene.luck.few")}` : say("scene.luck.why"),
            { figure: bars, chart: "intervals" },
        );
    },
};

const SCENES = [payment, fork, split, majorityAttack, minorityAttack, luck, ...LESSONS];

/**
 * The scenes that a network can show.
 * @param {import("../../page.js").Source} source
 * @param {(action: string) => boolean} can
 * @returns {Scene[]}
 */
export const scenesFor = (source, can) =>
    SCENES.filter(({ needs, world }) => needs.every((control) => can(control)) && (!world || source.world));
