//! The part of a header's hash that is the same for all nonces.

use std::ops::RangeInclusive;

use crate::sha256;

/// A header in one or several versions, and a target, with everything computed that does not depend on the nonce.
///
/// The version is in the header's first 64 bytes. So headers that differ only there have different midstates, but the
/// same second block of SHA-256, and the same message schedule.
#[derive(Clone, Debug)]
pub struct Prepared {
    header: [u8; 80],
    target: [u8; 32],
    versions: Vec<u32>,
    midstates: Vec<[u32; 8]>,
    /// The second block's first words: the last four bytes of the Merkle root, the time, the bits.
    pub tail: [u32; 3],
    /// The target's most significant 32 bits. For nearly all hashes this is the only part that a kernel must compare.
    pub target_top: u32,
}

/// A header that meets the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Hit {
    pub nonce: u32,
    /// The index of the version in [`Prepared::midstates`].
    pub version: usize,
}

impl Prepared {
    /// Prepares a header with its own version only. Its nonce is ignored. The target has its most significant byte
    /// first.
    #[must_use]
    pub fn new(header: &[u8; 80], target: &[u8; 32]) -> Prepared {
        let [a, b, c, d, ..] = *header;
        Prepared::with_versions(header, target, &[u32::from_le_bytes([a, b, c, d])])
    }

    /// Prepares a header with each of these versions. Its own version and nonce are ignored.
    #[must_use]
    pub fn with_versions(header: &[u8; 80], target: &[u8; 32], versions: &[u32]) -> Prepared {
        let big_endian = |bytes: &[u8]| bytes.iter().fold(0, |word: u32, byte| word << 8 | u32::from(*byte));
        Prepared {
            header: *header,
            target: *target,
            versions: versions.to_vec(),
            midstates: versions.iter().map(|version| midstate(header, *version)).collect(),
            tail: [big_endian(&header[64..68]), big_endian(&header[68..72]), big_endian(&header[72..76])],
            target_top: big_endian(&target[..4]),
        }
    }

    /// The same header with only one of its versions.
    #[must_use]
    pub fn single(&self, version: usize) -> Prepared {
        let (versions, midstates) = (self.versions.get(version), self.midstates.get(version));
        Prepared {
            versions: versions.into_iter().copied().collect(),
            midstates: midstates.into_iter().copied().collect(),
            ..*self
        }
    }

    /// The state after the header's first 64 bytes, for each version.
    #[must_use]
    pub fn midstates(&self) -> &[[u32; 8]] {
        &self.midstates
    }

    /// The header of a hit of this work.
    #[must_use]
    pub fn header_of(&self, hit: Hit) -> [u8; 80] {
        let mut header = self.header;
        if let Some(version) = self.versions.get(hit.version) {
            header[..4].copy_from_slice(&version.to_le_bytes());
        }
        header[76..].copy_from_slice(&hit.nonce.to_le_bytes());
        header
    }

    /// The target, most significant byte first.
    #[must_use]
    pub fn target(&self) -> &[u8; 32] {
        &self.target
    }

    /// The sixteen words of SHA-256's second block for this nonce: tail, nonce, padding, and the length of 640 bits.
    #[must_use]
    pub fn second_block(&self, nonce: u32) -> [u32; 16] {
        let mut block = [0; 16];
        block[..3].copy_from_slice(&self.tail);
        block[3] = nonce.swap_bytes();
        block[4] = 0x8000_0000;
        block[15] = 640;
        block
    }

    /// Whether this hash meets the whole target, by the portable compression function. For the few candidates that pass
    /// a kernel's comparison of the top word.
    #[must_use]
    pub fn is_hit(&self, hit: Hit) -> bool {
        let Some(midstate) = self.midstates.get(hit.version) else { return false };
        let mut state = *midstate;
        sha256::compress(&mut state, &self.second_block(hit.nonce));
        sha256::meets(&sha256::digest(&sha256::hash_digest(&state)), &self.target)
    }
}

/// Tries nonces. Each kernel uses other instructions of the processor.
pub trait Kernel: Send + Sync {
    /// The name on the command line.
    fn name(&self) -> &'static str;

    /// A description in one line.
    fn description(&self) -> &'static str;

    /// Whether this processor has the instructions that the kernel needs. Only then may `scan` be called.
    fn is_available(&self) -> bool;

    /// How many versions of a header the kernel prefers to try together. They share a part of the work; 1 if that gains
    /// nothing.
    fn versions(&self) -> usize {
        1
    }

    /// The fewest cycles that a hash can take with this many versions together, found by counting operations. `None` if
    /// the processor is unknown.
    fn cycles_at_least(&self, _versions: usize) -> Option<f64> {
        None
    }

    /// If the kernel chooses between orders of its hashes: the same kernel, once with each order.
    fn orders(&self) -> &'static [&'static dyn Kernel] {
        &[]
    }

    /// Tries all prepared versions with all nonces of the range. Appends those to `hits` whose hash is at most the
    /// target, each once, in any order.
    fn scan(&self, prepared: &Prepared, nonces: RangeInclusive<u32>, hits: &mut Vec<Hit>);
}

fn midstate(header: &[u8; 80], version: u32) -> [u32; 8] {
    let mut first = [0; 64];
    first.copy_from_slice(&header[..64]);
    first[..4].copy_from_slice(&version.to_le_bytes());
    let mut state = tally_lanes::INITIAL;
    sha256::compress(&mut state, &sha256::words(&first));
    state
}
