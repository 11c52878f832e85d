//! Hundreds of kills, flipped bits and lost files, against the real program. `cargo test` runs a few of each, and a few
//! dozen with `TALLY_ALL_ROUNDS`; as a program it runs as many as requested:
//!
//! ```text
//! cargo test -p tally-node --test trials -- --kills 1000 --seed 7 --json
//! cargo test -p tally-node --test trials -- --flips 500
//! cargo test -p tally-node --test trials -- --flips 500 --only 137     repeats one trial
//! cargo test -p tally-node --test trials -- --files 9999               all files of all kinds of nodes
//! ```
//!
//! | file | what |
//! |---|---|
//! | `stage` | chains, data directories and nodes for the trials |
//! | `truth` | all answers of a node about its chain |
//! | `kills` | the program is killed, and must still have everything that it had acknowledged |
//! | `flips` | one bit is flipped, and every answer must be right in the end |
//! | `files` | one file is missing, empty, unreadable or old, and the chain and the operator's files must survive |
//! | `numbers` | repeatable random numbers |

#![allow(clippy::unwrap_used, reason = "a trial ends as a test does, and its panic is its outcome")]

mod files;
mod flips;
mod foreign;
mod kills;
mod numbers;
mod stage;
mod truth;

use std::any::Any;
use std::collections::BTreeMap;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::ExitCode;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Instant;

use clap::Parser;
use serde::Serialize;
use tally_node_store::system::failpoint;
use tally_testing::harness::HarnessOptions;
use tally_testing::skip;

/// The number of trials in a full run: they take a minute or two.
const KILLS: u32 = 50;
const FLIPS: u32 = 40;
const FILES: u32 = 40;

/// A data directory takes seconds to make, so a sample of files has one for this many trials.
const FILES_PER_SETUP: usize = 8;

/// The number of parallel trials: nodes mostly wait for their disk.
const AT_A_TIME: usize = 3;

#[derive(Debug, Parser)]
struct Args {
    #[command(flatten)]
    harness: HarnessOptions,
    /// How often the program is killed
    #[arg(long, value_name = "N")]
    kills: Option<u32>,
    /// How many bits are flipped, one at a time
    #[arg(long, value_name = "N")]
    flips: Option<u32>,
    /// How many faults of files are tried at most, one at a time
    #[arg(long, value_name = "N")]
    files: Option<u32>,
    /// Seed of the random numbers
    #[arg(long, value_name = "S", default_value_t = 1)]
    seed: u64,
    /// Run only the trial with this number
    #[arg(long, value_name = "N")]
    only: Option<u32>,
    /// Print JSON
    #[arg(long)]
    json: bool,
}

/// The outcome of one trial.
pub struct Outcome {
    /// In one or two words.
    pub word: &'static str,
    /// What the trial did.
    pub what: String,
    /// Whether the trial failed.
    pub is_bad: bool,
    /// Why it failed.
    pub why: String,
}

/// The counts of one kind of trial.
#[derive(Debug, Serialize)]
struct Report {
    trials: &'static str,
    seed: u64,
    count: u32,
    seconds: f64,
    /// The number of trials with each outcome. Bad outcomes are always listed, so that their zeros are visible.
    outcomes: BTreeMap<String, u32>,
    /// How often each thing was done.
    done: BTreeMap<String, u32>,
    failures: Vec<Failure>,
}

#[derive(Debug, Serialize)]
struct Failure {
    number: u32,
    outcome: String,
    what: String,
    why: String,
}

