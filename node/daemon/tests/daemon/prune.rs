//! Nodes that delete old blocks: what they report, what they can serve, and how they recover.

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_node_store::system::failpoint;
use tally_primitives::hash::BlockHash;
use tally_testing::node::{Place, TestNode, another, stderr, wait_for, wait_for_tip};
use tally_testing::skip;

use super::disks::assert_stops_for;
use super::repair::{FAILPOINTS, mine, spoil};

/// The smallest target, with files of a few dozen blocks.
pub const PRUNED: [&str; 4] = ["--prune-bytes", "1", "--block-file-size", "4096"];

fn info(node: &TestNode) -> Value {
    node.call("getblockchaininfo", &[])
}

fn prune_height(node: &TestNode) -> u64 {
    info(node)["pruneheight"].as_u64().unwrap()
}

fn hash_at(node: &TestNode, height: u64) -> Value {
    node.call("getblockhash", &[json!(height)])
}

/// A full node with 340 blocks, and a pruned node that follows it and has deleted the first of them.
fn pair(place: &Place) -> (TestNode, TestNode) {
    let full = place.start("full", &[]);
    // In portions, so that a busy machine answers each in time.
    for _ in 0..17 {
        full.generate(20);
    }
    let pruned = place.start("pruned", &[&["--connect", full.listen().as_str()], PRUNED.as_slice()].concat());
    wait_for_tip(&[&pruned], full.tip());
    wait_for("the first files are gone", || (prune_height(&pruned) > 10).then_some(()));
    (full, pruned)
}

#[test]
#[ignore = "long"]
fn a_pruned_node_reports_missing_blocks() {
    let place = Place::new(&params());
    let (full, pruned) = pair(&place);
    let said = info(&pruned);
    assert_eq!((&said["pruned"], &said["prune_target_size"]), (&json!(true), &json!(1)));
    assert_eq!(info(&full)["pruned"], json!(false));
    assert!(info(&full).get("pruneheight").is_none());

    // Another file may be deleted between the calls; then ask again.
    wait_for("what it says holds", || {
        let from = prune_height(&pruned);
        assert!(from <= 340 - 288, "{from}");
        let is_there = |height| pruned.try_call("getblock", &[hash_at(&pruned, height)]).is_ok();
        // The block below may be there without its undo data, which are in files of their own.
        let found = [1, from, 340].map(is_there);
        let (code, text) = pruned.refusal("getblock", &[hash_at(&pruned, 1)]);
        if prune_height(&pruned) != from {
            return None;
        }
        assert_eq!(found, [false, true, true], "from {from}");
        assert_eq!(code, -1);
        assert!(text.contains("pruned") && text.contains(&from.to_string()), "{text}");
        Some(())
    });
    assert_eq!(pruned.call("getblockheader", &[hash_at(&pruned, 1)])["height"], json!(1));
    assert_eq!(pruned.call("verifychain", &[json!(4), json!(0)]), json!(true));
    assert_eq!(
        pruned.client.tx_out_set_info().unwrap().hash_serialized,
        full.client.tx_out_set_info().unwrap().hash_serialized
    );
}

#[test]
#[ignore = "long"]
fn a_new_node_downloads_around_pruned_peers() {
    let place = Place::new(&params());
    let (full, pruned) = pair(&place);
    let fresh = place.start("fresh", &["--connect", &pruned.listen()]);
    wait_for("it knows all headers", || (info(&fresh)["headers"] == json!(340)).then_some(()));
    assert_eq!(fresh.height().get(), 0);
    fresh.call("addnode", &[json!(full.listen()), json!("add")]);
    wait_for_tip(&[&fresh], full.tip());
    assert_eq!(fresh.peers(), 2);
    assert_eq!(fresh.call("listbanned", &[]), json!([]));
}

#[test]
fn a_pruned_node_survives_restart_and_reorganisation() {
    let place = Place::new(&params());
    let (full, pruned) = pair(&place);
    let from = prune_height(&pruned);
    assert_eq!(pruned.stop(), Some(0));
    let check = place.offline("check", "pruned", &[]);
    assert_eq!(check.status.code(), Some(0), "{}", stderr(&check));
    let pruned = place.start("pruned", &[&["--connect", full.listen().as_str()], PRUNED.as_slice()].concat());
    assert!(prune_height(&pruned) >= from);
    full.call("invalidateblock", &[hash_at(&full, 300)]);
    full.generate_to(20, &another());
    let tip: BlockHash = *full.generate_to(25, &another()).last().unwrap();
    wait_for_tip(&[&pruned], tip);
    assert_eq!(pruned.height().get(), 344);
    assert_eq!(
        pruned.client.tx_out_set_info().unwrap().hash_serialized,
        full.client.tx_out_set_info().unwrap().hash_serialized
    );
}

