//! What the tests of all crates share. Each crate's tests depend on it, also to reuse the workspace's build (see `Cargo.toml`).
//!
//! This crate **forbids** importing the rules, the node or the wallet: the tests of a small crate would wait for their build.
//!
//! | module | what |
//! |---|---|
//! | [`programs`] | the workspace's programs, built from today's source |
//! | [`isolated`] | starts and parses commands without the user's settings and files; every test of a program uses it |
//! | [`skip`] | tests that need a tool or failpoints |
//! | [`harness`] | the options of Rust's test harness, for a test with its own `main` |
//! | [`port`] | a port on which nobody answers. A fixed port is allowed only in a network namespace of its own |
//! | [`node`] | nodes as processes |
//! | [`saved`] | one text in the encodings of editors and shells |
//! | `unix` | signals, sessions, limits and tools |

#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

use std::thread;
use std::time::{Duration, Instant};

pub mod harness;
pub mod isolated;
pub mod node;
pub mod port;
pub mod programs;
pub mod saved;
pub mod skip;
#[cfg(unix)]
pub mod unix;

const SHORTEST_PAUSE: Duration = Duration::from_millis(20);
const LONGEST_PAUSE: Duration = Duration::from_millis(60);

/// Whether the variable `CI` is set, as in `.ci/run`.
pub fn is_ci() -> bool {
    tally_process::arguments::variable("CI").is_some()
}

/// How many rounds a random test runs: all where `TALLY_ALL_ROUNDS` is set, and otherwise a sixteenth.
pub fn rounds(full: u32) -> u32 {
    if tally_process::arguments::variable("TALLY_ALL_ROUNDS").is_some() { full } else { full.div_ceil(16) }
}

/// The words of a command that a program has printed, as a shell splits them. A path with a space is one word.
#[track_caller]
pub fn shell_words(command: &str) -> Vec<String> {
    shlex::split(command).unwrap_or_else(|| panic!("a shell cannot read: {command}"))
}

/// Calls `ask` until it returns something.
#[track_caller]
pub fn until<T>(what: &str, mut ask: impl FnMut() -> Option<T>) -> T {
    let start = Instant::now();
    loop {
        if let Some(answer) = ask() {
            return answer;
        }

        let waited = start.elapsed();
        assert!(waited < node::DEADLINE, "{what}: not after {:?}", node::DEADLINE);
        // Each question takes processor time from the programs that should answer, so a long wait asks less often.
        thread::sleep((waited / 10).clamp(SHORTEST_PAUSE, LONGEST_PAUSE));
    }
}

#[cfg(test)]
mod tests;
