//! Is everything in sight? On the sizes of projectors no part of the stage may be cut off. On a phone one scrolls, but never sideways.

use serde_json::{Value, json};

use crate::webdriver::Browser;

/// Projectors, a phone, and a projector at a zoom of 200 %.
pub const SIZES: [(u32, u32); 5] = [(1280, 720), (1366, 768), (1920, 1080), (390, 844), (640, 360)];

/// The parts of the stage that are too small for a finger, or cut off: beyond the window, behind the row at the bottom, or beyond a part around them that hides what does not fit.
const CUT_OFF: &str = r##"(() => {
    const scrolls = matchMedia("(max-width: 48rem), (max-height: 34rem), (max-aspect-ratio: 1/1)").matches;
    const wanted = `:is(#stage, #foot, .screen, #view-notes) :is(button, a, select, input, legend, label),
        :is(#scene, #foot, .screen) :is(p, h1), #sentence, #question :is(.text, .tally b)`;
    const foot = [...document.querySelectorAll(".foot")].find((one) => one.checkVisibility({ visibilityProperty: true }));
    const isIn = (box, around) => box.left > around.left - 2 && box.right < around.right + 2 && box.top > around.top - 2 && box.bottom < around.bottom + 2;
    const window = { left: 0, right: innerWidth, top: scrolls ? -Infinity : 0, bottom: scrolls ? Infinity : innerHeight };
    return [...document.querySelectorAll(wanted)].filter((one) => {
        const box = one.getBoundingClientRect();
        if (!one.checkVisibility({ visibilityProperty: true }) || box.width === 0) return false;
        // A finger needs 44 pixels.
        if (scrolls && one.tagName === "BUTTON" && box.height < 43.9) return true;
        if (!isIn(box, window)) return true;
        if (!scrolls && foot && !foot.contains(one) && box.bottom > foot.getBoundingClientRect().top + 2) return true;
        for (let up = one.parentElement; up !== document.body; up = up.parentElement) {
            if (scrolls && up.matches(".screen")) break;
            if (getComputedStyle(up).overflow !== "visible" && !isIn(box, up.getBoundingClientRect())) return true;
        }
        return false;
    }).map((one) => `${one.tagName} ${one.id} ${one.textContent}`);
})()"##;

/// Fails if a part of the stage is cut off in one of these sizes. The window has the first one afterwards.
#[track_caller]
pub fn everything_is_in_sight(browser: &Browser, sizes: &[(u32, u32)], when: &str) {
    for (width, height) in sizes.iter().chain(sizes.first()) {
        let size = json!({ "width": width, "height": height, "deviceScaleFactor": 1, "mobile": false });
        browser.devtools("Emulation.setDeviceMetricsOverride", &size);
        // The text gets smaller until it fits, in the next frame.
        browser.next_frame();
        let cut_off: Value = browser.eval(CUT_OFF);
        assert_eq!(cut_off, json!([]), "{when}, {width} x {height}");
    }
}
