//! Which method handles which message. To add one, follow the steps in `shared/wire/src/message.rs`.

use tally_primitives::units::Timestamp;
use tally_wire::{InventoryItem, Message};

use crate::node::Node;
use crate::node::peers::connection::Violation;
use crate::node::peers::peer::PeerId;
use crate::node::serve::FilterRequest;

impl Node {
    pub fn handle_message(&mut self, now: Timestamp, id: PeerId, message: Message) {
        if let Message::Headers(headers) = &message
            && self.sync.is_known_tip(id, headers, &self.chain)
        {
            return;
        }
        self.turn(now, |node| {
            let Some(peer) = node.peers.get(id) else {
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
                if let Some(peer) = self.peers.get_mut(id) {
                    peer.on_pong(nonce, self.now);
                }
            }
            Message::Goodbye { rule: _, reason } => {
                if let Some(peer) = self.peers.get_mut(id) {
                    peer.on_goodbye(&reason);
                }
            }

            // Where are other nodes? (discovery)
            Message::GetAddresses => {
                let outputs = self.discovery.on_get_addresses(id, self.now);
                self.carry_out(outputs);
            }
            Message::Addresses(records) => self.discovery.on_addresses(id, records, self.now, &mut self.random),
            Message::OnionAddresses(records) => {
                self.discovery.on_onion_addresses(id, records, self.now, &mut self.random)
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
                if let Some(peer) = self.peers.get(id) {
                    self.block_relay.on_send_compact(peer, high_bandwidth);
                }
            }
            Message::FeeFilter { rate } => self.transaction_relay.on_fee_filter(id, rate),
        }
    }

    fn on_inventory(&mut self, id: PeerId, items: &[InventoryItem]) {
        let mut asks = Vec::new();
        if self.chain.is_syncing() {
            self.transaction_relay.pause_requests();
        } else {
            asks = self.transaction_relay.resume_requests(self.now);
        }

        let relays = self.transaction_relay.relays(id);
        for item in items {
            match item {
                InventoryItem::Block(hash) if self.chain.index().find(hash).is_some() => {
                    self.sync.note_has_block(id, hash, self.chain.index());
                }
                InventoryItem::Block(_) => self.request_headers(id),
                InventoryItem::Transaction(wtxid) if relays => {
                    self.transaction_relay.note_known(id, wtxid);
                    self.share_orphan(id, wtxid);
                    asks.extend(self.transaction_relay.request(id, *wtxid, &self.mempool, self.now));
                }
                // Over a connection for blocks only, nothing else is accepted. The other kinds are never announced.
                InventoryItem::Transaction(_) | InventoryItem::CompactBlock(_) | InventoryItem::Parent(_) => {}
            }
        }

        self.ask_for(asks);
        self.schedule_downloads();
    }

    fn on_not_found(&mut self, id: PeerId, items: &[InventoryItem]) {
        for item in items {
            if let InventoryItem::Block(hash) | InventoryItem::CompactBlock(hash) = item {
                let request = self.sync.block_not_found(id, hash, self.now);
                self.carry_out(request);
            } else {
                let asks = self.transaction_relay.not_found(id, *item, self.now);
                self.ask_for(asks);
            }
        }
        self.schedule_downloads();
    }
}
