//! Double spends, and how one replaces the other (replace-by-fee).
//!
//! Two transactions that spend the same coin cannot both be confirmed. The mempool keeps the first, unless the second
//! makes miners richer: it must pay more in total than everything that it throws out, and be worth more to a miner
//! however much room is left in the block. The second rule compares the clusters before and after the change, which is
//! why they are built here ([`Preview`]).

use std::collections::BTreeSet;

use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Amount;

use crate::mempool::Mempool;
use crate::mempool::cluster::{self, Cluster, FeeFrac, Member, improves};
use crate::mempool::error::MempoolError;
use crate::mempool::pool::Entry;

pub(super) struct Preview {
    before: Vec<FeeFrac>,
    /// What is left of them without the replaced transactions and without the new cluster.
    others: Vec<Vec<Member>>,
    /// The groups that the transaction would join to one cluster.
    parts: Vec<Vec<Member>>,
    parents: Vec<u64>,
    new: Member,
}

impl Preview {
    pub(super) fn count(&self) -> usize {
        self.parts.iter().map(Vec::len).sum::<usize>() + 1
    }

    pub(super) fn size(&self) -> usize {
        self.parts.iter().flatten().chain([&self.new]).map(|member| member.size as usize).sum()
    }

    /// Whether a miner earns more after the change, however much room is left in the block.
    fn improves(self) -> bool {
        let mut after = chunks_of(&Cluster::of(&cluster::joined(&self.parts, self.new, &self.parents)));
        after.extend(self.others.iter().flat_map(|members| chunks_of(&Cluster::of(members))));
        improves(self.before, after)
    }
}

fn chunks_of(cluster: &Cluster) -> Vec<FeeFrac> {
    cluster.chunks.iter().map(|chunk| (chunk.fee, chunk.size)).collect()
}

impl Mempool {
    pub(super) fn preview(
        &self,
        transaction: &Transaction,
        fee: Amount,
        size: usize,
        replaces: &BTreeSet<u64>,
    ) -> Preview {
        let parents = self.pool.parents_of(transaction);
        let new = Member::new(u64::MAX, fee, size);
        let mut preview = Preview { before: Vec::new(), others: Vec::new(), parts: Vec::new(), parents, new };
        let replaced: Vec<u64> = replaces.iter().copied().collect();
        let mut changed = self.pool.clusters_of(&preview.parents);
        changed.extend(self.pool.clusters_of(&replaced));
        for number in changed {
            let members = match self.pool.clusters.get(&number) {
                Some(cluster) => {
                    preview.before.extend(chunks_of(cluster));
                    cluster.members.clone()
                }
                None => {
                    let alone = self.pool.entry(number).map(Entry::as_member);
                    preview.before.extend(alone.iter().map(|member| (member.fee, member.size)));
                    alone.into_iter().collect()
                }
            };
            if replaces.is_empty() {
                preview.parts.push(members);
                continue;
            }
            for group in cluster::apart(&members, |number| !replaces.contains(&number)) {
                let is_joined = group.iter().any(|member| preview.parents.contains(&member.id));
                if is_joined { preview.parts.push(group) } else { preview.others.push(group) }
            }
        }
        preview
    }

    /// Finds the transactions that spend the same coins, with their descendants: they would have to leave. The new one
    /// must pay as much as all of them together, and for its own relay on top. Otherwise somebody could fill the network
    /// with replacements for nearly nothing.
    pub(super) fn check_replacement(
        &self,
        transaction: &Transaction,
        fee: Amount,
        size: usize,
    ) -> Result<BTreeSet<u64>, MempoolError> {
        let conflicts = transaction.inputs.iter().filter_map(|input| self.pool.spenders.get(&input.outpoint));
        let conflicts: BTreeSet<u64> = conflicts.copied().collect();
        if conflicts.is_empty() {
            return Ok(conflicts);
        }
        let replaces = self.pool.with_descendants(conflicts.iter().copied());
        let (count, max) = (replaces.len(), self.policy.max_replaced);
        if count > max {
            return Err(MempoolError::ReplacesTooMany { count, max });
        }
        let ancestors = self.pool.with_ancestors(self.pool.parents_of(transaction));
        if let Some(conflict) = self.pool.txids(ancestors.intersection(&replaces).copied()).first() {
            return Err(MempoolError::SpendsReplaced { conflict: *conflict });
        }
        let needed = self.replacement_fee(replaces.iter().filter_map(|number| self.pool.entry(*number)), size);
        match self.first_of(&conflicts) {
            Some(conflict) if fee < needed => Err(MempoolError::ReplacementTooCheap { conflict, fee, needed }),
            _ => Ok(replaces),
        }
    }

    /// The lowest fee with which `size` bytes may replace these entries.
    pub(super) fn replacement_fee<'a>(&self, replaced: impl Iterator<Item = &'a Entry>, size: usize) -> Amount {
        let for_relay = self.policy.incremental_fee_rate.fee_for(size);
        let fees = replaced.map(|entry| entry.fee).chain([for_relay]);
        Amount::checked_sum(fees).unwrap_or(Amount::from_notches(u64::MAX))
    }

    /// It must also be better for a miner with little room in the block, as fee-rate diagrams show.
    pub(super) fn check_diagram(&self, preview: Preview, replaces: &BTreeSet<u64>) -> Result<(), MempoolError> {
        match self.first_of(replaces) {
            Some(conflict) if !preview.improves() => Err(MempoolError::ReplacementNotBetter { conflict }),
            _ => Ok(()),
        }
    }

    fn first_of(&self, numbers: &BTreeSet<u64>) -> Option<Txid> {
        self.pool.txids(numbers.first().copied()).first().copied()
    }
}
