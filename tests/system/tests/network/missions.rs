//! Missions that somebody does with commands, on real nodes.

use serde_json::{Value, json};
use tally_system::network::{Net, outcome, testnet, until};

#[test]
fn missions_are_done_with_real_nodes() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "4", "--hashrate", "0", "--spacing", "1"]);
    let ask = |words: &[&str]| -> Value {
        let (code, stdout, stderr) = outcome(testnet(words).args(["--json", "--dir"]).arg(dir.path()));
        assert_eq!(code, 0, "{words:?}: {stderr}");
        serde_json::from_str(&stdout).expect("JSON")
    };
    let wins = |name: &str| -> Value {
        let mission = ask(&["mission", name, "--wait"]);
        let said = &mission["text_said"];
        assert_eq!((&mission["done"], &said["key"]), (&json!(true), &json!(format!("mission.{name}.done"))));
        said["values"].clone()
    };
    let is_open = |name: &str| ask(&["mission", name])["done"] == false;
    let waits = |node: usize| net.client(node).mempool_info().expect("an answer").size == 1;

    assert!(is_open("pay"));
    ask(&["pay", "2.5"]);
    assert_eq!(wins("pay"), json!({ "from": "Alice", "to": "Bob", "amount": 2.5, "nodes": 4 }));
    until("the payment is at the first node", || waits(0).then_some(()));
    ask(&["mine", "node-1"]);
    net.in_sync();
    assert!(is_open("empty_block") && is_open("three_blocks"));
    ask(&["mine", "node-1", "2"]);
    assert_eq!((wins("empty_block"), wins("three_blocks")), (json!({ "height": 3 }), json!({ "blocks": 3 })));
    net.in_sync();

    ask(&["partition", "node-1", "node-2"]);
    ask(&["pay", "1"]);
    ask(&["mine", "node-1", "3"]);
    ask(&["mine", "node-3", "2"]);
    wins("one_history");
    assert!(is_open("lasting_fork"));
    ask(&["mine", "node-3", "2"]);
    assert_eq!(wins("lasting_fork")["blocks"], 3);
    assert!(is_open("heal"));
    ask(&["heal"]);
    assert_eq!(wins("heal"), json!({ "blocks": 3 }));
    until("the payment is back", || waits(0).then_some(()));
    assert!(is_open("lost_and_found"));
    ask(&["mine", "node-1"]);
    assert_eq!(wins("lost_and_found"), json!({ "height": 8 }));
    assert!(is_open("bob_loses"));
    net.in_sync();

    ask(&["kill", "node-4"]);
    ask(&["mine", "node-1", "3"]);
    assert!(is_open("late_node"));
    ask(&["start", "node-4"]);
    assert_eq!(wins("late_node"), json!({ "node": 4, "blocks": 3 }));

    let all = ask(&["mission"]);
    let done = all.as_array().expect("missions").iter().filter(|mission| mission["done"] == true).count();
    assert!(done >= 9, "{all}");
    let (code, _, stderr) = outcome(testnet(["mission", "selfish", "--wait", "--dir"]).arg(dir.path()));
    assert!(code == 1 && stderr.contains("playground"), "{stderr}");
}
