//! Tests that need something which not every machine or build has.
//!
//! Such a test says why it is skipped, and returns. Where `CI` is set it fails instead, so CI cannot lose a test unnoticed.

use std::fmt::Display;
use std::io::{self, Write};
use std::path::PathBuf;
use std::{env, thread};

/// Reports that this test is skipped.
#[track_caller]
pub fn because(reason: impl Display) {
    assert!(!crate::is_ci(), "{reason}; with CI set, no test is skipped");
    even_in_ci(reason);
}

/// The same for what a machine of CI may lack too, such as the rights of root.
pub fn even_in_ci(reason: impl Display) {
    // Rust's harness hides what a passing test prints with `eprintln!`.
    let line = match thread::current().name() {
        None | Some("main") => format!("skipped: {reason}\n"),
        Some(test) => format!("skipped {test}: {reason}\n"),
    };
    let _ = io::stderr().write_all(line.as_bytes());
}

/// Whether the test is skipped because its program has no failpoints.
#[track_caller]
pub fn without_failpoints(are_active: bool) -> bool {
    if !are_active {
        because("it needs failpoints, which a build with --release does not have");
    }
    !are_active
}

/// Whether the test is skipped because one of these programs is missing.
#[track_caller]
pub fn without_tools(names: &[&str]) -> bool {
    let Some(missing) = names.iter().find(|name| find_tool(name).is_none()) else {
        return false;
    };
    because(format_args!("it needs the program {missing}, which is not on the PATH"));
    true
}

/// The first file with this name on the `PATH`.
pub fn find_tool(name: &str) -> Option<PathBuf> {
    let path = env::var_os("PATH")?;
    env::split_paths(&path).map(|directory| directory.join(name)).find(|file| file.is_file())
}
