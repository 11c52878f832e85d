//! A node that starts with another node's coin set.

use std::os::unix::fs::MetadataExt;
use std::sync::Arc;

use serde_json::{Value, json};
use tally_node_core::chain::store::{ChainStore, ChangeSet, CoinChange, CoinChanges, CoinFigures};
use tally_node_core::testing::params;
use tally_node_store::index::engine::Engine;
use tally_node_store::system::failpoint;
use tally_node_store::{Store, StoreConfig};
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint, Output};
use tally_primitives::units::{Amount, Height};
use tally_testing::node::{Place, TestNode, another, program, somebody, stderr, wait_for, wait_for_tip};
use tally_testing::skip;

use super::disks::{assert_stops_for, move_to_own_disk};
use super::explorer::get;
use super::prune::PRUNED;
use super::repair::{DAMAGED, FAILPOINTS, copy, mine, position, spoil};

const BLOCKS: u32 = 60;
const DEPTH: u32 = 15;

fn write(place: &Place, file: &str) -> Value {
    write_of(place, "full", file, DEPTH)
}

fn write_of(place: &Place, name: &str, file: &str, depth: u32) -> Value {
    let depth = depth.to_string();
    let output = place.offline_of("snapshot", "write", name, &[file, "--depth", &depth, "--json"]);
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    serde_json::from_slice(&output.stdout).unwrap()
}

fn load(place: &Place, name: &str, more: &[&str]) -> (Option<i32>, String) {
    let output = place.offline_of("snapshot", "load", name, more);
    (output.status.code(), stderr(&output))
}

fn coins_of(node: &TestNode) -> (u64, String) {
    let info = node.client.tx_out_set_info().unwrap();
    (info.txouts, info.hash_serialized)
}

#[test]
fn a_loaded_node_is_of_use_at_once() {
    let place = Place::new(&params());
    let full = place.start("full", &[]);
    full.generate(BLOCKS);
    assert_eq!(full.stop(), Some(0));
    let file = place.directory.path().join("coins.snapshot").display().to_string();
    let written = write(&place, &file);
    assert_eq!(written["height"], json!(BLOCKS - DEPTH));
    let digest = written["digest"].as_str().unwrap();

    let wrong = "00".repeat(32);
    let (code, text) = load(&place, "loaded", &[&file]);
    assert!(code == Some(2) && text.contains("--expect"), "{text}");
    let (code, text) = load(&place, "loaded", &[&file, "--expect", "nonsense"]);
    assert!(code == Some(2) && text.contains("nonsense"), "{text}");
    let (code, text) = load(&place, "loaded", &[&file, "--expect", &wrong]);
    assert!(code == Some(1) && text.contains(digest) && text.contains(&wrong), "{text}");
    assert_eq!(load(&place, "loaded", &[&file, "--expect", digest]).0, Some(0));
    let (code, text) = load(&place, "loaded", &[&file, "--trust-the-file"]);
    assert!(code == Some(1) && text.contains("not empty"), "{text}");

    // Without peers, it stays at the snapshot's block.
    let loaded = place.start("loaded", &["--web-listen", "127.0.0.1:0"]);
    assert_eq!(loaded.height().get(), BLOCKS - DEPTH);
    assert_eq!(coins_of(&loaded).1, digest);
    let info = loaded.call("getblockchaininfo", &[]);
    assert_eq!(info["snapshot"]["height"], written["height"]);
    assert_eq!(info["snapshot"]["digest"], written["digest"]);
    assert_eq!(info["snapshot"]["verified"], json!(false));
    assert_eq!(info["pruneheight"], json!(BLOCKS - DEPTH + 1));
    assert!(info["warnings"][0].as_str().unwrap().contains("snapshot"), "{info}");

    // The address has a payment in every block, so its page must not say that there is none.
    let page = get(&loaded, &format!("/address/{}", somebody())).body;
    assert!(page.contains("history only from block 46.") && !page.contains("has no payment"), "{page}");

    // With a peer, it reaches the tip, with the same coins.
    let full = place.start("full", &[]);
    loaded.call("addnode", &[json!(full.listen()), json!("add")]);
    wait_for_tip(&[&loaded], full.tip());
    assert_eq!(coins_of(&loaded), coins_of(&full));
    let unspent = |node: &TestNode| node.call("getaddressutxos", &[json!({"addresses": [somebody()]})]);
    assert_eq!(unspent(&loaded), unspent(&full));
    let early = loaded.call("getblockhash", &[json!(3)]);
    let (code, text) = loaded.refusal("getblock", &[early]);
    assert!(code == -1 && text.contains("pruned"), "{text}");

    // A reorganisation above the snapshot's block, and a restart.
    let fork = full.call("getblockhash", &[json!(BLOCKS - DEPTH + 1)]);
    full.call("invalidateblock", &[fork]);
    let tip = *full.generate_to(DEPTH + 1, &another()).last().unwrap();
    wait_for_tip(&[&loaded], tip);
    assert_eq!(coins_of(&loaded), coins_of(&full));
    assert_eq!(loaded.stop(), Some(0));
    let check = place.offline("check", "loaded", &[]);
    assert_eq!(check.status.code(), Some(0), "{}", stderr(&check));
    // The verified store may have replaced it: that one catches up.
    let loaded = place.start("loaded", &["--connect", &full.listen()]);
    wait_for_tip(&[&loaded], tip);
}

