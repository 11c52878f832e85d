//! What the wallet knows about its addresses: coins and payments, as of one block. A node and light mode find them in different ways
//! (`sources` in the wallet), and deliver the same kind of [`Update`].

mod coins;
mod state;
mod tracked;
mod upgrade;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::Height;

use self::tracked::{Patch, Tracked};
use crate::keys::{Both, KeyPath, Keychain};

pub use coins::{
    Balance, CoinError, CoinStatus, Details, EndReason, Ending, Entry, Net, OwnedCoin, Record, confirmations, readable,
    saturating_sum, spendable, spends, spends_any, sum,
};
pub use state::{
    ChangeSet, ChannelClosing, EndedPayment, GAP_LIMIT, Import, KnownPolicy, NotedPayment, OnNetwork, RESTORE_GAP, Row,
    Rows, SearchWindow, State, export_labels, import_labels,
};
pub use upgrade::OldPayments;

pub use crate::label::{Label, LabelError};

/// The ledger keeps this many of its latest blocks, and ever fewer of the older ones.
const DENSE_BLOCKS: usize = 16;
/// The ledger keeps a spent coin for this many blocks, to restore it after a reorg.
const UNDO_DEPTH: u32 = 100;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownBlock {
    pub height: Height,
    pub hash: BlockHash,
}

/// How many addresses of each row were searched, from the first on.
pub type Covered = Both<u32>;

/// Findings about the wallet's addresses as of one tip, with the mempool.
#[derive(Clone, Debug, Default)]
pub struct Update {
    pub tip: KnownBlock,
    /// Some blocks between the ledger's last one and the tip, the oldest first.
    pub checkpoints: Vec<KnownBlock>,
    /// How many blocks of the ledger are still in the chain. Everything from later ones is forgotten.
    pub kept_blocks: usize,
    pub covered: Covered,
    /// Addresses whose coins are all in `coins`. For other addresses, `coins` has only the new ones.
    pub listed: BTreeSet<KeyPath>,
    /// New transactions, and known ones with addresses that are new.
    pub transactions: Vec<Record>,
    /// Includes coins that an unconfirmed transaction spends.
    pub coins: Vec<OwnedCoin>,
    /// The inputs of the new transactions, at least for the addresses that are not listed.
    pub spends: BTreeMap<OutPoint, Spender>,
}

