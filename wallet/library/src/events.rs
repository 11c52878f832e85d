//! What the library reports beside its results. The library prints nothing: the program chooses the words.
//!
//! Events go to an [`EventSink`] as they happen, and are not returned at the end, for three reasons. The wallet file
//! marks a status change as reported, and a crash must not come between that mark and the report. A warning must
//! arrive even if the sync fails afterwards. And progress is of use only while the scan runs.

use std::path::PathBuf;
use std::rc::Rc;

use tally_primitives::hash::Txid;
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_wallet_core::keys::hide_in_debug;
use tally_wallet_core::orders::safeguards::BlindSpot;
use tally_wallet_core::orders::{OrderId, OrderRef};
use tally_wire::peer_address::PeerAddress;

use crate::files::state_file::StateFileError;
use crate::files::wallet_file::FileError;

/// Receives the events of a wallet, or of the nodes that it asks.
#[derive(Clone)]
pub struct EventSink(Rc<dyn Fn(WalletEvent)>);

hide_in_debug!(EventSink);

impl EventSink {
    pub fn new(on_event: impl Fn(WalletEvent) + 'static) -> EventSink {
        EventSink(Rc::new(on_event))
    }

    pub fn emit(&self, event: impl Into<WalletEvent>) {
        (self.0)(event.into());
    }

    pub(crate) fn emit_all(&self, events: Vec<PaymentEvent>) {
        events.into_iter().for_each(|event| self.emit(event));
    }
}

#[derive(Debug)]
pub enum WalletEvent {
    Payment(PaymentEvent),
    Channel(ChannelEvent),
    Source(SourceEvent),
    File(FileEvent),
    Progress(ProgressEvent),
    /// A payment into a contract will wait for a stranger's transaction.
    FundingHeldBack(HeldBack),
    /// The wallet has stored this version of a contract's funding, and leaves it to the contract whether it is sent.
    FundingBumpStored(Txid),
    /// The node already has a finished transaction that the owner sends.
    AlreadyInMempool(Txid),
    /// A sweep in light mode cannot find the coins under the other wallet's policies.
    PoliciesNotSwept,
    /// Nor can it find the change of closed payment channels.
    ChannelChangeNotSwept,
    /// This address was given out before, because another copy of the wallet would not notice a payment to a new one.
    AddressReused,
    /// An earlier version has labelled the address that it showed to all payers. This lasts until the address is paid,
    /// or the owner labels another one.
    AddressHasLabel,
    /// The wallet file does not know that this address was given out.
    AddressNotSaved(FileError),
    /// A wallet that is restored from the recovery phrase would not find this address.
    AddressBeyondGap,
    /// The same for the policy key with this index.
    PolicyKeyBeyondGap {
        index: u32,
    },
}

/// The fee rates of a transaction that will wait because of its unconfirmed ancestors.
#[derive(Debug)]
pub struct HeldBack {
    /// Together with its ancestors.
    pub rate: FeeRate,
    /// For the next block.
    pub needed: FeeRate,
    pub is_by_stranger: bool,
}

/// A transaction is not where the owner has last heard of it. An `amount` is what others receive.
#[derive(Debug)]
pub enum PaymentEvent {
    /// A node has a transaction that the owner did not expect there.
    Arrived { txid: Txid, amount: Amount, after: Absence },
    /// No node can have the transaction as things are, or the wallet has stopped sending it.
    Gone { txid: Txid, cause: Loss, outcome: Outcome },
    /// The node lacks the transaction, and the wallet keeps it to send it again.
    Unsent { txid: Txid, obstacle: Obstacle },
    /// The node lacked the transaction, and has accepted it. This makes no doubt.
    SentAgain { txid: Txid, order: OrderId },
    /// Nobody can say whether a node has the transaction.
    Unanswered { txid: Txid },
    /// A payment from others has left the chain, or is back. The wallet file keeps the line until it is seen.
    Incoming { line: String },
}

/// Why the owner did not expect a node to have a transaction.
#[derive(Debug)]
pub enum Absence {
    /// The owner has signed its cancellation, but a block has the payment.
    FailedCancellation,
    /// A node has refused it, or the owner has withdrawn it.
    NotSentAgain,
    Lost,
    UnansweredPayment,
    UnansweredCancellation,
}

#[derive(Debug)]
pub enum Loss {
    /// A node has this transaction, which conflicts with it.
    DoubleSpent { by: Txid },
    /// The owner has withdrawn it, and the node has dropped it.
    LeftMempool,
    /// Neither the node nor the wallet file has this merge any more.
    LeftChain,
    /// The wallet has signed or seen this transaction of its own, which would cancel it or pays the same. The node
    /// lacks that one too.
    OnHold { rival: Txid },
    /// This later transaction of the wallet pays a recipient the same amount.
    PaidOtherwise { by: Txid },
    /// The local testnet has gone back, and not every node could be asked whether it has the transaction.
    Undone,
    /// It spends from a transaction that the wallet does not send again.
    ParentWithheld,
    /// For example, a reorg has removed the reward that it spends.
    CoinMissing,
}

/// What the loss of a transaction means for its order.
#[derive(Debug)]
pub enum Outcome {
    /// The lost transaction was a cancellation.
    CancellationLost {
        is_paid: bool,
    },
    Replaced(Difference),
    Cancelled,
    Abandoned,
    /// It only moved coins within this wallet.
    OwnTransfer,
    /// The event about this newer transaction has the outcome.
    SameOrderAs(Txid),
    Unpaid {
        order: OrderId,
        amount: Amount,
        /// Set if another transaction pays a part of the order.
        partial: Option<Difference>,
        may_confirm: bool,
        advice: Advice,
    },
}

