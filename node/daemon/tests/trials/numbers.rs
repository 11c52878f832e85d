//! Random numbers that are the same in every run.

use tally_primitives::random::Random;

pub struct Numbers(Random);

impl Numbers {
    /// The generator of one trial.
    pub fn of(seed: u64, trial: u32) -> Self {
        let mut numbers = Self(Random::new(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ u64::from(trial)));
        numbers.0.next_u64();
        numbers
    }

    /// A number below `limit`, which is not 0.
    pub fn below(&mut self, limit: u64) -> u64 {
        self.0.next_u64() % limit
    }

    /// One of several.
    pub fn choose<'a, T>(&mut self, of: &'a [T]) -> &'a T {
        let at = self.below(of.len() as u64);
        &of[usize::try_from(at).unwrap()]
    }
}
