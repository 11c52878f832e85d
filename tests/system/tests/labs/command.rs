//! `testnet lab`, from its command line to its output.

use std::process::Output;

use serde_json::{Value, json};
use tally_system::{network, without_slow_build_notes};

fn testnet(arguments: &[&str], threads: &str) -> Output {
    network::testnet(arguments).env("RAYON_NUM_THREADS", threads).output().expect("it starts")
}

fn json(output: &Output) -> Value {
    serde_json::from_slice(&output.stdout).expect("one JSON value")
}

#[test]
fn worlds_do_not_depend_on_the_number_of_threads() {
    let arguments = ["lab", "worlds", "--seeds", "6", "--first-seed", "40", "--json"];
    let (one, three) = (testnet(&arguments, "1"), testnet(&arguments, "3"));
    assert!(one.status.success() && three.status.success());
    let answer = json(&one);
    assert_eq!(answer, json(&three));
    assert_eq!((&answer["worlds"], &answer["failed"]), (&Value::from(6), &Value::from(0)));
    assert_eq!(answer["failures"], Value::Array(Vec::new()));
    assert!(answer["events"].as_u64().is_some_and(|events| events > 600), "{answer}");
    assert_eq!(answer["hash"].as_str().map(str::len), Some(64));
    let others = ["lab", "worlds", "--seeds", "6", "--first-seed", "41", "--json"];
    assert_ne!(json(&testnet(&others, "2"))["hash"], answer["hash"]);
}

#[test]
fn a_trace_lists_the_events_of_a_world() {
    let output = testnet(&["lab", "worlds", "--seeds", "1", "--first-seed", "7", "--trace"], "1");
    assert!(output.status.success());
    let text = String::from_utf8(output.stdout).expect("text");
    assert!(text.lines().any(|line| line.contains("host 0: starts")), "{text}");
    assert!(text.lines().any(|line| line.starts_with("world 7: ")), "{text}");
}

#[test]
fn zero_worlds_are_wrong_usage() {
    assert_eq!(testnet(&["lab", "worlds", "--seeds", "0"], "1").status.code(), Some(2));
}

#[test]
fn a_lab_prints_its_figures_and_draws_them() {
    let dir = tempfile::tempdir().expect("a directory");
    let plot = dir.path().join("plot.svg");
    let path = plot.to_str().expect("text");
    let arguments = ["lab", "partition", "--worlds", "5", "--seed", "3", "--plot", path, "--json"];
    let (one, two) = (testnet(&arguments, "1"), testnet(&arguments, "2"));
    let answer = json(&one);
    assert_eq!(answer, json(&two), "the number of threads changes nothing");
    assert_eq!((&answer["lab"], &answer["seed"]), (&Value::from("partition"), &Value::from(3)));
    assert_eq!(one.status.code(), Some(if answer["pass"] == true { 0 } else { 1 }));
    let rows = answer["rows"].as_array().expect("rows");
    let numbers = ["measured", "theory", "spacings"];
    assert!(
        rows.iter().all(|row| numbers.iter().all(|name| row[name].is_f64()) && row["pass"].is_boolean()),
        "{rows:?}"
    );
    for value in ["measured", "theory", "interval"] {
        assert_eq!(answer[value], rows.last().expect("a row")[value], "the last row is the main result");
    }
    let drawn = std::fs::read_to_string(plot).expect("drawn");
    assert!(drawn.starts_with("<svg ") && drawn.contains("<circle"));
}

#[test]
fn every_lab_is_listed() {
    let listed = json(&testnet(&["lab", "list", "--json"], "1"));
    let names: Vec<&str> = listed.as_array().expect("a list").iter().filter_map(|lab| lab["lab"].as_str()).collect();
    let expected = [
        "worlds",
        "gossip",
        "latency",
        "partition",
        "eclipse",
        "churn",
        "line",
        "routers",
        "lookup",
        "pow",
        "intervals",
        "retarget",
        "spv",
        "fees",
        "double-spend",
        "selfish",
        "upgrade",
        "utxo",
        "accounts",
        "bitflip",
        "cap",
        "votes",
        "encodings",
        "balancer",
    ];
    assert_eq!(names, expected);
}

#[test]
fn options_of_labs_are_listed() {
    let listed = json(&testnet(&["lab", "list", "--json"], "1"));
    let labs = listed.as_array().expect("a list");
    let option = |lab: &str, name: &str| {
        let lab = labs.iter().find(|listed| listed["lab"] == lab).expect("it is listed");
        let options = lab["options"].as_array().expect("options");
        options.iter().find(|option| option["name"] == name).expect("the option").clone()
    };
    let confirmations = option("double-spend", "confirmations");
    assert_eq!((&confirmations["value"], &confirmations["default"]), (&json!("Z,…"), &json!("1,2,3,4,5,6")));
    assert_eq!(confirmations["about"], "Confirmations that the merchant waits for, a row for each");
    assert_eq!(option("retarget", "half-life")["default"], "120");
    assert_eq!(option("gossip", "no-plot")["value"], Value::Null, "a flag takes nothing");
}

