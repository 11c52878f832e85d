//! The program `wallet`: it parses the command line, runs the command, and prints the result. `tally` runs it too. The
//! library may not import anything from here.
//!
//! This file has every failure of the program: its line of text, its exit code, and a hint where one helps.
//!
//! | modules | what |
//! |---|---|
//! | [`args`], `context` | the command line as typed; the settings that follow from it |
//! | [`commands`], [`show`] | one file for each command; `tally show` |
//! | `recipients`, `spreadsheet`, [`ids`] | read recipients, CSV files and short ids |
//! | `local`, `person` | the wallets of a local testnet's people |
//! | `event_printer` | the words for the library's events, such as a payment that has left the mempool |
//! | `notices`, [`prompt`] | write warnings and progress to standard error; ask questions |
//! | [`formats`], `table`, `flow` | text files and QR codes; tables; the drawing of a transaction |
//! | [`wait`] | `--wait` |

pub mod args;
pub mod commands;
mod context;
mod event_printer;
mod flow;
pub mod formats;
pub mod ids;
mod local;
mod notices;
pub mod options;
mod outbid;
mod person;
pub mod prompt;
mod recipients;
pub mod show;
mod spreadsheet;
mod table;
pub mod wait;

use std::ffi::OsString;
use std::io;
use std::path::PathBuf;
use std::process::ExitCode;

use clap::error::ErrorKind;
use clap::{Arg, Args, CommandFactory};
use tally_primitives::address::{Address, AddressError};
use tally_primitives::encode::DecodeError;
use tally_primitives::names::Name;
use tally_primitives::printable::one_line;
use tally_primitives::units::Amount;
use tally_process::system::forbid_core_dumps;
use tally_process::testnet::LocalTestnet;
use tally_process::{arguments, lines, shell};
use tally_rpc::error::FORBIDDEN;

use crate::contracts::ContractError;
use crate::files::network::NetworkError;
use crate::files::state_file;
use crate::files::wallet_file::{self, FileError};
use crate::keys::messages::MessageError;
use crate::keys::{AccountKeyError, KeysError, WordsError};
use crate::orders::{OrderError, OrderId, OrderRef, Status};
use crate::payments::WalletError;
use crate::payments::addresses::UriError;
use crate::payments::fees::WaitingError;
use crate::payments::partial::PartialError;
use crate::payments::plan::PaymentError;
use crate::payments::selection::SelectionError;
use crate::policies::PolicyUseError;
use crate::sources::NodesError;
use crate::sources::light::LightError;
use args::{Arguments, Command};
use commands::{Printed, SweepError};
use formats::UnreadableFile;
use options::{Global, parse_send_amount};
use prompt::PromptError;

pub use context::{ConfigError, Context, ContextError, command_for};
pub use notices::Notices;

/// The newest versions of the files that this program writes. It reads older ones too.
pub const FORMATS: [(&str, u64); 2] =
    [("wallet file", wallet_file::VERSION), ("contract file", state_file::VERSION as u64)];

/// Runs a command line, which begins with the program's name.
pub fn main(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    tally_process::threads::exit_when_refused();
    // Before the first secret is read: no core dump may contain one.
    forbid_core_dumps();

    let mut words: Vec<OsString> = arguments.into_iter().collect();
    let parsed = arguments::try_parse::<Arguments>(words.clone()).or_else(|error| {
        words = local::name_as_option(error, &words)?;
        arguments::try_parse::<Arguments>(words.clone())
    });
    let arguments = match parsed {
        Ok(arguments) => arguments,
        Err(error) => return wrong_usage(&error, &words),
    };
    let typed = context::command_with(context::wallet_named(&arguments.global));
    let context = match local::context_for(&arguments.command, arguments.global, &Notices::default()) {
        Ok(context) => context,
        Err(error) => return fail(&error, &typed, &words),
    };

    // Advice about an order names the wallet even if the owner did not.
    let advised = context.command();
    let fail = |error: &ProgramError| fail(error, if error.order_hint().is_some() { &advised } else { &typed }, &words);
    match args::run_command(&context, arguments.command) {
        Ok(mut printed) => {
            let command = with_typed_options(&advised, &words);
            let written = commands::write_result(&mut io::stdout().lock(), &printed.for_stdout(&command));
            // A caller that has died does not learn the exit code either.
            let is_unread = written.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::BrokenPipe);
            if !is_unread || printed.has_early_report {
                printed.note_printed();
            }
            let code = code_after_printing(written, &printed);
            printed.doubt.as_ref().map_or(code, fail)
        }
        Err(error) => fail(&error),
    }
}

