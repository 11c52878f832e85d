//! The `avx2` kernel: eight nonces in each vector. AVX2 has no rotation, so each one takes three instructions.

use std::arch::x86_64::{
    _mm256_add_epi64, _mm256_and_si256, _mm256_castsi256_ps, _mm256_cmpeq_epi32, _mm256_movemask_ps, _mm256_set_epi32,
    _mm256_set_epi64x, _mm256_set1_epi64x, _mm256_setzero_si256, _mm256_shuffle_epi8,
};
use std::ops::RangeInclusive;

use tally_lanes::avx2::{
    LANES, Word, add, big_sigma_0, big_sigma_1, choose, majority, small_sigma_0, small_sigma_1, splat, xor,
};

use crate::bound::{self, Processor};
use crate::prepared::{Hit, Kernel, Prepared};

pub(crate) struct Avx2;

impl Kernel for Avx2 {
    fn name(&self) -> &'static str {
        "avx2"
    }

    fn description(&self) -> &'static str {
        "eight lanes, versions sharing a schedule"
    }

    fn is_available(&self) -> bool {
        tally_lanes::avx2::is_available()
    }

    fn versions(&self) -> usize {
        16
    }

    fn cycles_at_least(&self, versions: usize) -> Option<f64> {
        Some(bound::instructions(bound::AVX2, versions) / Processor::this()?.avx2 / LANES as f64)
    }

    fn scan(&self, prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
        assert!(self.is_available(), "this processor lacks the instructions of the kernel avx2");
        // SAFETY: the processor has every feature that `scan` is compiled for, as the line above checks.
        unsafe { scan(prepared, nonces, hits) }
    }
}

#[inline]
#[target_feature(enable = "avx2")]
fn nonces_from(first: u32) -> Word {
    let lanes = _mm256_set_epi32(7, 6, 5, 4, 3, 2, 1, 0);
    // The header has a nonce with its least significant byte first, but SHA-256 reads words with the most significant
    // byte first.
    let reversal = _mm256_set1_epi64x(0x0405_0607_0001_0203);
    let reversal = _mm256_add_epi64(reversal, _mm256_set_epi64x(0x0808_0808_0808_0808, 0, 0x0808_0808_0808_0808, 0));
    _mm256_shuffle_epi8(add(splat(first), lanes), reversal)
}

#[inline]
#[target_feature(enable = "avx2")]
fn lanes_without(bits: u32, words: Word) -> u32 {
    let zero = _mm256_cmpeq_epi32(_mm256_and_si256(words, splat(bits)), _mm256_setzero_si256());
    _mm256_movemask_ps(_mm256_castsi256_ps(zero)).cast_unsigned()
}

double_hash!(#[target_feature(enable = "avx2")]);
scan!(#[target_feature(enable = "avx2")]);
