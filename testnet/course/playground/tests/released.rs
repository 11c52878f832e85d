//! Links and controls as released versions write them. People have them in slides and scripts, so these texts never
//! change. Add to them.

use serde_json::{Value, json};
use tally_sim::play::Story;
use tally_testnet_core::controls::Action;

use crate::calls::Page;

const SETTINGS: &str = "v1&seed=7&nodes=6&spacing=1&halflife=30&delay=100&payments=12&people=4&shares=100x5,50&old=1";

/// Every kind of action, with and without the fields that may be missing.
const DO: &str = "\
    1:mine-3,2.5:pay-alice-bob-2.5,3:pay-bob-miner-0.00123456-6,4:share-2-250,5:speed-50,6:speed-100,7:cut-1-2,\
    8:heal-1-2,9.001:partition-1..3-5,10:heal,11:kill-4,12:start-4,13:attack-60-2-steps,14:go,15:endattack,\
    16:attack-35-6,17:endattack,18:selfish-40,19:endselfish,20:eclipse-3,21:endeclipse,200:minewrong-6,201:upgrade-6";

/// The start of the same in its packed form, if 200 further actions heal all links.
const PACKED: &str =
    "78-gCruBBdSj6BMAADxKGz6BFep9A-U-gakn0EBn0FBn0n6nzmn0Ic-hLn0K-Sz6Fz6GT6FY7J9DJ9DdE-h0-h6n0QBZZxKz6I2";

#[test]
fn both_forms_of_a_link_stay() {
    let readable = format!("3f9a#{SETTINGS}&do={DO}&at=205");
    assert_eq!(readable.parse::<Story>().expect("a good link").to_string(), readable);
    let long: Story = format!("{SETTINGS}&do={DO}{}&at=205", ",201:heal".repeat(200)).parse().expect("a good link");
    let packed = format!("{SETTINGS}&packed={PACKED}{}AAY&at=205", "AAa".repeat(199));
    assert_eq!(long.to_string(), packed);
    assert_eq!(packed.parse(), Ok(long));
}

#[test]
fn controls_become_the_same_words_in_a_link() {
    let controls = [
        (r#"{"action": "mine", "node": "node-3", "blocks": 2}"#, "mine-3,0:mine-3"),
        (r#"{"action": "pay", "from": "alice", "to": "bob", "amount": "2.50 TALLY"}"#, "pay-alice-bob-2.5"),
        (r#"{"action": "pay", "from": "bob", "to": "miner", "amount": "1", "node": "node-4"}"#, "pay-bob-miner-1-4"),
        (r#"{"action": "share", "node": "node-2", "share": 250}"#, "share-2-250"),
        (r#"{"action": "limit", "node": "node-1", "rate": 0}"#, "share-1-0"),
        (r#"{"action": "speed", "factor": 0.574}"#, "speed-57"),
        (r#"{"action": "cut", "a": "node-2", "b": "node-1"}"#, "cut-2-1"),
        (r#"{"action": "heal", "a": "node-1", "b": "node-2"}"#, "heal-1-2"),
        (r#"{"action": "partition", "side": ["node-1", "node-2", "node-4"]}"#, "partition-1..2-4"),
        (r#"{"action": "heal"}"#, "heal"),
        (r#"{"action": "restart", "node": "node-2"}"#, "kill-2,0:start-2"),
        (r#"{"action": "upgrade", "node": "node-4"}"#, "upgrade-4"),
        (r#"{"action": "attack", "share": 0.29, "confirmations": 2, "steps": true}"#, "attack-29-2-steps"),
        (r#"{"action": "stop_attack"}"#, "endattack"),
        (r#"{"action": "selfish", "share": 0.4}"#, "selfish-40"),
        (r#"{"action": "stop_selfish"}"#, "endselfish"),
        (r#"{"action": "eclipse", "node": "node-3"}"#, "eclipse-3"),
        (r#"{"action": "end_eclipse"}"#, "endeclipse"),
    ];
    let mut page = Page::new(json!({ "nodes": 4, "old_rules": 1 }));
    for (control, _) in controls {
        page.control(serde_json::from_str(control).expect("JSON"));
    }
    let link = page.ask(json!({ "link": {} }))["link"].take();
    let words = controls.map(|(_, words)| format!("0:{words}")).join(",");
    assert!(link.as_str().is_some_and(|link| link.ends_with(&format!("&do={words}&at=0"))), "{link}");
    // The world has noted exactly what its link says.
    page.ask(json!({ "follow": link }));
}

/// Requests of `POST /api/control`, with all their fields.
const REQUESTS: &str = r#"[
    {"action": "mine", "node": "node-1"}, {"action": "mine", "node": "node-1", "blocks": 3},
    {"action": "pay", "from": "alice", "to": "bob", "amount": "2.5"},
    {"action": "pay", "from": "alice", "to": "bob", "amount": "max", "node": "node-2"},
    {"action": "limit", "node": "node-1", "rate": 50000.0}, {"action": "speed", "factor": 0.25},
    {"action": "cut", "a": "node-1", "b": "node-2"}, {"action": "slow", "a": "node-1", "b": "node-2", "seconds": 1.5},
    {"action": "heal"}, {"action": "heal", "a": "node-1", "b": "node-2"}, {"action": "partition", "side": ["node-1", "Mia"]},
    {"action": "kill", "node": "node-1"}, {"action": "start", "node": "node-1"}, {"action": "restart", "node": "node-1"},
    {"action": "upgrade", "node": "node-4"}, {"action": "mine_wrong", "node": "node-4"},
    {"action": "attack", "share": 0.6, "confirmations": 2, "steps": true}, {"action": "go_on"}, {"action": "stop_attack"},
    {"action": "offer", "block": "00000b6e724c44ef9ae062e472ccc3e6a8ba7f473f4d906436f602197e872aaa",
        "header": "01", "coinbase": "02", "payments": [[1, "03"]]},
    {"action": "sign", "from": "alice", "to": "bob", "amount": "5", "by": "bob"},
    {"action": "check", "transaction": "04", "output": 0, "to": "bob", "amount": "50"},
    {"action": "ask", "question": "When?", "answers": ["Now", "Never"]}, {"action": "answer"}, {"action": "answer", "right": 1},
    {"action": "coins", "amount": "5"}, {"action": "lock", "locked": true}, {"action": "tap", "taps": true},
    {"action": "arm", "side": ["Mia"]}, {"action": "mute", "name": "Mia"}, {"action": "cheat", "forged": true}
]"#;

#[test]
fn requests_are_read_and_written_as_before() {
    let read = |text: &str| json!(serde_json::from_str::<Vec<Action>>(text).expect("good requests"));
    assert_eq!(read(REQUESTS), serde_json::from_str::<Value>(REQUESTS).expect("JSON"));
    let short = read(r#"[{"action": "attack", "share": 0.6, "confirmations": 2}, {"action": "cheat"}]"#);
    assert_eq!((&short[0]["steps"], &short[1]["forged"]), (&json!(false), &json!(false)));
}
