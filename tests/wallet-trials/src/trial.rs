//! A trial: a world, a sequence of steps that follows from a seed, and what is wrong at the end.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::{Duration, Instant};

use tally_wallet_library::files::failpoint;

use crate::act;
use crate::checkers::sent::sent_by;
use crate::checkers::{Complaint, check};
use crate::numbers::Numbers;
use crate::program::{Failure, Said};
use crate::step::{Recipient, Step};
use crate::world::{Done, Light, World};

/// Names of a wallet's side files. For one copy of the wallet, somebody else's notes have them.
const SIDE_FILES: [&str; 4] = [".cache", ".tmp", ".light", ".headers"];

/// Some payments are refused.
const PAYMENTS_AN_HOUR: usize = 9;
const BLOCKS_AN_HOUR: u32 = 6;

/// The time limit for making a failing sequence shorter.
const SHRINKING: Duration = Duration::from_secs(60);

#[derive(Clone, Debug)]
pub struct Trial {
    pub seed: u64,
    pub light: Light,
    pub steps: Vec<Step>,
}

#[derive(Debug, Default)]
pub struct Outcome {
    pub complaints: Vec<Complaint>,
    /// All commands as a shell script, or as a transcript.
    pub script: String,
    /// Commands before the final check.
    pub commands: usize,
    /// Payments that they sent.
    pub payments: usize,
    /// Those of them that had no answer.
    pub unanswered: usize,
    /// Commands that were killed in a payment's way out.
    pub kills: usize,
}

impl Outcome {
    pub fn breaks(&self, rule: &str) -> bool {
        self.complaints.iter().any(|complaint| complaint.rule == rule)
    }

    /// Counts what happened in these commands.
    pub fn of<'a>(log: impl Iterator<Item = &'a Done> + Clone) -> Outcome {
        let count = |is_counted: fn(&Said) -> bool| log.clone().filter(|done| is_counted(&done.said)).count();
        Outcome {
            complaints: Vec::new(),
            script: String::new(),
            commands: count(|_| true),
            payments: log.clone().filter_map(sent_by).count(),
            unanswered: count(|said| said.text("answer").is_some()),
            kills: count(|said| said.result == Err(Failure::KilledPaying)),
        }
    }
}

impl Trial {
    pub fn random(seed: u64, length: usize) -> Trial {
        let mut numbers = Numbers::of(seed);
        Trial { seed, light: Light::Never, steps: (0..length).map(|_| Step::random(&mut numbers)).collect() }
    }

    /// A sequence in which every second connection breaks.
    pub fn at_border(seed: u64, length: usize) -> Trial {
        let mut numbers = Numbers::of(seed);
        Trial { seed, light: Light::Never, steps: (0..length).map(|_| Step::at_border(&mut numbers)).collect() }
    }

    /// Hours of use by careless owners on a poor network. 72 hours have 500 payments, 50 reorganisations, and a crash at each write.
    pub fn busy(seed: u64, hours: usize) -> Trial {
        let mut numbers = Numbers::of(seed);
        let mut steps = Vec::new();
        for hour in 0..hours {
            let point = failpoint::NAMES[hour % failpoint::NAMES.len()];
            steps.push(Step::Crash((point, 1 + numbers.below(2)), Box::new(Step::pay_little(&mut numbers))));
            steps.extend((0..PAYMENTS_AN_HOUR).map(|_| Step::pay_little(&mut numbers)));
            steps.push(Step::change(&mut numbers));
            if hour % 10 < 7 {
                steps.push(Step::reorganise(&mut numbers));
            }
            steps.push(Step::Mine(Recipient::random(&mut numbers), BLOCKS_AN_HOUR));
        }
        Trial { seed, light: Light::Never, steps }
    }

    /// The same in light mode, which cannot find coins under policies.
    pub fn in_light_mode(mut self, light: Light) -> Trial {
        self.light = light;
        self.steps.retain_mut(Step::leave_out_policies);
        self
    }

    /// Runs the steps. A panic is an outcome too.
    pub fn run(&self) -> Outcome {
        let mut world = World::new(self.seed);
        let played = catch_unwind(AssertUnwindSafe(|| self.play(&mut world)));
        let counted = Outcome::of(world.log.iter());
        let checked = played.and_then(|()| catch_unwind(AssertUnwindSafe(|| check(&mut world))));
        let complaints = checked.unwrap_or_else(|panic| vec![Complaint::panic(panic.as_ref())]);
        Outcome { complaints, script: world.script.text(), ..counted }
    }

    fn play(&self, world: &mut World) {
        world.light = self.light;
        let (alice, bob) = (world.alice(), world.bob());
        world.fund(alice, 3);
        world.fund(bob, 2);
        for name in ["alice-laptop", "alice-phone"] {
            world.copy(alice, name);
        }
        let mut numbers = Numbers::of(!self.seed);
        if numbers.once_in(4) {
            world.keep_notes(&format!("alice-phone{}", numbers.choose(&SIDE_FILES)));
        }
        self.steps.iter().for_each(|step| act::take(world, step));
    }

    pub fn shrink(&self, rule: &str) -> Trial {
        let with = |steps: &[Step]| Trial { steps: steps.to_vec(), ..*self };
        with(&shrink(&self.steps, |steps| with(steps).run().breaks(rule)))
    }
}

/// Leaves out steps while the sequence still fails.
pub(crate) fn shrink<S: Clone>(steps: &[S], fails: impl Fn(&[S]) -> bool) -> Vec<S> {
    let begun = Instant::now();
    let mut shortest = steps.to_vec();
    let mut chunk = steps.len().div_ceil(2);

    while chunk > 0 {
        let mut start = 0;
        while start < shortest.len() && begun.elapsed() < SHRINKING {
            let mut shorter = shortest.clone();
            shorter.drain(start..(start + chunk).min(shortest.len()));
            match fails(&shorter) {
                true => shortest = shorter,
                false => start += chunk,
            }
        }
        chunk /= 2;
    }
    shortest
}
