//! The `sha-ni` kernel: the SHA extensions of x86. One instruction does two rounds, and two instructions make four
//! schedule words.
//!
//! The processor can begin two rounds in every cycle, but the next two of the same hash only after four. So several
//! hashes must be under way, and the sixteen registers limit how many:
//!
//! - With one version, two nonces are hashed side by side, each with its own schedule.
//! - With several versions, pairs of them go through a pipeline of three stages: the header's hash, the schedule of its
//!   digest, and the digest's hash. All stages work at the same time, on different pairs. So four hashes are under way,
//!   and none of them waits for its schedule.

use std::arch::asm;
use std::arch::x86_64::{
    __m128i, _mm_add_epi32, _mm_alignr_epi8, _mm_blend_epi16, _mm_cvtsi128_si32, _mm_set_epi32, _mm_setzero_si128,
    _mm_sha256msg1_epu32, _mm_sha256msg2_epu32, _mm_sha256rnds2_epu32, _mm_shuffle_epi32,
};
use std::hint::black_box;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use tally_lanes::{INITIAL, K};

use crate::bound::{self, Processor};
use crate::candidates;
use crate::prepared::{Hit, Kernel, Prepared};
use crate::start::{self, DIGEST_BITS, HEADER_BITS, ONE_BIT};

pub(crate) struct ShaNi;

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
        // With 64, a Zen 3 is 3 % faster, and a Zen 5 is 2 % slower.
        static VERSIONS: LazyLock<usize> = LazyLock::new(|| if Processor::is_zen_3_or_4() { 64 } else { 16 });
        if self.is_available() { *VERSIONS } else { 16 }
    }

    fn cycles_at_least(&self, _versions: usize) -> Option<f64> {
        Some(bound::SHA_INSTRUCTIONS / Processor::this()?.sha)
    }

    fn scan(&self, prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
        assert!(self.is_available(), "this processor lacks the instructions of the kernel sha-ni");
        let scan = if prepared.midstates().len() == 1 { scan_one_version } else { scan_versions };
        // SAFETY: the processor has every feature that `scan` is compiled for, as the assertion checks.
        unsafe { scan(prepared, nonces, hits) }
    }
}

/// Four words, the first in the lowest place.
type Quad = __m128i;

/// The state in the order of the instructions: (f, e, b, a) and (h, g, d, c), from the lowest place up.
type State = [Quad; 2];

/// The last sixteen schedule words, each in the place of its index modulo sixteen.
type Ring = [Quad; 4];

/// All schedule words with their constants, in groups of four rounds.
type Schedule = [Quad; 16];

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

/// The block that the second hash compresses.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn digest_block([abef, cdgh]: State) -> Ring {
    // (f, e, b, a) and (h, g, d, c) to (a, b, c, d) and (e, f, g, h).
    let abef = _mm_shuffle_epi32::<0x1b>(abef);
    let cdgh = _mm_shuffle_epi32::<0xb1>(cdgh);
    let abcd = _mm_blend_epi16::<0xf0>(abef, cdgh);
    let efgh = _mm_alignr_epi8::<8>(cdgh, abef);
    [abcd, efgh, quad([ONE_BIT, 0, 0, 0]), quad([0, 0, 0, DIGEST_BITS])]
}

/// The most significant word of a hash, its bytes reversed, from the state after round 59.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn top_word([abef, cdgh]: State, last_words: Quad) -> u32 {
    // After round 61 the lowest place has what was `e` after round 60: the hash's last word.
    let newest = _mm_sha256rnds2_epu32(cdgh, abef, last_words);
    _mm_cvtsi128_si32(newest).cast_unsigned().wrapping_add(INITIAL[7])
}

#[target_feature(enable = "sha,sse4.1,ssse3")]
fn starts(prepared: &Prepared) -> Vec<Start> {
    start::Start::all(prepared).iter().map(|start| (state(&start.midstate), state(&start.state))).collect()
}

#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn tail(prepared: &Prepared) -> Quad {
    let [root, time, bits] = prepared.tail;
    quad([root, time, bits, 0])
}

#[target_feature(enable = "sha,sse4.1,ssse3")]
fn scan_one_version(prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
    let Some(start) = starts(prepared).pop() else { return };
    let zeros = candidates::zero_bits(prepared.target_top);
    let tail = tail(prepared);

    for run in candidates::runs(nonces, 2) {
        let digests = digests_of_nonces(&start, tail, [word(run.nonce(0)), word(run.nonce(1))]);

        let mut rings = [digest_block(digests[0]), digest_block(digests[1])];
        let mut states = [state(&INITIAL); 2];
        rounds::<0>(&mut states, &mut rings);

        let tops = [top_word(states[0], words::<15>(&mut rings[0])), top_word(states[1], words::<15>(&mut rings[1]))];
        for (offset, _) in tops.iter().enumerate().filter(|(_, top)| *top & zeros == 0) {
            run.confirm(prepared, 0, offset, 1, hits);
        }
    }
}

