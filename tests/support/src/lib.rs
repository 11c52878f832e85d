//! What the tests of all crates share. Each crate's tests depend on it, also to reuse the workspace's build (see `Cargo.toml`).
//!
//! This crate is the inside of the tests. Its API may change in any version.
//!
//! It **forbids** importing the rules, the node or the wallet: the tests of a small crate would wait for their build.
//!
//! | module | what |
//! |---|---|
//! | [`programs`] | the workspace's programs, built from today's source |
//! | [`node`] | nodes as processes |
//! | [`saved`] | one text in the encodings of editors and shells |
//! | `unix` | signals, sessions and full disks |

#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

pub mod node;
pub mod programs;
pub mod saved;
#[cfg(unix)]
pub mod unix;

/// How many rounds a random test runs: all where `CI` is set, as in `.ci/run`, and otherwise a quarter.
pub fn rounds(full: u32) -> u32 {
    if std::env::var_os("CI").is_some() { full } else { full.div_ceil(4) }
}

/// Calls `ask` until it returns something.
#[track_caller]
pub fn until<T>(what: &str, ask: impl FnMut() -> Option<T>) -> T {
    // With pauses, so that there is processor time for the programs that should answer.
    let answer = tally_launch::until(node::DEADLINE, std::time::Duration::from_millis(20), ask);
    answer.unwrap_or_else(|| panic!("{what}: not after {:?}", node::DEADLINE))
}
