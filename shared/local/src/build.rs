//! The programs of the workspace, built from today's source. Cargo builds only a test's own package for it.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::Value;

use crate::cargo_layout::profile_directory;

/// Builds these programs (`node`, `wallet`, `miner` …) in the same build as `program`, which is a test, an example or
/// another program. Returns the directory in which Cargo has put them.
/// If they are up to date, as after `cargo test --workspace`, this takes a fraction of a second.
///
/// # Panics
/// If the build fails.
pub fn programs_beside(program: &Path, names: &[&str]) -> PathBuf {
    let mut cargo = cargo();
    cargo.args(["build", "--quiet", "--workspace", "--message-format=json-render-diagnostics"]);
    cargo.args(names.iter().flat_map(|name| ["--bin", name]));
    choose_build_of(program, &mut cargo);
    // `tests/system/run` optimises more crates.
    if let Some(config) = env::var_os("TALLY_CARGO_CONFIG") {
        cargo.arg("--config").arg(config);
    }

    let output = cargo.output().expect("cargo starts");
    assert!(output.status.success(), "{names:?} cannot be built:\n{}", String::from_utf8_lossy(&output.stderr));

    let built = first_executable(&String::from_utf8_lossy(&output.stdout)).expect("cargo names what it has built");
    built.parent().expect("a program is in a directory").to_owned()
}

/// Repeats the directories and the profile with which `program` was built. The user may have given them on Cargo's
/// command line or as relative paths, which another Cargo does not inherit.
fn choose_build_of(program: &Path, cargo: &mut Command) {
    let of_test = profile_directory(program);
    let Some(directory) = of_test.or(program.parent().filter(|directory| is_profile_directory(directory))) else {
        // In an unknown layout, Cargo's own settings are the best guess.
        cargo.args((!cfg!(debug_assertions)).then_some("--release"));
        return;
    };

    let root = directory.parent().expect("the target directory");
    cargo.arg("--target-dir").arg(root);
    if of_test.is_some() {
        cargo.env("CARGO_BUILD_BUILD_DIR", root);
    }
    if let Some(profile) = directory.file_name().filter(|name| *name != "debug") {
        cargo.arg("--profile").arg(profile);
    }
}

fn is_profile_directory(directory: &Path) -> bool {
    directory.ends_with("debug") || directory.ends_with("release") || directory.join("examples").is_dir()
}

/// The first program that Cargo's JSON messages name. Build scripts and macros may print other lines.
fn first_executable(messages: &str) -> Option<PathBuf> {
    let mut messages = messages.lines().filter_map(|line| serde_json::from_str::<Value>(line).ok());
    messages.find_map(|message| message["executable"].as_str().map(PathBuf::from))
}

/// Cargo in this workspace, as a user would start it.
pub fn cargo() -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.current_dir(env!("CARGO_MANIFEST_DIR"));
    // These variables describe the package of the test. Some build scripts read them, and cargo would build their crates again.
    let is_of_the_test = |name: &OsString| {
        let name = name.to_string_lossy();
        name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_") || name == "OUT_DIR"
    };
    for name in env::vars_os().map(|(name, _)| name).filter(is_of_the_test) {
        cargo.env_remove(name);
    }
    cargo
}

#[cfg(test)]
mod tests;
