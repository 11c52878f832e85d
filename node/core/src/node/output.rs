//! What a node tells its driver: what to do, and what its owner should look at.

use std::collections::VecDeque;
use std::net::SocketAddr;

use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::units::Height;
use tally_rpc::events::Event;
use tally_wire::peer_address::Target;
use tally_wire::{InventoryItem, Message};

use crate::chain::ChainError;
use crate::chain::store::ChangeSet;
use crate::chain::store::StoreError;
use crate::chain::unknown_signals::UnknownChange;
use crate::node::peers::connection::DisconnectReason;
use crate::node::peers::peer::PeerId;

/// Something for the driver to do, in the order in which it must be done.
#[derive(Clone, Debug, PartialEq)]
pub enum Output {
    Send {
        peer: PeerId,
        message: Message,
    },
    /// Open a connection, and answer with `Node::handle_peer_reached` or `Node::handle_dial_failed`.
    Dial {
        target: Target,
    },
    /// Look up these names (`host` or `host:port`), and answer each with `Node::handle_seed`.
    ResolveSeeds {
        names: Vec<String>,
    },
    /// Keep the address book for the next start, in place of the last one. `SavedBook::decode` reads these bytes.
    KeepAddresses {
        book: Vec<u8>,
    },
    /// Close a connection, after sending what was to be sent before. The node has forgotten the peer already.
    Disconnect {
        peer: PeerId,
        address: SocketAddr,
        reason: DisconnectReason,
    },
    /// Put a change set into the store, all of it or nothing.
    Commit(Box<ChangeSet>),
    /// Tell everybody who has subscribed to events. What the event reports is in the store.
    Emit(Event),
    /// Stop: the store failed, and the node does not guess.
    Halt {
        /// One line for the operator.
        reason: String,
        cause: HaltCause,
    },
}

/// Why a node cannot continue. The driver chooses the repair by it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HaltCause {
    /// The system refuses to read or write the store, for example because the disk is full. That says nothing about the
    /// files.
    Refused,
    /// The store has failed, and only reading all of it can tell whether it is damaged.
    Unexplained,
    Damaged,
    /// A block or its undo data were damaged on their way into the store. The store is sound, and ends before them.
    DamagedNewBlock,
    /// A reorg needs a block or undo data that the store has lost. Its coins are sound.
    BlockedReorg,
    /// The store is sound, but does not keep a block that must be disconnected.
    ReorgTooDeep,
}

impl HaltCause {
    pub fn of(error: &ChainError) -> Self {
        match error {
            ChainError::Inconsistent { .. }
            | ChainError::NoLongerValid { .. }
            | ChainError::Store(StoreError::Damaged { .. }) => Self::Damaged,
            ChainError::Store(StoreError::Unexplained { .. }) => Self::Unexplained,
            ChainError::Store(StoreError::DamagedNewBlock { .. }) => Self::DamagedNewBlock,
            ChainError::ReorgTooDeep { .. } => Self::ReorgTooDeep,
            _ => Self::Refused,
        }
    }
}

/// What to request from which peer. The node sends each peer one `GetData`.
pub(crate) type Asks = Vec<(PeerId, InventoryItem)>;

/// A transaction or a block that the node has just accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Delivery {
    pub item: Delivered,
    /// `None` if a wallet or a miner submitted it.
    pub sender: Option<PeerId>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Delivered {
    Transaction(Txid),
    Block(BlockHash),
}

#[derive(Debug, Default)]
pub(super) struct Outbox {
    outputs: VecDeque<Output>,
    /// Events of this turn. They leave after its change sets, so nobody hears of a block that is not stored.
    events: Vec<Event>,
    commits: usize,
    /// The driver has taken every change set, and stores the last ones before its next call.
    all_taken: bool,
}

impl Outbox {
    pub fn push(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    pub fn emit(&mut self, event: Event) {
        self.events.push(event);
    }

    pub fn commit(&mut self, changes: ChangeSet) {
        self.commits += 1;
        self.all_taken = false;
        self.push(Output::Commit(Box::new(changes)));
    }

    pub fn release_events(&mut self) {
        self.outputs.extend(std::mem::take(&mut self.events).into_iter().map(Output::Emit));
    }

    pub fn poll(&mut self) -> Option<Output> {
        let Some(output) = self.outputs.pop_front() else {
            // Else every node would keep the room of its longest answer forever.
            if self.outputs.capacity() > 0 {
                self.outputs = VecDeque::new();
            }
            return None;
        };
        if matches!(output, Output::Commit(_)) {
            self.commits -= 1;
            self.all_taken = self.commits == 0;
        }
        Some(output)
    }

    /// Whether all change sets that were handed out are in the store by now. True once for each time.
    pub fn take_all_stored(&mut self) -> bool {
        std::mem::take(&mut self.all_taken)
    }
}

/// Something that keeps a node from doing its work, or may soon. Programs add what to do about it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Warning {
    /// The peers that this node called agree on another time.
    ClockDiffers {
        /// How far their clocks are ahead of this machine's; negative if they are behind.
        ahead_millis: i64,
    },
    /// The newest blocks are dated so far ahead that this machine would refuse every block on top of them (HDR-06).
    ChainAhead {
        seconds: u32,
        /// The first block that is dated ahead, if not genesis. Without it and those above, mining is possible at once.
        first: Option<BlockHash>,
    },
    /// Most peers have headers that this node refuses as dated too far ahead of its clock (HDR-06).
    HeadersAhead { peers: usize, of: usize },
    /// Nobody delivers the blocks of the best headers.
    BlocksMissing {
        best: Height,
        /// The first of these blocks. Without it and those above it, nothing is missing.
        first: BlockHash,
        /// Whether the node has no peers, and waits for some. Otherwise it goes on with the chain that it has.
        is_alone: bool,
    },
    /// The next blocks that this node needs are old ones, which all its peers have deleted.
    HistoryMissing { peers: usize },
    /// Most miners signal new rules that this node does not know.
    UnknownRules(UnknownChange),
}

#[cfg(test)]
mod tests;
