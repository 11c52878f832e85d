//! What others learn from the owner.

use std::collections::BTreeMap;
use std::sync::Arc;

use tally_testnet_core::answer::Obstacles;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::topology::{Link, node_name};

use super::desired::Desired;
use super::observed::Observed;
use crate::files::Error;
use crate::network::saved::date;
use crate::network::{Conditions, Person, State};
use crate::nodes::{DelayProxy, Survey};

/// The network at one moment.
#[derive(Clone, Debug, Default)]
pub struct Status {
    pub desired: Desired,
    pub(crate) observed: Observed,
    /// As in `state.json`.
    pub processes: State,
    pub people: Vec<Person>,
    /// Of the links that are slow, or were.
    pub(crate) proxies: BTreeMap<Link, Arc<DelayProxy>>,
}

/// What a watcher of the network receives, in the order in which it has happened.
#[derive(Clone, Debug)]
pub enum Event {
    /// What is desired, the processes, or the people have changed.
    Changed(Arc<Status>),
    /// The network has gone back to a saved state. All that a watcher knows of its chain is void.
    Restored(Arc<Status>),
    /// The nodes answer differently than before.
    Surveyed(Arc<Survey>),
    /// A node has started or ended.
    Notice(LocalizedMessage),
}

impl Status {
    pub fn obstacles(&self) -> Obstacles {
        self.processes.mining.into()
    }

    /// Fails if a node has ended by itself, for a caller that needs them all.
    pub fn require_no_failure(&self) -> Result<(), Error> {
        let mut nodes = self.observed.nodes.iter().enumerate();
        nodes.find_map(|(index, node)| Some(node.failure.as_ref()?.to_error(&node_name(index)))).map_or(Ok(()), Err)
    }

    /// What a saved network needs to continue as this one is now.
    pub(crate) fn conditions(&self) -> Conditions {
        let desired = &self.desired;
        Conditions {
            date: date(desired.ahead_seconds),
            cut: desired.cut_links().iter().map(|link| (link.from, link.to)).collect(),
            slow: desired.slow_links().iter().map(|(link, delay)| (link.from, link.to, delay.as_secs_f64())).collect(),
            hashrates: desired.nodes.iter().map(|node| node.hash_rate).collect(),
            speed: desired.speed,
        }
    }
}
