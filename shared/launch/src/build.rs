//! The programs of the workspace, built from today's source. Cargo builds only a test's own package for it.

use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Builds these programs (`node`, `wallet`, `miner` …) into the directory of `program`, and returns that directory.
/// If they are up to date, as after `cargo test --workspace`, this takes a fraction of a second.
///
/// # Panics
/// If the build fails.
pub fn programs_beside(program: &Path, names: &[&str]) -> PathBuf {
    let directory = program.parent().expect("a program is in a directory");
    let mut cargo = cargo();
    cargo.args(["build", "--quiet", "--workspace"]).args(names.iter().flat_map(|name| ["--bin", name]));
    cargo.arg("--target-dir").arg(directory.parent().expect("the target directory"));
    if let Some(profile) = directory.file_name().filter(|name| *name != "debug") {
        cargo.arg("--profile").arg(profile);
    }
    // `tests/system/run` optimises more crates.
    if let Some(config) = env::var_os("TALLY_CARGO_CONFIG") {
        cargo.arg("--config").arg(config);
    }
    let output = cargo.output().expect("cargo starts");
    assert!(output.status.success(), "{names:?} cannot be built:\n{}", String::from_utf8_lossy(&output.stderr));
    directory.to_owned()
}

/// Cargo in this workspace, as a user would start it.
pub fn cargo() -> Command {
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.current_dir(env!("CARGO_MANIFEST_DIR"));
    // These variables describe the package of the test. Some build scripts read them, and cargo would build their crates again.
    let is_of_the_test = |name: &OsString| {
        let name = name.to_string_lossy();
        name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")
    };
    for name in env::vars_os().map(|(name, _)| name).filter(is_of_the_test) {
        cargo.env_remove(name);
    }
    cargo
}
