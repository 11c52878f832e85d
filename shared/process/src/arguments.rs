//! Reads the command line and the environment in the same way for every program. An empty variable counts as unset, and
//! errors quote no characters that could control the terminal. If an office program has changed hyphens into a dash, or
//! a text begins with a hyphen like an option, they say what to type.

use std::any::TypeId;
use std::env;
use std::ffi::OsString;
use std::io::{self, IsTerminal};
use std::path::PathBuf;
use std::process;

use clap::builder::{OsStr, PathBufValueParser, Resettable, StyledStr, TypedValueParser};
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgMatches, Command, CommandFactory, Error, FromArgMatches, Parser, ValueHint};
use clap_complete::Shell;
use tally_primitives::parsing::printable::{is_misleading, one_line};
use tally_primitives::parsing::text::plain_hyphen;

use crate::failure::{Failure, USAGE};
use crate::{help, home, shell, spelling, tally};

/// Reads this process's command line. Wrong usage ends the program with code 2, and `--help` with code 0.
pub fn parse<C: Parser>() -> C {
    parse_from(env::args_os())
}

/// The same for a command line that begins with the program's name.
pub fn parse_from<C: Parser>(arguments: impl IntoIterator<Item = OsString>) -> C {
    try_parse(arguments).unwrap_or_else(|error| exit(&error))
}

/// Ends the program after wrong usage or `--help`. On a terminal, wrong usage looks like every other error, and an
/// unknown command always does.
pub fn exit(error: &Error) -> ! {
    if !error.use_stderr() {
        error.exit();
    }

    let message = if is_help(error) { "a command or an argument is missing".to_owned() } else { problem(error) };
    let failure = Failure::new(USAGE, message, Some(advice(error)));

    let is_ours = io::stderr().is_terminal() || error.kind() == ErrorKind::InvalidSubcommand;
    if is_ours && !is_help(error) {
        failure.print();
    } else {
        let _ = error.print();
        failure.print_json();
    }
    process::exit(error.exit_code())
}

/// What is wrong with a command line, as one line.
pub fn problem(error: &Error) -> String {
    // clap offers the message only as the first paragraph of the whole text. An error from `Command::error` or
    // `Error::raw` has no context from which we could build it.
    let text = error.render().to_string();
    let paragraph: Vec<&str> = text.lines().map(str::trim).take_while(|line| !line.is_empty()).collect();

    let line = one_line(&paragraph.join(" "));
    line.strip_prefix("error: ").unwrap_or(&line).to_owned()
}

/// After an unknown command, the advice ends with the everyday commands.
fn advice(error: &Error) -> String {
    let tip = tip(error);
    match error.get(ContextKind::Custom) {
        Some(ContextValue::Strings(rows)) => format!("{tip}. The everyday commands are:\n  {}", rows.join("\n  ")),
        _ => tip,
    }
}

/// Adds the everyday commands of the level at which a command is unknown. The error's usage names that level.
fn with_everyday_commands(all: &Command, mut error: Error) -> Error {
    if error.kind() != ErrorKind::InvalidSubcommand {
        return error;
    }

    let command = failed_command(&error).unwrap_or_default();
    let level = command.split(' ').fold(all, |level, word| level.find_subcommand(word).unwrap_or(level));
    let rows = help::everyday_commands(level);
    if !rows.is_empty() {
        error.insert(ContextKind::Custom, ContextValue::Strings(rows));
    }
    error
}

/// A similar command, option or value if there is one, else the help of the command.
fn tip(error: &Error) -> String {
    if let Some(tip) = similar_word(error).or_else(|| misplaced_word(error)) {
        return tip;
    }

    match failed_command(error) {
        Some(command) => format!("`{command} --help` shows what the command accepts"),
        None => "add --help to see what the command accepts".to_owned(),
    }
}

