use std::sync::Arc;

use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{Input, OutPoint, Transaction};
use tally_primitives::units::Timestamp;

use crate::node::peers::peer::PeerId;
use crate::node::relay::TransactionRelay;

const NOW: Timestamp = Timestamp::from_seconds(1_000);

/// Transactions with different memos spend the same coin.
fn spend(memo: u8) -> Arc<Transaction> {
    let policy = SpendingPolicy::Opaque(LockHash::ZERO);
    let witness = Witness { policy, signatures: Vec::new(), preimages: Vec::new() };
    let outpoint = OutPoint { txid: Txid::from_bytes([7; 32]), index: 0 };
    let inputs = vec![Input { outpoint, witness }];
    Arc::new(Transaction { version: 1, inputs, outputs: Vec::new(), memo: vec![memo] })
}

#[test]
fn a_confirmed_payment_drops_its_double_spend() {
    let mut relay = TransactionRelay::new(0, 0);
    let (paid, double_spend) = (spend(1), spend(2));
    relay.keep_orphan(&[PeerId(1)], double_spend.wtxid(), &double_spend, NOW);
    assert!(relay.knows(&double_spend.wtxid()));
    relay.confirm(&paid, paid.txid(), paid.wtxid(), NOW);
    assert!(!relay.knows(&double_spend.wtxid()) && relay.knows(&paid.wtxid()));
    relay.tip_moved(true);
    assert!(!relay.knows(&paid.wtxid()), "a reorganisation may have freed it");
}

#[test]
fn an_orphan_is_judged_again_with_its_parent() {
    let mut relay = TransactionRelay::new(0, 0);
    let child = spend(1);
    relay.keep_orphan(&[PeerId(1)], child.wtxid(), &child, NOW);
    assert!(!relay.has_ready_orphans());
    relay.parent_came(&child.inputs[0].outpoint.txid);
    assert!(relay.has_ready_orphans());
    assert_eq!((relay.next_ready(), relay.next_ready()), (Some(child.wtxid()), None));
}
