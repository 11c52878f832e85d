//! Payments, balances, and the status of a network.

use serde_json::{Value, json};
use tally_benches::aged;
use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_system::network::{Net, nodes, outcome, testnet, until};
use tally_testing::programs::path_of;

const TALLY: u64 = 100_000_000;

fn number(value: &Value) -> u64 {
    value.as_u64().expect("a number")
}

/// The entry of a transaction in a wallet's history.
fn entry(net: &Net, person: &str, txid: &Value) -> Value {
    let history = net.wallet(person, &["history"]);
    let entries = history.as_array().expect("a list");
    entries.iter().find(|entry| entry["txid"] == *txid).expect("the payment is in the history").clone()
}

#[test]
fn a_payment_reaches_every_node_and_confirms() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "4", "--spacing", "2"]);
    let before = net.wallet("alice", &["balance"]);
    assert_eq!((&before["confirmed"], &before["pending"]), (&json!(1000 * TALLY), &json!(0)));
    let bob = net.wallet("bob", &["address"])["address"].as_str().expect("an address").to_owned();
    let sent = net.wallet("alice", &["send", &bob, "12.5", "--yes"]);
    let fee = number(&sent["fee"]);
    assert!(fee >= number(&sent["size"]), "the payment pays less than a notch a byte: {sent}");

    let address: Address = bob.parse().expect("an address");
    let txid: Txid = sent["txid"].as_str().expect("a txid").parse().expect("a txid");
    for node in 0..4 {
        let client = net.client(node);
        until("the payment is in every mempool", || {
            let utxos = client.address_utxos(std::slice::from_ref(&address)).expect("an answer").utxos;
            utxos.iter().any(|utxo| utxo.txid == txid).then_some(())
        });
    }
    let settled = |confirmed: u64| json!({ "confirmed": confirmed, "pending": 0, "immature": 0, "spendable": confirmed, "frozen": 0 });
    // The wallets use different nodes. One of them may not have the block yet, or may discard it again.
    let (paid, received) = until("both see the payment confirmed in the same block", || {
        let balances = ["alice", "bob"].map(|person| net.wallet(person, &["balance"]));
        let (paid, received) = (entry(&net, "alice", &sent["txid"]), entry(&net, "bob", &sent["txid"]));
        let is_confirmed =
            balances == [settled(1000 * TALLY - 1_250_000_000 - fee), settled(1000 * TALLY + 1_250_000_000)];
        (is_confirmed && paid["height"].is_u64() && paid["height"] == received["height"]).then_some((paid, received))
    });
    let net_of_alice = -i64::try_from(1_250_000_000 + fee).expect("small");
    assert_eq!((&paid["net"], &paid["fee"]), (&json!(net_of_alice), &json!(fee)));
    assert_eq!(received["net"], 1_250_000_000);
    assert!(number(&received["confirmations"]) >= 1 && number(&received["height"]) >= 1, "{received}");
}

#[test]
fn all_nodes_agree_on_every_coin() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "3", "--spacing", "1"]);
    until("some blocks", || (net.client(0).block_count().expect("an answer").get() >= 3).then_some(()));
    // Only sets at the same tip can be compared, and there are always new blocks.
    until("all coin sets at one tip", || {
        let sets: Vec<_> = (0..3).map(|node| net.client(node).tx_out_set_info().expect("an answer")).collect();
        let one_tip = sets.iter().all(|set| set.bestblock == sets[0].bestblock);
        one_tip.then(|| {
            for set in &sets {
                assert_eq!(set.hash_serialized, sets[0].hash_serialized);
                let coins = 2000 + 50 * u64::from(set.height.get());
                assert_eq!(set.total_amount.to_notches(), coins * TALLY);
            }
        })
    });
}

#[test]
fn the_status_has_the_shape_of_the_specification() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0"]);
    let status = net.in_sync();
    assert_eq!(status, net.report, "`up --json` prints the same");
    for (index, node) in nodes(&status).iter().enumerate() {
        assert_eq!(node["name"], format!("node-{}", index + 1));
        assert_eq!((&node["peers"], &node["height"]), (&json!(1), &json!(0)), "nobody mines");
        assert!(node["rpc"].as_str().expect("a URL").starts_with("http://127.0.0.1:"));
        assert!(node["web"].as_str().expect("a URL").starts_with("http://127.0.0.1:"));
        assert!(node["listen"].as_str().expect("an address").starts_with("127.0.0.1:"));
        assert!(std::path::Path::new(node["cookie"].as_str().expect("a path")).is_file());
    }
    for person in ["alice", "bob"] {
        let file = status["wallets"][person].as_str().expect("a path");
        assert_eq!(std::path::Path::new(file), net.layout.wallet(person));
    }
    assert_eq!(status["network_file"], json!(net.layout.network_file()));
}

