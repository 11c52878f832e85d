//! Chains, data directories and payments for the trials.

use std::path::Path;

use serde_json::json;
use tally_node_core::testing::params;
use tally_node_core::testing::{self, lock_of, outputs_of, pay_on, rich_key};
use tally_primitives::address::Address;
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::transaction::{OutPoint, Output};
use tally_rpc::client::ClientError;
use tally_testing::node::{TestNode, somebody};

/// Somebody who pays himself again and again with the same coin. Without a coin he only has blocks mined.
pub struct Payer(Option<(OutPoint, Output)>);

impl Payer {
    /// With a genesis coin.
    pub fn new(number: usize) -> Self {
        Self(Some(testing::allocations(&params())[number]))
    }

    /// With the coin left by earlier payments on a node's chain; without one if it does not answer.
    pub fn found_on(node: &TestNode) -> Option<Self> {
        let rich = Address::new(params().address_prefix.clone(), lock_of(&rich_key()));
        let coins = node.client.address_utxos(std::slice::from_ref(&rich)).ok()?.utxos;
        let allotted: Vec<OutPoint> = testing::allocations(&params()).iter().map(|(outpoint, _)| *outpoint).collect();
        let mut coins = coins.iter().filter(|coin| coin.height.is_some()).map(|coin| {
            let outpoint = OutPoint { txid: coin.txid, index: coin.index };
            (outpoint, Output { value: coin.value, lock: rich.lock })
        });
        Some(Self(coins.find(|(outpoint, _)| !allotted.contains(outpoint))))
    }

    /// Pays once more, and mines a block with the payment. Returns its hash.
    pub fn pay_and_mine(&mut self, node: &TestNode) -> Result<BlockHash, ClientError> {
        let payment = self.0.map(|coin| pay_on(&params(), &coin, 5_000));
        if let Some(payment) = &payment {
            let hex: String = encode::encode(payment).iter().map(|byte| format!("{byte:02x}")).collect();
            match node.client.call::<serde_json::Value>("sendrawtransaction", vec![json!(hex)]) {
                // It may already be in the mempool since before a repair.
                Ok(_) | Err(ClientError::Rpc(_)) => {}
                Err(error) => return Err(error),
            }
        }
        let hashes: Vec<BlockHash> = node.client.call("generatetoaddress", vec![json!(1), json!(somebody())])?;
        self.0 = payment.map(|payment| outputs_of(&payment)[0]);
        Ok(hashes[0])
    }
}

/// Extends a node's chain by blocks with one payment each.
pub fn grow(node: &TestNode, payer: &mut Payer, blocks: u32) {
    for _ in 0..blocks {
        payer.pay_and_mine(node).unwrap_or_else(|error| panic!("{error}\n{}", node.log()));
    }
}

pub fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        let target = to.join(path.file_name().unwrap());
        if path.is_dir() {
            copy(&path, &target);
        } else {
            std::fs::copy(&path, &target).unwrap();
        }
    }
}

/// Copies a data directory for another node, with a new key.
pub fn copy_for_another(from: &Path, to: &Path) {
    copy(from, to);
    // Otherwise the two mistake each other for themselves.
    std::fs::remove_file(to.join("node.key")).unwrap();
}
