//! What happens when the tip moves: with every new block, and in a **reorganisation** (reorg).
//!
//! The chain decides which branch has the most work, and moves there: it disconnects blocks down to the fork and
//! connects those of the better branch ([`Chain::activate`](crate::chain::Chain::activate)). Everything else follows in
//! this order:
//!
//! 1. **Senders.** A block that broke a rule on connecting is reported, and the peer that answers for it is
//!    disconnected.
//! 2. **Peers** hear of the new tip first, since miners elsewhere still work on the old one.
//! 3. **The mempool.** Confirmed transactions leave, and double spends of them. Transactions that only the old branch
//!    held return, if they are still valid.
//! 4. **Other transactions.** Orphans may find their parents in the new blocks. The node announces the transactions
//!    that returned or are overdue, and asks again for those that came too early.
//! 5. **Events** for subscribers: each block that left, each that joined, then `tip_changed` with the reorg depth. They
//!    wait for the end of the turn, when the changes go to the store.
//! 6. **Miners.** The driver sees the event and tells them to ask for work again (`publish_event` in
//!    `node/daemon/src/driver/publisher.rs`). [`Node::template`] always builds on the tip.
//! 7. **Wallets** are not notified. Each looks at the chain when its owner runs a command (`wallet/library/src/sources/scan.rs`).
//!
//! A long reorganisation takes several ticks, and pauses at tips that are worse than the old one. The mempool waits for
//! the end ([`Mempool::follow`](crate::mempool::Mempool::follow)).

use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Timestamp;
use tally_rpc::events::Event;

use crate::chain::{Activation, ChainError, Position, Rejection, TipChange};
use crate::node::Node;
use crate::node::limits::VERIFY_AHEAD_INPUTS;
use crate::node::peers::Peer;
use crate::node::peers::connection::Violation;
use crate::node::peers::peer::PeerId;
use crate::node::sync::Sender;

impl Node {
    /// Moves to the stored chain with the most work, as far as that goes in one turn. The rest follows with ticks.
    pub(crate) fn move_to_best_chain(&mut self) {
        self.update_reorg_delay();
        match self.chain.activate() {
            Ok(activation) => self.follow_activation(&activation),
            Err(error) => self.halt(&error),
        }
    }

    /// Lets a reorganisation wait that would soon be undone (`sync::reorg_delay`). One that has begun never waits.
    pub(super) fn update_reorg_delay(&mut self) {
        let candidate = self.chain.best_stored().filter(|_| self.reorg_from.is_none());
        let is_delayed = self.sync.delays_reorg(candidate, &self.chain, self.now);
        self.chain.set_delayed(candidate.filter(|_| is_delayed));
    }

    /// In every tick: goes on where moving to the best chain was interrupted. Of a large new block, each tick checks a
    /// few signatures, and the last one connects it. So the node answers its peers in between.
    pub(super) fn continue_activation(&mut self) {
        if !self.chain.activation_pending() {
            // The better chain may have turned out to be invalid. Then the mempool has not followed yet.
            self.report_when_settled(&TipChange::default());
            return self.update_mempool();
        }
        // Peers ask for the newest block's transactions, not for those below: these are connected at once.
        let is_newest = self.chain.tip().height.next() == self.chain.best_header().height;
        if !(is_newest && self.chain.verify_ahead(VERIFY_AHEAD_INPUTS)) {
            self.sync.note_busy(self.now);
            self.move_to_best_chain();
            self.schedule_downloads();
        }
    }

    /// Everything that follows from what the chain did. The file's introduction has the order.
    pub(crate) fn follow_activation(&mut self, Activation { changes, rejected }: &Activation) {
        self.punish_senders(rejected);
        if !changes.is_empty() {
            self.announce_tip();
            self.reward_senders(changes);
            self.update_network_clock();
            // Not at the start: after a long pause, waiting transactions get a block before they expire.
            self.chain.set_pauses(self.clock_behind_seconds());
        }
        self.report_when_settled(changes);
        self.update_mempool();
    }

    /// A reorganisation is reported once, at its end, however many turns it takes.
    fn report_when_settled(&mut self, changes: &TipChange) {
        self.reorg_from = self.reorg_from.or(changes.disconnected.first().map(|old| old.hash));
        if self.reorg_from.is_some() && self.chain.activation_pending() {
            return;
        }

        let whole = self.reorg_from.take().map(|old_tip| self.chain.changes_since(&old_tip));
        let changes = whole.as_ref().unwrap_or(changes);
        if !changes.is_empty() {
            self.emit_tip_change(changes);
        }
    }

    fn punish_senders(&mut self, rejected: &[Rejection]) {
        for Rejection { hash, error } in rejected {
            self.emit(Event::BlockRejected { hash: *hash, reason: error.to_string() });
            self.sync.note_refusal(*hash, error.clone());
            if let Some(Sender { peer, answers_for_it: true }) = self.sync.sender_of(hash) {
                self.punish(peer, Violation::Block { hash: *hash, error: error.clone() });
            }
        }
    }

