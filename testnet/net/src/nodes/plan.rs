//! How a node is started, the first time and after a crash.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

use tally_local::launch::NodeProcess;
use tally_local::testnet::CLOCK_AHEAD_VARIABLE;
use tally_primitives::address::Address;
use tally_process::system::CommandExt;
use tally_testnet_core::topology::{self, links};

use crate::files::{Error, Layout};
use crate::network::{Addresses, IndexEngine, MAX_NODES, Program, Settings};
use crate::routers::Namespace;

#[derive(Clone, Debug)]
pub struct Plan {
    pub name: String,
    pub program: Program,
    /// Fixed ports instead of free ones.
    pub ports: Option<Ports>,
    /// Addresses to try at its first start.
    pub preferred: Option<Addresses>,
    /// Its log filter.
    pub log: Option<String>,
    pub index_engine: Option<IndexEngine>,
    pub mining: Option<Mining>,
    /// Receives the rewards of miners that connect by Stratum and name no address.
    pub payout: Option<Address>,
    /// Address for miners that connect by Stratum.
    pub stratum: Option<SocketAddr>,
    /// Whether its explorer needs a token.
    pub closed: bool,
    /// Whether it lacks the network's newest rules.
    pub has_old_rules: bool,
    /// The nodes that it dials, by index.
    pub dials: Vec<usize>,
    /// Where it runs, if not in this machine's own network.
    pub computer: Option<Arc<Namespace>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ports {
    pub peers: u16,
    pub rpc: u16,
    pub explorer: u16,
}

impl Ports {
    /// The ports of node `number`, which is 0 for the first. Those of explorers come after all others, so that the
    /// number of nodes does not change them.
    pub(crate) fn counted_from(base: u16, number: u8) -> Ports {
        let peers = base + 2 * u16::from(number);
        Ports { peers, rpc: peers + 1, explorer: base + 2 * u16::from(MAX_NODES) + u16::from(number) }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Mining {
    pub address: Address,
    /// Maximum hash rate in H/s; 0 pauses mining.
    pub limit: f64,
}

impl Plan {
    /// A node that neither mines nor dials anybody.
    pub fn new(name: String, program: &Program) -> Plan {
        let program = program.clone();
        Plan {
            name,
            program,
            ports: None,
            preferred: None,
            log: None,
            index_engine: None,
            mining: None,
            payout: None,
            stratum: None,
            closed: false,
            has_old_rules: false,
            dials: Vec::new(),
            computer: None,
        }
    }

    /// All nodes of a network. They share its hash rate, and mine for the miners' wallet.
    pub fn all(settings: &Settings, program: &Program) -> Vec<Plan> {
        let count = usize::from(settings.nodes);
        let links = links(count);
        // At a hash rate of 0 every miner is paused, not missing: a control may wake one later.
        let limit = settings.hashrate as f64 / f64::from(settings.nodes.max(1));
        let plan = |index: usize| Plan {
            mining: Some(Mining { address: settings.miner.clone(), limit }),
            payout: Some(settings.miner.clone()),
            index_engine: settings.index_engine,
            has_old_rules: settings.old_rules.contains(&index),
            dials: links.iter().filter(|link| link.from == index).map(|link| link.to).collect(),
            ..Plan::new(topology::node_name(index), program)
        };
        (0..count).map(plan).collect()
    }

    /// The same node, with a miner that works at a share of its hash rate.
    pub(super) fn at_speed(&self, speed: f64) -> Plan {
        let mut plan = self.clone();
        if let Some(mining) = &mut plan.mining {
            mining.limit *= speed;
        }
        plan
    }

    /// Starts the node at its `usual` addresses, or on free ports. It dials `peers`. Without a `miner_name`, its
    /// blocks carry the name of the node.
    pub(super) fn start(
        &self,
        layout: &Layout,
        usual: Option<Addresses>,
        peers: &[String],
        miner_name: Option<&str>,
    ) -> Result<NodeProcess, Error> {
        // A restored checkpoint may have changed the directory since the last check.
        layout.check()?;
        layout.require_in_place()?;

        let log = layout.node_log(&self.name);
        let mut command = self.program.command_in(layout.dir());
        command.args(self.arguments(layout, usual, peers, miner_name.unwrap_or(&self.name)));
        if let Ok(Some(settings)) = Settings::load(layout) {
            command.env(CLOCK_AHEAD_VARIABLE, settings.clock_ahead_seconds.to_string());
        }
        // Ctrl-C in a terminal reaches the whole process group. We stop the nodes ourselves, in order.
        command.process_group(0);
        let start = || Ok(NodeProcess::start(command, &layout.node_dir(&self.name), &log)?);
        match &self.computer {
            Some(computer) => computer.inside(start)?,
            None => start(),
        }
    }

    fn arguments(&self, layout: &Layout, usual: Option<Addresses>, peers: &[String], miner_name: &str) -> Vec<String> {
        let local = |port| SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        let (mut listen, rpc, web) = match (self.ports, usual) {
            (Some(ports), _) => (local(ports.peers), local(ports.rpc), local(ports.explorer)),
            (None, Some(usual)) => (usual.listen, usual.rpc, usual.web.unwrap_or(local(0))),
            (None, None) => (local(0), local(0), local(0)),
        };
        if self.computer.is_some() {
            listen.set_ip(Ipv4Addr::UNSPECIFIED.into());
        }
        let path = |path: PathBuf| path.to_string_lossy().into_owned();
        let mut arguments: Vec<String> = vec!["run".to_owned()];
        let mut add = |name: &str, value: String| arguments.extend([name.to_owned(), value]);
        let network = if self.has_old_rules { layout.old_network_file() } else { layout.network_file() };
        add("--network", path(network));
        add("--data-dir", path(layout.node_dir(&self.name)));
        add("--listen", listen.to_string());
        add("--rpc-listen", rpc.to_string());
        add("--web-listen", web.to_string());
        add("--web-names", path(layout.people_names()));
        if let Some(filter) = &self.log {
            add("--log", filter.clone());
        }
        if let Some(engine) = self.index_engine {
            add("--index-engine", engine.name().to_owned());
        }
        if self.closed {
            add("--web-closed", "true".to_owned());
        }
        if let Some(payout) = &self.payout {
            add("--payout", payout.to_string());
        }
        if let Some(stratum) = self.stratum {
            let usual = usual.and_then(|usual| usual.stratum);
            add("--stratum-listen", usual.unwrap_or(stratum).to_string());
        }
        // The testnet decides which nodes are linked (`topology`), so no node may look for more peers.
        add("--max-outbound", "0".to_owned());
        for peer in peers {
            add("--connect", peer.clone());
        }
        add("--mine-name", miner_name.to_owned());
        if let Some(mining) = &self.mining {
            add("--mine", mining.address.to_string());
            add("--mine-threads", "1".to_owned());
            add("--mine-limit", mining.limit.to_string());
        }
        arguments
    }
}

#[cfg(test)]
mod tests;
