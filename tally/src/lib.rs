//! `tally` contains the node, the wallet, the miner and the testnet in one program: `tally wallet send` is `wallet send`.
//! A link to it with the name of one of these programs starts that program.
//!
//! This crate is the inside of a program. Its API may change in any version.
//!
//! Only this crate may import all four. It **forbids** itself to do any of their work: it chooses one and passes the
//! command line on.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`call`] | finds out which program a command line starts |
//! | [`guesses`] | what an unknown command probably means |
//! | [`cli`] | the commands of `tally` itself: help, version, completions, manual pages |

use std::ffi::OsString;
use std::process::ExitCode;

use tally_process::tally;

pub mod call;
pub mod cli;
pub mod guesses;

use call::Call;

/// The command line starts with the name of the file that was started.
pub fn main(arguments: Vec<OsString>) -> ExitCode {
    let Call { program, link, arguments } = Call::of(arguments);
    tally::begin(link);
    match program {
        Some("miner") => tally_miner::program::main(arguments),
        Some("node") => tally_node::commands::main(arguments),
        Some("testnet") => tally_testnet::commands::main(arguments),
        Some("wallet") => tally_wallet::program::main(arguments),
        _ => cli::main(&arguments),
    }
}
