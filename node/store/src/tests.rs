//! The store below a real chain.

mod repair;

use std::ops::ControlFlow;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::thread::{Scope, ScopedJoinHandle};
use std::time::Duration;

use tally_node_core::chain::Chain;
use tally_node_core::chain::store::ChainStore;
use tally_node_core::testing::{
    self, BlockBuilder, TestChain, add_block, allocations, branch_on, now, outputs_of, pay_on,
};
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Height, Timestamp};
use tally_process::waiting;
use tempfile::TempDir;

use super::directory::lock::LockError;
use super::flat::Kind;
use super::index::engine::{Engine, Table};
use super::open::problem::{Gap, Problem};
use super::{Decision, LockedDirectory, Occasion, OpenError, Opened, Store, StoreConfig};
use crate::open::catch_up::catch_up;

/// A chain with its store on disk.
pub struct DiskChain {
    pub store: Store,
    pub chain: Chain,
}

impl DiskChain {
    pub fn open(directory: &Path) -> Self {
        let opened = open(directory);
        assert_eq!(opened.rebuild, None);
        Self::on(opened.store)
    }

    pub fn on(store: Store) -> Self {
        let chain = Chain::open(testing::params(), Box::new(store.clone())).unwrap();
        let mut opened = Self { store, chain };
        while opened.chain.activation_pending() {
            opened.chain.activate().unwrap();
        }
        opened.store_changes();
        opened
    }

    fn store_changes(&mut self) {
        while let Some(changes) = self.chain.take_changes() {
            self.store.apply(&changes).unwrap();
        }
        self.chain.changes_applied();
    }

    pub fn offer(&mut self, block: &Block) {
        self.offer_on(block, now());
    }

    /// Offers a block on another date than the usual one.
    pub fn offer_on(&mut self, block: &Block, date: Timestamp) {
        let outcome = add_block(&mut self.chain, Arc::new(block.clone()), date).unwrap();
        self.store_changes();
        outcome.verdict().unwrap();
    }

    pub fn next(&self) -> BlockBuilder {
        let tip = self.chain.tip();
        BlockBuilder::on(self.chain.params(), self.chain.header(&tip.hash).unwrap(), tip.height)
    }

    pub fn mine(&mut self, count: u32) {
        for _ in 0..count {
            let block = self.next().build();
            self.offer(&block);
        }
    }
}

pub fn config(directory: &Path) -> StoreConfig {
    // Small files, so that new ones are started.
    StoreConfig { file_limit: 4096, ..StoreConfig::new(directory, testing::params().genesis_hash()) }
}

pub fn open(directory: &Path) -> Opened {
    Store::open(&config(directory)).unwrap()
}

pub fn inspect(config: &StoreConfig) -> Result<Decision, OpenError> {
    LockedDirectory::lock(config)?.inspect(&Occasion::Start)?.decide()
}

/// Why the store is neither opened nor rebuilt.
pub fn gap_of(outcome: Result<Opened, OpenError>) -> Gap {
    match outcome.err() {
        Some(OpenError::Irreplaceable(reason)) => reason.gap,
        other => panic!("{other:?}"),
    }
}

/// Thirty blocks with payments, and a stale branch of three.
pub fn busy_chain(directory: &Path) -> (BlockHash, tally_node_core::chain::store::CoinStats) {
    let mut disk = DiskChain::open(directory);
    let params = testing::params();
    let coins = allocations(&params);
    for coin in coins.iter().take(10) {
        let payment = pay_on(&params, coin, 1000);
        let block = disk.next().with(payment).build();
        disk.offer(&block);
    }
    let fork = disk.chain.tip();
    let fork_header = *disk.chain.header(&fork.hash).unwrap();
    for block in branch_on(&params, &fork_header, fork.height, 3, 7) {
        disk.offer(&block);
    }
    for block in branch_on(&params, &fork_header, fork.height, 20, 8) {
        disk.offer(&block);
    }
    let stats = disk.chain.coin_stats();
    (disk.chain.tip().hash, stats)
}

/// Flips a bit of the byte at an offset.
pub fn flip(path: &Path, offset: u64) {
    let file = std::fs::OpenOptions::new().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, offset).unwrap();
    file.write_all_at(&[byte[0] ^ 0x10], offset).unwrap();
}

