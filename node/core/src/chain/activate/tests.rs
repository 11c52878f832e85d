use std::sync::Arc;

use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use crate::chain::activate::Progress;
use crate::chain::connect::coin_operations;
use crate::chain::ids::BlockIds;
use crate::testing::{BlockBuilder, TestChain, allocations, branch_on, now, outputs_of, params, pay_on, split};

/// A chain, and the block that it connects next: 100 payments that no mempool has checked. One may have a forged
/// signature.
fn waiting_block(is_forged: bool) -> (TestChain, BlockHash) {
    let (params, mut test) = (params(), TestChain::new());
    let source = split(&params, &allocations(&params)[0], 100, 1_000);
    let mut payments: Vec<_> = outputs_of(&source).iter().map(|part| pay_on(&params, part, 10)).collect();
    if is_forged {
        payments[70].inputs[0].witness.signatures = payments[3].inputs[0].witness.signatures.clone();
    }
    test.offer(&test.next().with(source).build()).unwrap();
    let block = payments.into_iter().fold(test.next(), BlockBuilder::with).build();
    let (hash, ids) = (block.hash(), Arc::new(BlockIds::of(&block)));
    test.chain.stage_block(Arc::new(block), ids, now()).unwrap();
    (test, hash)
}

#[test]
fn a_large_block_is_checked_in_parts() {
    let (mut test, hash) = waiting_block(false);
    let pauses = (0..100).take_while(|_| test.chain.verify_ahead(30)).count();
    assert_eq!(pauses, 3, "the fourth part is the last");
    assert!(!test.chain.is_active(&hash), "the block is only checked");
    assert!(test.chain.activate().unwrap().rejected.is_empty());
    assert_eq!(test.chain.tip().hash, hash);
}

#[test]
fn a_forged_signature_is_left_to_connecting() {
    let (mut test, hash) = waiting_block(true);
    let pauses = (0..100).take_while(|_| test.chain.verify_ahead(30)).count();
    assert!(pauses < 3, "the search ends at the forged signature");
    let activation = test.chain.activate().unwrap();
    assert_eq!(activation.rejected.iter().map(|rejection| rejection.hash).collect::<Vec<_>>(), [hash]);
}

#[test]
fn a_bad_block_counts_as_one_operation() {
    let (params, mut test) = (params(), TestChain::new());
    let source = split(&params, &allocations(&params)[0], 100, 1_000);
    let mut payments: Vec<_> = outputs_of(&source).iter().map(|part| pay_on(&params, part, 10)).collect();
    payments[70].inputs[0].witness.signatures = payments[3].inputs[0].witness.signatures.clone();
    let genesis = params.genesis();
    let good = BlockBuilder::on(&params, &genesis.header, Height::GENESIS).with(source).build();
    let bad = BlockBuilder::on(&params, &good.header, Height::new(1));
    let bad = payments.into_iter().fold(bad, BlockBuilder::with).build();
    let above = branch_on(&params, &bad.header, Height::new(2), 50, 1);
    for block in [&good, &bad].into_iter().chain(&above) {
        let ids = Arc::new(BlockIds::of(block));
        test.chain.stage_block(Arc::new(block.clone()), ids, now()).unwrap();
    }

    let mut progress = Progress::default();
    assert!(test.chain.step(&mut progress).is_ok());
    assert_eq!((progress.rejected[0].hash, test.chain.tip().hash), (bad.hash(), good.hash()));
    assert_eq!(progress.operations, coin_operations(&good) + 1);
}
