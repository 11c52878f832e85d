//! One round of a scan: what has changed between the ledger's last block and the round's *target*, the tip of the node's first answer.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;

use tally_primitives::address::Address;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Height;
use tally_wallet_core::keys::{Both, KeyPath, Keychain};
use tally_wallet_core::ledger::{Covered, KnownBlock, OwnedCoin, Record, Spender, Update};

use super::index::turn_page;
use super::{MAX_ADDRESSES, Scan};
use crate::events::ProgressEvent;
use crate::sources::NodesError;

/// Fetching a transaction takes about as long as listing this many coins.
const COINS_PER_FETCH: usize = 8;
/// While the chain moves, a round fetches up to this many transactions of an address even if a list is cheaper: they hold for any tip.
const FETCHES_WHILE_MOVING: usize = 1000;
/// A history of this many transactions is worth checkpoints, so that a reorg does not make the wallet read it again.
const LONG_HISTORY: usize = 50;

pub(super) enum Break {
    /// A reorg has removed the block after which news was requested.
    Reorganised,
    /// A block or a transaction that the round relies on is gone.
    Outdated,
    Error(NodesError),
}

impl<E: Into<NodesError>> From<E> for Break {
    fn from(error: E) -> Break {
        Break::Error(error.into())
    }
}

pub(super) struct Round<'a, 'b> {
    scan: &'a mut Scan<'b>,
    /// Its tip is the target. A reorg moves the target back to a checkpoint.
    pub(super) update: Update,
    /// The tips of the answers.
    tips: Vec<KnownBlock>,
    /// Transactions as they were answered: one may appear several times, each time with other addresses.
    records: Vec<Record>,
}

impl<'a, 'b> Round<'a, 'b> {
    /// Only the first `kept_blocks` blocks of the ledger are still in the chain.
    pub(super) fn new(scan: &'a mut Scan<'b>, kept_blocks: usize) -> Self {
        let covered = if kept_blocks == 0 { Covered::default() } else { scan.ledger.covered };
        let listed = &scan.ledger.lacking_undo(kept_blocks) | &scan.incomplete;
        let update = Update { kept_blocks, covered, listed, ..Update::default() };
        Round { scan, update, tips: Vec::new(), records: Vec::new() }
    }

    pub(super) fn has_news(&self) -> bool {
        let first_lost = self.start().map(|start| start.height.next());
        let has_lost = first_lost.is_some_and(|height| self.scan.ledger.since(height).next().is_some());
        has_lost || !self.records.is_empty() || !self.update.listed.is_empty()
    }

    pub(super) fn has_moved(&self) -> bool {
        self.tips.len() > 1
    }

    /// Whether the update describes the target exactly. A list of coins from a later tip lacks the coins that were spent in between.
    pub(super) fn is_exact(&self) -> bool {
        !self.has_moved() || (self.update.listed.is_empty() && self.tips.first() == Some(&self.update.tip))
    }

    fn start(&self) -> Option<KnownBlock> {
        self.scan.ledger.blocks[..self.update.kept_blocks].last().copied()
    }

    pub(super) fn find_transactions(&mut self) -> Result<(), Break> {
        for paths in all_paths(Covered::default(), self.update.covered).chunks(MAX_ADDRESSES) {
            self.read_history(paths, self.start())?;
        }

        loop {
            let window = self.scan.window;
            let horizons =
                Both { receive: window.horizon(Keychain::Receive), change: window.horizon(Keychain::Change) };
            let mut paths = all_paths(self.update.covered, horizons);
            paths.truncate(MAX_ADDRESSES);
            if paths.is_empty() {
                return Ok(());
            }

            self.read_history(&paths, None)?;
            if self.scan.gap_until.is_some() {
                for coin in self.list_coins(&paths)? {
                    self.note_used(coin.path);
                    self.update.listed.insert(coin.path);
                }
            }
            for KeyPath { keychain, index } in paths {
                self.update.covered[keychain] = index.saturating_add(1);
            }
        }
    }

    /// Completes the update with the coins of the addresses in the transactions.
    pub(super) fn find_coins(&mut self) -> Result<(), Break> {
        self.choose_listed();
        self.fetch_transfers()?;

        let listed = Vec::from_iter(self.update.listed.iter().copied());
        for paths in listed.chunks(MAX_ADDRESSES) {
            let mut coins = self.list_coins(paths)?;
            self.update.coins.append(&mut coins);
        }
        if !self.is_exact() {
            let target = Some(self.update.tip.height);
            self.update.coins.retain(|coin| coin.height <= target);
            self.scan.unverified.addresses.extend(listed);
            self.scan.unverified.tips.extend(&self.tips);
        }

        self.merge_records()?;
        self.follow_transfers();
        Ok(())
    }

