//! Labels of payments, and their import and export.

use std::fs;

use serde_json::{Value, json};

use super::node::MockNode;
use super::run::{Home, two_wallets};

const TALLY: u64 = 100_000_000;

fn run(home: &Home, wallet: &str, arguments: &[&str]) -> Value {
    home.run(&[&["--wallet", wallet, "--json"], arguments].concat()).json()
}

/// The labels of the history, the newest payment first.
fn names(home: &Home, wallet: &str) -> Vec<Value> {
    let history = run(home, wallet, &["history"]);
    history.as_array().unwrap().iter().map(|entry| entry["label"].clone()).collect()
}

fn reads(node: &MockNode) -> usize {
    node.ledger().calls.iter().filter(|call| *call == "getrawtransaction").count()
}

#[test]
fn a_payment_is_named_after_its_recipient() {
    let (home, node, alice, bob) = two_wallets("recipients");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    run(&home, "alice", &["label", &alice, "wages"]);
    run(&home, "alice", &["send", &bob, "1", "--yes"]);
    assert_eq!(names(&home, "alice"), [Value::Null, json!("wages")], "the coin's label is not the payment's");
    run(&home, "alice", &["label", &bob, "Bob"]);
    assert_eq!(names(&home, "alice"), ["Bob", "wages"]);
    // So deep in the chain that the wallet forgets the payment itself.
    (0..101).for_each(|_| node.mine());
    run(&home, "alice", &["balance"]);
    node.ledger().calls.clear();
    assert_eq!((names(&home, "alice"), reads(&node)), (vec![json!("Bob"), json!("wages")], 0));

    let words = run(&home, "alice", &["words", "--yes"])["words"].as_str().unwrap().to_owned();
    assert_eq!(home.restore("copy", &node, &words).code, 0);
    run(&home, "copy", &["label", &bob, "Bob"]);
    node.ledger().calls.clear();
    for _ in 0..2 {
        assert_eq!(names(&home, "copy"), [json!("Bob"), Value::Null]);
    }
    assert_eq!(reads(&node), 1, "a transaction is read once");
}

#[test]
fn a_payment_label_passes_to_its_replacement() {
    let (home, node, alice, bob) = two_wallets("send --label");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    run(&home, "alice", &["send", &bob, "1", "--label", "rent of May", "--dry-run"]);
    let txid = run(&home, "alice", &["send", &bob, "1", "--label", "rent of May", "--yes"])["txid"].clone();
    assert_eq!(names(&home, "alice")[0], "rent of May");
    let bumped = run(&home, "alice", &["bump", txid.as_str().unwrap(), "--fee-rate", "3", "--yes"]);
    node.mine();
    let history = run(&home, "alice", &["history"]);
    let entry = history.as_array().unwrap().iter().find(|entry| entry["txid"] == bumped["txid"]).unwrap();
    assert_eq!(entry["label"], "rent of May");
}

#[test]
fn labels_move_to_another_wallet() {
    let (home, node, alice, bob) = two_wallets("labels");
    let coin = node.pay(&alice, 3 * TALLY, Some(40), false).to_string();
    let (txid, _) = coin.split_once(':').unwrap();
    run(&home, "alice", &["label", &bob, "Zoë"]);
    run(&home, "alice", &["label", txid, "wages"]);
    assert_eq!(run(&home, "alice", &["label", &coin, "savings"]), json!({"coin": coin, "label": "savings"}));
    assert_eq!(run(&home, "alice", &["coins"])[0]["label"], "savings");
    assert!(home.run(&["--wallet", "alice", "coins"]).stdout.contains(&format!("{coin}  savings\n")));
    run(&home, "alice", &["coins", "freeze", &coin]);
    let balance = run(&home, "alice", &["balance"]);
    assert_eq!((&balance["spendable"], &balance["frozen"]), (&json!(0), &json!(3 * TALLY)));
    let exported = home.run(&["--wallet", "alice", "labels", "export"]).stdout;
    assert_eq!(exported.lines().count(), 3, "{exported}");
    fs::write(home.path("labels.jsonl"), format!("{exported}{{\"type\":\"xpub\",\"ref\":\"x\",\"label\":\"x\"}}\n"))
        .unwrap();
    let imported = run(&home, "bob", &["labels", "import", "labels.jsonl"]);
    assert_eq!(imported, json!({"labels": 3, "coins": 1, "skipped": 1}));
    assert_eq!(home.run(&["--wallet", "bob", "labels", "export"]).stdout, exported);
}

#[test]
fn a_table_of_labels_is_refused() {
    let (home, _node, _, bob) = two_wallets("foreign labels");
    let import = |text: &str| {
        fs::write(home.path("labels.csv"), text).unwrap();
        home.run(&["--wallet", "alice", "--json", "labels", "import", "labels.csv"])
    };
    import(&format!("address,label\n{bob},Bob\n")).fails_with(2, "labels.csv has no line in the format of BIP 329");
    // Another wallet has labels only for what this one does not know, or none.
    let foreign = "{\"type\":\"xpub\",\"ref\":\"x\",\"label\":\"x\"}\n";
    assert_eq!(import(foreign).json(), json!({"labels": 0, "coins": 0, "skipped": 1}));
    assert_eq!(import("").json(), json!({"labels": 0, "coins": 0, "skipped": 0}));
}