#[test]
fn a_snapshot_is_loaded_with_the_chosen_engine() {
    let place = Place::new(&params());
    let file = stopped_full_node(&place);
    write(&place, &file);
    let mut command = program();
    command.args(["snapshot", "load", &file, "--trust-the-file"]).args(place.location("loaded"));
    let output = command.env("TALLY_INDEX_ENGINE", "redb").output().unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", stderr(&output));
    assert_eq!(Engine::found_in(&place.data_dir("loaded").join("index")), Some(Engine::Redb));

    assert!(place.offline("reindex", "loaded", &["--from-scratch"]).status.success());
    assert_eq!(load(&place, "loaded", &[&file, "--trust-the-file"]).0, Some(0));
    assert_eq!(Engine::found_in(&place.data_dir("loaded").join("index")), Some(Engine::Redb));
}

#[test]
fn a_snapshot_of_another_network_is_refused() {
    let place = Place::new(&params());
    let full = place.start("full", &[]);
    full.generate(BLOCKS);
    assert_eq!(full.stop(), Some(0));
    let file = place.directory.path().join("coins.snapshot").display().to_string();
    write(&place, &file);
    let other = Place::new(&tally_primitives::params::Params::devnet());
    let (code, text) = load(&other, "loaded", &[&file, "--trust-the-file"]);
    assert!(code == Some(1) && text.contains("another network"), "{text}");
    let missing = load(&place, "loaded", &["/nonexistent.snapshot", "--trust-the-file"]);
    assert!(missing.0 == Some(1) && missing.1.contains("/nonexistent.snapshot"), "{}", missing.1);
}

/// A stopped full node with 60 blocks, and a path for a snapshot.
fn stopped_full_node(place: &Place) -> String {
    let full = place.start("full", &[]);
    full.generate(BLOCKS);
    assert_eq!(full.stop(), Some(0));
    place.directory.path().join("coins.snapshot").display().to_string()
}

/// A snapshot's coins cannot be recovered from block files: rebuilding the index would lose them.
#[test]
fn a_snapshots_coins_are_never_dropped() {
    let place = Place::new(&params());
    let file = stopped_full_node(&place);
    write(&place, &file);
    assert_eq!(load(&place, "loaded", &[&file, "--trust-the-file"]).0, Some(0));
    let refused = |command: &str, more: &[&str]| {
        let output = place.offline(command, "loaded", more);
        let text = stderr(&output);
        assert!(output.status.code() == Some(1) && text.contains("from a snapshot"), "{command}: {text}");
        text.lines().last().unwrap().to_owned()
    };
    assert!(refused("reindex", &[]).starts_with("hint: `node check` shows whether the index is sound."));
    for (command, more) in [("check", ["--repair"].as_slice()), ("reindex", &[]), ("run", &[])] {
        // Nothing is damaged, so nothing must be deleted.
        let hint = refused(command, &[more, &["--index-engine", "redb"]].concat());
        assert!(hint.starts_with("hint: leave out --index-engine") && !hint.contains("delete"), "{hint}");
    }
    assert_eq!(place.offline("check", "loaded", &["--index-engine", "redb"]).status.code(), Some(0));
    let mark = place.data_dir("loaded").join("rebuild-index");
    std::fs::write(&mark, "a test").unwrap();
    refused("check", &["--repair"]);
    std::fs::remove_file(mark).unwrap();
    assert_eq!(place.offline("check", "loaded", &["--repair"]).status.code(), Some(0));
    assert_eq!(place.start("loaded", &[]).height().get(), BLOCKS - DEPTH);
}

