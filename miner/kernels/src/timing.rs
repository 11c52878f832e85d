//! Times kernels for a moment.

use std::time::Instant;

use crate::prepared::{Kernel, Prepared};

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
