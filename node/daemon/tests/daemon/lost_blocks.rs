//! The index is sound, and the block files have lost something. The node keeps its chain, and its peers heal the files.

use std::fs;
use std::path::PathBuf;

use serde_json::json;
use tally_node_core::testing::params;
use tally_primitives::hash::BlockHash;
use tally_testing::node::{Place, TestNode, somebody, wait_for, wait_for_tip};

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
fn a_pruned_node_fetches_its_newest_file() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    prune(&place, &peer);
    fs::remove_file(files(&place, "blocks").pop().unwrap()).unwrap();

    let node = place.start("node", &[PRUNED.as_slice(), &["--connect", &peer.listen()]].concat());
    assert_eq!(node.tip(), peer.tip());
    wait_until_stored(&place, &peer, peer.tip());
}
