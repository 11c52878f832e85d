//! Lines that a program prints about itself. If nobody can read them, they are lost and the program continues.

use std::fmt::Display;
use std::io::{self, Write};

use tally_primitives::parsing::printable::one_line;

use crate::tally::commands_in;
use crate::wrap;

#[doc(inline)]
pub use crate::terminal::is_capable;

/// Begins the further lines of an error. Any other line break comes from quoted text, and becomes a space.
const CONTINUED: &str = "\n  ";

/// The most characters in a line of an error. An error may quote a file that has no line breaks.
const MAX_LINE: usize = 3_000;

/// Prints why the program fails, and what to do about it. Text that the two quote is made safe.
pub fn failure(message: &str, hint: Option<&str>) {
    draw(&commands_in(&failure_text(message, hint)));
}

/// Only `error:` and `hint:` are at the left edge, so that quoted text cannot look like a line of its own.
fn failure_text(message: &str, hint: Option<&str>) -> String {
    let mut text = format!("error: {}\n", clean(message));
    if let Some(hint) = hint {
        text.push_str(&format!("hint: {}\n", clean(hint)));
    }
    text
}

/// Makes a message or a hint safe to print.
pub(crate) fn clean(text: &str) -> String {
    text.split(CONTINUED).map(|line| shortened(one_line(line))).collect::<Vec<_>>().join(CONTINUED)
}

/// Leaves out the middle of a line that is far too long. Its beginning names the thing, and its end the problem.
fn shortened(line: String) -> String {
    let count = line.chars().count();
    if count <= MAX_LINE {
        return line;
    }
    let (first, last) = (line.chars().take(MAX_LINE / 2), line.chars().skip(count - MAX_LINE / 2));
    first.chain(['…']).chain(last).collect()
}

/// Prints a text to standard error.
pub fn say(text: &str) {
    draw(&format!("{}\n", commands_in(text)));
}

/// In the quick build of `./testnet/up`: a line that says that `work` is slow, and how to get the fast program.
pub fn slow_build_note(work: &str) -> Option<String> {
    cfg!(debug_assertions).then(|| {
        format!("{work} is several times slower in this quick build; `cargo build --release` makes the fast one")
    })
}

/// Prints [`slow_build_note`], if there is one.
pub fn note_slow_build(work: &str) {
    if let Some(note) = slow_build_note(work) {
        say(&format!("note: {note}"));
    }
}

/// Prints without a line break at the end: for questions, and for progress bars that are drawn again.
pub fn draw(text: &str) {
    let _ = io::stderr().write_all(wrap::for_stderr(text).as_bytes());
}

/// Draws a line of progress over the last one; an empty text erases it. Returns false if standard error cannot do that:
/// a log has no use for a bar that moves.
pub fn draw_progress(text: impl Display) -> bool {
    let can_redraw = is_capable(&io::stderr());
    if can_redraw {
        draw(&format!("{}{text}", wrap::REDRAW));
    }
    can_redraw
}

#[cfg(test)]
mod tests;