/// The tip about a command, option or value that is similar to a mistyped one.
pub fn similar_word(error: &Error) -> Option<String> {
    let kinds = [
        (ContextKind::SuggestedSubcommand, "subcommand"),
        (ContextKind::SuggestedArg, "argument"),
        (ContextKind::SuggestedValue, "value"),
    ];

    kinds.into_iter().find_map(|(kind, noun)| match error.get(kind)? {
        ContextValue::Strings(words) if words.len() > 1 => {
            Some(format!("some similar {noun}s exist: '{}'", words.join("', '")))
        }
        word => Some(format!("a similar {noun} exists: '{word}'")),
    })
}

/// The tip about an option that belongs after a subcommand, or about a subcommand after `--`.
///
/// clap has these only as sentences, in one list with its advice on how to pass a word as a value.
fn misplaced_word(error: &Error) -> Option<String> {
    let ContextValue::StyledStrs(tips) = error.get(ContextKind::Suggested)? else { return None };
    tips.iter().map(ToString::to_string).find(|tip| tip.contains("exist"))
}

/// The command that the error's usage is about, such as `wallet send`.
fn failed_command(error: &Error) -> Option<String> {
    let text = match error.get(ContextKind::Usage) {
        Some(usage) => usage.to_string(),
        // An error from `Command::error` has no context, but its text includes the usage.
        None => error.render().to_string(),
    };

    let usage = text.lines().find_map(|line| line.strip_prefix("Usage: "))?;
    Some(command_in(usage))
}

/// Reads a command line that begins with the program's name.
pub fn try_parse<C: Parser>(arguments: impl IntoIterator<Item = OsString>) -> Result<C, Error> {
    let arguments: Vec<OsString> = arguments.into_iter().collect();
    checked(C::command, &arguments, |arguments| read::<C>(arguments))
}

/// Reads a command line whose description is built at run time.
pub fn matches(command: &Command, arguments: &[OsString]) -> Result<ArgMatches, Error> {
    checked(
        || command.clone(),
        arguments,
        |arguments| with_value_rules(command.clone()).try_get_matches_from(arguments),
    )
}

/// A variable of the environment, unless it is empty.
pub fn variable(name: &str) -> Option<OsString> {
    env::var_os(name).filter(|value| !value.is_empty())
}

/// Building a description takes milliseconds, so `describe` is called only for help and errors.
fn checked<T>(
    describe: impl Fn() -> Command,
    arguments: &[OsString],
    read: impl Fn(&[OsString]) -> Result<T, Error>,
) -> Result<T, Error> {
    if let Some(error) = find_dash(&describe, arguments) {
        return Err(error);
    }
    match read(arguments) {
        Err(error) if is_help(&error) => Err(help_for(describe(), arguments).unwrap_or(error)),
        result => result.map_err(|error| {
            let error = harmless(arguments, error, |clean| read(clean).err());
            let mut command = describe();
            let error = with_everyday_commands(&command, without_wrong_tips(error));
            explain_hyphen(&mut command, arguments, error)
        }),
    }
}

fn is_help(error: &Error) -> bool {
    matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand)
}

/// The help that a command line asks for, in our layout. Other command lines do not pay for laying it out.
fn help_for(command: Command, arguments: &[OsString]) -> Option<Error> {
    help::laid_out(prepared(command), arguments, help::width()).try_get_matches_from(arguments).err().filter(is_help)
}

fn read<C: Parser>(arguments: &[OsString]) -> Result<C, Error> {
    let mut command = with_value_rules(<C as CommandFactory>::command());
    let mut matches = command.try_get_matches_from_mut(arguments)?;
    <C as FromArgMatches>::from_arg_matches_mut(&mut matches).map_err(|error| error.format(&mut command))
}

/// Adapts a description: empty variables count as unset, `~` works in paths, and help texts name typed commands.
pub fn prepared(command: Command) -> Command {
    let command = with_value_rules(command);
    if tally::is_this_process() { with_typed_commands(command) } else { command }
}

/// The part of [`prepared`] that reading a command line needs. The help texts would take longer than all else.
fn with_value_rules(command: Command) -> Command {
    command.mut_args(prepared_argument).mut_subcommands(with_value_rules)
}

/// The script that completes a program's commands in this shell.
pub fn completions(shell: Shell, command: Command, program: &str) -> Vec<u8> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut prepared(command), program, &mut script);
    script
}

