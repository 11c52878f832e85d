//! Why an open wallet fails. The program adds hints and exit codes.

use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, FeeRate};
use tally_wallet_core::keys::KeysError;
use tally_wallet_core::ledger::CoinError;
use tally_wallet_core::orders::safeguards::{BlindSpot, Cancellation};
use tally_wallet_core::orders::{Order, OrderError, OrderId, OrderRef};
use tally_wallet_core::plan::{PaymentError, most_recipients};
use tally_wallet_core::policies::PolicyUseError;
use tally_wallet_core::selection::SelectionError;

use super::lists::list_txids;
use super::partial::PartialError;
use super::withheld::WithheldCoins;
use crate::files::network::NetworkError;
use crate::files::state_file::StateFileError;
use crate::files::wallet_file::FileError;
use crate::sources::NodesError;

/// Of everything that an open wallet does.
pub type Result<T, E = WalletError> = core::result::Result<T, E>;

#[derive(Debug, thiserror::Error)]
pub enum WalletError {
    #[error(transparent)]
    Network(#[from] NetworkError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error("nothing was sent, because the payment cannot be written down first: {0}")]
    NotWritten(FileError),
    #[error(transparent)]
    Order(#[from] OrderError),
    /// See [`SyncedState::with_reference`](super::SyncedState::with_reference).
    #[error("{source}")]
    Undecided { source: OrderError, order: OrderRef },
    /// A cancelled payment may still confirm, and the new transaction does not conflict with it.
    #[error("order {} is being cancelled, but {source}", order.id())]
    StillCancelling { source: OrderError, order: OrderRef, cancellation: Cancellation },
    #[error("this wallet has no order {order}: that order belongs to another wallet, network, or copy of this file")]
    ForeignOrder { order: OrderRef },
    #[error(
        "the wallet cannot tell whether you have paid order {} in another way, because {spot}: nothing was sent",
        order.id()
    )]
    CannotTell { order: OrderRef, spot: BlindSpot },
    /// The order, or the one with the purpose, [is unchecked](tally_wallet_core::orders::Book::is_unchecked).
    #[error(
        "the local testnet has gone back, and the wallet cannot tell whether that has undone the order, because it \
         has no answer from {}: nothing was sent",
        silent_nodes.join(" and ")
    )]
    MaybeUndone { silent_nodes: Vec<String> },
    #[error("order {} may spend only the coins that you agreed to, and {problem}: nothing was sent", order.id())]
    BeyondAgreement { order: OrderRef, problem: &'static str },
    #[error("the fee would be {fee} TALLY, but you have limited the fee of order {order} to {limit}")]
    FeeAboveOrderLimit { order: OrderId, fee: Amount, limit: Amount },
    #[error("the fee would be {fee} TALLY, more than the {received} that this payment brings you")]
    FeeAboveReceived { fee: Amount, received: Amount },
    #[error(
        "{recipients} recipients and the coins that pay them would take {size} bytes, and nodes relay up to {max}: \
         pay fewer recipients at once"
    )]
    TooManyRecipients { recipients: usize, size: usize, max: usize },
    /// The answer about an attempt is missing. The wallet sends it again, which it does not do for other transactions.
    #[error("{source}")]
    Unanswered { source: Box<NodesError>, next_step: NextStep },
    /// A node has refused a replacement, because a block has the original.
    #[error(transparent)]
    TooLate(WaitingError),
    #[error(transparent)]
    Keys(#[from] KeysError),
    #[error(transparent)]
    Nodes(#[from] NodesError),
    #[error(transparent)]
    Payment(#[from] PaymentError),
    #[error(transparent)]
    NotEnough(Shortfall),
    #[error(transparent)]
    Policy(#[from] PolicyUseError),
    #[error(transparent)]
    Partial(#[from] PartialError),
    #[error(transparent)]
    StateFile(#[from] StateFileError),
    #[error(transparent)]
    Waiting(#[from] WaitingError),
    #[error(transparent)]
    Coin(#[from] CoinError),
    #[error("the coin {coin} cannot be spent: your payment {by} spends it, but the node lacks that payment now")]
    CoinPromised { coin: OutPoint, by: Txid },
    #[error("the coin {coin} cannot be spent: it is not under this policy, or still locked")]
    CoinOutsidePolicy { coin: OutPoint },
    #[error("this wallet has no coin {coin}")]
    NoSuchCoin { coin: OutPoint },
}

/// "Not enough funds", with the coins that coin selection never sees.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{source}{}", describe_more(withheld))]
pub struct Shortfall {
    pub source: SelectionError,
    pub withheld: WithheldCoins,
}

fn describe_more(withheld: &WithheldCoins) -> String {
    withheld.sums().map(|sum| format!("; {} TALLY more are {}", sum.amount, sum.reason)).collect()
}

/// What finishes an attempt that has got no answer.
#[derive(Debug)]
pub enum NextStep {
    /// It sends the same transaction again.
    Retry(OrderRef),
    /// Only the contract may send its funding again.
    ContinueContract { command: String },
    /// An ordinary sync does that, such as that of `balance`. `retry` refuses a cancelled order.
    ResendCancellation,
}

impl WalletError {
    pub fn unanswered(order: &Order, source: NodesError) -> WalletError {
        let next_step = match order.contract() {
            _ if order.is_cancelled() => NextStep::ResendCancellation,
            Some(command) => NextStep::ContinueContract { command: command.to_owned() },
            None => NextStep::Retry(order.reference()),
        };
        WalletError::Unanswered { source: Box::new(source), next_step }
    }

    /// Why no coins could be selected, if that is the failure.
    pub fn selection(&self) -> Option<&SelectionError> {
        match self {
            WalletError::Payment(PaymentError::Selection(error)) => Some(error),
            WalletError::NotEnough(shortfall) => Some(&shortfall.source),
            _ => None,
        }
    }

    pub fn lacks_funds(&self) -> bool {
        matches!(self.selection(), Some(SelectionError::NotEnough { .. }))
    }

    /// Whether `--max-fee` could allow the payment.
    pub fn exceeds_fee_limit(&self) -> bool {
        use PaymentError::{AbsurdRate, FeeAboveAmount, FeeAboveLimit};

        matches!(
            self,
            WalletError::Payment(FeeAboveLimit { .. } | AbsurdRate { .. } | FeeAboveAmount { .. })
                | WalletError::FeeAboveOrderLimit { .. }
                | WalletError::FeeAboveReceived { .. }
        )
    }

    /// Blames the recipients for a transaction that is too large, if their outputs take most of the room.
    pub(crate) fn with_recipients(self, recipients: usize) -> WalletError {
        match self.selection() {
            Some(&SelectionError::TooLarge { size, max, .. }) if recipients > most_recipients() / 2 => {
                WalletError::TooManyRecipients { recipients, size, max }
            }
            _ => self,
        }
    }

    /// Adds to "not enough funds" which coins cannot be spent now.
    pub fn with_withheld(self, withheld: WithheldCoins) -> WalletError {
        match self.selection().filter(|_| self.lacks_funds()) {
            Some(source) => WalletError::NotEnough(Shortfall { source: source.clone(), withheld }),
            None => self,
        }
    }
}

/// Why an unconfirmed transaction cannot be replaced or sped up.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum WaitingError {
    #[error("neither the node nor this wallet knows a transaction {txid}")]
    Unknown { txid: Txid },
    #[error("{txid} is gone: {}", by.map_or_else(|| "a coin that it spends does not exist now".to_owned(), |by| format!("{by} replaced it")))]
    Ended { txid: Txid, by: Option<Txid> },
    #[error("{txid} is confirmed: it can no longer be changed")]
    Confirmed { txid: Txid },
    #[error("{txid} spends coins that are not this wallet's: only the payer can replace it")]
    NotOurs { txid: Txid },
    #[error("this transaction would replace {}, whose recipients would never be paid", list_txids(payments))]
    Replaces { payments: Vec<Txid> },
    #[error("replacing {txid} would remove its descendant {descendant}: raise the descendant's fee instead")]
    HasDescendant { txid: Txid, descendant: Txid },
    #[error("{txid} has no output that this wallet could spend to speed it up (CPFP)")]
    NothingForUs { txid: Txid },
    #[error("the output of {txid} is already spent by {by}")]
    SpentBy { txid: Txid, by: Txid },
    #[error("the output of {txid} is already spent by {by}, which no node accepts now")]
    SpentByUnsent { txid: Txid, by: Txid },
    #[error("the node lacks {txid}, and the wallet does not send it, because it is unsigned or withdrawn")]
    NotSendable { txid: Txid },
    #[error("{txid} already pays {rate}, with its unconfirmed ancestors: {wanted} would not speed it up")]
    FastEnough { txid: Txid, rate: FeeRate, wanted: FeeRate },
    /// Change and other coins are not enough for a higher fee. The recipient's amount would be: see `--from-payment`.
    #[error(transparent)]
    NotEnough(Shortfall),
    #[error("the fee of {txid} is unknown, because light mode cannot see the coins that others have spent in it")]
    UnknownFee { txid: Txid },
    #[error("no node accepts a replacement at {wanted}; it must pay {least}")]
    TooLow { wanted: FeeRate, least: FeeRate },
}
