//! How likely does an attacker control all outbound peers of a node: an eclipse attack?
//!
//! A node that talks only to the attacker sees only the chain and the payments that the attacker shows. The attacker
//! owns a share f of the N addresses that the node has heard of, and everybody who is called answers. A node without
//! defences draws its eight peers evenly from all addresses (without putting back), so all of them are hostile with the
//! probability
//!
//! Π (f N − i) / (N − i) for i from 0 to 7, which is nearly f⁸
//!
//! The defences use what an attacker cannot buy cheaply. Addresses that one party owns lie in a few networks and come
//! from one source, while each honest address lies in its own network and comes from somebody else. No two peers may be
//! of one network, so an attacker with fewer networks than a node has peers never succeeds, whatever f is. In addition
//! the address book sorts addresses into buckets by source and network, and draws a bucket first, which makes the
//! attacker's addresses rare.
//!
//! Experiment: one real node without the defences and one with them, each in a world where every call is answered.
//! Measured: how often all peers are hostile.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::node::discovery::buckets::EclipseDefences;
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::limits::{CALL_PACE_MS, OUTBOUND_PEERS};
use tally_node_core::node::peers::peer::{Direction, PeerId};
use tally_node_core::node::{Node, NodeConfig, Output};
use tally_node_core::testing;
use tally_primitives::pow::Work;
use tally_primitives::random::Random;
use tally_primitives::units::{Height, Timestamp};
use tally_wire::{Message, Services, Version};

use crate::lab::{About, Axis, Lab, Row, Run, Series, Share, Uncertain, mean_of};

/// Addresses that the node has heard of.
const ADDRESSES: usize = 400;

/// Networks in which the attacker has addresses.
const HOSTILE_NETWORKS: usize = 4;

/// Hostile addresses, in percent.
pub const PERCENTS: [usize; 6] = [50, 60, 70, 80, 90, 95];

/// Enough for many more calls than a node has slots.
const PATIENCE_MS: u64 = 50 * CALL_PACE_MS;

pub struct Eclipse;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HostilePeers {
    without_defences: usize,
    defended: usize,
}

/// The probability that all of some peers are hostile, drawn without putting back.
pub fn all_hostile(share: f64, addresses: usize, peers: usize) -> f64 {
    let hostile = (share * addresses as f64).round();
    let drawn = |number: usize| (hostile - number as f64).max(0.0) / (addresses - number) as f64;
    (0..peers).map(drawn).product()
}

impl Lab for Eclipse {
    type Point = usize;
    type Sample = HostilePeers;

    const ABOUT: About = About {
        lab: "eclipse",
        parameter: "hostile_share",
        quantity: "chance that all outbound peers are hostile, without the defences",
        rule: "theory within the 99.9 % interval (Wilson's, over independent nodes), and no defended node eclipsed",
        title: "Nodes with hostile peers only",
        x: Axis::linear("share of hostile addresses"),
        y: Axis::linear("chance that all peers are hostile"),
    };

    fn experiment(&self, percent: &usize, run: Run) -> HostilePeers {
        let hostile = ADDRESSES * percent / 100;
        HostilePeers {
            without_defences: hostile_peers(run, hostile, EclipseDefences::NONE),
            defended: hostile_peers(run, hostile, EclipseDefences::ALL),
        }
    }

    fn row(&self, percent: &usize, samples: &[HostilePeers]) -> Row {
        let share = *percent as f64 / 100.0;
        let open = Share::over(samples, |peers| peers.without_defences == OUTBOUND_PEERS);
        let defended = Share::over(samples, |peers| peers.defended == OUTBOUND_PEERS);
        let theory = all_hostile(share, ADDRESSES, OUTBOUND_PEERS);
        Row::new(share, &open, theory, open.allows(theory) && defended.hits == 0).with([
            ("f^8", share.powi(8)),
            ("defended", defended.value()),
            ("hostile_peers", mean_of(samples, |peers| peers.without_defences as f64)),
            ("hostile_peers_defended", mean_of(samples, |peers| peers.defended as f64)),
        ])
    }

