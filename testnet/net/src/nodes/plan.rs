//! How a node is started, the first time and after a crash.

use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::PathBuf;
use std::sync::Arc;

use tally_local::launch::NodeProcess;
use tally_local::process_record;
use tally_local::testnet::CLOCK_AHEAD_VARIABLE;
use tally_primitives::address::Address;
use tally_process::system::CommandExt;

use super::own_program::OwnProgram;
use crate::files::{Error, Layout};
use crate::network::{Addresses, IndexEngine, MAX_NODES, Program};
use crate::routers::Namespace;

/// What all starts of a node have in common.
#[derive(Clone, Debug)]
pub struct Plan {
    pub name: String,
    pub program: Program,
    /// Fixed ports instead of free ones.
    pub ports: Option<Ports>,
    /// Those of the last `up`, which wallets may still know.
    pub preferred: Option<Addresses>,
    /// Its log filter.
    pub log: Option<String>,
    pub index_engine: Option<IndexEngine>,
    /// The name in its coinbases.
    pub miner_name: String,
    /// Receives the rewards of its miner, and of Stratum miners that name no address.
    pub payout: Address,
    /// Address for miners that connect by Stratum.
    pub stratum: Option<SocketAddr>,
    /// Whether its explorer needs a token.
    pub closed: bool,
    /// Where it runs, if not in this machine's own network.
    pub computer: Option<Arc<Namespace>>,
}

/// What differs from one start to the next.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Start {
    /// `None` means free ports.
    pub addresses: Option<Addresses>,
    /// Maximum hash rate in H/s; 0 pauses mining.
    pub limit: f64,
    /// How far its date is ahead of the machine's clock.
    pub ahead_seconds: u32,
    pub has_old_rules: bool,
    /// Runs in place of the plan's program.
    pub own_program: Option<OwnProgram>,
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

impl Plan {
    pub fn new(name: String, program: &Program, payout: Address) -> Plan {
        Plan {
            miner_name: name.clone(),
            name,
            program: program.clone(),
            ports: None,
            preferred: None,
            log: None,
            index_engine: None,
            payout,
            stratum: None,
            closed: false,
            computer: None,
        }
    }

    /// The same addresses, with port 0 in place of each that another program has taken. A port that the user has chosen
    /// stays.
    pub(super) fn without_taken_ports(&self, mut addresses: Addresses) -> Addresses {
        let mut movable = Vec::new();
        if self.ports.is_none() {
            movable.extend([&mut addresses.listen, &mut addresses.rpc]);
            movable.extend(&mut addresses.web);
        }
        if self.stratum.is_some_and(|stratum| stratum.port() == 0) {
            movable.extend(&mut addresses.stratum);
        }

        for address in movable {
            if TcpListener::bind(*address).is_err() {
                address.set_port(0);
            }
        }
        addresses
    }

    /// Starts the node without any peers.
    pub(super) fn start(&self, layout: &Layout, start: &Start) -> Result<NodeProcess, Error> {
        // A restored checkpoint may have changed the directory since the last check.
        layout.check()?;
        layout.require_in_place()?;

        let log = layout.node_log(&self.name);
        let program = start.own_program.as_ref().map_or(&self.program, |own| &own.program);
        let mut command = program.command_in(layout.dir());
        command.args(self.arguments(layout, start)).env(CLOCK_AHEAD_VARIABLE, start.ahead_seconds.to_string());
        // Ctrl-C in a terminal reaches the whole process group. We stop the nodes ourselves, in order.
        command.process_group(0);
        let start = || Ok(process_record::start(command, &layout.node_dir(&self.name), &log)?);
        match &self.computer {
            Some(computer) => computer.inside(start)?,
            None => start(),
        }
    }

    fn arguments(&self, layout: &Layout, start: &Start) -> Vec<String> {
        let usual = start.addresses;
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
        let network = if start.has_old_rules { layout.old_network_file() } else { layout.network_file() };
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
        add("--payout", self.payout.to_string());
        if let Some(stratum) = self.stratum {
            let usual = usual.and_then(|usual| usual.stratum);
            add("--stratum-listen", usual.unwrap_or(stratum).to_string());
        }
        // The testnet decides which nodes are linked (`topology`), so no node may look for more peers.
        add("--max-outbound", "0".to_owned());
        add("--mine-name", self.miner_name.clone());
        add("--mine", self.payout.to_string());
        add("--mine-threads", "1".to_owned());
        add("--mine-limit", start.limit.to_string());
        arguments
    }
}

#[cfg(test)]
mod tests;
