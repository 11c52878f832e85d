use std::sync::Arc;

use tally_primitives::units::Height;

use crate::chain::store::memory::MemoryStore;
use crate::node::output::Output;
use crate::node::peers::peer::PeerId;
use crate::node::{Node, NodeConfig};
use crate::testing::{allocations, branch_on, now, params, pay_on};

fn pump(node: &mut Node, store: &MemoryStore) {
    while let Some(output) = node.poll_output() {
        match output {
            Output::Commit(changes) => store.apply(*changes).expect("change sets fit"),
            Output::Halt { reason, .. } => panic!("the node halted: {reason}"),
            _ => {}
        }
    }
}

#[test]
fn transactions_wait_for_the_end_of_a_reorganisation() {
    let params = params();
    let store = MemoryStore::new();
    let mut node = Node::new(NodeConfig::default(), params.clone(), Box::new(store.clone()), 1, now()).unwrap();
    pump(&mut node, &store);
    let branch = |count, number| branch_on(&params, &params.genesis().header, Height::GENESIS, count, number);
    for block in branch(3, 1) {
        node.submit_block(now(), Arc::new(block)).unwrap();
        pump(&mut node, &store);
    }
    for block in branch(4, 2) {
        node.stage_block(now(), Arc::new(block)).unwrap();
        pump(&mut node, &store);
    }
    // One block down, as if that had been a long way.
    let tip = node.chain.index().find(&node.chain.tip().hash).unwrap();
    node.chain.activate_within(1, tip).unwrap();

    let payment = Arc::new(pay_on(&params, &allocations(&params)[0], 1_000));
    node.take_transaction(&[PeerId(1)], payment.wtxid(), payment.clone());
    node.retry_orphans();
    assert_eq!((node.mempool().len(), node.orphan_count()), (0, 1));
    for _ in 0..10 {
        node.tick(now());
        pump(&mut node, &store);
    }
    assert_eq!(node.chain().tip().height, Height::new(4));
    assert_eq!((node.mempool().contains(&payment.txid()), node.orphan_count()), (true, 0));
}