#[test]
fn a_watched_room_leaves_warnings_to_a_person() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0"]);
    let room: Value = serde_json::from_slice(&std::fs::read(net.layout.control()).expect("a file")).expect("JSON");
    let web = room["web"].as_str().expect("an address");
    // An open page, for which the room follows the coins.
    let _page = ureq::get(format!("{web}/api/events")).call().expect("a stream");
    let balance = || {
        let state: Value = ureq::get(format!("{web}/api/state")).call().ok()?.body_mut().read_json().ok()?;
        state["wallets"].as_array()?.iter().find(|wallet| wallet["name"] == "alice")?["balance"].as_u64()
    };
    for ending in ["", ".toml"] {
        let file = |name| dir.path().join(format!("{name}.wallet{ending}"));
        std::fs::copy(file("alice"), file("laptop")).expect("copied");
    }
    let bob = net.wallet("bob", &["address"])["address"].as_str().expect("an address").to_owned();
    let sent = net.wallet("alice", &["send", &bob, "950", "--yes"]);
    until("the room sees the payment", || (balance()? < 100 * TALLY).then_some(()));
    net.wallet("laptop", &["cancel", sent["txid"].as_str().expect("a txid"), "--yes"]);
    let mine = || outcome(testnet(["mine", "node-1", "--dir"]).arg(dir.path()));
    assert_eq!(mine().0, 0);
    until("the room sees the cancellation", || (balance()? > 999 * TALLY).then_some(()));
    let pay = || outcome(testnet(["pay", "1", "--dir"]).arg(dir.path()));
    let (code, stdout, stderr) = pay();
    assert_eq!(code, 0, "{stderr}");
    assert!(stdout.starts_with("alice paid 1 TALLY to bob"), "{stdout}");
    assert!(stderr.contains("950") && stderr.contains("have not arrived"), "{stderr}");
    assert!(!pay().2.contains("have not arrived"), "it was read");
}

/// Runs a subcommand of `testnet`, which must succeed.
fn control(net: &Net, words: &str) -> String {
    let (code, stdout, stderr) = outcome(testnet(words.split(' ')).arg("--dir").arg(net.layout.dir()));
    assert_eq!(code, 0, "{words}: {stderr}");
    stdout
}

#[test]
fn the_room_agrees_with_wallets_across_reorgs() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0", "--made-for", "4"]);
    control(&net, "mine node-1 30");
    compare_room_with_wallets(&net, 30);
}

#[test]
fn the_room_sums_up_thousands_of_rewards() {
    let dir = tempfile::tempdir().expect("a directory");
    aged::make(&path_of("tally"), dir.path(), 5_100).expect("an old network");
    compare_room_with_wallets(&Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0"]), 5_100);
}

/// The miners pay, and a reorg takes the payment out of the chain again.
fn compare_room_with_wallets(net: &Net, height: u32) {
    let room: Value = serde_json::from_slice(&std::fs::read(net.layout.control()).expect("a file")).expect("JSON");
    let web = room["web"].as_str().expect("an address");
    let _page = ureq::get(format!("{web}/api/events")).call().expect("a stream");
    let agree = |when: &str| {
        until(when, || {
            let state: Value = ureq::get(format!("{web}/api/state")).call().ok()?.body_mut().read_json().ok()?;
            let is_right = |shown: &Value| {
                let balance = net.wallet(shown["name"].as_str().expect("a name"), &["balance"]);
                let immature = shown["immature"].as_u64().unwrap_or(0);
                shown["balance"] == balance["spendable"] && immature == number(&balance["immature"])
            };
            state["wallets"].as_array()?.iter().all(is_right).then_some(())
        });
    };
    let wait_for_height = |node, height| {
        until("the blocks arrive", || (net.client(node).block_count().ok()?.get() == height).then_some(()));
    };
    wait_for_height(1, height);
    agree("the room has read all coins");

    // The miners use node-2.
    control(net, "cut node-1 node-2");
    control(net, "pay 120 --from miner --to alice");
    agree("the room shows the change");
    control(net, "mine node-2 2");
    agree("the room shows the payment");

    control(net, "mine node-1 5");
    control(net, "heal");
    wait_for_height(1, height + 5);
    agree("the room has followed the reorg");
    until("the payment is unconfirmed again", || {
        (net.wallet("alice", &["balance"])["pending"] == 120 * TALLY).then_some(())
    });
}

#[test]
fn the_miners_pay_without_reading_all_coins() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0", "--made-for", "4"]);
    control(&net, "mine node-1 230");

    // The earlier orders are unconfirmed, confirmed and final in turn.
    for blocks in [1, 101, 1] {
        assert!(control(&net, "person carol --with 120").contains("from miner"));
        control(&net, "pay 5 --from miner --to carol");
        control(&net, &format!("mine node-1 {blocks}"));
    }
    assert_eq!(net.wallet("carol", &["balance"])["confirmed"], 375 * TALLY);
    assert!(!dir.path().join("miner.wallet.cache").exists(), "the wallet has scanned the chain");

    // This needs nearly all coins, and so a scan.
    control(&net, "pay 12000 --from miner --to carol");
    assert_eq!(net.wallet("carol", &["balance"])["pending"], 12_000 * TALLY);
}
