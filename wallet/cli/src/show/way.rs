//! The way of a transaction through the local testnet: when each node heard of it, and from whom.

use serde::Serialize;
use serde_json::json;
use tally_local::testnet::LocalTestnet;
use tally_present::fate::TransactionFate;
use tally_primitives::units::Height;
use tally_process::threads::in_parallel;
use tally_rpc::network::Arrival;

use super::nodes::Node;

#[derive(Debug, Serialize)]
pub struct Hop {
    node: String,
    /// Since the first node had it. `None` if this node has no record.
    after_ms: Option<u64>,
    /// A node's name, `a wallet`, `its miner` or `another peer`.
    from: Option<String>,
    /// Whether the node first saw it in its block.
    with_block: bool,
    mined: bool,
}

/// What one node remembers.
#[derive(Default)]
struct Memory {
    name: String,
    node_id: Option<String>,
    transaction: Option<Arrival>,
    block: Option<Arrival>,
}

/// Asks every running node. Empty if none remembers the transaction.
pub fn trace(testnet: &LocalTestnet, fate: &TransactionFate) -> Vec<Hop> {
    let nodes = testnet.nodes().unwrap_or_default().into_iter().map(Node::new);
    let memories =
        in_parallel(nodes, |node| ask(&node, fate).unwrap_or(Memory { name: node.local.name, ..Memory::default() }));
    hops(&memories)
}

fn ask(Node { local, client }: &Node, fate: &TransactionFate) -> Option<Memory> {
    let node_id = client.network_info().ok()?.node_id;

    let mut ids = vec![json!(fate.txid)];
    ids.extend(fate.place.block().map(|hash| json!(hash)));
    // A node that gives no answer here may still be the sender of others.
    let arrivals: Vec<Option<Arrival>> = client.call("getarrivals", vec![json!(ids)]).unwrap_or_default();
    let arrival = |index: usize| arrivals.get(index).cloned().flatten();
    Some(Memory { name: local.name.clone(), node_id, transaction: arrival(0), block: arrival(1) })
}

fn hops(memories: &[Memory]) -> Vec<Hop> {
    let Some(start_ms) = memories.iter().filter_map(Memory::first).map(|arrival| arrival.time_ms).min() else {
        return Vec::new();
    };

    let hop = |memory: &Memory| Hop {
        node: memory.name.clone(),
        after_ms: memory.first().map(|arrival| arrival.time_ms - start_ms),
        from: memory.sender(memories).map(str::to_owned),
        with_block: memory.transaction.is_none() && memory.block.is_some(),
        mined: memory.block.as_ref().is_some_and(|block| block.peer.is_none()),
    };
    let mut hops: Vec<Hop> = memories.iter().map(hop).collect();
    hops.sort_by_key(|hop| hop.after_ms.unwrap_or(u64::MAX));
    hops
}

impl Memory {
    fn first(&self) -> Option<&Arrival> {
        self.transaction.as_ref().or(self.block.as_ref())
    }

    fn sender<'a>(&self, all: &'a [Memory]) -> Option<&'a str> {
        let arrival = self.first()?;
        if arrival.peer.is_none() {
            return Some(if self.transaction.is_some() { "a wallet" } else { "its miner" });
        }

        let sender = all.iter().find(|other| other.node_id.is_some() && other.node_id == arrival.node_id);
        Some(sender.map_or("another peer", |sender| &sender.name))
    }
}

/// `height` is that of the transaction's block.
pub fn lines(hops: &[Hop], height: Height) -> Vec<String> {
    let width = hops.iter().filter_map(|hop| hop.after_ms).map(|ms| ms.to_string().len()).fold(4, usize::max);
    let line = |(index, hop): (usize, &Hop)| {
        let block = match hop {
            Hop { with_block: true, .. } => format!(", in block {height}"),
            Hop { mined: true, .. } => format!(", and mined it in block {height}"),
            _ => String::new(),
        };
        let arrival = match (hop.after_ms, &hop.from) {
            (Some(ms), Some(from)) => format!("{ms:>width$} ms  from {from}{block}"),
            _ => format!("{:width$}     no record", ""),
        };
        format!("{:<10}{:<8}{arrival}", if index == 0 { "Its way" } else { "" }, hop.node)
    };
    hops.iter().enumerate().map(line).collect()
}

#[cfg(test)]
mod tests;
