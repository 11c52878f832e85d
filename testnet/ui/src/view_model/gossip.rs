//! How blocks and payments move through the network: which node had them first, and from which neighbour the others got
//! them.
//!
//! Each node reports its sender. The reports of real nodes reach us on separate connections, sometimes in the wrong
//! order, so a pulse waits for the pulse that reached its sender. A simulated network reports in order.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use super::Connections;
use super::tree::Tree;
use crate::model::{Event, PulseKind};

/// Blocks and payments that are followed. Older ones arrived everywhere long ago.
const FOLLOWED: usize = 64;

/// How long a pulse waits for its block, and for the pulse of its sender. A node that hangs never reports.
const ORDER_MS: u64 = 500;

/// Between two calls, more new blocks than this are too many to follow each.
const SPREADS_AT_ONCE: usize = 3;

/// More pulses at the same time cannot be seen.
const PULSES_AT_ONCE: usize = 1_000;

/// Who sent a block or a payment to a real node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Sender {
    /// A wallet or a miner submitted it, or the node keeps no record of it.
    Nobody,
    Node(usize),
    /// A peer that is not a node of the network. If a linked phone has it, the pulse comes from there.
    Stranger,
    /// The node does not name the peer, or we may not ask. The first neighbour that had it stands in.
    Unknown,
}

#[derive(Clone, Copy, Debug)]
struct Waiting {
    sender: Sender,
    to: usize,
    since_ms: u64,
}

#[derive(Clone, Debug, Default)]
struct Item {
    kind: PulseKind,
    id: String,
    /// When the first node had it.
    first_ms: u64,
    seen: BTreeSet<usize>,
    /// The nodes whose pulses were sent, with their places in that order.
    told: BTreeMap<usize, usize>,
    waiting: Vec<Waiting>,
    /// Whether the times are exact.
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
        }
        item.first_ms
    }

    /// Call this when a node has it and the sender is known; `None` for the node where it started. The node itself may
    /// have told it just before.
    pub(super) fn relayed(&mut self, kind: PulseKind, id: &str, from: Option<usize>, to: usize, now_ms: u64) {
        let item = self.item(kind, id, now_ms);
        item.is_exact = true;
        if item.seen.insert(to) {
            item.after_ms.push(now_ms.saturating_sub(item.first_ms));
        } else if item.told.contains_key(&to) {
            return;
        }
        item.waiting.retain(|waiting| waiting.to != to);
        let pulse = item.pulse(from, to, now_ms);
        if self.ready.len() < PULSES_AT_ONCE {
            self.ready.push(pulse);
        }
    }

    /// Call this after [`Gossip::arrived`], when a real node has named its sender.
    pub(super) fn reported(&mut self, kind: PulseKind, id: &str, sender: Sender, to: usize, now_ms: u64) {
        let Some(item) = self.find(kind, id).map(|index| &mut self.items[index]) else { return };
        if !item.told.contains_key(&to) && item.waiting.iter().all(|waiting| waiting.to != to) {
            item.waiting.push(Waiting { sender, to, since_ms: now_ms });
        }
    }

    /// When the first node had it, if the model saw that.
    pub(super) fn first_ms(&self, kind: PulseKind, id: &str) -> Option<u64> {
        self.find(kind, id).map(|place| self.items[place].first_ms)
    }

    pub(super) fn pulses(&mut self, now_ms: u64, connections: &Connections, tree: &Tree) -> Vec<Event> {
        let mut pulses = std::mem::take(&mut self.ready);
        for item in self.items.iter_mut().filter(|item| !item.waiting.is_empty()) {
            // The page needs a block to draw its pulses.
            let lacks_block =
                item.kind == PulseKind::Block && item.id.parse().is_ok_and(|hash| tree.get(&hash).is_none());
            if !lacks_block || now_ms.saturating_sub(item.first_ms) >= ORDER_MS {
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
        Item { kind, id: id.to_owned(), first_ms: now_ms, ..Item::default() }
    }

    /// Sends the pulses that are ready. Each may release others, so this repeats until nothing changes.
    fn pulses(&mut self, now_ms: u64, connections: &Connections, pulses: &mut Vec<Event>) {
        loop {
            let before = pulses.len();
            for waiting in std::mem::take(&mut self.waiting) {
                let Waiting { sender, to, since_ms } = waiting;
                let from = match sender {
                    Sender::Nobody => None,
                    Sender::Node(node) => Some(node),
                    Sender::Stranger => self.first_among(connections.phones(to)),
                    Sender::Unknown => self.first_among(connections.neighbours(to)),
                };
                let is_ready = match sender {
                    Sender::Nobody => true,
                    Sender::Node(node) => self.told.contains_key(&node),
                    Sender::Stranger => from.is_some() || connections.phones(to).next().is_none(),
                    Sender::Unknown => from.is_some() || self.told.is_empty(),
                };

                if is_ready || now_ms.saturating_sub(since_ms) >= ORDER_MS {
                    pulses.push(self.pulse(from, to, since_ms));
                } else {
                    self.waiting.push(waiting);
                }
            }
            if pulses.len() == before {
                return;
            }
        }
    }

    fn first_among(&self, nodes: impl Iterator<Item = usize>) -> Option<usize> {
        nodes.filter(|node| self.told.contains_key(node)).min_by_key(|node| self.told[node])
    }

    fn pulse(&mut self, from: Option<usize>, to: usize, since_ms: u64) -> Event {
        self.told.insert(to, self.told.len());
        Event::Pulse { kind: self.kind, id: self.id.clone(), from, to, time_ms: Some(since_ms) }
    }
}
