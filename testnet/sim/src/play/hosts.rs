//! The hosts of a world: first the nodes of the network, then a few spare hosts that run only during an attack.

use tally_node_core::node::Node;
use tally_present::miner_name::MinerName;
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::node_name;

use crate::play::actions::{no_such_node, node_down};
use crate::world::{World, start_time};

/// Hosts that attackers have.
pub(super) const SPARE_HOSTS: usize = 3;

/// The most nodes of the network that an attacker's host connects to.
const ATTACKER_PEERS: usize = 8;

/// The number of nodes in the network, without the spare hosts.
pub(super) fn node_count(world: &World) -> usize {
    world.hosts().len() - SPARE_HOSTS
}

/// The spare host with this index, which is below [`SPARE_HOSTS`].
pub(super) fn spare_host(world: &World, index: usize) -> usize {
    node_count(world) + index
}

/// Fails unless the network has this node.
pub(super) fn check_node(world: &World, node: usize) -> Result<(), Refusal> {
    let nodes = node_count(world);
    if node < nodes { Ok(()) } else { Err(no_such_node(node, nodes)) }
}

/// Fails unless the network has this node and the node runs.
pub(super) fn running_node(world: &World, node: usize) -> Result<&Node, Refusal> {
    check_node(world, node)?;
    world.node(node).ok_or_else(|| node_down(node))
}

/// The nodes of the network that run.
pub(super) fn honest_nodes(world: &World) -> Vec<usize> {
    (0..node_count(world)).filter(|node| world.node(*node).is_some()).collect()
}

/// The honest nodes that an attacker's host connects to. They are spread over the whole network.
pub(super) fn attacker_peers(world: &World) -> Vec<usize> {
    let honest = honest_nodes(world);
    honest.iter().step_by(honest.len().div_ceil(ATTACKER_PEERS).max(1)).copied().collect()
}

pub(super) fn name_of(world: &World, host: usize) -> String {
    if host < node_count(world) { node_name(host) } else { "attacker".to_owned() }
}

/// What a node's miner writes into its coinbase.
pub(super) fn memo_of(node: usize) -> Vec<u8> {
    let name: Option<MinerName> = node_name(node).parse().ok();
    name.map(|name| name.memo_part()).unwrap_or_default()
}

/// What the hosts' clocks show after this many virtual milliseconds.
pub(super) fn date_ms(at_ms: u64) -> u64 {
    start_time().as_millis() + at_ms
}
