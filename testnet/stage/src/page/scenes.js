// The scenes for a lecture. Each tells a story: it prepares the network, asks the audience, shows what happens, and says why. Those that only a simulated
// network can show are in lessons.js. play.js has what a scene can use.

import { mean } from "./dom.js";
import { LESSONS } from "./lessons.js";
import { COLOUR, person, whereIs } from "./money.js";
import { inOrder } from "./places.js";
import { figure, percent, say } from "./words.js";

/**
 * @typedef {object} Scene
 * @property {string} id The address `#scene=ID` opens the scene.
 * @property {string} title
 * @property {string[]} needs The controls that it uses.
 * @property {object} [world] The settings of the network in which it plays. Without them: the present one.
 * @property {(play: import("./play.js").Play, isJoined: boolean) => Promise<any>} play
 */

/** The first half of the running nodes. Neighbours have neighbouring numbers, so each half stays connected. Except on a map, it is the left half of the picture. */
export function leftHalf(room) {
    const running = inOrder(room.running);
    return running.slice(0, Math.floor(running.length / 2)).map((node) => node.name);
}

/** These nodes' share of the hash rate. */
function shareOf(room, indices) {
    const rate = (list) => list.reduce((sum, node) => sum + (node.limit ?? 0), 0);
    const all = rate(room.running);
    return all > 0 ? rate(indices.map((index) => room.nodes.get(index))) / all : 0;
}

const placeOf = ({ room, picture }, txid) => whereIs(room.payments.get(txid), room, picture);
const isOne = (play) => play.picture.branches.length === 1;

/** @type {Scene} */
const payment = {
    id: "payment",
    title: say("scene.payment"),
    needs: ["pay", "speed"],
    play: async (play) => {
        const { room } = play;
        await play.calm();
        play.tell(say("scene.payment.begin"));
        play.ask(say("scene.payment.ask"), [say("scene.payment.once"), say("scene.payment.block"), say("scene.payment.agrees")]);
        await play.next(say("scene.payment.go"));
        play.tell(say("scene.payment.spreads"));
        const txid = await play.pay();
        await play.until(() => room.payments.get(txid).nodes.length >= room.tellers.length);
        await play.arrival();
        play.tell(say("scene.payment.waits"));
        await play.next(say("scene.mine"));
        play.tell(say("scene.payment.mines", { spacing: play.spacing }));
        await play.hold(false);
        await play.until(() => placeOf(play, txid).state === "in");
        play.result(1, say("scene.payment.why", { height: placeOf(play, txid).height }));
    },
};

/** @type {Scene} */
const fork = {
    id: "fork",
    title: say("scene.fork"),
    needs: ["speed", "partition", "mine", "heal"],
    play: async (play) => {
        const { room } = play;
        await play.calm();
        play.tell(say("scene.fork.begin", { height: play.picture.branches[0].height + 1 }));
        await play.next(say("scene.fork.go"));
        const side = leftHalf(room);
        const other = room.tellers.find((node) => !side.includes(node.name));
        await play.control("partition", { side });
        await Promise.all([play.control("mine", { node: side[0] }), play.control("mine", { node: other.name })]);
        await play.control("heal");
        const isDivided = ({ branches }) => branches.length > 1 && branches.reduce((sum, branch) => sum + branch.nodes.length, 0) === room.running.length;
        await play.until(() => isDivided(play.picture) && play.picture.groups.length === 1);
        await play.arrival();
        const sides = play.picture.branches.map(({ tip, tone, nodes }) => ({ tip, tone, share: shareOf(room, nodes) }));
        play.tell(say("scene.fork.both"));
        play.ask(say("scene.fork.ask"), [...sides.map(({ tone }) => person(COLOUR[tone])), say("scene.both")]);
        await play.next(say("scene.mine"));
        play.tell(say("scene.fork.mines"));
        await play.hold(false);
        await play.until(() => isOne(play));
        const right = sides.findIndex(({ tip }) => play.picture.branches[0].blocks.has(tip));
        play.result(right, say("scene.fork.why", { colour: COLOUR[sides[right].tone], share: percent(sides[right].share) }));
    },
};

/** @type {Scene} */
const split = {
    id: "split",
    title: say("scene.split"),
    needs: ["partition", "pay", "heal", "speed"],
    play: async (play) => {
        await play.calm();
        play.tell(say("scene.split.begin"));
        await play.next(say("scene.split.go"));
        await play.control("partition", { side: leftHalf(play.room) });
        play.tell(say("scene.split.pays"));
        const txid = await play.pay();
        await play.hold(false);
        const isUneven = () => play.picture.branches.length === 2 && play.picture.branches[0].work !== play.picture.branches[1].work;
        await play.until(() => placeOf(play, txid).state === "only" && isUneven());
        await play.hold(true);
        const home = play.room.wallets[0].node;
        const share = shareOf(play.room, play.picture.groups.find((group) => group.includes(home)) ?? []);
        play.tell(say("scene.split.only"));
        play.ask(say("scene.split.ask"), [say("scene.split.alice"), say("scene.split.bob")]);
        await play.next(say("scene.split.heal"));
        await play.control("heal");
        play.tell(say("scene.split.meet"));
        await play.until(() => play.picture.groups.length === 1);
        // A block may have come at the last moment, and the halves are equal.
        if (!isOne(play) && !isUneven()) await play.hold(false);
        await play.until(() => isOne(play));
        const isBobs = placeOf(play, txid).state === "in";
        const luck = Math.abs(share - 0.5) < 0.01 ? say("scene.split.luck") : say("scene.split.chance", { share: percent(share) });
        play.result(isBobs ? 1 : 0, `${isBobs ? say("scene.split.why.bob") : say("scene.split.why.alice")} ${luck}`);
        await play.hold(false);
    },
};

