//! What the wallet knows about its addresses: coins and payments, as of one block. A node and light mode find them in different ways
//! (`sources` in the wallet), and deliver the same kind of [`Update`].

mod coins;
mod state;
mod upgrade;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Height;

use crate::keys::{Both, KeyPath, Keychain};

pub use coins::{
    Balance, CoinError, CoinStatus, Details, EndReason, Ending, Entry, Net, OwnedCoin, Record, Withheld, confirmations,
    readable, saturating_sum, spendable, spends, spends_any, sum,
};
pub use state::{
    ChangeSet, EndedPayment, GAP_LIMIT, KnownPolicy, NotedPayment, OnNetwork, Row, Rows, State, export_labels,
    import_labels,
};
pub use upgrade::OldPayments;

pub use crate::label::{Label, LabelError};

/// After a reorganisation the wallet continues from the last of these blocks that is still in the chain.
const MAX_BLOCKS: usize = 16;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownBlock {
    pub height: Height,
    pub hash: BlockHash,
}

/// How many addresses of each row were searched, from the first on.
pub type Covered = Both<u32>;

/// Findings about the wallet's addresses as of one tip, with the mempool.
#[derive(Clone, Debug)]
pub struct Update {
    pub tip: KnownBlock,
    /// How many blocks of the ledger are still in the chain. Everything from later ones is forgotten.
    pub kept_blocks: usize,
    pub covered: Covered,
    /// Addresses whose coins are all in `coins`.
    pub touched: BTreeSet<KeyPath>,
    /// New transactions, and known ones with addresses that are new.
    pub transactions: Vec<Record>,
    /// Includes coins that an unconfirmed transaction spends.
    pub coins: Vec<OwnedCoin>,
}

impl Update {
    /// Replaces everything.
    pub fn whole(tip: KnownBlock, transactions: Vec<Record>, coins: Vec<OwnedCoin>) -> Update {
        Update { tip, kept_blocks: 0, covered: Covered::default(), touched: BTreeSet::new(), transactions, coins }
    }
}

/// The mempool is left out: its transactions can disappear.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ledger {
    /// Everything is as of the last block. The others were the last one before.
    pub blocks: Vec<KnownBlock>,
    /// None in the findings of light mode, so that a node is asked about everything.
    pub covered: Covered,
    coins: Vec<OwnedCoin>,
    /// Sorted by height, then by id.
    transactions: Vec<Record>,
    /// Whether more than the last block has changed since this was written.
    #[serde(skip)]
    pub is_changed: bool,
    /// Payments that a reorganisation took out of the chain, and that are in no other block.
    #[serde(skip)]
    pub reorganised: BTreeMap<Txid, Record>,
}

impl Ledger {
    /// Addresses in transactions after the first `kept_blocks` blocks.
    pub fn touched_after(&self, kept_blocks: usize) -> BTreeSet<KeyPath> {
        if kept_blocks == self.blocks.len() {
            return BTreeSet::new();
        }

        let end = kept_blocks.checked_sub(1).map(|last| self.blocks[last].height);
        let is_later = |transaction: &&Record| end.is_some_and(|end| transaction.height > Some(end));
        self.transactions.iter().filter(is_later).flat_map(|transaction| &transaction.paths).copied().collect()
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
        let Update { tip, kept_blocks, covered, touched, transactions, coins } = update;
        self.is_changed |= kept_blocks != self.blocks.len() || covered != self.covered;
        self.covered = covered;
        self.forget_after(kept_blocks);

        let coins = self.replace_coins(&touched, coins);
        let (confirmed, waiting) = transactions.into_iter().partition(|record| record.height.is_some());
        self.add_transactions(confirmed)?;
        self.add_block(tip);

        Some(Snapshot { height: tip.height, tip: tip.hash, coins, waiting, ..Snapshot::default() })
    }

    /// Replaces the coins of these addresses. The ledger keeps what the blocks say, and returns all coins as they are with the mempool.
    fn replace_coins(&mut self, addresses: &BTreeSet<KeyPath>, found: Vec<OwnedCoin>) -> Vec<OwnedCoin> {
        self.coins.retain(|coin| !addresses.contains(&coin.path));
        let mut with_mempool = self.coins.clone();

        let confirmed = found.iter().filter(|coin| coin.height.is_some());
        self.coins.extend(confirmed.map(|coin| OwnedCoin { spent_by: None, ..coin.clone() }));

        with_mempool.extend(found);
        with_mempool
    }

    fn add_block(&mut self, tip: KnownBlock) {
        if self.blocks.last() != Some(&tip) {
            self.blocks.push(tip);
        }
        let surplus = self.blocks.len().saturating_sub(MAX_BLOCKS);
        self.blocks.drain(..surplus);
    }

    /// Follows a reorg: only the first `kept_blocks` are still in the chain.
    fn forget_after(&mut self, kept_blocks: usize) {
        if kept_blocks == self.blocks.len() {
            return;
        }

        self.blocks.truncate(kept_blocks);
        let end = match self.blocks.last() {
            Some(block) => self.transactions.partition_point(|record| record.height <= Some(block.height)),
            None => 0,
        };

        // A miner loses rewards every day: do not report them.
        let rewards: BTreeSet<Txid> =
            self.coins.iter().filter(|coin| coin.coinbase).map(|coin| coin.outpoint.txid).collect();
        let gone = self.transactions.drain(end..).filter(|record| !rewards.contains(&record.txid));
        self.reorganised.extend(gone.map(|record| (record.txid, record)));

        if self.blocks.is_empty() {
            self.coins.clear();
        }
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
        let old = self.transactions.len();

        for record in records {
            self.is_changed = true;
            self.reorganised.remove(&record.txid);
            match self.transactions[..old].binary_search_by_key(&key(&record), key) {
                Ok(index) => self.transactions[index].add(record)?,
                Err(_) => self.transactions.push(record),
            }
        }

        self.transactions.sort_by_key(key);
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
