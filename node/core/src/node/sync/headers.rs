//! Headers first: whose chain has the most work?
//!
//! Peers that claim more work than our tip has are asked, two at a time, the best first. A silent one loses its
//! connection, and the next is asked. After that headers come by themselves, as announcements. A header whose parent is
//! unknown is not an offence: it shows that we lack something, so its sender is asked. Chains with little work are
//! [followed without being kept](crate::node::sync::low_work).

use std::cmp::Reverse;

use tally_consensus::header::MAX_SECONDS_AHEAD;
use tally_primitives::block::Header;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Work;
use tally_primitives::units::Timestamp;
use tally_wire::Message;

use crate::chain::Chain;
use crate::chain::index::{BlockIndex, EntryId};
use crate::input::WallClock;
use crate::node::limits::{HEADERS_TIMEOUT_MS, MAX_ANNOUNCED_HEADERS, MAX_HEADER_SYNC_PEERS};
use crate::node::output::Output;
use crate::node::peers::peer::PeerId;
use crate::node::sync::ChainSync;

/// Asking for headers.
impl ChainSync {
    /// Asks the peers that claim the most work, if they claim more than our tip has. Our best header does not count: we
    /// may have that header and not know which peer has its block (after a restart, for example).
    pub fn sync_headers(&mut self, chain: &Chain, now: Timestamp) -> Vec<Output> {
        let ours = chain.tip().work;
        if self.highest_claim <= ours {
            return Vec::new();
        }
        self.highest_claim = self.peers.values().map(|peer| peer.headers.claimed_work).max().unwrap_or(Work::ZERO);

        let mut free_slots = MAX_HEADER_SYNC_PEERS;
        let mut candidates = Vec::new();
        for (id, peer) in self.ready_peers().filter(|(_, peer)| peer.headers.claimed_work > ours) {
            if peer.headers.is_asked() {
                free_slots = free_slots.saturating_sub(1);
            } else {
                candidates.push((Reverse(peer.headers.claimed_work), id));
            }
        }

        candidates.sort_unstable();
        let chosen = candidates.into_iter().take(free_slots);
        chosen.filter_map(|(_, id)| self.request_headers(id, chain.index(), now)).collect()
    }

    /// Asks a peer what it has beyond our best header.
    ///
    /// If the locator has the peer's tip, the answer is empty, and does not show which blocks the peer can deliver. So
    /// the locator leaves out our best header, and a block that we still need if it has the work that the peer claims.
    pub fn request_headers(&mut self, id: PeerId, index: &BlockIndex, now: Timestamp) -> Option<Output> {
        let best = index.best_header();
        let mut locator = index.locator(index.parent(best).unwrap_or(best));

        let claimed_work = self.peers.get(id)?.headers.claimed_work;
        let is_needed_tip = |block| !index.get(block).linked && index.get(block).work == claimed_work;
        locator.retain(|hash| !index.find(hash).is_some_and(is_needed_tip));
        self.get_headers(id, locator, now)
    }

    /// The message was full: asks for what follows its last header.
    pub fn continue_headers(
        &mut self,
        id: PeerId,
        last: &BlockHash,
        index: &BlockIndex,
        now: Timestamp,
    ) -> Option<Output> {
        let locator = index.locator(index.find(last)?);
        self.get_headers(id, locator, now)
    }

    pub(super) fn get_headers(&mut self, id: PeerId, locator: Vec<BlockHash>, now: Timestamp) -> Option<Output> {
        let peer = self.peers.get_mut(id).filter(|peer| peer.is_ready)?;
        let message = Message::GetHeaders { locator, stop: BlockHash::ZERO };
        peer.headers.ask(now).then_some(Output::Send { peer: id, message })
    }

    pub fn headers_answered(&mut self, id: PeerId) {
        if let Some(peer) = self.peers.get_mut(id) {
            peer.headers.answered();
        }
    }

    /// The peer has shown all it has, so the next one may be asked.
    pub fn headers_exhausted(&mut self, id: PeerId, chain: &Chain, now: Timestamp) -> Vec<Output> {
        let Some(peer) = self.peers.get_mut(id) else {
            return Vec::new();
        };

        let mut requests = Vec::new();
        if peer.headers.exhausted() {
            requests.extend(self.request_headers(id, chain.index(), now));
        }
        requests.extend(self.sync_headers(chain, now));
        requests
    }

