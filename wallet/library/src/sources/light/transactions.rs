//! The wallet's complete transactions, from which coins, payments and used addresses follow. The order in which they are found does not matter: an
//! input contains the policy of its coin, so a payment of the wallet is recognised even before its coins are found.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tally_consensus::inputs::{InputContext, check_inputs};
use tally_primitives::address::AddressPrefix;
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::transaction::{Coin, Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};
use tally_rpc::transaction::{TransactionInfo, TransactionPlace};
use tally_wallet_core::keys::{Addresses, KeyPath};
use tally_wallet_core::ledger::{OwnedCoin, Record, SearchWindow, confirmations, spends_any};
use tally_wallet_core::policies::UnixTime;

use super::LightError;
use super::chain::HeaderChain;
use crate::sources::{Parents, Relatives};

/// The evidence for a transaction that a peer has only announced.
const CLAIMED: u8 = 0;
/// It is or was in a block, or this wallet has sent it. Earlier versions wrote other numbers too.
const PROVEN: u8 = 1;

/// A transaction that pays the wallet, or that spends its coins.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownTransaction {
    pub transaction: Transaction,
    /// `None` while it is unconfirmed.
    pub place: Option<(Height, BlockHash)>,
    /// The block's time, or the time when it was first seen.
    pub time: u32,
    evidence: u8,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Transactions {
    known: BTreeMap<Txid, KnownTransaction>,
    /// What this process has forgotten, unless a peer had only announced it. No peer can show it again.
    #[serde(skip)]
    forgotten: BTreeMap<Txid, Transaction>,
}

/// The addresses that count as the wallet's: those up to the gap. More may have been derived.
#[derive(Clone, Copy, Debug)]
pub struct Own<'a> {
    pub window: &'a SearchWindow,
    pub addresses: &'a Addresses,
}

impl Own<'_> {
    fn path_of(&self, lock: &LockHash) -> Option<KeyPath> {
        self.addresses.path_of(lock).filter(|path| path.index < self.window.horizon(path.keychain))
    }
}

fn paths_in(transaction: &Transaction, addresses: &Addresses) -> Vec<KeyPath> {
    let paid = transaction.outputs.iter().filter_map(|output| addresses.path_of(&output.lock));
    let spent = transaction.inputs.iter().filter_map(|input| addresses.path_of(&input.witness.policy.hash()));
    paid.chain(spent).collect()
}

impl Transactions {
    pub fn take_block(&mut self, height: Height, hash: BlockHash, block: &Block, addresses: &Addresses) {
        let place = Some((height, hash));
        for transaction in block.transactions.iter().filter(|found| !paths_in(found, addresses).is_empty()) {
            let (transaction, time) = (transaction.clone(), block.header.time);
            self.known.insert(transaction.txid(), KnownTransaction { transaction, place, time, evidence: PROVEN });
        }
    }

    /// Adds a transaction that is unconfirmed, according to a peer. Returns whether it is new and belongs to the wallet. After all have come,
    /// [`Transactions::forget_forged`] checks them.
    pub fn take_pending(&mut self, transaction: &Transaction, now: u32, addresses: &Addresses) -> bool {
        let txid = transaction.txid();
        let is_news = !self.known.contains_key(&txid) && !paths_in(transaction, addresses).is_empty();
        if is_news {
            let known =
                KnownTransaction { transaction: transaction.clone(), place: None, time: now, evidence: CLAIMED };
            self.known.insert(txid, known);
        }
        is_news
    }

    /// Forgets unconfirmed transactions that peers have invented: they spend coins of the wallet without its signature. If a transaction also spends
    /// coins of others, it cannot be checked, and counts when it is confirmed.
    pub fn forget_forged(&mut self, addresses: &Addresses, next: &InputContext) {
        let is_forged = |known: &&KnownTransaction| {
            let is_told = known.place.is_none() && known.evidence == CLAIMED;
            is_told && self.takes_from_us(&known.transaction, addresses) && !self.is_valid(&known.transaction, next)
        };
        let forged: Vec<Txid> = self.known.values().filter(is_forged).map(|known| known.transaction.txid()).collect();
        forged.iter().for_each(|txid| self.forget(txid));
    }

