//! A transaction arrives. Cheap checks come first, so that nobody can make the node check signatures for free.

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_consensus::inputs::check_amounts;
use tally_consensus::transaction::check_loose_transaction;
use tally_primitives::hash::Txid;
use tally_primitives::transaction::{CURRENT_VERSION, Coin, DUST_LIMIT, MAX_RELAYED_SIZE, OutPoint, Transaction};
use tally_primitives::units::{Amount, FeeRate, Height, Timestamp};
use tally_rpc::events::RemovalReason;

use crate::chain::Chain;
use crate::mempool::cluster::MAX_PLACES;
use crate::mempool::pool::Entry;
use crate::mempool::replace::Preview;
use crate::mempool::{Accepted, KeptTransaction, Mempool, RelayPolicy};

pub use crate::mempool::error::MempoolError;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    /// From a peer or a wallet: relay policy applies.
    New,
    /// As [`Origin::New`], but its fee was checked together with that of its child.
    PackageParent,
    /// From a disconnected block, or it was here before: only the consensus rules and the cluster limits apply.
    Returned,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Arrival {
    pub(super) origin: Origin,
    /// The date when it came first.
    pub(super) time: Timestamp,
    pub(super) now: Timestamp,
    /// The tip's height when it came first, if the fee estimator follows it.
    pub(super) followed: Option<Height>,
}

impl Arrival {
    pub(super) fn new(chain: &Chain, now: Timestamp) -> Self {
        // If the machine's clock is far behind (many start in 1970), the transaction must not expire at once.
        let time = chain.date(now).max(chain.median_date());
        Self { origin: Origin::New, time, now, followed: None }
    }

    pub(super) fn returned(chain: &Chain, now: Timestamp) -> Self {
        Self { origin: Origin::Returned, ..Self::new(chain, now) }
    }
}

pub(super) struct Admission {
    pub(super) entry: Entry,
    pub(super) replaces: BTreeSet<u64>,
}

impl Mempool {
    /// Accepts a transaction if it is valid in the next block and obeys the relay policy.
    pub fn accept(
        &mut self,
        transaction: Arc<Transaction>,
        chain: &Chain,
        now: Timestamp,
    ) -> Result<Accepted, MempoolError> {
        let arrival = Arrival::new(chain, now);
        let Admission { mut entry, replaces } = match self.examine(transaction.clone(), chain, &arrival) {
            Ok(admission) => admission,
            Err(error) => {
                if error.is_relay_policy() {
                    self.removed.insert(transaction.wtxid(), transaction);
                }
                return Err(error);
            }
        };
        // One that waits for its parents says nothing about fees, nor does one that comes while the node is syncing.
        let is_telling = !chain.is_syncing() && self.pool.parents_of(&entry.transaction).is_empty();
        entry.followed = is_telling.then(|| chain.tip().height);
        self.admit(Admission { entry, replaces }, &arrival)
    }

    /// Accepts a transaction that was here before a restart, with its old time and height. Its fee rate is not checked
    /// again: the child that pays for it is restored later.
    pub fn accept_again(
        &mut self,
        kept: KeptTransaction,
        chain: &Chain,
        now: Timestamp,
    ) -> Result<Accepted, MempoolError> {
        if chain.median_date().millis_since(kept.time) > self.policy.expiry_millis {
            return Err(MempoolError::Expired { txid: kept.transaction.txid() });
        }
        let arrival = Arrival::returned(chain, now);
        let arrival = Arrival { time: kept.time.min(arrival.time), followed: kept.followed, ..arrival };
        self.admit(self.examine(kept.transaction, chain, &arrival)?, &arrival)
    }

    fn admit(&mut self, admission: Admission, arrival: &Arrival) -> Result<Accepted, MempoolError> {
        let Admission { entry, replaces } = admission;
        let now = arrival.now;
        let (txid, wtxid, fee, size) = (entry.txid, entry.wtxid, entry.fee, entry.size);
        let (transaction, rate, followed) = (entry.transaction.clone(), entry.rate(), entry.followed);
        let replaced = if replaces.is_empty() { Vec::new() } else { self.pool.remove_all(replaces) };
        self.pool.insert(entry);
        let evicted = self.trim(now);
        if evicted.iter().any(|entry| entry.txid == txid) {
            // It pays least of all, so everything is put back. The others fit, since they did before.
            self.restore(replaced.into_iter().chain(evicted).filter(|entry| entry.txid != txid));
            self.removed.insert(wtxid, transaction);
            return Err(MempoolError::Full { min_fee_rate: self.min_fee_rate(now) });
        }

        if arrival.origin != Origin::Returned {
            self.note_arrival(&txid, &replaced);
        }
        self.note_displaced(&replaced);
        self.note_displaced(&evicted);
        if let Some(height) = followed {
            self.estimator.entered(rate, height);
        }
        Ok(Accepted { txid, wtxid, fee, size, replaced: ids_of(&replaced), evicted: ids_of(&evicted) })
    }

