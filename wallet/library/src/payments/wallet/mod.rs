//! A wallet's file and keys: which addresses, policies and coins are its own. The statuses of its orders depend on the
//! chain, so they belong to the [`SyncedState`](super::SyncedState).

mod addresses;
mod contracts;
mod policies;

use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::units::{Amount, Height};
use tally_wallet_core::keys::{Account, CoinType, Keychain};
use tally_wallet_core::ledger::{ChangeSet, Label, Ledger, OwnedCoin, Snapshot};
use tally_wallet_core::orders::Receipt;

use super::chain_data::{ChainData, ExcerptQuery};
use super::{Result, WithheldCoins};
use crate::events::{EventSink, FileEvent};
use crate::files::archive::Archive;
use crate::files::network;
use crate::files::replace::FileLock;
use crate::files::wallet_file::{FileError, WalletFile};
use crate::sources::{LocalTestnet, Nodes};

pub use contracts::{ContractCommands, change_policy, channel_name, swap_name};
pub(crate) use policies::coins_of_policies;
pub use policies::{OwnKey, POLICY_GAP};

#[derive(Debug)]
pub struct Wallet {
    pub file: WalletFile,
    pub account: Account,
    pub params: Params,
    /// The local testnet that it belongs to.
    pub testnet: Option<LocalTestnet>,
    pub(crate) events: EventSink,
    pub(super) commands: ContractCommands,
    pub(super) chain: ChainData,
}

#[derive(Debug)]
pub struct OnlineWallet {
    pub wallet: Wallet,
    pub nodes: Nodes,
}

impl Wallet {
    /// Fails if the file belongs to another network.
    pub fn new(file: WalletFile, params: Params, events: EventSink, commands: ContractCommands) -> Result<Wallet> {
        let mut wallet = Wallet::without_cache(file, params, events, commands)?;
        wallet.load_cache();
        Ok(wallet)
    }

    /// Knows only what the wallet file says, until [`Wallet::load_cache`].
    pub fn without_cache(
        mut file: WalletFile,
        params: Params,
        events: EventSink,
        commands: ContractCommands,
    ) -> Result<Wallet> {
        network::check_mark(&file.mark, &params)?;
        file.enter(params.genesis_hash());

        let account = file.keys.account(CoinType::from(&params.address_prefix))?;
        let chain = ChainData::empty(&account, &params, events.clone());
        Ok(Wallet { file, account, params, testnet: None, events, commands, chain })
    }

    pub fn load_cache(&mut self) {
        self.chain.load(&self.file, &self.account, &self.params);

        // An old copy of the file may be beside a newer cache. Addresses that the cache saw paid must not be given out
        // again.
        let mut used = ChangeSet::default();
        for keychain in Keychain::ALL {
            used.merge(ChangeSet::used(keychain, self.chain.ledger.used_count(keychain)));
        }
        self.file.remember(&used);
    }

    /// An unwritten cache only costs time, so this never fails.
    pub(super) fn save_cache(&mut self, nodes: &Nodes, snapshot: &Snapshot) {
        // The next sync would take the way back to the wallet's usual node for a reorg.
        if nodes.is_pinned() {
            return;
        }

        // If two processes wrote at the same time, both results would be lost.
        let Ok(_lock) = self.file.try_lock() else { return };

        // The next sync must find this news again. Only the old cache shows that a payment has left the chain.
        if self.file.has_unwritten_news() {
            return;
        }
        if let Err(error @ FileError::Occupied { .. }) = self.chain.save(&self.file, snapshot) {
            self.events.emit(FileEvent::CacheOccupied(error));
        }
    }

    /// Keeps other processes from changing the wallet or paying with it, and reads what they have done so far.
    pub fn lock(&mut self) -> Result<FileLock> {
        let lock = self.file.lock()?;
        self.file.refresh()?;
        Ok(lock)
    }

    /// Asks the nodes for the transactions and coins of the wallet's addresses. With `excerpt_for`, it fetches only
    /// enough coins for that amount, if possible.
    pub(super) fn scan(&mut self, nodes: &mut Nodes, excerpt_for: Option<Amount>) -> Result<Snapshot> {
        let state = self.file.state();
        let keychains = state.rows;
        let needs_all_history =
            state.first_gap.is_some() || self.chain.has_outlived(&state.book) || state.book.unchecked_txids().is_some();
        if let Some(amount) = excerpt_for.filter(|_| !needs_all_history) {
            let query = ExcerptQuery { amount, keychains, state, coinbase_maturity: self.params.coinbase_maturity };
            if let Some(snapshot) = self.chain.scan_excerpt(nodes, &query)? {
                return Ok(snapshot);
            }
        }

        // A complete scan builds on the cache, never on an excerpt.
        if excerpt_for.is_some() || self.chain.excerpt_for().is_some() {
            self.load_cache();
        }
        self.chain.scan(nodes, &self.file, keychains)
    }

    /// Repeats the scan within a command.
    pub(super) fn scan_again(&mut self, nodes: &mut Nodes) -> Result<Snapshot> {
        self.scan(nodes, self.chain.excerpt_for())
    }

    pub fn ledger(&self) -> &Ledger {
        &self.chain.ledger
    }

    /// The block of one of the wallet's own transactions, as of the last sync.
    pub fn height_of(&self, txid: &Txid) -> Option<Height> {
        self.chain.ledger.records().find(|record| record.txid == *txid)?.height
    }

    /// The coins that may be spent now: mature, not spent by an unconfirmed payment, not frozen, and safe from
    /// replacement by others.
    pub fn spendable(&self, snapshot: &Snapshot) -> Vec<OwnedCoin> {
        snapshot.spendable(self.params.coinbase_maturity, &self.file.state().frozen)
    }

    pub fn withheld(&self, snapshot: &Snapshot) -> WithheldCoins {
        WithheldCoins::of(snapshot, self.params.coinbase_maturity, &self.file.state().frozen)
    }

    /// The file beside the wallet file that has the older receipts of a busy wallet.
    pub(super) fn archive(&self) -> Result<Archive, FileError> {
        Archive::open(&self.file.path, &self.account, self.file.state().archived.as_deref())
    }

    /// See [`Archive::receipts`].
    pub fn archived_receipts(&self, purpose: Option<&Label>) -> Result<Vec<Receipt>, FileError> {
        self.archive()?.receipts(self.params.genesis_hash(), purpose).map(|all| self.unless_forgotten(all))
    }

    /// See [`Archive::newest`].
    pub fn newest_archived(&self, count: usize) -> Result<Vec<Receipt>, FileError> {
        self.archive()?.newest(self.params.genesis_hash(), count).map(|all| self.unless_forgotten(all))
    }

    fn unless_forgotten(&self, mut archived: Vec<Receipt>) -> Vec<Receipt> {
        archived.retain(|receipt| !self.file.state().book.has_forgotten(receipt));
        archived
    }
}
