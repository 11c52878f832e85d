//! The gate for a peer's headers, whether they come in `Headers`, in a whole block or in a compact block.
//!
//! The chain checks the consensus rules. The gate comes first and decides whether a header is worth the memory: its
//! parent must be known, and its chain must have [enough work](super::low_work).

use std::iter::repeat_n;
use std::slice::from_ref;

use tally_consensus::header::check_header_alone;
use tally_primitives::block::Header;
use tally_primitives::pow::Work;

use crate::chain::Chain;
use crate::chain::index::{EntryId, work_of};
use crate::node::limits::LOW_WORK_BLOCKS;
use crate::node::peers::connection::Violation;
use crate::node::sync::ChainSync;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Admission {
    /// The chain may check and keep the headers.
    Admitted,
    /// Their chain has too little work so far, which is not an offence.
    LowWork { parent: EntryId },
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Refusal {
    /// We lack something, so the sender is asked for the ancestors.
    UnknownParent,
    Violation(Box<Violation>),
}

impl ChainSync {
    /// Decides whether consecutive headers may enter the index.
    pub fn admit_headers(&self, headers: &[Header], chain: &Chain) -> Result<Admission, Refusal> {
        let index = chain.index();
        if matches!(headers, [only] if index.find_without_hashing(only).is_some()) {
            return Ok(Admission::Admitted);
        }

        let Some(parent) = headers.first().and_then(|first| index.find(&first.prev_block)) else {
            check_proof_of_work(headers, chain)?;
            return Err(Refusal::UnknownParent);
        };

        let has_enough_work = self.has_enough_work(parent, headers, chain)?;
        Ok(if has_enough_work { Admission::Admitted } else { Admission::LowWork { parent } })
    }

    /// Whether to look at an unrequested block, whole or compact. Its header must pass the gate, and its chain must
    /// have the work for which we would download it.
    pub fn admit_unrequested(&self, header: &Header, chain: &Chain) -> Result<bool, Refusal> {
        if self.admit_headers(from_ref(header), chain)? != Admission::Admitted {
            return Ok(false);
        }

        let parent = chain.index().entry(&header.prev_block);
        let is_wanted = parent.is_some_and(|parent| parent.work + work_of(header.bits) >= self.wanted_work(chain));
        if !is_wanted {
            check_proof_of_work(from_ref(header), chain)?;
        }
        Ok(is_wanted)
    }

    /// Whether the chain has shown enough work with these headers.
    fn has_enough_work(&self, parent: EntryId, headers: &[Header], chain: &Chain) -> Result<bool, Refusal> {
        let index = chain.index();
        let parent = index.get(parent);
        // Nearly always it is news on top of the tip. What is on top of an invalid block is refused anyway.
        if parent.work >= self.wanted_work(chain) || parent.is_invalid() {
            return Ok(true);
        }

        let enough = self.enough_work(chain);
        // If we know the last one, we know them all, and nothing new would be kept.
        let is_known = || headers.last().is_some_and(|last| index.find(&last.hash()).is_some());
        if parent.work >= enough || is_known() {
            return Ok(true);
        }

        // A header claims its work in its bits, and proves it by its hash.
        check_proof_of_work(headers, chain)?;
        let work = headers.iter().fold(parent.work, |work, header| work + work_of(header.bits));
        Ok(work >= enough)
    }

    /// The work that a chain must have before we keep its headers: nearly that of our tip, and the configured minimum.
    pub(super) fn enough_work(&self, chain: &Chain) -> Work {
        let index = chain.index();
        let tip = chain.tip();
        let before = index.parent(chain.tip_id()).map_or(Work::ZERO, |id| index.get(id).work);
        (tip.work - repeat_n(tip.work - before, LOW_WORK_BLOCKS).sum::<Work>()).max(self.minimum_chain_work)
    }

    /// The work that a chain must have before we store its blocks. Known headers are not enough: they may be from a
    /// run with a lower minimum, or from a peer that stopped halfway.
    pub(super) fn wanted_work(&self, chain: &Chain) -> Work {
        chain.tip().work.max(self.minimum_chain_work)
    }
}

/// Even headers that we drop must carry proof of work.
fn check_proof_of_work(headers: &[Header], chain: &Chain) -> Result<(), Refusal> {
    let limit = chain.params().target_limit();
    for header in headers {
        if let Err(error) = check_header_alone(header, &limit) {
            return Err(Refusal::Violation(Box::new(Violation::Header { hash: header.hash(), error })));
        }
    }
    Ok(())
}