/// Changes the commands in help texts so that they work where `tally` is the only program.
fn with_typed_commands(command: Command) -> Command {
    let about = typed(command.get_about());
    let long_about = typed(command.get_long_about());
    let after_help = typed(command.get_after_help());
    let after_long_help = typed(command.get_after_long_help());
    let command = command.about(about).long_about(long_about).after_help(after_help).after_long_help(after_long_help);

    let command = command.mut_args(|argument| {
        let help = typed(argument.get_help());
        let long_help = typed(argument.get_long_help());
        argument.help(help).long_help(long_help)
    });
    command.mut_subcommands(with_typed_commands)
}

fn typed(text: Option<&StyledStr>) -> Resettable<StyledStr> {
    text.map(|text| StyledStr::from(tally::examples_in(&text.to_string()))).into()
}

fn prepared_argument(argument: Arg) -> Arg {
    let is_empty = argument.get_env().and_then(env::var_os).is_some_and(|value| value.is_empty());
    let argument = if is_empty { argument.env(Resettable::<OsStr>::Reset) } else { argument };
    // Without this hint bash splits file names at spaces.
    let is_free = argument.get_action().takes_values() && argument.get_possible_values().is_empty();
    let argument = if is_free { argument.value_hint(ValueHint::FilePath) } else { argument };
    if argument.get_value_parser().type_id() == TypeId::of::<PathBuf>() {
        return argument.value_parser(PathBufValueParser::new().map(|path| home::expand(&path)));
    }
    argument
}

/// Makes an error safe to print. clap repeats arguments as they are, and people copy arguments from pages and mails.
fn harmless(arguments: &[OsString], error: Error, read_again: impl Fn(&[OsString]) -> Option<Error>) -> Error {
    if !arguments.iter().any(|argument| argument.to_string_lossy().contains(is_misleading)) {
        return error;
    }
    let clean: Vec<OsString> = arguments.iter().map(|argument| one_line(&argument.to_string_lossy()).into()).collect();
    read_again(&clean).unwrap_or_else(|| {
        // Without those characters the arguments are valid, so the text itself is cleaned. It ends with clap's advice.
        let text = error.render().to_string();
        let text = text.trim_end();
        let (message, advice) = text.rsplit_once("\n\n").unwrap_or((text, ""));
        let message = one_line(message);
        let message = message.strip_prefix("error: ").unwrap_or(&message);
        Error::raw(error.kind(), format!("{message}\n\n{}\n", one_line(advice)))
    })
}

/// Removes tips about commands and options that only share some letters with the typed one, such as `--token-file`
/// for `--to`.
fn without_wrong_tips(mut error: Error) -> Error {
    let Some(typed) = error.get(ContextKind::InvalidArg).or(error.get(ContextKind::InvalidSubcommand)) else {
        return error;
    };
    let typed = typed.to_string();
    let is_meant = |name: &str| spelling::may_mean(typed.trim_start_matches('-'), name.trim_start_matches('-'));

    if let Some(ContextValue::Strings(mut commands)) = error.remove(ContextKind::SuggestedSubcommand) {
        commands.retain(|command| is_meant(command));
        if !commands.is_empty() {
            error.insert(ContextKind::SuggestedSubcommand, ContextValue::Strings(commands));
        }
    }

    // clap has the option of a subcommand only in a sentence: "'send --yes' exists".
    if let Some(ContextValue::StyledStrs(mut tips)) = error.remove(ContextKind::Suggested) {
        let option_in = |tip: &str| Some(tip.strip_suffix("' exists")?.rsplit(' ').next()?.to_owned());
        tips.retain(|tip| option_in(&tip.to_string()).is_none_or(|option| is_meant(&option)));
        if !tips.is_empty() {
            error.insert(ContextKind::Suggested, ContextValue::StyledStrs(tips));
        }
    }

    if error.get(ContextKind::SuggestedArg).is_some_and(|option| !is_meant(&option.to_string())) {
        error.remove(ContextKind::SuggestedArg);
        // The usage has the suggested option, too.
        if let Some(usage) = error.remove(ContextKind::Usage) {
            let usage = format!("{} [OPTIONS]", command_in(&usage.to_string()));
            error.insert(ContextKind::Usage, ContextValue::StyledStr(usage.into()));
        }
    }
    error
}

