//! A damaged or unwritable store: the running node repairs itself, or stops with a clear message and continues when it
//! can.

use std::fs::OpenOptions;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_node_core::testing::{allocations, pay_on};
use tally_node_store::system::failpoint;
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_rpc::client::ClientError;
use tally_rpc::error::{IN_WARMUP, INTERNAL_ERROR};
use tally_testing::node::{Place, TestNode, program, somebody, stderr, wait_for, wait_for_tip};
use tally_testing::skip;

pub const FAILPOINTS: &str = failpoint::VARIABLE;

/// The log message when a node begins to repair itself. Calls may fail shortly before that, or not at all if the repair
/// is quick.
pub const DAMAGED: &str = "the store is damaged";

/// Mines a block, and waits until the index is up to date.
pub fn mine(node: &TestNode) -> Result<BlockHash, ClientError> {
    let hashes: Vec<BlockHash> = node.client.call("generatetoaddress", vec![json!(1), json!(somebody())])?;
    node.client.call::<Value>("getaddressutxos", vec![json!({ "addresses": [somebody()] })])?;
    Ok(hashes[0])
}

#[test]
fn a_running_node_repairs_its_store() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let (peer, other) = (place.start("peer", &[]), place.start("other", &[]));
    let listen = peer.listen();
    let node =
        TestNode::start_with(&place, "node", &["--connect", &listen], &[(FAILPOINTS, "index.commit.before=damage@12")]);
    node.call("addnode", &[json!(other.listen()), json!("add")]);
    let mut told = vec![mine(&node).unwrap()];
    // It stays in the mempool: nothing is mined before the damage.
    let payment = pay_on(&params(), &allocations(&params())[0], 5_000);
    let hex: String = encode::encode(&payment).iter().map(|byte| format!("{byte:02x}")).collect();
    while !node.log().contains(DAMAGED) {
        match mine(&node) {
            Ok(hash) => told.push(hash),
            Err(ClientError::Rpc(error)) => assert!([IN_WARMUP, INTERNAL_ERROR, -20].contains(&error.code), "{error}"),
            // The connection ended together with its server.
            Err(_) => {}
        }
        assert!(told.len() < 60, "the point was not met:\n{}", node.log());
    }
    // The same address, the same cookie, the same process.
    wait_for("the node answers again", || mine(&node).ok());
    for hash in &told {
        let header = node.call("getblockheader", &[json!(hash)]);
        assert!(header["confirmations"].as_i64().unwrap() >= 1, "{header}");
    }
    wait_for("its peers are called again", || (node.peers() == 2).then_some(()));
    let added = |answer: Value| answer.as_array().is_some_and(|peers| peers.len() == 2);
    assert!(added(node.call("getpeerinfo", &[])));
    wait_for_tip(&[&peer, &other], node.tip());
    assert_eq!(node.call("verifychain", &[json!(4), json!(0)]), json!(true));
    node.call("sendrawtransaction", &[json!(hex)]);
    assert_eq!(node.log().matches("rebuilding the index").count(), 1, "{}", node.log());
    assert_eq!(node.stop(), Some(0));
    assert!(place.offline("check", "node", &[]).status.success());
}

/// The mempool survives the repair.
#[test]
fn the_mempool_survives_a_repair() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let node = TestNode::start_with(&place, "node", &[], &[(FAILPOINTS, "index.commit.before=damage@8")]);
    let payment = pay_on(&params(), &allocations(&params())[0], 5_000);
    let hex: String = encode::encode(&payment).iter().map(|byte| format!("{byte:02x}")).collect();
    let id = node.call("sendrawtransaction", &[json!(hex)]);
    // Blocks from another node, without the payment, trigger the failpoint.
    let maker = place.start("maker", &[]);
    for number in 0.. {
        let hash = maker.generate(1)[0];
        let block = maker.call("getblock", &[json!(hash), json!(0)]);
        let given = node.try_call("submitblock", &[block]);
        let asked = node.try_call("getaddressutxos", &[json!({ "addresses": [somebody()] })]);
        if given.and(asked).is_err() || node.log().contains(DAMAGED) {
            break;
        }
        assert!(number < 60, "the point was not met:\n{}", node.log());
    }
    wait_for("the damage is found", || node.log().contains(DAMAGED).then_some(()));
    let waiting = wait_for("the node answers again", || {
        node.try_call("getrawmempool", &[]).ok().filter(|waiting| *waiting == json!([id]))
    });
    assert_eq!(waiting, json!([id]));
}