    /// Whether a transaction spends coins of the wallet, or claims to.
    fn takes_from_us(&self, transaction: &Transaction, addresses: &Addresses) -> bool {
        transaction.inputs.iter().any(|input| {
            let spent = self.output(&input.outpoint).map(|(output, _)| output.lock);
            [Some(input.witness.policy.hash()), spent].iter().flatten().any(|lock| addresses.contains(lock))
        })
    }

    /// Whether an unconfirmed transaction obeys the rules about inputs. False if some of its coins are unknown.
    fn is_valid(&self, transaction: &Transaction, next: &InputContext) -> bool {
        let coin = |outpoint: &OutPoint| {
            let (output, known) = self.output(outpoint)?;
            let height = known.place.map_or(next.height, |(height, _)| height);
            let coinbase = known.transaction.is_coinbase() && height > Height::GENESIS;
            Some(Coin { output: *output, height, coinbase })
        };
        let coins: Option<Vec<Coin>> = transaction.inputs.iter().map(|input| coin(&input.outpoint)).collect();
        coins.is_some_and(|coins| check_inputs(transaction, &coins, next).is_ok())
    }

    pub(super) fn output(&self, outpoint: &OutPoint) -> Option<(&Output, &KnownTransaction)> {
        let known = self.known.get(&outpoint.txid)?;
        Some((known.transaction.outputs.get(usize::try_from(outpoint.index).ok()?)?, known))
    }

    /// Adds a payment that this wallet has sent, if it spends a coin of a known transaction, and returns whether it does. Forgets payments that it
    /// replaces, like the peers.
    pub fn take_sent(&mut self, transaction: &Transaction, now: u32) -> bool {
        let is_ours = transaction.inputs.iter().any(|input| self.known.contains_key(&input.outpoint.txid));
        if is_ours {
            let known = KnownTransaction { transaction: transaction.clone(), place: None, time: now, evidence: PROVEN };
            let known = self.known.entry(transaction.txid()).or_insert(known);
            if known.evidence == CLAIMED {
                known.evidence = PROVEN;
            }
            self.forget_replaced(transaction);
        }
        is_ours
    }

    fn forget_replaced(&mut self, by: &Transaction) {
        let txid = by.txid();
        let spends_the_same = |other: &&Transaction| spends_any(other, &by.inputs);
        let replaced = self.pending().filter(spends_the_same).map(Transaction::txid).filter(|other| *other != txid);
        replaced.collect::<Vec<_>>().iter().for_each(|txid| self.forget(txid));
    }

    /// After a reorganisation the transactions of removed blocks are unconfirmed again. A coinbase disappears with its block.
    pub fn follow(&mut self, chain: &HeaderChain) {
        self.known.retain(|_, known| {
            if known.place.is_some_and(|(height, block)| chain.hash_at(height) != Some(block)) {
                (known.place, known.evidence) = (None, PROVEN);
                return !known.transaction.is_coinbase();
            }
            true
        });
    }

    pub fn pending(&self) -> impl Iterator<Item = &Transaction> {
        self.known.values().filter(|known| known.place.is_none()).map(|known| &known.transaction)
    }

    /// Forgets a transaction, and the unconfirmed ones that spend from it.
    pub fn forget(&mut self, txid: &Txid) {
        let mut gone = vec![*txid];
        while let Some(txid) = gone.pop() {
            if let Some(known) = self.known.remove(&txid).filter(|known| known.evidence != CLAIMED) {
                self.forgotten.insert(txid, known.transaction);
            }
            let needs = |transaction: &&Transaction| transaction.inputs.iter().any(|input| input.outpoint.txid == txid);
            gone.extend(self.pending().filter(needs).map(Transaction::txid).collect::<Vec<_>>());
        }
    }

