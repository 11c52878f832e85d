//! Checks the witnesses of several blocks on all processors, while the chain connects the next blocks.
//!
//! Each verdict depends only on its own transaction and its own coins. Of several errors, the first in the order of the
//! chain counts. So the result does not depend on the threads.

use std::panic::{self, AssertUnwindSafe};
use std::sync::{Arc, OnceLock};

use rayon::Yield;
use tally_primitives::spending::Verify;

use crate::chain::index::BlockIndex;
use crate::chain::signatures::Verifier;
use crate::chain::witnesses::unchecked::{BadWitness, Unchecked, group_by_inputs};

/// Inputs of a batch. The more there are, the less each signature costs. So a batch spans blocks, and is as large as it
/// can be while every processor has one. The largest takes about 6 MB while it is verified.
const MIN_BATCH_INPUTS: usize = 512;
const MAX_BATCH_INPUTS: usize = 6_144;

/// Inputs that are collected before their batches begin, unless the window ends first.
const COLLECTED_INPUTS: usize = 5_000;

/// Inputs that a thread gets at a time without batches. Small parts keep all processors busy to the end.
const PART_INPUTS: usize = 64;

/// Fewer inputs are checked on the spot: a block whose payments are known, or a small one.
const PARALLEL_FROM: usize = 16;

pub struct Checks {
    verifier: Arc<Verifier>,
    inputs: usize,
    collected: Collected,
    jobs: Vec<Job>,
}

impl Checks {
    pub fn new(verifier: Arc<Verifier>) -> Self {
        Self { verifier, inputs: 0, collected: Collected::default(), jobs: Vec::new() }
    }

    /// All inputs that were added.
    pub fn inputs(&self) -> usize {
        self.inputs
    }

    /// Adds the next block. Its checks may begin at once.
    pub fn add(&mut self, index: &BlockIndex, unchecked: &Unchecked) {
        self.inputs += unchecked.inputs();

        let parts = unchecked.split(PART_INPUTS);
        if self.verifier.may_batch(index, unchecked.id) {
            self.collected.add(parts);
        } else {
            self.jobs.extend(parts.into_iter().map(|part| Job::start(vec![part], None)));
        }

        if self.collected.is_enough_for(rayon::current_num_threads()) {
            self.start_batches();
        }
    }

    /// Waits for all checks, and returns the first error.
    pub fn finish(&mut self) -> Result<(), BadWitness> {
        self.start_batches();

        let errors = self.jobs.drain(..).filter_map(|job| job.wait().err());
        errors.min_by_key(|bad| (bad.height, bad.index)).map_or(Ok(()), Err)
    }

    fn start_batches(&mut self) {
        for batch in self.collected.take_batches(rayon::current_num_threads()) {
            self.jobs.push(Job::start(batch, Some(Arc::clone(&self.verifier))));
        }
    }
}

/// Parts of several blocks that wait for their batches, in the order of the chain.
#[derive(Default)]
struct Collected {
    parts: Vec<Unchecked>,
    inputs: usize,
}

impl Collected {
    fn add(&mut self, parts: Vec<Unchecked>) {
        self.inputs += parts.iter().map(Unchecked::inputs).sum::<usize>();
        self.parts.extend(parts);
    }

    /// While inputs are collected, only the connecting thread and the store work. That is enough for two processors.
    /// More would lose more by waiting than larger batches save.
    fn is_enough_for(&self, threads: usize) -> bool {
        self.inputs >= if threads <= 2 { COLLECTED_INPUTS } else { MIN_BATCH_INPUTS }
    }

    /// Divides everything evenly among the threads.
    fn take_batches(&mut self, threads: usize) -> Vec<Vec<Unchecked>> {
        let Collected { parts, inputs } = std::mem::take(self);
        let share = inputs.div_ceil(threads).clamp(MIN_BATCH_INPUTS, MAX_BATCH_INPUTS);
        group_by_inputs(parts, Unchecked::inputs, share)
    }
}

/// The check of a few parts.
enum Job {
    Done(Result<(), BadWitness>),
    /// On another thread, which sets `None` if it panics.
    Started(Arc<OnceLock<Option<Result<(), BadWitness>>>>),
}

impl Job {
    /// With a verifier, the parts are one batch. Without, libsecp256k1 verifies each signature.
    fn start(parts: Vec<Unchecked>, verifier: Option<Arc<Verifier>>) -> Self {
        let inputs: usize = parts.iter().map(Unchecked::inputs).sum();
        let check = move || {
            let check_all = |verify: &mut Verify<'_>| parts.iter().try_for_each(|part| part.check(verify));
            match verifier {
                Some(verifier) => verifier.run(check_all),
                None => check_all(&mut Verify::Now),
            }
        };
        if inputs < PARALLEL_FROM {
            return Self::Done(check());
        }

        let verdict = Arc::new(OnceLock::new());
        let job = Self::Started(Arc::clone(&verdict));
        rayon::spawn(move || _ = verdict.set(panic::catch_unwind(AssertUnwindSafe(check)).ok()));
        job
    }

    fn wait(self) -> Result<(), BadWitness> {
        let verdict = match self {
            Self::Done(verdict) => return verdict,
            Self::Started(verdict) => verdict,
        };

        // In a lab or a browser, this thread belongs to the pool itself, and no other one may be free for its jobs.
        while verdict.get().is_none() && rayon::yield_local() == Some(Yield::Executed) {}

        verdict.wait().clone().unwrap_or_else(|| panic::resume_unwind(Box::new("the check of a witness has panicked")))
    }
}

#[cfg(test)]
mod tests;
