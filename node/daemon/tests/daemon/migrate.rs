//! A node starts on an index of version 4, and is killed or runs out of space while it converts it.

use std::collections::BTreeMap;
use std::fs;
use std::ops::ControlFlow;
use std::path::Path;

use serde_json::{Value, json};
use tally_node_core::testing::{allocations, lock_of, params, pay_on, rich_key};
use tally_node_store::index::engine::{Engine, IndexBatch, Table};
use tally_node_store::index::records::{self, HistoryRow, LockTag, META_KEY, Meta, TAG_KEY_KEY, TagKey};
use tally_node_store::system::failpoint;
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::LockHash;
use tally_process::system::{End, signal};
use tally_testing::node::{DEADLINE, Place, TestNode, program, somebody, stderr, wait_for};
use tally_testing::skip;

use super::repair::{FAILPOINTS, copy};

const CONVERTING: &str = "converting the index";

/// Everybody who has coins on the test's chain. Two locks differ only in their last byte.
fn addresses() -> Vec<Address> {
    let mut twin = *somebody().lock.as_bytes();
    twin[31] ^= 1;
    let locks = [lock_of(&rich_key()), somebody().lock, LockHash::from_bytes(twin)];
    locks.map(|lock| Address::new(params().address_prefix.clone(), lock)).to_vec()
}

fn answers(node: &TestNode) -> Vec<Value> {
    let mut answers = vec![node.call("gettxoutsetinfo", &[])["hash"].clone()];
    for address in addresses() {
        answers.push(node.call("getaddresshistory", &[json!({ "addresses": [address] })]));
        answers.push(node.call("getaddressutxos", &[json!({ "addresses": [address] })]));
    }
    answers
}

/// Makes the data directory `old`, and returns what its node answered.
fn old_directory(place: &Place, engine: Engine) -> Vec<Value> {
    let node = place.start("old", &["--index-engine", engine.name()]);
    let payment = pay_on(&params(), &allocations(&params())[0], 5_000);
    node.call("sendrawtransaction", &[json!(hex::encode(encode::encode(&payment)))]);
    node.generate(3);
    node.generate_to(2, &addresses()[2]);

    let answers = answers(&node);
    let transactions = |index: usize| answers[index]["transactions"].as_array().unwrap().len();
    assert_eq!([1, 3, 5].map(transactions), [2, 3, 2]);
    assert_eq!(node.stop(), Some(0));

    write_version_4(engine, &place.data_dir("old").join("index"));
    answers
}

/// Rewrites an index as version 4 had it: whole locks in the keys, and amounts of eight bytes.
fn write_version_4(engine: Engine, path: &Path) {
    let index = engine.open(path).unwrap();
    let key = TagKey::of_index(index.as_ref()).unwrap();
    let locks: BTreeMap<_, _> =
        addresses().iter().map(|address| (key.tag(&address.lock).as_bytes().to_vec(), address.lock)).collect();

    let mut batch = IndexBatch::default();
    for table in [Table::Unspent, Table::History] {
        let visit = &mut |key: &[u8], value: &[u8]| {
            let (tag, rest) = key.split_at(LockTag::SIZE);
            let old_key = [locks[tag].as_bytes(), rest].concat();
            batch.remove(table, key);
            if table == Table::History {
                let row: HistoryRow = records::open(table, key, value).unwrap();
                batch.put_record(table, old_key, &(row.txid, row.received, row.spent, row.fee));
            } else {
                batch.put_record(table, old_key, &());
            }
            ControlFlow::Continue(())
        };
        index.iter(table, &[], visit).unwrap();
    }

    let meta: Meta = records::read(index.as_ref(), Table::Meta, META_KEY).unwrap().unwrap();
    batch.put_record(Table::Meta, META_KEY, &Meta { version: 4, ..meta });
    batch.remove(Table::Meta, TAG_KEY_KEY);
    index.commit(&batch).unwrap();
}

