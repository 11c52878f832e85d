//! Sequences in which a wallet that only stores transactions pays twice, or says something false.

use std::fs;

use serde_json::{Value, json};
use tally_testing::skip;
use tally_trials::border::{Break, Fault};
use tally_trials::ledger::Ledger;
use tally_trials::node::nobody;
use tally_trials::view::list;
use tally_trials::world::{Light, WalletId, World};
use tally_wallet_library::files::failpoint;

use crate::support::{TALLY, assert_sound, entry, pay, world};

pub const CUT: Option<Fault> = Some(Fault { how: Break::Before, call: None, stays_down: false, has_second: false });

/// Somebody who gets neither rewards nor other payments.
pub fn shop(number: u8) -> String {
    nobody(100 + number).to_string()
}

/// What the shops have got when all wallets have looked, and nothing waits.
#[track_caller]
pub fn assert_got(mut world: World, tally: &[u64]) {
    world.settle();
    let ledger = Ledger::read(&world.node);
    let got: Vec<u64> = (0..).zip(tally).map(|(number, _)| ledger.at(&shop(number))).collect();
    assert_eq!(got, tally.iter().map(|tally| tally * TALLY).collect::<Vec<_>>(), "{}", world.script.text());
    assert_sound(world);
}

pub fn one_coin() -> (World, WalletId) {
    let mut world = World::new(53);
    let alice = world.alice();
    world.fund(alice, 1);
    (world, alice)
}

pub fn hex_of(world: &World, txid: &str) -> Value {
    world.node.call("getrawtransaction", &[json!(txid), json!(0)])
}

/// A block from a miner who has heard of one transaction only.
pub fn mine_only(world: &mut World, hex: Value) {
    world.forget();
    world.node.call("sendrawtransaction", &[hex]);
    world.mine(1);
}

pub fn status(world: &mut World, wallet: WalletId, purpose: &str) -> Value {
    world.ok(wallet, &["orders", "--purpose", purpose])[0]["status"].clone()
}

#[test]
#[ignore = "long"]
fn cancel_never_sends_the_payment() {
    for light in [Light::Never, Light::Always] {
        let (mut world, alice) = one_coin();
        world.light = light;
        let wrong = pay(&mut world, alice, &["send", &shop(0), "9"]);
        world.forget();
        for command in [&["cancel", &wrong, "--dry-run"][..], &["bump", &wrong, "--dry-run"], &["orders"]] {
            world.ok(alice, command);
            assert_eq!(world.waiting(), [], "{command:?}");
        }
        let cancellation = pay(&mut world, alice, &["cancel", &wrong]);
        assert_eq!(pay(&mut world, alice, &["cancel", &wrong]), cancellation, "a second time it pays no second fee");
        assert_got(world, &[0]);
    }
}

#[test]
#[ignore = "long"]
fn a_cancellation_outbids_what_the_node_has() {
    let (mut world, alice) = one_coin();
    let phone = world.copy(alice, "phone");
    let payment = pay(&mut world, alice, &["send", &shop(0), "1", "--fee-rate", "3"]);
    let rival = pay(&mut world, phone, &["cancel", &payment]);
    world.fault = CUT;
    pay(&mut world, alice, &["cancel", &rival]);

    world.ok(alice, &["cancel", &payment, "--yes"]);
    assert_got(world, &[0]);
}

#[test]
fn a_killed_send_is_repeated_once() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (mut world, alice, ..) = world();
    for (number, crash) in (0..).zip([("payment.written", 1), ("payment.sent", 1), ("file.done", 1)]) {
        world.ok(alice, &["balance"]);
        world.crash = Some(crash);
        assert!(world.run(alice, &["send", &shop(number), "1", "--yes"]).result.is_err());
        world.mine(1);
        assert_eq!(world.ok(alice, &["send", &shop(number), "1", "--yes"])["repeated"], true, "{crash:?}");
    }
    // It is reported, so an equal command is a second payment.
    pay(&mut world, alice, &["send", &shop(0), "1"]);
    assert_got(world, &[2, 1, 1]);
}

