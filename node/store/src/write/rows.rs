//! The rows of one flush, in the order in which an engine takes them.
//!
//! A flush writes half a million rows. Together they would take more memory than anything else in the node. So only what
//! they are made of is collected and sorted, and each row is made when the engine asks for it.
//!
//! The rows by transaction and by lock are in the same commit as the coins, so the history of an address always fits its
//! coins. A query waits while a flush makes its rows.

use std::cmp::Reverse;
use std::ops::ControlFlow;
use std::sync::Arc;

use tally_node_core::chain::store::BlockUndo;
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

use crate::damage::{Result, damaged};
use crate::index::Index;
use crate::index::buffer::{Buffer, Change, Log, Move};
use crate::index::engine::{IndexBatch, Table, Write, Writes, fetch_each};
use crate::index::records::{self, Content, HistoryRow, LockTag, Meta, TagKey, TransactionPlace};

/// The usual size of a row's key and value.
const ROW_BYTES: usize = 60;

/// A block, and the coins that it spends.
pub(super) struct BlockWithUndo {
    pub block: Arc<Block>,
    pub undo: BlockUndo,
}

/// A transaction that joins the active chain or leaves it.
#[derive(Clone, Copy)]
struct MovedTransaction {
    txid: Txid,
    place: TransactionPlace,
    fee: Amount,
    is_connected: bool,
}

/// What one of these transactions pays to a lock, or spends from it. These take half of the memory of a flush.
struct Transfer {
    lock: LockTag,
    /// The index in [`Rows::transactions`].
    transaction: u32,
    is_spent: bool,
    value: Amount,
}

/// A coin that enters the UTXO set or leaves it.
struct UnspentRow<'a> {
    lock: LockTag,
    outpoint: &'a OutPoint,
    is_unspent: bool,
}

/// A reference that is sorted by a hash. It has the hash's first bytes, so that sorting seldom follows it.
struct ByHash<T> {
    start: u64,
    item: T,
}

impl<T> ByHash<T> {
    fn new(txid: &Txid, item: T) -> Self {
        let start = txid.as_bytes().first_chunk().map_or(0, |start| u64::from_be_bytes(*start));
        Self { start, item }
    }
}

#[derive(Default)]
pub(super) struct Rows<'a> {
    /// The rows of the small tables.
    records: IndexBatch,
    coins: Vec<ByHash<(&'a OutPoint, &'a Change)>>,
    unspent: Vec<UnspentRow<'a>>,
    /// In the order of their moves. After a reorg, a txid or a place may come several times, and the last one counts.
    transactions: Vec<MovedTransaction>,
    /// Indexes in `transactions`.
    by_txid: Vec<ByHash<u32>>,
    history: Vec<Transfer>,
}

impl<'a> Rows<'a> {
    /// `read_block` is called for each block that has joined the active chain or left it.
    pub fn of(
        index: &Index,
        buffer: &'a Buffer,
        log: Log,
        meta: &Meta,
        read_block: impl Fn(&BlockHash) -> Result<BlockWithUndo>,
    ) -> Result<Self> {
        let mut rows = Self { transactions: Vec::with_capacity(log.transactions), ..Self::default() };
        // A usual payment has two outputs, and one or two inputs.
        rows.history.reserve(4 * log.transactions);

        index.describe(&mut rows.records, meta);
        for (record, place) in &buffer.places {
            rows.records.put_record(Table::Places, records::place_key(*record), place);
        }
        for record in log.headers {
            rows.records.put_record(Table::Headers, record.header.hash().as_bytes(), &record);
        }
        for step in log.moves {
            rows.add_block(index.tag_key(), &step, &read_block(&step.hash)?)?;
        }

        rows.records.sort();
        rows.sort_transactions();
        rows.sort_history();
        rows.add_coins(index.tag_key(), buffer);
        Ok(rows)
    }

    fn add_block(&mut self, key: &TagKey, step: &Move, moved: &BlockWithUndo) -> Result<()> {
        let Move { hash, is_connected, .. } = *step;
        let BlockWithUndo { block, undo } = moved;

        let height = block.transactions.first().and_then(Transaction::coinbase_height);
        let height = height.ok_or_else(|| damaged(&format!("block {hash} has no coinbase with a height")))?;
        match is_connected {
            true => self.records.put_record(Table::Active, records::height_key(height), &hash),
            false => self.records.remove(Table::Active, records::height_key(height)),
        }

        for (position, transaction) in (0u32..).zip(&block.transactions) {
            // The coinbase spends no coins.
            let spent = position.checked_sub(1).and_then(|index| undo.spent.get(index as usize));
            let spent = spent.map_or(&[][..], Vec::as_slice);
            if spent.len() != transaction.inputs.len() {
                return Err(damaged(&format!("the undo data of block {hash} do not fit its transactions")));
            }

            let known = step.txids.get(position as usize).copied();
            self.add_transfers(key, transaction, spent);
            self.transactions.push(MovedTransaction {
                txid: known.unwrap_or_else(|| transaction.txid()),
                place: TransactionPlace { height, position },
                fee: records::fee(transaction, spent),
                is_connected,
            });
        }
        Ok(())
    }

    /// Adds a transfer for each output and each input of the next transaction.
    fn add_transfers(&mut self, key: &TagKey, next: &Transaction, spent: &[Coin]) {
        // No buffer has that many.
        let transaction = u32::try_from(self.transactions.len()).unwrap_or(u32::MAX);
        let transfer = |output: &Output, is_spent| Transfer {
            lock: key.tag(&output.lock),
            transaction,
            is_spent,
            value: output.value,
        };

        self.history.extend(next.outputs.iter().map(|output| transfer(output, false)));
        self.history.extend(spent.iter().map(|coin| transfer(&coin.output, true)));
    }

