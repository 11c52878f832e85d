//! Hundreds of random worlds: topologies, delays, partitions, crashes, miners and payments. Each must end in agreement.
//!
//! A failure prints its seed, and the command that repeats that world alone and prints what happened in it. For longer
//! runs: `testnet lab worlds`.

use rayon::iter::{IntoParallelIterator, ParallelIterator};
use tally_sim::scenario::{Report, Scenario, WorldsSummary as Summary, repeat_command};
use tally_testing::rounds;

/// Worlds in a full run of the tests.
const WORLDS: u32 = 200;

/// Few worlds have a forger, so a smaller sample would contain no forged block.
const FEWEST_WORLDS: u32 = 25;

fn describe(report: &Report) -> String {
    format!(
        "world {seed} failed: {violations:#?}\nrepeat it with: {command}",
        seed = report.seed,
        violations = report.violations,
        command = repeat_command(report.seed),
    )
}

#[test]
fn worlds_converge() {
    let worlds = u64::from(rounds(WORLDS).max(FEWEST_WORLDS));
    let mut failures = Vec::new();
    let (mut blocks, mut stale, mut payments, mut forged) = (0, 0, 0, 0);
    let reports: Vec<Report> = (0..worlds).into_par_iter().map(|seed| Scenario::random(seed).run()).collect();
    for report in reports {
        blocks += report.blocks;
        stale += report.blocks - u64::from(report.height);
        payments += report.payments as u64;
        forged += report.forged;
        if !report.violations.is_empty() {
            failures.push(describe(&report));
        }
    }
    assert!(failures.is_empty(), "{} of {worlds} worlds failed\n{}", failures.len(), failures.join("\n"));
    // Worlds in which nothing happens prove nothing.
    assert!(blocks > 10 * worlds, "{blocks} blocks in {worlds} worlds");
    assert!(stale > worlds, "{stale} blocks lost to forks in {worlds} worlds");
    assert!(forged > worlds, "{forged} forged blocks in {worlds} worlds");
    assert!(payments > 5 * worlds, "{payments} payments in {worlds} worlds");
}

/// Worlds that always run: a seed in each line, and the reason.
const REGRESSIONS: &str = include_str!("regression-seeds.txt");

#[test]
#[ignore = "long"]
fn worlds_that_failed_once_stay_good() {
    let lines = REGRESSIONS.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let worlds: Vec<(u64, &str)> = lines
        .map(|line| line.split_once(' ').expect("a seed and a reason"))
        .map(|(seed, why)| (seed.parse().expect("a number"), why))
        .collect();
    assert!(!worlds.is_empty());
    for (seed, why) in worlds {
        let report = Scenario::random(seed).run();
        assert!(report.violations.is_empty(), "{why}\n{}", describe(&report));
    }
}

#[test]
#[ignore = "long"]
fn the_same_seed_gives_the_same_world() {
    let repeat = |seed| {
        let first = Scenario::random(seed).run();
        assert_eq!(first, Scenario::random(seed).run());

        let mut traced = Scenario::random(seed);
        traced.world.traced = true;
        assert_eq!(traced.run().log_hash, first.log_hash, "looking on changes nothing");
        first.log_hash
    };

    let hashes: Vec<_> = (1..=8_u64).into_par_iter().map(repeat).collect();
    assert_ne!(hashes[0], hashes[1]);
}

#[test]
#[ignore = "long"]
fn a_summary_depends_on_every_world() {
    let reports: Vec<Report> = (20..24).map(|seed| Scenario::random(seed).run()).collect();
    let good = Summary::of(reports.clone());
    assert_eq!((good.worlds, good.failures.len()), (4, 0));
    assert_eq!(good.events, reports.iter().map(|report| report.events).sum::<u64>());
    let mut reversed = reports.clone();
    reversed.reverse();
    assert_ne!(Summary::of(reversed).hash, good.hash);
    let mut bad = reports;
    bad[2].violations.push("the sky fell".to_owned());
    let bad = Summary::of(bad);
    assert_eq!(bad.failures.iter().map(|failure| failure.seed).collect::<Vec<_>>(), [22]);
    assert_eq!(bad.hash, good.hash, "what the checkers say is not an event");
}
