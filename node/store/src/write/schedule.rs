//! When the files are synced and the buffer is flushed, and who waits for that.
//!
//! The index waits a moment ([`DELAY`]), because right after a new block the processors are busy relaying and connecting
//! it. While blocks keep coming, it waits longer, so that one flush writes many blocks: until the buffer is full, or for
//! [`FLUSH_INTERVAL`]. A caller that needs the index up to date ([`Schedule::settle`], [`Schedule::then_stored`]) triggers
//! a flush at once.
//!
//! Each sync writes a whole page of 4 kB, and an empty block has 200 bytes. So while the buffer is small, the sync and the
//! flush wait for up to a minute, unless a caller needs them: a block that this node mined or was given by RPC is synced
//! at once.

use std::collections::VecDeque;
use std::sync::{Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use tally_primitives::sync::lock;

use crate::index::Index;
use crate::index::buffer::WriteBuffer;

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

/// With this many times as much, the thread that should hash them is waiting for the disk. Then the node does it.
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
pub(super) type Answer = Box<dyn FnOnce() + Send>;

pub(super) enum SyncStep {
    /// Sync the block files, which then have this many change sets.
    Sync(u64),
    /// Compute the figures of the UTXO set. Until then they hold all change sets in memory.
    Count,
    Answer(Answer),
    End,
}

pub(super) enum FlushStep {
    /// Write the buffer into the index, which then has this many change sets.
    Flush(u64),
    /// Tell the index that the store is at rest.
    Tidy,
    Answer(Answer),
    End,
}

/// What a thread does next.
enum Next<Step> {
    Take(Step),
    WaitForChange,
    WaitAtMost(Duration),
}

/// What the schedule sees of the changes that are not in the index yet.
#[derive(Clone, Copy)]
pub(super) struct Backlog<'a> {
    pub buffer: &'a WriteBuffer,
    pub index: &'a Index,
    pub is_pruning: bool,
}

impl Backlog<'_> {
    /// The age of the buffer's first change, if the buffer is small. Pruning follows a flush, and must not wait.
    fn small_buffer_age(self) -> Option<Duration> {
        let usage = self.buffer.usage()?;
        (usage.bytes < SMALL_BUFFER_BYTES && !self.is_pruning).then_some(usage.age)
    }

    /// Whether the buffer must be flushed without delay.
    fn is_due(self) -> bool {
        // The very first change set is flushed at once: a directory with blocks and an empty index looks as if the
        // index was lost.
        let is_first = self.index.read_meta().tip.is_none();
        self.buffer.usage().is_some_and(|usage| is_first || usage.is_full)
    }
}

#[derive(Default)]
pub(crate) struct Schedule {
    progress: Mutex<Progress>,
    /// Notified whenever `progress` changes.
    changed: Condvar,
}

/// For the node and for readers.
impl Schedule {
    pub(super) fn start(&self, delay: Duration) {
        *lock(&self.progress) = Progress { delay, idle_since: Some(Instant::now()), ..Progress::default() };
    }

    pub(super) fn wait_for_room(&self, buffer: &WriteBuffer) {
        drop(self.wait_while(|progress| !progress.failed && buffer.usage().is_some_and(|usage| usage.is_full)));
    }

    /// Whether the thread that computes the figures of the UTXO set is far behind.
    pub(super) fn is_count_overdue(&self) -> bool {
        lock(&self.progress).uncounted.excess() >= STALLED
    }

    pub(super) fn note_count(&self) {
        lock(&self.progress).uncounted = Uncounted::default();
    }

    pub(super) fn note_change_set(&self, changed_coins: usize) {
        self.change(|progress| {
            progress.handed_over += 1;
            progress.uncounted.add(changed_coins);
            progress.note_arrival(Instant::now());
        });
    }

    /// Calls `answer` when all blocks so far survive a power cut. Never calls it if the store fails.
    pub(super) fn then_synced(&self, answer: Answer) {
        self.promise(|progress| progress.when_synced.push(progress.handed_over, answer));
    }

