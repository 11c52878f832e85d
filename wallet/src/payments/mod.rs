//! An open wallet: its file, its keys and its network together. An [`OnlineWallet`] is a wallet with the nodes that it asks. Commands that need the chain work
//! on one, and so do swaps and channels.

pub mod addresses;
mod ancestors;
pub mod dates;
mod excerpt;
pub mod fees;
mod incoming;
mod news;
mod notes;
mod outbox;
pub mod partial;
mod policies;
mod receipts;
mod substitutes;
mod view;

use std::collections::BTreeSet;

use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::names::Names;
use tally_primitives::params::Params;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, Height};

use self::fees::WaitingError;
use self::partial::PartialError;
use self::plan::PaymentError;
use self::selection::SelectionError;
use crate::files::cache::Cache;
use crate::files::network::NetworkError;
use crate::files::replace::FileLock;
use crate::files::state_file::StateFileError;
use crate::files::wallet_file::{FileError, WalletFile};
use crate::files::{network, notice};
use crate::keys::{Account, Addresses, CoinType, KeyPath, Keychain, KeysError};
use crate::ledger::{ChangeSet, CoinError, Ledger, OwnedCoin, Rows, Snapshot, Withheld, sum};
use crate::orders::{BlindSpot, Book, Order, OrderError, OrderId, OrderRef, Review, View};
use crate::policies::PolicyUseError;
use crate::sources::{Nodes, NodesError, Scope, scan_chain};

pub use notes::few;
pub use outbox::{Outgoing, StoredAttempt};
pub use policies::{Funds, OwnKey, POLICY_GAP, SpendableCoins, change_policy};
pub use tally_wallet_core::{plan, selection};

/// A node may be this many blocks behind another one without being worth a warning: the newest are still on their way.
const USUAL_LAG: u32 = 3;

#[derive(Debug)]
pub struct Wallet {
    pub file: WalletFile,
    pub account: Account,
    addresses: Addresses,
    pub params: Params,
    /// The names of addresses, for what commands print.
    pub names: Names,
    /// How a command for this wallet begins, such as `wallet --wallet bob`.
    pub command: String,
    ledger: Ledger,
    cache: Cache,
    /// If set, the cache is not loaded, and a look fetches only an excerpt with enough coins for this amount.
    pub excerpt_for: Option<Amount>,
    /// Addresses in unconfirmed payments, as of the last look.
    waiting: BTreeSet<KeyPath>,
    /// The orders, and what the chain says about them, as of the last look. [`Wallet::handle`] changes the book here, and [`Wallet::store`] writes it.
    pub book: Book,
    pub view: View,
    pub blind_spots: Vec<BlindSpot>,
    /// The maximum of the cache, the wallet file and all looks of this process.
    highest_tip: Height,
    /// The orders that were in doubt before the last look told its news.
    pub earlier_doubts: Vec<OrderId>,
    /// `None` until a node without the whole history answers.
    suffers_from_gap: Option<bool>,
    /// The tip at which the wallet last looked for the change of payment channels.
    rests_at: Option<BlockHash>,
    /// Whether a program looks, and no person. Then news waits in the file for its owner.
    pub is_background: bool,
    /// Whether a look sends again what the node lacks. A dry run and a cancellation must not.
    pub may_resend: bool,
    /// A dry run stores no order, so it tells no news about one either.
    pub is_dry_run: bool,
    /// Whether the command is that of a swap or channel, which explains a missing funding itself.
    pub is_contract_running: bool,
}

impl Wallet {
    /// Fails if the file belongs to another network.
    pub fn new(file: WalletFile, params: Params) -> Result<Wallet> {
        let mut wallet = Wallet::without_cache(file, params)?;
        wallet.load_cache();
        Ok(wallet)
    }

