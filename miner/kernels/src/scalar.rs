//! The `scalar` kernel: portable, on any processor.

use std::ops::RangeInclusive;

use tally_lanes::opaque;

use crate::bound::{self, Processor};
use crate::prepared::{Hit, Kernel, Prepared};
use crate::sha256::{big_sigma_0, big_sigma_1, choose, small_sigma_0, small_sigma_1};

pub struct Scalar;

impl Kernel for Scalar {
    fn name(&self) -> &'static str {
        "scalar"
    }

    fn description(&self) -> &'static str {
        "portable: one nonce at a time"
    }

    fn is_available(&self) -> bool {
        true
    }

    fn versions(&self) -> usize {
        8
    }

    fn cycles_at_least(&self, versions: usize) -> Option<f64> {
        Some(bound::instructions(bound::WORDS, versions) / Processor::this()?.words)
    }

    fn scan(&self, prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
        #[cfg(all(target_arch = "x86_64", not(miri)))]
        if is_x86_feature_detected!("bmi1") && is_x86_feature_detected!("bmi2") {
            // SAFETY: the processor has both features that this `scan` is compiled for, as the line above checks.
            return unsafe { with_bmi::scan(prepared, nonces, hits) };
        }
        plain::scan(prepared, nonces, hits);
    }
}

type Word = u32;
const LANES: usize = 1;

#[inline(always)]
fn splat(number: u32) -> Word {
    number
}

#[inline(always)]
fn add(a: Word, b: Word) -> Word {
    opaque!(reg, a.wrapping_add(b))
}

#[inline(always)]
fn xor(a: Word, b: Word) -> Word {
    a ^ b
}

/// `b`, unless it differs from both others.
#[inline(always)]
fn majority(_a: Word, b: Word, _c: Word, ab: Word, bc: Word) -> Word {
    b ^ (ab & bc)
}

#[inline(always)]
fn nonces_from(first: u32) -> Word {
    first.swap_bytes()
}

#[inline(always)]
fn lanes_without(bits: u32, word: Word) -> u32 {
    u32::from(word & bits == 0)
}

/// The kernel for any processor.
mod plain {
    use super::{
        LANES, Word, add, big_sigma_0, big_sigma_1, choose, lanes_without, majority, nonces_from, small_sigma_0,
        small_sigma_1, splat, xor,
    };
    use crate::prepared::{Hit, Prepared};
    use std::ops::RangeInclusive;

    double_hash!();
    scan!();

    #[cfg(test)]
    mod tests;
}

/// The same kernel, compiled for BMI1 and BMI2, which have better rotations and "and not". That is a tenth faster.
#[cfg(all(target_arch = "x86_64", not(miri)))]
mod with_bmi {
    use super::{
        LANES, Word, add, big_sigma_0, big_sigma_1, choose, lanes_without, majority, nonces_from, small_sigma_0,
        small_sigma_1, splat, xor,
    };
    use crate::prepared::{Hit, Prepared};
    use std::ops::RangeInclusive;

    double_hash!(#[target_feature(enable = "bmi1,bmi2")]);
    scan!(#[target_feature(enable = "bmi1,bmi2")]);
}
