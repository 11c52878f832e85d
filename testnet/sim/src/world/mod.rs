//! A world: hosts, the network between them, and the loop over events.
//!
//! Virtual time jumps from event to event, so an hour without traffic costs nothing. Events are ordered by time, and
//! equal times by when they were scheduled. Nothing else decides what happens first, so a seed gives the same world
//! every time.

pub mod checkers;
pub mod disk;
mod driver;
mod faults;
pub mod host;
pub mod hostile;
mod late_joiner;
pub mod news;
pub mod traffic;

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use tally_node_core::event::Event as NodeEvent;
use tally_node_core::input::Random;
use tally_node_core::node::Node;
use tally_node_core::testing;
use tally_primitives::block::Block;
use tally_primitives::deployment::Deployment;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Timestamp;
use tally_wire::{Message, MessageKind};

use crate::events::{EventLog, EventQueue, VirtualTime, short};
use crate::network::connection::{Connection, Damage, Packet, peer_id};
use crate::network::packet::Slab;
use crate::network::{Link, Network, Partition, Transit};
use crate::world::checkers::Supply;
use crate::world::disk::History;
use crate::world::host::Host;
use crate::world::news::{Alarm, Ears, What};
use crate::world::traffic::Payer;

pub use crate::world::host::Death;
pub use crate::world::traffic::Miner;

/// A node that asks for this many ticks at the same instant will never stop asking.
const MAX_TICKS_AT_ONCE: u32 = 10_000;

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

#[derive(Clone, Debug)]
pub struct WorldConfig {
    pub seed: u64,
    pub hosts: usize,
    /// How many of them, the last ones, do not run at the start.
    pub idle: usize,
    /// The network and the chain that all hosts have from the start. `None`: the test network's genesis.
    pub history: Option<History>,
    /// Changes of the rules that the network can adopt. Those of the history count if there are none.
    pub deployments: Vec<Deployment>,
    /// Hosts that do not know them at the start.
    pub old_rules: BTreeSet<usize>,
    pub links: Vec<Link>,
    pub network: Network,
    /// How far the hosts' clocks are ahead, in milliseconds. Clocks that are not listed are right.
    pub clock_skews_ms: Vec<i64>,
    /// Whether packets are pieces of encoded frames, so that the codec is under test too. Otherwise messages travel as
    /// they are, which is faster.
    pub framed: bool,
    /// Mean delay before a node announces a transaction.
    pub trickle_mean_ms: u64,
    /// How often nodes ping each other. `None` for the nodes' default.
    pub ping_interval_ms: Option<u64>,
    /// Whether nodes exchange addresses.
    pub gossip: bool,
    /// Whether to count bytes even if the network does not need it.
    pub counts_bytes: bool,
    /// Whether to record [`Observations`].
    pub observed: bool,
    pub traced: bool,
}

impl WorldConfig {
    /// Hosts with right clocks and default settings.
    pub fn new(seed: u64, hosts: usize, links: Vec<Link>, network: Network) -> WorldConfig {
        WorldConfig {
            seed,
            hosts,
            idle: 0,
            history: None,
            deployments: Vec::new(),
            old_rules: BTreeSet::new(),
            links,
            network,
            clock_skews_ms: Vec::new(),
            framed: false,
            trickle_mean_ms: 0,
            ping_interval_ms: None,
            gossip: true,
            counts_bytes: false,
            observed: false,
            traced: false,
        }
    }
}

/// A world. All its nodes run the code that the daemon runs.
pub struct World {
    pub(crate) params: Arc<Params>,
    /// What right clocks showed at the beginning.
    pub(crate) start: Timestamp,
    pub(crate) now: VirtualTime,
    pub(crate) hosts: Vec<Host>,
    /// By number. A number is never used again.
    pub(crate) connections: Vec<Option<Box<Connection>>>,
    pub(crate) packets: Slab<Packet>,
    pub(crate) queue: EventQueue<Next>,
    pub random: Random,
    pub(crate) log: EventLog,
    pub(crate) transit: Transit,
    pub(crate) partition: Option<Partition>,
    /// Pairs of hosts that cannot reach each other, the lower one first.
    pub(crate) cuts: BTreeSet<(usize, usize)>,
    /// Of somebody who plays with the world.
    pub(crate) ears: Option<Box<Ears>>,
    pub(crate) framed: bool,
    pub damage: Damage,
    pub(crate) counts_bytes: bool,
    pub(crate) violations: Vec<String>,
    pub(crate) supply: Supply,
    pub(crate) messages: MessageCounts,
    pub(crate) observations: Option<Observations>,
    pub(crate) miners: Vec<Miner>,
    pub(crate) payer: Payer,
    /// Mean time between payments. `None` if nobody pays.
    pub(crate) payments_mean_ms: Option<u64>,
    pub(crate) mining: bool,
    /// The delay after which a new block is submitted to all hosts, for labs without a network between them.
    pub submits_after_ms: Option<u64>,
    pub(crate) mischief_allowed: bool,
    /// Whether any host has a hostile owner.
    pub(crate) corrupted: bool,
    pub(crate) blocks: u64,
    pub(crate) block_bytes: u64,
    pub(crate) payment_bytes: u64,
    pub(crate) forged_headers: u64,
    steps: u64,
    /// The host that had the last tick, when, and how many in a row.
    ticks_at_once: (VirtualTime, usize, u32),
}

