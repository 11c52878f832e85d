//! What has happened to this phone: its payments and blocks, what a reorg cost it, and what its node refused. The chain
//! has most of it, so a page that is loaded again finds it there.

use tally_present::miner_name::MinerName;
use tally_primitives::block::Block;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};

use crate::people::payer_of;
use crate::view::{BlockView, Catch, Fraud, Reorg, Trouble};
use crate::wallet::Wallet;

pub const LINES_KEPT: usize = 40;
const CATCHES_KEPT: usize = 5;

/// Blocks of each history in the picture of a reorg.
pub const BRANCH_SHOWN: u32 = 3;

/// An income that got into no block is shown for this many blocks.
const LOST_SHOWN: u32 = 20;

/// A payment from or to this phone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiaryEntry {
    pub txid: Txid,
    /// The other one; `None` for the reward of a block.
    pub other: Option<LockHash>,
    pub is_income: bool,
    pub amount: Amount,
    /// `None` while it waits.
    pub height: Option<Height>,
    pub trouble: Option<Trouble>,
}

#[derive(Default)]
pub struct Diary {
    /// Of the chain, the oldest first.
    pub lines: Vec<DiaryEntry>,
    /// Incomes that are in no block, with the tip at which each began to wait.
    expected: Vec<(DiaryEntry, Height)>,
    pub found: u32,
    pub reorg: Option<Reorg>,
    /// The reorg whose blocks are being disconnected.
    leaving: Option<Reorg>,
    pub catches: Vec<Catch>,
    pub caught: u32,
    /// How many of those were payments.
    pub refused_payments: u32,
}

/// What a transaction means for this wallet.
pub fn lines_of(wallet: &Wallet, transaction: &Transaction, height: Option<Height>) -> Vec<DiaryEntry> {
    let payer = payer_of(transaction);
    let is_income = payer.is_none_or(|payer| !wallet.is_own(&payer));
    let outputs = transaction.outputs.iter().filter(|output| wallet.is_own(&output.lock) == is_income);
    let line = |(lock, amount)| {
        let other = if is_income { payer } else { Some(lock) };
        DiaryEntry { txid: transaction.txid(), other, is_income, amount, height, trouble: None }
    };
    outputs.map(|output| line((output.lock, output.value))).collect()
}

pub fn describe(wallet: &Wallet, block: &Block, height: Height) -> BlockView {
    let coinbase = block.transactions.first();
    let own = coinbase.and_then(|coinbase| coinbase.outputs.iter().find(|output| wallet.is_own(&output.lock)));
    BlockView {
        hash: block.hash(),
        height,
        miner: coinbase.and_then(MinerName::of_coinbase).map(String::from),
        payments: block.transactions.len().saturating_sub(1),
        reward: own.map(|output| output.value),
    }
}

fn keep_last<T>(list: &mut Vec<T>, count: usize) {
    list.drain(..list.len().saturating_sub(count));
}

impl Diary {
    /// The chain has a block more.
    pub fn connect(&mut self, wallet: &Wallet, block: &Block, height: Height) {
        self.found += u32::from(describe(wallet, block, height).reward.is_some());
        for line in block.transactions.iter().flat_map(|one| lines_of(wallet, one, Some(height))) {
            self.expected.retain(|(expected, _)| expected.txid != line.txid);
            self.lines.push(line);
        }
        keep_last(&mut self.lines, LINES_KEPT);
        self.expected.retain(|(_, since)| since.saturating_add(LOST_SHOWN) > height);
    }

    /// The tip has left the chain.
    pub fn disconnect(&mut self, wallet: &Wallet, block: &Block, height: Height) {
        self.lines.retain(|line| line.height != Some(height));
        let mut reorg = self.leaving.take().unwrap_or_default();
        let dropped = describe(wallet, block, height);
        if let Some(reward) = dropped.reward {
            self.found = self.found.saturating_sub(1);
            reorg.own.insert(0, height);
            reorg.rewards = reorg.rewards.checked_add(reward).unwrap_or(reorg.rewards);
        }
        reorg.dropped.insert(0, dropped);
        reorg.dropped.truncate(BRANCH_SHOWN as usize);
        (reorg.fork, reorg.depth) = (Height::new(height.get().saturating_sub(1)), reorg.depth + 1);
        for payment in block.transactions.iter().skip(1).filter(|one| !lines_of(wallet, one, None).is_empty()) {
            reorg.payments.push(payment.txid());
            self.expect(wallet, payment, height);
        }
        reorg.payments.truncate(LINES_KEPT);
        self.leaving = Some(reorg);
    }

    /// Call this when the tip has moved, after all its blocks.
    pub fn finish_reorg(&mut self) {
        if let Some(reorg) = self.leaving.take() {
            self.reorg = Some(Reorg { number: self.reorg.as_ref().map_or(1, |last| last.number + 1), ..reorg });
        }
    }

    /// A payment waits for a block.
    pub fn expect(&mut self, wallet: &Wallet, payment: &Transaction, tip: Height) {
        let incomes: Vec<DiaryEntry> =
            lines_of(wallet, payment, None).into_iter().filter(|line| line.is_income).collect();
        self.expected.retain(|(expected, _)| incomes.iter().all(|line| line.txid != expected.txid));
        self.expected.extend(incomes.into_iter().map(|line| (line, tip)));
        keep_last(&mut self.expected, LINES_KEPT);
    }

    /// Incomes that neither are in a block nor wait for one, the newest first.
    pub fn lost(&self, waits: impl Fn(&Txid) -> bool) -> impl Iterator<Item = DiaryEntry> {
        let gone = self.expected.iter().rev().filter(move |(line, _)| !waits(&line.txid));
        gone.map(|(line, _)| DiaryEntry { trouble: Some(Trouble::Lost), ..line.clone() })
    }

    /// Several peers may offer the same thing.
    pub fn catch(&mut self, catch: Catch) {
        if self.catches.last() != Some(&catch) {
            self.caught += 1;
            self.refused_payments += u32::from(!matches!(catch.fraud, Fraud::Block | Fraud::Other));
            self.catches.push(catch);
            keep_last(&mut self.catches, CATCHES_KEPT);
        }
    }
}
