//! The commands of `tally` itself: help, version, completions, and `generate`, which only packages need: it writes manual
//! pages and completions to files. These contain no dates and no paths, so the same program always writes the same
//! bytes.

use std::ffi::OsString;
use std::fmt::Write as _;
use std::fs;
use std::io::{self, ErrorKind, Write as _};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::LazyLock;

use clap::builder::{Resettable, StyledStr};
use clap::{Arg, ArgMatches, Command, CommandFactory, FromArgMatches, value_parser};
use clap_complete::Shell;
use clap_mangen::Man;
use clap_mangen::roff::{Roff, roman};
use tally_process::tally::TALLY;
use tally_process::{arguments, help, lines};
use tally_wallet::show::{self, ShowArgs};

const EXAMPLES: &str = "\
Examples:
  tally testnet up                 start a network and its page
  tally wallet send bob 12.5       pay Bob from Alice's wallet
  tally testnet attack --auto      run a 51 % attack on a network of its own
  tally miner bench                measure your hash rate
  tally node --network devnet      start a node of the development network
  tally help wallet send           explain a command
  tally completions bash > ~/.local/share/bash-completion/completions/tally

A link to tally with the name miner, node, testnet or wallet starts that program.";

static VERSION: LazyLock<String> = LazyLock::new(|| {
    let mut text = concat!(env!("CARGO_PKG_VERSION"), "\ncommit ", env!("TALLY_COMMIT")).to_owned();
    for (format, version) in tally_node::commands::FORMATS.into_iter().chain(tally_wallet::FORMATS) {
        // Writing into a text cannot fail.
        let _ = write!(text, "\n{format} {version}");
    }
    text
});

/// The command line with all commands of all programs, for help, completions and manual pages.
pub fn command() -> Command {
    let shell =
        Arg::new("shell").value_name("SHELL").help("The shell").required(true).value_parser(value_parser!(Shell));
    Command::new(TALLY)
        .about("Tallystick: node, wallet, miner and local testnet in one program")
        .version(VERSION.as_str())
        .after_help(EXAMPLES)
        .subcommand_required(true)
        .arg_required_else_help(true)
        .subcommands([
            tally_testnet::commands::Args::command(),
            tally_wallet::args::Arguments::command(),
            ShowArgs::command(),
            tally_node::commands::Cli::command(),
            tally_miner::program::args::Cli::command(),
        ])
        .subcommand(Command::new("completions").about("Print completions of all commands for a shell").arg(shell))
}

/// Runs the commands of `tally` itself. Wrong usage and `--help` end the process.
pub fn main(arguments: &[OsString]) -> ExitCode {
    let all = command().subcommand(generate_command());
    let matches = arguments::matches(&all, arguments).unwrap_or_else(|error| arguments::exit(&error));
    let done = match matches.subcommand() {
        Some(("completions", matches)) => {
            matches.get_one::<Shell>("shell").map_or(Ok(()), |shell| print_completions(*shell))
        }
        Some(("show", matches)) => {
            return show::main(
                &ShowArgs::from_arg_matches(matches).unwrap_or_else(|error| arguments::exit(&error)),
                arguments,
                tally_testnet::commands::describe_network,
            );
        }
        Some(("generate", matches)) => generate(matches),
        // The commands of the programs do not get here.
        _ => Ok(()),
    };
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            lines::failure(&error, None);
            ExitCode::FAILURE
        }
    }
}

fn print_completions(shell: Shell) -> Result<(), String> {
    match io::stdout().write_all(&arguments::completions(shell, command(), TALLY)) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => Err(format!("cannot write to standard output: {error}")),
        _ => Ok(()),
    }
}

/// These shells read completions from a directory of the system.
const SHELLS: [Shell; 3] = [Shell::Bash, Shell::Fish, Shell::Zsh];

/// Help does not show this command, because only packages need it.
fn generate_command() -> Command {
    let directory = || {
        let directory =
            Arg::new("directory").value_name("DIR").help("Directory for the files; it is made if it does not exist");
        directory.required(true).value_parser(value_parser!(PathBuf))
    };
    Command::new("generate")
        .about("Write manual pages and completions for packages")
        .hide(true)
        .subcommand_required(true)
        .arg_required_else_help(true)
        .subcommand(Command::new("man").about("Write manual pages of all commands").arg(directory()))
        .subcommand(Command::new("completions").about("Write completions for bash, fish and zsh").arg(directory()))
}

fn generate(matches: &ArgMatches) -> Result<(), String> {
    let Some((what, matches)) = matches.subcommand() else {
        return Ok(());
    };
    let Some(directory) = matches.get_one::<PathBuf>("directory") else {
        return Ok(());
    };
    let write = if what == "man" { write_manual } else { write_completions };
    let written = fs::create_dir_all(directory).and_then(|()| write(directory));
    written.map_err(|error| format!("cannot write into {}: {error}", directory.display()))
}

fn write_completions(directory: &Path) -> io::Result<()> {
    SHELLS.into_iter().try_for_each(|shell| {
        clap_complete::generate_to(shell, &mut arguments::prepared(command()), TALLY, directory)?;
        Ok(())
    })
}

/// Writes a page for each command that help lists.
fn write_manual(directory: &Path) -> io::Result<()> {
    // `tally --version` prints several lines, but a page has space for only one.
    let all = arguments::prepared(command()).version(env!("CARGO_PKG_VERSION"));
    let mut all = all.disable_help_subcommand(true);
    all.build();
    write_pages(&all, directory)
}

fn write_pages(command: &Command, directory: &Path) -> io::Result<()> {
    let name = command.get_display_name().unwrap_or_else(|| command.get_name());
    fs::write(directory.join(format!("{name}.1")), page(command)?)?;
    command
        .get_subcommands()
        .filter(|command| !command.is_hide_set())
        .try_for_each(|command| write_pages(command, directory))
}

/// A manual page indents its text, and is usually read in 80 columns.
const NOTES_WIDTH: usize = 72;

fn page(command: &Command) -> io::Result<Vec<u8>> {
    let notes = command.get_after_long_help().or_else(|| command.get_after_help()).map(ToString::to_string);
    let nothing = || Resettable::<StyledStr>::Reset;
    let command = command.clone().after_help(nothing()).after_long_help(nothing());
    let mut page = Vec::new();
    let source = concat!("Tallystick ", env!("CARGO_PKG_VERSION"));
    // Without the quotation marks, the next field would take the place of the empty date.
    Man::new(command).date("\"\"").source(source).manual("Tallystick").render(&mut page)?;
    if let Some(notes) = notes {
        as_written(&help::notes(&notes, NOTES_WIDTH)).to_writer(&mut page)?;
    }
    Ok(page)
}

/// Keeps the line breaks of examples and notes. Elsewhere, manual pages fill their lines.
fn as_written(notes: &str) -> Roff {
    let examples = notes.strip_prefix("Examples:\n");
    let mut section = Roff::new();
    section.control("SH", [if examples.is_some() { "EXAMPLES" } else { "NOTES" }]).control("nf", []);
    for line in examples.unwrap_or(notes).lines() {
        section.text([roman(line)]);
    }
    section.control("fi", []);
    section
}

#[cfg(test)]
mod tests;
