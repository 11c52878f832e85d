//! The `sha2` kernel: the compression function of the sha2 crate, which uses the processor's SHA-256 instructions if
//! there are any. The midstate is kept, so each nonce takes two compressions instead of three. Our own kernels are
//! compared with this one.

use std::ops::RangeInclusive;

use sha2::block_api::compress256;
use tally_lanes::INITIAL;

use crate::bound::{self, Processor};
use crate::prepared::{Hit, Kernel, Prepared};
use crate::sha256::{digest, meets};

pub(crate) struct Sha2Crate;

impl Kernel for Sha2Crate {
    fn name(&self) -> &'static str {
        "sha2"
    }

    fn description(&self) -> &'static str {
        "the sha2 crate's compression function, with midstate"
    }

    fn is_available(&self) -> bool {
        true
    }

    /// The crate uses the SHA instructions if the processor has them. It has the bound of the kernel that does the same.
    fn cycles_at_least(&self, _versions: usize) -> Option<f64> {
        #[cfg(target_arch = "x86_64")]
        if is_x86_feature_detected!("sha") {
            return Some(bound::SHA_INSTRUCTIONS / Processor::this()?.sha);
        }
        Some(bound::instructions(bound::WORDS, 1) / Processor::this()?.words)
    }

    fn scan(&self, prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>) {
        let mut second = [0; 64];
        for (bytes, word) in second.as_chunks_mut::<4>().0.iter_mut().zip(prepared.second_block(0)) {
            *bytes = word.to_be_bytes();
        }
        let mut third = [0; 64];
        third[32] = 0x80;
        third[62..].copy_from_slice(&256_u16.to_be_bytes());
        for (version, midstate) in prepared.midstates().iter().enumerate() {
            for nonce in nonces.clone() {
                second[12..16].copy_from_slice(&nonce.to_le_bytes());
                let mut first = *midstate;
                compress256(&mut first, &[second]);
                for (bytes, word) in third.as_chunks_mut::<4>().0.iter_mut().zip(first) {
                    *bytes = word.to_be_bytes();
                }
                let mut hash = INITIAL;
                compress256(&mut hash, &[third]);
                if hash[7].swap_bytes() <= prepared.target_top && meets(&digest(&hash), prepared.target()) {
                    hits.push(Hit { nonce, version });
                }
            }
        }
    }
}
