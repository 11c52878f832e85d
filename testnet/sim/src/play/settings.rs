//! What a world is made of, with the limits of each setting.

use serde::{Deserialize, Serialize};
use serde_json::json;
use tally_primitives::random::Random;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology;

use crate::network::Link;

/// The most nodes of a world. The attackers' nodes come on top.
pub const MAX_NODES: usize = 500;

/// The most people of a world, the miner not counted.
pub const MAX_PEOPLE: usize = NAMES.len();

/// The share of the hash rate that a node has unless told otherwise. So 200 doubles it, and 50 halves it.
pub const USUAL_SHARE: u32 = 100;

/// A node's greatest share of the hash rate.
pub const MAX_SHARE: u32 = 10_000;

const MAX_SPACING_SECONDS: u32 = 3_600;
const MAX_HALF_LIFE_BLOCKS: u32 = 200;
const MAX_DELAY_MS: u32 = 10_000;
const MAX_PAYMENTS_A_MINUTE: u32 = 600;

/// The people, in order. The first one attacks, and the second one is the merchant.
pub(super) const NAMES: [&str; 8] = ["alice", "bob", "carol", "dave", "erin", "frank", "grace", "heidi"];

/// How long a message travels between two nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Delay {
    /// The same between all nodes.
    Constant { ms: u32 },
    /// Nodes all over the world, with the distances and the lines of their regions.
    Regions,
}

/// The settings of a world. Everything else follows from them and from what the user does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Settings {
    pub seed: u32,
    /// 1 to [`MAX_NODES`].
    pub nodes: usize,
    /// Seconds between blocks that the difficulty aims at, 1 to 3,600.
    pub spacing_seconds: u32,
    /// How fast the difficulty follows the hash rate: its error halves in the time of this many blocks, 4 to 200. With
    /// 0 it stays as it is.
    pub half_life_blocks: u32,
    pub delay: Delay,
    /// Random payments between people, up to 600.
    pub payments_a_minute: u32,
    /// 2 to [`MAX_PEOPLE`].
    pub people: usize,
    /// The hash rate of each node, as a number without a unit up to [`MAX_SHARE`]. Empty: [`USUAL_SHARE`] for all. At
    /// the start all nodes together find a block in each spacing.
    pub shares: Vec<u32>,
    /// How many nodes, the last ones, lack the newest rules. `None`: the network has no new rules.
    pub old_rules: Option<usize>,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            seed: 1,
            nodes: 10,
            spacing_seconds: 10,
            half_life_blocks: 30,
            delay: Delay::Constant { ms: 100 },
            payments_a_minute: 12,
            people: 4,
            shares: Vec::new(),
            old_rules: None,
        }
    }
}

impl Settings {
    pub fn check(&self) -> Result<(), Refusal> {
        within("range.nodes", self.nodes as u64, 1, MAX_NODES as u64)?;
        within("range.spacing", self.spacing_seconds.into(), 1, MAX_SPACING_SECONDS.into())?;
        if self.half_life_blocks != 0 {
            within(
                "range.halflife",
                self.half_life_blocks.into(),
                MIN_HALF_LIFE_BLOCKS.into(),
                MAX_HALF_LIFE_BLOCKS.into(),
            )?;
        }
        if let Delay::Constant { ms } = self.delay {
            within("range.delay", ms.into(), 0, MAX_DELAY_MS.into())?;
        }
        within("range.payments", self.payments_a_minute.into(), 0, MAX_PAYMENTS_A_MINUTE.into())?;
        within("range.people", self.people as u64, 2, MAX_PEOPLE as u64)?;
        within("range.old-rules", self.old_rules.unwrap_or(0) as u64, 0, self.nodes as u64)?;
        if !self.shares.is_empty() && self.shares.len() != self.nodes {
            return Err(Refusal::new("refusal.shares", json!({ "shares": self.shares.len(), "nodes": self.nodes })));
        }
        self.shares.iter().try_for_each(|share| within("range.shares", u64::from(*share), 0, MAX_SHARE.into()))
    }

    pub(crate) fn all_shares(&self) -> Vec<u32> {
        if self.shares.is_empty() { vec![USUAL_SHARE; self.nodes] } else { self.shares.clone() }
    }
}

/// A shorter half-life would let the difficulty jump with every block.
const MIN_HALF_LIFE_BLOCKS: u32 = 4;

/// `what` is the key of the number's name.
pub(crate) fn within(what: &'static str, value: u64, low: u64, high: u64) -> Result<(), Refusal> {
    if (low..=high).contains(&value) {
        return Ok(());
    }
    Err(Refusal::new(
        "refusal.range",
        json!({ "what": LocalizedMessage::plain(what), "value": value, "low": low, "high": high }),
    ))
}

/// Up to this many nodes the links are those of a network of real processes. The page can draw them.
pub const DRAWN_NODES: usize = 30;

/// The links between this many nodes, sorted. The first node of each calls the second. In a large network the chords of
/// a [small one](topology::links) would leave long ways, so every node has one to a random other.
pub fn links(nodes: usize, seed: u32) -> Vec<Link> {
    if nodes <= DRAWN_NODES {
        return topology::links(nodes).into_iter().map(|link| (link.from, link.to)).collect();
    }
    let mut random = Random::new(seed.into());
    let ring = (0..nodes).map(|node| (node, (node + 1) % nodes));
    let chords = (0..nodes).map(|node| (node, random.index(nodes)));
    let both = ring.chain(chords).filter(|(a, b)| a != b);
    let mut links: Vec<Link> = both.map(|(a, b)| (a.max(b), a.min(b))).collect();
    links.sort_unstable();
    links.dedup();
    links
}
