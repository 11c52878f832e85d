// The scenes that need a simulated network: a network of their own, a fast clock, or attackers that real processes do
// not have. They have the form of those in scenes.js.

import { person } from "../../state/money.js";
import { mean, seconds } from "../../common/dom.js";
import { figure, percent, say } from "../../common/words.js";

/** The settings of all these networks: nobody pays but the scene, and two people leave space for figures. */
const QUIET = { people: 2, payments_a_minute: 0 };

const isOne = (play) => play.picture.branches.length === 1;

/** How hard the newest block was to find. */
function difficulty({ model, picture }) {
    const tip = model.blocks.get(picture.branches[0]?.tip);
    const before = model.blocks.get(tip?.prev);
    return tip?.work && before?.work ? Number(BigInt(`0x${tip.work}`) - BigInt(`0x${before.work}`)) : null;
}

const UPGRADE = { nodes: 10, old: 4 };

/** @type {import("./scenes.js").Scene} */
const upgrade = {
    id: "upgrade",
    title: say("scene.upgrade"),
    needs: ["upgrade", "mine_wrong"],
    world: { ...QUIET, nodes: UPGRADE.nodes, spacing_seconds: 10, half_life_blocks: 0, old_rules: UPGRADE.old },
    play: async (play) => {
        const { model } = play;
        const is = (status) => model.newRules?.status === status;
        const old = () => model.running.filter((node) => !node.has_new_rules);
        const answers = [say("scene.upgrade.developers"), say("scene.upgrade.miners"), say("scene.upgrade.everybody")];
        await play.ask({
            story: say("scene.upgrade.begin", { n: UPGRADE.nodes - UPGRADE.old, all: UPGRADE.nodes }),
            question: say("scene.upgrade.ask"),
            answers,
            go: say("scene.upgrade.go"),
        });
        play.pace(30);
        play.tell(() => say("scene.upgrade.signals"), "newRules");
        await play.until(
            () => !is("defined") && model.newRules.statistics.elapsed >= model.newRules.statistics.period - 1,
        );
        await play.hold(true);
        const { count, threshold } = model.newRules.statistics;
        if (is("started") && count < threshold) {
            play.tell(say("scene.upgrade.few"), "newRules");
            await play.next(say("scene.upgrade.more"));
            for (const { name } of old().slice(0, UPGRADE.old - 1)) await play.control("upgrade", { node: name });
            play.tell(say("scene.upgrade.ready"), "newRules");
        }
        await play.hold(false);
        await play.until(() => is("locked_in") || is("active"));
        play.tell(() => say("scene.upgrade.decided", { height: model.newRules.height }), "newRules");
        await play.until(() => is("active") && isOne(play));
        await play.calm();
        play.pace(1);
        const [last] = old();
        play.tell(say("scene.upgrade.active"));
        await play.next(say("scene.upgrade.wrong"));
        const { hash } = await play.control("mine_wrong", { node: last.name });
        await play.until(() => model.nodes.get(last.index).tip === hash);
        await play.arrival();
        play.tell(say("scene.upgrade.refused", { name: last.name }));
        await play.next(say("scene.mine"));
        await play.hold(false);
        await play.until(() => isOne(play) && model.nodes.get(last.index).tip !== hash);
        await play.linger();
        await play.result(1, say("scene.upgrade.why", { name: last.name }));
    },
};

/** The usual share of a node is 100. After this many blocks, nothing of the difference is left. */
const DOUBLE = { share: 200, half_life: 12, blocks: 100, counted: 30 };

/** @type {import("./scenes.js").Scene} */
const retarget = {
    id: "difficulty",
    title: say("scene.difficulty"),
    needs: ["share"],
    world: { ...QUIET, nodes: 8, spacing_seconds: 60, half_life_blocks: DOUBLE.half_life },
    play: async (play) => {
        const { model } = play;
        const answers = [say("scene.difficulty.twice"), say("scene.difficulty.same"), say("scene.difficulty.slower")];
        await play.ask({
            story: say("scene.difficulty.begin"),
            question: say("scene.difficulty.ask"),
            answers,
            go: say("scene.difficulty.go"),
        });
        const from = play.picture.height;
        for (const { name } of model.nodes.values()) await play.control("share", { node: name, share: DOUBLE.share });
        play.pace(300);
        let first = null;
        const times = () => figure((difficulty(play) ?? 1) / (first ?? difficulty(play) ?? 1));
        const took = (count) => seconds(mean(model.intervals.seconds.slice(-count)));
        play.tell(() => {
            const found = play.picture.height - from;
            if (found > 0) first ??= difficulty(play);
            return found < 2
                ? say("scene.difficulty.comes")
                : say("scene.difficulty.now", { n: found, took: took(Math.min(10, found)), times: times() });
        });
        await play.until(() => play.picture.height - from >= DOUBLE.blocks);
        await play.result(
            1,
            say("scene.difficulty.why", {
                n: DOUBLE.counted,
                took: took(DOUBLE.counted),
                times: times(),
                half: DOUBLE.half_life,
            }),
        );
    },
};

