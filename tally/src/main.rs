//! The program `tally`. Everything is in the library.

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

use std::env;
use std::process::ExitCode;

fn main() -> ExitCode {
    tallystick::main(env::args_os().collect())
}
