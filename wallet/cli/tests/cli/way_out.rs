//! The way of a payment out of the wallet, on which answers get lost: one purpose, one payment.

use std::fs;
use std::time::Duration;

use serde_json::{Value, json};
use tally_primitives::hash::sha256;
use tally_primitives::params::Params;
use tally_primitives::units::Height;
use tally_rpc::error::{FORBIDDEN, RpcError};
use tally_testing::port::ClosedPort;
use tally_testing::skip;
use tally_wallet_library::files::failpoint;
use tally_wallet_library::files::replace::FileLock;
use tally_wallet_library::files::wallet_file::Closed;

use super::node::MockNode;
use super::run::{Home, Outcome, two_wallets};

const TALLY: u64 = 100_000_000;

/// Names two nodes in the settings of `alice`.
fn use_both(home: &Home, first: &MockNode, second: &MockNode) {
    let node = |node: &MockNode| format!("[[rpc]]\nurl = \"{}\"\ncookie = \"cookie\"\n", node.url());
    let settings = format!("network = \"network.toml\"\n{}{}", node(first), node(second));
    fs::write(home.path("alice.toml"), settings).unwrap();
}

fn alice(home: &Home, arguments: &[&str]) -> Outcome {
    home.run(&[&["--wallet", "alice"], arguments].concat())
}

/// The result of a payment whose answer is missing.
#[track_caller]
fn unanswered(outcome: &Outcome) -> String {
    let sent: Value = serde_json::from_str(&outcome.stdout).unwrap();
    let txid = sent["txid"].as_str().unwrap().to_owned();
    assert_eq!((outcome.code, &sent["answer"]), (5, &json!("unknown")), "{outcome:?}");
    assert!(outcome.stderr.contains(&format!("payment {txid} may have been sent")), "{outcome:?}");
    let hint = format!("do not pay again: `wallet --wallet alice retry 1-{txid:.4}`");
    assert!(outcome.stderr.contains(&hint), "{outcome:?}");
    txid
}

#[test]
fn a_payment_without_an_answer_is_in_the_history() {
    let (home, node, address, bob) = two_wallets("no answer");
    node.pay(&address, 10 * TALLY, Some(40), false);
    node.ledger().hangs_up = Some("sendrawtransaction");
    let txid = unanswered(&alice(&home, &["send", &bob, "4", "--yes", "--json"]));
    node.ledger().hangs_up = None;
    // The node has it, or has lost it again: the history is the same.
    for is_forgotten in [false, true] {
        if is_forgotten {
            node.forget();
        }
        let outcome = alice(&home, &["history", "--json"]);
        assert_eq!(outcome.json()[0]["txid"], txid, "{outcome:?}");
        let news = format!("your payment {txid} of 4.00000000 TALLY had no answer, but a node has it");
        assert_eq!(outcome.stderr.contains(&news), !is_forgotten, "{outcome:?}");
        assert_eq!(node.ledger().mempool.len(), 1);
    }
}

#[test]
fn a_payment_that_no_node_accepts_yet_is_shown() {
    let (home, node, address, bob) = two_wallets("not yet");
    node.pay(&address, 10 * TALLY, Some(40), false);
    node.ledger().hangs_up = Some("sendrawtransaction");
    let txid = unanswered(&alice(&home, &["send", &bob, "4", "--yes", "--json"]));
    node.forget();
    node.ledger().hangs_up = None;
    node.ledger().refuses = Some(RpcError::new(-26, "not now"));
    let history = alice(&home, &["history", "--json"]);
    let entry = &history.json()[0];
    assert_eq!((&entry["txid"], &entry["unsent"], &entry["net"]), (&json!(txid), &json!(true), &json!(-4_00000000)));
    assert!(history.stderr.contains("do not pay it twice"), "{history:?}");
    assert!(alice(&home, &["history"]).stdout.contains("not sent yet"));
    // While no node answers at all, the owner must know too.
    let closed = ClosedPort::hold();
    let blind = alice(&home, &["balance", "--rpc", &closed.address.to_string(), "--cookie", "cookie"]);
    assert!(blind.code == 5 && blind.stderr.contains(&format!("your payment {txid} may have been sent")), "{blind:?}");
}

