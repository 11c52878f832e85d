//! A host: a node while it runs, a store that survives its crashes, a clock that may be wrong, and perhaps a hostile
//! owner.

use std::sync::Arc;

use tally_node_core::chain::ChainError;
use tally_node_core::chain::store::{ChangeSet, StoreError};
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::limits::PING_INTERVAL_MS;
use tally_node_core::node::{Node, NodeConfig};
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::random::Random;
use tally_primitives::units::Timestamp;

use crate::events::{HostClock, VirtualTime};
use crate::network::address::{PORT, address_of};
use crate::network::connection::Endpoint;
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
    params: Arc<Params>,
    node: Option<Node>,
    disk: Disk,
    config: NodeConfig,
    /// Its open ends of connections.
    endpoints: Vec<Endpoint>,
    /// When its node gets the next tick. Other ticks in the event queue are out of date.
    tick_at: Option<VirtualTime>,
    /// How its node is going to die.
    death: Option<Death>,
    /// The work of its tip when it was last checked. Set again at each start, since a crash may lose what was not
    /// committed.
    work: Work,
    starts: u64,
    clock: HostClock,
    /// How far somebody has set its wall clock ahead.
    date_ahead_ms: i64,
    /// What its owner does, if the owner is hostile.
    malice: Option<Malice>,
    traffic: Traffic,
    seed: u64,
}

impl Host {
    pub fn node(&self) -> Option<&Node> {
        self.node.as_ref()
    }

    pub fn disk(&self) -> &Disk {
        &self.disk
    }

    pub(crate) fn is_honest(&self) -> bool {
        self.malice.is_none()
    }

    pub(super) fn node_mut(&mut self) -> Option<&mut Node> {
        self.node.as_mut()
    }

    pub(super) fn malice(&self) -> Option<Malice> {
        self.malice
    }

    pub(super) fn corrupt(&mut self, malice: Malice) {
        self.malice = Some(malice);
    }

    /// The work that the node's tip had before, if it has changed since the last call.
    pub(super) fn take_work_change(&mut self) -> Option<Work> {
        let work = self.node.as_ref()?.chain().tip().work;
        (work != self.work).then(|| std::mem::replace(&mut self.work, work))
    }
}

// Starts and crashes.
impl Host {
    pub(super) fn starts(&self) -> u64 {
        self.starts
    }

    /// Starts the node on what the store holds.
    pub(super) fn start(&mut self, now: Timestamp) -> Result<(), ChainError> {
        self.starts += 1;
        let seed = self.seed.wrapping_add(self.starts);
        let mut node = Node::new(self.config.clone(), self.params.clone(), Box::new(self.disk.clone()), seed, now)?;
        node.set_wall_clock(now, self.date_ahead_ms);

        self.work = node.chain().tip().work;
        self.node = Some(node);
        Ok(())
    }

    /// From its next start the node knows these rules.
    pub(super) fn set_params(&mut self, params: Arc<Params>) {
        self.params = params;
    }

    /// From its next start the node uses this store, and calls these hosts.
    pub(super) fn reconfigure(&mut self, disk: Disk, calls: &[usize]) {
        self.disk = disk;
        self.config.connect = calls.iter().map(|called| address_of(*called)).collect();
    }

    pub(super) fn plan_death(&mut self, death: Option<Death>) {
        self.death = death;
    }

    /// Writes a change set to the store, unless the node is to die in the middle of it. Then this is its last output.
    pub(super) fn commit(&mut self, changes: ChangeSet) -> Result<(), StoreError> {
        let Some(Death::InCommit { torn }) = self.death else {
            return self.disk.apply(changes);
        };

        self.death = Some(Death::AfterOutputs(1));
        if torn { self.disk.apply_torn(changes) } else { Ok(()) }
    }

    /// Counts an output that was carried out, and returns whether the node must die now.
    pub(super) fn dies_after_output(&mut self) -> bool {
        let Some(Death::AfterOutputs(left)) = &mut self.death else {
            return false;
        };

        *left = left.saturating_sub(1);
        *left == 0
    }

    /// Drops the node, and with it everything that it had not committed. Returns its ends of connections.
    pub(super) fn crash(&mut self) -> Vec<Endpoint> {
        self.node = None;
        self.tick_at = None;
        self.death = None;
        std::mem::take(&mut self.endpoints)
    }
}

// Time.
impl Host {
    pub(super) fn read_clock(&self, now: VirtualTime) -> Timestamp {
        self.clock.read(now)
    }

    /// Remembers the setting for the node's next start.
    pub(super) fn set_date_ahead(&mut self, ahead_ms: i64) {
        self.date_ahead_ms = ahead_ms;
    }

    /// Returns the time of the next tick, which the caller must schedule. `None` if the node needs none, or if an
    /// early enough one is scheduled already.
    pub(super) fn plan_tick(&mut self, now: VirtualTime) -> Option<VirtualTime> {
        let timeout = self.node.as_ref()?.next_timeout()?;
        let due = self.clock.when(timeout).max(now);
        if self.tick_at.is_some_and(|scheduled| (now..=due).contains(&scheduled)) {
            return None;
        }

        self.tick_at = Some(due);
        Some(due)
    }

    pub(super) fn is_tick_due(&self, now: VirtualTime) -> bool {
        self.tick_at == Some(now)
    }

    /// Returns whether a tick is due now. It is not due a second time.
    pub(super) fn take_tick(&mut self, now: VirtualTime) -> bool {
        self.tick_at.take_if(|scheduled| *scheduled == now).is_some()
    }
}

// Connections.
impl Host {
    pub(super) fn endpoints(&self) -> &[Endpoint] {
        &self.endpoints
    }

    pub(super) fn add_endpoint(&mut self, end: Endpoint) {
        self.endpoints.push(end);
        self.traffic.connections += 1;
    }

    /// Returns false if the host did not have it.
    pub(super) fn remove_endpoint(&mut self, end: Endpoint) -> bool {
        let Some(index) = self.endpoints.iter().position(|other| *other == end) else {
            return false;
        };

        self.endpoints.swap_remove(index);
        true
    }

    pub(super) fn traffic(&self) -> Traffic {
        self.traffic
    }

    pub(super) fn note_sent_to_honest(&mut self, bytes: usize) {
        self.traffic.honest_bytes += bytes as u64;
    }
}

/// The hosts of a new world, each with a store of its own.
pub(super) fn all(config: &WorldConfig, params: &Arc<Params>, start: Timestamp, random: &mut Random) -> Vec<Host> {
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
        endpoints: Vec::new(),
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