fn assert_no_copy_is_left(data_dir: &Path) {
    for entry in fs::read_dir(data_dir.join("index")).unwrap() {
        let name = entry.unwrap().file_name();
        assert!(!name.to_str().unwrap().starts_with("migration"), "{name:?} in {}", data_dir.display());
    }
}

/// Starts the node, and returns its log.
fn assert_has_everything(place: &Place, name: &str, engine: Engine, expected: &[Value]) -> String {
    let node = place.start(name, &[]);
    let log = node.log();
    assert_eq!(answers(&node), expected, "{name}");
    assert!(!log.contains("from the block files"), "{name}: {log}");
    assert_no_copy_is_left(&node.data_dir);
    assert_eq!(Engine::found_in(&node.data_dir.join("index")), Some(engine));
    assert_eq!(node.call("verifychain", &[json!(4), json!(0)]), json!(true));
    log
}

#[test]
fn an_old_index_is_converted_on_every_engine() {
    for engine in Engine::ALL {
        let place = Place::new(&params());
        let expected = old_directory(&place, engine);
        assert!(assert_has_everything(&place, "old", engine, &expected).contains(CONVERTING));
    }
}

#[test]
#[ignore = "long"]
fn a_kill_or_a_full_disk_at_any_step_loses_nothing() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    for engine in Engine::ALL {
        let place = Place::new(&params());
        let expected = old_directory(&place, engine);

        // redb has one file, so only the others can be half deleted or half moved.
        let visit = if engine == Engine::Redb { 1 } else { 2 };
        let points = [
            ("index.commit.inside", 1),
            ("migrate.advance", 1),
            ("index.delete", visit),
            ("migrate.advance", 2),
            ("flat.move", visit),
        ];

        for (point, visit) in points {
            for action in ["kill", "full"] {
                let name = format!("{engine}-{point}-{action}-{visit}");
                copy(&place.data_dir("old"), &place.data_dir(&name));

                let failure = format!("{point}={action}@{visit}");
                let mut node = TestNode::spawn_with(&place, &name, &[], &[(FAILPOINTS, &failure)]);
                assert_eq!(node.wait(), (action == "full").then_some(1), "{name}: {}", node.log());
                assert!(action == "kill" || node.log().contains("no storage space"), "{name}: {}", node.log());

                assert_has_everything(&place, &name, engine, &expected);
                fs::remove_dir_all(place.data_dir(&name)).unwrap();
            }
        }
    }
}

#[test]
fn an_index_behind_a_link_stays_there_with_other_files() {
    let place = Place::new(&params());
    let expected = old_directory(&place, Engine::Fjall);
    let link = place.data_dir("old").join("index");
    fs::rename(&link, place.data_dir("elsewhere")).unwrap();
    std::os::unix::fs::symlink("../elsewhere", &link).unwrap();
    fs::write(link.join("notes"), "mine").unwrap();

    assert_has_everything(&place, "old", Engine::Fjall, &expected);
    assert!(link.is_symlink());
    assert_eq!(fs::read_to_string(link.join("notes")).unwrap(), "mine");
}

/// The old program would drop a converted index, and a pruned chain with it.
#[test]
fn a_check_leaves_an_old_index_as_it_is() {
    let place = Place::new(&params());
    let expected = old_directory(&place, Engine::Fjall);

    let output = place.offline("check", "old", &[]);
    assert!(output.status.success(), "{}", stderr(&output));
    assert!(assert_has_everything(&place, "old", Engine::Fjall, &expected).contains(CONVERTING));
}

#[test]
fn a_failed_conversion_says_if_it_was_a_copy() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    old_directory(&place, Engine::Fjall);

    for (options, is_copy) in [(&[][..], true), (&["--repair"], false)] {
        let mut check = program();
        check.arg("check").args(place.location("old")).args(options);
        let output = check.env(FAILPOINTS, "index.commit.inside=full@1").output().unwrap();

        let error = stderr(&output);
        assert!(!output.status.success() && error.contains("no storage space"), "{error}");
        assert_eq!(error.contains("TMPDIR"), is_copy, "{error}");
    }
}

