//! `wallet --node` in a split. Alice's usual node is node 1, and Bob's is node 2.

use std::fs;

use serde_json::{Value, json};

use super::shell::Shell;

const TALLY: u64 = 100_000_000;

/// With a seed, `heal` returns when the nodes agree.
fn split_network() -> Shell {
    let shell = Shell::new();
    shell.must("testnet up --detach --nodes 2 --seed 7");
    shell.must("testnet partition 1");
    shell
}

fn mempool(shell: &Shell, node: u8) -> Value {
    shell.json(&format!("testnet rpc getrawmempool --node {node}"))
}

#[track_caller]
fn expect_no_warning(shell: &Shell, line: &str) {
    let text = shell.must(line).text;
    assert!(!text.contains("is lost") && !text.contains("is back"), "{text}");
}

#[test]
fn a_look_carries_no_payment_across() {
    let shell = split_network();
    let txid = shell.json("wallet -w alice send bob 1 --yes")["txid"].clone();

    let shown = format!("transaction {}", txid.as_str().unwrap());
    for command in ["balance", "history", "coins", "orders", "address", "receive", "dump", &shown] {
        shell.must(&format!("wallet -w alice --node 2 {command}"));
        assert_eq!(mempool(&shell, 2), json!([]), "{command}");
    }
    assert_eq!(shell.json("wallet -w alice --node 2 balance")["spendable"], 900 * TALLY, "its coin is reserved");

    // The look has put the order in no doubt, so an equal payment is a new one.
    let second = shell.json("wallet -w alice --node 2 send bob 1 --yes");
    assert_eq!(second["order"], 2);
    assert_eq!(mempool(&shell, 2), json!([second["txid"]]));
    assert_eq!(mempool(&shell, 1), json!([txid]));

    // At node 2, the second payment seems to take the place of the first. That must not free its coin.
    assert_eq!(shell.json("wallet -w alice --node 2 balance")["spendable"], 899 * TALLY - 260);
}

#[test]
fn retry_sends_only_its_own_order() {
    let shell = split_network();
    let txid = shell.json("wallet -w alice send bob 1 --yes")["txid"].clone();
    shell.must("wallet -w alice send bob 2 --yes");

    assert_eq!(shell.json("wallet -w alice --node 2 retry 1")["status"], "pending");
    assert_eq!(mempool(&shell, 2), json!([txid]));
}

#[test]
fn a_payment_is_lost_only_after_the_reorg() {
    // Bob broadcasts on his own side, and on the other one.
    for (loser, winner) in [(2, 1), (1, 2)] {
        let shell = split_network();
        let payment = shell.json("wallet -w alice send bob 60 --dry-run");
        shell.must(&format!("wallet -w alice --node {winner} send alice 60 --yes"));
        shell.must(&format!("wallet -w bob --node {loser} broadcast {}", payment["hex"].as_str().unwrap()));
        shell.must(&format!("testnet mine {loser} 1"));
        shell.must(&format!("testnet mine {winner} 2"));

        for node in ["", " --node 1", " --node 2", ""] {
            expect_no_warning(&shell, &format!("wallet -w bob history{node}"));
        }

        shell.must("testnet heal");
        shell.run("wallet -w bob balance").expect(0, "of 60.00000000 TALLY is lost");
        expect_no_warning(&shell, "wallet -w bob balance");

        let history = shell.json("wallet -w bob history");
        let lost = history.as_array().unwrap().iter().find(|entry| entry["txid"] == payment["txid"]).unwrap();
        assert_eq!(lost["ended"]["reason"], "lost");

        let transaction = format!("wallet -w bob transaction {}", payment["txid"].as_str().unwrap());
        shell.run(&transaction).expect(0, "Lost against a double spend");
    }
}

#[test]
fn a_stopped_side_loses_nothing_until_the_reorg() {
    let shell = split_network();
    let payment = shell.json("wallet -w alice send bob 60 --dry-run");
    shell.must("wallet -w alice --node 2 send alice 60 --yes");
    shell.must(&format!("wallet -w bob --node 1 broadcast {}", payment["hex"].as_str().unwrap()));
    shell.must("testnet mine 1");

    // Alice pays again, from the change of the first payment.
    let coins = shell.json("wallet -w alice --node 1 coins");
    let change = coins.as_array().unwrap().iter().find(|coin| coin["txid"] == payment["txid"]).unwrap();
    let change = format!("{}:{}", payment["txid"].as_str().unwrap(), change["index"]);
    let child = shell.json(&format!("wallet -w alice --node 1 send bob 20 --coins {change} --dry-run"));
    shell.must(&format!("wallet -w bob --node 1 broadcast {}", child["hex"].as_str().unwrap()));
    shell.must("testnet mine 1");
    shell.must("testnet mine 2 3");

    shell.must("testnet kill 1");
    expect_no_warning(&shell, "wallet -w bob balance");

    shell.must("testnet start 1");
    shell.must("testnet heal");
    let warnings = shell.run("wallet -w bob balance");
    warnings.expect(0, "of 60.00000000 TALLY is lost").expect(0, "of 20.00000000 TALLY is lost");
}

#[test]
fn nothing_is_lost_in_a_tie() {
    let shell = split_network();
    let payment = shell.json("wallet -w alice send bob 60 --dry-run");
    shell.must("wallet -w alice --node 2 send alice 60 --yes");
    shell.must(&format!("wallet -w bob --node 1 broadcast {}", payment["hex"].as_str().unwrap()));
    let tying = shell.json("testnet mine 1")["hash"].clone();
    shell.must("testnet mine 2");

    let block = shell.json(&format!("testnet rpc getblock {} 0 --node 1", tying.as_str().unwrap()));
    shell.must(&format!("testnet rpc submitblock {} --node 2", block.as_str().unwrap()));

    let transaction = format!("wallet -w bob transaction {}", payment["txid"].as_str().unwrap());
    expect_no_warning(&shell, "wallet -w bob balance");
    assert_eq!(shell.json(&transaction)["outputs"][1]["state"], "waiting");

    shell.must("testnet mine 2");
    shell.run("wallet -w bob balance").expect(0, "of 60.00000000 TALLY is lost");
    assert_eq!(shell.json(&transaction)["lost"], true);
}

#[test]
fn a_look_closes_no_channel() {
    // With slow blocks, a short time lock is enough.
    let shell = Shell::new();
    shell.must("testnet up --detach --nodes 2 --seed 7 --spacing 600 --made-for 10");
    let hand_over = |line: &str| fs::write(shell.project.join("message"), shell.must(line).stdout).unwrap();

    let key = shell.json("wallet -w bob policy key")["key"].as_str().unwrap().to_owned();
    let address = shell.must("wallet -w bob address").stdout;
    hand_over(&format!("wallet -w alice channel open pay {key} {} 10 --lock 30 --yes", address.trim()));
    shell.must("testnet mine");
    shell.must("wallet -w bob channel accept earn message --confirmations 1");
    hand_over("wallet -w alice channel pay pay 3");
    shell.must("wallet -w bob channel receive earn message");
    shell.must("testnet mine --blocks 26");

    shell.must("wallet -w bob --node 2 balance");
    assert_eq!(mempool(&shell, 2), json!([]));
    shell.run("wallet -w bob balance").expect(0, "closes the channel");
}