    /// The peer that brought the new tip is worth keeping, and is asked to push the next blocks too.
    fn reward_senders(&mut self, changes: &TipChange) {
        if let Some(Sender { peer, .. }) = changes.connected.last().and_then(|tip| self.sync.sender_of(&tip.hash)) {
            self.peers.note_new_block(peer, self.now);
            if !self.chain.is_syncing() {
                let outputs = self.block_relay.ask_to_push(peer);
                self.carry_out(outputs);
            }
        }

        for position in &changes.connected {
            self.sync.forget_sender(&position.hash);
        }
    }

    fn emit_tip_change(&mut self, changes: &TipChange) {
        for Position { hash, height } in &changes.disconnected {
            self.emit(Event::BlockDisconnected { hash: *hash, height: *height });
        }
        for Position { hash, height } in &changes.connected {
            let Ok(Some(block)) = self.chain.block(hash) else {
                continue;
            };
            let transactions = u32::try_from(block.transactions.len()).unwrap_or(u32::MAX);
            let time = block.header.time;
            self.emit(Event::BlockConnected { hash: *hash, height: *height, time, transactions });
        }
        let tip = self.chain.tip();
        let old = match (changes.disconnected.first(), changes.connected.first()) {
            (Some(old), _) => old.hash,
            (None, Some(first)) => self.chain.header(&first.hash).map_or(tip.hash, |header| header.prev_block),
            (None, None) => tip.hash,
        };
        let reorg_depth = changes.reorg_depth();
        self.emit(Event::TipChanged { old, new: tip.hash, height: tip.height, reorg_depth });
    }

    /// Brings the mempool in step with the chain. Nothing happens while a long reorganisation is under way.
    fn update_mempool(&mut self) {
        let update = match self.mempool.follow(&self.chain, self.now) {
            Ok(update) if update.changes.is_empty() => return,
            Ok(update) => update,
            Err(error) => return self.halt(&error),
        };
        for (txid, reason) in update.removed {
            self.emit(Event::TransactionRemoved { txid, reason });
        }
        for txid in &update.returned {
            self.emit_accepted(txid);
        }
        self.update_relay(&update.changes, &update.returned);
    }

    /// Transactions outside the mempool follow the chain too, and peers hear of those that returned.
    fn update_relay(&mut self, changes: &TipChange, returned: &[Txid]) {
        self.transaction_relay.tip_moved(!changes.disconnected.is_empty());

        // Also during a sync: no other node may have them.
        for entry in returned.iter().filter_map(|txid| self.mempool.get(txid)) {
            self.transaction_relay.announce_returned(entry.wtxid, &self.mempool, self.now, &mut self.random);
        }
        if self.chain.is_syncing() {
            return;
        }

        let asks = self.transaction_relay.resume_requests(self.now);
        self.ask_for(asks);
        for position in &changes.connected {
            self.confirm_transactions(&position.hash);
        }

        self.transaction_relay.announce_backlogs(&self.mempool, self.now, &mut self.random);

        let asks = self.transaction_relay.request_early(&self.chain, &self.mempool, self.now);
        self.ask_for(asks);
        self.retry_orphans();
    }

    /// The transactions of a connected block are not awaited any more, and those that it left out may be overdue.
    fn confirm_transactions(&mut self, hash: &BlockHash) {
        let Ok(Some(block)) = self.chain.block(hash) else {
            return;
        };

        let ids = self.chain.block_ids(hash, &block);
        for (transaction, (txid, wtxid)) in block.transactions.iter().zip(ids.txids.iter().zip(&ids.wtxids)) {
            let asks = self.transaction_relay.confirm(transaction, *txid, *wtxid, self.now);
            self.ask_for(asks);
        }
        self.transaction_relay.rebroadcast(block.encoded_size(), &self.mempool, self.now, &mut self.random);
    }

    /// Treats a block as invalid, whatever the rules say, and moves to the best chain without it.
    pub fn invalidate_block(&mut self, now: Timestamp, hash: &BlockHash) -> Result<Activation, ChainError> {
        self.turn(now, |node| {
            let result = node.chain.invalidate_block(hash);
            node.follow_operator(result)
        })
    }

    /// Undoes [`Node::invalidate_block`], for the block, its ancestors and its descendants.
    pub fn reconsider_block(&mut self, now: Timestamp, hash: &BlockHash) -> Result<Activation, ChainError> {
        self.turn(now, |node| {
            let result = node.chain.reconsider_block(hash);
            node.follow_operator(result)
        })
    }

    fn follow_operator(&mut self, result: Result<Activation, ChainError>) -> Result<Activation, ChainError> {
        match &result {
            Ok(activation) => {
                self.follow_activation(activation);
                // Headers that were refused before may be good now, and another chain may be the best.
                let peers: Vec<PeerId> = self.peers.ready().map(Peer::id).collect();
                peers.into_iter().for_each(|peer| self.request_headers(peer));
            }
            Err(error) => self.halt_if_fatal(error),
        }
        self.schedule_downloads();
        result
    }

    /// While `is_held` is true, the node connects no more blocks. The driver sets it when the node is to stop soon.
    pub fn hold_on(&mut self, is_held: Arc<AtomicBool>) {
        self.chain.hold_on(is_held);
    }
}
