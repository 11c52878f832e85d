//! Headers from a peer pass the [gate](crate::node::sync::gate), and then the chain checks and keeps them.

use tally_consensus::error::RuleError;
use tally_primitives::block::Header;
use tally_rpc::events::Event;
use tally_wire::limits::MAX_HEADERS;

use crate::chain::ChainError;
use crate::node::Node;
use crate::node::limits::HEADERS_TIMEOUT_MS;
use crate::node::peers::connection::{DisconnectReason, Violation};
use crate::node::peers::peer::PeerId;
use crate::node::sync::gate::{Admission, Refusal};
use crate::node::sync::headers::HeadersStep;
use crate::node::sync::low_work::{InvalidHeader, Next};

impl Node {
    pub(crate) fn on_headers(&mut self, id: PeerId, headers: &[Header]) {
        let (Some(first), Some(last)) = (headers.first(), headers.last()) else {
            return self.headers_exhausted(id);
        };
        if let Some(before) = headers.windows(2).position(|pair| pair[1].prev_block != pair[0].hash()) {
            let violation = Violation::HeadersNotLinked { position: before + 1, count: headers.len() };
            return self.punish(id, violation);
        }
        if self.sync.continues_low_work(id, &first.prev_block) {
            return self.on_low_work_headers(id, headers);
        }

        let has_more = headers.len() == MAX_HEADERS;
        match self.sync.admit_headers(headers, &self.chain) {
            Ok(Admission::Admitted) => {}
            Ok(Admission::LowWork { parent }) if has_more => {
                self.sync.begin_low_work(id, parent, self.chain.index(), self.now);
                return self.on_low_work_headers(id, headers);
            }
            // The chain ends here, and is not worth keeping.
            Ok(Admission::LowWork { .. }) => return self.headers_exhausted(id),
            Err(refusal) => return self.gate_refused(id, refusal),
        }

        self.sync.headers_answered(id);
        let all_accepted = self.accept_headers(id, headers);
        if !self.peers.contains(id) {
            return;
        }

        if all_accepted && has_more {
            self.chain.expect_headers_after(last.hash());
            let request = self.sync.continue_headers(id, &last.hash(), self.chain.index(), self.now);
            self.carry_out(request);
        } else {
            self.headers_exhausted(id);
        }
        self.schedule_downloads();
    }

    fn on_low_work_headers(&mut self, id: PeerId, headers: &[Header]) {
        self.sync.headers_answered(id);
        let followed = match self.sync.follow_low_work(id, headers, &self.chain, self.now) {
            Ok(followed) => followed,
            Err(invalid) => {
                let InvalidHeader { header, error } = *invalid;
                self.header_refused(id, &header, ChainError::Rule { hash: header.hash(), error });
                return self.headers_exhausted(id);
            }
        };

        let next = if self.accept_headers(id, &followed.keep) { followed.next } else { Next::Stop };
        let requests = self.sync.continue_low_work(id, next, &self.chain, self.now);
        self.carry_out(requests);
        self.schedule_downloads();
    }

    /// Accepts headers into the index, up to the first that the chain refuses; false if there was one.
    pub(super) fn accept_headers(&mut self, id: PeerId, headers: &[Header]) -> bool {
        let mut last = None;
        let refused = self.watch_best_header(|node| {
            headers.iter().find_map(|header| match node.chain.accept_header(header, node.now) {
                Ok(outcome) => {
                    last = Some(outcome.hash);
                    None
                }
                Err(error) => Some((header, error)),
            })
        });
        if let Some(hash) = last {
            self.sync.note_has_block(id, &hash, self.chain.index());
        }

        if let Some((header, error)) = refused {
            self.header_refused(id, header, error);
            return false;
        }
        if last.is_some() {
            self.sync.note_headers_in_time(id);
        }
        true
    }

    /// Runs `accept`, and emits an event if another header is the best one afterwards.
    pub(super) fn watch_best_header<T>(&mut self, accept: impl FnOnce(&mut Node) -> T) -> T {
        let old_best = self.chain.best_header_hash();
        let result = accept(self);

        if self.chain.best_header_hash() != old_best {
            let index = self.chain.index();
            let best = index.get(index.best_header());
            self.emit(Event::HeaderTip { hash: best.hash, height: best.height });
        }
        result
    }

    /// Whether to look at an unrequested block, whole or compact.
    pub(super) fn admit_unrequested(&mut self, id: PeerId, header: &Header) -> bool {
        self.sync.admit_unrequested(header, &self.chain).unwrap_or_else(|refusal| {
            self.gate_refused(id, refusal);
            false
        })
    }

    fn gate_refused(&mut self, id: PeerId, refusal: Refusal) {
        match refusal {
            Refusal::UnknownParent => self.request_headers(id),
            Refusal::Violation(violation) => self.punish(id, *violation),
        }
    }

    /// Judges the sender of a header that the chain refused.
    pub(super) fn header_refused(&mut self, id: PeerId, header: &Header, error: ChainError) {
        match error {
            ChainError::Rule { error: RuleError::TimeTooFarAhead { .. }, .. } => {
                self.sync.retry_later(id, header, self.chain.clock());
            }
            // The parent may be invalid only for us, by a soft fork or `invalidateblock`: the sender may be honest.
            ChainError::Rule { error: RuleError::BadParent { .. }, .. } => {}
            ChainError::Rule { hash, error } if error.is_permanent() => {
                self.punish(id, Violation::Header { hash, error });
            }
            // An unknown parent is nobody's fault.
            error => self.halt_if_fatal(&error),
        }
    }

    /// Disconnects a peer that does not answer, or asks it again for headers that were too early.
    pub(crate) fn tick_headers(&mut self, id: PeerId) {
        match self.sync.tick_headers(id, self.now) {
            Some(HeadersStep::GiveUp) => {
                self.disconnect(id, DisconnectReason::HeadersTimeout { millis: HEADERS_TIMEOUT_MS });
                self.sync_headers();
            }
            Some(HeadersStep::AskAgain) => self.request_headers(id),
            None => {}
        }
    }

    pub(crate) fn sync_headers(&mut self) {
        let requests = self.sync.sync_headers(&self.chain, self.now);
        self.carry_out(requests);
    }

    pub(crate) fn request_headers(&mut self, id: PeerId) {
        let request = self.sync.request_headers(id, self.chain.index(), self.now);
        self.carry_out(request);
    }

    fn headers_exhausted(&mut self, id: PeerId) {
        let requests = self.sync.headers_exhausted(id, &self.chain, self.now);
        self.carry_out(requests);
    }
}
