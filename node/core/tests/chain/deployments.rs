//! Changes of the rules: when they begin, and how nodes with and without them share a chain.

use std::sync::Arc;

use tally_consensus::RuleId;
use tally_node_core::chain::ChainError;
use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::chain::unknown_signals::UnknownChange;
use tally_node_core::mempool::{Mempool, RelayPolicy};
use tally_node_core::mining::BlockTemplate;
use tally_node_core::testing::{self, TestChain, lock_of, mine_template, now, rich_key};
use tally_primitives::block::Block;
use tally_primitives::deployment::{Deployment, DeploymentState, RuleChange};
use tally_primitives::filter::BlockFilter;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::FilterHash;
use tally_primitives::params::Params;
use tally_primitives::units::Height;

const BIT: u8 = 5;

/// The test network, which counts windows of four blocks from block 4 on. Three must signal before block 24.
fn new_rules() -> Arc<Params> {
    let deployment = Deployment {
        name: RuleChange::FilterCommitments,
        bit: BIT,
        start: Height::new(4),
        end: Height::new(24),
        threshold: 3,
        window: 4,
    };
    Arc::new(Params { deployments: vec![deployment], ..Params::clone(&testing::params()) })
}

fn old_rules() -> Arc<Params> {
    Arc::new(Params { deployments: Vec::new(), ..Params::clone(&testing::params()) })
}

fn chain(params: Arc<Params>) -> TestChain {
    TestChain::open_with(params, MemoryStore::new()).unwrap()
}

/// The state of the next block.
fn state(chain: &TestChain) -> DeploymentState {
    chain.chain.deployments()[0].1.state
}

fn template(chain: &TestChain) -> BlockTemplate {
    BlockTemplate::build(&chain.chain, &Mempool::new(RelayPolicy::default(), chain.chain.tip().hash), now())
}

/// Mines from templates, as miners do.
fn mine(chain: &mut TestChain, count: u32) -> Vec<Block> {
    let one = |number: u32| {
        let block = mine_template(&template(chain), lock_of(&rich_key()), &number.to_le_bytes());
        chain.offer(&block).unwrap();
        block
    };
    (0..count).map(one).collect()
}

/// A chain on which the next block is the first under the new rule.
fn about_to_begin() -> TestChain {
    let mut chain = chain(new_rules());
    mine(&mut chain, 11);
    chain
}

fn wrong() -> FilterCommitment {
    FilterCommitment::after(None, &FilterHash::from_bytes([7; 32]))
}

#[test]
fn enough_signals_activate_a_change() {
    let mut chain = chain(new_rules());
    let mut states = Vec::new();
    for height in 1..=13 {
        states.push((height, state(&chain)));
        // Of the blocks 4 to 7, three signal.
        let block = if height == 5 { chain.next() } else { chain.next().signal(BIT) };
        chain.offer(&block.build()).unwrap();
    }
    let since: Vec<_> = states.chunk_by(|(_, one), (_, other)| one == other).map(|same| same[0]).collect();
    use DeploymentState::{Active, Defined, LockedIn, Started};
    assert_eq!(since, [(1, Defined), (4, Started), (8, LockedIn), (12, Active)]);
    assert_eq!(chain.chain.deployments()[0].1.since, Height::new(12));
    let again = TestChain::open_with(new_rules(), chain.store.clone()).unwrap();
    assert_eq!(again.chain.deployments(), chain.chain.deployments(), "after a restart");
}

#[test]
fn without_enough_signals_a_change_fails() {
    let mut chain = chain(new_rules());
    for height in 1..=40 {
        // Two of each window.
        let block = if height % 4 < 2 { chain.next() } else { chain.next().signal(BIT) };
        chain.offer(&block.build()).unwrap();
        let expected = if height + 1 < 24 { DeploymentState::Started } else { DeploymentState::Failed };
        assert!(height < 4 || state(&chain) == expected, "above block {height}");
    }
}

#[test]
fn each_branch_has_its_own_states() {
    let mut chain = chain(new_rules());
    let fork = chain.mine(4, 0).pop().unwrap();
    mine(&mut chain, 8);
    assert_eq!(state(&chain), DeploymentState::Active);
    for block in testing::branch_on(&new_rules(), &fork.header, Height::new(4), 9, 1) {
        chain.offer(&block).unwrap();
    }
    assert_eq!(chain.chain.tip().height, Height::new(13));
    assert_eq!(state(&chain), DeploymentState::Started);
}

#[test]
fn miners_signal_until_the_change_is_active() {
    let mut chain = chain(new_rules());
    let signalling: Vec<u32> = (1..=14)
        .filter(|_| {
            let version = mine(&mut chain, 1)[0].header.version;
            version & (1 << BIT) != 0
        })
        .collect();
    assert_eq!(signalling, Vec::from_iter(4..12));
}

#[test]
fn a_commitment_covers_all_filters_since_activation() {
    let mut chain = about_to_begin();
    // Block 12 is the first under the rule. Blocks 13 and 14 have no commitment.
    let blocks = [mine(&mut chain, 1), chain.mine(2, 0), mine(&mut chain, 2)].concat();
    let mut expected = None;
    for (height, block) in (12..).zip(&blocks) {
        let below = chain.block_at(height - 1);
        let filter = BlockFilter::of(&below, &below.hash()).hash();
        expected = Some(FilterCommitment::after(expected, &filter));
        let written = FilterCommitment::of_coinbase(&block.transactions[0]);
        assert!(written == expected || (written.is_none() && (13..15).contains(&height)), "block {height}");
    }
    // A node that has just started finds the same.
    let again = TestChain::open_with(new_rules(), chain.store.clone()).unwrap();
    assert_eq!(template(&again).filter_commitment, template(&chain).filter_commitment);
}

