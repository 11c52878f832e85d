use tally_consensus::error::{RuleError, RuleId};
use tally_primitives::block::Block;
use tally_primitives::spending::Verify;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Height;

use crate::chain::connect::{Connected, check_witnesses_at, connect_block, disconnect_block};
use crate::chain::ids::BlockIds;
use crate::chain::store::CoinChange;
use crate::testing::{BlockBuilder, TestChain, allocations, outputs_of, params, pay_on, split};

/// Tries a block on top of the tip.
fn connect(test: &TestChain, block: &Block) -> Result<Connected, RuleError> {
    let below = test.chain.look_below(block, test.chain.tip().height.next()).unwrap();
    connect_block(&params(), block, &BlockIds::of(block), below)
}

#[test]
fn a_double_spend_is_refused() {
    let mut test = TestChain::new();
    let coin = allocations(&params())[0];
    let [one, other] = [1_000, 2_000].map(|fee| pay_on(&params(), &coin, fee));
    let both = test.next().with(one.clone()).with(other.clone()).build();
    assert_eq!(connect(&test, &both).unwrap_err().rule_id(), RuleId::In01, "in the same block");
    test.offer(&test.next().with(one).build()).unwrap();
    let late = test.next().with(other).build();
    assert_eq!(connect(&test, &late).unwrap_err().rule_id(), RuleId::In01, "in a later block");
}

#[test]
fn disconnecting_a_block_undoes_connecting_it() {
    let test = TestChain::new();
    let parent = split(&params(), &allocations(&params())[0], 3, 300);
    let child = pay_on(&params(), &outputs_of(&parent)[0], 100);
    let block = test.next().with(parent).with(child).build();
    let Connected { changes, undo } = connect(&test, &block).unwrap();
    // The allocated coin, the coinbase, two parts, and the child's output. The part that the child spends came and went.
    assert_eq!(changes.len(), 5);
    let undone = disconnect_block(&block, &BlockIds::of(&block), &undo, test.chain.tip().height.next());
    assert_eq!(undone.len(), changes.len());
    for (outpoint, CoinChange { before, now }) in changes {
        assert_eq!(undone.get(&outpoint), Some(&CoinChange { before: now, now: before }));
    }
}

#[test]
fn the_first_of_several_bad_witnesses_is_reported() {
    let test = TestChain::new();
    let source = split(&params(), &allocations(&params())[0], 60, 1_000);
    let good: Vec<_> = outputs_of(&source).iter().map(|part| pay_on(&params(), part, 10)).collect();
    // The coinbase is at place 0, the source at 1, and the payments follow.
    let places: Vec<_> = (1..good.len() + 2).collect();
    let verdict = |payments: &[Transaction]| {
        let block = payments.iter().cloned().fold(test.next().with(source.clone()), BlockBuilder::with).build();
        let undo = connect(&test, &block).unwrap().undo;
        let verdict =
            check_witnesses_at(&places, &block, &undo, &test.chain.input_context(Height::new(1)), &mut Verify::Now);
        verdict.map_err(|(place, error)| (place, error.rule_id()))
    };
    assert_eq!(verdict(&good), Ok(()));
    let mut forged = good.clone();
    forged[40].inputs[0].witness.signatures = good[41].inputs[0].witness.signatures.clone();
    assert_eq!(verdict(&forged), Err((42, RuleId::In06)), "a signature of another payment");
    forged[20].inputs[0].witness.signatures.push(good[20].inputs[0].witness.signatures[0]);
    assert_eq!(verdict(&forged), Err((22, RuleId::In07)), "an earlier payment has a signature too many");
}