const GOSSIP = { nodes: 100, delay_ms: 100, second_ms: 1000 };

/** @type {import("./scenes.js").Scene} */
const gossip = {
    id: "gossip",
    title: say("scene.gossip"),
    needs: ["mine"],
    world: { ...QUIET, nodes: GOSSIP.nodes, spacing_seconds: 3600, delay: { constant: { ms: GOSSIP.delay_ms } } },
    play: async (play) => {
        const { model } = play;
        const all = { n: GOSSIP.nodes, delay: seconds(GOSSIP.delay_ms / 1000) };
        const answers = [say("scene.gossip.ten"), say("scene.gossip.half"), say("scene.gossip.most")];
        await play.ask({
            story: say("scene.gossip.begin", all),
            question: say("scene.gossip.ask", all),
            answers,
            go: say("scene.gossip.go"),
        });
        play.pace(0.2);
        const { hash } = await play.control("mine", { node: model.name(0) });
        const times = () => (model.spread?.hash === hash ? model.spread.after_ms : []);
        play.tell(() => say("scene.gossip.spreads", { n: times().length }), "spread");
        await play.until(() => times().length >= model.running.length);
        const soon = times().filter((ms) => ms <= GOSSIP.second_ms).length;
        const half = times()[Math.ceil(times().length / 2) - 1] / 1000;
        const right = soon < times().length / 4 ? 0 : soon < (3 * times().length) / 4 ? 1 : 2;
        await play.result(right, say("scene.gossip.why", { soon, all: times().length, half: seconds(half) }), {
            chart: "spread",
        });
    },
};

const POOL = { share: 0.45, blocks: 200 };

/** @type {import("./scenes.js").Scene} */
const selfish = {
    id: "selfish",
    title: say("scene.selfish"),
    needs: ["selfish", "stop_selfish"],
    // With a constant difficulty, lost blocks are not made up for.
    world: { ...QUIET, nodes: 5, spacing_seconds: 60, half_life_blocks: 0 },
    play: async (play) => {
        const { model } = play;
        const share = percent(POOL.share);
        const answers = [say("scene.selfish.fewer", { share }), share, say("scene.selfish.more", { share })];
        await play.ask({
            story: say("scene.selfish.begin", { share }),
            question: say("scene.selfish.ask"),
            answers,
            go: say("scene.selfish.go"),
        });
        await play.control("selfish", { share: POOL.share });
        await play.until(() => model.selfish);
        play.pace(600);
        const found = () => (model.selfish ? model.selfish.own_blocks + model.selfish.others_blocks : 0);
        const part = () => model.selfish.own_blocks / found();
        play.tell(() =>
            found() === 0
                ? say("scene.selfish.first")
                : say("scene.selfish.now", { own: model.selfish?.own_blocks, n: found(), share: percent(part()) }),
        );
        await play.until(() => !model.selfish || found() >= POOL.blocks);
        if (!model.selfish) return play.result(null, say("scene.selfish.stopped"));
        const right = part() > POOL.share + 0.01 ? 2 : part() < POOL.share - 0.01 ? 0 : 1;
        await play.result(
            right,
            say("scene.selfish.why", { share: percent(part()), theory: percent(model.selfish.share_by_theory) }),
        );
        return play.control("stop_selfish");
    },
};

const SLOW = { miners: 12, spacing: 4, delay_ms: 1000, blocks: 50 };

/** Blocks since a height: all, and those that no history contains. */
function lost({ model, picture }, from) {
    const top = picture.height;
    const all = [...model.blocks.values()].filter((block) => block.height > from && !block.private);
    // The newest may still get into the history.
    const settled = all.filter((block) => block.height < top - 2);
    return {
        n: settled.length,
        lost: settled.filter((block) => !picture.branches.some((branch) => branch.blocks.has(block.hash))).length,
    };
}

/**
 * The share of blocks that are lost if each reaches the other miners after this part of the time between blocks. The
 * lab "latency" explains the formula.
 * @param {number} miners
 * @param {number} delay
 */
