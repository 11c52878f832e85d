//! What a world is made of.

use std::collections::BTreeSet;

use tally_primitives::deployment::Deployment;

use crate::network::{Link, Network};
use crate::world::disk::History;

#[derive(Clone, Debug)]
pub struct WorldConfig {
    pub seed: u64,
    pub hosts: usize,
    /// How many of them, the last ones, do not run at the start.
    pub idle: usize,
    /// The network and the chain that all hosts have from the start. `None`: the test network's genesis.
    pub history: Option<History>,
    /// Changes of the rules that the network can adopt. Those of the history count if there are none.
    pub deployments: Vec<Deployment>,
    /// Hosts that do not know them at the start.
    pub old_rules: BTreeSet<usize>,
    pub links: Vec<Link>,
    pub network: Network,
    /// How far the hosts' clocks are ahead, in milliseconds. Clocks that are not listed are right.
    pub clock_skews_ms: Vec<i64>,
    /// Whether packets are pieces of encoded frames, so that the codec is under test too. Otherwise messages travel as
    /// they are, which is faster.
    pub framed: bool,
    /// Mean delay before a node announces a transaction.
    pub trickle_mean_ms: u64,
    /// How often nodes ping each other. `None` for the nodes' default.
    pub ping_interval_ms: Option<u64>,
    /// Whether nodes exchange addresses.
    pub gossip: bool,
    /// Whether to count bytes even if the network does not need it.
    pub counts_bytes: bool,
    /// Whether to record [`Observations`](crate::world::Observations).
    pub observed: bool,
    pub traced: bool,
}

impl WorldConfig {
    /// Hosts with right clocks and default settings.
    pub fn new(seed: u64, hosts: usize, links: Vec<Link>, network: Network) -> WorldConfig {
        WorldConfig {
            seed,
            hosts,
            idle: 0,
            history: None,
            deployments: Vec::new(),
            old_rules: BTreeSet::new(),
            links,
            network,
            clock_skews_ms: Vec::new(),
            framed: false,
            trickle_mean_ms: 0,
            ping_interval_ms: None,
            gossip: true,
            counts_bytes: false,
            observed: false,
            traced: false,
        }
    }
}