#[test]
fn a_table_pays_everybody_or_nobody() {
    let (home, node, alice, bob) = two_wallets("tables");
    let carl = home.create("carl", &node);
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let write = |amount: &str| {
        fs::write(home.path("wages.csv"), format!("Address;Amount;Name\r\n{bob};1,5;Bob\r\n{carl};{amount};Carl\r\n"))
            .unwrap();
    };
    write("two");
    let refused = home.run(&["--wallet", "alice", "send", "--from-csv", "wages.csv", "--yes"]);
    refused.fails_with(2, "wages.csv: line 3: 'two' is not an amount");
    assert!(node.ledger().mempool.is_empty());
    write("2");
    run(&home, "alice", &["send", "--from-csv", "wages.csv", "--yes"]);
    let pending = |wallet| run(&home, wallet, &["balance"])["pending"].clone();
    assert_eq!((pending("bob"), pending("carl")), (json!(150_000_000), json!(2 * TALLY)));
    assert_eq!(names(&home, "alice")[0].as_str().unwrap().split(", ").count(), 2);
    home.run(&["--wallet", "alice", "send", &bob, "1", "--from-csv", "wages.csv"]).fails_with(2, "cannot be used with");
    fs::write(home.path("wages.csv"), format!("{bob},1,Rent\n{bob},0.5,Power\n{bob},0.1,Rent\n")).unwrap();
    run(&home, "alice", &["send", "--from-csv", "wages.csv", "--yes"]);
    assert!(home.run(&["--wallet", "alice", "labels", "export"]).stdout.contains("\"Rent, Power\""));
}

#[test]
fn a_table_renames_no_earlier_payment() {
    let (home, node, alice, bob) = two_wallets("months");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    let pay_table = |month: &str| {
        fs::write(home.path("wages.csv"), format!("address,amount,description\n{bob},1,{month}\n")).unwrap();
        run(&home, "alice", &["send", "--from-csv", "wages.csv", "--yes"]);
        node.mine();
    };
    let pay = || {
        run(&home, "alice", &["send", &bob, "1", "--yes"]);
        node.mine();
    };

    pay();
    pay_table("May");
    // Like a table of an earlier version, this payment has only the label of its address.
    pay();
    assert_eq!(json!(names(&home, "alice")), json!(["May", "May", null, null]));

    pay_table("June");
    assert_eq!(json!(names(&home, "alice")), json!(["June", "May", "May", null, null]));
    let dump = run(&home, "alice", &["dump"]);
    assert!(dump.as_array().unwrap().iter().rev().map(|row| &row["label"]).eq(&names(&home, "alice")));
    assert!(home.run(&["-w", "alice", "labels", "export"]).stdout.contains(&format!("{bob}\",\"label\":\"June\"")));

    for entry in &run(&home, "alice", &["history"]).as_array().unwrap()[..4] {
        let shown = run(&home, "alice", &["transaction", entry["txid"].as_str().unwrap()]);
        let paid = shown["outputs"].as_array().unwrap().iter().find(|output| output["address"] == bob).unwrap();
        assert_eq!(paid["label"], entry["label"]);
    }
}

#[test]
fn labelling_a_coin_renames_no_other_payment() {
    let (home, node, alice, bob) = two_wallets("coin");
    node.pay(&bob, 10 * TALLY, Some(40), false);
    run(&home, "alice", &["label", &alice, "Bob"]);
    run(&home, "bob", &["send", &alice, "1", "--yes"]);
    node.mine();

    let txid = run(&home, "bob", &["send", &alice, "2", "--yes"])["txid"].as_str().unwrap().to_owned();
    let shown = run(&home, "alice", &["transaction", &txid]);
    let index = shown["outputs"].as_array().unwrap().iter().position(|output| output["address"] == alice).unwrap();
    run(&home, "alice", &["label", &format!("{txid}:{index}"), "Bob"]);
    assert_eq!(names(&home, "alice"), ["Bob", "Bob"]);

    node.mine();
    assert_eq!(names(&home, "alice"), ["Bob", "Bob"]);
}

#[test]
fn each_row_keeps_its_text_after_a_bump() {
    let (home, node, alice, bob) = two_wallets("rows");
    node.pay(&alice, 10 * TALLY, Some(40), false);
    fs::write(home.path("bills.csv"), format!("{bob},2,Rent\n{bob},1,Power\n{bob},1,Water\n")).unwrap();

    let sent = run(&home, "alice", &["send", "--from-csv", "bills.csv", "--yes"]);
    let bumped = run(&home, "alice", &["bump", sent["txid"].as_str().unwrap(), "--fee-rate", "3", "--yes"]);
    let shown = run(&home, "alice", &["transaction", bumped["txid"].as_str().unwrap()]);

    let paid = shown["outputs"].as_array().unwrap().iter().filter(|output| output["address"] == bob);
    let paid = Value::from_iter(paid.map(|output| json!([output["value"], output["label"]])));
    assert_eq!(paid, json!([[TALLY, "Power"], [TALLY, "Water"], [2 * TALLY, "Rent"]]));
}

#[test]
fn a_request_renames_no_earlier_payment() {
    let (home, node, alice, bob) = two_wallets("rent");
    node.pay(&bob, 10 * TALLY, Some(40), false);

    for month in ["May", "June"] {
        run(&home, "alice", &["receive", "--address", &alice, "--label", month]);
        run(&home, "bob", &["send", &alice, "1", "--yes"]);
        node.mine();
    }
    assert_eq!(names(&home, "alice"), ["June", "May"]);
}
