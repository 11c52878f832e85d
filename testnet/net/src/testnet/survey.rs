//! One look at all nodes, and the state that follows from it.

use tally_testnet_core::state::{NetworkState, NodeStatus, Tip};
use tally_testnet_core::topology;

use crate::files::Layout;
use crate::network::{NodeState, State};
use crate::nodes::homes::{self, Traversal};
use crate::nodes::{Health, Watch};

#[derive(Clone, Debug, PartialEq)]
pub struct Survey {
    pub processes: State,
    /// By node; `None` if it does not answer.
    pub health: Vec<Option<Health>>,
    pub state: NetworkState,
    /// How nodes behind routers have reached each other. Empty unless the caller adds [`homes::calls`].
    pub calls: Vec<Traversal>,
}

impl Survey {
    pub fn take(layout: &Layout, processes: State, watch: &mut Watch) -> Survey {
        let health = watch.ask(layout, &processes.nodes);
        Survey::new(processes, health)
    }

    pub fn new(processes: State, health: Vec<Option<Health>>) -> Survey {
        let nodes: Vec<_> =
            processes.nodes.iter().zip(&health).map(|(node, health)| status(node, health.as_ref())).collect();

        let mut open =
            if processes.routers.is_empty() { topology::links(nodes.len()) } else { homes::links(nodes.len()) };
        open.retain(|link| !processes.cut.contains(link));

        let state = NetworkState::new(&nodes, &open, processes.cut.len(), processes.mining);
        Survey { processes, health, state, calls: Vec::new() }
    }
}

fn status(node: &NodeState, health: Option<&Health>) -> NodeStatus {
    match health {
        Some(health) => NodeStatus::At(Tip { hash: health.tip, height: health.height, work: health.work }),
        None if node.pid.is_some() => NodeStatus::Silent,
        None => NodeStatus::Down,
    }
}
