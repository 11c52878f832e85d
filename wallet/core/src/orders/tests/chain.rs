//! The truth of a small world: every transaction that anybody may sign, and sets of them. This file knows nothing of the wallet.

use std::collections::{BTreeSet, HashMap};

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

/// The number of a transaction. It also stands for the transaction's only coin.
pub type Id = usize;
pub type Set = BTreeSet<Id>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Signer {
    Wallet,
    /// A co-signer, or another copy of the wallet.
    Other,
    Payer,
}

#[derive(Debug)]
pub struct Known {
    /// Such as `rent(a+b)`, which spends `a` and `b`.
    pub name: String,
    pub inputs: Vec<Id>,
    pub payee: Option<u8>,
    pub signer: Signer,
    pub pays_wallet: bool,
    /// Itself and all its ancestors.
    pub lineage: Set,
    pub transaction: Transaction,
    pub txid: Txid,
}

#[derive(Debug, Default)]
pub struct Universe {
    pub all: Vec<Known>,
    by_name: HashMap<String, Id>,
    pub by_txid: HashMap<Txid, Id>,
}

pub const AMOUNT: Amount = Amount::from_notches(1_000);

pub fn lock_of(payee: u8) -> LockHash {
    LockHash::from_bytes([payee; 32])
}

impl Universe {
    pub fn make(&mut self, label: &str, inputs: &[Id], payee: Option<u8>, signer: Signer, pays_wallet: bool) -> Id {
        let names: Vec<&str> = inputs.iter().map(|input| self.all[*input].name.as_str()).collect();
        let name = if inputs.is_empty() { label.to_owned() } else { format!("{label}({})", names.join("+")) };
        if let Some(id) = self.by_name.get(&name) {
            return *id;
        }
        let witness = Witness { policy: SpendingPolicy::Older(1), signatures: Vec::new(), preimages: Vec::new() };
        let input = |id: &Id| Input { outpoint: self.coin(*id), witness: witness.clone() };
        let outputs =
            [0].into_iter().chain(payee).map(|payee| Output { value: AMOUNT, lock: lock_of(payee) }).collect();
        let transaction =
            Transaction { version: 1, inputs: inputs.iter().map(input).collect(), outputs, memo: label.into() };
        let (id, txid) = (self.all.len(), transaction.txid());
        let lineage = inputs.iter().flat_map(|input| &self.all[*input].lineage).copied().chain([id]).collect();
        self.by_name.insert(name.clone(), id);
        self.by_txid.insert(txid, id);
        self.all.push(Known { name, inputs: inputs.to_vec(), payee, signer, pays_wallet, lineage, transaction, txid });
        id
    }

    /// A transaction that pays a recipient far less than any order.
    pub fn make_tip(&mut self, coin: Id, to: u8) -> Id {
        let id = self.make("tip", &[coin], None, Signer::Other, true);
        self.add_tip(id, to);
        id
    }

    /// Call this before anything spends from the transaction, because its txid changes.
    pub fn add_tip(&mut self, id: Id, to: u8) {
        let tip = &mut self.all[id];
        tip.transaction.outputs.resize(2, Output { value: Amount::from_notches(1), lock: lock_of(to) });
        tip.txid = tip.transaction.txid();
        self.by_txid.insert(tip.txid, id);
    }

    pub fn coin(&self, id: Id) -> OutPoint {
        OutPoint { txid: self.all[id].txid, index: 0 }
    }

    /// Whether no coin is spent twice.
    pub fn is_consistent(&self, set: &Set) -> bool {
        let mut spent = Set::new();
        set.iter().flat_map(|id| &self.all[*id].inputs).all(|coin| spent.insert(*coin))
    }

    pub fn fits(&self, id: Id, set: &Set) -> bool {
        self.is_consistent(&(set | &self.all[id].lineage))
    }

    /// Adds a transaction with its ancestors, and evicts everything that conflicts with them.
    pub fn put(&self, set: &Set, new: Id) -> Set {
        let lineage = &self.all[new].lineage;
        set.iter().filter(|id| self.fits(**id, lineage)).chain(lineage).copied().collect()
    }

    /// Removes transactions with their descendants.
    pub fn remove(&self, set: &Set, gone: &Set) -> Set {
        set.iter().filter(|id| self.all[**id].lineage.is_disjoint(gone)).copied().collect()
    }

    pub fn spender(&self, set: &Set, coin: Id) -> Option<Id> {
        set.iter().find(|id| self.all[**id].inputs.contains(&coin)).copied()
    }

    /// The wallet's unspent coins.
    pub fn coins(&self, set: &Set) -> Set {
        set.iter().filter(|id| self.all[**id].pays_wallet && self.spender(set, **id).is_none()).copied().collect()
    }

    pub fn count(&self, set: &Set, payee: u8) -> usize {
        set.iter().filter(|id| self.all[**id].payee == Some(payee)).count()
    }

    /// Any signed transaction can come back at any time, and a reorganisation can undo everything that is not final.
    pub fn moves(&self, network: &Network, signed: &Set) -> Vec<(&'static str, Id, Network)> {
        let Network { last, chain, pool } = network;
        let mut moves = Vec::new();
        let mut add = |verb, id, last: &Set, chain: Set, pool: Set| {
            moves.push((verb, id, Network { last: last.clone(), chain, pool }))
        };
        for id in signed.difference(last).copied() {
            let one = Set::from([id]);
            if chain.contains(&id) {
                add("a reorganisation removes", id, last, self.remove(chain, &one), self.remove(pool, &one));
                add("100 blocks bury", id, &(last | &self.all[id].lineage), chain.clone(), pool.clone());
            } else if self.fits(id, chain) {
                add("a miner confirms", id, last, self.put(chain, id), self.put(pool, id));
                match pool.contains(&id) {
                    true => add("the node forgets", id, last, chain.clone(), self.remove(pool, &one)),
                    false => add("the node receives", id, last, chain.clone(), self.put(pool, id)),
                }
            }
        }
        moves
    }
}

/// Each set includes the one before.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Network {
    /// The transactions in final blocks.
    pub last: Set,
    pub chain: Set,
    pub pool: Set,
}

impl Network {
    pub fn all_final(set: &Set) -> Network {
        Network { last: set.clone(), chain: set.clone(), pool: set.clone() }
    }
}
