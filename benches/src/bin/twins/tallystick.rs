//! The chain for our nodes, on a network like devnet.

use std::collections::BTreeMap;
use std::sync::Arc;

use tally_benches::payments::{Payment, Signer};
use tally_benches::tools::Failure;
use tally_node_core::testing::BlockBuilder;
use tally_primitives::block::Header;
use tally_primitives::encode;
use tally_primitives::params::Params;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};

use crate::ledger::{GENESIS_TIME, Ledger};
use crate::plan::{self, Plan};

/// Devnet with the maturity of Bitcoin's regtest network. Target, subsidy and halvings are equal already.
pub fn params() -> Params {
    Params { coinbase_maturity: plan::MATURITY, ..Params::new("twins", GENESIS_TIME) }
}

#[derive(Clone)]
pub struct Tallystick {
    params: Arc<Params>,
    tip: Header,
    height: Height,
    signer: Signer,
}

impl Tallystick {
    pub fn new(params: Params) -> Tallystick {
        let tip = params.genesis().header;
        let signer = Signer { genesis: params.genesis_hash(), places: BTreeMap::new() };
        Tallystick { params: Arc::new(params), tip, height: Height::GENESIS, signer }
    }
}

impl Ledger for Tallystick {
    type Transaction = Transaction;

    fn sign(&mut self, plan: &Plan, payment: &Payment) -> Result<Transaction, Failure> {
        self.signer.sign(&plan.coins, payment)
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
        self.signer.places.extend(coin.map(|coin| (coin, place)));
        (self.tip, self.height) = (block.header, height);
        block.to_bytes()
    }
}
