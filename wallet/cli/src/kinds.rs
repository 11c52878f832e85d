//! The kinds of errors that `wallet` and `show` report to programs. The kind alone gives the exit code.
//!
//! Two errors have different kinds if a caller acts differently on them. No kind means "any other error". But most errors
//! of a family have the same kind, and a new member gets that one too, unless you name it here.

use std::io::{self, ErrorKind};
use std::process::ExitCode;

use serde_json::{Value, json};
use tally_local::testnet::NodeError;
use tally_process::failure::Failure;
use tally_rpc::client::Auth;
use tally_wallet_core::keys::messages::MessageError;
use tally_wallet_core::keys::{KeysError, WordsError};
use tally_wallet_core::orders::{OrderError, OrderRef};
use tally_wallet_core::plan::PaymentError;
use tally_wallet_core::policies::{PolicyTextError, PolicyUseError, Problem};
use tally_wallet_core::selection::SelectionError;
use tally_wallet_library::contracts::ContractError;
use tally_wallet_library::files::network::NetworkError;
use tally_wallet_library::files::state_file::StateFileError;
use tally_wallet_library::files::wallet_file::FileError;
use tally_wallet_library::payments::partial::PartialError;
use tally_wallet_library::payments::{NextStep, WaitingError, WalletError};
use tally_wallet_library::sources::NodesError;
use tally_wallet_library::sources::light::LightError;

use crate::context::{ConfigError, ContextError};
use crate::error::{ProgramError, SweepError};
use crate::ids::IdError;
use crate::prompt::PromptError;
use crate::wait::WaitError;

tally_process::error_kinds! {
    /// The names are a promise to scripts.
    pub enum Kind {
        /// The passphrase does not open the wallet file.
        WrongPassphrase => 1,
        /// Another process uses the wallet file, or has just changed it. Try again.
        WalletBusy => 1,
        /// The wallet has no private keys.
        WatchOnly => 1,
        /// The owner did not say yes.
        Declined => 1,
        /// The fee is above a limit.
        FeeTooHigh => 1,
        /// The fee rate would not speed the transaction up.
        FeeTooLow => 1,
        /// The transaction would have too many inputs or outputs.
        TooLarge => 1,
        /// A coin that you named is frozen, immature or spent.
        CoinUnavailable => 1,
        /// An earlier order may pay the same, so the owner must decide. Nothing was sent.
        MayPayTwice => 1,
        /// A transaction with other recipients or amounts has paid the order.
        PaidOtherwise => 1,
        /// The order has ended without a payment.
        OrderUnpaid => 1,
        /// The command cannot do this with the order as it is now.
        OrderUnsuitable => 1,
        /// The transaction is confirmed or gone, so it can no longer be changed.
        NotPending => 1,
        /// This wallet cannot replace the transaction or speed it up, or that would remove another payment.
        CannotReplace => 1,
        /// A signature, a secret or the end of a time lock is missing.
        CannotSign => 1,
        /// A partially signed transaction is damaged, or does not fit the others.
        InvalidPartial => 1,
        /// This address has not signed this message.
        WrongSignature => 1,
        /// The swap or channel does not allow this step.
        ContractRefused => 1,
        /// The node does not know the transaction, or what `show` looks for.
        NotFound => 1,
        /// The wallet, the node or a transaction belongs to another network.
        WrongNetwork => 1,
        /// The node's answers are invalid, or keep changing.
        BadAnswer => 1,
        /// The command would overwrite a file.
        FileExists => 1,
        /// A file of the wallet or of a contract is damaged, incomplete, or of a newer version.
        FileDamaged => 1,
        /// Reading or writing has failed: a file, the terminal, or the result.
        Io => 1,
        /// The system gives no memory, thread or random numbers.
        System => 1,
        /// The wallet could not derive a key, or its check of its own transaction has failed. Nothing was sent.
        SelfCheck => 1,

        /// The command line is wrong.
        Usage => 2,
        /// A file that you named does not exist.
        FileMissing => 2,
        /// A file that you named, or the wallet's settings, cannot be read or understood.
        InvalidFile => 2,
        /// The address is mistyped, of another network, or not this wallet's where it must be.
        InvalidAddress => 2,
        /// The name of an address is unknown, taken or ambiguous.
        InvalidName => 2,
        /// The spending policy or its name is wrong. `unknown_key` is the name of a key that it lacks.
        InvalidPolicy => 2,
        /// The recovery phrase is wrong.
        InvalidPhrase => 2,
        /// The amount is too small to be relayed.
        Dust => 2,
        /// The command needs a passphrase, and has no terminal to ask for it.
        PassphraseNeeded => 2,
        /// The command has a question, and no terminal. Usually `--yes` is missing.
        AnswerNeeded => 2,
        /// This wallet has no such order.
        UnknownOrder => 2,
        /// This wallet has no such coin.
        UnknownCoin => 2,
        /// No transaction of this wallet has this short id, or several have it.
        UnknownId => 2,
        /// `--network local` finds no local testnet that it can use.
        NoTestnet => 2,

        /// The wallet cannot spend that much now.
        NotEnoughFunds => 3,

        /// A node, or every peer in light mode, has refused.
        NodeRefused => 4,
        /// The node does not accept the credentials, or its certificate is not the known one.
        Unauthorized => 4,
        /// The purpose belongs to an order with other recipients or amounts.
        PurposeTaken => 4,
        /// The order was cancelled or abandoned, or has failed. A new payment needs a new order.
        OrderEnded => 4,
        /// The node has refused a replacement, because a block has the original.
        TooLate => 4,
        /// The channel's coin is gone, or no node accepts its last transaction.
        ChannelAtRisk => 4,

        /// No node answers. Repeat a payment only with the same `--purpose`.
        NodeUnreachable => 5,
        /// The payment may have been sent, but the answer is missing. Do not pay again.
        MaybeSent => 5,

        /// The payment was sent, but the wait has ended before its confirmation. Do not pay again.
        NotConfirmed => 6,
        /// The payment was sent, but was then cancelled, replaced or blocked.
        PaymentLost => 6,
    }
}