    fn series(&self, rows: &[Row], _: &[HostilePeers]) -> Vec<Series> {
        let theory = |share| all_hostile(share, ADDRESSES, OUTBOUND_PEERS);
        vec![
            Series::measured(rows),
            Series::curve("theory", Self::ABOUT.x, 0.4, 1.0, theory),
            Series::more(rows, "defended", "with the defences", false),
        ]
    }
}

/// Lets a node find its peers, and counts the hostile ones.
fn hostile_peers(run: Run, hostile: usize, defences: EclipseDefences) -> usize {
    let mut random = run.random();
    let finding = FindingConfig { full_peers: OUTBOUND_PEERS, defences, ..FindingConfig::default() };
    let config = NodeConfig { finding, ..NodeConfig::default() };
    let now = testing::now();
    let store = MemoryStore::new();
    let Ok(node) = Node::new(config, testing::params(), Box::new(store.clone()), random.next_u64(), now) else {
        return 0;
    };
    let mut bench = Bench { node, store, now, next_peer: 0, peers: BTreeSet::new() };
    bench.pump();
    for number in shuffled(ADDRESSES, &mut random) {
        let source = if number < hostile { "the attacker".to_owned() } else { format!("teller {number}") };
        bench.node.handle_seed(now, &source, &[address(number, hostile)]);
        bench.pump();
    }
    bench.let_call(now.saturating_add_millis(PATIENCE_MS));
    let is_hostile = |peer: &&SocketAddr| (0..hostile).any(|number| address(number, hostile) == **peer);
    bench.peers.iter().filter(is_hostile).count()
}

/// Hostile addresses come first and share a few networks. Each of the others has its own.
fn address(number: usize, hostile: usize) -> SocketAddr {
    let byte = |number: usize| u8::try_from(number % 256).unwrap_or(0);
    let port = 9_740;
    if number < hostile {
        let (network, host) = (number % HOSTILE_NETWORKS, number / HOSTILE_NETWORKS);
        SocketAddr::from(([60 + byte(network), 1, byte(host / 250), 1 + byte(host % 250)], port))
    } else {
        SocketAddr::from(([80 + byte(number / 256), byte(number), 1, 1], port))
    }
}

fn shuffled(count: usize, random: &mut Random) -> Vec<usize> {
    let mut order: Vec<usize> = (0..count).collect();
    for place in (1..count).rev() {
        order.swap(place, random.index(place + 1));
    }
    order
}

/// A node whose calls are all answered at once.
struct Bench {
    node: Node,
    store: MemoryStore,
    now: Timestamp,
    next_peer: u64,
    /// The addresses that the node has called.
    peers: BTreeSet<SocketAddr>,
}

impl Bench {
    /// Lets the node call until it has all peers that it wants.
    fn let_call(&mut self, end: Timestamp) {
        while self.peers.len() < OUTBOUND_PEERS
            && let Some(at) = self.node.next_timeout().filter(|at| *at <= end)
        {
            self.now = self.now.max(at);
            self.node.tick(self.now);
            self.pump();
        }
    }

    fn pump(&mut self) {
        while let Some(output) = self.node.poll_output() {
            match output {
                Output::Dial { target } => target.ip().into_iter().for_each(|address| self.answer(address)),
                // A store in memory refuses nothing that a node makes of genesis.
                Output::Commit(changes) => drop(self.store.apply(*changes)),
                _ => {}
            }
        }
    }

    fn answer(&mut self, address: SocketAddr) {
        self.next_peer += 1;
        let id = PeerId(self.next_peer);
        self.peers.insert(address);
        self.node.handle_peer_connected(self.now, id, address, Direction::Outbound);
        let version = Version {
            protocol: 1,
            services: Services::FULL_CHAIN,
            genesis: self.node.chain().genesis_hash(),
            time: self.now,
            nonce: u64::MAX - self.next_peer,
            user_agent: "somebody".to_owned(),
            listen_port: address.port(),
            height: Height::GENESIS,
            chain_work: Work::ZERO,
        };
        self.node.handle_message(self.now, id, Message::Version(Box::new(version)));
        self.node.handle_message(self.now, id, Message::VersionAck);
    }
}
