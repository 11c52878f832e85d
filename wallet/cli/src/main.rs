//! The program `wallet`. Everything is in the library.

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

use std::env;
use std::process::ExitCode;

fn main() -> ExitCode {
    tally_wallet::main(env::args_os())
}
