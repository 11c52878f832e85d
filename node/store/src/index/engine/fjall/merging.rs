//! The thread that merges fjall's runs. A read searches every run, so each unmerged one makes reads slower.
//!
//! A merge writes its result before it deletes its input. If the disk has no room for that, the merge is postponed, and
//! commits continue without it.
//!
//! A second thread is no faster. The next run notices if this thread has failed. Merged tables are deleted at once,
//! because fjall would keep them until its next merge.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use fjall::Keyspace;
use tally_primitives::sync::lock;
use tally_process::system::be_less_urgent;

use super::internals::{self, Levels, MAX_RUNS};
use crate::index::engine::{IndexError, NICENESS, Result, io_error};

/// Number of runs that are merged together, and size of a table file. An index keeps the number that it was created
/// with. More runs make a sync a little faster, but the index larger and queries slower.
pub const RUNS_MERGED: u8 = 8;
pub const FILE_SIZE: u64 = 32 << 20;

/// A merge between two deeper levels takes at most 50 tables of the lower one, and their share of the upper one.
const DEEP_MERGE_BYTES: u64 = 60 * FILE_SIZE;

/// A merge leaves as much room for new blocks as it takes itself, but at most this much.
const MAX_RESERVE: u64 = 512 << 20;

/// A commit waits for merging if more tables than this are unmerged, but not longer than [`MAX_WAIT`].
const MAX_UNMERGED: usize = 40;
const MAX_WAIT: Duration = Duration::from_secs(10);

/// Returns the free bytes on the disk of a path, if the system knows them.
pub type FreeBytes = fn(&Path) -> Option<u64>;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Merge {
    /// Whatever fjall's strategy chooses, which is often nothing.
    IfDue,
    All,
}

#[derive(Default)]
struct State {
    wanted: Option<Merge>,
    is_merging: bool,
    /// The process is about to end, so nothing waits for merging.
    is_hurried: bool,
    is_closed: bool,
    /// A failed merge leaves its files until the next start, so the first failure ends the thread.
    failure: Option<IndexError>,
}

struct Shared {
    keyspace: Keyspace,
    free_bytes: FreeBytes,
    state: Mutex<State>,
    changed: Condvar,
}

/// Dropping this waits for the current merge: the thread must not write into a directory that counts as closed.
pub struct Merger {
    shared: Arc<Shared>,
    thread: Option<JoinHandle<()>>,
}

impl Merger {
    /// The thread writes nothing before the first [`Merger::request`].
    pub fn start(keyspace: Keyspace, free_bytes: FreeBytes) -> io::Result<Self> {
        let shared = Arc::new(Shared { keyspace, free_bytes, state: Mutex::default(), changed: Condvar::new() });
        let worker = Arc::clone(&shared);
        let thread = thread::Builder::new().name("merge".to_owned()).spawn(move || worker.run())?;
        Ok(Self { shared, thread: Some(thread) })
    }

    pub fn request(&self, merge: Merge) {
        self.shared.change(|state| state.wanted = state.wanted.max(Some(merge)));
    }

    pub fn hurry(&self) {
        self.shared.change(|state| state.is_hurried = true);
    }

    /// Whether a merge is due, and has no room.
    pub fn is_postponed(&self) -> bool {
        self.shared.is_postponed()
    }

    /// Returns when another run may be written. A commit is much faster than its merging, so it may have to wait.
    pub fn admit_run(&self) -> Result<()> {
        let shared = &self.shared;
        if shared.unmerged_tables() > MAX_UNMERGED {
            self.request(Merge::IfDue);
        }

        let is_busy = |state: &State| (state.is_merging || state.wanted.is_some()) && state.failure.is_none();
        let is_behind =
            |state: &mut State| is_busy(state) && !state.is_hurried && shared.unmerged_tables() > MAX_UNMERGED;
        drop(shared.changed.wait_timeout_while(lock(&shared.state), MAX_WAIT, is_behind));

        let is_at_limit = || shared.unmerged_tables() >= MAX_RUNS;
        let state = shared.changed.wait_while(lock(&shared.state), |state| is_busy(state) && is_at_limit());
        match state.unwrap_or_else(PoisonError::into_inner).failure.take() {
            Some(failure) => Err(failure),
            None if is_at_limit() => Err(io_error("merging", shared.keyspace.path(), ErrorKind::StorageFull.into())),
            None => Ok(()),
        }
    }
}

impl Drop for Merger {
    fn drop(&mut self) {
        self.shared.change(|state| state.is_closed = true);
        let _ = self.thread.take().map(JoinHandle::join);
    }
}

impl Shared {
    fn change(&self, change: impl FnOnce(&mut State)) {
        change(&mut lock(&self.state));
        self.changed.notify_all();
    }

    fn run(&self) {
        be_less_urgent(NICENESS);
        let mut was_postponed = false;

        while let Some(wanted) = self.next_request() {
            let is_postponed = self.is_postponed();
            if is_postponed && !was_postponed {
                let needed_mb = self.room_for(Merge::IfDue).div_ceil(1_000_000);
                tracing::warn!(needed_mb, "the disk has no room to merge the index; reads get slower until it has");
            }
            was_postponed = is_postponed;

            if let Err(error) = self.merge(wanted) {
                tracing::warn!(%error, "cannot merge the tables of the index");
                return self.change(|state| state.failure = Some(error));
            }
            self.change(|state| state.is_merging = false);
        }
    }

    /// `None` when the index is closed. The next start does the merges that are due.
    fn next_request(&self) -> Option<Merge> {
        let is_idle = |state: &mut State| state.wanted.is_none() && !state.is_closed;
        let mut state = self.changed.wait_while(lock(&self.state), is_idle).unwrap_or_else(PoisonError::into_inner);

        let wanted = state.wanted.take().filter(|wanted| *wanted == Merge::All || !state.is_closed);
        state.is_merging = wanted.is_some();
        wanted
    }

    fn merge(&self, wanted: Merge) -> Result<()> {
        if wanted == Merge::All && self.has_room(Merge::All) {
            internals::merge_all(&self.keyspace)?;
            // A request that came during this merge was about the same runs.
            self.change(|state| state.wanted = state.wanted.min(Some(Merge::IfDue)));
        } else if self.has_room(Merge::IfDue) {
            internals::merge_if_due(&self.keyspace)?;
        }

        internals::delete_old_versions(&self.keyspace);
        Ok(())
    }

    fn unmerged_tables(&self) -> usize {
        Levels::of(&self.keyspace).unmerged_tables
    }

    fn is_postponed(&self) -> bool {
        self.unmerged_tables() >= RUNS_MERGED.into() && !self.has_room(Merge::IfDue)
    }

    fn has_room(&self, merge: Merge) -> bool {
        (self.free_bytes)(self.keyspace.path()).is_none_or(|free| free > self.room_for(merge))
    }

    /// The free bytes that a merge needs. Its result is not larger than its input.
    fn room_for(&self, merge: Merge) -> u64 {
        let all = self.keyspace.disk_space();
        let levels = Levels::of(&self.keyspace);
        let input = match merge {
            Merge::IfDue => (levels.unmerged_bytes + levels.next_bytes).max(DEEP_MERGE_BYTES).min(all),
            Merge::All => all,
        };
        input + input.min(MAX_RESERVE)
    }
}

#[cfg(test)]
mod tests;
