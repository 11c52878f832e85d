//! A world with somebody who plays with it: news for the stage that shows it, the nodes' last messages for those who
//! look inside, calls to act, and what the player does to single hosts and lines. A world without a player has no ears,
//! and does nothing of this.

use std::collections::VecDeque;
use std::sync::Arc;

use tally_consensus::error::RuleId;
use tally_node_core::chain::ids::HashedTransaction;
use tally_node_core::event::Event as NodeEvent;
use tally_node_core::mempool::MempoolError;
use tally_node_core::node::Node;
use tally_node_core::node::peers::connection::{DisconnectReason, Violation};
use tally_node_core::node::peers::peer::PeerId;
use tally_node_core::node::witness_checks::WitnessCheck;
use tally_primitives::block::Block;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};
use tally_wire::Message;

use crate::events::VirtualTime;
use crate::network::Link;
use crate::network::address::address_of;
use crate::world::{Next, World};

/// News that wait to be taken. Beyond that the oldest are lost, as for a subscriber who reads too slowly.
const MAX_WAITING: usize = 100_000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct News {
    pub at_ms: u64,
    pub what: What,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Item {
    Block(BlockHash),
    Payment(Txid),
}

/// Nodes are counted from 0. The attackers' nodes have the numbers after the last node of the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum What {
    /// Something happened in a node, as its subscribers hear it.
    Node { node: usize, event: NodeEvent },
    /// A node runs.
    Started { node: usize },
    /// A node does not run any more.
    Died { node: usize },
    /// A miner found a block. Only its own node has it yet.
    Mined { node: usize, hash: BlockHash, prev: BlockHash, height: Height, transactions: usize },
    /// A node got something that it did not have, from this neighbour.
    Arrived { item: Item, from: usize, to: usize },
    /// Somebody pays. This node gets the payment first.
    Paid {
        txid: Txid,
        from: usize,
        to: usize,
        amount: Amount,
        node: usize,
        /// Whether nobody wanted it: the world makes payments of its own.
        by_chance: bool,
    },
    /// The user cuts a link, or heals it.
    Cut { a: usize, b: usize, cut: bool },
    /// The attack, the selfish pool or the eclipse has a new state.
    Attackers,
    /// News were lost, since nobody took them.
    Missed { count: u64 },
}

#[derive(Debug, Default)]
pub(crate) struct NewsQueue {
    waiting: VecDeque<News>,
    missed: u64,
    pub is_closed: bool,
}

impl NewsQueue {
    pub fn add(&mut self, now: VirtualTime, what: What) {
        if self.is_closed {
            return;
        }
        if self.waiting.len() >= MAX_WAITING {
            self.waiting.pop_front();
            self.missed += 1;
        }
        self.waiting.push_back(News { at_ms: now.as_millis(), what });
    }

    pub fn take(&mut self) -> Vec<News> {
        let missed = std::mem::take(&mut self.missed);
        let first = self.waiting.front().map_or(0, |news| news.at_ms);
        let lost = (missed > 0).then_some(News { at_ms: first, what: What::Missed { count: missed } });
        lost.into_iter().chain(std::mem::take(&mut self.waiting)).collect()
    }
}

/// Messages that are kept for each node. Blocks and payments in them are shared with the nodes, so they take little.
pub const KEPT_MESSAGES: usize = 40;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    In,
    Out,
}

/// A message that a node got or sent.
#[derive(Clone, Debug)]
pub struct Letter {
    pub at_ms: u64,
    pub way: Way,
    pub peer: usize,
    pub message: Message,
    pub refused: Option<Refused>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    pub rule: Option<RuleId>,
    pub text: String,
}

/// Something that the player wanted to be reminded of.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Alarm {
    /// The miners try. The number tells whether the plan still holds.
    Mine(u32),
    Pay,
    Attack(u32),
}

/// The player must act before the world goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Callback {
    Rings(Alarm),
    /// A host that the player follows has a new tip.
    HasNewTip(usize),
}

#[derive(Debug)]
pub(crate) struct Ears {
    pub news: NewsQueue,
    /// The last ones of each node, the oldest first.
    pub letters: Vec<VecDeque<Letter>>,
    /// Hosts whose new tips call the player.
    pub followed: Vec<usize>,
    calls: Vec<Callback>,
    reading: Option<Reading>,
}

#[derive(Clone, Debug)]
struct Reading {
    sender: usize,
    accepted: bool,
    refused: Option<Refused>,
}

impl Ears {
    pub fn new(hosts: usize) -> Ears {
        let letters = vec![VecDeque::new(); hosts];
        Ears { news: NewsQueue::default(), letters, followed: Vec::new(), calls: Vec::new(), reading: None }
    }

