use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_testnet_core::topology::{Link, links, node_name};

use super::{Readiness, readiness};
use crate::network::{NodeState, State};
use crate::nodes::{Health, Survey};
use crate::owner::{Desired, DesiredLink, DesiredNode};

/// A node at this tip. Tips with the same last digit have the same work.
fn at(tip: u8) -> Option<Health> {
    Some(Health {
        height: Height::new(5),
        headers: Height::new(5),
        tip: BlockHash::from_bytes([tip; 32]),
        work: Work::from_be_bytes([tip % 10; 32]),
        peers: 1,
        waiting: 0,
        warnings: Vec::new(),
    })
}

fn all_running(count: usize) -> Desired {
    Desired {
        nodes: vec![DesiredNode { should_run: true, ..DesiredNode::default() }; count],
        links: links(count).into_iter().map(|link| (link, DesiredLink::default())).collect(),
        ..Desired::default()
    }
}

fn survey(health: &[Option<Health>], connected: &[Link]) -> Survey {
    let node = |index| NodeState { name: node_name(index), pid: Some(1), addresses: None };
    let processes = State { nodes: (0..health.len()).map(node).collect(), ..State::default() };
    Survey::new(processes, health.to_vec(), connected.to_vec())
}

fn connecting(text: &str) -> Readiness {
    Readiness::Connecting(text.to_owned())
}

#[test]
fn the_first_missing_condition_is_named() {
    let table = [
        (vec![at(1)], links(1), Readiness::Ready),
        (vec![None], links(1), connecting("0 of 1 nodes answer")),
        (vec![at(1), None], Vec::new(), connecting("1 of 2 nodes answer")),
        (vec![at(1), at(1)], Vec::new(), connecting("0 of 2 nodes have all their peers")),
        (vec![at(1), at(2)], links(2), Readiness::Syncing("1 of 2 nodes are at the same tip".to_owned())),
        (vec![at(1), at(11)], links(2), Readiness::Tied("1 of 2 nodes are at the same tip".to_owned())),
        (vec![at(1); 4], links(4), Readiness::Ready),
        (vec![at(1); 4], links(4)[1..].to_vec(), connecting("2 of 4 nodes have all their peers")),
    ];
    for (health, connected, expected) in table {
        assert_eq!(readiness(&all_running(health.len()), &survey(&health, &connected)), expected, "{health:?}");
    }
}

#[test]
fn sides_of_a_cut_have_tips_of_their_own() {
    let mut desired = all_running(4);
    desired.set_cut(&Vec::from_iter(links(4).into_iter().filter(|link| (link.from < 2) != (link.to < 2))), true);
    let with_tips = |tips: [u8; 4]| readiness(&desired, &survey(&tips.map(at), &desired.open_links()));

    assert_eq!(with_tips([1, 1, 2, 2]), Readiness::Ready);
    assert_eq!(with_tips([1, 1, 2, 3]), Readiness::Syncing("3 of 4 nodes are at the same tip".to_owned()));
}

#[test]
fn nobody_waits_for_a_node_that_stays_down() {
    let mut desired = all_running(2);
    desired.kill(1);

    assert_eq!(readiness(&desired, &survey(&[at(1), None], &[])), Readiness::Ready);
}

#[test]
fn nobody_waits_for_a_banned_link() {
    let mut survey = survey(&[at(1), at(2)], &[]);
    survey.state.banning.insert(1, "127.0.0.1".to_owned());

    assert_eq!(readiness(&all_running(2), &survey), Readiness::Ready);
}
