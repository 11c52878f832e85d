//! How a branch compares with the active chain.

use tally_node_core::testing::{TestChain, now};
use tally_present::status::BranchStatus;

#[test]
fn the_best_chain_through_a_block_decides() {
    let mut test = TestChain::new();
    let first = test.next().extra(9).build();
    let second = test.on(&test.block_at(0)).extra(7).build();
    let active = test.mine(2, 1);
    let reason = |test: &TestChain| test.chain.branch_status(&first.hash());

    test.offer(&first).unwrap();
    test.offer(&second).unwrap();
    assert_eq!(reason(&test), Some(BranchStatus::LessWork));
    assert_eq!(test.chain.branch_status(&active[0].hash()), Some(BranchStatus::Active));

    let tying = test.on(&first).build();
    test.offer(&tying).unwrap();
    assert_eq!(reason(&test), Some(BranchStatus::EqualWork));

    let announced = test.on(&tying).build();
    test.chain.accept_header(&announced.header, now()).unwrap();
    assert_eq!(reason(&test), Some(BranchStatus::Downloading));
    assert_eq!(test.chain.branch_status(&announced.hash()), Some(BranchStatus::Downloading));
    assert_eq!(test.chain.branch_status(&second.hash()), Some(BranchStatus::LessWork));

    test.chain.invalidate_block(&announced.hash()).unwrap();
    assert_eq!(reason(&test), Some(BranchStatus::EqualWork), "the work of an invalid block does not count");
    assert_eq!(test.chain.branch_status(&announced.hash()), Some(BranchStatus::Invalid));
}