/// Starts a call that should wait for something that the caller holds. Returns when it has had the time to fail instead.
pub fn start_and_watch<'scope, T: Send + 'scope>(
    scope: &'scope Scope<'scope, '_>,
    call: impl FnOnce() -> T + Send + 'scope,
) -> ScopedJoinHandle<'scope, T> {
    let thread = scope.spawn(call);
    waiting::until(Duration::from_millis(200), Duration::from_millis(5), || thread.is_finished().then_some(()));
    thread
}

pub fn rebuilt(opened: Opened) -> Store {
    assert!(opened.rebuild.is_some());
    catch_up(&opened.store, &testing::params(), |_, _| ControlFlow::Continue(())).unwrap();
    opened.store.check_index().unwrap();
    opened.store
}

#[test]
fn a_chain_is_found_again() {
    let directory = TempDir::new().unwrap();
    let (tip, stats) = busy_chain(directory.path());
    let opened = open(directory.path());
    assert_eq!(opened.rebuild, None);
    assert_eq!(opened.recovered.records, 0);
    assert_eq!(opened.store.tip().unwrap(), Some(tip));
    assert_eq!(opened.store.coin_stats().unwrap(), stats);
    let report = opened.store.check_index().unwrap();
    assert_eq!(report.coins, stats.count);
    assert_eq!(report.headers, 1 + 10 + 3 + 20);
    let bodies = opened.store.check_bodies(|_, _| {}).unwrap();
    assert_eq!(bodies, 34 + opened.store.undo_records());
    let mut disk = DiskChain::on(opened.store);
    assert_eq!(disk.chain.tip().height, Height::new(30));
    disk.mine(2);
    assert_eq!(disk.chain.tip().height, Height::new(32));
}

impl Store {
    fn undo_records(&self) -> u64 {
        let mut count = 0;
        let visit = &mut |_: &[u8], _: &[u8]| {
            count += 1;
            ControlFlow::Continue(())
        };
        self.parts.index.engine().iter(Table::Places, b"u", visit).unwrap();
        count
    }
}

#[test]
fn disk_and_memory_agree_after_a_reorganisation() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    let mut memory = TestChain::new();
    let params = testing::params();
    let coins = allocations(&params);
    let payment = pay_on(&params, &coins[0], 500);
    let again = pay_on(&params, &outputs_of(&payment)[0], 500);
    let first = disk.next().with(payment).build();
    let second = BlockBuilder::on(&params, &first.header, Height::new(1)).with(again).build();
    let genesis = params.genesis().header;
    let other = branch_on(&params, &genesis, Height::GENESIS, 4, 3);
    for block in [first, second].iter().chain(&other) {
        disk.offer(block);
        memory.offer(block).unwrap();
        assert_eq!(disk.store.tip().unwrap(), memory.store.tip().unwrap());
        assert_eq!(disk.store.coin_stats().unwrap(), memory.store.coin_stats().unwrap());
        disk.store.check_index().unwrap();
    }
    for (outpoint, coin) in memory.store.coins() {
        assert_eq!(disk.store.coin(&outpoint).unwrap(), Some(coin));
    }
}

#[test]
fn an_index_keeps_its_engine_unless_configured() {
    let directory = TempDir::new().unwrap();
    let (tip, stats) = busy_chain(directory.path());
    let with = |engine| StoreConfig { engine, ..config(directory.path()) };
    let engine = || Engine::found_in(&directory.path().join("index"));
    assert_eq!(engine(), Some(Engine::Fjall));

    let problem = Problem::OtherEngine { found: Engine::Fjall, asked: Engine::Redb };
    assert_eq!(inspect(&with(Some(Engine::Redb))).unwrap(), Decision::Rebuild(problem.clone()));
    let opened = Store::open(&with(Some(Engine::Redb))).unwrap();
    assert_eq!(opened.rebuild, Some(problem));
    let store = rebuilt(opened);
    assert_eq!((engine(), store.tip().unwrap()), (Some(Engine::Redb), Some(tip)));
    drop(store);

    let opened = Store::open(&with(None)).unwrap();
    assert_eq!((opened.rebuild, engine()), (None, Some(Engine::Redb)));
    assert_eq!(opened.store.coin_stats().unwrap(), stats);
}

