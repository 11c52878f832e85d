//! What the program says beside a result: warnings, notes and progress, on standard error.

use std::cell::RefCell;
use std::fmt::Display;
use std::rc::Rc;
use std::time::{Duration, Instant};

use tally_primitives::parsing::printable::one_line;
use tally_process::lines::{self, draw_progress};
use tally_process::tally::commands_in;

/// Where the notices of a command go. Clones share that place.
#[derive(Clone, Debug, Default)]
pub struct Notices {
    /// `None` while notices go to standard error.
    collected: Rc<RefCell<Option<Vec<String>>>>,
}

impl Notices {
    /// For what the owner must know to keep their money, or to find it.
    pub(super) fn warning(&self, text: impl Display) {
        self.say(format_args!("warning: {}", one_line(&text.to_string())));
    }

    /// For what helps to understand the result.
    pub(super) fn note(&self, text: impl Display) {
        self.say(format_args!("note: {}", one_line(&text.to_string())));
    }

    /// Prints the program's own words, with their commands as the user must type them.
    pub(super) fn say(&self, text: impl Display) {
        self.show(commands_in(&text.to_string()));
    }

    /// Prints a text as it is, such as the summary before a question: it may quote a memo.
    pub(super) fn show(&self, text: impl Display) {
        let text = text.to_string();
        match self.collected.borrow_mut().as_mut() {
            Some(collected) => collected.push(text),
            None => lines::draw(&format!("{text}\n")),
        }
    }

    /// Runs `work` and returns its notices with its result, instead of printing them.
    pub fn collect<T>(&self, work: impl FnOnce() -> T) -> (T, Vec<String>) {
        let outer = self.collected.replace(Some(Vec::new()));
        let result = work();
        (result, self.collected.replace(outer).unwrap_or_default())
    }
}

/// Quick work shows no progress.
const FIRST_PROGRESS: Duration = Duration::from_secs(2);

const LOG_PROGRESS_EVERY: Duration = Duration::from_secs(5);

/// The progress of long work. A terminal gets one line, which is erased at the end. A log gets a note every few
/// seconds.
#[derive(Debug)]
pub(super) struct Progress {
    notices: Notices,
    due: Instant,
    is_drawn: bool,
}

impl Progress {
    pub fn start(notices: &Notices) -> Progress {
        Progress { notices: notices.clone(), due: Instant::now() + FIRST_PROGRESS, is_drawn: false }
    }

    pub fn show(&mut self, text: impl Display) {
        if Instant::now() < self.due {
            return;
        }

        self.is_drawn = draw_progress(&text);
        if !self.is_drawn {
            self.notices.note(text);
            self.due = Instant::now() + LOG_PROGRESS_EVERY;
        }
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if self.is_drawn {
            draw_progress("");
        }
    }
}
