//! Makes a chain for our nodes and its twin for Bitcoin Core's regtest network: the same payments in the same order, with the same keys and values.
//! `benches/against-core` runs this program, and submits the blocks to both nodes.
//!
//! | file | what it holds |
//! |---|---|
//! | `plan` | who pays whom, in which block: what both chains have in common |
//! | `ledger` | what differs between the two chains, and how a plan becomes files |
//! | `tallystick` | our encoding and signatures |
//! | `bitcoin` | Bitcoin's encoding and signatures |

mod bitcoin;
mod ledger;
mod plan;
mod tallystick;
#[cfg(test)]
mod tests;

use std::path::PathBuf;
use std::process::ExitCode;
use std::thread;

use clap::Parser;
use tally_benches::payments::Size;
use tally_benches::tools::{Failure, exit_code};

use plan::Plan;

/// Make the same chain for Tallystick and for Bitcoin Core's regtest network
///
/// DIR receives `network.toml`, and in the directories `tallystick` and `bitcoin` the files `funding`, `chain`, `payments` and `relay`. Each line of these
/// files is a block or a payment in hexadecimal digits.
#[derive(Debug, Parser)]
struct Arguments {
    /// A directory, which is made if necessary
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Signed inputs of the chain
    #[arg(long, value_name = "N", default_value_t = 100_000)]
    inputs: usize,
    /// Inputs in each block
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    inputs_per_block: usize,
    /// Payments that are not in the chain
    #[arg(long, value_name = "N", default_value_t = 5_000)]
    payments: usize,
    /// How many of these payments the last block of `relay` has
    #[arg(long, value_name = "N", default_value_t = 2_000)]
    block_payments: usize,
}

fn main() -> ExitCode {
    exit_code(run(&Arguments::parse()))
}

fn run(arguments: &Arguments) -> Result<(), Failure> {
    let size = Size { inputs: arguments.inputs, per_block: arguments.inputs_per_block, payments: arguments.payments };
    let plan = Plan::new(size, arguments.block_payments)?;
    std::fs::create_dir_all(&arguments.directory)?;
    let params = tallystick::params();
    std::fs::write(arguments.directory.join("network.toml"), params.to_toml())?;
    // Nearly all the time goes into signatures, so each chain has its own thread.
    thread::scope(|scope| {
        let ours = scope.spawn(|| {
            ledger::write(tallystick::Tallystick::new(params), &plan, &arguments.directory.join("tallystick"))
        });
        let theirs = ledger::write(bitcoin::Bitcoin::new()?, &plan, &arguments.directory.join("bitcoin"));
        theirs.and(ours.join().unwrap_or_else(|_| Err("a thread ended".into())))
    })
}
