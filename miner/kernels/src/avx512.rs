//! The `avx512` kernel: sixteen nonces in each vector. A rotation takes one instruction, and so does any bitwise
//! function of three words.

use std::arch::x86_64::{
    __m512i, _mm512_add_epi32, _mm512_ror_epi32, _mm512_set_epi32, _mm512_set1_epi32, _mm512_set4_epi32,
    _mm512_shuffle_epi8, _mm512_srli_epi32, _mm512_ternarylogic_epi32, _mm512_testn_epi32_mask, _mm512_xor_si512,
};
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use tally_lanes::opaque;

use crate::bound::{self, Processor};
use crate::prepared::{Hit, Kernel, Prepared};
use crate::timing;

/// The kernel, with the order of its hashes.
pub(crate) enum Avx512 {
    Serial,
    Overlapped,
    /// The one that is faster on this processor. Users see only this one.
    FasterOrder,
}

impl Kernel for Avx512 {
    fn name(&self) -> &'static str {
        match self {
            Avx512::Serial => "avx512, serial",
            Avx512::Overlapped => "avx512, overlapped",
            Avx512::FasterOrder => "avx512",
        }
    }

    fn description(&self) -> &'static str {
        "sixteen lanes, versions sharing a schedule"
    }

    fn is_available(&self) -> bool {
        is_x86_feature_detected!("avx512f") && is_x86_feature_detected!("avx512bw")
    }

    fn versions(&self) -> usize {
        VERSIONS
    }

    fn cycles_at_least(&self, versions: usize) -> Option<f64> {
        Some(bound::instructions(bound::AVX512, versions) / Processor::this()?.avx512 / LANES as f64)
    }

    fn orders(&self) -> &'static [&'static dyn Kernel] {
        &ORDERS
    }

    fn scan(&self, prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
        assert!(self.is_available(), "this processor lacks the instructions of the kernel avx512");
        let scan = match self {
            Avx512::Serial => scan,
            Avx512::Overlapped => overlapped_scan,
            Avx512::FasterOrder => return faster_order(prepared, &nonces).scan(prepared, nonces, hits),
        };
        // SAFETY: the processor has every feature that `scan` is compiled for, as the assertion checks.
        unsafe { scan(prepared, nonces, hits) }
    }
}

const VERSIONS: usize = 16;
const ORDERS: [&dyn Kernel; 2] = [&Avx512::Serial, &Avx512::Overlapped];

/// Overlapping gains only where vector units are idle, so the first scan times both orders. A single version is timed
/// apart, because the serial order then keeps its schedule in registers.
fn faster_order(prepared: &Prepared, nonces: &RangeInclusive<u32>) -> &'static dyn Kernel {
    static WITH_ONE_VERSION: LazyLock<&dyn Kernel> = LazyLock::new(|| timing::faster_of(ORDERS, 1));
    static WITH_SEVERAL: LazyLock<&dyn Kernel> = LazyLock::new(|| timing::faster_of(ORDERS, VERSIONS));

    let versions = prepared.midstates().len();
    let hashes = nonces.clone().count().saturating_mul(versions);

    // The overlapped order takes one step more. In a shorter scan than the timed ones, that may outweigh its gain.
    if hashes < timing::TURN_HASHES as usize {
        return &Avx512::Serial;
    }
    if versions == 1 { *WITH_ONE_VERSION } else { *WITH_SEVERAL }
}

type Word = __m512i;
const LANES: usize = 16;

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
#[expect(clippy::cast_possible_wrap, reason = "the same 32 bits")]
fn splat(number: u32) -> Word {
    _mm512_set1_epi32(number as i32)
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn add(a: Word, b: Word) -> Word {
    opaque!(zmm_reg, _mm512_add_epi32(a, b))
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn xor(a: Word, b: Word) -> Word {
    _mm512_xor_si512(a, b)
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn xor_of_three(a: Word, b: Word, c: Word) -> Word {
    _mm512_ternarylogic_epi32::<0x96>(a, b, c)
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn choose(e: Word, f: Word, g: Word) -> Word {
    _mm512_ternarylogic_epi32::<0xca>(e, f, g)
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn majority(a: Word, b: Word, c: Word, _ab: Word, _bc: Word) -> Word {
    _mm512_ternarylogic_epi32::<0xe8>(a, b, c)
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn big_sigma_0(x: Word) -> Word {
    xor_of_three(_mm512_ror_epi32::<2>(x), _mm512_ror_epi32::<13>(x), _mm512_ror_epi32::<22>(x))
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn big_sigma_1(x: Word) -> Word {
    xor_of_three(_mm512_ror_epi32::<6>(x), _mm512_ror_epi32::<11>(x), _mm512_ror_epi32::<25>(x))
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn small_sigma_0(x: Word) -> Word {
    xor_of_three(_mm512_ror_epi32::<7>(x), _mm512_ror_epi32::<18>(x), _mm512_srli_epi32::<3>(x))
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn small_sigma_1(x: Word) -> Word {
    xor_of_three(_mm512_ror_epi32::<17>(x), _mm512_ror_epi32::<19>(x), _mm512_srli_epi32::<10>(x))
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn nonces_from(first: u32) -> Word {
    let lanes = _mm512_set_epi32(15, 14, 13, 12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, 0);
    // The header has a nonce with its least significant byte first, but SHA-256 reads words with the most significant
    // byte first.
    let reversal = _mm512_set4_epi32(0x0c0d_0e0f, 0x0809_0a0b, 0x0405_0607, 0x0001_0203);
    _mm512_shuffle_epi8(add(splat(first), lanes), reversal)
}

#[inline]
#[target_feature(enable = "avx512f,avx512bw")]
fn lanes_without(bits: u32, words: Word) -> u32 {
    u32::from(_mm512_testn_epi32_mask(words, splat(bits)))
}

double_hash!(#[target_feature(enable = "avx512f,avx512bw")]);
scan!(#[target_feature(enable = "avx512f,avx512bw")]);
overlapped_scan!(#[target_feature(enable = "avx512f,avx512bw")]);
