//! `testnet watch`: the page for nodes that run elsewhere.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use tally_process::system::{End, signal};
use tally_system::network::{Background, Net, nodes, testnet, until};

/// Watches the first node of a network, only with its address and password.
pub fn shows_a_remote_node(net: &Net) {
    let cookie = fs::read_to_string(net.layout.cookie("node-1")).expect("a cookie");
    let (user, password) = cookie.trim_end().split_once(':').expect("a user and a password");
    let rpc = nodes(&net.report)[0]["rpc"].as_str().expect("an address").trim_start_matches("http://");
    let mut command: Command = testnet(["watch", rpc, "--network"]);
    command.arg(net.layout.network_file()).env("TALLY_RPC_USER", user).env("TALLY_RPC_PASSWORD", password);
    let mut watch = Background(command.stdout(Stdio::piped()).spawn().expect("it starts"));
    let mut page = String::new();
    BufReader::new(watch.0.stdout.take().expect("piped")).read_line(&mut page).expect("readable");
    let tip = json!(net.client(0).best_block_hash().expect("a tip"));
    until("the node is shown", || {
        let mut answer = ureq::get(format!("{}/api/state", page.trim_end())).call().ok()?;
        let state: Value = answer.body_mut().read_json().ok()?;
        let node = &state["nodes"][0];
        (node["running"] == true && node["tip"] == tip && node["name"] == rpc).then_some(())
    });
    let hash = tip.as_str().expect("a hash");
    let answer = ureq::get(format!("{}/api/block/{hash}", page.trim_end())).call();
    let block: Value = answer.expect("it is asked for").body_mut().read_json().expect("JSON");
    assert_eq!(block["hash"], tip, "a block that is opened on the page");
    signal(watch.0.id(), End::Ask);
    assert!(watch.0.wait().expect("it ended").success());
}
