//! The programs as they are built now, and everything their `--help` mentions.

use std::collections::BTreeSet;
use std::env;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::OnceLock;

use crate::workspace;

/// The programs of the workspace.
pub const NAMES: [&str; 4] = ["miner", "node", "testnet", "wallet"];

/// The folder with the built programs. The first call builds what is missing or out of date.
///
/// These tests need programs of other crates, and Cargo has no such kind of dependency. So this repeats the build of `cargo test --workspace`. After that command it has
/// nothing to do, and under `cargo test -p tally-docs` it builds the programs.
///
/// # Panics
/// When the build fails.
pub fn folder() -> &'static Path {
    static FOLDER: OnceLock<PathBuf> = OnceLock::new();
    FOLDER.get_or_init(|| {
        let folder = profile_folder();
        let mut build = Command::new(env!("CARGO"));
        build.args(["test", "--workspace", "--no-run", "--quiet"]).current_dir(workspace::root());
        if let Some(target) = folder.parent() {
            build.arg("--target-dir").arg(target);
        }
        // Cargo tells a test which package it belongs to. Some build scripts ask for the same variables, so that with them nearly
        // everything would be built again, and again by the next `cargo test`.
        let names = env::vars_os().map(|(name, _)| name);
        let is_of_this_test = |name: &OsString| {
            let name = name.to_string_lossy();
            name.starts_with("CARGO_PKG_") || name.starts_with("CARGO_MANIFEST_")
        };
        for name in names.filter(is_of_this_test) {
            build.env_remove(name);
        }
        if folder.ends_with("release") {
            build.arg("--release");
        }
        let output = build.output().expect("cargo starts");
        assert!(output.status.success(), "cargo: {}", String::from_utf8_lossy(&output.stderr));
        folder
    })
}

/// `target/debug` of `target/debug/deps/book-0123456789abcdef`.
fn profile_folder() -> PathBuf {
    let test = env::current_exe().expect("a test knows its own path");
    let deps = test.parent().expect("a test lies in a folder");
    deps.parent().expect("deps lies in a folder").to_path_buf()
}

/// The long options that `program` and all its subcommands list in their help.
pub fn options(program: &str) -> BTreeSet<String> {
    help_texts(program).iter().flat_map(|(_, help)| long_options(help)).collect()
}

/// The help of `program` and of each subcommand, with the words that lead there.
pub fn help_texts(program: &str) -> Vec<(Vec<String>, String)> {
    let mut found = Vec::new();
    let mut open = vec![vec![]];
    while let Some(subcommand) = open.pop() {
        let help = help(program, &subcommand);
        open.extend(commands(&help).into_iter().map(|name| [&subcommand[..], &[name]].concat()));
        found.push((subcommand, help));
    }
    found
}

fn help(program: &str, subcommand: &[String]) -> String {
    let output = Command::new(folder().join(program))
        .args(subcommand)
        .arg("--help")
        .env("COLUMNS", "200")
        .output()
        .unwrap_or_else(|error| panic!("{program}: {error}"));
    assert!(output.status.success(), "{program} {subcommand:?} --help fails");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// The `--words` of a text.
pub fn long_options(text: &str) -> BTreeSet<String> {
    text.split(|character: char| !(character.is_ascii_alphanumeric() || character == '-'))
        .filter(|word| word.len() > 2 && word.starts_with("--") && !word.starts_with("---"))
        .map(str::to_owned)
        .collect()
}

/// The subcommands below `Commands:` in a help text.
fn commands(help: &str) -> Vec<String> {
    help.lines()
        .skip_while(|line| line.trim() != "Commands:")
        .skip(1)
        .take_while(|line| !line.trim().is_empty())
        .filter(|line| line.starts_with("  ") && !line.starts_with("    "))
        .filter_map(|line| line.split_whitespace().next())
        .filter(|name| *name != "help")
        .map(str::to_owned)
        .collect()
}