#[test]
fn real_history_confirms_a_snapshot_in_the_background() {
    let place = Place::new(&params());
    let (full, loaded) = verified(&place, &[]);
    assert_eq!(loaded.stop(), Some(0));

    // The missing data is there now.
    let loaded = place.start("loaded", &["--connect", &full.listen()]);
    wait_for_tip(&[&loaded], full.tip());
    let info = loaded.call("getblockchaininfo", &[]);
    assert!(info.get("snapshot").is_none() && info.get("pruneheight").is_none(), "{info}");
    assert_eq!(info["warnings"], json!([]));
    let history = |node: &TestNode| node.call("getaddresshistory", &[json!({"addresses": [somebody()]})]);
    assert_eq!(history(&loaded), history(&full));
    let early = loaded.call("getblockhash", &[json!(3)]);
    loaded.call("getblock", &[early]);
    assert_eq!(coins_of(&loaded), coins_of(&full));
    assert_eq!(loaded.call("verifychain", &[json!(4), json!(0)]), json!(true));
    assert!(!loaded.data_dir.join("verify").exists());
}

/// A node that started from a snapshot and whose second store has verified the earlier history, and the node that sent
/// it the blocks.
fn verified(place: &Place, settings: &[(&str, &str)]) -> (TestNode, TestNode) {
    let file = stopped_full_node(place);
    write(place, &file);
    assert_eq!(load(place, "loaded", &[&file, "--trust-the-file"]).0, Some(0));
    let full = place.start("full", &[]);
    let loaded = TestNode::start_with(place, "loaded", &["--connect", &full.listen()], settings);
    wait_for("history is verified", || {
        (loaded.call("getblockchaininfo", &[])["snapshot"]["verified"] == json!(true)).then_some(())
    });
    wait_for_tip(&[&loaded], full.tip());
    (full, loaded)
}

/// It is now an ordinary node, with the history that it has verified.
fn assert_is_complete(node: &TestNode) {
    assert!(node.height().get() >= BLOCKS - DEPTH, "{}", node.log());
    assert!(node.call("getblockchaininfo", &[]).get("snapshot").is_none());
    let early = node.call("getblockhash", &[json!(3)]);
    node.call("getblock", &[early]);
    assert!(!node.data_dir.join("verify").exists());
}

/// The second store ends at its verdict, and nobody else may have the blocks since then.
#[test]
#[ignore = "long"]
fn a_takeover_keeps_new_blocks_and_disks() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let (full, loaded) = verified(&place, &[]);
    full.kill();
    let tip = *loaded.generate(3).last().unwrap();
    assert_eq!(loaded.stop(), Some(0));

    let parts = ["blocks", "index"].map(|name| place.data_dir("loaded").join(name));
    let _disks = parts.each_ref().map(|part| move_to_own_disk(part));

    assert_eq!(TestNode::spawn_with(&place, "loaded", &[], &[(FAILPOINTS, "flat.move=kill@2")]).wait(), None);
    for part in &parts {
        std::fs::rename(part, part.with_extension("away")).unwrap();
        std::fs::create_dir(part).unwrap();
        assert_stops_for(&place, "loaded", part);
        std::fs::remove_dir(part).unwrap();
        std::fs::rename(part.with_extension("away"), part).unwrap();
    }

    // Each start is killed after it has moved a few more files.
    let loaded = (0..50).find_map(|_| {
        let mut node =
            TestNode::spawn_with(&place, "loaded", &[], &[(FAILPOINTS, "flat.move=kill@5,index.delete=kill@3")]);
        node.try_wait_until_it_answers().then_some(node)
    });

    let loaded = loaded.unwrap();
    wait_for_tip(&[&loaded], tip);
    assert_is_complete(&loaded);
    assert!(parts.iter().all(|part| part.is_symlink()));
}

