//! Random sequences of commands by the dozen, and by the thousand if one asks for them:
//!
//! ```text
//! cargo test -p tally-trials                                            a few, within seconds
//! cargo test -p tally-trials --test sequences -- --sequences 5000 --seed 7
//! cargo test -p tally-trials --test sequences -- --border --sequences 3000     connections that break, and kills
//! cargo test -p tally-trials --test sequences -- --seed 137 --sequences 1      that sequence again
//! cargo test -p tally-trials --test sequences -- --hours 72 --sequences 1      500 payments and 50 reorganisations
//! cargo test -p tally-trials --test sequences -- --consent --sequences 1000    the real program, as a black box
//! ```
//!
//! One in five of the others has connections that break; `--border` runs only those. One in six is a swap or a channel instead; `--deals` runs only those. `--light` runs all others in light mode, every fourth with a node in turns. A sequence that breaks a rule is made shorter, and printed as a shell script for a real node.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use clap::Parser;
use tally_testing::harness::HarnessOptions;
use tally_testing::{programs, rounds, skip};
use tally_trials::consent::ConsentTrial;
use tally_trials::deal;
use tally_trials::trial::{Outcome, Trial};
use tally_trials::world::Light;
use tally_wallet_library::files::failpoint;

/// The number of sequences without an option, where `CI` is set.
const SEQUENCES: u32 = 6;
const STEPS: usize = 25;
/// Seeds that are a multiple of this are busy hours instead.
const BUSY_SEEDS: u64 = 6;
const BUSY_HOURS: usize = 2;
/// Of the others, those that are a multiple of this have connections that break.
const BORDER_SEEDS: u64 = 5;
/// Of the other seeds, those with this remainder are swaps or channels.
const DEAL_REMAINDER: u64 = 3;

#[derive(Debug, Parser)]
struct Args {
    #[command(flatten)]
    harness: HarnessOptions,
    /// How many sequences are run
    #[arg(long, value_name = "N", env = "TALLY_TRIALS", default_value_t = rounds(SEQUENCES).into())]
    sequences: u64,
    /// The seed of the first one; the others follow
    #[arg(long, value_name = "SEED", default_value_t = 1)]
    seed: u64,
    /// How many steps each of them has
    #[arg(long, value_name = "N", default_value_t = STEPS)]
    steps: usize,
    /// Sequences of this many busy hours instead: 72 have 500 payments and 50 reorganisations
    #[arg(long, value_name = "N", conflicts_with = "steps")]
    hours: Option<usize>,
    /// Swaps and channels only
    #[arg(long, conflicts_with_all = ["steps", "hours"])]
    deals: bool,
    /// Only sequences in which connections break
    #[arg(long, conflicts_with_all = ["hours", "deals"])]
    border: bool,
    /// In light mode, without policies, swaps and channels. Every fourth sequence changes between light mode and a node
    #[arg(long, conflicts_with_all = ["deals", "border"])]
    light: bool,
    /// Black-box sequences: the program does only what its owner agreed to
    #[arg(long, conflicts_with_all = ["hours", "deals", "border", "light"])]
    consent: bool,
    /// The absolute path of another `wallet` for them, such as a released one
    #[arg(long, value_name = "FILE", requires = "consent")]
    program: Option<PathBuf>,
    /// How many run at the same time [default: one for each processor]
    #[arg(long, value_name = "N")]
    threads: Option<usize>,
    /// Print the first sequence for each rule only, and do not make it shorter
    #[arg(long)]
    brief: bool,
}