    /// The result that [`Mempool::accept`] would have if the pool were not full, without changing anything.
    pub fn check(
        &self,
        transaction: Arc<Transaction>,
        chain: &Chain,
        now: Timestamp,
    ) -> Result<Accepted, MempoolError> {
        Ok(self.result_of(&self.examine(transaction, chain, &Arrival::new(chain, now))?))
    }

    pub(super) fn result_of(&self, admission: &Admission) -> Accepted {
        let replaced = self.pool.txids(admission.replaces.iter().copied());
        let Entry { txid, wtxid, fee, size, .. } = admission.entry;
        Accepted { txid, wtxid, fee, size, replaced, evicted: Vec::new() }
    }

    /// [`Mempool::check`] for a list: each transaction may spend outputs of earlier ones, and must not conflict with them.
    /// An accepted transaction that the caller does not count is left out for the later ones.
    pub fn check_list(
        &self,
        transactions: &[Arc<Transaction>],
        counts: impl Fn(&Accepted) -> bool,
        chain: &Chain,
        now: Timestamp,
    ) -> Vec<Result<Accepted, MempoolError>> {
        let policy = RelayPolicy { min_fee_rate: self.min_fee_rate(now), max_bytes: usize::MAX, ..self.policy };
        let mut trial = Mempool { pool: self.pool.copy_around(transactions), ..Mempool::new(policy, self.tip) };
        let mut listed = BTreeSet::new();
        let check = |transaction: &Arc<Transaction>| {
            let spenders = transaction.inputs.iter().filter_map(|input| trial.pool.spender(&input.outpoint));
            let rivals = trial.pool.with_descendants(spenders.filter_map(|txid| trial.pool.number(&txid)));
            if let Some(conflict) = trial.pool.txids(rivals).into_iter().find(|txid| listed.contains(txid)) {
                return Err(MempoolError::ConflictInList { conflict });
            }
            let arrival = Arrival::new(chain, now);
            let admission = trial.examine(Arc::clone(transaction), chain, &arrival)?;
            let accepted = trial.result_of(&admission);
            if counts(&accepted) {
                listed.insert(trial.admit(admission, &arrival)?.txid);
            }
            Ok(accepted)
        };
        transactions.iter().map(check).collect()
    }

    pub(super) fn note_arrival(&mut self, txid: &Txid, replaced: &[Entry]) {
        if let Some(entry) = self.pool.get(txid) {
            self.inflow.add(entry, replaced);
        }
    }

    /// These were replaced or evicted. Other miners may still have them in their blocks.
    pub(super) fn note_displaced(&mut self, entries: &[Entry]) {
        for entry in entries {
            self.removed.insert(entry.wtxid, entry.transaction.clone());
        }
        self.stop_following(entries);
    }

    /// Tells the fee estimator that these have left and are not confirmed.
    pub(super) fn stop_following(&mut self, entries: &[Entry]) {
        for entry in entries {
            if let Some(height) = entry.followed {
                self.estimator.left(entry.rate(), height);
            }
        }
    }

    pub(super) fn restore(&mut self, entries: impl Iterator<Item = Entry>) {
        let mut entries: Vec<Entry> = entries.collect();
        entries.sort_by_key(|entry| entry.sequence);
        for entry in entries {
            self.pool.insert(entry);
        }
    }

    /// Applies every rule to a transaction, and changes nothing.
    pub(super) fn examine(
        &self,
        transaction: Arc<Transaction>,
        chain: &Chain,
        arrival: &Arrival,
    ) -> Result<Admission, MempoolError> {
        if !self.is_in_step(chain) {
            return Err(MempoolError::ReorgUnderway);
        }
        check_loose_transaction(&transaction)?;
        let size = transaction.encoded_size();
        if arrival.origin != Origin::Returned {
            Self::check_form(&transaction, size)?;
        }
        let txid = transaction.txid();
        if self.pool.contains(&txid) {
            return Err(MempoolError::AlreadyInMempool { txid });
        }
        let height = chain.tip().height.next();
        let spent = self.find_coins(&transaction, txid, None, chain)?;
        let fee = check_amounts(&transaction, &spent, &chain.input_context(height))?;
        if arrival.origin == Origin::New {
            self.check_fee(fee, size, arrival.now)?;
        }
        // If a transaction here spends the same coins, this one is a double spend, and must pay more to replace it.
        let replaces = self.check_replacement(&transaction, fee, size)?;
        let preview = self.preview(&transaction, fee, size, &replaces);
        self.check_cluster(&preview)?;
        let wtxid = transaction.wtxid();
        chain.verify_witnesses(&transaction, &wtxid, &spent, height)?;
        // This may have to sort many clusters, so it comes after the signatures: the sender owns the coins.
        self.check_diagram(preview, &replaces)?;
        let entry = Entry::new(transaction, (txid, wtxid), fee, arrival.time, height);
        Ok(Admission { entry: Entry { followed: arrival.followed, ..entry }, replaces })
    }

