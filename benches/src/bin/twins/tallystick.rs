//! The chain for our nodes, on a network like devnet.

use std::collections::BTreeMap;
use std::sync::Arc;

use tally_benches::tools::Failure;
use tally_node_core::testing::{self, BlockBuilder};
use tally_primitives::block::Header;
use tally_primitives::encode;
use tally_primitives::params::Params;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

use crate::ledger::{GENESIS_TIME, Ledger};
use crate::plan::{self, Coin, Payment, Plan};

/// Devnet with the maturity of Bitcoin's regtest network. Target, subsidy and halvings are equal already.
pub fn params() -> Params {
    Params { coinbase_maturity: plan::MATURITY, ..Params::new("twins", GENESIS_TIME) }
}

#[derive(Clone)]
pub struct Tallystick {
    params: Arc<Params>,
    tip: Header,
    height: Height,
    /// Where the coins of the plan are.
    places: BTreeMap<usize, OutPoint>,
}

impl Tallystick {
    pub fn new(params: Params) -> Tallystick {
        let tip = params.genesis().header;
        Tallystick { params: Arc::new(params), tip, height: Height::GENESIS, places: BTreeMap::new() }
    }
}

fn output(coin: &Coin) -> Output {
    Output { value: Amount::from_notches(coin.value), lock: testing::lock_of(&testing::key(coin.key)) }
}

impl Ledger for Tallystick {
    type Transaction = Transaction;

    fn sign(&mut self, plan: &Plan, payment: &Payment) -> Result<Transaction, Failure> {
        let keys: Vec<_> = payment.inputs.iter().map(|coin| testing::key(plan.coins[*coin].key)).collect();
        let mut inputs = Vec::new();
        for (coin, key) in payment.inputs.iter().zip(&keys) {
            let policy = SpendingPolicy::Key(key.public_key());
            inputs.push(Input {
                outpoint: self.places.remove(coin).ok_or("the plan spends a coin twice")?,
                witness: Witness { policy, signatures: Vec::new(), preimages: Vec::new() },
            });
        }
        let outputs = plan.coins[payment.outputs.clone()].iter().map(output).collect();
        let mut transaction = Transaction { version: CURRENT_VERSION, inputs, outputs, memo: Vec::new() };
        let spent: Vec<Output> = payment.inputs.iter().map(|coin| output(&plan.coins[*coin])).collect();
        let message = transaction.sighash(&self.params.genesis_hash(), &spent);
        for (input, key) in transaction.inputs.iter_mut().zip(&keys) {
            input.witness.signatures = vec![key.sign(&message)];
        }
        let txid = transaction.txid();
        self.places.extend(payment.outputs.clone().zip((0..).map(|index| OutPoint { txid, index })));
        Ok(transaction)
    }

    fn encode(transaction: &Transaction) -> Vec<u8> {
        encode::encode(transaction)
    }

    fn extend(&mut self, transactions: Vec<Transaction>) -> Vec<u8> {
        let height = self.height.next();
        let (claim, coin) = plan::coinbase(height.get());
        let builder = BlockBuilder::on(&self.params, &self.tip, self.height).claim(Amount::from_notches(claim));
        let block = transactions.into_iter().fold(builder, BlockBuilder::with).build();
        let place = OutPoint { txid: block.transactions[0].txid(), index: 0 };
        self.places.extend(coin.map(|coin| (coin, place)));
        (self.tip, self.height) = (block.header, height);
        block.to_bytes()
    }
}