#[test]
fn an_unwritable_plot_is_named_in_the_error() {
    let output = testnet(&["lab", "partition", "--worlds", "2", "--plot", "/nowhere/at/all.svg"], "2");
    assert_eq!(output.status.code(), Some(1));
    let error = without_slow_build_notes(&output.stderr);
    assert!(error.starts_with("error: cannot write /nowhere/at/all.svg: "), "{error}");
}

#[test]
fn a_plot_replaces_only_other_plots() {
    let dir = tempfile::tempdir().expect("a directory");
    let path = dir.path().join("thesis.svg");
    let lab = || testnet(&["lab", "partition", "--worlds", "2", "--plot", path.to_str().expect("text")], "2");
    std::fs::write(&path, "<svg>years of work</svg>").expect("written");
    let output = lab();
    assert_eq!(
        (output.status.code(), output.stdout.as_slice()),
        (Some(1), &b""[..]),
        "it must be refused before the work"
    );
    assert!(String::from_utf8_lossy(&output.stderr).contains("thesis.svg exists and is not a plot"));
    assert_eq!(std::fs::read_to_string(&path).expect("it is there"), "<svg>years of work</svg>");
    for _ in 0..2 {
        std::fs::write(&path, "").expect("written");
        assert!(String::from_utf8_lossy(&lab().stdout).contains("plot: "));
        assert!(String::from_utf8_lossy(&lab().stdout).contains("plot: "), "it replaces its own");
    }
}

#[test]
fn labs_take_their_own_arguments() {
    let lab = |arguments: &[&str]| testnet(&[&["lab"], arguments, &["--no-plot", "--json"]].concat(), "2");
    let rows = |arguments: &[&str]| {
        let output = lab(arguments);
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        json(&output)["rows"].as_array().map(Vec::len)
    };
    assert_eq!(rows(&["pow", "--zero-bits", "1,3", "--searches", "1000", "--worlds", "5"]), Some(2));
    assert_eq!(rows(&["intervals", "--confirmations", "1", "--blocks", "20000", "--within", "0.5"]), Some(1));
    assert_eq!(rows(&["retarget", "--factor", "2", "--half-life", "60", "--worlds", "4"]), Some(1));
    assert_eq!(rows(&["spv", "--transactions", "1,9", "--headers", "10", "--worlds", "2"]), Some(2));
    assert_eq!(rows(&["fees", "--load", "1.2", "--worlds", "2"]), Some(1));
    assert_eq!(rows(&["line", "--kilobytes", "1,20", "--mbit", "5", "--loss", "0", "--worlds", "10"]), Some(2));
    assert_eq!(rows(&["routers", "--symmetric", "0", "--port-restricted", "50", "--worlds", "5"]), Some(1));
    assert_eq!(rows(&["lookup", "--nodes", "50", "--keys", "1", "--worlds", "5"]), Some(1));
    for wrong in [
        ["line", "--mbit", "0"],
        ["routers", "--symmetric", "51"],
        ["lookup", "--nodes", "1"],
        ["pow", "--zero-bits", "25"],
        ["intervals", "--within", "0"],
        ["retarget", "--factor", "NaN"],
        ["spv", "--transactions", "4501"],
        ["fees", "--load", "1"],
    ] {
        assert_eq!(lab(&wrong).status.code(), Some(2), "{wrong:?}");
    }
}

#[test]
fn flips_in_connections_need_no_real_nodes() {
    let arguments = ["lab", "bitflip", "--worlds", "2", "--trials", "2000", "--flips", "0", "--no-plot", "--json"];
    let (one, two) = (testnet(&arguments, "1"), testnet(&arguments, "2"));
    assert!(one.status.success(), "{one:?}");
    let answer = json(&one);
    assert_eq!(answer, json(&two), "the number of threads changes nothing");
    assert_eq!((&answer["pass"], &answer["wire_wrong_messages"]), (&Value::from(true), &Value::from(0.0)));
    assert_eq!(answer["store_flips"], Value::Null, "there is no result without a measurement");
}

