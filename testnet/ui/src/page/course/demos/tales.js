// Two tales that explain with a picture and need no network: how two nodes behind routers call each other, and how a
// new block overtakes old ones.

import { byId, html, reducedMotion, setText, svg } from "../../common/dom.js";
import { say } from "../../common/words.js";

/** One movement. Each picture is complete without it. */
const BEAT_MS = 900;

/** Shows how an element came to be as it is, in one of the beats of a step. */
function arrive(element, frames, beat = 0, beats = 1) {
    if (!reducedMotion())
        element.animate(frames, { delay: beat * BEAT_MS, duration: beats * BEAT_MS, fill: "backwards" });
    return element;
}

const shifted = (x, y = 0) => ({ transform: `translate(${x}px, ${y}px)` });
const label = (x, y, text, name = null) => svg("text", { x, y, class: name }, text);

/** A picture with a text and buttons. It is one of the steps of page.js. */
class Tale {
    /**
     * @param {HTMLElement} view
     * @param {string[]} texts One for each step. They say all that the picture shows.
     * @param {(step: number) => Element[]} paint
     */
    constructor(view, texts, paint) {
        this.texts = texts;
        this.paint = paint;
        this.step = 0;
        this.picture = svg("svg", { viewBox: "0 0 800 440", "aria-hidden": "true" });
        this.said = html("p", { class: "say", role: "status" });
        this.place = html("span");
        this.back = /** @type {HTMLButtonElement} */ (html("button", { type: "button" }, say("tale.back")));
        this.next = html("button", { type: "button", class: "primary" });
        this.back.addEventListener("click", () => this.show(this.step - 1));
        this.next.addEventListener("click", () => this.forward() || this.open());
        view.append(this.picture, html("div", { class: "line" }, this.back, this.next, this.place), this.said);
    }

    open() {
        this.show(0);
    }

    get isOver() {
        return this.step === this.texts.length - 1;
    }

    forward() {
        if (this.isOver) return false;
        this.show(this.step + 1);
        return true;
    }

    show(step) {
        this.step = step;
        this.picture.replaceChildren(...this.paint(step));
        this.back.disabled = step === 0;
        setText(this.next, this.isOver ? say("scene.again") : say("scene.next"));
        setText(this.place, say("lecture.place", { number: step + 1, all: this.texts.length }));
        setText(this.said, this.texts[step]);
    }
}

/** Where packets leave and arrive. A door is a port of a router, and `spare` is a second one of Bob's. */
const PLACES = { point: [400, 92], alice: [200, 245], bob: [600, 245], spare: [600, 315] };

/**
 * The packets of each step, beat by beat: where from, where to, and what they are. `isFresh`: the routers have
 * forgotten all before.
 * @type {{ text: string, isFresh?: boolean, beats: string[][][] }[]}
 */
const CALLS = [
    { text: say("doors.shut"), beats: [] },
    { text: say("doors.call"), beats: [[["alice", "bob"]]] },
    {
        text: say("doors.wait"),
        isFresh: true,
        beats: [
            [
                ["alice", "point"],
                ["bob", "point"],
            ],
            [
                ["point", "alice"],
                ["point", "bob"],
            ],
        ],
    },
    {
        text: say("doors.ask"),
        beats: [[["alice", "point"]], [["point", "bob"]], [["bob", "point"]], [["point", "alice"]]],
    },
    {
        text: say("doors.knock"),
        beats: [
            [
                ["alice", "bob"],
                ["bob", "alice"],
            ],
        ],
    },
    { text: say("doors.direct"), beats: [[["alice", "bob", "fresh"]], [["bob", "alice", "fresh"]]] },
    {
        text: say("doors.symmetric"),
        isFresh: true,
        beats: [
            [
                ["alice", "point"],
                ["bob", "point"],
            ],
            [
                ["alice", "bob"],
                ["spare", "alice"],
            ],
        ],
    },
    { text: say("doors.around"), beats: [[["alice", "point", "fresh"]], [["point", "bob", "fresh"]]] },
];

