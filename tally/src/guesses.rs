//! What an unknown command probably means: usually a command whose program was left out. A guess that only reads runs.
//! A guess that pays or changes something is only a hint, because the user may have meant something else.

use clap::Command;
use clap::error::ErrorKind;
use tally_local::testnet;
use tally_process::shell;
use tally_process::tally::TALLY;
use tally_rpc::methods::Method;

/// The words of a command line after `tally`.
pub type Words<'a> = Vec<&'a str>;

/// The same with words that the user has not typed.
pub type CommandLine = Vec<String>;

#[derive(Debug, PartialEq, Eq)]
pub enum Guess<'a> {
    Run(Words<'a>),
    /// The word that is not a command, and what it may mean. Print only what [`advice`] makes of that.
    Hint {
        unknown: &'a str,
        commands: Vec<CommandLine>,
    },
}

/// For the words after `tally`, if they start no program. `all` describes the programs.
pub fn without_program<'a>(all: &'a Command, line: &[&'a str]) -> Option<Guess<'a>> {
    match *line {
        ["-v" | "-version" | "version"] => return Some(Guess::Run(vec!["--version"])),
        ["help", ref command @ ..] => return without_program(all, &joined(command, &["--help"])),
        _ => {}
    }

    let typed = Typed::of(line);
    let unknown = *typed.words.first().filter(|first| all.find_subcommand(first).is_none())?;
    if let Some(command) = reading(&typed.words) {
        return Some(typed.run(&command));
    }

    if let ["generate", blocks, ..] = typed.words[..]
        && is_number(blocks)
    {
        return typed.hint(&["testnet", "mine", "--blocks", blocks]);
    }

    let meant = changing(all, &typed);
    if let [only] = &meant[..]
        && parse(all, only) == Err(ErrorKind::DisplayHelp)
    {
        return Some(Guess::Run(only.clone()));
    }

    let mut commands: Vec<CommandLine> = meant.iter().map(|words| owned(words)).collect();
    if !meant.iter().any(|words| parse(all, words).is_ok())
        && let Some(command) = tally_testnet::commands::guesses::meant(&typed.line())
    {
        commands = vec![command];
    }
    if !commands.is_empty() {
        return Some(Guess::Hint { unknown, commands });
    }

    if is_searchable(unknown) || testnet::wallet_of(unknown).is_some() {
        return Some(typed.run(&joined(&["show"], &typed.words)));
    }
    let commands = corrections(all, &typed);
    (!commands.is_empty()).then_some(Guess::Hint { unknown, commands })
}

/// For the words after a program's name. It knows no word that is a command of that program.
pub fn in_program<'a>(program: &str, line: &[&'a str]) -> Option<Guess<'a>> {
    let typed = Typed::of(line);
    let command = match (program, &typed.words[..]) {
        ("wallet", ["pay" | "transfer" | "sendtoaddress", payment @ ..]) => {
            return typed.hint(&sending(payment, &typed.options)?);
        }
        ("wallet", ["getnewaddress"]) => return typed.hint(&NEW_ADDRESS),
        ("wallet", ["bumpfee", txid @ ..]) => return typed.hint(&joined(&["wallet", "bump"], txid)),
        ("wallet", ["createwallet"]) => return typed.hint(&["wallet", "create"]),
        ("wallet", &["createwallet", name]) => {
            return typed
                .hints(&[&["testnet", "person", name], &["wallet", "create", "-w", &format!("{name}.wallet")]]);
        }
        ("testnet", ["accounts"]) => return typed.hints(&[&["wallet", "-w", "alice", "name"], &["show", "alice"]]),
        ("wallet", &[question]) if is_bitcoin_question(question) => vec!["wallet", wallet_reading(question)?],
        ("wallet", ["status" | "info"]) => vec!["wallet", "balance"],
        ("wallet", &["tx", id]) => vec!["wallet", "transaction", id],
        ("testnet", ["info" | "nodes" | "peers" | "ps" | "list"]) => vec!["testnet", "status"],
        ("testnet", ["show", ..]) => typed.words.clone(),
        ("testnet", ["balance", ..]) | (_, ["mempool" | "block" | "blocks" | "tx", ..]) => {
            joined(&["show"], &typed.words)
        }
        ("node", ["status" | "info"]) => vec!["node", "rpc", "getblockchaininfo"],
        ("miner", ["benchmark" | "hashrate"]) => vec!["miner", "bench"],
        ("miner", [] | ["run"]) if line.contains(&"--benchmark") => return Some(benchmark(&typed.options)),
        (_, &[method, ..]) if is_method(program, method) => {
            let command = joined(&[if program == "testnet" { "testnet" } else { "node" }, "rpc"], &typed.words);
            if !is_reading_method(method) {
                return typed.hint(&command);
            }
            command
        }
        _ => return None,
    };
    Some(typed.run(&command))
}