/// A payment that spends from one that nodes refuse cannot be cancelled either: its coins do not exist yet.
#[test]
fn a_payment_names_the_one_that_it_waits_for() {
    let (home, node, address, bob) = two_wallets("parent first");
    node.pay(&address, 10 * TALLY, Some(40), false);
    let sent = ["3", "4"].map(|amount| alice(&home, &["send", &bob, amount, "--yes", "--json"]).json());
    let [first, second] = sent.each_ref().map(|sent| sent["txid"].as_str().unwrap());
    node.forget();
    node.ledger().refuses = Some(RpcError::new(-26, "not now"));

    let told = alice(&home, &["balance"]).stderr;
    let warning = "now, but it will be sent again: do not pay it twice";
    assert!(told.contains(&format!("{first} {warning}; `wallet --wallet alice cancel {first}`")), "{told}");
    assert!(told.contains(&format!("{second} {warning}; it spends from {first}")), "{told}");
}

/// The node that answers now is one block behind, and does not know the payment's coin.
#[test]
fn a_late_node_hides_no_unanswered_payment() {
    let (home, node, address, bob) = two_wallets("late");
    node.pay(&address, 10 * TALLY, Some(100), false);
    node.ledger().hangs_up = Some("sendrawtransaction");
    let txid = unanswered(&alice(&home, &["send", &bob, "4", "--yes", "--json"]));
    node.ledger().hangs_up = None;
    node.rewind(99);
    let history = alice(&home, &["history", "--json"]);
    assert_eq!((&history.json()[0]["txid"], &history.json()[0]["unsent"]), (&json!(txid), &json!(true)));
    assert!(history.stderr.contains(&format!("your payment {txid} may have been sent")), "{history:?}");
}

/// The test holds the lock, like a command that has written its payment down and looks for a node.
#[test]
fn a_look_leaves_a_payment_to_its_sender() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (home, node, address, bob) = two_wallets("two processes");
    node.pay(&address, 10 * TALLY, Some(40), false);
    assert!(home.run_killed_at("payment.written", &["--wallet", "alice", "send", &bob, "4", "--yes"]));
    let lock = FileLock::acquire(&home.path("alice"), Duration::ZERO).unwrap();
    let balance = alice(&home, &["balance", "--json"]);
    assert!(balance.stderr.contains("may have been sent"), "{balance:?}");
    assert_eq!((&balance.json()["spendable"], node.ledger().mempool.len()), (&json!(0), 0));
    drop(lock);
    // Another thread of the tests may have started a process, which shares the lock for a moment.
    assert_eq!(alice(&home, &["send", &bob, "1", "--yes"]).code, 0);
    assert_eq!(node.ledger().mempool.len(), 2);
}

#[test]
fn a_replacement_without_an_answer_names_the_old_payment() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let (home, node, address, bob) = two_wallets("killed cancel");
    node.pay(&address, 10 * TALLY, Some(40), false);
    let old = alice(&home, &["send", &bob, "4", "--yes", "--json"]).json()["txid"].as_str().unwrap().to_owned();
    assert!(home.run_killed_at("payment.written", &["--wallet", "alice", "cancel", &old, "--yes"]));
    let told = alice(&home, &["balance"]).stderr;
    assert!(
        told.contains(&format!("your payment {old} has lost its coins")) && told.contains("You have cancelled it"),
        "{told}"
    );
}

#[test]
fn a_channel_without_an_answer_may_lock_coins() {
    let (home, node, address, bob) = two_wallets("channel");
    node.pay(&address, 10 * TALLY, Some(40), false);
    let key = home.run(&["--wallet", "bob", "policy", "key", "--json"]).json()["key"].as_str().unwrap().to_owned();
    node.ledger().hangs_up = Some("sendrawtransaction");
    let opened = alice(&home, &["channel", "open", "cafe", &key, &bob, "2", "--lock", "30", "--yes"]);
    assert!(opened.code == 5 && opened.stderr.contains("2.00000000 TALLY may be locked until block 131"), "{opened:?}");
}

