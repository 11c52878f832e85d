//! What a wrong command line probably means. A guess is only a hint, so it never changes a command that works.

use std::path::Path;

use tally_primitives::units::Amount;

/// Other tools' name for `--spacing`.
const BLOCK_TIME: &str = "--block-time";

/// The whole command that the words after `testnet` probably mean. The parser may refuse it too.
pub fn meant(words: &[&str]) -> Option<Vec<String>> {
    let (words, options) = words.split_at(words.iter().take_while(|word| !word.starts_with('-')).count());
    let is_amount = |word: &str| word == "max" || word.parse::<Amount>().is_ok();

    let share;
    let file;
    let command = match *words {
        ["up"] if options.iter().any(|option| option.starts_with(BLOCK_TIME)) => vec!["testnet", "up"],
        ["attack", number] => {
            let is_percent = number.parse::<f64>().is_ok_and(|number| number >= 1.0);
            share = if is_percent { format!("{number}%") } else { number.to_owned() };
            vec!["testnet", "attack", "--share", &share]
        }
        ["snapshot"] => {
            // `save` would replace an earlier file.
            file = (1..100).map(|number| format!("snapshot-{number}.tar.gz")).find(|name| !Path::new(name).exists())?;
            vec!["testnet", "save", &file]
        }
        ["snapshot", file] => vec!["testnet", "save", file],
        ["explorer"] => vec!["testnet", "open", "--node", "1"],
        ["explorer", ref what @ ..] => [&["testnet", "open"], what].concat(),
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
        _ => return None,
    };

    Some(command.iter().chain(options).map(|word| word.replace(BLOCK_TIME, "--spacing")).collect())
}

#[cfg(test)]
mod tests;
