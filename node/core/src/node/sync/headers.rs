//! Headers first: whose chain has the most work?
//!
//! Peers that claim more work than our tip has are asked, two at a time, the best first. A silent one loses its
//! connection, and the next is asked. After that headers come by themselves, as announcements. A header whose parent is
//! unknown is not an offence: it shows that we lack something, so its sender is asked. Chains with little work are
//! [followed without being kept](crate::node::sync::low_work).

use tally_consensus::error::RuleError;
use tally_consensus::header::MAX_SECONDS_AHEAD;
use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Timestamp;
use tally_rpc::events::Event;
use tally_wire::Message;
use tally_wire::limits::MAX_HEADERS;

use crate::chain::ChainError;
use crate::chain::index::{BlockIndex, EntryId};
use crate::node::Node;
use crate::node::limits::{HEADERS_TIMEOUT_MS, MAX_HEADER_SYNC_PEERS};
use crate::node::peers::connection::{DisconnectReason, Violation};
use crate::node::peers::peer::PeerId;
use crate::node::peers::state::Peer;
use crate::node::sync::gate::Admission;
use crate::node::sync::low_work::LowWorkChain;

impl Node {
    /// Asks the peers that claim the most work, if they claim more than our tip has. Our best header does not count: we
    /// may have that header and not know which peer has its block (after a restart, for example).
    pub(crate) fn sync_headers(&mut self) {
        let ours = self.chain.tip().work;
        if self.net.highest_claim <= ours {
            return;
        }
        let claims = self.net.peers.values().map(|peer| peer.headers.claimed_work);
        self.net.highest_claim = claims.max().unwrap_or(Work::ZERO);
        let better: Vec<&Peer> = self.net.peers.ready().filter(|peer| peer.headers.claimed_work > ours).collect();
        let (asked, mut candidates): (Vec<&Peer>, Vec<&Peer>) =
            better.into_iter().partition(|peer| peer.headers.is_asked());
        candidates.sort_by_key(|peer| (std::cmp::Reverse(peer.headers.claimed_work), peer.id));
        let free = MAX_HEADER_SYNC_PEERS.saturating_sub(asked.len());
        let ids: Vec<PeerId> = candidates.into_iter().take(free).map(|peer| peer.id).collect();
        for id in ids {
            self.request_headers(id);
        }
    }

    /// Asks a peer what it has beyond our best header.
    pub(crate) fn request_headers(&mut self, id: PeerId) {
        let index = self.chain.index();
        let best = index.best_header();
        // From its parent on, so that the answer of a peer on the same chain is never empty.
        let locator = index.locator(index.parent(best).unwrap_or(best));
        self.ask_headers(id, locator);
    }

    pub(super) fn ask_headers(&mut self, id: PeerId, locator: Vec<BlockHash>) {
        if self.net.peers.ready_mut(&id).is_some_and(|peer| peer.headers.ask(self.now)) {
            self.send(id, Message::GetHeaders { locator, stop: BlockHash::ZERO });
        }
    }

    pub(crate) fn on_headers(&mut self, id: PeerId, headers: &[Header]) {
        let (Some(first), Some(last)) = (headers.first(), headers.last()) else {
            return self.headers_exhausted(id);
        };
        if let Some(before) = headers.windows(2).position(|pair| pair[1].prev_block != pair[0].hash()) {
            let violation = Violation::HeadersNotLinked { position: before + 1, count: headers.len() };
            return self.punish(id, violation);
        }
        if self.continues_low_work(id, &first.prev_block) {
            return self.on_low_work_headers(id, headers);
        }

        match self.admit_headers(id, headers) {
            Admission::Admitted => {}
            Admission::LowWork { parent } if headers.len() == MAX_HEADERS => {
                return self.begin_low_work(id, parent, headers);
            }
            // The chain ends here, and is not worth keeping.
            Admission::LowWork { .. } => return self.headers_exhausted(id),
            Admission::Refused => return,
        }

        if let Some(peer) = self.net.peers.ready_mut(&id) {
            peer.headers.answered();
        }
        let all_accepted = self.accept_headers(id, headers);
        if !self.net.peers.contains_key(&id) {
            return;
        }
        if all_accepted && headers.len() == MAX_HEADERS {
            self.continue_headers(id, last.hash());
        } else {
            self.headers_exhausted(id);
        }
        self.schedule_downloads();
    }

