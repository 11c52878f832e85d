//! The controls with which one plays a rush hour.

use std::thread;

use serde_json::Value;
use tally_control_room::access;
use tally_net::files::Error;
use tally_system::network::Net;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::controls::Action;

const PAUSED: [&str; 6] = ["--nodes", "1", "--hashrate", "0", "--made-for", "1k"];

fn bump(net: &Net, from: &str, payment: &Value) -> Result<Answer, Error> {
    let txid = serde_json::from_value(payment["txid"].clone()).unwrap();
    access::ask(&net.layout, &Action::Bump { from: from.to_owned(), txid })
}

#[track_caller]
fn assert_refused(answer: Result<Answer, Error>, reason: &str) {
    let error = answer.unwrap_err().to_string();
    assert!(error.contains(reason), "{error}");
}

#[test]
fn the_crowd_mines_only_for_missing_money() {
    let dir = tempfile::tempdir().unwrap();
    let net = Net::up(dir.path(), &PAUSED);
    let balances = || ["alice", "bob"].map(|name| net.wallet(name, &["balance"])["confirmed"].as_u64().unwrap());
    let before = balances();

    net.control(&["mine", "--blocks", "4"]);
    assert_eq!(net.control(&["crowd"])["reward_blocks"], 7);
    net.control(&["crowd", "off"]);
    assert_eq!(net.control(&["crowd"])["reward_blocks"], 0);
    assert_eq!(balances(), before);

    net.control(&["crowd", "off"]);
    net.control(&["pay", "max", "--from", "miner"]);
    assert_eq!(net.control(&["crowd"])["reward_blocks"], 11);
}

#[test]
fn a_bump_happens_once_and_loses_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let net = Net::up(dir.path(), &PAUSED);
    let mempool = || net.client(0).call::<Vec<String>>("getrawmempool", vec![]).unwrap();

    let paid = net.control(&["pay", "1", "--fee-rate", "2.5"]);
    assert_eq!(paid["fee"], (5 * paid["size"].as_u64().unwrap()).div_ceil(2));
    assert!(bump(&net, "bob", &paid).is_err());

    let click = || bump(&net, "alice", &paid);
    let mut answers = thread::scope(|scope| [scope.spawn(click), scope.spawn(click)].map(|one| one.join().unwrap()));
    answers.sort_by_key(Result::is_err);
    let [Ok(Answer::Paid(replacement)), second] = answers else { panic!("{answers:?}") };
    assert_refused(second, "it was replaced");
    assert_eq!(mempool(), [replacement.txid.as_str()]);

    let replacement = serde_json::to_value(replacement).unwrap();
    let child = net.control(&["pay", "max"]);
    assert_refused(bump(&net, "alice", &child), "no money left");
    assert_refused(bump(&net, "alice", &replacement), "would be lost");

    net.control(&["mine"]);
    assert_refused(bump(&net, "alice", &replacement), "already in a block");
    assert!(mempool().is_empty());
}

#[test]
fn pay_more_keeps_a_payment_at_another_node() {
    let dir = tempfile::tempdir().unwrap();
    let net = Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0", "--made-for", "1k"]);

    // With one coin, the second payment must spend the first one's change.
    net.control(&["pay", "max", "--to", "alice"]);
    net.control(&["mine", "node-1"]);
    net.in_sync();

    let parent = net.control(&["pay", "1"]);
    let txid = serde_json::from_value(parent["txid"].clone()).unwrap();
    tally_testing::until("the other node has the parent", || net.client(1).mempool_entry(&txid).ok());
    net.control(&["partition", "node-1"]);

    let [from, to, amount, node] = ["alice", "bob", "2", "node-2"].map(str::to_owned);
    let pay = Action::Pay { from, to, amount, node: Some(node), fee_rate: None, confirm_within: None };
    let Answer::Paid(child) = access::ask(&net.layout, &pay).unwrap() else { panic!("it is not a payment") };

    let refusal = format!("{:?}", bump(&net, "alice", &parent).unwrap_err());
    assert!(refusal.contains(&format!("2 TALLY, {}", &child.txid[..8])), "{refusal}");
    assert_eq!(net.client(0).mempool_ids().unwrap().len(), 2);
}

#[test]
fn a_bad_fee_pays_nothing() {
    let dir = tempfile::tempdir().unwrap();
    let net = Net::up(dir.path(), &PAUSED);
    let pay = |rate: &str, confirm_within| {
        let [from, to, amount] = ["alice", "bob", "1"].map(str::to_owned);
        let fee_rate = Some(rate.to_owned());
        access::ask(&net.layout, &Action::Pay { from, to, amount, node: None, fee_rate, confirm_within })
    };

    assert_refused(pay("--again", None), "is not a fee rate");
    assert_refused(pay("5000", None), "refused as a mistake");
    assert_refused(pay("5", Some(1)), "cannot be used with");
    assert!(net.client(0).mempool_ids().unwrap().is_empty());
}
