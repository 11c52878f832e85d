use serde_json::Value;
use tally_primitives::block::{Block, Header};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, MerkleRoot, Txid, sha256d};
use tally_primitives::merkle;
use tally_primitives::pow::CompactTarget;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, OutPoint, Output, Transaction};
use tally_primitives::units::{Amount, Height};

use super::{change_block, change_payment, describe_block};

const BOB: LockHash = LockHash::from_bytes([2; 32]);
const EVE: LockHash = LockHash::from_bytes([3; 32]);

fn output(notches: u64, lock: LockHash) -> Output {
    Output { value: Amount::from_notches(notches), lock }
}

/// Pays Bob 5 notches and returns 90 to the payer.
fn payment(coin: u32) -> Transaction {
    let policy = SpendingPolicy::Opaque(LockHash::from_bytes([1; 32]));
    let witness = Witness { policy, signatures: Vec::new(), preimages: Vec::new() };
    Transaction {
        version: CURRENT_VERSION,
        inputs: vec![Input { outpoint: OutPoint { txid: Txid::from_bytes([9; 32]), index: coin }, witness }],
        outputs: vec![output(5, BOB), output(90, LockHash::from_bytes([1; 32]))],
        memo: b"rent".to_vec(),
    }
}

fn block(payments: u32) -> Block {
    let coinbase = Transaction::coinbase(Height::new(7), b"/node-1/", vec![output(50, BOB)]);
    let header = Header {
        version: 1,
        prev_block: BlockHash::ZERO,
        merkle_root: MerkleRoot::ZERO,
        time: 0,
        bits: CompactTarget::default(),
        nonce: 0,
    };
    Block { header, transactions: std::iter::once(coinbase).chain((0..payments).map(payment)).collect() }
}

/// The Merkle root, computed as `rawblock.js` does: from one payment and what is beside its path.
fn root_on_the_page(transaction: &[u8], payment: &Value) -> MerkleRoot {
    let mut node = sha256d(transaction);
    let mut position = payment["position"].as_u64().expect("a number");
    for sibling in payment["branch"].as_array().expect("a list") {
        let other = sibling.as_str().map_or(node.to_vec(), |sibling| hex::decode(sibling).expect("hex"));
        let pair = if position.is_multiple_of(2) { [&node[..], &other].concat() } else { [&other, &node[..]].concat() };
        (node, position) = (sha256d(&pair), position / 2);
    }
    MerkleRoot::from_bytes(node)
}

#[test]
fn a_changed_payment_leads_to_the_new_root() {
    for payments in 1..8 {
        let block = block(payments);
        let shown = describe_block(&block);
        for one in shown["payments"].as_array().expect("a list") {
            let mut bytes = hex::decode(one["transaction"].as_str().expect("hex")).expect("hex");
            let outputs_at = one["outputs_at"].as_u64().and_then(|at| usize::try_from(at).ok()).expect("a place");
            assert_eq!(bytes[outputs_at..outputs_at + 9], [2, 0, 0, 0, 0, 0, 0, 0, 5]);
            bytes[outputs_at + 8] = 77;
            let position = one["position"].as_u64().and_then(|at| usize::try_from(at).ok()).expect("a place");
            let header = hex::encode(block.header.to_bytes());
            let coinbase = shown["coinbase"].as_str().expect("hex");
            let changed = change_block(block.clone(), &header, coinbase, &[(position, hex::encode(&bytes))]);
            let changed = changed.expect("it can be read");
            assert_eq!(changed.transactions[position].outputs[0].value, Amount::from_notches(77));
            assert_eq!(root_on_the_page(&bytes, one), merkle::root(&changed.wtxids()));
        }
    }
}

#[test]
fn only_transactions_of_the_block_can_change() {
    let block = block(1);
    let (header, payment) = (hex::encode(block.header.to_bytes()), hex::encode(encode::encode(&payment(0))));
    let changed = change_block(block, &header, &payment, &[(2, payment.clone())]);
    assert_eq!(changed, Err("the block has no transaction 2".to_owned()));
}

#[test]
fn the_change_pays_for_a_changed_payment() {
    let text = hex::encode(encode::encode(&payment(0)));
    let change = |amount: u64| {
        let changed = change_payment(&text, 0, EVE, Amount::from_notches(amount)).expect("it can be read");
        (changed.outputs[0], changed.outputs[1].value.to_notches())
    };
    assert_eq!(change(50), (output(50, EVE), 45));
    // Then the payment is worth more than its coins, and a node says so.
    assert_eq!(change(500), (output(500, EVE), 90));
    assert!(change_payment(&text, 2, EVE, Amount::from_notches(1)).is_err());
}
