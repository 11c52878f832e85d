//! A world of six regions: thousands of nodes that are distributed and linked as Bitcoin's, with lines as fast and
//! blocks as large. The simulator SimBlock (Aoki and others 2019) has the same world with simplified nodes, so both can
//! be compared. Here every node is a real one.

use tally_primitives::random::Random;

use crate::events::{LogHash, VirtualTime};
use crate::network::address::MAX_HOSTS;
use crate::network::{Link, Network, out_degree};
use crate::play::Refusal;
use crate::play::settings::within;
use crate::world::{Miner, World, WorldConfig};

/// Bytes that a block and a compact block count for on a line: the means of Bitcoin's network, as in SimBlock.
const BLOCK_BYTES: usize = 535_000;
const COMPACT_BYTES: usize = 18_000;

/// Until all connections are open.
const WARM_UP_MS: u64 = 10_000;

/// Time for the last block to reach all nodes.
const LAST_MS: u64 = 20_000;

/// A day.
const MAX_SPACING_MS: u64 = 86_400_000;

const MAX_BLOCKS: u64 = 1_000_000;

#[derive(Clone, Copy, Debug)]
pub struct Globe {
    pub seed: u64,
    pub nodes: usize,
    /// The run lasts this many spacings, so there are about that many blocks.
    pub blocks: u64,
    pub spacing_ms: u64,
    /// How often nodes ping each other. `None` for the nodes' default.
    pub ping_interval_ms: Option<u64>,
    /// Whether nodes exchange addresses.
    pub gossip: bool,
    /// Whether to measure how long blocks take to half and nine tenths of the nodes. It takes memory.
    pub measures_propagation: bool,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct GlobeReport {
    pub links: usize,
    /// The number of events: [`World::steps`].
    pub steps: u64,
    pub messages: u64,
    pub blocks: u64,
    /// The greatest height at the end.
    pub height: u32,
    /// Nodes that are not at that height.
    pub behind: usize,
    pub virtual_ms: u64,
    /// Mean time until half of the nodes have a block, or 0 if not measured.
    pub half_ms: u64,
    /// The same for nine tenths.
    pub ninety_ms: u64,
    pub log_hash: LogHash,
    pub violations: usize,
}

impl Globe {
    pub fn check(&self) -> Result<(), Refusal> {
        within("range.nodes", self.nodes as u64, 1, MAX_HOSTS as u64)?;
        // Without time between blocks, virtual time would stand still.
        within("range.milliseconds", self.spacing_ms, 1, MAX_SPACING_MS)?;
        within("range.blocks", self.blocks, 0, MAX_BLOCKS)
    }

    /// # Panics
    /// If [`Globe::check`] refuses a setting.
    pub fn run(self) -> GlobeReport {
        self.check().unwrap_or_else(|refusal| panic!("{refusal}"));
        let mut random = Random::new(self.seed);
        let links = links(self.nodes, &mut random);
        let link_count = links.len();
        let network = Network {
            min_block_bytes: BLOCK_BYTES,
            min_compact_bytes: COMPACT_BYTES,
            ..Network::world(self.nodes, &mut random)
        };
        let mut world = World::new(WorldConfig {
            ping_interval_ms: self.ping_interval_ms,
            gossip: self.gossip,
            observed: self.measures_propagation,
            ..WorldConfig::new(self.seed, self.nodes, links, network)
        });
        world.run(WARM_UP_MS);
        world.start_mining(Miner::equal(self.nodes, self.spacing_ms));
        world.run(self.blocks * self.spacing_ms);
        world.stop_mining();
        world.run(LAST_MS);
        let heights = || world.hosts().iter().filter_map(|host| Some(host.node()?.chain().tip().height.get()));
        let height = heights().max().unwrap_or(0);
        let behind = heights().filter(|other| *other != height).count();
        let (half_ms, ninety_ms) = propagation(&world, self.nodes);
        GlobeReport {
            links: link_count,
            steps: world.steps(),
            messages: world.messages().all(),
            blocks: world.blocks_mined(),
            height,
            behind,
            virtual_ms: world.now().as_millis(),
            half_ms,
            ninety_ms,
            violations: world.violations().len(),
            log_hash: world.log().hash(),
        }
    }
}

/// Each node calls random others, as many as Bitcoin's nodes do.
fn links(nodes: usize, random: &mut Random) -> Vec<Link> {
    let mut links = Vec::new();
    for node in 0..nodes {
        let mut called = Vec::new();
        let wanted = out_degree(random).min(nodes.saturating_sub(1));
        while called.len() < wanted {
            let other = random.index(nodes);
            if other != node && !called.contains(&other) {
                called.push(other);
                links.push((node, other));
            }
        }
    }
    links
}

/// Mean times from the first node that had a block as its tip until half and nine tenths of the nodes had it.
fn propagation(world: &World, nodes: usize) -> (u64, u64) {
    let mut by_block = std::collections::BTreeMap::<_, Vec<VirtualTime>>::new();
    for seen in world.observations().iter().flat_map(|seen| &seen.tips) {
        by_block.entry(seen.what.0).or_default().push(seen.at);
    }
    let mut sums = (0, 0);
    let mut whole = 0;
    for times in by_block.values() {
        let (half, ninety) = (times.get(nodes / 2), times.get(nodes * 9 / 10));
        if let (Some(first), Some(half), Some(ninety)) = (times.first(), half, ninety) {
            whole += 1;
            sums.0 += half.micros_since(*first) / 1_000;
            sums.1 += ninety.micros_since(*first) / 1_000;
        }
    }
    let mean = |sum: u64| sum.checked_div(whole).unwrap_or(0);
    (mean(sums.0), mean(sums.1))
}
