//! Reads of the store for RPC and the explorer. They do not wait for the node's thread, only for changes that it has
//! already handed over. All reads through one [`View`] see the same state.

use std::ops::RangeInclusive;

use tally_node_core::chain::store::{ChainStore, IndexRecord, StoreError};
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};

use crate::Store;
use crate::damage::{Result, damaged};
use crate::index::Index;
use crate::index::engine::{Range, Table, end_of};
use crate::index::records::{self, HistoryRow, LockTag, Meta, TransactionPlace};

/// What transactions did to a lock, with their places in the chain.
type Rows = Vec<(TransactionPlace, HistoryRow)>;

/// One state of the index. No changes are written while this exists, so drop it soon.
///
/// Until then, its thread must not call a method of the store that locks the index again, such as `view`, `settle`,
/// `meta`, `holdings` or `blocks_from`: a commit that waits in between would block both forever.
pub struct View<'a> {
    index: &'a Index,
    meta: std::sync::RwLockReadGuard<'a, Meta>,
}

impl Store {
    /// `None` if its block is pruned.
    pub fn transaction_at(&self, place: TransactionPlace) -> Result<Option<Transaction>> {
        let hash = self.view().active(place.height)?;
        let block = hash.map(|hash| self.block(&hash)).transpose()?.flatten();
        let position = usize::try_from(place.position).unwrap_or(usize::MAX);
        Ok(block.and_then(|block| block.transactions.get(position).cloned()))
    }

    /// Where the index has a transaction. This waits for no flush, so the answer may be missing or out of date.
    pub fn indexed_place(&self, txid: &Txid) -> Result<Option<TransactionPlace>> {
        self.parts.index.read(Table::Transactions, txid.as_bytes())
    }

    /// Stores everything so far, and then holds one state of the index for several reads.
    pub fn view(&self) -> View<'_> {
        // If the store has failed, the node is about to stop. Until then, the last state is good enough.
        let _ = self.settle();

        let index = &self.parts.index;
        View { index, meta: index.read_meta() }
    }
}

