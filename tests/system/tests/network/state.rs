//! A network as a value, its state, and a network in the background.

use std::net::TcpListener;
use std::path::Path;

use serde_json::{Value, json};
use tally_net::files::{Layout, json_in};
use tally_net::network::Programs;
use tally_net::terminal::Interrupts;
use tally_net::testnet::{Options, Testnet};
use tally_system::network::{PATIENCE, outcome, programs, testnet};
use tally_testnet_core::state::{Agreement, Mining};

fn start(dir: &Path) -> Testnet {
    let options = Options {
        dir: Some(dir.to_owned()),
        programs: Some(Programs::find_in(&programs()).expect("the programs")),
        nodes: Some(2),
        hashrate: Some(0),
        made_for: Some(100),
        ..Options::default()
    };

    let (_sender, interrupts) = Interrupts::channel();
    let net = Testnet::launch(options, &interrupts, &mut |_| {}).expect("it starts");
    net.wait_until_ready(&interrupts, &mut |_| {}).expect("it is ready");
    net
}

#[test]
fn a_tied_network_starts_again() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = start(dir.path());
    net.split(&["node-1"]).expect("the link closes");

    net.mine_on("node-1", 1).expect("a block");
    net.mine_on("node-2", 1).expect("a block");
    assert_eq!(net.survey().state.lines()[0], "Split: node 1 is at block 1, node 2 at 1. `testnet heal`");
    drop(net);

    let net = start(dir.path());
    assert!(matches!(net.survey().state.agreement, Agreement::Tied { .. }));

    net.mine_on("node-2", 1).expect("a block");
    let is_decided = || net.survey().state.lines()[0] == "2 nodes are in sync at block 2.";
    net.wait(PATIENCE, || is_decided().then_some(())).expect("the block decides");
}

#[test]
fn wallets_can_read_why_no_block_comes() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = start(dir.path());
    net.set_speed(0.0);
    net.node("node-2").and_then(|node| node.kill()).expect("killed");
    assert_eq!(net.survey().state.mining, Mining::Paused);

    let lines =
        ["1 node is at block 0.", "The miners are paused. `testnet speed 1`", "Node 2 is down. `testnet start node-2`"];
    assert_eq!(
        net.wait(PATIENCE, || json_in::<Value>(&net.layout.condition())),
        Some(json!({ "lines": lines, "can_mine": false }))
    );

    net.stop(|| false).expect("stopped");
    assert!(!net.layout.condition().exists());
}

#[test]
fn ports_stay_unless_they_are_taken() {
    let dir = tempfile::tempdir().expect("a directory");
    let ports = |net: Testnet| -> Vec<_> {
        net.status()
            .processes
            .nodes
            .iter()
            .filter_map(|node| node.addresses)
            .flat_map(|node| [node.rpc, node.listen])
            .collect()
    };
    let before = ports(start(dir.path()));
    let taken = TcpListener::bind(before[0]);
    let after = ports(start(dir.path()));

    assert!(taken.is_err() || after[0] != before[0]);
    // Another test may have taken one, too.
    assert!(before.iter().zip(&after).any(|(before, after)| before == after), "{before:?}, {after:?}");
}

#[test]
fn a_detached_network_runs_until_down() {
    let dir = tempfile::tempdir().expect("a directory");
    let run = |words: &str| outcome(testnet(words.split(' ')).current_dir(dir.path()));
    let up = "up -d --nodes 1 --hashrate 0 --log debug --for 300";

    let (code, stdout, stderr) = run(up);
    assert_eq!(code, 0, "{stderr}");
    assert!(
        stdout.starts_with("1 node is at block 0.\n") && stdout.ends_with("`testnet down` stops it.\n"),
        "{stdout}"
    );

    let (code, _, stderr) = run(up);
    assert!(code == 1 && stderr.contains("is in use by another"), "{stderr}");

    let layout = Layout::open(Some(&dir.path().join("testnet-data"))).expect("it was made");
    let pid = tally_net::nodes::our_processes(&layout)[0].pid();
    assert!(tally_system::network::processes_with("--log\0debug").contains(&pid));

    assert!(run("status").1.contains("Control room: http://"));
    assert_eq!(run("kill node-1").0, 0);
    assert_eq!(run("status").0, 5);

    assert_eq!(run("down --delete --yes").0, 0);
    assert!(!layout.dir().exists());
}