/** Plays all steps up to this one. A door lets in only packets from the places that it has sent to. */
function callsUntil(last) {
    /** @type {Record<string, Set<string>>} */
    let doors = {};
    let packets = [];
    for (const { isFresh, beats } of CALLS.slice(0, last + 1)) {
        if (isFresh) doors = {};
        packets = beats.flatMap((together, beat) => {
            for (const [from, to] of together) (doors[from] ??= new Set()).add(to);
            return together.map(([from, to, kind]) => ({
                from,
                to,
                kind,
                beat,
                isIn: to === "point" || Boolean(doors[to]?.has(from)),
            }));
        });
    }
    return { doors, packets };
}

function house(middle, name, guests) {
    const list = guests.length > 0 ? guests : [say("doors.nobody")];
    return svg(
        "g",
        { class: "house" },
        svg("path", { d: `M${middle - 90} 345V205L${middle} 135L${middle + 90} 205V345Z` }),
        svg("circle", { cx: middle, cy: 270, r: 54, class: "host" }),
        label(middle, 279, name),
        label(middle, 373, say("doors.open"), "faint"),
        ...list.map((guest, line) => label(middle, 402 + 29 * line, guest, "guest-name")),
    );
}

/** An open door swings into its house. */
function door(place, isOpen) {
    const [x, y] = PLACES[place];
    const leaf = isOpen ? `l${x < 400 ? -22 : 22} 46` : "v52";
    return svg(
        "g",
        { class: isOpen ? "open" : "shut" },
        svg("path", { d: `M${x} ${y - 26}v52`, class: "gap" }),
        svg("path", { d: `M${x} ${y - 26}${leaf}` }),
    );
}

/** An arrow, and the packet that flies along it. Both directions keep to their right. */
function flight({ from, to, kind, beat, isIn }) {
    const [[x, y], [toX, toY]] = [PLACES[from], PLACES[to]];
    const length = Math.hypot(toX - x, toY - y);
    const [start, end] = [from === "point" ? 48 : 22, length - (to === "point" ? 48 : 22)];
    const head = isIn ? `M${end - 14} -9L${end} 0L${end - 14} 9` : `M${end - 22} -11l22 22m0 -22l-22 22`;
    const arrow = svg("path", { d: `M${start} 0H${isIn ? end : end - 28}${head}` });
    const packet = svg("rect", { x: end - 11, y: -11, width: 22, height: 22, rx: kind ? 3 : 11 });
    arrive(
        packet,
        [
            { ...shifted(start - end), opacity: 0 },
            { opacity: 1, offset: 0.1 },
            { ...shifted(0), opacity: 1 },
        ],
        beat,
    );
    arrive(arrow, [{ opacity: 0 }, { opacity: 0, offset: 0.8 }, { opacity: 1 }], beat);
    const transform = `translate(${x} ${y}) rotate(${(Math.atan2(toY - y, toX - x) * 180) / Math.PI}) translate(0 13)`;
    return svg("g", { class: `flight ${isIn ? (kind ?? "passed") : "dropped"}`, transform }, arrow, packet);
}

function paintDoors(step) {
    const { doors, packets } = callsUntil(step);
    const names = { point: say("doors.point"), alice: "Alice", bob: doors.spare ? say("doors.first") : "Bob" };
    const guests = (place, number = "") => [...(doors[place] ?? [])].map((guest) => `${number}${names[guest]}`);
    const [x, y] = PLACES.point;
    return [
        house(110, "Alice", guests("alice")),
        house(690, "Bob", doors.spare ? [...guests("bob", "1: "), ...guests("spare", "2: ")] : guests("bob")),
        ...(doors.spare ? [label(618, 222, "1"), label(638, 340, "2")] : []),
        ...["alice", "bob", ...(doors.spare ? ["spare"] : [])].map((place) => door(place, place in doors)),
        ...(doors.alice?.has("point")
            ? [svg("circle", { cx: x, cy: y, r: 40, class: "host" }), label(x, y - 56, say("doors.point"))]
            : []),
        ...packets.map(flight),
    ];
}

/**
 * A queue is measured in pieces, from the peer backwards. The first ones are on the line, and the first block has
 * mostly arrived.
 */
