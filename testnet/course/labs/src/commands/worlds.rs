//! Whole worlds: `testnet lab worlds` runs random ones on all cores, and `testnet lab replay` the one of a playground
//! link, without the page. A world depends only on its seed, so it does not matter which core runs it.

mod record;

use std::num::NonZeroU32;

use clap::Args as ClapArgs;
use rayon::iter::{IntoParallelIterator, ParallelIterator};
use serde::Serialize;
use tally_net::files::{Error, Kind};
use tally_net::terminal::{print_json, print_line, progress_bar};
use tally_process::lines;
use tally_sim::play::{Play, Story, Summary};
use tally_sim::scenario::{Report, Scenario, WorldsSummary};
use tally_testnet_core::topology::node_name;

use record::Record;

#[derive(Clone, Debug, ClapArgs)]
pub struct WorldsArgs {
    /// Number of worlds
    #[arg(long, value_name = "N", default_value = "200")]
    pub seeds: NonZeroU32,
    /// Seed of the first world; the next worlds have the next numbers
    #[arg(long, value_name = "S", default_value_t = 0, value_parser = clap::value_parser!(u64).range(..=u64::MAX >> 1))]
    pub first_seed: u64,
    /// Print everything that happens in every world
    #[arg(long, conflicts_with = "json")]
    pub trace: bool,
    /// Print JSON
    #[arg(long)]
    pub json: bool,
}

/// The reports of this many worlds are in memory at the same time.
const BATCH_WORLDS: u32 = 4_096;

pub(super) fn run(args: &WorldsArgs) -> Result<(), Error> {
    let summary = if args.trace { run_traced(args)? } else { run_in_batches(args) };
    if args.json { print_json(&summary) } else { print_summary(&summary) }?;
    match summary.failed {
        0 => Ok(()),
        failed => Err(Error::new(Kind::Other, format!("{failed} of {} worlds failed", summary.worlds))),
    }
}

fn run_in_batches(args: &WorldsArgs) -> WorldsSummary {
    let count = args.seeds.get();
    let bar = progress_bar("worlds", count.into(), args.json);

    let run_batch = |first: u32| -> Vec<Report> {
        let numbers = first..first.saturating_add(BATCH_WORLDS).min(count);
        let run = |number: u32| Scenario::random(args.first_seed + u64::from(number)).run();
        numbers.into_par_iter().map(run).inspect(|_| bar.inc(1)).collect()
    };
    let summary = WorldsSummary::of((0..count).step_by(BATCH_WORLDS as usize).flat_map(run_batch));

    bar.finish_and_clear();
    summary
}

fn run_traced(args: &WorldsArgs) -> Result<WorldsSummary, Error> {
    let seeds = args.first_seed..args.first_seed + u64::from(args.seeds.get());

    let mut outcome = Ok(());
    let summary = WorldsSummary::of(seeds.map_while(|seed| traced(seed).map_err(|error| outcome = Err(error)).ok()));
    outcome.map(|()| summary)
}

fn traced(seed: u64) -> Result<Report, Error> {
    let mut scenario = Scenario::random(seed);
    scenario.world.traced = true;
    let report = scenario.run();
    report.trace.iter().try_for_each(|line| print_line(line))?;
    print_line(&format!(
        "world {seed}: {} events, {} blocks, height {}, {} payments",
        report.events, report.blocks, report.height, report.payments
    ))?;
    Ok(report)
}

fn print_summary(summary: &WorldsSummary) -> Result<(), Error> {
    for failure in &summary.failures {
        print_line(&format!("world {} failed:", failure.seed))?;
        failure.violations.iter().try_for_each(|violation| print_line(&format!("  {violation}")))?;
        print_line(&format!("  repeat: {}", failure.repeat))?;
    }
    if let unlisted @ 1.. = summary.failed - summary.failures.len() {
        print_line(&format!("{unlisted} more worlds failed"))?;
    }

    let WorldsSummary { worlds, failed, events, hash, .. } = summary;
    print_line(&format!("worlds  {worlds}"))?;
    print_line(&format!("failed  {failed}"))?;
    print_line(&format!("events  {events}"))?;
    print_line(&format!("hash    {hash}"))
}

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet lab replay \"v1&seed=7&nodes=20&at=120\"
  testnet lab replay \"v1&do=30:partition-1..5,90:heal&at=100\" --json

