//! Every option of the commands that move money. The trials draw their command lines from these tables, and a test
//! compares the tables with the program's parser.

use self::Use::{Excused, OnceIn, Typed};
use crate::numbers::Numbers;

#[derive(Clone, Copy, Debug)]
pub enum Use {
    /// Drawn for one command in this many.
    OnceIn(u32),
    /// The step adds it where it needs it.
    Typed,
    /// Why the option cannot matter here.
    Excused(&'static str),
}

/// Options, with spaces between them, and how the trials use each.
type Group = &'static [(&'static str, Use)];

const PAYING: Group = &[
    ("--fee-rate", OnceIn(3)),
    ("--confirm-within --max-fee", OnceIn(10)),
    ("--dry-run", OnceIn(15)),
    ("--yes", Typed),
];

const WAITING: Group = &[("--wait", OnceIn(4)), ("--timeout", Typed)];

const SEND: Group = &[
    ("--coins", OnceIn(2)),
    ("--from --purpose", OnceIn(5)),
    ("--label --memo --from-csv --again --new-order --few-coins", OnceIn(10)),
];

const SWEEP: Group = &[
    ("--from-wallet --gap", OnceIn(2)),
    ("--words-file", Typed),
    (
        "--keys-file --from-passphrase-file --extension --extension-file",
        Excused("it only supplies keys, and a sweep pays nobody but its own wallet"),
    ),
];

const SIGN: Group = &[
    ("--yes --output", Typed),
    ("--secret-file", Excused("a witness changes no input or output")),
    ("--max-fee", Excused("it only refuses a fee, and changes no input or output")),
];

const CONTRACT: Use =
    Excused("no `retry` signs for a contract; `deal` and `wallet/cli/tests/contracts` judge its amounts");

/// The empty name stands for the options of every command.
pub const MOVING_MONEY: &[(&str, &[Group])] = &[
    (
        "",
        &[&[
            ("--wallet", Typed),
            ("--json", OnceIn(2)),
            ("--background", OnceIn(12)),
            ("--network --rpc --cookie --light", Excused("the trials set it in the wallet's settings")),
            ("--node", Excused("it needs a local testnet, and the system tests try it in a split")),
            ("--seed --proxy", Excused("it changes only the route to a peer")),
            (
                "--rpc-user --rpc-password-file --token-file --certificate --passphrase-file",
                Excused("it only supplies a credential"),
            ),
        ]],
    ),
    ("send", &[SEND, PAYING, WAITING]),
    ("retry", &[&[("--anyway", OnceIn(8))], PAYING, WAITING]),
    ("bump", &[&[("--from-payment", OnceIn(3)), ("--keep-descendants", OnceIn(8))], PAYING]),
    ("cancel", &[PAYING]),
    ("speed-up", &[PAYING]),
    ("abandon", &[&[("--yes", Typed)]]),
    ("coins merge", &[PAYING]),
    ("sweep", &[SWEEP, PAYING]),
    ("partial create", &[&[("--from --way --fee-rate --max-fee --memo", OnceIn(4)), ("--output", Typed)]]),
    ("sign", &[SIGN]),
    ("partial sign", &[SIGN]),
    ("broadcast", &[&[("--replace", OnceIn(2))]]),
    ("partial broadcast", &[&[("--replace --way", OnceIn(2))]]),
    ("swap offer", &[&[("--other-wallet --give --get --lock --confirmations --yes", CONTRACT)]]),
    ("swap accept", &[&[("--other-wallet --confirmations --yes", CONTRACT)]]),
    ("swap begin", &[]),
    ("swap next", &[&[("--other-wallet --yes --every", CONTRACT)]]),
    ("channel open", &[&[("--lock --yes", CONTRACT)]]),
    ("channel accept", &[&[("--confirmations", CONTRACT)]]),
    ("channel pay", &[&[("--total", CONTRACT)]]),
    ("channel receive", &[]),
    ("channel close", &[&[("--every", CONTRACT)]]),
    ("channel refund", &[&[("--every", CONTRACT)]]),
    ("channel status", &[]),
];

/// The commands that neither sign nor broadcast a new transaction.
pub const HARMLESS: &str = "create, restore, receive, address, addresses, label, labels, name, balance, orders, \
    history, transaction, coins freeze, coins unfreeze, dump, policy, partial inspect, partial combine, \
    partial finalise, combine, sign-message, verify-message, words, xpub, outline, passphrase, completions";

/// An option, and the earlier ones with which the parser refuses it.
const CONFLICTS: [(&str, &str); 7] = [
    ("--confirm-within", "--fee-rate"),
    ("--again", "--purpose"),
    ("--new-order", "--purpose --again"),
    ("--few-coins", "--purpose --again --coins --from --from-csv"),
    ("--dry-run", "--few-coins"),
    ("--wait", "--few-coins"),
    ("--gap", "--from-wallet"),
];

pub fn options_of(command: &str) -> impl Iterator<Item = (&'static str, Use)> {
    let groups = MOVING_MONEY.iter().filter(move |(name, _)| *name == command).flat_map(|(_, groups)| *groups);
    groups.copied().flatten().flat_map(|(options, usage)| options.split(' ').map(|option| (option, *usage)))
}

/// A command without the wallet's name. Each option is one word, such as `--fee-rate=5`.
#[derive(Clone, Debug, Default)]
pub(super) struct CommandLine(pub Vec<String>);

impl CommandLine {
    pub fn new(text: &str) -> CommandLine {
        CommandLine(text.split_whitespace().map(str::to_owned).collect())
    }

    /// The command with random options. The caller sets the values that depend on the wallet.
    pub fn draw(command: &str, numbers: &mut Numbers) -> CommandLine {
        let mut line = CommandLine::new(command);
        for (option, usage) in options_of(command).chain(options_of("")) {
            let mut rivals = CONFLICTS.iter().filter(|(own, _)| *own == option).flat_map(|(_, all)| all.split(' '));
            let is_drawn = matches!(usage, OnceIn(times) if numbers.once_in(times));
            if option == "--yes" || is_drawn && !rivals.any(|rival| line.has(rival)) {
                line.set(option, numbers.choose(values_of(option)));
            }
        }

        if line.has("--few-coins") {
            line.set("--new-order", "");
        }
        if line.has("--wait") {
            line.set("--timeout", "0");
        }
        line
    }

    pub fn with(mut self, words: &str) -> CommandLine {
        self.0.extend(CommandLine::new(words).0);
        self
    }

    pub fn has(&self, word: &str) -> bool {
        self.0.iter().any(|other| other.split('=').next() == Some(word))
    }

    pub fn value(&self, option: &str) -> Option<&str> {
        self.0.iter().find_map(|word| word.strip_prefix(option)?.strip_prefix('='))
    }

    pub fn set(&mut self, option: &str, value: &str) {
        self.remove(option);
        self.0.push(if value.is_empty() { option.to_owned() } else { format!("{option}={value}") });
    }

    pub fn remove(&mut self, options: &str) {
        self.0.retain(|word| !options.split(' ').any(|option| word.split('=').next() == Some(option)));
    }
}

fn values_of(option: &str) -> &'static [&'static str] {
    match option {
        // Nodes refuse the first.
        "--fee-rate" => &["0.001", "2", "5", "12", "30"],
        "--confirm-within" => &["2", "20"],
        "--max-fee" => &["500notch", "100000notch"],
        "--wait" => &["1", "1", "3"],
        "--from" => &["savings"],
        "--from-wallet" => &["old"],
        "--label" | "--memo" => &["May", "June"],
        "--way" => &["1"],
        "--gap" => &["30"],
        _ => &[""],
    }
}
