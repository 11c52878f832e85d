//! `kill -9` at random moments: acknowledged blocks are still there.

use std::io::{BufRead, BufReader};
use std::process::Stdio;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_node_core::chain::Chain;
use tally_node_core::testing::params;
use tally_node_store::{Store, StoreConfig};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_testing::node::{Place, program, somebody, wait_for, wait_for_tip};
use tally_testing::rounds;

/// Pseudorandom numbers, the same in every run.
struct Numbers(u64);

impl Numbers {
    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % limit
    }
}

/// Waits without yielding the processor, so that the kill can come between any two instructions.
fn spin(duration: Duration) {
    let begun = Instant::now();
    while begun.elapsed() < duration {
        std::hint::spin_loop();
    }
}

/// A node that mines as fast as it can store is killed repeatedly. Each time the store opens without help, every
/// record is sound, and the chain includes every block that was acknowledged.
#[test]
fn the_store_survives_a_kill_at_any_moment() {
    let place = Place::new(&params());
    let config = StoreConfig::new(place.data_dir("node"), params().genesis_hash());
    let mut numbers = Numbers(20);
    for round in 0..rounds(25) {
        let mut child = program()
            .arg("run")
            .args(place.location("node"))
            .args(["--listen", "127.0.0.1:0", "--rpc-listen", "127.0.0.1:0", "--log", "info"])
            .args(["--mine", &somebody().to_string(), "--mine-limit", "500"])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut tips_to_see = 3 + numbers.below(10);
        let mut told: Option<BlockHash> = None;
        let mut lines = BufReader::new(child.stderr.take().unwrap()).lines();
        let mut said = String::new();
        while tips_to_see > 0 {
            let Some(line) = lines.next() else {
                panic!("round {round}: the node ended by itself, and said:\n{said}");
            };
            let line = line.unwrap();
            said += &line;
            said.push('\n');
            if line.contains("new tip") {
                let hash = line.rsplit_once("hash=").expect("a tip's line names its hash").1;
                told = Some(hash.trim().parse().unwrap());
                tips_to_see -= 1;
            }
        }
        spin(Duration::from_micros(numbers.below(8_000)));
        child.kill().unwrap();
        child.wait().unwrap();

        let opened = Store::open(&config).unwrap();
        assert_eq!(opened.rebuild, None, "round {round}");
        opened.store.check_index().unwrap();
        opened.store.check_bodies(|_, _| {}).unwrap();
        let mut chain = Chain::open(params(), Box::new(opened.store)).unwrap();
        // As a starting node does it: the last blocks may be stored but not connected.
        chain.activate().unwrap();
        assert!(chain.is_active(&told.unwrap()), "round {round}: a block that was told of is lost");
    }
}

/// Many times in a row: a mining node is killed, still has its blocks after the restart, and agrees with its peer.
#[test]
#[ignore = "long"]
fn a_killed_miner_comes_back_and_catches_up() {
    let place = Place::new(&params());
    let witness = place.start("witness", &[]);
    let address = somebody().to_string();
    let listen = witness.listen();
    let options = ["--connect", listen.as_str(), "--mine", &address, "--mine-limit", "40"];
    let mut height = Height::GENESIS;
    for _ in 0..rounds(20) {
        let miner = place.start("miner", &options);
        assert!(miner.height() >= height, "blocks are lost");
        let enough = height.saturating_add(2);
        wait_for("it mines", || (miner.height() >= enough).then_some(()));
        let told = miner.tip();
        miner.kill();
        let miner = place.start("miner", &options);
        let header = miner.call("getblockheader", &[json!(told)]);
        assert!(header["confirmations"].as_i64().unwrap() >= 1, "{header}");
        height = miner.height();
        miner.kill();
    }
    let survivor = place.start("miner", &["--connect", &listen]);
    wait_for("they are connected", || (survivor.peers() == 1).then_some(()));
    // The other node may have a block that the miner sent, but had not stored when it was killed.
    wait_for("they agree", || (survivor.tip() == witness.tip()).then_some(()));
    assert_eq!(
        survivor.client.tx_out_set_info().unwrap().hash_serialized,
        witness.client.tx_out_set_info().unwrap().hash_serialized
    );
    assert_eq!(survivor.stop(), Some(0));
    let checked = place.offline("check", "miner", &["--json"]);
    assert!(checked.status.success(), "{checked:?}");
}

/// At that moment the newest blocks are missing in the index.
#[test]
fn check_connects_blocks_after_a_kill() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    // The answer comes from the index, which is first written for it.
    node.call("getaddressutxos", &[json!({"addresses": [somebody()]})]);
    let tip = *node.generate(5).last().unwrap();
    node.kill();
    let checked = place.offline("check", "node", &["--json"]);
    let outcome: Value = serde_json::from_slice(&checked.stdout).unwrap();
    assert_eq!((&outcome["ok"], &outcome["tip"]), (&json!(true), &json!(tip)), "{outcome}");
}

/// A node that is killed while it downloads the chain continues where it was.
#[test]
#[ignore = "long"]
fn a_kill_during_synchronisation_costs_little() {
    let place = Place::new(&params());
    let source = place.start("source", &[]);
    let tip = *source.generate(400).last().unwrap();
    let listen = source.listen();
    let mut numbers = Numbers(7);
    for _ in 0..5 {
        let node = place.start("node", &["--connect", &listen]);
        spin(Duration::from_millis(numbers.below(120)));
        node.kill();
    }
    let node = place.start("node", &["--connect", &listen]);
    wait_for_tip(&[&node], tip);
    assert_eq!(node.stop(), Some(0));
    let checked = place.offline("check", "node", &["--json"]);
    assert!(checked.status.success(), "{checked:?}");
}
