//! What the network should be: its processes, links, hash rates and date. A control changes only this value.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::time::Duration;

use tally_process::system::End;
use tally_testnet_core::topology::Link;

use crate::nodes::own_program::OwnProgram;

#[derive(Clone, Debug, Default, PartialEq)]
pub struct Desired {
    pub nodes: Vec<DesiredNode>,
    /// All links, also those that are cut.
    pub links: BTreeMap<Link, DesiredLink>,
    /// The share of their hash rates at which all miners work.
    pub speed: f64,
    /// How far the nodes' date is ahead of the machine's clock.
    pub ahead_seconds: u32,
    /// Whether an attack holds `pause.lock`. All miners pause for as long.
    pub is_held_by_attack: bool,
    /// No node may dial yet, because the first start still gives them blocks of their own.
    pub is_isolated: bool,
    /// No node may run, because a job works with their files, or because the network stops.
    pub halt: Option<End>,
}

#[derive(Clone, Debug, Default, PartialEq)]
pub struct DesiredNode {
    /// False after `kill`, and after somebody has stopped the node properly.
    pub should_run: bool,
    /// How often it was told to start again. A process from before the last time must end.
    pub restarts: u32,
    /// In H/s, at full speed.
    pub hash_rate: f64,
    /// How often a control has set its rate.
    pub rate_version: u32,
    /// Whether it lacks the network's newest rules. This and the program count from its next start on.
    pub has_old_rules: bool,
    pub own_program: Option<OwnProgram>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct DesiredLink {
    pub is_cut: bool,
    /// How long each message takes.
    pub delay: Duration,
    pub route: Route,
}

impl DesiredLink {
    /// Whether it is neither cut nor slow.
    pub(crate) fn is_quick(&self) -> bool {
        !self.is_cut && self.delay.is_zero()
    }
}

/// How the node that dials a link reaches the other one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Route {
    #[default]
    Direct,
    /// A proxy that delays the link, or the public node's address behind routers.
    Through(SocketAddr),
    /// Nodes behind routers know each other only by identity.
    Identity,
}

/// What a node's miner should do.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Rate {
    /// In H/s, at the network's speed.
    pub limit: f64,
    /// A new version reaches the node even if the limit is the same, because the user may have set another one by RPC.
    pub version: u32,
    pub is_paused: bool,
}

impl Desired {
    /// Lets a node end as after `kill -9`, and stay down. False if it is down already.
    pub(crate) fn kill(&mut self, node: usize) -> bool {
        std::mem::replace(&mut self.nodes[node].should_run, false)
    }

    /// Gives a node a new process, whether it runs or not.
    pub(crate) fn restart(&mut self, node: usize) {
        self.nodes[node].should_run = true;
        self.nodes[node].restarts += 1;
    }

    /// Lets the nodes start again, also those that wait after a crash.
    pub(crate) fn end_halt(&mut self) {
        self.halt = None;
        for node in self.wanted_nodes() {
            self.restart(node);
        }
    }

    pub(crate) fn set_hash_rate(&mut self, node: usize, hash_rate: f64) {
        self.nodes[node].hash_rate = hash_rate;
        self.nodes[node].rate_version += 1;
    }

    pub(crate) fn set_speed(&mut self, speed: f64) {
        self.speed = speed;
        for node in &mut self.nodes {
            node.rate_version += 1;
        }
    }

    /// Cuts or heals links. A healed link is also quick. Returns the links that this has changed.
    pub(crate) fn set_cut(&mut self, links: &[Link], is_cut: bool) -> Vec<Link> {
        let mut changed = Vec::new();
        for link in links {
            let Some(setting) = self.links.get_mut(link) else { continue };
            let delay = if is_cut { setting.delay } else { Duration::ZERO };
            let new = DesiredLink { is_cut, delay, ..*setting };

            if std::mem::replace(setting, new) != new {
                changed.push(*link);
            }
        }
        changed
    }

    pub(crate) fn rate(&self, node: usize) -> Rate {
        let DesiredNode { hash_rate, rate_version, .. } = self.nodes[node];
        Rate { limit: hash_rate * self.speed, version: rate_version, is_paused: self.is_held_by_attack }
    }

    pub(crate) fn wanted_nodes(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|node| self.nodes[*node].should_run).collect()
    }

    pub fn cut_links(&self) -> BTreeSet<Link> {
        self.links.iter().filter(|(_, setting)| setting.is_cut).map(|(link, _)| *link).collect()
    }

    pub fn slow_links(&self) -> BTreeMap<Link, Duration> {
        self.links.iter().map(|(link, setting)| (*link, setting.delay)).filter(|(_, delay)| !delay.is_zero()).collect()
    }

    /// The links between nodes that should run, except those that are cut.
    pub(crate) fn open_links(&self) -> Vec<Link> {
        let mut links = Vec::from_iter(self.links.keys().copied());
        links.retain(|link| {
            !self.links[link].is_cut && self.nodes[link.from].should_run && self.nodes[link.to].should_run
        });
        links
    }
}
