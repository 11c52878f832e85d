use std::sync::Arc;

use tally_consensus::error::RuleId;
use tally_primitives::block::Block;
use tally_primitives::hash::SigHash;
use tally_primitives::keys::SecretKey;
use tally_primitives::spending::Verify;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;

use super::{Disagreement, Verification, Verifier};
use crate::chain::ids::BlockIds;
use crate::chain::store::memory::MemoryStore;
use crate::chain::{Chain, Rejection};
use crate::node::{Node, NodeConfig};
use crate::testing::{BlockBuilder, TestChain, add_block, allocations, key, now, params, pay_on, rich_key};

impl Chain {
    /// Gives the chain faulty arithmetic, so that a forgery passes exactly where a batch decides.
    pub(crate) fn accept_every_batch(&mut self) {
        Arc::get_mut(&mut self.witnesses.batches_mut().verifier).unwrap().is_valid = |_| true;
    }
}

fn uses_batches(verifier: &Verifier) -> bool {
    verifier.run(|verify| matches!(verify, Verify::Later(_)))
}

/// Verifies a signature of `rich_key` with the public key of `owner`.
fn is_signed_by(owner: &SecretKey, verify: &mut Verify<'_>) -> bool {
    let message = SigHash::default();
    let signature = rich_key().sign(&message);
    match verify {
        Verify::Now => owner.public_key().verify(&message, &signature),
        Verify::Later(batch) => {
            batch.add(owner.public_key(), message, signature);
            true
        }
    }
}

#[test]
fn a_wrong_signature_is_not_a_disagreement() {
    let verifier = Verifier::new(Verification::Batches);
    assert!(!verifier.run(|verify| is_signed_by(&key(2), verify)));
    // A changed rule may ignore the wrong signature.
    verifier.run(|verify| _ = is_signed_by(&key(2), verify));
    assert_eq!(verifier.take_disagreement(), None);
    assert!(uses_batches(&verifier));
}

#[test]
fn a_disagreement_is_reported_and_ends_batches() {
    let verifier = Verifier { is_valid: |_| false, ..Verifier::new(Verification::Batches) };
    assert!(verifier.run(|verify| is_signed_by(&rich_key(), verify)));
    assert_eq!(verifier.take_disagreement(), Some(Disagreement));
    assert_eq!(verifier.take_disagreement(), None);
    assert!(!uses_batches(&verifier));
}

#[test]
fn a_node_can_verify_without_batches() {
    let config = NodeConfig { verification: Verification::OneByOne, ..NodeConfig::default() };
    let node = Node::new(config, params(), Box::new(MemoryStore::new()), 1, now()).unwrap();
    assert!(!uses_batches(node.chain().verifier()));
}

/// A chain that has just been opened on this store, and whose batches accept everything.
fn faulty_chain(store: MemoryStore) -> TestChain {
    let mut test = TestChain::open(store).unwrap();
    test.chain.accept_every_batch();
    test
}

/// A payment with the signature of another one.
fn forgery() -> Transaction {
    let coin = allocations(&params())[0];
    let mut forged = pay_on(&params(), &coin, 1_000);
    forged.inputs[0].witness.signatures = pay_on(&params(), &coin, 2_000).inputs[0].witness.signatures.clone();
    forged
}

/// `count` blocks on top of the tip. The one at the height `forged_at` has the forgery.
fn branch(test: &TestChain, count: u32, forged_at: Option<u32>) -> Vec<Block> {
    let params = params();
    let tip = test.chain.tip();
    let mut parent = *test.chain.header(&tip.hash).unwrap();
    let mut blocks = Vec::new();
    for below in tip.height.get()..tip.height.get() + count {
        let builder = BlockBuilder::on(&params, &parent, Height::new(below)).extra(u64::from(count));
        let block = if forged_at == Some(below + 1) { builder.with(forgery()).build() } else { builder.build() };
        parent = block.header;
        blocks.push(block);
    }
    blocks
}

fn announce(test: &mut TestChain, blocks: &[Block]) {
    for block in blocks {
        test.chain.accept_header(&block.header, now()).unwrap();
    }
}

/// Stores blocks without connecting them.
fn stage(test: &mut TestChain, blocks: &[Block]) {
    for block in blocks {
        test.chain.stage_block(Arc::new(block.clone()), Arc::new(BlockIds::of(block)), now()).unwrap();
    }
}