    /// The message was full: asks for what follows.
    pub(super) fn continue_headers(&mut self, id: PeerId, last: BlockHash) {
        let index = self.chain.index();
        if let Some(entry) = index.find(&last) {
            let locator = index.locator(entry);
            self.ask_headers(id, locator);
        }
    }

    /// The peer has shown all it has: the next one may be asked.
    pub(super) fn headers_exhausted(&mut self, id: PeerId) {
        let Some(peer) = self.net.peers.ready_mut(&id) else {
            return;
        };
        if peer.headers.exhausted() {
            self.request_headers(id);
        }
        self.sync_headers();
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
            self.note_has_block(id, &hash);
        }
        if let Some((header, error)) = refused {
            self.header_refused(id, header, error);
            return false;
        }
        if let Some(peer) = self.net.peers.get_mut_untimed(&id).filter(|_| last.is_some()) {
            peer.headers.too_early = false;
        }
        true
    }

    /// Runs `accept`, and emits an event if another header is the best one afterwards.
    pub(crate) fn watch_best_header<T>(&mut self, accept: impl FnOnce(&mut Node) -> T) -> T {
        let old_best = self.chain.best_header_hash();
        let result = accept(self);
        if self.chain.best_header_hash() != old_best {
            let index = self.chain.index();
            let best = index.get(index.best_header());
            self.emit(Event::HeaderTip { hash: best.hash, height: best.height });
        }
        result
    }

    /// Judges the sender of a header that the chain refused.
    pub(crate) fn header_refused(&mut self, id: PeerId, header: &Header, error: ChainError) {
        match error {
            ChainError::Rule { error: RuleError::TimeTooFarAhead { .. }, .. } => self.retry_later(id, header.time),
            // The parent may be invalid only for us, by a soft fork or `invalidateblock`: the sender may be honest.
            ChainError::Rule { error: RuleError::BadParent { .. }, .. } => {}
            ChainError::Rule { hash, error } if error.is_permanent() => {
                self.punish(id, Violation::Header { hash, error });
            }
            // An unknown parent is nobody's fault.
            error => self.halt_if_fatal(&error),
        }
    }

    /// Asks again when the header's time has come within two hours of ours.
    pub(crate) fn retry_later(&mut self, id: PeerId, header_time: u32) {
        let date = Timestamp::from_seconds(header_time.saturating_sub(MAX_SECONDS_AHEAD));
        let at = self.chain.clock().moment(date);
        if let Some(peer) = self.net.peers.ready_mut(&id) {
            peer.headers.retry(at);
        }
    }

    /// Notes that a peer has a block, and with it its whole chain.
    pub(crate) fn note_has_block(&mut self, id: PeerId, hash: &BlockHash) {
        let index = self.chain.index();
        let Some(found) = index.find(hash) else {
            return;
        };
        if let Some(peer) = self.net.peers.get_mut_untimed(&id) {
            peer.headers.note_shown(index, found);
        }
    }

    /// Whether a peer has a block, as far as we know.
    pub(crate) fn has_block(&self, peer: &Peer, id: EntryId) -> bool {
        let index = self.chain.index();
        if id == index.genesis() {
            // Else we would not have shaken hands.
            return true;
        }
        let height = index.get(id).height;
        let known = [peer.headers.best, peer.headers.told];
        known.into_iter().flatten().any(|end| index.ancestor(end, height) == Some(id))
    }

    /// Disconnects peers that do not answer, and asks again for headers that were too early.
    pub(crate) fn tick_headers(&mut self, due: &[PeerId]) {
        for id in due {
            match self.net.peers.ready_mut(id).and_then(|peer| peer.headers.tick(self.now)) {
                Some(HeadersStep::GiveUp) => {
                    self.disconnect(*id, DisconnectReason::HeadersTimeout { millis: HEADERS_TIMEOUT_MS });
                    self.sync_headers();
                }
                Some(HeadersStep::AskAgain) => self.request_headers(*id),
                None => {}
            }
        }
    }

    /// Whether a peer only tells of our best header, while nobody waits for anything. Notes that the peer has it.
    ///
    /// A shortcut: a node hears a hundred times of each block that it has just connected, and nothing follows from
    /// that. Without it these messages would be the larger part of a simulated node's work.
    pub(crate) fn is_known_tip(&mut self, id: PeerId, headers: &[Header]) -> bool {
        let index = self.chain.index();
        let best = index.best_header();
        let entry = index.get(best);
        let is_waiting =
            index.unlinked() > self.net.blocks_in_flight.len() || self.net.highest_claim > self.chain.tip().work;
        if is_waiting || *headers != [entry.header] {
            return false;
        }
        let Some(peer) = self.net.peers.get_mut_untimed(&id).filter(|peer| peer.is_ready()) else {
            return false;
        };
        if peer.headers.is_asked() || peer.headers.ask_again {
            return false;
        }
        peer.headers.claimed_work = Work::ZERO;
        peer.headers.note_shown(index, best);
        true
    }
}

