//! The two threads that bring appended change sets to the disk, as the schedule tells them.
//!
//! Syncing the files has a thread of its own, so that `submitblock` does not wait for the index, which may be busy for a
//! second.

use std::io;
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use tally_node_core::chain::store::{ChangeSet, StoreError};
use tally_primitives::sync::lock;
use tally_process::system::be_less_urgent;
use tokio::sync::oneshot;

use super::prune::Pruner;
use super::schedule::{Answer, Backlog, FlushStep, SyncStep};
use crate::damage::Result;
use crate::{Parts, Store};

/// The threads that store change sets. Dropping this waits until all are stored.
pub struct StoreWriter {
    store: Store,
    threads: Vec<JoinHandle<()>>,
}

/// Sends the first error to the driver.
type FailureSender = Arc<Mutex<Option<oneshot::Sender<StoreError>>>>;

/// The loop of a thread.
type Work = fn(&Store) -> Result<()>;

impl StoreWriter {
    /// Starts the threads; `delay` and `niceness` are those of the index. If the store fails, the receiver gets the error,
    /// and nothing is stored any more.
    pub fn start(store: Store, delay: Duration, niceness: i32) -> io::Result<(Self, oneshot::Receiver<StoreError>)> {
        let (failed, failure) = oneshot::channel();
        let failed: FailureSender = Arc::new(Mutex::new(Some(failed)));
        store.parts.schedule.start(delay);

        // From here, dropping the writer also ends threads that have started.
        let mut writer = Self::without_threads(store);
        writer.spawn("sync", &failed, sync_files, None)?;
        writer.spawn("store", &failed, flush_index, Some(niceness))?;
        Ok((writer, failure))
    }

    pub(super) fn without_threads(store: Store) -> Self {
        Self { store, threads: Vec::new() }
    }

    /// Hands over a change set. On return readers see it, and its blocks survive a kill of this process. The rest
    /// follows in the background. Waits while the buffer is full.
    pub fn put(&self, changes: ChangeSet) -> Result<()> {
        let Parts { buffer, schedule, .. } = self.store.parts.as_ref();

        // Both keep the memory bounded on a slow disk.
        schedule.wait_for_room(buffer);
        if schedule.is_count_overdue() {
            buffer.compute_stats();
            schedule.note_count();
        }

        self.store.append(&changes)?;
        schedule.note_change_set(changes.coins.len());
        Ok(())
    }

    /// Calls `answer` when all blocks so far survive a power cut. Never calls it if the store fails.
    pub fn then_synced(&self, answer: Answer) {
        self.store.parts.schedule.then_synced(answer);
    }

    /// Stores everything so far without delay, then calls `answer`. Never calls it if the store fails.
    pub fn then_stored(&self, answer: Answer) {
        self.store.parts.schedule.then_stored(answer);
    }

    fn spawn(&mut self, name: &str, failed: &FailureSender, work: Work, niceness: Option<i32>) -> io::Result<()> {
        let store = self.store.clone();
        let failed = Arc::clone(failed);

        let thread = thread::Builder::new().name(name.to_owned()).spawn(move || {
            let end = ThreadEnd { store: &store, failed, outcome: Err(thread_panicked()) };
            if let Some(niceness) = niceness {
                be_less_urgent(niceness);
            }

            end.finish(work(&store));
        })?;

        self.threads.push(thread);
        Ok(())
    }
}

impl Drop for StoreWriter {
    fn drop(&mut self) {
        self.store.parts.schedule.close();
        for thread in self.threads.drain(..) {
            // If it panicked, that is already in the log.
            let _ = thread.join();
        }
    }
}

fn sync_files(store: &Store) -> Result<()> {
    let Parts { buffer, schedule, files, .. } = store.parts.as_ref();

    loop {
        match schedule.wait_for_sync_step(backlog(store)) {
            SyncStep::Sync(upto) => {
                // Undo data can be computed again, so they wait for the flush.
                files.blocks.sync()?;
                schedule.note_sync(upto);
            }
            SyncStep::Count => {
                buffer.compute_stats();
            }
            SyncStep::Answer(answer) => schedule.send(answer),
            SyncStep::End => return Ok(()),
        }
    }
}

fn flush_index(store: &Store) -> Result<()> {
    let Parts { schedule, index, .. } = store.parts.as_ref();
    let mut pruner = Pruner::new(store);

    loop {
        match schedule.wait_for_flush_step(backlog(store)) {
            FlushStep::Flush(upto) => {
                store.flush()?;
                schedule.note_flush(upto);
                pruner.prune()?;
            }
            FlushStep::Tidy => index.engine().tidy(),
            FlushStep::Answer(answer) => schedule.send(answer),
            FlushStep::End => return Ok(()),
        }
    }
}

pub(super) fn backlog(store: &Store) -> Backlog<'_> {
    Backlog { buffer: &store.parts.buffer, index: &store.parts.index, is_pruning: store.prune_target().is_some() }
}

/// The error of a thread of the store that has ended without a result.
pub fn thread_panicked() -> StoreError {
    StoreError::Unexplained { what: "the store's thread has panicked".to_owned() }
}

/// Reports a failure when its thread ends, so that nobody waits forever, also after a panic.
struct ThreadEnd<'a> {
    store: &'a Store,
    failed: FailureSender,
    outcome: Result<()>,
}

impl ThreadEnd<'_> {
    fn finish(mut self, outcome: Result<()>) {
        self.outcome = outcome;
    }
}

impl Drop for ThreadEnd<'_> {
    fn drop(&mut self) {
        let Err(error) = &self.outcome else { return };

        // The error goes first: a thread that finds the store failed then finds the reason too.
        if let Some(failed) = lock(&self.failed).take() {
            // It fails if the driver has ended.
            let _ = failed.send(error.clone());
        }
        self.store.parts.schedule.note_failure();
    }
}
