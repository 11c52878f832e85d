//! Signatures that are verified together. libsecp256k1, which verifies them one by one, must agree.

use std::sync::LazyLock;

use tally_primitives::arithmetic::batch::SignatureBatch;
use tally_primitives::hash::SigHash;
use tally_primitives::keys::{PublicKey, SecretKey, Signature};

use super::Bytes;

/// Enough for one sum. Fewer are not verified together.
const SIGNATURES: u8 = 20;

/// Enough for several sizes of digits, and for several shared divisions.
const MAX_CLAIMS: usize = 150;

/// A public key, a message, and the two halves of a signature.
type Claim = [[u8; 32]; 4];

static SIGNED: LazyLock<Vec<Claim>> = LazyLock::new(|| (1..=SIGNATURES).map(signed).collect());

fn signed(number: u8) -> Claim {
    let (secret, message) = (SecretKey::from_bytes(&[number; 32]).expect("a key"), [number / 2; 32]);
    let signature = secret.sign(&SigHash::from_bytes(message));
    let [nonce, s] = signature.as_bytes().as_chunks().0 else { unreachable!("a signature has 64 bytes") };
    [*secret.public_key().as_bytes(), message, *nonce, *s]
}

/// Each step flips bits of a claim, replaces a part, exchanges it with that of another claim, or repeats the claim. The
/// points of repeated claims meet their equals and their opposites in the sum.
pub fn signatures(data: &[u8]) {
    let (mut steps, mut claims) = (Bytes::new(data), SIGNED.clone());
    while !steps.is_empty() {
        let (kind, place, part) = (steps.byte(), usize::from(steps.byte()) % claims.len(), steps.byte() % 4);
        let part = usize::from(part);
        match kind % 4 {
            0 => claims[place][part][usize::from(steps.byte()) % 32] ^= steps.byte(),
            1 => {
                let bytes = steps.take(32);
                claims[place][part][..bytes.len()].copy_from_slice(bytes);
            }
            2 => {
                let copies = usize::from(steps.byte()).min(MAX_CLAIMS - claims.len());
                claims.extend(vec![claims[place]; copies]);
            }
            _ => {
                let other = usize::from(steps.byte()) % claims.len();
                let kept = claims[place][part];
                claims[place][part] = std::mem::replace(&mut claims[other][part], kept);
            }
        }
    }
    let mut batch = SignatureBatch::default();
    let mut one_by_one = true;
    for [key, message, nonce, s] in claims {
        let (key, message) = (PublicKey::from_bytes(key), SigHash::from_bytes(message));
        let signature = Signature::from_bytes([nonce, s].as_flattened().try_into().expect("64 bytes"));
        one_by_one &= key.verify(&message, &signature);
        batch.add(key, message, signature);
    }
    assert_eq!(batch.is_valid(), one_by_one);
}
