//! Messages in plain words. A message is what its sender says, so the same words fit on both sides.

use std::collections::BTreeMap;
use std::fmt::Display;

use serde_json::{Value, json};
use tally_present::human::ShortId;
use tally_primitives::hash::{Txid, Wtxid};
use tally_primitives::parsing::printable::one_line;
use tally_primitives::transaction::Transaction;
use tally_testnet_core::languages::LocalizedMessage;
use tally_wire::{InventoryItem, Message};

/// The ids of payments by the hashes with which nodes announce them. People know a payment by its id.
#[derive(Clone, Debug, Default)]
pub struct Names(BTreeMap<Wtxid, Txid>);

impl Names {
    pub fn learn(&mut self, transaction: &Transaction) {
        self.0.insert(transaction.wtxid(), transaction.txid());
    }

    fn of(&self, wtxid: &Wtxid) -> String {
        self.0.get(wtxid).map_or_else(|| short(wtxid), short)
    }

    fn item(&self, item: &InventoryItem) -> LocalizedMessage {
        match item {
            InventoryItem::Transaction(wtxid) => LocalizedMessage::new("item.payment", json!({ "id": self.of(wtxid) })),
            InventoryItem::Parent(txid) => LocalizedMessage::new("item.payment", json!({ "id": short(txid) })),
            InventoryItem::Block(hash) => LocalizedMessage::new("item.block", json!({ "id": short(hash) })),
            InventoryItem::CompactBlock(hash) => {
                LocalizedMessage::new("item.compact-block", json!({ "id": short(hash) }))
            }
        }
    }

    fn items(&self, items: &[InventoryItem]) -> Value {
        let said = match items {
            [item] => self.item(item),
            _ => LocalizedMessage::new("item.many", json!({ "n": items.len() })),
        };
        json!({ "items": said })
    }
}

fn short(hash: &impl Display) -> String {
    ShortId::NARROW.of(hash)
}

/// What the sender of a message says.
pub fn message(message: &Message, names: &Names) -> LocalizedMessage {
    match message {
        Message::Version(version) => {
            LocalizedMessage::new("talk.hello", json!({ "program": version.user_agent, "height": version.height }))
        }
        Message::VersionAck => LocalizedMessage::plain("talk.accept"),
        Message::Ping { .. } => LocalizedMessage::plain("talk.ping"),
        Message::Pong { .. } => LocalizedMessage::plain("talk.pong"),
        Message::GetAddresses => LocalizedMessage::plain("talk.ask-nodes"),
        Message::Addresses(records) => LocalizedMessage::new("talk.nodes", json!({ "n": records.len() })),
        Message::Inventory(items) => LocalizedMessage::new("talk.have", names.items(items)),
        Message::GetData(items) => LocalizedMessage::new("talk.send", names.items(items)),
        Message::NotFound(items) => LocalizedMessage::new("talk.have-not", names.items(items)),
        Message::Transaction(transaction) => {
            LocalizedMessage::new("talk.payment", json!({ "id": short(&transaction.txid()) }))
        }
        Message::FeeFilter { rate } => LocalizedMessage::new("talk.fee", json!({ "rate": rate.to_string() })),
        _ => about_blocks(message),
    }
}

fn about_blocks(message: &Message) -> LocalizedMessage {
    // The first transaction of a block is its reward.
    let payments = |transactions: usize| transactions.saturating_sub(1);
    match message {
        Message::GetHeaders { locator, .. } => match locator.first() {
            Some(hash) => LocalizedMessage::new("talk.ask-after", json!({ "id": short(hash) })),
            None => LocalizedMessage::plain("talk.ask-chain"),
        },
        Message::Headers(headers) => match &headers[..] {
            [] => LocalizedMessage::plain("talk.no-header"),
            [header] => LocalizedMessage::new("talk.header", json!({ "id": short(&header.hash()) })),
            [.., last] => {
                LocalizedMessage::new("talk.headers", json!({ "n": headers.len(), "id": short(&last.hash()) }))
            }
        },
        Message::Block(block) => {
            let n = payments(block.transactions.len());
            let key = if n == 0 { "talk.empty-block" } else { "talk.block" };
            LocalizedMessage::new(key, json!({ "id": short(&block.hash()), "n": n }))
        }
        Message::SendCompact { high_bandwidth: true } => LocalizedMessage::plain("talk.compact-at-once"),
        Message::SendCompact { high_bandwidth: false } => LocalizedMessage::plain("talk.compact"),
        Message::CompactBlock(compact) => {
            let (id, n) = (short(&compact.hash()), payments(compact.transaction_count()));
            let key = if n == 0 { "talk.empty-block" } else { "talk.compact-block" };
            LocalizedMessage::new(key, json!({ "id": id, "n": n }))
        }
        Message::GetBlockTransactions { block, indexes } => {
            LocalizedMessage::new("talk.ask-missing", json!({ "n": indexes.len(), "id": short(block) }))
        }
        Message::BlockTransactions { block, transactions } => {
            LocalizedMessage::new("talk.missing", json!({ "n": transactions.len(), "id": short(block) }))
        }
        Message::GetFilters { .. } => LocalizedMessage::plain("talk.ask-filters"),
        Message::Filters { filters, .. } => LocalizedMessage::new("talk.filters", json!({ "n": filters.len() })),
        Message::FilterHeaders { hashes, .. } => {
            LocalizedMessage::new("talk.filter-hashes", json!({ "n": hashes.len() }))
        }
        Message::Goodbye { reason, .. } => LocalizedMessage::new("talk.goodbye", json!({ "reason": one_line(reason) })),
        // The other function has the rest.
        _ => LocalizedMessage::new("talk.other", json!({ "name": message.kind().name() })),
    }
}