export function lostByTheory(miners, delay) {
    const STEPS = 200;
    /** The probability that the next height is not reached at this time after the first block of a height. */
    const unreached = (time) => {
        let [term, sum] = [1, 1];
        for (let found = 1; found < miners; found += 1) {
            term *= (time / found) * (1 - found / miners);
            sum += term;
        }
        return sum * Math.exp(-time);
    };
    let integral = 0;
    for (let step = 0; step < STEPS; step += 1)
        integral += (unreached((step * delay) / STEPS) + unreached(((step + 1) * delay) / STEPS)) / 2;
    return 1 - 1 / ((integral * delay) / STEPS + unreached(delay));
}

/** @type {import("./scenes.js").Scene} */
const latency = {
    id: "latency",
    title: say("scene.latency"),
    needs: [],
    world: {
        ...QUIET,
        nodes: SLOW.miners,
        spacing_seconds: SLOW.spacing,
        half_life_blocks: 0,
        delay: { constant: { ms: SLOW.delay_ms } },
    },
    play: async (play) => {
        const { model } = play;
        const answers = [say("scene.latency.none"), say("scene.latency.tenth"), say("scene.latency.third")];
        await play.ask({
            story: say("scene.latency.begin", { spacing: play.spacing }),
            question: say("scene.latency.ask"),
            answers,
            go: say("scene.latency.go"),
        });
        const from = play.picture.height;
        /** How long each block took to the others, for those that reached all. */
        const waits = new Map();
        play.pace(8);
        play.tell(() => {
            const { n, lost: gone } = lost(play, from);
            return n === 0 ? say("scene.latency.first") : say("scene.latency.now", { n, gone });
        });
        await play.until(() => {
            const { spread } = model;
            if (spread?.after_ms.length === model.nodes.size)
                waits.set(spread.hash, mean(spread.after_ms.slice(1)) / 1000);
            return lost(play, from).n >= SLOW.blocks;
        });
        const { n, lost: gone } = lost(play, from);
        const wait = waits.size > 0 ? mean([...waits.values()]) : SLOW.delay_ms / 1000;
        const theory = lostByTheory(SLOW.miners, wait / SLOW.spacing);
        const right = gone / n < 0.05 ? 0 : gone / n < 0.2 ? 1 : 2;
        await play.result(
            right,
            say("scene.latency.why", { share: percent(gone / n), wait: seconds(wait), theory: percent(theory) }),
        );
    },
};

const merchant = (model) =>
    model.wallets.find((wallet) => wallet.name !== "miner" && wallet !== model.wallets[0]) ?? model.wallets[0];

/** @type {import("./scenes.js").Scene} */
const eclipse = {
    id: "eclipse",
    title: say("scene.eclipse"),
    needs: ["eclipse", "end_eclipse"],
    world: { ...QUIET, nodes: 10, spacing_seconds: 60 },
    play: async (play) => {
        const { model } = play;
        const who = person(merchant(model).name);
        const answers = [say("scene.eclipse.yes"), say("scene.eclipse.later"), say("scene.eclipse.no")];
        await play.ask({
            story: say("scene.eclipse.begin", { who }),
            question: say("scene.eclipse.ask"),
            answers,
            go: say("scene.eclipse.go", { who }),
        });
        await play.control("eclipse", { node: model.name(merchant(model).node) });
        await play.until(() => model.eclipse);
        play.pace(60);
        play.tell(() =>
            say("scene.eclipse.now", {
                who,
                n: model.eclipse?.confirmations ?? 0,
                others: model.eclipse?.honest_blocks ?? 0,
            }),
        );
        await play.until(() => !model.eclipse || model.eclipse.confirmations >= 2);
        play.pace(1);
        play.tell(say("scene.eclipse.ships", { who }));
        await play.next(say("scene.eclipse.connect"));
        const isLonger = model.eclipse && model.eclipse.victim_blocks > model.eclipse.honest_blocks;
        if (model.eclipse) await play.control("end_eclipse");
        play.pace(10);
        play.tell(say("scene.eclipse.meets", { who }));
        await play.until(() => !model.eclipse && play.picture.branches.length === 1);
        await play.linger();
        await play.result(
            isLonger ? 0 : 2,
            `${isLonger ? say("scene.eclipse.lucky", { who }) : say("scene.eclipse.loses", { who })} ${say("scene.eclipse.why")}`,
        );
    },
};

export const LESSONS = [retarget, gossip, upgrade, selfish, latency, eclipse];
