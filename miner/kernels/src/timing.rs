//! Times kernels for a moment, to choose between them and between the orders of one.

use std::time::Instant;

use crate::prepared::{Kernel, Prepared};

/// The hashes of one turn in [`faster_of`]. All turns together take about a millisecond.
pub(crate) const TURN_HASHES: u32 = 1024;

/// An odd number, so that there is no tie.
const TURNS: usize = 15;

/// The kernel that wins most turns. The turns are short, so that other programs slow down both kernels alike.
#[cfg_attr(not(target_arch = "x86_64"), allow(dead_code, reason = "only `avx512` has two orders"))]
pub(crate) fn faster_of([one, other]: [&dyn Kernel; 2], versions: usize) -> &dyn Kernel {
    let wins =
        (0..TURNS).filter(|_| hash_rate(one, versions, TURN_HASHES) > hash_rate(other, versions, TURN_HASHES)).count();

    if wins > TURNS / 2 { one } else { other }
}

/// The hashes per second in one scan of this many hashes, with this many versions together.
pub(crate) fn hash_rate(kernel: &dyn Kernel, versions: usize, hashes: u32) -> f64 {
    let versions: Vec<u32> = (0..).take(versions).collect();
    // No hash is zero.
    let prepared = Prepared::with_versions(&[0x5a; 80], &[0; 32], &versions);
    let nonces = hashes / u32::try_from(versions.len()).unwrap_or(hashes).max(1);

    let began = Instant::now();
    kernel.scan(&prepared, 0..=nonces - 1, &mut Vec::new());
    f64::from(nonces) * versions.len() as f64 / began.elapsed().as_secs_f64().max(1e-9)
}

#[cfg(test)]
mod tests {
    use std::ops::RangeInclusive;

    use super::faster_of;
    use crate::prepared::{Hit, Kernel, Prepared};
    use crate::scalar::Scalar;

    /// Thousands of times as fast as a real kernel, so that it also wins on a busy machine.
    struct Idle;

    impl Kernel for Idle {
        fn name(&self) -> &'static str {
            "idle"
        }

        fn description(&self) -> &'static str {
            "hashes nothing"
        }

        fn is_available(&self) -> bool {
            true
        }

        fn scan(&self, _: &Prepared, _: RangeInclusive<u32>, _: &mut Vec<Hit>) {}
    }

    #[test]
    #[cfg_attr(miri, ignore = "minutes under Miri")]
    fn the_faster_kernel_wins_in_either_position() {
        assert_eq!(faster_of([&Idle, &Scalar], 1).name(), "idle");
        assert_eq!(faster_of([&Scalar, &Idle], 16).name(), "idle");
    }
}
