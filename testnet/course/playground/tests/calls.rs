//! The questions of the page, answered natively by the code of the module.

use serde_json::{Value, json};
use tally_playground::Playground;

/// A playground with a network.
pub struct Page(Playground);

impl Page {
    pub fn new(settings: Value) -> Page {
        let mut page = Page(Playground::default());
        page.ask(json!({ "new": settings }));
        page
    }

    #[track_caller]
    fn try_ask(&mut self, question: &Value) -> Value {
        serde_json::from_str(&self.0.call(&question.to_string())).expect("JSON")
    }

    /// Asks a question that must not be refused.
    #[track_caller]
    pub fn ask(&mut self, question: Value) -> Value {
        let answer = self.try_ask(&question);
        assert_eq!(answer["error"], Value::Null, "{question}: {answer}");
        answer
    }

    #[track_caller]
    pub fn run(&mut self, until_ms: u64) -> Vec<Value> {
        let answer = self.ask(json!({ "run": { "until_ms": until_ms } }));
        assert_eq!(answer["now_ms"], until_ms);
        answer["events"].as_array().expect("events").clone()
    }

    #[track_caller]
    fn hash(&mut self) -> Value {
        self.ask(json!({ "hash": {} }))["hash"].clone()
    }

    #[track_caller]
    pub fn state(&mut self) -> Value {
        self.ask(json!({ "state": {} }))["events"][0].clone()
    }

    #[track_caller]
    pub fn control(&mut self, control: Value) -> Value {
        let answer = self.ask(json!({ "control": control }));
        assert_eq!(answer["ok"], true, "{answer}");
        answer
    }
}

fn small() -> Page {
    Page::new(json!({ "seed": 7, "nodes": 4, "spacing_seconds": 5 }))
}

/// What a page knows after some events, from the last state on.
fn of_type<'a>(events: &'a [Value], kind: &str) -> Vec<&'a Value> {
    events.iter().filter(|event| event["type"] == kind).collect()
}

#[test]
fn a_page_gets_what_happens() {
    let mut page = small();
    let state = page.state();
    assert_eq!((&state["type"], state["nodes"].as_array().map(Vec::len)), (&json!("state"), Some(4)));
    assert_eq!(state["network"]["spacing_seconds"], 5);
    let events = page.run(60_000);
    for kind in ["block", "tip", "pulse", "payment", "node", "intervals", "shares", "wallets"] {
        assert!(!of_type(&events, kind).is_empty(), "no event of the type {kind}");
    }
    let state = page.state();
    let heights: Vec<&Value> = state["nodes"].as_array().expect("nodes").iter().map(|node| &node["height"]).collect();
    assert!(heights.iter().all(|height| height.as_u64().is_some_and(|height| height > 3)), "{heights:?}");
    assert!(state["links"].as_array().expect("links").iter().all(|link| link["state"] == "up"), "{}", state["links"]);
    assert!(state["blocks"].as_array().expect("blocks").iter().skip(1).all(|block| block["miner"].is_string()));
}

#[test]
fn steps_and_silence_change_nothing() {
    let mut one = small();
    one.ask(json!({ "run": { "until_ms": 45_678, "silent": true } }));
    let mut other = small();
    for until_ms in (0..=45_678).step_by(1_234).chain([45_678]) {
        other.run(until_ms);
    }
    assert_eq!(one.hash(), other.hash());
    let (one, other) = (one.state(), other.state());
    for part in ["nodes", "links", "blocks", "payments", "wallets"] {
        assert_eq!(one[part], other[part], "{part}");
    }
}

#[test]
fn a_link_of_another_version_is_noticed() {
    let mut page = small();
    page.run(20_000);
    let link = page.ask(json!({ "link": {} }))["link"].as_str().expect("a link").to_owned();
    // Another version would have another check value in front.
    let (_, story) = link.split_once('#').expect("a check value");
    let other = ["0000", "0001"].map(|check| format!("{check}#{story}")).into_iter().find(|other| *other != link);
    for (link, is_other) in [(&link, false), (&other.expect("one of two"), true), (&story.to_owned(), false)] {
        page.ask(json!({ "open": link }));
        // The moment of the link is on the way.
        page.run(25_500);
        assert_eq!(page.ask(json!({ "hash": {} }))["is_other"], is_other, "{link}");
    }
}

