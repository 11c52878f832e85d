//! Every scene plays to its end.

use std::time::Duration;

use tally_system::sight::{SIZES, everything_is_in_sight};

use super::page::Page;

/// Scenes wait for blocks, which come by chance.
const LIMIT: Duration = Duration::from_secs(120);

#[test]
fn every_scene_plays_to_its_end() {
    let page = Page::start();
    play_all(&page);
}

pub fn play_all(page: &Page) {
    for name in scenes(page) {
        play(page, &name);
    }
}

fn scenes(page: &Page) -> Vec<String> {
    page.open("");
    everything_is_in_sight(&page.browser, &SIZES[..3], "the first screen");
    page.click("#view-start a");
    everything_is_in_sight(&page.browser, &SIZES[..3], "more");
    page.click("#view-more a[href='#']");
    page.click("#do-scenes");
    everything_is_in_sight(&page.browser, &SIZES[..3], "the choice of scenes");
    let names =
        page.browser.eval("[...document.querySelectorAll('#more-scenes a')].map((one) => one.hash.split('=')[1])");
    let names: Vec<String> = serde_json::from_value(names).expect("names");
    assert!(names.len() >= 8, "{names:?}");
    names
}

/// Presses the scene's button whenever that is possible, until its end.
pub fn play(page: &Page, name: &str) {
    page.open(&format!("scene={name}"));
    page.sees(name, || page.browser.eval("document.body.dataset.scene") == name);
    page.sees_within(LIMIT, &format!("the end of the scene {name}"), || {
        // Some scenes choose how fast time passes. In the others, what they wait for comes sooner like this.
        page.browser.eval(
            "(() => { const [go, usual, fast] = ['#again[hidden] ~ #go:not([hidden])', \
             \"#paces [value='1'][aria-pressed='true']\", \"#paces [value='60']\"].map((one) => document.querySelector(one)); \
             if (go) go.click(); else if (usual) fast.click(); })()",
        );
        page.browser.count("#again:not([hidden])") == 1
    });
    assert_eq!(page.browser.texts("#scene .bad"), [""], "{name}");
    page.browser.no_complaints();
}

/// Each scene, whenever it waits for the audience, on all sizes of screens. In German, because its words are longer.
#[test]
fn scenes_are_in_sight_on_every_screen() {
    let page = Page::start();
    for name in scenes(&page) {
        page.open_in("de", &format!("scene={name}"));
        let mut is_over = false;
        while !is_over {
            page.sees_within(LIMIT, &name, || {
                // By chance, the race of an attack can last for many minutes.
                page.browser
                    .eval("void document.querySelector(\"#stage:has(.attacked) #paces [value='60']\")?.click()");
                page.browser.count("#go:not([hidden])") == 1
            });
            let when = format!("{name}: {}", page.text("#said"));
            everything_is_in_sight(&page.browser, &SIZES, &when);
            is_over = page.browser.count("#again:not([hidden])") == 1;
            if !is_over {
                page.click("#go");
            }
        }
    }
}

/// In this network two blocks compete when the scene begins, and soon a third one did.
#[test]
fn a_fork_begins_with_one_history() {
    let page = Page::start();
    page.open("v1&do=5:mine-3&at=5.1");
    page.click("#do-scenes");
    page.click("[data-scene='fork']");
    for text in ["Both find one", "To the question", "Let the miners work", "Show the answer"] {
        page.sees_within(LIMIT, text, || page.browser.texts("#go:not([hidden])") == [text]);
        page.click("#go");
    }
    page.sees_within(LIMIT, "the end", || page.browser.count("#again:not([hidden])") == 1);
    assert!(page.text("#said").starts_with("The next block was built on"));
}

#[test]
fn labs_measure_and_a_node_shows_its_messages() {
    let page = Page::start();
    for lab in ["double-spend", "selfish", "latency", "partition"] {
        page.open(&format!("lab={lab}"));
        page.sees("three measurements", || {
            page.text("#lab-state")
                .split(' ')
                .next()
                .is_some_and(|parts| parts.parse::<u32>().is_ok_and(|parts| parts >= 3))
        });
    }
    page.open("v1&seed=1&nodes=5");
    page.pause(false);
    page.click("#network [data-node='node-2']");
    page.sees("messages", || page.browser.count("#inside-list article") > 5);
    page.browser.no_complaints();
}