const QUEUE = { piece: 26, right: 700, seen: 27, all: 34, line: 3, block: 8, arrived: 6 };
/** From the end of the line to the middle of the peer. */
const INTO_PEER = 1.4;

/** What the system's send buffer holds, and what the node writes at once. */
const SENDERS = [
    { name: say("overtake.plain"), buffer: 12, frame: QUEUE.block },
    { name: say("overtake.short"), buffer: 1, frame: QUEUE.block },
    { name: say("overtake.pieces"), buffer: 1, frame: 1 },
];

/** The pieces that go first: all that have left the node, and the rest of a frame that has begun. */
const ahead = ({ buffer, frame }) => Math.ceil((QUEUE.arrived + QUEUE.line + buffer) / frame) * frame - QUEUE.arrived;

const QUEUES = [
    say("overtake.old"),
    say("overtake.stuck"),
    say("overtake.buffer"),
    say("overtake.cut"),
    say("overtake.race"),
];

/** One sender. `gone`: the pieces that have arrived since the new block came; null before it comes. */
function queue(sender, row, gone, isNew) {
    const { piece, right, seen, all, line, block, arrived } = QUEUE;
    const edge = (place) => right - piece * place;
    const bar = (place, pieces, name) =>
        svg("rect", { x: edge(place + pieces) + 2, y: 52, width: piece * pieces - 4, height: 42, rx: 4, class: name });
    const [first, bars] = [gone === null ? Infinity : ahead(sender), svg("g", {})];
    for (let place = -arrived; place < all; place += sender.frame) {
        bars.append(
            bar(
                place - (gone ?? 0) + Number(place >= first),
                sender.frame,
                Math.floor((place + arrived) / block) % 2 ? "dark" : "light",
            ),
        );
    }
    const isThere = gone > first;
    const fresh = gone === null ? [] : [bar(isThere ? -1 - INTO_PEER : first - gone, 1, "fresh")];
    const back = piece * (first - seen + 1);
    // All move together. Then a block that has arrived goes on into the peer.
    const advance = (one, further) =>
        arrive(
            one,
            [shifted(-piece * (gone + further)), { ...shifted(-piece * further), offset: 0.8 }, shifted(0)],
            0,
            4,
        );
    if (gone) for (const one of [bars, ...fresh]) advance(one, one !== bars && isThere ? INTO_PEER : 0);
    else if (isNew)
        for (const one of fresh)
            arrive(one, [shifted(back, -44), { ...shifted(0, -44), offset: 0.8 }, shifted(0)], 0, 2);
    const zone = (from, to, text, name) => [
        svg("path", { d: `M${edge(from) - 3} 100v8H${edge(to) + 3}v-8`, class: `zone ${name}` }),
        ...(to - from > 1 ? [label(edge((from + to) / 2), 132, text, `faint ${name}`)] : []),
    ];
    return svg(
        "g",
        { class: "queue", transform: `translate(0 ${147 * row})` },
        label(0, 36, sender.name, "sender"),
        // It cuts off what has arrived, and what is far behind.
        svg("svg", { width: right, height: 100 }, bars),
        ...zone(0, line, say("overtake.line"), "on-line"),
        ...zone(line, line + sender.buffer, say("overtake.system"), "in-system"),
        ...zone(line + sender.buffer, seen, say("overtake.node"), "in-node"),
        svg("circle", { cx: right + 49, cy: 73, r: 40, class: "host" }),
        label(right + 49, 24, say("overtake.peer"), "faint"),
        ...fresh,
    );
}

/** Each step adds a sender. In the last one, all send until the first new block has arrived. */
function paintQueues(step) {
    const gone = step === 0 ? null : step > SENDERS.length ? Math.min(...SENDERS.map(ahead)) + 1 : 0;
    return SENDERS.slice(0, Math.max(1, step)).map((sender, row) => queue(sender, row, gone, row === step - 1));
}

/** The tales, by the names of their views. */
export const tales = () => ({
    doors: new Tale(
        byId("view-doors"),
        CALLS.map(({ text }) => text),
        paintDoors,
    ),
    overtake: new Tale(byId("view-overtake"), QUEUES, paintQueues),
});
