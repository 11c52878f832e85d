//! The state that the threads and the engine's owner share: the orders and the counters.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{SyncSender, TrySendError};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::schedule::{BatchSize, Limiter, Slot, chance, hashes_until_hit};
use super::space::Space;
use super::{EngineConfig, Found};
use crate::prepared::Kernel;
use crate::work::{Job, Report};

pub(super) struct Task {
    pub(super) job: Job,
    pub(super) target: [u8; 32],
    /// No batch should be larger than this.
    pub(super) batch_max: u32,
    pub(super) space: Space,
    /// The position in the space up to which threads have taken hashes.
    position: AtomicU64,
    /// The one result that was wanted is found. Batches that are not finished are worthless.
    done: AtomicBool,
    /// There are no more extra nonces. Batches that are not finished still count.
    pub(super) exhausted: AtomicBool,
}

impl Task {
    fn new(job: Job, nonces: (u32, u32), kernel: &dyn Kernel) -> Task {
        let target = job.work.target();
        let batch_max = match job.report {
            Report::First => hashes_until_hit(&target, 8),
            Report::Every => u32::MAX,
        };
        let space = Space::new(nonces, job.work.version_mask(), kernel.versions());
        let (done, exhausted) = (AtomicBool::new(false), AtomicBool::new(false));
        Task { job, target, batch_max, space, position: AtomicU64::new(0), done, exhausted }
    }

    /// Takes the next hashes for the calling thread and returns their position.
    pub(super) fn claim(&self, hashes: u32) -> u64 {
        self.position.fetch_add(u64::from(hashes), Ordering::Relaxed)
    }

    /// Whether threads should abandon their batches.
    pub(super) fn is_done(&self) -> bool {
        self.done.load(Ordering::Acquire)
    }

    /// Whether no thread may begin a new batch.
    pub(super) fn has_ended(&self) -> bool {
        self.is_done() || self.exhausted.load(Ordering::Acquire)
    }

    /// Whether the caller may report a result. If only one is wanted, only the first caller may.
    pub(super) fn admits_result(&self) -> bool {
        match self.job.report {
            Report::Every => true,
            Report::First => !self.done.swap(true, Ordering::AcqRel),
        }
    }
}

/// What the threads should do.
pub(super) struct Orders {
    pub(super) task: Option<Arc<Task>>,
    pub(super) paused: bool,
    pub(super) stopped: bool,
    limiter: Limiter,
}

impl Orders {
    /// The task to hash now.
    fn current(&self) -> Option<&Arc<Task>> {
        self.task.as_ref().filter(|task| !self.paused && !task.has_ended())
    }
}

pub(super) struct Shared {
    pub(super) kernel: &'static dyn Kernel,
    nonces: (u32, u32),
    orders: Mutex<Orders>,
    changed: Condvar,
    started: Instant,
    pub(super) hashes: AtomicU64,
    pub(super) faults: AtomicU64,
    results: SyncSender<Found>,
}

impl Shared {
    pub(super) fn new(config: &EngineConfig, results: SyncSender<Found>) -> Shared {
        let limiter = Limiter::new(config.limit_hashes_per_second, Duration::ZERO);
        Shared {
            kernel: config.kernel,
            nonces: (*config.nonces.start(), *config.nonces.end()),
            orders: Mutex::new(Orders { task: None, paused: false, stopped: false, limiter }),
            changed: Condvar::new(),
            started: Instant::now(),
            hashes: AtomicU64::new(0),
            faults: AtomicU64::new(0),
            results,
        }
    }

    pub(super) fn orders(&self) -> MutexGuard<'_, Orders> {
        // No change under this lock can be interrupted halfway, so the orders are valid even after a panic.
        self.orders.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn now(&self) -> Duration {
        self.started.elapsed()
    }

    /// Changes the orders, and wakes every thread. If hashing begins with this, the schedule of the rate limit begins
    /// again.
    pub(super) fn order(&self, change: impl FnOnce(&mut Orders)) {
        let now = self.now();
        let mut orders = self.orders();
        let was_idle = orders.current().is_none();
        change(&mut orders);
        if was_idle && orders.current().is_some() {
            orders.limiter.begin(now);
        }
        drop(orders);
        self.changed.notify_all();
    }

    pub(super) fn set_job(&self, job: Option<Job>) {
        let task = job.map(|job| Arc::new(Task::new(job, self.nonces, self.kernel)));
        self.order(|orders| orders.task = task);
    }

    pub(super) fn set_limit(&self, rate: Option<f64>) {
        let now = self.now();
        self.order(|orders| orders.limiter.set_rate(rate, now));
    }

    /// Sleeps until there is something to hash and the limit allows it. Returns the task and how much of it to hash;
    /// `None`: stop.
    pub(super) fn next_batch(&self, size: BatchSize) -> Option<(Arc<Task>, Slot)> {
        let mut orders = self.orders();
        let mut reserved: Option<Slot> = None;
        let mut wake_at: Option<Duration> = None;
        loop {
            if orders.stopped {
                return None;
            }
            let Some(task) = orders.current().cloned() else {
                if let Some(slot) = reserved.take() {
                    orders.limiter.give_back(&slot, slot.hashes);
                }
                wake_at = None;
                orders = self.changed.wait(orders).unwrap_or_else(PoisonError::into_inner);
                continue;
            };
            let now = self.now();
            let hashes_max = size.hashes().min(task.batch_max);
            let slot = *reserved.get_or_insert_with(|| orders.limiter.reserve(hashes_max, now));
            let Some(wait) = orders.limiter.wait(&slot, now) else {
                reserved = None;
                wake_at = None;
                continue;
            };

            // A new job does not end the sleep. Otherwise all miners would hash at the moment when a block arrives.
            if wake_at.is_none() && !wait.is_zero() {
                wake_at = Some(now + orders.limiter.min_sleep(chance(&task.target), now));
            }
            let sleep = wait.max(wake_at.unwrap_or(now).saturating_sub(now));
            if sleep.is_zero() {
                return Some((task, slot));
            }
            orders = self.changed.wait_timeout(orders, sleep).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// Returns the part of a batch that was not hashed.
    pub(super) fn give_back(&self, slot: &Slot, unused: u32) {
        if unused > 0 {
            self.orders().limiter.give_back(slot, unused);
        }
    }

    /// Sends a result. If too many wait already, this waits for the receiver, unless the task was replaced.
    pub(super) fn report(&self, task: &Arc<Task>, found: Found) {
        let mut found = found;
        while let Err(TrySendError::Full(back)) = self.results.try_send(found) {
            found = back;
            let orders = self.orders();
            let wanted = orders.task.as_ref().is_some_and(|current| Arc::ptr_eq(current, task));
            if orders.stopped || !wanted {
                return;
            }
            // The receiver does not wake this thread, so try again soon.
            let _ = self.changed.wait_timeout(orders, Duration::from_millis(1));
        }
    }
}