/// The height at which the chain has found a wrong signature.
fn refused_height(test: &TestChain, rejected: &[Rejection]) -> Option<u32> {
    let rejection = rejected.first()?;
    assert_eq!(rejection.error.rule_id(), RuleId::In06);
    Some(test.chain.height_of(&rejection.hash).unwrap().get())
}

/// Connects one block after the other, up to the first wrong signature. Returns the height of that.
fn deliver(test: &mut TestChain, blocks: &[Block]) -> Option<u32> {
    blocks.iter().find_map(|block| {
        let outcome = add_block(&mut test.chain, Arc::new(block.clone()), now()).unwrap();
        test.store_changes();
        refused_height(test, &outcome.rejected)
    })
}

/// Headers first, then the blocks of a new [`branch`].
fn sync(test: &mut TestChain, count: u32, forged_at: Option<u32>) -> Option<u32> {
    let blocks = branch(test, count, forged_at);
    announce(test, &blocks);
    deliver(test, &blocks)
}

/// Opens the chain again, with blocks that are stored and not connected.
fn reopened_with(blocks: &[Block]) -> TestChain {
    let mut test = TestChain::new();
    stage(&mut test, blocks);
    test.chain.flush();
    test.store_changes();
    faulty_chain(test.store.clone())
}

#[test]
fn a_first_sync_batches_all_but_six_blocks() {
    for height in 1..=10 {
        let mut test = faulty_chain(MemoryStore::new());
        assert_eq!(sync(&mut test, 10, Some(height)), (height > 4).then_some(height), "forged at {height}");
    }
}

#[test]
fn a_reindex_batches_all_but_six_blocks() {
    for height in 1..=10 {
        let mut test = reopened_with(&branch(&TestChain::new(), 10, Some(height)));
        let rejected = test.chain.connect_stored().unwrap().rejected;
        assert_eq!(refused_height(&test, &rejected), (height > 4).then_some(height), "forged at {height}");
    }
}

#[test]
fn every_start_has_a_first_sync() {
    let mut first_run = TestChain::new();
    first_run.mine(3, 0);
    let mut test = faulty_chain(first_run.store.clone());
    assert_eq!(sync(&mut test, 10, Some(4)), None);
}

#[test]
fn recovering_from_a_crash_is_not_catching_up() {
    let mut test = reopened_with(&branch(&TestChain::new(), 3, None));
    test.chain.activate().unwrap();
    assert_eq!(test.chain.tip().height.get(), 3);
    assert_eq!(sync(&mut test, 10, Some(4)), None);
}

#[test]
fn batches_pause_after_the_first_sync() {
    let mut test = faulty_chain(MemoryStore::new());
    assert_eq!(sync(&mut test, 10, None), None);
    assert_eq!(sync(&mut test, 40, Some(11)), Some(11));
}

#[test]
fn one_new_block_pauses_batches() {
    let mut test = faulty_chain(MemoryStore::new());
    test.mine(1, 0);
    assert_eq!(sync(&mut test, 40, Some(2)), Some(2));
}

#[test]
fn batches_pause_when_the_best_header_turns_out_invalid() {
    let mut test = faulty_chain(MemoryStore::new());
    assert_eq!(sync(&mut test, 10, Some(5)), Some(5));
    assert_eq!(sync(&mut test, 40, Some(5)), Some(5));
}

#[test]
fn a_reorg_in_the_first_sync_uses_no_batches() {
    let mut test = faulty_chain(MemoryStore::new());
    let old = branch(&test, 20, None);
    let new = branch(&test, 40, Some(2));
    announce(&mut test, &old);
    assert_eq!(deliver(&mut test, &old[..3]), None);
    assert!(test.chain.uses_batches());

    announce(&mut test, &new);
    assert_eq!(deliver(&mut test, &new), Some(2));
}

#[test]
fn headers_of_another_branch_bury_nothing() {
    let mut test = faulty_chain(MemoryStore::new());
    let other = branch(&test, 40, None);
    announce(&mut test, &other);
    assert_eq!(sync(&mut test, 10, Some(1)), Some(1));
}

#[test]
fn a_round_of_headers_buries_only_its_own_blocks() {
    for (height, refused) in [(30, Some(30)), (31, None)] {
        let mut test = faulty_chain(MemoryStore::new());
        let blocks = branch(&test, 40, Some(height));
        let (first_round, second_round) = blocks.split_at(30);
        announce(&mut test, first_round);
        test.chain.expect_headers_after(first_round[29].hash());

        let verdict = deliver(&mut test, first_round).or_else(|| {
            announce(&mut test, second_round);
            deliver(&mut test, second_round)
        });
        assert_eq!(verdict, refused, "forged at {height}");
    }
}

