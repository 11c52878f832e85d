//! The index is sound, and the block files have lost something. The node keeps its chain, and its peers heal the files.

use std::fs;
use std::path::PathBuf;

use serde_json::json;
use tally_node_core::testing::{allocations, params, pay_on};
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_testing::node::{Place, TestNode, another, somebody, wait_for, wait_for_tip};

use super::prune::PRUNED;
use super::repair::{copy, position, spoil};

/// Stops a node whose index has all of its blocks.
fn stop(node: TestNode) {
    node.call("getaddressutxos", &[json!({ "addresses": [somebody()] })]);
    assert_eq!(node.stop(), Some(0));
}

fn sync_and_stop(place: &Place, peer: &TestNode, options: &[&str]) {
    let node = place.start("node", &[options, &["--connect", &peer.listen()]].concat());
    wait_for_tip(&[&node], peer.tip());
    stop(node);
}

/// The files of one kind, oldest first.
fn files(place: &Place, kind: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(place.data_dir("node").join("blocks")).unwrap();
    let mut files: Vec<PathBuf> = entries.map(|entry| entry.unwrap().path()).collect();
    files.retain(|path| path.file_name().unwrap().to_str().unwrap().starts_with(kind));
    files.sort();
    files
}

/// Looks at the files, because a query would itself find the damage.
fn wait_until_stored(place: &Place, peer: &TestNode, hash: BlockHash) {
    let block = hex::decode(peer.call("getblock", &[json!(hash), json!(0)]).as_str().unwrap()).unwrap();
    let has_block =
        |path: &PathBuf| fs::read(path).unwrap_or_default().windows(block.len()).any(|bytes| bytes == block);
    wait_for("the block is in the files", || files(place, "blocks").iter().any(has_block).then_some(()));
}

/// Returns the file of the block, which must be the newest file.
fn damage(place: &Place, peer: &TestNode, hash: BlockHash) -> PathBuf {
    let file = files(place, "blocks").pop().unwrap();
    spoil(&file, position(&file, peer, &hash) + 100);
    file
}

#[test]
fn blocks_that_a_backup_lacks_are_not_forgotten() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    let blocks = place.data_dir("node").join("blocks");
    peer.generate(3);
    sync_and_stop(&place, &peer, &[]);
    copy(&blocks, &place.data_dir("backup"));
    let lost = peer.generate(5);
    sync_and_stop(&place, &peer, &[]);
    copy(&place.data_dir("backup"), &blocks);

    place.start("node", &[]).kill();
    let node = place.start("node", &["--connect", &peer.listen()]);
    assert_eq!(node.tip(), peer.tip());
    for hash in lost {
        wait_until_stored(&place, &peer, hash);
    }
}

#[test]
fn damage_found_while_running_is_not_forgotten() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    let lost = peer.generate(5)[1];
    sync_and_stop(&place, &peer, &[]);
    damage(&place, &peer, lost);

    let node = place.start("node", &[]);
    node.refusal("getblock", &[json!(lost)]);

    // The node's thread takes the report between two calls.
    for _ in 0..2 {
        node.call("getpeerinfo", &[]);
    }
    stop(node);

    let _node = place.start("node", &["--connect", &peer.listen()]);
    wait_until_stored(&place, &peer, lost);
}

/// Makes `node` a stopped node that has deleted its first blocks.
fn prune(place: &Place, peer: &TestNode) {
    for _ in 0..17 {
        peer.generate(20);
    }

    let node = place.start("node", &[PRUNED.as_slice(), &["--connect", &peer.listen()]].concat());
    wait_for_tip(&[&node], peer.tip());
    wait_for("pruning", || (!files(place, "blocks")[0].ends_with("blocks-00000.dat")).then_some(()));
    stop(node);
}

#[test]
#[ignore = "long"]
fn a_pruned_node_fetches_its_newest_file() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    prune(&place, &peer);
    fs::remove_file(files(&place, "blocks").pop().unwrap()).unwrap();

    let node = place.start("node", &[PRUNED.as_slice(), &["--connect", &peer.listen()]].concat());
    assert_eq!(node.tip(), peer.tip());
    wait_until_stored(&place, &peer, peer.tip());
}

/// Lets the peer's tip lose a race. Returns the winners.
fn outrun_tip(peer: &TestNode) -> Vec<BlockHash> {
    let loser = json!(peer.tip());
    peer.call("invalidateblock", std::slice::from_ref(&loser));
    let winners = peer.generate_to(2, &another());

    // A node does not send a block that is marked as invalid.
    peer.call("reconsiderblock", &[loser]);
    winners
}

fn submit(node: &TestNode, peer: &TestNode, blocks: &[BlockHash]) {
    for hash in blocks {
        // The node may stop or restart before it answers.
        let _ = node.try_call("submitblock", &[peer.call("getblock", &[json!(hash), json!(0)])]);
    }
}

fn assert_follows(node: &TestNode, peer: &TestNode) {
    wait_for("the better chain", || (node.client.best_block_hash().ok()? == peer.tip()).then_some(()));
    let coins = |node: &TestNode| node.client.tx_out_set_info().unwrap().hash_serialized;
    assert_eq!(coins(node), coins(peer));
}

#[test]
#[ignore = "long"]
fn a_damaged_tip_is_fetched_for_a_reorg() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    prune(&place, &peer);
    damage(&place, &peer, peer.tip());
    fs::remove_file(files(&place, "undo").pop().unwrap()).unwrap();

    // It has the better branch first, and restarts before it has a peer.
    let node = place.start("node", &PRUNED);
    submit(&node, &peer, &outrun_tip(&peer));
    stop(node);

    let node = place.start("node", &[PRUNED.as_slice(), &["--connect", &peer.listen()]].concat());
    assert_follows(&node, &peer);
}

#[test]
#[ignore = "long"]
fn a_full_node_rebuilds_without_a_damaged_loser() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    peer.generate(5);
    sync_and_stop(&place, &peer, &[]);
    let file = damage(&place, &peer, peer.tip());

    let node = place.start("node", &[]);
    submit(&node, &peer, &outrun_tip(&peer));
    assert_follows(&node, &peer);
    assert!(node.log().contains(&format!("{} has lost", file.display())), "{}", node.log());
}

#[test]
fn invalidating_a_damaged_block_stops_no_node() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    let blocks = peer.generate(5);
    sync_and_stop(&place, &peer, &[]);
    damage(&place, &peer, blocks[2]);

    let node = place.start("node", &[]);
    let (_, text) = node.refusal("invalidateblock", &[json!(blocks[1])]);
    assert!(text.contains(&format!("does not have block {}", blocks[2])), "{text}");
    assert_follows(&node, &peer);
}

/// The spent coin comes from a pruned block, so nothing can make the undo data again.
#[test]
#[ignore = "long"]
fn lost_undo_data_of_a_reorg_are_named() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    prune(&place, &peer);
    let payment = pay_on(&params(), &allocations(&params())[0], 5_000);
    peer.call("sendrawtransaction", &[json!(hex::encode(encode::encode(&payment)))]);
    peer.generate(1);
    sync_and_stop(&place, &peer, &PRUNED);

    let file = files(&place, "undo").pop().unwrap();
    let sound = fs::read(&file).unwrap();
    spoil(&file, sound.len() as u64 - 1);
    let mut node = place.start("node", &PRUNED);
    submit(&node, &peer, &outrun_tip(&peer));
    assert_eq!(node.wait(), Some(1));
    assert!(node.log().contains(&format!("error: {} has lost", file.display())), "{}", node.log());

    fs::write(&file, sound).unwrap();
    assert_follows(&place.start("node", &PRUNED), &peer);
}
