// What the keys of a clicker mean, and those of a keyboard, in a lecture and in the window with its notes.

/** @typedef {"forward" | "back" | "skip" | "blank" | "notes"} Wish */

/** Some clickers have a button for a black screen, which sends one of these. */
const KEYS = {
    forward: ["PageDown", " ", "ArrowRight", "ArrowDown"],
    back: ["PageUp", "ArrowLeft", "ArrowUp"],
    blank: ["b", "."],
    notes: ["n"],
};
const FIELDS = "input, textarea, select, [contenteditable]";

/**
 * Calls `act` for each key that means something in a lecture. Keys that one types into a field are left alone.
 * @param {(wish: Wish) => void} act
 * @param {(wish: Wish) => boolean} [isOn]
 */
export function listen(act, isOn = () => true) {
    const wishOf = (event) => {
        const key = event.key.length === 1 ? event.key.toLowerCase() : event.key;
        const wish = /** @type {Wish[]} */ (Object.keys(KEYS)).find((one) => KEYS[one].includes(key));
        // Nobody types Page Up and Page Down.
        const isTyped = !key.startsWith("Page") && event.target.closest?.(FIELDS);
        if (
            !wish ||
            isTyped ||
            event.ctrlKey ||
            event.metaKey ||
            event.altKey ||
            event.target.closest?.("dialog") ||
            !isOn(wish)
        )
            return null;
        return wish === "forward" && event.shiftKey ? "skip" : wish;
    };
    const hear = (event) => {
        const wish = wishOf(event);
        if (!wish) return;
        // Nothing else on the page may use the key, such as a button that has the focus.
        event.preventDefault();
        event.stopImmediatePropagation();
        if (event.type === "keydown" && !event.repeat) act(wish);
    };
    // A button is pressed when the space bar goes up.
    for (const type of ["keydown", "keyup"]) window.addEventListener(type, hear, true);
}
