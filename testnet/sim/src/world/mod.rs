//! A world: hosts, the network between them, and the loop over events.
//!
//! # Reading this
//!
//! The whole loop is in this file. `step` takes the next event, and `handle` says which method gives it to a node.
//! Every call of a node is a *turn* (`with_node`): the world carries out the node's outputs, which schedule further
//! events, and checks its chain.
//!
//! To follow a message, read `send` in `outputs.rs`, then `network/transport/deliver_or_drop.rs`, then `arrive` in
//! `inputs.rs`. [`crate::network`] lists every way in which a message is dropped.
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those before it.
//!
//! These are the *parts* of a world, and so is `Transport` in [`crate::network`]. Each owns its state and has no access
//! to [`World`]. It returns what is to be done, and the world does it.
//!
//! | module | what |
//! |---|---|
//! | [`disk`] | the stores of all hosts |
//! | `config` | the settings of a new world |
//! | [`hostile`] | what hostile owners withhold, repeat and forge |
//! | [`host`] | a node with its store and its clock, and how it dies |
//! | [`traffic`] | when miners find blocks, and which coins the payer spends |
//! | [`news`] | what a player sees of a world |
//! | `observer` | collects the news and the messages that a player sees |
//! | `timeline` | the clock, the event queue and the event log |
//! | `statistics` | counts of steps, messages, blocks and bytes |
//! | `invariants` | what must hold at every moment, and the violations so far |
//!
//! These work on [`World`]. They combine the parts with each other.
//!
//! | module | what |
//! |---|---|
//! | `outputs` | what a node wants done: send, dial, disconnect, commit |
//! | `inputs` | what reaches a node: a tick, a connection, a message |
//! | `workload` | blocks, payments and hostile messages enter the network |
//! | `faults` | partitions, cut lines and crashes begin and end |
//! | `player` | what [`crate::play`] needs of a world |
//! | `late_joiner` | a miner joins at the end, and must confirm the payments that it missed |
//! | [`checkers`] | what must hold at the end |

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

use std::sync::Arc;

use tally_node_core::node::Node;
use tally_node_core::testing;
use tally_primitives::hash::Txid;
use tally_primitives::params::Params;
use tally_primitives::random::Random;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Timestamp;

use crate::events::{EventLog, VirtualTime, short};
use crate::network::connection::Damage;
use crate::network::transport::Transport;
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

/// What correct clocks show at the beginning of every world.
pub(crate) fn start_time() -> Timestamp {
    testing::now()
}

/// A world. All its nodes run the code that the daemon runs.
pub struct World {
    params: Arc<Params>,
    /// See [`WorldConfig::framed`].
    is_framed: bool,
    /// The delay after which a new block is submitted to all hosts, for labs without a network between them.
    pub submits_after_ms: Option<u64>,

    pub random: Random,
    timeline: Timeline,
    hosts: Vec<Host>,
    transport: Transport,
    pub damage: Damage,

    mining: Mining,
    payments: Payments,
    mischief: Mischief,

    invariants: Invariants,
    statistics: Statistics,
    /// Only if somebody plays with the world.
    observer: Option<Box<Observer>>,
}

impl World {
    /// Starts all nodes at once. Nobody mines or pays yet.
    pub fn new(config: WorldConfig) -> World {
        let mut params = config.history.as_ref().map_or_else(testing::params, |history| history.params.clone());
        if !config.deployments.is_empty() {
            params = Arc::new(Params { deployments: config.deployments.clone(), ..Params::clone(&params) });
        }

        let mut random = Random::new(config.seed);
        let hosts = host::all(&config, &params, start_time(), &mut random);

        let mut world = World {
            params: params.clone(),
            is_framed: config.framed,
            submits_after_ms: None,
            random,
            timeline: Timeline::new(config.traced),
            hosts,
            transport: Transport::new(config.network, params.magic, config.counts_bytes),
            damage: Damage::new(config.seed),
            mining: Mining::default(),
            payments: Payments::new(params.clone()),
            mischief: Mischief::default(),
            invariants: Invariants::new(params),
            statistics: Statistics::new(config.observed),
            observer: None,
        };

        for host in 0..config.hosts - config.idle {
            world.start(host);
        }
        world
    }

    pub fn schedule(&mut self, millis: u64, event: Event) {
        self.timeline.push_after_millis(millis, Next::Planned(Box::new(event)));
    }

    pub fn run(&mut self, millis: u64) {
        let end = self.now().plus_millis(millis);
        while self.step(end) {}
    }

    /// Lets the next event happen, if it is due by `end`. Otherwise time passes until then.
    fn step(&mut self, end: VirtualTime) -> bool {
        let Some(next) = self.timeline.advance(end) else {
            return false;
        };

        // A tick counts itself if it is still wanted.
        if !matches!(next, Next::Tick { .. }) {
            self.statistics.note_step();
        }

        self.prefetch_receivers();
        self.handle(next);
        true
    }

    /// Gives an event to the nodes that it concerns. Each node gets it in a turn: [`World::with_node`].
    fn handle(&mut self, next: Next) {
        match next {
            Next::Arrive { to, packet } => self.arrive(to, packet),
            Next::Open(end) => self.open(end),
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

    /// A turn: calls a host's node, and does what must follow every call. `None` if the node does not run.
    fn with_node<R>(&mut self, host: usize, action: impl FnOnce(&mut Node, Timestamp) -> R) -> Option<R> {
        let now = self.host_time(host);
        let result = action(self.hosts.get_mut(host)?.node_mut()?, now);

        self.finish_turn(host);
        Some(result)
    }

    /// Carries out a node's outputs in order, checks its chain, and schedules its next tick.
    fn finish_turn(&mut self, host: usize) {
        while let Some(output) = self.hosts[host].node_mut().and_then(Node::poll_output) {
            self.carry_out(host, output);
            if self.hosts[host].dies_after_output() {
                self.kill(host);
            }
        }

        if let Some(work_before) = self.hosts[host].take_work_change()
            && let Some(node) = self.hosts[host].node()
        {
            self.invariants.check_new_tip(host, node.chain(), work_before);
        }

        if let Some(due) = self.hosts[host].plan_tick(self.timeline.now()) {
            self.timeline.push(due, Next::Tick { host: short(host) });
        }
    }

    /// Reads from the nodes to which a message is about to be delivered, and does nothing with it: the point is that
    /// the processor fetches them. Among thousands of nodes each message finds its own far away in memory. Reads that
    /// do not depend on each other wait for it together, while messages would wait one after the other. (With 2,000
    /// nodes a run takes 2 % less CPU time, with 6,000 about 4 %. Looking further ahead gains nothing more.)
    fn prefetch_receivers(&mut self) {
        let mut ready = 0;
        for next in self.timeline.upcoming() {
            if let Next::Arrive { to, .. } = next
                && let Some(host) = self.transport.host_at(*to)
                && let Some(node) = self.hosts[host].node()
            {
                ready += usize::from(node.is_ready(to.peer_id()));
            }
        }
        std::hint::black_box(ready);
    }

    /// Adds news for the player, if there is one.
    pub(crate) fn tell(&mut self, what: What) {
        if let Some(observer) = &mut self.observer {
            observer.add_news(self.timeline.now(), what);
        }
    }
}

// What a world shows.
impl World {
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

    pub(crate) fn host_time(&self, host: usize) -> Timestamp {
        self.hosts.get(host).map_or_else(start_time, |machine| machine.read_clock(self.now()))
    }
}
