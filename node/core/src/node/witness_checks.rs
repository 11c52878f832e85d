//! Speed: signatures of submitted transactions, checked on other threads.
//!
//! A wallet may submit hundreds of transactions at once, and checking their signatures takes most of the time. So the
//! driver does that first, while the node goes on. The node remembers the good ones, and [`Node::submit_transaction`]
//! need not check them again.
//!
//! Nothing is decided here: a verdict holds for the coins and the height that it names. If these have changed in the
//! meantime, the node checks the witnesses itself.

use std::collections::BTreeMap;

use tally_consensus::inputs::{InputContext, check_witnesses};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::{Coin, OutPoint, Transaction};
use tally_primitives::units::Amount;

use crate::chain::Chain;
use crate::chain::ids::HashedTransaction;
use crate::node::Node;

#[derive(Debug, Clone)]
pub struct WitnessCheck {
    submitted: HashedTransaction,
    spent: Vec<Coin>,
    context: InputContext,
}

impl WitnessCheck {
    /// Checks IN-04 to IN-07 for several transactions, and returns the good ones. [`Node::submit_transaction`] finds out
    /// which rule the others break.
    pub fn verify(checks: &[WitnessCheck]) -> Vec<VerifiedWitnesses> {
        checks.iter().filter(|check| check.is_good()).cloned().map(VerifiedWitnesses).collect()
    }

    fn is_good(&self) -> bool {
        check_witnesses(&self.submitted.transaction, &self.spent, &self.context).is_ok()
    }
}

/// Witnesses that are good. Only [`WitnessCheck::verify`] makes this.
#[derive(Debug, Clone)]
pub struct VerifiedWitnesses(WitnessCheck);

impl Chain {
    /// Remembers that witnesses are good, as [`Chain::verify_witnesses`] does.
    pub fn note_verified(&self, VerifiedWitnesses(check): &VerifiedWitnesses) {
        self.note_good_witnesses(check.submitted.wtxid, &check.spent, check.context.height);
    }
}

impl Node {
    /// The witnesses that have to be checked. Each transaction may spend outputs of those before it.
    pub fn witness_checks(&self, transactions: &[HashedTransaction]) -> Vec<WitnessCheck> {
        let context = self.chain.input_context(self.chain.tip().height.next());
        let mut earlier = BTreeMap::new();
        let mut checks = Vec::new();
        for submitted in transactions {
            if let Some(spent) = self.coins_spent_by(&submitted.transaction, &earlier)
                && !self.chain.is_verified(&submitted.wtxid, &spent, context.height)
            {
                checks.push(WitnessCheck { submitted: submitted.clone(), spent, context });
            }
            earlier.insert(submitted.txid, submitted.transaction.as_ref());
        }
        checks
    }

    /// The fee that a transaction pays; `None` if some of its coins are unknown or worth less than its outputs.
    pub fn fee_of(&self, transaction: &Transaction) -> Option<Amount> {
        let spent = self.coins_spent_by(transaction, &BTreeMap::new())?;
        let spent = Amount::checked_sum(spent.iter().map(|coin| coin.output.value))?;
        spent.checked_sub(Amount::checked_sum(transaction.outputs.iter().map(|output| output.value))?)
    }

    /// The coins that a transaction spends. Unconfirmed ones count as made in the next block, as in the mempool.
    fn coins_spent_by(&self, transaction: &Transaction, earlier: &BTreeMap<Txid, &Transaction>) -> Option<Vec<Coin>> {
        let height = self.chain.tip().height.next();
        let find = |outpoint: &OutPoint| {
            let made = earlier.get(&outpoint.txid).and_then(|parent| parent.outputs.get(outpoint.index as usize));
            match made.copied().or_else(|| self.mempool.output(outpoint)) {
                Some(output) => Some(Coin { output, height, coinbase: false }),
                // If the store fails, submitting the transaction finds it out.
                None => self.chain.coin(outpoint).ok().flatten(),
            }
        };
        transaction.inputs.iter().map(|input| find(&input.outpoint)).collect()
    }
}

#[cfg(test)]
mod tests;
