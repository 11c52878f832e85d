use std::path::Path;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};

use tally_node_core::chain::Chain;
use tally_node_core::chain::store::ChainStore;
use tally_node_core::testing::{self, BlockBuilder, now};
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_primitives::transaction::OutPoint;
use tempfile::TempDir;

use super::{FLUSH_INTERVAL, FlushStep, Next, Progress, SyncStep, Uncounted};
use crate::write::threads::{StoreWriter, backlog};
use crate::{Store, StoreConfig};

/// Longer than any test waits.
const NEVER: Duration = Duration::from_secs(1_000_000);

fn config(directory: &Path) -> StoreConfig {
    StoreConfig::new(directory, testing::params().genesis_hash())
}

/// A chain whose changes go through a writer.
struct Written {
    store: Store,
    chain: Chain,
    writer: StoreWriter,
}

impl Written {
    fn open(directory: &Path, delay: Duration) -> Written {
        Written::open_with(&config(directory), delay)
    }

    fn open_with(config: &StoreConfig, delay: Duration) -> Written {
        let store = Store::open(config).unwrap().store;
        let chain = Chain::open(testing::params(), Box::new(store.clone())).unwrap();
        let (writer, _failure) = StoreWriter::start(store.clone(), delay, 0).unwrap();
        let mut written = Written { store, chain, writer };
        written.put();
        assert!(written.store.settle());
        written
    }

    fn put(&mut self) {
        while let Some(changes) = self.chain.take_changes() {
            self.writer.put(changes).unwrap();
        }
        self.chain.changes_applied();
    }

    fn mine(&mut self) -> BlockHash {
        let tip = self.chain.tip();
        let block = BlockBuilder::on(self.chain.params(), self.chain.header(&tip.hash).unwrap(), tip.height).build();
        testing::add_block(&mut self.chain, Arc::new(block), now()).unwrap();
        self.put();
        self.chain.tip().hash
    }

    fn synced(&self) -> Receiver<()> {
        let (told, hear) = channel();
        self.writer.then_synced(Box::new(move || told.send(()).unwrap()));
        hear
    }

    fn stored(&self) -> Receiver<()> {
        let (told, hear) = channel();
        self.writer.then_stored(Box::new(move || told.send(()).unwrap()));
        hear
    }

    fn wait_for(&self, is_there: impl Fn(&Progress) -> bool) {
        drop(self.store.parts.schedule.wait_while(|progress| !is_there(progress)));
    }

    /// The tip in the index, whatever is still queued.
    fn indexed_tip(&self) -> Option<BlockHash> {
        self.store.meta().tip
    }
}

#[test]
fn blocks_are_synced_before_the_index() {
    let directory = TempDir::new().unwrap();
    let mut written = Written::open(directory.path(), NEVER);
    let genesis = written.chain.tip().hash;
    let block = written.mine();
    written.synced().recv().unwrap();
    assert_eq!(written.indexed_tip(), Some(genesis));
    assert!(written.store.block(&block).unwrap().is_some(), "readers see it at once");
    written.stored().recv().unwrap();
    assert_eq!(written.indexed_tip(), Some(block));
}

#[test]
fn only_a_small_buffer_waits_for_more_blocks() {
    let directory = TempDir::new().unwrap();
    let Written { store, chain, writer } = Written::open(directory.path(), NEVER);
    drop(writer);
    let writer = StoreWriter::without_threads(store.clone());
    let mut written = Written { store: store.clone(), chain, writer };
    let mut progress = Progress { delay: NEVER, handed_over: 1, ..Progress::default() };

    written.mine();
    assert!(matches!(progress.next_sync(backlog(&store)), Next::WaitForChange));
    assert!(progress.time_until_flush(backlog(&store)) > NEVER);

    for _ in 0..100 {
        written.mine();
    }
    assert!(matches!(progress.next_sync(backlog(&store)), Next::Take(SyncStep::Sync(1))));
    assert!(progress.time_until_flush(backlog(&store)) <= FLUSH_INTERVAL);
}

#[test]
fn a_pair_of_change_sets_is_not_the_end_of_a_sync() {
    let mut progress = Progress::default();
    let start = Instant::now();
    for milliseconds in [0, 800, 801] {
        progress.note_arrival(start + Duration::from_millis(milliseconds));
    }
    assert_eq!(progress.gap, Duration::from_millis(700));
}

#[test]
fn empty_blocks_do_not_cause_a_large_one_to_be_hashed() {
    let mut uncounted = Uncounted::default();
    for changes in [1; 15].into_iter().chain([6_000]) {
        uncounted.add(changes);
    }
    assert_eq!(uncounted.excess(), 0);

    uncounted.add(1);
    assert_eq!(uncounted.excess(), 1);
}

