//! The limit on the work for one call.

use tally_node_core::mempool::{Mempool, RelayPolicy};
use tally_node_core::mining::BlockTemplate;
use tally_node_core::testing::{TestChain, now};
use tally_primitives::pow::CompactTarget;

use super::check_effort;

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
