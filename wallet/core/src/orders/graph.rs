//! The transactions that matter to the orders: the attempts, their ancestors that are not final, and rivals that spend the same coins.
//!
//! Two transactions *conflict* if no chain can contain both. That is so if two different transactions, among them and their ancestors, spend one coin.
//! An ancestor that is not stored proves nothing, so a gap in the graph can delay a payment, but never double it.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Height;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Graph(pub BTreeMap<Txid, Stored>);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stored {
    #[serde(with = "in_hex")]
    pub transaction: Transaction,
    /// The newest block whose reward it spends, if that block was not final.
    pub reward: Option<(Height, BlockHash)>,
}

impl From<Transaction> for Stored {
    fn from(transaction: Transaction) -> Stored {
        Stored { transaction, reward: None }
    }
}

/// The transaction that spends each coin.
pub(super) type Spends = BTreeMap<OutPoint, Txid>;

pub(super) fn inputs(transaction: &Transaction) -> Vec<OutPoint> {
    transaction.inputs.iter().map(|input| input.outpoint).collect()
}

impl Graph {
    pub fn get(&self, txid: &Txid) -> Option<&Transaction> {
        self.0.get(txid).map(|stored| &stored.transaction)
    }

    pub fn contains(&self, txid: &Txid) -> bool {
        self.0.contains_key(txid)
    }

    pub(crate) fn insert(&mut self, transaction: Transaction) {
        self.extend([transaction.into()]);
    }

    /// Adds transactions, or replaces their signatures.
    pub(super) fn extend(&mut self, transactions: impl IntoIterator<Item = Stored>) {
        for Stored { transaction, reward } in transactions {
            let txid = transaction.txid();
            let reward = reward.or_else(|| self.0.get(&txid)?.reward);
            self.0.insert(txid, Stored { transaction, reward });
        }
    }

    /// The coins that a transaction spends; none if it is not stored.
    pub fn inputs(&self, txid: &Txid) -> impl Iterator<Item = OutPoint> + use<'_> {
        self.get(txid).into_iter().flat_map(|transaction| &transaction.inputs).map(|input| input.outpoint)
    }

    /// These transactions and their ancestors, parents first. The search ends at those that are not stored, and at those that it should `skip`.
    pub(super) fn lineage(&self, txids: &[Txid], skip: &dyn Fn(&Txid) -> bool) -> Vec<Txid> {
        let (mut ordered, mut seen) = (Vec::new(), BTreeSet::new());
        let mut open: Vec<(Txid, bool)> = txids.iter().rev().map(|txid| (*txid, false)).collect();
        while let Some((txid, are_parents_done)) = open.pop() {
            if are_parents_done {
                ordered.push(txid);
            } else if self.contains(&txid) && !skip(&txid) && seen.insert(txid) {
                open.push((txid, true));
                open.extend(self.inputs(&txid).map(|coin| (coin.txid, false)));
            }
        }
        ordered
    }

    pub(super) fn spends(&self, txids: &[Txid]) -> Spends {
        let mut spends = Spends::new();
        for txid in txids {
            spends.extend(self.inputs(txid).map(|coin| (coin, *txid)));
        }
        spends
    }

    /// What a transaction and all its ancestors spend.
    pub(super) fn all_spends(&self, txid: Txid) -> Spends {
        self.spends(&self.lineage(&[txid], &|_| false))
    }

    /// Whether every new transaction that spends `coin` conflicts with the one that has [`Graph::all_spends`] `old`.
    pub(super) fn excludes(&self, coin: &OutPoint, old: &Spends) -> bool {
        let has_other_spender = |(coin, by): (&OutPoint, &Txid)| old.get(coin).is_some_and(|other| other != by);
        old.contains_key(coin) || self.all_spends(coin.txid).iter().any(has_other_spender)
    }
}

/// These transactions, and all among `spends` that descend from them.
pub(super) fn with_descendants(mut open: Vec<Txid>, spends: &Spends) -> BTreeSet<Txid> {
    let mut found = BTreeSet::new();
    while let Some(txid) = open.pop() {
        if found.insert(txid) {
            let outputs = OutPoint { txid, index: 0 }..=OutPoint { txid, index: u32::MAX };
            open.extend(spends.range(outputs).map(|(_, child)| *child));
        }
    }
    found
}

/// A transaction in a file of JSON.
pub mod in_hex {
    use serde::de::Error;
    use serde::{Deserialize, Deserializer, Serializer};
    use tally_primitives::encode;
    use tally_primitives::transaction::{MAX_ENCODED_SIZE, Transaction};

    pub fn serialize<S: Serializer>(transaction: &Transaction, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&const_hex::encode(encode::encode(transaction)))
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Transaction, D::Error> {
        encode::decode_hex(&String::deserialize(deserializer)?, MAX_ENCODED_SIZE).map_err(D::Error::custom)
    }
}