#[test]
fn a_user_who_only_reads_is_not_told_to_cancel() {
    let (home, node, address, bob) = two_wallets("reader");
    node.pay(&address, 10 * TALLY, Some(40), false);
    assert_eq!(alice(&home, &["send", &bob, "4", "--yes"]).code, 0);
    node.forget();
    node.ledger().refuses = Some(RpcError::new(FORBIDDEN, "only: read"));
    let told = alice(&home, &["balance"]).stderr;
    assert!(told.contains("lets this user only read") && !told.contains("cancel"), "{told}");
}

/// The first node has the payment and hangs up. The refusal of the second says nothing about that.
#[test]
fn a_refusal_after_a_lost_answer_is_no_refusal() {
    let (home, node, address, bob) = two_wallets("second opinion");
    node.pay(&address, 10 * TALLY, Some(40), false);
    let second = MockNode::start("second opinion");
    use_both(&home, &node, &second);
    node.ledger().hangs_up = Some("sendrawtransaction");
    let txid = unanswered(&alice(&home, &["send", &bob, "4", "--yes", "--json"]));
    node.ledger().hangs_up = None;
    assert!(node.ledger().mempool.keys().any(|known| known.to_string() == txid));
    assert_eq!(alice(&home, &["send", &bob, "4", "--again", "--yes", "--json"]).json().get("repeated"), None);
    assert_eq!(
        alice(&home, &["send", &bob, "4", "--yes", "--json"]).json()["txid"],
        txid,
        "the first is still in doubt"
    );
    assert_eq!(node.ledger().mempool.len(), 2);
}

#[test]
fn a_node_that_stops_has_not_refused() {
    let (home, node, address, bob) = two_wallets("stopped");
    node.pay(&address, 10 * TALLY, Some(40), false);
    let pay = || alice(&home, &["send", &bob, "4", "--purpose", "rent", "--yes", "--json"]);
    node.ledger().refuses = Some(RpcError::internal("the node has stopped"));
    let txid = unanswered(&pay());
    node.ledger().refuses = None;
    let again = pay().json();
    assert_eq!((&again["txid"], &again["repeated"]), (&json!(txid), &json!(true)));
    assert_eq!(node.ledger().mempool.len(), 1);
}

/// The first node shows the payments and fails before it shows the coins. The coins of the second one, which has another mempool, do not fit.
#[test]
fn a_look_comes_from_one_node() {
    let (home, node, address, bob) = two_wallets("one look");
    let second = MockNode::start("one look");
    for node in [&node, &second] {
        node.pay(&address, 10 * TALLY, Some(40), false);
    }
    use_both(&home, &node, &second);
    let first = alice(&home, &["send", &bob, "4", "--yes", "--json"]).json()["txid"].clone();
    node.ledger().hangs_up = Some("getaddressutxos");
    let sent = alice(&home, &["send", &bob, "3", "--yes", "--json"]).json()["txid"].clone();
    // Both are in the same mempool, so they spend different coins.
    let ledger = second.ledger();
    let both = [first, sent].map(|txid| ledger.mempool.contains_key(&serde_json::from_value(txid).unwrap()));
    assert_eq!(both, [true, true]);
}

/// Runs a command while no file can have more than this many blocks of 512 bytes, as on a full disk.
fn alice_with_room(home: &Home, blocks: u64, arguments: &[&str]) -> std::process::Output {
    let mut command = tally_testing::unix::with_file_limit(blocks * 512, env!("CARGO_BIN_EXE_wallet"));
    command.args(["--wallet", "alice"]).args(arguments).current_dir(home.directory.path());
    command.env("HOME", home.directory.path()).output().unwrap()
}

