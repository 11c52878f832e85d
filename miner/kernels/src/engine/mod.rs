//! The engine: threads that hash the latest job.
//!
//! ```
//! use std::sync::Arc;
//! use tally_kernels::{CoinbaseWork, Engine, EngineConfig, Job, Report};
//!
//! let (engine, found) = Engine::start(EngineConfig { threads: 1, ..EngineConfig::default() })?;
//! let work = CoinbaseWork {
//!     header: [0; 80],
//!     version_mask: 0,
//!     target: [0x7f; 32],
//!     coinbase_prefix: b"anything".to_vec(),
//!     coinbase_suffix: Vec::new(),
//!     extra_nonce_size: 8,
//!     branch: Vec::new(),
//! };
//! engine.set_job(Some(Job { id: 7, report: Report::First, work: Arc::new(work) }));
//! assert_eq!(found.recv()?.job_id, 7);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Each thread hashes a batch of about one millisecond, reports its results, and then checks for a new job, a pause or
//! a stop. A thread sleeps while there is no work, or while it is ahead of the rate limit.

pub mod schedule;
mod shared;
mod space;
mod worker;

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{self, Receiver};
use std::thread::JoinHandle;

use crate::kernel;
use crate::prepared::Kernel;
use crate::work::Job;
use shared::Shared;

/// Results that may wait for the receiver. With more, the threads wait for it.
const RESULTS_WAITING_MAX: usize = 1024;

/// More threads than any machine has processors. With a hundred thousand, even a stop signal would take minutes.
pub const MAX_THREADS: usize = 1024;

#[derive(Clone)]
pub struct EngineConfig {
    /// From 1 to [`MAX_THREADS`].
    pub threads: usize,
    /// The highest hash rate of all threads together, exact over seconds; `None`: no limit.
    pub limit_hashes_per_second: Option<f64>,
    /// See [`kernel::best`] and [`kernel::by_name`].
    pub kernel: &'static dyn Kernel,
    /// Whether each thread is bound to its own processor (Linux).
    pub pin: bool,
    /// Whether other programs have priority on the processors (Linux). This costs nothing on an idle machine.
    pub low_priority: bool,
    /// The nonces to try for each extra nonce and version. Only tests use a part of them.
    pub nonces: RangeInclusive<u32>,
}

impl Default for EngineConfig {
    /// A thread for each processor, low priority, the fastest kernel, no limit.
    fn default() -> EngineConfig {
        EngineConfig {
            threads: std::thread::available_parallelism().map_or(1, usize::from),
            limit_hashes_per_second: None,
            kernel: kernel::best(),
            pin: false,
            low_priority: true,
            nonces: 0..=u32::MAX,
        }
    }
}

/// A header that meets its job's target. The sha2 crate has confirmed it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Found {
    /// The job's id. A result may arrive shortly after its job was replaced.
    pub job_id: u64,
    /// The extra nonce for which [`Work::header`](crate::work::Work::header) returned this header.
    pub extra_nonce: u64,
    /// The header with the nonce and the version that were found.
    pub header_bytes: [u8; 80],
    /// sha256d of the header, in the order of its bytes (not reversed).
    pub hash: [u8; 32],
}

/// Why an engine cannot start, or refuses a setting.
#[derive(Debug, thiserror::Error)]
pub enum EngineError {
    #[error("an engine needs at least one thread")]
    NoThreads,
    #[error("{threads} threads are too many: at most {MAX_THREADS}")]
    TooManyThreads { threads: usize },
    #[error("the hash rate limit must be a positive number of hashes per second, not {limit}")]
    BadLimit { limit: f64 },
    #[error("cannot bind threads to processors: {reason}")]
    Pin { reason: String },
    #[error("an engine needs at least one nonce to try")]
    NoNonces,
    #[error("the system refused {threads} threads: {reason}; use fewer, or raise the limit with ulimit -u")]
    Threads { threads: usize, reason: String },
}

/// The running threads. Dropping this stops them, which takes a few milliseconds.
pub struct Engine {
    shared: Arc<Shared>,
    threads: usize,
    runner: Option<JoinHandle<()>>,
}

