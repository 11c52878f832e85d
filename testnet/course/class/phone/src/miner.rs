//! The phone's miner. All phones of a class make as many hashes a second, so a new phone finds no more blocks than an
//! old one.

use tally_node_core::node::Node;
use tally_present::miner_name::MinerName;
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, LockHash};
use tally_primitives::pow::Target;
use tally_primitives::units::Timestamp;

use crate::view::Round;

/// What was not done while the phone was busy or asleep is only made up for this long.
const LONGEST_MS: u64 = 1_000;

/// After this time, a block is prepared again, with the payments that came since.
const PREPARE_MS: u64 = 2_000;

/// A tap is worth this time's hashes.
const TAP_MS: u64 = 1_000;
/// Nobody taps faster than this with one finger.
const TAPS_A_SECOND: u64 = 6;

/// The page shows the best try of this time, or of a tap.
const ROUND_MS: u64 = 1_000;

/// Hashes at a time when a block is wanted now.
const AT_ONCE: u64 = 20_000;

#[derive(Debug, Default)]
pub struct Miner {
    /// Hashes a second.
    rate: u64,
    by_tapping: bool,
    /// Thousandths of hashes that may be tried.
    credit: u64,
    taps: u64,
    taps_since: Timestamp,
    worked_at: Timestamp,
    /// Whether the lecturer wants a block now.
    pub is_ordered: bool,
    nonce: u32,
    job: Option<Job>,
    /// The lowest hash and the number of tries since the last round.
    best: Option<BlockHash>,
    tries: u64,
    round_at: Timestamp,
    /// The last one that has ended.
    pub round: Option<Round>,
}

#[derive(Debug)]
struct Job {
    block: Block,
    target: Target,
    prepared_at: Timestamp,
}

impl Miner {
    pub fn set(&mut self, rate: u64, by_tapping: bool) {
        (self.rate, self.by_tapping) = (rate, by_tapping);
    }

    pub fn tap(&mut self, now: Timestamp) {
        if now.millis_since(self.taps_since) >= 1_000 {
            (self.taps, self.taps_since) = (0, now);
        }
        if self.by_tapping && self.taps < TAPS_A_SECOND {
            self.taps += 1;
            self.credit += self.rate * TAP_MS;
        }
    }

    /// Tries what is due. Returns the block that it finds, if it does.
    pub fn work(&mut self, node: &Node, now: Timestamp, pays: LockHash, name: &str) -> Option<Block> {
        let passed = now.millis_since(self.worked_at).min(LONGEST_MS);
        self.worked_at = now;
        if !self.by_tapping {
            self.credit += self.rate * passed;
        }
        let due = if self.is_ordered { AT_ONCE } else { self.credit / 1_000 };
        self.credit %= 1_000;
        let progress = node.sync_progress();
        // Alone or on an old block, it would work for nothing.
        if due == 0 || (progress.initial_sync || progress.peers == 0) && !self.is_ordered {
            return None;
        }
        let tip = node.chain().tip().hash;
        let is_old = |job: &Job| job.block.header.prev_block != tip || now.millis_since(job.prepared_at) >= PREPARE_MS;
        if self.job.as_ref().is_none_or(is_old) {
            let template = node.template(now);
            let memo = name.parse::<MinerName>().map(|name| name.memo_part()).unwrap_or_default();
            let block = template.block(pays, &memo);
            self.job = Some(Job { block, target: template.target, prepared_at: now });
        }
        let Job { block, target, .. } = self.job.as_mut()?;
        let (target, mut is_found) = (*target, false);
        for _ in 0..due {
            self.nonce = self.nonce.wrapping_add(1);
            block.header.nonce = self.nonce;
            self.tries += 1;
            let hash = block.header.hash();
            // The last byte of a hash has its first digits.
            if self.best.is_none_or(|best| hash.as_bytes().iter().rev().lt(best.as_bytes().iter().rev())) {
                self.best = Some(hash);
            }
            if target.is_met_by(&hash) {
                (is_found, self.is_ordered) = (true, false);
                break;
            }
        }
        if is_found || self.by_tapping || now.millis_since(self.round_at) >= ROUND_MS {
            self.end_round(target, now);
        }
        self.job.take_if(|_| is_found).map(|job| job.block)
    }

    fn end_round(&mut self, target: Target, now: Timestamp) {
        let number = self.round.as_ref().map_or(1, |last| last.number.wrapping_add(1));
        let (tries, target) = (std::mem::take(&mut self.tries), hex::encode(target.to_be_bytes()));
        self.round = self.best.take().map(|best| Round { number, tries, best, target });
        self.round_at = now;
    }
}
