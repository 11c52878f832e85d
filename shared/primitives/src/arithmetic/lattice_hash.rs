//! A hash of a set. Adding or removing an element costs one hash, whatever the set's size, and the order does not
//! matter. Nobody can find two sets with the same hash, not even by choosing the elements.
//!
//! This is LtHash (Bellare and Micciancio 1997; parameters of Lewi, Kim, Maykov and Weis 2019, eprint 2019/227): each
//! element is hashed to a vector of 1,024 numbers of 16 bits, and the vectors are added up. To find two sets with the
//! same sum is to find a short vector in a lattice, which is estimated to take more than 2^200 steps. An element's
//! vector is the ChaCha20 keystream (RFC 8439) whose key is its SHA-256, as in Bitcoin Core's MuHash3072.
//!
//! Each element may be in the set only once: 65,536 copies of the same element cancel out.

use core::fmt;

use chacha20::ChaCha20;
use chacha20::cipher::{KeyIvInit, StreamCipher};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::encode::words;
use crate::hash::{HashTag, SetDigest, sha256, sha256_each};

/// Numbers of a vector.
pub const LANES: usize = 1024;

/// Bytes of a vector: each number has 16 bits.
pub(crate) const STATE_SIZE: usize = LANES * 2;

/// The sum of the vectors of a set's elements.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct LatticeHash([u16; LANES]);

impl LatticeHash {
    /// The hash of no elements.
    pub const EMPTY: LatticeHash = LatticeHash([0; LANES]);

    /// Adds an element that is not in the set.
    pub fn insert(&mut self, element: &[u8]) {
        self.combine(&vector(sha256(element)), u16::wrapping_add);
    }

    /// Adds elements that are not in the set. Many together take less time than one by one.
    pub fn insert_each<E: AsRef<[u8]>>(&mut self, elements: &[E]) {
        self.combine(&sum_of_vectors(&sha256_each(elements)), u16::wrapping_add);
    }

    /// Removes an element that is in the set.
    pub fn remove(&mut self, element: &[u8]) {
        self.combine(&vector(sha256(element)), u16::wrapping_sub);
    }

    /// Removes elements that are in the set.
    pub fn remove_each<E: AsRef<[u8]>>(&mut self, elements: &[E]) {
        self.combine(&sum_of_vectors(&sha256_each(elements)), u16::wrapping_sub);
    }

    /// Adds all elements of another set, which has none in common with this one.
    pub fn insert_all(&mut self, other: &LatticeHash) {
        self.combine(other, u16::wrapping_add);
    }

    /// A short name for the set: a tagged hash of the whole state.
    pub fn digest(&self) -> SetDigest {
        static TAG: HashTag = HashTag::new("tallystick/lattice");
        SetDigest::from_bytes(TAG.hash(&[&self.to_bytes()]))
    }

    /// The state, each number little-endian.
    pub fn to_bytes(&self) -> [u8; STATE_SIZE] {
        let mut bytes = [0; STATE_SIZE];
        let (numbers, _) = bytes.as_chunks_mut::<2>();
        for (number, lane) in numbers.iter_mut().zip(&self.0) {
            *number = lane.to_le_bytes();
        }
        bytes
    }

    /// The inverse of [`LatticeHash::to_bytes`]: any bytes are a state.
    pub fn from_bytes(bytes: &[u8; STATE_SIZE]) -> LatticeHash {
        let mut lanes = [0; LANES];
        let (numbers, _) = bytes.as_chunks::<2>();
        for (lane, number) in lanes.iter_mut().zip(numbers) {
            *lane = u16::from_le_bytes(*number);
        }
        LatticeHash(lanes)
    }

    fn combine(&mut self, other: &LatticeHash, operation: impl Fn(u16, u16) -> u16) {
        for (lane, number) in self.0.iter_mut().zip(&other.0) {
            *lane = operation(*lane, *number);
        }
    }
}

/// The vector of the element with this SHA-256.
fn vector(digest: [u8; 32]) -> LatticeHash {
    let mut stream = [0; STATE_SIZE];
    // The key is used once, so the nonce may be the same for all.
    ChaCha20::new(&digest.into(), &[0; 12].into()).apply_keystream(&mut stream);
    LatticeHash::from_bytes(&stream)
}

fn sum_of_vectors(digests: &[[u8; 32]]) -> LatticeHash {
    #[cfg(target_arch = "x86_64")]
    if digests.len() > 1
        && let Some(sum) = tally_lanes::chacha::sum_of_keystreams(digests)
    {
        return LatticeHash(sum);
    }
    let mut sum = LatticeHash::EMPTY;
    digests.iter().for_each(|digest| sum.insert_all(&vector(*digest)));
    sum
}

impl Default for LatticeHash {
    fn default() -> LatticeHash {
        LatticeHash::EMPTY
    }
}

impl fmt::Debug for LatticeHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LatticeHash({})", self.digest())
    }
}

impl Serialize for LatticeHash {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        words::serialize(&self.to_bytes(), serializer)
    }
}

impl<'de> Deserialize<'de> for LatticeHash {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<LatticeHash, D::Error> {
        words::deserialize(deserializer).map(|bytes| LatticeHash::from_bytes(&bytes))
    }
}

#[cfg(test)]
mod tests;
