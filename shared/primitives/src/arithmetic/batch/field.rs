//! Numbers modulo the prime p of the curve, which are the coordinates of its points.

// Products of words have two words, and each word is taken out of them.
#![allow(clippy::cast_possible_truncation)]

use std::hint::cold_path;

#[cfg(target_arch = "x86_64")]
use tally_lanes::modular::Numbers;

/// 2²⁵⁶ − p. Modulo p, what overflows 256 bits comes back times this number.
const FOLD: u64 = 0x1_0000_03D1;

/// p, the lowest word first.
const PRIME: [u64; 4] = [FOLD.wrapping_neg(), u64::MAX, u64::MAX, u64::MAX];

/// A number modulo p = 2²⁵⁶ − 4,294,968,273, such as a coordinate: four words, the lowest first. The words may be p or
/// more. Comparing needs [`Field::reduced`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Field([u64; 4]);

impl Field {
    pub const ONE: Field = Field([1, 0, 0, 0]);

    pub const fn from_words(words: [u64; 4]) -> Field {
        Field(words)
    }

    /// `None` if the number, big-endian, is not below p.
    pub fn from_bytes(bytes: &[u8; 32]) -> Option<Field> {
        let number = Field(words(bytes));
        (number.reduced() == number.0).then_some(number)
    }

    /// The words of the number below p.
    pub fn reduced(&self) -> [u64; 4] {
        let is_below = self.0[1..] != PRIME[1..] || self.0[0] < PRIME[0];
        if is_below { self.0 } else { [self.0[0] - PRIME[0], 0, 0, 0] }
    }

    #[inline(always)]
    pub fn is_zero(&self) -> bool {
        // The first word alone decides nearly always.
        matches!(self.0, [0, 0, 0, 0] | PRIME)
    }

    #[inline(always)]
    pub fn equals(&self, other: &Field) -> bool {
        self.subtract(other).is_zero()
    }

    pub fn is_odd(&self) -> bool {
        self.reduced()[0] & 1 == 1
    }

    #[inline(always)]
    pub fn add(&self, other: &Field) -> Field {
        let (mut words, mut carry) = ([0; 4], false);
        for (word, (a, b)) in words.iter_mut().zip(self.0.iter().zip(&other.0)) {
            (*word, carry) = a.carrying_add(*b, carry);
        }
        Field::fold_carry(words, carry)
    }

    #[inline(always)]
    pub fn subtract(&self, other: &Field) -> Field {
        let (mut words, mut borrow) = ([0; 4], false);
        for (word, (a, b)) in words.iter_mut().zip(self.0.iter().zip(&other.0)) {
            (*word, borrow) = a.borrowing_sub(*b, borrow);
        }
        // Below zero the words are 2²⁵⁶ too high, and that is `FOLD`.
        (words[0], borrow) = words[0].overflowing_sub(u64::from(borrow) * FOLD);
        if borrow {
            cold_path();
            for word in &mut words[1..] {
                (*word, borrow) = word.overflowing_sub(u64::from(borrow));
            }
            // If they went below zero again, they are above 2²⁵⁶ − `FOLD`, so that this touches only the first word.
            words[0] = words[0].wrapping_sub(u64::from(borrow) * FOLD);
        }
        Field(words)
    }

    pub fn negate(&self) -> Field {
        Field::default().subtract(self)
    }

    #[inline(always)]
    pub fn multiply(&self, other: &Field) -> Field {
        let mut wide = [0_u64; 8];
        for (i, a) in self.0.iter().enumerate() {
            let mut carry = false;
            for (j, word) in times_word(&other.0, *a).into_iter().enumerate() {
                (wide[i + j], carry) = wide[i + j].carrying_add(word, carry);
            }
        }
        Field::fold(&wide)
    }

    /// The same as multiplying by itself. The products of different words occur twice, and are computed once.
    #[inline(always)]
    pub fn square(&self) -> Field {
        let words = &self.0;
        let mut wide = [0; 8];
        for i in 0..4 {
            let mut carry = 0;
            for j in i + 1..4 {
                (wide[i + j], carry) = words[i].carrying_mul_add(words[j], wide[i + j], carry);
            }
            wide[i + 4] = carry;
        }
        let (mut top_bit, mut carry) = (0, false);
        for (pair, word) in wide.as_chunks_mut::<2>().0.iter_mut().zip(words) {
            let [low, high] = *pair;
            let square = u128::from(*word) * u128::from(*word);
            (pair[0], carry) = (low << 1 | top_bit).carrying_add(square as u64, carry);
            (pair[1], carry) = (high << 1 | low >> 63).carrying_add((square >> 64) as u64, carry);
            top_bit = high >> 63;
        }
        Field::fold(&wide)
    }

    /// 512 bits modulo p: the upper half times `FOLD` is added to the lower half.
    #[inline(always)]
    fn fold(wide: &[u64; 8]) -> Field {
        let upper = times_word(&[wide[4], wide[5], wide[6], wide[7]], FOLD);
        let mut words = [0; 4];
        let mut carry = false;
        for i in 0..4 {
            (words[i], carry) = wide[i].carrying_add(upper[i], carry);
        }

        let more = u128::from(upper[4] + u64::from(carry)) * u128::from(FOLD);
        (words[0], carry) = words[0].overflowing_add(more as u64);
        (words[1], carry) = words[1].carrying_add((more >> 64) as u64, carry);
        if !carry {
            return Field(words);
        }
        cold_path();
        (words[2], carry) = words[2].overflowing_add(1);
        (words[3], carry) = words[3].overflowing_add(u64::from(carry));
        Field::fold_carry(words, carry)
    }

