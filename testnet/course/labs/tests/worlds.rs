//! Simulated networks beside real ones.

use tally_sim::play::settings::{DRAWN_NODES, links};

/// The page draws the links of both worlds by one rule. The simulator may not import it, so it has its own copy.
#[test]
fn played_networks_are_linked_as_real_ones() {
    for nodes in 1..=DRAWN_NODES {
        let real = tally_testnet_core::topology::links(nodes).into_iter().map(|link| (link.from, link.to));
        assert_eq!(links(nodes, 1), real.collect::<Vec<_>>(), "{nodes} nodes");
    }
}
