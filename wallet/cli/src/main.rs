//! The program `wallet`. Everything is in the library.

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

use std::env;
use std::process::ExitCode;

use tally_process::threads::with_large_stack;

fn main() -> ExitCode {
    with_large_stack(|| tally_wallet::main(env::args_os()))
}
