//! The thread that owns the node's state machine. It takes one input at a time (a call, a message of a peer, a timer),
//! and carries out what the node wants before it takes the next one.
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
pub mod onion;
pub mod pump;

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::Duration;

use tally_node_core::chain::store::StoreError;
use tally_node_core::chain::{BlockFate, Chain, ChainError, Tip};
use tally_node_core::event::Event;
use tally_node_core::input::WallClock;
use tally_node_core::mempool::KeptTransaction;
use tally_node_core::mining::{BlockTemplate, TemplateCache};
use tally_node_core::node::Node;
use tally_node_core::node::output::{HaltCause, Warning};
use tally_node_core::node::peers::peer::PeerId;
use tally_primitives::block::Block;
use tally_primitives::deployment::DeploymentState;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Height, Timestamp};
use tally_process::threads;
use tally_wire::peer_address::Target;
use tokio::runtime::Handle;
use tokio::sync::{broadcast, mpsc, oneshot, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::machine::clock;
use crate::machine::task::{Packed, unpack, until_set};
use crate::network::{INBOX_EVENTS, Link, PeerEvent, Traffic, Transport, TransportConfig};
use crate::store::flat::Kind;
use crate::store::index::NICENESS;
use crate::store::{DELAY, Store, StoreWriter};
use arrivals::Arrivals;
use block_dates::BlockDates;
use pump::{Refusals, describe_warning};

const CALLS_WAITING: usize = 1024;

/// Number of events that a slow subscriber may be behind before it misses some.
const EVENTS_KEPT: usize = 4096;

/// How often the chain is shown to readers during the initial sync.
const SHOW_PAUSE: Duration = Duration::from_millis(250);

/// The longest pause without a look at the wall clock, which somebody may have set.
const MAX_PAUSE: Duration = Duration::from_secs(1);

/// What a call can use: the node and its connections.
pub struct Core {
    pub node: Node,
    pub arrivals: Arrivals,
    peers: BTreeMap<PeerId, Link>,
    counts: Counters,
    templates: TemplateCache,
}

impl Core {
    fn new(node: Node) -> Self {
        let arrivals = Arrivals::new(node.chain().params());
        Self {
            node,
            arrivals,
            peers: BTreeMap::new(),
            counts: Counters::default(),
            templates: TemplateCache::default(),
        }
    }

    fn record_arrivals(&mut self) {
        for delivery in self.node.take_deliveries() {
            let identity = delivery.sender.and_then(|peer| self.traffic(peer)?.identity.get().copied());
            self.arrivals.record(delivery, identity, clock::date());
        }
    }

    pub fn shared_template(&mut self, now: Timestamp) -> Arc<BlockTemplate> {
        self.templates.get(self.node.chain(), self.node.mempool(), now, || self.node.template(now))
    }

    /// The counters since the start, including the traffic of open connections.
    pub fn counts(&self) -> Counters {
        let open = self.peers.values().map(Link::traffic);
        open.fold(self.counts, Counters::with_traffic)
    }

    /// Ends a connection, if it is still open. Its traffic stays counted.
    fn remove_peer(&mut self, peer: PeerId) -> bool {
        let link = self.peers.remove(&peer);
        if let Some(link) = &link {
            self.counts = self.counts.with_traffic(link.traffic());
        }
        link.is_some()
    }

    pub fn traffic(&self, peer: PeerId) -> Option<&Traffic> {
        self.peers.get(&peer).map(Link::traffic)
    }
}

/// State of a node that is only in memory. It survives a repair of the store.
#[derive(Debug, Default)]
pub struct Kept {
    pub added_nodes: Vec<Target>,
    /// The mempool, parents before children.
    pub transactions: Vec<KeptTransaction>,
}

impl Kept {
    pub fn of(node: &Node) -> Self {
        Self {
            added_nodes: node.added_nodes().cloned().collect(),
            transactions: node.mempool().entries().map(KeptTransaction::of).collect(),
        }
    }
}

#[derive(Debug, thiserror::Error)]
pub enum DriverError {
    /// The store failed, or the chain does not fit together.
    #[error("the node cannot continue: {reason}")]
    Halted {
        reason: String,
        cause: HaltCause,
        /// Set if the index is of no use any more. It is marked then, and the next start rebuilds it.
        kept: Option<Kept>,
    },
    #[error("the node ended unexpectedly; this is a bug")]
    Panicked,
}

pub struct Driver {
    thread: JoinHandle<Result<(), DriverError>>,
}

struct Loop {
    core: Core,
    store: Store,
    writer: StoreWriter,
    failure: oneshot::Receiver<StoreError>,
    transport: Transport,
    /// Directory of the saved address book, if it is saved.
    addresses_in: Option<PathBuf>,
    refusals: Refusals,
    block_dates: Option<BlockDates>,
    calls: mpsc::Receiver<Call>,
    inbox: mpsc::Receiver<PeerEvent>,
    events: broadcast::Sender<Event>,
    work: watch::Sender<WorkStamp>,
    glance: watch::Sender<Glance>,
    shown: Instant,
    warnings: watch::Sender<Vec<Warning>>,
    warned: Option<Instant>,
    /// How far each deployment was when it was last looked at.
    deployments: Vec<DeploymentState>,
    is_stopping: Arc<AtomicBool>,
}

enum Input {
    Call(Call),
    Peer(Box<PeerEvent>),
    StoreFailed(Option<StoreError>),
    Tick,
    Stop,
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
        let is_stopping = Arc::<AtomicBool>::default();
        node.hold_on(Arc::clone(&is_stopping));
        let (calls_in, calls) = mpsc::channel(CALLS_WAITING);
        let (inbox_in, inbox) = mpsc::channel(INBOX_EVENTS);
        let (events, _) = broadcast::channel(EVENTS_KEPT);
        let stamp = WorkStamp { tip: node.chain().tip().hash, sequence: 0, clock: node.chain().clock() };
        let (work, work_seen) = watch::channel(stamp);
        let (glance, glance_seen) = watch::channel(Glance::of(node.chain()));
        let (warnings, warnings_seen) = watch::channel(Vec::new());
        let (ended, ended_seen) = watch::channel(false);
        let transport = Transport::new(network, inbox_in);
        let handle = NodeHandle {
            calls: calls_in,
            events: events.clone(),
            work: work_seen,
            glance: glance_seen,
            warnings: warnings_seen,
            ended: ended_seen,
            is_stopping: Arc::clone(&is_stopping),
        };
        let (writer, failure) = StoreWriter::start(store.clone(), DELAY, NICENESS)?;
        let driving = Loop {
            block_dates: BlockDates::open(store.directory(), node.chain()),
            core: Core::new(node),
            store,
            writer,
            failure,
            transport: transport.clone(),
            addresses_in,
            refusals: Refusals::default(),
            calls,
            inbox,
            events,
            work,
            glance,
            shown: Instant::now(),
            warnings,
            warned: None,
            deployments: Vec::new(),
            is_stopping,
        };
        // A second node in the process marks its lines in the log with its caller's span.
        let span = tracing::Span::current();
        let thread = threads::spawn("node", move || {
            let _entered = span.entered();
            // On drop, so that others learn of the end after a panic too.
            let _notify = NotifyAtEnd(ended);
            runtime.block_on(driving.run())
        })?;
        Ok((Self { thread }, handle, transport))
    }

    pub fn join(self) -> Result<(), DriverError> {
        self.thread.join().unwrap_or(Err(DriverError::Panicked))
    }
}