impl Update {
    /// Replaces everything.
    pub fn whole(tip: KnownBlock, transactions: Vec<Record>, coins: Vec<OwnedCoin>) -> Update {
        Update { tip, transactions, coins, ..Update::default() }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Spender {
    pub txid: Txid,
    /// `None` in the mempool.
    pub height: Option<Height>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct SpentCoin {
    coin: OwnedCoin,
    by: Spender,
}

/// The coins that a transaction spends and creates.
#[derive(Clone, Debug)]
pub struct Transfer {
    pub inputs: Vec<OutPoint>,
    pub outputs: Vec<Output>,
    pub is_coinbase: bool,
}

impl From<Transaction> for Transfer {
    fn from(transaction: Transaction) -> Transfer {
        let inputs = transaction.inputs.iter().map(|input| input.outpoint).collect();
        Transfer { inputs, is_coinbase: transaction.is_coinbase(), outputs: transaction.outputs }
    }
}

/// How a ledger differs from its stored copy.
#[derive(Debug, Serialize, Deserialize)]
pub struct LedgerPatch<'a> {
    blocks: Vec<KnownBlock>,
    covered: Covered,
    coins: Patch<'a, OwnedCoin>,
    undo: Patch<'a, SpentCoin>,
    transactions: Patch<'a, Record>,
    reorganised: BTreeMap<Txid, Record>,
}

/// Its coins and transactions leave the mempool out, whose transactions can disappear.
#[derive(Clone, Debug, Default)]
pub struct Ledger {
    /// Everything is as of the last block. After a reorg the wallet continues from the latest one that is still in the chain.
    pub blocks: Vec<KnownBlock>,
    /// None in the findings of light mode, so that a node is asked about everything.
    pub covered: Covered,
    coins: Tracked<OwnedCoin>,
    /// Coins that the latest blocks have spent, as far as updates have named their spenders.
    undo: Tracked<SpentCoin>,
    /// Sorted by height, then by id.
    transactions: Tracked<Record>,
    /// Whether more than the last block has changed since this was written.
    is_changed: bool,
    /// Payments that a reorganisation took out of the chain, and that are in no other block.
    pub reorganised: BTreeMap<Txid, Record>,
    /// Unconfirmed transactions that the next scan need not fetch again. They are not stored.
    pub transfers: BTreeMap<Txid, Transfer>,
}

impl Ledger {
    /// A ledger that is not stored yet. The transactions are sorted by height, then by id.
    pub fn new(blocks: Vec<KnownBlock>, covered: Covered, coins: Vec<OwnedCoin>, transactions: Vec<Record>) -> Ledger {
        let transactions = transactions.into();
        Ledger { blocks, covered, coins: coins.into(), transactions, is_changed: true, ..Ledger::default() }
    }

    /// The changes since [`Ledger::set_stored`]. Store all of the patches, or none.
    pub fn patches(&self) -> impl Iterator<Item = LedgerPatch<'_>> {
        let count = self.coins.patch_count().max(self.undo.patch_count()).max(self.transactions.patch_count());
        (0..count).map(|number| LedgerPatch {
            blocks: self.blocks.clone(),
            covered: self.covered,
            coins: self.coins.patch(number),
            undo: self.undo.patch(number),
            transactions: self.transactions.patch(number),
            reorganised: self.reorganised.clone(),
        })
    }

    /// Applies the next stored patch. `None` if it belongs to another ledger.
    pub fn replay(&mut self, patch: LedgerPatch<'_>) -> Option<()> {
        self.blocks = patch.blocks;
        self.covered = patch.covered;
        self.reorganised = patch.reorganised;
        self.coins.replay(patch.coins)?;
        self.undo.replay(patch.undo)?;
        self.transactions.replay(patch.transactions)?;

        self.set_stored(true);
        Some(())
    }

    /// Records that the stored copy has everything, or nothing.
    pub fn set_stored(&mut self, is_stored: bool) {
        self.coins.set_stored(is_stored);
        self.undo.set_stored(is_stored);
        self.transactions.set_stored(is_stored);
        self.is_changed = !is_stored;
    }

    /// The addresses whose spent coins the ledger cannot restore if only its first `kept_blocks` blocks stay in the chain.
    pub fn lacking_undo(&self, kept_blocks: usize) -> BTreeSet<KeyPath> {
        let Some(last) = self.blocks[..kept_blocks].last() else { return BTreeSet::new() };
        let is_lacking = |record: &&Record| {
            let known = self.undo.iter().filter(|spent| spent.by.txid == record.txid);
            record.is_ours() && sum(known.map(|spent| &spent.coin)) != record.spent
        };
        self.since(last.height.next()).filter(is_lacking).flat_map(|record| &record.paths).copied().collect()
    }

    /// The number of coins of each address that has any.
    pub fn coin_counts(&self) -> BTreeMap<KeyPath, usize> {
        let mut counts = BTreeMap::new();
        for run in self.coins.chunk_by(|one, next| one.path == next.path) {
            *counts.entry(run[0].path).or_default() += run.len();
        }
        counts
    }

    /// Whether the coins are worth what the transactions have left.
    pub fn is_balanced(&self) -> bool {
        let left: i128 = self.records().map(|record| Net::new(record.received, record.spent).to_notches()).sum();
        left == i128::from(sum(self.coins.iter()).to_notches())
    }

    /// The confirmed transactions with these ids.
    pub fn find(&self, txids: &BTreeSet<Txid>) -> Vec<&Record> {
        if txids.is_empty() {
            return Vec::new();
        }
        let filter = TxidFilter::new(txids);
        self.transactions
            .iter()
            .filter(|record| filter.may_have(&record.txid) && txids.contains(&record.txid))
            .collect()
    }

    /// Addresses in confirmed transactions. An address appears once for each.
    pub fn used_addresses(&self) -> impl Iterator<Item = KeyPath> {
        self.transactions.iter().flat_map(|record| record.paths.iter().copied())
    }

    /// For each index of a row, whether a block has paid the address.
    fn paid(&self, keychain: Keychain) -> Vec<bool> {
        let mut paid = Vec::new();
        for path in self.used_addresses().filter(|path| path.keychain == keychain) {
            let index = usize::try_from(path.index).unwrap_or(usize::MAX);
            if paid.len() <= index {
                paid.resize(index + 1, false);
            }
            paid[index] = true;
        }
        paid
    }

    /// The number of addresses of a row up to the last one that a block has paid.
    pub fn used_count(&self, keychain: Keychain) -> u32 {
        u32::try_from(self.paid(keychain).len()).unwrap_or(u32::MAX)
    }

    /// How many addresses of a row a wallet finds that knows only the keys, and stops after `gap` unpaid ones.
    pub fn reach(&self, keychain: Keychain, gap: u32) -> u32 {
        let paid = (0..).zip(self.paid(keychain)).filter(|(_, is_paid)| *is_paid);
        paid.fold(gap, |reach, (index, _)| if index < reach { index + 1 + gap } else { reach })
    }

    /// The confirmed transactions, the latest first.
    pub fn records(&self) -> impl Iterator<Item = &Record> {
        self.transactions.iter().rev()
    }

    /// The transactions in blocks from this height on.
    pub fn since(&self, height: Height) -> impl Iterator<Item = &Record> {
        let first = self.transactions.partition_point(|record| record.height < Some(height));
        self.transactions[first..].iter()
    }

    /// Whether there is enough news to write the cache again. `written` was the last block then.
    pub fn is_worth_writing(&self, written: Option<KnownBlock>) -> bool {
        /// Asking about this many blocks takes no longer than asking about one.
        const BLOCKS: u32 = 100;
        let height = |block: Option<&KnownBlock>| block.map_or(0, |block| block.height.get());
        self.is_changed || height(self.blocks.last()).abs_diff(height(written.as_ref())) >= BLOCKS
    }

    /// Adds findings. Returns everything as it is with the mempool; `None` if amounts overflow, which cannot happen with honest sources.
    pub fn apply(&mut self, update: Update) -> Option<Snapshot> {
        let Update { tip, checkpoints, kept_blocks, covered, listed, transactions, coins, spends } = update;
        self.is_changed |= kept_blocks != self.blocks.len() || covered != self.covered;
        self.covered = covered;
        self.forget_after(kept_blocks);

        let coins = self.update_coins(&listed, coins, &spends);
        self.undo.extract(|spent| confirmations(spent.by.height, tip.height) > UNDO_DEPTH);

        let (confirmed, waiting) = transactions.into_iter().partition(|record| record.height.is_some());
        self.add_transactions(confirmed)?;
        self.add_blocks(checkpoints, tip);

        Some(Snapshot { height: tip.height, tip: tip.hash, coins, waiting, ..Snapshot::default() })
    }

    /// The ledger keeps what the blocks say, and returns all coins as they are with the mempool.
    fn update_coins(
        &mut self,
        listed: &BTreeSet<KeyPath>,
        mut found: Vec<OwnedCoin>,
        spends: &BTreeMap<OutPoint, Spender>,
    ) -> Vec<OwnedCoin> {
        let filter = TxidFilter::new(spends.keys().map(|outpoint| &outpoint.txid));
        let spender = |coin: &OwnedCoin| filter.may_have(&coin.outpoint.txid).then(|| spends.get(&coin.outpoint))?;
        let is_spent = |coin: &OwnedCoin| spender(coin).is_some_and(|by| by.height.is_some());

        if spends.values().any(|by| by.height.is_some()) {
            let spent = self.coins.extract(is_spent).into_iter().chain(found.extract_if(.., |coin| is_spent(coin)));
            self.undo.extend(spent.filter_map(|coin| Some(SpentCoin { by: *spender(&coin)?, coin })));
        }
        if !listed.is_empty() {
            self.coins.extract(|coin| listed.contains(&coin.path));
        }

        let mut with_mempool = [&*self.coins, &found].concat();
        if spends.values().any(|by| by.height.is_none()) {
            for coin in &mut with_mempool {
                coin.spent_by = coin.spent_by.or(spender(coin).map(|by| by.txid));
            }
        }

        let confirmed = found.into_iter().filter(|coin| coin.height.is_some());
        self.coins.extend(confirmed.map(|coin| OwnedCoin { spent_by: None, ..coin }));
        with_mempool
    }

    /// Thins the older blocks out like a block locator: one stays for each doubling of the depth.
    fn add_blocks(&mut self, checkpoints: Vec<KnownBlock>, tip: KnownBlock) {
        self.blocks.extend(checkpoints);
        if self.blocks.last() != Some(&tip) {
            self.blocks.push(tip);
        }

        let latest = self.blocks.split_off(self.blocks.len().saturating_sub(DENSE_BLOCKS));
        self.blocks.dedup_by_key(|block| confirmations(Some(block.height), tip.height).checked_ilog2());
        self.blocks.extend(latest);
    }

    /// Follows a reorg: only the first `kept_blocks` are still in the chain.
    fn forget_after(&mut self, kept_blocks: usize) {
        if kept_blocks == self.blocks.len() {
            return;
        }

        self.blocks.truncate(kept_blocks);
        let fork = self.blocks.last().map(|block| block.height);
        let restored = self.undo.extract(|spent| spent.by.height > fork);
        self.coins.extend(restored.into_iter().map(|spent| spent.coin));
        self.coins.extract(|coin| coin.height > fork);

        let end = self.transactions.partition_point(|record| record.height <= fork);
        let gone = self.transactions.split_off(end).into_iter();
        self.reorganised.extend(gone.map(|record| (record.txid, record)));
    }

    /// Payments that a reorganisation took out of the chain, and that have left the mempool too. Each is returned once.
    pub fn take_vanished(&mut self, waiting: &[Record]) -> Vec<Record> {
        let waits = |txid: &Txid| waiting.iter().any(|record| record.txid == *txid);
        let vanished: Vec<Record> =
            self.reorganised.extract_if(.., |txid, _| !waits(txid)).map(|(_, gone)| gone).collect();
        self.is_changed |= !vanished.is_empty();
        vanished
    }

    /// If a transaction is known already, the new record is about other addresses of it: the sums add up.
    fn add_transactions(&mut self, records: Vec<Record>) -> Option<()> {
        let key = |record: &Record| (record.height, record.txid);
        let Some(first) = records.iter().map(key).min() else { return Some(()) };
        self.is_changed = true;

        let unchanged = self.transactions.partition_point(|record| key(record) < first);
        let mut latest = self.transactions.split_off(unchanged);
        let old = latest.len();
        for record in records {
            self.reorganised.remove(&record.txid);
            match latest[..old].binary_search_by_key(&key(&record), key) {
                Ok(index) => latest[index].add(record)?,
                Err(_) => latest.push(record),
            }
        }

        latest.sort_by_key(key);
        self.transactions.extend(latest);
        Some(())
    }

    pub fn history(&self, waiting: &[Record]) -> Vec<Entry> {
        let tip = self.blocks.last().map_or(Height::GENESIS, |block| block.height);
        let mut entries: Vec<Entry> =
            waiting.iter().chain(self.transactions.iter().rev()).map(|record| record.entry(tip)).collect();
        entries.sort_by(Entry::newest_first);
        entries
    }
}

/// Rules out most ids by their first two bytes. In a pass over all coins of a miner, that is much faster than a lookup for each.
struct TxidFilter(Vec<bool>);

impl TxidFilter {
    fn new<'a>(txids: impl IntoIterator<Item = &'a Txid>) -> TxidFilter {
        let mut slots = vec![false; 1 << 16];
        for txid in txids {
            slots[TxidFilter::slot(txid)] = true;
        }
        TxidFilter(slots)
    }

