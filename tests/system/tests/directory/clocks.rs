//! Dates and ages while the machine's clock, the nodes' date and block time are hours apart.

use std::time::Duration;
use std::{fs, thread};

use serde_json::Value;
use tally_benches::aged::{self, NIGHT_SECONDS};
use tally_net::network::now_seconds;
use tally_present::date::utc;

use super::shell::{Shell, eventually};

/// Far less than the clocks differ, and far more than a test takes.
const MINUTES: u32 = 1_200;

fn time_of(entry: &Value) -> u32 {
    entry["time"].as_u64().unwrap().try_into().unwrap()
}

#[track_caller]
fn assert_age(entry: &Value, seconds: u32) {
    assert!(time_of(entry).abs_diff(now_seconds() - seconds) < MINUTES, "{entry}");
}

#[test]
fn a_payment_has_one_date_after_a_night() {
    let shell = Shell::new();
    aged::make(&shell.program, &shell.data(), 30).unwrap();
    shell.must("testnet up -d");

    let address = shell.json("wallet -w bob address")["address"].as_str().unwrap().to_owned();
    let first = shell.json(&format!("wallet send {address} 1 --yes"))["txid"].clone();
    let second = shell.json(&format!("wallet bump {} --yes", first.as_str().unwrap()))["txid"].clone();
    shell.must("testnet mine");
    shell.must("testnet restart 1");

    let history = shell.json("wallet history");
    assert_eq!([&history[0]["txid"], &history[1]["txid"]], [&second, &first]);
    assert_age(&history[0], 0);
    assert_age(&history[1], 0);
    assert_age(&history[2], NIGHT_SECONDS);

    let date = utc(time_of(&history[0]));
    let txid = second.as_str().unwrap();
    for line in [&format!("show {txid}"), &format!("wallet transaction {txid}"), "wallet -w bob history"] {
        shell.run(line).expect(0, &date);
    }

    let status = shell.json("testnet status");
    let explorer = status["nodes"][0]["web"].as_str().unwrap();
    for path in [format!("tx/{txid}"), format!("address/{address}")] {
        let page = || ureq::get(format!("{explorer}/{path}")).call().ok()?.body_mut().read_to_string().ok();
        eventually(&format!("{path} has the date {date}"), || page().is_some_and(|page| page.contains(&date)));
    }
}

#[test]
fn blocks_on_demand_mislead_nobody() {
    let shell = Shell::new();
    shell.must("testnet up -d --nodes 1 --hashrate 0 --made-for 1 --spacing 600");
    shell.must("testnet mine --blocks 30");
    shell.must("wallet send bob 1 --yes");
    assert_age(&shell.json("wallet history")[0], 0);
    for line in ["show tip", "show", "show mempool"] {
        eventually("ages grow", || !shell.must(line).text.contains(" 0 s"));
    }

    shell.must("testnet restart 1");
    let log = fs::read_to_string(shell.data().join("node-1/node.log")).unwrap();
    assert!(!(shell.must("testnet status").text + &log).contains("no block can be mined"));

    shell.must("testnet mine");
    assert_age(&shell.json("wallet history")[0], 0);
}

/// The age in seconds that `tally show` gives a block. The block's page must agree.
fn age_of_block(shell: &Shell, node: usize, hash: &Value) -> u32 {
    let hash = hash.as_str().unwrap();
    let status = shell.json("testnet status");
    let url = format!("{}/block/{hash}", status["nodes"][node - 1]["web"].as_str().unwrap());
    let on_page = || {
        let page = ureq::get(&url).call().unwrap().body_mut().read_to_string().unwrap();
        page.split("data-age=\"").nth(1).unwrap().split('"').next().unwrap().parse::<u32>().unwrap()
    };

    let before = on_page();
    let text = shell.must(&format!("show {hash} --node {node}")).text;
    let age = text.split(" s ago").next().unwrap().rsplit(' ').next().unwrap().parse().unwrap();
    assert!((before..=on_page()).contains(&age), "the page said {before} s:\n{text}");
    age
}

#[test]
fn blocks_keep_their_ages_through_a_reorg() {
    const PAUSE: u32 = 12;
    const TOLERANCE: u32 = 2;

    let shell = Shell::new();
    shell.must("testnet up -d --nodes 2 --seed 7");
    shell.must("testnet partition 1");
    let dropped = shell.json("testnet mine 1")["hash"].clone();
    thread::sleep(Duration::from_secs(PAUSE.into()));

    let start = now_seconds();
    let first = shell.json("testnet mine 2")["hash"].clone();
    let last = shell.json("testnet mine 2 --blocks 30")["hash"].clone();
    shell.must("testnet heal");
    eventually("node-1 follows node-2", || shell.json("show tip --node 1")["hash"] == last);

    for node in [1, 2] {
        for hash in [&first, &last] {
            assert!(age_of_block(&shell, node, hash) <= now_seconds() - start + TOLERANCE, "{hash} on node {node}");
        }
    }
    assert!(age_of_block(&shell, 1, &dropped) >= PAUSE);
}
