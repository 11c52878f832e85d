//! The network between hosts: which host calls which, how long messages travel, and what delays or stops them.

pub mod address;
pub mod connection;
pub mod regions;

use std::collections::{BTreeMap, BTreeSet};

use tally_node_core::input::Random;
use tally_wire::Message;

use crate::events::VirtualTime;
use crate::network::regions::Region;

/// How long a message travels between hosts, one way.
#[derive(Clone, Debug)]
pub enum Latency {
    /// The same between all hosts.
    Constant { millis: u64 },
    /// For each link, by the lower host and the higher one.
    ByLink { millis: BTreeMap<(usize, usize), u64>, otherwise: u64 },
    /// By the region of each host.
    Regions { of: Vec<Region> },
}

#[derive(Clone, Debug)]
pub struct Network {
    pub latency: Latency,
    /// The mean of a random, exponentially distributed delay that each message has in addition, in percent of the
    /// latency.
    pub jitter_percent: u64,
    /// Lost packets, out of a million.
    pub loss: u64,
    /// The line of each host. Without lines, sending takes no time.
    pub lines: Option<Vec<Bandwidth>>,
    /// Shorter blocks take the time of this many bytes: the blocks of a simulation are nearly empty, those of a real
    /// network are not.
    pub min_block_bytes: usize,
    /// The same for a compact block.
    pub min_compact_bytes: usize,
}

impl Latency {
    pub fn random(links: &[Link], low_ms: u64, high_ms: u64, random: &mut Random) -> Latency {
        let millis = links.iter().map(|(a, b)| ((*a.min(b), *a.max(b)), random.between(low_ms, high_ms))).collect();
        Latency::ByLink { millis, otherwise: high_ms }
    }

    pub fn between(&self, a: usize, b: usize) -> u64 {
        match self {
            Latency::Constant { millis } => *millis,
            Latency::ByLink { millis, otherwise } => *millis.get(&(a.min(b), a.max(b))).unwrap_or(otherwise),
            Latency::Regions { of } => match (of.get(a), of.get(b)) {
                (Some(a), Some(b)) => a.latency_ms(*b),
                _ => 0,
            },
        }
    }
}

impl Network {
    /// Every message takes the same time, and nothing else happens to it.
    pub fn constant(millis: u64) -> Network {
        Network::with(Latency::Constant { millis })
    }

    pub fn with(latency: Latency) -> Network {
        Network { latency, jitter_percent: 0, loss: 0, lines: None, min_block_bytes: 0, min_compact_bytes: 0 }
    }

    /// Hosts all over the world, distributed as Bitcoin's, with the latencies and lines of their regions.
    pub fn world(hosts: usize, random: &mut Random) -> Network {
        let of: Vec<Region> = (0..hosts).map(|_| Region::random(random)).collect();
        let lines = of.iter().map(|region| region.bandwidth()).collect();
        Network { lines: Some(lines), ..Network::with(Latency::Regions { of }) }
    }
}

/// A network in use, with the state of its lines.
#[derive(Debug)]
pub(crate) struct Transit {
    network: Network,
    lines: Vec<AccessLink>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Journey {
    pub from: usize,
    pub to: usize,
    pub one_way_micros: u64,
    pub bytes: usize,
}

impl Transit {
    pub fn new(network: Network) -> Transit {
        let lines = network.lines.iter().flatten().map(|bandwidth| AccessLink::new(*bandwidth)).collect();
        Transit { network, lines }
    }

    pub fn network(&self) -> &Network {
        &self.network
    }

    /// The bytes that a message counts for on a line, given its real length.
    pub fn bytes_of(&self, message: &Message, bytes: usize) -> usize {
        match message {
            Message::Block(_) => bytes.max(self.network.min_block_bytes),
            Message::CompactBlock(_) => bytes.max(self.network.min_compact_bytes),
            _ => bytes,
        }
    }

    /// Whether the length of messages matters.
    pub fn counts_bytes(&self) -> bool {
        !self.lines.is_empty() || self.network.loss > 0
    }

