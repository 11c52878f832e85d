//! What can happen next.

use std::net::SocketAddr;
use std::sync::Arc;

use tally_primitives::block::Block;

use crate::network::Partition;
use crate::world::host::Death;
use crate::world::news::Alarm;

/// An event that was planned, by a scenario or by the network. A block is submitted without the network.
#[derive(Clone, Debug)]
pub enum Event {
    CallFailed {
        host: usize,
        address: SocketAddr,
    },
    Split(Partition),
    Heal,
    Crash {
        host: usize,
        death: Death,
    },
    Start {
        host: usize,
    },
    /// A node without the newest rules gets them.
    Upgrade {
        host: usize,
    },
    SubmitBlock {
        host: usize,
        block: Arc<Block>,
    },
}

/// What the queue holds. Small, since an entry is moved a few times. A packet, a call or the answer to one comes to an
/// end of a connection: to end 1 if `end` is true.
#[derive(Debug)]
pub(crate) enum Next {
    Arrive { connection: u32, end: bool, packet: u32 },
    Open { connection: u32, end: bool },
    Tick { host: u32 },
    Mine { miner: u32 },
    Pay,
    Mischief { host: u32 },
    Ring(Alarm),
    Planned(Box<Event>),
}
