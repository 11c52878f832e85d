//! Finds damage: a check of everything, and what is noticed while the store is in use.
//!
//! Each kind of damage has its repair: a block is downloaded again, undo data are rebuilt from the blocks, and a
//! damaged index is rebuilt as a whole. Any thread that finds damage reports it here. The driver asks for reports after
//! every step.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::PathBuf;
use std::sync::{Arc, Weak};

use tally_node_core::chain::store::{BlockStatus, BlockUndo, ChangeSet, CoinStats, IndexRecord};
use tally_primitives::block::Block;
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::Height;

use crate::store::directory::BLOCKS_DIRECTORY;
use crate::store::flat::{FlatError, Kind, Place};
use crate::store::index::buffer::Appended;
use crate::store::index::engine::{IndexBatch, Table};
use crate::store::index::records::{self, HistoryRow, Meta, TransactionPlace};
use crate::store::{Inner, Result, Store, damaged};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CheckReport {
    pub coins: u64,
    pub headers: u64,
}

/// Number of attempts without stopping writes to the index.
const FREE_ATTEMPTS: usize = 2;

const PROGRESS_STEP: u64 = 1000;

impl Store {
    /// Reads every record of the index, and compares the coin set with its count, sum and hash.
    pub fn check_index(&self) -> Result<CheckReport> {
        self.at_rest(|meta| self.check_index_as_of(meta))
    }

    /// Reads every coin, and compares the set with its count, sum and hash. Returns the number of coins.
    pub fn check_coins(&self) -> Result<u64> {
        self.at_rest(|meta| self.check_coins_as_of(meta))
    }

    /// Runs a check on one state of the index. If the index changes during the check, a mistake may only be a mix of
    /// two states: then the check is repeated. The last attempt stops all writes.
    fn at_rest<R>(&self, check: impl Fn(&Meta) -> Result<R>) -> Result<R> {
        for _ in 0..FREE_ATTEMPTS {
            let before = self.inner.read_meta().clone();
            let outcome = check(&before);
            if outcome.is_ok() || *self.inner.read_meta() == before {
                return outcome;
            }
        }
        let meta = self.inner.read_meta();
        check(&meta)
    }

