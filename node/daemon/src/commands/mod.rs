//! The program `node`, from its command line to its exit code. `tally` runs it too.
//!
//! [`store`] has the subcommands that need no running node. A new one is also a line in [`Command`] and in [`execute`].

pub mod access;
pub mod config;
pub mod inspect;
pub mod rpc;
pub mod run;
mod store;

use std::ffi::OsString;
use std::fmt;
use std::io::{self, Write};
use std::process::ExitCode;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use clap::error::{ContextKind, ContextValue};
use clap::{Arg, CommandFactory, Parser, Subcommand};
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};
use tally_node_core::chain::ids;
use tally_node_core::node::limits::PROTOCOL_VERSION;
use tally_primitives::printable;
use tally_primitives::sync::lock;
use tally_process::arguments;
use tally_process::lines::{self, Lossy, is_capable};
use tracing::field::Field;
use tracing_subscriber::EnvFilter;
use tracing_subscriber::field::MakeExt;
use tracing_subscriber::fmt::MakeWriter;
use tracing_subscriber::fmt::format::{FormatFields, Writer, debug_fn};

use crate::machine::{CommandError, Result, random_bytes};
use crate::store::records::INDEX_VERSION;
use crate::store::snapshot::SNAPSHOT_VERSION;
use access::{TokenArgs, UserArgs};
use config::LogConfig;
use config::settings::RunArgs;
use inspect::InspectCommand;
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

Every option of `run` can also be set in the environment (TALLY_NETWORK, TALLY_DATA_DIR, …) or in the
configuration file (DATA_DIR/node.toml). Options win over the environment, and the environment over the file.";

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
    /// Decode a block, a transaction, an address and the like, and print every field as JSON
    #[command(subcommand)]
    Inspect(InspectCommand),
    /// Check everything on disk, offline
    Check(CheckArgs),
    /// Rebuild the index from the block files, offline
    Reindex(ReindexArgs),
    /// Write the coin set into a file, or begin a new data directory with such a file, offline
    #[command(subcommand)]
    Snapshot(SnapshotCommand),
    /// Call a method of a running node (`node rpc help` lists them)
    Rpc(RpcArgs),
    /// Show the identity of a running node, its peers, and how each connection came about
    Peers(NodeArgs),
    /// Make a line of the settings that lets another user in, with limits
    User(UserArgs),
    /// Make a token that lets somebody in for some hours, or end all tokens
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
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    let cli = arguments::try_parse(arguments.clone()).unwrap_or_else(|error| name_variable(error, &arguments).exit());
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
    let is_typed = |argument: &OsString| argument.to_string_lossy().split('=').next() == Some(&option);
    if let Some(variable) = variable_of(&Cli::command(), &option).filter(|_| !arguments.iter().any(is_typed)) {
        error.insert(ContextKind::InvalidArg, ContextValue::String(variable));
    }
    error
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

fn print_json(value: &impl serde::Serialize) -> Result<()> {
    let text = serde_json::to_string_pretty(value).map_err(CommandError::failure)?;
    print(format!("{}\n", printable::json(text)).as_bytes())
}

/// Starts logging for the process. Lines are written above `bar`, so that they do not break it.
pub fn start_logging(config: &LogConfig, bar: &Bar) -> Result<()> {
    let filter = EnvFilter::try_new(&config.filter)
        .map_err(|error| CommandError::usage(format!("the log filter {:?}: {error}", config.filter)))?;
    let writer = AboveBar { bar: bar.bar.clone(), is_json: config.json };
    // An error message about a lost line would go to the same closed output, and end the program.
    let builder = tracing_subscriber::fmt().with_env_filter(filter).with_writer(writer).log_internal_errors(false);
    // A second start in one process, as in tests, keeps the first subscriber.
    let _ = match config.json {
        true => builder.json().try_init(),
        false => builder
            .fmt_fields(safe_fields())
            .with_ansi(is_capable(&io::stderr()) && arguments::variable("NO_COLOR").is_none())
            .with_target(false)
            .try_init(),
    };
    Ok(())
}

/// The same for a command that only reports warnings. Returns its progress bar, which stays hidden if the output is JSON.
pub fn start_for_command(json: bool) -> Result<Bar> {
    let bar = Bar::new(json);
    start_logging(&LogConfig { filter: "warn".to_owned(), json: false }, &bar)?;
    Ok(bar)
}

/// Writes fields in their usual form, but as one line without control characters, whatever an event quotes.
/// (tracing-subscriber only cleans the message.)
fn safe_fields() -> impl for<'writer> FormatFields<'writer> + 'static {
    debug_fn(write_field).delimited(" ")
}

fn write_field(writer: &mut Writer<'_>, field: &Field, value: &dyn fmt::Debug) -> fmt::Result {
    let value = printable::one_line(&format!("{value:?}"));
    match field.name() {
        "message" => writer.write_str(&value),
        // The name in italics, and a faint `=`.
        name if writer.has_ansi_escapes() => write!(writer, "\u{1b}[3m{name}\u{1b}[0m\u{1b}[2m=\u{1b}[0m{value}"),
        name => write!(writer, "{name}={value}"),
    }
}

/// Writes lines above the progress bar. If nobody reads the output any more, lines are lost and the node continues.
#[derive(Clone)]
struct AboveBar {
    bar: ProgressBar,
    is_json: bool,
}

impl<'a> MakeWriter<'a> for AboveBar {
    type Writer = AboveBar;

    fn make_writer(&'a self) -> AboveBar {
        self.clone()
    }
}

impl Write for AboveBar {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        match std::str::from_utf8(bytes) {
            Ok(event) if self.is_json => self.write_above(printable::json(event.to_owned()).as_bytes()),
            _ => self.write_above(bytes),
        }?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Lossy(io::stderr()).flush()
    }
}

impl AboveBar {
    fn write_above(&self, event: &[u8]) -> io::Result<()> {
        self.bar.suspend(|| Lossy(io::stderr()).write_all(event))
    }
}

/// Time between log lines without a terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(10);

/// A progress bar. All clones are the same bar.
#[derive(Clone)]
pub struct Bar {
    bar: ProgressBar,
    terminal: bool,
    last_line: Arc<Mutex<Option<Instant>>>,
}

impl Bar {
    /// A hidden bar. It is never shown without a terminal, or if the output is for programs.
    pub fn new(for_machines: bool) -> Self {
        let terminal = is_capable(&io::stderr()) && !for_machines;
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::hidden());
        let style = ProgressStyle::with_template("{msg} {wide_bar} {pos}/{len} {eta}");
        bar.set_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
        Self { bar, terminal, last_line: Arc::new(Mutex::new(None)) }
    }

    pub fn set(&self, what: &'static str, done: u64, total: u64) {
        if self.terminal {
            if self.bar.is_hidden() {
                self.bar.set_draw_target(ProgressDrawTarget::stderr());
            }
            self.bar.set_message(what);
            self.bar.set_length(total);
            self.bar.set_position(done);
            return;
        }
        let mut last = lock(&self.last_line);
        if last.is_none_or(|last| last.elapsed() >= LINE_INTERVAL) {
            *last = Some(Instant::now());
            tracing::info!(done, total, "{what}");
        }
    }

    pub fn clear(&self) {
        if self.terminal {
            self.bar.finish_and_clear();
            self.bar.set_draw_target(ProgressDrawTarget::hidden());
            self.bar.reset();
        }
        *lock(&self.last_line) = None;
    }
}

#[cfg(test)]
mod tests;
