//! What a node does when time has passed, when it wants to be called again, and what it warns of.

use tally_consensus::header::MAX_SECONDS_AHEAD;
use tally_primitives::units::{Height, Timestamp};
use tally_rpc::events::Event;

use crate::node::discovery::outbound::Wanted;
use crate::node::limits::{HOUSEKEEPING_MS, SYNC_PATIENCE_MS};
use crate::node::output::Warning;
use crate::node::{BlockWait, Net, Node};

impl Node {
    pub fn tick(&mut self, now: Timestamp) {
        self.turn(now, |node| {
            node.continue_activation();
            node.tick_peers();
            node.tick_compact();
            node.serve_next_in_turn();
            node.ask_others_for_transactions();
            node.retry_orphans();
            node.find_peers();
            node.dial_added_nodes();
            if node.housekeeping_at <= now {
                node.housekeeping_at = now.saturating_add_millis(HOUSEKEEPING_MS);
                node.watch_arrivals();
                node.forget_what_expired();
            }
        });
    }

    fn tick_peers(&mut self) {
        let due = self.net.peers.due_by(self.now);
        if !due.is_empty() {
            self.end_late_handshakes(&due);
            self.send_pings(&due);
            self.tick_headers(&due);
            self.tick_downloads(&due);
            self.send_fee_filters(&due);
        }
        let outputs = self.net.discovery.send_due_addresses(self.now);
        self.carry_out(outputs);
    }

    fn find_peers(&mut self) {
        if !self.config.finding.is_on() {
            return;
        }
        self.net.discovery.watch_tip(self.chain.tip().hash, self.now);
        self.drop_extra_peer();
        let Net { discovery, bans, redial, random, .. } = &mut self.net;
        let wanted = Wanted { bans, added: redial.keys().collect(), old_blocks: self.chain.is_far_behind() };
        let outputs = discovery.find_peers(&wanted, self.now, random);
        self.carry_out(outputs);
    }

    pub(super) fn find_timeout(&self) -> Option<Timestamp> {
        if self.halted {
            return None;
        }
        let is_moving = self.chain.activation_pending() || !self.mempool.is_in_step(&self.chain);
        if is_moving || self.net.relay.has_ready_orphans() {
            return Some(self.now);
        }
        let due = [
            self.is_anything_expiring().then_some(self.housekeeping_at),
            self.net.peers.next_due,
            self.net.redial.next_timeout,
            self.net.relay.requests.next_timeout(),
            self.net.compact.next_timeout(),
            self.net.turns.next_timeout(),
            self.net.discovery.next_timeout(),
        ];
        due.into_iter().flatten().min()
    }

    fn is_anything_expiring(&self) -> bool {
        !self.mempool.is_at_rest()
            || self.net.relay.orphans.len() > 0
            || !self.net.bans.is_empty()
            || self.chain.has_unflushed()
            || self.chain.is_syncing()
            || !self.chain.lost_bodies().is_empty()
    }

    /// Headers whose blocks do not come must not keep this node from its work, unless it has no peers.
    fn watch_arrivals(&mut self) {
        let is_moving = self.chain.take_step() || self.chain.activation_pending();
        let has_peers = self.net.peers.ready().next().is_some();
        let is_waiting = self.chain.is_syncing() && !is_moving;
        let earlier = self.block_wait.filter(|wait| wait.has_peers == has_peers);
        self.block_wait = is_waiting.then(|| earlier.unwrap_or(BlockWait { has_peers, since: self.now }));
        if has_peers && self.waits_in_vain(self.now) {
            self.chain.give_up_catching_up();
        }
    }

    /// Whether no block has come for a while on the way to the best header, which is far away.
    pub(crate) fn waits_in_vain(&self, now: Timestamp) -> bool {
        self.block_wait.is_some_and(|wait| now.millis_since(wait.since) >= SYNC_PATIENCE_MS)
    }

    fn forget_what_expired(&mut self) {
        for (txid, reason) in self.mempool.expire(&self.chain) {
            self.emit(Event::TransactionRemoved { txid, reason });
        }
        self.hurry_fee_filters();
        self.net.relay.orphans.expire(self.now);
        self.net.bans.expire(self.now);
        self.net.lost_asked.clear();
        self.chain.flush();
    }

    pub fn warnings(&self, now: Timestamp) -> Vec<Warning> {
        let peers = self.net.peers.ready().count();
        let needs_history = self.needs_deleted_blocks();
        let all = [
            self.net.clock_skew.warning().map(|ahead_millis| Warning::ClockDiffers { ahead_millis }),
            self.chain_ahead(now),
            self.headers_ahead(peers),
            self.blocks_missing(now).filter(|_| !needs_history),
            needs_history.then_some(Warning::HistoryMissing { peers }),
            self.chain.unknown_change().map(Warning::UnknownRules),
        ];
        all.into_iter().flatten().collect()
    }

    fn blocks_missing(&self, now: Timestamp) -> Option<Warning> {
        let is_alone = self.chain.is_syncing() && self.waits_in_vain(now);
        if !is_alone && !self.chain.has_given_up() {
            return None;
        }
        let index = self.chain.index();
        let best = index.best_header();
        let first = index.ancestor(best, Height::new(self.first_unlinked(best)?))?;
        Some(Warning::BlocksMissing { best: index.get(best).height, first: index.get(first).hash, is_alone })
    }

    /// [`Warning::ChainAhead`], if mining would be useless because of it.
    pub fn chain_ahead(&self, now: Timestamp) -> Option<Warning> {
        let latest = self.chain.date(now).as_seconds().saturating_add(MAX_SECONDS_AHEAD);
        let next = self.chain.tip().median_time_past.saturating_add(1);
        let seconds = next.checked_sub(latest).filter(|seconds| *seconds > 0)?;
        Some(Warning::ChainAhead { seconds, first: self.chain.first_dated_from(latest) })
    }

    /// Only if most peers have such headers: a single one may be wrong, or lie.
    fn headers_ahead(&self, of: usize) -> Option<Warning> {
        let peers = self.net.peers.ready().filter(|peer| peer.headers.too_early).count();
        (2 * peers > of).then_some(Warning::HeadersAhead { peers, of })
    }
}
