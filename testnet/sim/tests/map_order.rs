//! The order of the node's hash maps differs between processors, and no world may depend on it. A key gives them
//! another order on the same processor. A process can set it once, so this test runs itself a second time.

use std::process::Command;

use tally_node_core::chain::ids;
use tally_sim::play::{Action, Play, Settings};
use tally_sim::scenario::Scenario;

const KEY: &str = "TALLY_SIM_MAP_KEY";

/// Hashes of worlds with many payments, partitions and crashes.
fn hashes() -> String {
    let mut hashes: Vec<String> = (0..4).map(|seed| Scenario::random(seed).run().log_hash.to_string()).collect();
    let mut play = Play::new(Settings { payments_a_minute: 120, ..Settings::default() }).expect("good settings");
    for action in
        [Action::Partition { side: vec![0, 1, 2, 3] }, Action::Heal { a: None, b: None }, Action::Kill { node: 3 }]
    {
        play.run_until(play.now_ms() + 20_000);
        play.act(action).expect("it is possible");
    }
    play.run_until(play.now_ms() + 20_000);
    hashes.push(play.log_hash().to_string());
    format!("hashes: {}", hashes.join(" "))
}

#[test]
#[ignore = "long"]
fn worlds_do_not_depend_on_map_order() {
    if let Ok(key) = std::env::var(KEY) {
        ids::set_key(key.parse().expect("a number"));
        println!("{}", hashes());
        return;
    }
    let expected = hashes();
    for key in ["1", "77"] {
        let mut again = Command::new(std::env::current_exe().expect("this test has a file"));
        again.args(["--exact", "map_order::worlds_do_not_depend_on_map_order", "--ignored", "--nocapture"]);
        let output = again.env(KEY, key).output().expect("it runs again");
        let text = String::from_utf8_lossy(&output.stdout);
        assert!(text.contains(&expected), "key {key}: {text}\ninstead of {expected}");
    }
}
