//! Every failure of the program. `kinds` sorts them for scripts, and `hints` says what people can do.

use std::path::PathBuf;

use tally_local::testnet::LocalTestnet;
use tally_present::names::Name;
use tally_present::payment_request::UriError;
use tally_primitives::address::{Address, AddressError};
use tally_primitives::encode::DecodeError;
use tally_primitives::hash::Txid;
use tally_primitives::units::Amount;
use tally_wallet_core::keys::messages::MessageError;
use tally_wallet_core::keys::{AccountKeyError, KeysError, WordsError};
use tally_wallet_core::ledger::CoinError;
use tally_wallet_core::orders::{OrderError, OrderId, OrderRef, Status};
use tally_wallet_core::plan::PaymentError;
use tally_wallet_core::policies::PolicyUseError;
use tally_wallet_library::contracts::ContractError;
use tally_wallet_library::files::network::NetworkError;
use tally_wallet_library::files::state_file::StateFileError;
use tally_wallet_library::files::wallet_file::FileError;
use tally_wallet_library::payments::partial::PartialError;
use tally_wallet_library::payments::{WaitingError, WalletError};
use tally_wallet_library::sources::NodesError;
use tally_wallet_library::spending::Remedy;

use crate::context::{ConfigError, ContextError};
use crate::formats::UnreadableFile;
use crate::prompt::PromptError;
use crate::{ids, wait};

/// Of every command.
pub type Result<T, E = ProgramError> = core::result::Result<T, E>;

#[derive(Debug, thiserror::Error)]
pub enum ProgramError {
    #[error("{0}{advice}", advice = wallet_advice(.0))]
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
    #[error("{0}{advice}", advice = contract_advice(.0))]
    Contract(#[from] ContractError),
    #[error(transparent)]
    Sweep(#[from] SweepError),
    #[error(transparent)]
    Id(#[from] ids::IdError),
    #[error("the payment was sent as order {}, but {source}", order.id())]
    Wait { order: OrderRef, txid: Option<Txid>, source: wait::WaitError },
    #[error("order {} is not signed yet, so there is nothing to wait for", order.id())]
    WaitForDraft { order: OrderRef },
    #[error("order {order} is not paid, and has ended with the status '{status}': nothing was sent")]
    EndedUnpaid { order: OrderId, status: Status },
    #[error("order {order} has ended, and the wallet file does not say whether it was paid: nothing was sent")]
    OutcomeLost { order: OrderId },
    #[error(
        "order {} pays the same recipient, and is confirmed although it was cancelled: nothing was created",
        order.id()
    )]
    PaidAfterAll { order: OrderRef },
    #[error("you have cancelled that payment before, and made it again in transaction {new}: nothing was cancelled")]
    Remade { new: Txid, is_confirmed: bool },
    /// `speed-up` has no coin for its child.
    #[error("{source}")]
    NoFreeOutput { source: WaitingError, instead: Option<Box<Remedy>> },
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
    #[error("{address} signed the same text, but with other line ends or in another encoding")]
    OtherLineEnds { address: Address },
    #[error("this is not a transaction: {source}")]
    Transaction { source: DecodeError },
    /// The owner answered no. `undone` says what did not happen.
    #[error("{undone}: you did not say yes")]
    Declined { undone: &'static str },
}

#[derive(Debug, thiserror::Error)]
pub enum SweepError {
    /// `there` is the sum of all coins. None of them can be spent now, for these `reasons`.
    #[error("there is nothing to sweep: {}", describe_rest(*there, reasons))]
    Nothing { there: Amount, reasons: Vec<String> },
    #[error("there is nothing to merge: at least two confirmed coins must be worth three times their fee")]
    NothingToMerge,
    #[error("the file holds no keys: write each on its own line, as 64 hexadecimal digits")]
    NoKeys,
    #[error("line {line} is not a private key: a key has 64 hexadecimal digits")]
    NotAKey { line: usize },
    #[error("that is this wallet itself: its coins are here already")]
    SameWallet,
}

fn describe_rest(there: Amount, reasons: &[String]) -> String {
    match (there == Amount::ZERO, reasons) {
        (true, _) => "it holds no coins".to_owned(),
        (false, []) => format!("it holds {there} TALLY, but none of that can be spent now"),
        (false, reasons) => format!("it holds {there} TALLY, but {}", reasons.join(", and ")),
    }
}

/// The end of a message that names a command or an option. The library knows neither.
fn wallet_advice(error: &WalletError) -> &'static str {
    match error {
        WalletError::Partial(PartialError::NoSuchWay { .. }) => " (`wallet policy show` lists them)",
        WalletError::Waiting(WaitingError::Replaces { .. }) => ". To do that anyway, add --replace",
        WalletError::CoinPromised { .. } => " (`wallet cancel` frees the coin)",
        WalletError::CoinOutsidePolicy { .. } => " (see `wallet policy coins`)",
        _ => "",
    }
}

fn contract_advice(error: &ContractError) -> &'static str {
    match error {
        ContractError::NotAccepted => ": pass it to `wallet swap begin`",
        ContractError::Accepted => ": `wallet channel status` shows the channel",
        ContractError::Replaced => ": `wallet channel status` prints the new opening for the receiver",
        _ => "",
    }
}

/// Lets `?` convert the errors that a [`WalletError`] wraps.
macro_rules! from_library {
    ($($error:ty),+) => {$(
        impl From<$error> for ProgramError {
            fn from(error: $error) -> ProgramError {
                ProgramError::Wallet(error.into())
            }
        }
    )+};
}

from_library!(WalletError, CoinError, FileError, KeysError, NetworkError, NodesError, OrderError);
from_library!(PartialError, PaymentError, PolicyUseError, StateFileError, WaitingError);

impl From<UnreadableFile> for ProgramError {
    fn from(error: UnreadableFile) -> ProgramError {
        ContextError::from(error).into()
    }
}

impl From<UriError> for ProgramError {
    fn from(error: UriError) -> ProgramError {
        match error {
            UriError::Address(error) => error.into(),
            _ => ProgramError::Usage { problem: error.to_string() },
        }
    }
}