/// A line of usage up to its first option or argument.
fn command_in(usage: &str) -> String {
    let words = usage.split(' ').take_while(|word| !word.starts_with(['[', '<', '-']));
    words.collect::<Vec<_>>().join(" ")
}

/// The error for an option that begins with a dash. Without it, the option could pass for a text or a file name.
fn find_dash(describe: impl Fn() -> Command, arguments: &[OsString]) -> Option<Error> {
    let message = before_end(arguments).skip(1).find_map(|option| {
        let typed = option.split('=').next().unwrap_or_default();
        let name = typed.chars().map(plain_hyphen).collect::<String>();
        let name = format!("--{}", name.strip_prefix('-')?.trim_start_matches('-'));
        let is_changed = !typed.starts_with("--") && !typed.is_ascii() && find_option(&describe(), &name).is_some();
        is_changed.then(|| format!("'{typed}' begins with a dash: type {name} with two hyphens"))
    })?;
    Some(describe().error(ErrorKind::UnknownArgument, message))
}

/// A better error for a text or a number that begins with a hyphen, if there is one.
fn explain_hyphen(command: &mut Command, arguments: &[OsString], error: Error) -> Error {
    if error.kind() != ErrorKind::UnknownArgument {
        return error;
    }
    let words: Vec<String> = before_end(arguments).collect();
    let unknown = error.get(ContextKind::InvalidArg).map(ToString::to_string);

    let message = words.windows(2).find_map(|pair| {
        let [before, text] = pair else { return None };
        let takes_value = find_option(command, before).is_some_and(|option| option.get_action().takes_values());

        // clap reads -50 as the options -5 and -0.
        if is_negative_number(text) && unknown.as_ref().is_some_and(|option| text.starts_with(option)) {
            return Some(match takes_value {
                true => format!(
                    "'{text}' is negative: if {before} should really get that, type {before}={}",
                    shell::word(text)
                ),
                false => format!("'{text}' is negative: write an amount or a number without the minus sign"),
            });
        }

        let is_text = text.contains(' ') || (!text.starts_with("--") && text.contains(char::is_alphabetic));
        if !text.starts_with('-') || !is_text || find_option(command, text).is_some() {
            return None;
        }
        match takes_value {
            true => Some(format!(
                "{before} needs an equals sign before a value that begins with a hyphen: type {before}={}",
                shell::word(text)
            )),
            false if text.contains(' ') => {
                Some(format!("a text that begins with a hyphen needs -- before it: type -- {}", shell::word(text)))
            }
            false => None,
        }
    });
    message.map_or(error, |message| command.error(ErrorKind::UnknownArgument, message))
}

/// Also with a unit, as in `-50notch`.
fn is_negative_number(word: &str) -> bool {
    let digits = word.strip_prefix("-.").or(word.strip_prefix('-'));
    digits.is_some_and(|digits| digits.starts_with(|first: char| first.is_ascii_digit()) && !digits.contains(' '))
}

/// The arguments before `--`, after which there are no options. They are safe to print.
fn before_end(arguments: &[OsString]) -> impl Iterator<Item = String> {
    arguments.iter().take_while(|argument| *argument != "--").map(|argument| one_line(&argument.to_string_lossy()))
}

/// The option of the command, or of one of its subcommands, that is typed like this.
fn find_option<'a>(command: &'a Command, typed: &str) -> Option<&'a Arg> {
    let is_named = |argument: &&Arg| {
        argument.get_long().is_some_and(|long| typed.strip_prefix("--") == Some(long))
            || argument.get_short().is_some_and(|short| typed.strip_prefix('-') == Some(short.encode_utf8(&mut [0; 4])))
    };
    let own = command.get_arguments().find(is_named);
    own.or_else(|| command.get_subcommands().find_map(|subcommand| find_option(subcommand, typed)))
}

#[cfg(test)]
mod tests;
