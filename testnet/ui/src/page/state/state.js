// What the page knows about the network: the last snapshot, changed by every event since. Nothing is drawn here. Each
// event names the parts that must be redrawn. All lists have a maximum length.

import { MERCHANT } from "../stage/attacker.js";
import { clock, duration } from "../common/dom.js";
import { chainOf, histories } from "./histories.js";
import { whereIs } from "./money.js";
import { Moments } from "./moments.js";
import { say, told } from "../common/words.js";

/** Older blocks are forgotten. */
export const HEIGHTS = 60;
const PAYMENTS = 20;
const KEPT = 5;
const WAYS = 200;
/** As many as there can be nodes. */
const STEPS = 500;
const NEWS = 30;
/**
 * If the same happens to several nodes or links within this time, it is one piece of news. Real time counts, because
 * people read it.
 */
const SAME_NEWS_MS = 3000;
/** The sentences about the network's state that name the height of its tip. */
const ABOUT_TIP = [
    "condition.mining",
    "condition.pace",
    "condition.in-sync",
    "condition.tied",
    "condition.catching-up",
];

/** What the state of a change of the rules means. */
export function rulesInWords({ status, height, statistics: { threshold, period } }) {
    if (status === "started") return say("rules.started", { threshold, period });
    if (status === "locked_in") return say("rules.locked-in", { height });
    if (status === "active") return say("rules.active", { height });
    return status === "failed" ? say("rules.failed") : say("rules.defined");
}

export class ViewModel {
    /** @param {import("../page.js").Source} source */
    constructor(source) {
        this.source = source;
        this.dirty = new Set();
        /** Called when something must be redrawn. */
        this.onChange = () => {};
        /** The latest time in an event. */
        this.latest = 0;
        /** The height of the last block that was there when a simulated network began. */
        this.made = -Infinity;
        this.forgetChain();
        /** Whether a scene plays. Then only what the scene is about may speak. */
        this.isScene = false;
        /** When the attack began that was there before. The present scene is not about it. */
        this.oldAttack = null;
        /** When the attack began whose history a scene has published, before the nodes hear of it. */
        this.published = null;
        /** Whether a scene cuts links only to bring something about, which is no part of its story. */
        this.hidesCuts = false;
        /** What the scene asks the audience, or its title. */
        this.question = "";
        this.moments = new Moments();
        /** The colours of the histories that compete. @type {import("./histories.js").Colours} */
        this.colours = [];
        /** @type {import("./histories.js").Picture | null} */
        this.picture = null;
        /** The record of the current attack, or of the last one. */
        this.attack = null;
        /** When that attack began. This stays if a killed attack leaves no record. @type {number | null} */
        this.lastAttackStart = null;
        this.reset({});
    }

    /** Empties what the page remembers beyond a snapshot. */
    forgetChain() {
        this.news = [];
        /** The ways of blocks and payments through the network, by their ids. */
        this.ways = new Map();
        /** Payments that the user made, by their ids. */
        this.kept = new Set();
    }

