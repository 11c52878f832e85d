//! The programs as they are built now, and everything their `--help` mentions.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::process::Command;

/// The programs of the workspace.
pub const NAMES: [&str; 4] = ["miner", "node", "testnet", "wallet"];

/// The folder with the built programs.
pub fn folder() -> PathBuf {
    tally_testing::programs::folder_with(&NAMES)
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