    pub fn arrival(&mut self, now: VirtualTime, journey: Journey, random: &mut Random) -> VirtualTime {
        let Journey { from, to, one_way_micros, bytes } = journey;
        let mut travels = one_way_micros;
        if self.network.jitter_percent > 0 {
            travels += random.exponential(one_way_micros * self.network.jitter_percent / 100);
        }
        travels += delay_micros(bytes, one_way_micros, self.network.loss, random);
        let left = self.lines.get_mut(from).map_or(now, |line| line.send(now, bytes));
        let last = left.plus_micros(travels);
        match self.lines.get_mut(to) {
            Some(line) => line.receive(now.plus_micros(travels), last, bytes),
            None => last,
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topology {
    /// Each host calls the one before it.
    Line,
    /// A line whose ends are joined.
    Ring,
    /// All call the first.
    Star,
    /// A random tree and further random links.
    Random { extra_links: usize },
}

/// A link between two hosts. The first calls the second.
pub type Link = (usize, usize);

impl Topology {
    /// The links between `hosts` hosts. With every shape the network is connected.
    pub fn links(self, hosts: usize, random: &mut Random) -> Vec<Link> {
        let mut links: BTreeSet<Link> = BTreeSet::new();
        for host in 1..hosts {
            let other = match self {
                Topology::Line | Topology::Ring => host - 1,
                Topology::Star => 0,
                Topology::Random { .. } => random.index(host),
            };
            links.insert((host, other));
        }
        match self {
            Topology::Ring if hosts > 2 => {
                links.insert((0, hosts - 1));
            }
            Topology::Random { extra_links } => {
                for _ in 0..extra_links {
                    let (a, b) = (random.index(hosts), random.index(hosts));
                    if a != b && !links.contains(&(b, a)) {
                        links.insert((a, b));
                    }
                }
            }
            _ => {}
        }
        links.into_iter().collect()
    }
}

pub fn all_linked(hosts: usize) -> Vec<Link> {
    (1..hosts).flat_map(|host| (0..host).map(move |other| (host, other))).collect()
}

pub fn neighbours(hosts: usize, links: &[Link]) -> Vec<Vec<usize>> {
    let mut neighbours = vec![Vec::new(); hosts];
    for (a, b) in links {
        neighbours[*a].push(*b);
        neighbours[*b].push(*a);
    }
    neighbours
}

/// How many of 10,000 nodes call at most 1, 2, 3 … others: Bitcoin's in 2015 (A. Miller and others, "Discovering
/// Bitcoin's Public Topology and Influential Nodes"), as in the simulator SimBlock.
const OUT_DEGREES: [u64; 20] = [
    250, 500, 750, 1_000, 2_000, 3_000, 4_000, 5_000, 6_000, 7_000, 8_000, 8_500, 9_000, 9_500, 9_700, 9_700, 9_800,
    9_900, 9_950, 10_000,
];

pub fn out_degree(random: &mut Random) -> usize {
    let number = random.below(10_000);
    OUT_DEGREES.iter().take_while(|most| **most <= number).count() + 1
}

/// Bytes of a message that fit into one packet: Ethernet's 1,500 without the headers of IP and TCP with time stamps.
pub const SEGMENT_BYTES: usize = 1_448;

const MICROS_PER_SECOND: u64 = 1_000_000;

/// A host's line, in bits a second.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bandwidth {
    pub up_bits: u64,
    pub down_bits: u64,
}

/// A host's line up and its line down, and until when they are busy.
///
/// Long messages wait for them, in the order in which they are sent. A message that fits into one packet takes only its
/// own time, since lines interleave the packets of different connections. Up and down overlap: the receiver's line is
/// already busy while the sender's still is.
#[derive(Clone, Copy, Debug)]
pub(crate) struct AccessLink {
    bandwidth: Bandwidth,
    up_free: VirtualTime,
    down_free: VirtualTime,
}

impl AccessLink {
    pub fn new(bandwidth: Bandwidth) -> AccessLink {
        AccessLink { bandwidth, up_free: VirtualTime::ZERO, down_free: VirtualTime::ZERO }
    }

    /// When the last bit of a message leaves that is sent now.
    pub fn send(&mut self, now: VirtualTime, bytes: usize) -> VirtualTime {
        let takes = micros(bytes, self.bandwidth.up_bits);
        occupy(&mut self.up_free, now, takes, bytes)
    }

    /// When the last bit of a message has arrived, if the first arrives at `first` and the last not before `last`.
    pub fn receive(&mut self, first: VirtualTime, last: VirtualTime, bytes: usize) -> VirtualTime {
        let takes = micros(bytes, self.bandwidth.down_bits);
        occupy(&mut self.down_free, first, takes, bytes).max(last)
    }
}

/// Keeps a line busy from `from` on, after the messages that wait already. Short messages do not wait, and no other
/// message waits for them.
fn occupy(free: &mut VirtualTime, from: VirtualTime, takes: u64, bytes: usize) -> VirtualTime {
    if bytes <= SEGMENT_BYTES {
        return from.plus_micros(takes);
    }
    *free = from.max(*free).plus_micros(takes);
    *free
}

fn micros(bytes: usize, bits_per_second: u64) -> u64 {
    (bytes as u64).saturating_mul(8 * MICROS_PER_SECOND) / bits_per_second.max(1)
}

/// Segments of a message from which on the receiver's repeated acknowledgements cause a fast retransmission (RFC 5681).
const FAST_RETRANSMIT_SEGMENTS: usize = 4;

/// The least time that a sender waits for an acknowledgement before it sends again: as Linux does (RFC 6298 has a
/// second).
const MIN_TIMEOUT_MICROS: u64 = 200_000;

/// The same packet is lost at most this often. After more losses TCP would end the connection.
const MAX_LOSSES: u32 = 6;

const MILLION: u64 = 1_000_000;

/// The delay that losses add to a message. Peers talk over TCP, which sends a lost packet again, so a loss is a delay
/// and never a gap. For the same reason nothing arrives twice or out of order on one connection. Between connections
/// everything may. `loss` counts lost packets out of a million. A packet without bytes of its own is never lost: it is
/// a further piece of a frame, which travels with the first.
fn delay_micros(bytes: usize, one_way_micros: u64, loss: u64, random: &mut Random) -> u64 {
    let segments = bytes.div_ceil(SEGMENT_BYTES);
    if loss == 0 || segments == 0 || !random.chance(any_of(segments, loss), MILLION) {
        return 0;
    }
    let round_trip = 2 * one_way_micros;
    let mut timeout = MIN_TIMEOUT_MICROS.max(2 * round_trip);
    // The receiver notices a gap in a long message within a round trip. At a message's end only a time-out helps.
    let mut delay = if segments >= FAST_RETRANSMIT_SEGMENTS { round_trip } else { timeout };
    for _ in 1..MAX_LOSSES {
        if !random.chance(loss, MILLION) {
            break;
        }
        timeout *= 2;
        delay += timeout;
    }
    delay
}

/// The probability that one of these packets is lost, out of a million.
fn any_of(segments: usize, loss: u64) -> u64 {
    let kept = MILLION - loss.min(MILLION);
    let mut all_kept = MILLION;
    let (mut square, mut left) = (kept, segments);
    // kept ^ segments by repeated squaring, in whole millionths: the same on every machine.
    while left > 0 {
        if left % 2 == 1 {
            all_kept = all_kept * square / MILLION;
        }
        square = square * square / MILLION;
        left /= 2;
    }
    MILLION - all_kept
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartitionKind {
    Break,
    /// Packets are held, and go on when the partition heals. The nodes may have closed the connection by then.
    Stall,
}

#[derive(Clone, Debug)]
pub struct Partition {
    pub second_part: Vec<usize>,
    pub kind: PartitionKind,
}

impl Partition {
    pub fn separates(&self, a: usize, b: usize) -> bool {
        self.second_part.contains(&a) != self.second_part.contains(&b)
    }
}
