//! The way of a change to the disk.
//!
//! 1. The node hands over a change set ([`StoreWriter::put`]). Its blocks and undo data are appended to the flat files,
//!    and its coins are merged into the buffer. This takes about a millisecond. From now on readers see them, and a kill
//!    of the process does not lose them: the next start finds the blocks, and connects them again.
//! 2. One thread syncs the files. Until then, a power cut may take the last blocks, which peers still have.
//! 3. Another thread writes the whole buffer into the index, in one transaction. In the meantime the next changes go into
//!    a new buffer.
//!
//! The index waits a moment ([`DELAY`]), because right after a new block the processors are busy relaying and connecting
//! it. While blocks keep coming, it waits longer, so that one flush writes many blocks: until the buffer is full, or for
//! [`FLUSH_INTERVAL`]. A caller that needs the index up to date ([`Store::settle`], [`StoreWriter::then_stored`]) triggers
//! a flush at once.
//!
//! Each sync writes a whole page of 4 kB, and an empty block has 200 bytes. So while the buffer is small, steps 2 and 3
//! wait for up to a minute, unless a caller needs them: a block that this node mined or was given by RPC is synced at once.
//!
//! So a coin is in the buffer, in that of the last flush, or in the index. One that is made and spent between two
//! flushes never reaches the index. The rows by address and by transaction are made only during the flush (`rows`).
//!
//! The core has a cache of coins too (`tally_node_core::chain::coins`): while it connects a block, it needs the coins of
//! the block before, which has not left the core yet.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tally_node_core::chain::coins::CoinFigures;
use tally_node_core::chain::store::{ChangeSet, StoreError};
use tally_primitives::block::Block;
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_process::system::be_less_urgent;
use tokio::sync::oneshot;

use super::rows::Rows;
use crate::store::damage::{Cause, Failure};
use crate::store::flat::Kind;
use crate::store::index::buffer::{Appended, Buffer, Change};
use crate::store::index::engine::{IndexBatch, Table, Writes};
use crate::store::index::records::{self, META_KEY, Meta, TAG_KEY_KEY};
use crate::store::{Inner, Result, Store, hit};

/// Another thread only reads the index for this many coins.
const COINS_PER_THREAD: usize = 128;
const MAX_THREADS: usize = 8;

impl Store {
    /// Stores a change set without the threads, for tests.
    pub fn apply(&self, changes: &ChangeSet) -> Result<()> {
        self.add(changes)?;
        self.flush()
    }

    /// Appends the blocks and undo data of a change set to the flat files, and adds everything else to the buffer.
    pub(in crate::store) fn add(&self, changes: &ChangeSet) -> Result<()> {
        let inner = self.inner.as_ref();
        let mut places = self.append_blocks(&changes.blocks)?;
        for (hash, undo) in &changes.undo {
            if inner.sound_place(Kind::Undo, hash)?.is_none() {
                places.push(((Kind::Undo, *hash), inner.undo.append(hash, &encode::encode(undo.as_ref()))?));
            }
        }
        let ends = (inner.blocks.end(), inner.undo.end());
        inner.note_appended(&places);
        lock(&inner.buffers).current.add(changes, places, ends);
        Ok(())
    }

    /// Appends blocks, which then survive a kill of this process.
    pub(in crate::store) fn append_blocks(&self, blocks: &[(BlockHash, Arc<Block>)]) -> Result<Vec<Appended>> {
        let inner = self.inner.as_ref();
        let mut places = Vec::new();
        for (hash, block) in blocks {
            places.push(((Kind::Block, *hash), inner.blocks.append(hash, &encode::encode(block.as_ref()))?));
            lock(&inner.recent).add_block(*hash, block);
        }
        Ok(places)
    }

    /// Writes the buffer into the index, in one transaction. Only one thread may call this at a time.
    pub(in crate::store) fn flush(&self) -> Result<()> {
        let inner = self.inner.as_ref();
        let Some((buffer, log)) = lock(&inner.buffers).take() else {
            return Ok(());
        };
        // `put` may wait for the empty buffer. It holds the lock from its look at the buffer until it waits.
        drop(lock(&inner.progress));
        inner.changed.notify_all();

        // The files must have the records before the index refers to them.
        inner.blocks.sync()?;
        inner.undo.sync()?;

        let mut meta = inner.read_meta().clone();
        (meta.blocks_end, meta.undo_end) = buffer.ends;
        if buffer.tip.is_some() {
            meta.tip = buffer.tip;
            meta.stats = buffer.stats.as_ref().map_or(meta.stats, CoinFigures::get);
        }
        inner.commit_described(&Rows::of(inner, &buffer, log, &meta)?, meta)?;

        lock(&inner.buffers).finish_flush();
        Ok(())
    }
}

