//! What a player sees of a world: news for the stage that shows it, the nodes' last messages for those who look inside,
//! and calls to act.

use tally_consensus::error::RuleId;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::{Amount, Height};
use tally_rpc::events::Event as NodeEvent;
use tally_wire::Message;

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

/// Messages that are kept for each node. Blocks and payments in them are shared with the nodes, so they take little.
pub(crate) const KEPT_MESSAGES: usize = 40;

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