impl Engine {
    /// Starts the threads, without a job. Results arrive at the receiver, which disconnects when the engine has
    /// stopped. If more than a thousand results wait there, the threads wait too. The receiver may be dropped.
    ///
    /// # Errors
    /// If a setting makes no sense, or the system refuses the threads.
    pub fn start(config: EngineConfig) -> Result<(Engine, Receiver<Found>), EngineError> {
        if config.threads == 0 {
            return Err(EngineError::NoThreads);
        }
        if config.threads > MAX_THREADS {
            return Err(EngineError::TooManyThreads { threads: config.threads });
        }
        if config.nonces.is_empty() {
            return Err(EngineError::NoNonces);
        }
        check_limit(config.limit_hashes_per_second)?;
        let threads = config.threads;
        let processors = if config.pin { worker::processors()? } else { Vec::new() };
        let refused = |reason: String| EngineError::Threads { threads, reason };
        let (sender, receiver) = mpsc::sync_channel(RESULTS_WAITING_MAX);
        let shared = Arc::new(Shared::new(&config, sender));
        let pool = rayon::ThreadPoolBuilder::new()
            .num_threads(threads)
            .thread_name(|index| format!("hash-{index}"))
            .build()
            .map_err(|error| refused(error.to_string()))?;
        let for_threads = Arc::clone(&shared);
        // A pool does not wait for its threads when it is dropped, but `broadcast` returns only when all have ended. So
        // one more thread calls it, and to wait for that thread is to wait for all.
        let runner = std::thread::Builder::new()
            .name("hash-engine".to_owned())
            .spawn(move || {
                pool.broadcast(|thread| {
                    if config.low_priority {
                        worker::lower_priority();
                    }
                    if let Some(processor) = processors.get(thread.index() % processors.len().max(1)) {
                        worker::pin_to(*processor);
                    }
                    worker::hash_until_stopped(&for_threads);
                });
            })
            .map_err(|error| refused(error.to_string()))?;
        Ok((Engine { shared, threads, runner: Some(runner) }, receiver))
    }

    /// Replaces the job. Every thread hashes the new one within 5 ms. With `None` the threads sleep.
    pub fn set_job(&self, job: Option<Job>) {
        self.shared.set_job(job);
    }

    /// Stops hashing until [`resume`](Engine::resume). The job stays, and may be replaced in the meantime.
    pub fn pause(&self) {
        self.shared.order(|orders| orders.paused = true);
    }

    /// Continues after [`pause`](Engine::pause).
    pub fn resume(&self) {
        self.shared.order(|orders| orders.paused = false);
    }

    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.shared.orders().paused
    }

    /// Changes the limit at once.
    ///
    /// # Errors
    /// [`EngineError::BadLimit`] if it is not a positive number. Then the old limit stays.
    pub fn set_limit(&self, hashes_per_second: Option<f64>) -> Result<(), EngineError> {
        check_limit(hashes_per_second)?;
        self.shared.set_limit(hashes_per_second);
        Ok(())
    }

    /// Hashes computed since the start.
    #[must_use]
    pub fn hashes(&self) -> u64 {
        self.shared.hashes.load(Ordering::Relaxed)
    }

    /// How many of the kernel's results the sha2 crate did not confirm. If this is not 0, the kernel or the processor
    /// is broken.
    #[must_use]
    pub fn faults(&self) -> u64 {
        self.shared.faults.load(Ordering::Relaxed)
    }

    /// Whether there is nothing to hash: no job, or a job that has ended, by its result or because it has no more extra
    /// nonces.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.shared.orders().task.as_ref().is_none_or(|task| task.has_ended())
    }

    #[must_use]
    pub fn threads(&self) -> usize {
        self.threads
    }

    #[must_use]
    pub fn kernel(&self) -> &'static dyn Kernel {
        self.shared.kernel
    }
}

impl Drop for Engine {
    fn drop(&mut self) {
        self.shared.order(|orders| orders.stopped = true);
        if let Some(runner) = self.runner.take() {
            // An error means that a thread has panicked, probably in the caller's `Work`. The panic hook has reported
            // it.
            let _ = runner.join();
        }
    }
}

fn check_limit(limit: Option<f64>) -> Result<(), EngineError> {
    match limit {
        Some(limit) if !(limit.is_finite() && limit > 0.0) => Err(EngineError::BadLimit { limit }),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests;