impl Inner {
    pub(in crate::store) fn commit(&self, mut batch: IndexBatch, meta: Meta) -> Result<()> {
        self.describe(&mut batch, &meta);
        batch.sort();
        self.commit_described(&batch, meta)
    }

    /// Adds the description of the index, which every commit has, and the records that were lost since the last one.
    pub(in crate::store) fn describe(&self, batch: &mut IndexBatch, meta: &Meta) {
        batch.put_record(Table::Meta, META_KEY, meta);
        batch.put_record(Table::Meta, TAG_KEY_KEY, &self.tag_key);
        self.save_lost(batch);
    }

    fn commit_described(&self, writes: &dyn Writes, meta: Meta) -> Result<()> {
        let mut current = self.meta.write().unwrap_or_else(PoisonError::into_inner);
        hit("index.commit.before")?;
        self.index.commit(writes).map_err(|error| self.engine_failed(error))?;
        hit("index.commit.after")?;
        *current = meta;
        Ok(())
    }

    /// The coins at `outpoints`, in the same order: from the buffers, or from the index.
    pub(in crate::store) fn coins_at(&self, outpoints: &[OutPoint]) -> Result<Vec<Option<Coin>>> {
        let (mut coins, mut unknown) = (Vec::with_capacity(outpoints.len()), Vec::new());
        {
            let buffers = lock(&self.buffers);
            for (place, outpoint) in outpoints.iter().enumerate() {
                let change = buffers.find(|buffer| buffer.coins.get(outpoint).copied());
                coins.push(change.and_then(Change::now));
                if change.is_none() {
                    unknown.push((place, *outpoint));
                }
            }
        }
        for (place, coin) in self.read_coins(&unknown)? {
            coins[place] = coin;
        }
        Ok(coins)
    }

    /// Reads coins from the index, with several threads: each takes about 10 µs, and a block may spend thousands of old
    /// ones.
    fn read_coins(&self, wanted: &[(usize, OutPoint)]) -> Result<Vec<(usize, Option<Coin>)>> {
        let read = |part: &[(usize, OutPoint)]| -> Result<Vec<_>> {
            let read = |(place, outpoint): &(usize, OutPoint)| {
                let coin = self.read(Table::Coins, &records::outpoint_key(outpoint))?;
                Ok((*place, coin))
            };
            part.iter().map(read).collect()
        };
        let threads = (wanted.len() / COINS_PER_THREAD).clamp(1, rayon::current_num_threads().min(MAX_THREADS));
        let mut parts = wanted.chunks(wanted.len().div_ceil(threads).max(1));
        let own = parts.next().unwrap_or_default();
        thread::scope(|scope| {
            let start = |part| thread::Builder::new().spawn_scoped(scope, move || read(part)).map_err(|_| part);
            let others: Vec<_> = parts.map(start).collect();
            let mut coins = read(own)?;
            for other in others {
                coins.extend(match other {
                    Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?,
                    // The system refused a thread.
                    Err(part) => read(part)?,
                });
            }
            Ok(coins)
        })
    }
}

/// The longest time between a change and its flush, unless the buffer is small. After a crash, this much work is done
/// again.
const FLUSH_INTERVAL: Duration = Duration::from_secs(10);

/// How long the index waits after the last change set.
pub const DELAY: Duration = Duration::from_millis(250);

/// A buffer below this size is small: about 65 empty blocks, which a start after a crash connects in a moment.
const SMALL_BUFFER_BYTES: usize = 128 << 10;

/// A small buffer waits for this many times [`DELAY`], which is a minute.
const SMALL_BUFFER_DELAYS: u32 = 240;

/// The flush computes the figures of the UTXO set, because hashing a new block's coins at once would delay its relay. But
/// until then the change sets stay in memory. So this many changes are hashed without a flush.
const MAX_UNCOUNTED: usize = 10_000;

/// And so are this many small change sets. They are counted apart: otherwise the empty blocks before a large one would
/// cause its coins to be hashed at once.
const MAX_UNCOUNTED_SETS: usize = 16;

/// With this many times as much, the thread that should hash them is waiting for the disk. Then [`StoreWriter::put`] does it.
const STALLED: usize = 8;

