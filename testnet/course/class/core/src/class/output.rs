//! What the owner of a class has to do.

use std::collections::VecDeque;
use std::sync::Arc;

use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;

use crate::words::ToPhone;

/// A phone's connection, by the number that the owner gave it.
pub type ConnectionId = u64;

/// An end of a cable: one of the lecturer's nodes, or a phone's node by its seat.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum End {
    Node(usize),
    Seat(usize),
}

#[derive(Clone, Debug, PartialEq)]
pub enum Output {
    Say {
        to: ConnectionId,
        text: Arc<str>,
    },
    Send {
        to: ConnectionId,
        frame: Vec<u8>,
    },
    /// Close the connection, after what was said before.
    Disconnect {
        to: ConnectionId,
    },
    /// Connect a cable to one of the lecturer's nodes.
    Dial {
        cable: u32,
        node: usize,
    },
    ToNode {
        cable: u32,
        bytes: Vec<u8>,
    },
    CloseCable {
        cable: u32,
    },
    /// Tell the lecturer that a cable was removed, because it got more than it could pass on.
    ReportOverload,
    ReportTip(NewTip),
}

/// A phone's node has another tip.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NewTip {
    pub seat: usize,
    pub tip: BlockHash,
    pub height: Height,
    /// The sender; `None` if the phone found the block itself.
    pub from: Option<End>,
}

#[derive(Default)]
pub(super) struct Outbox(pub VecDeque<Output>);

impl Outbox {
    pub fn push(&mut self, output: Output) {
        self.0.push_back(output);
    }

    /// Says the same to each of these: to one phone, to all, or to nobody if a phone sleeps.
    pub fn say(&mut self, to: impl IntoIterator<Item = ConnectionId>, what: &ToPhone) {
        // Our own types can always be written as JSON.
        let text: Arc<str> = serde_json::to_string(what).unwrap_or_default().into();
        self.0.extend(to.into_iter().map(|to| Output::Say { to, text: Arc::clone(&text) }));
    }
}
