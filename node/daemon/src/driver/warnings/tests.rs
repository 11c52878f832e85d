//! A warning says what to do.

use tally_node_core::node::output::Warning;
use tally_primitives::hash::BlockHash;

use super::describe_warning;

#[test]
fn a_chain_ahead_names_the_block_to_invalidate() {
    let first = BlockHash::from_bytes([7; 32]);
    let text = describe_warning(&Warning::ChainAhead { seconds: 46 * 3600 + 1, first: Some(first) });
    assert!(text.contains("for 47 h: check date and time"), "{text}");
    assert!(text.contains(&format!("`invalidateblock {first}`")), "{text}");
    let text = describe_warning(&Warning::ChainAhead { seconds: 1, first: None });
    assert!(text.ends_with("for 1 h: check date and time"), "{text}");
}

#[test]
fn a_clock_is_behind_when_peers_are_ahead() {
    let text = |ahead_millis| describe_warning(&Warning::ClockDiffers { ahead_millis });
    assert!(text(3_600_000).contains("3600 s behind those of the peers"));
    assert!(text(-3_600_000).contains("3600 s ahead of those of the peers"));
}