impl Kind {
    /// A failure to connect or to log in is the user's mistake if a file with the credentials is missing.
    pub(crate) fn with_credentials(self, credentials: &[Auth]) -> Kind {
        match self {
            Kind::NodeUnreachable | Kind::Unauthorized if credentials.iter().any(Auth::lacks_file) => Kind::FileMissing,
            kind => kind,
        }
    }
}

/// Prints a failure, and returns its exit code.
pub(crate) fn report(failure: &Failure<Kind>) -> ExitCode {
    failure.print();
    ExitCode::from(failure.kind.exit_code())
}

impl ProgramError {
    pub(crate) fn failure(&self, hint: Option<String>) -> Failure<Kind> {
        Failure::new(self.kind(), self.to_string(), hint).with_facts(self.facts())
    }

    pub fn kind(&self) -> Kind {
        match self {
            Self::Wallet(error) => of_wallet(error),
            Self::Context(error) => of_context(error),
            Self::Config(ConfigError::Unreadable { source, .. }) => of_named_file(source),
            Self::Config(ConfigError::Invalid { .. } | ConfigError::Names { .. }) => Kind::InvalidFile,
            Self::Config(ConfigError::Unwritable(error)) => of_file(error),
            Self::Prompt(PromptError::NoPassphrase { .. }) => Kind::PassphraseNeeded,
            Self::Prompt(PromptError::NoTerminal { .. }) => Kind::AnswerNeeded,
            Self::Prompt(PromptError::Different | PromptError::Empty { .. }) => Kind::WrongPassphrase,
            Self::Prompt(PromptError::NotUtf8(_) | PromptError::Cut | PromptError::Io(_)) => Kind::Io,
            Self::Words(WordsError::NoRandomness { .. }) => Kind::System,
            Self::Words(_) => Kind::InvalidPhrase,
            Self::Address(_) | Self::NotOurs { .. } => Kind::InvalidAddress,
            Self::Name { .. } | Self::UnknownName { .. } | Self::NoNames { .. } => Kind::InvalidName,
            Self::Message(MessageError::OtherAddress { .. } | MessageError::Wrong { .. })
            | Self::OtherLineEnds { .. } => Kind::WrongSignature,
            Self::Contract(error) => of_contract(error),
            Self::Sweep(SweepError::Nothing { .. } | SweepError::NothingToMerge) => Kind::NotEnoughFunds,
            Self::Sweep(SweepError::NoKeys | SweepError::NotAKey { .. }) | Self::NotOfTestnet { .. } => {
                Kind::InvalidFile
            }
            Self::Id(IdError::Unknown { .. } | IdError::Ambiguous { .. }) => Kind::UnknownId,
            Self::Wait { source, .. } => of_wait(source),
            Self::WaitForDraft { .. } => Kind::CannotSign,
            Self::EndedUnpaid { .. } => Kind::OrderUnpaid,
            Self::OutcomeLost { .. } | Self::PaidAfterAll { .. } => Kind::MayPayTwice,
            Self::Remade { .. } => Kind::NotPending,
            Self::NoFreeOutput { .. } => Kind::CannotReplace,
            Self::Declined { .. } => Kind::Declined,
            Self::Usage { .. }
            | Self::AccountKey(_)
            | Self::Transaction { .. }
            | Self::Message(MessageError::Malformed { .. })
            | Self::Sweep(SweepError::SameWallet)
            | Self::Id(IdError::NotATxid | IdError::NotACoin) => Kind::Usage,
        }
    }

