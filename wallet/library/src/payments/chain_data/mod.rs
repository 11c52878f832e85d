//! What a wallet knows about the chain, and remembers from one scan to the next. Nodes can provide the ledger again, so
//! it is stored in a cache, and not in the wallet file.

mod excerpt;
mod tip_tracker;

use std::collections::BTreeSet;

use tally_primitives::hash::BlockHash;
use tally_primitives::params::{ChainId, Params};
use tally_primitives::units::Amount;
use tally_wallet_core::keys::{Account, Addresses, KeyPath};
use tally_wallet_core::ledger::{Ledger, Rows, SearchWindow, Snapshot};
use tally_wallet_core::orders::Book;

use self::tip_tracker::TipTracker;
use super::Result;
use crate::events::EventSink;
use crate::files::cache::Cache;
use crate::files::wallet_file::{FileError, WalletFile};
use crate::sources::{Nodes, Scope, scan_chain, stop_watching_far};

pub(super) use excerpt::ExcerptQuery;

#[derive(Debug)]
pub(super) struct ChainData {
    /// The addresses that the wallet has derived so far, and therefore recognises.
    pub addresses: Addresses,
    /// The confirmed transactions and the coins of these addresses.
    pub ledger: Ledger,
    /// Keeps both on disk between commands.
    pub cache: Cache,
    pub tips: TipTracker,
    /// Which chain of the local testnet all this is about, since the first sync.
    pub of_testnet: Option<TestnetChain>,
    /// The addresses in unconfirmed transactions.
    pub used_in_mempool: BTreeSet<KeyPath>,
    /// The tip at which the wallet last looked for the change of payment channels.
    pub channels_checked_at: Option<BlockHash>,
    /// Set while the ledger is only an excerpt, with enough coins for this amount.
    excerpt_for: Option<Amount>,
}

#[derive(Debug)]
pub(super) struct TestnetChain {
    pub id: ChainId,
    /// Whether the wallet file was put back together with it.
    pub has_restored_wallet: bool,
}

impl ChainData {
    pub fn empty(account: &Account, params: &Params, events: EventSink) -> ChainData {
        ChainData {
            addresses: Addresses::new(account, params.address_prefix.clone()),
            ledger: Ledger::default(),
            cache: Cache::empty(account, &params.genesis_hash()),
            tips: TipTracker::new(events),
            of_testnet: None,
            used_in_mempool: BTreeSet::new(),
            channels_checked_at: None,
            excerpt_for: None,
        }
    }

    pub fn excerpt_for(&self) -> Option<Amount> {
        self.excerpt_for
    }

    /// Whether the book is still about an earlier chain of the local testnet.
    pub fn has_outlived(&self, book: &Book) -> bool {
        let Some(current) = &self.of_testnet else { return false };
        !current.has_restored_wallet && book.chain().is_some_and(|id| *id != current.id)
    }

    /// Whether the ledger differs from the cache in more than its tip.
    pub fn has_new_transactions(&self) -> bool {
        self.ledger.is_worth_writing(self.ledger.blocks.last().copied())
    }

    /// Replaces the addresses and the ledger by those on disk.
    pub fn load(&mut self, file: &WalletFile, account: &Account, params: &Params) {
        self.excerpt_for = None;
        (self.cache, self.addresses, self.ledger) =
            Cache::load(&file.path, account, &params.genesis_hash(), &params.address_prefix);
    }

    /// Brings the ledger up to date. It must not be an excerpt.
    pub fn scan(&mut self, nodes: &mut Nodes, file: &WalletFile, keychains: Rows) -> Result<Snapshot> {
        let book = &file.state().book;
        let last_seen = self.ledger.blocks.last().map(|block| block.height);
        self.tips.remember_tip(book.highest_tip().filter(|_| !self.has_outlived(book)));
        self.tips.remember_ledger(&self.ledger);

        let ChainData { addresses, ledger, .. } = self;
        let first_gap = file.state().first_gap;
        let window = SearchWindow::at_least(keychains, first_gap.unwrap_or_default());
        let mut snapshot = scan_chain(addresses, ledger, window, Scope::Coins, nodes, Some(&file.path))?;
        if first_gap.is_some() {
            let mut found = keychains;
            found.raise(&snapshot.changes.rows);
            stop_watching_far(ledger, &SearchWindow::usual(found), nodes)?;
            snapshot.changes.first_gap = Some(None);
        }

        self.tips.compare(nodes, &snapshot, Some(&self.ledger))?;
        let is_behind = self.tips.is_hidden_by_gap(&snapshot, last_seen, book) || self.tips.is_node_behind();
        Ok(Snapshot { is_behind, ..snapshot })
    }

    /// Replaces the ledger by an excerpt. Returns `None` if the wallet needs a complete scan.
    pub fn scan_excerpt(&mut self, nodes: &mut Nodes, query: &ExcerptQuery<'_>) -> Result<Option<Snapshot>> {
        let Some(snapshot) = query.scan(&mut self.addresses, &mut self.ledger, nodes)? else { return Ok(None) };
        self.excerpt_for = Some(query.amount);

        // An excerpt lacks transactions on every branch, so it shows neither another branch nor a gap in the history.
        self.tips.remember_tip(query.state.book.highest_tip());
        self.tips.compare(nodes, &snapshot, None)?;
        Ok(Some(Snapshot { is_behind: self.tips.is_node_behind(), ..snapshot }))
    }

    /// Writes the cache, unless the old one is worth more. The caller holds the wallet's lock.
    pub fn save(&mut self, file: &WalletFile, snapshot: &Snapshot) -> Result<(), FileError> {
        // Another node knows more than one that is behind or lacks history.
        let is_incomplete = snapshot.is_behind || snapshot.gap_until.is_some() || self.excerpt_for.is_some();
        // Only the old cache shows that a shorter chain is another branch.
        if is_incomplete || self.tips.shorter_chain().is_some() {
            return Ok(());
        }

        self.cache.save(&file.path, &self.addresses, &mut self.ledger)
    }
}