/// Change sets that the figures of the UTXO set do not include yet.
#[derive(Default)]
struct Uncounted {
    changes: usize,
    small_sets: usize,
}

impl Uncounted {
    fn add(&mut self, changes: usize) {
        self.changes += changes;
        self.small_sets += usize::from(changes < MAX_UNCOUNTED / MAX_UNCOUNTED_SETS);
    }

    /// How many times the limit is reached.
    fn excess(&self) -> usize {
        (self.changes / MAX_UNCOUNTED).max(self.small_sets / MAX_UNCOUNTED_SETS)
    }
}

/// With this many replies waiting for the disk, the node waits too. Clients that disconnect leave theirs behind.
const MAX_ANSWERS: usize = 1_024;

/// Sends a reply when the changes are safe.
type Answer = Box<dyn FnOnce() + Send>;

/// How far the change sets have come.
#[derive(Default)]
pub(in crate::store) struct Progress {
    /// When the last one came, and how long the index waits after it.
    came: Option<Instant>,
    delay: Duration,
    /// The longest recent time between two of them. While they keep coming, a flush waits for more.
    gap: Duration,
    /// How many change sets have come, and how many of them are synced in the flat files, and in the index.
    handed_over: u64,
    synced: u64,
    stored: u64,
    uncounted: Uncounted,
    /// The end of the last flush, or the start of the threads. `None` once [`Step::Tidy`] has followed.
    idle_since: Option<Instant>,
    /// This many must be in the index without delay.
    wanted: u64,
    /// Replies to send when this many are synced, or in the index.
    when_synced: VecDeque<(u64, Answer)>,
    when_stored: VecDeque<(u64, Answer)>,
    closed: bool,
    failed: bool,
}

enum Step {
    /// Sync the block files, which then have this many change sets.
    Sync(u64),
    /// Compute the figures of the coin set. Until then they hold all change sets in memory.
    Count,
    /// Write the buffer into the index, which then has this many change sets.
    Flush(u64),
    /// Tell the index that the store is at rest.
    Tidy,
    Answer(Answer),
    End,
}

/// Finds the next step of a thread, or how long it waits for one: `None` means until something changes.
type Next = fn(&mut Progress, &Inner) -> Result<Step, Option<Duration>>;

impl Progress {
    /// Syncing the files has a thread of its own, so that `submitblock` does not wait for the index, which may be busy
    /// for a second.
    fn next_sync(&mut self, store: &Inner) -> Result<Step, Option<Duration>> {
        if let Some(answer) = ready(&mut self.when_synced, self.synced) {
            return Ok(Step::Answer(answer));
        }
        // Before the sync: on a slow disk there is always something to sync. But a miner's reply comes first.
        if self.uncounted.excess() > 0 && self.when_synced.is_empty() {
            self.uncounted = Uncounted::default();
            return Ok(Step::Count);
        }
        let can_wait = self.when_synced.is_empty() && !self.closed && store.small_buffer_age().is_some();
        if self.synced < self.handed_over && !can_wait {
            return Ok(Step::Sync(self.handed_over));
        }
        if self.closed || self.failed { Ok(Step::End) } else { Err(None) }
    }

    fn next_flush(&mut self, store: &Inner) -> Result<Step, Option<Duration>> {
        if let Some(answer) = ready(&mut self.when_stored, self.stored) {
            return Ok(Step::Answer(answer));
        }
        // The other thread has failed.
        if self.failed {
            return Ok(Step::End);
        }
        if self.stored == self.handed_over {
            return if self.closed { Ok(Step::End) } else { self.next_at_rest() };
        }

        let rest = self.time_until_flush(store);
        if store.is_due() || self.closed || self.stored < self.wanted || rest.is_zero() {
            self.uncounted = Uncounted::default();
            return Ok(Step::Flush(self.handed_over));
        }
        Err(Some(rest))
    }

    fn note_flush(&mut self, upto: u64) {
        self.stored = upto;
        self.idle_since = Some(Instant::now());
    }

    fn next_at_rest(&mut self) -> Result<Step, Option<Duration>> {
        let rest = self.delay.saturating_sub(self.idle_since.ok_or(None)?.elapsed());
        if !rest.is_zero() {
            return Err(Some(rest));
        }

        self.idle_since = None;
        Ok(Step::Tidy)
    }

    /// Change sets often come in pairs. The time within a pair says nothing about when the next one comes.
    fn note_arrival(&mut self, now: Instant) {
        let last_gap = self.came.map_or(Duration::ZERO, |came| now - came).min(FLUSH_INTERVAL);
        self.gap = last_gap.max(self.gap * 7 / 8);
        self.came = Some(now);
    }