/// Repeated damage means that the machine is broken.
#[test]
#[ignore = "long"]
fn a_node_that_repairs_itself_in_vain_stops() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let points = [6, 36, 66, 96].map(|visit| format!("index.commit.before=damage@{visit}")).join(",");
    let mut node = TestNode::start_with(&place, "node", &[], &[(FAILPOINTS, &points)]);
    // During the repair it refuses calls, for as long as the machine needs.
    wait_for("it gives up", || {
        let _ = mine(&node);
        (!node.is_running()).then_some(())
    });
    assert_eq!(node.wait(), Some(1));
    let log = node.log();
    assert!(log.contains("damaged 4 times in a row") && log.contains("check the disk and the memory"), "{log}");
    assert_eq!(log.matches("rebuilding the index").count(), 3, "{log}");
    let node = place.start("node", &[]);
    mine(&node).unwrap();
}

pub fn spoil(path: &Path, at: u64) {
    let file = OpenOptions::new().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    file.write_all_at(&[byte[0] ^ 4], at).unwrap();
}

/// The position of a block's bytes in the file.
pub fn position(path: &Path, node: &TestNode, hash: &BlockHash) -> u64 {
    let header = node.call("getblockheader", &[json!(hash), json!(false)]);
    let header = header.as_str().unwrap();
    let header: Vec<u8> =
        (0..header.len()).step_by(2).map(|at| u8::from_str_radix(&header[at..at + 2], 16).unwrap()).collect();
    let content = std::fs::read(path).unwrap();
    content.windows(header.len()).position(|bytes| bytes == header).unwrap() as u64
}

#[test]
fn damaged_blocks_and_undo_data_are_repaired() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    let listen = peer.listen();
    let node = place.start("node", &["--connect", &listen]);
    let payment = pay_on(&params(), &allocations(&params())[0], 5_000);
    let hex: String = encode::encode(&payment).iter().map(|byte| format!("{byte:02x}")).collect();
    node.call("sendrawtransaction", &[json!(hex)]);
    let hashes = node.generate(30);
    wait_for_tip(&[&peer], hashes[29]);
    let whole = node.call("getblock", &[json!(hashes[0]), json!(2)]);
    let (blocks, undo) = (node.data_dir.join("blocks/blocks-00000.dat"), node.data_dir.join("blocks/undo-00000.dat"));
    let at = position(&blocks, &node, &hashes[4]);
    let raw = node.call("getblock", &[json!(hashes[4]), json!(0)]);
    // Cached blocks need not be read.
    assert_eq!(node.stop(), Some(0));
    let node = place.start("node", &["--connect", &listen]);
    spoil(&blocks, at + 100);
    let told = node.try_call("getblock", &[json!(hashes[4]), json!(0)]);
    assert!(matches!(&told, Err(ClientError::Rpc(error)) if error.message.contains("downloaded again")), "{told:?}");
    let again = wait_for("it is fetched again", || node.try_call("getblock", &[json!(hashes[4]), json!(0)]).ok());
    assert_eq!(again, raw);
    // The first block's undo data is the first that is not empty. Every byte of the file is overwritten, so the test
    // surely hits it.
    for at in (60..std::fs::metadata(&undo).unwrap().len()).step_by(7) {
        spoil(&undo, at);
    }
    let mut told = node.call("getblock", &[json!(hashes[0]), json!(2)]);
    told["confirmations"] = whole["confirmations"].clone();
    assert_eq!(told, whole);
    assert_eq!(node.call("verifychain", &[json!(4), json!(0)]), json!(true));
    wait_for("it is stored again", || node.log().contains("undo data are repaired").then_some(()));
    assert_eq!(node.stop(), Some(0));
    let checked = place.offline("check", "node", &[]);
    assert!(checked.status.success(), "{}", stderr(&checked));
}

