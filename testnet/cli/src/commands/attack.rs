//! `testnet attack`: the 51 % attack, on a network made for it or on a running one.

use std::cell::Cell;
use std::path::{Path, PathBuf};

use clap::Args as ClapArgs;
use tally_control_room::access::Client;
use tally_net::attack::{self, AttackContext, AttackNetworkConfig, AttackScreen, Outcome, Pace, Series};
use tally_net::files::{Error, Kind, Layout};
use tally_net::network::Programs;
use tally_net::terminal::{Interrupts, number_in, pass_or_fail, print_json, print_line, tell_line};
use tally_process::lines::say;
use tally_process::shell;
use tally_testnet_core::attack::{AttackState, Terms, formula};
use tally_testnet_core::state::{Agreement, Mining};
use tally_testnet_core::words::share_in;

use super::status::Report;
use super::{parse_hash_rate, requests};

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet attack                                      a lesson, step by step
  testnet attack --share 0.3 --confirmations 6 --auto
  testnet attack --share 0.25 --repeat 20 --json      compare 20 attacks with the theory

An attack that fails is not an error: the verdict tells how it ended. Exit codes: 0 done, 1 any other error, 2 wrong usage, 5 nodes do not run or do not answer.")]
pub struct AttackArgs {
    /// The attacker's share of the whole hash rate, e.g. 0.3 or 51%
    #[arg(long, value_name = "Q", default_value = "0.6", value_parser = share_in(0.01..=0.99, "a share between 0.01 and 0.99, such as 0.6 or 60%"))]
    pub share: f64,
    /// Confirmations that the merchant waits for before shipping the goods
    #[arg(long, value_name = "Z", default_value_t = 3, value_parser = clap::value_parser!(u32).range(0..=100))]
    pub confirmations: u32,
    /// The attacker gives up when this many blocks behind [default: 7 more than the confirmations]
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000))]
    pub give_up: Option<u32>,
    /// Do not wait for Enter before each phase, as on a terminal
    #[arg(long)]
    pub auto: bool,
    /// Pause all miners before each phase until the user continues in the control room
    #[arg(long, requires = "dir", hide = true)]
    pub steps: bool,
    /// Attack this many new networks, and compare the number of successes with the theory
    #[arg(long, value_name = "N", conflicts_with = "dir", value_parser = clap::value_parser!(u32).range(1..=10_000))]
    pub repeat: Option<u32>,
    /// Number of honest nodes
    #[arg(long, value_name = "N", default_value_t = 3, conflicts_with = "dir", value_parser = clap::value_parser!(u8).range(1..=20))]
    pub nodes: u8,
    /// Hashes a second of all miners together, with the attacker
    #[arg(long, value_name = "H", default_value = "400k", conflicts_with = "dir", value_parser = mining_rate)]
    pub hashrate: u64,
    /// Seconds between blocks if all miners work on the same chain, e.g. 1 or 0.5
    #[arg(long, value_name = "SECONDS", default_value = "1", conflicts_with = "dir", value_parser = number_in(0.2..=600.0, "seconds, from 0.2 to 600: faster blocks would cause forks without any attack"))]
    pub spacing: f64,
    /// Keep the directory of the new network
    #[arg(long, conflicts_with = "dir")]
    pub keep: bool,
    /// Attack the network that `testnet up` runs in this directory, instead of a new one
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Print one JSON object at the end; the phases go to standard error
    #[arg(long)]
    pub json: bool,
}

/// The attack needs exact shares of the hash rate. With too few hashes a block would need hardly any, and with too many
/// the miners would not reach their limits.
fn mining_rate(text: &str) -> Result<u64, String> {
    match parse_hash_rate(text)? {
        rate if (10_000..=10_000_000).contains(&rate) => Ok(rate),
        _ => Err("expected 10k to 10M hashes a second: this machine may not reach more".to_owned()),
    }
}

pub fn run(args: &AttackArgs) -> Result<(), Error> {
    // Before Ctrl-C is caught, because this may wait.
    let running = args.dir.as_deref().map(open_running).transpose()?;

    let interrupts = Interrupts::catch()?;
    let programs = Programs::find()?;
    let terms = formula::terms(args.share, args.confirmations, args.give_up);
    if let Some(runs) = args.repeat {
        return series(args, runs, terms, &programs, &interrupts);
    }

    let mut screen = AttackScreen::new(args.json, args.auto);
    let outcome = match &running {
        Some(layout) => on_running_network(layout, args, terms, &mut screen, &programs, &interrupts)?,
        None => {
            screen.tell(&own_network_notice())?;
            on_own_network(args, terms, &mut screen, &programs, &interrupts)?
        }
    };
    if args.json { print_json(&outcome) } else { Ok(()) }
}