impl View<'_> {
    pub fn tip(&self) -> Option<BlockHash> {
        self.meta.tip
    }

    pub fn height(&self) -> Result<Height> {
        let record = self.meta.tip.map(|tip| self.header(&tip)).transpose()?.flatten();
        Ok(record.map_or(Height::GENESIS, |record| record.height))
    }

    pub fn active(&self, height: Height) -> Result<Option<BlockHash>> {
        self.index.active(height)
    }

    pub fn header(&self, hash: &BlockHash) -> Result<Option<IndexRecord>> {
        self.index.header(hash)
    }

    pub fn transaction(&self, txid: &Txid) -> Result<Option<TransactionPlace>> {
        self.index.read(Table::Transactions, txid.as_bytes())
    }

    pub fn coin(&self, outpoint: &OutPoint) -> Result<Option<Coin>> {
        self.index.read(Table::Coins, &records::outpoint_key(outpoint))
    }

    /// At most `max` unspent coins of a lock after the outpoint `after`, sorted by outpoint, and whether there are
    /// more.
    pub fn unspent(
        &self,
        lock: &LockHash,
        after: Option<&OutPoint>,
        max: usize,
    ) -> Result<(Vec<(OutPoint, Coin)>, bool)> {
        let tag = self.tag(lock);
        let from = after.map(|outpoint| records::unspent_key(tag, outpoint));
        let from = from.as_ref().map_or(tag.as_bytes(), |key| key);
        let end = end_of(tag.as_bytes());
        self.unspent_in(lock, Range { from, to: end.as_deref(), backwards: false }, after, max)
    }

    /// Whether a lock has more than `max` unspent coins. This is much faster than reading them.
    pub(super) fn has_more_unspent(&self, lock: &LockHash, max: usize) -> Result<bool> {
        let tag = self.tag(lock);
        let end = end_of(tag.as_bytes());
        let mut count = 0;
        self.index.walk(Table::Unspent, Range::of_prefix(tag.as_bytes(), &end), |_, (): ()| {
            count += 1;
            Ok(count <= max)
        })?;
        Ok(count > max)
    }

    /// At most `max` unspent coins that one transaction paid to a lock.
    pub(super) fn unspent_of(&self, lock: &LockHash, txid: Txid, max: usize) -> Result<Vec<(OutPoint, Coin)>> {
        let tag = self.tag(lock);
        let from = records::unspent_key(tag, &OutPoint { txid, index: 0 });
        let to = records::unspent_key(tag, &OutPoint { txid, index: u32::MAX });
        let (coins, _) = self.unspent_in(lock, Range { from: &from, to: Some(&to), backwards: false }, None, max)?;
        Ok(coins)
    }

    fn unspent_in(
        &self,
        lock: &LockHash,
        range: Range<'_>,
        after: Option<&OutPoint>,
        max: usize,
    ) -> Result<(Vec<(OutPoint, Coin)>, bool)> {
        let mut outpoints = Vec::new();
        self.index.walk(Table::Unspent, range, |key, (): ()| {
            let outpoint = key.get(LockTag::SIZE..).and_then(records::outpoint_of);
            let outpoint = outpoint.ok_or_else(|| odd_key(Table::Unspent, key))?;
            if after != Some(&outpoint) {
                outpoints.push(outpoint);
            }
            Ok(outpoints.len() <= max)
        })?;
        let more = outpoints.len() > max;
        outpoints.truncate(max);
        let mut coins = Vec::with_capacity(outpoints.len());
        for outpoint in outpoints {
            let missing = || damaged(&format!("the coin {outpoint} has a row by lock, but is missing"));
            let coin = self.coin(&outpoint)?.ok_or_else(missing)?;
            // Another lock may have the same tag.
            if coin.output.lock == *lock {
                coins.push((outpoint, coin));
            }
        }
        Ok((coins, more))
    }

    pub fn coins<E: From<StoreError>>(&self, mut visit: impl FnMut(OutPoint, Coin) -> Result<(), E>) -> Result<(), E> {
        let mut outcome = Ok(());
        self.index.walk(Table::Coins, Range::of_prefix(&[], &None), |key, coin| {
            let outpoint = records::outpoint_of(key).ok_or_else(|| odd_key(Table::Coins, key))?;
            outcome = visit(outpoint, coin);
            Ok(outcome.is_ok())
        })?;
        outcome
    }

    pub fn active_height(&self, hash: &BlockHash) -> Result<Option<Height>> {
        self.index.active_height(hash)
    }

    /// The history of a lock in the blocks of `heights`, oldest first, and whether there is more. Returns `max` rows,
    /// and the rest of the last block.
    pub fn history(&self, lock: &LockHash, heights: RangeInclusive<Height>, max: usize) -> Result<(Rows, bool)> {
        let tag = self.tag(lock);
        let key = |height, position| records::history_key(tag, TransactionPlace { height, position });
        let (from, to) = (key(*heights.start(), 0), key(*heights.end(), u32::MAX));
        let (mut rows, mut more) = (Rows::new(), false);
        self.walk_history(Range { from: &from, to: Some(&to), backwards: false }, |place, row| {
            more = rows.len() >= max && rows.last().is_none_or(|(last, _)| last.height < place.height);
            if !more {
                rows.push((place, row));
            }
            !more
        })?;
        Ok((rows, more))
    }

    /// What the coinbase of a block paid to a lock.
    pub(super) fn coinbase_row(&self, lock: &LockHash, height: Height) -> Result<Option<HistoryRow>> {
        self.index.read(Table::History, &records::history_key(self.tag(lock), TransactionPlace { height, position: 0 }))
    }

    /// The history of a lock, newest first: at most `max` rows before a place, or before the end.
    pub fn history_before(&self, lock: &LockHash, before: Option<TransactionPlace>, max: usize) -> Result<Rows> {
        let tag = self.tag(lock);
        let before = before.map(|place| records::history_key(tag, place).to_vec());
        let to = before.or_else(|| end_of(tag.as_bytes()));
        let mut rows = Vec::new();
        self.walk_history(Range { from: tag.as_bytes(), to: to.as_deref(), backwards: true }, |place, row| {
            rows.push((place, row));
            rows.len() < max
        })?;
        Ok(rows)
    }

    /// Transactions that spent coins of a lock, from a place on, oldest first: at most `max`, among the next
    /// `rows_read` rows. If a limit has ended the search, also returns the place of the last row.
    pub fn spending_from(
        &self,
        lock: &LockHash,
        from: TransactionPlace,
        max: usize,
        rows_read: usize,
    ) -> Result<(Rows, Option<TransactionPlace>)> {
        let tag = self.tag(lock);
        let from = records::history_key(tag, from);
        let to = end_of(tag.as_bytes());
        let (mut rows, mut left, mut stopped_at) = (Vec::new(), rows_read, None);
        self.walk_history(Range { from: &from, to: to.as_deref(), backwards: false }, |place, row| {
            if row.spent > Amount::ZERO {
                rows.push((place, row));
            }
            left = left.saturating_sub(1);
            stopped_at = (left == 0 || rows.len() >= max).then_some(place);
            stopped_at.is_none()
        })?;
        Ok((rows, stopped_at))
    }

    fn tag(&self, lock: &LockHash) -> LockTag {
        self.index.tag_key().tag(lock)
    }

    fn walk_history(
        &self,
        range: Range<'_>,
        mut visit: impl FnMut(TransactionPlace, HistoryRow) -> bool,
    ) -> Result<()> {
        self.index.walk(Table::History, range, |key, row| {
            let place = records::history_place(key).ok_or_else(|| odd_key(Table::History, key))?;
            Ok(visit(place, row))
        })
    }
}

pub(super) fn odd_key(table: Table, key: &[u8]) -> StoreError {
    damaged(&format!("key {} of the index's table {:?} is invalid", hex::encode(key), table.name()))
}

#[cfg(test)]
mod tests;