    /// What a caller needs for its next step, as a JSON object.
    fn facts(&self) -> Value {
        match self {
            Self::Wallet(error) => wallet_facts(error),
            Self::Wait { order, txid, .. } => with_order(json!({ "txid": txid }), *order),
            Self::WaitForDraft { order } | Self::PaidAfterAll { order } => with_order(json!({}), *order),
            Self::EndedUnpaid { order, status } => json!({ "order": order, "status": status }),
            Self::OutcomeLost { order } => json!({ "order": order }),
            Self::Contract(ContractError::CannotClose { refusal, .. }) => refusal.facts(),
            Self::Remade { new, .. } => json!({ "txid": new }),
            Self::NoFreeOutput { source, .. } => waiting_facts(source),
            _ => Value::Null,
        }
    }
}

pub(crate) fn of_wait(error: &WaitError) -> Kind {
    if let WaitError::Lost(_) = error { Kind::PaymentLost } else { Kind::NotConfirmed }
}

fn of_named_file(error: &io::Error) -> Kind {
    if error.kind() == ErrorKind::NotFound { Kind::FileMissing } else { Kind::InvalidFile }
}

fn of_context(error: &ContextError) -> Kind {
    match error {
        ContextError::Unreadable(file) => of_named_file(&file.source),
        ContextError::Testnet(_) => Kind::NoTestnet,
        ContextError::Node(NodeError::Down(_) | NodeError::Testnet(_)) => Kind::NodeUnreachable,
        _ => Kind::Usage,
    }
}

fn of_wallet(error: &WalletError) -> Kind {
    use WalletError::*;

    match error {
        Network(NetworkError::Unknown { .. }) | StateFile(StateFileError::Missing { .. }) => Kind::FileMissing,
        Network(NetworkError::Unreadable { source, .. }) => of_named_file(source),
        Network(NetworkError::Invalid { .. }) => Kind::InvalidFile,
        Network(NetworkError::WrongWallet { .. }) => Kind::WrongNetwork,
        File(error) | NotWritten(error) | StateFile(StateFileError::Unwritable(error)) => of_file(error),
        StateFile(StateFileError::Exists { .. }) => Kind::FileExists,
        StateFile(StateFileError::Invalid { .. } | StateFileError::NewerVersion { .. }) => Kind::FileDamaged,
        StateFile(StateFileError::Unreadable { .. }) => Kind::Io,
        Order(error) => of_order(error),
        Undecided { .. } | StillCancelling { .. } | CannotTell { .. } | MaybeUndone { .. } => Kind::MayPayTwice,
        ForeignOrder { .. } => Kind::UnknownOrder,
        BeyondAgreement { .. } => Kind::OrderUnsuitable,
        FeeAboveOrderLimit { .. } | FeeAboveReceived { .. } => Kind::FeeTooHigh,
        TooManyRecipients { .. } => Kind::TooLarge,
        Unanswered { .. } => Kind::MaybeSent,
        TooLate(_) => Kind::TooLate,
        Keys(error) => of_keys(error),
        Nodes(error) => of_nodes(error),
        Payment(error) => of_payment(error),
        NotEnough(shortfall) => of_selection(&shortfall.source),
        Policy(PolicyUseError::NotAlone { .. }) => Kind::CannotSign,
        Policy(_) => Kind::InvalidPolicy,
        Partial(error) => of_partial(error),
        Waiting(error) => of_waiting(error),
        Coin(_) | CoinPromised { .. } | CoinOutsidePolicy { .. } => Kind::CoinUnavailable,
        NoSuchCoin { .. } => Kind::UnknownCoin,
    }
}

