//! SHA-256 (FIPS 180-4): the portable compression function, and sha256d.
//!
//! The kernels use this. The engine confirms their results with the sha2 crate, which is independent code.

use tally_lanes::{INITIAL, K};

/// Σ0 of the standard, which a round applies to `a`.
#[inline(always)]
#[must_use]
pub const fn big_sigma_0(x: u32) -> u32 {
    x.rotate_right(2) ^ x.rotate_right(13) ^ x.rotate_right(22)
}

/// Σ1, which a round applies to `e`.
#[inline(always)]
#[must_use]
pub const fn big_sigma_1(x: u32) -> u32 {
    x.rotate_right(6) ^ x.rotate_right(11) ^ x.rotate_right(25)
}

/// σ0, which the schedule applies to the word 15 places before.
#[inline(always)]
#[must_use]
pub const fn small_sigma_0(x: u32) -> u32 {
    x.rotate_right(7) ^ x.rotate_right(18) ^ (x >> 3)
}

/// σ1, which the schedule applies to the word 2 places before.
#[inline(always)]
#[must_use]
pub const fn small_sigma_1(x: u32) -> u32 {
    x.rotate_right(17) ^ x.rotate_right(19) ^ (x >> 10)
}

/// Ch: `e` chooses between `f` and `g`. One operation fewer than the standard's form.
#[inline(always)]
#[must_use]
pub const fn choose(e: u32, f: u32, g: u32) -> u32 {
    g ^ (e & (f ^ g))
}

/// Maj: the majority of three, with two operands in common from round to round.
#[inline(always)]
#[must_use]
pub const fn majority(a: u32, b: u32, c: u32) -> u32 {
    (a & b) | (c & (a | b))
}

/// One round on the state (a to h), with the schedule word and the round constant already added.
#[inline(always)]
pub fn round(state: &mut [u32; 8], word_and_constant: u32) {
    let [a, b, c, d, e, f, g, h] = *state;
    let first = h.wrapping_add(big_sigma_1(e)).wrapping_add(choose(e, f, g)).wrapping_add(word_and_constant);
    let second = big_sigma_0(a).wrapping_add(majority(a, b, c));
    *state = [first.wrapping_add(second), a, b, c, d.wrapping_add(first), e, f, g];
}

/// The compression function as in the standard, for everything that is computed only once for a header.
pub fn compress(state: &mut [u32; 8], words: &[u32; 16]) {
    let mut schedule = *words;
    let mut working = *state;
    for (index, constant) in K.iter().enumerate() {
        let slot = index % 16;
        if index >= 16 {
            schedule[slot] = schedule[slot]
                .wrapping_add(small_sigma_0(schedule[(slot + 1) % 16]))
                .wrapping_add(schedule[(slot + 9) % 16])
                .wrapping_add(small_sigma_1(schedule[(slot + 14) % 16]));
        }
        round(&mut working, schedule[slot].wrapping_add(*constant));
    }
    for (word, mixed) in state.iter_mut().zip(working) {
        *word = word.wrapping_add(mixed);
    }
}

/// The sixteen big-endian words of a 64-byte block.
#[must_use]
pub fn words(block: &[u8; 64]) -> [u32; 16] {
    let mut words = [0; 16];
    for (word, bytes) in words.iter_mut().zip(block.as_chunks::<4>().0) {
        *word = u32::from_be_bytes(*bytes);
    }
    words
}

/// The state as the 32 bytes of a digest.
#[must_use]
pub fn digest(state: &[u32; 8]) -> [u8; 32] {
    let mut bytes = [0; 32];
    for (bytes, word) in bytes.as_chunks_mut::<4>().0.iter_mut().zip(state) {
        *bytes = word.to_be_bytes();
    }
    bytes
}

/// The second hash of sha256d over a first digest given as words.
#[must_use]
pub fn hash_digest(first: &[u32; 8]) -> [u32; 8] {
    let mut block = [0; 16];
    block[..8].copy_from_slice(first);
    block[8] = 0x8000_0000;
    block[15] = 256;
    let mut state = INITIAL;
    compress(&mut state, &block);
    state
}

/// sha256(sha256(bytes)), computed by the sha2 crate: for Merkle branches, and to confirm what a kernel found.
#[must_use]
pub fn sha256d(bytes: &[u8]) -> [u8; 32] {
    use sha2::{Digest, Sha256};
    Sha256::digest(Sha256::digest(bytes)).into()
}

/// Whether a hash is at most the target. The hash is as SHA-256 returns it, so its least significant byte comes first.
/// The target has its most significant byte first.
#[must_use]
pub fn meets(hash: &[u8; 32], target: &[u8; 32]) -> bool {
    hash.iter().rev().le(target.iter())
}

#[cfg(test)]
mod tests;
