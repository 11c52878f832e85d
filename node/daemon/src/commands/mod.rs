//! The program `node`, from its command line to its exit code. `tally` runs it too.
//!
//! [`store`] has the subcommands that need no running node. A new one is also a line in [`Command`] and in [`execute`].

pub mod access;
pub mod config;
pub mod inspect;
mod log;
pub mod rpc;
pub mod run;
mod store;

use std::ffi::OsString;
use std::io::Write;
use std::process::ExitCode;

use clap::error::{ContextKind, ContextValue};
use clap::{Arg, CommandFactory, Parser, Subcommand};
use tally_node_core::chain::ids;
use tally_node_store::index::records::INDEX_VERSION;
use tally_node_store::snapshot::SNAPSHOT_VERSION;
use tally_primitives::parsing::printable;
use tally_process::{arguments, lines, wrap};
use tally_wire::version::PROTOCOL_VERSION;

use crate::machine::{CommandError, Result, random_bytes};
use access::{TokenArgs, UserArgs};
use config::settings::RunArgs;
use inspect::InspectCommand;
pub use log::{Bar, start_for_command, start_logging};
use rpc::{NodeArgs, RpcArgs};
use store::{CheckArgs, ReindexArgs, SnapshotCommand};

const EXAMPLES: &str = "\
Examples:
  node --network devnet                        run a node on your own network
  node run --connect 192.0.2.7:9740            run a mainnet node that connects only to this peer
  node --stratum-listen 0.0.0.0:3333           accept miners: minerd -o stratum+tcp://…
  node rpc getblockchaininfo                   ask a running node
  node inspect address tally1…                 decode an address
  node check --repair                          check the data directory, and repair it

Every option of `run` can also be set in the environment (TALLY_NETWORK, TALLY_DATA_DIR, …) or in the configuration \
file (DATA_DIR/node.toml). Options override the environment, and the environment overrides the file. An option with \
`[<BOOL>]` is false by default, and true if it has no value.";

/// A full node of Tallystick.
#[derive(Debug, Parser)]
#[command(name = "node", version, about, after_help = EXAMPLES, args_conflicts_with_subcommands = true)]
pub struct Cli {
    /// `None` means `run`.
    #[command(subcommand)]
    pub command: Option<Command>,
    #[command(flatten)]
    pub run: RunArgs,
}

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Run a node until it is stopped (the default)
    Run(Box<RunArgs>),
    /// Decode a block, a transaction or an address; prints every field as JSON
    #[command(subcommand)]
    Inspect(InspectCommand),
    /// Check the data directory for damage, and with --rules for invalid blocks, offline
    Check(CheckArgs),
    /// Rebuild the index from the block files, offline
    Reindex(ReindexArgs),
    /// Write a snapshot of the UTXO set, or load one, offline
    #[command(subcommand)]
    Snapshot(SnapshotCommand),
    /// Call an RPC method of a running node; `node rpc help` lists them
    Rpc(RpcArgs),
    /// Show the identity and the peers of a running node
    Peers(NodeArgs),
    /// Make an RPC user with limited rights; prints a line for the configuration file
    User(UserArgs),
    /// Make an access token that expires, or revoke all tokens
    Token(TokenArgs),
    /// Print a completion script for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
}

pub const FORMATS: [(&str, u64); 3] = [
    ("peer protocol", PROTOCOL_VERSION as u64),
    ("index", INDEX_VERSION as u64),
    ("snapshot", SNAPSHOT_VERSION as u64),
];

/// Runs a command line, which begins with the program's name. Wrong usage ends the process.
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    tally_process::threads::exit_when_refused();
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let mut cli: Cli = arguments::try_parse(arguments.clone())
        .unwrap_or_else(|error| arguments::exit(&name_variable(error, &arguments)));
    if let Some(Command::Rpc(RpcArgs { node, .. }) | Command::Peers(node)) = &mut cli.command {
        node.has_typed_data_dir = is_typed("--data-dir", &arguments);
        node.has_typed_password = is_typed("--password", &arguments);
    }

    match execute(cli) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            lines::failure(&error.message, error.hint.as_deref());
            ExitCode::from(error.code)
        }
    }
}

pub fn execute(cli: Cli) -> Result<()> {
    ids::set_key(u64::from_le_bytes(random_bytes()?));
    match cli.command {
        None => run::run(&cli.run),
        Some(Command::Run(args)) => run::run(&args),
        Some(Command::Inspect(what)) => inspect::run(&what),
        Some(Command::Check(args)) => store::check_store(&args),
        Some(Command::Reindex(args)) => store::reindex(&args),
        Some(Command::Snapshot(SnapshotCommand::Write(args))) => store::write_snapshot(&args),
        Some(Command::Snapshot(SnapshotCommand::Load(args))) => store::load_snapshot(&args),
        Some(Command::Rpc(args)) => rpc::run(&args),
        Some(Command::Peers(args)) => rpc::peers(&args),
        Some(Command::User(args)) => access::make_user(&args),
        Some(Command::Token(args)) => access::token(&args),
        Some(Command::Completions { shell }) => print(&arguments::completions(shell, Cli::command(), "node")),
    }
}

/// The same error with the name of the variable, if the wrong value comes from the environment. clap blames the option.
fn name_variable(mut error: clap::Error, arguments: &[OsString]) -> clap::Error {
    let Some(ContextValue::String(blamed)) = error.get(ContextKind::InvalidArg) else {
        return error;
    };
    let option = blamed.split(' ').next().unwrap_or_default().to_owned();
    if let Some(variable) = variable_of(&Cli::command(), &option).filter(|_| !is_typed(&option, arguments)) {
        error.insert(ContextKind::InvalidArg, ContextValue::String(variable));
    }
    error
}

fn is_typed(option: &str, arguments: &[OsString]) -> bool {
    arguments.iter().any(|argument| argument.to_string_lossy().split('=').next() == Some(option))
}

fn variable_of(command: &clap::Command, option: &str) -> Option<String> {
    let is_asked = |argument: &&Arg| argument.get_long().is_some_and(|long| option.strip_prefix("--") == Some(long));
    let variable = command.get_arguments().find(is_asked).and_then(|argument| argument.get_env());
    let variable = variable.and_then(|name| name.to_str()).filter(|name| arguments::variable(name).is_some());
    variable.map(str::to_owned).or_else(|| command.get_subcommands().find_map(|inner| variable_of(inner, option)))
}

/// Writes to standard output. It is not an error if the reader has gone away (`| head`).
fn print(bytes: &[u8]) -> Result<()> {
    let mut output = std::io::stdout().lock();
    match output.write_all(bytes).and_then(|()| output.flush()) {
        Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
            Err(CommandError::failure(format!("cannot write to standard output: {error}")))
        }
        _ => Ok(()),
    }
}

/// The same for sentences, which a terminal gets wrapped.
fn print_text(text: &str) -> Result<()> {
    print(wrap::for_stdout(text).as_bytes())
}

fn print_json(value: &impl serde::Serialize) -> Result<()> {
    let text = serde_json::to_string_pretty(value).map_err(CommandError::failure)?;
    print(format!("{}\n", printable::json(text)).as_bytes())
}