    /** Replaces everything with a snapshot, except the news and the ways. */
    reset(snapshot) {
        this.network = snapshot.network ?? null;
        this.version = snapshot.version ?? "";
        this.nodes = new Map((snapshot.nodes ?? []).map((node) => [node.index, node]));
        /** By node: its last tip whose block was known. @type {Map<number, string | undefined>} */
        this.earlierTips = new Map();
        this.links = new Map((snapshot.links ?? []).map((link) => [linkKey(link), link]));
        this.blocks = new Map((snapshot.blocks ?? []).map((block) => [block.hash, block]));
        this.payments = new Map();
        const oldestFirst = [...(snapshot.payments ?? [])].sort((a, b) => a.seen_ms - b.seen_ms);
        for (const payment of oldestFirst) this.addPayment(payment);
        this.setIntervals(snapshot.intervals ?? { expected_seconds: 0, seconds: [] });
        this.shares = snapshot.shares ?? [];
        this.wallets = snapshot.wallets ?? [];
        /** The speed of all miners: 1 is full speed, 0 a pause. */
        this.speed = snapshot.speed ?? 1;
        /** The state of a real network, in the sentences of `testnet status`. */
        this.condition = snapshot.condition ?? [];
        /** When the control room was opened. It did not see older blocks arrive. */
        this.opened = snapshot.opened_ms ?? 0;
        /** The id of a local testnet's chain. @type {string | undefined} */
        this.chain = snapshot.chain;
        this.pulses = [];
        this.selfish = snapshot.selfish ?? null;
        this.eclipse = snapshot.eclipse ?? null;
        /** The rush hour, with its queue. */
        this.crowd = snapshot.crowd ?? null;
        /** The newest change of the rules, if the network can adopt one. */
        this.newRules = snapshot.new_rules ?? null;
        /** The class whose phones take part. */
        this.class = snapshot.class ?? null;
        this.missions = new Map((snapshot.missions ?? []).map((mission) => [mission.name, mission]));
        /** How the newest block spreads. */
        this.spread = null;
        // What happened before this page was opened is not news, and neither is what a jump in time has skipped. But a
        // page that reconnects may learn from a snapshot how the attack that it followed has ended.
        const isFollowed = this.attack?.started_ms === snapshot.attack?.started_ms;
        this.setAttack(snapshot.attack ?? null, isFollowed && (this.isScene || !this.source.isSimulated));
        this.prune();
        this.touchShape();
        this.touch("all");
    }

    /**
     * Whether the local testnet has gone back to a saved state, or was made again.
     * @param {Record<string, any>} snapshot
     */
    isOtherChain({ chain }) {
        return this.network !== null && chain !== this.chain;
    }

    /**
     * Whether a snapshot is of another network, or from an earlier moment than what is known.
     * @param {Record<string, any>} snapshot
     */
    isElsewhere({ network, time_ms: time }) {
        return time < this.latest || (this.network !== null && network.genesis !== this.network.genesis);
    }

    /** Forgets news from a future that has not happened yet. */
    forgetAfter(ms) {
        this.latest = ms;
        this.lastAttackStart = null;
        this.news = this.news.filter((one) => one.ms <= ms);
        for (const [id, way] of this.ways) if (way.steps.some((step) => step.ms > ms)) this.ways.delete(id);
        this.moments.forget();
        this.colours = [];
        this.touch("news");
    }

    /** Call this when the page has received events: finds the histories, and notices what has begun and ended. */
    look() {
        if (!this.picture || ["all", "blocks", "links", "attack"].some((part) => this.dirty.has(part))) {
            const { picture, colours } = histories(this);
            this.picture = picture;
            this.colours = colours;
        }
        this.updateCondition();
        this.countRace();
        this.moments.follow(this, this.picture);
    }

    /** The program surveys the nodes only from time to time, so its sentences get the height of the drawn tip. */
    updateCondition() {
        const { height, branches } = this.picture;
        if (branches.length === 0) return;

        for (const { said } of this.condition) {
            if (!ABOUT_TIP.includes(said.key) || said.values.height === height) continue;
            said.values.height = height;
            this.dirty.add("condition");
        }
    }

    /**
     * The attack looks at the nodes at other times than the page. So while it runs, the public blocks and the
     * confirmations are counted in the picture.
     */
    countRace() {
        const { attack, picture } = this;
        if (!attack?.coins || attack.phase === "done") return;

        const payment = this.payments.get(attack.payment);
        const honest = this.honestLength(attack);
        const seen = (payment && whereIs(payment, this, picture).confirmations) ?? attack.confirmations_seen;
        if (honest === attack.honest_blocks && seen === attack.confirmations_seen) return;

        this.attack = { ...attack, honest_blocks: honest, confirmations_seen: seen };
        this.dirty.add("attack");
    }

    /** The drawn blocks since the fork of an attack, in the history without Alice's, or else as last counted. */
    honestLength(attack) {
        const honest = this.picture.branches.filter(({ secret, tip }) => !secret && !this.hasBlockOf(attack, tip));
        if (honest.length === 0) return attack.honest_blocks;
        return Math.max(0, Math.min(...honest.map(({ height }) => height)) - attack.fork_height);
    }

    /** Whether the chain of this tip has a block that Alice found in this attack. */
    hasBlockOf(attack, tip) {
        const hers = new Set(attack.blocks?.map(({ hash }) => hash));
        return chainOf(this, tip).some(({ hash }) => hers.has(hash));
    }

