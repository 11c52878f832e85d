//! Runs `chainstate` with a real node and small numbers. Checks that everything is measured, but not how fast it is.

use std::path::Path;

use serde_json::Value;
use tally_testing::isolated;
use tally_testing::programs::path_of;
use tempfile::TempDir;

fn run(node: &Path, cache: &TempDir, more: &[&str]) -> Value {
    let mut command = isolated::command(path_of("chainstate"));
    command.arg("--node").arg(node).arg("--cache-dir").arg(cache.path());
    command.args(["--inputs", "60", "--inputs-per-block", "20", "--coins", "100"]);
    let output = command
        .args(["--blocks", "3", "--spent", "10", "--rounds", "1", "--rest", "0", "--json"])
        .args(more)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

#[test]
fn everything_is_measured_and_nothing_is_lost() {
    let node = path_of("node");
    let cache = TempDir::new().unwrap();
    let report = run(&node, &cache, &[]);
    let rows = report["rows"].as_array().unwrap();
    let row = |name: &str| {
        let found = rows.iter().find(|row| row["name"].as_str().unwrap().starts_with(name));
        found.unwrap_or_else(|| panic!("{name} is missing in {report:#}"))
    };
    for name in ["memory at rest, fresh", "3 blocks on 100 coins, each durable"] {
        assert!(row(name)["median"].as_f64().unwrap() > 0.0, "{name}");
    }
    for name in
        ["kill -9 in sync: blocks lost", "kill -9 in reindex: blocks lost", "3 blocks on 100 coins: lost by kill -9"]
    {
        assert_eq!(row(name)["max"], 0.0, "{name}");
        assert_eq!(row(name)["pass"], true, "{name}");
    }
    // 60 in payments, and one in the transaction that made the first coins.
    assert!(report["chains"][0].as_str().unwrap().contains("61 inputs"), "{report:#}");

    // The chains are kept now. A chain that is made elsewhere must have the same bytes.
    let again = TempDir::new().unwrap();
    assert_eq!(run(&node, &cache, &["--only", "memory"])["chains"][0], report["chains"][0]);
    run(&node, &again, &["--only", "coins"]);
    let blocks = |cache: &TempDir| std::fs::read(cache.path().join("coins-100-3x10-v2/blocks")).unwrap();
    assert_eq!(blocks(&cache), blocks(&again));
}

#[test]
fn a_missing_node_is_named() {
    let output = isolated::command(path_of("chainstate")).args(["--node", "/nowhere/node"]).output().unwrap();
    assert!(!output.status.success());
    assert!(String::from_utf8_lossy(&output.stderr).contains("/nowhere/node"));
}
