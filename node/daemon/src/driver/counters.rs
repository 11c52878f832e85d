//! Counters since the start of the node. They only grow, as `/metrics` requires.

use std::sync::atomic::Ordering;

use tally_rpc::events::Event;

use crate::network::Traffic;

#[derive(Debug, Default)]
pub(crate) struct Counters {
    pub blocks_connected: u64,
    pub blocks_disconnected: u64,
    /// Changes of the tip that disconnected blocks.
    pub reorganisations: u64,
    pub blocks_rejected: u64,
    pub transactions_accepted: u64,
}

impl Counters {
    pub(super) fn count(&mut self, event: &Event) {
        match event {
            Event::BlockConnected { .. } => self.blocks_connected += 1,
            Event::BlockDisconnected { .. } => self.blocks_disconnected += 1,
            Event::TipChanged { reorg_depth, .. } if *reorg_depth > 0 => self.reorganisations += 1,
            Event::BlockRejected { .. } => self.blocks_rejected += 1,
            Event::TransactionAccepted { .. } => self.transactions_accepted += 1,
            _ => {}
        }
    }
}

/// The sum of the traffic of several connections.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct TrafficTotal {
    pub bytes_received: u64,
    pub bytes_sent: u64,
}

impl TrafficTotal {
    pub(super) fn add(&mut self, traffic: &Traffic) {
        self.bytes_received += traffic.received.load(Ordering::Relaxed);
        self.bytes_sent += traffic.sent.load(Ordering::Relaxed);
    }
}
