//! Only the node's own files are used, by one process, and others cannot read them.

use std::collections::BTreeMap;
use std::fs;
use std::ops::ControlFlow;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use tally_node_core::chain::store::ChainStore;
use tally_node_core::testing;
use tally_primitives::params::Params;
use tempfile::TempDir;

use super::{KEPT_NAMES, LockError, NAMES, belongs_to_node, left_open, lock_directory, protect, refuse_foreign_files};
use crate::store::open::error::holder;
use crate::store::open::shadow::Shadow;
use crate::store::tests::{DiskChain, busy_chain, config, inspect};
use crate::store::{Decision, OpenError, Store, StoreConfig};

#[test]
fn files_of_somebody_else_survive_a_wrong_directory() {
    for name in NAMES {
        let directory = tempfile::tempdir().unwrap();
        let (config, path) = (StoreConfig::new(directory.path(), Params::devnet().genesis_hash()), directory.path());
        fs::write(path.join("thesis.txt"), "years of work").unwrap();
        fs::write(path.join(name), "years of work").unwrap();
        let error = Store::open(&config).err().unwrap();
        assert!(matches!(error, OpenError::NotANodes { found, .. } if found == name), "{name}: {error}");
        assert_eq!(fs::read_to_string(path.join(name)).unwrap(), "years of work");
        assert_eq!(fs::read_dir(path).unwrap().count(), 2, "nothing was added");
        fs::remove_file(path.join(name)).unwrap();
        // Files with other names do no harm.
        drop(Store::open(&config).unwrap());
    }
}

#[test]
fn one_sign_of_a_node_is_enough() {
    let directory = tempfile::tempdir().unwrap();
    let config = StoreConfig::new(directory.path(), Params::devnet().genesis_hash());
    drop(Store::open(&config).unwrap());
    fs::write(directory.path().join("peers.dat"), "damaged").unwrap();
    fs::write(directory.path().join("genesis"), "damaged").unwrap();
    refuse_foreign_files(directory.path()).unwrap();
    fs::remove_dir_all(directory.path().join("index")).unwrap();
    assert!(refuse_foreign_files(directory.path()).is_err());
    fs::write(directory.path().join("node.key"), format!("{}\n", "ab".repeat(32))).unwrap();
    refuse_foreign_files(directory.path()).unwrap();
}

#[test]
fn a_directory_that_cannot_be_read_is_nobodys() {
    let directory = tempfile::tempdir().unwrap();
    assert!(!belongs_to_node(directory.path()).unwrap());
    // The system refuses to follow it, just as it refuses to read another user's file.
    symlink("genesis", directory.path().join("genesis")).unwrap();
    let error = refuse_foreign_files(directory.path()).unwrap_err();
    assert!(matches!(error, OpenError::Io { .. }), "{error}");
}

#[test]
fn a_second_lock_names_the_first_holder() {
    let directory = TempDir::new().unwrap();
    let first = lock_directory(directory.path()).unwrap();
    let error = lock_directory(directory.path()).unwrap_err();
    let LockError::InUse { pid, .. } = &error else {
        panic!("{error}");
    };
    assert_eq!(*pid, Some(std::process::id()));
    let text = error.to_string();
    assert!(text.contains(&directory.path().display().to_string()));
    drop(first);
    lock_directory(directory.path()).unwrap();
}

#[test]
fn a_holder_that_lets_go_is_waited_for() {
    let directory = TempDir::new().unwrap();
    let first = lock_directory(directory.path()).unwrap();
    std::thread::scope(|scope| {
        let second = scope.spawn(|| lock_directory(directory.path()));
        drop(first);
        second.join().unwrap().unwrap();
    });
}

#[test]
fn a_holder_in_a_container_gets_no_number() {
    assert_eq!(holder(Some(7)), "process 7");
    for pid in [Some(1), Some(std::process::id()), None] {
        assert_eq!(holder(pid), "another process, perhaps in a container");
    }
}

