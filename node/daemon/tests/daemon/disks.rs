//! An operator's ordinary day: disks of their own, commands as root, and interrupted commands.

use std::fs;
use std::os::unix::fs::{MetadataExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};
use std::process::Output;

use serde_json::Value;
use tally_node_core::testing::params;
use tally_node_store::index::engine::Engine;
use tally_node_store::system::failpoint;
use tally_primitives::hash::BlockHash;
use tally_testing::node::{Place, TestNode, program, stderr};
use tally_testing::skip;
use tempfile::TempDir;

use super::repair::{FAILPOINTS, copy, mine};

/// Replaces a directory by a link to a copy of it, which is on another volume if there is one.
pub fn move_to_own_disk(directory: &Path) -> TempDir {
    let disk = TempDir::new_in("/dev/shm").or_else(|_| TempDir::new()).unwrap();
    copy(directory, disk.path());
    fs::remove_dir_all(directory).unwrap();
    symlink(disk.path(), directory).unwrap();
    disk
}

/// Makes the data directory `node`, and returns its tip.
fn stopped_node(place: &Place, engine: Engine) -> BlockHash {
    let node = place.start("node", &["--index-engine", engine.name()]);
    node.generate(4);
    let tip = mine(&node).unwrap();
    assert_eq!(node.stop(), Some(0));
    tip
}

fn assert_success(output: &Output) {
    assert!(output.status.success(), "{}", stderr(output));
}

/// The node ends with 1, names the file, and advises to bring it back before it names the way out.
pub fn assert_stops_for(place: &Place, name: &str, file: &Path) {
    let mut node = TestNode::spawn_with(place, name, &[], &[]);
    assert!(!node.try_wait_until_it_answers(), "{}", node.log());
    assert_eq!(node.wait(), Some(1));

    let log = node.log();
    let (error, hint) = log.rsplit("\nerror: ").next().unwrap().split_once("\nhint: ").unwrap();
    assert!(error.contains(file.to_str().unwrap()), "{error}");
    assert!(hint.find("file back").unwrap() < hint.find("reindex --from-scratch").unwrap(), "{hint}");
}

#[test]
#[ignore = "long"]
fn a_reindex_keeps_the_disk_and_the_engine() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    for engine in Engine::ALL {
        let place = Place::new(&params());
        stopped_node(&place, engine);
        let disk = move_to_own_disk(&place.data_dir("node").join("index"));
        fs::write(disk.path().join("notes"), "mine").unwrap();

        let mut killed = program();
        killed.arg("reindex").args(place.location("node")).env(FAILPOINTS, "rebuild.removed=kill");
        assert_eq!(killed.output().unwrap().status.code(), None);

        for (options, height) in [(["--json"].as_slice(), 5), (&["--json", "--from-scratch"], 0)] {
            let output = place.offline("reindex", "node", options);
            assert_success(&output);
            assert_eq!(serde_json::from_slice::<Value>(&output.stdout).unwrap()["height"], height);
            assert!(place.data_dir("node").join("index").is_symlink());
            assert_eq!(Engine::found_in(disk.path()), Some(engine));
            assert!(disk.path().join("notes").exists());
        }
        assert_eq!(place.start("node/set-aside/1", &[]).height().get(), 5);
    }
}

#[test]
fn a_killed_start_from_scratch_is_finished() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let tip = stopped_node(&place, Engine::Redb);

    // The index, the blocks, the undo data and the rules.
    for visit in 1..=4 {
        let name = format!("killed-{visit}");
        copy(&place.data_dir("node"), &place.data_dir(&name));
        let mut command = program();
        command.args(["reindex", "--from-scratch"]).args(place.location(&name));
        assert_eq!(command.env(FAILPOINTS, format!("flat.move=kill@{visit}")).output().unwrap().status.code(), None);

        assert_eq!(place.start(&name, &[]).height().get(), 0);
        assert_eq!(place.start(&format!("{name}/set-aside/1"), &[]).tip(), tip);
    }
}

