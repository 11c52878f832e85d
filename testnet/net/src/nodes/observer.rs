//! Asks the nodes how they are: their tips, their miners, and the connections that they really have. A ban or a refused
//! block ends one that the testnet has not cut.

use serde::de::DeserializeOwned;
use serde_json::Value;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_process::threads;
use tally_rpc::chain::BlockchainInfo;
use tally_rpc::client::Client;
use tally_rpc::error::RpcError;
use tally_rpc::mempool::MempoolInfo;
use tally_rpc::mining::MiningInfo;
use tally_rpc::network::{BannedPeer, NetworkInfo, PeerInfo};
use tally_testnet_core::topology::Link;

use super::links::{TIMEOUTS, client};
use crate::files::Layout;
use crate::network::{Addresses, NodeState};

/// How our wallet's name begins when it greets a node.
const WALLET_NAME: &str = "tallystick-wallet:";

/// The state of a node that answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Health {
    pub height: Height,
    /// The height of its best header.
    pub headers: Height,
    pub tip: BlockHash,
    pub work: Work,
    /// Peers with a finished handshake.
    pub peers: u32,
    pub waiting: u64,
    /// What keeps it from its work, such as a wrong clock.
    pub warnings: Vec<String>,
}

/// All that a node says about itself.
pub(super) struct Reading {
    pub health: Health,
    pub mining: MiningInfo,
    /// `None` if its connections are not encrypted.
    pub identity: Option<String>,
    /// Its operator's ban of the address that all nodes have.
    pub ban: Option<String>,
    pub peers: Vec<PeerInfo>,
    port: u16,
}

/// A node that is connected to the network, but is not one of its own.
pub(crate) struct ForeignNode {
    pub address: String,
    /// The index of the node that it is connected to.
    pub peer_of: usize,
}

/// It keeps a client for each node, so that connections are used again.
#[derive(Debug)]
pub struct Observer {
    pub(super) layout: Layout,
    clients: Vec<Option<(Addresses, Client)>>,
}

impl Observer {
    pub fn new(layout: &Layout) -> Observer {
        Observer { layout: layout.clone(), clients: Vec::new() }
    }

    /// Asks all nodes at the same time. `None` for a node that does not run or does not answer.
    pub(super) fn read(&mut self, nodes: &[NodeState]) -> Vec<Option<Reading>> {
        self.clients.resize_with(nodes.len(), || None);
        for (slot, node) in self.clients.iter_mut().zip(nodes) {
            if slot.as_ref().map(|(addresses, _)| *addresses) != node.reachable() {
                *slot = node.reachable().zip(client(&self.layout, node));
            }
        }

        threads::in_parallel(&self.clients, |slot| {
            let (addresses, client) = slot.as_ref()?;
            Reading::ask(client, addresses.listen.port())
        })
    }

    /// Whether all these links are connected. It asks only their ends.
    pub(crate) fn are_connected(&mut self, mut nodes: Vec<NodeState>, links: &[Link]) -> bool {
        for (index, node) in nodes.iter_mut().enumerate() {
            node.pid.take_if(|_| links.iter().all(|link| link.from != index && link.to != index));
        }

        let connected = connected_links(&self.read(&nodes));
        links.iter().all(|link| connected.contains(link))
    }

    /// Wallets in light mode are peers too, but they send no blocks.
    pub(crate) fn find_foreign_node(&mut self, nodes: &[NodeState]) -> Option<ForeignNode> {
        let readings = self.read(nodes);
        let is_own = |peer: &PeerInfo| {
            readings.iter().zip(nodes).any(|(reading, node)| match reading {
                Some(own) => own.is(peer),
                None => node.addresses.is_some_and(|addresses| addresses.listen.port() == peer.listen_port),
            })
        };

        for (index, reading) in readings.iter().enumerate() {
            let mut peers = reading.iter().flat_map(|reading| &reading.peers);
            if let Some(peer) = peers.find(|peer| !peer.subver.starts_with(WALLET_NAME) && !is_own(peer)) {
                return Some(ForeignNode { address: peer.addr.clone(), peer_of: index });
            }
        }
        None
    }
}

/// The pairs of nodes that list each other as peers.
pub(super) fn connected_links(readings: &[Option<Reading>]) -> Vec<Link> {
    let is_connected = |link: &Link| match (&readings[link.from], &readings[link.to]) {
        (Some(one), Some(other)) => one.lists(other) && other.lists(one),
        _ => false,
    };
    (0..readings.len()).flat_map(|from| (0..from).map(move |to| Link { from, to })).filter(is_connected).collect()
}

impl Reading {
    fn ask(client: &Client, port: u16) -> Option<Reading> {
        let methods = ["getblockchaininfo", "getmempoolinfo", "getmininginfo", "getnetworkinfo", "getpeerinfo"];
        let calls = Vec::from(methods.map(|method| (method, Vec::new())));
        let [chain, mempool, mining, network, peers] = client.call_batch(TIMEOUTS.call, calls).ok()?.try_into().ok()?;

        let chain: BlockchainInfo = parse(chain)?;
        let peers: Vec<PeerInfo> = parse(peers)?;
        let health = Health {
            height: chain.blocks,
            headers: chain.headers,
            tip: chain.bestblockhash,
            work: chain.chainwork,
            peers: u32::try_from(peers.len()).ok()?,
            waiting: parse::<MempoolInfo>(mempool)?.size,
            warnings: chain.warnings,
        };

        // A ban that matters leaves no peer. An avoided address does not count: the testnet's links ignore that.
        let bans: Vec<BannedPeer> = if peers.is_empty() { client.call("listbanned", vec![]).ok()? } else { Vec::new() };
        let mut addresses = bans.into_iter().filter(|ban| ban.avoided_for.is_none()).map(|ban| ban.address);
        let ban = addresses.find(|address| matches!(address.split('/').next(), Some("127.0.0.1" | "127.0.0.0")));

        let identity = parse::<NetworkInfo>(network)?.node_id;
        Some(Reading { health, mining: parse(mining)?, identity, ban, port, peers })
    }

    fn lists(&self, other: &Reading) -> bool {
        self.peers.iter().any(|peer| other.is(peer))
    }

    /// A connection without encryption proves no identity.
    pub fn is(&self, peer: &PeerInfo) -> bool {
        match peer.node_id {
            Some(_) => peer.node_id == self.identity,
            None => peer.listen_port == self.port,
        }
    }
}

fn parse<T: DeserializeOwned>(answer: Result<Value, RpcError>) -> Option<T> {
    serde_json::from_value(answer.ok()?).ok()
}
