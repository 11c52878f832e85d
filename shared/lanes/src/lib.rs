//! SHA-256 of many messages at once. Each lane of a processor's vectors has its own message, so eight hashes take hardly
//! longer than one. The ids of a block's transactions, the rows of a Merkle tree, the coins that a block changes and the
//! hashes in a batch of signatures are such messages. Two other jobs of a node repeat the same steps on many values, and
//! use lanes too: the keystreams in the hash of the UTXO set, and the square roots in a batch of signatures.
//!
//! It **forbids** itself to know what the values mean, and all other crates but the miner's kernels to use vectors.
//!
//! [`Prefix`] hashes messages, together or one by one, after blocks that all of them begin with. Code that hashes many
//! things should collect them first, and use the functions that end in `_each`.
//!
//! The modules, lowest first. Each imports only from those listed before it.
//!
//! | module | what |
//! |---|---|
//! | [`avx2`] | operations on vectors of words, for this crate and for the miner's kernel |
//! | [`chacha`] | the sum of many ChaCha20 keystreams |
//! | [`modular`] | products modulo the prime of secp256k1 |
//! | `single` | hashes one message |
//! | `many` | hands messages to lanes until all are hashed |
//!
//! Where the processor has instructions for SHA-256 or no AVX2, one message is hashed after the other. Sixteen
//! lanes with AVX-512 would hash twice as fast, but processors without those instructions then lower their clock for all
//! other work too: a node gained less than with eight. Keystreams and square roots do without AVX-512 because most
//! processors lack it, and each instruction set is one more copy to read and test.

#![warn(clippy::disallowed_methods, clippy::disallowed_types, reason = "this code is pure: see clippy.toml")]

#[cfg(target_arch = "x86_64")]
pub mod avx2;
#[cfg(target_arch = "x86_64")]
pub mod chacha;
#[cfg(target_arch = "x86_64")]
mod many;
#[cfg(target_arch = "x86_64")]
pub mod modular;
mod single;

use sha2::block_api::compress256;

use crate::single::Engine;

/// SHA-256's initial state.
pub const INITIAL: [u32; 8] =
    [0x6a09_e667, 0xbb67_ae85, 0x3c6e_f372, 0xa54f_f53a, 0x510e_527f, 0x9b05_688c, 0x1f83_d9ab, 0x5be0_cd19];

/// SHA-256's round constants.
#[rustfmt::skip]
pub const K: [u32; 64] = [
    0x428a_2f98, 0x7137_4491, 0xb5c0_fbcf, 0xe9b5_dba5, 0x3956_c25b, 0x59f1_11f1, 0x923f_82a4, 0xab1c_5ed5,
    0xd807_aa98, 0x1283_5b01, 0x2431_85be, 0x550c_7dc3, 0x72be_5d74, 0x80de_b1fe, 0x9bdc_06a7, 0xc19b_f174,
    0xe49b_69c1, 0xefbe_4786, 0x0fc1_9dc6, 0x240c_a1cc, 0x2de9_2c6f, 0x4a74_84aa, 0x5cb0_a9dc, 0x76f9_88da,
    0x983e_5152, 0xa831_c66d, 0xb003_27c8, 0xbf59_7fc7, 0xc6e0_0bf3, 0xd5a7_9147, 0x06ca_6351, 0x1429_2967,
    0x27b7_0a85, 0x2e1b_2138, 0x4d2c_6dfc, 0x5338_0d13, 0x650a_7354, 0x766a_0abb, 0x81c2_c92e, 0x9272_2c85,
    0xa2bf_e8a1, 0xa81a_664b, 0xc24b_8b70, 0xc76c_51a3, 0xd192_e819, 0xd699_0624, 0xf40e_3585, 0x106a_a070,
    0x19a4_c116, 0x1e37_6c08, 0x2748_774c, 0x34b0_bcb5, 0x391c_0cb3, 0x4ed8_aa4a, 0x5b9c_ca4f, 0x682e_6ff3,
    0x748f_82ee, 0x78a5_636f, 0x84c8_7814, 0x8cc7_0208, 0x90be_fffa, 0xa450_6ceb, 0xbef9_a3f7, 0xc671_78f2,
];

/// A word that the optimiser cannot see through, in a register of this class. Kernels add with it. Otherwise the optimiser
/// rearranges the sums of many rounds, for which it lacks registers: `scalar` would take three times as long.
#[macro_export]
macro_rules! opaque {
    ($class:ident, $word:expr) => {{
        #[cfg_attr(miri, expect(unused_mut, reason = "Miri knows no assembly"))]
        let mut word = $word;
        #[cfg(all(
            not(miri),
            any(target_arch = "x86_64", target_arch = "x86", target_arch = "aarch64", target_arch = "riscv64")
        ))]
        #[allow(asm_sub_register, reason = "no instruction will see the register")]
        // SAFETY: no instruction at all (a comment); it only makes the compiler believe that the register may have changed.
        unsafe {
            std::arch::asm!("/* {0} */", inout($class) word, options(pure, nomem, nostack, preserves_flags));
        }
        word
    }};
}

/// Fewer messages are hashed one by one: most lanes would be empty.
#[cfg(target_arch = "x86_64")]
const MIN_TOGETHER: usize = 4;

/// What has been hashed before the messages: blocks that all of them begin with, so that these are hashed only once.
#[derive(Clone, Debug)]
#[cfg_attr(not(target_arch = "x86_64"), expect(dead_code, reason = "only vectors need the state"))]
pub struct Prefix {
    engine: Engine,
    state: [u32; 8],
    bytes: u64,
}

impl Prefix {
    /// These blocks. Without any, the hashes are plain SHA-256.
    pub fn new(blocks: &[[u8; 64]]) -> Prefix {
        let mut engine = Engine::new();
        engine.update(blocks.as_flattened());

        let mut state = INITIAL;
        compress256(&mut state, blocks);
        Prefix { engine, state, bytes: blocks.as_flattened().len() as u64 }
    }

    /// SHA-256 of the prefix and a message that consists of these parts.
    pub fn digest(&self, parts: &[&[u8]]) -> [u8; 32] {
        let mut engine = self.engine.clone();
        for part in parts {
            engine.update(part);
        }
        engine.finish()
    }

    /// SHA-256 of the prefix and each message.
    pub fn digests<M: AsRef<[u8]>>(&self, messages: &[M]) -> Vec<[u8; 32]> {
        let messages: Vec<&[u8]> = messages.iter().map(AsRef::as_ref).collect();
        #[cfg(target_arch = "x86_64")]
        if messages.len() >= MIN_TOGETHER && avx2::is_available() && !is_x86_feature_detected!("sha") {
            // SAFETY: the processor has the instructions, as the line above checks.
            return unsafe { many::digests(self, &messages) };
        }
        messages.iter().map(|message| self.digest(&[message])).collect()
    }
}

#[cfg(test)]
mod tests;