#[test]
fn a_full_message_near_the_tip_prolongs_nothing() {
    let mut test = faulty_chain(MemoryStore::new());
    let blocks = branch(&test, 1, None);
    announce(&mut test, &blocks);
    test.chain.expect_headers_after(blocks[0].hash());
    assert_eq!(deliver(&mut test, &blocks), None);
    assert_eq!(sync(&mut test, 40, Some(2)), Some(2));
}

#[test]
fn a_new_block_never_meets_a_batch() {
    let mut test = faulty_chain(MemoryStore::new());
    let blocks = branch(&test, 1, Some(1));
    assert_eq!(test.chain.check_proposal(&blocks[0], now()).unwrap_err().rule_id(), Some(RuleId::In06));
    assert!(matches!(test.chain.review_block(&blocks[0], now()).unwrap().spends, Some(Err(_))));

    stage(&mut test, &blocks);
    assert!(!test.chain.verify_ahead(100));
    let rejected = test.chain.activate().unwrap().rejected;
    assert_eq!(refused_height(&test, &rejected), Some(1));
}

#[test]
fn the_verdict_of_a_batch_is_not_cached() {
    let mut test = faulty_chain(MemoryStore::new());
    let forged = forgery();
    let spent = [test.coin(&forged.inputs[0].outpoint).unwrap()];
    assert_eq!(sync(&mut test, 10, Some(1)), None);

    let verdict = test.chain.verify_witnesses(&forged, &forged.wtxid(), &spent, Height::new(11));
    assert_eq!(verdict.unwrap_err().rule_id(), RuleId::In06);
}

/// A faulty chain that has caught up, at height 1.
fn caught_up() -> TestChain {
    let mut test = faulty_chain(MemoryStore::new());
    test.mine(1, 0);
    assert!(!test.chain.uses_batches());
    test
}

#[test]
fn batches_resume_over_100_blocks_behind() {
    assert_eq!(sync(&mut caught_up(), 100, Some(2)), Some(2));
    assert_eq!(sync(&mut caught_up(), 101, Some(2)), None);
}

#[test]
fn resumed_batches_leave_out_six_blocks() {
    assert_eq!(sync(&mut caught_up(), 101, Some(96)), None);
    assert_eq!(sync(&mut caught_up(), 101, Some(97)), Some(97));
}

#[test]
fn resumed_batches_pause_again() {
    let mut test = caught_up();
    assert_eq!(sync(&mut test, 101, None), None);
    assert_eq!(sync(&mut test, 40, Some(103)), Some(103));
    assert_eq!(sync(&mut test, 101, Some(103)), None);
}

#[test]
fn headers_of_another_branch_resume_nothing() {
    let mut test = caught_up();
    let other = branch(&TestChain::new(), 150, None);
    announce(&mut test, &other);
    test.chain.expect_headers_after(other[149].hash());

    test.mine(1, 0);
    assert!(!test.chain.uses_batches());
}

#[test]
fn batches_never_resume_if_turned_off() {
    let mut test = TestChain::new();
    test.chain = Chain::open_with(params(), Box::new(test.store.clone()), Verification::OneByOne).unwrap();
    test.chain.accept_every_batch();

    test.mine(1, 0);
    assert_eq!(sync(&mut test, 150, Some(2)), Some(2));
}

#[test]
fn batches_never_resume_after_a_disagreement() {
    let mut test = TestChain::new();
    Arc::get_mut(&mut test.chain.witnesses.batches_mut().verifier).unwrap().is_valid = |_| false;
    assert!(test.chain.verifier().run(|verify| is_signed_by(&rich_key(), verify)));
    assert_eq!(test.chain.verifier().take_disagreement(), Some(Disagreement));
    test.chain.accept_every_batch();

    test.mine(1, 0);
    assert_eq!(sync(&mut test, 150, Some(2)), Some(2));
}

#[test]
fn batches_never_resume_after_a_disconnected_block() {
    let mut test = caught_up();
    assert_eq!(deliver(&mut test, &branch(&TestChain::new(), 2, None)), None);
    assert_eq!(sync(&mut test, 150, Some(3)), Some(3));
}