#[test]
fn a_link_repeats_a_world() {
    let mut page = small();
    page.run(20_000);
    page.control(json!({ "action": "partition", "side": ["node-1", "node-2"] }));
    page.run(40_000);
    page.control(json!({ "action": "pay", "from": "alice", "to": "bob", "amount": "1.5" }));
    page.control(json!({ "action": "heal" }));
    page.run(70_000);
    let answer = page.ask(json!({ "link": {} }));
    let done: Vec<&str> =
        answer["actions"].as_array().expect("a list").iter().filter_map(|one| one["text"].as_str()).collect();
    assert_eq!(
        done,
        ["node-1, node-2 are separated from the others", "alice paid 1.5 TALLY to bob", "all links are healed"]
    );
    let mut other = Page(Playground::default());
    let world = other.ask(json!({ "open": answer["link"] }));
    assert_eq!(
        (&world["now_ms"], &world["look_at_ms"], &world["settings"]["nodes"]),
        (&json!(0), &json!(70_000), &json!(4))
    );
    other.run(30_000);
    // As after a journey through time.
    other.ask(json!({ "follow": answer["link"] }));
    other.run(70_000);
    assert_eq!(page.hash(), other.hash());
    // Who acts, leaves the link.
    let mut third = Page(Playground::default());
    third.ask(json!({ "open": answer["link"] }));
    third.run(30_000);
    third.control(json!({ "action": "mine", "node": "node-3" }));
    third.run(70_000);
    assert_ne!(page.hash(), third.hash());
    assert_eq!(third.ask(json!({ "link": {} }))["actions"].as_array().map(Vec::len), Some(2));
    let refused = third.try_ask(&json!({ "follow": answer["link"] }));
    assert_eq!(refused["error"], "this link belongs to another network");
}

#[test]
fn controls_answer_as_in_the_control_room() {
    let mut page = small();
    page.run(10_000);
    let mined = page.control(json!({ "action": "mine", "node": "node-2", "blocks": 2 }));
    assert_eq!((&mined["node"], &mined["blocks"]), (&json!("node-2"), &json!(2)));
    page.control(json!({ "action": "cut", "a": "node-1", "b": "node-2" }));
    let links = page.state()["links"].clone();
    assert_eq!(links[0], json!({ "a": 0, "b": 1, "state": "cut" }));
    assert_eq!(page.control(json!({ "action": "kill", "node": "node-4" }))["text"], "node-4 is killed and stays down");
    assert_eq!(page.state()["nodes"][3]["running"], false);
    page.control(json!({ "action": "start", "node": "node-4" }));
    assert_eq!(page.state()["nodes"][3]["running"], true);
    page.control(json!({ "action": "speed", "factor": 0.25 }));
    assert_eq!(page.state()["speed"], 0.25);
    page.control(json!({ "action": "selfish", "share": 0.4 }));
    page.control(json!({ "action": "stop_selfish" }));
}

#[test]
fn refusals_name_the_cause() {
    let mut page = Page(Playground::default());
    let refused =
        |page: &mut Page, question: Value| page.try_ask(&question)["error"].as_str().unwrap_or("nothing").to_owned();
    assert_eq!(refused(&mut page, json!({ "state": {} })), "there is no network yet");
    assert!(refused(&mut page, json!({ "dance": {} })).contains("unknown variant `dance`"));
    assert!(refused(&mut page, json!({ "new": { "nodes": 501 } })).contains("nodes must be from 1 to 500"));
    assert!(refused(&mut page, json!({ "open": "nonsense" })).contains("link"));
    let mut page = small();
    let mut control = |control: Value| refused(&mut page, json!({ "control": control }));
    assert!(control(json!({ "action": "mine", "node": "node-5" })).contains("there is no node \"node-5\""));
    assert!(
        control(json!({ "action": "pay", "from": "alice", "to": "zoe", "amount": "1" })).contains("no person \"zoe\"")
    );
    assert!(
        control(json!({ "action": "pay", "from": "alice", "to": "bob", "amount": "much" })).contains("not an amount")
    );
    assert!(control(json!({ "action": "start", "node": "node-1" })).contains("already running"));
    assert!(control(json!({ "action": "attack", "share": 1.5, "confirmations": 3 })).contains("from 0 to 1"));
    assert!(control(json!({ "action": "heal", "a": "node-1" })).contains("two ends"));
    assert_eq!(control(json!({ "action": "lock", "locked": true })), "a simulated network does not have this control");
}