fn main() -> ExitCode {
    let args = Args::parse();
    if args.harness.choose(&["sequences"]).is_empty() {
        return ExitCode::SUCCESS;
    }
    if !failpoint::IS_ACTIVE {
        skip::because("the kills within the sequences need failpoints, which a build with --release does not have");
    }

    let begun = Instant::now();
    let sums = run(&args);
    let Sums { failed, commands, payments, unanswered, kills } = sums;
    let seconds = begun.elapsed().as_secs_f64();
    println!(
        "\n{} sequences from seed {}: {commands} commands, {payments} payments, {unanswered} without an answer, \
         {kills} kills in the way out, {seconds:.0} s; {failed} failed",
        args.sequences, args.seed
    );
    if failed == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Totals of all sequences.
#[derive(Clone, Copy, Default)]
struct Sums {
    commands: usize,
    payments: usize,
    unanswered: usize,
    kills: usize,
    failed: usize,
}

enum Sequence {
    Trial(Trial),
    Deal(u64),
    Consent(ConsentTrial),
}

impl Sequence {
    fn of(args: &Args, seed: u64) -> Sequence {
        match args.hours {
            _ if args.consent => {
                let program = args.program.clone().unwrap_or_else(|| programs::path_of("wallet"));
                Sequence::Consent(ConsentTrial::random(&program, seed, args.steps))
            }
            _ if args.light => {
                let light = if seed.is_multiple_of(4) { Light::Sometimes } else { Light::Always };
                Sequence::Trial(Trial::random(seed, args.steps).in_light_mode(light))
            }
            _ if args.border => Sequence::Trial(Trial::at_border(seed, args.steps)),
            Some(hours) => Sequence::Trial(Trial::busy(seed, hours)),
            None if args.deals || seed % BUSY_SEEDS == DEAL_REMAINDER => Sequence::Deal(seed),
            None if seed.is_multiple_of(BUSY_SEEDS) => Sequence::Trial(Trial::busy(seed, BUSY_HOURS)),
            None if seed.is_multiple_of(BORDER_SEEDS) => Sequence::Trial(Trial::at_border(seed, args.steps)),
            None => Sequence::Trial(Trial::random(seed, args.steps)),
        }
    }

    fn run(&self) -> Outcome {
        match self {
            Sequence::Trial(trial) => trial.run(),
            Sequence::Deal(seed) => deal::run(*seed),
            Sequence::Consent(trial) => trial.run(),
        }
    }

    /// A shorter sequence that breaks the same rule. Each step of a deal follows from the last one, so none can be left out.
    fn shrink(self, rule: &str) -> Sequence {
        match self {
            Sequence::Trial(trial) => Sequence::Trial(trial.shrink(rule)),
            Sequence::Consent(trial) => Sequence::Consent(trial.shrink(rule)),
            Sequence::Deal(_) => self,
        }
    }
}

/// Runs the sequences, and reports each broken rule once.
fn run(args: &Args) -> Sums {
    let next = AtomicU64::new(0);
    let done = Mutex::new((Sums::default(), BTreeMap::new()));
    let threads = args.threads.unwrap_or_else(|| std::thread::available_parallelism().map_or(2, usize::from));
    std::thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(|| {
                loop {
                    let number = next.fetch_add(1, Ordering::Relaxed);
                    if number >= args.sequences {
                        return;
                    }
                    let seed = args.seed.wrapping_add(number);
                    let outcome = Sequence::of(args, seed).run();
                    let mut done = done.lock().expect("no thread panics with it");
                    done.0.commands += outcome.commands;
                    done.0.payments += outcome.payments;
                    done.0.unanswered += outcome.unanswered;
                    done.0.kills += outcome.kills;
                    if !outcome.complaints.is_empty() {
                        done.0.failed += 1;
                        done.1.insert(seed, outcome);
                    }
                }
            });
        }
    });
    let (sums, outcomes) = done.into_inner().expect("no thread panics with it");
    let mut rules: BTreeMap<&str, Vec<u64>> = BTreeMap::new();
    for (seed, outcome) in &outcomes {
        for complaint in &outcome.complaints {
            let seeds = rules.entry(complaint.rule).or_default();
            if !seeds.contains(seed) {
                seeds.push(*seed);
            }
        }
    }
    for (rule, seeds) in rules {
        println!("\nBroken: {rule}\nseeds {seeds:?}; the first again: --sequences 1 --seed {}", seeds[0]);
        report(args, rule, seeds[0], &outcomes[&seeds[0]]);
    }
    sums
}

/// Prints a sequence that breaks a rule, as short as possible.
fn report(args: &Args, rule: &str, seed: u64, outcome: &Outcome) {
    let shortest = (!args.brief).then(|| Sequence::of(args, seed).shrink(rule).run());
    // A run depends on the clock too, so the rule may hold in the next one.
    let shortest = shortest.filter(|again| again.breaks(rule));
    let outcome = shortest.as_ref().unwrap_or(outcome);
    for complaint in outcome.complaints.iter().filter(|complaint| complaint.rule == rule) {
        println!("  {}", complaint.what);
    }
    println!("\n{}", outcome.script);
}