fn main() -> ExitCode {
    let args = Args::parse();
    let mut chosen = args.harness.choose(&["kills", "flips", "files"]);
    if chosen.contains(&"kills") && !failpoint::IS_ACTIVE {
        skip::because("the trial `kills` needs failpoints, which a build with --release does not have");
        chosen.retain(|name| *name != "kills");
    }

    let all = args.kills.is_none() && args.flips.is_none() && args.files.is_none();
    let wanted = |name: &str| chosen.contains(&name);
    let mut sound = true;
    if let Some(count) = args.kills.or(all.then(|| tally_testing::rounds(KILLS))).filter(|_| wanted("kills")) {
        let stage = kills::Stage::new();
        sound &= run("kills", &args, count, &kills::BAD, |number| stage.kill(args.seed, number));
    }
    if let Some(count) = args.flips.or(all.then(|| tally_testing::rounds(FLIPS))).filter(|_| wanted("flips")) {
        let stage = flips::Stage::new();
        sound &= run("flips", &args, count, &flips::BAD, |number| stage.flip(args.seed, number));
    }
    if let Some(count) = args.files.or(all.then(|| tally_testing::rounds(FILES))).filter(|_| wanted("files")) {
        let mut setups = files::Setup::all();
        setups.truncate((count as usize).div_ceil(FILES_PER_SETUP));
        let stage = files::Stage::new(&setups, args.seed);
        sound &= run("files", &args, count.min(stage.case_count()), &files::BAD, |number| stage.try_case(number));
    }
    if sound { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Runs trials, a few at a time, and prints the outcomes.
fn run(
    name: &'static str,
    args: &Args,
    count: u32,
    bad: &[&'static str],
    trial: impl Fn(u32) -> Outcome + Sync,
) -> bool {
    let begun = Instant::now();
    let numbers: Vec<u32> = args.only.map_or_else(|| (0..count).collect(), |number| vec![number]);
    let next = AtomicU32::new(0);
    let outcomes = Mutex::new(Vec::new());
    // A trial's panic is its outcome, and is reported with the others.
    std::panic::set_hook(Box::new(|_| {}));
    std::thread::scope(|scope| {
        for _ in 0..AT_A_TIME {
            scope.spawn(|| {
                while let Some(number) = numbers.get(next.fetch_add(1, Ordering::Relaxed) as usize) {
                    let outcome = unless_broken(|| trial(*number));
                    outcomes.lock().unwrap().push((*number, outcome));
                }
            });
        }
    });
    let _ = std::panic::take_hook();
    let mut report = Report {
        trials: name,
        seed: args.seed,
        count: u32::try_from(numbers.len()).unwrap(),
        seconds: begun.elapsed().as_secs_f64(),
        outcomes: bad.iter().map(|word| ((*word).to_owned(), 0)).collect(),
        done: BTreeMap::new(),
        failures: Vec::new(),
    };
    let mut outcomes = outcomes.into_inner().unwrap();
    outcomes.sort_by_key(|(number, _)| *number);
    for (number, Outcome { word, what, is_bad, why }) in outcomes {
        *report.outcomes.entry(word.to_owned()).or_default() += 1;
        *report.done.entry(what.split(':').next().unwrap_or_default().to_owned()).or_default() += 1;
        if is_bad {
            report.failures.push(Failure { number, outcome: word.to_owned(), what, why });
        }
    }
    print(&report, args.json);
    report.failures.is_empty()
}

fn unless_broken(trial: impl FnOnce() -> Outcome) -> Outcome {
    catch_unwind(AssertUnwindSafe(trial)).unwrap_or_else(|panic| broken(text_of(panic.as_ref())))
}

/// The outcome for a panic in a trial: something took too long, or a node failed.
fn broken(why: String) -> Outcome {
    let word = if why.contains("waited in vain") { "hangs" } else { "dead" };
    Outcome { word, what: "broken off".to_owned(), is_bad: true, why }
}

fn text_of(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().map(|text| (*text).to_owned());
    text.or_else(|| panic.downcast_ref::<String>().cloned()).unwrap_or_default()
}

fn print(report: &Report, json: bool) {
    if json {
        println!("{}", serde_json::to_string_pretty(report).unwrap());
        return;
    }
    let words: Vec<String> = report.outcomes.iter().map(|(word, count)| format!("{count} {word}")).collect();
    println!("{} {}, seed {}, {:.0} s: {}", report.count, report.trials, report.seed, report.seconds, words.join(", "));
    for (what, count) in &report.done {
        println!("  {count:5} {what}");
    }
    for Failure { number, outcome, what, why } in &report.failures {
        println!("  trial {number}: {outcome}: {what}: {why}");
        println!(
            "    again: --{} {} --seed {} --only {number}",
            report.trials,
            report.count.max(number + 1),
            report.seed
        );
    }
}
