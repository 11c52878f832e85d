//! The node: a switchboard between its driver, the chain, the mempool and the peers.
//!
//! The driver (the daemon, or the simulator) owns sockets, the store and the clock. It calls the node whenever
//! something happens: a message came, a wallet sent a transaction, time has passed. After every call it takes outputs
//! from [`Node::poll_output`] until there are none, and carries each out, in order, before its next call: an
//! [`Output::Commit`] must be in the store by then. At [`Node::next_timeout`] it calls [`Node::tick`]. `now` comes with
//! every call and only moves forward ([`WallClock`]).
//!
//! # Reading this
//!
//! Each call is a *turn*: `turn` notes the time, runs what the call is about, and then does what has to follow every
//! call. Begin with `messages`, which shows the method for each message of a peer. To follow a block, read
//! `handlers/compact.rs`, `handlers/blocks.rs` and `tip_change.rs`.
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those before it.
//!
//! These are the *parts* of the node. Each owns its state, also that for each peer, and has no access to [`Node`]. It
//! returns what is to be done, and the node does it.
//!
//! | module | what |
//! |---|---|
//! | [`limits`] | every limit and time-out |
//! | [`peers`] | who is connected, who is banned, and which peers the operator added |
//! | [`output`] | what the node tells its driver |
//! | [`discovery`] | the addresses of other nodes, and which of them to dial |
//! | `inbound` | which inbound peers get a connection slot |
//! | `sync` | which headers and blocks to request, and from which peers |
//! | `relay` | which transactions to request, and which peers hear of a transaction or block |
//! | `serve` | when the requests of peers are answered |
//!
//! These add methods to [`Node`]. They combine the parts with each other, with the chain and with the mempool.
//!
//! | module | what |
//! |---|---|
//! | `handlers` | what happens to a connection, a header, a block, a transaction or a request |
//! | [`witness_checks`] | signatures that the driver checks on other threads |
//! | `tip_change` | what happens when the tip moves |
//! | `messages` | which method handles which message |
//! | `tick` | what happens when time has passed |

pub mod discovery;
mod handlers;
mod inbound;
pub mod limits;
mod messages;
pub mod output;
pub mod peers;
mod relay;
mod serve;
mod sync;
mod tick;
mod tip_change;
pub mod witness_checks;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use tally_consensus::header::VERSION_TOP_BITS;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::random::Random;
use tally_primitives::units::{Height, Timestamp};
use tally_rpc::events::Event;
use tally_wire::onion::OnionAddress;
use tally_wire::peer_address::Target;
use tally_wire::{InventoryItem, Message, Services};

use crate::chain::signatures::Verification;
use crate::chain::store::ChainStore;
use crate::chain::{Chain, ChainError};
use crate::input::WallClock;
use crate::mempool::estimate::SavedEstimates;
use crate::mempool::{Mempool, RelayPolicy};
use crate::mining::BlockTemplate;
use crate::mining::clock::{NetworkClock, Schedule};
use crate::node::discovery::Discovery;
use crate::node::discovery::address_book::AddressBook;
use crate::node::discovery::buckets::Secret;
use crate::node::discovery::outbound::FindingConfig;
use crate::node::inbound::InboundPeers;
use crate::node::limits::{
    DEFAULT_TRICKLE_MEAN_MS, HOUSEKEEPING_MS, MAX_INBOUND_PEERS, MAX_USER_AGENT_KEPT, PING_INTERVAL_MS,
};
use crate::node::output::{Asks, Delivered, Delivery, Outbox};
use crate::node::peers::PeerTable;
use crate::node::peers::bans::{Ban, BanList};
use crate::node::peers::clock_skew::ClockSkew;
use crate::node::peers::operator::Redial;
use crate::node::peers::peer::PeerId;
use crate::node::relay::TransactionRelay;
use crate::node::relay::blocks::BlockRelay;
use crate::node::serve::RequestQueues;
use crate::node::sync::ChainSync;

pub use crate::node::output::{HaltCause, Output};

pub struct Node {
    config: NodeConfig,
    chain: Chain,
    mempool: Mempool,

    peers: PeerTable,
    bans: BanList,
    redial: Redial,
    clock_skew: ClockSkew,
    discovery: Discovery,
    inbound: InboundPeers,
    sync: ChainSync,
    block_relay: BlockRelay,
    transaction_relay: TransactionRelay,
    request_queues: RequestQueues,

