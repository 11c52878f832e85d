//! Collects what a player sees of a world: news, the last messages of each node, and calls to act. A world without a
//! player has no observer, and does none of this work.

use std::collections::VecDeque;

use tally_consensus::error::RuleId;
use tally_node_core::mempool::MempoolError;
use tally_node_core::node::Node;
use tally_node_core::node::peers::connection::{DisconnectReason, Violation};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Timestamp;
use tally_rpc::events::Event as NodeEvent;
use tally_wire::Message;

use crate::events::VirtualTime;
use crate::world::news::{Alarm, Callback, Item, KEPT_MESSAGES, Letter, News, Refused, Way, What};

/// News that wait to be taken. Beyond that the oldest are lost, as for a subscriber who reads too slowly.
const MAX_WAITING: usize = 100_000;

#[derive(Debug)]
pub(super) struct Observer {
    news: NewsQueue,
    /// The last ones of each node, the oldest first.
    letters: Vec<VecDeque<Letter>>,
    /// Hosts whose new tips call the player.
    followed: Vec<usize>,
    calls: Vec<Callback>,
    reading: Option<Reading>,
}

/// A node is handling a message, so its outputs show what it makes of that message.
#[derive(Debug)]
struct Reading {
    sender: usize,
    /// The block that the message brings, if the node did not have it before.
    new_block: Option<BlockHash>,
    accepted: bool,
    refused: Option<Refused>,
}

// What the player asks for.
impl Observer {
    pub fn new(hosts: usize) -> Observer {
        let letters = vec![VecDeque::new(); hosts];
        Observer { news: NewsQueue::default(), letters, followed: Vec::new(), calls: Vec::new(), reading: None }
    }

    pub fn follow(&mut self, hosts: Vec<usize>) {
        self.followed = hosts;
    }

    pub fn collect_news(&mut self, wanted: bool) {
        self.news.is_closed = !wanted;
    }

    pub fn take_news(&mut self) -> Vec<News> {
        self.news.take()
    }

    pub fn take_calls(&mut self) -> Vec<Callback> {
        std::mem::take(&mut self.calls)
    }

    pub fn letters(&self, host: usize) -> Option<&VecDeque<Letter>> {
        self.letters.get(host)
    }
}

// What the world reports.
impl Observer {
    pub fn add_news(&mut self, now: VirtualTime, what: What) {
        self.news.add(now, what);
    }

    pub fn ring(&mut self, alarm: Alarm) {
        self.calls.push(Callback::Rings(alarm));
    }

    pub fn note_sent(&mut self, now: VirtualTime, host: usize, receiver: usize, message: &Message) {
        let message = message.clone();
        self.keep(host, Letter { at_ms: now.as_millis(), way: Way::Out, peer: receiver, message, refused: None });
    }

    /// Call this before a node handles a message, and [`Observer::finish_reading`] after its outputs.
    pub fn begin_reading(&mut self, sender: usize, message: &Message, node: Option<&Node>) {
        let new_block = block_in(message, node);
        self.reading = Some(Reading { sender, new_block, accepted: false, refused: None });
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

    /// Records a message with what the node made of it. `node` is `None` if it has died, and `clock` is its time.
    pub fn finish_reading(
        &mut self,
        now: VirtualTime,
        host: usize,
        message: Message,
        node: Option<&Node>,
        clock: Timestamp,
    ) {
        let Some(Reading { sender, new_block, accepted, mut refused }) = self.reading.take() else {
            return;
        };

        if let Some(hash) = new_block
            && node.is_some_and(|node| node.chain().has_body(&hash))
        {
            self.news.add(now, What::Arrived { item: Item::Block(hash), from: sender, to: host });
        }

        // A node says nothing about a payment that it does not accept, so ask why.
        if let Message::Transaction(payment) = &message
            && let Some(node) = node
            && !accepted
            && refused.is_none()
        {
            let error = node.mempool().check(payment.clone(), node.chain(), clock).err();
            refused = error.as_ref().and_then(Refused::by_mempool);
        }

        self.keep(host, Letter { at_ms: now.as_millis(), way: Way::In, peer: sender, message, refused });
    }

    fn refuse(&mut self, refused: Refused) {
        if let Some(reading) = &mut self.reading {
            reading.refused = Some(refused);
        }
    }

    fn keep(&mut self, host: usize, letter: Letter) {
        let letters = &mut self.letters[host];
        if letters.len() >= KEPT_MESSAGES {
            letters.pop_front();
        }
        letters.push_back(letter);
    }
}

#[derive(Debug, Default)]
struct NewsQueue {
    waiting: VecDeque<News>,
    missed: u64,
    is_closed: bool,
}

impl NewsQueue {
    fn add(&mut self, now: VirtualTime, what: What) {
        if self.is_closed {
            return;
        }
        if self.waiting.len() >= MAX_WAITING {
            self.waiting.pop_front();
            self.missed += 1;
        }
        self.waiting.push_back(News { at_ms: now.as_millis(), what });
    }

    fn take(&mut self) -> Vec<News> {
        let missed = std::mem::take(&mut self.missed);
        let first = self.waiting.front().map_or(0, |news| news.at_ms);
        let lost = (missed > 0).then_some(News { at_ms: first, what: What::Missed { count: missed } });
        lost.into_iter().chain(std::mem::take(&mut self.waiting)).collect()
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
