//! Collects what a player sees of a world.

use std::collections::VecDeque;

use tally_consensus::error::RuleId;
use tally_node_core::event::Event as NodeEvent;
use tally_node_core::mempool::MempoolError;
use tally_node_core::node::Node;
use tally_node_core::node::peers::connection::{DisconnectReason, Violation};
use tally_primitives::hash::BlockHash;
use tally_wire::Message;

use crate::events::VirtualTime;
use crate::world::news::{Callback, Item, KEPT_MESSAGES, Letter, News, Refused, Way, What};

/// News that wait to be taken. Beyond that the oldest are lost, as for a subscriber who reads too slowly.
const MAX_WAITING: usize = 100_000;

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

#[derive(Debug)]
pub(crate) struct Observer {
    pub news: NewsQueue,
    /// The last ones of each node, the oldest first.
    pub letters: Vec<VecDeque<Letter>>,
    /// Hosts whose new tips call the player.
    pub followed: Vec<usize>,
    pub calls: Vec<Callback>,
    pub reading: Option<Reading>,
}

#[derive(Clone, Debug)]
pub(crate) struct Reading {
    pub sender: usize,
    pub accepted: bool,
    pub refused: Option<Refused>,
}

impl Observer {
    pub fn new(hosts: usize) -> Observer {
        let letters = vec![VecDeque::new(); hosts];
        Observer { news: NewsQueue::default(), letters, followed: Vec::new(), calls: Vec::new(), reading: None }
    }

    pub fn note_event(&mut self, now: VirtualTime, node: usize, event: &NodeEvent) {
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
    pub fn note_disconnect(&mut self, reason: &DisconnectReason) {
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

    pub fn keep(&mut self, node: usize, letter: Letter) {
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
    pub(super) fn by_mempool(error: &MempoolError) -> Option<Refused> {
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
pub(super) fn block_in(message: &Message, node: Option<&Node>) -> Option<BlockHash> {
    let hash = match message {
        Message::Block(block) => block.hash(),
        Message::CompactBlock(compact) => compact.header.hash(),
        Message::BlockTransactions { block, .. } => *block,
        _ => return None,
    };
    node.filter(|node| !node.chain().has_body(&hash)).map(|_| hash)
}