    /// All parts draw from this one generator, so the order of their draws decides what a seed leads to.
    random: Random,
    secret: Secret,
    /// The time of this turn, or of the last one.
    now: Timestamp,
    /// A peer has left in this turn: others may have to take over.
    peer_left: bool,
    outbox: Outbox,
    /// `None` unless the driver wants them.
    deliveries: Option<Vec<Delivery>>,
    housekeeping_at: Timestamp,
    /// More transactions may have expired than one tick removes.
    is_expiry_unfinished: bool,
    block_wait: Option<BlockWait>,
    /// Only on a local testnet, from block 1 on.
    network_clock: Option<NetworkClock>,
    /// The tip at which an unfinished reorganisation began. Its events wait for the end.
    reorg_from: Option<BlockHash>,
    /// When something is due, as of the end of the last turn.
    timeout: Option<Timestamp>,
    /// The store failed: nothing is due any more.
    pub(crate) halted: bool,
}

#[derive(Clone, Copy, Debug)]
struct BlockWait {
    has_peers: bool,
    since: Timestamp,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SyncProgress {
    pub headers: Height,
    pub best_header: BlockHash,
    pub blocks: Height,
    /// Whether the tip is so far behind the best header that transactions and announcements wait.
    pub initial_sync: bool,
    pub blocks_in_flight: usize,
    /// Peers whose handshake is done.
    pub peers: usize,
}

impl Node {
    /// A node on this store, an empty one or that of an earlier run. `seed` is the source of all its randomness.
    pub fn new(
        mut config: NodeConfig,
        params: Arc<Params>,
        store: Box<dyn ChainStore>,
        seed: u64,
        now: Timestamp,
    ) -> Result<Node, ChainError> {
        config.user_agent.truncate(MAX_USER_AGENT_KEPT);

        let mut chain = Chain::open_with(params, store, config.verification)?;
        if let Some(hash) = config.assume_valid {
            chain.assume_valid(hash);
        }
        if config.rechecks_new_rules {
            chain.recheck_new_rules()?;
        }

        let mut mempool = Mempool::new(config.relay.clone(), chain.tip().hash);
        if let Some(saved) = config.estimates.take() {
            mempool.restore_estimates(&saved);
        }

        let saved = config.finding.saved.take();
        let finding = FindingConfig { saved, ..config.finding.clone() };
        let discovery = Discovery::new(finding, config.services(), chain.params(), chain.genesis_hash(), seed, now);
        let secret = *discovery.book().secret();

        let mut redial = Redial::default();
        for address in &config.connect {
            // An address that is named twice is dialled once.
            let _ = redial.add(Target::Ip(*address), now, false);
        }

        let trickle_inbound_mean_ms = config.trickle_inbound_mean_ms.unwrap_or(config.trickle_mean_ms);
        let mut node = Node {
            chain,
            mempool,
            peers: PeerTable::default(),
            bans: BanList::restore(config.bans.clone()),
            redial,
            clock_skew: ClockSkew::default(),
            discovery,
            inbound: InboundPeers::new(config.max_inbound, &config.finding, secret),
            sync: ChainSync::new(config.minimum_chain_work, secret),
            block_relay: BlockRelay::new(secret),
            transaction_relay: TransactionRelay::new(config.trickle_mean_ms, trickle_inbound_mean_ms),
            request_queues: RequestQueues::new(config.max_upload_per_day, now),
            random: Random::new(seed),
            secret,
            now,
            peer_left: false,
            outbox: Outbox::default(),
            deliveries: None,
            housekeeping_at: now.saturating_add_millis(HOUSEKEEPING_MS),
            is_expiry_unfinished: false,
            block_wait: None,
            network_clock: None,
            reorg_from: None,
            timeout: None,
            halted: false,
            config,
        };
        node.turn(now, Node::update_network_clock);
        Ok(node)
    }

    /// Says how far the driver's wall clock is ahead of `now`: at the start, and whenever somebody has set it.
    pub fn set_wall_clock(&mut self, now: Timestamp, ahead_millis: i64) {
        let old = self.chain.clock();
        let new = WallClock::ahead_by(ahead_millis);
        if new == old {
            return;
        }
        self.turn(now, |node| {
            node.chain.set_clock(new);
            node.bans.set_clock(new);
            node.discovery.set_clock(new);
            node.clock_skew.set_forward(old.millis_to(new));
            node.sync.retry_now(now);
        });
    }

    /// Runs one call of the driver: `act` is what the call is about.
    fn turn<T>(&mut self, now: Timestamp, act: impl FnOnce(&mut Node) -> T) -> T {
        self.now = now;
        if self.outbox.take_all_stored() {
            self.chain.changes_applied();
        }
        let result = act(self);
        self.end_turn();
        result
    }