/// Four rounds of two hashes with the same schedule.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn four_shared_rounds(states: &mut [State; 2], words: Quad) {
    // Both do two rounds, then both do the next two: these must wait for the first.
    for [abef, cdgh] in &mut *states {
        *cdgh = _mm_sha256rnds2_epu32(*cdgh, *abef, words);
    }
    for [abef, cdgh] in states {
        *abef = _mm_sha256rnds2_epu32(*abef, *cdgh, _mm_shuffle_epi32::<0x0e>(words));
    }
}

/// As [`side_by_side`], for the pipeline. It also keeps the schedules in memory, for which there are no registers.
#[inline]
#[target_feature(enable = "sha,sse4.1,ssse3")]
fn stages_side_by_side(first: &mut [State; 2], second: &mut [State; 2]) {
    // SAFETY: no instruction at all, as there.
    unsafe {
        asm!(
            "/* {0} {1} {2} {3} */",
            inout(xmm_reg) first[0][0],
            inout(xmm_reg) first[1][0],
            inout(xmm_reg) second[0][0],
            inout(xmm_reg) second[1][0],
            options(nostack, preserves_flags),
        );
    }
}

/// Steps from a pair's entry into the pipeline to its result.
const PIPELINE_DELAY: u8 = 2;

/// Appends the hits of the pair that entered the pipeline in this step of a scan.
#[cold]
fn confirm_pair(prepared: &Prepared, nonces: &RangeInclusive<u32>, step: u64, hits: &mut Vec<Hit>) {
    let pairs = prepared.midstates().len().div_ceil(2) as u64;
    let Ok(nonce) = u32::try_from(u64::from(*nonces.start()) + step / pairs) else { return };
    let Ok(first) = usize::try_from(step % pairs * 2) else { return };

    let both = [first, first + 1].map(|version| Hit { nonce, version });
    hits.extend(both.into_iter().filter(|hit| nonces.contains(&nonce) && prepared.is_hit(*hit)));
}

#[target_feature(enable = "sha,sse4.1,ssse3")]
fn scan_versions(prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
    let zeros = candidates::zero_bits(prepared.target_top);
    let tail = tail(prepared);
    // With an odd number of versions, the last one is hashed twice.
    let pairs: Vec<[Start; 2]> = starts(prepared).chunks(2).map(|two| [two[0], two[two.len() - 1]]).collect();

    // What each stage leaves for the next one. `black_box` keeps the compiler from copying it.
    let mut digests = [state(&INITIAL); 2];
    let mut memory: [[Schedule; 2]; 2] = [[[_mm_setzero_si128(); 16]; 2]; 2];
    let [mut ready, mut next] = black_box(memory.each_mut());
    let mut shared: Schedule = [_mm_setzero_si128(); 16];
    let shared = black_box(&mut shared);

    // Further nonces push the last pairs out of the pipeline.
    let mut step: u64 = 0;
    for nonce in nonces.clone().chain([0; PIPELINE_DELAY as usize]) {
        let nonce = word(nonce);
        let mut ring = block(tail, nonce);
        unroll!(GROUP in [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15] {
            shared[GROUP] = words::<GROUP>(&mut ring);
        });

        for [(one_midstate, one), (other_midstate, other)] in &pairs {
            let mut first = [[_mm_add_epi32(one[0], nonce), one[1]], [_mm_add_epi32(other[0], nonce), other[1]]];
            let mut second = [state(&INITIAL); 2];

            unroll!(GROUP in [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15] {
                // The registers suffice for one schedule at a time, so each is made at twice the pace.
                if GROUP.is_multiple_of(8) {
                    ring = digest_block(digests[GROUP / 8]);
                }
                next[GROUP / 8][GROUP % 8 * 2] = words::<{ GROUP % 8 * 2 }>(&mut ring);
                next[GROUP / 8][GROUP % 8 * 2 + 1] = words::<{ GROUP % 8 * 2 + 1 }>(&mut ring);

                if let Some(words) = shared.get(GROUP + 1) {
                    four_shared_rounds(&mut first, *words);
                    second = [four_rounds(second[0], ready[0][GROUP]), four_rounds(second[1], ready[1][GROUP])];
                    stages_side_by_side(&mut first, &mut second);
                }
            });

            let tops = [top_word(second[0], ready[0][15]), top_word(second[1], ready[1][15])];
            let has_candidate = tops.iter().any(|top| top & zeros == 0);
            std::mem::swap(&mut ready, &mut next);
            digests = [sum(first[0], *one_midstate), sum(first[1], *other_midstate)];

            if has_candidate && let Some(entered) = step.checked_sub(PIPELINE_DELAY.into()) {
                confirm_pair(prepared, &nonces, entered, hits);
            }
            step += 1;
        }
    }
}