#[test]
#[ignore = "long"]
fn again_repeats_only_its_own_unreported_order() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (mut world, alice, ..) = world();
    let send = ["send", &shop(0), "1"];
    let first = pay(&mut world, alice, &send);
    world.crash = Some(("payment.sent", 1));
    world.run(alice, &["bump", &first, "--yes"]);
    assert_eq!(world.ok(alice, &["retry", "1", "--yes"])["repeated"], true);
    let again = [&send[..], &["--again"]].concat();
    world.fault = CUT;
    assert_eq!(pay(&mut world, alice, &again), pay(&mut world, alice, &again));
    assert_got(world, &[2]);
}

#[test]
#[ignore = "long"]
fn a_forgetful_node_puts_no_reported_payment_in_doubt() {
    let (mut world, alice) = one_coin();
    pay(&mut world, alice, &["send", &shop(0), "1"]);
    world.forget();
    assert_eq!(world.ok(alice, &["orders", "--background"])[0]["in_doubt"], false);
    let notices = world.run(alice, &["balance"]).notices;
    assert!(matches!(&notices[..], [note] if note.ends_with("has sent it again")), "{notices:?}");
    pay(&mut world, alice, &["send", &shop(0), "1"]);
    assert_got(world, &[2]);
}

#[test]
#[ignore = "long"]
fn a_refused_replacement_cancels_nothing() {
    let (mut world, alice) = one_coin();
    let cheap = world.ok(alice, &["send", &shop(1), "1", "--dry-run"]);
    pay(&mut world, alice, &["send", &shop(0), "2", "--purpose", "rent", "--fee-rate", "5"]);
    assert!(world.run(alice, &["broadcast", cheap["hex"].as_str().unwrap(), "--replace"]).result.is_err());
    assert_eq!(status(&mut world, alice, "rent"), "pending");
    world.forget();
    assert_got(world, &[2, 0]);
}

#[test]
#[ignore = "long"]
fn a_doubt_outlasts_100_blocks() {
    let (mut world, alice) = one_coin();
    world.fault = CUT;
    let first = pay(&mut world, alice, &["send", &shop(0), "1"]);
    let shown = world.ok(alice, &["orders"]);
    assert_eq!((&shown[0]["status"], &shown[0]["recipients"][0]["amount"]), (&json!("unsent"), &json!(TALLY)));
    world.ok(alice, &["balance"]);
    world.mine(101);
    world.ok(alice, &["balance"]);
    assert_eq!(pay(&mut world, alice, &["send", &shop(0), "1"]), first);
    assert_eq!(world.ok(alice, &["orders"]), json!([]));
    assert_got(world, &[1]);
}

#[test]
#[ignore = "long"]
fn a_dropped_child_is_paid_once_whichever_parent_confirms() {
    for is_repeated_first in [false, true] {
        let (mut world, alice) = one_coin();
        let first = pay(&mut world, alice, &["send", &shop(0), "1"]);
        let (hex, child) = (hex_of(&world, &first), ["send", &shop(1), "2"]);
        pay(&mut world, alice, &child);
        replace_and_crash(&mut world, alice, &["bump", &first]);
        if is_repeated_first {
            pay(&mut world, alice, &child);
        }
        mine_only(&mut world, hex);
        world.fund(alice, 1);
        if !is_repeated_first {
            pay(&mut world, alice, &child);
        }
        world.ok(alice, &["balance"]);
        world.mine(102);
        assert_got(world, &[1, 2]);
    }
}

#[test]
#[ignore = "long"]
fn a_dropped_purpose_is_paid_from_the_new_change() {
    let (mut world, alice) = one_coin();
    let first = pay(&mut world, alice, &["send", &shop(0), "1", "--purpose", "ORDER-1"]);
    let second = ["send", &shop(1), "2", "--purpose", "ORDER-2"];
    pay(&mut world, alice, &second);
    replace_and_crash(&mut world, alice, &["bump", &first]);
    let bumped = world.waiting().first().unwrap().to_string();
    // Coin selection prefers this coin.
    let address = world.address(alice);
    let bob = world.bob();
    world.fund(bob, 1);
    pay(&mut world, bob, &["send", &address, "2.00000220"]);
    world.mine(1);
    assert_eq!([status(&mut world, alice, "ORDER-1"), status(&mut world, alice, "ORDER-2")], ["paid", "blocked"]);
    let again = pay(&mut world, alice, &second);
    let inputs = world.ok(alice, &["transaction", &again])["inputs"].clone();
    assert!(list(&inputs).iter().any(|input| input["coin"].as_str().unwrap().starts_with(&bumped)), "{inputs}");
    assert_got(world, &[1, 2]);
}

