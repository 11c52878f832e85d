//! Runs `against-core` with our real node and a stand-in for Bitcoin Core. Checks that every row has its figures, not what they are.
//! Needs Linux and Python 3.10.

use std::process::Output;

use serde_json::Value;
use tally_system::python;
use tally_testing::isolated;
use tally_testing::programs::folder_with;

const SCRIPT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../benches/against-core");
const STAND_IN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/benches/stand-in-bitcoind");

/// `rival` is the path of bitcoind, or an option in its place.
fn against_core(rival: &str, version: &str, arguments: &[&str]) -> Output {
    // The script finds `twins` beside the node.
    let node = folder_with(&["node", "twins"]).join("node");
    let mut command = isolated::command(python());
    command.args(["-B", SCRIPT, rival, "--node"]).arg(node).args(arguments).env("STAND_IN_VERSION", version);
    command.output().unwrap()
}

fn error_of(output: &Output) -> String {
    assert!(!output.status.success());
    String::from_utf8_lossy(&output.stderr).into_owned()
}

#[test]
#[ignore = "takes a minute: .ci/run rounds"]
fn every_row_compares_both_programs() {
    let size = ["--pairs", "1", "--inputs", "30", "--payments", "20", "--json"];
    let output = against_core(STAND_IN, "30.0.0", &size);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let lines = String::from_utf8(output.stdout).unwrap();
    let figures: Vec<Value> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    for name in [
        "sync, inputs/s",
        "sync, peak MB",
        "sync of small blocks, processor time with 8 peers / with 1",
        "sync of full blocks, processor time with 8 peers / with 1",
        "reindex on 1 processor, inputs/s",
        "start of a new node, ms",
        "start with the chain, ms",
        "payments one by one, payments/s",
        "payments in batches, payments/s",
        "five nodes connected, ms",
        "empty block over five nodes, ms",
        "known block over five nodes, ms",
        "unknown block over five nodes, ms",
    ] {
        let figure = figures.iter().find(|figure| figure["figure"] == name);
        let figure = figure.unwrap_or_else(|| panic!("{name} is missing in {lines}"));
        assert_eq!(figure["more_is_better"], name.ends_with("/s"), "{name}");
        assert!(figure["median_ratio"].as_f64().unwrap() > 0.0, "{figure}");
        assert_eq!(figure["pairs"].as_array().unwrap().len(), 1, "{figure}");
    }
}

#[test]
fn our_node_is_measured_without_core() {
    let other_build = format!("--against-node={}", folder_with(&["node"]).join("node").display());
    for (option, has_rival) in [("--engine=redb", false), ("--against-engine=sled", true), (&other_build, true)] {
        let output = against_core(option, "", &["--rows=sync", "--pairs=1", "--inputs=30", "--payments=2", "--json"]);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

        let lines = String::from_utf8(output.stdout).unwrap();
        let figure: Value = serde_json::from_str(lines.lines().next().unwrap()).unwrap();
        assert_eq!(figure["figure"], "sync, inputs/s");
        assert!(figure["median"].as_f64().unwrap() > 0.0, "{figure}");
        assert_eq!(figure["median_ratio"].is_number(), has_rival, "{figure}");
    }
}

#[test]
fn queries_compare_two_engines() {
    let size = ["--rows=queries", "--pairs=1", "--inputs=30", "--payments=2", "--json"];
    let output = against_core("--against-engine=redb", "", &size);
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

    let lines = String::from_utf8(output.stdout).unwrap();
    let figures: Vec<Value> = lines.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    assert!(figures.iter().any(|figure| figure["figure"] == "history of a miner, µs"), "{lines}");
    for figure in figures {
        assert_eq!(figure["more_is_better"], false, "{figure}");
        assert!(figure["median_ratio"].as_f64().unwrap() > 0.0, "{figure}");
    }
}

#[test]
fn other_programs_are_refused() {
    let cases =
        [("/nowhere/bitcoind", "/nowhere/bitcoind is not a program"), ("false", "is not Bitcoin Core's bitcoind")];
    for (program, problem) in cases {
        let output = against_core(program, "", &[]);
        let error = error_of(&output);
        assert!(error.contains(problem), "{error}");
    }
}

#[test]
fn an_old_version_is_refused() {
    let output = against_core(STAND_IN, "0.20.1", &[]);
    let error = error_of(&output);
    assert!(error.contains("v0.20.1 is too old"), "{error}");
}
