use std::collections::BTreeMap;
use std::fs;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};

use tally_node_core::chain::store::ChainStore;
use tally_node_core::testing;
use tempfile::TempDir;

use super::Shadow;
use crate::open::catch_up::catch_up;
use crate::tests::{DiskChain, busy_chain, config, inspect};
use crate::{Decision, Store};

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
    disk.store.parts.files.blocks.append(&block.hash(), &tally_primitives::encode::encode(&block)).unwrap();
    assert_eq!((disk.chain.tip().hash, disk.chain.coin_stats()), (tip, stats));
    drop(disk);
    let before = content(directory.path());

    let shadow = Shadow::of(&config(directory.path())).unwrap();
    let copy = shadow.config(&config(directory.path()));
    assert_eq!(inspect(&copy).unwrap(), Decision::Open);
    let store = Store::open(&copy).unwrap().store;
    catch_up(&store, &testing::params(), |_, _| ControlFlow::Continue(())).unwrap();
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
