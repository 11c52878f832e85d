// The attacker on the stage: a red node beside the others, with a wall between them while nobody hears of its blocks.
// Alice stands at it, and gets the goods from Bob. An eclipse surrounds its victim.

import { setAttribute, svg } from "../common/dom.js";
import { parcel, personAt } from "./people.js";
import { say } from "../common/words.js";

/** The attacker's node must be large enough for its text. */
const LEAST_RADIUS = 80;
/** The key of the attacker's place. */
export const ATTACKER = "attacker";
/** Half the width of the parcel. */
export const GOODS = 22;
/** The people of a double spend. */
export const THIEF = "alice";
export const MERCHANT = "bob";

/**
 * @typedef {object} Enemy
 * @property {string} name
 * @property {string} [owner] The person who stands at it.
 * @property {string} [goods] Who has the goods.
 * @property {string} text
 * @property {boolean} isOpen Whether it is connected to the others.
 */

/**
 * The attacker, while there is one.
 * @param {import("../state/state.js").ViewModel} model
 * @returns {Enemy | null}
 */
export function attackerOf({ attack, selfish, isPublished }) {
    if (attack && attack.phase !== "done")
        return {
            ...stateOf(attack, isPublished),
            name: say("attacker.node"),
            owner: THIEF,
            goods: ["shipped", "publishing"].includes(attack.phase) ? THIEF : MERCHANT,
        };
    return selfish ? stateOfPool(selfish) : null;
}

export class Attacker {
    /** @param {import("./network.js").Network} network */
    constructor(network) {
        this.network = network;
        this.root = svg("g", {});
        this.siege = svg("circle", { class: "siege", hidden: "" });
        this.goods = svg("g", { class: "goods", hidden: "" }, parcel(GOODS), svg("title", {}, say("attacker.goods")));
    }

    get radius() {
        return Math.max(LEAST_RADIUS, this.network.size.radius);
    }

    /**
     * Alice stands beside her node, because the picture may be no higher than the node.
     * @returns {import("./spots.js").Spot}
     */
    get spot() {
        return { size: 32, x: -this.radius - 38, y: -4, isNameAbove: true };
    }

    /** The space that it takes from the others. */
    static get width() {
        return 3.2 * LEAST_RADIUS;
    }

    placeIn({ width, height }) {
        return { x: width - this.radius - 12, y: height / 2 };
    }

    /** Draws what changed. */
    draw() {
        this.surround();
        this.carry();
        const { enemy: state, view } = this.network;
        setAttribute(this.root, "hidden", state ? null : "");
        if (!state) return;
        const key = `${state.text} ${state.isOpen} ${view.width} ${view.height} ${this.network.size.radius}`;
        if (this.root.dataset.key === key) return;
        this.root.dataset.key = key;
        const { x, y } = this.network.place(ATTACKER);
        const text = (content, at, size) =>
            svg("text", { "font-size": size, y: at, class: size > 24 ? "number" : "height" }, content);
        const words = state.name.split(" ");
        const body = svg(
            "g",
            { transform: `translate(${x} ${y})` },
            svg("circle", { class: "body", r: this.radius }),
            ...words.map((word, line) => text(word, 12 + 31 * (line + 1 - words.length), 30)),
            text(state.text, 43, 23),
        );
        if (state.owner) body.append(personAt(state.owner, this.spot, true));
        setAttribute(this.root, "class", `enemy t-red ${state.isOpen ? "open" : ""}`);
        this.root.replaceChildren(...(state.isOpen ? this.wires(x, y) : this.wall(x)), body);
    }

    /** Puts the goods beside whoever has them. The stylesheet moves them there. */
    carry() {
        const { network } = this;
        const holder = network.enemy?.goods;
        const home = holder === THIEF ? ATTACKER : network.model.wallets.find(({ name }) => name === holder)?.node;
        setAttribute(this.goods, "hidden", home === undefined ? "" : null);
        setAttribute(this.goods, "data-holder", holder ?? null);
        if (home === undefined) return;

        const node = network.place(home);
        const { x, y } = this.placeOfGoods(home);
        this.goods.style.transform = `translate(${Math.max(24, node.x + x)}px, ${node.y + y}px)`;
    }

    /**
     * From the middle of their holder's node: below Alice, or beside Bob.
     * @param {number | string} home
     */
    placeOfGoods(home) {
        const { network, spot } = this;
        return home === ATTACKER ? { x: spot.x, y: spot.y + spot.size + 20 } : network.merchantsGoods;
    }

    /** Lines to all nodes, unless there are too many. */
    wires(x, y) {
        if (this.network.size.isCrowd) return [];
        const to = [...this.network.model.nodes.keys()].map((index) => this.network.place(index));
        return to.map((place) => svg("line", { class: "wire", x1: x, y1: y, x2: place.x, y2: place.y }));
    }

    wall(x) {
        const at = x - 2.1 * this.radius;
        return [svg("line", { class: "wall", x1: at, x2: at, y1: 20, y2: this.network.view.height - 20 })];
    }

    /** Marks the node whose peers all belong to an attacker. */
    surround() {
        const { eclipse } = this.network.model;
        setAttribute(this.siege, "hidden", eclipse ? null : "");
        if (!eclipse) return;
        const { x, y } = this.network.place(eclipse.victim);
        for (const [name, value] of Object.entries({ cx: x, cy: y, r: this.network.size.radius + 12 }))
            setAttribute(this.siege, name, value);
    }
}

/**
 * At first the attacker's node copies the chain of the others, like every node. It has no links until it publishes its
 * own.
 */
function stateOf(attack, isPublished) {
    const isWaiting = attack.waits_for || attack.waits_for_enter;
    const isCopying = attack.phase === "preparing" && !isWaiting && attack.allowed !== "paying";
    if (isCopying) return { isOpen: true, text: say("attacker.copies") };
    if (isPublished) return { isOpen: true, text: say("attacker.shown") };
    const count = attack.attacker_blocks ?? 0;
    return { isOpen: false, text: count === 0 ? say("attacker.cut") : say("attacker.secret", { n: count }) };
}

function stateOfPool({ blocks }) {
    return {
        name: say("attacker.pool"),
        isOpen: blocks.length === 0,
        text: blocks.length === 0 ? say("attacker.mines") : say("attacker.secret", { n: blocks.length }),
    };
}