    /// Chooses the addresses whose coins are cheaper to list than to follow through their new transactions.
    fn choose_listed(&mut self) {
        let mut news: BTreeMap<KeyPath, usize> = BTreeMap::new();
        for path in self.records.iter().flat_map(|record| &record.paths) {
            *news.entry(*path).or_default() += 1;
        }
        if news.is_empty() {
            return;
        }

        let held = self.scan.ledger.coin_counts();
        let allowed = if self.scan.finished_rounds > 0 { FETCHES_WHILE_MOVING } else { 0 };
        news.retain(|path, count| *count > allowed.max(held.get(path).map_or(0, |coins| coins / COINS_PER_FETCH)));
        self.update.listed.extend(news.into_keys());
    }

    /// Fetches the transactions of the addresses that are not listed. If the node lacks one, its addresses are listed too.
    fn fetch_transfers(&mut self) -> Result<(), Break> {
        for (index, record) in self.records.iter().enumerate() {
            let is_listed = record.paths.iter().all(|path| self.update.listed.contains(path));
            if is_listed || self.scan.ledger.transfers.contains_key(&record.txid) {
                continue;
            }

            match self.scan.node.transfer(&record.txid)? {
                Some(transfer) => drop(self.scan.ledger.transfers.insert(record.txid, transfer)),
                // It may have been replaced a moment ago. Asking for the news again is cheaper than a list.
                None if !std::mem::replace(&mut self.scan.has_missed_transfer, true) => return Err(Break::Outdated),
                None => self.update.listed.extend(&record.paths),
            }
            if index >= LONG_HISTORY {
                self.scan.events.emit(ProgressEvent::TransactionsChecked { done: index, total: self.records.len() });
            }
        }
        Ok(())
    }

    /// Adds up the records of each transaction. As of the target, a transaction of a later block is unconfirmed, and a later reward does not exist.
    fn merge_records(&mut self) -> Result<(), NodesError> {
        let mut merged: BTreeMap<(Option<Height>, Txid), Record> = BTreeMap::new();
        for mut record in self.records.drain(..) {
            if record.height > Some(self.update.tip.height) {
                record.height = None;
                if self.scan.ledger.transfers.get(&record.txid).is_some_and(|transfer| transfer.is_coinbase) {
                    continue;
                }
            }

            match merged.entry((record.height, record.txid)) {
                Entry::Vacant(entry) => drop(entry.insert(record)),
                // It was confirmed between two pages, and both have it.
                Entry::Occupied(known) if record.paths.first().is_some_and(|path| known.get().paths.contains(path)) => {
                }
                Entry::Occupied(mut known) => known.get_mut().add(record).ok_or(NodesError::Overflow)?,
            }
        }
        self.update.transactions = merged.into_values().collect();
        Ok(())
    }

    /// Notes the coins that the fetched transactions spend and create.
    fn follow_transfers(&mut self) {
        let mut transfers = std::mem::take(&mut self.scan.ledger.transfers);
        for &Record { txid, height, ref paths, .. } in &self.update.transactions {
            let Some(transfer) = transfers.remove(&txid) else { continue };
            self.update.spends.extend(transfer.inputs.iter().map(|input| (*input, Spender { txid, height })));

            let is_followed = |path: &KeyPath| !self.update.listed.contains(path) && paths.contains(path);
            for (index, output) in (0..).zip(&transfer.outputs) {
                let Some(path) = self.scan.addresses.path_of(&output.lock).filter(is_followed) else { continue };
                self.update.coins.push(OwnedCoin {
                    outpoint: OutPoint { txid, index },
                    value: output.value,
                    lock: output.lock,
                    path,
                    height,
                    // The coins of the genesis block need not mature.
                    coinbase: transfer.is_coinbase && height != Some(Height::GENESIS),
                    spent_by: None,
                });
            }
            if height.is_none() {
                self.scan.ledger.transfers.insert(txid, transfer);
            }
        }
    }