#[test]
fn labs_about_money_and_splits_print_their_figures() {
    for (lab, parameter) in [("utxo", "coins"), ("accounts", "payments"), ("cap", "confirmations")] {
        let output = testnet(&["lab", lab, "--worlds", "4", "--no-plot", "--json"], "2");
        let answer = json(&output);
        assert_eq!(output.status.success(), answer["pass"] == true, "{answer}");
        let rows = answer["rows"].as_array().expect("rows");
        assert!(rows.iter().all(|row| row[parameter].is_f64() && row["interval"].is_array()), "{lab}: {rows:?}");
    }
    assert_eq!(testnet(&["lab", "cap", "--minority", "5"], "1").status.code(), Some(2));
    assert_eq!(testnet(&["lab", "utxo", "--coins", "0"], "1").status.code(), Some(2));
}

#[test]
fn a_link_is_replayed() {
    let link = "v1&seed=7&nodes=8&do=5:mine-3,10:partition-1..4,10.5:mine-1,10.5:mine-8&at=60";
    let (text, answer) = (testnet(&["lab", "replay", link], "1"), testnet(&["lab", "replay", link, "--json"], "2"));
    assert!(text.status.success(), "{}", String::from_utf8_lossy(&text.stderr));
    let (text, answer) = (String::from_utf8(text.stdout).expect("text"), json(&answer));
    let hash = answer["hash"].as_str().expect("a hash");
    assert!(text.contains("time      60.000 s\n") && text.ends_with(&format!("hash      {hash}\n")), "{text}");
    assert_eq!((&answer["now_ms"], &answer["actions"]), (&Value::from(60_000), &Value::from(4)));
    let branches = answer["branches"].as_array().expect("a list");
    assert!(branches.len() >= 2, "both sides have a chain: {answer}");
    assert_eq!(branches[0]["length"], 0);
}

#[test]
fn a_replay_lists_blocks_payments_and_reorganisations() {
    let link = "v1&seed=7&nodes=8&payments=0&shares=0x8\
                &do=5:pay-alice-bob-2,10:partition-1..4,20:mine-1,30:mine-8,40:mine-8,50:heal&at=60";
    let answer = json(&testnet(&["lab", "replay", link, "--json"], "1"));
    let list = |name: &str, fields: &[&str]| -> Vec<Value> {
        let rows = answer[name].as_array().expect("a list").iter();
        rows.map(|row| fields.iter().map(|field| row[*field].clone()).collect()).collect()
    };
    let mined = list("mined", &["miner", "at_ms", "transactions", "stale"]);
    let expected =
        [json!(["node-1", 20_000, 2, true]), json!(["node-8", 30_000, 2, false]), json!(["node-8", 40_000, 1, false])];
    assert_eq!(mined, expected);
    assert_eq!(answer["mined"][1]["prev"], answer["mined"][0]["prev"], "the chain forks here");
    assert!(answer["mined"][2]["everywhere_ms"].as_u64() >= Some(50_000), "{answer}");
    assert_eq!(answer["mined"][0]["everywhere_ms"], Value::Null, "the other side never asks for it");
    let height = &answer["mined"][1]["height"];
    let paid = list("paid", &["from", "to", "amount", "height", "confirmed_ms"]);
    assert_eq!(paid, [json!(["alice", "bob", 200_000_000, height, 30_000])]);
    let mut reorgs = list("reorgs", &["node", "depth"]);
    reorgs.sort_by_key(ToString::to_string);
    assert_eq!(reorgs, [json!(["node-1", 1]), json!(["node-2", 1]), json!(["node-3", 1]), json!(["node-4", 1])]);
}

#[test]
fn a_link_of_another_version_is_noticed() {
    let replay = |link: &str| testnet(&["lab", "replay", link, "--json"], "1");
    let story = "v1&seed=7&nodes=3&at=20";
    let answer = json(&replay(story));
    let check = answer["hash"].as_str().expect("a hash")[..4].to_owned();
    let other = if check == "0000" { "0001" } else { "0000" };
    for (check, is_other) in [(check.as_str(), false), (other, true)] {
        let output = replay(&format!("{check}#{story}"));
        assert!(output.status.success());
        assert_eq!(json(&output)["is_other"], is_other);
        assert_eq!(String::from_utf8_lossy(&output.stderr).contains("another version"), is_other);
    }
}

#[test]
fn a_wrong_link_is_explained() {
    for (link, reason) in [
        ("v9&seed=1", "error: the link is of version \"v9\", and this program reads v1"),
        ("v1&nodes=0", "error: nodes must be from 1 to 500, not 0"),
        ("v1&do=5:start-1&at=9", "error: node-1 is already running"),
    ] {
        let output = testnet(&["lab", "replay", link], "1");
        let text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(2), "{text}");
        assert!(text.contains(reason), "{text}");
    }
}