Put the link in quotes: a shell gives & another meaning. The same link gives the same hash in the \
page and here, if both are of the same version.")]
pub struct ReplayArgs {
    /// The link, or the part of it behind the #
    #[arg(value_name = "LINK")]
    pub link: String,
    /// Print JSON
    #[arg(long)]
    pub json: bool,
}

/// Virtual time between two steps of the progress bar.
const STEP_MS: u64 = 1_000;

/// The most blocks and payments that all nodes of a replay store together. Each takes about 500 bytes.
const MAX_STORED: u64 = 2_000_000;

/// With more nodes on a branch, a line has their number instead of their names.
const MOST_NAMES: usize = 10;

pub(super) fn replay(args: &ReplayArgs) -> Result<(), Error> {
    let story: Story = args.link.parse()?;
    let mut play = Play::open(&story)?;
    play.collect_news(args.json);
    let mut record = Record::default();
    let bar = progress_bar("seconds", story.look_at_ms.div_ceil(STEP_MS), args.json);
    for ms in (0..story.look_at_ms).step_by(usize::try_from(STEP_MS).unwrap_or(1)) {
        check_size(&play, story.look_at_ms)?;
        play.run_until(ms);
        record.follow(&mut play);
        bar.inc(1);
    }
    play.run_until(story.look_at_ms);
    record.follow(&mut play);
    bar.finish_and_clear();
    if let Some(refusal) = play.refused() {
        return Err(refusal.clone().into());
    }
    let summary = play.summary();
    if let Some(best) = summary.branches.first() {
        record.conclude(&play, best.tip);
    }
    let replayed = Replayed { is_other: play.differs_from(&story), summary, record };
    if replayed.is_other {
        lines::say(OTHER_WORLD);
    }
    if args.json { print_json(&replayed) } else { print_world(&replayed.summary) }
}

/// Refuses a world that would not fit into the memory at its end. Miners may be faster than the link's settings say.
fn check_size(play: &Play, end_ms: u64) -> Result<(), Error> {
    let settings = play.settings();
    let expected_blocks = end_ms / (1_000 * u64::from(settings.spacing_seconds.max(1)));
    let blocks = expected_blocks.max(play.world().blocks_mined());
    let payments = end_ms * u64::from(settings.payments_a_minute) / 60_000;

    let nodes = settings.nodes;
    if (blocks + payments) * nodes as u64 <= MAX_STORED {
        return Ok(());
    }
    let error = Error::bad(format!(
        "each of the {nodes} nodes would store {blocks} blocks and {payments} payments; a replay holds at most {MAX_STORED} in all"
    ));
    Err(error.with_hint("choose an earlier time with at=, or fewer nodes or payments"))
}

const OTHER_WORLD: &str = "\
warning: this link comes from another version, or somebody has changed it: its network may differ from the one that its
author saw";

#[derive(Serialize)]
struct Replayed {
    #[serde(flatten)]
    summary: Summary,
    #[serde(flatten)]
    record: Record,
    /// Whether the author of the link saw another network.
    is_other: bool,
}

fn print_world(summary: &Summary) -> Result<(), Error> {
    print_line(&format!("time      {}.{:03} s", summary.now_ms / 1_000, summary.now_ms % 1_000))?;
    print_line(&format!("height    {}", summary.height))?;
    print_line(&format!("blocks    {} found", summary.blocks))?;
    print_line(&format!("branches  {}", summary.branches.len()))?;
    for branch in &summary.branches {
        let followers = match branch.nodes.len() {
            0 => "no node".to_owned(),
            1..=MOST_NAMES => branch.nodes.iter().copied().map(node_name).collect::<Vec<_>>().join(", "),
            many => format!("{many} nodes"),
        };
        let place = match branch.length {
            0 => "in the best chain".to_owned(),
            length => format!("{length} beside the best chain"),
        };
        print_line(&format!("  {} at height {}, {place}: {followers}", branch.tip, branch.height))?;
    }
    print_line(&format!("payments  {}", summary.payments))?;
    print_line(&format!("actions   {}", summary.actions))?;
    print_line(&format!("events    {}", summary.events))?;
    print_line(&format!("hash      {}", summary.log_hash))
}