/// Runs a parsed command line within this process, and returns its result instead of printing it.
pub fn run(arguments: Arguments, notices: &Notices) -> Result<Printed> {
    let context = local::context_for(&arguments.command, arguments.global, notices)?;
    args::run_command(&context, arguments.command)
}

/// Adds the options of this command line that say how to open the wallet and how to reach its network.
fn with_typed_options(command: &str, words: &[OsString]) -> String {
    let global = Global::augment_args(clap::Command::new("wallet"));
    let with_values = global.get_arguments().filter(|option| option.get_action().takes_values());

    let mut command = command.to_owned();
    let mut words = words.to_vec();
    for name in with_values.filter_map(Arg::get_long).filter(|name| *name != "wallet") {
        while let Some(value) = shell::take_option(&mut words, &format!("--{name}")) {
            command.push_str(&format!(" --{name} {}", shell::word(value)));
        }
    }
    command
}

fn fail(error: &ProgramError, command: &str, words: &[OsString]) -> ExitCode {
    let hint = error.hint_for_line(words).map(|hint| for_wallet(&hint, command));
    let hints =
        Vec::from_iter(local::other_testnets(error, words).into_iter().chain(local::hint(error, words).or(hint)));
    lines::failure(&error.to_string(), Some(hints.join("\n  ")).filter(|hint| !hint.is_empty()).as_deref());
    ExitCode::from(error.exit_code() as u8)
}

/// A hint whose commands begin with `command`. Only `restore` makes a new file.
fn for_wallet(hint: &str, command: &str) -> String {
    let named = format!("`{command} ");
    hint.replace("`wallet ", &named).replace(&format!("{named}restore"), "`wallet restore")
}

/// Whether the typed command takes every option that a hint names outside of its own complete commands.
fn takes_options_of(hint: &str, words: &[OsString]) -> bool {
    let mut command = &Arguments::command();
    let Ok(matches) = arguments::matches(command, words) else { return true };

    let mut options: Vec<&Arg> = command.get_arguments().collect();
    let mut matches = &matches;
    while let Some((name, inner)) = matches.subcommand()
        && let Some(subcommand) = command.find_subcommand(name)
    {
        options.extend(subcommand.get_arguments());
        command = subcommand;
        matches = inner;
    }

    let prose = hint.split('`').step_by(2).flat_map(|text| text.split([' ', ',', ';', '.']));
    // `-----BEGIN` is not an option.
    let mut named = prose.filter_map(|word| word.strip_prefix("--")).filter(|name| !name.starts_with('-'));
    named.all(|name| options.iter().any(|option| option.get_long() == Some(name)))
}

fn code_after_printing(written: io::Result<()>, printed: &Printed) -> ExitCode {
    match (written, &printed.done) {
        (Ok(()), _) => ExitCode::SUCCESS,
        // With an error, a script would pay again.
        (Err(error), Some(done)) => {
            lines::say(&format!("{done}\nwarning: the result cannot be printed: {error}"));
            ExitCode::SUCCESS
        }
        // The reader has seen enough: `wallet history | head -1`.
        (Err(error), None) if error.kind() == io::ErrorKind::BrokenPipe => ExitCode::SUCCESS,
        (Err(error), None) => {
            lines::failure(&format!("cannot print the result: {error}"), None);
            ExitCode::FAILURE
        }
    }
}

/// Prints help as it is. Of a mistake it prints only the first paragraph, as one line.
fn wrong_usage(error: &clap::Error, words: &[OsString]) -> ExitCode {
    match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {
            let _ = error.print();
            return ExitCode::SUCCESS;
        }
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            let _ = error.print();
        }
        _ => {
            lines::say(&format!("error: {}", arguments::problem(error)));

            let text = error.render().to_string();
            let mut tips = text.lines().filter_map(|line| line.trim().strip_prefix("tip: "));
            let hint = hint_for_options(words).or_else(|| local::usage_hint(error, words));
            match hint.as_deref().or(tips.find(|tip| tip.contains("similar"))) {
                Some(hint) => lines::say(&format!("hint: {}", one_line(hint))),
                None => lines::say("hint: `wallet --help` and `wallet COMMAND --help` list all commands and options"),
            }
        }
    }
    ExitCode::from(Code::Usage as u8)
}

