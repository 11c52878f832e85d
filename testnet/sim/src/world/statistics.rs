//! What a world counts and records for labs and checkers.

use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_rpc::events::Event as NodeEvent;
use tally_wire::{Message, MessageKind};

use crate::events::VirtualTime;

pub(super) struct Statistics {
    steps: u64,
    messages: MessageCounts,
    blocks: u64,
    forged_headers: u64,
    /// Of all mined blocks and all accepted payments.
    content_bytes: u64,
    observations: Option<Observations>,
}

impl Statistics {
    pub fn new(observed: bool) -> Statistics {
        Statistics {
            steps: 0,
            messages: MessageCounts::default(),
            blocks: 0,
            forged_headers: 0,
            content_bytes: 0,
            observations: observed.then(Observations::default),
        }
    }

    pub fn note_step(&mut self) {
        self.steps += 1;
    }

    pub fn note_message(&mut self, message: &Message) {
        self.messages.note(message);
    }

    pub fn note_block(&mut self, block: &Block) {
        self.blocks += 1;
        self.content_bytes += block.encoded_size() as u64;
    }

    pub fn note_forged_header(&mut self) {
        self.forged_headers += 1;
    }

    pub fn note_payment(&mut self, payment: &Transaction) {
        self.content_bytes += payment.encoded_size() as u64;
    }

    pub fn note_event(&mut self, at: VirtualTime, host: usize, event: &NodeEvent) {
        let Some(observations) = &mut self.observations else {
            return;
        };

        match event {
            NodeEvent::TipChanged { new, height, .. } => {
                observations.tips.push(Seen { at, host, what: (*new, height.get()) });
            }
            NodeEvent::TransactionAccepted { txid, .. } => {
                observations.transactions.push(Seen { at, host, what: *txid });
            }
            _ => {}
        }
    }

    pub fn note_running(&mut self, at: VirtualTime, host: usize, running: bool) {
        if let Some(observations) = &mut self.observations {
            observations.running.push(Seen { at, host, what: running });
        }
    }

    pub fn steps(&self) -> u64 {
        self.steps
    }

    pub fn messages(&self) -> &MessageCounts {
        &self.messages
    }

    pub fn blocks(&self) -> u64 {
        self.blocks
    }

    pub fn forged_headers(&self) -> u64 {
        self.forged_headers
    }

    pub fn content_bytes(&self) -> u64 {
        self.content_bytes
    }

    pub fn observations(&self) -> Option<&Observations> {
        self.observations.as_ref()
    }
}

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

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageCounts {
    by_kind: Vec<u64>,
}

impl MessageCounts {
    fn note(&mut self, message: &Message) {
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
