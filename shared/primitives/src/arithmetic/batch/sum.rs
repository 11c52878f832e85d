//! The sum of many multiples of points of the curve.
//!
//! This is Pippenger's method (1976). The factors are cut into digits. For each digit, the point is added to the bucket of
//! the digit's place and value: a single addition. Then the buckets are added up, each as often as its value says. With
//! thousands of points a multiple costs about 25 additions. Alone it would cost 300.
//!
//! An addition needs a division, which takes as long as 270 multiplications. So additions wait until there are many,
//! and share one ([`invert_all`]). Each then takes six multiplications.

use super::field::{Field, invert_all, square_roots};

/// A factor, as words with the lowest first, and a point.
pub type Term = ([u64; 4], Point);

/// Whether the multiples cancel out.
pub fn is_sum_zero(terms: &[Term]) -> bool {
    sum_of(terms, digit_bits(terms.len())).is_zero()
}

/// The sum of the multiples, by digits of this many bits: at least 2, at most 12.
pub fn sum_of(terms: &[Term], bits: u32) -> Sum {
    let mut buckets = Buckets::new(bits);
    for place in 0..buckets.places {
        for (factor, point) in terms {
            let digit = digit(factor, place * bits, bits);
            if digit != 0 {
                buckets.add(buckets.at(place, digit.unsigned_abs()), if digit < 0 { point.negate() } else { *point });
            }
        }
    }
    buckets.move_to_powers_of_two();
    // One bucket is left for each bit of a factor.
    let mut sum = Sum::default();
    for bit in (0..buckets.places * bits).rev() {
        sum.double();
        if let Some(point) = &buckets.points[buckets.at(bit / bits, 1 << (bit % bits))] {
            sum.add(point);
        }
    }
    sum
}

/// The size of digits that needs the fewest additions. Half of the factors have only half of the digits. A bucket costs
/// two additions, and saves one.
fn digit_bits(terms: usize) -> u32 {
    let additions = |bits: &u32| (256 / *bits as usize + 1) * (terms * 3 / 4 + (1 << (bits - 1)));
    (2..=12).min_by_key(additions).unwrap_or(2)
}

/// The digit of `bits` bits from bit `start` on. Digits go from −2ᵇ⁻¹ to 2ᵇ⁻¹. That takes half as many buckets as those
/// from 0 to 2ᵇ − 1, because the negative of a point costs nothing. A digit is negative if its highest bit is set, and
/// then the next digit is one higher.
fn digit(factor: &[u64; 4], start: u32, bits: u32) -> i32 {
    let bit_below = start.checked_sub(1).map_or(0, |below| bits_from(factor, below) & 1);
    let digit = bits_from(factor, start) & ((1 << bits) - 1);
    let top_bit = digit >> (bits - 1);
    #[expect(clippy::cast_possible_truncation, reason = "at most 13 bits")]
    let (digit, borrowed) = ((digit + bit_below) as i32, (top_bit << bits) as i32);
    digit - borrowed
}

/// The 64 bits from `start` on; zeros above the 256th.
fn bits_from(factor: &[u64; 4], start: u32) -> u64 {
    let (word, shift) = ((start / 64) as usize, start % 64);
    let above = factor.get(word + 1).map_or(0, |above| above.checked_shl(64 - shift).unwrap_or(0));
    factor.get(word).map_or(0, |word| word >> shift) | above
}

/// Additions that share a division. More would not fit into the processor's cache.
const MAX_WAITING: usize = 2048;

/// A sum of points for each place and value of a digit.
struct Buckets {
    bits: u32,
    places: u32,
    /// `None` is the neutral element.
    points: Vec<Option<Point>>,
    /// Two points whose sum is to be added to this bucket.
    waiting: Vec<(usize, Point, Point)>,
}

impl Buckets {
    fn new(bits: u32) -> Buckets {
        let places = 256 / bits + 1;
        Buckets { bits, places, points: vec![None; (places as usize) << (bits - 1)], waiting: Vec::new() }
    }

    /// The bucket of a value from 1 to 2ᵇ⁻¹.
    fn at(&self, place: u32, value: u32) -> usize {
        ((place << (self.bits - 1)) + value - 1) as usize
    }

    fn add(&mut self, bucket: usize, point: Point) {
        self.put(bucket, point);
        if self.waiting.len() >= MAX_WAITING {
            self.add_waiting();
        }
    }

    /// If the bucket has a point already, both leave it and wait. So no addition depends on one that waits with it.
    fn put(&mut self, bucket: usize, point: Point) {
        match self.points[bucket].take() {
            Some(other) => self.waiting.push((bucket, other, point)),
            None => self.points[bucket] = Some(point),
        }
    }

    /// Does the additions that wait. Their sums may have to wait again.
    fn add_waiting(&mut self) {
        let mut pairs = std::mem::replace(&mut self.waiting, Vec::with_capacity(MAX_WAITING));
        // The sum of opposite points is the neutral element.
        pairs.retain(|(_, a, b)| !(a.x.equals(&b.x) && a.y.equals(&b.y.negate())));
        let (rises, mut runs): (Vec<_>, Vec<_>) = pairs.iter().map(|(_, a, b)| a.slope_to(b)).unzip();
        invert_all(&mut runs);

        // Each step is done for all pairs before the next one, so no product waits for the one before it.
        let mut slopes = rises;
        for (slope, inverse_run) in slopes.iter_mut().zip(&runs) {
            *slope = slope.multiply(inverse_run);
        }
        for ((_, a, b), slope) in pairs.iter_mut().zip(&slopes) {
            // From here on, `b` is the sum.
            b.x = slope.square().subtract(&a.x).subtract(&b.x);
        }
        for ((_, a, sum), slope) in pairs.iter_mut().zip(&slopes) {
            sum.y = slope.multiply(&a.x.subtract(&sum.x)).subtract(&a.y);
        }

        for (bucket, _, sum) in pairs {
            self.put(bucket, sum);
        }
    }

