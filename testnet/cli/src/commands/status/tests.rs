use serde_json::json;
use tally_net::files::Layout;
use tally_net::network::{Addresses, NodeState, State};
use tally_net::nodes::{Health, Survey};
use tally_net::terminal::Colours;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_testnet_core::state::NetworkState;

use super::{NodeReport, Report, table, table_within};

#[test]
fn the_json_has_the_documented_fields() {
    let dir = tempfile::tempdir().expect("a directory");
    let layout = Layout::create(Some(dir.path())).expect("a layout");
    std::fs::write(layout.dir().join("carol.person.json"), "{}").expect("written");
    let addresses = Addresses {
        listen: "127.0.0.1:1".parse().expect("an address"),
        rpc: "127.0.0.1:2".parse().expect("an address"),
        web: Some("127.0.0.1:3".parse().expect("an address")),
        stratum: Some("127.0.0.1:4".parse().expect("an address")),
    };
    let node = |name: &str, pid| NodeState { name: name.to_owned(), pid, addresses: Some(addresses) };
    let state = State { nodes: vec![node("node-1", Some(7)), node("node-2", None)], ..State::default() };
    let tip = BlockHash::from_bytes([1; 32]);
    let health = Health {
        height: Height::new(5),
        headers: Height::new(5),
        tip,
        work: Work::ZERO,
        peers: 3,
        waiting: 1,
        warnings: Vec::new(),
    };
    let report = Report::new(&layout, &Survey::new(state, vec![Some(health), None], Vec::new()));
    let path = |name: &str| layout.dir().join(name);
    assert_eq!(
        json!(report),
        json!({
            "nodes": [
                {
                    "name": "node-1", "pid": 7, "listen": "127.0.0.1:1", "rpc": "http://127.0.0.1:2",
                    "cookie": path("node-1/.cookie"), "web": "http://127.0.0.1:3",
                    "stratum": "stratum+tcp://127.0.0.1:4",
                    "peers": 3, "height": 5, "tip": "01".repeat(32),
                },
                {
                    "name": "node-2", "pid": null, "listen": null, "rpc": null,
                    "cookie": path("node-2/.cookie"), "web": null, "peers": null, "height": null, "tip": null,
                },
            ],
            "wallets": { "alice": path("alice.wallet"), "bob": path("bob.wallet"), "carol": path("carol.wallet") },
            "network_file": path("network.toml"),
            "web": null,
            "state": {
                "agreement": { "kind": "in_sync", "nodes": [0], "height": 5 },
                "mining": { "kind": "unknown" }, "down": [1], "silent": [], "cut_links": 0,
            },
        })
    );
}

fn node(name: &str, pid: Option<u32>, tip: Option<u8>) -> NodeReport {
    NodeReport {
        name: name.to_owned(),
        pid,
        listen: None,
        rpc: pid.map(|pid| format!("http://127.0.0.1:{pid}")),
        cookie: ".cookie".into(),
        web: None,
        stratum: None,
        peers: tip.map(|_| 2),
        height: tip.map(|_| Height::new(1234)),
        tip: tip.map(|tip| BlockHash::from_bytes([tip; 32])),
        waiting: tip.map(|_| 0),
        warnings: Vec::new(),
    }
}

fn report() -> Report {
    Report {
        nodes: vec![
            node("node-1", Some(40_001), Some(0xab)),
            node("node-2", Some(40_002), Some(0xcd)),
            node("node-3", None, None),
            node("node-10", Some(40_004), None),
            node("node-11", Some(5), Some(0xab)),
        ],
        state: NetworkState::default(),
        dir_option: String::new(),
        wallets: std::collections::BTreeMap::new(),
        network_file: "network.toml".into(),
        web: None,
        calls: Vec::new(),
    }
}

#[test]
fn columns_are_aligned() {
    let expected = "
  node     peers  height  tip                mempool  RPC                       pid
  node-1       2    1234  ababababab…ababab        0  http://127.0.0.1:40001  40001
  node-2       2    1234  cdcdcdcdcd…cdcdcd        0  http://127.0.0.1:40002  40002
  node-3       -       -  does not run             -  -                           -
  node-10      -       -  does not answer          -  http://127.0.0.1:40004  40004
  node-11      2    1234  ababababab…ababab        0  http://127.0.0.1:5          5";
    assert_eq!(format!("\n{}", table(&report(), Colours::new(false)).join("\n")), expected);
}

#[test]
fn narrow_terminals_keep_every_number() {
    let mut report = report();
    report.nodes[0].pid = Some(4_194_303);
    let all = table(&report, Colours::new(false));
    assert!(all.iter().any(|line| line.chars().count() > 80));
    for (columns, address) in [(80, " 127.0.0.1:40001 "), (76, " 127.0.0.1:40001 "), (67, " :40001 ")] {
        let table = table_within(&report, Colours::new(false), columns, "…");
        assert!(table.iter().all(|line| line.chars().count() <= columns), "{table:#?}");
        assert!(table[1].contains(address) && table[1].ends_with("  4194303"), "{table:#?}");
    }
    assert_eq!(table_within(&report, Colours::new(false), 200, "…"), all);
}

#[test]
fn the_address_for_miners_is_below() {
    let mut report = report();
    report.nodes[0].stratum = Some("stratum+tcp://127.0.0.1:3333".to_owned());
    let table = table(&report, Colours::new(false));
    assert_eq!(table.last().map(String::as_str), Some("  miners: stratum+tcp://127.0.0.1:3333 (node-1)"));
    assert_eq!(table.len(), 7);
}

#[test]
fn problems_have_a_colour() {
    let table = table(&report(), Colours::new(true));
    let coloured: Vec<bool> = table.iter().map(|line| line.contains('\u{1b}')).collect();
    assert_eq!(coloured, [true, false, true, true, true, false]);
    assert_ne!(table[2].split('m').next(), table[3].split('m').next(), "behind is not the same as down");
}

#[test]
fn a_warning_of_several_nodes_is_one_line() {
    let (mut report, clock) = (report(), |hours| format!("the newest blocks are dated {hours} h ahead of the clock"));
    (report.nodes[0].warnings, report.nodes[1].warnings) = (vec![clock(3)], vec![clock(2)]);
    let warnings = report.warnings();
    assert_eq!(Vec::from_iter(warnings.values()), [&format!("warning of node-1, node-2: {}", clock(3))]);
    // `up` shows it again only if its key changes.
    report.nodes[0].warnings = vec![clock(1)];
    assert!(report.warnings().keys().eq(warnings.keys()));
}
