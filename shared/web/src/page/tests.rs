use maud::html;

use super::{Frame, Link};

const LINKS: [Link<'static>; 2] = [Link { href: "/", text: "Tip" }, Link { href: "/mempool", text: "Mempool" }];

fn frame(title: &str) -> Frame<'_> {
    Frame { site: "node-1", title, links: &LINKS, here: "/mempool", script: Some("/room.js"), style: None }
}

#[test]
fn text_is_escaped_everywhere() {
    let hostile = "<script>alert(1)</script>";
    let page = frame(hostile).around(&html! {}, &html! {}, &html! { p title=(hostile) { (hostile) } }).into_string();
    assert!(!page.contains(hostile), "{page}");
    assert_eq!(page.matches("&lt;script&gt;").count(), 3);
}

#[test]
fn the_page_that_is_shown_is_marked() {
    let page = frame("Mempool").around(&html! {}, &html! {}, &html! {}).into_string();
    assert_eq!(page.matches("aria-current").count(), 1);
    assert!(page.contains(r#"<a href="/mempool" aria-current="page">"#), "{page}");
}

#[test]
fn everything_comes_from_this_server() {
    let page = frame("Tip").around(&html! {}, &html! {}, &html! {}).into_string();
    assert!(!page.contains("http:") && !page.contains("https:") && !page.contains("//"), "{page}");
    assert!(!page.contains("style="), "the content security policy forbids styles within pages");
}
