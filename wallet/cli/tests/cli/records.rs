//! Requests, labels and history.

use serde_json::{Value, json};

use super::node::MockNode;
use super::run::{Home, two_wallets};

const TALLY: u64 = 100_000_000;

fn home() -> (Home, MockNode, String, String) {
    let (home, node) = (Home::new(), MockNode::start("records"));
    let alice = home.create("alice", &node);
    let bob = home.create("bob", &node);
    (home, node, alice, bob)
}

fn run(home: &Home, arguments: &[&str]) -> Value {
    home.run(&[&["--wallet", "alice", "--json"], arguments].concat()).json()
}

#[test]
fn a_request_has_an_address_amount_and_label() {
    let (home, node, ..) = home();
    let request = run(&home, &["receive", "12.5", "--label", "rent of May"]);
    let alice = request["address"].as_str().unwrap().to_owned();
    let uri = format!("tallystick:{alice}?amount=12.50000000");
    assert_eq!(request, json!({"address": alice, "amount": 1_250_000_000, "label": "rent of May", "uri": uri}));
    // No QR code is written to a file.
    let text = home.run(&["--wallet", "alice", "receive", "--label", "rent of May"]).stdout;
    assert_eq!(text, format!("{alice}\nLabel   rent of May\n"));
    // Another request keeps its own label.
    let other = run(&home, &["receive", "3", "--label", "the bicycle"]);
    assert_ne!(other["address"], alice);
    assert_eq!(run(&home, &["receive", "3", "--label", "the bicycle"]), other, "shown again");
    for pasted in [&["12.50000000", "TALLY"], &["1250000000", "notch"]] {
        let again = [&["receive"], &pasted[..], &["--label", "rent of May"]].concat();
        assert_eq!(run(&home, &again), request, "the unit may be a word of its own");
    }
    node.pay(&alice, 1_250_000_000, None, false);
    assert_ne!(run(&home, &["receive"])["address"], alice);
    let again = home.run(&["--wallet", "alice", "receive", "--address", &alice]);
    assert!(again.stderr.starts_with("warning: this address was paid before"), "{again:?}");
    let history = run(&home, &["history"]);
    assert_eq!(history[0]["label"], "rent of May", "a payment has its address's label");
}

#[test]
fn only_terminals_with_colours_get_a_code() {
    let (home, _node, alice, _) = home();
    let shown = |kind: &str| {
        let mut command = home.command(&["--wallet", "alice", "receive"]);
        crate::contracts::terminal::Terminal::start(command.env("TERM", kind).env("LC_ALL", "C.UTF-8")).finish()
    };
    assert_eq!(shown("dumb"), format!("{alice}\n"));
    assert!(shown("xterm").contains('█'));
}

#[test]
fn addresses_tell_what_came_of_them() {
    let (home, node, alice, bob) = home();
    let second = run(&home, &["address", "--new"])["address"].as_str().unwrap().to_owned();
    node.pay(&alice, 3 * TALLY, Some(40), false);
    run(&home, &["label", &alice, "the shop"]);
    let row = |address: &str, index: u32, used: bool, balance: u64, label: Option<&str>| {
        json!({
            "address": address, "keychain": "receive", "index": index, "used": used, "balance": balance, "label": label
        })
    };
    let first = row(&alice, 0, true, 3 * TALLY, Some("the shop"));
    assert_eq!(run(&home, &["addresses"]), json!([first, row(&second, 1, false, 0, None)]));
    assert_eq!(run(&home, &["addresses", "--unused"]), json!([row(&second, 1, false, 0, None)]));
    run(&home, &["send", &bob, "1", "--yes"]);
    let all = run(&home, &["addresses", "--change"]);
    assert_eq!((&all[0]["used"], &all[0]["balance"]), (&json!(true), &json!(0)));
    assert_eq!((&all[2]["keychain"], &all[2]["used"]), (&json!("change"), &json!(true)));
}

#[test]
fn labels_can_be_set_and_removed() {
    let (home, node, alice, bob) = home();
    let txid = node.pay(&alice, 3 * TALLY, Some(40), false).txid.to_string();
    assert_eq!(run(&home, &["label", &txid, "May"]), json!({"txid": txid, "label": "May"}));
    assert!(home.run(&["--wallet", "alice", "history"]).stdout.trim_end().ends_with("May"));
    assert_eq!(run(&home, &["label", &txid, "--remove"]), json!({"txid": txid, "label": null}));
    assert_eq!(run(&home, &["history"])[0].get("label"), None);
    assert_eq!(run(&home, &["label", &bob, "Bob"])["address"], bob);
    let label = |subject: &str, text: &str| home.run(&["--wallet", "alice", "label", subject, text]);
    label("nobody", "x").fails_with(2, "is not an address");
    label(&txid, "a\nb").fails_with(2, "one line of text");
    label(&txid, " ").fails_with(2, "at least one letter");
}

