//! The playground in the engines of Firefox and Safari. All other tests use Chromium.

use tally_system::webdriver::Engine;

use super::page::Page;
use super::scenes;

/// The page starts from disk, time runs, and a scene plays to its end.
#[track_caller]
fn begins(engine: Engine) {
    let page = Page::start_in(engine);
    page.open("v1&seed=1&nodes=4");
    page.pause(false);
    page.sees("some time", || page.text("#moment-now") != "0:00");
    scenes::play(&page, "fork");
}

#[test]
fn the_playground_works_in_firefox() {
    begins(Engine::Firefox);
}

#[test]
fn the_playground_works_in_safaris_engine() {
    begins(Engine::WebKit);
}

#[test]
#[ignore = "`.ci/run engines` plays all scenes again, which takes minutes"]
fn every_scene_plays_in_firefox() {
    let page = Page::start_in(Engine::Firefox);
    scenes::play_all(&page);
}

#[test]
#[ignore = "`.ci/run engines` plays all scenes again, which takes minutes"]
fn every_scene_plays_in_safaris_engine() {
    let page = Page::start_in(Engine::WebKit);
    scenes::play_all(&page);
}