#[test]
#[ignore = "long"]
fn a_bump_makes_each_waiting_order_again_once() {
    let (mut world, alice) = one_coin();
    let first = pay(&mut world, alice, &["send", &shop(0), "1"]);
    let cancelled = pay(&mut world, alice, &["send", &shop(1), "3"]);
    pay(&mut world, alice, &["cancel", &cancelled]);
    let child = pay(&mut world, alice, &["send", &shop(2), "2"]);
    let bumped = pay(&mut world, alice, &["bump", &child]);
    assert_eq!(world.ok(alice, &["bump", &first, "--dry-run"])["drops"], json!([bumped]));

    let result = world.ok(alice, &["bump", &first, "--yes"]);
    assert_eq!(Vec::from_iter(list(&result["remade"]).iter().map(|payment| &payment["replaces"])), [&bumped]);
    assert!(result["drops"].is_null(), "{result}");
    assert_got(world, &[1, 0, 2]);
}

#[test]
#[ignore = "long"]
fn a_purpose_outlasts_the_loss_of_its_coin() {
    let (mut world, alice, _, bob) = world();
    let address = world.address(alice);
    let income = pay(&mut world, bob, &["send", &address, "10"]);
    world.mine(1);
    let rent = ["send", &shop(0), "105", "--purpose", "RENT-MAY"];
    let first = pay(&mut world, alice, &rent);
    world.reorganise(1, World::forget);
    world.mine(101);
    assert_eq!(status(&mut world, alice, "RENT-MAY"), "unsent");
    assert_eq!(pay(&mut world, alice, &rent), first);
    assert_eq!(entry(&mut world, alice, &income)["confirmations"], 0);
    assert_got(world, &[105]);
}

#[test]
#[ignore = "long"]
fn a_lost_reward_ends_its_payment_after_100_blocks() {
    let (mut world, alice) = one_coin();
    let rent = ["send", &shop(0), "5", "--purpose", "rent"];
    pay(&mut world, alice, &rent);
    world.node.call("invalidateblock", &[world.node.call("getblockhash", &[json!(1)])]);
    world.mine(1);
    world.fund(alice, 1);
    assert_eq!(status(&mut world, alice, "rent"), "blocked");
    assert!(world.run(alice, &[&rent[..], &["--yes"]].concat()).error().unwrap().contains("may still confirm"));
    world.mine(100);
    assert_eq!(status(&mut world, alice, "rent"), "failed");
    pay(&mut world, alice, &rent);
    assert_got(world, &[5]);
}

#[test]
#[ignore = "long"]
fn a_cosigners_bump_pays_the_order() {
    let (mut world, alice, _, bob) = world();
    let [a, b] = [alice, bob].map(|wallet| world.ok(wallet, &["policy", "key"])["key"].as_str().unwrap().to_owned());
    let add = ["policy", "add", "family", &format!("alice={a} and bob={b}")];
    let family = [alice, bob].map(|wallet| world.ok(wallet, &add))[0]["address"].as_str().unwrap().to_owned();
    pay(&mut world, bob, &["send", &family, "10"]);
    world.mine(1);
    let file = world.path("roof");
    world.ok(alice, &["partial", "create", &shop(0), "1", "--from", "family", "-o", &file]);
    [alice, bob].into_iter().for_each(|wallet| drop(world.ok(wallet, &["sign", &file, "--yes", "-o", &file])));
    let mut last = world.ok(alice, &["broadcast", &file])["txid"].as_str().unwrap().to_owned();
    // First Alice raises the fee and Bob finishes. Then Bob raises it, and an old copy of Alice's wallet signs.
    let laptop = world.copy(alice, "signer");
    for (first, second) in [(alice, bob), (bob, laptop)] {
        world.run_into(first, &["bump", &last, "--yes"], ("partial", "roof"));
        world.ok(second, &["sign", &file, "--yes", "-o", &file]);
        last = world.ok(second, &["broadcast", &file, "--replace"])["txid"].as_str().unwrap().to_owned();
    }
    world.mine(1);
    let said = world.run(alice, &["orders"]);
    assert!(said.notices[0].ends_with(&format!("{last}, which pays the same")), "{said:?}");
    let order = &said.result.unwrap()[0];
    assert_eq!((&order["status"], &order["txid"]), (&json!("paid"), &json!(last)));
    assert_got(world, &[1]);
}

