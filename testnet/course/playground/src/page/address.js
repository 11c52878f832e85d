// What an address of this page means.

/** Parts of addresses that are no links to a network. */
const VIEWS = [
    "",
    "start",
    "more",
    "class",
    "details",
    "hash",
    "signature",
    "break",
    "doors",
    "overtake",
    "missions",
    "lecture",
    "notes",
];
/** A lecture, and the network in which it began. */
const LECTURE = /^(lecture=[\w-]+(?:&step=\d+)?)(?:&(v\d.*))?$/;

/**
 * What the part of an address after the # wants.
 * @param {string} hash
 * @returns {{ view?: string, scene?: string, lab?: string, lecture?: string, link?: string }}
 */
export function read(hash) {
    const text = decode(hash.slice(hash.indexOf("#") + 1).trim());
    if (VIEWS.includes(text)) return { view: text };
    const [, lecture, home] = LECTURE.exec(text) ?? [];
    if (lecture) return { lecture, link: home };
    const [, kind, name] = /^(scene|lab)=([\w-]+)$/.exec(text) ?? [];
    return kind ? { [kind]: name } : { link: text };
}

/** Some programs for messages write %26 for &. */
function decode(text) {
    try {
        return decodeURIComponent(text);
    } catch {
        return text;
    }
}

/** The link to the beginning of a link's network. */
export const beginningOf = (link) =>
    link
        .split("&")
        .filter((part) => !/^(do|packed|at)=/.test(part))
        .join("&");

/** The address of this page with another part after the #. */
export const addressOf = (link) => `${location.href.replace(/#.*$/, "")}#${link}`;

/** Safari allows 100 changes of the address in 30 s. This leaves some for others. */
const REST_MS = 500;

/**
 * For what changes the address all the time. The returned function calls `write` at once, or when some time has passed
 * since the last call.
 * @param {() => void} write
 */
export function withRests(write) {
    let isResting = false;
    let isWanted = false;
    const follow = () => {
        isWanted = isResting;
        if (isResting) return;
        isResting = true;
        setTimeout(() => {
            isResting = false;
            if (isWanted) follow();
        }, REST_MS);
        write();
    };
    return follow;
}
