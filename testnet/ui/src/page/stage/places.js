// Where the nodes are drawn, and how large. A few are circles with text on a frame, so that their links cross the
// middle. Many are dots that fill the space.

/** More nodes than this are drawn as dots. `testnet up` has no more. */
const CIRCLES = 30;
const FRAME_POINTS = 720;
/** The height of a triangle with equal sides of length 1. */
const TRIANGLE = Math.sqrt(3) / 2;
/** The radius of a dot, in distances between dots. */
const DOT = 0.29;
const LARGEST_DOT = 22;
/** For the people beside the outermost dots. */
const MARGIN = 14;

/** Parts of the world from west to east, by words in the names of regions. */
const PARTS = [
    ["Americas", /america/i],
    ["Europe", /europe|africa/i],
    ["Asia–Pacific", /./],
];
/** The space for the names of the parts, and between them. */
const NAMES = 30;
const GAP = 26;
/** The width of a letter in these names, rather too wide than too narrow. */
const LETTER = 11.5;

/** @typedef {{ x: number, y: number }} Point */

/**
 * @typedef {object} Layout
 * @property {number} radius
 * @property {boolean} isCrowd Whether the nodes are dots.
 * @property {Map<number | string, Point>} places By the indexes of the nodes.
 * @property {{ text: string, x: number }[]} names The parts of the world.
 */

const partOf = (node) => PARTS.findIndex(([, words]) => /** @type {RegExp} */ (words).test(node.region));

/**
 * The order of their numbers. The phones of a class are between the two halves of the network's own nodes, so that each
 * half of the hall has some of those.
 */
export function inOrder(nodes) {
    const sorted = [...nodes].sort((a, b) => a.index - b.index);
    const phones = sorted.filter((node) => node.phone);
    const own = sorted.filter((node) => !node.phone);
    const half = Math.ceil(own.length / 2);
    return [...own.slice(0, half), ...phones, ...own.slice(half)];
}

/**
 * The nodes as they are drawn from left to right. A network that lives in many regions is a map.
 * @param {import("../state/state.js").ViewModel} model
 */
export function fromLeft(model) {
    const nodes = inOrder(model.nodes.values());
    const isMap = nodes.length > CIRCLES && nodes.every((node) => node.region);
    return isMap
        ? nodes.sort((a, b) => partOf(a) - partOf(b) || a.region.localeCompare(b.region) || a.index - b.index)
        : nodes;
}

/**
 * Places the nodes. The first half is on the left, so that the two halves of a split network are on different sides.
 * @param {any[]} nodes In the order of `fromLeft`.
 * @param {{ width: number, height: number }} space
 * @param {number} reserved The share of the width that something else may need: then the nodes are smaller.
 * @returns {Layout}
 */
export function layout(nodes, { width, height }, reserved = 0) {
    if (nodes.length > CIRCLES)
        return nodes.every((node) => node.region) ? map(nodes, { width, height }) : crowd(nodes, { width, height });

    const space = { width: width * (1 - reserved), height };
    const radius = Math.min(radiusFor(nodes.length, space.width, height), reserved > 0 ? height / 8 : Infinity);
    return {
        radius,
        isCrowd: false,
        places: frame(
            nodes.map((node) => node.index),
            radius,
            space,
        ),
        names: [],
    };
}

/** The radius of the circles. It depends on their number and on the space for them. */
function radiusFor(count, width, height) {
    const sizes = [
        [4, 74],
        [6, 64],
        [9, 54],
        [14, 44],
        [20, 36],
    ];
    const wanted = sizes.find(([most]) => count <= most)?.[1] ?? 29;
    return Math.min(wanted, height / 5, width / 7);
}

