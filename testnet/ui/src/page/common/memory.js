// What the browser remembers for this page: for all visits, or in this tab until it is closed.

/**
 * The memory for all visits, or for this tab alone. Null if the browser stores nothing, as for a page from disk, in a
 * frame, or when the user forbids it. Then even the question is an error.
 * @param {"localStorage" | "sessionStorage"} name
 * @returns {Storage | null}
 */
export function memory(name = "localStorage") {
    try {
        return globalThis[name] ?? null;
    } catch {
        return null;
    }
}

/** What the browser may not store is forgotten when the page is loaded again. @type {Map<string, string>} */
const now = new Map();

/** What this tab remembers. @returns {string | null} */
export const kept = (name) => now.get(name) ?? memory("sessionStorage")?.getItem(name) ?? null;

export function keep(name, text) {
    now.set(name, text);
    memory("sessionStorage")?.setItem(name, text);
}
