//! Nodes that crash, hang, or are stopped.

use std::net::TcpListener;
use std::path::Path;
use std::process::Command;

use serde_json::Value;
use tally_process::system::{End, signal};
use tally_system::network::{Net, client, nodes, outcome, testnet, until};

fn pid(node: &Value) -> Option<u32> {
    node["pid"].as_u64().and_then(|pid| u32::try_from(pid).ok())
}

/// Waits until a killed node runs in a new process and has caught up with the others.
#[track_caller]
fn is_back(net: &Net, index: usize, dead: u32, height: u64) -> Value {
    until("the node is back and has caught up", || {
        let status = net.status();
        let node = &nodes(&status)[index];
        let others = &nodes(&status)[(index + 1) % nodes(&status).len()];
        let is_new = pid(node).is_some_and(|pid| pid != dead);
        let caught_up = node["tip"].is_string() && node["tip"] == others["tip"];
        (is_new && caught_up && node["height"].as_u64()? >= height).then(|| status.clone())
    })
}

#[test]
fn twenty_kills_while_mining_lose_nothing() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "3", "--spacing", "1"]);
    let mut status = net.report.clone();
    for round in 0..20 {
        let index = round % 3;
        let node = &nodes(&status)[index];
        // The node must still have each block that it reported before.
        let (height, tip) = (node["height"].as_u64().expect("a height"), node["tip"].clone());
        let dead = pid(node).expect("it runs");
        assert!(signal(dead, End::Kill), "round {round}: {status}");
        // The pause after each further crash would grow to ten seconds.
        if round >= 3 {
            net.control(&["restart", node["name"].as_str().expect("a name")]);
        }
        status = is_back(&net, index, dead, height);
        let node = client(&nodes(&status)[index]);
        let header: Value = node.call("getblockheader", vec![tip]).expect("the block is still there");
        assert_eq!(header["height"], height, "round {round}");
    }
    assert!(nodes(&status)[0]["height"].as_u64().expect("a height") > 0, "the network mined");
    let (code, said) = net.end();
    assert_eq!(code, 0);
    assert!(said.matches(" was killed (signal 9); it starts again in 0.5 s").count() >= 3, "{said}");
}

#[test]
fn restart_stops_a_node_and_starts_it_again() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2"]);
    let restart = |node: &str| outcome(testnet(["restart", node, "--json", "--dir"]).arg(dir.path()));
    let before = pid(&nodes(&net.report)[1]).expect("it runs");
    let (code, stdout, stderr) = restart("node-2");
    assert_eq!(code, 0, "{stderr}");
    let answer: Value = serde_json::from_str(&stdout).expect("JSON");
    assert_eq!(answer["node"], "node-2");
    assert_ne!(pid(&answer), Some(before));
    let status = is_back(&net, 1, before, 0);
    if !net.has_lost_a_port("node-2") {
        assert_eq!(nodes(&status)[1]["rpc"], nodes(&net.report)[1]["rpc"], "it keeps its ports");
    }
    until("the node has its peer again", || (nodes(&net.status())[1]["peers"] == 1).then_some(()));

    let (code, _, stderr) = restart("node-7");
    assert_eq!(code, 2);
    assert_eq!(
        tally_process::failure::for_people(&stderr),
        "error: there is no node \"node-7\"; there are node-1, node-2"
    );
}

#[test]
fn a_node_moves_if_its_port_is_taken() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0"]);
    let old_url = nodes(&net.report)[0]["rpc"].as_str().expect("a URL");

    net.control(&["kill", "node-1"]);
    // If this fails, another test has taken the port.
    let taken = TcpListener::bind(old_url.trim_start_matches("http://"));
    let (code, _, stderr) = outcome(testnet(["start", "node-1", "--dir"]).arg(dir.path()));
    assert_eq!(code, 0, "{stderr}");
    assert!(taken.is_err() || stderr.contains(" for RPC from "), "{stderr}");
    drop(taken);

    net.control(&["mine", "node-2"]);
    net.in_sync();
    assert_eq!(net.client(0).block_count().expect("an answer").get(), 1);
}

#[test]
fn a_stopped_node_stays_down() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2"]);
    net.client(1).stop().expect("it stops");
    until("the node is down", || nodes(&net.status())[1]["pid"].is_null().then_some(()));
    let (code, stdout, _) = outcome(testnet(["status", "--dir"]).arg(dir.path()));
    assert_eq!(code, 0);
    assert!(stdout.lines().any(|line| line.contains("node-2") && line.contains("does not run")), "{stdout}");
    // The wallet uses another node.
    net.wallet("bob", &["balance"]);
    let (code, _, stderr) = outcome(testnet(["restart", "node-2", "--dir"]).arg(dir.path()));
    assert_eq!(code, 0, "{stderr}");
    net.in_sync();
    let log = std::fs::read_to_string(Path::new(&net.layout.node_log("node-2"))).expect("a log");
    assert!(!log.contains("panicked"), "{log}");
}

#[test]
fn a_hanging_node_is_shown() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2", "--hashrate", "0"]);
    let hanging = pid(&nodes(&net.report)[0]).expect("it runs");
    let stopped = Command::new("kill").args(["-STOP", &hanging.to_string()]).status().expect("kill runs");
    assert!(stopped.success());
    let (code, stdout, stderr) = outcome(testnet(["status", "--dir"]).arg(dir.path()));
    assert_eq!(code, 0, "{stderr}");
    assert!(stdout.lines().any(|line| line.contains("node-1") && line.contains("does not answer")), "{stdout}");
    let (code, said) = net.end();
    assert_eq!(code, 0, "{said}");
}
