//! Nodes that do not agree, or do not answer.

use rustix::process::Signal;

use super::shell::{Shell, UP, eventually};

fn wait_for_status(shell: &Shell, part: &str) {
    eventually(part, || shell.run("testnet status").text.contains(part));
}

#[test]
fn the_state_names_what_divides_the_nodes() {
    let shell = Shell::new();
    shell.must(UP);
    shell.must("testnet mine --blocks 3");
    wait_for_status(&shell, "in sync at block 3");
    let second = shell.must("testnet rpc getblockhash 2").stdout;

    for (call, cause) in [
        (format!("invalidateblock {}", second.trim()), "Node 2 has marked block 2 as invalid."),
        ("setban 127.0.0.1 add".to_owned(), "Node 2 has banned the others."),
    ] {
        shell.must(&format!("testnet rpc --node 2 {call}"));
        shell.must("testnet mine");
        wait_for_status(&shell, cause);
        eventually("`up` reports it too", || shell.run("show").text.contains(cause));
        shell.run("testnet attack --dir testnet-data").expect(5, cause);

        shell.must("testnet down");
        let started = shell.run(UP).expect(0, cause);
        let (_, advice) = started.text.split_once(&format!("{cause} `tally ")).unwrap();
        shell.must(advice.split('`').next().unwrap());
        wait_for_status(&shell, "2 nodes are in sync");
    }
}

#[test]
fn show_agrees_with_the_nodes_after_each_control() {
    let shell = Shell::new();
    shell.must(UP);

    for _ in 0..3 {
        shell.must("testnet partition node-1");
        shell.run("show").expect(0, "Split: ");

        shell.must("testnet heal");
        shell.run("show").expect(0, "2 nodes are in sync");
    }
}

#[test]
fn refused_commands_leave_the_nodes_alone() {
    let shell = Shell::new();
    shell.must(UP);
    let nodes = shell.processes("--data-dir");
    shell.run("testnet save missing/lesson.tar.gz").expect(1, "cannot write");
    assert_eq!(shell.processes("--data-dir"), nodes);

    shell.must(&format!("testnet restart 2 --program {}", shell.program.display()));
    shell.must("testnet partition node-1");
    let nodes = shell.processes("--data-dir");
    shell.run("testnet save lesson.tar.gz").expect(1, "your program wrote it");
    shell.run("testnet attack --dir testnet-data").expect(5, "`tally testnet heal`");
    assert_eq!(shell.processes("--data-dir"), nodes);
}

#[test]
fn a_wait_follows_the_network() {
    let shell = Shell::new();
    shell.must(UP);
    shell.must("testnet partition node-1");
    let txid = shell.json("wallet send bob 1 --yes")["txid"].as_str().unwrap().to_owned();

    let mut wait = shell.start(&format!("show {txid} --wait --node 2"));
    wait.wait_for_text("has not seen");
    shell.must("testnet mine");
    shell.must("testnet heal");
    wait.finish().expect(0, "1 confirmation");

    let mut wait = shell.start(&format!("show {txid:.8} --wait=2"));
    wait.wait_for_text("paused");
    shell.signal("node-1", Signal::STOP);
    shell.must("testnet mine node-2");
    wait.finish().expect(0, "2 confirmations");

    shell.run(&format!("show {txid:.8} --wait")).expect(0, "2 confirmations");
    shell.run(&format!("show {txid} --wait --node 1 --timeout 1")).expect(6, "its status is unknown");
}

#[test]
fn up_sends_nothing_across_a_saved_split() {
    let shell = Shell::new();
    let mempool_size = |node: u32| shell.json(&format!("testnet rpc --node {node} getmempoolinfo"))["size"].clone();
    shell.must(UP);
    shell.must("testnet partition node-1");
    eventually("the nodes are separated", || shell.json("testnet rpc --node 2 getconnectioncount") == 0);
    shell.must("wallet -w bob send alice 1 --yes");
    shell.must("testnet save split.tar.gz");
    shell.must("testnet down --delete --yes");

    // `up` asks each wallet for its balance.
    shell.run("testnet up --detach --from split.tar.gz").expect(0, "Wallets: alice 1000 TALLY, bob");
    assert_eq!([mempool_size(1), mempool_size(2)], [0, 1]);
}
