//! What a world counts and records for labs and checkers.

use tally_node_core::event::Event as NodeEvent;
use tally_primitives::hash::{BlockHash, Txid};
use tally_wire::{Message, MessageKind};

use crate::events::VirtualTime;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seen<T> {
    pub at: VirtualTime,
    pub host: usize,
    pub what: T,
}

/// A record in the order of events. Kept only if [`observed`](crate::world::WorldConfig::observed) asks for it, since
/// it takes memory.
#[derive(Clone, Debug, Default)]
pub struct Observations {
    pub tips: Vec<Seen<(BlockHash, u32)>>,
    /// Transactions that entered a mempool.
    pub transactions: Vec<Seen<Txid>>,
    /// Nodes that started (true) or died.
    pub running: Vec<Seen<bool>>,
}

impl Observations {
    pub(crate) fn note(&mut self, at: VirtualTime, host: usize, event: &NodeEvent) {
        match event {
            NodeEvent::TipChanged { new, height, .. } => {
                self.tips.push(Seen { at, host, what: (*new, height.get()) });
            }
            NodeEvent::TransactionAccepted { txid, .. } => self.transactions.push(Seen { at, host, what: *txid }),
            _ => {}
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageCounts {
    by_kind: Vec<u64>,
}

impl MessageCounts {
    pub(crate) fn note(&mut self, message: &Message) {
        let kind = message.kind().index() as usize;
        if self.by_kind.len() <= kind {
            self.by_kind.resize(kind + 1, 0);
        }
        self.by_kind[kind] += 1;
    }

    pub fn of(&self, kind: MessageKind) -> u64 {
        self.by_kind.get(kind.index() as usize).copied().unwrap_or(0)
    }

    pub fn all(&self) -> u64 {
        self.by_kind.iter().sum()
    }
}
