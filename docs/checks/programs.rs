//! The programs as they are built now, and everything their `--help` mentions.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::OnceLock;

use rayon::iter::{IntoParallelIterator, ParallelIterator};
use tally_testing::isolated;

/// The programs of the workspace.
pub const NAMES: [&str; 4] = ["miner", "node", "testnet", "wallet"];

/// The commands of `tally` that have a page in the reference.
pub const COMMANDS: [&str; 5] = ["miner", "node", "show", "testnet", "wallet"];

/// The folder with the built programs.
pub fn folder() -> PathBuf {
    tally_testing::programs::folder_with(&NAMES)
}

/// The long options that `program` and all its subcommands list in their help.
pub fn options(program: &str) -> BTreeSet<String> {
    help_texts(program).iter().flat_map(|(_, help)| long_options(help)).collect()
}

/// Help texts, each with the words that lead to its command.
pub type HelpTexts = Vec<(Vec<String>, String)>;

/// So many columns that help wraps no line.
const UNWRAPPED: usize = 10_000;

/// The unwrapped `--help` of `program` and of each subcommand, in the order of the help.
pub fn help_texts(program: &str) -> HelpTexts {
    static TEXTS: [OnceLock<HelpTexts>; COMMANDS.len()] = [const { OnceLock::new() }; COMMANDS.len()];
    let index = COMMANDS.iter().position(|name| *name == program).expect("a command of `tally`");
    TEXTS[index].get_or_init(|| read_help_texts(program, Vec::new())).clone()
}

/// Reads on all cores, because several tests wait for the result.
fn read_help_texts(program: &str, words: Vec<String>) -> HelpTexts {
    let text = help(program, &words, "--help", UNWRAPPED);

    let read_subcommand = |name: String| read_help_texts(program, [&words[..], &[name]].concat());
    let below: Vec<HelpTexts> = commands(&text).into_par_iter().map(read_subcommand).collect();

    let mut found = vec![(words, text)];
    found.extend(below.into_iter().flatten());
    found
}

/// What `tally PROGRAM SUBCOMMAND… FLAG` prints on a terminal of this width.
pub fn help(program: &str, subcommand: &[String], flag: &str, columns: usize) -> String {
    let home = tempfile::tempdir().expect("a temporary directory can be made");
    let output = isolated::command_in(tally_testing::programs::path_of("tally"), home.path())
        .arg(program)
        .args(subcommand)
        .arg(flag)
        .env("COLUMNS", columns.to_string())
        .output()
        .unwrap_or_else(|error| panic!("{program}: {error}"));
    assert!(output.status.success(), "{program} {subcommand:?} {flag} fails");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// The `--words` of a text.
pub fn long_options(text: &str) -> BTreeSet<String> {
    text.split(|character: char| !(character.is_ascii_alphanumeric() || character == '-'))
        .filter(|word| word.len() > 2 && word.starts_with("--") && !word.starts_with("---"))
        .map(str::to_owned)
        .collect()
}

/// The subcommands in an unwrapped `--help`. Their groups stand between the usage and the arguments.
fn commands(help: &str) -> Vec<String> {
    help.split("\n\n")
        .skip(2)
        .take_while(|section| !section.starts_with("Arguments:") && !section.starts_with("Options:"))
        .flat_map(|section| section.lines().skip(1))
        .filter_map(|line| line.split_whitespace().next())
        .filter(|name| *name != "help")
        .map(str::to_owned)
        .collect()
}
