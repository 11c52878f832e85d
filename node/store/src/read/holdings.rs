//! What a lock owns, with bounded work even if it has a million coins, as that of a miner may.
//!
//! The index sorts the coins of a lock by outpoint, so some of them say nothing about the others. But it sorts the
//! history by height. The newest coins are at its end, and the balance is its sum. The store remembers that sum for the
//! old blocks, so only the first query reads the whole history.

use std::cmp::Reverse;
use std::collections::VecDeque;
use std::sync::Mutex;

use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::sync;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::{Amount, Height};

use super::query::View;
use crate::Store;
use crate::damage::Result;

/// A subtotal leaves out this many blocks below the tip, so that it survives a usual reorg.
const SUBTOTAL_DEPTH: u32 = 6;

const MAX_SUBTOTALS: usize = 256;

/// Rows of the history that are read together in the search for the newest coins.
const SEARCH_STEP: usize = 100;

/// The work of one query.
#[derive(Clone, Copy)]
struct Limits {
    /// Coins that are counted.
    coins: usize,
    /// Rows of the history that are read with one [`View`], which keeps the index from being written.
    rows: usize,
    /// Views that are used for the subtotal. The next query continues from there.
    views: usize,
}

const LIMITS: Limits = Limits { coins: 5_000, rows: 25_000, views: 40 };

/// The confirmed coins of a lock.
#[derive(Debug)]
pub struct Holdings {
    pub height: Height,
    pub balance: Amount,
    /// Otherwise `balance` is a lower bound: the history is too long, or begins with a snapshot.
    pub is_whole_balance: bool,
    /// The part of the balance that is in coinbases which the next block cannot spend.
    pub immature: Amount,
    pub coin_count: usize,
    /// Otherwise there are more coins than `coin_count`.
    pub is_whole_count: bool,
    /// Newest first, without gaps. Fewer than were asked for if the others are too deep in the history.
    pub newest: Vec<(OutPoint, Coin)>,
}

/// The balance of a lock after a block.
#[derive(Clone, Copy)]
struct Subtotal {
    lock: LockHash,
    height: Height,
    block: BlockHash,
    balance: Amount,
}

/// The least recently used one comes first.
#[derive(Default)]
pub(crate) struct Subtotals(Mutex<VecDeque<Subtotal>>);

impl Subtotals {
    fn get(&self, lock: &LockHash) -> Option<Subtotal> {
        sync::lock(&self.0).iter().find(|known| known.lock == *lock).copied()
    }

    fn insert(&self, subtotal: Subtotal) {
        let mut subtotals = sync::lock(&self.0);
        subtotals.retain(|other| other.lock != subtotal.lock);
        subtotals.push_back(subtotal);

        if subtotals.len() > MAX_SUBTOTALS {
            subtotals.pop_front();
        }
    }
}

impl Store {
    /// The holdings of a lock with its `newest` coins, on a network whose coinbases need `maturity` confirmations.
    pub fn holdings(&self, lock: &LockHash, newest: usize, maturity: u32) -> Result<Holdings> {
        self.holdings_within(LIMITS, lock, newest, maturity)
    }

    fn holdings_within(&self, limits: Limits, lock: &LockHash, newest: usize, maturity: u32) -> Result<Holdings> {
        let newest = newest.min(limits.coins);
        let view = self.view();
        if !view.has_more_unspent(lock, limits.coins)? {
            let mut holdings = count_coins(&view, lock, limits.coins, maturity)?;
            holdings.newest.truncate(newest);
            return Ok(holdings);
        }
        drop(view);

        let has_history = self.history_from().is_none();
        if has_history {
            self.advance_subtotal(lock, limits)?;
        }

        let view = self.view();
        let height = view.height()?;
        let immature = immature_value(&view, lock, maturity)?;
        let total = if has_history { self.sum_history(&view, lock, height, limits.rows)? } else { None };
        let total = total.filter(|total| total.height == height);
        let balance = match total {
            Some(total) => total.balance,
            None => count_coins(&view, lock, limits.coins, maturity)?.balance.max(immature),
        };
        Ok(Holdings {
            height,
            balance,
            is_whole_balance: total.is_some(),
            immature,
            coin_count: limits.coins,
            is_whole_count: false,
            newest: newest_coins(&view, lock, newest, limits.rows)?,
        })
    }

