//! The `sha-ni` kernel: the SHA extensions of x86. One instruction does two rounds, and two instructions make four
//! schedule words.
//!
//! The processor can begin two rounds in every cycle, but the next two of the same hash only after four. So several
//! hashes are under way: four versions that read the same schedule, or two nonces that make their own, for which the
//! sixteen registers just suffice.

use std::arch::asm;
use std::arch::x86_64::{
    __m128i, _mm_add_epi32, _mm_alignr_epi8, _mm_blend_epi16, _mm_cvtsi128_si32, _mm_set_epi32, _mm_setzero_si128,
    _mm_sha256msg1_epu32, _mm_sha256msg2_epu32, _mm_sha256rnds2_epu32, _mm_shuffle_epi32,
};
use std::ops::RangeInclusive;

use crate::bound::{self, Processor};
use crate::candidates;
use crate::prepared::{Hit, Kernel, Prepared};
use crate::sha256::{INITIAL, K};
use crate::start::{self, DIGEST_BITS, HEADER_BITS, ONE_BIT};

pub struct ShaNi;

impl Kernel for ShaNi {
    fn name(&self) -> &'static str {
        "sha-ni"
    }

    fn description(&self) -> &'static str {
        "the processor's SHA-256 instructions, four hashes under way, versions sharing a schedule"
    }

    fn is_available(&self) -> bool {
        is_x86_feature_detected!("sha") && is_x86_feature_detected!("sse4.1") && is_x86_feature_detected!("ssse3")
    }

    fn versions(&self) -> usize {
        16
    }

    fn cycles_at_least(&self, _versions: usize) -> Option<f64> {
        Some(bound::SHA_INSTRUCTIONS / Processor::this()?.sha)
    }

    fn scan(&self, prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
        assert!(self.is_available(), "this processor lacks the instructions of the kernel sha-ni");
        // SAFETY: the processor has every feature that `scan` is compiled for, as the line above checks.
        unsafe { scan(prepared, nonces, hits) }
    }
}

/// Four words, the first in the lowest place.
type Quad = __m128i;

/// The state in the order of the instructions: (f, e, b, a) and (h, g, d, c), from the lowest place up.
type State = [Quad; 2];

/// The last sixteen schedule words, each in the place of its index modulo sixteen.
type Ring = [Quad; 4];

/// What a header's digest starts from: the midstate, and the state after round 3, which still lacks the nonce in `a` and
/// `e`.
type Start = (State, State);

#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
#[expect(clippy::cast_possible_wrap, reason = "the same 32 bits")]
fn quad(words: [u32; 4]) -> Quad {
    _mm_set_epi32(words[3] as i32, words[2] as i32, words[1] as i32, words[0] as i32)
}

#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn state(words: &[u32; 8]) -> State {
    let [a, b, c, d, e, f, g, h] = *words;
    [quad([f, e, b, a]), quad([h, g, d, c])]
}

#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn sum(a: State, b: State) -> State {
    [_mm_add_epi32(a[0], b[0]), _mm_add_epi32(a[1], b[1])]
}

/// The schedule words of a group of four rounds, with their constants. From group 4 on they are made of the sixteen
/// before them.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn words<const GROUP: usize>(ring: &mut Ring) -> Quad {
    if GROUP >= 4 {
        let (newest, before) = (ring[(GROUP + 3) % 4], ring[(GROUP + 2) % 4]);
        let early = _mm_sha256msg1_epu32(ring[GROUP % 4], ring[(GROUP + 1) % 4]);
        let early = _mm_add_epi32(early, _mm_alignr_epi8::<4>(newest, before));
        ring[GROUP % 4] = _mm_sha256msg2_epu32(early, newest);
    }
    _mm_add_epi32(ring[GROUP % 4], quad([K[4 * GROUP], K[4 * GROUP + 1], K[4 * GROUP + 2], K[4 * GROUP + 3]]))
}

/// A nonce where `a` and `e` have their places. The upper one is also that of a block's fourth word.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn word(nonce: u32) -> Quad {
    let word = nonce.swap_bytes();
    quad([0, word, 0, word])
}

/// The words of the header's second block. `tail` has the first three.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn block(tail: Quad, nonce: Quad) -> Ring {
    let first = _mm_blend_epi16::<0xc0>(tail, nonce);
    [first, quad([ONE_BIT, 0, 0, 0]), quad([0; 4]), quad([0, 0, 0, HEADER_BITS])]
}

/// The groups of four rounds from `FIRST` to 14 of two hashes with their own schedules.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
#[expect(clippy::absurd_extreme_comparisons, reason = "only in the copy for group 0")]
fn rounds<const FIRST: usize>(states: &mut [State; 2], rings: &mut [Ring; 2]) {
    unroll!(GROUP in [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14] {
        if GROUP >= FIRST {
            for (state, ring) in states.iter_mut().zip(&mut *rings) {
                *state = four_rounds(*state, words::<GROUP>(ring));
            }
            side_by_side(states);
        }
    });
}

/// Makes the compiler finish this group of rounds in both hashes before the next. It would rather compute one hash
/// after the other, which needs fewer registers but makes the processor wait.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn side_by_side(states: &mut [State; 2]) {
    let [[mut one, _], [mut other, _]] = *states;
    // SAFETY: no instruction at all (a comment); it only makes the compiler believe that both registers change.
    unsafe {
        asm!("/* {0} {1} */", inout(xmm_reg) one, inout(xmm_reg) other, options(pure, nomem, nostack, preserves_flags));
    }
    (states[0][0], states[1][0]) = (one, other);
}