impl World {
    /// Starts all nodes at once. Nobody mines or pays yet.
    pub fn new(config: WorldConfig) -> World {
        let mut params = config.history.as_ref().map_or_else(testing::params, |history| history.params.clone());
        if !config.deployments.is_empty() {
            params = Arc::new(Params { deployments: config.deployments.clone(), ..Params::clone(&params) });
        }
        let start = testing::now();
        let mut random = Random::new(config.seed);
        let hosts = host::all(&config, &params, start, &mut random);
        let running = hosts.len() - config.idle;
        let transit = Transit::new(config.network);
        let mut world = World {
            payer: Payer::new(params.clone()),
            params,
            start,
            now: VirtualTime::ZERO,
            hosts,
            connections: Vec::new(),
            packets: Slab::default(),
            queue: EventQueue::default(),
            random,
            log: EventLog::new(config.traced),
            partition: None,
            cuts: BTreeSet::new(),
            ears: None,
            framed: config.framed,
            damage: Damage::new(config.seed),
            counts_bytes: config.counts_bytes || transit.counts_bytes(),
            transit,
            violations: Vec::new(),
            supply: Supply::default(),
            messages: MessageCounts::default(),
            observations: config.observed.then(Observations::default),
            miners: Vec::new(),
            payments_mean_ms: None,
            mining: false,
            submits_after_ms: None,
            mischief_allowed: false,
            corrupted: false,
            blocks: 0,
            block_bytes: 0,
            payment_bytes: 0,
            forged_headers: 0,
            steps: 0,
            ticks_at_once: (VirtualTime::ZERO, 0, 0),
        };
        for host in 0..running {
            world.start(host);
        }
        world
    }

    pub fn now(&self) -> VirtualTime {
        self.now
    }

    pub fn hosts(&self) -> &[Host] {
        &self.hosts
    }

    pub fn node(&self, host: usize) -> Option<&Node> {
        self.hosts.get(host).and_then(Host::node)
    }

    pub fn params(&self) -> &Arc<Params> {
        &self.params
    }

    /// The number of events so far: messages that arrived, ticks that a node had asked for, calls and their answers,
    /// blocks found, payments, and what was planned. A tick that the node has put off in the meantime does not count.
    pub fn steps(&self) -> u64 {
        self.steps
    }

    pub fn log(&mut self) -> &mut EventLog {
        &mut self.log
    }

    pub fn schedule(&mut self, millis: u64, event: Event) {
        self.queue.push(self.now.plus_millis(millis), Next::Planned(Box::new(event)));
    }

    pub fn run(&mut self, millis: u64) {
        let end = self.now.plus_millis(millis);
        while self.step(end) {}
    }

    /// Lets the next event happen, if it is due by `end`. Otherwise time passes until then.
    pub(crate) fn step(&mut self, end: VirtualTime) -> bool {
        let Some((at, next)) = self.queue.pop_until(end) else {
            self.now = self.now.max(end);
            return false;
        };
        self.now = at;
        self.look_ahead();
        self.handle(next);
        true
    }

    /// Reads from the nodes to which a message is about to be delivered, and does nothing with it: the point is that
    /// the processor fetches them. Among thousands of nodes each message finds its own far away in memory. Reads that
    /// do not depend on each other wait for it together, while messages would wait one after the other. (With 2,000
    /// nodes a run takes 2 % less CPU time, with 6,000 about 4 %. Looking further ahead gains nothing more.)
    fn look_ahead(&mut self) {
        let (connections, hosts) = (&self.connections, &self.hosts);
        let is_ready = |next: &Next| {
            let Next::Arrive { connection, end, .. } = next else {
                return None;
            };
            let there = &connections.get(*connection as usize)?.as_deref()?.ends[usize::from(*end)];
            Some(hosts.get(there.host)?.node.as_ref()?.is_ready(peer_id(*connection, usize::from(*end))))
        };
        std::hint::black_box(self.queue.freshly_sorted().filter_map(is_ready).filter(|ready| *ready).count());
    }

