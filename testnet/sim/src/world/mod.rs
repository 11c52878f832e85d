//! A world: hosts, the network between them, and the loop over events.
//!
//! Virtual time jumps from event to event, so an hour without traffic costs nothing. Events are ordered by time, and
//! equal times by when they were scheduled. Nothing else decides what happens first, so a seed gives the same world
//! every time.

pub mod checkers;
mod config;
pub mod disk;
mod faults;
pub mod host;
pub mod hostile;
mod inputs;
mod invariants;
mod late_joiner;
pub mod news;
mod observer;
mod outputs;
mod player;
mod statistics;
mod timeline;
pub mod traffic;
mod workload;

use std::collections::BTreeSet;
use std::sync::Arc;

use tally_node_core::input::Random;
use tally_node_core::node::Node;
use tally_node_core::testing;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Timestamp;

use crate::events::{EventLog, VirtualTime, short};
use crate::network::connection::{Connection, Damage, Packet, peer_id};
use crate::network::packet::Slab;
use crate::network::{Partition, Transit};
use crate::world::host::Host;
use crate::world::hostile::Mischief;
use crate::world::invariants::Invariants;
use crate::world::news::What;
use crate::world::observer::Observer;
use crate::world::statistics::Statistics;
use crate::world::timeline::{Next, Timeline};
use crate::world::traffic::{Mining, Payments};

pub use crate::world::config::WorldConfig;
pub use crate::world::host::Death;
pub use crate::world::statistics::{MessageCounts, Observations, Seen};
pub use crate::world::timeline::Event;
pub use crate::world::traffic::Miner;

/// A world. All its nodes run the code that the daemon runs.
pub struct World {
    pub(crate) params: Arc<Params>,
    /// What right clocks showed at the beginning.
    pub(crate) start: Timestamp,
    pub(crate) hosts: Vec<Host>,
    /// By number. A number is never used again.
    pub(crate) connections: Vec<Option<Box<Connection>>>,
    pub(crate) packets: Slab<Packet>,
    pub random: Random,
    timeline: Timeline,
    mining: Mining,
    payments: Payments,
    mischief: Mischief,
    statistics: Statistics,
    invariants: Invariants,
    pub(crate) transit: Transit,
    pub(crate) partition: Option<Partition>,
    /// Pairs of hosts that cannot reach each other, the lower one first.
    pub(crate) cuts: BTreeSet<(usize, usize)>,
    /// Of somebody who plays with the world.
    pub(crate) observer: Option<Box<Observer>>,
    pub(crate) framed: bool,
    pub damage: Damage,
    pub(crate) counts_bytes: bool,
    /// The delay after which a new block is submitted to all hosts, for labs without a network between them.
    pub submits_after_ms: Option<u64>,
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
            timeline: Timeline::new(config.traced),
            mining: Mining::default(),
            payments: Payments::new(params.clone()),
            mischief: Mischief::default(),
            statistics: Statistics::new(config.observed),
            invariants: Invariants::new(params.clone()),
            params,
            start,
            hosts,
            connections: Vec::new(),
            packets: Slab::default(),
            random,
            partition: None,
            cuts: BTreeSet::new(),
            observer: None,
            framed: config.framed,
            damage: Damage::new(config.seed),
            counts_bytes: config.counts_bytes || transit.counts_bytes(),
            transit,
            submits_after_ms: None,
        };
        for host in 0..running {
            world.start(host);
        }
        world
    }

    pub fn now(&self) -> VirtualTime {
        self.timeline.now()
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
        self.statistics.steps()
    }

    pub fn log(&mut self) -> &mut EventLog {
        self.timeline.log()
    }

    pub fn schedule(&mut self, millis: u64, event: Event) {
        self.timeline.push_after_millis(millis, Next::Planned(Box::new(event)));
    }

    pub fn run(&mut self, millis: u64) {
        let end = self.timeline.now().plus_millis(millis);
        while self.step(end) {}
    }

    /// Lets the next event happen, if it is due by `end`. Otherwise time passes until then.
    pub(crate) fn step(&mut self, end: VirtualTime) -> bool {
        let Some(next) = self.timeline.advance(end) else {
            return false;
        };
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
        std::hint::black_box(self.timeline.upcoming().filter_map(is_ready).filter(|ready| *ready).count());
    }

    fn handle(&mut self, next: Next) {
        // A tick counts itself if it is still wanted.
        if !matches!(next, Next::Tick { .. }) {
            self.statistics.note_step();
        }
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

    /// Calls a host's node, and carries out what it then wants done. `None` if the node does not run.
    pub(crate) fn with_node<R>(&mut self, host: usize, action: impl FnOnce(&mut Node, Timestamp) -> R) -> Option<R> {
        let now = self.host_time(host);
        let result = self.hosts.get_mut(host)?.node.as_mut().map(|node| action(node, now))?;
        self.pump(host);
        Some(result)
    }

    /// Carries out a node's outputs, in order, and schedules its next tick.
    pub(crate) fn pump(&mut self, host: usize) {
        while let Some(output) = self.hosts[host].node.as_mut().and_then(Node::poll_output) {
            self.carry_out(host, output);
            self.count_output(host);
        }
        let machine = &mut self.hosts[host];
        if let Some(node) = &machine.node
            && node.chain().tip().work != machine.work
        {
            self.invariants.check_new_tip(host, node.chain(), machine.work);
            machine.work = node.chain().tip().work;
        }
        let machine = &mut self.hosts[host];
        if let Some(due) = machine.node.as_ref().and_then(Node::next_timeout) {
            let due = machine.clock.when(due).max(self.timeline.now());
            if machine.tick_at.is_none_or(|scheduled| scheduled > due || scheduled < self.timeline.now()) {
                machine.tick_at = Some(due);
                self.timeline.push(due, Next::Tick { host: short(host) });
            }
        }
    }

    pub(crate) fn host_time(&self, host: usize) -> Timestamp {
        self.hosts.get(host).map_or(self.start, |machine| machine.clock.read(self.timeline.now()))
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

impl World {
    pub fn violations(&self) -> &[String] {
        self.invariants.violations()
    }

    pub fn messages(&self) -> &MessageCounts {
        self.statistics.messages()
    }

    pub fn observations(&self) -> Option<&Observations> {
        self.statistics.observations()
    }

    pub fn blocks_mined(&self) -> u64 {
        self.statistics.blocks()
    }

    pub fn payments(&self) -> usize {
        self.payments.accepted_count()
    }

    pub(crate) fn forged_headers(&self) -> u64 {
        self.statistics.forged_headers()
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
        self.statistics.note_running(self.timeline.now(), host, running);
        self.tell(if running { What::Started { node: host } } else { What::Died { node: host } });
    }
}
