//! `testnet crowd` when other things happen to the network. `uses` has the usual way through a rush hour.

use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::user::{User, eventually};

/// Two nodes with paused miners, at block 12.
fn rush_hour() -> User {
    let user = User::new();
    user.sees("testnet up --detach --nodes 2 --hashrate 0 --made-for 1k", &[]);
    user.sees("testnet mine --blocks 11", &[]);
    user.sees("testnet crowd", &[]);
    user
}

fn queue(user: &User, node: u8) -> Value {
    user.json(&format!("show mempool --node {node}"))["queue"].take()
}

fn has_no_cap(user: &User) -> bool {
    [1, 2].into_iter().all(|node| queue(user, node)["blockcap"].is_null())
}

#[test]
fn it_ends_by_itself() {
    let user = rush_hour();
    let again = user.json("testnet crowd");
    assert_eq!((&again["last_height"], &again["funding"]), (&json!(212), &Value::Null), "nobody pays a second time");

    user.sees("testnet mine --blocks 199", &["the last is block 211"]);
    assert_eq!(user.json("show 211")["nTx"], 1 + 9);
    assert!((30..=100).contains(&queue(&user, 1)["size"].as_u64().unwrap()));

    user.sees("testnet mine", &[]);
    assert!(eventually(|| has_no_cap(&user)));
    user.sees("testnet mine", &[]);
    assert_eq!(queue(&user, 1)["size"], 0);

    let log = || std::fs::read_to_string(user.directory.join("testnet-data/up.log")).unwrap();
    assert!(eventually(|| log().contains("The rush hour is over")), "{}", log());
    assert!(log().lines().count() < 10, "the crowd's payments are listed:\n{}", log());
}

#[test]
fn a_restarted_node_gets_the_cap_but_a_restarted_network_does_not() {
    let user = rush_hour();
    user.sees("testnet restart node-2", &[]);
    assert!(eventually(|| queue(&user, 2)["blockcap"] == 2_500));

    user.sees("testnet restart node-1", &[]);
    user.sees("testnet mine node-1", &[]);
    assert!(user.json("show 13")["nTx"].as_u64().unwrap() <= 1 + 9);

    user.sees("testnet down", &[]);
    user.sees("testnet up --detach", &[]);
    assert!(eventually(|| queue(&user, 1)["size"].as_u64() > Some(9)));
    user.sees("testnet mine", &[]);
    assert!(user.json("show 14")["nTx"].as_u64().unwrap() > 1 + 9);
    assert!(has_no_cap(&user));
}

#[test]
fn a_node_that_hangs_at_the_end_loses_the_cap_later() {
    let user = rush_hour();
    let pid = user.json("testnet status")["nodes"][1]["pid"].as_i64().unwrap();
    let pid = Pid::from_raw(pid.try_into().unwrap()).unwrap();

    kill_process(pid, Signal::STOP).unwrap();
    let ended = user.command("testnet crowd off").output().unwrap();
    kill_process(pid, Signal::CONT).unwrap();

    assert!(ended.status.success(), "{ended:?}");
    assert!(eventually(|| has_no_cap(&user)));
}

#[test]
fn a_class_refuses_it() {
    let user = User::new();
    user.sees("testnet up --detach --nodes 1 --class Networks --web 127.0.0.1:0", &[]);

    user.start("testnet crowd").ends(1, &["phones pay a fixed fee rate"]);
}

#[test]
fn an_attacker_outbids_the_crowd_and_has_its_cap() {
    let user = User::new();
    user.sees("testnet up --detach --nodes 2 --spacing 1 --hashrate 10k", &[]);
    user.sees("testnet mine --blocks 11", &[]);
    user.sees("testnet crowd", &[]);

    // The attack must pay from the change of a payment that cannot confirm alone.
    user.sees("wallet send bob 930 --fee-rate 1 --yes", &[]);
    let outcome = user.json("testnet attack --auto --dir testnet-data --share 0.9 --confirmations 1");
    assert_eq!(outcome["double_spent"], true, "{outcome}");

    let conflict = user.json(&format!("testnet rpc getrawtransaction {} 1", outcome["conflict"].as_str().unwrap()));
    let block = user.json(&format!("testnet rpc getblock {}", conflict["blockhash"].as_str().unwrap()));
    assert!(block["size"].as_u64().unwrap() < 3_000, "{block}");
}
