//! A wallet outside the network's directory follows its local testnet when that goes back.

use serde_json::{Value, json};

use super::shell::{Shell, UP, eventually};

const OWN: &str = "wallet -w ./own";
const PAY_RENT: &str = "wallet -w ./own send bob 10 --purpose rent --yes";
const RESTORE: &str = "testnet restore start.tar.gz";

/// A network in which the wallet has 100 TALLY, saved as `start.tar.gz`.
fn with_own_wallet(up: &str) -> Shell {
    let shell = Shell::new();
    shell.must(up);
    shell.must(&format!("{OWN} create --network local --no-passphrase"));
    fund(&shell);
    shell.must("testnet mine");
    shell.must("testnet save start.tar.gz");
    shell
}

fn fund(shell: &Shell) {
    let address = shell.must(&format!("{OWN} address")).stdout;
    shell.must(&format!("testnet pay 100 --to {}", address.trim()));
}

fn mempool(shell: &Shell) -> Value {
    shell.json("testnet rpc getrawmempool")
}

/// A killed node of a seeded network starts with an empty mempool, once it has loaded the saved one.
fn lose_mempools(shell: &Shell, nodes: &[&str]) {
    for node in nodes {
        eventually("it is loaded", || {
            shell.json(&format!("testnet rpc getmempoolinfo --node {node}"))["loaded"] == true
        });
        shell.must(&format!("testnet kill {node}"));
    }
    for node in nodes {
        shell.must(&format!("testnet start {node}"));
    }
    assert_eq!(mempool(shell), json!([]));
}

/// In whole TALLY, after a block.
fn bob_has_got(shell: &Shell) -> u64 {
    shell.must("testnet mine node-1");
    shell.json("wallet -w bob balance")["spendable"].as_u64().unwrap() / 100_000_000 - 1_000
}

#[test]
fn undone_payments_are_named_once_and_stay_undone() {
    let shell = with_own_wallet(UP);
    shell.must(PAY_RENT);
    shell.must("testnet mine --blocks 5");
    shell.must(&format!("{OWN} send bob 3 --yes"));
    shell.must(RESTORE);

    assert!(!shell.must(&format!("{PAY_RENT} --dry-run")).text.contains("gone back"));
    shell.run(&format!("{OWN} balance")).expect(0, "has undone the orders 1-");
    assert!(!shell.must(&format!("{OWN} balance")).text.contains("gone back"));
    shell.run(&format!("{OWN} retry 2")).expect(1, "order 2 was undone");
    assert_eq!(mempool(&shell), json!([]));

    shell.must(PAY_RENT);
    assert_eq!(bob_has_got(&shell), 10);
}

#[test]
fn a_later_file_brings_a_purpose_back() {
    // After 100 blocks, the order is only a receipt.
    for blocks in [1, 101] {
        let shell = with_own_wallet(UP);
        let txid = shell.json(PAY_RENT)["txid"].clone();
        shell.must(&format!("testnet mine --blocks {blocks}"));
        shell.must(&format!("{OWN} balance"));
        shell.must("testnet save later.tar.gz");

        shell.must(RESTORE);
        assert_eq!(shell.json(&format!("{OWN} orders")), json!([]));

        shell.must("testnet restore later.tar.gz");
        assert_eq!(shell.json(PAY_RENT)["txid"], txid);
        assert_eq!(bob_has_got(&shell), 10);
    }
}

#[test]
fn the_ancestors_of_undone_payments_are_not_sent() {
    let shell = Shell::new();
    shell.must("testnet up --detach --nodes 1 --seed 8");
    shell.must(&format!("{OWN} create --network local --no-passphrase"));
    fund(&shell);
    shell.must("testnet mine");
    shell.must(PAY_RENT);

    shell.must("testnet reset");
    shell.must("testnet up --detach");
    shell.run(&format!("{OWN} balance")).expect(0, "has undone order 1-");
    assert_eq!(mempool(&shell), json!([]));
}

#[test]
fn a_payment_across_a_split_is_not_forgotten() {
    let shell = with_own_wallet(UP);
    shell.must("testnet partition node-1");
    let far = shell.json("testnet status")["nodes"][1]["rpc"].as_str().unwrap().to_owned();
    let txid = shell.json(&format!("{PAY_RENT} --rpc {far} --cookie testnet-data/node-2/.cookie"))["txid"].clone();
    shell.must("testnet save split.tar.gz");

    shell.must("testnet restore split.tar.gz");
    assert_eq!(shell.json(PAY_RENT)["txid"], txid);
}

