//! Scenarios, tables and properties of the chain state.

mod branches;
mod damage;
mod deployments;
mod difficulty;
mod properties;
mod proposals;
mod reorg;
mod rules;
mod rules_witness;
mod spending;
mod store;
mod validator;
mod window;

use tally_node_core::testing::{TestChain, now};
use tally_node_core::validator::Validator;
use tally_primitives::units::Height;

/// Asserts that a chain has the same coins as a fresh one that has seen nothing but its active blocks, and as
/// the reference validator.
fn assert_same_as_fresh(chain: &TestChain) {
    let mut fresh = TestChain::new();
    let mut validator = Validator::new(chain.chain.params());
    for height in 1..=chain.chain.tip().height.get() {
        let block = chain.block_at(height);
        fresh.offer(&block).expect("blocks of the active chain are valid");
        validator.connect_block(&block, now()).expect("the validator agrees");
    }
    assert_eq!(fresh.chain.tip(), chain.chain.tip());
    assert_eq!(fresh.chain.coin_stats(), chain.chain.coin_stats(), "at height {}", chain.chain.tip().height);
    assert!(fresh.store.coins() == chain.store.coins(), "the stored coins differ");
    assert!(*validator.coins() == chain.store.coins(), "the validator has other coins");
}

/// The tip's height as a number.
fn height(chain: &TestChain) -> u32 {
    let tip = chain.chain.tip();
    assert_eq!(chain.chain.block_at(Height::new(tip.height.get())), Some(tip.hash));
    tip.height.get()
}