    pub fn forgotten(&self, txid: &Txid) -> Option<&Transaction> {
        self.forgotten.get(txid)
    }

    /// Forgets transactions that can never be confirmed, because a block has spent one of their coins (a double spend).
    pub fn forget_conflicts(&mut self) {
        let spent = self.spends(|known| known.place.is_some());
        let conflicts = |transaction: &&Transaction| {
            let txid = transaction.txid();
            transaction.inputs.iter().any(|input| spent.get(&input.outpoint).is_some_and(|by| *by != txid))
        };
        for txid in self.pending().filter(conflicts).map(Transaction::txid).collect::<Vec<_>>() {
            self.forget(&txid);
        }
    }

    fn spends(&self, is_counted: impl Fn(&KnownTransaction) -> bool) -> BTreeMap<OutPoint, Txid> {
        let counted = self.known.iter().filter(|(_, known)| is_counted(known));
        counted.flat_map(|(txid, known)| known.transaction.inputs.iter().map(|input| (input.outpoint, *txid))).collect()
    }

    /// Raises the rows to the used addresses, as far as each is within the gap of the one before.
    pub fn raise(&self, window: &mut SearchWindow, addresses: &Addresses) {
        let used: BTreeSet<KeyPath> =
            self.known.values().flat_map(|known| paths_in(&known.transaction, addresses)).collect();
        // Sorted by row, then by number.
        for KeyPath { keychain, index } in used {
            if index < window.horizon(keychain) {
                let row = &mut window.rows[keychain];
                row.used = row.used.max(index.saturating_add(1));
            }
        }
    }

    /// Includes coins that an unconfirmed transaction spends.
    pub fn coins(&self, own: Own<'_>) -> Vec<OwnedCoin> {
        let spent = self.spends(|known| known.place.is_some());
        let leaving = self.spends(|known| known.place.is_none());
        let mut coins = Vec::new();
        for (txid, known) in &self.known {
            for (index, output) in (0..).zip(&known.transaction.outputs) {
                let outpoint = OutPoint { txid: *txid, index };
                let Some(path) = own.path_of(&output.lock).filter(|_| !spent.contains_key(&outpoint)) else { continue };
                coins.push(OwnedCoin {
                    outpoint,
                    value: output.value,
                    lock: output.lock,
                    path,
                    height: known.place.map(|(height, _)| height),
                    // The allocations in the genesis block need not mature.
                    coinbase: known.transaction.is_coinbase()
                        && known.place.is_some_and(|(height, _)| height > Height::GENESIS),
                    spent_by: leaving.get(&outpoint).copied(),
                });
            }
        }
        coins
    }

    pub fn transaction(&self, txid: &Txid) -> Option<&Transaction> {
        self.known.get(txid).map(|known| &known.transaction)
    }

    pub fn records(&self, own: Own<'_>) -> Result<Vec<Record>, LightError> {
        let records = self.known.iter().map(|(txid, known)| self.record(txid, known, own));
        records.filter_map(Result::transpose).collect()
    }

    fn record(&self, txid: &Txid, known: &KnownTransaction, own: Own<'_>) -> Result<Option<Record>, LightError> {
        let transaction = &known.transaction;
        let sum = |values: Vec<Amount>| Amount::checked_sum(values).ok_or(LightError::Overflow);
        let ours = transaction.outputs.iter().filter(|output| own.path_of(&output.lock).is_some());
        let received: Vec<Amount> = ours.map(|output| output.value).collect();
        let inputs = transaction.inputs.iter();
        let spent: Vec<Amount> = inputs.filter_map(|input| self.value_of(&input.outpoint, own)).collect();
        if received.is_empty() && spent.is_empty() {
            return Ok(None);
        }
        let are_all_ours = !spent.is_empty() && spent.len() == transaction.inputs.len();
        let (received, spent) = (sum(received)?, sum(spent)?);
        let paid = sum(transaction.outputs.iter().map(|output| output.value).collect())?;
        let paths: BTreeSet<KeyPath> = paths_in(transaction, own.addresses).into_iter().collect();
        Ok(Some(Record {
            txid: *txid,
            height: known.place.map(|(height, _)| height),
            time: UnixTime(known.time),
            received,
            spent,
            // If others have paid too, only a node knows the fee.
            fee: if are_all_ours { spent.checked_sub(paid).unwrap_or_default() } else { Amount::ZERO },
            paths: paths.into_iter().collect(),
        }))
    }