/// The disk of the data directory may have no room for them.
#[test]
fn a_takeover_copies_none_of_the_first_blocks() {
    let place = Place::new(&params());
    let (full, loaded) = verified(&place, &[]);
    assert_eq!(loaded.stop(), Some(0));

    let disk = move_to_own_disk(&place.data_dir("loaded").join("blocks"));
    let before = std::fs::File::open(disk.path().join("blocks-00000.dat")).unwrap();

    let loaded = place.start("loaded", &[]);
    wait_for_tip(&[&loaded], full.tip());
    assert_is_complete(&loaded);
    let after = disk.path().join("blocks-00001.dat");
    assert_eq!(after.metadata().unwrap().ino(), before.metadata().unwrap().ino());
}

#[test]
#[ignore = "long"]
fn deleting_both_directories_ends_a_takeover() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let (full, loaded) = verified(&place, &[]);
    assert_eq!(loaded.stop(), Some(0));
    copy(&place.data_dir("loaded"), &place.data_dir("begun"));
    assert_eq!(TestNode::spawn_with(&place, "begun", &[], &[(FAILPOINTS, "flat.move=kill@5")]).wait(), None);

    for name in ["loaded", "begun"] {
        for part in ["blocks", "index"] {
            std::fs::remove_dir_all(place.data_dir(name).join(part)).unwrap();
        }
        assert_eq!(place.start(name, &[]).height(), Height::GENESIS);

        let node = place.start(name, &["--connect", &full.listen()]);
        wait_for_tip(&[&node], full.tip());
        assert_is_complete(&node);
    }
}

#[test]
#[ignore = "long"]
fn a_takeover_waits_for_blocks_that_were_pruned() {
    let place = Place::new(&params());
    let file = stopped_full_node(&place);
    write(&place, &file);
    assert_eq!(load(&place, "loaded", &[&file, "--trust-the-file"]).0, Some(0));
    let full = place.start("full", &[]);
    let info = |node: &TestNode| node.call("getblockchaininfo", &[]);
    let verify = |node: &TestNode| {
        node.call("addnode", &[json!(full.listen()), json!("add")]);
        wait_for("the verdict", || (info(node)["snapshot"]["verified"] == true).then_some(()));
    };

    let loaded = place.start("loaded", &PRUNED);
    verify(&loaded);
    let tip = *full.generate(380).last().unwrap();
    wait_for_tip(&[&loaded], tip);
    wait_for("pruning", || (info(&loaded)["pruneheight"].as_u64()? > 100).then_some(()));
    assert_eq!(loaded.stop(), Some(0));

    // Without further pruning, the second store can catch up for good.
    let loaded = place.start("loaded", &[]);
    assert_eq!(info(&loaded)["headers"], BLOCKS + 380);
    verify(&loaded);
    assert_eq!(loaded.stop(), Some(0));

    let loaded = place.start("loaded", &[]);
    wait_for_tip(&[&loaded], tip);
    assert_is_complete(&loaded);
}

