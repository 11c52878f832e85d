//! Many blocks connected together, when the gap below them closes. The result must be the same as for one after
//! another.

use std::sync::Arc;

use tally_consensus::error::RuleId;
use tally_node_core::chain::ChainError;
use tally_node_core::testing::{
    BlockBuilder, BlockOutcome, TestChain, add_block, allocations, branch_on, now, outputs_of, params, pay_on, split,
};
use tally_primitives::block::Block;
use tally_primitives::transaction::{OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

use super::{assert_same_as_fresh, height};

/// Blocks of payments on top of the one that makes their coins.
const BLOCKS: u32 = 5;
/// Payments in each block: enough to check their signatures on several threads.
const PAYMENTS: u32 = 40;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fault {
    /// A signature belongs to another transaction.
    Signature,
    /// A coin is spent that was never made.
    MissingCoin,
    /// The coinbase claims more than it may.
    Claim,
}

/// Which blocks are wrong, and how.
type Faults<'a> = &'a [(u32, Fault)];

/// A chain whose first block splits a coin, and whose others spend the parts and each other's payments.
fn blocks(faults: Faults<'_>) -> Vec<Block> {
    let params = params();
    let genesis = params.genesis();
    let source = split(&params, &allocations(&params)[0], u64::from(BLOCKS * PAYMENTS), 1000);
    let parts = outputs_of(&source);
    let mut blocks = vec![BlockBuilder::on(&params, &genesis.header, Height::GENESIS).with(source).build()];
    let mut carried: Option<(OutPoint, Output)> = None;
    for (number, parts) in (1..).zip(parts.chunks(PAYMENTS as usize)) {
        let mut payments: Vec<Transaction> = parts.iter().map(|part| pay_on(&params, part, 10)).collect();
        // A coin that the block below has made.
        payments.extend(carried.map(|coin| pay_on(&params, &coin, 10)));
        carried = payments.last().map(|payment| outputs_of(payment)[0]);
        let parent = blocks.last().unwrap().header;
        let mut builder = BlockBuilder::on(&params, &parent, Height::new(number));
        for (_, fault) in faults.iter().filter(|(block, _)| *block == number) {
            match fault {
                Fault::Signature => {
                    let another = payments[3].inputs[0].witness.signatures.clone();
                    payments[30].inputs[0].witness.signatures = another;
                }
                Fault::MissingCoin => payments[20].inputs[0].outpoint.index = BLOCKS * PAYMENTS + 7,
                Fault::Claim => builder = builder.claim(Amount::MAX_SUPPLY),
            }
        }
        blocks.push(payments.into_iter().fold(builder, BlockBuilder::with).build());
    }
    blocks
}

/// Offers all blocks but the first, whose headers are known, and then the first.
fn close_the_gap(blocks: &[Block]) -> (TestChain, BlockOutcome) {
    let mut chain = TestChain::new();
    for block in blocks {
        chain.chain.accept_header(&block.header, now()).unwrap();
    }
    for block in blocks[1..].iter().rev() {
        chain.offer(block).unwrap();
        assert_eq!(height(&chain), 0);
    }
    let outcome = add_block(&mut chain.chain, Arc::new(blocks[0].clone()), now()).unwrap();
    chain.store_changes();
    (chain, outcome)
}

#[test]
fn waiting_blocks_are_connected_with_the_missing_one() {
    let (chain, outcome) = close_the_gap(&blocks(&[]));
    assert_eq!(outcome.changes.connected.len(), BLOCKS as usize + 1);
    assert!(outcome.rejected.is_empty());
    assert_eq!(height(&chain), BLOCKS + 1);
    assert_same_as_fresh(&chain);
}

#[test]
fn assume_valid_skips_witnesses_and_nothing_else() {
    let cases: [(Faults, Option<RuleId>); 4] = [
        (&[(2, Fault::Signature), (3, Fault::Signature)], None),
        (&[(4, Fault::Signature)], Some(RuleId::In06)),
        (&[(2, Fault::MissingCoin)], Some(RuleId::In01)),
        (&[(2, Fault::Claim)], Some(RuleId::Blk06)),
    ];
    for (faults, broken) in cases {
        let blocks = blocks(faults);
        let mut chain = TestChain::new();
        chain.chain.assume_valid(blocks[3].hash());
        for block in &blocks {
            chain.chain.accept_header(&block.header, now()).unwrap();
        }
        let refused = blocks.iter().find_map(|block| match chain.offer(block) {
            Err(ChainError::Rule { error, .. }) => Some(error.rule_id()),
            _ => None,
        });
        assert_eq!(refused, broken, "{faults:?}");
    }
}

#[test]
fn assume_valid_does_not_cover_other_branches() {
    let blocks = blocks(&[(1, Fault::Signature)]);
    let mut chain = TestChain::new();
    chain.offer(&blocks[0]).unwrap();
    let other = chain.next().extra(9).build();
    chain.chain.accept_header(&other.header, now()).unwrap();
    chain.chain.assume_valid(other.hash());
    assert!(matches!(chain.offer(&blocks[1]), Err(ChainError::Rule { .. })));
}

#[test]
fn blocks_below_the_first_bad_one_stay() {
    let cases: [(Faults, u32, RuleId); 7] = [
        (&[(1, Fault::Signature)], 1, RuleId::In06),
        (&[(3, Fault::Signature)], 3, RuleId::In06),
        (&[(5, Fault::Signature)], 5, RuleId::In06),
        (&[(2, Fault::Signature), (3, Fault::MissingCoin)], 2, RuleId::In06),
        (&[(2, Fault::MissingCoin), (3, Fault::Signature)], 2, RuleId::In01),
        (&[(2, Fault::Claim), (3, Fault::Signature)], 2, RuleId::Blk06),
        (&[(2, Fault::Signature), (3, Fault::Claim)], 2, RuleId::In06),
    ];
    // With more empty blocks on top, none, some or all of the signatures go into batches.
    for ((faults, bad, rule), on_top) in [0, 3, 6].into_iter().flat_map(|on_top| cases.map(|case| (case, on_top))) {
        let mut blocks = blocks(faults);
        let last = blocks.last().unwrap().header;
        blocks.extend(branch_on(&params(), &last, Height::new(BLOCKS + 1), on_top, 0));

        let (mut chain, outcome) = close_the_gap(&blocks);
        assert_eq!(outcome.rejected.len(), 1, "{faults:?}");
        assert_eq!(outcome.rejected[0].hash, blocks[bad as usize].hash(), "{faults:?}");
        assert_eq!(outcome.rejected[0].error.rule_id(), rule, "{faults:?}");
        assert_eq!(height(&chain), bad, "{faults:?}: those below stay");
        assert_same_as_fresh(&chain);
        let again = chain.offer(&blocks[bad as usize]);
        assert!(matches!(again, Err(ChainError::KnownInvalid { .. })), "{faults:?}: {again:?}");
        chain.mine(1, 7);
        assert_same_as_fresh(&chain);
    }
}