#[test]
fn nothing_leaves_that_cannot_be_written_down() {
    let (home, node, address, bob) = two_wallets("full disk");
    node.pay(&address, 10 * TALLY, Some(40), false);
    // It has nothing else to write.
    assert_eq!(alice(&home, &["balance"]).code, 0);
    let output = alice_with_room(&home, 0, &["send", &bob, "4", "--yes"]);
    let text = String::from_utf8_lossy(&output.stderr);
    assert!(text.contains("nothing was sent, because the payment cannot be written down first"), "{output:?}");
    assert_eq!((output.status.code(), node.ledger().mempool.len()), (Some(1), 0));
    assert_eq!(alice(&home, &["history", "--json"]).json().as_array().unwrap().len(), 1);
    assert_eq!(node.ledger().mempool.len(), 0);
}

/// A reorganisation removes the coin of a payment. Other coins could pay twice until that is final.
#[test]
fn a_lost_coin_keeps_other_coins_from_paying() {
    let (home, node, address, bob) = two_wallets("lost coin");
    let lost = node.pay(&address, 20 * TALLY, Some(95), false);
    node.pay(&address, 20 * TALLY, Some(40), false);
    let sent = alice(&home, &["send", &bob, "5", "--coins", &lost.to_string(), "--yes", "--json"]).json();
    let txid = sent["txid"].as_str().unwrap();
    node.forget();
    node.ledger().coins.retain(|coin| coin.outpoint != lost);
    node.ledger().fork = (90, 7);
    let told = alice(&home, &["balance"]).stderr;
    let advice = format!("To pay, run `wallet --wallet alice retry 1-{txid:.4}`");
    assert!(told.contains(&format!("5.00000000 TALLY have not arrived, and it may still confirm. {advice}")), "{told}");
    alice(&home, &["send", &bob, "5", "--yes"]).fails_with(1, &format!("{txid} may still confirm"));
    assert_eq!(alice(&home, &["send", &bob, "5", "--again", "--yes"]).code, 0);
}

#[test]
fn what_belongs_to_a_network_stays_there() {
    let (home, node, address, bob) = two_wallets("home");
    node.pay(&address, 10 * TALLY, Some(40), false);
    let txid = alice(&home, &["send", &bob, "3", "--yes", "--json"]).json()["txid"].clone();
    node.mine();
    let other = MockNode::start("abroad");
    fs::write(home.path("other.toml"), Params::to_toml(&other.params())).unwrap();
    let abroad = ["--network", "other.toml", "--rpc", &other.url(), "--cookie", "cookie"];
    let balance = alice(&home, &[&["balance"], &abroad[..]].concat());
    assert_eq!((balance.code, balance.stderr.as_str()), (0, ""), "{balance:?}");
    other.pay(&address, 10 * TALLY, Some(40), false);
    alice(&home, &[&["send", &bob, "1", "--yes"], &abroad[..]].concat()).stdout.contains("Sent");
    // Both remember their own.
    let history = alice(&home, &["history", "--json"]);
    assert_eq!((&history.json()[0]["txid"], history.stderr.as_str()), (&txid, ""));
    other.forget();
    let history = alice(&home, &[&["history", "--json"], &abroad[..]].concat());
    assert_eq!(history.json().as_array().unwrap().len(), 2);
    assert_eq!(other.ledger().mempool.len(), 1, "the wallet has sent it again");
}

#[test]
fn a_warning_waits_until_a_person_looks() {
    let (home, node, address, bob) = two_wallets("background");
    node.pay(&address, 10 * TALLY, Some(40), false);
    let first = alice(&home, &["send", &bob, "4", "--yes", "--json"]).json()["txid"].as_str().unwrap().to_owned();
    fs::copy(home.path("alice"), home.path("laptop")).unwrap();
    fs::copy(home.path("alice.toml"), home.path("laptop.toml")).unwrap();
    assert_eq!(home.run(&["--wallet", "laptop", "cancel", &first, "--yes"]).code, 0);
    alice(&home, &["--background", "send", &bob, "1", "--yes"]);
    (0..=100).for_each(|_| node.mine());
    let background = alice(&home, &["--background", "balance"]);
    assert_eq!((background.code, background.stderr.as_str()), (0, ""), "{background:?}");
    let orders = alice(&home, &["--background", "orders", "--json"]).json();
    assert_eq!(orders.as_array().unwrap().len(), 1, "only the order with news is kept: {orders}");
    assert!(alice(&home, &["balance"]).stderr.contains("4.00000000 TALLY have not arrived"));
    assert_eq!(alice(&home, &["balance"]).stderr, "");
}

