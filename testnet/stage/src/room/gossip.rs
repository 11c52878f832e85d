//! How blocks and payments move through the network: which node had them first, and from which neighbour the others got
//! them.
//!
//! The nodes do not report which neighbour a block or a payment came from, and their events reach us on separate
//! connections, sometimes in the wrong order. So a pulse waits for a moment: until the block's miner is known, and
//! until a linked neighbour is known to have the block. The neighbour that had it first is taken as the sender. In a
//! simulated network the sender is known, so nothing has to wait.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::Connections;
use crate::model::{Event, PulseKind};

/// Blocks and payments that are followed. Older ones arrived everywhere long ago.
const FOLLOWED: usize = 64;

/// How long a block's first pulses wait for the name of its miner.
const NAME_MS: u64 = 150;

/// How long a pulse waits for an event from a neighbour that can have been the sender.
const NEIGHBOUR_MS: u64 = 500;

/// Between two calls, more new blocks than this are too many to follow each.
const SPREADS_AT_ONCE: usize = 3;

/// More pulses at the same time cannot be seen.
const PULSES_AT_ONCE: usize = 1_000;

#[derive(Clone, Debug, Default)]
struct Item {
    kind: PulseKind,
    id: String,
    /// When the first node had it.
    first_ms: u64,
    seen: BTreeSet<usize>,
    /// The nodes whose pulses were sent, with their places in that order.
    told: BTreeMap<usize, usize>,
    /// The other nodes, and since when they have it.
    waiting: Vec<(usize, u64)>,
    /// Whether the first node is known, or will never be.
    has_origin: bool,
    /// Whether senders are known, and so the exact times.
    is_exact: bool,
    /// When it arrived at each node, counted from the first.
    after_ms: Vec<u64>,
    /// How many of these were sent.
    sent: usize,
}

#[derive(Clone, Debug, Default)]
pub(super) struct Gossip {
    items: VecDeque<Item>,
    /// Pulses that need not wait.
    ready: Vec<Event>,
}

impl Gossip {
    /// Call this when a node has it. Returns when the first node had it.
    pub(super) fn arrived(&mut self, kind: PulseKind, id: &str, node: usize, now_ms: u64) -> u64 {
        let item = self.item(kind, id, now_ms);
        if item.seen.insert(node) {
            item.after_ms.push(now_ms.saturating_sub(item.first_ms));
            item.waiting.push((node, now_ms));
        }
        item.first_ms
    }

    /// Call this when a node has it and the sender is known; `None` for the node where it started. The node itself may
    /// have told it just before.
    pub(super) fn relayed(&mut self, kind: PulseKind, id: &str, from: Option<usize>, to: usize, now_ms: u64) {
        let item = self.item(kind, id, now_ms);
        (item.has_origin, item.is_exact) = (true, true);
        if item.seen.insert(to) {
            item.after_ms.push(now_ms.saturating_sub(item.first_ms));
        } else if item.told.contains_key(&to) {
            return;
        }
        item.waiting.retain(|(node, _)| *node != to);
        let pulse = item.pulse(from, to, now_ms);
        if self.ready.len() < PULSES_AT_ONCE {
            self.ready.push(pulse);
        }
    }

    /// Call this when the node that mined the block is known, or is known to be none of ours. Events of other nodes
    /// that came earlier were only faster.
    pub(super) fn began_at(&mut self, kind: PulseKind, id: &str, origin: Option<usize>) {
        let Some(item) = self.find(kind, id).map(|place| &mut self.items[place]).filter(|item| !item.has_origin) else {
            return;
        };
        item.has_origin = true;
        if let Some(origin) = origin {
            item.waiting.retain(|(node, _)| *node != origin);
            item.waiting.insert(0, (origin, item.first_ms));
            item.seen.insert(origin);
        }
    }

    /// When the first node had it, if the room saw that.
    pub(super) fn first_ms(&self, kind: PulseKind, id: &str) -> Option<u64> {
        self.find(kind, id).map(|place| self.items[place].first_ms)
    }

    pub(super) fn pulses(&mut self, now_ms: u64, connections: &Connections) -> Vec<Event> {
        let mut pulses = std::mem::take(&mut self.ready);
        for item in self.items.iter_mut().filter(|item| !item.waiting.is_empty()) {
            if item.has_origin || now_ms.saturating_sub(item.first_ms) >= NAME_MS {
                item.has_origin = true;
                item.pulses(now_ms, connections, &mut pulses);
            }
        }
        pulses.truncate(PULSES_AT_ONCE);
        pulses
    }

    /// How the newest blocks spread, if that has changed since the last call.
    pub(super) fn spreads(&mut self) -> Vec<Event> {
        let exact = self.items.iter_mut().rev().filter(|item| item.kind == PulseKind::Block && item.is_exact);
        let changed = exact.filter(|item| item.sent < item.after_ms.len());
        let spread = |item: &mut Item| {
            item.sent = item.after_ms.len();
            Some(Event::Spread { hash: item.id.parse().ok()?, after_ms: item.after_ms.clone() })
        };
        changed.take(SPREADS_AT_ONCE).filter_map(spread).collect()
    }

    /// The block or the payment, which may be new.
    fn item(&mut self, kind: PulseKind, id: &str, now_ms: u64) -> &mut Item {
        let place = self.find(kind, id).unwrap_or_else(|| {
            if self.items.len() == FOLLOWED {
                self.items.pop_front();
            }
            self.items.push_back(Item::new(kind, id, now_ms));
            self.items.len() - 1
        });
        &mut self.items[place]
    }

    /// Searches from the end, because the latest are needed most.
    fn find(&self, kind: PulseKind, id: &str) -> Option<usize> {
        self.items.iter().rposition(|item| item.kind == kind && item.id == id)
    }
}

impl Item {
    fn new(kind: PulseKind, id: &str, now_ms: u64) -> Item {
        Item {
            kind,
            id: id.to_owned(),
            first_ms: now_ms,
            // A payment does not name the node where it started. The first that has it is the best guess.
            has_origin: kind == PulseKind::Payment,
            ..Item::default()
        }
    }

    /// Sends the pulses that are ready: first the node where it started, then nodes with a possible sender, and nodes
    /// that waited too long for one. Each pulse may give others a sender, so this goes through the waiting nodes until
    /// nothing changes.
    fn pulses(&mut self, now_ms: u64, connections: &Connections, pulses: &mut Vec<Event>) {
        loop {
            let before = pulses.len();
            for (to, since) in std::mem::take(&mut self.waiting) {
                let having = connections.neighbours(to).filter_map(|from| Some((*self.told.get(&from)?, from)));
                let from = having.min().map(|(_, from)| from);
                let alone = self.told.is_empty() || now_ms.saturating_sub(since) >= NEIGHBOUR_MS;
                if from.is_some() || alone {
                    pulses.push(self.pulse(from, to, since));
                } else {
                    self.waiting.push((to, since));
                }
            }
            if pulses.len() == before {
                return;
            }
        }
    }

    fn pulse(&mut self, from: Option<usize>, to: usize, since_ms: u64) -> Event {
        self.told.insert(to, self.told.len());
        Event::Pulse { kind: self.kind, id: self.id.clone(), from, to, time_ms: Some(since_ms) }
    }
}