/// The second store ends at its verdict. Above that, only the first index has the coins of a damaged block.
#[test]
#[ignore = "long"]
fn a_takeover_waits_for_a_damaged_block() {
    let place = Place::new(&params());
    let (full, loaded) = verified(&place, &[]);
    let new_blocks = full.generate(10);
    wait_for_tip(&[&loaded], full.tip());
    loaded.call("getaddressutxos", &[json!({ "addresses": [somebody()] })]);
    assert_eq!(loaded.stop(), Some(0));

    let blocks = place.data_dir("loaded").join("blocks/blocks-00000.dat");
    spoil(&blocks, position(&blocks, &full, &new_blocks[2]) + 100);
    let length = || blocks.metadata().unwrap().len();
    let damaged_length = length();

    let loaded = place.start("loaded", &[]);
    assert_eq!(loaded.call("getblockchaininfo", &[])["headers"], BLOCKS + 10);
    assert_eq!(coins_of(&loaded), coins_of(&full));
    assert!(loaded.log().contains(blocks.to_str().unwrap()), "{}", loaded.log());

    // The node asks for the block by itself.
    loaded.call("addnode", &[json!(full.listen()), json!("add")]);
    wait_for("the block", || (length() > damaged_length).then_some(()));
    wait_for("the verdict", || (loaded.call("getblockchaininfo", &[])["snapshot"]["verified"] == true).then_some(()));
    assert_eq!(loaded.stop(), Some(0));

    let loaded = place.start("loaded", &[]);
    wait_for_tip(&[&loaded], full.tip());
    assert_is_complete(&loaded);
}

/// No peer may have the later blocks.
#[test]
#[ignore = "long"]
fn a_node_keeps_blocks_that_it_cannot_move() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let (full, loaded) = verified(&place, &[]);
    let tip = loaded.tip();
    full.kill();
    assert_eq!(loaded.stop(), Some(0));

    let mut loaded = TestNode::spawn_with(&place, "loaded", &[], &[(FAILPOINTS, "flat.move=full")]);
    assert_eq!(loaded.wait(), Some(1));
    assert!(loaded.log().contains("nothing is lost"), "{}", loaded.log());

    let loaded = place.start("loaded", &[]);
    assert_is_complete(&loaded);
    wait_for_tip(&[&loaded], tip);
}

#[test]
fn without_a_verdict_the_second_store_replaces_nothing() {
    let place = Place::new(&params());
    let (full, loaded) = verified(&place, &[]);
    assert_eq!(loaded.stop(), Some(0));
    let data_dir = place.data_dir("loaded");
    std::fs::remove_file(data_dir.join("verify/verdict")).unwrap();
    let mark = data_dir.join("rebuild-index");
    std::fs::write(&mark, "a test").unwrap();

    assert_stops_for(&place, "loaded", &mark);
    let file = place.directory.path().join("second.snapshot");
    let output = place.offline_of("snapshot", "write", "loaded", &[file.to_str().unwrap()]);
    let text = stderr(&output);
    assert!(output.status.code() == Some(1) && text.contains("from a snapshot"), "{text}");

    std::fs::remove_file(mark).unwrap();
    wait_for_tip(&[&place.start("loaded", &[])], full.tip());
}

#[test]
fn a_damaged_new_block_costs_only_its_descendants() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let file = stopped_full_node(&place);
    write(&place, &file);
    assert_eq!(load(&place, "loaded", &[&file, "--trust-the-file"]).0, Some(0));

    // The flush waits before it reads the new blocks.
    let flag = place.data_dir("stall");
    let settings = [(FAILPOINTS, "undo.sync.before=stall"), ("STALL_WHILE", flag.to_str().unwrap())];
    let loaded = TestNode::start_with(&place, "loaded", &[], &settings);
    let full = place.start("full", &[]);
    std::fs::write(&flag, "").unwrap();
    let hash_at = |height| full.client.block_hash(Height::new(height)).unwrap();
    for height in BLOCKS - DEPTH + 1..=BLOCKS {
        loaded.call("submitblock", &[full.call("getblock", &[json!(hash_at(height)), json!(0)])]);
    }

    let blocks = loaded.data_dir.join("blocks/blocks-00000.dat");
    spoil(&blocks, position(&blocks, &full, &hash_at(50)) + 100);
    std::fs::remove_file(flag).unwrap();
    let _ = loaded.try_call("getaddressutxos", &[json!({ "addresses": [somebody()] })]);

    wait_for("it continues below the block", || (loaded.try_call("getblockcount", &[]).ok()? == 49).then_some(()));
    loaded.call("addnode", &[json!(full.listen()), json!("add")]);
    wait_for_tip(&[&loaded], full.tip());
    assert_eq!(coins_of(&loaded), coins_of(&full));
}

