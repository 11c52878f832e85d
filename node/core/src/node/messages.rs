//! Which method handles which message. To add one, follow the steps in `shared/wire/src/message.rs`.

use std::collections::BTreeMap;

use tally_primitives::printable::one_line;
use tally_primitives::units::Timestamp;
use tally_wire::{InventoryItem, Message};

use crate::node::Node;
use crate::node::peers::connection::Violation;
use crate::node::peers::peer::PeerId;
use crate::node::peers::state::Peer;
use crate::node::relay::announce::PeerCompact;
use crate::node::relay::requests::Asks;
use crate::node::serve::FilterRequest;

impl Node {
    pub fn handle_message(&mut self, now: Timestamp, id: PeerId, message: Message) {
        if let Message::Headers(headers) = &message
            && self.is_known_tip(id, headers)
        {
            return;
        }
        self.turn(now, |node| {
            let Some(peer) = node.net.peers.get(&id) else {
                return;
            };
            let is_greeting = matches!(message, Message::Version(_) | Message::VersionAck | Message::Goodbye { .. });
            let is_early = !peer.is_ready() && !is_greeting;
            if is_early {
                node.punish(id, Violation::HandshakeOrder { kind: message.kind() });
            } else {
                node.dispatch(id, message);
            }
        });
    }

    fn dispatch(&mut self, id: PeerId, message: Message) {
        match message {
            // Who are you, and are you still there? (peers)
            Message::Version(version) => self.on_version(id, *version),
            Message::VersionAck => self.on_version_ack(id),
            Message::Ping { nonce } => self.send(id, Message::Pong { nonce }),
            Message::Pong { nonce } => {
                if let Some(peer) = self.net.peers.get_mut(&id) {
                    peer.ping.pong(nonce, self.now);
                }
            }

            // Where are other nodes? (discovery)
            Message::GetAddresses => {
                let outputs = self.net.discovery.on_get_addresses(id, self.now);
                self.carry_out(outputs);
            }
            Message::Addresses(records) => self.net.discovery.on_addresses(id, records, self.now, &mut self.net.random),
            Message::OnionAddresses(records) => {
                self.net.discovery.on_onion_addresses(id, records, self.now, &mut self.net.random)
            }

            // Something new (relay, sync)
            Message::Inventory(items) => self.on_inventory(id, &items),
            Message::Headers(headers) => self.on_headers(id, &headers),
            Message::CompactBlock(compact) => self.on_compact_block(id, &compact),
            Message::Block(block) => self.on_block(id, block),
            Message::BlockTransactions { block, transactions } => self.on_block_transactions(id, block, transactions),
            Message::Transaction(transaction) => self.on_transaction(id, transaction),
            Message::NotFound(items) => self.on_not_found(id, &items),

            // Requests (serve)
            Message::GetHeaders { locator, stop } => self.enqueue(id, |queue| queue.add_headers(locator, stop)),
            Message::GetData(items) => self.on_get_data(id, items),
            Message::GetBlockTransactions { block, indexes } => self.on_get_block_transactions(id, block, indexes),
            Message::GetFilters { start, stop, headers_only } => {
                self.enqueue(id, |queue| queue.add_filters(FilterRequest { start, stop, headers_only }));
            }
            // We never ask for filters.
            Message::Filters { .. } | Message::FilterHeaders { .. } => {}

            // What the peer wants to hear of (relay)
            Message::SendCompact { high_bandwidth } => {
                if let Some(peer) = self.net.peers.get_mut(&id) {
                    peer.compact = PeerCompact { supported: true, wants_push: high_bandwidth };
                }
            }
            Message::FeeFilter { rate } => {
                if let Some(peer) = self.net.peers.get_mut(&id) {
                    peer.fee_filter.theirs = rate;
                }
            }
            Message::Goodbye { rule: _, reason } => {
                if let Some(peer) = self.net.peers.get_mut(&id) {
                    peer.farewell = Some(one_line(&reason));
                }
            }
        }
    }

    fn on_inventory(&mut self, id: PeerId, items: &[InventoryItem]) {
        let relays = self.net.peers.get(&id).is_some_and(Peer::relays);
        let mut asks = Vec::new();
        if self.chain.is_syncing() {
            self.net.relay.requests.pause();
        } else {
            asks = self.net.relay.requests.resume(self.now);
        }
        for item in items {
            match item {
                InventoryItem::Block(hash) if self.chain.index().find(hash).is_some() => self.note_has_block(id, hash),
                InventoryItem::Block(_) => self.request_headers(id),
                InventoryItem::Transaction(wtxid) if relays => {
                    if let Some(peer) = self.net.peers.get_mut_untimed(&id) {
                        peer.announcer.note_known(wtxid);
                    }
                    self.share_orphan(id, wtxid);
                    if !self.knows_transaction(wtxid) {
                        asks.extend(self.net.relay.requests.announced(self.now, id, *item));
                    }
                }
                // Over a connection for blocks only, nothing else is accepted. The other kinds are never announced.
                InventoryItem::Transaction(_) | InventoryItem::CompactBlock(_) | InventoryItem::Parent(_) => {}
            }
        }
        self.ask_for(asks);
        self.schedule_downloads();
    }

    pub(crate) fn ask_for(&mut self, asks: Asks) {
        let mut by_peer: BTreeMap<PeerId, Vec<InventoryItem>> = BTreeMap::new();
        for (peer, item) in asks {
            by_peer.entry(peer).or_default().push(item);
        }
        for (peer, items) in by_peer {
            self.send(peer, Message::GetData(items));
        }
    }

    fn on_not_found(&mut self, id: PeerId, items: &[InventoryItem]) {
        for item in items {
            if let InventoryItem::Block(hash) | InventoryItem::CompactBlock(hash) = item {
                self.block_transactions_not_found(id, hash);
                if self.net.peers.get(&id).is_none_or(|peer| !peer.download.expects(hash)) {
                    continue;
                }
                self.block_not_delivered(id, hash);
                // It does not have the chain that we thought. Its next announcement will say what it has.
                if let Some(peer) = self.net.peers.get_mut(&id) {
                    peer.headers.best = None;
                }
            } else {
                let asks = self.net.relay.requests.not_found(self.now, id, *item);
                self.ask_for(asks);
            }
        }
        self.schedule_downloads();
    }
}
