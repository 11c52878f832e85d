//! Random numbers that are the same in every run.

use tally_primitives::random::Random;

#[derive(Clone, Debug)]
pub struct Numbers(Random);

impl Numbers {
    pub fn of(seed: u64) -> Numbers {
        Numbers(Random::new(seed))
    }

    pub fn draw(&mut self) -> u64 {
        self.0.next_u64()
    }

    /// A number below `end`, which is not 0.
    pub fn below(&mut self, end: u32) -> u32 {
        u32::try_from(self.draw() % u64::from(end)).unwrap_or_default()
    }

    /// True once in `times`, on average.
    pub fn once_in(&mut self, times: u32) -> bool {
        self.below(times) == 0
    }

    pub fn choose<T: Copy>(&mut self, of: &[T]) -> T {
        of[self.below(u32::try_from(of.len()).unwrap_or(u32::MAX)) as usize]
    }
}
