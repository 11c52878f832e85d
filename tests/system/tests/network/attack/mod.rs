//! The 51 % attack, with real nodes, miners and wallets. The shares are so extreme that the outcome does not depend on chance.

mod facts;
pub mod lesson;
mod odds;
mod pause;
mod story;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use tally_consensus::subsidy::subsidy;
use tally_net::nodes::our_processes;
use tally_primitives::params::Params;
use tally_primitives::units::{Amount, Height};
use tally_process::system::{End, signal};
use tally_rpc::client::Client;
use tally_system::network::{Net, nodes, outcome, testnet, until};
use tally_testnet_core::attack::bill::rewards;

/// An attack that makes its network in `dir`.
fn attack(dir: &Path, arguments: &[&str]) -> Command {
    let mut command = testnet(["attack", "--hashrate", "50k", "--nodes", "2"]);
    command.args(arguments).env("TMPDIR", dir);
    command
}

/// The command lines of all processes that contain a path below `dir`.
fn processes_below(dir: &Path) -> Vec<String> {
    let dir = dir.canonicalize().expect("it is there").display().to_string();
    let ids = fs::read_dir("/proc").expect("readable").filter_map(|entry| Some(entry.ok()?.path().join("cmdline")));
    let lines = ids.filter_map(|path| String::from_utf8(fs::read(path).ok()?).ok());
    lines.filter(|line| line.contains(&dir)).collect()
}

#[track_caller]
fn assert_nothing_is_left(dir: &Path) {
    assert_eq!(processes_below(dir), Vec::<String>::new());
    assert_eq!(fs::read_dir(dir).expect("readable").count(), 0, "files are left");
}

fn confirmations(client: &Client, txid: &Value) -> Option<u64> {
    let info: Value = client.call("getrawtransaction", vec![txid.clone(), json!(1)]).ok()?;
    info["confirmations"].as_u64()
}

/// The record that the page shows must agree with what the attack printed.
fn assert_finished(record: &Value, outcome: &Value) {
    assert_eq!(record["phase"], "done");
    assert_eq!(record["story"].as_array().expect("lines").len(), 6, "a line a phase: {record}");
    assert_eq!(record["verdict"]["double_spent"], true);
    assert_eq!((&record["payment"], &record["conflict"]), (&outcome["payment"], &outcome["conflict"]));
    let first = &record["blocks"][0];
    assert_eq!(
        (&first["prev"], record["fork_height"].as_u64().map(|fork| fork + 1)),
        (&record["fork_hash"], first["height"].as_u64())
    );
    assert_eq!(record["node"]["name"], "attacker");
}

/// The gains of Alice, Bob and the honest miners, counted in 50 TALLY: that is the price, and the reward of a block.
#[track_caller]
fn assert_gains(outcome: &Value, gains: [i64; 3]) {
    let nets = ["alice", "bob", "honest_miners"].map(|who| outcome["bill"][who]["net"].as_i64());
    assert_eq!(nets, gains.map(|gain| Some(gain * 5_000_000_000)), "{outcome}");
}

#[track_caller]
fn assert_bob_sees_his_loss(net: &Net, outcome: &Value) {
    let history = net.wallet("bob", &["history"]);
    let entry = history.as_array().expect("a list").iter().find(|entry| entry["txid"] == outcome["payment"]);
    assert!(entry.is_some_and(|entry| entry["height"].is_null()), "{history}");
}