    /// Sorts by txid, and keeps the last move of each.
    fn sort_transactions(&mut self) {
        let txid = |row: &ByHash<u32>| &self.transactions[row.item as usize].txid;
        let mut rows: Vec<_> =
            (0..).zip(&self.transactions).map(|(index, moved)| ByHash::new(&moved.txid, index)).collect();

        rows.sort_unstable_by(|a, b| {
            a.start.cmp(&b.start).then_with(|| txid(a).as_bytes().cmp(txid(b).as_bytes())).then(b.item.cmp(&a.item))
        });
        rows.dedup_by(|older, last| older.start == last.start && txid(older) == txid(last));
        self.by_txid = rows;
    }

    /// Sorts by lock and place, and keeps the sums of the last transaction at each: first what it pays, then what it spends.
    fn sort_history(&mut self) {
        let place = |row: &Transfer| self.transactions[row.transaction as usize].place;
        // The blocks are valid, so no sum is above the maximum supply.
        let add = |sum: Amount, value: Amount| sum.checked_add(value).unwrap_or(Amount::MAX_SUPPLY);

        self.history.sort_unstable_by(|a, b| {
            let within_lock = |row: &Transfer| (place(row), Reverse(row.transaction), row.is_spent);
            a.lock.cmp(&b.lock).then_with(|| within_lock(a).cmp(&within_lock(b)))
        });
        self.history.dedup_by(|other, last| {
            if other.lock != last.lock {
                return false;
            }
            if other.transaction != last.transaction {
                return place(other) == place(last);
            }

            let is_same_sum = other.is_spent == last.is_spent;
            if is_same_sum {
                last.value = add(last.value, other.value);
            }
            is_same_sum
        });
    }

    fn add_coins(&mut self, key: &TagKey, buffer: &'a Buffer) {
        self.coins = buffer.coins.iter().map(|coin| ByHash::new(&coin.0.txid, coin)).collect();
        self.coins.sort_unstable_by_key(|row| (row.start, row.item.0));

        self.unspent.reserve_exact(buffer.coins.len());
        for (outpoint, change) in &buffer.coins {
            if let Change::Made(coin) | Change::Spent(coin) = change {
                self.unspent.push(UnspentRow {
                    lock: key.tag(&coin.output.lock),
                    outpoint,
                    is_unspent: change.now().is_some(),
                });
            }
        }
        self.unspent.sort_unstable_by_key(|row| (row.lock, row.outpoint));
    }
}

impl Writes for Rows<'_> {
    fn bytes(&self) -> usize {
        let rows = self.coins.len() + self.unspent.len() + self.by_txid.len() + self.history.len();
        self.records.bytes() + rows * ROW_BYTES
    }

    fn walk(&self, visit: &mut dyn FnMut(Write<'_>) -> ControlFlow<()>) -> ControlFlow<()> {
        let mut engine = RowWriter { visit, bytes: Vec::new() };

        self.records.iter().filter(|write| write.table < Table::Coins).try_for_each(&mut engine.visit)?;
        for (outpoint, coin) in
            fetch_each(&self.coins, |ByHash { item: (outpoint, change), .. }| (**outpoint, change.now()))
        {
            engine.write(Table::Coins, &records::outpoint_key(&outpoint), coin)?;
        }
        self.records.iter().filter(|write| write.table > Table::Coins).try_for_each(&mut engine.visit)?;

        for moved in fetch_each(&self.by_txid, |row| self.transactions[row.item as usize]) {
            engine.write(Table::Transactions, moved.txid.as_bytes(), moved.is_connected.then_some(moved.place))?;
        }
        for (row, outpoint) in fetch_each(&self.unspent, |row| (row, *row.outpoint)) {
            engine.write(Table::Unspent, &records::unspent_key(row.lock, &outpoint), row.is_unspent.then_some(()))?;
        }

        let mut transfers =
            fetch_each(&self.history, |row| (row, self.transactions[row.transaction as usize])).peekable();
        while let Some((row, MovedTransaction { txid, place, fee, is_connected })) = transfers.next() {
            let second = transfers.next_if(|(next, _)| next.lock == row.lock && next.transaction == row.transaction);
            let received = if row.is_spent { Amount::ZERO } else { row.value };
            let spent = if row.is_spent { row.value } else { second.map_or(Amount::ZERO, |(next, _)| next.value) };

            let content = HistoryRow { txid, received, spent, fee };
            engine.write(Table::History, &records::history_key(row.lock, place), is_connected.then_some(content))?;
        }
        ControlFlow::Continue(())
    }
}

/// Makes one row after the other in the same memory, and passes it to the engine.
struct RowWriter<'a> {
    visit: &'a mut dyn FnMut(Write<'_>) -> ControlFlow<()>,
    bytes: Vec<u8>,
}

impl RowWriter<'_> {
    /// Without content, the row is removed.
    fn write(&mut self, table: Table, key: &[u8], content: Option<impl Content>) -> ControlFlow<()> {
        self.bytes.clear();
        self.bytes.push(table as u8);
        self.bytes.extend_from_slice(key);
        if let Some(content) = &content {
            records::seal(table, key, content, &mut self.bytes);
        }

        let (prefixed, value) = self.bytes.split_at(1 + key.len());
        (self.visit)(Write { table, key, prefixed, value: content.is_some().then_some(value) })
    }
}