/// The hint for `wallet send 5 --to bob` and `wallet send --to bob --amount 5`. `words` is the command line.
fn hint_for_options(words: &[OsString]) -> Option<String> {
    let mut words = words.to_vec();
    let to = shell::take_option(&mut words, "--to");
    let amount = shell::take_option(&mut words, "--amount");
    let send = words.iter().position(|word| word == "send").filter(|_| to.is_some() || amount.is_some())?;

    if let Some(to) = to {
        words.insert(send + 1, to.into());
    }
    words.extend(amount.map(OsString::from));

    // People paste hints, so it must be clear who gets how much.
    let is_one_payment = |arguments: Arguments| match arguments.command {
        Command::Send(send) => matches!(&send.recipients[..], [_, amount] if parse_send_amount(amount).is_ok()),
        _ => false,
    };
    let command = match arguments::try_parse(words.clone()).is_ok_and(is_one_payment) {
        true => Vec::from_iter(words.iter().skip(1).map(shell::word)).join(" "),
        false => "send RECIPIENT AMOUNT".to_owned(),
    };
    Some(format!("the recipient and the amount need no option: `wallet {command}`"))
}

/// The exit codes of all Tallystick programs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Code {
    Failure = 1,
    Usage = 2,
    NotEnoughFunds = 3,
    /// A node answered, and refused.
    Refused = 4,
    Unreachable = 5,
    /// The payment was sent, but the wait for it has failed. A script must not send it again.
    NotConfirmed = 6,
}

/// Of every command.
pub type Result<T, E = ProgramError> = core::result::Result<T, E>;

