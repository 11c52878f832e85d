//! Chance that is the same in every run, and the coins that it chooses.

/// Pseudo-random numbers that are always the same (xorshift64*).
#[derive(Clone, Debug)]
pub struct Numbers(u64);

impl Numbers {
    /// The seed must not be 0.
    pub fn new(seed: u64) -> Numbers {
        Numbers(seed)
    }

    /// A number less than `bound`, which must not be 0.
    pub fn below(&mut self, bound: usize) -> usize {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        let number = self.0.wrapping_mul(0x2545_f491_4f6c_dd1d) >> 16;
        usize::try_from(number).unwrap_or_default() % bound
    }

    /// Takes a coin that is worth spending. In half of the cases it is one of the `young` last ones, as with real wallets. `None` if there seems to be no
    /// such coin left.
    pub fn take<T>(&mut self, coins: &mut Vec<T>, young: usize, is_worth_it: impl Fn(&T) -> bool) -> Option<T> {
        for _ in 0..1_000 {
            let count = coins.len();
            if count == 0 {
                break;
            }
            let within = if self.below(2) == 0 { young.clamp(1, count) } else { count };
            let place = count - 1 - self.below(within);
            if is_worth_it(&coins[place]) {
                return Some(coins.swap_remove(place));
            }
        }
        None
    }
}