struct NotifyAtEnd(watch::Sender<bool>);

impl Drop for NotifyAtEnd {
    fn drop(&mut self) {
        self.0.send_replace(true);
    }
}

impl Loop {
    async fn run(mut self) -> Result<(), DriverError> {
        self.look_at_clock();
        self.pump()?;
        loop {
            let input = self.next_input().await;
            let now = self.look_at_clock();
            let is_tick = matches!(input, Input::Tick);
            match input {
                Input::Call(Call::Do(call)) => {
                    let answer = call(&mut self.core, now);
                    // Reply only after the result is stored.
                    if self.pump()? {
                        self.writer.then_stored(answer);
                    } else {
                        // The initial sync collects blocks before it stores them. But nobody may be told of a block
                        // that a kill could take back.
                        self.core.node.hand_over(now);
                        self.pump()?;
                        answer();
                    }
                }
                Input::Call(Call::WhenSynced(answer)) => self.writer.then_synced(answer),
                Input::Peer(event) => self.handle_peer_event(*event),
                Input::Tick => self.core.node.tick(now),
                Input::Call(Call::Stop(handed_over)) => return self.finish(now, Some(handed_over)).await,
                Input::Stop => return self.finish(now, None).await,
                Input::StoreFailed(error) => return Err(self.store_failed(error)),
            }
            self.pump()?;
            self.repair_store(now)?;
            // Inputs and the node's own work (such as connecting a large block) take turns, so that neither has to wait
            // long.
            if !is_tick && self.pause().is_zero() {
                self.core.node.tick(clock::now());
                self.pump()?;
            }
        }
    }