    fn check_coins_as_of(&self, meta: &Meta) -> Result<u64> {
        let mut stats = CoinStats::default();
        self.inner.for_each(Table::Coins, &[], |key, coin: Coin| {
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

    fn check_index_as_of(&self, meta: &Meta) -> Result<CheckReport> {
        let inner = self.inner.as_ref();
        inner.index.verify().map_err(|error| inner.engine_failed(error))?;
        let mut report = CheckReport { coins: self.check_coins_as_of(meta)?, headers: 0 };
        inner.for_each(Table::Headers, &[], |key, record: IndexRecord| {
            if record.header.hash().as_bytes() != key {
                return Err(damaged("a header is stored under another block's hash"));
            }
            report.headers += 1;
            Ok(())
        })?;
        self.check_rows(report.coins)?;
        self.check_active_chain(meta)?;
        Ok(report)
    }

    /// Every row of the smaller tables can be decoded, and each coin has its row by lock.
    fn check_rows(&self, coins: u64) -> Result<()> {
        let inner = self.inner.as_ref();
        let mut rows = 0;
        inner.for_each(Table::Unspent, &[], |_, (): ()| {
            rows += 1;
            Ok(())
        })?;
        if rows != coins {
            return Err(damaged(&format!("{coins} coins have {rows} rows by lock")));
        }
        inner.for_each(Table::History, &[], |_, _: HistoryRow| Ok(()))?;
        inner.for_each(Table::Transactions, &[], |_, _: TransactionPlace| Ok(()))?;
        inner.for_each(Table::Places, &[], |_, _: Place| Ok(()))
    }

    fn check_active_chain(&self, meta: &Meta) -> Result<()> {
        let mut below: Option<BlockHash> = None;
        let mut height = Height::GENESIS;
        while let Some(hash) = self.inner.active(height)? {
            let record =
                self.inner.header(&hash)?.ok_or_else(|| damaged(&format!("no header for the active block {hash}")))?;
            let linked = below.is_none_or(|below| record.header.prev_block == below);
            if record.height != height || !linked || record.status != BlockStatus::Connected {
                return Err(damaged(&format!("the active block {hash} is not linked")));
            }
            below = Some(hash);
            height = height.next();
        }
        if below == meta.tip { Ok(()) } else { Err(damaged("the active chain does not end at the tip")) }
    }

    /// Reads every block and its undo data. `progress` receives the number of records that are done, and of all.
    pub fn check_bodies(&self, mut progress: impl FnMut(u64, u64)) -> Result<u64> {
        self.read_bodies(&mut progress, &mut |_, _, error| Err(error.into()))
    }

    /// The same, where `failed` decides whether an unreadable record ends the check.
    fn read_bodies(
        &self,
        progress: &mut dyn FnMut(u64, u64),
        failed: &mut dyn FnMut(Kind, &BlockHash, FlatError) -> Result<()>,
    ) -> Result<u64> {
        let inner = self.inner.as_ref();
        let mut places = Vec::new();
        inner.for_each(Table::Places, &[], |key, place: Place| {
            let (kind, hash) = records::place_of(key).ok_or_else(|| damaged("the key of a place is invalid"))?;
            places.push((kind, place, hash));
            Ok(())
        })?;
        // In the files' order, so that the disk is read straight through.
        places.sort_unstable();
        let total = places.len() as u64;
        for (done, (kind, place, hash)) in (1u64..).zip(&places) {
            if let Err(error) = inner.files(*kind).read(place, hash) {
                failed(*kind, hash, error)?;
            }
            if done % PROGRESS_STEP == 0 || done == total {
                progress(done, total);
            }
        }
        Ok(total)
    }
}

/// Reports that the driver or the index has not taken yet.
#[derive(Debug, Default)]
pub struct DamageReports {
    records: Vec<(Kind, BlockHash)>,
    suspicion: Option<String>,
    /// Damaged records that the index does not list as lost yet.
    unsaved: Vec<(Kind, BlockHash)>,
}

impl Store {
    /// Reports a contradiction in the index. The driver then checks the whole index, and has it rebuilt if it is
    /// damaged.
    pub fn suspect(&self, what: &str) {
        lock(&self.inner.damage_reports).suspicion.get_or_insert_with(|| what.to_owned());
    }

    /// The first report of a contradiction in the index since the last call.
    pub fn take_suspicion(&self) -> Option<String> {
        lock(&self.inner.damage_reports).suspicion.take()
    }

    /// Records of the flat files that were found damaged since the last call.
    pub fn take_damaged(&self) -> Vec<(Kind, BlockHash)> {
        std::mem::take(&mut lock(&self.inner.damage_reports).records)
    }

    /// Reads every record of the flat files, and removes the damaged ones from the index. The next start finds them
    /// missing, and repairs them. Returns the number of good records, and the errors of the others.
    pub fn drop_damaged(&self, mut progress: impl FnMut(u64, u64)) -> Result<(u64, Vec<FlatError>)> {
        let (mut batch, mut lost) = (IndexBatch::default(), Vec::new());
        let read = self.read_bodies(&mut progress, &mut |kind, hash, error| {
            if !matches!(error, FlatError::Damaged { .. }) {
                return Err(error.into());
            }
            self.inner.found_damaged(kind, hash);
            batch.remove(Table::Places, records::place_key(kind, hash));
            lost.push(error);
            Ok(())
        })?;
        if !lost.is_empty() {
            self.inner.commit(batch, self.inner.meta_now())?;
        }
        Ok((read - lost.len() as u64, lost))
    }

    /// Blocks of the active chain that the files are known to lack, lowest first.
    pub fn missing_blocks(&self) -> Result<Vec<(Height, BlockHash)>> {
        let damaged = lock(&self.inner.damaged).clone();
        let mut missing = Vec::new();
        for (kind, hash) in damaged {
            if kind == Kind::Block {
                missing.extend(self.inner.active_height(&hash)?.map(|height| (height, hash)));
            }
        }
        missing.sort_unstable();
        Ok(missing)
    }

    /// Reads every record of the flat files, and reports the damaged ones to the driver. The index keeps their places, in
    /// case their file comes back.
    pub fn report_damaged(&self) -> Result<()> {
        let mut report = |kind, hash: &BlockHash, error| match error {
            FlatError::Damaged { .. } => {
                self.inner.found_damaged(kind, hash);
                Ok(())
            }
            error => Err(error.into()),
        };
        self.read_bodies(&mut |_, _| (), &mut report).map(drop)
    }

    /// The file that should have a record, or its directory if the index does not know the file.
    pub fn file_of(&self, kind: Kind, hash: &BlockHash) -> PathBuf {
        match self.inner.place(kind, hash) {
            Ok(Some(place)) => self.inner.files(kind).path(place.file),
            _ => self.directory().join(BLOCKS_DIRECTORY),
        }
    }

    pub fn watch(&self) -> StoreWatch {
        StoreWatch(Arc::downgrade(&self.inner))
    }

    /// Makes the undo data of a block again, from the blocks that made the coins that it spent, as a change set. `None`
    /// if the block is not on the active chain, or one of the other blocks is damaged too.
    pub fn undo_made_again(&self, hash: &BlockHash) -> Result<Option<ChangeSet>> {
        let undo = self.inner.make_undo_again(hash)?;
        Ok(undo.map(|undo| ChangeSet { undo: vec![(*hash, Arc::new(undo))], ..ChangeSet::default() }))
    }
}

/// Knows whether a store is closed, without keeping it open.
pub struct StoreWatch(Weak<Inner>);

impl StoreWatch {
    pub fn is_closed(&self) -> bool {
        self.0.strong_count() == 0
    }
}

impl Inner {
    pub fn found_damaged(&self, kind: Kind, hash: &BlockHash) {
        if lock(&self.damaged).insert((kind, *hash)) {
            let mut reports = lock(&self.damage_reports);
            reports.records.push((kind, *hash));
            reports.unsaved.push((kind, *hash));
        }
    }

    /// These records are in the files. Undo data are made from blocks, so they get another try when all blocks are back.
    pub fn note_appended(&self, places: &[Appended]) {
        let mut damaged = lock(&self.damaged);
        let mut has_restored_block = false;
        for (record @ (kind, _), _) in places {
            has_restored_block |= damaged.remove(record) && *kind == Kind::Block;
        }

        if has_restored_block && damaged.iter().all(|(kind, _)| *kind == Kind::Undo) {
            lock(&self.damage_reports).records.extend(damaged.iter());
        }
    }

    /// Adds newly found damage to a commit, so that the repair continues after a restart.
    pub fn save_lost(&self, batch: &mut IndexBatch) {
        for (kind, hash) in std::mem::take(&mut lock(&self.damage_reports).unsaved) {
            batch.put_record(Table::Meta, lost_key(kind, &hash), &());
        }
    }

    /// Reports the records that an earlier run has found damaged, and forgets those that have come back.
    pub fn recall_lost(&self) -> Result<()> {
        let mut saved = Vec::new();
        self.for_each(Table::Meta, records::LOST_PREFIX, |key, (): ()| {
            saved.extend(key.strip_prefix(records::LOST_PREFIX).and_then(records::place_of));
            Ok(())
        })?;

        let mut forgotten = IndexBatch::default();
        for (kind, hash) in saved {
            if self.is_still_lost(kind, &hash)? {
                self.found_damaged(kind, &hash);
            } else {
                forgotten.remove(Table::Meta, lost_key(kind, &hash));
            }
        }
        if forgotten.is_empty() { Ok(()) } else { self.commit(forgotten, self.meta_now()) }
    }

    /// A record that pruning would have deleted is not missed.
    fn is_still_lost(&self, kind: Kind, hash: &BlockHash) -> Result<bool> {
        let blocks_from = self.read_meta().blocks_from;
        if self.header(hash)?.is_none_or(|record| record.height < blocks_from) {
            return Ok(false);
        }

        match self.place(kind, hash)?.map(|place| self.files(kind).read(&place, hash)) {
            Some(Ok(_)) => Ok(false),
            None | Some(Err(FlatError::Damaged { .. })) => Ok(true),
            Some(Err(error)) => Err(error.into()),
        }
    }

    /// The height of a block of the active chain; `None` for other blocks.
    pub fn active_height(&self, hash: &BlockHash) -> Result<Option<Height>> {
        let Some(IndexRecord { height, .. }) = self.header(hash)? else {
            return Ok(None);
        };
        Ok((self.active(height)? == Some(*hash)).then_some(height))
    }

    /// The undo data of an active block: the coins that it spent, as the blocks have them that made these coins.
    pub fn make_undo_again(&self, hash: &BlockHash) -> Result<Option<BlockUndo>> {
        let Some(record) = self.header(hash)? else {
            return Ok(None);
        };
        if record.height == Height::GENESIS {
            // Genesis spends nothing.
            return Ok(Some(BlockUndo::default()));
        }
        let (Some(block), true) = (self.block(hash)?, self.active(record.height)? == Some(*hash)) else {
            return Ok(None);
        };
        let mut undo = BlockUndo::default();
        let mut sources = BTreeMap::new();
        for transaction in block.transactions.iter().filter(|transaction| !transaction.is_coinbase()) {
            let mut spent = Vec::with_capacity(transaction.inputs.len());
            for input in &transaction.inputs {
                let Some(coin) = self.coin_as_made(&input.outpoint, &mut sources)? else {
                    return Ok(None);
                };
                spent.push(coin);
            }
            undo.spent.push(spent);
        }
        Ok(Some(undo))
    }

    /// A coin as the active chain made it, whether it is spent or not.
    fn coin_as_made(&self, outpoint: &OutPoint, sources: &mut BTreeMap<Height, Arc<Block>>) -> Result<Option<Coin>> {
        let Some(TransactionPlace { height, position }) = self.read(Table::Transactions, outpoint.txid.as_bytes())?
        else {
            return Ok(None);
        };
        let block = match sources.entry(height) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(vacant) => {
                let hash = self.active(height)?;
                let Some(block) = hash.map(|hash| self.block(&hash)).transpose()?.flatten() else {
                    return Ok(None);
                };
                vacant.insert(block)
            }
        };
        let place = |number: u32| usize::try_from(number).unwrap_or(usize::MAX);
        let transaction = block.transactions.get(place(position));
        let Some(transaction) = transaction.filter(|transaction| transaction.txid() == outpoint.txid) else {
            return Ok(None);
        };
        let output = transaction.outputs.get(place(outpoint.index));
        // The coins of genesis can be spent at once, so they are not marked as coinbase coins.
        let coinbase = position == 0 && height > Height::GENESIS;
        Ok(output.map(|output| Coin { output: *output, height, coinbase }))
    }
}

fn lost_key(kind: Kind, hash: &BlockHash) -> Vec<u8> {
    [records::LOST_PREFIX, &records::place_key(kind, hash)].concat()
}

#[cfg(test)]
mod tests;
