//! What does it cost to spread a payment to every node, and how long does it take?
//!
//! In a network of N nodes and E links, flooding sends the payment 2E − N + 1 times: in both directions over every
//! link, but only once over the N − 1 links by which nodes first heard of it. Tallystick's nodes announce a hash
//! instead, and send the payment to peers that ask for it. Each of the other N − 1 nodes asks once. With the same delay
//! D on every link a flood advances a hop in D, and announcement, request and payment take 3 D.
//!
//! Experiment: one payment in a random network, by a simulated [`flood`] and by real nodes.
//! Measured: messages, and the time until half and nine tenths of the nodes have it. These are identities and not
//! averages, so every single run must match exactly.

use std::collections::VecDeque;

use tally_node_core::testing;
use tally_sim::events::{EventQueue, VirtualTime};
use tally_sim::network::{Link, Network, Topology, neighbours};
use tally_sim::world::{World, WorldConfig};
use tally_wire::MessageKind;

use crate::lab::{About, Axis, Lab, Row, Run, Series, mean_of};

pub const SIZES: [usize; 5] = [10, 30, 100, 300, 1_000];

/// Links beyond those of a tree, for each node. With them nodes have eight neighbours in the mean.
const EXTRA_LINKS_PER_NODE: usize = 3;

/// One way.
const DELAY_MS: u64 = 50;

/// Until all connections are open.
const WARM_UP_MS: u64 = 2_000;

/// Long enough for a payment to reach every node.
const RUN_MS: u64 = 10_000;

/// Announcement, request, payment.
const TRIPS: u64 = 3;

pub struct Gossip;

/// What one payment cost, flooded and announced.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Sample {
    nodes: u64,
    links: u64,
    flood_messages: u64,
    /// How often nodes sent the payment itself.
    bodies: u64,
    announcements: u64,
    flood_ms: Reach,
    inventory_ms: Reach,
    hops: Reach,
}

/// How far half and nine tenths of the nodes are, in hops or in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Reach {
    half: u64,
    ninety: u64,
}

impl Reach {
    fn of(mut distances: Vec<u64>, nodes: usize) -> Reach {
        distances.sort_unstable();
        let unreached = u64::MAX / 1_000_000;
        let at = |percent: usize| distances.get((nodes * percent).div_ceil(100).saturating_sub(1));
        Reach { half: at(50).copied().unwrap_or(unreached), ninety: at(90).copied().unwrap_or(unreached) }
    }

    fn times(self, factor: u64) -> Reach {
        Reach { half: self.half * factor, ninety: self.ninety * factor }
    }
}

impl Sample {
    fn flood_theory(&self) -> u64 {
        2 * self.links + 1 - self.nodes
    }

    fn matches_theory(&self) -> bool {
        self.flood_messages == self.flood_theory()
            && self.bodies == self.nodes - 1
            && (self.links..=self.flood_theory()).contains(&self.announcements)
            && self.flood_ms == self.hops.times(DELAY_MS)
            && self.inventory_ms == self.hops.times(TRIPS * DELAY_MS)
    }
}

impl Lab for Gossip {
    type Point = usize;
    type Sample = Sample;

    const ABOUT: About = About {
        lab: "gossip",
        parameter: "nodes",
        quantity: "times that a flooded payment is sent",
        rule: "in every single run, messages, bodies and times are exactly as the theory says, and announcements are within its bounds",
        title: "What it costs to reach every node",
        x: Axis::logarithmic("nodes"),
        y: Axis::logarithmic("payments sent"),
    };