    /// Whether a peer has our tip, and none may have more. Genesis does not count: two new nodes may meet first.
    pub fn has_caught_up_with_peers(&self, chain: &Chain) -> bool {
        let tip = chain.tip_id();
        if tip != chain.index().best_header() || tip == chain.index().genesis() {
            return false;
        }

        let work = chain.tip().work;
        let has_tip = |peer: &PeerHeaders| peer.claimed_work == work || peer.best == Some(tip);
        let may_have_more = |peer: &PeerHeaders| peer.claimed_work > work || peer.is_asked();
        self.ready_peers().any(|(_, peer)| has_tip(&peer.headers))
            && !self.peers.values().any(|peer| may_have_more(&peer.headers))
    }

    pub fn tick_headers(&mut self, id: PeerId, now: Timestamp) -> Option<HeadersStep> {
        self.peers.get_mut(id)?.headers.tick(now)
    }

    /// Whether a peer only tells of our best header, while nobody waits for anything. Notes that the peer has it.
    ///
    /// A shortcut: a node hears a hundred times of each block that it has just connected, and nothing follows from
    /// that. Without it these messages would be the larger part of a simulated node's work.
    pub fn is_known_tip(&mut self, id: PeerId, headers: &[Header], chain: &Chain) -> bool {
        let index = chain.index();
        let best = index.best_header();
        let is_waiting = index.unlinked() > self.in_flight.len() || self.highest_claim > chain.tip().work;
        if is_waiting || *headers != [index.get(best).header] {
            return false;
        }

        let Some(peer) = self.peers.get_mut_untimed(id).filter(|peer| peer.is_ready) else {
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

/// Headers that are dated too far ahead of our clock.
impl ChainSync {
    /// Plans to ask the peer again when the header's time has come within two hours of ours.
    pub fn retry_later(&mut self, id: PeerId, header: &Header, clock: WallClock) {
        let date = Timestamp::from_seconds(header.time.saturating_sub(MAX_SECONDS_AHEAD));
        if let Some(peer) = self.peers.get_mut(id) {
            peer.headers.retry(clock.moment(date));
        }
    }

    /// Our clock was set, so what was too early may be acceptable.
    pub fn retry_now(&mut self, now: Timestamp) {
        for peer in self.peers.values_mut() {
            peer.headers.retry_at = peer.headers.retry_at.map(|_| now);
        }
    }

    pub fn note_headers_in_time(&mut self, id: PeerId) {
        if let Some(peer) = self.peers.get_mut_untimed(id) {
            peer.headers.too_early = false;
        }
    }

    pub fn peers_with_early_headers(&self) -> usize {
        self.peers.values().filter(|peer| peer.headers.too_early).count()
    }
}

/// How far a peer is behind a block, as far as we know.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lag {
    /// The peer has the block.
    None,
    Blocks(usize),
    /// The peer lacks more than [`MAX_ANNOUNCED_HEADERS`], or we do not know its chain.
    Unknown,
}

/// Which blocks a peer has.
impl ChainSync {
    /// Notes that a peer has a block, and with it its whole chain.
    pub fn note_has_block(&mut self, id: PeerId, hash: &BlockHash, index: &BlockIndex) {
        if let Some(block) = index.find(hash)
            && let Some(peer) = self.peers.get_mut_untimed(id)
        {
            peer.headers.note_shown(index, block);
        }
    }

    pub fn note_header_sent(&mut self, id: PeerId, block: Option<EntryId>) {
        if let Some(peer) = self.peers.get_mut_untimed(id) {
            peer.headers.sent = block;
        }
    }

    /// The peers that we sent this block to have to hear of it again.
    pub fn forget_header_sent(&mut self, block: EntryId) {
        for peer in self.peers.values_mut().filter(|peer| peer.headers.sent == Some(block)) {
            peer.headers.sent = None;
        }
    }

    pub fn best_header_of(&self, id: PeerId) -> Option<EntryId> {
        self.peers.get(id)?.headers.best
    }

    pub fn header_sent_to(&self, id: PeerId) -> Option<EntryId> {
        self.peers.get(id)?.headers.sent
    }

    pub fn has_block(&self, id: PeerId, block: EntryId, index: &BlockIndex) -> bool {
        self.peers.get(id).is_some_and(|peer| peer.headers.has_block(index, block))
    }

    pub fn peers_without(&self, block: EntryId, index: &BlockIndex) -> Vec<PeerId> {
        self.ready_peers().filter(|(_, peer)| !peer.headers.has_block(index, block)).map(|(id, _)| id).collect()
    }

    pub fn lag_of(&self, id: PeerId, block: EntryId, index: &BlockIndex) -> Lag {
        let Some(peer) = self.peers.get(id).filter(|peer| !peer.headers.has_block(index, block)) else {
            return Lag::None;
        };

        let has_parent = |entry| index.parent(entry).is_some_and(|parent| peer.headers.has_block(index, parent));
        let depth = index.ancestry(block).take(MAX_ANNOUNCED_HEADERS).position(has_parent);
        depth.map_or(Lag::Unknown, |depth| Lag::Blocks(depth + 1))
    }
}

/// What we know about one peer's chain, and what we have asked it.
#[derive(Debug, Default)]
pub(super) struct PeerHeaders {
    /// When we sent the `GetHeaders` that it has not answered.
    asked_at: Option<Timestamp>,
    /// We heard of something new while a `GetHeaders` was on its way: the answer may not have it yet.
    ask_again: bool,
    /// The work of its chain, as it claims; zero once it has shown all it has.
    claimed_work: Work,
    /// The header with the most work that it has shown to have.
    best: Option<EntryId>,
    /// The last header that we sent to it.
    sent: Option<EntryId>,
    /// When a header that it sent too early becomes acceptable.
    retry_at: Option<Timestamp>,
    too_early: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HeadersStep {
    /// The peer did not answer in time: disconnect it.
    GiveUp,
    AskAgain,
}

impl PeerHeaders {
    pub fn claiming(claimed_work: Work) -> PeerHeaders {
        PeerHeaders { claimed_work, ..PeerHeaders::default() }
    }

    pub fn best(&self) -> Option<EntryId> {
        self.best
    }

    pub fn forget_best(&mut self) {
        self.best = None;
    }

    pub fn has_shown(&self, index: &BlockIndex, block: EntryId) -> bool {
        self.best.is_some_and(|best| index.leads_to(block, best))
    }

    /// Whether the peer has shown the block, or we have sent it. Every peer has genesis, as the handshake has checked.
    fn has_block(&self, index: &BlockIndex, block: EntryId) -> bool {
        let was_sent = || self.sent.is_some_and(|sent| index.leads_to(block, sent));
        block == index.genesis() || self.has_shown(index, block) || was_sent()
    }

    pub fn due(&self) -> Option<Timestamp> {
        let timeout = self.asked_at.map(|at| at.saturating_add_millis(HEADERS_TIMEOUT_MS));
        timeout.into_iter().chain(self.retry_at).min()
    }

    fn tick(&mut self, now: Timestamp) -> Option<HeadersStep> {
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

    fn is_asked(&self) -> bool {
        self.asked_at.is_some()
    }

    /// We want headers. False if the peer has to answer an earlier request first; then it is asked again after that.
    fn ask(&mut self, now: Timestamp) -> bool {
        if self.is_asked() {
            self.ask_again = true;
            return false;
        }
        self.asked_at = Some(now);
        true
    }

    fn answered(&mut self) {
        self.asked_at = None;
    }

    /// The peer has shown all it has. Returns whether to ask again.
    fn exhausted(&mut self) -> bool {
        self.answered();
        self.claimed_work = Work::ZERO;
        std::mem::take(&mut self.ask_again)
    }

    /// A header came before its time: it will be acceptable at `at`.
    fn retry(&mut self, at: Timestamp) {
        self.too_early = true;
        self.retry_at = Some(self.retry_at.map_or(at, |earlier| earlier.min(at)));
    }
}

#[cfg(test)]
mod tests;
