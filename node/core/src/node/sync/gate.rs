//! The gate for a peer's headers, whether they come in `Headers`, in a whole block or in a compact block.
//!
//! The chain checks the consensus rules. The gate comes first and decides whether a header is worth the memory: its
//! parent must be known, and its chain must have [enough work](super::low_work).

use std::slice::from_ref;

use tally_consensus::header::check_header_alone;
use tally_primitives::block::Header;
use tally_primitives::pow::Work;

use crate::chain::index::{EntryId, work_of};
use crate::node::Node;
use crate::node::peers::connection::Violation;
use crate::node::peers::peer::PeerId;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Admission {
    /// The chain may check and keep the headers.
    Admitted,
    /// Their chain has too little work so far, which is not an offence.
    LowWork { parent: EntryId },
    /// The sender was punished, or asked for the missing ancestors.
    Refused,
}

impl Node {
    /// Decides whether consecutive headers may enter the index.
    pub(super) fn admit_headers(&mut self, id: PeerId, headers: &[Header]) -> Admission {
        let index = self.chain.index();
        if matches!(headers, [only] if index.find_without_hashing(only).is_some()) {
            return Admission::Admitted;
        }

        let Some(parent) = headers.first().and_then(|first| index.find(&first.prev_block)) else {
            if self.demand_proof_of_work(id, headers) {
                self.request_headers(id);
            }
            return Admission::Refused;
        };

        match self.has_enough_work(parent, headers) {
            Ok(true) => Admission::Admitted,
            Ok(false) => Admission::LowWork { parent },
            Err(violation) => {
                self.punish(id, *violation);
                Admission::Refused
            }
        }
    }

    /// Whether to look at an unrequested block, whole or compact. Its header must pass the gate, and its chain must
    /// have the work for which we would download it.
    pub(super) fn admit_unrequested(&mut self, id: PeerId, header: &Header) -> bool {
        if self.admit_headers(id, from_ref(header)) != Admission::Admitted {
            return false;
        }

        let parent = self.chain.index().entry(&header.prev_block);
        let is_wanted = parent.is_some_and(|parent| parent.work + work_of(header.bits) >= self.wanted_work());
        if !is_wanted {
            self.demand_proof_of_work(id, from_ref(header));
        }
        is_wanted
    }

    /// The work that a chain must have before we store its blocks. Known headers are not enough: they may be from a
    /// run with a lower minimum, or from a peer that stopped halfway.
    pub(super) fn wanted_work(&self) -> Work {
        self.chain.tip().work.max(self.config.minimum_chain_work)
    }

    /// Even headers that we drop must carry proof of work. Punishes the sender and returns false if one does not.
    fn demand_proof_of_work(&mut self, id: PeerId, headers: &[Header]) -> bool {
        let limit = self.chain.params().target_limit();
        for header in headers {
            if let Err(error) = check_header_alone(header, &limit) {
                self.punish(id, Violation::Header { hash: header.hash(), error });
                return false;
            }
        }
        true
    }
}
