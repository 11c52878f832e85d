//! `tally` contains the node, the wallet, the miner and the testnet in one program: `tally wallet send` is `wallet send`.
//! A link to it with the name of one of these programs starts that program.
//!
//! One file is easier to install and to copy than four, and its parts always fit together. The four share most of their
//! code, and a program called `node` on the `PATH` would hide Node.js. They can still be built one by one, which is
//! quicker for somebody who works on one of them.
//!
//! Only this crate may import all four. It **forbids** itself to do any of their work: it chooses one and passes the
//! command line on.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`call`] | finds out which program a command line starts |
//! | [`guesses`] | what an unknown command probably means, and whether it may run |
//! | [`cli`] | the commands of `tally` itself: help, version, completions, manual pages |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

use std::ffi::OsString;
use std::process::ExitCode;

use tally_process::failure::{self, Failure, USAGE};
use tally_process::tally::{self, TALLY};

pub mod call;
pub mod cli;
pub mod guesses;

use call::Call;
use guesses::Guess;

/// The command line starts with the name of the file that was started.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    let call = Call::of(arguments);
    tally::begin(call.link);
    // The errors of the node and the miner have no kinds.
    if !matches!(call.program, Some("miner" | "node")) {
        failure::choose_format(&call.arguments);
    }

    match resolve(call) {
        Ok(call) => run(call),
        Err(code) => code,
    }
}

/// Replaces an unknown command by the one that it means, or says what to type.
fn resolve(call: Call) -> Result<Call, ExitCode> {
    let words: Option<Vec<&str>> = call.arguments.iter().skip(1).map(|word| word.to_str()).collect();
    let Some(words) = words else { return Ok(call) };

    // A program starts without the description of all others.
    let all;
    let guess = match call.program {
        Some(program) => guesses::in_program(program, &words),
        None => {
            all = cli::command();
            guesses::without_program(&all, &words)
        }
    };

    match guess {
        None => Ok(call),
        Some(Guess::Run(words)) => Ok(Call::of([TALLY].into_iter().chain(words).map(OsString::from).collect())),
        Some(Guess::Hint { unknown, commands }) => {
            let name = call.program.map_or_else(|| TALLY.to_owned(), tally::typed);
            let hint = format!("try {}", guesses::advice(&cli::command(), &commands));
            Failure::new(USAGE, format!("{name} has no command '{unknown}'"), Some(hint)).print();
            Err(ExitCode::from(2))
        }
    }
}

fn run(call: Call) -> ExitCode {
    let Call { program, arguments, .. } = call;
    match program {
        Some("miner") => tally_miner::program::main(arguments),
        Some("node") => tally_node::commands::main(arguments),
        Some("testnet") => tally_testnet::commands::main(arguments),
        Some("wallet") => tally_wallet::main(arguments),
        _ => cli::main(&arguments),
    }
}