    fn experiment(&self, nodes: &usize, run: Run) -> Sample {
        let nodes = *nodes;
        let mut random = run.random();
        let links = Topology::Random { extra_links: EXTRA_LINKS_PER_NODE * nodes }.links(nodes, &mut random);
        let from = random.index(nodes);
        let flood = flood(nodes, &links, from, DELAY_MS);
        let flood_times = flood.reached.iter().flatten().map(|at| at.as_millis()).collect();
        let hops = distances(nodes, &links, from);

        let config = WorldConfig::new(run.seed, nodes, links.clone(), Network::constant(DELAY_MS));
        let mut world = World::new(WorldConfig { observed: true, ..config });
        world.run(WARM_UP_MS);
        let (before, start) = (world.messages().clone(), world.now());
        let params = world.params().clone();
        world.submit(from, testing::pay_on(&params, &testing::allocations(&params)[0], 5_000));
        world.run(RUN_MS);
        let sent = |kind| world.messages().of(kind) - before.of(kind);
        let seen = world.observations().into_iter().flat_map(|seen| &seen.transactions);
        let times = seen.map(|seen| seen.at.micros_since(start) / 1_000).collect();
        Sample {
            nodes: nodes as u64,
            links: links.len() as u64,
            flood_messages: flood.messages,
            bodies: sent(MessageKind::Transaction),
            announcements: sent(MessageKind::Inventory),
            flood_ms: Reach::of(flood_times, nodes),
            inventory_ms: Reach::of(times, nodes),
            hops: Reach::of(hops, nodes),
        }
    }

    fn row(&self, nodes: &usize, samples: &[Sample]) -> Row {
        let mean = |figure: fn(&Sample) -> u64| mean_of(samples, |sample| figure(sample) as f64);
        let measured = mean(|sample| sample.flood_messages);
        let pass = samples.iter().all(Sample::matches_theory);
        Row::exact(*nodes as f64, measured, mean(Sample::flood_theory), pass).with([
            ("links", mean(|sample| sample.links)),
            ("flood_theory", mean(Sample::flood_theory)),
            ("bodies", mean(|sample| sample.bodies)),
            ("bodies_theory", mean(|sample| sample.nodes - 1)),
            ("announcements", mean(|sample| sample.announcements)),
            ("flood_half_ms", mean(|sample| sample.flood_ms.half)),
            ("flood_ninety_ms", mean(|sample| sample.flood_ms.ninety)),
            ("half_ms", mean(|sample| sample.inventory_ms.half)),
            ("half_ms_theory", mean(|sample| sample.hops.half * TRIPS * DELAY_MS)),
            ("ninety_ms", mean(|sample| sample.inventory_ms.ninety)),
            ("ninety_ms_theory", mean(|sample| sample.hops.ninety * TRIPS * DELAY_MS)),
        ])
    }

    fn series(&self, rows: &[Row], _: &[Sample]) -> Vec<Series> {
        vec![
            Series { name: "flooding: payments sent", ..Series::measured(rows) },
            Series::more(rows, "flood_theory", "2E − N + 1", true),
            Series::more(rows, "bodies", "by inventory: payments sent", false),
            Series::more(rows, "bodies_theory", "N − 1", true),
        ]
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flood {
    pub messages: u64,
    /// When each host had it. `None` for hosts that it never reached.
    pub reached: Vec<Option<VirtualTime>>,
}

/// A network that floods: every host sends what is new, whole, to all neighbours except the one that it came from.
/// Tallystick's nodes do not do this. It is here for comparison.
pub fn flood(hosts: usize, links: &[Link], from: usize, delay_ms: u64) -> Flood {
    let neighbours = neighbours(hosts, links);
    let mut flood = Flood { messages: 0, reached: vec![None; hosts] };
    let mut queue = EventQueue::default();
    queue.push(VirtualTime::ZERO, (from, None));
    while let Some((now, (host, sender))) = queue.pop_until(VirtualTime::from_micros(u64::MAX)) {
        if flood.reached[host].is_some() {
            continue;
        }
        flood.reached[host] = Some(now);
        for neighbour in neighbours[host].iter().filter(|neighbour| Some(**neighbour) != sender) {
            flood.messages += 1;
            queue.push(now.plus_millis(delay_ms), (*neighbour, Some(host)));
        }
    }
    flood
}

/// How many hops away each node is that can be reached.
fn distances(nodes: usize, links: &[Link], from: usize) -> Vec<u64> {
    let neighbours = neighbours(nodes, links);
    let mut distances = vec![None; nodes];
    distances[from] = Some(0);
    let mut queue = VecDeque::from([(from, 0)]);
    while let Some((node, distance)) = queue.pop_front() {
        for neighbour in &neighbours[node] {
            if distances[*neighbour].is_none() {
                distances[*neighbour] = Some(distance + 1);
                queue.push_back((*neighbour, distance + 1));
            }
        }
    }
    distances.into_iter().flatten().collect()
}