    pub fn hear(&mut self, now: VirtualTime, node: usize, event: &NodeEvent) {
        match event {
            NodeEvent::TipChanged { .. } if self.followed.contains(&node) => self.calls.push(Callback::HasNewTip(node)),
            NodeEvent::TransactionAccepted { txid, .. } => {
                if let Some(reading) = &mut self.reading {
                    reading.accepted = true;
                    let from = reading.sender;
                    self.news.add(now, What::Arrived { item: Item::Payment(*txid), from, to: node });
                }
            }
            NodeEvent::BlockRejected { reason, .. } => self.refuse(Refused::from_text(reason)),
            _ => {}
        }
        self.news.add(now, What::Node { node, event: event.clone() });
    }

    /// A node ends a connection. If it does so because of the message that it reads, it has refused that.
    pub fn hear_end(&mut self, reason: &DisconnectReason) {
        if let DisconnectReason::Violation { violation } = reason {
            self.refuse(Refused::from_violation(violation));
        }
    }

    fn refuse(&mut self, refused: Refused) {
        if let Some(reading) = &mut self.reading {
            reading.refused = Some(refused);
        }
    }

    pub fn note_sent(&mut self, now: VirtualTime, node: usize, receiver: usize, message: &Message) {
        let (at_ms, message) = (now.as_millis(), message.clone());
        self.keep(node, Letter { at_ms, way: Way::Out, peer: receiver, message, refused: None });
    }

    fn keep(&mut self, node: usize, letter: Letter) {
        let letters = &mut self.letters[node];
        if letters.len() >= KEPT_MESSAGES {
            letters.pop_front();
        }
        letters.push_back(letter);
    }
}

impl Refused {
    fn from_text(reason: &str) -> Refused {
        let rule = RuleId::ALL.iter().find(|rule| reason.starts_with(rule.code()));
        Refused { rule: rule.copied(), text: reason.to_owned() }
    }

    fn from_violation(violation: &Violation) -> Refused {
        let rule = match violation {
            Violation::Header { error, .. } | Violation::Block { error, .. } | Violation::Transaction { error, .. } => {
                Some(error.rule_id())
            }
            _ => None,
        };
        Refused { rule, text: violation.to_string() }
    }

    /// Why a node does not want a transaction now. `None` if it has it already.
    fn by_mempool(error: &MempoolError) -> Option<Refused> {
        let rule = match error {
            MempoolError::AlreadyInMempool { .. } | MempoolError::AlreadyConfirmed { .. } => return None,
            MempoolError::Rule(error) | MempoolError::NotFinal { error } => Some(error.rule_id()),
            MempoolError::MissingInputs { .. } => Some(RuleId::In01),
            _ => None,
        };
        Some(Refused { rule, text: error.to_string() })
    }
}

/// The block that a message brings, if the node does not have it.
fn block_in(message: &Message, node: Option<&Node>) -> Option<BlockHash> {
    let hash = match message {
        Message::Block(block) => block.hash(),
        Message::CompactBlock(compact) => compact.header.hash(),
        Message::BlockTransactions { block, .. } => *block,
        _ => return None,
    };
    node.filter(|node| !node.chain().has_body(&hash)).map(|_| hash)
}

impl World {
    /// From here on the world collects news and calls its player back.
    pub(crate) fn start_observer(&mut self) {
        self.ears = Some(Box::new(Ears::new(self.hosts.len())));
    }

    /// Calls the player back when one of these hosts has a new tip.
    pub(crate) fn follow(&mut self, hosts: impl IntoIterator<Item = usize>) {
        if let Some(ears) = &mut self.ears {
            ears.followed = hosts.into_iter().collect();
        }
    }

    pub(crate) fn letters(&self, host: usize) -> impl Iterator<Item = &Letter> {
        let letters = self.ears.as_ref().and_then(|ears| ears.letters.get(host));
        letters.into_iter().flatten()
    }

    pub(crate) fn take_news(&mut self) -> Vec<News> {
        self.ears.as_mut().map(|ears| ears.news.take()).unwrap_or_default()
    }

    pub(crate) fn collect_news(&mut self, wanted: bool) {
        if let Some(ears) = &mut self.ears {
            ears.news.is_closed = !wanted;
        }
    }

    /// Makes an action of the player a part of the hash over all events.
    pub(crate) fn log_action(&mut self, words: &str) {
        self.log.note(self.now, 0, "act", words.as_bytes());
    }

    pub(crate) fn network(&self) -> &crate::network::Network {
        self.transit.network()
    }

