//! Measures how fast blocks and payments reach all nodes. The nodes are real programs on this machine, and the clock runs from the submission by RPC until
//! the last node reports the block or the payment. See `benches/README.md`.
//!
//! | file | what it holds |
//! |---|---|
//! | `cluster` | starts nodes that are connected as a line or as a mesh |
//! | `watch` | the times of the nodes' events |
//! | `delay` | a proxy that delays everything |
//! | `scenarios` | the measurements |
//! | `report` | the results, with their targets |

mod cluster;
mod delay;
mod report;
mod scenarios;
mod watch;

use std::path::PathBuf;
use std::process::ExitCode;

use clap::Parser;
use tally_benches::tools::{Failure, exit_code, node_program};

use crate::report::Report;

const EXAMPLES: &str = "\
Examples:
  cargo build --profile dist -p tally-node
  cargo run --profile dist -p tally-benches --bin propagation
  cargo run --profile dist -p tally-benches --bin propagation -- --only known --rounds 20
  cargo run --profile dist -p tally-benches --bin propagation -- --json";

/// Measure how fast blocks and payments reach five nodes on this machine
#[derive(Debug, Parser)]
#[command(after_help = EXAMPLES)]
struct Arguments {
    /// The node program [default: beside this one]
    #[arg(long, value_name = "FILE")]
    node: Option<PathBuf>,
    /// Number of measurements
    #[arg(long, value_name = "N", default_value_t = 7)]
    rounds: u32,
    /// Transactions of a full block
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    transactions: usize,
    /// Measure only scenarios whose name contains this text
    #[arg(long, value_name = "TEXT", default_value = "")]
    only: String,
    /// Print the result as JSON
    #[arg(long)]
    json: bool,
}

fn main() -> ExitCode {
    exit_code(run(&Arguments::parse()))
}

fn run(arguments: &Arguments) -> Result<(), Failure> {
    let node = node_program(arguments.node.as_deref())?;
    let mut report = Report::new(arguments.rounds, arguments.transactions);
    for setup in scenarios::SETUPS {
        if setup.scenarios.iter().any(|scenario| scenario.name.contains(&arguments.only)) {
            setup.run(&node, arguments, &mut report)?;
        }
    }
    println!("{}", if arguments.json { serde_json::to_string_pretty(&report)? } else { report.to_string() });
    Ok(())
}
