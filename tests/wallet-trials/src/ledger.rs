//! The truth for all comparisons: every coin and transaction of the chain, read from its blocks.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, MAX_BLOCK_SIZE};
use tally_primitives::encode;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::transaction::{OutPoint, Output};

use crate::node::{Node, nobody, params};

/// Sums are in notches.
#[derive(Debug, Default)]
pub struct Ledger {
    pub coins: BTreeMap<OutPoint, Output>,
    pub transactions: BTreeSet<Txid>,
    /// What was mined to people with wallets.
    pub mined: u64,
    /// What people with wallets paid to those without.
    pub given_away: u64,
    pub fees: u64,
}

impl Ledger {
    pub fn read(node: &Node) -> Ledger {
        let mut ledger = Ledger::default();
        for height in 1..=node.height() {
            let hash = node.call("getblockhash", &[json!(height)]);
            let hex = node.call("getblock", &[hash, json!(0)]);
            let block = encode::decode_hex(hex.as_str().unwrap_or_default(), MAX_BLOCK_SIZE);
            ledger.connect(block.expect("the node answers with a block"));
        }
        ledger
    }

    fn connect(&mut self, block: Block) {
        for (position, transaction) in block.transactions.into_iter().enumerate() {
            let txid = transaction.txid();
            let mut outputs = 0;
            for (index, output) in (0..).zip(transaction.outputs) {
                let value = output.value.to_notches();
                outputs += value;
                match (position, is_with_wallet(&output.lock)) {
                    (0, true) => self.mined += value,
                    (0, false) | (_, true) => {}
                    (_, false) => self.given_away += value,
                }
                self.coins.insert(OutPoint { txid, index }, output);
            }
            if position > 0 {
                let spent = transaction.inputs.iter().filter_map(|input| self.coins.remove(&input.outpoint));
                self.fees += spent.map(|output| output.value.to_notches()).sum::<u64>() - outputs;
            }
            self.transactions.insert(txid);
        }
    }

    pub fn held(&self) -> impl Iterator<Item = (&OutPoint, &Output)> {
        self.coins.iter().filter(|(_, output)| is_with_wallet(&output.lock))
    }

    pub fn at(&self, address: &str) -> u64 {
        let at = |output: &&Output| address_of(output) == address;
        self.coins.values().filter(at).map(|output| output.value.to_notches()).sum()
    }
}

pub fn address_of(output: &Output) -> String {
    Address::new(params().address_prefix, output.lock).to_string()
}

/// People without a wallet have an address of [`nobody`].
fn is_with_wallet(lock: &LockHash) -> bool {
    *lock != nobody(lock.as_bytes()[0]).lock
}