    /// The number whose words have overflowed if `carry` is set.
    #[inline(always)]
    fn fold_carry(mut words: [u64; 4], mut carry: bool) -> Field {
        (words[0], carry) = words[0].overflowing_add(u64::from(carry) * FOLD);
        for word in &mut words[1..] {
            (*word, carry) = word.overflowing_add(u64::from(carry));
        }
        // Only the sum of two numbers above p overflows twice, and that leaves small words.
        words[0] = words[0].wrapping_add(u64::from(carry) * FOLD);
        Field(words)
    }
}

/// One row of a long multiplication. It is added as a whole, because the processor has only one carry flag.
#[inline(always)]
fn times_word(words: &[u64; 4], factor: u64) -> [u64; 5] {
    let mut row = [0_u64; 5];
    let mut carry = false;
    for i in 0..4 {
        let (low, high) = factor.carrying_mul(words[i], 0);
        (row[i], carry) = row[i].carrying_add(low, carry);
        row[i + 1] = high;
    }
    row[4] += u64::from(carry);
    row
}

/// Replaces each number by its inverse, with a single division and three multiplications for each (Montgomery 1987). None
/// may be zero.
pub fn invert_all(numbers: &mut [Field]) {
    // Two products that take turns: while the processor waits for one, it works on the other.
    let mut products = [Field::ONE; 2];
    let mut before = Vec::with_capacity(numbers.len());
    for (place, number) in numbers.iter().enumerate() {
        before.push(products[place % 2]);
        products[place % 2] = products[place % 2].multiply(number);
    }
    // By Fermat's little theorem, the inverse is the power p − 2.
    let mut inverses = quarter_power(&products).squared(2).multiply(&products);
    for (place, (number, before)) in numbers.iter_mut().zip(&before).enumerate().rev() {
        let inverse = &mut inverses[place % 2];
        (*number, *inverse) = (inverse.multiply(before), inverse.multiply(number));
    }
}

/// The square root of each number; `None` if one has no root. If there is a root, it is the power (p + 1) / 4.
pub fn square_roots(numbers: &[Field]) -> Option<Vec<Field>> {
    let powers = numbers.chunks(LANES).flat_map(|some| {
        let lanes = std::array::from_fn(|lane| some.get(lane).copied().unwrap_or_default());
        quarter_powers(lanes)
    });
    let roots = powers.zip(numbers).map(|(power, number)| {
        let root = power.multiply(number);
        // So a mistake in the powers cannot make a wrong signature valid.
        root.square().equals(number).then_some(root)
    });
    roots.collect()
}

/// Numbers whose roots are computed together.
const LANES: usize = 8;

/// [`quarter_power`] in the processor's vectors, if it has them.
fn quarter_powers(numbers: [Field; LANES]) -> [Field; LANES] {
    #[cfg(target_arch = "x86_64")]
    if let Some(vectors) = Numbers::new(numbers.map(|number| number.0)) {
        return quarter_power(&vectors).to_words().map(|(words, carry)| Field::fold_carry(words, carry));
    }
    quarter_power(&numbers)
}

/// The power (p − 3) / 4, from which both roots and inverses follow.
fn quarter_power<T: Lanes>(one: &T) -> T {
    // `ones_n` is the power 2ⁿ − 1, whose binary form has n ones.
    let ones_2 = one.squared(1).multiply(one);
    let ones_3 = ones_2.squared(1).multiply(one);
    let ones_6 = ones_3.squared(3).multiply(&ones_3);
    let ones_9 = ones_6.squared(3).multiply(&ones_3);
    let ones_11 = ones_9.squared(2).multiply(&ones_2);
    let ones_22 = ones_11.squared(11).multiply(&ones_11);
    let ones_44 = ones_22.squared(22).multiply(&ones_22);
    let ones_88 = ones_44.squared(44).multiply(&ones_44);
    let ones_176 = ones_88.squared(88).multiply(&ones_88);
    let ones_220 = ones_176.squared(44).multiply(&ones_44);
    let ones_223 = ones_220.squared(3).multiply(&ones_3);
    ones_223.squared(23).multiply(&ones_22).squared(5).multiply(one).squared(3).multiply(&ones_2)
}

/// Numbers that take the same steps. While the processor waits for one product, it begins with the next.
trait Lanes {
    fn multiply(&self, other: &Self) -> Self;

    /// Squared this many times.
    fn squared(&self, times: u32) -> Self;
}

impl<const N: usize> Lanes for [Field; N] {
    fn multiply(&self, other: &Self) -> Self {
        std::array::from_fn(|lane| self[lane].multiply(&other[lane]))
    }

    fn squared(&self, times: u32) -> Self {
        let mut numbers = *self;
        for _ in 0..times {
            numbers.iter_mut().for_each(|number| *number = number.square());
        }
        numbers
    }
}

#[cfg(target_arch = "x86_64")]
impl Lanes for Numbers {
    fn multiply(&self, other: &Self) -> Self {
        Numbers::multiply(self, other)
    }

    fn squared(&self, times: u32) -> Self {
        Numbers::squared(self, times)
    }
}

/// The words of a big-endian number, the lowest first.
pub fn words(bytes: &[u8; 32]) -> [u64; 4] {
    let mut words = [0; 4];
    for (word, bytes) in words.iter_mut().rev().zip(bytes.as_chunks().0) {
        *word = u64::from_be_bytes(*bytes);
    }
    words
}
