//! The clock of a world, the events that are still to come, and the log of those that have happened.
//!
//! Virtual time jumps from event to event, so an hour without traffic costs nothing. Events are ordered by time, and
//! equal times by when they were scheduled. Nothing else decides what happens first, so a seed gives the same world
//! every time.

use std::net::SocketAddr;
use std::sync::Arc;

use tally_primitives::block::Block;

use crate::events::{EventLog, EventQueue, VirtualTime};
use crate::network::Partition;
use crate::network::connection::Endpoint;
use crate::network::transport::InFlight;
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

/// What the queue holds. Small, since an entry is moved a few times.
#[derive(Debug)]
pub(super) enum Next {
    Arrive {
        to: Endpoint,
        packet: u32,
    },
    /// A call reaches the called host, or its answer reaches the caller.
    Open(Endpoint),
    Tick {
        host: u32,
    },
    Mine {
        miner: u32,
    },
    Pay,
    Mischief {
        host: u32,
    },
    Ring(Alarm),
    Planned(Box<Event>),
}

pub(super) struct Timeline {
    now: VirtualTime,
    queue: EventQueue<Next>,
    log: EventLog,
}

impl Timeline {
    pub fn new(traced: bool) -> Timeline {
        Timeline { now: VirtualTime::ZERO, queue: EventQueue::default(), log: EventLog::new(traced) }
    }

    pub fn now(&self) -> VirtualTime {
        self.now
    }

    pub fn push(&mut self, at: VirtualTime, next: Next) {
        self.queue.push(at, next);
    }

    pub fn push_after_millis(&mut self, millis: u64, next: Next) {
        self.push(self.now.plus_millis(millis), next);
    }

    pub fn push_after_micros(&mut self, micros: u64, next: Next) {
        self.push(self.now.plus_micros(micros), next);
    }

    pub fn push_arrival(&mut self, InFlight { arrives_at, to, packet }: InFlight) {
        self.push(arrives_at, Next::Arrive { to, packet });
    }

    /// Moves the clock to the next event and returns it. If none is due by `end`, the clock moves to `end`.
    pub fn advance(&mut self, end: VirtualTime) -> Option<Next> {
        let Some((at, next)) = self.queue.pop_until(end) else {
            self.now = self.now.max(end);
            return None;
        };

        self.now = at;
        Some(next)
    }

    /// See [`EventQueue::freshly_sorted`].
    pub fn upcoming(&mut self) -> impl Iterator<Item = &Next> {
        self.queue.freshly_sorted()
    }

    /// Adds something that happens now to the hash over all events.
    pub fn note(&mut self, host: usize, what: &str, detail: &[u8]) {
        self.log.note(self.now, host, what, detail);
    }

    /// Adds a line to the trace. The hash does not depend on it.
    pub fn trace(&mut self, host: usize, line: impl FnOnce() -> String) {
        self.log.trace(self.now, host, line);
    }

    pub fn log(&mut self) -> &mut EventLog {
        &mut self.log
    }
}