    fn end_turn(&mut self) {
        let announcements = self.transaction_relay.send_due_announcements(&self.mempool, self.now, &mut self.random);
        self.carry_out(announcements);
        for (id, reason) in self.request_queues.take_slow_readers() {
            self.disconnect(id, reason);
        }

        if std::mem::take(&mut self.peer_left) {
            // Others may have to take over what it was asked for.
            self.schedule_downloads();
            self.sync_headers();
        }
        if !self.chain.lost_bodies().is_empty() {
            let requests = self.sync.request_lost_blocks(&self.chain, self.now);
            self.carry_out(requests);
        }

        if self.chain.uses_batches() && self.sync.has_caught_up_with_peers(&self.chain) {
            self.chain.pause_batches();
        }

        self.update_reorg_delay();
        while let Some(changes) = self.chain.take_changes() {
            self.outbox.commit(changes);
        }
        self.outbox.release_events();
        self.timeout = self.find_timeout();
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outbox.poll()
    }

    /// Who delivered which transaction or block since the last call. The node collects this only after a first call.
    pub fn take_deliveries(&mut self) -> Vec<Delivery> {
        self.deliveries.replace(Vec::new()).unwrap_or_default()
    }

    fn note_delivery(&mut self, item: Delivered, sender: Option<PeerId>) {
        if let Some(deliveries) = &mut self.deliveries {
            deliveries.push(Delivery { item, sender });
        }
    }

    /// When to call [`Node::tick`], at the latest.
    pub fn next_timeout(&self) -> Option<Timestamp> {
        self.timeout
    }

    /// Hands out everything that waits for a bigger batch. Call it before a stop, then poll outputs one last time.
    pub fn flush(&mut self, now: Timestamp) {
        self.turn(now, |node| {
            node.chain.flush();
            let outputs = node.discovery.save_book();
            node.carry_out(outputs);
        });
    }

    /// Hands out connected blocks that are not stored yet, before somebody sees them who must not see them vanish.
    pub fn commit_pending(&mut self, now: Timestamp) {
        if self.chain.has_unflushed() {
            self.turn(now, |node| node.chain.flush());
        }
    }

    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    pub fn mempool(&self) -> &Mempool {
        &self.mempool
    }

    pub fn address_book(&self) -> &AddressBook {
        self.discovery.book()
    }

    /// The onion service that leads to this node, with its port.
    pub fn onion(&self) -> Option<(OnionAddress, u16)> {
        self.discovery.onion()
    }

    /// The driver has an onion service, which leads to this node.
    pub fn set_onion(&mut self, now: Timestamp, address: OnionAddress, port: u16) {
        self.turn(now, |node| {
            let outputs = node.discovery.set_onion(address, port, now);
            node.carry_out(outputs);
        });
    }

    /// The driver has looked up a seed's name, or tried to. The ports are those of the name, or the network's.
    pub fn handle_seed(&mut self, now: Timestamp, name: &str, addresses: &[SocketAddr]) {
        self.turn(now, |node| node.discovery.on_seed(name, addresses, now, &mut node.random));
    }

    /// A node of this network was met on the LAN: it is worth a call.
    pub fn handle_neighbour(&mut self, now: Timestamp, address: SocketAddr) {
        self.turn(now, |node| node.discovery.on_neighbour(address, now));
    }

    pub fn template(&self, now: Timestamp) -> BlockTemplate {
        let mut template = BlockTemplate::build(&self.chain, &self.mempool, now);
        if !self.config.signals {
            template.version = VERSION_TOP_BITS;
        }
        if let Some(clock) = self.network_clock {
            template.current_time = clock.time(self.chain.date(now).as_seconds()).max(template.min_time);
        }
        template
    }

    /// Limits the bytes of transactions in templates: see [`Mempool::block_cap`].
    pub fn set_block_cap(&mut self, bytes: Option<usize>) {
        self.mempool.set_block_cap(bytes);
    }

    /// How far the times of the newest blocks are behind the date, because a local testnet leaves out its pauses.
    pub fn clock_behind_seconds(&self) -> u32 {
        self.network_clock.map_or(0, |clock| clock.seconds_behind)
    }

    fn update_network_clock(&mut self) {
        let params = self.chain.params();
        if !params.is_local_testnet() || params.half_life_seconds.is_none() {
            return;
        }

        self.network_clock = self.chain.index().anchor_time(self.chain.tip_id()).map(|anchor_time| {
            let schedule = Schedule { anchor_time, spacing_seconds: params.spacing_seconds };
            let date = self.chain.date(self.now).as_seconds();
            NetworkClock::at_tip(self.network_clock, &self.chain.tip(), schedule, date)
        });
    }

    pub fn sync_progress(&self) -> SyncProgress {
        let best = self.chain.best_header();
        SyncProgress {
            headers: best.height,
            best_header: best.hash,
            blocks: self.chain.tip().height,
            initial_sync: self.chain.is_syncing(),
            blocks_in_flight: self.sync.blocks_in_flight(),
            peers: self.peers.ready().count(),
        }
    }