#[test]
fn a_transaction_shows_whose_its_parts_are() {
    let (home, node, alice, bob) = home();
    node.pay(&alice, 10 * TALLY, Some(40), false);
    run(&home, &["label", &bob, "Bob"]);
    let txid = run(&home, &["send", &bob, "1", "--yes", "--memo", "rent"])["txid"].as_str().unwrap().to_owned();
    let waiting = run(&home, &["transaction", &txid]);
    assert_eq!((&waiting["height"], &waiting["confirmations"]), (&Value::Null, &json!(0)));
    node.mine();
    node.mine();
    let shown = run(&home, &["transaction", &txid]);
    assert_eq!((&shown["height"], &shown["confirmations"], &shown["fee"]), (&json!(101), &json!(2), &json!(264)));
    assert_eq!(shown["memo"], json!({"hex": "72656e74", "text": "rent"}));
    let [input] = shown["inputs"].as_array().unwrap().as_slice() else { panic!("{shown}") };
    assert_eq!((&input["address"], &input["value"], &input["ours"]), (&json!(alice), &json!(10 * TALLY), &json!(true)));
    let outputs = shown["outputs"].as_array().unwrap();
    let to_bob = outputs.iter().find(|output| output["address"] == json!(bob)).unwrap();
    assert_eq!((&to_bob["ours"], &to_bob["label"]), (&json!(false), &json!("Bob")));
    assert_eq!(outputs.iter().filter(|output| output["ours"] == json!(true)).count(), 1);
    let text = home.run(&["--wallet", "alice", "transaction", &txid]).stdout;
    for part in [
        "1 TALLY from you\n2 confirmations: block 101 (",
        "Memo: rent",
        "yours, from block 40",
        "your change, unspent",
        "Bob",
    ] {
        assert!(text.contains(part), "{part}: {text}");
    }
    home.run(&["--wallet", "alice", "transaction", &"0".repeat(64)]).fails_with(4, "no such transaction");
}

#[test]
fn history_can_be_short() {
    let (home, node, alice, _) = home();
    for height in 40..45 {
        node.pay(&alice, TALLY, Some(height), false);
    }
    let heights = |arguments: &[&str]| -> Vec<u64> {
        let history = run(&home, arguments);
        history.as_array().unwrap().iter().map(|entry| entry["height"].as_u64().unwrap()).collect()
    };
    assert_eq!(heights(&["history", "--limit", "2"]), [44, 43]);
    assert_eq!(heights(&["history"]).len(), 5);
}

#[test]
fn the_dump_adds_up_to_the_balance() {
    let (home, node, alice, bob) = home();
    let txid = node.pay(&alice, 10 * TALLY, Some(40), false).txid.to_string();
    run(&home, &["label", &txid, "=wages, \"May\""]);
    run(&home, &["send", &bob, "1", "--yes", "--memo", "=rent"]);
    node.mine();
    node.pay(&alice, 7, None, false);
    let rows = run(&home, &["dump"]);
    let [first, second] = rows.as_array().unwrap().as_slice() else { panic!("what waits is not counted: {rows}") };
    assert_eq!((&first["amount"], &first["balance"]), (&json!(10 * TALLY), &json!(10 * TALLY)));
    assert_eq!((&second["amount"], &second["fee"]), (&json!(-100_000_000), &json!(265)));
    assert_eq!((&second["recipients"], &second["memo"]), (&json!([bob]), &json!("=rent")));
    assert_eq!(second["balance"], run(&home, &["balance"])["confirmed"]);
    let csv = home.run(&["--wallet", "alice", "dump"]).stdout;
    let lines: Vec<&str> = csv.lines().collect();
    assert_eq!(lines[0], "time,height,txid,amount,fee,balance,label,recipient,memo");
    let wages = "+10.00000000,0.00000000,10.00000000,\"'=wages, \"\"May\"\"\"";
    assert_eq!(lines[1], format!("2027-01-15T08:00:40Z,40,{txid},{wages},\"{alice}\","));
    assert!(lines[2].ends_with(&format!(",-1.00000000,0.00000265,8.99999735,,\"{bob}\",\"'=rent\"")), "{csv}");
}

#[test]
fn spreadsheets_get_dates_and_numbers_of_their_language() {
    let (home, node, alice, _) = home();
    let txid = node.pay(&alice, 1_250_000_000, Some(40), false).txid.to_string();
    let dump = |format: &str| home.run(&["--wallet", "alice", "dump", "--format", format]).stdout;
    let point = format!(
        "time (UTC),height,txid,amount,fee,balance,label,recipient,memo\n\
         2027-01-15 08:00:40,40,{txid},+12.50000000,0.00000000,12.50000000,,\"{alice}\",\n"
    );
    assert_eq!(dump("spreadsheet"), point);
    assert_eq!(dump("spreadsheet-comma"), point.replace(',', ";").replace('.', ","));
}

#[test]
fn the_history_marks_only_block_rewards() {
    let (home, node, alice, bob) = two_wallets("rewards");
    node.pay(&alice, 1000, Some(0), true);
    node.pay(&alice, 2000, Some(40), false);
    let reward = node.pay(&alice, 5_000_000_000, Some(1), true).txid.to_string();

    let table = home.run(&["--wallet", "alice", "history"]).stdout;
    let marked: Vec<&str> = table.lines().filter(|line| line.contains("(reward)")).collect();
    assert!(matches!(marked[..], [line] if line.contains(&reward)), "{table}");
    assert_eq!(home.run(&["--wallet", "alice", "history", "--json"]).json()[1]["reward"], true);

    (0..100).for_each(|_| node.mine());
    home.run(&["--wallet", "alice", "send", &bob, "max", "--yes", "--json"]).json();
    node.mine();
    let table = home.run(&["--wallet", "alice", "history"]).stdout;
    assert_eq!(table.matches("(reward)").count(), 1, "a spent reward keeps its mark: {table}");
}