#[test]
fn a_payment_cannot_choose_its_fee() {
    let mut page = small();
    for (field, value) in [("fee_rate", json!("2.5")), ("confirm_within", json!(1))] {
        let control = json!({ "action": "pay", "from": "alice", "to": "bob", "amount": "1", field: value });
        let answer = page.try_ask(&json!({ "control": control }));
        assert_eq!(answer["error"], "a simulated network does not have this control", "{field}");
    }
}

#[test]
fn a_node_shows_what_it_knows() {
    let mut page = small();
    page.run(60_000);
    let inside = page.ask(json!({ "inside": { "node": 1 } }));
    assert_eq!(inside["peers"].as_array().map(Vec::len), Some(2), "{inside}");
    let height = page.state()["nodes"][1]["height"].clone();
    assert_eq!(inside["chain"][0]["height"], height);
    let messages = inside["messages"].as_array().expect("messages");
    assert!(messages.len() > 10);
    for message in messages {
        let text = message["text"].as_str().expect("a text");
        assert!(text.ends_with(['.', '?']) && text.len() < 160, "{text}");
    }
    let refused = page.try_ask(&json!({ "inside": { "node": 99 } }));
    assert!(refused["error"].as_str().is_some_and(|error| error.contains("there is no node 100")), "{refused}");
}

#[test]
fn nodes_judge_a_changed_block() {
    let mut page = small();
    page.run(60_000);
    let state = page.state();
    let tip = state["nodes"][0]["tip"].clone();
    let before = page.hash();
    let block = page.ask(json!({ "block": tip }));
    assert_eq!(block["hash"], tip);
    let header = block["header"].as_str().expect("hex");
    let mut offer = |header: &str| {
        let control = json!({ "action": "offer", "block": tip, "header": header, "coinbase": block["coinbase"] });
        page.control(control)["verdicts"].as_array().expect("verdicts").clone()
    };
    assert!(offer(header).iter().all(|verdict| verdict["reason"].is_null()), "it is their own block");
    // Another Merkle root, in bytes 36 to 67 of the header.
    let changed = format!("{}{}{}", &header[..72], "00".repeat(32), &header[136..]);
    let verdicts = offer(&changed);
    assert_eq!(verdicts.len(), 4);
    let reason = verdicts[0]["reason"].as_str().expect("a reason");
    assert!(reason.contains("HDR-01") || reason.contains("BLK-02"), "{reason}");
    assert_eq!(page.hash(), before, "asking changes nothing");
}

#[test]
fn a_signature_is_for_one_payment() {
    let mut page = small();
    page.run(10_000);
    let before = page.hash();
    let payment = json!({ "action": "sign", "from": "alice", "to": "bob", "amount": "5" });
    let signed = page.control(payment.clone());
    let mut check = |to: &str, amount: &str| {
        let (transaction, output) = (&signed["transaction"], &signed["output"]);
        let control =
            json!({ "action": "check", "transaction": transaction, "output": output, "to": to, "amount": amount });
        page.control(control)["reason"].as_str().map(|reason| reason[..5].to_owned())
    };
    assert_eq!(check("bob", "5"), None);
    assert_eq!(check("bob", "50"), Some("IN-06".to_owned()));
    assert_eq!(check("carol", "5"), Some("IN-06".to_owned()));
    let mut forged = payment;
    forged["by"] = json!("bob");
    assert_eq!(page.control(forged)["refused"], "no key of this wallet can sign it");
    assert_eq!(page.hash(), before, "nothing was sent");
}

#[test]
fn a_lab_grows_part_by_part() {
    let mut page = Page(Playground::default());
    let mut part =
        |part: u32| page.ask(json!({ "lab": { "name": "double-spend", "settings": { "share": 0.2 }, "part": part } }));
    let theory = part(0);
    let series = theory["plot"]["series"].as_array().expect("series");
    assert_eq!(series.iter().filter(|line| line["is_line"] == true).count(), 2);
    assert_eq!(theory["setting"]["value"], 0.2);
    let dots = |answer: &Value| answer["plot"]["series"][2]["points"].as_array().map(Vec::len);
    assert_eq!((dots(&theory), dots(&part(1))), (Some(0), Some(10)));
    assert_eq!(part(2)["part"], 2);
    let refused = page.try_ask(&json!({ "lab": { "name": "gold" } }));
    assert_eq!(refused["error"], "there is no lab \"gold\"; there are double-spend, selfish, latency, partition");
}
