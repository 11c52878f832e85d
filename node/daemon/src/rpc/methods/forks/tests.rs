use std::sync::Arc;

use tally_node_core::chain::Chain;
use tally_node_core::chain::index::EntryId;
use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::testing::{TestChain, branch_on, now, params, sealed};
use tally_present::status::BranchStatus;
use tally_primitives::block::Block;
use tally_primitives::params::Params;
use tally_primitives::units::Height;

use super::{Branch, Comparison, compare, continues_tip, highest, other_ends};

fn highest_ends(chain: &Chain, limit: usize) -> Vec<EntryId> {
    highest(chain.index(), other_ends(chain).collect(), limit)
}

fn newest(test: &TestChain) -> Comparison {
    compare(&test.chain, highest_ends(&test.chain, 1)[0]).unwrap()
}

fn heights(branch: &Branch) -> Vec<u32> {
    branch.drawn.iter().map(|block| block.height.get()).collect()
}

fn from_genesis(length: u32, number: u64) -> Vec<Block> {
    branch_on(&params(), &params().genesis().header, Height::GENESIS, length, number)
}

#[test]
fn long_branches_keep_both_ends() {
    let mut test = TestChain::new();
    test.mine(25, 1);
    for block in from_genesis(40, 2) {
        test.offer(&block).unwrap();
    }

    let fork = newest(&test);
    assert_eq!([fork.active.length, fork.other.length, fork.blocks_since, fork.once_active], [26, 25, 14, 25]);
    assert_eq!(heights(&fork.active), [1, 2, 25, 26]);
    assert_eq!(heights(&fork.other), [1, 2, 25]);
}

#[test]
fn headers_with_more_work_are_pending() {
    let mut test = TestChain::new();
    test.mine(1, 1);
    let branch = from_genesis(3, 2);
    test.offer(&branch[0]).unwrap();
    assert_eq!(newest(&test).standing, BranchStatus::EqualWork);

    for block in &branch[1..] {
        test.chain.accept_header(&block.header, now()).unwrap();
    }
    let fork = newest(&test);
    assert_eq!(fork.standing, BranchStatus::Downloading);
    assert_eq!([fork.active.length, fork.other.length, fork.once_active], [1, 3, 0]);
    assert_eq!(Vec::from_iter(fork.to_read.iter().map(|block| block.hash)), [branch[0].hash()]);
}

#[test]
fn only_invalid_blocks_above_the_tip_are_forks() {
    let mut test = TestChain::new();
    let next = test.next().build();
    test.chain.accept_header(&next.header, now()).unwrap();
    let end = highest_ends(&test.chain, 1)[0];
    assert!(continues_tip(test.chain.index(), &test.chain.tip(), end));

    test.chain.invalidate_block(&next.hash()).unwrap();
    assert!(!continues_tip(test.chain.index(), &test.chain.tip(), end));
}

#[test]
fn an_invalid_branch_names_its_first_bad_block() {
    let mut test = TestChain::new();
    let blocks = test.mine(5, 1);
    test.chain.invalidate_block(&blocks[2].hash()).unwrap();

    let fork = newest(&test);
    assert_eq!(fork.standing, BranchStatus::Invalid);
    assert_eq!(fork.invalid_from, Some(Height::new(3)));
    assert_eq!([fork.root.height.get(), fork.active.length, fork.other.length], [2, 0, 3]);
}

/// Adds blocks after genesis that are this many seconds apart. Fast blocks raise the difficulty.
fn add_branch(test: &mut TestChain, length: u32, seconds: u32) {
    let mut parent = test.block_at(0);
    for _ in 0..length {
        let mut block = test.on(&parent).time(parent.header.time + seconds).build();
        let index = test.chain.index();
        block.header.bits = index.next_bits(test.chain.params(), index.find(&parent.hash()).unwrap());

        parent = sealed(block);
        test.offer(&parent).unwrap();
    }
}

#[test]
fn fewer_blocks_can_have_more_work() {
    let params = Params { spacing_seconds: 10, half_life_seconds: Some(9), ..Params::clone(&params()) };
    let mut test = TestChain::open_with(Arc::new(params), MemoryStore::default()).unwrap();
    add_branch(&mut test, 6, 10);
    add_branch(&mut test, 5, 1);

    // In multiples of the easiest block: 1 + 1 + 2 + 4 against 6.
    let fork = newest(&test);
    assert_eq!(fork.standing, BranchStatus::LessWork);
    assert_eq!([fork.active.length, fork.other.length, fork.blocks_since], [4, 6, 1]);
    assert!(fork.active.work > fork.other.work);
}

#[test]
fn the_highest_branches_come_first() {
    let mut test = TestChain::new();
    test.mine(9, 1);
    for (number, length) in (2..).zip([3, 8, 1, 5]) {
        for block in from_genesis(length, number) {
            test.offer(&block).unwrap();
        }
    }

    let ends = highest_ends(&test.chain, 3).into_iter().map(|end| test.chain.index().get(end).height.get());
    assert_eq!(Vec::from_iter(ends), [8, 5, 3]);
}