#[test]
fn absent_disks_are_not_a_new_node() {
    let place = Place::new(&params());
    let tip = stopped_node(&place, Engine::Fjall);
    let parts = ["blocks", "index"].map(|name| place.data_dir("node").join(name));

    for part in &parts {
        fs::rename(part, part.with_extension("away")).unwrap();
        fs::create_dir(part).unwrap();
        assert_stops_for(&place, "node", part);
    }

    // Deleting both is a way to begin again.
    copy(&place.data_dir("node"), &place.data_dir("new"));
    for part in &parts {
        fs::rename(part.with_extension("away"), part).unwrap();
        fs::remove_dir(place.data_dir("new").join(part.file_name().unwrap())).unwrap();
    }
    assert_eq!(place.start("node", &[]).tip(), tip);
    assert_eq!(place.start("new", &[]).height().get(), 0);
}

#[test]
fn a_file_is_not_taken_for_a_directory() {
    let place = Place::new(&params());
    let tip = stopped_node(&place, Engine::Fjall);
    let shared_file = place.directory.path().join("shared");
    fs::write(&shared_file, "").unwrap();
    fs::set_permissions(&shared_file, fs::Permissions::from_mode(0o666)).unwrap();

    for part in ["blocks", "index"].map(|name| place.data_dir("node").join(name)) {
        fs::rename(&part, part.with_extension("away")).unwrap();
        fs::write(&part, "../disk").unwrap();
        assert_stops_for(&place, "node", &part);

        fs::remove_file(&part).unwrap();
        symlink(&shared_file, &part).unwrap();
        assert_stops_for(&place, "node", &part);
        assert_eq!(shared_file.metadata().unwrap().mode() & 0o777, 0o666, "the node has closed somebody else's file");

        fs::remove_file(&part).unwrap();
        symlink(&part, &part).unwrap();
        let error = stderr(&place.offline("check", "node", &[]));
        assert!(error.contains(part.to_str().unwrap()) && error.contains("hint: check the path"), "{error}");

        fs::remove_file(&part).unwrap();
        fs::rename(part.with_extension("away"), &part).unwrap();
    }
    assert_eq!(place.start("node", &[]).tip(), tip);

    fs::remove_dir_all(place.data_dir("node").join("index")).unwrap();
    fs::write(place.data_dir("node").join("index"), "../disk").unwrap();
    assert_success(&place.offline("reindex", "node", &["--from-scratch"]));
    assert_eq!(place.start("node", &[]).height().get(), 0);
}

#[test]
fn a_new_directory_names_its_circular_link() {
    let place = Place::new(&params());
    let blocks = place.data_dir("new").join("blocks");
    fs::create_dir_all(place.data_dir("new")).unwrap();
    symlink(&blocks, &blocks).unwrap();

    let mut node = TestNode::spawn_with(&place, "new", &[], &[]);
    assert_eq!(node.wait(), Some(1));
    let log = node.log();
    assert!(log.contains(&format!("{}:", blocks.display())) && log.contains("hint: check the path"), "{log}");
}

#[test]
fn unreadable_blocks_are_not_cut_off() {
    if skip::without_failpoints(failpoint::IS_ACTIVE) {
        return;
    }

    let place = Place::new(&params());
    let tip = stopped_node(&place, Engine::Fjall);
    let blocks = place.data_dir("node").join("blocks/blocks-00000.dat");
    fs::remove_dir_all(place.data_dir("node").join("index")).unwrap();

    let last_sector = format!("flat.read=unreadable@{}", blocks.metadata().unwrap().len() - 1);
    let whole_file = format!("flat.read=unreadable@0,{last_sector}");
    let mut node = TestNode::spawn_with(&place, "node", &[], &[(FAILPOINTS, &whole_file)]);
    assert!(!node.try_wait_until_it_answers());
    assert!(node.log().contains(blocks.to_str().unwrap()), "{}", node.log());
    assert!(!node.data_dir.join("index").exists());

    assert_eq!(TestNode::start_with(&place, "node", &[], &[(FAILPOINTS, &last_sector)]).height().get(), 4);
    assert_success(&place.offline("reindex", "node", &[]));
    assert_eq!(place.start("node", &[]).tip(), tip);
}

