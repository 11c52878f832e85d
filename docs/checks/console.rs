//! Reads the terminal blocks of the book and compares their output. CONTRIBUTING.md explains them to writers.
//!
//! A line that starts with `$ ` is a command for `sh`, and a `\` at its end continues it. The lines up to the next command are what it prints:
//!
//! ````text
//! ```console,check,exit=2
//! $ tally node inspect header zz
//! error: …
//! ```
//! ````
//!
//! - The last command must end with the exit code in the info string, or 0 without one. All others must end with 0.
//! - In an expected line, `…` stands for any text. A line that is `…` alone stands for any number of lines.
//! - A placeholder such as `<TXID>` stands for one word, which later commands can use.
//! - Spaces at the end of a printed line are not compared.

use crate::markdown::Fence;

pub const ANYTHING: &str = "…";

/// A command and what it prints.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub command: String,
    pub output: Vec<String>,
    pub exit_code: i32,
}

/// Placeholders, and the words that stood in their places.
pub type Captures = Vec<(String, String)>;

pub fn is_checked(fence: &Fence) -> bool {
    is_console(fence) && has_word(fence, "check")
}

/// Whether the info string has this word.
pub fn has_word(fence: &Fence, word: &str) -> bool {
    fence.info.split(',').any(|part| part == word)
}

/// The value of `name=value` in the info string.
pub fn setting<'a>(fence: &'a Fence, name: &str) -> Option<&'a str> {
    fence.info.split(',').find_map(|word| word.strip_prefix(name)?.strip_prefix('='))
}

/// Whether a block shows a terminal.
pub fn is_console(fence: &Fence) -> bool {
    fence.info.split(',').next() == Some("console")
}

/// The commands of a block, in order.
///
/// # Panics
/// When the block does not start with a command, or its exit code is not a number.
pub fn steps(fence: &Fence) -> Vec<Step> {
    let mut steps: Vec<Step> = Vec::new();
    for line in &fence.lines {
        match (steps.last_mut(), line.strip_prefix("$ ")) {
            (Some(step), _) if step.command.ends_with('\\') => step.command = format!("{}\n{line}", step.command),
            (_, Some(command)) => steps.push(Step { command: command.to_owned(), output: Vec::new(), exit_code: 0 }),
            (Some(step), None) => step.output.push(line.clone()),
            (None, None) => panic!("the console block in line {} does not start with a command", fence.line),
        }
    }
    if let (Some(last), Some(code)) = (steps.last_mut(), setting(fence, "exit")) {
        last.exit_code = code.parse().expect("exit= is followed by a number");
    }
    steps
}

/// Compares the printed lines with the expected ones. Returns `None` if they differ.
pub fn compare(expected: &[String], printed: &[String]) -> Option<Captures> {
    let Some((first, rest)) = expected.split_first() else {
        return printed.is_empty().then(Vec::new);
    };
    if first.trim() == ANYTHING {
        return (0..=printed.len()).find_map(|skipped| compare(rest, &printed[skipped..]));
    }
    let (line, others) = printed.split_first()?;
    Some([compare_line(first.trim_end(), line.trim_end())?, compare(rest, others)?].concat())
}

fn compare_line(expected: &str, printed: &str) -> Option<Captures> {
    let Some(start) = expected.char_indices().map(|(at, _)| at).find(|at| is_wildcard(&expected[*at..])) else {
        return (expected == printed).then(Vec::new);
    };
    let (expected, printed) = (&expected[start..], printed.strip_prefix(&expected[..start])?);
    let mut ends = (0..=printed.len()).filter(|end| printed.is_char_boundary(*end));
    let Some(name) = placeholder_at(expected) else {
        return ends.find_map(|end| compare_line(&expected[ANYTHING.len()..], &printed[end..]));
    };
    let word = 1..=printed.find(' ').unwrap_or(printed.len());
    ends.rev().filter(|end| word.contains(end)).find_map(|end| {
        let later = compare_line(&expected[name.len()..], &printed[end..])?;
        Some([vec![(name.to_owned(), printed[..end].to_owned())], later].concat())
    })
}

fn is_wildcard(text: &str) -> bool {
    text.starts_with(ANYTHING) || placeholder_at(text).is_some()
}

/// The placeholder with which the text starts, with its brackets.
fn placeholder_at(text: &str) -> Option<&str> {
    let (name, _) = text.strip_prefix('<')?.split_once('>')?;
    let is_allowed = |letter: char| letter.is_ascii_uppercase() || letter.is_ascii_digit() || "_-".contains(letter);
    (!name.is_empty() && name.chars().all(is_allowed)).then(|| &text[..name.len() + 2])
}

/// The first placeholder of a text.
pub fn placeholder(text: &str) -> Option<&str> {
    text.match_indices('<').find_map(|(at, _)| placeholder_at(&text[at..]))
}

/// The commands of all terminal blocks, checked or not.
pub fn command_lines(fences: &[Fence]) -> impl Iterator<Item = &str> {
    fences.iter().filter(|fence| is_console(fence)).flat_map(|fence| {
        let lines = fence.lines.iter();
        lines.filter_map(|line| line.strip_prefix("$ "))
    })
}
