//! All sizes are known before anything is signed, because every signature has 64 bytes. They are measured with the
//! encoding itself, so they cannot differ from it.

use tally_primitives::encode::encoded_size;
use tally_primitives::hash::{LockHash, Txid};
use tally_primitives::keys::{PublicKey, Signature};
use tally_primitives::spending::{SpendingPolicy, Witness};
use tally_primitives::transaction::{CURRENT_VERSION, Input, MAX_RELAYED_SIZE, OutPoint, Output, Transaction};
use tally_primitives::units::Amount;

pub fn output_size() -> usize {
    encoded_size(&Output { value: Amount::ZERO, lock: LockHash::ZERO })
}

/// An input that spends a coin of a single key. All of the wallet's own coins are such coins.
pub fn key_input() -> usize {
    encoded_size(&Input {
        outpoint: OutPoint { txid: Txid::ZERO, index: 0 },
        witness: Witness {
            policy: SpendingPolicy::Key(PublicKey::from_bytes([0; 32])),
            signatures: vec![Signature::from_bytes([0; Signature::SIZE])],
            preimages: Vec::new(),
        },
    })
}

/// A transaction without inputs. (The length of a list always takes the same number of bytes.)
pub fn size_without_inputs(outputs: usize, memo_bytes: usize) -> usize {
    let empty = Transaction { version: CURRENT_VERSION, inputs: Vec::new(), outputs: Vec::new(), memo: Vec::new() };
    empty.encoded_size() + outputs * output_size() + memo_bytes
}

/// How many inputs of this encoded size fit into one transaction with one recipient.
pub fn most_inputs(input_size: usize) -> usize {
    (MAX_RELAYED_SIZE - size_without_inputs(1, 0)) / input_size
}

/// How many recipients one transaction can pay, if a single coin is large enough.
pub fn most_recipients() -> usize {
    (MAX_RELAYED_SIZE - size_without_inputs(1, 0) - key_input()) / output_size()
}