/// The guesses that the parser accepts, for a shell. If it accepts none, the help of their commands.
pub fn advice(all: &Command, commands: &[CommandLine]) -> String {
    let guesses = commands.iter().map(|command| Words::from_iter(command.iter().map(String::as_str)));
    let (mut advised, refused): (Vec<Words>, Vec<Words>) = guesses.partition(|words| is_accepted(all, words));
    if advised.is_empty() {
        advised = refused.iter().map(|words| help_for(all, words)).collect();
    }

    Vec::from_iter(advised.iter().map(|words| for_shell(words))).join(" or ")
}

/// The command line that explains the command in these words.
fn help_for<'a>(all: &Command, words: &[&'a str]) -> Words<'a> {
    let mut level = all;
    let mut line = Vec::new();
    for word in words {
        if let Some(inner) = level.find_subcommand(word) {
            level = inner;
            line.push(*word);
        }
    }
    joined(&line, &["--help"])
}

const NEW_ADDRESS: [&str; 3] = ["wallet", "address", "--new"];

/// For cpuminer's `--benchmark`. Of the other options, only the number of threads means the same to `miner bench`.
fn benchmark<'a>(options: &[&'a str]) -> Guess<'a> {
    let threads = options.windows(2).find(|pair| ["-t", "--threads"].contains(&pair[0]));
    let threads = threads.map(|pair| vec!["--threads", pair[1]]).unwrap_or_default();
    Guess::Hint { unknown: "--benchmark", commands: vec![owned(&joined(&["miner", "bench"], &threads))] }
}

/// A command line with all options at its end, where every program accepts them.
struct Typed<'a> {
    words: Words<'a>,
    /// From the first option on, so it may contain further arguments.
    options: Words<'a>,
}