/// While the index is sound, one damaged block is no reason to rebuild everything, or to lose the blocks after it.
#[test]
fn check_drops_a_damaged_block_for_download() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    let node = place.start("node", &["--connect", &peer.listen()]);
    let hashes = node.generate(30);
    wait_for_tip(&[&peer], hashes[29]);
    let raw = node.call("getblock", &[json!(hashes[4]), json!(0)]);
    let blocks = node.data_dir.join("blocks/blocks-00000.dat");
    let at = position(&blocks, &node, &hashes[4]);
    assert_eq!(node.stop(), Some(0));
    spoil(&blocks, at + 100);
    assert_eq!(place.offline("check", "node", &[]).status.code(), Some(1));
    let repaired = place.offline("check", "node", &["--repair", "--json"]);
    let outcome: Value = serde_json::from_slice(&repaired.stdout).unwrap();
    assert_eq!((&outcome["repaired"], &outcome["tip"]), (&json!(true), &json!(hashes[29])), "{outcome}");
    let checked = place.offline("check", "node", &[]);
    assert!(checked.status.success());
    assert!(
        String::from_utf8(checked.stdout)
            .unwrap()
            .ends_with("\n1 block is missing: the node downloads it again from a peer\n")
    );
    let refused = place.offline("reindex", "node", &[]);
    assert_eq!(refused.status.code(), Some(1));
    assert!(stderr(&refused).contains(&format!("{} at height 5 is damaged", hashes[4])), "{}", stderr(&refused));

    let node = place.start("node", &[]);
    assert_eq!(node.tip(), hashes[29]);
    let (_, text) = node.refusal("getblock", &[json!(hashes[4]), json!(0)]);
    assert!(text.contains("downloaded again"), "{text}");
    node.call("addnode", &[json!(peer.listen()), json!("add")]);
    let again = wait_for("it is fetched again", || node.try_call("getblock", &[json!(hashes[4]), json!(0)]).ok());
    assert_eq!(again, raw);
}

/// An unreadable disk sector means lost data; the node still runs and starts.
#[test]
fn an_unreadable_block_is_downloaded_again() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    let listen = peer.listen();
    let node = place.start("node", &["--connect", &listen]);
    let hashes = node.generate(30);
    wait_for_tip(&[&peer], hashes[29]);
    let (block, raw) = (json!(hashes[19]), node.call("getblock", &[json!(hashes[19]), json!(0)]));
    // After the end of the undo file.
    let at = position(&node.data_dir.join("blocks/blocks-00000.dat"), &node, &hashes[19]) + 100;
    let broken = format!("flat.read=unreadable@{at}");
    assert_eq!(node.stop(), Some(0));
    copy(&place.data_dir("node"), &place.data_dir("bare"));
    let node = TestNode::start_with(&place, "node", &["--connect", &listen], &[(FAILPOINTS, &broken)]);
    let again = wait_for("it is fetched again", || node.try_call("getblock", &[block.clone(), json!(0)]).ok());
    assert_eq!((again, node.tip()), (raw, hashes[29]));

    // The readable part is enough to rebuild the index.
    std::fs::remove_dir_all(place.data_dir("bare").join("index")).unwrap();
    let node = TestNode::start_with(&place, "bare", &[], &[(FAILPOINTS, &broken)]);
    assert_eq!(node.tip(), hashes[18]);
    node.call("addnode", &[json!(listen), json!("add")]);
    wait_for_tip(&[&node], hashes[29]);
}

