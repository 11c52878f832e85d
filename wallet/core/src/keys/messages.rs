//! Signed messages, which prove that an address belongs to the signer. The signature is over a tagged hash of its own, so a message can never be a
//! payment, and a payment never a message.

use tally_primitives::address::Address;
use tally_primitives::encode::{self, DecodeError};
use tally_primitives::hash::{HashTag, LockHash, SigHash};
use tally_primitives::keys::SecretKey;
use tally_primitives::parsing::text::hex_digits;
use tally_primitives::spending::{SpendContext, SpendingPolicy, Witness};
use tally_primitives::units::Height;

static MESSAGE_TAG: HashTag = HashTag::new("tallystick/message");

/// The signature of a single key has 116 bytes.
const MAX_SIGNATURE_BYTES: usize = 10_000;

#[derive(Debug, thiserror::Error)]
pub enum MessageError {
    #[error("this is not the signature of a message: {source}")]
    Malformed { source: DecodeError },
    #[error("the signature is from {signer}, not from {address}")]
    OtherAddress {
        address: Address,
        /// Not verified.
        signer: Address,
    },
    #[error("{address} did not sign this message: {reason}")]
    Wrong { address: Address, reason: String },
}

/// The message is signed together with the signer's lock.
fn digest(lock: &LockHash, message: &[u8]) -> SigHash {
    SigHash::from_bytes(MESSAGE_TAG.hash(&[lock.as_bytes(), message]))
}

/// Signs a message with the key of an address. The text contains the address's policy too, so that only address and message are needed to verify it.
pub fn sign(key: &SecretKey, message: &[u8]) -> String {
    let policy = SpendingPolicy::Key(key.public_key());
    let signature = key.sign(&digest(&policy.hash(), message));
    hex::encode(encode::encode(&Witness { policy, signatures: vec![signature], preimages: Vec::new() }))
}

/// Checks that somebody who can spend the coins of `address` at any time has signed `message`.
pub fn verify(address: &Address, message: &[u8], signature: &str) -> Result<(), MessageError> {
    let witness: Witness = encode::decode_hex(&hex_digits(signature), MAX_SIGNATURE_BYTES)
        .map_err(|source| MessageError::Malformed { source })?;
    let lock = witness.policy.hash();
    if lock != address.lock {
        let signer = Address::new(address.prefix.clone(), lock);
        return Err(MessageError::OtherAddress { address: address.clone(), signer });
    }
    let sighash = digest(&lock, message);
    let wrong = |reason: String| MessageError::Wrong { address: address.clone(), reason };
    witness.policy.check_limits().map_err(|error| wrong(error.to_string()))?;
    // A secret alone proves nothing: anybody who has seen it can attach it to any message.
    if witness.signatures.is_empty() {
        return Err(wrong("there is no signature".to_owned()));
    }
    // At height 0 all time locks still hold.
    let context = SpendContext { height: Height::GENESIS, coin_height: Height::GENESIS, sighash: &sighash };
    witness.evaluate(&context).map_err(|error| wrong(error.to_string()))
}

#[cfg(test)]
mod tests;
