//! The program `wallet` within this process: a command line in, and what it prints out.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::mpsc::{Receiver, Sender};

use serde_json::Value;
use tally_testing::isolated;
use tally_wallet::args::Arguments;
use tally_wallet::{Notices, ProgramError};
use tally_wallet_library::files::failpoint;

/// A point of [`failpoint::NAMES`] at which the program is killed, and the visit, from 1.
pub type Crash = (&'static str, u32);

#[derive(Clone, Debug)]
pub struct Said {
    pub result: Result<Value, Failure>,
    pub notices: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Failure {
    Refused(String),
    /// Before it had decided to pay.
    Killed,
    /// While it wrote a payment down, sent it, or noted the answer.
    KilledPaying,
}

impl Said {
    /// A text field of the result.
    pub fn text(&self, field: &str) -> Option<&str> {
        self.result.as_ref().ok()?.get(field)?.as_str()
    }

    pub fn error(&self) -> Option<&str> {
        match &self.result {
            Err(Failure::Refused(error)) => Some(error),
            _ => None,
        }
    }
}

/// What happens to a command on its way.
#[derive(Debug, Default)]
pub enum Fate {
    #[default]
    Undisturbed,
    Killed(Crash),
    /// It pauses between its look at the chain and its payment.
    Paused(Gate),
}

/// A program that pauses says so, and waits until it may go on.
#[derive(Debug)]
pub struct Gate {
    pub reached: Sender<()>,
    pub may_go_on: Receiver<()>,
}

struct Killed(Failure);

/// Runs `work` and abandons it at a visit of a point. Fails if it got there. No error is handled on the way out, so the files look like those
/// of a killed program.
fn crash_at<T>((point, visit): Crash, work: impl FnOnce() -> T) -> Result<T, Failure> {
    let (mut visits, mut is_paying) = (0, false);
    let watcher = move |name| {
        is_paying |= name == "payment.decided";
        visits += u32::from(name == point);
        if visits >= visit.max(1) {
            // Without the panic's message and backtrace.
            resume_unwind(Box::new(Killed(if is_paying { Failure::KilledPaying } else { Failure::Killed })));
        }
    };
    let outcome = catch_unwind(AssertUnwindSafe(|| failpoint::watch(Box::new(watcher), work)));
    outcome.map_err(|panic| panic.downcast::<Killed>().unwrap_or_else(|panic| resume_unwind(panic)).0)
}

/// Runs `work`, and pauses it once at a point.
fn pause_at<T>(point: &'static str, gate: Gate, work: impl FnOnce() -> T) -> T {
    let mut gate = Some(gate);
    let watcher = move |name| {
        if let Some(Gate { reached, may_go_on }) = gate.take_if(|_| name == point) {
            // If nobody listens any more, nothing is to be waited for.
            let _ = reached.send(());
            let _ = may_go_on.recv();
        }
    };
    failpoint::watch(Box::new(watcher), work)
}

/// Runs `wallet --json` with these arguments.
pub fn run(arguments: &[String], fate: Fate) -> Said {
    let typed = ["wallet", "--json"].into_iter().chain(arguments.iter().map(String::as_str));
    let arguments = match isolated::parse::<Arguments>(typed) {
        Ok(arguments) => arguments,
        Err(error) => return Said { result: Err(Failure::Refused(error.to_string())), notices: Vec::new() },
    };
    let collector = Notices::default();
    let command = || tally_wallet::run(arguments, &collector);
    let (outcome, mut notices) = collector.collect(|| match fate {
        Fate::Undisturbed => Ok(command()),
        Fate::Killed(crash) => crash_at(crash, command),
        Fate::Paused(gate) => Ok(pause_at("payment.decided", gate, command)),
    });
    let parse = |text: &str| serde_json::from_str(text).unwrap_or_else(|_| Value::String(text.to_owned()));
    let result = match outcome {
        Ok(Ok(mut printed)) => {
            printed.note_printed();
            notices.extend(printed.doubt.as_ref().map(|doubt| format!("error: {doubt}")));
            notices.extend(printed.doubt.as_ref().and_then(ProgramError::hint).map(|hint| format!("hint: {hint}")));
            Ok(parse(printed.as_str()))
        }
        Ok(Err(error)) => {
            notices.extend(error.hint().map(|hint| format!("hint: {hint}")));
            Err(Failure::Refused(error.to_string()))
        }
        Err(killed) => Err(killed),
    };
    Said { result, notices }
}