    /// Tells the node the wall clock's time, which somebody may have changed, and looks for warnings. Miners get work
    /// with the new time. Returns the current time.
    fn look_at_clock(&mut self) -> Timestamp {
        let now = clock::now();
        self.core.node.set_wall_clock(now, clock::date_ahead_millis());
        clock::set_blocks_behind(self.core.node.clock_behind_seconds());
        if let Some(dates) = &mut self.block_dates {
            dates.follow(self.core.node.chain());
        }

        let clock = self.core.node.chain().clock();
        self.work.send_if_modified(|work| {
            let is_set = std::mem::replace(&mut work.clock, clock) != clock;
            work.sequence += u64::from(is_set);
            is_set
        });
        self.check_warnings(now);
        now
    }

    /// Stores everything that the node has, and ends.
    async fn finish(mut self, now: Timestamp, handed_over: Option<oneshot::Sender<()>>) -> Result<(), DriverError> {
        self.core.node.flush(now);
        self.pump()?;
        // The caller may have gone away.
        let _ = handed_over.map(|handed_over| handed_over.send(()));
        if self.store.settle() {
            return Ok(());
        }
        let error = (&mut self.failure).await.ok();
        Err(self.store_failed(error))
    }

    /// How long to wait for an input before the node has something to do by itself.
    fn pause(&self) -> Duration {
        let due = self.core.node.next_timeout();
        due.map_or(MAX_PAUSE, |due| Duration::from_millis(due.millis_since(clock::now())).min(MAX_PAUSE))
    }

    async fn next_input(&mut self) -> Input {
        if self.is_stopping.load(Ordering::Relaxed)
            && let Ok(call) = self.calls.try_recv()
        {
            return Input::Call(call);
        }
        let pause = self.pause();
        if pause.is_zero() {
            // Inputs that are already here go first.
            if let Ok(event) = self.inbox.try_recv() {
                return Input::Peer(Box::new(event));
            }
            return self.calls.try_recv().map_or(Input::Tick, Input::Call);
        }
        tokio::select! {
            call = self.calls.recv() => call.map_or(Input::Stop, Input::Call),
            event = self.inbox.recv() => event.map_or(Input::Stop, |event| Input::Peer(Box::new(event))),
            () = sleep(pause) => Input::Tick,
            failure = &mut self.failure => Input::StoreFailed(failure.ok()),
        }
    }

    /// Repairs what readers on other threads have found damaged.
    fn repair_store(&mut self, now: Timestamp) -> Result<(), DriverError> {
        if let Some(what) = self.store.take_suspicion() {
            // The check needs an index that has everything and does not change.
            self.store.settle();
            match self.store.check_index() {
                Err(error @ StoreError::Damaged { .. }) => {
                    return Err(self.halted(error.to_string(), HaltCause::Damaged));
                }
                _ => tracing::error!(
                    what,
                    "a reader found a mistake in the index, but a check of the whole index finds none"
                ),
            }
        }
        for (kind, hash) in self.store.take_damaged() {
            match kind {
                Kind::Block => self.core.node.body_lost(now, &hash),
                Kind::Undo => self.restore_undo(&hash)?,
            }
            self.pump()?;
        }
        Ok(())
    }

    fn restore_undo(&self, hash: &BlockHash) -> Result<(), DriverError> {
        self.store.settle();
        match self.store.undo_made_again(hash) {
            Ok(Some(changes)) => {
                tracing::info!(%hash, "damaged undo data are repaired");
                self.writer.put(changes).map_err(|error| self.failed_with(&error))
            }
            // Undo data are needed only to disconnect the block. If that happens, the index is rebuilt, and the undo
            // data with it.
            Ok(None) => Ok(()),
            Err(error) => Err(self.failed_with(&error)),
        }
    }

    /// The store has failed. Without an error its thread has panicked, which counts as damage.
    fn store_failed(&self, error: Option<StoreError>) -> DriverError {
        match error {
            Some(error) => self.failed_with(&error),
            None => self.halted("the store's thread ended by a panic".to_owned(), HaltCause::Damaged),
        }
    }

    fn failed_with(&self, error: &StoreError) -> DriverError {
        let cause = if matches!(error, StoreError::Damaged { .. }) { HaltCause::Damaged } else { HaltCause::Refused };
        self.halted(error.to_string(), cause)
    }

