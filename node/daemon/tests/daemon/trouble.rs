//! Trouble that is not damage: the node keeps its chain. Also two failures in a row.

use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_node_store::system::failpoint;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_testing::node::{Place, TestNode, in_shell, stderr, wait_for};
use tally_testing::skip;

use super::explorer::get;
use super::repair::{DAMAGED, FAILPOINTS, copy, mine};

/// Files of a few blocks.
const SMALL_FILES: [&str; 2] = ["--block-file-size", "4096"];

fn assert_nothing_was_given_up(node: &TestNode) {
    let log = node.log();
    assert!(!log.contains(DAMAGED) && !log.contains("from the block files"), "{log}");
    for name in ["rebuild-index", "set-aside"] {
        assert!(!node.data_dir.join(name).exists(), "{name}: {log}");
    }
}

/// Leaves the directory `node` as a kill does: two blocks in its index, and `count` more in its files. Returns those.
fn killed_with_blocks_ahead(place: &Place, options: &[&str], count: u32) -> Vec<BlockHash> {
    let node = place.start("node", options);
    node.generate(2);
    assert_eq!(node.stop(), Some(0));
    copy(&place.data_dir("node"), &place.data_dir("before"));

    let node = place.start("node", options);
    let blocks = node.generate(count);
    assert_eq!(node.stop(), Some(0));

    let index = place.data_dir("node").join("index");
    fs::remove_dir_all(&index).unwrap();
    copy(&place.data_dir("before").join("index"), &index);
    blocks
}

#[test]
fn a_node_runs_in_a_deleted_working_directory() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    let tip = node.generate(3)[2];
    assert_eq!(node.stop(), Some(0));

    let gone = place.data_dir("gone");
    fs::create_dir(&gone).unwrap();
    let shell = in_shell(r#"cd "$GONE" && rmdir "$GONE" && exec "$0" "$@""#);
    let mut node = TestNode::spawn_program(shell, &place, "node", &[], &[("GONE", gone.to_str().unwrap())]);

    assert!(node.try_wait_until_it_answers(), "{}", node.log());
    assert_eq!(node.tip(), tip);
    assert_nothing_was_given_up(&node);
}

#[test]
#[ignore = "long"]
fn a_panic_over_sound_files_stops_the_node() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let inside = ["fjall", "redb", "sled"].map(|engine| (engine, "index.commit.inside"));
    for (engine, point) in inside.into_iter().chain([("fjall", "index.commit.after")]) {
        let place = Place::new(&params());
        let points = format!("{point}=panic@6");
        let mut node = TestNode::start_with(&place, "node", &["--index-engine", engine], &[(FAILPOINTS, &points)]);

        let mut height = 0;
        while mine(&node).is_ok() {
            height += 1;
            assert!(height < 60, "{engine}: {point} was not met");
        }
        assert_eq!(node.wait(), Some(1), "{}", node.log());
        assert!(node.log().contains("the index has no damage"), "{}", node.log());

        let node = place.start("node", &[]);
        wait_for("it has its blocks", || (node.height().get() >= height).then_some(()));
        assert_nothing_was_given_up(&node);
    }
}

/// The start commits the blocks that it finds.
#[test]
fn only_a_repeated_panic_leads_to_a_rebuild() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let tip = killed_with_blocks_ahead(&place, &["--index-engine", "redb"], 1)[0];
    let panics = |count: usize| vec!["index.commit.inside=panic"; count].join(",");

    copy(&place.data_dir("node"), &place.data_dir("once"));
    let node = TestNode::start_with(&place, "once", &[], &[(FAILPOINTS, &panics(1))]);
    assert_nothing_was_given_up(&node);

    let node = TestNode::start_with(&place, "node", &[], &[(FAILPOINTS, &panics(2))]);
    assert!(node.log().contains("rebuilding it from the block files"), "{}", node.log());
    assert_eq!(node.tip(), tip);
}

/// A file, and its length at its last sync.
struct Unsynced {
    path: PathBuf,
    length: u64,
}

/// The files of one kind that have grown since the copy `before`, in order.
fn unsynced_files(data_dir: &Path, before: &Path, kind: &str) -> Vec<Unsynced> {
    let length = |path: &Path| fs::metadata(path).map_or(0, |metadata| metadata.len());
    let names = (0..).map(|number: u32| format!("blocks/{kind}-{number:05}.dat"));
    let files = names.map(|name| Unsynced { path: data_dir.join(&name), length: length(&before.join(&name)) });

    files.take_while(|file| file.path.exists()).filter(|file| length(&file.path) > file.length).collect()
}