#[test]
fn new_blocks_are_added_to_the_index() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    disk.mine(3);
    // The state after a kill between files and index: the block is stored, but not in the index.
    let block = disk.next().build();
    let payload = tally_primitives::encode::encode(&block);
    disk.store.parts.files.blocks.append(&block.hash(), &payload).unwrap();
    disk.store.parts.files.blocks.sync().unwrap();
    let end = disk.store.parts.files.blocks.end();
    drop(disk);
    // After it, a record that was cut off.
    let path = directory.path().join("blocks").join(Kind::Block.file_name(end.file));
    let mut bytes = std::fs::read(&path).unwrap();
    bytes.extend_from_slice(b"TBlk torn");
    std::fs::write(&path, bytes).unwrap();
    let opened = open(directory.path());
    assert_eq!(opened.recovered.records, 1);
    assert_eq!(opened.recovered.cut_bytes, 9);
    let disk = DiskChain::on(opened.store);
    assert_eq!(disk.chain.tip().hash, block.hash());
    disk.store.check_index().unwrap();
}

#[test]
fn another_chains_directory_is_refused() {
    let directory = TempDir::new().unwrap();
    drop(open(directory.path()));
    let other = StoreConfig { genesis: BlockHash::from_bytes([9; 32]), ..config(directory.path()) };
    let error = Store::open(&other).err().unwrap();
    assert!(matches!(error, OpenError::OtherChain { .. }), "{error}");
    assert!(error.to_string().contains(&testing::params().genesis_hash().to_string()));
    // Also when the file that records it is missing: the blocks are proof enough.
    drop(DiskChain::open(directory.path()));
    std::fs::remove_file(directory.path().join("genesis")).unwrap();
    let error = Store::open(&other).err().unwrap();
    assert!(matches!(error, OpenError::OtherChain { .. }), "{error}");
    open(directory.path());
}

#[test]
fn a_damaged_genesis_file_is_written_again() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    disk.mine(2);
    drop(disk);
    let path = directory.path().join("genesis");
    let good = std::fs::read(&path).unwrap();
    for rubbish in [BlockHash::from_bytes([9; 32]).to_string().into_bytes(), vec![0xff; 10], Vec::new()] {
        std::fs::write(&path, rubbish).unwrap();
        let disk = DiskChain::open(directory.path());
        assert_eq!(disk.chain.tip().height, Height::new(2));
        assert_eq!(std::fs::read(&path).unwrap(), good);
    }
}

#[test]
fn an_open_directory_is_refused_to_others() {
    let directory = TempDir::new().unwrap();
    let first = open(directory.path());
    let error = Store::open(&config(directory.path())).err().unwrap();
    assert!(matches!(error, OpenError::Lock(LockError::InUse { .. })), "{error}");
    drop(first);
    open(directory.path());
}

#[test]
fn the_memory_engine_carries_a_chain_too() {
    let directory = TempDir::new().unwrap();
    let store = Store::open_with_memory_index(&config(directory.path())).unwrap();
    assert_eq!(Engine::found_in(&directory.path().join("index")), None);
    let mut disk = DiskChain::on(store);
    disk.mine(4);
    disk.store.check_index().unwrap();
}

/// Blocks arrive in any order once their headers are known, and a kill leaves them that way, missing from the index:
/// all are found again.
#[test]
fn new_blocks_are_added_in_any_order() {
    let directory = TempDir::new().unwrap();
    let mut disk = DiskChain::open(directory.path());
    disk.mine(1);
    let params = testing::params();
    let tip = disk.chain.tip();
    let blocks = branch_on(&params, disk.chain.header(&tip.hash).unwrap(), tip.height, 5, 0);
    for place in [3, 1, 4, 0, 2] {
        let block = Arc::new(blocks[place].clone());
        disk.store.append_block(&block.hash(), &block).unwrap();
    }
    drop(disk);
    let again = DiskChain::open(directory.path());
    assert_eq!(again.chain.tip().hash, blocks[4].hash());
}