/// Checks the result at the honest nodes and in Bob's wallet, too, and not only in the attack's own record.
#[test]
fn a_strong_attacker_undoes_a_payment() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "2", "--spacing", "1", "--hashrate", "20k"]);
    let before = our_processes(&net.layout);
    let mut command = testnet(["attack", "--share", "0.95", "--confirmations", "1", "--json", "--dir"]);
    let mut attack = command.arg(dir.path()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    // Every reader must see the phases in their order, and always a complete record.
    let record = net.layout.attack();
    let read = || fs::read_to_string(&record).ok().map(|text| serde_json::from_str::<Value>(&text).expect("JSON"));
    let mut last = 0;
    let ended = until("the attack ends", || {
        let phases = ["preparing", "paying", "mining", "shipped", "publishing", "done"];
        if let Some(now) = read() {
            let phase = phases.iter().position(|phase| now["phase"] == *phase).expect("a phase");
            assert!(phase >= last, "back from {} to {}", phases[last], phases[phase]);
            last = phase;
            let (blocks, count) = (now["blocks"].as_array().expect("blocks"), &now["attacker_blocks"]);
            assert_eq!(json!(blocks.len()), *count, "{now}");
        }
        attack.try_wait().expect("it can be asked")
    });
    let output = attack.wait_with_output().expect("it ended");
    assert!(ended.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let outcome: Value = serde_json::from_slice(&output.stdout).expect("JSON");
    assert_eq!(
        (&outcome["double_spent"], &outcome["gave_up"], &outcome["shipped"]),
        (&json!(true), &json!(false), &json!(true))
    );
    assert!(outcome["confirmations_seen"].as_u64() >= Some(1), "{outcome}");
    assert!(outcome["reorg_depth"].as_u64() >= Some(1), "{outcome}");
    assert!(outcome["attacker_blocks"].as_u64() > outcome["honest_blocks"].as_u64(), "{outcome}");

    for node in 0..2 {
        let client = net.client(node);
        assert_eq!(confirmations(&client, &outcome["payment"]), None, "node {node} has the payment");
        assert!(confirmations(&client, &outcome["conflict"]) >= Some(1), "node {node} lacks the other payment");
    }
    assert_gains(&outcome, [1, -1, -outcome["honest_blocks"].as_i64().expect("a number")]);
    assert_bob_sees_his_loss(&net, &outcome);
    assert_finished(&read().expect("it stays"), &outcome);
    // The attack stopped its own processes, and no others.
    assert!(!net.layout.attackers_dir().exists());
    assert_eq!(our_processes(&net.layout), before);
    assert_eq!(nodes(&net.status()).len(), 2);
    assert_eq!(net.end().0, 0);
    assert_eq!(processes_below(dir.path()), Vec::<String>::new());
}

#[test]
fn a_weak_attacker_gives_up() {
    let dir = tempfile::tempdir().expect("a directory");
    let arguments = ["--share", "0.01", "--confirmations", "2", "--give-up", "2", "--spacing", "0.5", "--json"];
    let (code, stdout, stderr) = outcome(&mut attack(dir.path(), &arguments));
    assert_eq!(code, 0, "{stderr}");
    let outcome: Value = serde_json::from_str(&stdout).expect("JSON");
    assert_eq!((&outcome["double_spent"], &outcome["gave_up"]), (&json!(false), &json!(true)), "{outcome}");
    assert_eq!((&outcome["reorg_depth"], &outcome["give_up_at"]), (&json!(0), &json!(2)));
    assert!(outcome["honest_blocks"].as_u64() >= Some(2), "{outcome}");
    assert!(outcome["probability_by_theory"].as_f64() < Some(0.001), "{outcome}");
    assert_gains(&outcome, [-outcome["attacker_blocks"].as_i64().expect("a number"), 0, 0]);

    let lines: Vec<&str> = stderr.lines().collect();
    assert!(lines[0].contains("runs on a network of its own") && lines[0].contains("`--dir"), "{stderr}");
    assert!(lines[1].contains("Alice wants to buy goods") && lines[1].ends_with("2 blocks behind."), "{stderr}");
    assert!(stderr.lines().last().is_some_and(|line| line.contains("NO DOUBLE SPEND")), "{stderr}");
    assert_nothing_is_left(dir.path());
}

#[test]
fn a_kept_network_remembers_bobs_loss() {
    let dir = tempfile::tempdir().expect("a directory");
    let arguments = ["--share", "0.95", "--confirmations", "1", "--spacing", "0.2", "--keep", "--json"];
    let (code, stdout, stderr) = outcome(&mut attack(dir.path(), &arguments));
    assert_eq!(code, 0, "{stderr}");

    let kept = fs::read_dir(dir.path()).expect("readable").next().expect("a network").expect("readable").path();
    let net = Net::up(&kept, &["--hashrate", "0"]);
    assert_bob_sees_his_loss(&net, &serde_json::from_str(&stdout).expect("JSON"));
}

#[test]
fn an_attack_does_not_need_bobs_wallet() {
    let dir = tempfile::tempdir().expect("a directory");
    let net = Net::up(dir.path(), &["--nodes", "1", "--spacing", "1", "--hashrate", "20k", "--no-web"]);
    fs::remove_file(net.layout.wallet("bob")).expect("removed");

    let outcome = net.control(&["attack", "--share", "0.95", "--confirmations", "1"]);
    assert_eq!(outcome["double_spent"], true, "{outcome}");
}

#[test]
fn the_bill_has_the_subsidies_of_consensus() {
    for halving_interval in [0, 1, 7] {
        let params = Params { halving_interval, ..Params::devnet() };
        for fork in 0..80 {
            let subsidies = (1..=9).map(|above| subsidy(&params, Height::new(fork + above)));
            assert_eq!(Some(rewards(&params, Height::new(fork), 9)), Amount::checked_sum(subsidies), "above {fork}");
        }
    }
}

#[test]
fn a_series_is_compared_with_the_theory() {
    let dir = tempfile::tempdir().expect("a directory");
    let (code, stdout, stderr) = outcome(&mut attack(
        dir.path(),
        &["--share", "0.98", "--confirmations", "1", "--spacing", "0.5", "--repeat", "2"],
    ));
    assert_eq!((code, stderr.as_str()), (0, ""));
    let lines: Vec<&str> = stdout.lines().collect();
    assert_eq!(lines.len(), 3, "{stdout}");
    assert!(lines[0].starts_with("attack 1 of 2: double spend, "), "{stdout}");
    assert!(lines[2].starts_with("PASS: 2 of 2 attacks succeeded"), "{stdout}");
    assert_nothing_is_left(dir.path());
}

/// Ctrl-C in the middle of a race that would take hours.
#[test]
fn an_interrupted_attack_leaves_nothing() {
    let dir = tempfile::tempdir().expect("a directory");
    let mut command =
        attack(dir.path(), &["--share", "0.5", "--confirmations", "100", "--give-up", "1000", "--spacing", "60"]);
    let attack = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().expect("it starts");
    until("both sides mine", || {
        let network: PathBuf = fs::read_dir(dir.path()).expect("readable").next()?.ok()?.path();
        let record: Value = serde_json::from_str(&fs::read_to_string(network.join("attack.json")).ok()?).ok()?;
        (record["phase"] == "mining").then_some(())
    });
    // Two honest nodes, and the attacker's.
    assert_eq!(processes_below(dir.path()).len(), 3);
    signal(attack.id(), End::Ask);
    let output = attack.wait_with_output().expect("it ends");
    assert_eq!(output.status.code(), Some(1));
    let said = String::from_utf8(output.stderr).expect("text");
    assert_eq!(said, "error: interrupted before the end\n");
    assert_nothing_is_left(dir.path());
}

#[test]
fn down_stops_the_nodes_of_a_killed_attack() {
    let dir = tempfile::tempdir().expect("a directory");
    // The control room would clear away the attack before `down` does.
    let mut net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "20k", "--no-web"]);
    let mut command = testnet(["attack", "--share", "0.5", "--confirmations", "100", "--auto", "--dir"]);
    let mut attack = command.arg(dir.path()).stdout(Stdio::null()).spawn().expect("it starts");
    until("both sides mine", || {
        let record: Value = serde_json::from_str(&fs::read_to_string(net.layout.attack()).ok()?).ok()?;
        (record["phase"] == "mining").then_some(())
    });
    let (code, _, stderr) = outcome(testnet(["attack", "--auto", "--dir"]).arg(dir.path()));
    assert_eq!(code, 1);
    assert!(stderr.starts_with("error: another `testnet attack` (pid "), "{stderr}");
    signal(attack.id(), End::Kill);
    attack.wait().expect("it ends");
    assert!(!processes_below(&net.layout.attackers_dir()).is_empty(), "a killed attack cleans up");
    assert_eq!(outcome(testnet(["down", "--dir"]).arg(dir.path())).0, 0);
    assert_eq!(net.ended().0, 0);
    until("nothing runs", || processes_below(dir.path()).is_empty().then_some(()));
    assert!(!net.layout.attackers_dir().exists() && !net.layout.attack().exists());
}

#[test]
fn an_attack_needs_a_network_with_miners() {
    let dir = tempfile::tempdir().expect("a directory");
    let on_it = || {
        let mut command = testnet(["attack", "--json", "--dir"]);
        command.arg(dir.path());
        outcome(&mut command)
    };
    let (code, _, stderr) = on_it();
    assert_eq!(code, 5, "{stderr}");
    assert!(stderr.starts_with("error: no network runs in "), "{stderr}");
    let net = Net::up(dir.path(), &["--nodes", "1", "--hashrate", "0"]);
    let (code, _, stderr) = on_it();
    assert_eq!(code, 1, "{stderr}");
    assert!(stderr.starts_with("error: no node mines in ") && stderr.contains("hint: "), "{stderr}");
    assert!(!net.layout.attackers_dir().exists());
}
