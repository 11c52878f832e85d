//! An open wallet: its file, its keys and its network together. An [`OnlineWallet`] is a wallet with the nodes that it
//! asks. Commands that need the chain work on one, and so do swaps and channels.

pub mod addresses;
mod ancestors;
mod branch;
pub mod dates;
mod excerpt;
pub mod fees;
mod incoming;
mod news;
mod notes;
mod outbox;
pub mod partial;
mod policies;
pub mod pricing;
mod receipts;
mod rewards;
mod substitutes;
mod sync;
mod view;

use std::collections::BTreeSet;

use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};

use self::branch::SeenBranch;
use self::fees::WaitingError;
use self::partial::PartialError;
use self::plan::PaymentError;
use self::selection::SelectionError;
use crate::events::EventSink;
use crate::files::cache::Cache;
use crate::files::network;
use crate::files::network::NetworkError;
use crate::files::replace::FileLock;
use crate::files::state_file::StateFileError;
use crate::files::wallet_file::{FileError, WalletFile};
use crate::keys::{Account, Addresses, CoinType, KeyPath, Keychain, KeysError};
use crate::ledger::{ChangeSet, CoinError, Ledger, OwnedCoin, Snapshot, Withheld, sum};
use crate::orders::{BlindSpot, Book, Order, OrderError, OrderId, OrderRef, Review, View};
use crate::policies::PolicyUseError;
use crate::sources::{Nodes, NodesError};

pub use notes::few;
pub use outbox::{Outgoing, StoredAttempt};
pub use policies::{Funds, OwnKey, POLICY_GAP, SpendableCoins, change_policy};
pub use sync::{OrderHandling, SyncOptions};
pub use tally_wallet_core::{plan, selection};

#[derive(Debug)]
pub struct Wallet {
    pub file: WalletFile,
    pub account: Account,
    pub params: Params,
    pub(crate) events: EventSink,

    // What the cache keeps between commands.
    addresses: Addresses,
    ledger: Ledger,
    cache: Cache,
    /// Set while the ledger is only an excerpt, with enough coins for this amount.
    ledger_excerpt: Option<Amount>,

    // What the last sync has found.
    /// The orders. [`Wallet::handle`] changes them here, and [`Wallet::store`] writes them.
    pub book: Book,
    /// What the chain says about the orders.
    pub view: View,
    pub blind_spots: Vec<BlindSpot>,
    /// The orders that were in doubt before the sync reported their status changes.
    pub earlier_doubts: Vec<OrderId>,
    /// Addresses in unconfirmed payments.
    waiting: BTreeSet<KeyPath>,
    /// The maximum of the cache, the wallet file and all syncs of this process.
    highest_tip: Height,
    seen_branch: SeenBranch,
    /// Set while the node's tip is below the highest one.
    shorter_chain: Option<BlindSpot>,
    /// `None` until a node without the whole history answers.
    suffers_from_gap: Option<bool>,
    /// The tip at which the wallet last looked for the change of payment channels.
    rests_at: Option<BlockHash>,
}

impl Wallet {
    /// Fails if the file belongs to another network.
    pub fn new(file: WalletFile, params: Params, events: EventSink) -> Result<Wallet> {
        let mut wallet = Wallet::without_cache(file, params, events)?;
        wallet.load_cache();
        Ok(wallet)
    }

    /// Knows only what the wallet file says, until [`Wallet::load_cache`].
    pub fn without_cache(mut file: WalletFile, params: Params, events: EventSink) -> Result<Wallet> {
        network::check_mark(&file.mark, &params)?;
        file.enter(params.genesis_hash());
        let account = file.keys.account(CoinType::from(&params.address_prefix))?;
        let cache = Cache::empty(&account, &params.genesis_hash());
        let addresses = Addresses::new(&account, params.address_prefix.clone());
        Ok(Wallet {
            file,
            account,
            addresses,
            params,
            events,
            ledger: Ledger::default(),
            cache,
            ledger_excerpt: None,
            waiting: BTreeSet::new(),
            book: Book::default(),
            view: View::default(),
            blind_spots: Vec::new(),
            highest_tip: Height::GENESIS,
            seen_branch: SeenBranch::default(),
            shorter_chain: None,
            earlier_doubts: Vec::new(),
            rests_at: None,
            suffers_from_gap: None,
        })
    }

    pub fn load_cache(&mut self) {
        self.ledger_excerpt = None;
        (self.cache, self.addresses, self.ledger) =
            Cache::load(&self.file.path, &self.account, &self.params.genesis_hash(), &self.params.address_prefix);

        // An old copy of the file may be beside a newer cache. Addresses that the cache saw paid must not be given out
        // again.
        let mut used = ChangeSet::default();
        for keychain in Keychain::ALL {
            used.merge(ChangeSet::used(keychain, self.ledger.used_count(keychain)));
        }
        self.file.remember(&used);
    }