/// What a replacement pays to others, compared with the transaction that it has replaced.
#[derive(Debug)]
pub enum Difference {
    Same,
    More(Amount),
    Less(Amount),
}

/// What the owner can do about an order that has a setback.
#[derive(Clone, Debug)]
pub enum Advice {
    /// The wallet knows of no other payment for this order.
    Retry { order: OrderRef },
    /// `retry` would refuse, because the order may spend only the agreed coins, and these are gone.
    StartAgain { order: OrderRef },
    /// This transaction may have paid the order.
    CheckSubstitute { order: OrderRef, txid: Txid },
    /// This node cannot show whether the owner has paid in another way.
    AskAnotherNode { order: OrderRef, spot: BlindSpot },
    /// The order funds a contract, which decides whether it is still safe to pay.
    ContinueContract { command: String },
}

/// Why a transaction has not reached a node.
#[derive(Debug)]
pub enum Obstacle {
    /// It funds a contract, and only this command may send it again.
    Contract {
        command: String,
    },
    /// It spends from the funding of a contract.
    ContractParent,
    RefusedParent(Txid),
    ReadOnlyUser,
    /// A wallet that can sign can cancel it.
    Refused {
        can_sign: bool,
    },
}

/// What the receiver's wallet has done about the end of a channel. A `name` is that of the channel's policy.
#[derive(Debug)]
pub enum ChannelEvent {
    /// The time lock is about to end, so the wallet has sent the newest payment.
    Closed { name: String, paid: Amount, refund_height: Height, txid: Txid },
    /// It could not send that payment, so the payer may soon take everything back.
    NotClosed { name: String, paid: Amount, refund_height: Height, state_file: Option<PathBuf>, reason: String },
    /// This transaction pays the `fee` that the closing lacks, and the wallet gets what `remains`.
    SpedUp { child: Txid, fee: Amount, remains: Amount },
    /// The closing pays too little, and the wallet could not add such a child.
    NotSpedUp { reason: String },
}

/// A reason to doubt what nodes or peers have answered.
#[derive(Debug)]
pub enum SourceEvent {
    /// The node is far below the highest tip that the wallet has seen, on that branch or on another.
    ShorterChain(BlindSpot),
    /// The node began with a snapshot, and lacks the transactions up to this block.
    HistoryMissing { until: Height },
    /// Two of the owner's nodes, named by their URLs, have different tips.
    NodesDisagree { first: String, other: String, disagreement: Disagreement },
    /// `fault` names the peer.
    PeerLied { fault: String },
    /// Only one peer knows the blocks after `witnessed`, or any block. `faults` says what is wrong with the others.
    SinglePeer { witnessed: Option<Height>, faults: Vec<String> },
}

#[derive(Debug)]
pub enum Disagreement {
    Fork { height: Height },
    OtherIsAhead { first: Height, other: Height },
}

/// Something about the wallet's files that does not stop the command.
#[derive(Debug)]
pub enum FileEvent {
    /// The wallet has begun a second file, which a backup must include.
    ArchiveBegun { wallet: PathBuf },
    /// Another file has the name of the cache.
    CacheOccupied(FileError),
    /// The same for a file of light mode.
    LightFileOccupied(FileError),
    /// Light mode must scan the same blocks again.
    LightFindingsNotSaved { reason: String },
    /// The wallet file does not know that a node has refused this transaction.
    RefusalNotSaved { txid: Txid, reason: String },
    /// The wallet file does not know that the owner has signed a transaction that would cancel these payments.
    HoldNotSaved { payments: Vec<Txid>, reason: String },
    /// The wallet file does not know that the rest of a batch was never sent.
    BatchEndNotSaved { reason: String },
    /// A contract's state file lacks a transaction that cannot wait for the disk.
    ContractNotSaved(StateFileError),
}

#[derive(Debug)]
pub enum ProgressEvent {
    /// The scan of a node's address index begins.
    ScanStarted,
    /// The node has sent the wallet's transactions up to this block.
    HistoryFetched { height: Height, tip: Height },
    /// The wallet has gone through `done` of those that are new to it.
    TransactionsChecked { done: usize, total: usize },
    /// The unspent coins so far. They come last, and nobody knows their number beforehand.
    CoinsFound { count: usize },
    /// Also after a failure.
    ScanEnded,
    /// This may take minutes.
    ConnectingThroughProxy { peer: PeerAddress },
    /// Light mode has compared the compact filters up to this block.
    FiltersScanned { height: Height, tip: Height },
    /// Light mode has finished connecting or scanning.
    LightStepEnded,
    /// The wallet is about to fetch this many transactions, which takes a while.
    FetchingTransactions { count: usize },
}

/// Lets [`EventSink::emit`] take the events of each group.
macro_rules! impl_from {
    ($($variant:ident($group:ty)),+) => {$(
        impl From<$group> for WalletEvent {
            fn from(event: $group) -> WalletEvent {
                WalletEvent::$variant(event)
            }
        }
    )+};
}

impl_from!(Payment(PaymentEvent), Channel(ChannelEvent), Source(SourceEvent), File(FileEvent), Progress(ProgressEvent));