#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn four_rounds([abef, cdgh]: State, words: Quad) -> State {
    // Two rounds turn (h, g, d, c) into the new (f, e, b, a), and the old one is the new (h, g, d, c).
    let newer = _mm_sha256rnds2_epu32(cdgh, abef, words);
    [_mm_sha256rnds2_epu32(abef, newer, _mm_shuffle_epi32::<0x0e>(words)), newer]
}

/// The digests of a header with two nonces.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn digests_of_nonces((midstate, start): &Start, tail: Quad, nonces: [Quad; 2]) -> [State; 2] {
    let mut rings = [block(tail, nonces[0]), block(tail, nonces[1])];
    let mut states = [*start; 2];
    for ([abef, _], nonce) in states.iter_mut().zip(nonces) {
        *abef = _mm_add_epi32(*abef, nonce);
    }
    rounds::<1>(&mut states, &mut rings);
    for (state, ring) in states.iter_mut().zip(&mut rings) {
        *state = sum(four_rounds(*state, words::<15>(ring)), *midstate);
    }
    states
}

/// The digests of four versions of a header with the same nonce, and so with the same schedule.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn digests_of_versions(starts: [&Start; 4], nonce: Quad, schedule: &[Quad; 16]) -> [State; 4] {
    let mut states = starts.map(|start| start.1);
    for [abef, _] in &mut states {
        *abef = _mm_add_epi32(*abef, nonce);
    }
    for words in &schedule[1..] {
        // All hashes do two rounds, then all do the next two: these must wait for the first.
        for [abef, cdgh] in &mut states {
            *cdgh = _mm_sha256rnds2_epu32(*cdgh, *abef, *words);
        }
        for [abef, cdgh] in &mut states {
            *abef = _mm_sha256rnds2_epu32(*abef, *cdgh, _mm_shuffle_epi32::<0x0e>(*words));
        }
    }
    for (state, start) in states.iter_mut().zip(starts) {
        *state = sum(*state, start.0);
    }
    states
}

/// The most significant word of the digests' hashes, its bytes reversed.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn top_words(digests: [State; 2]) -> [u32; 2] {
    let mut rings = [[_mm_setzero_si128(); 4]; 2];
    for (ring, [abef, cdgh]) in rings.iter_mut().zip(digests) {
        // (f, e, b, a) and (h, g, d, c) to (a, b, c, d) and (e, f, g, h).
        let (abef, cdgh) = (_mm_shuffle_epi32::<0x1b>(abef), _mm_shuffle_epi32::<0xb1>(cdgh));
        let (abcd, efgh) = (_mm_blend_epi16::<0xf0>(abef, cdgh), _mm_alignr_epi8::<8>(cdgh, abef));
        *ring = [abcd, efgh, quad([ONE_BIT, 0, 0, 0]), quad([0, 0, 0, DIGEST_BITS])];
    }
    let mut states = [state(&INITIAL); 2];
    rounds::<0>(&mut states, &mut rings);
    let mut tops = [0; 2];
    for ((top, [abef, cdgh]), ring) in tops.iter_mut().zip(states).zip(&mut rings) {
        // After round 61 the lowest place has what was `e` after round 60: the hash's last word.
        let newest = _mm_sha256rnds2_epu32(cdgh, abef, words::<15>(ring));
        *top = _mm_cvtsi128_si32(newest).cast_unsigned().wrapping_add(INITIAL[7]);
    }
    tops
}

#[target_feature(enable = "sha,sse4.1,ssse3")]
fn schedule(tail: Quad, nonce: Quad) -> [Quad; 16] {
    let (mut ring, mut schedule) = (block(tail, nonce), [_mm_setzero_si128(); 16]);
    unroll!(GROUP in [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15] {
        schedule[GROUP] = words::<GROUP>(&mut ring);
    });
    schedule
}

#[target_feature(enable = "sha,sse4.1,ssse3")]
fn scan(prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
    let starts: Vec<Start> =
        start::Start::all(prepared).iter().map(|start| (state(&start.midstate), state(&start.state))).collect();
    let Some(last) = starts.last() else { return };
    let zeros = candidates::zero_bits(prepared.target_top);
    let [root, time, bits] = prepared.tail;
    let tail = quad([root, time, bits, 0]);
    if let [single] = &*starts {
        for run in candidates::runs(nonces, 2) {
            let tops = top_words(digests_of_nonces(single, tail, [word(run.nonce(0)), word(run.nonce(1))]));
            for (offset, _) in tops.iter().enumerate().filter(|(_, top)| *top & zeros == 0) {
                run.confirm(prepared, 0, offset, 1, hits);
            }
        }
        return;
    }
    for run in candidates::runs(nonces, 1) {
        let nonce = word(run.nonce(0));
        let schedule = schedule(tail, nonce);
        for (group, together) in starts.chunks(4).enumerate() {
            // The last group may lack versions. Their hashes are ignored.
            let full = [0, 1, 2, 3].map(|version| together.get(version).unwrap_or(last));
            let [a, b, c, d] = digests_of_versions(full, nonce, &schedule);
            let ([a, b], [c, d]) = (top_words([a, b]), top_words([c, d]));
            for (version, top) in [a, b, c, d].iter().enumerate().take(together.len()) {
                if top & zeros == 0 {
                    run.confirm(prepared, group * 4 + version, 0, 1, hits);
                }
            }
        }
    }
}