    fn time_until_flush(&self, store: &Inner) -> Duration {
        if let Some(age) = store.small_buffer_age() {
            return self.delay.saturating_mul(SMALL_BUFFER_DELAYS).saturating_sub(age);
        }

        let wait = self.delay.max(self.gap.saturating_mul(2).min(FLUSH_INTERVAL));
        let rest = self.came.map_or(Duration::ZERO, |came| wait.saturating_sub(came.elapsed()));
        let age = lock(&store.buffers).current.since.map_or(Duration::ZERO, |since| since.elapsed());
        rest.min(FLUSH_INTERVAL.saturating_sub(age))
    }
}

fn ready(answers: &mut VecDeque<(u64, Answer)>, done: u64) -> Option<Answer> {
    answers.pop_front_if(|(needed, _)| *needed <= done).map(|(_, answer)| answer)
}

fn work(store: &Store, next: Next) -> Result<()> {
    let inner = store.inner.as_ref();
    loop {
        match wait_for_step(inner, next) {
            Step::Sync(upto) => {
                inner.blocks.sync()?;
                lock(&inner.progress).synced = upto;
                inner.changed.notify_all();
            }
            Step::Count => inner.count_coins(),
            Step::Flush(upto) => {
                store.flush()?;
                lock(&inner.progress).note_flush(upto);
                inner.changed.notify_all();
                store.prune()?;
            }
            Step::Tidy => inner.index.tidy(),
            Step::Answer(answer) => {
                answer();
                inner.changed.notify_all();
            }
            Step::End => return Ok(()),
        }
    }
}

fn wait_for_step(inner: &Inner, next: Next) -> Step {
    let mut waiting = lock(&inner.progress);
    loop {
        waiting = match next(&mut waiting, inner) {
            Ok(step) => return step,
            Err(None) => inner.changed.wait(waiting).unwrap_or_else(PoisonError::into_inner),
            Err(Some(rest)) => inner.changed.wait_timeout(waiting, rest).unwrap_or_else(PoisonError::into_inner).0,
        };
    }
}

/// The threads that store change sets. Dropping this waits until all are stored.
pub struct StoreWriter {
    store: Store,
    threads: Vec<JoinHandle<()>>,
}

/// Sends the first error to the driver.
type FailureSender = Arc<Mutex<Option<oneshot::Sender<StoreError>>>>;

impl StoreWriter {
    /// Starts the threads; `delay` and `niceness` are those of the index. If the store fails, the receiver gets the error,
    /// and nothing is stored any more.
    pub fn start(
        store: Store,
        delay: Duration,
        niceness: i32,
    ) -> std::io::Result<(Self, oneshot::Receiver<StoreError>)> {
        let (failed, failure) = oneshot::channel();
        let failed: FailureSender = Arc::new(Mutex::new(Some(failed)));
        *lock(&store.inner.progress) = Progress { delay, idle_since: Some(Instant::now()), ..Progress::default() };
        // From here, dropping the writer also ends threads that have started.
        let mut writer = Self { store, threads: Vec::new() };
        writer.spawn("sync", &failed, Progress::next_sync, None)?;
        writer.spawn("store", &failed, Progress::next_flush, Some(niceness))?;
        Ok((writer, failure))
    }

    fn spawn(&mut self, name: &str, failed: &FailureSender, next: Next, niceness: Option<i32>) -> std::io::Result<()> {
        let (store, failed) = (self.store.clone(), Arc::clone(failed));
        let thread = std::thread::Builder::new().name(name.to_owned()).spawn(move || {
            let mut guard = FailUnlessDone { inner: &store.inner, done: false };
            if let Some(niceness) = niceness {
                be_less_urgent(niceness);
            }
            match work(&store, next) {
                Ok(()) => guard.done = true,
                Err(error) => {
                    store.inner.note_failure(error.clone().into());
                    let first = lock(&failed).take();
                    // It fails if the driver has ended.
                    let _ = first.map(|failed| failed.send(error));
                }
            }
        })?;
        self.threads.push(thread);
        Ok(())
    }

