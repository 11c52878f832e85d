use std::collections::BTreeSet;

use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Height;
use tally_testnet_core::topology::links;

use super::{Health, missing};

fn health(tip: u8, peers: u32) -> Option<Health> {
    Some(Health {
        height: Height::new(5),
        headers: Height::new(5),
        tip: BlockHash::from_bytes([tip; 32]),
        work: Work::ZERO,
        peers,
        waiting: 0,
        warnings: Vec::new(),
    })
}

#[test]
fn the_first_missing_condition_is_named() {
    let cases = [
        (vec![health(1, 0)], None),
        (vec![None], Some("0 of 1 nodes answer")),
        (vec![health(1, 1), None], Some("1 of 2 nodes answer")),
        (vec![health(1, 1), health(1, 0)], Some("1 of 2 nodes have all their peers")),
        (vec![health(1, 1), health(2, 1)], Some("1 of 2 nodes are at the same tip")),
        (vec![health(1, 3), health(1, 2), health(1, 3), health(1, 2)], None),
        (vec![health(1, 3), health(1, 2), health(1, 2), health(1, 2)], Some("3 of 4 nodes have all their peers")),
    ];
    for (nodes, expected) in cases {
        assert_eq!(missing(&nodes, &BTreeSet::new()).as_deref(), expected, "{nodes:?}");
    }
}

#[test]
fn sides_of_a_cut_have_tips_of_their_own() {
    let cut = links(4).into_iter().filter(|link| (link.from < 2) != (link.to < 2)).collect();
    let network = |tips: [u8; 4]| tips.map(|tip| health(tip, 1));
    assert_eq!(missing(&network([1, 1, 2, 2]), &cut), None);
    assert_eq!(missing(&network([1, 1, 2, 3]), &cut).as_deref(), Some("3 of 4 nodes are at the same tip"));
}
