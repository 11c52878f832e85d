//! The thread that owns the node's state machine. It takes one input at a time (a call, a message of a peer, a timer),
//! and carries out the node's outputs before it takes the next one. Read [`event_loop`] first.
//!
//! | file | what it has |
//! |---|---|
//! | [`event_loop`] | the loop: wait for an input, pass it to the node, carry out the outputs |
//! | [`handle`] | [`NodeHandle`], through which all other threads reach the node |
//! | [`inputs`] | the queues of calls and of peer events, and which goes first |
//! | [`state`] | [`Core`], the state that a call can use |
//! | [`connections`] | the open connections to peers |
//! | [`storage`] | the store's writer, and the small files beside the store |
//! | [`publisher`] | what other threads follow without a call: events, the chain's status, new work for miners |
//! | [`repair`] | what happens when the store is damaged or fails |
//! | [`warnings`], [`log`] | what the operator reads |
//! | [`counters`], [`arrivals`], [`block_dates`] | what the driver records for metrics, RPC and the explorer |
//! | [`background`], [`onion`] | tasks beside the node's thread, which use the handle |
//!
//! # All threads of a node
//!
//! The other threads keep slow work away from this one. `top -H -p PID` shows most of them by name.
//!
//! | thread | what it does | who waits for it |
//! |---|---|---|
//! | main | opens the store, starts the node, and repairs a damaged store | the process ends with it |
//! | `signals` | waits for Ctrl-C, SIGTERM and SIGHUP | nobody |
//! | `node` | this one | RPC calls; connections, when its inbox is full |
//! | 2 of tokio | connections to peers and miners, and their encryption | peers and miners |
//! | up to 16 more of tokio | slow work: making compact filters, saving the mempool | the task that needs it |
//! | `rpc`, `explorer` | the same for clients: 2 for connections, and up to 16 that read the store and write long answers. So nothing that a client asks for delays a peer | clients |
//! | rayon's, one for each processor | check signatures, hash transactions and coins | `node`, while it connects blocks |
//! | `sync` | makes the block files survive a power cut | `submitblock`, and the node's own miner |
//! | `store` | collects changes, flushes them into the index, deletes old blocks | calls that need the index (`getaddressutxos`); `node`, when too many changes wait |
//! | up to 7 for a moment | read the coins that a large block spends | `node` |
//! | one of fjall | merges the tables of the index | `store`, when too many tables are unmerged |
//! | `hash-engine`, `hash-0` … | the node's own miner (`--mine`) | nobody |
//! | `lan`, and one of mdns-sd | finds nodes on the LAN (`--discover-lan`) | nobody |
//!
//! A node that began with a snapshot has `node`, `sync` and `store` twice until it has verified the snapshot. The
//! simulator drives all its nodes from one thread, and checks only their signatures on others. This does not change a
//! result: nothing depends on the order in which signatures are checked.

pub mod arrivals;
pub mod background;
mod block_dates;
mod connections;
mod counters;
mod event_loop;
mod handle;
mod inputs;
mod log;
pub mod onion;
mod publisher;
mod repair;
mod state;
mod storage;
pub mod warnings;

use std::path::PathBuf;
use std::thread::JoinHandle;

use tally_node_core::node::Node;
use tally_node_store::Store;
use tally_process::threads;
use tokio::runtime::Handle;
use tokio::sync::{mpsc, watch};

pub use handle::NodeHandle;
pub use inputs::Stopped;
pub use publisher::{ChainStatus, WorkStamp};
pub use repair::{DriverError, VolatileState};
pub use state::Core;

use crate::network::{INBOX_EVENTS, Transport, TransportConfig};
use block_dates::BlockDates;
use event_loop::EventLoop;
use inputs::Inputs;
use publisher::Publisher;
use storage::Storage;
use warnings::Warnings;

/// The node's thread.
pub struct Driver {
    thread: JoinHandle<Result<(), DriverError>>,
}

impl Driver {
    /// Starts the thread with a new node. The address book is saved in the directory `addresses_in`, if there is one.
    pub fn start(
        mut node: Node,
        store: Store,
        network: TransportConfig,
        addresses_in: Option<PathBuf>,
        runtime: Handle,
    ) -> std::io::Result<(Self, NodeHandle, Transport)> {
        let (peer_event_sender, peer_events) = mpsc::channel(INBOX_EVENTS);
        let transport = Transport::new(network, peer_event_sender);

        let (inputs, calls) = Inputs::new(peer_events);
        // A long series of blocks must not delay the stop.
        node.hold_on(calls.stop_flag());

        let publisher = Publisher::new(node.chain());
        let warnings = Warnings::new();
        let (ended_sender, ended) = watch::channel(false);
        let handle = NodeHandle::new(calls, publisher.subscribe(), warnings.subscribe(), ended);

        let storage = Storage::start(store, addresses_in, node.chain().params())?;
        let block_dates = BlockDates::open(storage.store().directory(), node.chain());
        let core = Core::new(node, transport.clone());
        let blocked_reorg = repair::BlockedReorgWatch::default();
        let event_loop = EventLoop { core, storage, block_dates, inputs, publisher, warnings, blocked_reorg };

        // A second node in the process marks its lines in the log with its caller's span.
        let span = tracing::Span::current();
        let thread = threads::spawn("node", move || {
            let _entered = span.entered();
            let _notify = NotifyAtEnd(ended_sender);
            runtime.block_on(event_loop.run())
        })?;

        Ok((Self { thread }, handle, transport))
    }

    pub fn join(self) -> Result<(), DriverError> {
        self.thread.join().unwrap_or(Err(DriverError::Panicked))
    }
}

/// Reports the end of the thread when it is dropped, so that handles also learn of a panic.
struct NotifyAtEnd(watch::Sender<bool>);

impl Drop for NotifyAtEnd {
    fn drop(&mut self) {
        self.0.send_replace(true);
    }
}

#[cfg(test)]
mod tests;
