//! What an unknown command of `tally` probably means: usually a command whose program was left out.

use clap::Command;
use tally_process::shell;
use tally_process::tally::{TALLY, commands_in};

/// The whole right commands, for the words after `tally`. `all` describes the programs.
pub fn meant(all: &Command, words: &[&str]) -> Vec<String> {
    let line = |program: &str, words: &[&str]| {
        let words: Vec<String> = [TALLY, program].iter().chain(words).map(shell::word).collect();
        format!("`{}`", words.join(" "))
    };

    match words {
        [] => Vec::new(),
        ["block" | "blocks" | "tx" | "transaction" | "coin", what @ ..] => vec![line("show", what)],
        ["explorer", what @ ..] => vec![line("testnet", &[&["open"], what].concat())],
        [first, ..] => {
            let programs =
                Vec::from_iter(all.get_subcommands().filter(|program| program.find_subcommand(first).is_some()));
            let accepts = |program: &&Command| {
                all.clone().try_get_matches_from([&[TALLY, program.get_name()], words].concat()).is_ok()
            };
            let accepting = Vec::from_iter(programs.iter().copied().filter(accepts));

            let best = match (accepting.is_empty(), tally_testnet::commands::guesses::meant(words)) {
                (false, _) => accepting,
                (true, Some(command)) => return vec![commands_in(&format!("`{command}`")).into_owned()],
                (true, None) => programs,
            };
            best.iter().map(|program| line(program.get_name(), words)).collect()
        }
    }
}