    fn may_have(&self, txid: &Txid) -> bool {
        self.0[TxidFilter::slot(txid)]
    }

    fn slot(txid: &Txid) -> usize {
        let [low, high, ..] = *txid.as_bytes();
        usize::from(u16::from_le_bytes([low, high]))
    }
}

/// The findings, as of one tip.
#[derive(Clone, Debug, Default)]
pub struct Snapshot {
    pub height: Height,
    pub tip: BlockHash,
    /// Includes coins that an unconfirmed transaction spends.
    pub coins: Vec<OwnedCoin>,
    /// All payments, newest first.
    pub history: Vec<Entry>,
    /// Unconfirmed payments; empty in the smallest scope.
    pub waiting: Vec<Record>,
    /// Coins of transactions that the wallet sends again, and those transactions. No other payment may spend these coins.
    pub promised: BTreeMap<OutPoint, Txid>,
    /// Policies with the change of payment channels that the wallet did not know before.
    pub rests: Vec<String>,
    /// Whether an earlier answer knew more blocks. Then a payment that seems lost may only be late.
    pub is_behind: bool,
    /// If the node began with a snapshot: the last block whose transactions it does not know.
    pub gap_until: Option<Height>,
    /// For the wallet to remember.
    pub changes: ChangeSet,
}

impl Snapshot {
    /// Whether nobody else can take a coin back: it is confirmed, or it is change of this wallet's own payment. A change address alone proves
    /// nothing: after its first use everybody knows it and can pay to it.
    pub fn is_safe(&self, coin: &OwnedCoin) -> bool {
        let is_own = |record: &Record| record.txid == coin.outpoint.txid && record.is_ours();
        coin.height.is_some() || (coin.path.keychain == Keychain::Change && self.waiting.iter().any(is_own))
    }

    /// The coins that a payment may spend. Mined coins mature after `maturity` blocks.
    pub fn spendable(&self, maturity: u32, frozen: &BTreeSet<OutPoint>) -> Vec<OwnedCoin> {
        let mut coins = spendable(&self.coins, self.height, maturity, frozen);
        coins.retain(|coin| self.is_safe(coin) && !self.promised.contains_key(&coin.outpoint));
        coins
    }
}

#[cfg(test)]
mod tests;