    /// Lets time pass until `end`, or until the player must act. Returns the calls; there are none at the end.
    pub(crate) fn run_to_call(&mut self, end: VirtualTime) -> Vec<Callback> {
        loop {
            if let Some(ears) = self.ears.as_mut().filter(|ears| !ears.calls.is_empty()) {
                return std::mem::take(&mut ears.calls);
            }
            if !self.step(end) {
                return Vec::new();
            }
        }
    }

    pub(crate) fn set_alarm(&mut self, after_micros: u64, alarm: Alarm) {
        self.queue.push(self.now.plus_micros(after_micros), Next::Ring(alarm));
    }

    pub(crate) fn ring(&mut self, alarm: Alarm) {
        if let Some(ears) = &mut self.ears {
            ears.calls.push(Callback::Rings(alarm));
        }
    }

    pub(crate) fn tell(&mut self, what: What) {
        if let Some(ears) = &mut self.ears {
            ears.news.add(self.now, what);
        }
    }

    /// A host's node reads a message, with the player's ears open.
    pub(crate) fn read_aloud(&mut self, host: usize, sender: usize, peer: PeerId, message: Message) {
        let block = block_in(&message, self.node(host));
        if let Some(ears) = &mut self.ears {
            ears.reading = Some(Reading { sender, accepted: false, refused: None });
        }
        self.read_message(host, peer, message.clone());
        let (clock, now) = (self.host_time(host), self.now);
        let node = self.hosts.get(host).and_then(|machine| machine.node.as_ref());
        let Some((ears, reading)) =
            self.ears.as_mut().and_then(|ears| ears.reading.take().map(|reading| (ears, reading)))
        else {
            return;
        };
        if let Some(hash) = block.filter(|hash| node.is_some_and(|node| node.chain().has_body(hash))) {
            ears.news.add(now, What::Arrived { item: Item::Block(hash), from: sender, to: host });
        }
        let mut refused = reading.refused;
        // A node says nothing about a payment that it does not accept, so ask why.
        if let (Message::Transaction(payment), Some(node)) = (&message, node)
            && !reading.accepted
            && refused.is_none()
        {
            let error = node.mempool().check(payment.clone(), node.chain(), clock).err();
            refused = error.as_ref().and_then(Refused::by_mempool);
        }
        ears.keep(host, Letter { at_ms: now.as_millis(), way: Way::In, peer: sender, message, refused });
    }

    /// Cuts the line between two hosts. Both notice, and try in vain to reach each other.
    pub(crate) fn cut_line(&mut self, (a, b): Link) {
        self.cuts.insert((a.min(b), a.max(b)));
        self.break_connections(|caller, called| (caller, called) == (a, b) || (caller, called) == (b, a));
    }

    /// Repairs the line. The caller would wait up to a minute after its many failures, so it is told to call now.
    pub(crate) fn heal_line(&mut self, (caller, called): Link) {
        self.cuts.remove(&(caller.min(called), caller.max(called)));
        self.call_again((caller, called));
    }

    /// Makes a host call another one now, and again whenever the connection is lost.
    pub(crate) fn call_again(&mut self, (caller, called): Link) {
        let address = address_of(called);
        self.with_node(caller, |node, now| {
            // Each may fail because it is so already.
            let _ = node.remove_node(now, address);
            let _ = node.add_node(now, address);
        });
    }

    /// Starts an idle host on a copy of another one's store. It calls these hosts.
    pub(crate) fn start_copy(&mut self, host: usize, original: usize, calls: &[usize]) {
        let disk = self.hosts[original].disk.copy();
        let machine = &mut self.hosts[host];
        machine.disk = disk;
        machine.config.connect = calls.iter().map(|called| address_of(*called)).collect();
        self.start(host);
    }

    /// Checks a payment's signatures once for all nodes, as the daemon does on other threads. Otherwise most of the
    /// time would go into checking each of them on every node. A verdict names the coins that it holds for, so a node
    /// for which they differ checks the signatures itself.
    pub(crate) fn verify_for_all(&self, host: usize, payment: &Transaction) {
        let submitted = [HashedTransaction::new(payment.clone())];
        let checks = self.node(host).map(|node| node.witness_checks(&submitted)).unwrap_or_default();
        for verified in WitnessCheck::verify(&checks) {
            let nodes = self.hosts.iter().filter_map(|machine| machine.node.as_ref());
            nodes.for_each(|node| node.chain().note_verified(&verified));
        }
    }

    pub(crate) fn body(&self, host: usize, hash: &BlockHash) -> Option<Arc<Block>> {
        self.node(host)?.chain().block(hash).ok().flatten()
    }

    pub(crate) fn tip(&self, host: usize) -> Option<BlockHash> {
        self.node(host).map(|node| node.chain().tip().hash)
    }
}