    /// The node cannot continue. If a new index helps, the old one is marked, and a rebuild follows.
    fn halted(&self, reason: String, cause: HaltCause) -> DriverError {
        let rebuild =
            cause != HaltCause::Refused || matches!(self.store.check_index(), Err(StoreError::Damaged { .. }));
        if rebuild && let Err(error) = self.store.mark_damaged(&reason) {
            tracing::error!(%error, "cannot mark the index as damaged");
        }
        DriverError::Halted { reason, cause, kept: rebuild.then(|| Kept::of(&self.core.node)) }
    }
}

/// Counters since the start of the node. They only grow, as `/metrics` needs them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counters {
    pub blocks_connected: u64,
    pub blocks_disconnected: u64,
    /// Changes of the tip that disconnected blocks.
    pub reorganisations: u64,
    pub blocks_rejected: u64,
    pub transactions_accepted: u64,
    pub bytes_received: u64,
    pub bytes_sent: u64,
}

impl Counters {
    pub(super) fn count(&mut self, event: &Event) {
        match event {
            Event::BlockConnected { .. } => self.blocks_connected += 1,
            Event::BlockDisconnected { .. } => self.blocks_disconnected += 1,
            Event::TipChanged { reorg_depth, .. } if *reorg_depth > 0 => self.reorganisations += 1,
            Event::BlockRejected { .. } => self.blocks_rejected += 1,
            Event::TransactionAccepted { .. } => self.transactions_accepted += 1,
            _ => {}
        }
    }

    pub(super) fn with_traffic(mut self, traffic: &Traffic) -> Self {
        self.bytes_received += traffic.received.load(Ordering::Relaxed);
        self.bytes_sent += traffic.sent.load(Ordering::Relaxed);
        self
    }
}

/// How long to wait for an event about a submitted block before asking for its fate.
const ASK_AGAIN: Duration = Duration::from_secs(1);

/// Sends the reply of a call. It runs when the results of the call are stored.
type Answer = Box<dyn FnOnce() + Send>;

type Closure = Box<dyn FnOnce(&mut Core, Timestamp) -> Packed + Send>;

type Task = Box<dyn FnOnce(&mut Core, Timestamp) -> Answer + Send>;

enum Call {
    Do(Task),
    /// Replies when all blocks so far survive a power cut.
    WhenSynced(Answer),
    /// Replies when the node has handed everything to the store.
    Stop(oneshot::Sender<()>),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the node stops")]
pub struct Stopped;

/// Changes whenever a new block template is better than the last one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WorkStamp {
    /// When the tip changes, work on the old template is lost.
    pub tip: BlockHash,
    /// Counts changes of the mempool and of the clock. After one, a new template may have more fees or another time.
    pub sequence: u64,
    /// The node refuses blocks that are too far ahead of this clock.
    pub clock: WallClock,
}

/// The chain after the last turn of the node's thread. Readers get it without waiting for the thread, which may be busy
/// connecting blocks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Glance {
    pub tip: Tip,
    pub best_header: BlockHash,
    pub headers: Height,
    /// Whether the tip is far behind the best header, and catching up.
    pub initial_sync: bool,
    pub genesis: BlockHash,
}

impl Glance {
    fn of(chain: &Chain) -> Self {
        let best = chain.best_header();
        Self {
            tip: chain.tip(),
            best_header: best.hash,
            headers: best.height,
            initial_sync: chain.is_syncing(),
            genesis: chain.genesis_hash(),
        }
    }

    fn is_of(&self, chain: &Chain) -> bool {
        (self.tip.hash, self.best_header, self.initial_sync)
            == (chain.tip().hash, chain.best_header_hash(), chain.is_syncing())
    }
}

/// A handle to the node. All clones use the same node.
#[derive(Clone)]
pub struct NodeHandle {
    calls: mpsc::Sender<Call>,
    events: broadcast::Sender<Event>,
    work: watch::Receiver<WorkStamp>,
    glance: watch::Receiver<Glance>,
    warnings: watch::Receiver<Vec<Warning>>,
    ended: watch::Receiver<bool>,
    is_stopping: Arc<AtomicBool>,
}