    /// `None` if the coin is not the wallet's.
    fn value_of(&self, outpoint: &OutPoint, own: Own<'_>) -> Option<Amount> {
        let (output, _) = self.output(outpoint)?;
        own.path_of(&output.lock).map(|_| output.value)
    }

    /// Coins that others have spent in the transaction are unknown, and then its fee is unknown too.
    pub fn describe(&self, txid: &Txid, tip: Height, prefix: &AddressPrefix) -> Option<TransactionInfo> {
        let known = self.known.get(txid)?;
        let place = known.place.map(|(height, blockhash)| TransactionPlace {
            in_active_chain: true,
            blockhash,
            confirmations: confirmations(Some(height), tip),
            time: known.time,
            blocktime: known.time,
        });
        let described =
            TransactionInfo::of(&known.transaction, prefix, |coin| self.output(coin).map(|(spent, _)| *spent));
        Some(TransactionInfo { fee: self.fee_of(txid), place, ..described })
    }

    /// `None` if some coins that the transaction spends are unknown.
    pub(super) fn fee_of(&self, txid: &Txid) -> Option<Amount> {
        let transaction = &self.known.get(txid).filter(|known| !known.transaction.is_coinbase())?.transaction;
        let value = |input: &Input| self.output(&input.outpoint).map(|(spent, _)| spent.value);
        let spent: Vec<Amount> = transaction.inputs.iter().map(value).collect::<Option<_>>()?;
        let paid = Amount::checked_sum(transaction.outputs.iter().map(|output| output.value))?;
        Amount::checked_sum(spent)?.checked_sub(paid)
    }

    /// `None` if the payment is confirmed or unknown.
    pub fn relatives(&self, txid: &Txid) -> Option<Relatives> {
        self.known.get(txid).filter(|known| known.place.is_none())?;
        let spends = |child: &Txid, parent: &Txid| {
            let child = self.known.get(child).map(|known| known.transaction.inputs.as_slice());
            child.unwrap_or_default().iter().any(|input| input.outpoint.txid == *parent)
        };
        let below = self.reach(txid, |of, other| spends(other, of));
        let above = self.reach(txid, |of, other| spends(of, other));
        // Payments of others are not counted if their fee is unknown: then the peers refuse a replacement that pays too little.
        let fees_below = Amount::checked_sum(below.iter().filter_map(|txid| self.fee_of(txid)));
        let fees: Option<Vec<Amount>> = above.iter().map(|txid| self.fee_of(txid)).collect();
        let sizes = above.iter().filter_map(|txid| Some(self.known.get(txid)?.transaction.encoded_size()));
        let above = fees.and_then(Amount::checked_sum).map(|fee| Parents { size: sizes.sum(), fee });
        Some(Relatives { fees_below: fees_below.unwrap_or_default(), above })
    }

    /// The payment, and the unconfirmed ones that are reached from it step by step.
    fn reach(&self, txid: &Txid, is_next: impl Fn(&Txid, &Txid) -> bool) -> BTreeSet<Txid> {
        let pending: Vec<Txid> = self.pending().map(|transaction| transaction.txid()).collect();
        let (mut reached, mut open) = (BTreeSet::from([*txid]), vec![*txid]);
        while let Some(of) = open.pop() {
            open.extend(pending.iter().filter(|other| is_next(&of, other) && reached.insert(**other)));
        }
        reached
    }
}
