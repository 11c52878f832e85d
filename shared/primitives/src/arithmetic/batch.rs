//! Many Schnorr signatures verified together, in a fraction of the time that they take one by one.
//!
//! A signature (R, s) is valid if s·G = R + e·P: G is the generator of the curve, P the public key, and e a hash of R, P
//! and the message. The equations of all signatures are added up, each multiplied by a random number a:
//!
//! ```text
//! (Σ aᵢ·sᵢ)·G = Σ aᵢ·Rᵢ + Σ (aᵢ·eᵢ)·Pᵢ
//! ```
//!
//! If a single signature is wrong, the sum is wrong too, except with a probability of 2⁻¹²⁸. Without the random numbers
//! two wrong signatures could cancel out. The numbers are made from a hash of the whole batch, so that nobody can choose
//! signatures to fit them, and the same batch always has the same. (Bellare, Garay and Rabin 1998; BIP 340, "Batch
//! Verification")
//!
//! The gain is in the sum on the right, which is much cheaper than its terms one by one. [`sum`] computes it, with
//! the numbers of [`field`] as coordinates. Everything here is public, so the time may depend on the numbers.

mod field;
mod sum;

use secp256k1::{Scalar, SecretKey};

use crate::hash::{HashTag, SigHash};
use crate::keys::{PublicKey, Signature};
use field::words;
use sum::{Point, Term, is_sum_zero};

/// Signatures that are to be verified together.
#[derive(Clone, Debug, Default)]
pub struct SignatureBatch {
    claims: Vec<Claim>,
}

/// The claim that a signature is the key's over the message.
#[derive(Clone, Debug)]
struct Claim {
    key: PublicKey,
    message: SigHash,
    signature: Signature,
}

/// Fewer signatures are verified faster one by one.
const MIN_TOGETHER: usize = 16;

impl SignatureBatch {
    /// Adds a signature that should be the key's over the message.
    pub fn add(&mut self, key: PublicKey, message: SigHash, signature: Signature) {
        self.claims.push(Claim { key, message, signature });
    }

    /// Whether all signatures are right. To learn which one is wrong, use [`PublicKey::verify`].
    pub fn is_valid(&self) -> bool {
        if self.claims.len() < MIN_TOGETHER {
            return self.is_valid_one_by_one();
        }
        let challenges = challenges(&self.claims);
        is_sum_right(&self.claims, &challenges, &factors(&self.claims, &challenges))
    }

    /// The same answer from libsecp256k1, without our own arithmetic.
    pub fn is_valid_one_by_one(&self) -> bool {
        self.claims.iter().all(|claim| claim.key.verify(&claim.message, &claim.signature))
    }
}

/// The hashes e of all signatures. Each commits to R, the key and the message.
fn challenges(claims: &[Claim]) -> Vec<[u8; 32]> {
    static CHALLENGE: HashTag = HashTag::new("BIP0340/challenge");
    let preimage = |claim: &Claim| {
        let [nonce, _] = claim.signature.halves();
        [*nonce, *claim.key.as_bytes(), *claim.message.as_bytes()].concat()
    };
    CHALLENGE.hash_each(&claims.iter().map(preimage).collect::<Vec<_>>())
}

/// The random numbers a, each below 2¹²⁸: that is enough, and cheaper to multiply by.
fn factors(claims: &[Claim], challenges: &[[u8; 32]]) -> Vec<[u8; 32]> {
    static SEED: HashTag = HashTag::new("tallystick/batch/seed");
    static FACTOR: HashTag = HashTag::new("tallystick/batch/factor");

    // If s, to which no challenge commits, were missing here, its author could choose wrong signatures that cancel out.
    let parts =
        claims.iter().zip(challenges).flat_map(|(claim, challenge)| [&challenge[..], claim.signature.halves()[1]]);
    let seed = SEED.hash(&parts.collect::<Vec<_>>());
    let places = (0u64..).take(claims.len()).map(|place| [&seed[..], &place.to_le_bytes()].concat());
    let mut factors = FACTOR.hash_each(&places.collect::<Vec<_>>());
    factors.iter_mut().for_each(|factor| factor[..16].fill(0));
    factors
}

/// Whether the equation of the whole batch holds with these factors.
fn is_sum_right(claims: &[Claim], challenges: &[[u8; 32]], factors: &[[u8; 32]]) -> bool {
    terms(claims, challenges, factors).is_some_and(|terms| is_sum_zero(&terms))
}

/// The terms of the sum, all on one side. `None` if a number is out of range or not an x coordinate: not valid.
fn terms(claims: &[Claim], challenges: &[[u8; 32]], factors: &[[u8; 32]]) -> Option<Vec<Term>> {
    let points =
        Point::with_even_y(claims.iter().flat_map(|claim| [claim.signature.halves()[0], claim.key.as_bytes()]))?;
    let mut terms = Vec::with_capacity(points.len() + 1);
    let mut of_generator: Option<SecretKey> = None;
    for (((claim, challenge), factor), [nonce, key]) in
        claims.iter().zip(challenges).zip(factors).zip(points.as_chunks().0)
    {
        terms.push((words(factor), *nonce));
        terms.push((words(&product(factor, challenge)?.to_secret_bytes()), *key));
        let with_s = product(factor, claim.signature.halves()[1])?;
        of_generator = Some(match of_generator {
            Some(sum) => sum.add_tweak(&Scalar::from(with_s)).ok()?,
            None => with_s,
        });
    }
    terms.push((words(&of_generator?.negate().to_secret_bytes()), Point::GENERATOR));
    Some(terms)
}

/// A product modulo the order of the curve, by a function for secret keys. `None` if a factor is out of range.
fn product(a: &[u8; 32], b: &[u8; 32]) -> Option<SecretKey> {
    SecretKey::from_secret_bytes(*a).ok()?.mul_tweak(&Scalar::from_be_bytes(*b).ok()?).ok()
}

#[cfg(test)]
mod tests;