#[test]
#[ignore = "long"]
fn without_its_index_it_waits_for_the_operator() {
    let place = Place::new(&params());
    let (full, pruned) = pair(&place);
    let directory = pruned.data_dir.clone();
    assert_eq!(pruned.stop(), Some(0));
    let reindex = place.offline("reindex", "pruned", &[]);
    assert_eq!(reindex.status.code(), Some(1));
    assert!(stderr(&reindex).contains("pruned"), "{}", stderr(&reindex));
    std::fs::remove_dir_all(directory.join("index")).unwrap();
    assert_stops_for(&place, "pruned", &directory.join("index"));
    for words in [["reindex"].as_slice(), &["check"], &["check", "--repair"]] {
        let refused = place.offline(words[0], "pruned", &words[1..]);
        assert_eq!(refused.status.code(), Some(1));
        assert!(stderr(&refused).contains("--from-scratch"), "{}", stderr(&refused));
    }

    assert!(place.offline("reindex", "pruned", &["--from-scratch"]).status.success());
    let pruned = place.start("pruned", &[&["--connect", full.listen().as_str()], PRUNED.as_slice()].concat());
    wait_for_tip(&[&pruned], full.tip());
}

#[test]
#[ignore = "long"]
fn damage_while_running_stops_a_pruned_node() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let (_full, pruned) = pair(&place);
    assert_eq!(pruned.stop(), Some(0));

    let mut pruned = TestNode::start_with(&place, "pruned", &PRUNED, &[(FAILPOINTS, "index.commit.before=damage@20")]);
    let mined = (0..100).take_while(|_| mine(&pruned).is_ok()).count();
    assert_eq!(pruned.wait(), Some(1));
    assert!(pruned.log().contains("--from-scratch"), "{}", pruned.log());

    let pruned = place.start("pruned", &PRUNED);
    assert!(info(&pruned)["headers"].as_u64().unwrap() >= 340 + mined as u64);
    assert!(!pruned.data_dir.join("set-aside").exists());
}

/// The coins could not be recovered from the remaining files, so they are not discarded because of one block.
#[test]
#[ignore = "long"]
fn one_damaged_block_costs_that_block() {
    let place = Place::new(&params());
    let (full, pruned) = pair(&place);
    let (tip, from, blocks) = (pruned.tip(), prune_height(&pruned), pruned.data_dir.join("blocks"));
    assert_eq!(pruned.stop(), Some(0));
    let names = std::fs::read_dir(&blocks).unwrap().map(|entry| entry.unwrap().file_name().into_string().unwrap());
    let first = names.filter(|name| name.starts_with("blocks-")).min().unwrap();
    spoil(&blocks.join(first), 60);
    assert_eq!(place.offline("check", "pruned", &[]).status.code(), Some(1));
    let repaired = place.offline("check", "pruned", &["--repair", "--json"]);
    let outcome: Value = serde_json::from_slice(&repaired.stdout).unwrap();
    assert_eq!((&outcome["repaired"], &outcome["tip"]), (&json!(true), &json!(tip)), "{outcome}");
    let pruned = place.start("pruned", &[&["--connect", full.listen().as_str()], PRUNED.as_slice()].concat());
    assert_eq!(pruned.tip(), tip);
    assert!(prune_height(&pruned) >= from);
    wait_for("the block is there again", || {
        (pruned.call("verifychain", &[json!(0), json!(0)]) == json!(true)).then_some(())
    });
}

#[test]
fn too_little_room_is_refused() {
    let place = Place::new(&params());
    let output = place.offline("run", "node", &["--prune", "100"]);
    assert_eq!(output.status.code(), Some(2));
    assert!(stderr(&output).contains("550"), "{}", stderr(&output));
}

#[test]
#[ignore = "long"]
fn a_reorganisation_below_the_prune_height_is_followed() {
    let place = Place::new(&params());
    let (full, pruned) = pair(&place);
    assert_eq!(full.stop(), Some(0));
    let other = place.start("other", &[]);
    for _ in 0..18 {
        other.generate_to(20, &another());
    }

    // The node may restart before it answers.
    let _ = pruned.try_call("addnode", &[json!(other.listen()), json!("add")]);
    assert_follows_a_deep_reorganisation(&pruned, &other);
}

/// `node` knows `peer` only from `addnode`.
pub fn assert_follows_a_deep_reorganisation(node: &TestNode, peer: &TestNode) {
    let has_tip = |tip: BlockHash| node.try_call("getbestblockhash", &[]).ok().filter(|best| *best == json!(tip));
    wait_for("it is on the better chain", || has_tip(peer.tip()));
    let next = peer.generate(1)[0];
    wait_for("it has kept its peer", || has_tip(next));

    let log = node.log();
    assert!(log.contains("a better chain forks below block") && !log.contains("damaged"), "{log}");
}