/// Somebody who watches the page of a running testnet would wait for this attack in vain.
fn own_network_notice() -> String {
    let running = Layout::open(None).ok().filter(|layout| layout.require_running().is_ok());
    let advice = match running {
        Some(layout) => {
            let here = std::env::current_dir().unwrap_or_default();
            let below = layout.dir().strip_prefix(here).ok().filter(|dir| !dir.as_os_str().is_empty());
            format!("your running testnet instead, add `--dir {}`", shell::word(below.unwrap_or(layout.dir())))
        }
        None => "a running testnet instead, name its directory with `--dir`".to_owned(),
    };
    format!("This attack runs on a network of its own. To attack {advice}.")
}

fn open_running(dir: &Path) -> Result<Layout, Error> {
    let layout = Layout::open(Some(dir))?;
    layout.check().map_err(|error| error.with_hint("remove it, or start the network with --trust-dir"))?;
    layout.require_running()?;

    requests::wait_for_up(&layout);
    require_one_chain(&layout)?;
    Ok(layout)
}

fn on_running_network(
    layout: &Layout,
    args: &AttackArgs,
    terms: Terms,
    screen: &mut AttackScreen,
    programs: &Programs,
    interrupts: &Interrupts,
) -> Result<Outcome, Error> {
    let room = Client::of(layout).ok();
    let must_stop = Cell::new(false);
    let report = |state: Option<&AttackState>| {
        let reply = room.as_ref().map(|room| room.report_attack(state)).transpose()?.unwrap_or_default();
        must_stop.set(must_stop.get() || reply.must_stop);
        Ok(reply.pace)
    };

    let outcome = attack::run(AttackContext {
        layout,
        programs,
        interrupts,
        screen,
        look_after: &mut || if must_stop.get() { Err(Error::Interrupted) } else { Ok(()) },
        room: &report,
        terms,
        steps: args.steps,
    });
    if outcome.is_err() && must_stop.get() {
        screen.tell("The attack was stopped on the page, or by `testnet stop-attack`.")?;
    }
    outcome
}

/// The honest miners must work on one chain. The race waits for nodes that will agree by themselves.
fn require_one_chain(layout: &Layout) -> Result<(), Error> {
    let report = Report::of_running(layout)?;
    let state = &report.state;
    let is_divided = match state.agreement {
        Agreement::Split { .. } => state.cut_links > 0 || !state.banning.is_empty() || !state.down.is_empty(),
        Agreement::Refused { .. } => true,
        _ => false,
    };
    let message = match state.mining {
        _ if is_divided => "an attack needs nodes that agree on one chain",
        Mining::ChainAheadOfClock => "an attack needs nodes that can mine",
        // A scene may have paused them. The first report of an attack would end that scene.
        Mining::Paused => return Err(Error::NobodyMines { dir: layout.dir().to_owned() }),
        _ => return Ok(()),
    };

    Err(Error::new(Kind::NotInSync, message).with_hint(&report.state_lines().join(" ")))
}

fn on_own_network(
    args: &AttackArgs,
    terms: Terms,
    screen: &mut AttackScreen,
    programs: &Programs,
    interrupts: &Interrupts,
) -> Result<Outcome, Error> {
    let config =
        AttackNetworkConfig { nodes: args.nodes, hashrate: args.hashrate, spacing: args.spacing, share: args.share };
    let net = config.start(args.keep, programs, interrupts)?;
    if args.keep {
        say(&format!("the network stays in {}", shell::word(net.layout.dir())));
    }

    attack::run(AttackContext {
        layout: &net.layout,
        programs,
        interrupts,
        screen,
        look_after: &mut || net.status().require_no_failure(),
        room: &|_| Ok(Pace::default()),
        terms,
        steps: false,
    })
}

/// Attacks this many networks, one after the other, and compares the successes with the theory.
fn series(
    args: &AttackArgs,
    runs: u32,
    terms: Terms,
    programs: &Programs,
    interrupts: &Interrupts,
) -> Result<(), Error> {
    let mut attacks = Vec::new();
    for run in 1..=runs {
        let outcome = on_own_network(args, terms, &mut AttackScreen::silent(), programs, interrupts)?;
        let verdict = &outcome.verdict;
        let line = format!(
            "attack {run} of {runs}: {}, {} against {} blocks, {:.1} s",
            if verdict.double_spent { "double spend" } else { "no double spend" },
            verdict.attacker_blocks,
            verdict.honest_blocks,
            verdict.seconds,
        );
        attacks.push(outcome);
        if args.json { say(&line) } else { tell_line(&line)? }
    }
    let series = Series::of(terms, attacks);
    if args.json {
        return print_json(&series);
    }
    let (low, high) = series.interval;
    print_line(&format!(
        "{}: {} of {} attacks succeeded; at a probability of {:.4} each, 99 of 100 such series have {low} to {high} successes",
        pass_or_fail(series.pass),
        series.double_spends,
        series.runs,
        series.probability_by_theory,
    ))
}

#[cfg(test)]
mod tests;