#[test]
fn the_index_is_tidied_once_when_nothing_follows_a_flush() {
    let mut progress = Progress { delay: NEVER, ..Progress::default() };
    assert!(matches!(progress.next_at_rest(), Next::WaitForChange));

    progress.note_flush(1);
    assert!(matches!(progress.next_at_rest(), Next::WaitAtMost(_)));
    progress.delay = Duration::ZERO;
    assert!(matches!(progress.next_at_rest(), Next::Take(FlushStep::Tidy)));
    assert!(matches!(progress.next_at_rest(), Next::WaitForChange));
}

#[test]
fn a_start_leads_to_a_merge_without_a_block() {
    let directory = TempDir::new().unwrap();
    let store = Store::open(&config(directory.path())).unwrap().store;
    let _writer = StoreWriter::start(store.clone(), NEVER, 0).unwrap();

    let mut progress = lock(&store.parts.schedule.progress);
    progress.delay = Duration::ZERO;
    assert!(matches!(progress.next_flush(backlog(&store)), Next::Take(FlushStep::Tidy)));
}

#[test]
fn a_reader_triggers_a_flush_of_the_index() {
    let directory = TempDir::new().unwrap();
    let mut written = Written::open(directory.path(), NEVER);
    let block = written.mine();
    assert_eq!(written.store.view().tip(), Some(block));
}

#[test]
fn the_index_is_flushed_after_a_delay() {
    let directory = TempDir::new().unwrap();
    let mut written = Written::open(directory.path(), Duration::ZERO);
    let block = written.mine();
    written.wait_for(|progress| progress.stored == progress.handed_over);
    assert_eq!(written.indexed_tip(), Some(block));
}

#[test]
fn several_blocks_are_flushed_together() {
    let directory = TempDir::new().unwrap();
    let mut written = Written::open(directory.path(), NEVER);
    let genesis = written.chain.tip().hash;
    let first = written.mine();
    let second = written.mine();
    assert_eq!(written.indexed_tip(), Some(genesis));
    let block = written.store.block(&first).unwrap().unwrap();
    let coinbase = OutPoint { txid: block.transactions[0].txid(), index: 0 };
    assert!(written.store.coin(&coinbase).unwrap().is_some(), "readers see what is in the buffer");
    assert!(written.store.undo(&first).unwrap().is_some());
    assert_eq!(written.store.tip().unwrap(), Some(second));
    assert!(written.store.settle());
    assert_eq!(written.indexed_tip(), Some(second));
    assert!(written.store.coin(&coinbase).unwrap().is_some(), "and what is flushed");
    assert_eq!(written.store.check_index().unwrap().coins, written.chain.coin_stats().count);
}

#[test]
fn a_full_buffer_is_flushed() {
    let directory = TempDir::new().unwrap();
    let config = StoreConfig { cache_bytes: 1, ..config(directory.path()) };
    let mut written = Written::open_with(&config, NEVER);
    let block = written.mine();
    written.wait_for(|progress| progress.stored == progress.handed_over);
    assert_eq!(written.indexed_tip(), Some(block));
}

/// Each block waits until the flush has taken the one before.
#[test]
fn the_smallest_cache_stores_every_block() {
    let directory = TempDir::new().unwrap();
    let config = StoreConfig { cache_bytes: 1, ..config(directory.path()) };
    let mut written = Written::open_with(&config, NEVER);
    let last = (0..20).map(|_| written.mine()).last();
    assert!(written.store.settle());
    assert_eq!(written.indexed_tip(), last);
    assert_eq!(written.store.check_index().unwrap().coins, written.chain.coin_stats().count);
}

#[test]
fn whoever_ends_leaves_nothing_behind() {
    let directory = TempDir::new().unwrap();
    let mut written = Written::open(directory.path(), NEVER);
    written.mine();
    let block = written.mine();
    let Written { store, writer, .. } = written;
    drop(writer);
    assert_eq!(store.meta().tip, Some(block));
}

#[test]
fn after_a_failure_nobody_waits_for_an_answer() {
    let directory = TempDir::new().unwrap();
    let mut written = Written::open(directory.path(), NEVER);
    written.mine();
    lock(&written.store.parts.schedule.progress).failed = true;
    assert!(written.synced().recv().is_err() && written.stored().recv().is_err());
    assert!(!written.store.settle());
}

#[test]
fn a_stalled_disk_keeps_few_change_sets() {
    let directory = TempDir::new().unwrap();
    let Written { store, mut chain, writer } = Written::open(directory.path(), NEVER);
    drop(writer);
    // Without threads, nothing reaches the disk.
    let stalled = StoreWriter::without_threads(store);

    let params = testing::params();
    let mut handed_over = Vec::new();
    for block in testing::branch_on(&params, &params.genesis().header, chain.tip().height, 300, 0) {
        testing::add_block(&mut chain, Arc::new(block), now()).unwrap();
        while let Some(changes) = chain.take_changes() {
            handed_over.push(Arc::downgrade(&changes.coins));
            stalled.put(changes).unwrap();
        }
        chain.changes_applied();
    }
    let kept = handed_over.iter().filter(|coins| coins.strong_count() > 0).count();
    assert!(handed_over.len() >= 300 && kept <= 129, "{kept} of {}", handed_over.len());
}