fn all_below(path: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(path).into_iter().flatten();
    entries.flat_map(|entry| all_below(&entry.unwrap().path())).chain([path.to_owned()]).collect()
}

const SERVICE: u32 = 4321;

fn give_away(path: &PathBuf) -> std::io::Result<()> {
    chown(path, Some(SERVICE), Some(SERVICE))
}

/// Gives the data directory `node` to another user. False if the test must be skipped.
fn give_to_service(place: &Place) -> bool {
    if !cfg!(target_os = "linux") || all_below(&place.data_dir("node")).iter().try_for_each(give_away).is_err() {
        skip::even_in_ci("only root can run it, on Linux");
        return false;
    }

    fs::set_permissions(place.directory.path(), fs::Permissions::from_mode(0o755)).unwrap();
    let real_path = place.directory.path().canonicalize().unwrap();
    if let Some(closed) = real_path.ancestors().find(|folder| folder.metadata().unwrap().mode() & 0o001 == 0) {
        skip::because(format_args!("another user must be able to enter {}", closed.display()));
        return false;
    }
    true
}

#[test]
fn root_guards_the_disk_of_another_user() {
    let place = Place::new(&params());
    stopped_node(&place, Engine::Redb);
    if !give_to_service(&place) {
        return;
    }

    let data_dir = place.data_dir("node");
    let home = place.data_dir("home-of-root");
    let settings = [("HOME", home.to_str().unwrap())];
    let disks = home.join(".tallystick/disks");
    let on_other_disk = format!("/other-disk\t{}\n", data_dir.display());
    fs::create_dir_all(disks.parent().unwrap()).unwrap();
    fs::set_permissions(&home, fs::Permissions::from_mode(0o700)).unwrap();

    // The directory has moved, so its new disk is recorded.
    fs::write(&disks, &on_other_disk).unwrap();
    TestNode::start_with(&place, "node", &[], &settings).kill();
    assert_eq!(fs::read_to_string(&disks).unwrap().lines().count(), 2);

    // The directory is an empty mount point.
    fs::write(&disks, &on_other_disk).unwrap();
    fs::remove_dir_all(&data_dir).unwrap();
    fs::create_dir(&data_dir).unwrap();
    give_away(&data_dir).unwrap();
    let mut node = TestNode::spawn_with(&place, "node", &[], &settings);
    assert!(!node.try_wait_until_it_answers());
    assert!(node.log().contains("its disk is not mounted at /other-disk"), "{}", node.log());
}

#[test]
fn root_leaves_all_files_to_their_owner() {
    let place = Place::new(&params());
    let node = place.start("node", &[]);
    node.generate(5);
    node.kill();
    if !give_to_service(&place) {
        return;
    }

    let data_dir = place.data_dir("node");
    let assert_owned = |what: &str| {
        let roots: Vec<_> =
            all_below(&data_dir).into_iter().filter(|path| path.metadata().unwrap().uid() != SERVICE).collect();
        assert!(roots.is_empty(), "after {what}: {roots:?}");
    };

    // The service's user could not write this file.
    let file = place.data_dir("coins.snapshot").display().to_string();
    assert_success(&place.offline_of("snapshot", "write", "node", &[&file, "--depth", "1"]));
    assert_owned("snapshot write");

    place.start("node", &[]).generate(1);
    assert_owned("run");
    for words in [["check"].as_slice(), &["token"], &["reindex"], &["reindex", "--from-scratch"]] {
        assert_success(&place.offline(words[0], "node", &words[1..]));
        assert_owned(words[0]);
    }
    assert_success(&place.offline_of("snapshot", "load", "node", &[&file, "--trust-the-file"]));
    assert_owned("snapshot load");

    fs::remove_dir_all(&data_dir).unwrap();
    fs::create_dir(&data_dir).unwrap();
    give_away(&data_dir).unwrap();
    place.start("node", &[]).generate(1);
    assert_owned("a first start");
}
