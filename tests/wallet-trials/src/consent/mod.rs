//! A black-box trial: the wallet does only what its owner agreed to, and does not refuse that without a reason.
//!
//! It starts the real program, and judges it by what it prints, its exit codes and the chain. It knows nothing of how
//! the wallet keeps its orders, so it also runs against released versions.
//!
//! | file | what |
//! |---|---|
//! | [`options`] | every option of the commands that move money |
//! | `chain` | nodes and miners, and the truth about their blocks |
//! | `crowd` | the rush hour of every third sequence |
//! | `terminal` | the program as a process, and what it prints |
//! | `judge` | what the owner agreed to, and the rules |
//! | `steps` | the sequence that follows from a seed |
//! | `session` | wallet files, and how each command is judged |
//! | `owner` | what the owner types |
//! | `progress` | an honest payment is made, and advice leads on |
//! | `replacing` | chains of payments, paying again or another amount after `cancel`, late answers, and what a higher fee removes |
//! | `mishaps` | what happens to the chain and to the files |
//!
//! It has two limits. Only one copy of a wallet retries a payment. And a wallet does not answer for blocks that neither
//! it nor its node has seen.

mod chain;
mod crowd;
mod judge;
mod mishaps;
pub mod options;
mod owner;
mod progress;
mod replacing;
mod session;
mod steps;
mod terminal;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use self::session::Session;
use self::steps::Step;
use crate::checkers::Complaint;
use crate::trial::{Outcome, shrink};

/// Seeds that are a multiple of this play in a rush hour.
const RUSH_HOUR_SEEDS: u64 = 3;

#[derive(Clone, Debug)]
pub struct ConsentTrial {
    program: PathBuf,
    seed: u64,
    steps: Vec<Step>,
}

impl ConsentTrial {
    /// `program` is the path of `wallet`.
    pub fn random(program: &Path, seed: u64, length: usize) -> ConsentTrial {
        ConsentTrial { program: program.to_owned(), seed, steps: steps::sequence(seed, length) }
    }

    /// Runs the steps. A panic is an outcome too.
    pub fn run(&self) -> Outcome {
        let mut session = Session::new(&self.program, self.seed);
        let played = catch_unwind(AssertUnwindSafe(|| {
            session.set_up(self.seed.is_multiple_of(RUSH_HOUR_SEEDS));
            for step in &self.steps {
                session.take(*step);
            }
            session.confirm_everything();
        }));

        let mut outcome = session.into_outcome();
        outcome.complaints.extend(played.err().map(|panic| Complaint::panic(panic.as_ref())));
        outcome
    }

    pub fn shrink(&self, rule: &str) -> ConsentTrial {
        let with = |steps: &[Step]| ConsentTrial { steps: steps.to_vec(), ..self.clone() };
        with(&shrink(&self.steps, |steps| with(steps).run().breaks(rule)))
    }
}