    fn advance_subtotal(&self, lock: &LockHash, limits: Limits) -> Result<()> {
        for _ in 0..limits.views {
            let view = self.view();
            let Some(end) = view.height()?.checked_sub_blocks(SUBTOTAL_DEPTH) else { break };
            let Some(subtotal) = self.sum_history(&view, lock, end, limits.rows)? else { break };

            self.parts.subtotals.insert(subtotal);
            if subtotal.height >= end {
                break;
            }
        }
        Ok(())
    }

    /// Adds the history to the lock's subtotal, up to the block `end` or until `max_rows` are read.
    fn sum_history(&self, view: &View<'_>, lock: &LockHash, end: Height, max_rows: usize) -> Result<Option<Subtotal>> {
        let known = match self.parts.subtotals.get(lock) {
            Some(known) if view.active(known.height)? == Some(known.block) => Some(known),
            _ => None,
        };
        let from = known.map_or(Height::GENESIS, |known| known.height.next());
        if from > end {
            return Ok(known);
        }

        let (rows, has_more) = view.history(lock, from..=end, max_rows)?;
        let mut balance = known.map_or(Amount::ZERO, |known| known.balance);
        for (_, row) in &rows {
            balance = sum([balance.checked_sub(row.spent).unwrap_or(Amount::ZERO), row.received]);
        }

        let height = rows.last().filter(|_| has_more).map_or(end, |(place, _)| place.height);
        Ok(view.active(height)?.map(|block| Subtotal { lock: *lock, height, block, balance }))
    }
}

/// The holdings as far as `max` arbitrary coins show them.
fn count_coins(view: &View<'_>, lock: &LockHash, max: usize, maturity: u32) -> Result<Holdings> {
    let (mut coins, has_more) = view.unspent(lock, None, max)?;
    coins.sort_unstable_by_key(|(outpoint, coin)| (Reverse(coin.height), *outpoint));

    let height = view.height()?;
    let immature = coins.iter().filter(|(_, coin)| coin.coinbase && coin.height >= first_immature(height, maturity));
    Ok(Holdings {
        height,
        balance: sum(coins.iter().map(|(_, coin)| coin.output.value)),
        is_whole_balance: !has_more,
        immature: sum(immature.map(|(_, coin)| coin.output.value)),
        coin_count: coins.len(),
        is_whole_count: !has_more,
        newest: coins,
    })
}

/// The lowest block whose coinbase the block above `tip` cannot spend.
fn first_immature(tip: Height, maturity: u32) -> Height {
    tip.next().checked_sub_blocks(maturity).map_or(Height::GENESIS, Height::next)
}

fn immature_value(view: &View<'_>, lock: &LockHash, maturity: u32) -> Result<Amount> {
    let tip = view.height()?;
    let mut value = Amount::ZERO;
    for height in first_immature(tip, maturity).get()..=tip.get() {
        let Some(row) = view.coinbase_row(lock, Height::new(height))? else { continue };

        // The allocations of the genesis block can be spent at once.
        if view.unspent_of(lock, row.txid, 1)?.iter().any(|(_, coin)| coin.coinbase) {
            value = sum([value, row.received]);
        }
    }
    Ok(value)
}

/// At most `max` coins, from the last `max_rows` transactions of the lock.
fn newest_coins(view: &View<'_>, lock: &LockHash, max: usize, max_rows: usize) -> Result<Vec<(OutPoint, Coin)>> {
    let mut coins = Vec::new();
    let mut before = None;
    for _ in 0..max_rows.div_ceil(SEARCH_STEP) {
        let rows = view.history_before(lock, before, SEARCH_STEP)?;
        for (place, row) in &rows {
            if coins.len() >= max {
                return Ok(coins);
            }
            coins.extend(view.unspent_of(lock, row.txid, max - coins.len())?);
            before = Some(*place);
        }
        if rows.len() < SEARCH_STEP {
            break;
        }
    }
    Ok(coins)
}

/// The blocks are valid, so no sum is above the maximum supply.
fn sum(values: impl IntoIterator<Item = Amount>) -> Amount {
    Amount::checked_sum(values).unwrap_or(Amount::MAX_SUPPLY)
}

#[cfg(test)]
mod tests;