fn of_file(error: &FileError) -> Kind {
    use FileError::*;

    match error {
        Missing { .. } => Kind::FileMissing,
        Exists { .. } | Occupied { .. } => Kind::FileExists,
        Corrupt { .. } | NewerVersion { .. } | ReceiptsMissing { .. } => Kind::FileDamaged,
        WrongPassphrase { .. } | PassphraseNeeded { .. } => Kind::WrongPassphrase,
        Locked { .. } | Replaced { .. } | Resealed { .. } => Kind::WalletBusy,
        KeyDerivation { .. } | NoRandomness { .. } => Kind::System,
        Io { .. } => Kind::Io,
    }
}

fn of_order(error: &OrderError) -> Kind {
    use OrderError::*;

    match error {
        Different { .. } => Kind::PurposeTaken,
        Ended { .. } | Stopped { .. } => Kind::OrderEnded,
        Ambiguous { .. } | PaidAfterAll { .. } | MaybePaid { .. } | MayConfirm { .. } => Kind::MayPayTwice,
        PaidOtherwise { .. } => Kind::PaidOtherwise,
        Taken { .. } | Contract { .. } | NoRecipient { .. } | NotStuck { .. } | Finished { .. } => {
            Kind::OrderUnsuitable
        }
        Forgotten { .. } => Kind::OrderUnpaid,
        Unknown { .. } => Kind::UnknownOrder,
    }
}

fn of_keys(error: &KeysError) -> Kind {
    match error {
        KeysError::WatchOnly => Kind::WatchOnly,
        KeysError::IndexOutOfRange { .. } | KeysError::NoSuchKey => Kind::SelfCheck,
    }
}

fn of_nodes(error: &NodesError) -> Kind {
    use NodesError::*;

    match error {
        Unreachable { .. } | Light(LightError::NoPeer { .. }) => Kind::NodeUnreachable,
        Unanswered { .. } | Light(LightError::Unanswered { .. }) => Kind::MaybeSent,
        Unauthorized { .. } => Kind::Unauthorized,
        Refused { .. } | Light(LightError::NotTaken { .. }) => Kind::NodeRefused,
        WrongNetwork { .. } => Kind::WrongNetwork,
        Foreign { .. } | Overflow | UnexpectedAnswer | Restless { .. } | Light(LightError::Overflow) => Kind::BadAnswer,
        Keys(error) | Light(LightError::Keys(error)) => of_keys(error),
        Light(LightError::NeedsNode) => Kind::Usage,
        Light(LightError::Memory { .. }) => Kind::Io,
    }
}

fn of_payment(error: &PaymentError) -> Kind {
    use PaymentError::*;

    match error {
        Dust { .. } => Kind::Dust,
        MemoTooLong { .. } | SeveralMax => Kind::Usage,
        Selection(error) => of_selection(error),
        FeeAboveLimit { .. } | AbsurdRate { .. } | FeeAboveAmount { .. } => Kind::FeeTooHigh,
        Keys(error) => of_keys(error),
        SelfCheck { .. } => Kind::SelfCheck,
    }
}

fn of_selection(error: &SelectionError) -> Kind {
    match error {
        SelectionError::NotEnough { .. } => Kind::NotEnoughFunds,
        SelectionError::TooLarge { .. } => Kind::TooLarge,
    }
}

