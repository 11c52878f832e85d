//! What a node does when time has passed, when it wants to be called again, and what it warns of.

use tally_consensus::header::MAX_SECONDS_AHEAD;
use tally_primitives::units::Timestamp;
use tally_rpc::events::Event;

use crate::node::discovery::outbound::Wanted;
use crate::node::limits::{EXPIRY_STEP_TRANSACTIONS, HOUSEKEEPING_MS, SYNC_PATIENCE_MS};
use crate::node::output::Warning;
use crate::node::sync::window::first_missing;
use crate::node::{BlockWait, Node};

impl Node {
    pub fn tick(&mut self, now: Timestamp) {
        self.turn(now, |node| {
            node.clean_mempool();
            node.continue_activation();
            node.tick_connections();
            node.tick_sync();
            node.send_due_gossip();
            node.tick_compact_blocks();
            node.serve_next_in_turn();
            node.tick_transactions();
            node.find_peers();
            node.dial_added_nodes();

            if node.housekeeping_at <= now {
                node.housekeeping_at = now.saturating_add_millis(HOUSEKEEPING_MS);
                node.watch_arrivals();
                node.forget_what_expired();
            }
        });
    }

    /// Asks other peers for headers and blocks that have not come in time.
    fn tick_sync(&mut self) {
        let due = self.sync.due_by(self.now);
        for &id in &due {
            self.tick_headers(id);
        }

        let mut is_anybody_late = false;
        for id in due {
            is_anybody_late |= self.sync.expire_downloads(id, &self.chain, self.now);
        }
        if is_anybody_late {
            self.schedule_downloads();
        }
    }

    fn send_due_gossip(&mut self) {
        let fee_filters = self.transaction_relay.send_due_fee_filters(&self.mempool, self.now, &mut self.random);
        self.carry_out(fee_filters);

        let addresses = self.discovery.send_due_addresses(self.now);
        self.carry_out(addresses);
    }

    fn tick_compact_blocks(&mut self) {
        if self.sync.has_late_reconstructions(self.now) {
            let requests = self.sync.expire_reconstructions(self.chain.index(), self.now);
            self.carry_out(requests);
            self.schedule_downloads();
        }
    }

    fn tick_transactions(&mut self) {
        let asks = self.transaction_relay.expire_requests(self.now);
        self.ask_for(asks);
        self.retry_orphans();
    }

    fn find_peers(&mut self) {
        if !self.config.finding.is_on() {
            return;
        }
        self.discovery.watch_tip(self.chain.tip().hash, self.now);
        self.drop_extra_peer();

        let added = self.redial.keys().collect();
        let wanted = Wanted { bans: &self.bans, added, old_blocks: self.chain.is_far_behind() };
        let outputs = self.discovery.find_peers(&wanted, self.now, &mut self.random);
        self.carry_out(outputs);
    }

    pub(super) fn find_timeout(&mut self) -> Option<Timestamp> {
        // The parts update their due times when they are asked, so they are asked in every turn.
        let due = [
            self.is_anything_expiring().then_some(self.housekeeping_at),
            self.peers.next_timeout(),
            self.redial.next_timeout(),
            self.discovery.next_timeout(),
            self.sync.next_timeout(),
            self.transaction_relay.next_timeout(),
            self.request_queues.next_timeout(),
        ];
        if self.halted {
            return None;
        }

        let is_moving = self.chain.activation_pending() || !self.mempool.is_in_step(&self.chain);
        let is_cleaning = self.is_expiry_unfinished || self.mempool.needs_cleaning();
        if is_moving || is_cleaning || self.transaction_relay.has_ready_orphans() {
            return Some(self.now);
        }
        due.into_iter().flatten().min()
    }

    fn is_anything_expiring(&self) -> bool {
        !self.mempool.is_at_rest()
            || self.transaction_relay.orphan_count() > 0
            || !self.bans.is_empty()
            || self.chain.has_unflushed()
            || self.chain.is_syncing()
            || !self.chain.lost_bodies().is_empty()
    }

    /// Headers whose blocks do not come must not keep this node from its work, unless it has no peers.
    fn watch_arrivals(&mut self) {
        let is_moving = self.chain.catching_up().take_progress() || self.chain.activation_pending();
        let has_peers = self.peers.ready().next().is_some();
        let is_waiting = self.chain.is_syncing() && !is_moving;
        let earlier = self.block_wait.filter(|wait| wait.has_peers == has_peers);
        self.block_wait = is_waiting.then(|| earlier.unwrap_or(BlockWait { has_peers, since: self.now }));
        if has_peers && self.waits_in_vain(self.now) {
            self.chain.catching_up().give_up();
        }
    }

    /// Whether no block has come for a while on the way to the best header, which is far away.
    pub(crate) fn waits_in_vain(&self, now: Timestamp) -> bool {
        self.block_wait.is_some_and(|wait| now.millis_since(wait.since) >= SYNC_PATIENCE_MS)
    }

    /// Does one step of the work that a backlog leaves behind, so that the node answers in between.
    fn clean_mempool(&mut self) {
        if self.is_expiry_unfinished {
            self.expire_transactions();
        }
        if self.mempool.needs_cleaning() && !self.chain.activation_pending() {
            self.mempool.clean_one_step();
        }
    }

    fn expire_transactions(&mut self) {
        let expired = self.mempool.expire(EXPIRY_STEP_TRANSACTIONS, &self.chain);
        self.is_expiry_unfinished = expired.len() >= EXPIRY_STEP_TRANSACTIONS;
        for (txid, reason) in expired {
            self.emit(Event::TransactionRemoved { txid, reason });
        }
    }

    fn forget_what_expired(&mut self) {
        self.expire_transactions();
        self.transaction_relay.hurry_fee_filters(&self.mempool, self.now, &mut self.random);
        self.transaction_relay.expire_orphans(self.now);
        self.bans.expire(self.now);
        self.sync.forget_lost_requests();
        self.chain.flush();
    }

    pub fn warnings(&self, now: Timestamp) -> Vec<Warning> {
        let peers = self.peers.ready().count();
        let needs_history = self.sync.needs_deleted_blocks(&self.chain);
        let all = [
            self.clock_skew.warning().map(|ahead_millis| Warning::ClockDiffers { ahead_millis }),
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
        let first = first_missing(index, best)?;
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
        let peers = self.sync.peers_with_early_headers();
        (2 * peers > of).then_some(Warning::HeadersAhead { peers, of })
    }
}

#[cfg(test)]
mod tests;