    /// Stores everything so far without delay, then calls `answer`. Never calls it if the store fails.
    pub(super) fn then_stored(&self, answer: Answer) {
        self.promise(|progress| {
            progress.wanted = progress.handed_over;
            progress.when_stored.push(progress.handed_over, answer);
        });
    }

    fn promise(&self, note: impl FnOnce(&mut Progress)) {
        let mut progress =
            self.wait_while(|progress| progress.when_synced.len() + progress.when_stored.len() >= MAX_ANSWERS);

        if !progress.failed {
            note(&mut progress);
        }
        self.changed.notify_all();
    }

    /// Stores everything so far without delay, and waits for that. Returns false if the store has failed.
    pub fn settle(&self) -> bool {
        let mut progress = lock(&self.progress);
        let target = progress.handed_over;
        if progress.stored >= target {
            return true;
        }

        progress.wanted = target;
        self.changed.notify_all();

        let waited = self.changed.wait_while(progress, |progress| progress.stored < target && !progress.failed);
        waited.unwrap_or_else(PoisonError::into_inner).stored >= target
    }

    /// The threads store the rest, and end.
    pub(super) fn close(&self) {
        self.change(|progress| progress.closed = true);
    }
}

/// For the two threads.
impl Schedule {
    pub(super) fn wait_for_sync_step(&self, backlog: Backlog<'_>) -> SyncStep {
        self.wait_for_step(|progress| progress.next_sync(backlog))
    }

    pub(super) fn wait_for_flush_step(&self, backlog: Backlog<'_>) -> FlushStep {
        self.wait_for_step(|progress| progress.next_flush(backlog))
    }

    pub(super) fn note_sync(&self, upto: u64) {
        self.change(|progress| progress.synced = upto);
    }

    /// Wakes [`Schedule::wait_for_room`]. That function holds the lock from checking the buffer until it waits. So
    /// this one takes the lock too, or the notification could come in between and be lost.
    pub(super) fn note_empty_buffer(&self) {
        self.change(|_| ());
    }

    pub(super) fn note_flush(&self, upto: u64) {
        self.change(|progress| progress.note_flush(upto));
    }

    /// Sends a reply, which makes room for another one.
    pub(super) fn send(&self, answer: Answer) {
        answer();
        self.changed.notify_all();
    }

    pub(super) fn note_failure(&self) {
        self.change(|progress| {
            progress.failed = true;

            // Dropping the replies tells those who wait that none will come.
            progress.when_synced = Answers::default();
            progress.when_stored = Answers::default();
        });
    }

    fn wait_for_step<Step>(&self, next: impl Fn(&mut Progress) -> Next<Step>) -> Step {
        let mut progress = lock(&self.progress);
        loop {
            progress = match next(&mut progress) {
                Next::Take(step) => return step,
                Next::WaitForChange => self.changed.wait(progress).unwrap_or_else(PoisonError::into_inner),
                Next::WaitAtMost(rest) => {
                    self.changed.wait_timeout(progress, rest).unwrap_or_else(PoisonError::into_inner).0
                }
            };
        }
    }

    fn wait_while(&self, must_wait: impl FnMut(&mut Progress) -> bool) -> MutexGuard<'_, Progress> {
        self.changed.wait_while(lock(&self.progress), must_wait).unwrap_or_else(PoisonError::into_inner)
    }

    fn change(&self, change: impl FnOnce(&mut Progress)) {
        change(&mut lock(&self.progress));
        self.changed.notify_all();
    }
}

/// How many change sets are appended, synced and flushed, and which replies wait for that.
#[derive(Default)]
struct Progress {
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
    /// The end of the last flush, or the start of the threads. `None` once [`FlushStep::Tidy`] has followed.
    idle_since: Option<Instant>,
    /// This many must be in the index without delay.
    wanted: u64,
    when_synced: Answers,
    when_stored: Answers,
    closed: bool,
    failed: bool,
}

