// Each screen is made again for every change. Only the differences reach the page, so a button under a finger stays,
// and so do typed text and movements.

/**
 * Gives an element these children. An element with another `data-key` than before is replaced, which starts its
 * animation again.
 * @param {Element} parent
 * @param {Node[]} wanted
 */
export function redraw(parent, wanted) {
    for (const [place, fresh] of wanted.entries()) {
        const old = parent.childNodes[place];
        if (!old) parent.append(fresh);
        else if (old.nodeName !== fresh.nodeName || keyOf(old) !== keyOf(fresh)) old.replaceWith(fresh);
        else if (old instanceof Element) update(old, /** @type {Element} */ (fresh));
        else if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
    }
    while (parent.childNodes.length > wanted.length) parent.lastChild.remove();
}

const keyOf = (node) => node.getAttribute?.("data-key");

function update(old, fresh) {
    for (const name of old.getAttributeNames()) if (!fresh.hasAttribute(name)) old.removeAttribute(name);
    for (const { name, value } of fresh.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
    redraw(old, [...fresh.childNodes]);
}