    fn handle(&mut self, next: Next) {
        // A tick counts itself if it is still wanted.
        self.steps += u64::from(!matches!(next, Next::Tick { .. }));
        match next {
            Next::Arrive { connection, end, packet } => {
                if let Some(packet) = self.packets.remove(packet) {
                    self.arrive(connection, usize::from(end), packet);
                }
            }
            Next::Open { connection, end } => self.open(connection, usize::from(end)),
            Next::Tick { host } => self.tick(host as usize),
            Next::Mine { miner } => self.find_block(miner as usize),
            Next::Pay => self.pay(),
            Next::Mischief { host } => self.do_mischief(host as usize),
            Next::Ring(alarm) => self.ring(alarm),
            Next::Planned(event) => match *event {
                Event::CallFailed { host, address } => self.call_failed(host, address),
                Event::Split(partition) => self.split(partition),
                Event::Heal => self.heal(),
                Event::Crash { host, death } => self.crash(host, death),
                Event::Start { host } => self.start(host),
                Event::Upgrade { host } => self.adopt(host, self.params.clone()),
                Event::SubmitBlock { host, block } => self.submit_block(host, block),
            },
        }
    }

    /// Lets a node do what is due now, unless it has put that off in the meantime.
    pub(crate) fn tick(&mut self, host: usize) {
        let machine = &mut self.hosts[host];
        if machine.tick_at != Some(self.now) {
            return;
        }
        machine.tick_at = None;
        self.steps += 1;
        let (at, last, count) = self.ticks_at_once;
        let count = if (at, last) == (self.now, host) { count + 1 } else { 1 };
        self.ticks_at_once = (self.now, host, count);
        if count == MAX_TICKS_AT_ONCE {
            self.violations.push(format!("host {host} spins: {count} ticks without time passing"));
        } else if count < MAX_TICKS_AT_ONCE {
            self.log.note(self.now, host, "tick", &[]);
            self.with_node(host, Node::tick);
        }
    }

    pub(crate) fn host_time(&self, host: usize) -> Timestamp {
        self.hosts.get(host).map_or(self.start, |machine| machine.clock.read(self.now))
    }

    pub(crate) fn connection(&self, number: u32) -> Option<&Connection> {
        self.connections.get(number as usize)?.as_deref()
    }

    pub(crate) fn connection_mut(&mut self, number: u32) -> Option<&mut Connection> {
        self.connections.get_mut(number as usize)?.as_deref_mut()
    }

    /// The open connections, oldest first.
    pub(crate) fn connection_numbers(&self) -> Vec<u32> {
        (0..short(self.connections.len())).filter(|number| self.connection(*number).is_some()).collect()
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Seen<T> {
    pub at: VirtualTime,
    pub host: usize,
    pub what: T,
}

/// A record in the order of events. Kept only if [`WorldConfig::observed`] asks for it, since it takes memory.
#[derive(Clone, Debug, Default)]
pub struct Observations {
    pub tips: Vec<Seen<(BlockHash, u32)>>,
    /// Transactions that entered a mempool.
    pub transactions: Vec<Seen<Txid>>,
    /// Nodes that started (true) or died.
    pub running: Vec<Seen<bool>>,
}

impl Observations {
    pub(crate) fn note(&mut self, at: VirtualTime, host: usize, event: &NodeEvent) {
        match event {
            NodeEvent::TipChanged { new, height, .. } => {
                self.tips.push(Seen { at, host, what: (*new, height.get()) });
            }
            NodeEvent::TransactionAccepted { txid, .. } => self.transactions.push(Seen { at, host, what: *txid }),
            _ => {}
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MessageCounts {
    by_kind: Vec<u64>,
}

impl MessageCounts {
    pub(crate) fn note(&mut self, message: &Message) {
        let kind = message.kind().index() as usize;
        if self.by_kind.len() <= kind {
            self.by_kind.resize(kind + 1, 0);
        }
        self.by_kind[kind] += 1;
    }

    pub fn of(&self, kind: MessageKind) -> u64 {
        self.by_kind.get(kind.index() as usize).copied().unwrap_or(0)
    }

    pub fn all(&self) -> u64 {
        self.by_kind.iter().sum()
    }
}

impl World {
    pub fn violations(&self) -> &[String] {
        &self.violations
    }

    pub fn messages(&self) -> &MessageCounts {
        &self.messages
    }

    pub fn observations(&self) -> Option<&Observations> {
        self.observations.as_ref()
    }

    /// Whether all honest nodes run and have the same tip.
    pub fn agrees(&self) -> bool {
        checkers::agreement(self).is_empty()
    }

    /// The height of a host's tip, or 0 if its node does not run.
    pub fn height(&self, host: usize) -> u32 {
        self.node(host).map_or(0, |node| node.chain().tip().height.get())
    }

    /// The confirmations that a host's node shows for a payment, as long as its first output is unspent.
    pub fn confirmations(&self, host: usize, txid: &Txid) -> u32 {
        let coin = self.node(host).map(|node| node.chain().coin(&OutPoint { txid: *txid, index: 0 }));
        match coin {
            Some(Ok(Some(coin))) => self.height(host) + 1 - coin.height.get(),
            _ => 0,
        }
    }

    pub(crate) fn note_running(&mut self, host: usize, running: bool) {
        let at = self.now;
        if let Some(observations) = &mut self.observations {
            observations.running.push(Seen { at, host, what: running });
        }
        self.tell(if running { What::Started { node: host } } else { What::Died { node: host } });
    }
}
