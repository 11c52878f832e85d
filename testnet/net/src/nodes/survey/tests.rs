use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_testnet_core::state::Mining;
use tally_testnet_core::topology::Link;

use super::Survey;
use crate::network::{NodeState, State};
use crate::nodes::Health;

/// How the warning of a node begins.
const CLOCK_WARNING: &str =
    "the newest blocks are dated ahead of this machine's clock, so no block can be mined for 3 h";

/// A network with one node for each warning.
fn survey_with(warnings: &[&str]) -> Survey {
    let mut processes = State::default();
    let mut health = Vec::new();

    for (index, warning) in warnings.iter().enumerate() {
        processes.nodes.push(NodeState { name: format!("node-{}", index + 1), pid: Some(1), addresses: None });
        health.push(Some(Health {
            height: Height::GENESIS,
            headers: Height::GENESIS,
            tip: BlockHash::from_bytes([1; 32]),
            work: Work::ZERO,
            peers: 1,
            waiting: 0,
            warnings: vec![(*warning).to_owned()],
        }));
    }
    Survey::new(processes, health, vec![Link { from: 1, to: 0 }])
}

#[test]
fn clock_warnings_of_all_nodes_block_mining() {
    assert_eq!(survey_with(&[CLOCK_WARNING, CLOCK_WARNING]).state.mining, Mining::ChainAheadOfClock);
    assert_ne!(survey_with(&[CLOCK_WARNING, "the disk is nearly full"]).state.mining, Mining::ChainAheadOfClock);
}
