use std::sync::Arc;

use tally_primitives::units::Height;

use super::{Collected, Unchecked};
use crate::chain::store::BlockUndo;
use crate::testing::{TestChain, allocations, params};

/// Blocks that have this many transactions each, with one input.
fn collect(blocks: usize, transactions: usize) -> Collected {
    let test = TestChain::new();
    let coin = test.coin(&allocations(&params())[0].0).unwrap();
    let mut collected = Collected::default();
    for _ in 0..blocks {
        let unchecked = Unchecked {
            block: Arc::new(params().genesis()),
            undo: Arc::new(BlockUndo { spent: vec![vec![coin]; transactions] }),
            id: test.chain.tip_id(),
            indexes: (1..=transactions).collect(),
            context: test.chain.input_context(Height::new(1)),
        };
        collected.add(unchecked.split(super::PART_INPUTS));
    }
    collected
}

#[test]
fn batches_span_blocks_and_share_the_work_evenly() {
    let sizes = |blocks, transactions, threads| -> Vec<usize> {
        let batches = collect(blocks, transactions).take_batches(threads);
        batches.iter().map(|batch| batch.iter().map(Unchecked::inputs).sum()).collect()
    };
    assert_eq!(sizes(3, 2_000, 1), [6_000]);
    assert_eq!(sizes(3, 2_000, 2), [3_024, 2_976]);
    assert_eq!(sizes(100, 3, 2), [300], "small blocks go together too");
    assert_eq!(sizes(4, 2_000, 1), [6_192, 1_808], "memory is limited");
}

#[test]
fn many_processors_do_not_wait_for_large_batches() {
    assert!(!collect(2, 2_000).is_enough_for(2));
    assert!(collect(3, 2_000).is_enough_for(2));
    assert!(collect(1, 2_000).is_enough_for(4));
}
