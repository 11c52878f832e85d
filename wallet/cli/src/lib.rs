//! The program `wallet`: it parses the command line, runs the command, and prints the result. `tally` runs it too. The
//! library may not import anything from here.
//!
//! This file has `main`. Each module imports only from those before it in this table.
//!
//! | modules | what |
//! |---|---|
//! | `notices` | writes warnings and progress to standard error |
//! | `table`, `flow`, [`formats`] | tables; the drawing of a transaction; text files and QR codes |
//! | `error` | every failure of the program |
//! | `saved_output` | finds a phrase, a transaction or a policy in what a command has printed |
//! | [`prompt`] | asks questions |
//! | `advice` | every advised command that names an order or a txid |
//! | `event_printer` | the words for the library's events, such as a payment that has left the mempool |
//! | [`options`], `context` | the options that commands share, as typed; the settings that follow from them |
//! | `deadlines` | does what is urgent for swaps and channels, before the command itself |
//! | `person` | the wallets of a local testnet's people |
//! | `recipients`, `spreadsheet`, [`ids`] | read recipients, CSV files and short ids |
//! | [`wait`], `outbid` | `--wait`; why a payment waits, and how to pay more |
//! | `hints`, `kinds` | what to do after an error; its kind, its facts and its exit code, for scripts |
//! | [`commands`], [`show`] | one file for each command; `tally show` |
//! | [`args`] | the list of all commands, and the function that runs each |
//! | `local` | whose wallet a command means beside a local testnet |

#![warn(clippy::print_stdout, clippy::print_stderr, reason = "use tally_process::lines")]

mod advice;
pub mod args;
pub mod commands;
mod context;
mod deadlines;
mod error;
mod event_printer;
mod flow;
pub mod formats;
mod hints;
pub mod ids;
mod kinds;
mod local;
mod notices;
pub mod options;
mod outbid;
mod person;
pub mod prompt;
mod recipients;
mod saved_output;
pub mod show;
mod spreadsheet;
mod table;
pub mod wait;

use std::ffi::OsString;
use std::io;
use std::process::ExitCode;

use advice::for_wallet;
use args::{Arguments, Command};
use clap::error::ErrorKind;
use clap::{Arg, Args, CommandFactory};
use commands::Printed;
use options::{Global, parse_send_amount};
use tally_primitives::parsing::printable::one_line;
use tally_process::failure::{self, Failure};
use tally_process::secret_output::SecretOutput;
use tally_process::system::forbid_core_dumps;
use tally_process::{arguments, lines, shell};
use tally_wallet_library::files::{state_file, wallet_file};

pub use context::{ConfigError, Context, ContextError, command_for};
pub use error::{ProgramError, Result};
pub use kinds::Kind;
pub use notices::Notices;

/// The newest versions of the files that this program writes. It reads older ones too.
pub const FORMATS: [(&str, u64); 2] =
    [("wallet file", wallet_file::VERSION), ("contract file", state_file::VERSION as u64)];

/// Runs a command line, which begins with the program's name.
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    tally_process::threads::exit_when_refused();
    // Before the first secret is read: no core dump may contain one.
    forbid_core_dumps();
    let output = SecretOutput::stdout();

    let mut words: Vec<OsString> = arguments.into_iter().collect();
    failure::choose_format(&words);
    let parsed = arguments::try_parse::<Arguments>(words.clone()).or_else(|error| {
        words = local::name_as_option(error, &words)?;
        arguments::try_parse::<Arguments>(words.clone())
    });
    let arguments = match parsed {
        Ok(arguments) => arguments,
        Err(error) => return wrong_usage(&error, &words),
    };
    let typed = context::command_with(context::wallet_named(&arguments.global), arguments.global.node.as_deref());
    let mut credentials = context::typed_credentials(&arguments.global);
    let context = match local::context_for(&arguments.command, arguments.global, &Notices::default()) {
        Ok(context) => context,
        Err(error) => return kinds::report(&explain(&error, &typed, &words)),
    };
    credentials.extend(context.credentials_in_settings());

    // Advice about an order names the wallet even if the owner did not.
    let advised = context.command();
    let fail = |error: &ProgramError| {
        let failure = explain(error, if error.is_about_order() { &advised } else { &typed }, &words);
        kinds::report(&Failure { kind: failure.kind.with_credentials(&credentials), ..failure })
    };
    match args::run_command(&context, arguments.command) {
        Ok(mut printed) => {
            if printed.has_secret {
                output.close_to_others();
            }

            let command = with_typed_options(&advised, &words);
            let written = commands::write_result(&mut io::stdout().lock(), &printed.for_stdout(&command));
            // A caller that has died does not learn the exit code either.
            let is_unread = written.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::BrokenPipe);
            if !is_unread || printed.has_early_report {
                printed.note_printed();
            }

            match (check_printing(written, &printed), &printed.doubt) {
                (Ok(()), None) => ExitCode::SUCCESS,
                (Err(problem), None) => kinds::report(&Failure::new(Kind::Io, problem, None)),
                // The doubt gives the kind, because it says whether money may have left.
                (checked, Some(doubt)) => {
                    if let Err(problem) = checked {
                        lines::failure(&problem, None);
                    }
                    fail(doubt)
                }
            }
        }
        Err(error) => fail(&error),
    }
}