/** A rounded frame. */
function frame(indices, radius, { width, height }) {
    const count = indices.length;
    // A few nodes leave space for the people beside them.
    const margin = count <= 6 ? Math.min(96, width / 8) : 34;
    const rx = width / 2 - radius - margin;
    const ry = height / 2 - radius - 14;
    const bulge = count <= 4 ? 0.45 : 0.8;
    const stretch = (value) => Math.sign(value) * Math.abs(value) ** bulge;
    const at = (turn) => {
        const angle = -Math.PI / 2 - 2 * Math.PI * turn;
        return { x: width / 2 + rx * stretch(Math.cos(angle)), y: height / 2 + ry * stretch(Math.sin(angle)) };
    };
    if (count === 1) return new Map([[indices[0], { x: width / 2, y: height / 2 }]]);
    if (count <= 6) return new Map(indices.map((index, position) => [index, at((position + 0.5) / count)]));
    // More nodes need equal distances along the frame, or some would touch each other.
    const points = Array.from({ length: FRAME_POINTS + 1 }, (_, index) => at(index / FRAME_POINTS));
    const lengths = [0];
    for (let i = 1; i < points.length; i += 1)
        lengths.push(lengths[i - 1] + Math.hypot(points[i].x - points[i - 1].x, points[i].y - points[i - 1].y));
    const total = lengths.at(-1);
    return new Map(
        indices.map((index, position) => [
            index,
            points[lengths.findIndex((length) => length >= (total * (position + 0.5)) / count)],
        ]),
    );
}

/**
 * Columns of dots from left to right. Every second column is half a row lower, because dots packed like this can be
 * largest.
 */
function crowd(nodes, { width, height }) {
    const count = nodes.length;
    const [wide, high] = [width - 2 * MARGIN, height - 2 * MARGIN];
    const distance = Math.sqrt((wide * high) / (count * TRIANGLE));
    // Of the numbers of columns that fit well, the one that leaves the fewest gaps.
    const ideal = Math.round(wide / (distance * TRIANGLE));
    const gaps = (columns) => columns * Math.ceil(count / columns) - count;
    const columns = [0, 1, -1, 2, -2]
        .map((more) => Math.max(1, ideal + more))
        .reduce((best, one) => (gaps(one) < gaps(best) ? one : best));
    const rows = Math.ceil(count / columns);
    const [across, down] = [wide / columns, high / (rows + 0.5)];
    const places = new Map();
    for (let column = 0; column < columns; column += 1) {
        const [from, to] = [Math.ceil((column * count) / columns), Math.ceil(((column + 1) * count) / columns)];
        const top = MARGIN + (column % 2 === 0 ? 0.5 : 1) * down;
        for (let place = from; place < to; place += 1)
            places.set(nodes[place].index, { x: MARGIN + (column + 0.5) * across, y: top + (place - from) * down });
    }
    return { radius: Math.min(LARGEST_DOT, DOT * Math.min(down, across / TRIANGLE)), isCrowd: true, places, names: [] };
}

/** A crowd for each part of the world, each as wide as its number of nodes needs. */
function map(nodes, { width, height }) {
    const parts = PARTS.map(([name], part) => ({ name, nodes: nodes.filter((node) => partOf(node) === part) })).filter(
        (part) => part.nodes.length > 0,
    );
    const [places, names] = [new Map(), []];
    let [left, radius] = [0, LARGEST_DOT];
    for (const { name, nodes: own } of parts) {
        const wide = ((width - GAP * (parts.length - 1)) * own.length) / nodes.length;
        const inside = crowd(own, { width: wide, height: height - NAMES });
        for (const [index, { x, y }] of inside.places) places.set(index, { x: x + left, y: y + NAMES });
        // The last part may be narrower than its name.
        names.push({ text: String(name), x: Math.min(left + MARGIN, width - String(name).length * LETTER) });
        radius = Math.min(radius, inside.radius);
        left += wide + GAP;
    }
    return { radius, isCrowd: true, places, names };
}

/** Whether two lines cross. */
export function cross(a, b, c, d) {
    return sideOf(a, b, c) !== sideOf(a, b, d) && sideOf(c, d, a) !== sideOf(c, d, b);
}

/** On which side of the line from `a` to `b` a point is: -1 or 1, and 0 on the line. */
export const sideOf = (a, b, point) => Math.sign((b.x - a.x) * (point.y - a.y) - (b.y - a.y) * (point.x - a.x));
