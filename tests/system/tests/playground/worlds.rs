//! Networks are repeated exactly: after a journey through time, by their links, and on the command line.

use serde_json::Value;
use tally_playground::Playground;
use tally_system::network::testnet;

use super::page::{Moment, Page};

/// The hash of a link's moment, from the module's code in this process.
fn native(link: &str) -> String {
    let mut playground = Playground::default();
    let mut ask =
        |question: Value| -> Value { serde_json::from_str(&playground.call(&question.to_string())).expect("JSON") };
    let world = ask(serde_json::json!({ "open": link }));
    ask(serde_json::json!({ "run": { "until_ms": world["look_at_ms"], "silent": true } }));
    ask(serde_json::json!({ "hash": {} }))["hash"].as_str().expect("a hash").to_owned()
}

/// The same from `testnet lab replay`.
fn command_line(link: &str) -> String {
    let output = testnet(["lab", "replay", "--json", link]).output().expect("the program starts");
    let answer: Value = serde_json::from_slice(&output.stdout)
        .unwrap_or_else(|_| panic!("no JSON: {}", String::from_utf8_lossy(&output.stderr)));
    answer["hash"].as_str().expect("a hash").to_owned()
}

#[test]
fn time_goes_back_and_forward_again() {
    let page = Page::start();
    page.open("v1&seed=7&nodes=12&spacing=5");
    page.click("#paces button[value='60']");
    page.pause(false);
    page.sees("five minutes", || {
        page.text("#moment-end")
            .split(':')
            .next()
            .is_some_and(|minutes| minutes.parse::<u64>().is_ok_and(|minutes| minutes >= 5))
    });
    page.pause(true);
    page.travel(240_000);
    let Moment { link, hash } = page.moment();
    page.travel(60_000);
    assert_ne!(page.moment().hash, hash);
    // Something happens that belongs to another ending.
    page.travel(240_000);
    assert_eq!(page.moment().hash, hash, "after a jump back and forward");
    assert_eq!(native(&link), hash, "natively");
    assert_eq!(command_line(&link), hash, "on the command line");
    page.open(&link);
    page.sees("the moment of the link", || page.text("#moment-now") == "4:00");
    assert_eq!(page.moment().hash, hash, "in another page");
    page.browser.no_complaints();
}

#[test]
fn what_somebody_did_is_in_the_link() {
    let page = Page::start();
    page.open("v1&seed=3&nodes=6&spacing=4");
    page.click("#paces button[value='10']");
    page.pause(false);
    page.click("#do-split");
    page.click("#do-heal");
    page.sees("no cut link", || page.browser.count("#do-heal[hidden]") == 1);
    page.pause(true);
    let Moment { link, hash } = page.moment();
    assert!(link.contains("partition") && link.contains("heal"), "{link}");
    assert_eq!(native(&link), hash);
    page.browser.no_complaints();
}

#[test]
fn a_link_of_another_version_is_noticed() {
    let page = Page::start();
    let story = "v1&seed=3&nodes=4&do=9:partition-1..2,21:heal&at=20";
    let check = native(story)[..4].to_owned();
    let other = if check == "0000" { "0001" } else { "0000" };
    page.open(&format!("{other}%23{story}"));
    page.sees("a warning", || page.browser.count("#trouble:not([hidden])") == 1);
    page.open(&format!("{check}%23{story}"));
    page.sees("the moment of the link", || page.text("#moment-now") == "0:20");
    // The hash is asked for after the link was compared.
    page.moment();
    assert_eq!(page.browser.count("#trouble:not([hidden])"), 0);
    let address = page.browser.eval("location.hash");
    assert!(address.as_str().is_some_and(|address| address.contains("21:heal")), "what comes next is lost: {address}");
    page.browser.no_complaints();
}