    /// Knows only what the wallet file says, until [`Wallet::load_cache`].
    pub fn without_cache(mut file: WalletFile, params: Params) -> Result<Wallet> {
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
            names: Names::default(),
            command: "wallet".to_owned(),
            ledger: Ledger::default(),
            cache,
            excerpt_for: None,
            waiting: BTreeSet::new(),
            book: Book::default(),
            view: View::default(),
            blind_spots: Vec::new(),
            highest_tip: Height::GENESIS,
            earlier_doubts: Vec::new(),
            rests_at: None,
            suffers_from_gap: None,
            is_background: false,
            may_resend: true,
            is_dry_run: false,
            is_contract_running: false,
        })
    }

    pub fn load_cache(&mut self) {
        self.excerpt_for = None;
        (self.cache, self.addresses, self.ledger) =
            Cache::load(&self.file.path, &self.account, &self.params.genesis_hash(), &self.params.address_prefix);

        // An old copy of the file may be beside a newer cache. Addresses that the cache saw paid must not be given out again.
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

    /// Asks a node for everything in `scope`, and remembers what is useful the next time. Sends payments again that the node has forgotten.
    pub fn sync(&mut self, nodes: &mut Nodes, scope: Scope) -> Result<Snapshot> {
        let mut snapshot = self.catch_up(nodes, scope).inspect_err(|_| self.warn_of_unanswered())?;
        self.tell(&mut snapshot.changes);
        self.file.remember(&snapshot.changes);
        self.try_save_cache(&snapshot);
        Ok(snapshot)
    }

    /// Without the lock two processes could write at the same time, and both results would be lost.
    fn try_save_cache(&mut self, snapshot: &Snapshot) {
        if let Ok(_lock) = self.file.try_lock() {
            self.save_cache(snapshot);
        }
    }

    /// [`Wallet::sync`] for a caller that holds the lock.
    pub fn sync_locked(&mut self, lock: &FileLock, nodes: &mut Nodes, scope: Scope) -> Result<Snapshot> {
        let mut snapshot = self.catch_up(nodes, scope).inspect_err(|_| self.warn_of_unanswered())?;
        self.tell(&mut snapshot.changes);
        self.file.update_locked(lock, &snapshot.changes)?;
        self.save_cache(&snapshot);
        Ok(snapshot)
    }

    fn catch_up(&mut self, nodes: &mut Nodes, scope: Scope) -> Result<Snapshot> {
        // Before any of these transactions is forgotten: a pruned node may not know their recipients later.
        let stored = &self.file.state().book.graph().0;
        stored.iter().for_each(|(txid, stored)| self.cache.learn(*txid, &stored.transaction));

        let was_behind = self.blind_spots.iter().any(is_far_behind);
        let mut snapshot = self.look_for(self.file.state().rows, nodes, scope)?;
        let behind = BlindSpot::Behind { tip: snapshot.height, highest: self.highest_tip };
        if is_far_behind(&behind) && !was_behind {
            notice::warning(format_args!(
                "{behind}. Until the node has caught up, transactions and coins are missing here"
            ));
        }

        if scope != Scope::Addresses {
            snapshot = self.follow_orders(nodes, snapshot)?;
            let changes = self.follow_incoming(nodes, &snapshot);
            snapshot.changes.merge(changes);
            snapshot.promised = self.review().reserved();
        }
        self.waiting = snapshot.waiting.iter().flat_map(|record| record.paths.iter().copied()).collect();
        if scope != Scope::Addresses && self.rests_at != Some(snapshot.tip) {
            snapshot.rests = self.find_rests(nodes, &mut snapshot.changes);
            self.rests_at = Some(snapshot.tip);
        }
        if scope == Scope::History {
            snapshot.history = self.ledger.history(&snapshot.waiting);
            let dates = dates::Dates::ask(nodes, &self.params);
            for entry in &mut snapshot.history {
                entry.time = dates.of(entry.height, entry.time);
            }
            self.add_absent(&mut snapshot);
        }
        // Light mode has compared its peers already.
        if let Nodes::Rpc(nodes) = nodes {
            nodes.compare(snapshot.height, snapshot.tip);
        }
        Ok(snapshot)
    }

    /// Warns once about a node that began with a snapshot. Returns whether it may lack transactions that the wallet waits for.
    fn is_hidden_by_gap(&mut self, snapshot: &Snapshot, last_seen: Option<Height>) -> bool {
        let Some(gap) = snapshot.gap_until else { return false };
        *self.suffers_from_gap.get_or_insert_with(|| {
            notice::warning(format_args!(
                "the node began with a snapshot, so the history up to block {gap} is missing here, and a restored wallet may not find all its coins"
            ));
            let has_older_order = self.file.state().book.orders().iter().any(|order| order.height() < Some(gap));
            has_older_order || last_seen.is_some_and(|height| height < gap)
        })
    }

    /// Looks for payments beyond `gap` unused addresses, and again beyond each payment that it finds.
    pub fn look_far(&mut self, nodes: &mut Nodes, gap: u32) -> Result<()> {
        loop {
            let rows = self.file.state().rows;
            let mut far = rows;
            far.look_beyond(gap);
            let snapshot = self.look_for(far, nodes, Scope::Coins)?;
            self.file.remember(&snapshot.changes);
            if self.file.state().rows == rows {
                return Ok(());
            }
        }
    }

    fn look_for(&mut self, rows: Rows, nodes: &mut Nodes, scope: Scope) -> Result<Snapshot> {
        let mut excerpt = None;
        if let Some(amount) = self.excerpt_for {
            excerpt = self.look_for_excerpt(amount, rows, nodes)?;
            if excerpt.is_none() {
                self.load_cache();
            }
        }

        let last_seen = self.ledger.blocks.last().map(|block| block.height);
        let known = last_seen.max(self.file.state().book.highest_tip());
        self.highest_tip = self.highest_tip.max(known.unwrap_or_default());

        let path = Some(self.file.path.as_path());
        let mut snapshot = match excerpt {
            Some(snapshot) => snapshot,
            None => scan_chain(&mut self.addresses, &mut self.ledger, rows, scope, nodes, path)?,
        };
        self.highest_tip = self.highest_tip.max(snapshot.height);
        snapshot.is_behind = self.is_hidden_by_gap(&snapshot, last_seen) || snapshot.height < self.highest_tip;
        Ok(snapshot)
    }

    /// An unwritten cache only costs time. Findings of a node that is behind or lacks history are not kept: another node knows more. Neither are findings
    /// whose news the wallet's file lacks: only the old cache lets the next look notice that a payment has left the chain.
    fn save_cache(&mut self, snapshot: &Snapshot) {
        let is_partial = snapshot.gap_until.is_some() || self.excerpt_for.is_some();
        if snapshot.is_behind || is_partial || self.file.has_unwritten_news() {
            return;
        }
        let _ = self.cache.save(&self.file.path, &self.addresses, &mut self.ledger);
    }

    /// Shows the owner what they have not seen yet. If a program looks, the news waits in the file.
    fn tell(&self, changes: &mut ChangeSet) {
        if self.is_background {
            return;
        }
        let old = &self.file.state().news;
        changes.news.retain(|text| !old.contains(text));
        old.iter().chain(&changes.news).for_each(|text| notice::say(self.for_this_wallet(text)));
        changes.news.clear();
        changes.seen.extend(old.iter().cloned());
    }

    /// Shows the news that waits in the file, without a look at the chain.
    pub fn tell_stored_news(&mut self) {
        let mut changes = ChangeSet::default();
        self.tell(&mut changes);
        self.file.remember(&changes);
    }

    /// Whether a block has this transaction, as of the last look.
    pub fn is_confirmed(&self, txid: &Txid) -> bool {
        self.view.is_confirmed(txid) || self.ledger.records().any(|record| record.txid == *txid)
    }

    /// The block of one of the wallet's own transactions, as of the last look.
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

    /// The coins that may be spent now: mature, not spent by an unconfirmed payment, not frozen, and safe from replacement by others.
    pub fn spendable(&self, snapshot: &Snapshot) -> Vec<OwnedCoin> {
        snapshot.spendable(self.params.coinbase_maturity, &self.file.state().frozen)
    }

    /// Coins of the wallet that may not be spent now. Coins that its own payments have spent are gone, and do not count.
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

fn is_far_behind(spot: &BlindSpot) -> bool {
    matches!(spot, BlindSpot::Behind { tip, highest } if *highest > tip.saturating_add(USUAL_LAG))
}

#[derive(Debug)]
pub struct OnlineWallet {
    pub wallet: Wallet,
    pub nodes: Nodes,
}

impl OnlineWallet {
    pub fn sync(&mut self, scope: Scope) -> Result<Snapshot> {
        self.wallet.sync(&mut self.nodes, scope)
    }

    /// Locks the wallet, then looks at the chain. A payment keeps the lock until a node has accepted it: otherwise two processes could
    /// select the same coins, and the payment with the higher fee would replace the other.
    pub fn lock_and_sync(&mut self, scope: Scope) -> Result<(FileLock, Snapshot)> {
        let lock = self.wallet.lock()?;
        let snapshot = self.wallet.sync_locked(&lock, &mut self.nodes, scope)?;
        Ok((lock, snapshot))
    }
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
    Unanswered { source: Box<NodesError>, next_command: String },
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

impl WalletError {
    pub fn unanswered(order: &Order, source: NodesError) -> WalletError {
        let next_command = order.contract().map_or_else(|| format!("retry {}", order.reference()), str::to_owned);
        WalletError::Unanswered { source: Box::new(source), next_command }
    }

    /// Why no coins could be selected, if that is the failure.
    pub fn selection(&self) -> Option<&SelectionError> {
        match self {
            WalletError::Payment(PaymentError::Selection(error))
            | WalletError::Partial(PartialError::Payment(PaymentError::Selection(error))) => Some(error),
            _ => None,
        }
    }

    pub fn lacks_funds(&self) -> bool {
        matches!(self.selection(), Some(SelectionError::NotEnough { .. }))
    }

    /// Adds to "not enough funds" how much the owner has frozen. Coin selection never sees frozen coins.
    pub fn with_frozen(mut self, sum: Amount) -> WalletError {
        if let WalletError::Payment(error) | WalletError::Partial(PartialError::Payment(error)) = &mut self
            && let PaymentError::Selection(SelectionError::NotEnough { frozen, .. }) = error
        {
            *frozen = sum;
        }
        self
    }
}
