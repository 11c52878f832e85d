//! `tally show` asks all nodes of the testnet, because nodes relay only the winning branch.

use rustix::process::Signal;
use serde_json::{Value, json};

use super::shell::{Shell, eventually};

/// Four nodes with one block, cut into two pairs.
fn partitioned() -> Shell {
    let shell = Shell::new();
    shell.must("testnet up -d --seed 7 --made-for 1k");
    shell.must("testnet mine");
    shell.must("testnet partition 1 2");
    shell
}

/// Returns the hash of the last block.
fn mine(shell: &Shell, node: u8, blocks: u8) -> String {
    shell.json(&format!("testnet mine {node} {blocks}"))["hash"].as_str().unwrap().to_owned()
}

fn heal(shell: &Shell) {
    shell.must("testnet heal");
    eventually("the nodes agree", || shell.run("testnet status").text.contains("4 nodes are in sync"));
}

/// Gives a node a block that no peer would relay to it.
fn submit(shell: &Shell, node: u8, hash: &str) {
    let hex = shell.must(&format!("show {hash} --raw")).stdout;
    shell.must(&format!("testnet rpc --node {node} submitblock {}", hex.trim()));
}

#[track_caller]
fn only_fork(shell: &Shell) -> Value {
    let forks = shell.json("show forks");
    assert_eq!(forks["count"], 1, "{forks}");
    assert_eq!(forks["newest"].as_array().unwrap().len(), 1, "{forks}");
    forks["newest"][0].clone()
}

#[test]
fn a_split_is_shown_before_any_node_sees_it() {
    let shell = partitioned();
    mine(&shell, 1, 2);
    shell.run("show forks").expect(0, "4 nodes have seen no fork");

    mine(&shell, 3, 7);
    let fork = only_fork(&shell);
    assert_eq!(fork["on_active"], json!(["node-3", "node-4"]));
    assert_eq!(fork["on_other"], json!(["node-1", "node-2"]));
    assert_eq!(fork["seen_by"], json!([]));

    let text = shell.run("show forks").expect(0, "After block 1: a split, 7 blocks against 2").text;
    for word in ["lost", "dropped", "do not count"] {
        assert!(!text.contains(word), "{text}");
    }
}

#[test]
fn both_sides_of_a_tie_give_one_fork() {
    let shell = partitioned();
    let left = mine(&shell, 1, 1);
    let right = mine(&shell, 3, 1);
    submit(&shell, 1, &right);
    submit(&shell, 3, &left);

    let fork = only_fork(&shell);
    assert_eq!(fork["standing"], "equal_work");
    assert_eq!(fork["seen_by"], json!(["node-1", "node-3"]));
    assert_eq!(fork["on_other"], json!(["node-3", "node-4"]));
}

#[test]
fn a_part_of_the_losing_branch_is_the_same_fork() {
    let shell = partitioned();
    mine(&shell, 1, 3);
    let first = mine(&shell, 3, 1);
    let last = mine(&shell, 3, 1);
    submit(&shell, 1, &first);
    heal(&shell);

    let fork = only_fork(&shell);
    assert_eq!(fork["other"]["blocks"][1]["hash"], last);
    assert_eq!(fork["seen_by"], json!(["node-1", "node-3", "node-4"]));
    shell.run("show forks").expect(0, "the other branch: dropped");
    shell.run("show forks --node 2").expect(0, "This node has seen no fork (node-2)");
}

#[test]
fn stopped_and_frozen_nodes_are_named() {
    let shell = partitioned();
    mine(&shell, 1, 2);
    mine(&shell, 3, 1);
    shell.must("testnet kill 3");
    shell.signal("node-1", Signal::STOP);

    let shown = shell.run("show forks");
    shell.signal("node-1", Signal::CONT);
    shown.expect(0, "no answer from node-1 and node-3").expect(0, "the other branch: active on node-4");
    shell.run("show abcdef123456").expect(1, "There is no answer from node-3.");
}

#[test]
fn an_id_is_found_on_another_node() {
    let shell = partitioned();
    let hash = mine(&shell, 3, 1);
    let reward = shell.json(&format!("show {hash}"))["transactions"][0]["txid"].as_str().unwrap().to_owned();

    for (id, thing) in [(hash.as_str(), "block"), (&reward[..12], "transaction"), (&format!("{reward}:0"), "coin")] {
        let notice = format!("node-1 does not have this {thing}, but node-3 and node-4 do");
        shell.run(&format!("show {id}")).expect(0, &notice);
    }

    let hex = shell.run(&format!("show {hash} --raw")).expect(0, "the view of node-3").stdout;
    assert_eq!(hex, shell.must(&format!("show {hash} --raw --node 3")).stdout);
    shell.run(&format!("show {hash} --node 1")).expect(1, "knows no block");
}
