//! The network that the audience of the 90-minute lecture takes home.

use serde_json::{Value, json};
use tally_playground::Playground;

const PLAN: &str = include_str!("../../../ui/src/page/course/lecture/plans/90.en.md");

/// The height of the block with each payment, in the order of the payments. Null: it is in no block that counts.
fn heights(playground: &mut Playground, until_ms: u64) -> Vec<(String, Value)> {
    let mut ask =
        |question: Value| -> Value { serde_json::from_str(&playground.call(&question.to_string())).expect("JSON") };
    ask(json!({ "run": { "until_ms": until_ms } }));
    let state = ask(json!({ "state": {} }));
    let payments = state["events"][0]["payments"].as_array().expect("payments");
    payments.iter().map(|one| (one["from"].as_str().unwrap_or_default().to_owned(), one["height"].clone())).collect()
}

/// The notes promise it: both payments are in blocks, and a few seconds later one of them is not.
#[test]
fn one_of_two_payments_is_undone() {
    let link = PLAN.lines().find_map(|line| line.strip_prefix("world: ")).expect("a link");
    let mut playground = Playground::default();
    let world: Value = serde_json::from_str(&playground.call(&json!({ "open": link }).to_string())).expect("JSON");
    let look_at = world["look_at_ms"].as_u64().unwrap_or_else(|| panic!("{link}: {world}"));
    let before = heights(&mut playground, look_at);
    assert!(before.len() == 2 && before.iter().all(|(_, height)| height.is_u64()), "{before:?}");
    let after = heights(&mut playground, look_at + 20_000);
    let undone: Vec<&str> = after.iter().filter(|(_, height)| height.is_null()).map(|(from, _)| &**from).collect();
    assert_eq!(undone, ["alice"], "{after:?}");
}