#[test]
fn a_replacement_with_another_amount_is_reported() {
    let (mut world, alice, copy, _) = world();
    let all = ["send", &shop(0), "99.99999628", "--fee-rate", "1", "--purpose", "all", "--yes"];
    let first = world.ok(alice, &all)["txid"].as_str().unwrap().to_owned();
    let shortened = pay(&mut world, copy, &["bump", &first, "--from-payment"]);
    let said = world.run(alice, &all);
    assert!(said.error().unwrap().starts_with(&format!("your transaction {shortened} pays a recipient")), "{said:?}");
    assert!(said.notices[0].contains("TALLY less to its recipients"), "{said:?}");
    assert_eq!(world.ok(alice, &["orders"])[0]["pays_otherwise"], true);
}

#[test]
#[ignore = "long"]
fn a_bump_does_not_hide_an_earlier_replacement() {
    let (mut world, alice, copy, _) = world();
    world.mine(2);
    let first = pay(&mut world, alice, &["send", &shop(0), "1"]);
    let second = pay(&mut world, copy, &["bump", &first]);
    // While her node is behind, Alice gets no news.
    world.reorganise(1, |world| drop(pay(world, alice, &["bump", &second])));
    let said = world.run(alice, &["balance"]);
    assert!(said.notices.iter().any(|notice| notice.contains(&first)), "{said:?}");
    assert_got(world, &[1]);
}

#[test]
fn two_attempts_that_end_together_get_one_advice() {
    let (mut world, alice, copy, _) = world();
    let first = pay(&mut world, alice, &["send", &shop(0), "1"]);
    world.fault = CUT;
    world.run(alice, &["bump", &first, "--yes"]);
    pay(&mut world, copy, &["cancel", &first]);
    let notices = world.run(alice, &["balance"]).notices;
    assert_eq!(notices.len(), 2, "{notices:?}");
    let retry = format!("{} retry 1-", world.advised_start("alice"));
    assert_eq!(notices.iter().filter(|notice| notice.contains(&retry)).count(), 1, "{notices:?}");
}

#[test]
#[ignore = "long"]
fn a_cancellation_that_cannot_be_sent_is_no_silent_end() {
    let (mut world, alice) = one_coin();
    pay(&mut world, alice, &["send", &shop(0), "1"]);
    let child = pay(&mut world, alice, &["send", &shop(1), "2"]);
    world.forget();
    assert_eq!(world.ok(alice, &["cancel", &child, "--yes"])["lost"], child);
    assert_got(world, &[1, 0]);
}

#[test]
fn a_watching_wallet_pays_a_purpose_once() {
    let (mut world, cold, ..) = world();
    let key = world.ok(cold, &["xpub"])["xpub"].as_str().unwrap().to_owned();
    let hot = world.create(world.owner(cold), "hot", &["create", "--no-passphrase", "--watch", &key]);
    let (send, file) = (["send", &shop(0), "1", "--purpose", "ORDER-17", "--yes"], world.path("draft"));
    let draft = world.run_into(hot, &send, ("partial", "draft")).result.unwrap();
    assert_eq!((&draft["status"], &world.ok(hot, &send)["partial"]), (&json!("unsigned"), &draft["partial"]));
    // The same recipient and amount for another purpose is another transaction.
    assert_ne!(world.ok(hot, &["send", &shop(0), "1", "--purpose", "ORDER-18"])["txid"], draft["txid"]);
    world.ok(cold, &["sign", &file, "--yes", "-o", &file]);
    world.ok(cold, &["broadcast", &file]);
    world.mine(1);
    let again = world.ok(hot, &send);
    assert_eq!((&again["txid"], &again["status"], again.get("partial")), (&draft["txid"], &json!("paid"), None));
}

#[test]
#[ignore = "long"]
fn purposes_that_look_the_same_are_one() {
    let (mut world, alice) = one_coin();
    for purpose in
        ["M\u{fc}ller-17 a", "Mu\u{308}ller-17 a", "\u{feff}M\u{fc}ller-17 a", "M\u{fc}ller\u{2011}17\u{a0}a"]
    {
        pay(&mut world, alice, &["send", &shop(0), "1", "--purpose", purpose]);
    }
    assert_got(world, &[1]);
}