    fn send(&mut self, id: PeerId, message: Message) {
        if !self.peers.contains(id) {
            return;
        }

        // Small messages are not worth measuring: the driver's count includes them.
        if message.is_bulk() {
            self.request_queues.note_sent(id, message.payload_size());
        }
        self.output(Output::Send { peer: id, message });
    }

    /// Sends each peer one `GetData`.
    fn ask_for(&mut self, asks: Asks) {
        // Most calls have nothing to ask for.
        if asks.is_empty() {
            return;
        }

        let mut by_peer: BTreeMap<PeerId, Vec<InventoryItem>> = BTreeMap::new();
        for (peer, item) in asks {
            by_peer.entry(peer).or_default().push(item);
        }
        for (peer, items) in by_peer {
            self.send(peer, Message::GetData(items));
        }
    }

    /// Does what a part of the node has returned.
    fn carry_out(&mut self, outputs: impl IntoIterator<Item = Output>) {
        for output in outputs {
            match output {
                Output::Send { peer, message } => self.send(peer, message),
                other => self.output(other),
            }
        }
    }

    fn output(&mut self, output: Output) {
        self.outbox.push(output);
    }

    fn emit(&mut self, event: Event) {
        self.outbox.emit(event);
    }

    /// Stops the node if this error means that the chain cannot go on, rather than that it refuses what it was given.
    fn halt_if_fatal(&mut self, error: &ChainError) {
        if error.is_fatal() {
            self.halt(error);
        }
    }

    fn halt(&mut self, error: &ChainError) {
        self.chain.end_batches();
        if !std::mem::replace(&mut self.halted, true) {
            self.output(Output::Halt { reason: error.to_string(), cause: HaltCause::of(error) });
        }
    }
}

#[derive(Clone, Debug)]
pub struct NodeConfig {
    /// Program and version, for peers: printable ASCII, of which at most 64 bytes are sent.
    pub user_agent: String,
    /// The port at which the driver accepts connections; 0 if it does not.
    pub listen_port: u16,
    pub relay: RelayPolicy,
    /// Mean delay before a transaction is announced to a peer that we have called, in milliseconds; 0 for none.
    pub trickle_mean_ms: u64,
    /// The same for peers that have called us, all of which hear of it at the same time. `None`: as `trickle_mean_ms`.
    pub trickle_inbound_mean_ms: Option<u64>,
    pub ping_interval_ms: u64,
    pub max_inbound: usize,
    pub estimates: Option<SavedEstimates>,
    pub bans: Vec<Ban>,
    /// Peers to call, and to call again whenever the connection is lost.
    pub connect: Vec<SocketAddr>,
    pub finding: FindingConfig,
    /// Bytes of blocks, transactions and headers to send in a day; beyond that, old blocks are not served.
    pub max_upload_per_day: Option<u64>,
    /// Header chains with less work are not kept, even if our own chain has less too.
    pub minimum_chain_work: Work,
    /// The witnesses of this block and of all blocks below it are not checked ([`Chain::assume_valid`]).
    pub assume_valid: Option<BlockHash>,
    pub verification: Verification,
    /// Whether old blocks have been deleted. Peers are told, and do not ask for them.
    pub lacks_history: bool,
    /// Whether compact filters are offered to wallets. That needs all blocks.
    pub block_filters: bool,
    /// Whether the last run may have judged blocks by older rules ([`Chain::recheck_new_rules`]).
    pub rechecks_new_rules: bool,
    /// Whether blocks made by this node signal that their miner is ready for new rules.
    pub signals: bool,
    /// What the driver's connections offer, such as QUIC. Peers are told.
    pub transport_services: Services,
}

impl NodeConfig {
    fn services(&self) -> Services {
        let blocks = if self.lacks_history { Services::RECENT_BLOCKS } else { Services::FULL_CHAIN };
        let blocks = blocks.with(self.transport_services);
        if self.block_filters { blocks.with(Services::BLOCK_FILTERS) } else { blocks }
    }
}

impl Default for NodeConfig {
    fn default() -> NodeConfig {
        NodeConfig {
            user_agent: concat!("tallystick:", env!("CARGO_PKG_VERSION")).to_owned(),
            listen_port: 0,
            relay: RelayPolicy::default(),
            trickle_mean_ms: DEFAULT_TRICKLE_MEAN_MS,
            ping_interval_ms: PING_INTERVAL_MS,
            trickle_inbound_mean_ms: None,
            max_inbound: MAX_INBOUND_PEERS,
            estimates: None,
            bans: Vec::new(),
            connect: Vec::new(),
            finding: FindingConfig::default(),
            max_upload_per_day: None,
            minimum_chain_work: Work::ZERO,
            assume_valid: None,
            verification: Verification::default(),
            lacks_history: false,
            block_filters: false,
            rechecks_new_rules: true,
            signals: true,
            transport_services: Services::NONE,
        }
    }
}

#[cfg(test)]
mod tests;