/// Released miners signal, because they copy the version, but write no commitments.
#[test]
fn many_blocks_without_commitments_leave_no_gap() {
    let mut chain = about_to_begin();
    let first = chain.block_at(11);
    for _ in 0..150 {
        // A miner asks for work on each tip, and writes no commitment.
        template(&chain);
        chain.mine(1, 0);
    }
    let all = (11..=chain.chain.tip().height.get()).map(|height| chain.block_at(height));
    let filters = all.map(|block| BlockFilter::of(&block, &block.hash()).hash());
    let expected = filters.fold(None, |commitment, filter| Some(FilterCommitment::after(commitment, &filter)));
    assert!(first.transactions[0].outputs.len() == 1 && expected.is_some());
    assert_eq!(template(&chain).filter_commitment, expected);
    // Without the store's filters, a node that has just started cannot know it, and writes none.
    let mut again = TestChain::open_with(new_rules(), chain.store.clone()).unwrap();
    assert_eq!(template(&again).filter_commitment, None);
    mine(&mut again, 2);
}

#[test]
fn a_wrong_commitment_is_refused_from_the_activation_on() {
    let mut chain = chain(new_rules());
    mine(&mut chain, 10);
    chain.offer(&chain.next().commit(wrong()).build()).unwrap();
    let bad = chain.next().commit(wrong()).build();
    let Err(ChainError::Rule { error, .. }) = chain.offer(&bad) else { panic!("the block was accepted") };
    assert_eq!(error.rule_id(), RuleId::Blk07);
    assert!(chain.chain.check_proposal(&chain.next().commit(wrong()).build(), now()).is_err());
    mine(&mut chain, 3);
}

#[test]
fn old_nodes_follow_the_new_branch_once_it_is_heavier() {
    let (mut new, mut old) = (about_to_begin(), chain(old_rules()));
    for height in 1..=11 {
        old.offer(&new.block_at(height)).unwrap();
    }
    let bad = old.next().commit(wrong()).build();
    old.offer(&bad).unwrap();
    new.offer(&bad).unwrap_err();
    assert_eq!(old.chain.tip().hash, bad.hash());
    for block in mine(&mut new, 2) {
        old.offer(&block).unwrap();
    }
    assert_eq!(old.chain.tip(), new.chain.tip());
    // An old miner may go on.
    new.offer(&old.mine(1, 9)[0]).unwrap();
}

#[test]
fn an_upgraded_node_leaves_a_branch_that_breaks_the_new_rule() {
    let mut old = TestChain::open_with(old_rules(), about_to_begin().store).unwrap();
    let good = old.chain.tip();
    old.offer(&old.next().commit(wrong()).build()).unwrap();
    old.mine(3, 0);
    let mut upgraded = TestChain::open_with(new_rules(), old.store).unwrap();
    upgraded.chain.recheck_new_rules().unwrap();
    upgraded.store_changes();
    assert_eq!(upgraded.chain.tip(), good);
    mine(&mut upgraded, 1);
}

#[test]
fn an_old_node_notices_signals_that_it_does_not_know() {
    let mut chain = chain(old_rules());
    chain.mine(20, 0);
    for _ in 0..19 {
        assert_eq!(chain.chain.unknown_change(), None);
        chain.offer(&chain.next().signal(BIT).build()).unwrap();
    }
    let change = UnknownChange { bit: BIT, noticed_at: Height::new(39) };
    assert_eq!(chain.chain.unknown_change(), Some(change));
    chain.mine(60, 0);
    assert_eq!(chain.chain.unknown_change(), Some(change), "the rule may be active since");
}

#[test]
fn signals_after_a_failure_are_of_an_unknown_change() {
    // The first try fails at block 24, although half of its blocks signal. The second one begins later.
    let [first, mut second] = [new_rules(), new_rules()];
    let again = &mut Arc::make_mut(&mut second).deployments[0];
    (again.start, again.end) = (Height::new(40), Height::new(400));
    let mut nodes = [first, second, old_rules()].map(chain);
    for height in 1..80 {
        let next = nodes[0].next();
        let is_signal = height >= 40 || (height < 24 && height % 2 == 0);
        let block = if is_signal { next.signal(BIT) } else { next }.build();
        nodes.iter_mut().for_each(|node| drop(node.offer(&block).unwrap()));
    }
    let change = Some(UnknownChange { bit: BIT, noticed_at: Height::new(59) });
    assert_eq!(nodes.each_ref().map(|node| node.chain.unknown_change()), [change, None, change]);
}

/// An earlier try may have had most miners, and still too few.
#[test]
fn signals_before_the_start_are_of_an_earlier_try() {
    let mut params = new_rules();
    Arc::make_mut(&mut params).deployments[0].start = Height::new(20);
    let mut chain = chain(params);
    (1..20).for_each(|_| drop(chain.offer(&chain.next().signal(BIT).build()).unwrap()));
    assert_eq!(chain.chain.unknown_change(), None);
}
