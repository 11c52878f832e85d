//! Finds the lowest nonce of one header, for a single block on demand. The result depends neither on the kernel nor on
//! the number of threads.

use std::sync::atomic::{AtomicU64, Ordering};

use crate::engine::schedule::chance;
use crate::kernel;
use crate::prepared::Prepared;

const NONCES: u64 = 1 << 32;

/// The nonces that a thread takes at a time. It hashes all of them, even if the first one is enough.
const SHORTEST_PIECE: u64 = 16;
const LONGEST_PIECE: u64 = 1 << 13;

/// With this many pieces in an average search, hardly any work is wasted.
const PIECES_PER_SEARCH: f64 = 16.0;

/// Waking a thread is worth it for about this many hashes.
const HASHES_PER_THREAD: f64 = 20_000.0;

/// The pieces of one thread in a step, which takes less than a second even on slow machines.
const PIECES_PER_STEP: u64 = 64;

/// Tries the nonces from 0, in steps, so that the caller can stop in between.
pub struct NonceSearch {
    prepared: Prepared,
    piece: u64,
    threads: usize,
    /// No nonce below this one is enough.
    next: u64,
}

impl NonceSearch {
    /// The header's own nonce is ignored. The target has its most significant byte first.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "positive, and limited afterwards")]
    pub fn new(header: &[u8; 80], target: &[u8; 32]) -> NonceSearch {
        let expected_hashes = 1.0 / chance(target);
        let piece = ((expected_hashes / PIECES_PER_SEARCH) as u64).clamp(SHORTEST_PIECE, LONGEST_PIECE);
        let threads = ((expected_hashes / HASHES_PER_THREAD) as usize).clamp(1, rayon::current_num_threads());

        NonceSearch { prepared: Prepared::new(header, target), piece, threads, next: 0 }
    }

    /// Takes steps until a nonce is enough. `None` if no nonce is.
    pub fn finish(mut self) -> Option<u32> {
        while !self.is_exhausted() {
            if let Some(nonce) = self.step(u64::MAX) {
                return Some(nonce);
            }
        }
        None
    }

    /// Whether a step takes less time than handing it to another thread.
    pub fn is_quick(&self) -> bool {
        self.piece == SHORTEST_PIECE
    }

    /// How many nonces have failed.
    pub fn tries(&self) -> u64 {
        self.next
    }

    pub fn is_exhausted(&self) -> bool {
        self.next >= NONCES
    }

    /// Tries the next nonces, at most `limit`. Returns the lowest one that is enough.
    pub fn step(&mut self, limit: u64) -> Option<u32> {
        let length = self.piece * PIECES_PER_STEP * self.threads as u64;
        let end = (self.next + length.min(limit)).min(NONCES);

        let next_piece = AtomicU64::new(self.next);
        let lowest_hit = AtomicU64::new(end);
        rayon::in_place_scope(|scope| {
            for _ in 1..self.threads {
                scope.spawn(|_| self.scan_pieces(&next_piece, &lowest_hit));
            }
            self.scan_pieces(&next_piece, &lowest_hit);
        });

        self.next = lowest_hit.into_inner();
        u32::try_from(self.next).ok().filter(|_| self.next < end)
    }

    /// Takes pieces in rising order, up to `lowest_hit`. So every nonce below that is tried by some thread.
    fn scan_pieces(&self, next_piece: &AtomicU64, lowest_hit: &AtomicU64) {
        let mut hits = Vec::new();
        loop {
            let first = next_piece.fetch_add(self.piece, Ordering::Relaxed);
            let end = lowest_hit.load(Ordering::Relaxed).min(first + self.piece);
            if first >= end {
                return;
            }

            // No piece reaches beyond `NONCES`.
            let [first, last] = [first, end - 1].map(|nonce| u32::try_from(nonce).unwrap_or(u32::MAX));
            kernel::best().scan(&self.prepared, first..=last, &mut hits);
            for hit in hits.drain(..) {
                lowest_hit.fetch_min(hit.nonce.into(), Ordering::Relaxed);
            }
        }
    }
}

#[cfg(test)]
mod tests;