    /// Reads the transactions above the block `since`, or all.
    fn read_history(&mut self, paths: &[KeyPath], since: Option<KnownBlock>) -> Result<(), Break> {
        let addresses = self.addresses_at(paths)?;
        let mut after = None;
        loop {
            let gone = if after.is_none() { Break::Reorganised } else { Break::Outdated };
            let page = self.scan.node.history(&addresses, since.map(|block| block.hash), after.clone())?.ok_or(gone)?;
            self.note_tip(KnownBlock { height: page.height, hash: page.tip })?;
            if self.records.len() + page.transactions.len() >= LONG_HISTORY && self.update.checkpoints.is_empty() {
                self.add_checkpoints()?;
            }

            for transaction in page.transactions {
                if since.is_some_and(|since| transaction.height.is_some_and(|height| height <= since.height)) {
                    return Err(NodesError::UnexpectedAnswer.into());
                }
                let paths = transaction.addresses.iter().map(|address| self.path_of(address));
                let paths: Vec<KeyPath> = paths.collect::<Result<_, _>>()?;
                for path in &paths {
                    self.note_used(*path);
                }
                self.records.push(Record::of(transaction, paths));
            }

            if !turn_page(&mut after, page.next)? {
                return Ok(());
            }
            let reached = self.records.last().and_then(|record| record.height).unwrap_or(page.height);
            self.scan.events.emit(ProgressEvent::HistoryFetched { height: reached, tip: page.height });
        }
    }

    fn list_coins(&mut self, paths: &[KeyPath]) -> Result<Vec<OwnedCoin>, Break> {
        let addresses = self.addresses_at(paths)?;
        let mut coins = Vec::new();
        let mut after = None;
        loop {
            let page = self.scan.node.coins(&addresses, after.clone())?;
            self.note_tip(KnownBlock { height: page.height, hash: page.tip })?;
            for utxo in page.utxos {
                let path = self.path_of(&utxo.address)?;
                coins.push(OwnedCoin::from_utxo(utxo, path));
            }

            if !turn_page(&mut after, page.next)? {
                return Ok(coins);
            }
            self.scan.events.emit(ProgressEvent::CoinsFound { count: self.update.coins.len() + coins.len() });
        }
    }

    /// Keeps the target an ancestor of every answer's tip, so that all answers agree up to the target.
    fn note_tip(&mut self, tip: KnownBlock) -> Result<(), Break> {
        match self.tips.last() {
            Some(last) if *last == tip => return Ok(()),
            Some(_) => {
                while tip.height < self.update.tip.height || !self.scan.node.is_active(self.update.tip)? {
                    self.update.tip = self.update.checkpoints.pop().ok_or(Break::Outdated)?;
                }
            }
            None => self.update.tip = tip,
        }
        self.tips.push(tip);
        Ok(())
    }

    /// Asks for the blocks 1, 2, 4, … below the target.
    fn add_checkpoints(&mut self) -> Result<(), Break> {
        let target = self.update.tip;
        let start = self.start().map_or(Height::GENESIS, |block| block.height);
        let heights = (0..u32::BITS).rev().filter_map(|power| target.height.checked_sub_blocks(1 << power));
        for height in heights.filter(|height| *height > start) {
            let hash = self.scan.node.hash_at(height)?;
            self.update.checkpoints.extend(hash.map(|hash| KnownBlock { height, hash }));
        }

        let are_ancestors = self.update.checkpoints.is_empty() || self.scan.node.is_active(target)?;
        if are_ancestors { Ok(()) } else { Err(Break::Outdated) }
    }

    fn note_used(&mut self, path: KeyPath) {
        let used = &mut self.scan.window.rows[path.keychain].used;
        *used = path.index.saturating_add(1).max(*used);
    }

    fn addresses_at(&mut self, paths: &[KeyPath]) -> Result<Vec<Address>, NodesError> {
        Ok(paths.iter().map(|path| self.scan.addresses.address(*path)).collect::<Result<_, _>>()?)
    }

    fn path_of(&self, address: &Address) -> Result<KeyPath, NodesError> {
        self.scan.addresses.path_of(&address.lock).ok_or_else(|| NodesError::Foreign { address: address.clone() })
    }
}

/// The addresses of both rows in these ranges.
fn all_paths(from: Covered, to: Covered) -> Vec<KeyPath> {
    let row = |keychain| (from[keychain]..to[keychain]).map(move |index| KeyPath { keychain, index });
    Keychain::ALL.into_iter().flat_map(row).collect()
}
