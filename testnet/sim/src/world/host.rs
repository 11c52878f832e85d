//! A host: a node while it runs, a store that survives its crashes, a clock that may be wrong, and perhaps a hostile
//! owner.

use std::sync::Arc;

use tally_node_core::chain::ChainError;
use tally_node_core::input::Random;
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::limits::PING_INTERVAL_MS;
use tally_node_core::node::{Node, NodeConfig};
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::units::Timestamp;

use crate::events::{HostClock, VirtualTime};
use crate::network::address::{PORT, address_of};
use crate::world::config::WorldConfig;
use crate::world::disk::Disk;
use crate::world::hostile::Malice;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Death {
    /// After this many more of its outputs were carried out. With 0 it dies between two calls.
    AfterOutputs(u32),
    /// While its next change set is written. If `torn`, bodies and undo data reach the disk and the rest does not.
    /// Otherwise nothing does.
    InCommit { torn: bool },
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    /// Bytes sent to honest hosts, if bytes are counted.
    pub honest_bytes: u64,
    pub connections: u64,
}

pub struct Host {
    /// The rules that its node knows.
    pub(crate) params: Arc<Params>,
    pub(crate) node: Option<Node>,
    pub(crate) disk: Disk,
    pub(crate) config: NodeConfig,
    /// The connections that have an open end here.
    pub(crate) connections: Vec<u32>,
    pub(crate) tick_at: Option<VirtualTime>,
    pub(crate) death: Option<Death>,
    /// The work of its tip when it was last checked. Set again at each start, since a crash may lose what was not
    /// committed.
    pub(crate) work: Work,
    pub(crate) starts: u64,
    pub(crate) clock: HostClock,
    /// How far somebody has set its wall clock ahead.
    pub(crate) date_ahead_ms: i64,
    /// What its owner does, if the owner is hostile.
    pub(crate) malice: Option<Malice>,
    pub(crate) traffic: Traffic,
    seed: u64,
}

impl Host {
    pub fn node(&self) -> Option<&Node> {
        self.node.as_ref()
    }

    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    pub fn is_honest(&self) -> bool {
        self.malice.is_none()
    }

    /// Starts the node on what the store holds.
    pub(crate) fn start(&mut self, now: Timestamp) -> Result<(), ChainError> {
        self.starts += 1;
        let seed = self.seed.wrapping_add(self.starts);
        let mut node = Node::new(self.config.clone(), self.params.clone(), Box::new(self.disk.clone()), seed, now)?;
        node.set_wall_clock(now, self.date_ahead_ms);
        self.work = node.chain().tip().work;
        self.node = Some(node);
        Ok(())
    }

    /// Drops the node, and with it everything that it had not committed. Returns its connections.
    pub(crate) fn crash(&mut self) -> Vec<u32> {
        self.node = None;
        self.tick_at = None;
        self.death = None;
        std::mem::take(&mut self.connections)
    }
}

/// The hosts of a new world, each with a store of its own.
pub(crate) fn all(config: &WorldConfig, params: &Arc<Params>, start: Timestamp, random: &mut Random) -> Vec<Host> {
    let old = Arc::new(Params { deployments: Vec::new(), ..Params::clone(params) });
    let archive = Arc::default();
    let disk = || config.history.as_ref().map_or_else(|| Disk::in_archive(&archive), |history| history.disk.copy());
    let mut calls = vec![Vec::new(); config.hosts];
    for (from, to) in &config.links {
        calls[*from].push(address_of(*to));
    }
    let host = |(host, connect)| Host {
        params: if config.old_rules.contains(&host) { old.clone() } else { params.clone() },
        node: None,
        disk: disk(),
        config: NodeConfig {
            user_agent: "tally-sim".to_owned(),
            listen_port: PORT,
            trickle_mean_ms: config.trickle_mean_ms,
            ping_interval_ms: config.ping_interval_ms.unwrap_or(PING_INTERVAL_MS),
            connect,
            finding: FindingConfig { gossip: config.gossip, ..FindingConfig::default() },
            ..NodeConfig::default()
        },
        connections: Vec::new(),
        tick_at: None,
        death: None,
        work: Work::ZERO,
        starts: 0,
        clock: HostClock::new(start, config.clock_skews_ms.get(host).copied().unwrap_or(0)),
        date_ahead_ms: 0,
        malice: None,
        traffic: Traffic::default(),
        seed: random.next_u64(),
    };
    calls.into_iter().enumerate().map(host).collect()
}
