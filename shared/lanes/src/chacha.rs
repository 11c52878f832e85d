//! The sum of many ChaCha20 keystreams (RFC 8439), for AVX2.
//!
//! Each lane computes another block of the same stream. A cipher would have to put the lanes' words in order after every
//! eight blocks. A sum does not depend on the order, so that is done once, at the end.

use std::arch::x86_64::{
    _mm256_add_epi16, _mm256_add_epi32, _mm256_shuffle_epi8, _mm256_slli_epi32, _mm256_srli_epi32,
};
use std::array::from_fn;

use crate::avx2::{self, LANES, Word, load, splat, store, xor};

/// Numbers of 16 bits in the part of each stream that is added.
pub(crate) const NUMBERS: usize = 1024;

/// Words of a block.
const WORDS: usize = 16;

/// Adds up the keystreams of these keys, with a nonce of zero, as little-endian numbers of 16 bits that wrap around.
/// `None` if the processor lacks the instructions.
pub fn sum_of_keystreams(keys: &[[u8; 32]]) -> Option<[u16; NUMBERS]> {
    // SAFETY: the processor has the instructions.
    avx2::is_available().then(|| unsafe { sum(keys) })
}

#[target_feature(enable = "avx2")]
fn sum(keys: &[[u8; 32]]) -> [u16; NUMBERS] {
    let mut sums = [[splat(0); WORDS]; NUMBERS / (2 * WORDS * LANES)];
    // A block's input is a constant, the key, the block's number, and the nonce.
    let mut input = [splat(0); WORDS];
    let put = |words: &mut [Word], bytes: &[u8]| {
        words.iter_mut().zip(bytes.as_chunks().0).for_each(|(word, bytes)| *word = splat(u32::from_le_bytes(*bytes)));
    };
    put(&mut input[..4], b"expand 32-byte k");
    for key in keys {
        put(&mut input[4..12], key);
        input[12] = load([0, 1, 2, 3, 4, 5, 6, 7]);
        for sum in &mut sums {
            add_blocks(sum, &input);
            input[12] = _mm256_add_epi32(input[12], splat(8));
        }
    }
    let sums = sums.map(|words| words.map(|word| store(word)));
    from_fn(|number| {
        let (block, word) = (number / 2 / WORDS, number / 2 % WORDS);
        u16::from_le_bytes(sums[block / LANES][word][block % LANES].to_le_bytes().as_chunks().0[number % 2])
    })
}

#[target_feature(enable = "avx2")]
fn add_blocks(sum: &mut [Word; WORDS], input: &[Word; WORDS]) {
    // A rotation by whole bytes takes one instruction, unless the optimiser sees the order of the bytes, and splits it.
    let order = |first: u32| load([0, 1, 2, 3, 0, 1, 2, 3].map(|word| first + word * 0x0404_0404));
    let [by_16, by_8] = [0x0100_0302, 0x0201_0003].map(|first| crate::opaque!(ymm_reg, order(first)));
    let mut x = *input;
    // One step of four quarter rounds, which do not depend on each other.
    macro_rules! step {
        (|$word:ident| $rotated:expr; $($a:tt $b:tt $d:tt),+) => {$(
            x[$a] = _mm256_add_epi32(x[$a], x[$b]);
            let $word = xor(x[$d], x[$a]);
            x[$d] = $rotated;
        )+};
    }
    macro_rules! round {
        ($($a:tt $b:tt $c:tt $d:tt),+) => {
            step!(|word| _mm256_shuffle_epi8(word, by_16); $($a $b $d),+);
            step!(|word| xor(_mm256_slli_epi32::<12>(word), _mm256_srli_epi32::<20>(word)); $($c $d $b),+);
            step!(|word| _mm256_shuffle_epi8(word, by_8); $($a $b $d),+);
            step!(|word| xor(_mm256_slli_epi32::<7>(word), _mm256_srli_epi32::<25>(word)); $($c $d $b),+);
        };
    }
    for _ in 0..10 {
        round!(0 4 8 12, 1 5 9 13, 2 6 10 14, 3 7 11 15);
        round!(0 5 10 15, 1 6 11 12, 2 7 8 13, 3 4 9 14);
    }
    for ((sum, word), input) in sum.iter_mut().zip(&x).zip(input) {
        *sum = _mm256_add_epi16(*sum, _mm256_add_epi32(*word, *input));
    }
}