impl NodeHandle {
    /// Runs a closure on the node's thread. Returns when its results are stored and its messages are sent. "Stored"
    /// means that readers of the store see them and that a kill does not lose them; to survive a power cut, blocks also
    /// need [`NodeHandle::synced`].
    pub async fn call<R: Send + 'static>(
        &self,
        call: impl FnOnce(&mut Core, Timestamp) -> R + Send + 'static,
    ) -> Result<R, Stopped> {
        let call: Closure = Box::new(move |core, now| Box::new(call(core, now)));
        Ok(unpack(self.call_boxed(call).await?))
    }

    /// The part of a call that is compiled only once.
    async fn call_boxed(&self, call: Closure) -> Result<Packed, Stopped> {
        let (sender, receiver) = oneshot::channel();
        let run = move |core: &mut Core, now: Timestamp| -> Answer {
            let result = call(core, now);
            Box::new(move || {
                // The caller may have gone away.
                let _ = sender.send(result);
            })
        };
        self.calls.send(Call::Do(Box::new(run))).await.map_err(|_| Stopped)?;
        receiver.await.map_err(|_| Stopped)
    }

    /// The chain after the last turn of the node's thread. It includes the results of finished calls.
    pub fn glance(&self) -> Result<Glance, Stopped> {
        if *self.ended.borrow() { Err(Stopped) } else { Ok(*self.glance.borrow()) }
    }

    /// Problems that the operator should look at, one line each.
    pub fn warnings(&self) -> Vec<String> {
        self.warnings.borrow().iter().map(describe_warning).collect()
    }

    /// As [`NodeHandle::glance`], to wait for changes.
    pub fn glances(&self) -> watch::Receiver<Glance> {
        self.glance.clone()
    }

    /// Waits until all blocks so far survive a power cut.
    pub async fn synced(&self) -> Result<(), Stopped> {
        let (sender, receiver) = oneshot::channel();
        let answer = Box::new(move || {
            // The caller may have gone away.
            let _ = sender.send(());
        });
        self.calls.send(Call::WhenSynced(answer)).await.map_err(|_| Stopped)?;
        receiver.await.map_err(|_| Stopped)
    }

    /// Submits a block and waits for its fate. The node first checks everything that it can without the coins that the
    /// block spends, then relays the block, and then connects it. The inner error is the rule that the block breaks.
    pub async fn submit_block(&self, block: Arc<Block>) -> Result<Result<BlockFate, ChainError>, Stopped> {
        let mut events = self.subscribe();
        let hash = match self.call(move |core, now| core.node.stage_block(now, block)).await? {
            Ok(staged) if staged.is_new => staged.hash,
            Ok(_) => return Ok(Ok(BlockFate::Duplicate)),
            Err(error) => return Ok(Err(error)),
        };
        loop {
            if let Some(fate) = self.call(move |core, _| core.node.fate_of(&hash).transpose()).await? {
                self.synced().await?;
                return Ok(fate);
            }
            // The block's fate comes with an event. Any event wakes this loop, and so does the timeout if an event was
            // missed.
            if let Ok(Err(broadcast::error::RecvError::Closed)) = timeout(ASK_AGAIN, events.recv()).await {
                return Err(Stopped);
            }
        }
    }

    /// Prepares the stop: from now on the node connects no more blocks, and calls go before messages of peers.
    pub fn prepare_stop(&self) {
        self.is_stopping.store(true, Ordering::Relaxed);
    }

    /// Stops the node: it stores everything, and its thread ends. Returns true as soon as a kill of this process loses
    /// no block any more, and false if the node has stopped by itself or cannot store its blocks.
    pub async fn stop(&self) -> bool {
        self.prepare_stop();
        let (handed_over, is_handed_over) = oneshot::channel();
        self.calls.send(Call::Stop(handed_over)).await.is_ok() && is_handed_over.await.is_ok()
    }

    pub fn subscribe(&self) -> broadcast::Receiver<Event> {
        self.events.subscribe()
    }

    pub fn work(&self) -> watch::Receiver<WorkStamp> {
        self.work.clone()
    }

    /// Waits until miners need another template than the one of `old`: at once if the tip or the clock changes, at
    /// `fees_at` if there may be more fees, because new transactions often come together, and at `latest` in any case.
    pub async fn better_work(&self, old: WorkStamp, fees_at: Instant, latest: Instant) -> Result<(), Stopped> {
        let mut work = self.work();
        loop {
            let new = *work.borrow_and_update();
            if (new.tip, new.clock) != (old.tip, old.clock) {
                return Ok(());
            }
            tokio::select! {
                changed = work.changed() => changed.map_err(|_| Stopped)?,
                () = sleep_until(if new == old { latest } else { latest.min(fees_at) }) => return Ok(()),
            }
        }
    }

    pub async fn ended(&self) {
        until_set(&mut self.ended.clone()).await;
    }
}

#[cfg(test)]
mod tests;
