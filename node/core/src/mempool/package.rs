//! A *package*: one parent with one child, judged by their common fee rate.
//!
//! Child pays for parent (CPFP) is needed most when the mempool is full. But then the parent alone is refused for its
//! fee, and the child alone for its missing parent. In a package, the parent is exempt from the minimum fee rate. All
//! other rules apply to each of the two.

use std::sync::Arc;

use tally_consensus::inputs::check_amounts;
use tally_consensus::transaction::check_loose_transaction;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Timestamp};

use crate::chain::Chain;
use crate::mempool::accept::{Admission, Arrival, Origin, ids_of};
use crate::mempool::{Accepted, Entry, Mempool, MempoolError};

#[derive(Debug, Clone)]
pub struct Package {
    parent: Arc<Transaction>,
    child: Arc<Transaction>,
}

impl Package {
    /// `None` unless the child spends from the parent.
    pub fn new(parent: Arc<Transaction>, child: Arc<Transaction>) -> Option<Self> {
        let txid = parent.txid();
        child.inputs.iter().any(|input| input.outpoint.txid == txid).then_some(Self { parent, child })
    }

    fn size(&self) -> usize {
        self.parent.encoded_size() + self.child.encoded_size()
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AcceptedPackage {
    pub parent: Accepted,
    /// Also lists the transactions that were evicted to make room for both.
    pub child: Accepted,
}

/// The two may come from different peers, so it matters which one is at fault.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PackageError {
    #[error("the parent is refused: {0}")]
    Parent(MempoolError),
    /// Also if the two pay too little together: another child may pay more.
    #[error("the child is refused: {0}")]
    Child(MempoolError),
}

impl Mempool {
    /// Accepts both transactions, or neither.
    pub fn accept_package(
        &mut self,
        package: &Package,
        chain: &Chain,
        now: Timestamp,
    ) -> Result<AcceptedPackage, PackageError> {
        let fee = self.package_fee(package, chain)?;
        self.check_fee(fee, package.size(), now).map_err(PackageError::Child)?;

        let arrival = Arrival { origin: Origin::PackageParent, ..Arrival::new(chain, now) };
        let parent = self.examine(package.parent.clone(), chain, &arrival).map_err(PackageError::Parent)?;
        let mut displaced = Vec::new();
        let parent = self.insert_on_trial(parent, &mut displaced);

        match self.add_child(package, fee, &mut displaced, chain, now) {
            Ok(child) => {
                // The list has what the parent has replaced, then what the child has, and then the evicted.
                let (by_parent, rest) = displaced.split_at(parent.replaced.len());
                self.note_arrival(&parent.txid, by_parent);
                self.note_arrival(&child.txid, &rest[..child.replaced.len()]);
                self.note_displaced(&displaced);
                Ok(AcceptedPackage { parent, child })
            }
            Err(error) => {
                let txids = [parent.txid, package.child.txid()];
                self.pool.remove_all(self.pool.with_descendants(self.pool.number(&parent.txid)));
                self.restore(displaced.into_iter().filter(|entry| !txids.contains(&entry.txid)));
                Err(PackageError::Child(error))
            }
        }
    }

    /// The fee of both together. No signature is checked before that is known to be enough.
    fn package_fee(&self, package: &Package, chain: &Chain) -> Result<Amount, PackageError> {
        if !self.is_in_step(chain) {
            return Err(PackageError::Parent(MempoolError::ReorgUnderway));
        }

        let height = chain.tip().height.next();
        let fee_of = |transaction: &Transaction, parent: Option<&Transaction>| -> Result<Amount, MempoolError> {
            check_loose_transaction(transaction)?;
            let spent = self.find_coins(transaction, transaction.txid(), parent, chain)?;
            Ok(check_amounts(transaction, &spent, &chain.input_context(height))?)
        };

        let parent = fee_of(&package.parent, None).map_err(PackageError::Parent)?;
        let child = fee_of(&package.child, Some(&package.parent)).map_err(PackageError::Child)?;
        Ok(parent.checked_add(child).unwrap_or(Amount::MAX_SUPPLY))
    }

    /// Adds the child to its parent, and makes room for both. After an error, the caller undoes the changes.
    fn add_child(
        &mut self,
        package: &Package,
        fee: Amount,
        displaced: &mut Vec<Entry>,
        chain: &Chain,
        now: Timestamp,
    ) -> Result<Accepted, MempoolError> {
        let child = self.examine(package.child.clone(), chain, &Arrival::new(chain, now))?;
        let mut child = self.insert_on_trial(child, displaced);

        // Otherwise a child could be replaced again and again, and bring a new parent each time for the same fee.
        if let Some(conflict) = displaced.first() {
            let needed = self.replacement_fee(displaced.iter(), package.size());
            if fee < needed {
                return Err(MempoolError::ReplacementTooCheap { conflict: conflict.txid, fee, needed });
            }
        }

        let evicted = self.trim(now);
        child.evicted = ids_of(&evicted);
        displaced.extend(evicted);
        if !self.pool.contains(&child.txid) {
            return Err(MempoolError::Full { min_fee_rate: self.min_fee_rate(now) });
        }
        Ok(child)
    }

    /// Inserts an entry, and keeps the entries that it replaces, so that they can be restored.
    fn insert_on_trial(&mut self, admission: Admission, displaced: &mut Vec<Entry>) -> Accepted {
        let accepted = self.result_of(&admission);
        displaced.extend(self.pool.remove_all(admission.replaces));
        self.pool.insert(admission.entry);
        accepted
    }
}
