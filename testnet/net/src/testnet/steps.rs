//! The steps of a test or a script. Each returns when its effect has reached all nodes that it can reach, so the next
//! line can assert the result.

use std::time::Duration;

use tally_rpc::client::Client;
use tally_testnet_core::topology::node_name;

use super::relay::Lag;
use super::{MiningJob, Options, Testnet};
use crate::files::{Error, TemporaryDir};
use crate::network::MAX_NODES;
use crate::terminal::Interrupts;

/// The hash rate that sets the difficulty, in H/s. A block then takes a few thousand hashes.
const EASY_HASHRATE: u64 = 1_000;

/// How long a block or a transaction may take to reach the next node.
const RELAY_LIMIT: Duration = Duration::from_secs(60);

impl Testnet {
    /// Starts a network in a temporary directory, which is deleted when the network is dropped. Its miners are paused:
    /// blocks come only from [`Testnet::mine`]. The nodes run the `tally` that [`Programs::find`](crate::network::Programs::find) finds.
    pub fn start(nodes: u8) -> Result<Testnet, Error> {
        if !(1..=MAX_NODES).contains(&nodes) {
            return Err(Error::bad(format!("a network has 1 to {MAX_NODES} nodes, not {nodes}")));
        }

        let dir = TemporaryDir::new("testnet", false)?;
        let options = Options {
            nodes: Some(nodes),
            hashrate: Some(0),
            made_for: Some(EASY_HASHRATE),
            is_temporary: true,
            ..Options::default()
        };

        let (_sender, interrupts) = Interrupts::channel();
        Testnet::start_in(dir, options, &interrupts)
    }

    /// Launches a network in a directory that lives as long as the network, and waits until it is ready.
    pub(crate) fn start_in(dir: TemporaryDir, options: Options, interrupts: &Interrupts) -> Result<Testnet, Error> {
        let options = Options { dir: Some(dir.path().to_owned()), ..options };
        let mut net = Testnet::launch(options, interrupts, &mut |_| {})?;
        net.temporary_dir = Some(dir);
        net.wait_until_ready(interrupts, &mut |_| {}).map(|_| net)
    }

    /// Mines blocks on `node-1`.
    pub fn mine(&self, blocks: u32) -> Result<(), Error> {
        self.mine_on(&node_name(0), blocks)
    }

    pub fn mine_on(&self, node: &str, blocks: u32) -> Result<(), Error> {
        let mut job = MiningJob::new(self, node, blocks)?;
        while !job.is_done() {
            job.run(self, blocks)?;
        }
        settle(self)
    }

    /// Cuts all links between these nodes and the others.
    pub fn split(&self, side: &[&str]) -> Result<(), Error> {
        let indexes = side.iter().map(|name| self.node(name).map(|node| node.index));
        let indexes = indexes.collect::<Result<Vec<_>, _>>()?;

        self.links().cut(&self.links().across(|node| indexes.contains(&node)));
        settle(self)
    }

    /// Restores all links that are cut or slow. The nodes then follow the chain with the most work.
    pub fn heal(&self) -> Result<(), Error> {
        self.links().heal_all();
        settle(self)
    }

    /// A JSON-RPC client for the node with this name.
    pub fn rpc(&self, node: &str) -> Result<Client, Error> {
        self.node(node)?.client()
    }
}

/// Waits until linked nodes are connected, and their chains have equal work.
fn settle(net: &Testnet) -> Result<(), Error> {
    let links = net.status().desired.open_links();

    wait_for_agreement(net, "the best chain", |node| {
        let client = net.rpc(&node_name(node)).ok()?;
        let neighbours = links.iter().filter(|link| link.from == node || link.to == node).count();
        let is_connected = client.connection_count().ok()? as usize >= neighbours;
        is_connected.then_some(client.blockchain_info().ok()?.chainwork)
    })
}

/// Waits until both ends of each open link give the same answer. `ask` returns `None` if a node is not ready.
pub(super) fn wait_for_agreement<T: PartialEq>(
    net: &Testnet,
    subject: &str,
    ask: impl Fn(usize) -> Option<T>,
) -> Result<(), Error> {
    let agreed = net.relay().wait_while_lagging(RELAY_LIMIT, || {
        let answers: Vec<_> = (0..net.settings.nodes.into()).map(&ask).collect();
        let mut links = net.status().desired.open_links();
        links.retain(|link| answers[link.from].is_none() || answers[link.from] != answers[link.to]);

        let link = links.first()?;
        let text = format!("{} and {} do not agree on {subject}", node_name(link.to), node_name(link.from));
        Some(Lag { amount: links.len() as u64, text })
    });
    agreed.map_err(|missing| net.layout.not_in_sync(RELAY_LIMIT, missing))
}
