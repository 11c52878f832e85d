// One press of a button is one action. A double click, a double tap, and Enter pressed twice or held must not pay
// twice. Waiting for the answer is not enough, because it can come between the two clicks.

/** The usual time for a double click. The browser counts the clicks of a mouse, but not keys and taps. */
const DOUBLE_MS = 500;
/** A finger does not hit the same point twice. */
const DOUBLE_PIXELS = 30;

/**
 * The last key or tap on the page. It belongs to no button, because another one may take the place of the first.
 * @type {{ key: string, x: number, y: number, ms: number, isRepeat: boolean } | null}
 */
let last = null;

/** @param {{ key?: string, screenX?: number, screenY?: number, timeStamp: number, repeat?: boolean }} event */
function remember({ key = "", screenX: x = 0, screenY: y = 0, timeStamp: ms, repeat: isHeld = false }) {
    const isSame = last?.key === key && Math.hypot(x - last.x, y - last.y) < DOUBLE_PIXELS;
    last = { key, x, y, ms, isRepeat: isHeld || (isSame && ms - last.ms < DOUBLE_MS) };
}

/** @param {KeyboardEvent} event */
function hearKey(event) {
    // A held space bar clicks only once, when it goes up.
    if (event.key !== " " || !event.repeat) remember(event);
}

/** @param {PointerEvent} event */
function hearPointer(event) {
    if (event.pointerType === "mouse") last = null;
    else remember(event);
}

window.addEventListener("keydown", hearKey, true);
window.addEventListener("pointerdown", hearPointer, true);

/**
 * Whether a click only repeats the one before it. Enter in a form is a click on the form's button.
 * @param {UIEvent} click
 */
export const isRepeat = (click) => click.detail > 1 || (click.isTrusted && Boolean(last?.isRepeat));

/**
 * Calls `act` once for each press. If `act` returns a promise, the button is busy and ignores presses until it settles.
 * @param {Element} button
 * @param {() => unknown} act
 */
export function onPress(button, act) {
    button.addEventListener("click", (/** @type {MouseEvent} */ click) => {
        if (!isRepeat(click)) runUnlessBusy(button, act);
    });
}

/**
 * Calls `act` once for each press of a form's button, as `onPress` does, if the fields are valid.
 * @param {HTMLFormElement} form
 * @param {() => unknown} act
 */
export function onSubmit(form, act) {
    const button = form.querySelector("button");

    button.addEventListener("click", (click) => {
        if (isRepeat(click)) click.preventDefault();
    });
    form.addEventListener("submit", (event) => {
        event.preventDefault();
        runUnlessBusy(button, act);
    });
}

/**
 * A busy button is not disabled, because it would lose the focus.
 * @param {Element} button
 * @param {() => unknown} act
 */
async function runUnlessBusy(button, act) {
    if (button.ariaBusy) return;

    button.ariaBusy = "true";
    try {
        await act();
    } finally {
        button.ariaBusy = null;
    }
}
