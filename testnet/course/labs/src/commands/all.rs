//! `testnet lab all`: runs every lab as its own command with `--json`, one after the other, since each uses all cores.
//! So everybody can run the same command again, and a lab that crashes fails alone.

use std::process::Stdio;
use std::time::Instant;

use clap::Args as ClapArgs;
use serde::Serialize;
use serde_json::Value;
use tally_net::files::{Error, Kind};
use tally_net::network::programs;
use tally_net::terminal::{pass_or_fail, print_json, print_line};
use tally_process::failure;
use tally_process::lines::say;
use tally_process::tally::typed;

use super::balancer;

#[derive(Clone, Debug, ClapArgs)]
#[command(after_help = "\
Examples:
  testnet lab all --quick
  testnet lab all --seed 7 --json

Exit codes: 0 every lab passes, 1 one does not.")]
pub struct AllArgs {
    /// Simulate fewer worlds, which takes less time
    #[arg(long)]
    pub quick: bool,
    /// Seed of the random numbers of every lab
    #[arg(long, value_name = "S", default_value_t = 1, value_parser = clap::value_parser!(u64).range(..=u64::MAX >> 1))]
    pub seed: u64,
    /// Print JSON
    #[arg(long)]
    pub json: bool,
}

pub struct Entry {
    pub name: &'static str,
    /// Options of `--quick`.
    quick: &'static [&'static str],
}

/// All labs, in the order of `testnet lab list`. A new lab needs a line here.
pub const LABS: &[Entry] = &[
    Entry { name: "worlds", quick: &["--seeds", "40"] },
    Entry { name: "gossip", quick: &["--worlds", "2"] },
    Entry { name: "latency", quick: &["--worlds", "8"] },
    Entry { name: "partition", quick: &["--worlds", "20"] },
    Entry { name: "eclipse", quick: &["--worlds", "100"] },
    Entry { name: "churn", quick: &["--worlds", "5"] },
    Entry { name: "line", quick: &["--kilobytes", "1,15,200", "--worlds", "40"] },
    Entry { name: "routers", quick: &["--symmetric", "10,50", "--worlds", "100"] },
    Entry { name: "lookup", quick: &["--nodes", "100,2000", "--worlds", "20"] },
    Entry { name: "pow", quick: &["--zero-bits", "4,6,8", "--searches", "1000", "--worlds", "10"] },
    Entry { name: "intervals", quick: &["--blocks", "40000", "--worlds", "20"] },
    Entry { name: "retarget", quick: &["--factor", "0.5,2", "--worlds", "8"] },
    Entry { name: "spv", quick: &["--transactions", "1,2,7,100,500", "--worlds", "2"] },
    Entry { name: "fees", quick: &["--load", "1.5,2", "--worlds", "4"] },
    Entry { name: "double-spend", quick: &["--trials", "50000"] },
    Entry { name: "selfish", quick: &["--blocks", "20000"] },
    Entry { name: "upgrade", quick: &["--worlds", "40"] },
    Entry { name: "utxo", quick: &["--worlds", "10"] },
    Entry { name: "accounts", quick: &["--worlds", "10"] },
    Entry { name: "bitflip", quick: &["--worlds", "4", "--flips", "6"] },
    Entry { name: "cap", quick: &["--worlds", "80"] },
    Entry { name: "votes", quick: &["--worlds", "100"] },
    Entry { name: "encodings", quick: &[] },
    Entry { name: "balancer", quick: &["--requests", "90"] },
];

/// The result of a lab, as `--json` shows it.
#[derive(Serialize)]
struct Ran {
    lab: &'static str,
    pass: bool,
    seconds: f64,
    /// The main result, if the lab has one.
    #[serde(skip_serializing_if = "Option::is_none")]
    measured: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    theory: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    interval: Option<Value>,
    /// Its error messages, if it failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<String>,
    /// The command that runs it again.
    command: String,
}

#[derive(Serialize)]
struct Summary {
    pub seed: u64,
    pub quick: bool,
    pass: bool,
    failed: Vec<&'static str>,
    seconds: f64,
    labs: Vec<Ran>,
}

pub(super) fn run(args: &AllArgs) -> Result<(), Error> {
    let started = Instant::now();
    let mut labs = Vec::new();
    for entry in LABS {
        if entry.name == "balancer" && !balancer::has_caddy() {
            say("note: the lab balancer is left out, because it needs the program caddy");
            continue;
        }
        let ran = entry.run(args)?;
        if !args.json {
            print_result(&ran)?;
        }
        labs.push(ran);
    }
    let failed: Vec<&'static str> = labs.iter().filter(|ran| !ran.pass).map(|ran| ran.lab).collect();
    let seconds = started.elapsed().as_secs_f64();
    let (count, bad) = (labs.len(), failed.len());
    if args.json {
        let pass = failed.is_empty();
        print_json(&Summary { seed: args.seed, quick: args.quick, pass, failed, seconds, labs })?;
    } else {
        print_line(&format!("{}: {} of {count} labs in {seconds:.1} s", pass_or_fail(bad == 0), count - bad))?;
    }
    if bad == 0 { Ok(()) } else { Err(Error::new(Kind::Other, format!("{bad} of {count} labs failed"))) }
}

impl Entry {
    pub fn arguments(&self, args: &AllArgs) -> Vec<String> {
        let words = ["lab", self.name].into_iter().chain(if args.quick { self.quick } else { &[] }.iter().copied());
        let seed = args.seed.to_string();
        let options = match self.name {
            // It draws no plot.
            "worlds" => &["--first-seed", &seed][..],
            // Its proxy has its own random numbers.
            "balancer" => &["--no-plot"],
            _ => &["--no-plot", "--seed", &seed],
        };
        words.chain(options.iter().copied()).map(str::to_owned).collect()
    }

    fn run(&self, args: &AllArgs) -> Result<Ran, Error> {
        let words = self.arguments(args);
        let program = programs::this()?;
        let started = Instant::now();
        let output = program.command().args(&words).arg("--json").stdin(Stdio::null()).output();
        let output = output.map_err(program.start_error())?;
        let answer: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let errors = failure::for_people(&String::from_utf8_lossy(&output.stderr)).trim().to_owned();
        Ok(Ran {
            lab: self.name,
            pass: output.status.success(),
            seconds: started.elapsed().as_secs_f64(),
            measured: answer.get("measured").cloned(),
            theory: answer.get("theory").cloned(),
            interval: answer.get("interval").cloned(),
            error: (!output.status.success()).then_some(errors),
            command: format!("{} {}", typed("testnet"), words.join(" ")),
        })
    }
}

fn print_result(ran: &Ran) -> Result<(), Error> {
    print_line(&format!("{}  {:<13}{:>6.1} s", pass_or_fail(ran.pass), ran.lab, ran.seconds))?;
    let Some(error) = &ran.error else {
        return Ok(());
    };
    error.lines().try_for_each(|line| print_line(&format!("      {line}")))?;
    print_line(&format!("      repeat: {}", ran.command))
}