impl<'a> Typed<'a> {
    fn of(line: &[&'a str]) -> Typed<'a> {
        let (leading, rest) = line.split_at(count_harmless(line));
        let (words, options) = rest.split_at(rest.iter().take_while(|word| !word.starts_with('-')).count());
        Typed { words: words.to_vec(), options: joined(leading, options) }
    }

    fn line(&self) -> Words<'a> {
        joined(&self.words, &self.options)
    }

    /// Names a command that changes something.
    fn hint(&self, command: &[&'a str]) -> Option<Guess<'a>> {
        self.hints(&[command])
    }

    fn hints(&self, commands: &[&[&str]]) -> Option<Guess<'a>> {
        let commands = commands.iter().map(|command| owned(&joined(command, &self.options))).collect();
        Some(Guess::Hint { unknown: self.words.first()?, commands })
    }

    /// Runs a command that only reads, unless the options could make it write, as in `address --new`.
    fn run(&self, command: &[&'a str]) -> Guess<'a> {
        let line = joined(command, &self.options);
        let may_write = command.first() == Some(&"wallet") && count_harmless(&self.options) < self.options.len();

        match self.words.first() {
            Some(&unknown) if may_write => Guess::Hint { unknown, commands: vec![owned(&line)] },
            _ => Guess::Run(line),
        }
    }
}

/// How many words at the start of a line only choose a wallet, a node, or the form of the answer.
fn count_harmless(line: &[&str]) -> usize {
    match line {
        ["--json" | "--no-qr" | "--help" | "-h", rest @ ..] => 1 + count_harmless(rest),
        ["-w" | "--wallet" | "--dir" | "--node" | "--network" | "--rpc" | "--cookie" | "--limit", _, rest @ ..]
        | ["--data-dir" | "--config" | "--url", _, rest @ ..] => 2 + count_harmless(rest),
        _ => 0,
    }
}

/// The command that answers a question.
fn reading<'a>(words: &[&'a str]) -> Option<Words<'a>> {
    Some(match *words {
        ["block" | "blocks" | "tip" | "height" | "genesis" | "mempool" | "tx" | "transaction" | "coin", ..] => {
            joined(&["show"], words)
        }
        ["receipt", ref txid @ ..] => joined(&["show", "tx"], txid),
        ["chain" | "blockchain"] => vec!["show"],
        ["fee" | "fees"] => vec!["show", "mempool"],
        ["status" | "info" | "nodes" | "ps"] => vec!["testnet", "status"],
        ["log" | "logs", ref nodes @ ..] => joined(&["testnet", "logs"], nodes),
        ["open" | "explorer", ref what @ ..] => joined(&["testnet", "open"], what),
        ["peers"] => vec!["node", "peers"],
        ["bench" | "benchmark" | "hashrate"] => vec!["miner", "bench"],
        ["people" | "wallets"] => vec!["wallet", "name"],
        ["balance" | "address" | "coins" | "utxos", address] if is_address(address) => vec!["show", address],
        ["rpc", method, ..] if is_reading_method(method) => joined(&["node"], words),
        [method, ..] if is_reading_method(method) => joined(&["node", "rpc"], words),
        ["coins", "freeze" | "unfreeze" | "merge"] => return None,
        [question] => vec!["wallet", wallet_reading(question)?],
        [question, person] if !is_number(person) && !is_address(person) => {
            vec!["wallet", "-w", person, wallet_reading(question)?]
        }
        _ => return None,
    })
}

fn wallet_reading(question: &str) -> Option<&str> {
    Some(match question {
        "balance" | "history" | "coins" | "orders" | "address" | "addresses" | "receive" => question,
        "balances" | "getbalance" | "getbalances" => "balance",
        "transactions" | "payments" | "listtransactions" => "history",
        "utxos" | "listunspent" => "coins",
        _ => return None,
    })
}

/// Whether this is a question of Bitcoin Core's wallet. Our node has no wallet, and so no such method.
fn is_bitcoin_question(word: &str) -> bool {
    ["getbalance", "getbalances", "listtransactions", "listunspent"].contains(&word)
}

/// The commands that may be meant, if it is not a question.
fn changing<'a>(all: &'a Command, typed: &Typed<'a>) -> Vec<Words<'a>> {
    if let ["send", "--to", to, amount] | ["send", "--to", to, "--amount", amount] | ["send", amount, "--to", to] =
        typed.line()[..]
        && is_number(amount)
    {
        return vec![vec!["wallet", "send", to, amount]];
    }

    let known = match typed.words[..] {
        ["send" | "pay" | "transfer" | "sendtoaddress", ref payment @ ..] => sending(payment, &typed.options),
        ["getnewaddress"] => Some(NEW_ADDRESS.to_vec()),
        ["mine", blocks] if is_number(blocks) => Some(vec!["testnet", "mine", "--blocks", blocks]),
        [method, ..] if is_method(TALLY, method) => Some(joined(&["node", "rpc"], &typed.words)),
        _ => None,
    };
    let is_valid = |words: &Words| is_accepted(all, words);
    if let Some(line) = known.map(|command| joined(&command, &typed.options)).filter(is_valid) {
        return vec![line];
    }

    let line = typed.line();
    let has_command = |program: &&Command| line.first().is_some_and(|first| program.find_subcommand(first).is_some());
    let programs = all.get_subcommands().filter(has_command);
    let lines: Vec<Words> = programs.map(|program| joined(&[program.get_name()], &line)).collect();

    if lines.iter().any(is_valid) { lines.into_iter().filter(is_valid).collect() } else { lines }
}

/// The README's way to pay, for the words after `pay` in any usual order.
///
/// People paste hints. So an example fills in a missing word only if the wallet will ask before it pays, and if no
/// option can hide the real word.
fn sending<'a>(payment: &[&'a str], options: &[&str]) -> Option<Words<'a>> {
    let is_amount = |word: &str| word == "max" || is_number(word);
    Some(match *payment {
        _ if !suits_send(options) => return None,
        [to, amount] | [amount, to] | [amount, "to", to] | ["to", to, amount] if is_amount(amount) => {
            vec!["wallet", "send", to, amount]
        }
        [from, to, amount] if is_amount(amount) => vec!["wallet", "-w", from, "send", to, amount],

        _ if !options.is_empty() => return None,
        [] => vec!["wallet", "send", "bob", "12.5"],
        [amount] if is_amount(amount) => vec!["wallet", "send", "bob", amount],
        [to] => vec!["wallet", "send", to, "12.5"],
        _ => return None,
    })
}