impl Progress {
    fn next_sync(&mut self, backlog: Backlog<'_>) -> Next<SyncStep> {
        if let Some(answer) = self.when_synced.pop_ready(self.synced) {
            return Next::Take(SyncStep::Answer(answer));
        }

        // Before the sync: on a slow disk there is always something to sync. But a miner's reply comes first.
        if self.uncounted.excess() > 0 && self.when_synced.is_empty() {
            self.uncounted = Uncounted::default();
            return Next::Take(SyncStep::Count);
        }

        let can_wait = self.when_synced.is_empty() && !self.closed && backlog.small_buffer_age().is_some();
        if self.synced < self.handed_over && !can_wait {
            return Next::Take(SyncStep::Sync(self.handed_over));
        }

        if self.closed || self.failed { Next::Take(SyncStep::End) } else { Next::WaitForChange }
    }

    fn next_flush(&mut self, backlog: Backlog<'_>) -> Next<FlushStep> {
        if let Some(answer) = self.when_stored.pop_ready(self.stored) {
            return Next::Take(FlushStep::Answer(answer));
        }

        // The other thread has failed.
        if self.failed {
            return Next::Take(FlushStep::End);
        }
        if self.stored == self.handed_over {
            return if self.closed { Next::Take(FlushStep::End) } else { self.next_at_rest() };
        }

        let rest = self.time_until_flush(backlog);
        if backlog.is_due() || self.closed || self.stored < self.wanted || rest.is_zero() {
            self.uncounted = Uncounted::default();
            return Next::Take(FlushStep::Flush(self.handed_over));
        }
        Next::WaitAtMost(rest)
    }

    fn next_at_rest(&mut self) -> Next<FlushStep> {
        let Some(idle_since) = self.idle_since else {
            return Next::WaitForChange;
        };

        let rest = self.delay.saturating_sub(idle_since.elapsed());
        if !rest.is_zero() {
            return Next::WaitAtMost(rest);
        }

        self.idle_since = None;
        Next::Take(FlushStep::Tidy)
    }

    fn time_until_flush(&self, backlog: Backlog<'_>) -> Duration {
        if let Some(age) = backlog.small_buffer_age() {
            return self.delay.saturating_mul(SMALL_BUFFER_DELAYS).saturating_sub(age);
        }

        let wait = self.delay.max(self.gap.saturating_mul(2).min(FLUSH_INTERVAL));
        let rest = self.came.map_or(Duration::ZERO, |came| wait.saturating_sub(came.elapsed()));
        let age = backlog.buffer.usage().map_or(Duration::ZERO, |usage| usage.age);
        rest.min(FLUSH_INTERVAL.saturating_sub(age))
    }

    /// Change sets often come in pairs. The time within a pair says nothing about when the next one comes.
    fn note_arrival(&mut self, now: Instant) {
        let last_gap = self.came.map_or(Duration::ZERO, |came| now - came).min(FLUSH_INTERVAL);
        self.gap = last_gap.max(self.gap * 7 / 8);
        self.came = Some(now);
    }

    fn note_flush(&mut self, upto: u64) {
        self.stored = upto;
        self.idle_since = Some(Instant::now());
    }
}

/// Replies in the order in which they become ready.
#[derive(Default)]
struct Answers(VecDeque<WaitingAnswer>);

struct WaitingAnswer {
    /// The number of change sets that must be safe first.
    needed: u64,
    answer: Answer,
}

impl Answers {
    fn push(&mut self, needed: u64, answer: Answer) {
        self.0.push_back(WaitingAnswer { needed, answer });
    }

    fn pop_ready(&mut self, done: u64) -> Option<Answer> {
        self.0.pop_front_if(|waiting| waiting.needed <= done).map(|waiting| waiting.answer)
    }

    fn len(&self) -> usize {
        self.0.len()
    }

    fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

#[cfg(test)]
mod tests;
