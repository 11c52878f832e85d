//! The four uses on a network that has run for days, and was then stopped for a night.

use serde_json::{Value, json};
use tally_benches::aged::{self, HASHRATE, NIGHT_SECONDS};
use tally_system::network::Net;
use tally_testing::programs::path_of;

#[test]
fn a_network_continues_on_its_second_day() {
    play(30_000);
}

#[test]
#[ignore = "takes minutes: .ci/run aged"]
fn a_network_continues_after_ten_days() {
    play(300_000);
}

fn play(blocks: u32) {
    let dir = tempfile::tempdir().expect("a directory");
    let program = path_of("tally");
    let tally = |words: &str| aged::run(&program, dir.path(), words).unwrap_or_else(|error| panic!("{error}"));
    let answer = |words: &str| serde_json::from_str::<Value>(&tally(&format!("{words} --json"))).expect("JSON");
    aged::make(&program, dir.path(), blocks).expect("an old network");

    // The second node is new.
    let net = Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0"]);
    assert_eq!(net.client(1).blockchain_info().expect("an answer").blocks.get(), blocks);

    tally("testnet person carol");
    let before = answer("wallet -w bob balance")["confirmed"].as_u64().expect("notches");
    tally("wallet -w alice send bob 12.5 --yes");
    tally("testnet mine node-1");
    net.in_sync();
    assert_eq!(answer("wallet -w bob balance")["confirmed"], before + 1_250_000_000);

    // The new block leaves out the night, and nobody is told that it is hours old.
    assert!(net.client(0).call::<u32>("getclockbehind", Vec::new()).expect("an answer") > NIGHT_SECONDS - 60);
    let shown = tally(&format!("show {}", blocks + 1));
    assert!(shown.contains("h behind the machine's") && !shown.contains("h ago"), "{shown}");

    tally(&format!("testnet limit node-1 {HASHRATE}"));
    let attack = net.control(&["attack", "--share", "0.95", "--confirmations", "1"]);
    assert_eq!(attack["double_spent"], true, "{attack}");

    // Blocks that come early raise the difficulty, however little.
    let address = answer("wallet -w bob address")["address"].clone();
    net.client(0).call::<Value>("generatetoaddress", vec![json!(120), address]).expect("blocks");
    let difficulty: f64 = net.client(0).call("getdifficulty", Vec::new()).expect("an answer");
    assert!(difficulty > 1.0, "{difficulty}");

    assert!(tally("miner bench --kernel scalar --threads 1 --seconds 0.2").contains("H/s"));
}
