//! No payment disappears without a report.

use serde_json::Value;
use tally_trials::border::{Break, Fault};
use tally_trials::node::nobody;

use crate::support::{assert_sound, entry, pay, world};

#[test]
#[ignore = "long"]
fn a_cancellation_by_another_copy_is_reported() {
    let (mut world, alice, copy, _) = world();
    let sent = pay(&mut world, alice, &["send", &nobody(1).to_string(), "6"]);
    let by = pay(&mut world, copy, &["cancel", &sent]);
    world.mine(5);
    let said = world.run(alice, &["balance"]);
    assert!(said.notices.iter().any(|notice| notice.starts_with("warning") && notice.contains(&sent)), "{said:?}");
    let ended = entry(&mut world, alice, &sent)["ended"].clone();
    assert_eq!((&ended["reason"], &ended["by"]), (&Value::from("replaced"), &Value::from(by)));
    assert_sound(world);
}

#[test]
#[ignore = "long"]
fn a_late_replacement_reports_what_it_drops() {
    let (mut world, alice, _, _) = world();
    // Spends both coins, so that the next payment needs the change.
    let parent = pay(&mut world, alice, &["send", &nobody(1).to_string(), "70"]);
    let child = pay(&mut world, alice, &["send", &nobody(2).to_string(), "6"]);
    world.fault = Some(Fault { how: Break::Before, call: None, stays_down: false, has_second: false });
    assert_eq!(world.ok(alice, &["bump", &parent, "--yes"])["answer"], "unknown");
    let said = world.run(alice, &["balance"]);
    let is_warning = |notice: &String| notice.contains(&child) && notice.contains("6.00000000 TALLY have not arrived");
    assert!(said.notices.iter().any(is_warning), "{said:?}");
    assert_sound(world);
}

#[test]
fn a_child_is_reported_wherever_the_connection_breaks() {
    let (mut world, alice, copy, _) = world();
    let parent = pay(&mut world, alice, &["send", &nobody(1).to_string(), "70"]);
    let child = pay(&mut world, alice, &["send", &nobody(2).to_string(), "6"]);
    pay(&mut world, copy, &["cancel", &parent]);
    world.mine(1);
    for call in 4..=12 {
        let wallet = world.copy(alice, &format!("broken-at-{call}"));
        world.fault = Some(Fault { how: Break::Before, call: Some(call), stays_down: true, has_second: false });
        world.run(wallet, &["balance"]);
        assert!(entry(&mut world, wallet, &child)["ended"].is_object(), "call {call}");
    }
}

#[test]
#[ignore = "long"]
fn no_advice_is_given_about_a_payment_that_is_replaced_in_the_same_look() {
    let (mut world, alice, _, _) = world();
    let old = pay(&mut world, alice, &["send", &nobody(1).to_string(), "1"]);
    world.fault = Some(Fault { how: Break::Before, call: None, stays_down: false, has_second: false });
    let new = world.ok(alice, &["bump", &old, "--yes"])["txid"].as_str().unwrap().to_owned();
    world.forget();
    let said = world.run(alice, &["balance"]);
    assert!(said.notices[0].contains(&new) && said.notices[0].ends_with("has sent it again"), "{said:?}");
    assert!(said.notices[1].ends_with(&format!("{new}, which pays the same")), "{said:?}");
    assert!(said.notices.iter().all(|notice| !notice.contains("`wallet")), "{said:?}");
    assert_sound(world);
}

#[test]
#[ignore = "long"]
fn a_broken_look_calls_no_paid_payment_lost() {
    let (mut world, alice, copy, _) = world();
    let old = pay(&mut world, alice, &["send", &nobody(1).to_string(), "6"]);
    let new = pay(&mut world, copy, &["bump", &old]);
    world.mine(1);
    // The connection breaks at each call in turn, also at the one that asks what has replaced the payment.
    for call in 1..=12 {
        let file = world.copy(alice, &format!("copy-{call}"));
        world.fault = Some(Fault { how: Break::Before, call: Some(call), stays_down: true, has_second: false });
        let notices = [world.run(file, &["balance"]), world.run(file, &["balance"])].map(|said| said.notices).concat();
        assert!(!notices.iter().any(|notice| notice.contains("is lost")), "call {call}: {notices:?}");
        let is_true = |notice: &String| notice.contains(&format!("{new}, which pays the same"));
        assert!(notices.iter().any(is_true), "call {call}: {notices:?}");
    }
}

#[test]
#[ignore = "long"]
fn forgotten_payments_from_policies_are_sent_again() {
    let (mut world, alice, _, bob) = world();
    let policy = world.ok(alice, &["policy", "add", "box", "me and after(height 5)"]);
    pay(&mut world, bob, &["send", policy["address"].as_str().unwrap(), "40"]);
    world.mine(1);
    let sent = pay(&mut world, alice, &["send", &nobody(1).to_string(), "6", "--from", "box"]);
    world.forget();
    assert!(world.waiting().is_empty());
    world.ok(alice, &["balance"]);
    assert_eq!(world.waiting().iter().map(ToString::to_string).collect::<Vec<_>>(), [sent]);
    assert_sound(world);
}

#[test]
#[ignore = "long"]
fn payments_whose_parent_is_lost_are_reported() {
    let (mut world, alice, _, bob) = world();
    let address = world.address(alice);
    let parent = pay(&mut world, bob, &["send", &address, "50"]);
    world.mine(1);
    // Spends all coins, so that the payment depends on the parent.
    let sent = pay(&mut world, alice, &["send", &nobody(1).to_string(), "max"]);
    world.mine(1);
    world.reorganise(2, |world| drop(pay(world, bob, &["cancel", &parent])));
    let said = world.run(alice, &["balance"]);
    for txid in [&parent, &sent] {
        assert!(said.notices.iter().any(|notice| notice.contains(txid)), "{txid}: {said:?}");
        assert!(entry(&mut world, alice, txid)["ended"].is_object());
    }
    assert_sound(world);
}