/// The power fails in the start after a kill: before each sync of a file, or else right after the first commit.
#[test]
fn a_power_cut_after_a_kill_spares_the_index() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    killed_with_blocks_ahead(&place, &SMALL_FILES, 90);
    let before = place.data_dir("before");

    for kind in ["blocks", "undo"] {
        let count = unsynced_files(&place.data_dir("node"), &before, kind).len();
        assert!(count >= 2, "{kind}: {count}");

        for synced in [0, count - 1] {
            let name = format!("{kind}-{synced}");
            copy(&place.data_dir("node"), &place.data_dir(&name));
            let points = format!("{kind}.sync.before=kill@{},index.commit.after=kill", synced + 1);
            assert_eq!(TestNode::spawn_with(&place, &name, &SMALL_FILES, &[(FAILPOINTS, &points)]).wait(), None);

            for file in &unsynced_files(&place.data_dir(&name), &before, kind)[synced..] {
                OpenOptions::new().write(true).open(&file.path).unwrap().set_len(file.length).unwrap();
            }
            let node = place.start(&name, &SMALL_FILES);
            assert!(node.height().get() >= 2);
            assert_nothing_was_given_up(&node);
        }
    }
}

#[test]
fn check_names_a_broken_rule_after_a_kill() {
    let place = Place::new(&params());
    let blocks = killed_with_blocks_ahead(&place, &[], 3);
    // By these rules, block 4 claims twice the subsidy.
    let stricter = Params { halving_interval: 4, ..Params::clone(&params()) };
    fs::write(&place.network, stricter.to_toml()).unwrap();

    let output = place.offline("check", "node", &["--rules", "--json"]);
    let verdict: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(verdict["invalid_block"], json!({"height": 4, "hash": blocks[1], "rule": "BLK-06"}), "{verdict}");
    assert!(!stderr(&output).contains("--repair"), "{}", stderr(&output));

    let plain = place.offline("check", "node", &[]);
    assert!(plain.status.success(), "{}", stderr(&plain));
}

#[test]
fn a_killed_first_start_leaves_no_damage() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let assert_sound = |name: &str| {
        let checked = place.offline("check", name, &[]);
        assert!(checked.status.success(), "{name}: {}", stderr(&checked));
        assert_nothing_was_given_up(&place.start(name, &[]));
    };

    for point in ["index.commit.before", "recover.after", "blocks.append.half", "undo.append.after"] {
        let points = format!("{point}=kill");
        assert_eq!(TestNode::spawn_with(&place, point, &[], &[(FAILPOINTS, &points)]).wait(), None);
        assert_sound(point);
    }

    // fjall was killed before it wrote its file `version`.
    let index = place.data_dir("half-made").join("index");
    fs::create_dir_all(index.join("keyspaces")).unwrap();
    fs::write(index.join("lock"), "").unwrap();
    assert_sound("half-made");
}

#[test]
fn a_limited_address_space_is_named() {
    if !cfg!(target_os = "linux") {
        return skip::even_in_ci("only Linux shows the limit");
    }

    // 64 GiB. If that fails, there is a lower limit already.
    let limited = in_shell(r#"ulimit -v 67108864; unset MALLOC_ARENA_MAX; exec "$0" "$@""#);
    let place = Place::new(&params());
    let mut node = TestNode::spawn_program(limited, &place, "node", &[], &[]);
    node.try_wait_until_it_answers();

    let log = node.log();
    assert!(log.contains("set MALLOC_ARENA_MAX=1, or raise the limit with ulimit -v"), "{log}");
}

#[test]
#[ignore = "long"]
fn a_node_with_too_few_threads_answers_or_ends() {
    if !cfg!(target_os = "linux") {
        return skip::even_in_ci("only Linux limits the address space");
    }

    // `ulimit -u` would count the threads of other tests too. With such stacks, each GiB of address space is one thread.
    const GIB: u64 = 1 << 30;
    let stack_bytes = GIB.to_string();
    let settings = [("RUST_MIN_STACK", stack_bytes.as_str()), ("MALLOC_ARENA_MAX", "1"), ("RAYON_NUM_THREADS", "1")];
    let place = Place::new(&params());

    for threads in 0..50 {
        let limit_kib = (threads * GIB + GIB * 3 / 4) / 1024;
        let limited = in_shell(&format!(r#"ulimit -v {limit_kib} || exit 77; exec "$0" "$@""#));
        let name = format!("with-{threads}");
        let mut node = TestNode::spawn_program(limited, &place, &name, &["--web-listen", "127.0.0.1:0"], &settings);

        if node.try_wait_until_it_answers() {
            assert_eq!(node.call("getblockcount", &[]), json!(0));
            assert_eq!(get(&node, "/").status, 200);
            return;
        }

        let code = node.wait();
        if code == Some(77) {
            return skip::even_in_ci("the address space has a lower limit already");
        }
        assert!(code == Some(1) && node.log().contains("ulimit"), "{threads} threads: {}", node.log());
    }
    panic!("the node never started");
}
