//! What a wrong command line probably means. A guess is only a hint, so it never changes a command that works.

use tally_primitives::units::Amount;
use tally_process::shell;

/// The whole right command, for the words after `testnet`.
pub fn meant(words: &[&str]) -> Option<String> {
    let (words, options) = words.split_at(words.iter().take_while(|word| !word.starts_with('-')).count());
    let is_amount = |word: &str| word == "max" || word.parse::<Amount>().is_ok();

    let command = match *words {
        ["stop" | "down", node] => vec!["testnet", "kill", node],
        ["start" | "run" | "init" | "setup"] => vec!["testnet", "up"],
        ["split"] => vec!["testnet", "partition", "node-1", "node-2"],
        ["pause"] => vec!["testnet", "speed", "0"],
        ["resume"] => vec!["testnet", "speed", "1"],
        ["faucet" | "fund"] => vec!["testnet", "pay", "5", "--to", "ADDRESS"],
        ["faucet" | "fund", amount] if is_amount(amount) => vec!["testnet", "pay", amount, "--to", "ADDRESS"],
        ["faucet" | "fund", to] => vec!["testnet", "pay", "5", "--to", to],
        ["pay" | "send" | "faucet" | "fund", to, amount] | ["pay" | "send" | "faucet" | "fund", amount, to]
            if is_amount(amount) =>
        {
            vec!["testnet", "pay", amount, "--to", to]
        }
        ["pay" | "send", from, to, amount] if is_amount(amount) => {
            vec!["testnet", "pay", amount, "--from", from, "--to", to]
        }
        ["show", ..] => [&["tally"], words].concat(),
        ["block" | "tx" | "balance" | "mempool", ..] => [&["tally", "show"], words].concat(),
        _ => return None,
    };
    Some(command.iter().chain(options).map(shell::word).collect::<Vec<_>>().join(" "))
}

#[cfg(test)]
mod tests;
