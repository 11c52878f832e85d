//! The connections that the nodes really have. A ban or a refused block ends one that the testnet has not cut.

use std::collections::BTreeMap;
use std::thread;

use tally_process::threads;
use tally_rpc::network::{BannedPeer, PeerInfo};
use tally_testnet_core::topology::Link;

use super::links::client;
use crate::files::Layout;
use crate::network::NodeState;

/// How our wallet's name begins when it greets a node.
const WALLET_NAME: &str = "tallystick-wallet:";

/// The answers of some nodes, by index.
pub(crate) struct Connections(BTreeMap<usize, NodePeers>);

struct NodePeers {
    node_id: Option<String>,
    port: u16,
    peers: Vec<PeerInfo>,
    /// Its operator's ban of the address that all nodes have.
    ban: Option<String>,
}

impl Connections {
    /// Asks these nodes at the same time. `None` if one of them does not answer.
    pub(crate) fn ask(layout: &Layout, nodes: &[NodeState], indexes: &[usize]) -> Option<Connections> {
        thread::scope(|scope| {
            let ask =
                |index: usize| threads::beside(scope, move || Some((index, NodePeers::ask(layout, &nodes[index])?)));
            let asked: Vec<_> = indexes.iter().copied().map(ask).collect();
            asked.into_iter().map(|thread| thread.join().ok()?).collect::<Option<_>>().map(Connections)
        })
    }

    /// The pairs of nodes that list each other.
    pub(crate) fn links(&self) -> Vec<Link> {
        let mut links = Vec::new();
        for (&from, one) in &self.0 {
            let linked = self.0.range(..from).filter(|(_, other)| one.lists(other) && other.lists(one));
            links.extend(linked.map(|(&to, _)| Link { from, to }));
        }
        links
    }

    pub(crate) fn banning(&self) -> BTreeMap<usize, String> {
        self.0.iter().filter_map(|(index, node)| Some((*index, node.ban.clone()?))).collect()
    }
}

/// A node that is connected to the network, but is not one of its own.
pub(crate) struct ForeignNode {
    pub address: String,
    /// The index of the node that it is connected to.
    pub peer_of: usize,
}

/// Asks the nodes that answer for their peers. Wallets in light mode are peers too, but they send no blocks.
pub(crate) fn find_foreign_node(layout: &Layout, nodes: &[NodeState]) -> Option<ForeignNode> {
    let answers: Vec<Option<NodePeers>> = thread::scope(|scope| {
        let tasks = Vec::from_iter(nodes.iter().map(|node| threads::beside(scope, || NodePeers::ask(layout, node))));
        tasks.into_iter().map(|task| task.join().ok()?).collect()
    });

    let is_own = |peer: &PeerInfo| {
        answers.iter().zip(nodes).any(|(answer, node)| match answer {
            Some(own) => own.is(peer),
            None => node.addresses.is_some_and(|addresses| addresses.listen.port() == peer.listen_port),
        })
    };
    for (index, answer) in answers.iter().enumerate() {
        // A peer has no version until it has greeted.
        let mut peers = answer.iter().flat_map(|answer| &answer.peers).filter(|peer| peer.version > 0);
        if let Some(peer) = peers.find(|peer| !peer.subver.starts_with(WALLET_NAME) && !is_own(peer)) {
            return Some(ForeignNode { address: peer.addr.clone(), peer_of: index });
        }
    }
    None
}

impl NodePeers {
    fn ask(layout: &Layout, node: &NodeState) -> Option<NodePeers> {
        let client = client(layout, node)?;
        let node_id = client.network_info().ok()?.node_id;
        let peers = client.peer_info().ok()?;

        // A ban that matters leaves no peer. An avoided address does not count: the testnet's links ignore that.
        let bans: Vec<BannedPeer> = if peers.is_empty() { client.call("listbanned", vec![]).ok()? } else { Vec::new() };
        let mut addresses = bans.into_iter().filter(|ban| ban.avoided_for.is_none()).map(|ban| ban.address);
        let ban = addresses.find(|address| matches!(address.split('/').next(), Some("127.0.0.1" | "127.0.0.0")));

        Some(NodePeers { node_id, port: node.addresses?.listen.port(), peers, ban })
    }

    fn lists(&self, other: &NodePeers) -> bool {
        self.peers.iter().any(|peer| other.is(peer))
    }

    /// A connection without encryption proves no identity.
    fn is(&self, peer: &PeerInfo) -> bool {
        match peer.node_id {
            Some(_) => peer.node_id == self.node_id,
            None => peer.listen_port == self.port,
        }
    }
}
