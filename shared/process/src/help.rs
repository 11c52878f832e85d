//! The layout of `-h` and `--help`, the same for every program. clap cannot group commands, and it would wrap examples
//! like prose.
//!
//! `--help` has everything. `-h` fits on a screen: it has the first clause of each description, and only the names of
//! options under a heading and of commands after the first group.
//!
//! Write the notes of a command (`after_help`) without wrapping them. A line is a paragraph. A line that begins with two
//! spaces is a row of a table, such as an example, and two more spaces begin its description.

use std::env;
use std::ffi::OsString;
use std::path::Path;

use clap::builder::styling::Style;
use clap::{Arg, Command};
use tally_primitives::parsing::printable::one_line;

use crate::table::Table;
use crate::tally::{PROGRAMS, TALLY};
use crate::terminal::Size;
use crate::wrap::fill_lines;

/// Headings, each with the names of its commands or long options. Help lists them in this order.
pub type Groups = [(&'static str, &'static [&'static str])];

/// `-h` shows no examples that would make it longer than this.
const SCREEN_LINES: usize = 40;

/// The most examples in `-h`.
const FEW_EXAMPLES: usize = 4;

/// Puts each command into its group: `#[command(mut_subcommands = help::group_commands(GROUPS))]`.
pub fn group_commands(groups: &'static Groups) -> impl Fn(Command) -> Command {
    move |command| match find(groups, command.get_name()) {
        // A command has no field for its group. This one has no effect once the command has all its arguments, but it
        // means that no command may use it for its options: `group_options` does that.
        Some((order, heading)) => command.display_order(order).next_help_heading(heading),
        None => command,
    }
}

/// Puts options under their headings: `#[command(mut_args = help::group_options(GROUPS))]`. The others come first.
pub fn group_options(groups: &'static Groups) -> impl Fn(Arg) -> Arg {
    move |option| match option.get_long().and_then(|name| find(groups, name)) {
        Some((order, heading)) => option.display_order(order).help_heading(heading),
        None => option,
    }
}

fn find(groups: &Groups, name: &str) -> Option<(usize, &'static str)> {
    let all = groups.iter().flat_map(|(heading, names)| names.iter().map(move |name| (*heading, *name)));
    all.enumerate().find(|(_, (_, known))| *known == name).map(|(order, (heading, _))| (order, heading))
}

/// The number of columns for help. Very long lines are hard to read, so only `COLUMNS` can ask for them.
pub(crate) fn width() -> usize {
    let asked = env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    let of_terminal = || Size::of_any().map(|size| usize::from(size.columns).min(120));
    asked.or_else(of_terminal).unwrap_or(100).max(40)
}

/// The same description, for which clap prints our layout of the help that `arguments` ask for. They begin with the
/// program's name.
pub(crate) fn laid_out(command: Command, arguments: &[OsString], width: usize) -> Command {
    let name = arguments.first().and_then(|path| Path::new(path).file_name()).unwrap_or_default();
    let mut built = command.clone().bin_name(one_line(&name.to_string_lossy()));
    built.build();
    with_pages(command, &mut built, arguments, width)
}

/// Only a built command knows its usage and the options that it inherits, but clap ignores some changes to it.
fn with_pages(command: Command, built: &mut Command, arguments: &[OsString], width: usize) -> Command {
    let usage = built.render_usage().to_string();
    let (short, long) = (short_page(built, &usage, width), long_page(built, &usage, width));
    let command = command.help_template("{before-help}").term_width(0).before_help(short).before_long_help(long);
    command.mut_subcommands(|inner| {
        let is_named =
            arguments.iter().any(|word| word == inner.get_name() || inner.get_all_aliases().any(|alias| word == alias));
        match built.find_subcommand_mut(inner.get_name()).filter(|_| is_named) {
            Some(built) => with_pages(inner, built, arguments, width),
            None => inner,
        }
    })
}

/// Notes as `--help` shows them, without styles.
pub fn notes(text: &str, width: usize) -> String {
    let mut page = Page { lines: Vec::new(), width, heading: Style::new() };
    page.notes(text);
    page.lines.join("\n")
}

fn long_page(command: &Command, usage: &str, width: usize) -> String {
    let mut page = Page::begin(command, usage, width);
    for (heading, commands) in command_groups(command) {
        page.section(heading, &rows(&commands, |inner| (inner.get_name().to_owned(), about(inner))));
    }
    for (heading, arguments) in argument_groups(command) {
        page.section(heading, &argument_rows(&arguments, description));
    }
    if let Some(notes) = command.get_after_help() {
        page.lines.push(String::new());
        page.notes(&notes.to_string());
    }
    page.lines.join("\n")
}

fn short_page(command: &Command, usage: &str, width: usize) -> String {
    let mut page = Page::begin(command, usage, width);
    let mut more = Vec::new();
    for (index, (heading, commands)) in command_groups(command).into_iter().enumerate() {
        if index == 0 {
            page.section(heading, &rows(&commands, |inner| (inner.get_name().to_owned(), summary(&about(inner)))));
        } else {
            more.push((heading.to_owned(), commands.iter().map(|it| it.get_name()).collect::<Vec<_>>().join(", ")));
        }
    }
    page.section("More commands", &more);
    more.clear();
    for (heading, mut arguments) in argument_groups(command) {
        arguments.retain(|argument| !matches!(argument.get_long(), Some("help" | "version")));
        if arguments.iter().all(|argument| argument.get_help_heading().is_none()) {
            page.section(heading, &argument_rows(&arguments, short_description));
        } else {
            let names = arguments.iter().filter_map(|option| option.get_long()).map(|name| format!("--{name}"));
            more.push((heading.to_owned(), names.collect::<Vec<_>>().join(" ")));
        }
    }
    match &more[..] {
        [(heading, names)] => page.section(heading, &[(String::new(), names.clone())]),
        _ => page.section("More options", &more),
    }
    page.add_examples(command);
    page.lines.extend([String::new(), "--help explains everything.".to_owned()]);
    page.lines.join("\n")
}

/// The commands that `-h` describes, as the rows of a table.
pub(crate) fn everyday_commands(command: &Command) -> Vec<String> {
    let first_group = command_groups(command).into_iter().take(1).flat_map(|(_, commands)| commands);
    let everyday = first_group.filter(|inner| !matches!(inner.get_name(), "help" | "completions"));
    Table::new(everyday.map(|inner| [inner.get_name().to_owned(), summary(&about(inner))])).lines()
}

/// A name or an example, and its description.
type Row = (String, String);

fn rows<T>(items: &[&T], row: impl Fn(&T) -> Row) -> Vec<Row> {
    items.iter().map(|item| row(item)).collect()
}

fn about(command: &Command) -> String {
    command.get_about().map(ToString::to_string).unwrap_or_default()
}

/// The first clause of a description.
fn summary(text: &str) -> String {
    let text = text.replace("e.g. ", "e.g.\u{a0}");
    let end = [". ", "; ", " [default"].iter().filter_map(|end| text.find(end)).min();
    text[..end.unwrap_or(text.len())].replace('\u{a0}', " ")
}

fn command_groups(command: &Command) -> Vec<(&str, Vec<&Command>)> {
    let mut commands: Vec<&Command> = command.get_subcommands().filter(|inner| !inner.is_hide_set()).collect();
    commands.sort_by_key(|inner| inner.get_display_order());
    let mut groups = Vec::new();
    for inner in commands {
        // clap adds `help` at the end, without a group.
        let usual = if inner.get_name() == "help" && groups.len() > 1 { "Help" } else { "Commands" };
        add_to(&mut groups, inner.get_next_help_heading().unwrap_or(usual), inner);
    }
    groups
}

fn argument_groups(command: &Command) -> Vec<(&str, Vec<&Arg>)> {
    let mut arguments: Vec<&Arg> = command.get_arguments().filter(|argument| !argument.is_hide_set()).collect();
    arguments.sort_by_key(|argument| {
        let order = argument.get_help_heading().map(|_| argument.get_display_order());
        (!argument.is_positional(), argument.is_global_set(), order)
    });
    let mut groups = Vec::new();
    for argument in arguments {
        let usual = if argument.is_positional() { "Arguments" } else { "Options" };
        add_to(&mut groups, argument.get_help_heading().unwrap_or(usual), argument);
    }
    groups
}

fn add_to<'a, T>(groups: &mut Vec<(&'a str, Vec<T>)>, heading: &'a str, item: T) {
    match groups.iter_mut().find(|(known, _)| *known == heading) {
        Some((_, items)) => items.push(item),
        None => groups.push((heading, vec![item])),
    }
}

fn argument_rows(arguments: &[&Arg], describe: fn(&Arg) -> String) -> Vec<Row> {
    rows(arguments, |argument| {
        let short = argument.get_short().map(|letter| format!("-{letter}, ")).unwrap_or_default();
        (format!("{short}{argument}"), describe(argument))
    })
}

fn help_of(argument: &Arg) -> String {
    match argument.get_long() {
        Some("help") => "Print help; -h prints a summary".to_owned(),
        _ => argument.get_help().map(ToString::to_string).unwrap_or_default(),
    }
}

/// The default that clap fills in. Other defaults are a part of the description.
fn default_of(argument: &Arg) -> String {
    let values: Vec<_> = argument.get_default_values().iter().map(|value| value.to_string_lossy()).collect();
    let is_shown = argument.get_action().takes_values() && !argument.is_hide_default_value_set() && !values.is_empty();
    if is_shown { format!(" [default: {}]", values.join(" ")) } else { String::new() }
}

fn short_description(argument: &Arg) -> String {
    summary(&help_of(argument))
}

/// It never has the value of a variable, which may be a password.
fn description(argument: &Arg) -> String {
    let mut text = help_of(argument) + &default_of(argument);
    if let Some(variable) = argument.get_env() {
        text += &format!(" [env: {}]", variable.to_string_lossy());
    }
    for alias in argument.get_visible_aliases().unwrap_or_default() {
        text += &format!(" [alias: --{alias}]");
    }
    let mut values = argument.get_possible_values();
    values.retain(|value| !value.is_hide_set() && !argument.is_hide_possible_values_set());
    let names: Vec<&str> = values.iter().map(|value| value.get_name()).collect();
    if values.iter().any(|value| value.get_help().is_some()) {
        for value in &values {
            text += &format!("\n- {}: {}", value.get_name(), value.get_help().unwrap_or_default());
        }
    } else if !names.is_empty() && names != ["true", "false"] {
        text += &format!(" [possible values: {}]", names.join(", "));
    }
    text
}

struct Page {
    lines: Vec<String>,
    width: usize,
    heading: Style,
}

impl Page {
    fn begin(command: &Command, usage: &str, width: usize) -> Page {
        let heading = *command.get_styles().get_header();
        let mut lines = wrap(&about(command), width);
        lines.push(String::new());
        let forms = usage.trim_start_matches("Usage:").lines();
        for (index, line) in forms.flat_map(|form| wrap(form, width - "Usage: ".len())).enumerate() {
            lines.push(if index == 0 {
                format!("{heading}Usage:{heading:#} {line}")
            } else {
                format!("       {line}")
            });
        }
        Page { lines, width, heading }
    }

    fn section(&mut self, heading: &str, rows: &[Row]) {
        if !rows.is_empty() {
            self.lines.extend([String::new(), format!("{0}{heading}:{0:#}", self.heading)]);
            self.table(rows, self.width * 2 / 5);
        }
    }

    /// The description of a name that is longer than `longest` begins on the next line.
    fn table(&mut self, rows: &[Row], longest: usize) {
        let width = self.width;
        let described = rows.iter().filter(|(_, text)| !text.is_empty()).map(|(name, _)| length(name));
        let column = match described.filter(|length| *length <= longest).max() {
            Some(0) => 2,
            Some(length) => length + 4,
            None => 8,
        };
        for (name, text) in rows {
            let mut lines = text.lines().flat_map(|line| wrap(line, width - column));
            if !text.is_empty() && (name.is_empty() || length(name) + 4 <= column) {
                self.lines.push(format!("  {name:0$}{1}", column - 2, lines.next().unwrap_or_default()));
            } else {
                self.add_name(name);
            }
            self.lines.extend(lines.map(|line| format!("{:column$}{line}", "")));
        }
    }

    /// A command that is too long continues as it does in a shell.
    fn add_name(&mut self, name: &str) {
        if length(name) + 2 <= self.width {
            return self.lines.push(format!("  {name}"));
        }
        let program = name.split(' ').find(|word| !word.contains('=')).unwrap_or_default();
        let mark = if program == TALLY || PROGRAMS.contains(&program) { " \\" } else { "" };
        let text = wrap(name, self.width - 6).join(&format!("{mark}\n    "));
        self.lines.extend(format!("  {text}").lines().map(str::to_owned));
    }

    fn notes(&mut self, text: &str) {
        let lines: Vec<&str> = text.lines().collect();
        for block in lines.chunk_by(|one, next| one.starts_with("  ") && next.starts_with("  ")) {
            match block {
                [""] => self.lines.push(String::new()),
                [line] if !line.starts_with("  ") => {
                    let style = if line.ends_with(':') && !line.contains(". ") { self.heading } else { Style::new() };
                    self.lines.extend(wrap(line, self.width).iter().map(|line| format!("{style}{line}{style:#}")));
                }
                _ => self.table(&block.iter().map(|line| note_row(line)).collect::<Vec<_>>(), self.width / 2),
            }
        }
    }

    /// Adds the first examples, as far as the screen has room for them and for the last two lines.
    fn add_examples(&mut self, command: &Command) {
        let notes = command.get_after_help().map(ToString::to_string).unwrap_or_default();
        let examples = notes.lines().skip_while(|line| !line.starts_with("Example")).skip(1);
        let examples: Vec<&str> = examples.take_while(|line| line.starts_with("  ")).take(FEW_EXAMPLES).collect();
        let before = self.lines.len();
        for count in (1..=examples.len()).rev() {
            self.lines.push(String::new());
            self.notes(&format!("Examples:\n{}", examples[..count].join("\n")));
            if self.lines.len() + 2 <= SCREEN_LINES {
                return;
            }
            self.lines.truncate(before);
        }
    }
}

fn note_row(line: &str) -> Row {
    let (name, text) = line.trim().split_once("  ").unwrap_or((line.trim(), ""));
    (name.to_owned(), text.trim().to_owned())
}

fn length(text: &str) -> usize {
    text.chars().count()
}

/// Only a word that is longer than `width` exceeds it.
fn wrap(text: &str, width: usize) -> Vec<String> {
    fill_lines(units(text, width), width, "")
}

/// The words of a text. Those between quotes stay together if a line has room, as do `[default: 1]` and `--for 8h`.
fn units(text: &str, width: usize) -> Vec<String> {
    let mut units: Vec<String> = Vec::new();
    let mut is_open = false;
    for word in text.split_whitespace() {
        let belongs = |unit: &str| {
            let is_label = unit.starts_with('[') && unit.ends_with(':');
            let is_option = unit.starts_with("--") && unit.ends_with(char::is_alphabetic) && !unit.contains(' ');
            is_open || is_label || word == "%" || unit == ">" || (is_option && !word.starts_with('-'))
        };
        match units.last_mut().filter(|unit| belongs(unit) && length(unit) + 1 + length(word) <= width) {
            Some(unit) => unit.extend([" ", word]),
            None => units.push(word.to_owned()),
        }
        is_open ^= word.matches(['`', '"']).count() % 2 == 1;
    }
    units
}

#[cfg(test)]
mod tests;