/** From this probability on, an attack "usually" succeeds. */
const USUALLY = 0.5;

/**
 * The attack against a merchant who waits for some confirmations.
 * @returns {Pick<Scene, "needs" | "play">}
 */
const attackWith = (share, confirmations) => ({
    needs: ["attack", "go_on"],
    play: async (play, isJoined) => {
        const { room } = play;
        if (!isJoined) {
            play.tell(say("scene.attack.begin", { share: percent(share), n: confirmations }));
            play.ask(say("scene.attack.ask"), [say("scene.attack.never"), say("scene.attack.sometimes"), say("scene.attack.usually")]);
            await play.next(say("scene.attack.start"));
            const before = room.attack?.started_ms;
            await play.control("attack", { share, confirmations, steps: true });
            play.tell(say("scene.attack.copies"));
            await play.until(() => room.attack && room.attack.started_ms !== before);
        }
        while (room.attack && room.attack.phase !== "done") {
            const step = room.attack.waits_for;
            play.pace(1);
            if (step === "paying") play.tell(say("scene.attack.paying"));
            if (step === "shipped") play.tell(say("scene.attack.ship", { n: room.attack.confirmations_seen }));
            if (step === "publishing") play.tell(say("scene.attack.publish", { n: room.attack.attacker_blocks, others: room.attack.honest_blocks }));
            if (step) {
                const button = { paying: say("scene.attack.paying.go"), shipped: say("scene.attack.ship.go"), publishing: say("scene.attack.publish.go") }[step];
                // Somebody else may go on, in another window.
                const waits = () => room.attack?.waits_for === step;
                await play.next(button ?? say("scene.next"), () => !waits());
                if (waits()) await play.control("go_on");
            }
            // The more confirmations, the longer the race.
            play.pace(confirmations);
            play.tell(() => {
                const { phase, allowed, honest_blocks: others, attacker_blocks: hers } = room.attack ?? {};
                if (phase === "preparing") return allowed === "paying" ? say("scene.attack.pays") : say("scene.attack.copies");
                return say("scene.attack.race", { others, hers });
            });
            await play.until(() => !room.attack || room.attack.phase === "done" || (room.attack.waits_for && room.attack.waits_for !== step));
        }
        const verdict = room.attack?.verdict;
        if (!verdict) return play.result(null, say("scene.attack.stopped"));
        const what = verdict.double_spent ? say("scene.attack.won", { hers: verdict.attacker_blocks, n: verdict.reorg_depth }) : say("scene.attack.lost");
        const theory = verdict.probability_by_theory;
        return play.result(theory >= USUALLY ? 2 : 1, `${what} ${say("scene.attack.theory", { share: percent(theory) })}`);
    },
});

/** @type {Scene} */
const attack = {
    id: "attack",
    title: say("scene.attack"),
    ...attackWith(0.6, 2),
};

/** @type {Scene} */
const patience = {
    id: "patience",
    title: say("scene.patience"),
    ...attackWith(0.3, 6),
};

/** Enough blocks for a figure. A real network would take too long. */
const LUCKY = 50;

/** @type {Scene} */
const luck = {
    id: "luck",
    title: say("scene.luck"),
    needs: [],
    play: async (play) => {
        const { room, spacing } = play;
        play.tell(say("scene.luck.begin", { spacing }));
        play.ask(say("scene.luck.ask"), [say("scene.luck.now"), say("scene.luck.always"), say("scene.luck.twice")]);
        await play.next(say("scene.luck.go"));
        play.pace(60);
        play.tell(() => say("scene.luck.collects", { n: room.intervals.seconds.length }), "intervals");
        await play.until(() => room.intervals.seconds.length >= (room.source.pace ? LUCKY : 1));
        const { expected_seconds: expected, seconds: all } = room.intervals;
        const long = all.filter((value) => value > expected).map((value) => value - expected);
        const found = long.length > 0 ? say("scene.luck.found", { all: all.length, mean: figure(mean(all)), n: long.length, spacing, rest: figure(mean(long)) }) : "";
        play.result(1, `${say("scene.luck.why")} ${found}`, "intervals");
    },
};

const SCENES = [payment, fork, split, attack, patience, luck, ...LESSONS];

/**
 * The scenes that a network can show.
 * @param {import("./page.js").Source} source
 * @param {(action: string) => boolean} can
 * @returns {Scene[]}
 */
export const scenesFor = (source, can) => SCENES.filter(({ needs, world }) => needs.every((control) => can(control)) && (!world || source.world));