/// The copy must not give a damaged row a new checksum.
#[test]
fn damage_in_an_old_index_is_found() {
    let place = Place::new(&params());
    old_directory(&place, Engine::Fjall);

    let mut batch = IndexBatch::default();
    batch.put(Table::History, [7; 40], [0; 60]);
    Engine::Fjall.open(&place.data_dir("old").join("index")).unwrap().commit(&batch).unwrap();

    let output = place.offline("check", "old", &[]);
    assert!(stderr(&output).contains("table \"history\" is damaged"), "{}", stderr(&output));
}

#[test]
fn a_converting_node_is_starting_and_shows_progress() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    old_directory(&place, Engine::Fjall);
    let ask = || place.offline("rpc", "old", &["getblockcount"]);

    let node = TestNode::spawn_with(&place, "old", &[], &[(FAILPOINTS, "migrate.advance=hang")]);
    wait_for("the copy is made", || node.log().contains("lets this thread hang").then_some(()));
    assert!(node.log().contains("converting the index done=0 total="), "{}", node.log());
    assert!(!node.data_dir.join("node.json").exists());
    assert_eq!(ask().status.code(), Some(5));
    assert!(stderr(&ask()).starts_with("error: the node is starting"), "{}", stderr(&ask()));

    node.kill();
    assert!(!stderr(&ask()).contains("starting"));
}

#[test]
fn an_interrupted_check_leaves_no_copy() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    old_directory(&place, Engine::Fjall);
    let temporary = place.data_dir("temporary");
    fs::create_dir(&temporary).unwrap();
    let copies = || fs::read_dir(&temporary).unwrap().count();
    let check = |name: &str, points: &str| {
        let mut command = program();
        command.arg("check").args(place.location("old")).env("TMPDIR", &temporary).env(FAILPOINTS, points);
        tally_testing::node::start(&place, name, command)
    };

    for (end, left) in [(End::Ask, 0), (End::Kill, 1)] {
        let mut process = check(&format!("{end:?}"), "migrate.advance=hang");
        wait_for("the copy is made", || process.log().contains("lets this thread hang").then_some(()));
        assert_eq!(copies(), 1);
        signal(process.pid(), end);
        assert!(!process.wait(DEADLINE).unwrap().success());
        assert_eq!(copies(), left, "{end:?}");
    }

    assert!(check("whole", "").wait(DEADLINE).unwrap().success());
    assert_eq!(copies(), 0);
}

/// In a container, the check is process 1, which its own signal cannot end.
#[test]
#[cfg(target_os = "linux")]
fn process_1_exits_with_the_signals_code() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) || skip::without_tools(&["unshare"]) {
        return;
    }
    let in_container = || {
        let mut command = tally_testing::isolated::command("unshare");
        command.args(["--map-root-user", "--pid", "--fork", "--kill-child"]);
        command
    };
    if !in_container().arg("true").output().unwrap().status.success() {
        return skip::even_in_ci("it needs the right to make namespaces");
    }

    let place = Place::new(&params());
    old_directory(&place, Engine::Fjall);
    let mut command = in_container();
    command.arg(program().get_program()).arg("check").args(place.location("old"));
    command.env("TMPDIR", place.directory.path()).env(FAILPOINTS, "migrate.advance=hang");
    let mut container = tally_testing::node::start(&place, "container", command);
    wait_for("the check runs", || container.log().contains("lets this thread hang").then_some(()));

    let children = fs::read_to_string(format!("/proc/{0}/task/{0}/children", container.pid())).unwrap();
    signal(children.trim().parse().unwrap(), End::Ask);
    assert_eq!(container.wait(DEADLINE).unwrap().code(), Some(143));
}
