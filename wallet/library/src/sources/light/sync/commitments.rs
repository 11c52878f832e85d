//! Filter commitments (rule BLK-07): miners write into their blocks which filters are right. So a single peer is enough to
//! be sure that no payment is missing. Blocks from before the rule have none; there the peers can only be compared.

use std::collections::BTreeMap;

use tally_primitives::deployment::RuleChange;
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::{FilterHash, FilterHeader};
use tally_primitives::units::Height;
use tally_wire::limits::MAX_FILTER_HASHES;

use super::{LightSync, Outcome};
use crate::sources::light::PeerFault;

/// Miners need not write a commitment. After this many blocks without one, the wallet goes on without.
const MOST_BLOCKS: u32 = 10;

/// Follows the filters that a peer names, to the last commitment that a miner has written.
pub(super) struct Vouched {
    /// The height of the next filter.
    next: Height,
    /// The commitment of this height, which follows from the filters below.
    commitment: Option<FilterCommitment>,
    /// The height of the last commitment on the chain, and what it says.
    written: (Height, FilterCommitment),
    /// The filters of the blocks that were downloaded to find it.
    known: BTreeMap<Height, FilterHash>,
}

impl Vouched {
    /// Accepts the next filters. An error if miners commit to others.
    pub fn follow(&mut self, start: Height, hashes: &[FilterHash]) -> Result<(), PeerFault> {
        for (height, hash) in (start.get()..).map(Height::new).zip(hashes) {
            if height != self.next {
                continue;
            }
            if self.known.get(&height).is_some_and(|known| known != hash) {
                return Err(PeerFault::FalseFilter { height });
            }
            self.next = height.next();
            let commitment = FilterCommitment::after(self.commitment, hash);
            self.commitment = Some(commitment);
            if self.written.0 == self.next && self.written.1 != commitment {
                return Err(PeerFault::AgainstMiners { height });
            }
        }
        Ok(())
    }

    /// Whether all filters up to this height are the ones that miners commit to.
    pub fn covers(&self, tip: Height) -> bool {
        self.next > tip
    }
}

impl LightSync<'_> {
    /// Looks for commitments to the filters of the blocks that are not settled yet. `next` is the first block to scan, and
    /// `previous` the filter header below it. `None` if miners do not vouch for these filters.
    pub(super) fn find_commitments(
        &mut self,
        peer: usize,
        next: Height,
        previous: Option<FilterHeader>,
    ) -> Outcome<Option<Vouched>> {
        let tip = self.chain.height();
        let Some(since) = self.chain.active_since(RuleChange::FilterCommitments).filter(|since| *since <= tip) else {
            return Ok(None);
        };
        let settled = self.findings.scanned.as_ref().map_or(Height::GENESIS, |scanned| scanned.settled);
        if settled >= tip {
            return Ok(None);
        }
        let mut known = BTreeMap::new();
        // Older ones say nothing about the new blocks.
        let lowest = since.max(settled.next());
        let Some(written) = self.find_commitment(peer, tip, lowest, &mut known)? else { return Ok(None) };
        let below = match settled.next() > since {
            true => self.find_commitment(peer, settled.next(), since, &mut known)?,
            false => None,
        };
        let (start, commitment) = match below {
            Some((height, commitment)) => (height, Some(commitment)),
            // The first commitment covers the filter below it.
            None => (since.checked_sub_blocks(1).unwrap_or(since), None),
        };
        let mut vouched = Vouched { next: start, commitment, written, known };
        // These were scanned before, with this peer or another one.
        let mut header = previous;
        while vouched.next < next {
            let (from, most) = (vouched.next, u32::try_from(MAX_FILTER_HASHES).unwrap_or(u32::MAX));
            let last = from.saturating_add(most - 1).min(next.checked_sub_blocks(1).unwrap_or(next));
            let (before, hashes) = self.filter_hashes(peer, from, self.hash_at(last))?;
            if hashes.is_empty() {
                return Err(PeerFault::FiltersMissing { height: from }.into());
            }
            vouched.follow(from, &hashes)?;
            header = Some(hashes.iter().fold(before, |header, hash| hash.header(&header)));
        }
        if previous.is_some() && header != previous {
            self.scan_again_from(Height::GENESIS);
            return Err(super::Break::Again);
        }
        Ok(Some(vouched))
    }

    /// The highest commitment in the blocks from `height` down to `lowest`.
    fn find_commitment(
        &mut self,
        peer: usize,
        height: Height,
        lowest: Height,
        known: &mut BTreeMap<Height, FilterHash>,
    ) -> Outcome<Option<(Height, FilterCommitment)>> {
        for height in (lowest.get()..=height.get()).rev().take(MOST_BLOCKS as usize).map(Height::new) {
            let (block, filter) = self.fetch_block(peer, height)?;
            known.insert(height, filter);
            if let Some(commitment) = block.transactions.first().and_then(FilterCommitment::of_coinbase) {
                return Ok(Some((height, commitment)));
            }
        }
        Ok(None)
    }
}