/// Whether these options mean the same to `wallet send`. Its `--from`, for example, names a policy and not a person.
fn suits_send(options: &[&str]) -> bool {
    match options {
        [] => true,
        ["--yes" | "--json" | "--wait", rest @ ..] | ["-w" | "--wallet" | "--fee-rate", _, rest @ ..] => {
            suits_send(rest)
        }
        _ => false,
    }
}

/// The commands of the programs that are one typo away.
fn corrections(all: &Command, typed: &Typed) -> Vec<CommandLine> {
    let line = typed.line();
    let Some((unknown, rest)) = line.split_first() else { return Vec::new() };

    let mut commands = Vec::new();
    for program in all.get_subcommands() {
        let names = program.get_subcommands().filter(|command| !command.is_hide_set()).map(Command::get_name);
        let similar = names.filter(|name| is_typo(unknown, name));
        commands.extend(similar.map(|name| owned(&joined(&[program.get_name(), name], rest))));
    }
    commands
}

/// Whether one letter is wrong, missing or extra, or two are swapped. Short words are all similar.
fn is_typo(typed: &str, name: &str) -> bool {
    let common = typed.bytes().zip(name.bytes()).take_while(|(one, other)| one == other).count();
    let typed_rest = &typed.as_bytes()[common..];
    let name_rest = &name.as_bytes()[common..];

    let is_swapped = matches!(
        (typed_rest, name_rest),
        ([a, b, typed_end @ ..], [c, d, name_end @ ..]) if a == d && b == c && typed_end == name_end
    );
    let is_one_off = typed_rest.get(1..) == name_rest.get(1..)
        || typed_rest.get(1..) == Some(name_rest)
        || name_rest.get(1..) == Some(typed_rest);
    name.len() > 3 && (is_swapped || is_one_off)
}

/// Whether a word looks like a height, an id or an address.
fn is_searchable(word: &str) -> bool {
    let is_id = word.bytes().take_while(u8::is_ascii_hexdigit).count() >= 4;
    is_id || is_number(word.trim_start_matches('#')) || is_address(word)
}

fn is_number(word: &str) -> bool {
    word.starts_with(|first: char| first.is_ascii_digit())
}

/// No person's name contains this.
fn is_address(word: &str) -> bool {
    word.to_ascii_lowercase().contains("tally1")
}

/// Whether a word after this program can only be meant as an RPC method.
fn is_method(program: &str, word: &str) -> bool {
    let has_other_meaning = word == "help" || (word == "stop" && program != "node");
    Method::find(word).is_some() && !has_other_meaning
}

fn is_reading_method(word: &str) -> bool {
    word.starts_with("get") && Method::find(word).is_some()
}

fn is_accepted(all: &Command, words: &[&str]) -> bool {
    matches!(parse(all, words), Ok(()) | Err(ErrorKind::DisplayHelp))
}

fn parse(all: &Command, words: &[&str]) -> Result<(), ErrorKind> {
    all.clone().try_get_matches_from(joined(&[TALLY], words)).map(drop).map_err(|error| error.kind())
}

fn owned(words: &[&str]) -> CommandLine {
    words.iter().map(ToString::to_string).collect()
}

fn for_shell(words: &[&str]) -> String {
    let words: Vec<String> = words.iter().map(shell::word).collect();
    format!("`{TALLY} {}`", words.join(" "))
}

fn joined<'a>(start: &[&'a str], end: &[&'a str]) -> Words<'a> {
    [start, end].concat()
}

#[cfg(test)]
mod tests;
