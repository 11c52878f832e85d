use tally_consensus::error::RuleId;
use tally_primitives::units::Amount;

use crate::chain::ids::HashedTransaction;
use crate::chain::store::memory::MemoryStore;
use crate::node::output::Output;
use crate::node::witness_checks::WitnessCheck;
use crate::node::{Node, NodeConfig};
use crate::testing::{allocations, now, outputs_of, params, pay_on};

fn node() -> Node {
    let store = MemoryStore::new();
    let mut node =
        Node::new(NodeConfig::default(), params(), Box::new(store.clone()), 1, now()).expect("an empty store opens");
    while let Some(output) = node.poll_output() {
        if let Output::Commit(changes) = output {
            store.apply(*changes).expect("change sets fit");
        }
    }
    node
}

/// A payment of an allocated coin, and one that spends what it makes.
fn family() -> [HashedTransaction; 2] {
    let parent = pay_on(&params(), &allocations(&params())[0], 1_000);
    let child = pay_on(&params(), &outputs_of(&parent)[0], 2_000);
    [parent, child].map(HashedTransaction::new)
}

#[test]
fn what_is_verified_elsewhere_is_not_verified_again() {
    let mut node = node();
    let family = family();
    let checks = node.witness_checks(&family);
    assert_eq!(checks.len(), 2, "the child's coin is the parent's output");
    let verified = WitnessCheck::verify(&checks);
    assert_eq!(verified.len(), 2);
    for verdict in &verified {
        node.chain().note_verified(verdict);
    }
    assert!(node.witness_checks(&family).is_empty());
    for submitted in &family {
        node.submit_transaction(now(), submitted.transaction.clone()).expect("the family is valid");
    }
    // The parent counts as made in the next block, as it did before it was here.
    assert!(node.witness_checks(&family[1..]).is_empty());
}

#[test]
fn bad_witnesses_and_unknown_coins_give_no_verdict() {
    let node = node();
    let [parent, child] = family();
    assert!(node.witness_checks(std::slice::from_ref(&child)).is_empty(), "its coin is not known");
    assert!(node.witness_checks(&[child, parent.clone()]).len() == 1, "its coin comes too late");
    let mut forged = parent.transaction.as_ref().clone();
    forged.outputs[0].value = Amount::from_notches(5);
    let forged = HashedTransaction::new(forged);
    let checks = node.witness_checks(&[forged, parent]);
    assert_eq!(checks.len(), 2);
    let [good] = &WitnessCheck::verify(&checks)[..] else { panic!("one signature is of another transaction") };
    assert_eq!(good.0.submitted.wtxid, family()[0].wtxid);
}

#[test]
fn faulty_batches_let_no_forgery_into_the_mempool() {
    let mut node = node();
    node.chain.accept_every_batch();
    let [honest, _] = family();
    let mut forged = pay_on(&params(), &allocations(&params())[0], 2_000);
    forged.inputs[0].witness.signatures = honest.transaction.inputs[0].witness.signatures.clone();
    let forged = HashedTransaction::new(forged);

    let checks = node.witness_checks(std::slice::from_ref(&forged));
    assert_eq!(checks.len(), 1);
    assert!(WitnessCheck::verify(&checks).is_empty());

    let refusal = node.submit_transaction(now(), forged.transaction.clone()).unwrap_err();
    assert_eq!(refusal.rule_id(), Some(RuleId::In06));
    assert!(node.chain.uses_batches(), "the node is still in its first sync");
}

#[test]
fn the_fee_is_known_with_the_coins() {
    let node = node();
    let [parent, child] = family();
    assert_eq!(node.fee_of(&parent.transaction), Some(Amount::from_notches(1_000)));
    assert_eq!(node.fee_of(&child.transaction), None);
    let mut greedy = parent.transaction.as_ref().clone();
    greedy.outputs.push(greedy.outputs[0]);
    assert_eq!(node.fee_of(&greedy), None, "more than there is");
}
