//! Package relay: an orphan brings in a parent that pays too little.

use std::sync::Arc;

use tally_node_core::node::peers::peer::PeerId;
use tally_node_core::testing::{allocations, outputs_of, params, pay_on, split};
use tally_primitives::transaction::Transaction;
use tally_wire::{InventoryItem, Message};

use crate::bench::Bench;

fn free_parent(coin: usize) -> Transaction {
    pay_on(&params(), &allocations(&params())[coin], 0)
}

fn child_of(parent: &Transaction, fee: u64) -> Transaction {
    pay_on(&params(), &outputs_of(parent)[0], fee)
}

fn forged(mut transaction: Transaction) -> Transaction {
    transaction.inputs[0].witness = free_parent(5).inputs[0].witness.clone();
    transaction
}

fn send(bench: &mut Bench, peer: PeerId, transaction: &Transaction) {
    bench.receive(peer, Message::Transaction(Arc::new(transaction.clone())));
}

#[test]
fn a_package_arrives_in_either_order() {
    let parent = free_parent(0);
    let child = child_of(&parent, 5_000);

    for order in [[&parent, &child], [&child, &parent]] {
        let mut bench = Bench::new();
        let peer = bench.peer();
        for transaction in order {
            assert!(bench.node.mempool().is_empty());
            send(&mut bench, peer, transaction);
        }
        assert_eq!((bench.node.mempool().len(), bench.node.orphan_count()), (2, 0));
    }
}

#[test]
fn a_forgotten_parent_is_fetched_again() {
    let mut bench = Bench::new();
    let peer = bench.peer();
    let parent = free_parent(0);
    send(&mut bench, peer, &parent);
    for fee in 0..100 {
        send(&mut bench, peer, &split(&params(), &allocations(&params())[1], 1, fee));
    }

    send(&mut bench, peer, &child_of(&parent, 5_000));
    assert_eq!(bench.asked_of(peer), [InventoryItem::Parent(parent.txid())]);
    send(&mut bench, peer, &parent);
    assert_eq!(bench.node.mempool().len(), 2);
}

#[test]
fn bad_children_do_not_block_a_good_one() {
    let mut bench = Bench::new();
    let [honest, forger] = [bench.peer(), bench.peer()];
    let parent = free_parent(0);
    send(&mut bench, forger, &forged(child_of(&parent, 9_000)));
    send(&mut bench, honest, &child_of(&parent, 200));
    send(&mut bench, honest, &parent);
    assert!(bench.node.mempool().is_empty());

    send(&mut bench, honest, &child_of(&parent, 5_000));
    assert_eq!(bench.node.mempool().len(), 2);
    assert!(bench.reason(forger).is_some() && bench.reason(honest).is_none());
}

#[test]
fn a_forged_parent_harms_only_its_sender() {
    let mut bench = Bench::new();
    let [honest, forger] = [bench.peer(), bench.peer()];
    let parent = free_parent(0);
    send(&mut bench, forger, &forged(parent.clone()));
    send(&mut bench, honest, &child_of(&parent, 5_000));
    assert_eq!(bench.asked_of(honest), [InventoryItem::Parent(parent.txid())]);

    send(&mut bench, honest, &parent);
    assert_eq!(bench.node.mempool().len(), 2);
    assert!(bench.reason(forger).is_some() && bench.reason(honest).is_none());
}

#[test]
fn a_child_of_two_cheap_parents_is_dropped() {
    let mut bench = Bench::new();
    let peer = bench.peer();
    let parents = [free_parent(0), free_parent(1)];
    let mut child = child_of(&parents[0], 5_000);
    child.inputs.extend(child_of(&parents[1], 5_000).inputs);

    for transaction in [&child, &parents[0], &parents[1]] {
        bench.asked_of(peer);
        send(&mut bench, peer, transaction);
    }
    assert_eq!(bench.asked_of(peer), []);
    assert_eq!((bench.node.mempool().len(), bench.node.orphan_count()), (0, 0));
}