#[test]
fn a_killed_table_keeps_its_labels() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (mut world, alice) = one_coin();
    let file = world.path("wages.csv");
    fs::write(&file, format!("address,invoice,amount,label\n{},417,2,Bob Berg\n", shop(0))).unwrap();
    let wages = ["send", "--from-csv", &file, "--purpose", "WAGES", "--yes"];
    world.crash = Some(("payment.sent", 1));
    world.run(alice, &wages);
    let txid = world.ok(alice, &wages)["txid"].as_str().unwrap().to_owned();
    assert_eq!(entry(&mut world, alice, &txid)["label"], "Bob Berg");
    assert_got(world, &[2]);
}

#[test]
#[ignore = "long"]
fn light_mode_does_not_call_a_confirmed_payment_refused() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (mut world, alice, _, bob) = world();
    world.light = Light::Always;
    let to_bob = world.address(bob);
    let signed = world.ok(alice, &["send", &to_bob, "1", "--dry-run"]);
    world.ok(alice, &["broadcast", signed["hex"].as_str().unwrap()]);
    world.mine(1);
    for wallet in [alice, bob] {
        assert_eq!(world.ok(wallet, &["broadcast", signed["hex"].as_str().unwrap()])["txid"], signed["txid"]);
    }
    // The peer mines the very transaction after the wallet has looked, and before it asks for the transaction.
    let send = ["send", &shop(0), "1", "--purpose", "ORDER-17"];
    let hex = world.ok(alice, &[&send[..], &["--dry-run"]].concat())["hex"].clone();
    world.meanwhile = Some(Box::new(move |world| {
        world.node.call("sendrawtransaction", &[hex]);
        world.mine(1);
        world.node.wait_for_filters();
    }));
    let sent = world.ok(alice, &[&send[..], &["--yes"]].concat());
    assert_eq!((&sent["status"], &sent["txid"]), (&json!("paid"), &json!(pay(&mut world, alice, &send))));
    assert_got(world, &[1]);
}

#[test]
fn a_closing_without_an_answer_must_be_repeated() {
    let (mut world, guest, _, cafe) = world();
    let (key, address) = (world.ok(cafe, &["policy", "key"])["key"].as_str().unwrap().to_owned(), world.address(cafe));
    let [paying, earning, message] = ["paying", "earning", "message"].map(|name| world.path(name));
    world.run_into(guest, &["channel", "open", &paying, &key, &address, "2", "--yes"], ("message", "message"));
    world.mine(1);
    world.ok(cafe, &["channel", "accept", &earning, &message, "--confirmations", "1"]);
    world.run_into(guest, &["channel", "pay", &paying, "1.5"], ("message", "message"));
    world.ok(cafe, &["channel", "receive", &earning, &message]);
    world.fault = CUT;
    let said = world.run(cafe, &["channel", "close", &earning]);
    assert!(said.notices.last().unwrap().starts_with("hint: repeat this command now"), "{said:?}");
    world.follow_advice();
    world.mine(1);
    assert_eq!(world.ok(cafe, &["channel", "status", &earning])["state"], "closed");
}

#[test]
#[ignore = "long"]
fn max_repeats_only_from_the_same_source() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (mut world, alice) = one_coin();
    let savings = world.ok(alice, &["policy", "add", "savings", "me and older(1 blocks)", "--yes"]);
    pay(&mut world, alice, &["send", savings["address"].as_str().unwrap(), "5"]);
    world.mine(2);
    let to = shop(0);
    let own = ["send", &to, "max", "--yes"];
    let saved = ["send", &to, "max", "--from", "savings", "--again", "--yes"];
    for command in [&own[..], &saved] {
        world.crash = Some(("payment.sent", 1));
        world.run(alice, command);
    }
    let sent = world.node.call("getrawmempool", &[]);
    let repeated = [&saved[..], &own].map(|command| world.ok(alice, command)["txid"].clone());
    assert_eq!(list(&sent).len(), 2);
    assert!(repeated[0] != repeated[1] && repeated.iter().all(|txid| list(&sent).contains(txid)));
    assert_sound(world);
}

/// Kills a `bump` or `cancel` once a node has the replacement, so that the payments which it removes stay blocked.
pub fn replace_and_crash(world: &mut World, wallet: WalletId, command: &[&str]) {
    world.crash = Some(("payment.decided", 2));
    assert!(world.run(wallet, &[command, &["--yes"]].concat()).result.is_err());
}