#[test]
fn without_every_node_an_order_goes_on_hold() {
    let shell = with_own_wallet(UP);
    shell.must(PAY_RENT);
    shell.must(RESTORE);
    shell.must("testnet kill node-2");

    shell.run(&format!("{OWN} balance")).expect(0, "is not sent again, because the local testnet has gone back");
    assert_eq!(shell.json(&format!("{OWN} orders"))[0]["status"], "paused");
    assert_eq!(mempool(&shell), json!([]));
    shell.run(PAY_RENT).expect(1, "no answer from node-2");

    shell.must(&format!("{OWN} retry 1 --yes"));
    assert_eq!(bob_has_got(&shell), 10);
}

#[test]
fn no_order_is_paid_until_all_nodes_answer() {
    let shell = with_own_wallet(UP);
    shell.must(PAY_RENT);
    shell.must(&format!("{OWN} send bob 3 --yes"));
    shell.must("testnet mine node-1 --blocks 101");
    shell.must(&format!("{OWN} balance"));
    shell.must(RESTORE);
    shell.must("testnet kill node-2");

    shell.must(&format!("{OWN} balance --background"));
    shell.run(PAY_RENT).expect(1, "no answer from node-2");
    shell.run(&format!("{OWN} retry 2")).expect(1, "no answer from node-2");
    assert_eq!(shell.json(&format!("{OWN} orders"))[0]["status"], "unknown");
    shell.must(&format!("{OWN} send bob 1 --yes"));

    shell.must("testnet start node-2");
    eventually("the orders are forgotten", || shell.must(&format!("{OWN} balance")).text.contains("has undone"));
    shell.must(PAY_RENT);
    assert_eq!(bob_has_got(&shell), 11);
}

#[test]
fn a_restored_payment_survives_a_kill() {
    let up_from = ["testnet down --delete --yes", "testnet up --detach --from paid.tar.gz"];

    for going_back in [&["testnet restore paid.tar.gz"][..], &up_from[..]] {
        let shell = with_own_wallet("testnet up --detach --nodes 1 --seed 10");
        let txid = shell.json(PAY_RENT)["txid"].clone();
        shell.must("testnet save paid.tar.gz");
        for line in going_back {
            shell.must(line);
        }
        lose_mempools(&shell, &["node-1"]);

        shell.must(&format!("{OWN} balance"));
        assert_eq!(mempool(&shell), json!([txid]));
    }
}

#[test]
fn a_lost_payment_settles_no_purpose() {
    let shell = with_own_wallet("testnet up --detach --nodes 1 --seed 12");
    shell.must(PAY_RENT);
    shell.must("testnet save paid.tar.gz");
    shell.must("testnet mine node-1 --blocks 101");
    shell.must(&format!("{OWN} balance"));

    shell.must("testnet restore paid.tar.gz");
    lose_mempools(&shell, &["node-1"]);
    shell.must(PAY_RENT);
    assert_eq!(bob_has_got(&shell), 10);
}

#[test]
fn a_restored_payment_survives_a_reorg() {
    let shell = with_own_wallet("testnet up --detach --nodes 2 --seed 11");
    shell.must("testnet partition node-1");
    let txid = shell.json(PAY_RENT)["txid"].clone();
    shell.must("testnet mine node-1 --blocks 2");
    shell.must("testnet mine node-2 --blocks 3");
    shell.must("testnet save split.tar.gz");

    shell.must("testnet restore split.tar.gz");
    shell.must("testnet heal");
    lose_mempools(&shell, &["node-1", "node-2"]);

    shell.must(&format!("{OWN} balance"));
    assert_eq!(mempool(&shell), json!([txid]));
}

#[test]
fn a_light_wallet_follows_and_sends_nothing() {
    let shell = with_own_wallet(UP);
    let light = format!("{OWN} --light {}", shell.json("testnet status")["nodes"][0]["listen"].as_str().unwrap());
    shell.must(&format!("{light} send bob 10 --yes"));
    shell.must("testnet mine --blocks 20");
    shell.must(&format!("{light} balance"));

    shell.must(RESTORE);
    shell.run(&format!("{light} balance")).expect(0, "the local testnet has gone back");
    assert_eq!(shell.json(&format!("{light} orders"))[0]["status"], "paused");
    assert_eq!(bob_has_got(&shell), 0);
}

#[test]
fn a_wallet_that_was_put_back_forgets_nothing() {
    let shell = Shell::new();
    shell.must("testnet up --detach --nodes 1 --seed 9");
    let txid = shell.json("testnet pay 1")["txid"].clone();
    shell.must("testnet kill node-1");
    shell.must("testnet save start.tar.gz");

    shell.must(RESTORE);
    shell.run("wallet -w alice balance").expect(0, "again");
    assert_eq!(mempool(&shell), json!([txid]));
}

#[test]
fn a_payment_at_one_node_names_undone_orders() {
    let shell = with_own_wallet(UP);
    shell.must(PAY_RENT);
    shell.must(RESTORE);

    shell.run(&format!("{OWN} --node 1 send bob 3 --yes")).expect(0, "has undone order 1-");
    assert!(!shell.must(&format!("{OWN} balance")).text.contains("gone back"));
}
