// Switches between the views (the stage, the details, and "Break a chain"), between light and dark colours, and between
// languages.

import { byId, setAttribute } from "./common/dom.js";
import { memory } from "./common/memory.js";
import { choose, language } from "./common/words.js";

/**
 * Switches between the views. The address names one: #details, or #NAME=… with more for the view. All other addresses
 * show the stage. No element may have a view's name as its id, because browsers would scroll to it.
 * @param {Map<string, HTMLElement>} all The views by their names.
 * @param {(view: string) => void} shown Called with the view that is shown now.
 * @param {() => string} [place] The address to follow, from its # on.
 * @returns {() => void} Call this when there is another view.
 */
export function views(all, shown, place = () => location.hash) {
    const show = () => {
        const name = /^#([\w-]+)/.exec(place())?.[1];
        const view = all.has(name) ? name : "stage";
        for (const [other, element] of all) element.hidden = other !== view;
        setAttribute(document.body, "data-view", view);
        window.scrollTo(0, 0);
        shown(view);
    };
    window.addEventListener("hashchange", show);
    show();
    return show;
}

/**
 * The browser remembers the colours and the language that the user chose.
 * @param {import("./page.js").Source} source
 * @param {() => void} changed
 */
export function looks(source, changed) {
    const theme = /** @type {HTMLSelectElement} */ (byId("theme"));
    const set = () => {
        setAttribute(document.documentElement, "data-theme", theme.value === "system" ? null : theme.value);
        changed();
    };
    window.matchMedia("(prefers-color-scheme: dark)").addEventListener("change", changed);
    // The page around a frame knows its own colours.
    theme.value = memory()?.getItem("theme") ?? document.documentElement.dataset.theme ?? "system";
    theme.addEventListener("change", () => {
        memory()?.setItem("theme", theme.value);
        set();
    });
    set();
    const languages = /** @type {HTMLSelectElement} */ (byId("language"));
    languages.value = language;
    languages.addEventListener("change", () => changeLanguage(source, languages.value));

    for (const button of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("button.language"))) {
        button.hidden = button.lang === language;
        button.addEventListener("click", () => changeLanguage(source, button.lang));
    }
}

/**
 * Loads the page again in another language.
 * @param {import("./page.js").Source} source
 */
async function changeLanguage(source, code) {
    await source.keep?.();
    choose(code);
}
