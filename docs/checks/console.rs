//! Reads the terminal blocks of the book and compares their output. docs/README.md explains them to writers.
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
//! - The manual's output is compared by [`example`](crate::example). The next two rules hold for all other pages.
//! - In an expected line, `…` stands for any text. A line that is `…` alone stands for any number of lines.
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

/// Whether the printed lines are the expected ones.
pub fn matches(expected: &[String], printed: &[String]) -> bool {
    let Some((first, rest)) = expected.split_first() else { return printed.is_empty() };
    if first.trim() == ANYTHING {
        return (0..=printed.len()).any(|skipped| matches(rest, &printed[skipped..]));
    }

    let Some((line, others)) = printed.split_first() else { return false };
    line_matches(first.trim_end(), line.trim_end()) && matches(rest, others)
}

fn line_matches(expected: &str, printed: &str) -> bool {
    let Some((start, later)) = expected.split_once(ANYTHING) else { return expected == printed };
    let Some(rest) = printed.strip_prefix(start) else { return false };
    (0..=rest.len()).any(|skipped| rest.get(skipped..).is_some_and(|rest| line_matches(later, rest)))
}

/// The commands of all terminal blocks, checked or not.
pub fn command_lines(fences: &[Fence]) -> impl Iterator<Item = &str> {
    fences.iter().filter(|fence| is_console(fence)).flat_map(|fence| {
        let lines = fence.lines.iter();
        lines.filter_map(|line| line.strip_prefix("$ "))
    })
}

/// Splits a terminal's line at pipes, `;`, `&` and parentheses.
pub fn commands_of(line: &str) -> impl Iterator<Item = &str> {
    line.split(['|', ';', '&', '(', ')'])
}
