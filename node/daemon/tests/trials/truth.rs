//! All answers of a node about its chain, to compare nodes.

use serde_json::{Value, json};
use tally_node_core::testing::params;
use tally_node_core::testing::{lock_of, rich_key};
use tally_primitives::address::Address;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Amount, Height};
use tally_rpc::client::ClientError;
use tally_testing::node::{TestNode, somebody};

/// One node's answers.
#[derive(Debug, PartialEq)]
pub struct Truth {
    pub tip: BlockHash,
    pub height: Height,
    /// Number of coins, their sum, and the hash of their set.
    pub coins: (u64, Amount, String),
    /// Each block in hex, from genesis.
    blocks: Vec<Value>,
    /// The coins that each block's transactions spent.
    details: Vec<Value>,
    /// The participants' coins and histories.
    addresses: Vec<Value>,
}

impl Truth {
    /// Asks a node for everything.
    pub fn of(node: &TestNode) -> Result<Self, ClientError> {
        let client = &node.client;
        let (tip, height) = (client.best_block_hash()?, client.block_count()?);
        let coins = client.tx_out_set_info()?;
        let (mut blocks, mut details) = (Vec::new(), Vec::new());
        for height in 0..=height.get() {
            let hash = client.block_hash(Height::new(height))?;
            blocks.push(client.call("getblock", vec![json!(hash), json!(0)])?);
            let mut detail: Value = client.call("getblock", vec![json!(hash), json!(2)])?;
            // This depends on the moment, not on the block.
            detail["confirmations"] = Value::Null;
            details.push(detail);
        }
        let rich = Address::new(params().address_prefix.clone(), lock_of(&rich_key()));
        let mut addresses = Vec::new();
        for address in [rich, somebody()] {
            for method in ["getaddressutxos", "getaddresshistory"] {
                let answer: Value = client.call(method, vec![json!({ "addresses": [address] })])?;
                addresses.push(confirmed(answer));
            }
        }
        let coins = (coins.txouts, coins.total_amount, coins.hash_serialized);
        Ok(Self { tip, height, coins, blocks, details, addresses })
    }

    /// The first answer that differs from another node's; `None` if all are the same.
    pub fn difference(&self, other: &Self) -> Option<String> {
        if (self.tip, self.height) != (other.tip, other.height) {
            return Some(format!("the tip is {} {}", other.height.get(), other.tip));
        }
        if self.coins != other.coins {
            return Some(format!("the coins are {:?}, not {:?}", other.coins, self.coins));
        }
        for (height, (ours, theirs)) in self.blocks.iter().zip(&other.blocks).enumerate() {
            if ours != theirs {
                return Some(format!("block {height} is another one"));
            }
        }
        for (height, (ours, theirs)) in self.details.iter().zip(&other.details).enumerate() {
            if ours != theirs {
                return Some(format!("block {height} is told in another way: {theirs}"));
            }
        }
        (self.addresses != other.addresses).then(|| "coins or histories of an address differ".to_owned())
    }
}

/// The part of an answer about addresses that depends on the chain only: mempools differ.
fn confirmed(mut answer: Value) -> Value {
    for list in ["utxos", "transactions"] {
        if let Some(entries) = answer[list].as_array_mut() {
            entries.retain(|entry| !entry["height"].is_null());
            entries.iter_mut().for_each(|entry| {
                entry["spent_by"] = Value::Null;
                entry["confirmations"] = Value::Null;
            });
        }
    }
    answer
}
