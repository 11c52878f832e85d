//! Products of eight numbers at once, modulo p = 2²⁵⁶ − 2³² − 977, for AVX2.
//!
//! A vector multiplies 32 bits by 32 bits, and has no carry flag. So a number has nine *limbs* of 29 bits, and nine
//! products of limbs add up without leaving their 64 bits. The last limb has 24 bits, or at most 25.

use std::arch::x86_64::{
    __m256i, _mm256_add_epi64 as add, _mm256_and_si256 as and, _mm256_mul_epu32 as multiply,
    _mm256_set1_epi64x as splat, _mm256_slli_epi64 as shift_left, _mm256_srli_epi64 as shift_right,
};
use std::array::from_fn;

use crate::avx2;

const LIMBS: usize = 9;
const BITS: usize = 29;
const MASK: u64 = (1 << BITS) - 1;

/// Four numbers: a vector for each limb, the lowest first.
type Four = [__m256i; LIMBS];

/// Eight numbers modulo p. They exist only on a processor with AVX2.
#[derive(Clone, Copy, Debug)]
pub struct Numbers([Four; 2]);

impl Numbers {
    /// The numbers with these words, the lowest first. `None` if the processor lacks the instructions.
    pub fn new(numbers: [[u64; 4]; 8]) -> Option<Numbers> {
        let limb = |words: &[u64; 4], limb: usize| {
            let (word, shift) = (limb * BITS / 64, limb * BITS % 64);
            let above = words.get(word + 1).map_or(0, |above| above << 1 << (63 - shift));
            (words[word] >> shift | above) & MASK
        };
        let limbs: [[[u64; 4]; LIMBS]; 2] =
            from_fn(|half| from_fn(|place| from_fn(|lane| limb(&numbers[4 * half + lane], place))));
        // SAFETY: both types have the same size, and any bits are a value of either.
        avx2::is_available()
            .then(|| Numbers(unsafe { std::mem::transmute::<[[[u64; 4]; LIMBS]; 2], [Four; 2]>(limbs) }))
    }

    /// The words of each number, and whether 2²⁵⁶ is to be added. They may be p or more.
    pub fn to_words(&self) -> [([u64; 4], bool); 8] {
        // SAFETY: as above.
        let limbs = unsafe { std::mem::transmute::<[Four; 2], [[[u64; 4]; LIMBS]; 2]>(self.0) };
        from_fn(|number| {
            let mut words = [0; 5];
            for (place, lanes) in limbs[number / 4].iter().enumerate() {
                let (word, shift) = (place * BITS / 64, place * BITS % 64);
                words[word] |= lanes[number % 4] << shift;
                words[word + 1] |= lanes[number % 4] >> 1 >> (63 - shift);
            }
            (from_fn(|word| words[word]), words[4] != 0)
        })
    }

    /// The product in each lane.
    #[must_use]
    pub fn multiply(&self, other: &Numbers) -> Numbers {
        // SAFETY: `new` has checked that the processor has the instructions.
        Numbers(from_fn(|half| unsafe { product(&self.0[half], &other.0[half]) }))
    }

    /// Each number squared this many times.
    #[must_use]
    pub fn squared(&self, times: u32) -> Numbers {
        let mut halves = self.0;
        for _ in 0..times {
            // SAFETY: as above.
            halves.iter_mut().for_each(|half| unsafe { square(half) });
        }
        Numbers(halves)
    }
}

/// The eighteen sums of products, from the lowest. The compiler would leave a loop over them, at half the speed.
macro_rules! columns {
    ($column:ident($($four:expr),+)) => { columns!($column, ($($four),+), 0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17) };
    ($column:ident, $arguments:tt, $($place:literal)+) => { [$($column::<$place> $arguments),+] };
}

#[target_feature(enable = "avx2")]
fn product(a: &Four, b: &Four) -> Four {
    fold(columns!(product_column(a, b)))
}

#[inline]
#[target_feature(enable = "avx2")]
fn product_column<const PLACE: usize>(a: &Four, b: &Four) -> __m256i {
    let mut sum = splat(0);
    for i in PLACE.saturating_sub(LIMBS - 1)..LIMBS.min(PLACE + 1) {
        sum = add(sum, multiply(a[i], b[PLACE - i]));
    }
    sum
}

#[target_feature(enable = "avx2")]
fn square(a: &mut Four) {
    let twice = from_fn(|limb| add(a[limb], a[limb]));
    *a = fold(columns!(square_column(a, &twice)));
}

/// The products of different limbs occur twice, and are computed once.
#[inline]
#[target_feature(enable = "avx2")]
fn square_column<const PLACE: usize>(a: &Four, twice: &Four) -> __m256i {
    let mut sum = if PLACE.is_multiple_of(2) { multiply(a[PLACE / 2], a[PLACE / 2]) } else { splat(0) };
    for i in PLACE.saturating_sub(LIMBS - 1)..PLACE.div_ceil(2) {
        sum = add(sum, multiply(twice[i], a[PLACE - i]));
    }
    sum
}

/// Eighteen limbs modulo p. What lies above 2²⁵⁶ comes back times 2³² + 977.
#[inline]
#[target_feature(enable = "avx2")]
fn fold(mut wide: [__m256i; 2 * LIMBS]) -> Four {
    let carry = |wide: &mut [__m256i; 2 * LIMBS], from: usize| {
        wide[from + 1] = add(wide[from + 1], shift_right::<29>(wide[from]));
        wide[from] = and(wide[from], splat(MASK.cast_signed()));
    };
    for from in 7..17 {
        carry(&mut wide, from);
    }
    // Nine limbs have 261 bits, and 2²⁶¹ is 2⁸·2²⁹ + 977·2⁵.
    for low in (0..LIMBS).rev() {
        let high = wide[low + LIMBS];
        wide[low] = add(wide[low], multiply(high, splat(977 << 5)));
        wide[low + 1] = add(wide[low + 1], shift_left::<8>(high));
    }
    // 2²⁵⁶ is 2³·2²⁹ + 977.
    let high = shift_right::<24>(wide[8]);
    wide[8] = and(wide[8], splat((1 << 24) - 1));
    wide[0] = add(wide[0], multiply(high, splat(977)));
    wide[1] = add(wide[1], shift_left::<3>(high));
    for from in 0..8 {
        carry(&mut wide, from);
    }
    from_fn(|limb| wide[limb])
}
