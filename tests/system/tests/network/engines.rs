//! Networks whose nodes keep their index with another engine than the default.

use std::path::Path;
use std::thread;

use tally_benches::aged;
use tally_system::network::{Net, until};
use tally_testing::programs::path_of;

fn has_sled_files(node_dir: &Path) -> bool {
    ["conf", "db"].iter().all(|name| node_dir.join("index").join(name).is_file())
}

fn tally(dir: &Path, words: &str) -> String {
    aged::run(&path_of("tally"), dir, words).unwrap_or_else(|error| panic!("{error}"))
}

#[test]
fn the_four_uses_work_on_sled() {
    let dir = tempfile::tempdir().expect("a directory");
    let options = ["--index-engine", "sled", "--nodes", "2", "--spacing", "1", "--hashrate", "0", "--made-for", "20k"];
    let net = Net::up(dir.path(), &options);
    for node in ["node-1", "node-2"] {
        assert!(has_sled_files(&net.layout.node_dir(node)), "{node}");
    }

    tally(dir.path(), "wallet -w alice send bob 12.5 --yes");
    net.control(&["mine", "node-1"]);
    net.in_sync();
    assert_eq!(net.wallet("bob", &["balance"])["confirmed"], 101_250_000_000_u64);

    net.control(&["limit", "node-1", "20k"]);
    let attackers_node = net.layout.attackers_dir().join("node-1");
    let attack = thread::scope(|scope| {
        // Her files are deleted when the attack ends.
        scope.spawn(|| until("the attacker uses sled", || has_sled_files(&attackers_node).then_some(())));
        net.control(&["attack", "--share", "0.95", "--confirmations", "1"])
    });
    assert_eq!(attack["double_spent"], true, "{attack}");

    assert!(tally(dir.path(), "miner bench --kernel scalar --threads 1 --seconds 0.2").contains("H/s"));
}

#[test]
fn a_network_keeps_the_engine_that_was_named_last() {
    let dir = tempfile::tempdir().expect("a directory");
    let uses_sled = |node: &str| has_sled_files(&dir.path().join(node));
    let net = Net::up(dir.path(), &["--index-engine", "redb", "--nodes", "1", "--hashrate", "0", "--made-for", "100"]);
    net.control(&["mine", "node-1"]);
    drop(net);
    assert!(!uses_sled("node-1"));

    let net = Net::up(dir.path(), &["--index-engine", "sled"]);
    until("the index is rebuilt", || (net.client(0).blockchain_info().ok()?.blocks.get() == 1).then_some(()));
    drop(net);
    assert!(uses_sled("node-1"));

    tally(dir.path(), "testnet reset");
    assert!(!uses_sled("node-1"), "a reset deletes the index");
    let _net = Net::up(dir.path(), &["--nodes", "2"]);
    assert!(uses_sled("node-1") && uses_sled("node-2"));
}
