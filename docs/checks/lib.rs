//! Helpers for the tests that check the book and the style of the code.
//!
//! The book itself is `docs/src` (mdBook); this crate builds no part of it. Its tests read the repository as text and run the built programs:
//! `style` checks the prose and what CONTRIBUTING.md asks for, and `tests` the command lines and `docs/build`.
//!
//! What it forbids: being imported by anything but tests.
//!
//! | module | content |
//! |---|---|
//! | [`workspace`] | the root of the repository, its text files, its crates |
//! | [`manifest`] | what a crate's `Cargo.toml` says: edges, and whether versions come from the workspace |
//! | [`rust`] | Rust source with comments and literals blanked out |
//! | [`markdown`] | fences, links, headings and inline code of a page |
//! | [`console`] | terminal blocks: commands, the expected output, and how it is compared |
//! | [`example`] | the real output in the manual, and how it is compared with that of another run |
//! | [`edits`] | the changes of the source that the course asks for |
//! | [`programs`] | the built programs, and everything their `--help` mentions |

pub mod console;
pub mod edits;
pub mod example;
pub mod manifest;
pub mod markdown;
pub mod programs;
pub mod rust;
pub mod workspace;

/// Fails with one complaint a line.
///
/// # Panics
/// When there is a complaint.
#[track_caller]
pub fn assert_none(what: &str, complaints: &[String]) {
    assert!(complaints.is_empty(), "{what}:\n{}", complaints.join("\n"));
}