#[test]
#[ignore = "long"]
fn damage_while_running_triggers_the_replacement() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    // Long after the history was verified.
    let (full, loaded) = verified(&place, &[(FAILPOINTS, "index.commit.before=damage@250")]);
    full.kill();
    let mut told = loaded.tip();
    for tries in 0.. {
        let Ok(hash) = mine(&loaded) else { break };
        told = hash;
        if loaded.log().contains(DAMAGED) {
            break;
        }
        assert!(tries < 1_000, "the point was not met:\n{}", loaded.log());
    }
    wait_for("the damage is found", || loaded.log().contains(DAMAGED).then_some(()));
    wait_for("what it told of is there", || {
        let header = loaded.try_call("getblockheader", &[json!(told)]).ok()?;
        (header["confirmations"].as_i64()? >= 1).then_some(())
    });
    assert_is_complete(&loaded);
}

/// One additional coin, in a data directory with matching statistics: the work of somebody who wants to pass it on.
fn invent_a_coin(place: &Place, name: &str) {
    let config = StoreConfig::new(place.data_dir(name), params().genesis_hash());
    let store = Store::open(&config).unwrap().store;
    let outpoint = OutPoint { txid: Txid::from_bytes([7; 32]), index: 0 };
    let output = Output { value: Amount::from_notches(1_000_000), lock: LockHash::from_bytes([7; 32]) };
    let coin = Coin { output, height: Height::new(5), coinbase: false };
    let stats = store.coin_stats().unwrap().with(&outpoint, &coin);
    let changes = ChangeSet {
        coins: Arc::new(CoinChanges::from_iter([(outpoint, CoinChange { before: None, now: Some(coin) })])),
        tip: store.tip().unwrap(),
        stats: Some(CoinFigures::known(stats)),
        ..ChangeSet::default()
    };
    store.apply(&changes).unwrap();
}

#[test]
#[ignore = "long"]
fn the_blocks_refute_invented_coins() {
    let place = Place::new(&params());
    let file = stopped_full_node(&place);
    let full = place.start("full", &[]);
    let forger = place.start("forger", &["--connect", &full.listen()]);
    wait_for_tip(&[&forger], full.tip());
    assert_eq!(forger.stop(), Some(0));
    invent_a_coin(&place, "forger");
    write_of(&place, "forger", &file, 0);
    assert_eq!(load(&place, "loaded", &[&file, "--trust-the-file"]).0, Some(0));
    let mut loaded = place.start("loaded", &["--connect", &full.listen()]);
    assert_eq!(loaded.wait(), Some(1), "{}", loaded.log());
    assert!(loaded.log().contains("THE SNAPSHOT WAS WRONG"), "{}", loaded.log());

    // Nothing of it is left.
    full.generate(2);
    let loaded = place.start("loaded", &["--connect", &full.listen()]);
    wait_for_tip(&[&loaded], full.tip());
    assert_eq!(coins_of(&loaded), coins_of(&full));
    assert!(loaded.call("getblockchaininfo", &[]).get("snapshot").is_none());
}

#[test]
#[ignore = "long"]
fn a_reorganisation_below_the_snapshot_is_followed() {
    let place = Place::new(&params());
    let full = place.start("full", &[]);
    let base = full.generate(20)[19];
    assert_eq!(full.stop(), Some(0));
    let file = place.directory.path().join("coins.snapshot").display().to_string();
    write_of(&place, "full", &file, 0);

    let full = place.start("full", &[]);
    let start = |name| {
        assert_eq!(load(&place, name, &[&file, "--trust-the-file"]).0, Some(0));
        let node = place.start(name, &[]);
        // The node may restart before it answers.
        let _ = node.try_call("addnode", &[json!(full.listen()), json!("add")]);
        node
    };
    let verified = start("verified");
    wait_for("the verdict", || (verified.call("getblockchaininfo", &[])["snapshot"]["verified"] == true).then_some(()));

    full.call("invalidateblock", &[json!(base)]);
    full.generate_to(2, &tally_testing::node::another());
    super::prune::assert_follows_a_deep_reorganisation(&verified, &full);
    super::prune::assert_follows_a_deep_reorganisation(&start("unverified"), &full);
}
