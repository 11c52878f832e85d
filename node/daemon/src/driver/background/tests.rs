use std::sync::Arc;

use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::mempool::KeptTransaction;
use tally_node_core::node::{Node, NodeConfig};
use tally_node_core::testing::{allocations, branch_on, now, params, pay_on};
use tally_node_store::directory::MEMPOOL_FILE;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tempfile::TempDir;

use super::{MempoolReader, MempoolWriter, restore_now, saved_txids};

fn transactions() -> Vec<KeptTransaction> {
    let params = params();
    let keep = |(number, coin): (u32, &_)| KeptTransaction {
        time: now(),
        followed: (number % 2 == 0).then(|| Height::new(number)),
        transaction: Arc::new(pay_on(&params, coin, 1_000)),
    };
    (0u32..).zip(&allocations(&params)[..5]).map(keep).collect()
}

fn genesis() -> BlockHash {
    params().genesis_hash()
}

fn write(directory: &TempDir, transactions: &[KeptTransaction]) -> std::path::PathBuf {
    let path = directory.path().join(MEMPOOL_FILE);
    let mut writer = MempoolWriter::create(&path, genesis()).unwrap();
    transactions.chunks(2).for_each(|page| writer.put(page).unwrap());
    writer.finish().unwrap();
    path
}

#[test]
fn what_is_written_is_read() {
    let directory = TempDir::new().unwrap();
    let all = transactions();
    let path = write(&directory, &all);
    let mut reader = MempoolReader::open(&path, genesis()).unwrap().expect("it is there");
    let mut read = reader.next(3).unwrap();
    assert_eq!(read.len(), 3);
    read.extend(reader.next(10).unwrap());
    assert_eq!(read, all);
    assert_eq!(reader.next(1), Ok(Vec::new()), "the end is no damage");
    // An empty file replaces it.
    let path = write(&directory, &[]);
    assert!(MempoolReader::open(&path, genesis()).unwrap().expect("it is there").next(1).unwrap().is_empty());
    assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1, "nothing else is left behind");
}

#[test]
fn a_saved_mempool_names_its_txids() {
    let directory = TempDir::new().unwrap();
    assert!(saved_txids(directory.path(), genesis()).is_empty());

    let all = transactions();
    write(&directory, &all);
    let txids = Vec::from_iter(all.iter().map(|kept| kept.transaction.txid()));
    assert_eq!(saved_txids(directory.path(), genesis()), txids);
}

/// A node that stops early adds what has come to the file that it has not loaded.
#[test]
fn new_payments_come_before_those_of_the_old_file() {
    let directory = TempDir::new().unwrap();
    let all = transactions();
    let path = write(&directory, &all[..3]);
    let finish_with = |new: &[KeptTransaction]| {
        let mut writer = MempoolWriter::create(&path, genesis()).unwrap();
        writer.put(new).unwrap();
        let ids = new.iter().map(|kept| kept.transaction.wtxid()).collect();
        writer.finish_with_old(&path, genesis(), &ids)
    };
    let saved = || MempoolReader::open(&path, genesis()).unwrap().expect("it is there").next(10).unwrap();
    finish_with(&all[1..2]).unwrap();
    assert_eq!(saved(), all[..3], "nothing is new");
    finish_with(&all[2..]).unwrap();
    assert_eq!(saved(), [&all[2..], &all[..2]].concat());
    assert_eq!(std::fs::read_dir(directory.path()).unwrap().count(), 1, "nothing else is left behind");
    // What the system refuses to read is never replaced.
    std::fs::remove_file(&path).unwrap();
    std::os::unix::fs::symlink(&path, &path).unwrap();
    assert!(finish_with(&all).is_err() && path.is_symlink());
}

#[test]
fn an_unfinished_file_does_not_replace_another() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().join(MEMPOOL_FILE);
    let mut writer = MempoolWriter::create(&path, genesis()).unwrap();
    writer.put(&transactions()).unwrap();
    drop(writer);
    assert!(MempoolReader::open(&path, genesis()).unwrap().is_none());
    write(&directory, &transactions());
    assert!(MempoolReader::open(&path, genesis()).unwrap().is_some());
}

#[test]
fn every_flipped_bit_and_every_cut_is_found() {
    let directory = TempDir::new().unwrap();
    let path = write(&directory, &transactions()[..2]);
    let bytes = std::fs::read(&path).unwrap();
    for place in 0..bytes.len() {
        let mut flipped = bytes.clone();
        flipped[place] ^= 1 << (place % 8);
        std::fs::write(&path, &flipped).unwrap();
        assert!(MempoolReader::open(&path, genesis()).is_err(), "byte {place}");
        std::fs::write(&path, &bytes[..place]).unwrap();
        assert!(MempoolReader::open(&path, genesis()).is_err(), "cut at {place}");
    }
    std::fs::write(&path, [&bytes[..], &[0]].concat()).unwrap();
    assert_eq!(MempoolReader::open(&path, genesis()).unwrap_err(), "there is something after its end");
    std::fs::write(&path, &bytes).unwrap();
    let elsewhere = MempoolReader::open(&path, BlockHash::from_bytes([9; 32])).unwrap_err();
    assert!(elsewhere.contains("genesis"), "{elsewhere}");
}

#[test]
fn payments_wait_until_stored_blocks_are_connected() {
    let params = params();
    let mut node = Node::new(NodeConfig::default(), params.clone(), Box::new(MemoryStore::new()), 1, now()).unwrap();
    let block = branch_on(&params, &params.genesis().header, Height::GENESIS, 1, 0).remove(0);
    node.stage_block(now(), Arc::new(block)).unwrap();
    let all = transactions();
    assert_eq!(restore_now(&mut node, now(), all.clone()), Err(all.clone()));
    assert!(node.mempool().is_empty());
    while node.chain().activation_pending() {
        node.tick(now());
    }
    assert_eq!(restore_now(&mut node, now(), all), Ok(5));
}