#[derive(Debug, thiserror::Error)]
pub enum ProgramError {
    #[error(transparent)]
    Wallet(WalletError),
    #[error(transparent)]
    Context(#[from] ContextError),
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    Prompt(#[from] PromptError),
    #[error(transparent)]
    Words(#[from] WordsError),
    #[error(transparent)]
    AccountKey(#[from] AccountKeyError),
    #[error(transparent)]
    Address(#[from] AddressError),
    #[error(transparent)]
    Message(#[from] MessageError),
    #[error(transparent)]
    Contract(#[from] ContractError),
    #[error(transparent)]
    Sweep(#[from] SweepError),
    #[error(transparent)]
    Id(#[from] ids::IdError),
    #[error("the payment was sent as order {}, but {source}", order.id())]
    Wait { order: OrderRef, source: wait::WaitError },
    #[error("order {} is not signed yet, so there is nothing to wait for", order.id())]
    WaitForDraft { order: OrderRef },
    #[error("order {order} is not paid, and has ended with the status '{status}': nothing was sent")]
    EndedUnpaid { order: OrderId, status: Status },
    #[error("order {order} has ended, and the wallet file does not say whether it was paid: nothing was sent")]
    OutcomeLost { order: OrderId },
    /// The command line is wrong in a way that its parser does not see.
    #[error("{problem}")]
    Usage { problem: String },
    /// The name of an address is unknown, taken or ambiguous.
    #[error("{problem}")]
    Name { problem: String },
    /// No address has this name, neither in the wallet nor in the local testnet that it belongs to.
    #[error("{problem}")]
    UnknownName { problem: String, name: Name, testnet: Option<LocalTestnet> },
    /// Neither a wallet nor a local testnet is there to know a name.
    #[error("nobody is called {name} here: there is no local testnet, and no wallet file {}", wallet.display())]
    NoNames { name: Name, wallet: PathBuf },
    #[error("{problem}")]
    NotOfTestnet { wallet: PathBuf, problem: String },
    #[error("{address} is not an address of this wallet")]
    NotOurs { address: Address },
    #[error("this is not a transaction: {source}")]
    Transaction { source: DecodeError },
    /// The owner answered no. `undone` says what did not happen.
    #[error("{undone}: you did not say yes")]
    Declined { undone: &'static str },
}

/// What the library reports needs no conversion of its own: `?` does it.
impl<E: Into<WalletError>> From<E> for ProgramError {
    fn from(error: E) -> ProgramError {
        ProgramError::Wallet(error.into())
    }
}

impl From<UnreadableFile> for ProgramError {
    fn from(error: UnreadableFile) -> ProgramError {
        ContextError::from(error).into()
    }
}

impl From<UriError> for ProgramError {
    fn from(error: UriError) -> ProgramError {
        match error {
            UriError::Address(error) => error.into(),
            UriError::Amount { .. } | UriError::Unknown { .. } => ProgramError::Usage { problem: error.to_string() },
        }
    }
}

impl ProgramError {
    pub fn exit_code(&self) -> Code {
        match self {
            ProgramError::Wallet(error) => exit_code_of(error),
            ProgramError::Wait { .. } => Code::NotConfirmed,
            ProgramError::Context(_)
            | ProgramError::Config(
                ConfigError::Invalid { .. } | ConfigError::Names { .. } | ConfigError::Unreadable { .. },
            )
            | ProgramError::Address(_)
            | ProgramError::AccountKey(_)
            | ProgramError::Id(_)
            | ProgramError::NotOurs { .. }
            | ProgramError::Message(MessageError::Malformed { .. })
            | ProgramError::Transaction { .. }
            | ProgramError::Words(
                WordsError::Count { .. }
                | WordsError::Unknown { .. }
                | WordsError::Misspelt { .. }
                | WordsError::Checksum,
            )
            | ProgramError::Prompt(PromptError::NoTerminal { .. })
            | ProgramError::Usage { .. }
            | ProgramError::Name { .. }
            | ProgramError::UnknownName { .. }
            | ProgramError::NoNames { .. }
            | ProgramError::NotOfTestnet { .. }
            | ProgramError::Sweep(SweepError::NoKeys | SweepError::NotAKey { .. } | SweepError::SameWallet) => {
                Code::Usage
            }
            ProgramError::Sweep(SweepError::Nothing { .. } | SweepError::NothingToMerge) => Code::NotEnoughFunds,
            ProgramError::Contract(ContractError::CoinGone | ContractError::CannotClose { .. }) => Code::Refused,
            _ => Code::Failure,
        }
    }

    pub fn hint(&self) -> Option<String> {
        self.order_hint().or_else(|| self.general_hint().map(str::to_owned))
    }

    /// The hint for this command line. Many commands share an error, but not the option that avoids it.
    fn hint_for_line(&self, words: &[OsString]) -> Option<String> {
        let hint = self.hint()?;
        if takes_options_of(&hint, words) { Some(hint) } else { self.hint_without_options() }
    }

    fn hint_without_options(&self) -> Option<String> {
        let ProgramError::Wallet(error) = self else { return None };
        Some(match error {
            WalletError::Order(OrderError::PaidOtherwise { txid }) => {
                format!("`wallet transaction {txid}` shows who gets how much; pay the rest with a new order")
            }
            WalletError::Order(_) | WalletError::StillCancelling { .. } => {
                "`wallet orders` lists the orders".to_owned()
            }
            WalletError::Payment(
                PaymentError::FeeAboveLimit { .. }
                | PaymentError::AbsurdRate { .. }
                | PaymentError::FeeAboveAmount { .. },
            ) => "try again when fees are lower".to_owned(),
            _ => return None,
        })
    }

    fn order_hint(&self) -> Option<String> {
        Some(match self {
            ProgramError::Wallet(error) => return order_hint_for(error),
            ProgramError::Wait { source: wait::WaitError::Lost(_), .. } => {
                "do not pay again: `wallet orders` shows what the order needs".to_owned()
            }
            ProgramError::Wait { source: wait::WaitError::OrderGone, .. } | ProgramError::OutcomeLost { .. } => {
                "before you pay again, look for the payment in `wallet history`".to_owned()
            }
            ProgramError::Wait { order, .. } => format!("do not pay again: `wallet retry {order} --wait` waits again"),
            ProgramError::WaitForDraft { order } => {
                format!("sign and broadcast it, and then wait with `wallet retry {order} --wait`")
            }
            ProgramError::EndedUnpaid { .. } => "a payment after all needs a new order".to_owned(),
            _ => return None,
        })
    }

    fn general_hint(&self) -> Option<&'static str> {
        Some(match self {
            ProgramError::Wallet(error) => return hint_for(error),
            ProgramError::Config(ConfigError::Invalid { .. }) => {
                "write texts in quotation marks, such as network = 'testnet'; for each node a line [[rpc]] comes before \
                 its url = '127.0.0.1:19741' and cookie = 'FILE'"
            }
            ProgramError::Contract(ContractError::WatchOnly { .. }) => "use the wallet that has the recovery phrase",
            ProgramError::Contract(ContractError::CoinGone) => {
                "if the payer has replaced it, ask for the new opening, and accept it with `wallet channel accept STATE OPENING`; if a reorganisation \
                 removed it, try again when there is a new block"
            }
            ProgramError::Contract(ContractError::CannotClose { .. }) => {
                "`wallet channel close STATE --every 60` tries again until a node accepts it"
            }
            ProgramError::Contract(ContractError::WalletGone { .. }) => {
                "if it is lost, restore it from its recovery phrase with `wallet restore`; then name it with --wallet FILE"
            }
            ProgramError::Name { .. } | ProgramError::UnknownName { .. } => {
                "`wallet name` lists the names, `wallet name NAME ADDRESS` adds one, and `wallet name NAME --remove` removes one"
            }
            ProgramError::NoNames { .. } => {
                "`testnet up` starts a local testnet, in which alice and bob have wallets with coins"
            }
            ProgramError::Id(_) => "`wallet history` lists the transactions; a whole id always works",
            ProgramError::NotOurs { .. } => "`wallet addresses` lists them",
            ProgramError::Transaction { .. } => "give it in hex, or name a file that holds it",
            ProgramError::Address(AddressError::Malformed { .. }) => {
                "copy the whole address again; one mistyped letter is enough to refuse it"
            }
            _ => return None,
        })
    }
}

fn exit_code_of(error: &WalletError) -> Code {
    match error {
        WalletError::Policy(
            PolicyUseError::Text(_)
            | PolicyUseError::KeyArgument { .. }
            | PolicyUseError::Name(_)
            | PolicyUseError::Unknown { .. }
            | PolicyUseError::NameTaken { .. },
        )
        | WalletError::Partial(PartialError::NoSuchWay { .. })
        | WalletError::ForeignOrder { .. }
        | WalletError::NoSuchCoin { .. }
        | WalletError::Order(OrderError::Unknown { .. })
        | WalletError::Payment(
            PaymentError::Dust { .. } | PaymentError::MemoTooLong { .. } | PaymentError::SeveralMax,
        )
        | WalletError::Network(
            NetworkError::Unknown { .. } | NetworkError::Invalid { .. } | NetworkError::Unreadable { .. },
        )
        | WalletError::Nodes(NodesError::Light(LightError::NeedsNode)) => Code::Usage,
        WalletError::Waiting(WaitingError::NotEnough(_)) => Code::NotEnoughFunds,
        WalletError::Order(OrderError::Different { .. } | OrderError::Ended { .. } | OrderError::Stopped { .. }) => {
            Code::Refused
        }
        WalletError::Unanswered { .. } => Code::Unreachable,
        error if error.lacks_funds() => Code::NotEnoughFunds,
        WalletError::Nodes(error) if error.is_unreachable() => Code::Unreachable,
        WalletError::Nodes(
            NodesError::Refused { .. }
            | NodesError::Unauthorized { .. }
            | NodesError::Light(LightError::NotTaken { .. }),
        ) => Code::Refused,
        _ => Code::Failure,
    }
}

fn hint_for(error: &WalletError) -> Option<&'static str> {
    if let Some(error) = error.selection() {
        return Some(for_selection(error));
    }
    Some(match error {
        WalletError::File(error) | WalletError::NotWritten(error) => return for_file(error),
        WalletError::Nodes(error) => return for_nodes(error),
        WalletError::Waiting(error) => return for_waiting(error),
        WalletError::Keys(KeysError::WatchOnly) | WalletError::Payment(PaymentError::Keys(KeysError::WatchOnly)) => {
            "use the wallet that has the recovery phrase"
        }
        WalletError::NoSuchCoin { .. } => "`wallet coins` lists them",
        WalletError::Network(NetworkError::WrongWallet { .. } | NetworkError::Unknown { .. }) => {
            "name the wallet's network with --network NAME|FILE"
        }
        WalletError::Payment(
            PaymentError::FeeAboveLimit { .. } | PaymentError::AbsurdRate { .. } | PaymentError::FeeAboveAmount { .. },
        ) => "to pay it anyway, allow it with --max-fee AMOUNT",
        WalletError::Policy(PolicyUseError::Text(_)) => "`wallet policy show --help` explains the language",
        WalletError::Policy(PolicyUseError::Unknown { .. }) => {
            "`wallet policy list` shows them, `wallet policy add NAME POLICY` adds one"
        }
        WalletError::Policy(PolicyUseError::NotAlone { .. }) => {
            "`wallet partial create ADDRESS AMOUNT --from POLICY --output FILE` writes a partially signed transaction for the others to sign"
        }
        WalletError::Partial(PartialError::Armour(_)) => {
            "copy everything from the line that begins with -----BEGIN to the one that begins with -----END"
        }
        _ => return None,
    })
}

fn order_hint_for(error: &WalletError) -> Option<String> {
    Some(match error {
        WalletError::Order(error) => for_order(error),
        WalletError::ForeignOrder { .. } => "`wallet orders` lists this wallet's orders".to_owned(),
        WalletError::Undecided { source: OrderError::Ambiguous { .. }, order } => {
            format!("`wallet retry {order}` finishes that order; for a second payment, add --again")
        }
        WalletError::Undecided { source: OrderError::MaybePaid { .. }, order } => format!(
            "if it has paid the order, end that with `wallet abandon {order}`; if not, run \
             `wallet retry {order} --anyway`"
        ),
        WalletError::Undecided { order, .. } => format!(
            "run `wallet retry {order}` after more blocks. If you accept that both may confirm, end the order with \
             `wallet abandon {order}`, and pay with a new one"
        ),
        WalletError::StillCancelling { order, .. } => format!(
            "pay with the coin that its cancellation returns, or wait until `wallet orders` no longer lists order \
             {order} as cancelling. If you accept that both may confirm, add --again"
        ),
        WalletError::CannotTell { order, .. } => format!(
            "ask a node that has all blocks; if you are sure that it is unpaid, run `wallet retry {order} --anyway`"
        ),
        WalletError::BeyondAgreement { order, .. } => format!(
            "if its coin is frozen or comes from another stuck order, fix that first. To pay with other coins, end \
             the order with `wallet abandon {order}`, and make a new one"
        ),
        WalletError::Unanswered { next_command: None, .. } => {
            "`wallet balance` sends the cancellation again, and `wallet orders` shows its status".to_owned()
        }
        WalletError::Unanswered { next_command: Some(next_command), .. } => format!(
            "do not pay again: `wallet {next_command}` finishes this payment. `wallet orders` shows it, and \
             `wallet cancel TXID` takes it back"
        ),
        _ => return None,
    })
}

fn for_order(error: &OrderError) -> String {
    let hint: &str = match error {
        OrderError::Contract { command, .. } => &format!("`wallet {command}` goes on"),
        OrderError::NotStuck { txid, status: Status::Pending | Status::Cancelling, .. } => {
            &format!("`wallet cancel {txid}` takes it back")
        }
        OrderError::Ambiguous { .. }
        | OrderError::MaybePaid { .. }
        | OrderError::MayConfirm { .. }
        | OrderError::NotStuck { .. }
        | OrderError::Finished { .. }
        | OrderError::Unknown { .. } => "`wallet orders` lists the orders",
        OrderError::NoRecipient { .. } => "`wallet coins` shows where the coins are",
        OrderError::Stopped { .. } => "`wallet orders` shows its status. A payment after all needs a new order",
        OrderError::Different { .. } => "if this is another payment, give it another --purpose",
        OrderError::Ended { status: Status::Cancelled | Status::Abandoned, .. } => {
            "to pay after all, use another --purpose"
        }
        OrderError::Ended { status: Status::Cancelling, .. } => {
            "once `wallet orders` calls it cancelled, you can pay with another --purpose"
        }
        OrderError::Ended { .. } => {
            "`wallet history` shows what was paid; if the recipient has got nothing, use another --purpose"
        }
        OrderError::PaidOtherwise { txid } => &format!(
            "`wallet transaction {txid}` shows who gets how much; pay the rest with another --purpose, or with --again"
        ),
        OrderError::Taken { .. } => "choose another --fee-rate, so that the two transactions differ",
    };
    hint.to_owned()
}

fn for_selection(error: &SelectionError) -> &'static str {
    match error {
        SelectionError::NotEnough { frozen, .. } if *frozen > Amount::ZERO => {
            "`wallet coins` shows the frozen coins, `wallet coins unfreeze TXID:INDEX` lets one be spent"
        }
        SelectionError::NotEnough { .. } => {
            "`wallet balance` shows what is spendable; `send ADDRESS max` sends all of it"
        }
        SelectionError::TooLarge { .. } => {
            "merge the small coins first with `wallet coins merge`, or send a smaller amount"
        }
    }
}

fn for_file(error: &FileError) -> Option<&'static str> {
    Some(match error {
        FileError::Missing { .. } => {
            "make one with `wallet create`, or name another with --wallet FILE; `testnet up` starts a local testnet with funded wallets"
        }
        FileError::Exists { .. } => "name another file with --wallet FILE",
        FileError::Occupied { .. } => "name a file that does not exist yet",
        FileError::Corrupt { .. } => {
            "restore the file from a copy, or make it again from its recovery phrase with `wallet restore`"
        }
        FileError::WrongPassphrase { .. } => {
            "capitals and spaces count; without the passphrase only the recovery phrase helps: `wallet restore`"
        }
        FileError::ReceiptsMissing { .. } => {
            "restore it from the same backup as the wallet file; payments without --purpose still work"
        }
        FileError::Locked { .. } => "wait until that process ends, and try again",
        FileError::Io { action: "lock", .. } => "some drives have no file locks: keep the wallet on another one",
        FileError::Resealed { .. } => "try again with the new passphrase",
        _ => return None,
    })
}

fn for_nodes(error: &NodesError) -> Option<&'static str> {
    Some(match error {
        NodesError::Unanswered { .. } => {
            "repeat this command now: the wallet does not send this transaction again automatically, and a time lock does not wait"
        }
        NodesError::Unreachable { is_running: true, .. } => {
            "the node runs, but may be busy: try again, or look at its log"
        }
        NodesError::Unreachable { .. } => "start a node, or name one with --rpc URL --cookie FILE",
        NodesError::Unauthorized { .. } => {
            "name the node's cookie with --cookie FILE (it is in the node's data directory), a token with --token-file FILE, or a certificate of `node user`"
        }
        NodesError::Refused { source, .. } if source.code == FORBIDDEN => {
            "a wallet needs a user or a token with the methods `wallet`: `node token --methods wallet` makes one"
        }
        NodesError::WrongNetwork { .. } => {
            "name the node's network with --network NAME|FILE, or another node with --rpc URL"
        }
        NodesError::Refused { source, .. } if source.is_cluster_limit() => "wait for the next block, and try again",
        NodesError::Light(LightError::NoPeer { is_clock_doubtful: true, .. }) => "check this machine's date and time",
        NodesError::Light(LightError::NoPeer { .. }) => {
            "name other peers with --light HOST:PORT: nodes that keep all blocks"
        }
        NodesError::Light(LightError::NeedsNode) => "name a node with --rpc URL --cookie FILE",
        _ => return None,
    })
}

fn for_waiting(error: &WaitingError) -> Option<&'static str> {
    Some(match error {
        WaitingError::NotOurs { .. } => "if it pays this wallet, `wallet speed-up` can speed it up (CPFP)",
        WaitingError::NothingForUs { .. } => "if this wallet made the transaction, `wallet bump` can replace it (RBF)",
        WaitingError::SpentByUnsent { .. } => "`wallet bump` the parent, or `wallet cancel` the child and try again",
        WaitingError::Ended { .. } | WaitingError::NotSendable { .. } => {
            "`wallet orders` shows the status of its order, and what it needs"
        }
        WaitingError::SpentBy { .. } => "bump or speed up that one",
        WaitingError::FastEnough { .. } | WaitingError::TooLow { .. } => "name a higher rate with --fee-rate",
        WaitingError::NotEnough(_) => "`--from-payment` takes the higher fee from what the recipient gets",
        _ => return None,
    })
}

#[cfg(test)]
mod tests;
