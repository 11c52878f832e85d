//! A rush hour: small blocks, and a queue of other people's payments.

use tally_primitives::hash::Txid;
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{Input, OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

use crate::node::nobody;
use crate::numbers::Numbers;

/// A block has room for about four payments, and the queue fills three blocks.
pub const BLOCK_CAP: usize = 1_000;
pub const QUEUE_LENGTH: usize = 12;
/// In notches per byte. Some rates that the owner types are below all of these, and some among them.
const FEE_RATES: [u64; 5] = [10, 20, 28, 40, 60];
pub const RATE_ABOVE_ALL: u64 = 200;

const PAYMENTS: u32 = 400;
const COIN_NOTCHES: u64 = 1_000_000;
/// The crowd needs no keys.
const POLICY: SpendingPolicy = SpendingPolicy::Older(1);
const MEMO: [u8; 80] = [b'.'; 80];

pub fn coins() -> Vec<Output> {
    vec![Output { value: Amount::from_notches(COIN_NOTCHES), lock: POLICY.hash() }; PAYMENTS as usize]
}

/// One payment for each of the [`coins`], which are the first outputs of `funding`.
pub fn payments(funding: Txid, numbers: &mut Numbers) -> Vec<Transaction> {
    (0..PAYMENTS).map(|index| payment(OutPoint { txid: funding, index }, numbers.choose(&FEE_RATES))).collect()
}

pub fn has_made(transaction: &Transaction) -> bool {
    transaction.memo == MEMO
}

fn payment(outpoint: OutPoint, rate: u64) -> Transaction {
    let witness = Witness { policy: POLICY, signatures: Vec::new(), preimages: Vec::new() };
    let inputs = vec![Input { outpoint, witness }];
    let half = Output { value: Amount::from_notches(COIN_NOTCHES / 2), lock: nobody(0).lock };
    let mut payment = Transaction { version: 1, inputs, outputs: vec![half; 2], memo: MEMO.to_vec() };

    let fee = rate * payment.encoded_size() as u64;
    payment.outputs[1].value = Amount::from_notches(COIN_NOTCHES / 2 - fee);
    payment
}