    /** Whether both Bob's node and the coins that are drawn for him have moved to Alice's chain. */
    isRobbed(attack) {
        const wallet = this.wallets.find(({ name }) => name === MERCHANT);
        const node = this.running.find(({ index }) => index === wallet?.node) ?? this.running[0];
        const tips = [node && this.knownTip(node), wallet?.tip].filter(Boolean);
        return tips.length > 0 && tips.every((tip) => this.hasBlockOf(attack, tip));
    }

    /**
     * Call this when a scene begins or ends. What was before is over, also an attack that has not ended yet, unless the
     * scene continues it.
     */
    setScene(isScene, isJoined = false) {
        this.isScene = isScene;
        this.oldAttack =
            this.attack?.phase === "done" || (isScene && !isJoined) ? (this.attack?.started_ms ?? null) : null;
        this.hidesCuts = false;
        this.question = "";
        this.kept = new Set();
        this.moments.forget();
        this.touch("all");
    }

    /** Goes from the last screen of an attack back to the network. */
    leaveEnding() {
        this.moments.ending = null;
        this.touch("all");
    }

    /** Whether the sentence may tell about a payment. Those that the simulator makes up would drown all others. */
    isOurs({ txid }) {
        const { payment, conflict, started_ms: started } = this.attack ?? {};
        const isOfAttack = started !== this.oldAttack && (txid === payment || txid === conflict);
        return isOfAttack || this.kept.has(txid) || (!this.isScene && this.source.start_ms === undefined);
    }

    /**
     * Elements that the user may be using, such as forms, are only replaced if the lists of nodes, links or wallets
     * changed.
     */
    touchShape() {
        const shape = JSON.stringify([
            [...this.nodes.values()].map((node) => [node.index, node.name]),
            [...this.links.keys()],
            this.wallets.map((wallet) => [wallet.name, wallet.node]),
        ]);
        if (shape !== this.shape) this.touch("shape");
        this.shape = shape;
    }

    touch(part) {
        this.dirty.add(part);
        this.onChange();
    }

    /** The nodes that run. */
    get running() {
        return [...this.nodes.values()].filter((node) => node.running);
    }

    /** The record of the 51 % attack, unless it is over. @returns {Record<string, any> | null} */
    get runningAttack() {
        return this.attack?.phase === "done" ? null : this.attack;
    }

    /** The running nodes that tell which payments they have. Phones do not. */
    get tellers() {
        return this.running.filter((node) => !node.phone);
    }

    /**
     * A node may report its tip before the block is known here. Until then it stays at its earlier tip, or else its
     * history would seem to have lost. A phone's block may never become known.
     * @param {{ index: number, tip: string, height: number, phone?: any }} node
     * @returns {string | undefined}
     */
    knownTip(node) {
        if (this.blocks.has(node.tip)) return node.tip;

        const earlier = this.blocks.get(this.earlierTips.get(node.index));
        return !node.phone && earlier?.height < node.height ? earlier.hash : undefined;
    }

    /** The links as the stage draws them. */
    get linksShown() {
        return [...this.links.values()].map((link) => (this.hidesCuts ? { ...link, state: "up" } : link));
    }

    /** Whether the audience has seen the attacker publish her history. */
    get isPublished() {
        return this.attack?.phase === "publishing" || this.published === this.attack?.started_ms;
    }

    /** The name in the attacker's blocks. */
    get attackersName() {
        return this.attack?.node?.name ?? "attacker";
    }

    /** The node of the phone with this nickname, if there is one. */
    phoneCalled(name) {
        return [...this.nodes.values()].find((node) => node.phone && node.name === name);
    }

    /** The people who ask this node. */
    peopleAt(index) {
        return this.wallets.filter((wallet) => wallet.node === index && wallet.name !== "miner");
    }

    /** The network's time. */
    now() {
        return this.source.now();
    }

    /** A time as text: the time of day, or the time since the start of a network whose clock is on no wall. */
    clock(ms) {
        const { start_ms: start } = this.source;
        return start === undefined ? clock(ms) : duration(ms - start);
    }

    /** Applies one event. */
    apply(event) {
        this.latest = Math.max(this.latest, event.time_ms ?? event.block?.seen_ms ?? event.payment?.seen_ms ?? 0);
        this.change(event);
    }

