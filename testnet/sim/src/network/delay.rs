//! How long a message travels: latency, jitter, and the time that bandwidth and packet loss add.

use std::collections::BTreeMap;

use tally_primitives::random::Random;
use tally_wire::Message;

use crate::events::VirtualTime;
use crate::network::bandwidth::{AccessLink, Bandwidth};
use crate::network::loss_as_delay::delay_micros;
use crate::network::regions::Region;
use crate::network::topology::Link;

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
