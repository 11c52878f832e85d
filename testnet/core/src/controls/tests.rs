use serde_json::{Value, json};

use super::Action;
use crate::answer::Answer;
use crate::languages::Language;

fn text(control: &str, answer: Value) -> Value {
    let answer = serde_json::from_value(answer).expect("an answer");
    serde_json::from_str::<Action>(control).expect("a control").reply(&answer)["text"].take()
}

fn paid(amount: &str, language: &str) -> String {
    let control = json!({ "action": "pay", "from": "alice", "to": "bob", "amount": amount });
    let action: Action = serde_json::from_value(control).expect("a control");
    action.said(&Answer::Done {}).in_language(Language::find(language).expect("a language"))
}

#[test]
fn the_answer_makes_a_sentence_more_exact() {
    let mine = |answer| text(r#"{"action": "mine", "node": "node-1"}"#, answer);
    assert_eq!(mine(json!({})), "node-1 mined a block");
    assert_eq!(
        mine(json!({ "node": "node-1", "hash": "0".repeat(64), "height": 9, "blocks": 1 })),
        "node-1 mined block 9"
    );
    assert_eq!(
        mine(json!({ "node": "node-1", "hash": "0".repeat(64), "height": 9, "blocks": 3 })),
        "node-1 mined 3 blocks, the last is block 9"
    );
    let speed = |answer| text(r#"{"action": "speed", "factor": 0.57}"#, answer);
    assert_eq!(speed(json!({})), "all miners work at 57 % of their hash rates");
    let held = json!({ "factor": 0.57, "attack_waits": true, "nobody_mines": true });
    assert_eq!(speed(held), "after the attack, all miners work at 57 % of their hash rates");
    let pay = |answer| text(r#"{"action": "pay", "from": "alice", "to": "bob", "amount": "2.50"}"#, answer);
    assert_eq!(pay(json!({})), "alice paid 2.5 TALLY to bob");
    assert!(pay(json!({ "txid": "77", "fee": 5, "answer": "unknown" })).to_string().contains("may have been sent"));
}

#[test]
fn every_form_of_an_amount_has_one_unit() {
    for typed in ["2.5", " 2.50000000 TALLY", "250000000notch"] {
        assert_eq!(paid(typed, "en"), "alice paid 2.5 TALLY to bob", "{typed}");
    }
    assert_eq!(paid("max ", "en"), "alice paid max to bob");
}

#[test]
fn a_german_sentence_has_a_decimal_comma() {
    assert_eq!(paid("1.125", "de"), "alice hat 1,125 TALLY an bob gezahlt");
    assert_eq!(paid("0.00000001", "de"), "alice hat 0,00000001 TALLY an bob gezahlt");
    assert_eq!(paid("1000", "de"), "alice hat 1000 TALLY an bob gezahlt");
}
