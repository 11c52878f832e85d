//! `/metrics`: every line is valid in its format, and the values are the node's.

use std::collections::BTreeMap;

use serde_json::json;
use tally_node_core::testing::params;
use tally_node_core::testing::{key, lock_of};
use tally_primitives::address::Address;
use tally_testing::node::{Place, TestNode, wait_for};

use super::explorer::{Answer, get, request};

/// The samples of a metrics page, after checking each line's format.
fn samples(text: &str) -> BTreeMap<String, f64> {
    let mut lines = text.lines().peekable();
    let mut samples = BTreeMap::new();
    let mut families = Vec::new();
    while let Some(line) = lines.next() {
        if line == "# EOF" {
            assert_eq!(lines.next(), None, "nothing follows the end");
            return samples;
        }
        let (name, kind) = line.strip_prefix("# TYPE ").and_then(|rest| rest.split_once(' ')).unwrap_or_else(|| {
            panic!("a family begins with its type, not with {line:?}");
        });
        assert!(name.bytes().all(|letter| letter.is_ascii_lowercase() || letter == b'_'), "{name}");
        assert!(!families.contains(&name), "{name} twice");
        families.push(name);
        let unit = lines.next_if(|line| line.starts_with("# UNIT "));
        if let Some(unit) = unit.and_then(|line| line.strip_prefix("# UNIT ")) {
            let (of, unit) = unit.split_once(' ').unwrap();
            assert_eq!(of, name);
            assert!(name.ends_with(&format!("_{unit}")), "{name} is in {unit}");
        }
        let help = lines.next().unwrap();
        assert!(help.strip_prefix(&format!("# HELP {name} ")).is_some_and(|help| help.ends_with('.')), "{help}");
        let suffix = match kind {
            "counter" => "_total",
            "info" => "_info",
            "gauge" => "",
            other => panic!("{name} is a {other}"),
        };
        let start = format!("{name}{suffix}");
        let before = samples.len();
        while let Some(sample) = lines.next_if(|line| !line.starts_with('#')) {
            let (key, value) = sample.rsplit_once(' ').unwrap();
            assert!(key == start || key.starts_with(&format!("{start}{{")), "{sample} in {name}");
            assert!(samples.insert(key.to_owned(), value.parse().unwrap()).is_none(), "{key} twice");
        }
        assert!(samples.len() > before, "{name} has no sample");
    }
    panic!("no end");
}

fn check_kind(answer: &Answer, kind: &str) {
    assert_eq!((answer.status, answer.header("content-type")), (200, Some(kind)));
    assert_eq!(answer.header("vary"), Some("Accept"));
}

fn figures(node: &TestNode) -> BTreeMap<String, f64> {
    let answer = request(node, "GET", "/metrics", &["Host: localhost", "Accept: application/openmetrics-text"]);
    check_kind(&answer, "application/openmetrics-text; version=1.0.0; charset=utf-8");
    samples(&answer.body)
}

/// In the older format, which browsers get, a family is named after its samples.
fn check_text(node: &TestNode) {
    let answer = get(node, "/metrics");
    check_kind(&answer, "text/plain; version=0.0.4; charset=utf-8");
    let mut family = "";
    for line in answer.body.lines() {
        match line.strip_prefix("# TYPE ").and_then(|rest| rest.split_once(' ')) {
            Some((name, kind)) => {
                assert_eq!(kind, if name.ends_with("_total") { "counter" } else { "gauge" }, "{name}");
                family = name;
            }
            None if line.starts_with('#') => assert!(line.starts_with(&format!("# HELP {family} ")), "{line}"),
            None => assert_eq!(line.split(['{', ' ']).next(), Some(family), "{line}"),
        }
    }
}

#[test]
fn metrics_are_openmetrics_and_true() {
    let place = Place::new(&params());
    let first = place.start("first", &["--web-listen", "127.0.0.1:0"]);
    let hashes = first.generate(6);
    let second = place.start("second", &["--connect", &first.listen()]);
    wait_for("the other node follows", || (second.tip() == hashes[5]).then_some(()));
    let coins = first.client.tx_out_set_info().unwrap();
    let now = wait_for("the index follows", || {
        let now = figures(&first);
        (now["tally_coins"] == coins.txouts as f64).then_some(now)
    });
    let value = |name: &str| *now.get(name).unwrap_or_else(|| panic!("no {name} in {now:?}"));
    assert_eq!((value("tally_chain_height"), value("tally_header_height"), value("tally_in_step")), (6.0, 6.0, 1.0));
    assert_eq!((value("tally_blocks_connected_total"), value("tally_reorganisations_total")), (6.0, 0.0));
    assert_eq!(value("tally_coin_value_notches"), coins.total_amount.to_notches() as f64);
    let peers = (value("tally_peers{direction=\"inbound\"}"), value("tally_peers{direction=\"outbound\"}"));
    assert_eq!(peers, (1.0, 0.0));
    assert!(value("tally_peer_sent_bytes_total") > 1000.0 && value("tally_peer_received_bytes_total") > 100.0);
    assert!(value("tally_store_bytes") > 0.0 && value("tally_uptime_seconds") > 0.0);
    assert!(now.keys().any(|key| key.starts_with("tally_build_info{") && key.contains("network=\"core-test\"")));
    assert!(!now.contains_key("tally_miner_hashes_total"), "it has no miner");
    check_text(&first);

    // A closed connection's traffic stays counted.
    assert_eq!(second.stop(), Some(0));
    wait_for("the peer is gone", || (first.peers() == 0).then_some(()));
    assert!(figures(&first)["tally_peer_sent_bytes_total"] >= value("tally_peer_sent_bytes_total"));

    // A branch is declared invalid and another one is mined.
    first.call("invalidateblock", &[json!(hashes[3])]);
    let miner = Address::new(params().address_prefix.clone(), lock_of(&key(3)));
    first.call("generatetoaddress", &[json!(3), json!(miner)]);
    let then = figures(&first);
    assert_eq!((then["tally_chain_height"], then["tally_blocks_connected_total"]), (6.0, 9.0));
    assert_eq!((then["tally_blocks_disconnected_total"], then["tally_reorganisations_total"]), (3.0, 1.0));
}

#[test]
fn the_nodes_own_miner_is_counted() {
    let place = Place::new(&params());
    let address = tally_testing::node::somebody().to_string();
    let mining = ["--mine", &address, "--mine-limit", "200", "--web-listen", "127.0.0.1:0"];
    let node = place.start("node", &mining);
    wait_for("hashes are counted", || {
        let now = figures(&node);
        (now["tally_miner_hashes_total"] > 0.0 && now["tally_miner_threads"] == 1.0).then_some(())
    });
    assert_eq!(node.stop(), Some(0));
}
