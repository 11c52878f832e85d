//! What the wallet says beside a result: warnings, notes and progress, on standard error. Nothing else in the library speaks to the terminal.
//!
//! Tests that run commands within their own process read the notices with [`collect`].

use std::cell::RefCell;
use std::fmt::Display;
use std::io::{self, IsTerminal};
use std::time::{Duration, Instant};

use tally_primitives::printable::one_line;
use tally_process::lines;

thread_local! {
    /// Where the notices of this thread go instead of standard error.
    static COLLECTED: RefCell<Option<Vec<String>>> = const { RefCell::new(None) };
}

/// For what the owner must know to keep their money, or to find it.
pub fn warning(text: impl Display) {
    say(as_warning(text));
}

/// For what helps to understand the result.
pub fn note(text: impl Display) {
    say(as_note(text));
}

/// A warning to be printed later.
pub fn as_warning(text: impl Display) -> String {
    format!("warning: {}", one_line(&text.to_string()))
}

/// A note to be printed later.
pub fn as_note(text: impl Display) -> String {
    format!("note: {}", one_line(&text.to_string()))
}

/// Prints a text as it is, such as the summary before a question.
pub fn say(text: impl Display) {
    COLLECTED.with_borrow_mut(|collected| match collected {
        Some(lines) => lines.push(text.to_string()),
        None => lines::say(&text.to_string()),
    });
}

/// Whether somebody watches: a log has no use for a bar that moves.
pub fn is_watched() -> bool {
    io::stderr().is_terminal()
}

/// Draws a line of progress over the last one.
pub fn progress(text: impl Display) {
    lines::draw(&format!("\r\x1b[K{text}"));
}

/// Quick work shows no progress.
const FIRST_PROGRESS: Duration = Duration::from_secs(2);

const LOG_PROGRESS_EVERY: Duration = Duration::from_secs(5);

/// The progress of long work. A terminal gets one line, which is erased at the end. A log gets a note every few seconds.
#[derive(Debug)]
pub struct Progress {
    due: Instant,
    is_drawn: bool,
}

impl Progress {
    pub fn start() -> Progress {
        Progress { due: Instant::now() + FIRST_PROGRESS, is_drawn: false }
    }

    pub fn show(&mut self, text: impl Display) {
        if Instant::now() < self.due {
            return;
        }

        if is_watched() {
            progress(text);
            self.is_drawn = true;
        } else {
            note(text);
            self.due = Instant::now() + LOG_PROGRESS_EVERY;
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_drawn {
            progress("");
        }
    }
}

/// Runs `work` and returns the notices of this thread with its result, instead of printing them.
pub fn collect<T>(work: impl FnOnce() -> T) -> (T, Vec<String>) {
    let outer = COLLECTED.replace(Some(Vec::new()));
    let result = work();
    (result, COLLECTED.replace(outer).unwrap_or_default())
}