fn of_partial(error: &PartialError) -> Kind {
    use PartialError::*;

    match error {
        Armour(_) | Invalid { .. } | Different { .. } => Kind::InvalidPartial,
        WrongNetwork { .. } => Kind::WrongNetwork,
        NotMine | NoSecret { .. } | WrongSecret { .. } | Incomplete { .. } | Locked { .. } => Kind::CannotSign,
        NoSuchWay { .. } => Kind::Usage,
    }
}

fn of_waiting(error: &WaitingError) -> Kind {
    use WaitingError::*;

    match error {
        Unknown { .. } => Kind::NotFound,
        Ended { .. } | Confirmed { .. } => Kind::NotPending,
        FastEnough { .. } | TooLow { .. } => Kind::FeeTooLow,
        NotEnough(_) => Kind::NotEnoughFunds,
        _ => Kind::CannotReplace,
    }
}

fn of_contract(error: &ContractError) -> Kind {
    use ContractError::*;

    match error {
        WatchOnly { .. } => Kind::WatchOnly,
        WalletGone { .. } => Kind::FileMissing,
        CoinGone | CannotClose { .. } => Kind::ChannelAtRisk,
        _ => Kind::ContractRefused,
    }
}

fn with_order(mut facts: Value, order: OrderRef) -> Value {
    facts["order"] = json!(order.id());
    facts["reference"] = json!(order);
    facts
}

fn wallet_facts(error: &WalletError) -> Value {
    use WalletError::*;

    match error {
        Order(error) => order_facts(error),
        Undecided { source, order } | StillCancelling { source, order, .. } => with_order(order_facts(source), *order),
        ForeignOrder { order } | CannotTell { order, .. } | BeyondAgreement { order, .. } => {
            with_order(json!({}), *order)
        }
        FeeAboveOrderLimit { order, .. } => json!({ "order": order }),
        Unanswered { source, next_step: NextStep::Retry(order) } => with_order(node_facts(source), *order),
        Unanswered { source, .. } => node_facts(source),
        Nodes(error) => node_facts(error),
        TooLate(error) | Waiting(error) => waiting_facts(error),
        Policy(PolicyUseError::Text(PolicyTextError { problem: Problem::UnknownName { name }, .. })) => {
            json!({ "unknown_key": name })
        }
        _ => Value::Null,
    }
}

fn order_facts(error: &OrderError) -> Value {
    use OrderError::*;

    match error {
        Different { order, txid, status, .. } | Ended { order, txid, status, .. } => {
            json!({ "order": order, "txid": txid, "status": status })
        }
        Stopped { order, status } | Ambiguous { order, status } => json!({ "order": order, "status": status }),
        MaybePaid { order, txid } | MayConfirm { order, txid } => json!({ "order": order, "txid": txid }),
        NotStuck { order, txid, status } => json!({ "order": order, "txid": txid, "status": status }),
        PaidOtherwise { txid } | Taken { txid } => json!({ "txid": txid }),
        PaidAfterAll { order }
        | Contract { order, .. }
        | NoRecipient { order }
        | Finished { order }
        | Forgotten { order }
        | Unknown { order } => json!({ "order": order }),
    }
}

fn node_facts(error: &NodesError) -> Value {
    match error {
        NodesError::Refused { source, .. } => source.facts(),
        NodesError::Unanswered { txid, .. } | NodesError::Light(LightError::NotTaken { txid }) => {
            json!({ "txid": txid })
        }
        _ => Value::Null,
    }
}

fn waiting_facts(error: &WaitingError) -> Value {
    use WaitingError::*;

    match error {
        Unknown { txid }
        | Ended { txid, .. }
        | Confirmed { txid }
        | NotOurs { txid }
        | HasDescendant { txid, .. }
        | NothingForUs { txid }
        | SpentBy { txid, .. }
        | SpentByUnsent { txid, .. }
        | NotSendable { txid }
        | FastEnough { txid, .. }
        | UnknownFee { txid } => json!({ "txid": txid }),
        Replaces { .. } | NotEnough(_) | TooLow { .. } => Value::Null,
    }
}