    fn check_form(transaction: &Transaction, size: usize) -> Result<(), MempoolError> {
        if transaction.version != CURRENT_VERSION {
            return Err(MempoolError::UnknownVersion { version: transaction.version });
        }
        if size > MAX_RELAYED_SIZE {
            return Err(MempoolError::TooLarge { size, max: MAX_RELAYED_SIZE });
        }
        match transaction.outputs.iter().enumerate().find(|(_, output)| output.value < DUST_LIMIT) {
            Some((index, output)) => Err(MempoolError::Dust { index, value: output.value, min: DUST_LIMIT }),
            None => Ok(()),
        }
    }

    /// The coins that a transaction spends: from the chain, or from the mempool, as if they were made in the next
    /// block. A **double spend** of a coin that a block has spent is refused here, since the coin is missing.
    pub(super) fn find_coins(
        &self,
        transaction: &Transaction,
        txid: Txid,
        package_parent: Option<&Transaction>,
        chain: &Chain,
    ) -> Result<Vec<Coin>, MempoolError> {
        let height = chain.tip().height.next();
        let parent_txid = package_parent.map(Transaction::txid);

        let mut spent = Vec::with_capacity(transaction.inputs.len());
        let mut missing = Vec::new();
        for input in &transaction.inputs {
            let outpoint = input.outpoint;
            let output = match package_parent {
                Some(parent) if parent_txid == Some(outpoint.txid) => {
                    parent.outputs.get(outpoint.index as usize).copied()
                }
                _ => self.pool.output(&outpoint),
            };
            let unconfirmed = output.map(|output| Coin { output, height, coinbase: false });
            match unconfirmed.map_or_else(|| chain.coin(&outpoint), |coin| Ok(Some(coin)))? {
                Some(coin) => spent.push(coin),
                None => missing.push(outpoint),
            }
        }
        if missing.is_empty() {
            return Ok(spent);
        }

        // Any unspent output shows that the transaction itself has spent the coins.
        for (index, _) in (0u32..).zip(&transaction.outputs) {
            if chain.coin(&OutPoint { txid, index })?.is_some() {
                return Err(MempoolError::AlreadyConfirmed { txid });
            }
        }
        Err(MempoolError::MissingInputs { missing })
    }

    pub(super) fn check_fee(&self, fee: Amount, size: usize, now: Timestamp) -> Result<(), MempoolError> {
        let needed = self.min_fee_rate(now).fee_for(size);
        if fee < needed { Err(MempoolError::FeeTooLow { fee, needed, size }) } else { Ok(()) }
    }

    /// Large clusters are refused, since every change of a cluster costs the time to sort it again.
    fn check_cluster(&self, preview: &Preview) -> Result<(), MempoolError> {
        let max_count = self.policy.max_cluster_count.min(MAX_PLACES);
        let max_size = self.policy.max_cluster_size;
        let (count, size) = (preview.count(), preview.size());
        if count > max_count {
            return Err(MempoolError::ClusterTooMany { count, max: max_count });
        }
        // A single transaction has its own limit.
        if count > 1 && size > max_size {
            return Err(MempoolError::ClusterTooLarge { size, max: max_size });
        }
        Ok(())
    }

    /// Evicts the transactions that pay least until the pool is within its limit; returns them.
    pub(super) fn trim(&mut self, now: Timestamp) -> Vec<Entry> {
        let max = self.policy.max_bytes;
        let mut evicted = Vec::new();
        while self.pool.memory_usage() > max {
            let Some(worst) = self.pool.chunks.last().copied() else {
                break;
            };
            // It is the last chunk of its cluster, so nothing depends on it.
            evicted.extend(self.pool.remove_all(self.pool.chunk_numbers(&worst)));
            let above =
                worst.rate().to_notches_per_kilobyte() + self.policy.incremental_fee_rate.to_notches_per_kilobyte();
            let raised = FeeRate::from_notches_per_kilobyte(above);
            self.floor.raise(raised, now, self.pool.memory_usage(), max);
        }
        evicted
    }

    /// Removes transactions that have waited too long, with their descendants. To be called now and then.
    ///
    /// It stops after the family of transactions with which it reaches `count`.
    pub fn expire(&mut self, count: usize, chain: &Chain) -> Vec<(Txid, RemovalReason)> {
        let mut expired = Vec::new();
        while expired.len() < count
            && let Some(oldest) = self.pool.oldest()
        {
            if chain.median_date().millis_since(oldest.time) <= self.policy.expiry_millis {
                break;
            }
            let family = self.pool.with_descendants([oldest.sequence]);
            expired.extend(self.pool.remove_all(family));
        }
        self.stop_following(&expired);
        ids_of(&expired).into_iter().map(|txid| (txid, RemovalReason::Expired)).collect()
    }
}

pub(super) fn ids_of(entries: &[Entry]) -> Vec<Txid> {
    entries.iter().map(|entry| entry.txid).collect()
}