    pub fn review(&self) -> Review<'_> {
        self.book.review(&self.view)
    }

    /// Fails if the reference is that of an order which this file does not have.
    pub fn check_reference(&self, typed: OrderRef) -> Result<OrderId> {
        match typed.means(self.book.reference(typed.id())) {
            true => Ok(typed.id()),
            false => Err(WalletError::ForeignOrder { order: typed }),
        }
    }

    /// Adds the order's reference to an error that needs a decision about that order.
    pub fn with_reference(&self, error: OrderError) -> WalletError {
        match error {
            OrderError::MayConfirm { order, .. } if self.book.order(order).is_ok_and(Order::is_cancelled) => {
                WalletError::StillCancelling { source: error, order }
            }
            OrderError::Ambiguous { order, .. }
            | OrderError::MaybePaid { order, .. }
            | OrderError::MayConfirm { order, .. }
                if !matches!(self.book.order(order), Err(OrderError::Unknown { .. })) =>
            {
                WalletError::Undecided { source: error, order: self.book.reference(order) }
            }
            _ => error.into(),
        }
    }

    /// Keeps other processes from changing the wallet or paying with it, and reads what they have done so far.
    pub fn lock(&mut self) -> Result<FileLock> {
        let lock = self.file.lock()?;
        self.file.refresh()?;
        Ok(lock)
    }

    /// Whether a block has this transaction, as of the last sync.
    pub fn is_confirmed(&self, txid: &Txid) -> bool {
        self.view.is_confirmed(txid) || self.ledger.records().any(|record| record.txid == *txid)
    }

    /// The block of one of the wallet's own transactions, as of the last sync.
    pub fn height_of(&self, txid: &Txid) -> Option<Height> {
        self.ledger.records().find(|record| record.txid == *txid)?.height
    }

    pub fn address_at(&mut self, path: KeyPath) -> Result<Address> {
        Ok(self.addresses.address(path)?)
    }

    /// The path of an address, if it is one of the wallet's.
    pub fn path_of(&mut self, lock: &LockHash) -> Result<Option<KeyPath>> {
        self.derive_to(0)?;
        Ok(self.addresses.path_of(lock))
    }

    pub fn used_addresses(&self, snapshot: &Snapshot) -> BTreeSet<KeyPath> {
        let waiting = snapshot.waiting.iter().flat_map(|record| record.paths.iter().copied());
        self.ledger.used_addresses().chain(waiting).collect()
    }

    /// The coins that may be spent now: mature, not spent by an unconfirmed payment, not frozen, and safe from
    /// replacement by others.
    pub fn spendable(&self, snapshot: &Snapshot) -> Vec<OwnedCoin> {
        snapshot.spendable(self.params.coinbase_maturity, &self.file.state().frozen)
    }

    /// Coins of the wallet that may not be spent now. Coins that its own payments have spent are gone, and do not
    /// count.
    pub fn withheld(&self, snapshot: &Snapshot) -> Withheld {
        let state = self.file.state();
        let open = snapshot.spendable(self.params.coinbase_maturity, &BTreeSet::new());
        let is_free = |coin: &&OwnedCoin| coin.spent_by.is_none() && !snapshot.promised.contains_key(&coin.outpoint);
        let all = sum(snapshot.coins.iter().filter(is_free));
        Withheld {
            frozen: sum(open.iter().filter(|coin| state.frozen.contains(&coin.outpoint))),
            waiting: all.checked_sub(sum(&open)).unwrap_or_default(),
        }
    }

    /// Why a coin that the owner named is not spendable.
    pub fn why_not(&self, snapshot: &Snapshot, outpoint: OutPoint) -> WalletError {
        let Some(coin) = snapshot.coins.iter().find(|coin| coin.outpoint == outpoint) else {
            return WalletError::NoSuchCoin { coin: outpoint };
        };
        let reason = match snapshot.promised.get(&outpoint) {
            _ if self.file.state().frozen.contains(&outpoint) => "it is frozen".to_owned(),
            Some(by) => {
                format!(
                    "your payment {by} spends it, but no node accepts that payment now (`wallet cancel` frees the coin)"
                )
            }
            None => coin.why_not(snapshot.height, self.params.coinbase_maturity),
        };
        CoinError { outpoint, reason }.into()
    }
}

#[derive(Debug)]
pub struct OnlineWallet {
    pub wallet: Wallet,
    pub nodes: Nodes,
}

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
    /// See [`Wallet::with_reference`].
    #[error("{source}")]
    Undecided { source: OrderError, order: OrderRef },
    /// A cancelled payment may still confirm, and the new transaction does not conflict with it.
    #[error("order {order} is being cancelled, but {source}")]
    StillCancelling { source: OrderError, order: OrderId },
    #[error("this wallet has no order {order}: that order belongs to another wallet, network, or copy of this file")]
    ForeignOrder { order: OrderRef },
    #[error(
        "the wallet cannot tell whether you have paid order {} in another way, because {spot}: nothing was sent",
        order.id()
    )]
    CannotTell { order: OrderRef, spot: BlindSpot },
    #[error("order {} may spend only the coins that you agreed to, and {problem}: nothing was sent", order.id())]
    BeyondAgreement { order: OrderRef, problem: &'static str },
    /// The answer about an attempt is missing. The wallet sends it again, which it does not do for other transactions.
    #[error("{source}")]
    Unanswered { source: Box<NodesError>, next_step: NextStep },
    #[error(transparent)]
    Keys(#[from] KeysError),
    #[error(transparent)]
    Nodes(#[from] NodesError),
    #[error(transparent)]
    Payment(#[from] PaymentError),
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
    #[error("this wallet has no coin {coin}")]
    NoSuchCoin { coin: OutPoint },
}

/// What finishes an attempt that has got no answer.
#[derive(Debug)]
pub enum NextStep {
    Retry(OrderRef),
    ContinueContract {
        command: String,
    },
    /// Any sync does that. `retry` refuses a cancelled order.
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
            _ => None,
        }
    }

    pub fn lacks_funds(&self) -> bool {
        matches!(self.selection(), Some(SelectionError::NotEnough { .. }))
    }

    /// Adds to "not enough funds" how much the owner has frozen. Coin selection never sees frozen coins.
    pub fn with_frozen(mut self, sum: Amount) -> WalletError {
        if let WalletError::Payment(error) = &mut self
            && let PaymentError::Selection(SelectionError::NotEnough { frozen, .. }) = error
        {
            *frozen = sum;
        }
        self
    }
}