/// What we know about one peer's chain, and what we have asked it.
#[derive(Debug, Default)]
pub(crate) struct PeerHeaders {
    /// When we sent the `GetHeaders` that it has not answered.
    asked_at: Option<Timestamp>,
    /// We heard of something new while a `GetHeaders` was on its way: the answer may not have it yet.
    ask_again: bool,
    /// The work of its chain, as it claims; zero once it has shown all it has.
    pub claimed_work: Work,
    /// The header with the most work that it has shown to have.
    pub best: Option<EntryId>,
    /// The last header that we sent to it.
    pub told: Option<EntryId>,
    /// When a header that it sent too early becomes acceptable.
    pub retry_at: Option<Timestamp>,
    pub too_early: bool,
    /// A chain that has not shown enough work. Boxed: large, and rare.
    pub(super) low_work: Option<Box<LowWorkChain>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HeadersStep {
    /// The peer did not answer in time: disconnect it.
    GiveUp,
    AskAgain,
}

impl PeerHeaders {
    pub fn due(&self) -> Option<Timestamp> {
        let timeout = self.asked_at.map(|at| at.saturating_add_millis(HEADERS_TIMEOUT_MS));
        timeout.into_iter().chain(self.retry_at).min()
    }

    pub(super) fn tick(&mut self, now: Timestamp) -> Option<HeadersStep> {
        if self.due().is_none_or(|due| now < due) {
            return None;
        }
        if self.asked_at.is_some_and(|at| now.millis_since(at) >= HEADERS_TIMEOUT_MS) {
            return Some(HeadersStep::GiveUp);
        }
        self.retry_at = None;
        Some(HeadersStep::AskAgain)
    }

    fn note_shown(&mut self, index: &BlockIndex, id: EntryId) {
        let is_better = |best: EntryId| index.get(best).is_invalid() || index.get(id).work > index.get(best).work;
        if self.best.is_none_or(is_better) {
            self.best = Some(id);
        }
    }

    pub fn is_asked(&self) -> bool {
        self.asked_at.is_some()
    }

    /// We want headers. False if the peer has to answer an earlier request first; then it is asked again after that.
    pub fn ask(&mut self, now: Timestamp) -> bool {
        if self.is_asked() {
            self.ask_again = true;
            return false;
        }
        self.asked_at = Some(now);
        true
    }

    pub fn answered(&mut self) {
        self.asked_at = None;
    }

    /// The peer has shown all it has. Returns whether to ask again.
    pub fn exhausted(&mut self) -> bool {
        self.answered();
        self.claimed_work = Work::ZERO;
        std::mem::take(&mut self.ask_again)
    }

    /// A header came before its time: it will be acceptable at `at`.
    pub fn retry(&mut self, at: Timestamp) {
        self.too_early = true;
        self.retry_at = Some(self.retry_at.map_or(at, |earlier| earlier.min(at)));
    }
}

#[cfg(test)]
mod tests;
