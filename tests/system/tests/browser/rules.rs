//! What the page may do with and without the token, and after a lost connection.

use serde_json::Value;
use tally_system::network::{Net, until};
use tally_system::sight::everything_is_in_sight;

use super::room::RoomPage;

/// The number of controls that can be used, without those that only change what the page shows.
fn usable(room: &RoomPage) -> usize {
    let only_shows = ".looks *, #payments *, #transfers *, #do-scenes, #do-more, .language, #attack-share, #close-block, #fresh-chain, #leave-ending, \
        #whole-hashes, .guess *, #view-hash *, #signed *, \
        #foot *, #view-more *, #view-class *, #latecomers, .tale *, #mission *, #view-missions *, #view-lecture *, #view-notes *";
    room.browser.count(&format!("main :is(button, select, input):not(:disabled):not({only_shows})"))
}

#[test]
fn without_the_token_nothing_can_be_controlled() {
    let room = RoomPage::start(&["--nodes", "2", "--hashrate", "0", "--spacing", "1"]);
    room.visit(&room.web);
    assert_eq!(usable(&room), 0);
    assert_eq!(room.browser.eval("document.getElementById('watching').hidden"), false);
    assert!(room.browser.texts("#watching")[0].starts_with("You are watching."));
    everything_is_in_sight(&room.browser, &[(1280, 720)], "watching");
    let is_whole = "((one) => one.scrollHeight <= one.clientHeight)(document.getElementById('network-answer'))";
    assert_eq!(room.browser.eval(is_whole), true, "the advice is cut off");
    // The server refuses controls, too.
    let before = room.tip(0);
    for token in ["", &"0".repeat(room.token.len())] {
        let post = format!(
            "fetch('/api/control', {{ method: 'POST', headers: {{ 'Content-Type': 'application/json', 'X-Tally-Token': '{token}' }}, \
             body: JSON.stringify({{ action: 'mine', node: 'node-1' }}) }}).then((answer) => answer.status)"
        );
        let status = room.browser.eval(&post);
        assert_eq!(status, 401);
    }
    assert_eq!(room.tip(0), before);

    // The whole address, in the same tab.
    room.visit(&format!("{}/#token={}", room.web, room.token));
    room.sees("controls", || usable(&room) > 10);
    assert_eq!(room.browser.eval("document.getElementById('watching').hidden"), true);
    assert_eq!(room.browser.eval("location.hash"), "", "the token does not stay in the address");
    assert!(!room.browser.eval("document.documentElement.outerHTML").as_str().expect("text").contains(&room.token));
    room.show("details");
    let hash = room.mine(0);
    room.sees("the block", || room.kind(&hash) == "main");
}

#[test]
fn a_page_shows_a_lost_connection() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    let RoomPage { browser, net, web, .. } = room;
    let (code, said) = net.end();
    assert_eq!(code, 0, "{said}");
    until("the page says it", || (browser.eval("document.body.dataset.connection") == "lost").then_some(()));
    assert_eq!(browser.texts("#connection"), ["connection lost; trying again"]);
    assert!(!web.is_empty());
}

/// If a lecturer restarts the network, the page on the projector must continue by itself.
#[test]
fn an_open_page_comes_back_after_a_restart() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0", "--spacing", "1"]);
    let hash = room.mine(0);
    let shown = format!("document.querySelectorAll(\"[data-block='{hash}']\").length");
    room.sees("the block", || room.browser.eval(&shown) == 1);
    let dir = room.dir().to_owned();
    let RoomPage { browser, net, .. } = room;
    assert_eq!(net.end().0, 0);
    until("the page says it", || (browser.eval("document.body.dataset.connection") == "lost").then_some(()));
    let waits = "The network does not answer. This page waits for it.";
    until("the sentence says it", || (browser.texts("#sentence") == [waits]).then_some(()));
    let _net = Net::up(&dir, &[]);
    until("it is live again", || (browser.eval("document.body.dataset.connection") == "live").then_some(()));
    until("it has the chain again", || (browser.eval(&shown) == 1).then_some(()));
    // The token of the page is still valid.
    let pause = "#speeds button[value='0.25']";
    browser.eval(&format!("document.querySelector(\"{pause}\").click()"));
    until("its controls work", || (browser.count(&format!("{pause}[aria-pressed='true']")) == 1).then_some(()));
}

#[test]
fn the_page_loads_nothing_from_elsewhere() {
    let room = RoomPage::open(&["--nodes", "1", "--hashrate", "0"]);
    let loaded = room.browser.eval("performance.getEntriesByType('resource').map((one) => one.name)");
    let loaded: Vec<String> = serde_json::from_value::<Vec<Value>>(loaded)
        .expect("a list")
        .iter()
        .map(|name| name.as_str().expect("text").to_owned())
        .collect();
    assert!(loaded.len() > 5, "{loaded:?}");
    assert!(loaded.iter().all(|name| name.starts_with(&format!("{}/", room.web))), "{loaded:?}");
    room.browser.no_complaints();
}
