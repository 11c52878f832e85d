//! Finds damage by reading everything.

use tally_node_core::chain::store::{BlockStatus, CoinStats, IndexRecord};
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::Coin;
use tally_primitives::units::Height;

use crate::damage::{Result, damaged};
use crate::flat::{BlockFiles, FlatError, Place, PlacedRecord, RecordId};
use crate::index::Index;
use crate::index::engine::Table;
use crate::index::records::{self, HistoryRow, Meta, TransactionPlace};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CheckReport {
    pub coins: u64,
    pub headers: u64,
}

/// Number of attempts without stopping writes to the index.
const FREE_ATTEMPTS: usize = 2;

const PROGRESS_STEP: u64 = 1000;

/// Reads every record of the index, and compares the UTXO set with its count, sum and hash.
pub fn check_index(index: &Index) -> Result<CheckReport> {
    let report = check_one_state(index, check_tables)?;
    index.clear_doubt();
    Ok(report)
}

/// Reads every coin, and compares the set with its count, sum and hash. Returns the number of coins.
pub fn check_coins(index: &Index) -> Result<u64> {
    check_one_state(index, check_utxo_set)
}

/// Reads every block and its undo data. `progress` receives the number of records that are done, and of all.
pub fn check_bodies(index: &Index, files: &BlockFiles, mut progress: impl FnMut(u64, u64)) -> Result<u64> {
    read_bodies(index, files, &mut progress, &mut |_, error| Err(error.into()))
}

/// If the index changes during a check, a mistake may only be a mix of two states: then the check is repeated. The last
/// attempt stops all writes.
fn check_one_state<R>(index: &Index, check: fn(&Index, &Meta) -> Result<R>) -> Result<R> {
    for _ in 0..FREE_ATTEMPTS {
        let before = index.meta();
        let outcome = check(index, &before);
        if outcome.is_ok() || *index.read_meta() == before {
            return outcome;
        }
    }

    check(index, &index.read_meta())
}

fn check_tables(index: &Index, meta: &Meta) -> Result<CheckReport> {
    index.verify()?;

    let coins = check_utxo_set(index, meta)?;
    let headers = check_headers(index)?;
    check_rows(index, coins)?;
    check_active_chain(index, meta)?;

    Ok(CheckReport { coins, headers })
}

fn check_utxo_set(index: &Index, meta: &Meta) -> Result<u64> {
    let mut stats = CoinStats::default();
    index.for_each(Table::Coins, &[], |key, coin: Coin| {
        let outpoint = records::outpoint_of(key).ok_or_else(|| damaged("the key of a coin is invalid"))?;
        stats.insert(&outpoint, &coin);
        Ok(())
    })?;

    let expected = meta.stats;
    if stats == expected {
        return Ok(stats.count);
    }
    Err(damaged(&format!(
        "the index has {} coins of {} with hash {}, and should have {} of {} with hash {}",
        stats.count, stats.total, stats.hash, expected.count, expected.total, expected.hash
    )))
}

/// Returns the number of headers.
fn check_headers(index: &Index) -> Result<u64> {
    let mut headers = 0;
    index.for_each(Table::Headers, &[], |key, record: IndexRecord| {
        if record.header.hash().as_bytes() != key {
            return Err(damaged("a header is stored under another block's hash"));
        }
        headers += 1;
        Ok(())
    })?;
    Ok(headers)
}

/// Every row of the smaller tables can be decoded, and each coin has its row by lock.
fn check_rows(index: &Index, coins: u64) -> Result<()> {
    let mut rows = 0;
    index.for_each(Table::Unspent, &[], |_, (): ()| {
        rows += 1;
        Ok(())
    })?;
    if rows != coins {
        return Err(damaged(&format!("{coins} coins have {rows} rows by lock")));
    }

    index.for_each(Table::History, &[], |_, _: HistoryRow| Ok(()))?;
    index.for_each(Table::Transactions, &[], |_, _: TransactionPlace| Ok(()))?;
    index.for_each(Table::Places, &[], |_, _: Place| Ok(()))
}

fn check_active_chain(index: &Index, meta: &Meta) -> Result<()> {
    let mut below: Option<BlockHash> = None;
    let mut height = Height::GENESIS;

    while let Some(hash) = index.active(height)? {
        let record = index.header(&hash)?.ok_or_else(|| damaged(&format!("no header for the active block {hash}")))?;
        let is_linked = below.is_none_or(|below| record.header.prev_block == below);
        if record.height != height || !is_linked || record.status != BlockStatus::Connected {
            return Err(damaged(&format!("the active block {hash} is not linked")));
        }

        below = Some(hash);
        height = height.next();
    }

    if below == meta.tip { Ok(()) } else { Err(damaged("the active chain does not end at the tip")) }
}

/// Reads every record that the index lists, and returns their number. `failed` decides whether an unreadable one ends
/// the check.
pub(super) fn read_bodies(
    index: &Index,
    files: &BlockFiles,
    progress: &mut dyn FnMut(u64, u64),
    failed: &mut dyn FnMut(RecordId, FlatError) -> Result<()>,
) -> Result<u64> {
    let mut listed = Vec::new();
    index.for_each(Table::Places, &[], |key, place: Place| {
        let record = records::record_of(key).ok_or_else(|| damaged("the key of a place is invalid"))?;
        listed.push(PlacedRecord { record, place });
        Ok(())
    })?;

    // In the files' order, so that the disk is read straight through.
    listed.sort_unstable_by_key(|PlacedRecord { record, place }| (record.kind, *place, record.hash));

    let total = listed.len() as u64;
    for (done, PlacedRecord { record, place }) in (1u64..).zip(listed) {
        if let Err(error) = files.read(record, &place) {
            failed(record, error)?;
        }
        if done % PROGRESS_STEP == 0 || done == total {
            progress(done, total);
        }
    }
    Ok(total)
}
