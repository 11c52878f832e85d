use std::sync::Arc;

use tally_primitives::units::Height;

use crate::chain::ChainError;
use crate::chain::store::memory::MemoryStore;
use crate::node::{Node, NodeConfig};
use crate::testing::{add_block, branch_on, now, params};

/// Whether a node at this height uses batches when it falls far behind after `event`.
fn uses_batches_after(height: usize, event: fn(&mut Node)) -> bool {
    let mut node = Node::new(NodeConfig::default(), params(), Box::new(MemoryStore::new()), 1, now()).unwrap();
    let blocks = branch_on(&params(), &params().genesis().header, Height::GENESIS, 150, 0);
    for block in &blocks[..height] {
        add_block(&mut node.chain, Arc::new(block.clone()), now()).unwrap();
    }
    assert_eq!(node.chain.uses_batches(), height == 0);

    event(&mut node);
    for block in &blocks {
        node.chain.accept_header(&block.header, now()).unwrap();
    }
    add_block(&mut node.chain, Arc::new(blocks[height].clone()), now()).unwrap();
    node.chain.uses_batches()
}

#[test]
fn a_halt_ends_active_and_paused_batches() {
    for height in [0, 1] {
        assert!(uses_batches_after(height, |_| {}), "at {height}");
        assert!(!uses_batches_after(height, |node| node.halt(&ChainError::ReorgTooDeep { height: 1 })), "at {height}");
    }
}
