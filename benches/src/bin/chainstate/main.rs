//! Measures the chain state with real node programs: their memory at rest, kills, a large coin set and a long chain. See
//! `benches/README.md`.
//!
//! | file | what it holds |
//! |---|---|
//! | `chains` | makes the chains, and keeps them on disk |
//! | `process` | starts nodes on some of the processors |
//! | `http` | a fast HTTP client |
//! | `measure` | the measurements |
//! | `report` | the results, with their targets |

mod chains;
mod http;
mod measure;
mod process;
mod report;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::{Parser, ValueEnum};
use tally_benches::tools::{Failure, exit_code, node_program};

const EXAMPLES: &str = "\
Examples:
  cargo build --profile dist -p tally-node
  cargo run --profile dist -p tally-benches --bin chainstate
  cargo run --profile dist -p tally-benches --bin chainstate -- --only memory,kill --rounds 1
  cargo run --profile dist -p tally-benches --bin chainstate -- --only coins --json
  cargo run --profile dist -p tally-benches --bin chainstate -- --only long --long-blocks 100000 --long-coins 500000
  cargo run --profile dist -p tally-benches --bin chainstate -- --inputs 5000 --coins 20000 --blocks 10 --rounds 1";

/// Measure memory at rest, kills, a large coin set and a long chain, with real programs on this machine
#[derive(Debug, Parser)]
#[command(after_help = EXAMPLES)]
struct Arguments {
    /// The node program [default: beside this one]
    #[arg(long, value_name = "FILE")]
    node: Option<PathBuf>,
    /// Directory for the chains [default: chainstate in the target directory]
    #[arg(long, value_name = "DIR")]
    cache_dir: Option<PathBuf>,
    /// Number of measurements
    #[arg(long, value_name = "N", default_value_t = 5)]
    rounds: usize,
    /// Measure only these parts
    #[arg(long, value_name = "PARTS", value_delimiter = ',')]
    only: Vec<Part>,
    /// Signed inputs of the chain
    #[arg(long, value_name = "N", default_value_t = 250_000)]
    inputs: usize,
    /// Inputs in each block
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    inputs_per_block: usize,
    /// Coins of the large coin set
    #[arg(long, value_name = "N", default_value_t = 1_000_000)]
    coins: usize,
    /// Blocks that spend from it
    #[arg(long, value_name = "N", default_value_t = 250)]
    blocks: usize,
    /// Coins that each of these blocks spends; it makes twice as many
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    spent: usize,
    /// Blocks of the long chain
    #[arg(long, value_name = "N", default_value_t = 1_000_000)]
    long_blocks: usize,
    /// Coins of the long chain
    #[arg(long, value_name = "N", default_value_t = 5_000_000)]
    long_coins: usize,
    /// Milliseconds without work before a node's memory is measured
    #[arg(long, value_name = "MS", default_value_t = 2_000)]
    rest: u64,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    /// The memory of a node without work
    Memory,
    /// `kill -9` while blocks are connected
    Kill,
    /// Durable blocks on a large coin set, without signatures
    Coins,
    /// Opening a long chain; only if it is named, because making the chain takes minutes
    Long,
}

fn main() -> ExitCode {
    exit_code(run(&Arguments::parse()))
}

fn run(arguments: &Arguments) -> Result<(), Failure> {
    let node = node_program(arguments.node.as_deref())?;
    let beside = std::env::current_exe()?.ancestors().nth(2).map(|target| target.join("chainstate"));
    let cache = arguments.cache_dir.clone().or(beside).ok_or("choose a directory for the chains with --cache-dir")?;
    std::fs::create_dir_all(&cache)?;
    let report = measure::all(arguments, &node, &cache)?;
    println!("{}", if arguments.json { serde_json::to_string_pretty(&report)? } else { report.to_string() });
    Ok(())
}