/// The disk has room for the cache, but not for the wallet's file with its many labels.
#[test]
fn a_warning_survives_a_file_that_cannot_be_written() {
    let (home, node, address, _) = two_wallets("little room");
    let label = |number: u32| json!({"type": "tx", "ref": format!("{number:064x}"), "label": "x".repeat(200)});
    let labels: Vec<String> = (0..200).map(|number| label(number).to_string()).collect();
    fs::write(home.path("labels"), labels.join("\n")).unwrap();
    assert_eq!(alice(&home, &["labels", "import", "labels"]).code, 0);
    node.pay(&address, 10 * TALLY, Some(95), false);
    assert_eq!(alice(&home, &["balance"]).code, 0);
    node.ledger().coins.clear();
    node.ledger().fork = (90, 7);
    assert!(alice_with_room(&home, 64, &["--background", "balance"]).status.success());
    let told = alice(&home, &["balance"]).stderr;
    assert!(told.contains("of 10.00000000 TALLY is lost"), "{told}");
}

#[test]
fn a_purpose_is_paid_once() {
    let (home, node, address, bob) = two_wallets("purpose");
    node.pay(&address, 10 * TALLY, Some(40), false);
    node.pay(&address, 10 * TALLY, Some(40), false);
    let pay =
        |amount: &str, purpose: &str| alice(&home, &["send", &bob, amount, "--purpose", purpose, "--yes", "--json"]);
    node.ledger().hangs_up = Some("sendrawtransaction");
    let txid = unanswered(&pay("2", "ORDER-17"));
    node.ledger().hangs_up = None;
    let again = pay("2", "ORDER-17").json();
    assert_eq!((&again["txid"], &again["repeated"]), (&json!(txid), &json!(true)));
    pay("3", "ORDER-17").fails_with(4, "'ORDER-17' was ordered in");
    assert_ne!(pay("2", "ORDER-18").json()["txid"], txid);
    assert_eq!(node.ledger().mempool.len(), 2);
    // A higher fee is the same payment.
    let bumped = alice(&home, &["bump", &txid, "--yes", "--json"]).json()["txid"].clone();
    assert_eq!(pay("2", "ORDER-17").json()["txid"], bumped);
    // The owner has decided against it. A program that repeats itself must not undo that.
    assert_eq!(alice(&home, &["cancel", bumped.as_str().unwrap(), "--yes"]).code, 0);
    pay("2", "ORDER-17").fails_with(4, "is being cancelled, but may still confirm");
    // A refused order may get another amount.
    node.ledger().refuses = Some(RpcError::new(-26, "not now"));
    assert_eq!(pay("1", "ORDER-19").code, 4);
    node.ledger().refuses = None;
    assert_eq!(pay("1.5", "ORDER-19").code, 0);
}

/// Gives Alice's file that many purposes, as format 4 stored them.
fn add_old_purposes(home: &Home, bob: &str, count: usize) {
    let order = hex::encode(sha256(format!("{bob} 1.00000000").as_bytes()));
    let purpose = |number| {
        (format!("OLD-{number}"), json!({"txid": format!("{number:064x}"), "fee": 260, "size": 260, "order": order}))
    };
    let old = serde_json::from_value(json!({"purposes": Value::from_iter((0..count).map(purpose))})).unwrap();
    let mut file = Closed::read(&home.path("alice")).unwrap().open(None).unwrap();
    let lock = file.lock().unwrap();
    file.commit(&lock, |state| state.old = old).unwrap();
}