fn set_mode(path: &Path, mode: u32) {
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

fn mode(path: &Path) -> u32 {
    fs::metadata(path).unwrap().permissions().mode() & 0o777
}

/// A data directory created by a node, but readable by others.
fn open_directory() -> TempDir {
    let directory = TempDir::new().unwrap();
    let path = directory.path();
    fs::create_dir(path.join("blocks")).unwrap();
    for name in [".lock", "blocks/blocks-00000.dat", "node.toml"] {
        fs::write(path.join(name), "").unwrap();
        set_mode(&path.join(name), 0o644);
    }
    set_mode(&path.join("blocks"), 0o755);
    set_mode(path, 0o755);
    directory
}

#[test]
fn others_cannot_open_a_data_directory() {
    let directory = open_directory();
    let path = directory.path();
    protect(path);
    let modes = ["", "blocks", ".lock", "blocks/blocks-00000.dat"].map(|name| mode(&path.join(name)));
    assert_eq!(modes, [0o700, 0o700, 0o600, 0o600]);
    assert_eq!(mode(&path.join("node.toml")), 0o644, "the operator's file is left alone");
}

#[test]
fn what_a_link_leads_to_stays_open() {
    let outside = TempDir::new().unwrap();
    let file = outside.path().join("file");
    fs::write(&file, "").unwrap();
    set_mode(&file, 0o644);
    set_mode(outside.path(), 0o755);

    for name in NAMES.into_iter().chain(KEPT_NAMES) {
        let is_disk = name == "blocks" || name == "index";
        let targets = if is_disk { vec![&*file] } else { vec![&*file, outside.path()] };
        for target in targets {
            let directory = TempDir::new().unwrap();
            symlink(target, directory.path().join(name)).unwrap();

            drop(lock_directory(directory.path()));
            protect(directory.path());
            assert_eq!((mode(&file), mode(outside.path())), (0o644, 0o755), "{name}");
        }
    }
}

#[test]
fn blocks_on_their_own_disk_are_closed() {
    let disk = open_directory();
    let directory = TempDir::new().unwrap();
    symlink(disk.path().join("blocks"), directory.path().join("blocks")).unwrap();

    protect(directory.path());
    assert_eq!(mode(&disk.path().join("blocks/blocks-00000.dat")), 0o600);
}

/// A container may have a device in place of a file. A pipe is the special file that every user can make.
#[test]
fn special_files_stay_open() {
    let directory = open_directory();
    let pipe = directory.path().join("fees.dat");
    tally_testing::unix::make_pipe(&pipe);
    set_mode(&pipe, 0o666);

    protect(directory.path());
    assert_eq!(mode(&pipe), 0o666);
}

#[test]
fn a_directory_with_other_things_stays_open() {
    let directory = open_directory();
    let path = directory.path();
    fs::write(path.join("thesis.txt"), "years of work").unwrap();
    set_mode(&path.join("thesis.txt"), 0o644);
    let reason = left_open(path).unwrap();
    assert!(reason.starts_with("it holds thesis.txt, "), "{reason}");
    assert_eq!((mode(path), mode(&path.join("thesis.txt"))), (0o755, 0o644));
    assert_eq!((mode(&path.join("blocks")), mode(&path.join(".lock"))), (0o700, 0o600));
}

#[test]
fn what_desktops_and_shells_leave_keeps_no_directory_open() {
    let directory = open_directory();
    let path = directory.path();
    // As macOS and `nohup` make them.
    for (name, mode) in [(".DS_Store", 0o644), ("nohup.out", 0o600)] {
        fs::write(path.join(name), "").unwrap();
        set_mode(&path.join(name), mode);
    }
    assert_eq!(left_open(path), None);
    assert_eq!(mode(path), 0o700);
}

#[test]
fn a_closed_directory_needs_no_warning() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("data");
    // Not a directory, so protecting its contents fails.
    fs::write(&path, "").unwrap();
    for (mode, is_left_open) in [(0o700, false), (0o755, true)] {
        set_mode(&path, mode);
        assert_eq!(left_open(&path).is_some(), is_left_open, "{mode:o}");
    }
}

/// Every file with its contents.
fn content(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(directory).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(content(&path))
        } else {
            drop(files.insert(path.clone(), fs::read(path).unwrap()))
        }
    }
    files
}

#[test]
fn a_copy_is_checked_and_the_original_stays() {
    let directory = TempDir::new().unwrap();
    let (tip, stats) = busy_chain(directory.path());
    // A kill has left a block that is not in the index.
    let disk = DiskChain::open(directory.path());
    let block = disk.next().build();
    disk.store.inner.blocks.append(&block.hash(), &tally_primitives::encode::encode(&block)).unwrap();
    assert_eq!((disk.chain.tip().hash, disk.chain.coin_stats()), (tip, stats));
    drop(disk);
    let before = content(directory.path());

    let shadow = Shadow::of(&config(directory.path())).unwrap();
    let copy = shadow.config(&config(directory.path()));
    assert_eq!(inspect(&copy).unwrap(), Decision::Open);
    let store = Store::open(&copy).unwrap().store;
    store.catch_up(&testing::params(), |_, _| ControlFlow::Continue(())).unwrap();
    assert_eq!(store.tip().unwrap(), Some(block.hash()));
    store.check_index().unwrap();
    store.check_bodies(|_, _| {}).unwrap();
    let name = copy.directory.join("blocks").display().to_string();
    assert_eq!(shadow.translate(&name), directory.path().join("blocks").display().to_string());
    drop(store);
    drop(shadow);
    assert!(!copy.directory.exists());
    assert_eq!(content(directory.path()), before);
}

#[test]
fn a_writable_directory_needs_no_copy() {
    let directory = TempDir::new().unwrap();
    assert!(Shadow::if_read_only(&config(directory.path())).unwrap().is_none());
}
