//! Looks for transactions on every node of a local testnet. In a split, only one side may have a payment.

use std::collections::BTreeSet;

use tally_local::testnet::LocalNode;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::units::Height;
use tally_rpc::client::{Auth, Client};
use tally_rpc::cookie_scope::CookieScope;

use super::{Endpoint, LocalTestnet, Nodes, Result, RpcNodes, known};
use crate::events::EventSink;

pub struct TestnetSearch {
    /// In the chain or the mempool of some node.
    pub found: BTreeSet<Txid>,
    /// Whether every node has answered, and has all history.
    pub is_complete: bool,
}

pub fn search_testnet(
    testnet: &LocalTestnet,
    params: &Params,
    events: &EventSink,
    wanted: BTreeSet<Txid>,
) -> TestnetSearch {
    let running = testnet.nodes().unwrap_or_default();
    let mut search = TestnetSearch { found: BTreeSet::new(), is_complete: Some(running.len()) == testnet.node_count() };

    for local in running {
        let mut node = connect(local, params, events);
        search.is_complete &= search_node(&mut node, &wanted, &mut search.found).unwrap_or(false);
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

/// Returns whether the node knows all that it has had: it lacks no history, and has loaded its mempool.
fn search_node(node: &mut Nodes, wanted: &BTreeSet<Txid>, found: &mut BTreeSet<Txid>) -> Result<bool> {
    let chain = node.ask(Client::blockchain_info)?;
    let has_all_history = chain.snapshot.is_none() && chain.pruneheight.is_none_or(|first| first == Height::GENESIS);
    let is_loaded = node.ask(Client::mempool_info)?.loaded;

    for txid in wanted {
        if !found.contains(txid) && known(node.raw_transaction(txid))?.is_some() {
            found.insert(*txid);
        }
    }
    Ok(has_all_history && is_loaded)
}
