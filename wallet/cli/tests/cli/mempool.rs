//! The mempool of the imitated node: ancestors, descendants, and replacement by the rules of real nodes (`node/core/src/mempool/replace.rs`).

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, FeeRate, Height};
use tally_rpc::error::{RpcError, VERIFY_REJECTED};
use tally_rpc::mempool::{EntryFees, MempoolEntry};

use super::node::Ledger;

impl Ledger {
    pub fn mempool_entry(&self, txid: &Txid) -> Result<Value, RpcError> {
        let not_waiting = || RpcError::not_found(format!("{txid} is not in the mempool"));
        let transaction = self.mempool.get(txid).ok_or_else(not_waiting)?;
        let (ancestors, descendants) = (self.ancestors(*txid), self.descendants(*txid));
        let size = |family: &BTreeSet<Txid>| family.iter().map(|txid| self.mempool[txid].encoded_size() as u64).sum();
        let fee = |family: &BTreeSet<Txid>| Amount::checked_sum(family.iter().map(|txid| self.fee(*txid))).unwrap();
        let parents = transaction.inputs.iter().map(|input| input.outpoint.txid);
        let own = self.fee(*txid);
        Ok(json!(MempoolEntry {
            vsize: transaction.encoded_size() as u64,
            time: 1,
            height: Height::new(1),
            descendantcount: descendants.len() as u64,
            descendantsize: size(&descendants),
            ancestorcount: ancestors.len() as u64,
            ancestorsize: size(&ancestors),
            chunksize: size(&ancestors),
            wtxid: transaction.wtxid(),
            fees: EntryFees {
                base: own,
                modified: own,
                ancestor: fee(&ancestors),
                descendant: fee(&descendants),
                chunk: fee(&ancestors),
            },
            depends: parents.filter(|parent| self.mempool.contains_key(parent)).collect(),
            spentby: Vec::new(),
            bip125_replaceable: true,
        }))
    }

    /// The transaction and everything unconfirmed that it depends on.
    fn ancestors(&self, txid: Txid) -> BTreeSet<Txid> {
        let parents = self.mempool[&txid].inputs.iter().map(|input| input.outpoint.txid);
        let waiting: Vec<Txid> = parents.filter(|parent| self.mempool.contains_key(parent)).collect();
        waiting.into_iter().flat_map(|parent| self.ancestors(parent)).chain([txid]).collect()
    }

    /// The transaction and everything that depends on it.
    fn descendants(&self, txid: Txid) -> BTreeSet<Txid> {
        let spends = |(_, transaction): &(&Txid, &Transaction)| {
            transaction.inputs.iter().any(|input| input.outpoint.txid == txid)
        };
        let children: Vec<Txid> = self.mempool.iter().filter(spends).map(|(child, _)| *child).collect();
        children.into_iter().flat_map(|child| self.descendants(child)).chain([txid]).collect()
    }

    /// Removes the transactions that spend the same coins, if the new one pays enough for that.
    pub fn replace(&mut self, transaction: &Transaction, fee: Amount) -> Result<(), RpcError> {
        let outpoints: Vec<_> = transaction.inputs.iter().map(|input| input.outpoint).collect();
        let conflicts = self.coins.iter().filter(|coin| outpoints.contains(&coin.outpoint));
        let conflicts: BTreeSet<Txid> = conflicts.filter_map(|coin| coin.spent_by).collect();
        let thrown_out: BTreeSet<Txid> = conflicts.iter().flat_map(|txid| self.descendants(*txid)).collect();
        let size = transaction.encoded_size();
        let least =
            thrown_out.iter().map(|txid| self.fee(*txid)).chain([FeeRate::from_notches_per_byte(1).fee_for(size)]);
        let rate_of = |txid: &Txid| FeeRate::of(self.fee(*txid), self.mempool[txid].encoded_size());
        let is_better = conflicts.iter().all(|txid| FeeRate::of(fee, size) > rate_of(txid));
        if !conflicts.is_empty() && (fee < Amount::checked_sum(least).unwrap() || !is_better) {
            return Err(RpcError::new(VERIFY_REJECTED, "the replacement pays too little"));
        }
        assert!(outpoints.iter().all(|outpoint| !thrown_out.contains(&outpoint.txid)), "it spends what it throws out");
        self.mempool.retain(|txid, _| !thrown_out.contains(txid));
        self.coins.retain(|coin| !thrown_out.contains(&coin.outpoint.txid));
        for coin in &mut self.coins {
            coin.spent_by = coin.spent_by.filter(|by| !thrown_out.contains(by));
        }
        Ok(())
    }
}
