//! What the system tests in `tests/` share. They need more than Rust, or take too long for `cargo test --workspace`.
//!
//! This crate **forbids** being imported by another crate.
//!
//! | module | what |
//! |---|---|
//! | [`network`] | starts `testnet`: networks and relays |
//! | [`webdriver`] | controls a browser |
//! | [`sight`] | checks that a page fits on a screen |
//! | `screen` | a terminal of 80×24, and the text on it |
//! | [`terminal`] | runs the commands of the book as a reader would |

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use tally_testing::skip::find_tool;

pub mod network;
mod screen;
pub mod sight;
pub mod terminal;
pub mod webdriver;

/// The first of these programs that is on the `PATH`. Without one, the test fails and names the Debian packages to install.
#[track_caller]
pub fn require(names: &[&str], packages: &str) -> PathBuf {
    let found = names.iter().find_map(|name| find_tool(name));
    found.unwrap_or_else(|| panic!("this test needs {}, which is not on the PATH (Debian: {packages})", names[0]))
}

/// Python's interpreter. `python3` may be the script of a version manager, which takes longer to start than Python.
pub fn python() -> &'static Path {
    static INTERPRETER: OnceLock<PathBuf> = OnceLock::new();
    INTERPRETER.get_or_init(|| {
        let mut command = Command::new(require(&["python3"], "python3"));
        let (code, stdout, stderr) = network::outcome(command.args(["-c", "import sys; print(sys.executable)"]));
        assert_eq!(code, 0, "{stderr}");
        PathBuf::from(stdout.trim_end())
    })
}

/// What a program would have printed in the fast build.
pub fn without_slow_build_notes(printed: &[u8]) -> String {
    let ending = tally_process::lines::slow_build_note("");
    let is_note = |line: &str| ending.as_ref().is_some_and(|ending| line.trim_end().ends_with(ending));
    String::from_utf8_lossy(printed).split_inclusive('\n').filter(|line| !is_note(line)).collect()
}
