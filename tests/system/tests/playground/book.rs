//! A chapter of the book that carries the playground, opened from disk.

use std::fs;
use std::path::Path;

use super::page::Page;

/// What mdBook makes of `[Which one stays?](playground.md#scenes "#scene=fork")`.
const CHAPTER: &str = r##"<!doctype html><meta charset="utf-8">
<main><p><a href="../playground.html#scenes" title="#scene=fork">Which one stays?</a></p></main>
<script src="../player.js"></script>"##;

#[test]
fn a_chapter_runs_its_scene_on_request() {
    let page = Page::start();
    let site = tempfile::tempdir().expect("a directory");
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs/player.js");
    fs::copy(script, site.path().join("player.js")).expect("the script of the book");
    fs::copy(page.file(), site.path().join("play.html")).expect("the playground");
    fs::create_dir(site.path().join("labs")).expect("made");
    let chapter = site.path().join("labs/chapter.html");
    fs::write(&chapter, CHAPTER).expect("written");

    page.browser.open(&format!("file://{}", chapter.display()));
    assert_eq!(page.browser.count("iframe"), 0, "2 MB must not load by themselves");
    page.click(".player .start");
    page.browser.enter(".player iframe");
    page.sees("the button of the scene", || page.browser.texts("#go") == ["Both find one"]);
    page.browser.no_complaints();
}
