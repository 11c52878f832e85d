//! Miners whose hash rates may change at any time.
//!
//! Mining has no memory: every hash succeeds with the same probability, whatever came before. So all miners together
//! *try* at random moments (a Poisson process), as often as they would find blocks at the easiest target. Who tries is
//! drawn by hash rate. With the target of that node's next block, one try in so many succeeds. Each node may have
//! another target, on another branch, and none of this needs to be planned again when a tip moves. If a hash rate
//! changes, the next try is simply drawn anew.
//!
//! The block that is found has real proof of work: see [`World::find_block_on`].

use serde_json::json;
use tally_node_core::chain::Chain;
use tally_node_core::input::Random;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Target;
use tally_testnet_core::refusal::Refusal;

use crate::play::history::doublings;
use crate::play::settings::{Settings, USUAL_SHARE};
use crate::world::World;
use crate::world::news::Alarm;

/// The hash rate may grow to this many times that of the beginning. Blocks then take thousands of real hashes.
const MAX_GROWTH: u64 = 100;

const MICROS: u64 = 1_000_000;
const PERCENT: u64 = 100;

#[derive(Debug)]
pub(super) struct Mining {
    pub shares: Vec<u32>,
    pub speed_percent: u32,
    /// While an attack waits for the lecturer, nobody mines.
    pub is_held: bool,
    /// An attacker's host, and her part of the whole hash rate in percent.
    pub attacker: Option<(usize, u32)>,
    random: Random,
    /// The sum of all shares at which the miners of the network find a block in each spacing.
    usual: u64,
    /// Mean microseconds between two tries at that hash rate.
    try_micros: u64,
    /// The hashes that a try stands for: those of the easiest target.
    try_hashes: u64,
    /// Who tries: hosts, each with the sum of the hash rates up to it.
    miners: Vec<(u64, usize)>,
    /// Mean microseconds between two tries now. `None` while nobody mines.
    pause_micros: Option<u64>,
    /// Counts the changes of hash rates. A try that was planned before the last one does not happen.
    changes: u32,
    /// The hashes that a block on this tip takes.
    last: Option<(BlockHash, u64)>,
}

impl Mining {
    pub fn new(settings: &Settings, limit: &Target) -> Mining {
        let shares = settings.all_shares();
        let sum: u64 = shares.iter().copied().map(u64::from).sum();
        let micros = u64::from(settings.spacing_seconds) * MICROS;
        Mining {
            shares,
            speed_percent: 100,
            is_held: false,
            attacker: None,
            random: Random::new(u64::from(settings.seed) ^ 0x006d_696e_6572),
            // If nobody mines at first, the miners that come later are taken for usual ones.
            usual: if sum > 0 { sum } else { settings.nodes as u64 * u64::from(USUAL_SHARE) },
            try_micros: micros >> doublings(settings),
            try_hashes: hashes(limit),
            miners: Vec::new(),
            pause_micros: None,
            changes: 0,
            last: None,
        }
    }

    /// The sum of the nodes' hash rates, without an attacker's.
    pub fn honest(&self) -> u64 {
        self.shares.iter().copied().map(u64::from).sum()
    }

    pub fn check(&self, shares: u64, speed_percent: u32) -> Result<(), Refusal> {
        let is_too_much = shares * u64::from(speed_percent) > MAX_GROWTH * PERCENT * self.usual;
        if is_too_much { Err(Refusal::new("refusal.hash-rate", json!({ "times": MAX_GROWTH }))) } else { Ok(()) }
    }

    /// The same with another hash rate of one node.
    pub fn check_share(&self, node: usize, share: u32) -> Result<(), Refusal> {
        let now = self.shares.get(node).copied().unwrap_or(0);
        self.check(self.honest() + u64::from(share) - u64::from(now), self.speed_percent)
    }

    pub fn is_at_work(&self) -> bool {
        self.honest() > 0 && self.speed_percent > 0
    }

    /// Hashes a second for each unit of a share, at full speed.
    pub fn hashes_per_share(&self) -> f64 {
        let seconds = self.try_micros as f64 / MICROS as f64;
        self.try_hashes as f64 / seconds / self.usual as f64
    }

    /// Draws the next try anew. Call this whenever a hash rate has changed, or a node has come or gone.
    pub fn change(&mut self, world: &mut World) {
        self.changes = self.changes.wrapping_add(1);
        self.miners.clear();
        // Shares count a hundredfold here, so that an attacker's part of them can be a whole number.
        let mut sum = 0;
        let is_at_work = |(host, share): &(usize, &u32)| **share > 0 && world.node(*host).is_some();
        for (host, share) in self.shares.iter().enumerate().filter(is_at_work) {
            sum += u64::from(*share) * PERCENT;
            self.miners.push((sum, host));
        }
        if let Some((host, percent)) = self.attacker {
            sum += sum * u64::from(percent) / (PERCENT - u64::from(percent)).max(1);
            self.miners.push((sum, host));
        }
        let slower = u128::from(self.try_micros) * u128::from(self.usual * PERCENT * PERCENT);
        let faster = u128::from(sum) * u128::from(self.speed_percent);
        let pause = slower.checked_div(faster).map(|micros| u64::try_from(micros).unwrap_or(u64::MAX).max(1));
        self.pause_micros = pause.filter(|_| !self.is_held);
        self.plan_try(world);
    }

    fn plan_try(&mut self, world: &mut World) {
        if let Some(mean) = self.pause_micros {
            world.set_alarm(self.random.exponential(mean), Alarm::Mine(self.changes));
        }
    }

    /// The miners try. Returns the host that finds a block.
    pub fn try_now(&mut self, changes: u32, world: &mut World) -> Option<usize> {
        if changes != self.changes {
            return None;
        }
        let place = self.random.below(self.miners.last().map_or(0, |(sum, _)| *sum));
        let luck = self.random.next_u64();
        self.plan_try(world);
        let miner = self.miners.partition_point(|(sum, _)| *sum <= place);
        let (_, host) = *self.miners.get(miner)?;
        let needed = self.needed(world.node(host)?.chain());
        (Random::new(luck).below(needed) < self.try_hashes).then_some(host)
    }

    /// The hashes that a block on top of this chain takes.
    fn needed(&mut self, chain: &Chain) -> u64 {
        let tip = chain.tip().hash;
        match self.last {
            Some((last, needed)) if last == tip => needed,
            _ => {
                let needed = chain.next_bits().to_target().map_or(self.try_hashes, |target| hashes(&target));
                self.last = Some((tip, needed));
                needed
            }
        }
    }
}

/// The mean number of hashes that a block with this target takes.
fn hashes(target: &Target) -> u64 {
    let bytes = target.work().to_be_bytes();
    let low = bytes.last_chunk::<8>().map_or(u64::MAX, |low| u64::from_be_bytes(*low));
    // More than 64 bits are out of reach here.
    if bytes[..24].iter().all(|byte| *byte == 0) { low.max(1) } else { u64::MAX }
}
