//! The part of the second block's compression that does not depend on the nonce, computed once for each header.

use tally_lanes::{INITIAL, K};

use crate::prepared::Prepared;
use crate::sha256::{big_sigma_0, big_sigma_1, choose, majority, round, small_sigma_0, small_sigma_1};

/// The first padding word: a one bit after the header's last byte, or the digest's.
pub(crate) const ONE_BIT: u32 = 0x8000_0000;
/// The header's length in bits.
pub(crate) const HEADER_BITS: u32 = 640;
/// The digest's length in bits.
pub(crate) const DIGEST_BITS: u32 = 256;

/// `a` and `e` after round 0 of the digest's hash, still without the digest's first word.
pub(crate) const DIGEST_A: u32 = DIGEST_SUM.wrapping_add(big_sigma_0(S[0])).wrapping_add(majority(S[0], S[1], S[2]));
pub(crate) const DIGEST_E: u32 = DIGEST_SUM.wrapping_add(S[3]);
const DIGEST_SUM: u32 = S[7].wrapping_add(big_sigma_1(S[4])).wrapping_add(choose(S[4], S[5], S[6])).wrapping_add(K[0]);
const S: [u32; 8] = INITIAL;

/// The part of the message schedule that does not depend on the nonce. It is the same for all versions of a header.
#[derive(Clone, Copy, Debug)]
pub(crate) struct FixedWords {
    /// Schedule word 16.
    pub(crate) word_16: u32,
    /// Schedule word 17.
    pub(crate) word_17: u32,
    /// Word 18 without σ0(nonce).
    pub(crate) word_18: u32,
    /// Word 19 without the nonce.
    pub(crate) word_19: u32,
}

impl FixedWords {
    pub(crate) fn new(prepared: &Prepared) -> FixedWords {
        let [word_0, word_1, word_2] = prepared.tail;
        let word_16 = small_sigma_0(word_1).wrapping_add(word_0);
        let word_17 = small_sigma_1(HEADER_BITS).wrapping_add(small_sigma_0(word_2)).wrapping_add(word_1);
        FixedWords {
            word_16,
            word_17,
            word_18: small_sigma_1(word_16).wrapping_add(word_2),
            word_19: small_sigma_1(word_17).wrapping_add(small_sigma_0(ONE_BIT)),
        }
    }
}

/// The state from which a version's compression begins: after round 3, which only adds the nonce to two of the eight
/// words.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Start {
    /// Added to the state at the end.
    pub(crate) midstate: [u32; 8],
    /// The state after round 3, with `a` and `e` still without the nonce.
    pub(crate) state: [u32; 8],
    /// `h` with the schedule word and the constant of rounds 4, 5 and 6, which the nonce has not reached yet.
    pub(crate) sums: [u32; 3],
}

impl Start {
    pub(crate) fn new(prepared: &Prepared, midstate: &[u32; 8]) -> Start {
        let mut state = *midstate;
        for (word, constant) in prepared.tail.iter().chain(&[0]).zip(K) {
            round(&mut state, word.wrapping_add(constant));
        }
        let [.., f, g, h] = state;
        let sums = [h.wrapping_add(K[4]).wrapping_add(ONE_BIT), g.wrapping_add(K[5]), f.wrapping_add(K[6])];
        Start { midstate: *midstate, state, sums }
    }

    /// One for each version.
    pub(crate) fn all(prepared: &Prepared) -> Vec<Start> {
        prepared.midstates().iter().map(|midstate| Start::new(prepared, midstate)).collect()
    }
}