    /** Unknown types are ignored, because a newer server may send more. */
    change(event) {
        switch (event.type) {
            case "state":
                return this.reset(event);
            case "node":
                return this.setNode(event.node);
            case "link":
                return this.setLink(event.link);
            case "block":
                return this.setBlock(event.block);
            case "tip":
                return this.setTip(event);
            case "pulse":
                return this.addPulse(event);
            case "payment":
                this.addPayment(event.payment);
                return this.touch("payments");
            case "intervals":
                this.setIntervals(event.intervals ?? event);
                return this.touch("intervals");
            case "shares":
                this.shares = event.shares;
                return this.touch("shares");
            case "attack":
                return this.setAttack(event.attack);
            case "wallets":
                this.wallets = event.wallets;
                this.touchShape();
                return this.touch("wallets");
            case "condition":
                this.condition = event.condition;
                // A refusal changes which histories there are.
                this.touch("blocks");
                return this.touch("condition");
            case "speed":
                this.speed = event.speed;
                return this.touch("speed");
            case "selfish":
                this.selfish = event.selfish;
                this.touch("blocks");
                return this.touch("attack");
            case "class":
                this.class = event.class;
                return this.touch("class");
            case "mission":
                this.missions.set(event.mission.name, event.mission);
                return this.touch("missions");
            case "eclipse":
                this.eclipse = event.eclipse;
                this.touch("links");
                return this.touch("nodes");
            case "crowd":
                this.crowd = event.crowd;
                return this.touch("crowd");
            case "rules":
                return this.setRules(event.new_rules);
            case "spread":
                this.spread = { ...event, nodes: this.running.length };
                return this.touch("spread");
            case "notice":
                return this.tell(told(event.text, event.text_said));
            default:
                return undefined;
        }
    }

    setRules(rules) {
        const before = this.newRules?.status;
        this.newRules = rules;
        this.touch("rules");
        if (before && before !== rules.status) this.tell(rulesInWords(rules));
    }

    setNode(node) {
        const before = this.nodes.get(node.index);
        if (before) this.earlierTips.set(node.index, this.knownTip(before));
        this.nodes.set(node.index, node);
        this.touch("nodes");
        if (!before) this.touch("shape");
        if (before?.tip !== node.tip || before?.running !== node.running) this.touch("blocks");
        if (before && before.answers !== node.answers) this.touch("blocks");
        // A phone sleeps and wakes all the time.
        if (before && before.running !== node.running && !node.phone)
            this.tell(node.running ? say("news.runs", { node: node.name }) : say("news.down", { node: node.name }));
    }

    setLink(link) {
        const before = this.links.get(linkKey(link));
        this.links.set(linkKey(link), link);
        this.touch("links");
        if (!before) this.touch("shape");
        if (before && before.state !== link.state && (link.state === "cut" || before.state === "cut"))
            this.tellLink(link);
    }

    /** Links that are cut or healed at the same time are one piece of news. */
    tellLink(link) {
        const what = link.state === "cut" ? "cut" : "healed";
        const last = this.news[0];
        const same = last?.links === what && performance.now() - last.told < SAME_NEWS_MS;
        const count = same ? last.count + 1 : 1;
        const text = what === "cut" ? say("news.cut", { n: count }) : say("news.healed", { n: count });
        if (same) this.news.shift();
        this.tell(text, { links: what, count });
    }

    setBlock(block) {
        this.blocks.set(block.hash, this.named(block));
        this.prune();
        this.touch("blocks");
    }

    setTip({ node: index, hash, height, reorg_depth: depth }) {
        const node = this.nodes.get(index);
        if (!node) return;
        this.setNode({ ...node, tip: hash, height });
        if (depth > 0) this.tellReorganisation(index, hash, depth);
    }

    /** A simulated network begins with some blocks. Nobody waited for them, so their intervals do not count. */
    setIntervals(intervals) {
        const { start_ms: start = -Infinity } = this.source;
        const heights = (blocks) => blocks.map((block) => block.height);
        const all = [...this.blocks.values()].filter((block) => !block.private);
        const made = heights(all.filter((block) => block.seen_ms <= start));
        // The page forgets old blocks, but not how many there were at the start.
        if (made.length > 0) this.made = Math.max(...made);
        const waited = Math.max(...heights(all)) - this.made - 1;
        this.intervals = { ...intervals, seconds: waited > 0 ? intervals.seconds.slice(-waited) : [] };
    }

