//! Looks for transactions on every node of a local testnet. In a split, only one side may have a payment.

use std::collections::BTreeSet;

use tally_local::testnet::LocalNode;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::units::Height;
use tally_rpc::chain::BlockTransactions;
use tally_rpc::client::{Auth, Client};
use tally_rpc::cookie_scope::CookieScope;

use super::{Endpoint, LocalTestnet, Nodes, Result, RpcNodes, known, unless_refused};
use crate::events::EventSink;

pub struct TestnetSearch {
    /// In the chain or the mempool of some node.
    pub found: BTreeSet<Txid>,
    /// Whether the nodes that have answered have all history.
    pub has_all_history: bool,
    /// The names of the nodes that are down, do not answer, or are still loading their mempools.
    pub silent_nodes: Vec<String>,
}

impl TestnetSearch {
    /// Whether no node has what the search has not found.
    pub fn is_complete(&self) -> bool {
        self.has_all_history && self.silent_nodes.is_empty()
    }

    /// Returns whether the node has loaded its mempool.
    fn ask(&mut self, node: &mut Nodes, wanted: &BTreeSet<Txid>, former_tips: &BTreeSet<BlockHash>) -> Result<bool> {
        let chain = node.ask(Client::blockchain_info)?;
        let is_pruned = chain.pruneheight.is_some_and(|first| first != Height::GENESIS);
        self.has_all_history &= chain.snapshot.is_none() && !is_pruned;
        let is_loaded = node.ask(Client::mempool_info)?.loaded;

        for txid in wanted {
            if !self.found.contains(txid) && known(node.raw_transaction(txid))?.is_some() {
                self.found.insert(*txid);
            }
        }
        for tip in former_tips {
            self.add_dropped_blocks(node, *tip)?;
        }
        Ok(is_loaded)
    }

    /// Adds the transactions of the blocks up to `tip` that are not in the node's active chain.
    fn add_dropped_blocks(&mut self, node: &mut Nodes, tip: BlockHash) -> Result<()> {
        let mut next = Some(tip);
        // After a split, only the nodes of one side have these blocks.
        while let Some(hash) = next
            && let Some(block) = unless_refused(node.ask(|client| client.block(&hash)))?
            && block.header.confirmations < 0
        {
            if let BlockTransactions::Ids(txids) = block.tx {
                self.found.extend(txids);
            }
            next = block.header.previousblockhash;
        }
        Ok(())
    }
}

/// The blocks up to the `former_tips` count too, even if a reorg has dropped them.
pub fn search_testnet(
    testnet: &LocalTestnet,
    params: &Params,
    events: &EventSink,
    wanted: &BTreeSet<Txid>,
    former_tips: &BTreeSet<BlockHash>,
) -> TestnetSearch {
    let count = testnet.node_count();
    let mut search = TestnetSearch {
        found: BTreeSet::new(),
        has_all_history: count.is_some(),
        silent_nodes: (1..=count.unwrap_or_default()).map(|number| format!("node-{number}")).collect(),
    };

    for local in testnet.nodes().unwrap_or_default() {
        let name = local.name.clone();
        let mut node = connect(local, params, events);
        if search.ask(&mut node, wanted, former_tips).unwrap_or(false) {
            search.silent_nodes.retain(|silent| *silent != name);
        }
    }
    search
}

/// The first running node that has a transaction, if only in a dropped block.
pub fn find_node_with(testnet: &LocalTestnet, params: &Params, events: &EventSink, txid: &Txid) -> Option<Nodes> {
    testnet.nodes().ok()?.into_iter().find_map(|local| {
        let mut node = connect(local, params, events);
        node.lost_transaction(txid).map(|_| node)
    })
}

fn connect(local: LocalNode, params: &Params, events: &EventSink) -> Nodes {
    let endpoint =
        Endpoint { url: local.rpc, auth: Auth::CookieFile(local.cookie), cookie_scope: CookieScope::Anywhere };
    Nodes::Rpc(Box::new(RpcNodes::new(vec![endpoint], params, events.clone(), |_| false)))
}
