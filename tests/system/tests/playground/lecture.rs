//! A lecture in the playground. Some steps have a network of their own, and the others are in the one where the lecture began.

use super::page::Page;

const FORWARD: &str = "\u{E00F}";
const BACK: &str = "\u{E00E}";

#[test]
fn a_lecture_comes_back_to_its_network() {
    let page = Page::start();
    page.open("v1&seed=7&nodes=5");
    page.browser.eval("void (location.hash = 'lecture=90&step=14')");
    page.sees("the question", || page.browser.count("#lecture-said") == 1 && page.text("#lecture-place") == "14 / 15");
    page.browser.press(FORWARD);
    page.sees("the network to take home", || {
        page.browser.count("#network [data-node]") == 6 && page.text("#moment-now") == "1:24"
    });
    page.browser.press(FORWARD);
    page.sees("time runs", || page.text("#run") == "Pause");
    page.browser.press(BACK);
    page.sees("the network of the lecture", || page.browser.count("#network [data-node]") == 5);
    let address = page.browser.eval("location.hash");
    let address = address.as_str().expect("text");
    assert!(address.starts_with("#lecture=90&step=14&v1&seed=7&nodes=5"), "{address}");
    page.open("lecture=90&step=5&v1&seed=7&nodes=5");
    page.sees("its scene, after the page was loaded again", || {
        page.browser.eval("document.body.dataset.scene") == "payment" && page.browser.count("#network [data-node]") == 5
    });
    page.browser.no_complaints();
}
