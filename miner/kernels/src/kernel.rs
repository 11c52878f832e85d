//! The list of all kernels. It finds the fastest by letting each one hash for a moment.
//!
//! The list of a processor's instructions does not say how fast they are. Its SHA instructions may be slower than eight
//! lanes of ordinary ones, and sixteen lanes may lower its clock. So the kernels are measured once for each process,
//! which takes a few milliseconds.

use std::sync::OnceLock;

use crate::prepared::Kernel;
use crate::scalar::Scalar;
use crate::sha2_crate::Sha2Crate;
use crate::timing;

/// The name of the kernel that runs everywhere.
pub const PORTABLE: &str = "scalar";

/// Every kernel of this build, the presumably fastest last. Some may not run on this processor.
#[must_use]
pub fn all() -> &'static [&'static dyn Kernel] {
    &[
        &Scalar,
        &Sha2Crate,
        #[cfg(target_arch = "aarch64")]
        &crate::aarch64::Aarch64,
        #[cfg(target_arch = "x86_64")]
        &crate::avx2::Avx2,
        #[cfg(target_arch = "x86_64")]
        &crate::sha_ni::ShaNi,
        #[cfg(target_arch = "x86_64")]
        &crate::avx512::Avx512::FasterOrder,
    ]
}

/// The kernel with this name, whether it runs here or not.
#[must_use]
pub fn by_name(name: &str) -> Option<&'static dyn Kernel> {
    all().iter().copied().find(|kernel| kernel.name() == name)
}

/// The fastest kernel on this processor. The first call measures them, which takes a few milliseconds.
#[must_use]
pub fn best() -> &'static dyn Kernel {
    choose(calibrated()).unwrap_or(&Scalar)
}

/// Hashes in one measurement, which takes a fraction of a millisecond.
const HASHES: u32 = 8192;

/// How often each kernel is measured. The best time counts, because other programs can only slow it down.
const TURNS: usize = 3;

/// How much faster a kernel must be to be chosen instead of a preferred one. Otherwise the choice between equally fast
/// ones would change from run to run.
const CLEARLY_FASTER: f64 = 1.05;

#[derive(Clone, Copy)]
pub struct Calibrated {
    pub kernel: &'static dyn Kernel,
    /// Measured with one thread for a moment.
    pub hashes_per_second: f64,
}

/// The speed of all kernels that run here except the portable one, in order of preference. The first call takes a few
/// milliseconds.
#[must_use]
pub fn calibrated() -> &'static [Calibrated] {
    static CALIBRATED: OnceLock<Vec<Calibrated>> = OnceLock::new();
    CALIBRATED.get_or_init(|| measure(&contenders()))
}

/// Chooses the first kernel in the order of preference, unless another is clearly faster.
fn choose(calibrated: &[Calibrated]) -> Option<&'static dyn Kernel> {
    let faster = |best: Calibrated, other: Calibrated| {
        if other.hashes_per_second > best.hashes_per_second * CLEARLY_FASTER { other } else { best }
    };
    calibrated.iter().copied().reduce(faster).map(|chosen| chosen.kernel)
}

/// The kernels that run here, the presumably fastest first. The portable one is left out: it is never the fastest, and
/// takes long to measure.
fn contenders() -> Vec<&'static dyn Kernel> {
    // Miri has no special instructions, and its speed means nothing.
    if cfg!(miri) {
        return Vec::new();
    }
    let special = all().iter().rev().copied().filter(|kernel| kernel.name() != PORTABLE);
    special.filter(|kernel| kernel.is_available()).collect()
}

fn measure(kernels: &[&'static dyn Kernel]) -> Vec<Calibrated> {
    let mut all: Vec<Calibrated> =
        kernels.iter().map(|kernel| Calibrated { kernel: *kernel, hashes_per_second: 0.0 }).collect();
    for _ in 0..TURNS {
        for it in &mut all {
            let rate = timing::hash_rate(it.kernel, it.kernel.versions(), HASHES);
            it.hashes_per_second = it.hashes_per_second.max(rate);
        }
    }
    all
}

/// A chain of rotations and additions, which take a cycle each. Its time tells the processor's clock. It is here because
/// every build optimises this crate: without that, each step takes several cycles.
#[inline(never)]
pub fn spend_cycles(cycles: u32) {
    let step = |value: u32, _| value.rotate_left(7).wrapping_add(0x9e37_79b9);
    std::hint::black_box((0..cycles / 2).fold(std::hint::black_box(1), step));
}

#[cfg(test)]
mod tests;
