//! The state of the page, shared between the threads that feed it and the pages that show it.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use tally_net::network::{Clock, NodeState};
use tally_net::nodes::client_with;
use tally_primitives::sync::lock;
use tally_rpc::client::{Auth, Client};
use tally_stage::model::Event;
use tally_stage::room::{Room, Setup};
use tokio::sync::broadcast;

use crate::journal::Journal;

/// Batches that are kept for slow pages.
const BATCHES_KEPT: usize = 64;

/// Events are sent in batches. A page that is too slow loses batches and gets
/// the whole state instead, so nothing piles up.
pub(crate) struct Hub {
    room: Mutex<Room>,
    journal: Mutex<Journal>,
    nodes: Mutex<Vec<NodeState>>,
    /// Opens the RPC server of a node, by its name.
    pub auth: Box<dyn Fn(&str) -> Auth + Send + Sync>,
    batches: broadcast::Sender<Arc<str>>,
    is_closing: AtomicBool,
    pub clock: Clock,
}

impl Hub {
    pub fn new(setup: Setup, auth: impl Fn(&str) -> Auth + Send + Sync + 'static) -> Arc<Hub> {
        Arc::new(Hub {
            room: Mutex::new(Room::new(setup)),
            journal: Mutex::default(),
            nodes: Mutex::default(),
            auth: Box::new(auth),
            batches: broadcast::channel(BATCHES_KEPT).0,
            is_closing: AtomicBool::new(false),
            clock: Clock::default(),
        })
    }

    /// Reads or changes the room. `action` also gets the time.
    pub fn with<R>(&self, action: impl FnOnce(&mut Room, u64) -> R) -> R {
        let now_ms = self.clock.now_ms();
        action(&mut lock(&self.room), now_ms)
    }

    pub fn nodes(&self) -> Vec<NodeState> {
        lock(&self.nodes).clone()
    }

    /// Call this when nodes started, ended, or changed their addresses.
    pub fn set_nodes(&self, nodes: &[NodeState]) {
        *lock(&self.nodes) = nodes.to_vec();
        self.with(|room, _| {
            for (index, node) in nodes.iter().enumerate() {
                let addresses = node.reachable();
                let web = addresses.and_then(|addresses| addresses.web_url());
                room.process(index, node.pid, addresses.map(|addresses| addresses.listen), web);
            }
        });
    }

    /// The names of the nodes that run, each with a client.
    pub fn clients(&self) -> Vec<(String, Client)> {
        let client = |node: NodeState| {
            let client = client_with(&node.reachable()?, (self.auth)(&node.name));
            Some((node.name, client))
        };
        self.nodes().into_iter().filter_map(client).collect()
    }

    /// Ends the threads that feed the room, soon.
    pub fn close(&self) {
        self.is_closing.store(true, Ordering::Relaxed);
    }

    pub fn is_closing(&self) -> bool {
        self.is_closing.load(Ordering::Relaxed)
    }

    pub fn is_watched(&self) -> bool {
        self.batches.receiver_count() > 0
    }

    pub fn journal(&self) -> Vec<String> {
        lock(&self.journal).take_lines(self.clock.now_ms())
    }

    pub fn flush(&self) {
        // Sent under the lock, so that a new page gets each event either as part of the state or after it.
        self.with(|room, now_ms| self.send(room, now_ms));
    }

    fn send(&self, room: &mut Room, now_ms: u64) {
        let events = room.drain(now_ms);
        lock(&self.journal).hear(&events, lock(&self.nodes).len(), now_ms);
        if !events.is_empty() && self.is_watched() {
            // Fails if the last page was closed just now.
            let _ = self.batches.send(json(&events));
        }
    }

    /// For a new page, or one that was too slow: a first batch with the whole state, and the batches after it.
    pub fn join(&self) -> (Arc<str>, broadcast::Receiver<Arc<str>>) {
        self.with(|room, now_ms| {
            self.send(room, now_ms);
            let state = Event::State(Box::new(room.snapshot(now_ms)));
            (json(&[state]), self.batches.subscribe())
        })
    }
}

fn json(events: &[Event]) -> Arc<str> {
    // Our own types can always be written as JSON.
    serde_json::to_string(events).unwrap_or_else(|_| "[]".to_owned()).into()
}