    /// Hands over a change set. On return readers see it, and its blocks survive a kill of this process. The rest
    /// follows in the background. Waits while the buffer is full.
    pub fn put(&self, changes: ChangeSet) -> Result<()> {
        let inner = &self.store.inner;
        let is_full = |progress: &mut Progress| !progress.failed && inner.is_full(&lock(&inner.buffers).current);
        drop(inner.changed.wait_while(lock(&inner.progress), is_full));
        if lock(&inner.progress).uncounted.excess() >= STALLED {
            inner.count_coins();
            lock(&inner.progress).uncounted = Uncounted::default();
        }

        self.store.add(&changes)?;
        let mut progress = lock(&inner.progress);
        progress.handed_over += 1;
        progress.uncounted.add(changes.coins.len());
        progress.note_arrival(Instant::now());
        inner.changed.notify_all();
        Ok(())
    }

    /// Stores everything so far without delay, then calls `answer`. Never calls it if the store fails.
    pub fn then_stored(&self, answer: Answer) {
        self.promise(|progress| {
            progress.wanted = progress.handed_over;
            progress.when_stored.push_back((progress.handed_over, answer));
        });
    }

    /// Calls `answer` when all blocks so far survive a power cut. Never calls it if the store fails.
    pub fn then_synced(&self, answer: Answer) {
        self.promise(|progress| progress.when_synced.push_back((progress.handed_over, answer)));
    }

    fn promise(&self, note: impl FnOnce(&mut Progress)) {
        let inner = &self.store.inner;
        let is_full = |progress: &mut Progress| progress.when_synced.len() + progress.when_stored.len() >= MAX_ANSWERS;
        let mut progress =
            inner.changed.wait_while(lock(&inner.progress), is_full).unwrap_or_else(PoisonError::into_inner);

        if !progress.failed {
            note(&mut progress);
        }
        self.store.inner.changed.notify_all();
    }
}

impl Drop for StoreWriter {
    fn drop(&mut self) {
        lock(&self.store.inner.progress).closed = true;
        self.store.inner.changed.notify_all();
        for thread in self.threads.drain(..) {
            // If it panicked, that is already in the log.
            let _ = thread.join();
        }
    }
}

/// Marks the store as failed if its thread ends early, so that nobody waits forever after a panic.
struct FailUnlessDone<'a> {
    inner: &'a Inner,
    done: bool,
}

impl Drop for FailUnlessDone<'_> {
    fn drop(&mut self) {
        if !self.done {
            let reason = "the store's thread has panicked".to_owned();
            self.inner.note_failure(Failure { cause: Cause::Unexplained, reason });

            let mut waiting = lock(&self.inner.progress);
            waiting.failed = true;
            // Dropping the replies tells those who wait that none will come.
            waiting.when_synced.clear();
            waiting.when_stored.clear();
            self.inner.changed.notify_all();
        }
    }
}

impl Store {
    /// The process is about to end: from now on, nothing waits for work that the next start can do.
    pub fn hurry(&self) {
        self.inner.index.hurry();
    }

    /// Stores everything so far without delay, and waits for that. Returns false if the store has failed.
    pub fn settle(&self) -> bool {
        let inner = &self.inner;
        let mut waiting = lock(&inner.progress);
        let target = waiting.handed_over;
        if waiting.stored >= target {
            return true;
        }
        waiting.wanted = target;
        inner.changed.notify_all();
        let is_behind = |waiting: &mut Progress| waiting.stored < target && !waiting.failed;
        let waiting = inner.changed.wait_while(waiting, is_behind).unwrap_or_else(PoisonError::into_inner);
        waiting.stored >= target
    }
}

impl Inner {
    /// Computes the figures of the UTXO set, which frees the change sets that they follow from.
    fn count_coins(&self) {
        let stats = lock(&self.buffers).stats();
        stats.map(|stats| stats.get());
    }

    /// The age of the buffer's first change, if the buffer is small. Pruning follows a flush, and must not wait.
    fn small_buffer_age(&self) -> Option<Duration> {
        let buffer = &lock(&self.buffers).current;
        let is_small = buffer.bytes() < SMALL_BUFFER_BYTES && self.prune_target.is_none();
        buffer.since.filter(|_| is_small).map(|since| since.elapsed())
    }

    /// Whether the buffer must be flushed without delay.
    fn is_due(&self) -> bool {
        // The very first change set is flushed at once: a directory with blocks and an empty index looks as if the
        // index was lost.
        let is_first = self.read_meta().tip.is_none();
        let buffers = lock(&self.buffers);
        (is_first && buffers.current.since.is_some()) || self.is_full(&buffers.current)
    }

    fn is_full(&self, buffer: &Buffer) -> bool {
        buffer.is_full(self.cache_bytes) || buffer.writes() >= self.index.batch_limit()
    }
}

#[cfg(test)]
mod tests;