#[test]
fn many_purposes_move_to_a_second_file() {
    let (home, node, address, bob) = two_wallets("shop");
    node.pay(&address, 10 * TALLY, Some(40), false);
    add_old_purposes(&home, &bob, 450);
    assert!(alice(&home, &["balance"]).stderr.contains("alice.receipts: back up both files"));
    assert!(fs::metadata(home.path("alice")).unwrap().len() < 3_000);
    let pay = |purpose: &str| alice(&home, &["send", &bob, "1", "--purpose", purpose, "--yes", "--json"]);
    assert_eq!(pay("OLD-17").json()["txid"], format!("{:064x}", 17));
    assert_eq!(pay("NEW-1").json()["status"], "pending");
    let orders = |more: &[&str]| alice(&home, &[&["orders", "--json"], more].concat()).json();
    assert_eq!(
        (orders(&[]).as_array().unwrap().len(), &orders(&["--limit", "1"])[0]["purpose"]),
        (451, &json!("NEW-1"))
    );
    assert_eq!(orders(&["--purpose", "OLD-449"])[0]["status"], "settled");
    assert_eq!(orders(&["--purpose", "OLD-450"]), json!([]));
    fs::remove_file(home.path("alice.receipts")).unwrap();
    pay("OLD-17").fails_with(1, "cannot tell which purposes (idempotency keys) it has paid");
    assert_eq!(alice(&home, &["send", &bob, "2", "--yes"]).code, 0);
    assert_eq!(node.ledger().mempool.len(), 2);
}

#[test]
fn at_a_terminal_the_owner_says_which_payment() {
    let (home, node, address, bob) = two_wallets("which");
    node.pay(&address, 10 * TALLY, Some(40), false);
    node.ledger().hangs_up = Some("sendrawtransaction");
    assert_eq!(alice(&home, &["send", &bob, "1", "--yes"]).code, 5);
    node.ledger().hangs_up = None;

    let answer = |word| {
        let mut terminal =
            crate::contracts::terminal::Terminal::start(&home.command(&["--wallet", "alice", "send", &bob, "1"]));
        terminal.answer("[that/second]", word);
        terminal
    };
    let mut second = answer("second");
    second.answer("Send it?", "y");
    second.finish();
    assert!(answer("that").finish().contains("Sent before, and not again"));
    assert_eq!(node.ledger().mempool.len(), 2);
}

#[test]
fn only_an_address_without_a_name_warns_of_reuse() {
    let (home, node, address, bob) = two_wallets("reuse");
    node.pay(&address, 10 * TALLY, Some(40), false);
    let warns = || alice(&home, &["send", &bob, "1", "--yes"]).stdout.contains("was paid before");

    assert!(!warns());
    assert!(warns());
    assert_eq!(alice(&home, &["name", "bob", &bob]).code, 0);
    assert!(!warns());
}

/// An earlier version wrote the file. Order 1 is finished. Order 2 is a `max` that has failed, and order 3 a `max` of the
/// first coin, which a node has refused.
#[test]
fn orders_of_format_6_stay_within_their_coins() {
    let (home, node, ..) = two_wallets("format 6");
    fs::write(home.path("alice"), include_str!("../vectors/version-6.wallet")).unwrap();
    let addresses = alice(&home, &["addresses", "--json"]).json();
    node.ledger().tip = Height::new(250);
    for tally in [1, 40] {
        node.pay(addresses[0]["address"].as_str().unwrap(), tally * TALLY, Some(40), false);
    }

    let finished = alice(&home, &["retry", "1"]);
    assert!(finished.code == 1 && finished.stderr.contains("does not say whether it was paid"), "{finished:?}");
    alice(&home, &["retry", "2", "--yes"]).fails_with(1, "has not kept them");
    assert_eq!(alice(&home, &["retry", "3", "--yes", "--json"]).json()["left"], 40 * TALLY);
}