    fn finish_waiting(&mut self) {
        while !self.waiting.is_empty() {
            self.add_waiting();
        }
    }

    /// Empties the buckets whose value has several bits, the highest first: 13·P becomes 8·P + 5·P, and then 5·P becomes
    /// 4·P + 1·P.
    fn move_to_powers_of_two(&mut self) {
        self.finish_waiting();
        for power in (1..self.bits - 1).rev().map(|bit| 1 << bit) {
            for place in 0..self.places {
                for rest in 1..power {
                    let bucket = self.at(place, power + rest);
                    if let Some(point) = self.points[bucket].take() {
                        self.add(self.at(place, power), point);
                        self.add(self.at(place, rest), point);
                    }
                }
            }
            self.finish_waiting();
        }
    }
}

/// A point of the curve y² = x³ + 7, by its coordinates.
#[derive(Clone, Copy, Debug)]
pub struct Point {
    pub x: Field,
    pub y: Field,
}

impl Point {
    /// The point G of which everybody's keys are multiples.
    pub const GENERATOR: Point = Point {
        x: Field::from_words([
            0x59F2_815B_16F8_1798,
            0x029B_FCDB_2DCE_28D9,
            0x55A0_6295_CE87_0B07,
            0x79BE_667E_F9DC_BBAC,
        ]),
        y: Field::from_words([
            0x9C47_D08F_FB10_D4B8,
            0xFD17_B448_A685_5419,
            0x5DA4_FBFC_0E11_08A8,
            0x483A_DA77_26A3_C465,
        ]),
    };

    /// The points with these x coordinates and even y coordinates, as BIP 340 writes them. `None` if one does not exist.
    pub fn with_even_y<'a>(x: impl Iterator<Item = &'a [u8; 32]>) -> Option<Vec<Point>> {
        let x: Vec<Field> = x.map(Field::from_bytes).collect::<Option<_>>()?;
        let seven = Field::from_words([7, 0, 0, 0]);
        let y = square_roots(&x.iter().map(|x| x.square().multiply(x).add(&seven)).collect::<Vec<_>>())?;
        Some(x.into_iter().zip(y).map(|(x, y)| Point { x, y: if y.is_odd() { y.negate() } else { y } }).collect())
    }

    pub fn negate(&self) -> Point {
        Point { x: self.x, y: self.y.negate() }
    }

    /// The slope of the line through both points, as a fraction. For the same point twice, the line is the tangent. Unless
    /// the points are opposite, the denominator is not zero: no point of this curve has y = 0.
    #[inline(always)]
    fn slope_to(&self, other: &Point) -> (Field, Field) {
        let run = other.x.subtract(&self.x);
        if run.is_zero() {
            let square = self.x.square();
            return (square.add(&square).add(&square), self.y.add(&self.y));
        }
        (other.y.subtract(&self.y), run)
    }
}

/// A sum whose additions depend on each other, and so cannot share a division. Its coordinates are x / zz and y / zzz,
/// where zz³ = zzz²: so adding needs none. If zz is zero, the sum is the neutral element.
///
/// The formulas are "XYZZ" in Bernstein and Lange's Explicit-Formulas Database.
#[derive(Clone, Copy, Debug, Default)]
pub struct Sum {
    x: Field,
    y: Field,
    zz: Field,
    zzz: Field,
}

impl Sum {
    pub fn is_zero(&self) -> bool {
        self.zz.is_zero()
    }

    fn add(&mut self, point: &Point) {
        if self.is_zero() {
            *self = Sum { x: point.x, y: point.y, zz: Field::ONE, zzz: Field::ONE };
            return;
        }
        let (x, y) = (point.x.multiply(&self.zz), point.y.multiply(&self.zzz));
        let (dx, dy) = (x.subtract(&self.x), y.subtract(&self.y));
        if dx.is_zero() {
            // Either the same point, or its negative.
            if dy.is_zero() {
                self.double()
            } else {
                *self = Sum::default()
            }
            return;
        }
        let dx_2 = dx.square();
        let dx_3 = dx_2.multiply(&dx);
        let shared = self.x.multiply(&dx_2);
        let x = dy.square().subtract(&dx_3).subtract(&shared).subtract(&shared);
        let y = dy.multiply(&shared.subtract(&x)).subtract(&self.y.multiply(&dx_3));
        *self = Sum { x, y, zz: self.zz.multiply(&dx_2), zzz: self.zzz.multiply(&dx_3) };
    }

    fn double(&mut self) {
        let y_2 = self.y.add(&self.y);
        let square = y_2.square();
        let cube = square.multiply(&y_2);
        let shared = self.x.multiply(&square);
        let x_squared = self.x.square();
        let slope = x_squared.add(&x_squared).add(&x_squared);
        let x = slope.square().subtract(&shared).subtract(&shared);
        let y = slope.multiply(&shared.subtract(&x)).subtract(&cube.multiply(&self.y));
        *self = Sum { x, y, zz: self.zz.multiply(&square), zzz: self.zzz.multiply(&cube) };
    }
}
