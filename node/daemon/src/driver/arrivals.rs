//! When the latest transactions and blocks arrived, and from which peer.
//!
//! The sender of a transaction points to its owner. So only the operator may ask (`getarrivals`), nothing is written to
//! disk, and a node of a public network records only blocks.

use tally_node_core::input::Recent;
use tally_node_core::node::output::{Delivered, Delivery};
use tally_node_core::node::peers::peer::PeerId;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::units::Timestamp;
use tally_rpc::network::Arrival;
use tally_wire::identity::NodeId;

/// This many transactions and as many blocks take about 2 MB.
const KEPT: usize = 5_000;

pub struct Arrivals {
    records_transactions: bool,
    transactions: Recent<Txid, KEPT, Record>,
    blocks: Recent<BlockHash, KEPT, Record>,
}

struct Record {
    date: Timestamp,
    sender: Option<PeerId>,
    identity: Option<NodeId>,
}

impl Arrivals {
    pub fn new(params: &Params) -> Self {
        Self { records_transactions: !is_public(params), transactions: Recent::default(), blocks: Recent::default() }
    }

    /// Only the first delivery counts. `identity` is that of the sender.
    pub fn record(&mut self, delivery: Delivery, identity: Option<NodeId>, date: Timestamp) {
        let record = Record { date, sender: delivery.sender, identity };
        match delivery.item {
            Delivered::Transaction(txid) if self.records_transactions && !self.transactions.contains(&txid) => {
                self.transactions.put(txid, record);
            }
            Delivered::Block(hash) if !self.blocks.contains(&hash) => {
                self.blocks.put(hash, record);
            }
            _ => {}
        }
    }

    /// `id` is a txid or a block hash.
    pub fn find(&self, id: [u8; 32]) -> Option<Arrival> {
        let transaction = self.transactions.get(&Txid::from_bytes(id));
        let record = transaction.or_else(|| self.blocks.get(&BlockHash::from_bytes(id)))?;
        Some(Arrival {
            time_ms: record.date.as_millis(),
            peer: record.sender.map(|peer| peer.0),
            node_id: record.identity.as_ref().map(ToString::to_string),
        })
    }
}

pub fn is_public(params: &Params) -> bool {
    let genesis = params.genesis_hash();
    [Params::mainnet(), Params::testnet()].iter().any(|public| public.genesis_hash() == genesis)
}

#[cfg(test)]
mod tests;