/// Runs a parsed command line within this process, and returns its result instead of printing it.
pub fn run(arguments: Arguments, notices: &Notices) -> Result<Printed> {
    let context = local::context_for(&arguments.command, arguments.global, notices)?;
    args::run_command(&context, arguments.command)
}

/// Adds the other options of this command line that say how to open the wallet and how to reach its network.
fn with_typed_options(command: &str, words: &[OsString]) -> String {
    let global = Global::augment_args(clap::Command::new("wallet"));
    let with_values = global.get_arguments().filter(|option| option.get_action().takes_values());

    let mut command = command.to_owned();
    let mut words = words.to_vec();
    for name in with_values.filter_map(Arg::get_long).filter(|name| !["wallet", "node"].contains(name)) {
        while let Some(value) = shell::take_option(&mut words, &format!("--{name}")) {
            command.push_str(&format!(" --{name} {}", shell::word(value)));
        }
    }
    command
}

/// Adds the hints, whose commands begin with `command`.
fn explain(error: &ProgramError, command: &str, words: &[OsString]) -> Failure<Kind> {
    let hint = error.hint_for_command(|name| takes_option(words, name)).map(|hint| for_wallet(&hint, command));
    let hints =
        Vec::from_iter(local::other_testnets(error, words).into_iter().chain(local::hint(error, words).or(hint)));
    error.failure(Some(hints.join("\n  ")).filter(|hint| !hint.is_empty()))
}

/// Whether the command of this command line has the option `--NAME`, or an argument such as `AMOUNT|NAME`.
fn takes_option(words: &[OsString], name: &str) -> bool {
    let mut command = &Arguments::command();
    let Ok(matches) = arguments::matches(command, words) else { return true };

    let mut options: Vec<&Arg> = command.get_arguments().collect();
    let mut matches = &matches;
    while let Some((word, inner)) = matches.subcommand()
        && let Some(subcommand) = command.find_subcommand(word)
    {
        options.extend(subcommand.get_arguments());
        command = subcommand;
        matches = inner;
    }

    let mut value_names = options.iter().filter_map(|option| option.get_value_names()).flatten();
    let is_value = value_names.any(|value_name| value_name.ends_with(&format!("|{name}")));
    is_value || options.iter().any(|option| option.get_long() == Some(name))
}

/// Returns the message if a result that was not printed makes the command fail.
fn check_printing(written: io::Result<()>, printed: &Printed) -> Result<(), String> {
    match (written, &printed.done) {
        (Ok(()), _) => Ok(()),
        // With an error, a script would pay again.
        (Err(error), Some(done)) => {
            lines::say(&format!("{done}\nwarning: the result cannot be printed: {error}"));
            Ok(())
        }
        // The reader has seen enough: `wallet history | head -1`.
        (Err(error), None) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        (Err(error), None) => Err(format!("cannot print the result: {error}")),
    }
}

/// Prints help as it is. Of a mistake it prints only the first paragraph, as one line.
fn wrong_usage(error: &clap::Error, words: &[OsString]) -> ExitCode {
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {
            let _ = error.print();
            ExitCode::SUCCESS
        }
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => arguments::exit(error),
        ErrorKind::InvalidSubcommand if local::usage_hint(error, words).is_none() => arguments::exit(error),
        _ => {
            let hint = hint_for_send_syntax(words).or_else(|| local::usage_hint(error, words));
            let hint = match hint.or_else(|| arguments::similar_word(error)) {
                Some(hint) => one_line(&hint),
                None => "`wallet --help` and `wallet COMMAND --help` list all commands and options".to_owned(),
            };
            kinds::report(&Failure::new(Kind::Usage, arguments::problem(error), Some(hint)))
        }
    }
}

/// The hint for `wallet send 5 --to bob` and `wallet send --to bob --amount 5`. `words` is the command line.
fn hint_for_send_syntax(words: &[OsString]) -> Option<String> {
    let mut words = words.to_vec();
    let to = shell::take_option(&mut words, "--to");
    let amount = shell::take_option(&mut words, "--amount");
    let send = words.iter().position(|word| word == "send").filter(|_| to.is_some() || amount.is_some())?;

    if let Some(to) = to {
        words.insert(send + 1, to.into());
    }
    words.extend(amount.map(OsString::from));

    // People paste hints, so it must be clear who gets how much.
    let is_one_payment = |arguments: Arguments| match arguments.command {
        Command::Send(send) => matches!(&send.recipients[..], [_, amount] if parse_send_amount(amount).is_ok()),
        _ => false,
    };
    let command = match arguments::try_parse(words.clone()).is_ok_and(is_one_payment) {
        true => Vec::from_iter(words.iter().skip(1).map(shell::word)).join(" "),
        false => "send RECIPIENT AMOUNT".to_owned(),
    };
    Some(format!("the recipient and the amount need no option: `wallet {command}`"))
}

#[cfg(test)]
mod tests;