    tellReorganisation(index, hash, depth) {
        const last = this.news[0];
        const same = last?.reorganisation === hash && performance.now() - last.told < SAME_NEWS_MS;
        const names = same ? [...last.names, this.name(index)] : [this.name(index)];
        const deepest = same ? Math.max(last.depth, depth) : depth;
        const who = names.length > 3 ? say("nodes.many", { n: names.length }) : names.join(", ");
        const text = say("news.reorganisation", { who, n: deepest });
        if (same) this.news.shift();
        this.tell(text, { reorganisation: hash, names, depth: deepest });
    }

    addPulse(pulse) {
        let way = this.ways.get(pulse.id);
        if (!way) {
            way = { kind: pulse.kind, steps: [] };
            this.ways.set(pulse.id, way);
            if (this.ways.size > WAYS) this.ways.delete(this.ways.keys().next().value);
        }
        if (way.steps.length < STEPS)
            way.steps.push({ from: pulse.from ?? null, to: pulse.to, ms: pulse.time_ms ?? this.now() });
        this.pulses.push(pulse);
        this.touch("pulses");
        if (pulse.kind === "payment") this.touch("payments");
    }

    addPayment(payment) {
        this.payments.set(payment.txid, payment);
        while (this.payments.size > PAYMENTS)
            this.payments.delete([...this.payments.keys()].find((txid) => !this.kept.has(txid)));
    }

    /** Remembers a payment longer than others, because the user made it. */
    keep(txid) {
        this.kept = new Set([...this.kept, txid].slice(-KEPT));
    }

    setAttack(attack, isNews = true) {
        const before = this.attack;
        this.attack = attack;
        this.touch("attack");
        if (!attack) return;
        this.lastAttackStart = attack.started_ms;

        // If the race goes on, she has lost her lead at the last moment, and her blocks are still secret.
        if (!attack.waits_for && !attack.is_paused) this.published = null;

        // The last record of an interrupted attack may follow one that does not tell about the payment yet.
        const wasOpen = before && (before.phase !== "done" || this.moments.attack?.attack === before);
        const hasEnded = isNews && wasOpen && attack.phase === "done" && attack.started_ms !== this.oldAttack;
        // While a terminal shows the last screen, a page that has just been opened shows it too.
        const isStillShown = attack.waits_for_enter === "done" && before?.started_ms !== attack.started_ms;
        if (hasEnded || isStillShown) this.moments.end(attack, this.latest);

        for (const block of attack.blocks ?? []) {
            const known = this.blocks.get(block.hash);
            if (known?.miner) continue;
            this.blocks.set(block.hash, this.named(known ?? { private: true, ...block }));
            this.touch("blocks");
        }
        this.prune();
        if (isNews && before?.phase !== attack.phase && attack.story?.length)
            this.tell(told(attack.story.at(-1), attack.story_said?.at(-1)));
    }

    /** A block without a miner's name is the attacker's if the attack's record lists it. */
    named(block) {
        const isHers = !block.miner && this.attack?.blocks?.some(({ hash }) => hash === block.hash);
        return isHers ? { ...block, miner: this.attackersName } : block;
    }

    /** Adds a line of news. The newest is the first. */
    tell(text, more = {}) {
        this.news.unshift({ text, ms: this.now(), told: performance.now(), ...more });
        this.news.length = Math.min(this.news.length, NEWS);
        this.touch("news");
    }

    prune() {
        let highest = 0;
        for (const block of this.blocks.values()) if (!block.private) highest = Math.max(highest, block.height);
        for (const block of this.blocks.values()) {
            if (block.height <= highest - HEIGHTS) this.blocks.delete(block.hash);
        }
    }

    name(index) {
        return this.nodes.get(index)?.name ?? `node ${index + 1}`;
    }
}

/** The key of a link, which is the same in both directions. */
export const linkKey = ({ a, b }) => (a < b ? `${a}-${b}` : `${b}-${a}`);