/// A full disk is not damage: the node stops and says so, and continues when there is room.
#[test]
fn a_full_disk_loses_no_blocks() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let points = ["blocks.append.before", "blocks.sync.before", "undo.append.half", "index.commit.before"];
    let inside = ["fjall", "redb", "sled"].map(|engine| (engine, "index.commit.inside"));
    for (engine, point) in points.map(|point| ("fjall", point)).into_iter().chain(inside) {
        let place = Place::new(&params());
        let full = format!("{point}=full@9");
        let mut node = TestNode::start_with(&place, "node", &["--index-engine", engine], &[(FAILPOINTS, &full)]);
        let mut told = Vec::new();
        while let Ok(hash) = mine(&node) {
            told.push(hash);
            assert!(told.len() < 60, "{point} was not met");
        }
        assert_eq!(node.wait(), Some(1), "{point}");
        let log = node.log();
        let last = log.lines().rev().find(|line| line.contains("error: ")).unwrap_or_else(|| panic!("{point}: {log}"));
        assert!(last.contains("no storage space"), "{point}: {last}");
        assert!(!log.contains("panicked") && !log.contains("damaged"), "{point}: {log}");
        let node = place.start("node", &[]);
        for hash in &told {
            let header = node.call("getblockheader", &[json!(hash)]);
            assert!(header["confirmations"].as_i64().unwrap() >= 1, "{point}: {header}");
        }
        mine(&node).unwrap();
    }
}

#[test]
fn a_place_that_cannot_be_written_is_named() {
    let place = Place::new(&params());
    let network = place.network.display().to_string();
    // A path where even root cannot create a directory.
    let output = program().args(["run", "--network", &network, "--data-dir", "/proc/tallystick"]).output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    let text = stderr(&output);
    assert!(text.contains("error: cannot make the directory /proc/tallystick"), "{text}");
    assert!(!text.contains("panicked"), "{text}");
}

/// One kind of damage to a data directory, and its name.
type Wrong<'a> = (&'a str, &'a dyn Fn(&Path));

/// Files are cut short, missing or swapped: with one peer that has the blocks, everything is restored.
#[test]
#[ignore = "long"]
fn files_cut_short_deleted_and_exchanged_come_right() {
    let place = Place::new(&params());
    let peer = place.start("peer", &[]);
    let node = place.start("clean", &["--connect", &peer.listen()]);
    let tip = *node.generate(25).last().unwrap();
    wait_for_tip(&[&peer], tip);
    let coins = node.client.tx_out_set_info().unwrap().hash_serialized;
    assert_eq!(node.stop(), Some(0));
    let cut = |path: PathBuf| {
        let length = std::fs::metadata(&path).unwrap().len();
        OpenOptions::new().write(true).open(path).unwrap().set_len(length / 2).unwrap();
    };
    let gone = |path: PathBuf| std::fs::remove_file(path).unwrap();
    let (blocks, undo) = ("blocks/blocks-00000.dat", "blocks/undo-00000.dat");
    let wrongs: [Wrong<'_>; 10] = [
        ("blocks cut", &|dir| cut(dir.join(blocks))),
        ("both cut", &|dir| [blocks, undo].into_iter().for_each(|name| cut(dir.join(name)))),
        ("undo cut", &|dir| cut(dir.join(undo))),
        ("undo gone", &|dir| gone(dir.join(undo))),
        ("database cut", &|dir| cut(largest(&dir.join("index")))),
        ("database gone", &|dir| gone(largest(&dir.join("index")))),
        ("index gone", &|dir| std::fs::remove_dir_all(dir.join("index")).unwrap()),
        ("genesis gone", &|dir| gone(dir.join("genesis"))),
        ("genesis empty", &|dir| std::fs::write(dir.join("genesis"), "").unwrap()),
        ("exchanged", &|dir| {
            std::fs::rename(dir.join(blocks), dir.join("x")).unwrap();
            std::fs::rename(dir.join(undo), dir.join(blocks)).unwrap();
            std::fs::rename(dir.join("x"), dir.join(undo)).unwrap();
        }),
    ];
    for (number, (what, wrong)) in wrongs.iter().enumerate() {
        let name = format!("node-{number}");
        copy(&place.data_dir("clean"), &place.data_dir(&name));
        wrong(&place.data_dir(&name));
        let node = place.start(&name, &["--connect", &peer.listen()]);
        wait_for(what, || (node.try_call("getbestblockhash", &[]).ok()? == json!(tip)).then_some(()));
        wait_for(what, || (node.try_call("verifychain", &[json!(4), json!(0)]).ok()? == json!(true)).then_some(()));
        assert_eq!(node.client.tx_out_set_info().unwrap().hash_serialized, coins, "{what}");
        assert!(!node.log().contains("panicked at node"), "{what}: {}", node.log());
        assert_eq!(node.stop(), Some(0), "{what}");
        let checked = place.offline("check", &name, &[]);
        assert!(checked.status.success(), "{what}: {}", stderr(&checked));
    }
}

