//! The limit on the work for one call.

use tally_node_core::mempool::{Mempool, RelayPolicy};
use tally_node_core::mining::BlockTemplate;
use tally_node_core::testing::{TestChain, lock_of, now, rich_key};
use tally_primitives::pow::{CompactTarget, Target};

use super::{FIRST_STEP, Search, check_effort};

#[test]
fn a_hard_block_is_refused_with_the_reason() {
    let chain = TestChain::new();
    let mempool = Mempool::new(RelayPolicy::default(), chain.chain.tip().hash);
    let easy = BlockTemplate::build(&chain.chain, &mempool, now());
    assert_eq!(check_effort(&easy), Ok(()));
    let bits: CompactTarget = "0x1b00ffff".parse().unwrap();
    let hard = BlockTemplate { target: bits.to_target().unwrap(), ..easy };
    let refused = check_effort(&hard).unwrap_err();
    assert!(refused.message.contains("about 2.8e14 hashes"), "{refused}");
}

fn search(target: Option<Target>) -> (Search, Target) {
    let chain = TestChain::new();
    let mempool = Mempool::new(RelayPolicy::default(), chain.chain.tip().hash);
    let template = BlockTemplate::build(&chain.chain, &mempool, now());
    let target = target.unwrap_or(template.target);
    (Search::new(template.block(lock_of(&rich_key()), b"/me/"), target), target)
}

/// The first nonce that is enough, and its header.
#[test]
fn the_first_nonce_is_found() {
    let (mut search, target) = search(None);
    let block = search.step(u64::MAX).expect("every other hash will do");
    assert!(target.is_met_by(&block.hash()));
    assert_eq!(block.header.merkle_root, block.merkle_root());
    let mut header = block.header;
    for nonce in 0..block.header.nonce {
        header.nonce = nonce;
        assert!(!target.is_met_by(&header.hash()));
    }
}

#[test]
fn no_more_is_tried_than_allowed() {
    let (mut search, _) = search(Some(Target::from_be_bytes([0; 32])));
    assert!(search.step(5).is_none());
    assert_eq!(search.next, 5);
    assert!(search.step(u64::MAX).is_none());
    assert!(search.next > 5 + FIRST_STEP && !search.is_exhausted());
    search.next = (1 << 32) - 3;
    assert!(search.step(u64::MAX).is_none());
    assert_eq!(search.next, 1 << 32);
    assert!(search.is_exhausted());
    assert!(search.step(u64::MAX).is_none());
    assert_eq!(search.next, 1 << 32);
}