/// The largest file in a directory, for any engine.
fn largest(directory: &Path) -> PathBuf {
    let mut files = Vec::new();
    let mut directories = vec![directory.to_owned()];
    while let Some(directory) = directories.pop() {
        for entry in std::fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() { directories.push(path) } else { files.push((path.metadata().unwrap().len(), path)) }
        }
    }
    files.into_iter().max().unwrap().1
}

pub fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        let target = to.join(path.file_name().unwrap());
        if path.is_dir() { copy(&path, &target) } else { std::fs::copy(&path, &target).map(drop).unwrap() }
    }
}

#[test]
fn check_repairs_a_wrong_genesis_file() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    node.generate(3);
    assert_eq!(node.stop(), Some(0));
    spoil(&place.data_dir("node").join("genesis"), 10);
    let told = place.offline("check", "node", &[]);
    assert_eq!(told.status.code(), Some(1));
    assert!(stderr(&told).contains("genesis"), "{}", stderr(&told));
    assert!(told.stdout.is_empty(), "nothing was counted: {told:?}");
    let repaired = place.offline("check", "node", &["--repair", "--json"]);
    assert!(repaired.status.success());
    let outcome: Value = serde_json::from_slice(&repaired.stdout).unwrap();
    assert_eq!((&outcome["ok"], &outcome["repaired"]), (&json!(true), &json!(true)));
    assert!(place.offline("check", "node", &[]).status.success());
}

#[test]
fn verifychain_accepts_a_sound_chain() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    for level in 0..=4 {
        for blocks in [0, 1, 5, 1000] {
            assert_eq!(node.call("verifychain", &[json!(level), json!(blocks)]), json!(true));
        }
        node.generate(3);
    }
    assert_eq!(node.call("verifychain", &[]), json!(true));
    assert_eq!(node.refusal("verifychain", &[json!(5)]).0, -8);
}

#[test]
fn check_rules_finds_a_doubled_reward() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let blocks = [(); 4].map(|()| mine(&node).unwrap());
    node.kill();
    let verdict = || {
        let output = place.offline("check", "node", &["--rules", "--json"]);
        let verdict: Value = serde_json::from_slice(&output.stdout).unwrap();
        assert_eq!(verdict["ok"], output.status.success());
        verdict
    };
    assert_eq!(verdict()["valid_height"], 4);

    // By these rules, blocks 3 and 4 claim twice the subsidy.
    let stricter = Params { halving_interval: 3, ..Params::clone(&params()) };
    std::fs::write(&place.network, stricter.to_toml()).unwrap();
    let plain = place.offline("check", "node", &[]);
    assert!(String::from_utf8_lossy(&plain.stdout).contains("rules were not checked"), "{}", stderr(&plain));
    let refused = verdict();
    assert_eq!(refused["ok"], false);
    assert_eq!(refused["invalid_block"], json!({"height": 3, "hash": blocks[2], "rule": "BLK-06"}));

    assert!(place.offline("reindex", "node", &["--no-batch-verify"]).status.success());
    let mended = verdict();
    assert_eq!(mended["ok"], true);
    assert_eq!(mended["valid_height"], 2);
}
