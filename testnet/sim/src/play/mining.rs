//! Miners whose hash rates may change at any time.
//!
//! Mining has no memory: every hash succeeds with the same probability, whatever came before. So all miners together
//! *try* at random moments (a Poisson process), as often as they would find blocks at the easiest target. Who tries is
//! drawn by hash rate. With the target of that node's next block, one try in so many succeeds. Each node may have
//! another target, on another branch, and none of this needs to be planned again when a tip moves. If a hash rate
//! changes, the next try is simply drawn again.
//!
//! The block that is found has real proof of work: see [`World::find_block_on`].

use serde_json::json;
use tally_node_core::chain::Chain;
use tally_primitives::hash::BlockHash;
use tally_primitives::pow::Target;
use tally_primitives::random::Random;
use tally_testnet_core::refusal::Refusal;

use crate::play::history::doublings;
use crate::play::hosts::check_node;
use crate::play::settings::{MAX_SHARE, Settings, USUAL_SHARE, within};
use crate::world::World;
use crate::world::news::Alarm;

/// The hash rate may grow to this many times that of the beginning. Blocks then take thousands of real hashes.
const MAX_GROWTH: u64 = 100;

const MAX_SPEED_PERCENT: u32 = 1_000;

const MICROS: u64 = 1_000_000;
const PERCENT: u64 = 100;

#[derive(Debug)]
pub(super) struct Mining {
    shares: Vec<u32>,
    speed_percent: u32,
    /// Nobody mines while an attack waits for the lecturer or publishes its blocks.
    is_paused: bool,
    attacker: Option<AttackingMiner>,
    random: Random,
    /// The sum of all shares at which the miners of the network find a block in each spacing.
    usual_sum: u64,
    /// Mean microseconds between two tries at that hash rate.
    try_micros: u64,
    /// The hashes that a try stands for: those of the easiest target.
    try_hashes: u64,
    miners: Vec<ActiveMiner>,
    /// Mean microseconds between two tries at the present hash rate. `None` while nobody mines.
    interval_micros: Option<u64>,
    /// Counts the changes of hash rates. A try that was scheduled before the last change does not happen.
    generation: u32,
    /// Most tries build on the same tip as the try before.
    last_difficulty: Option<Difficulty>,
}

#[derive(Clone, Copy, Debug)]
struct AttackingMiner {
    host: usize,
    /// Its part of the whole hash rate.
    percent: u32,
}

#[derive(Clone, Copy, Debug)]
struct ActiveMiner {
    host: usize,
    /// The hash rate of this miner plus those of all miners before it.
    cumulative_rate: u64,
}

/// The mean number of hashes that a block on this tip takes.
#[derive(Clone, Copy, Debug)]
struct Difficulty {
    tip: BlockHash,
    hashes: u64,
}

impl Mining {
    pub fn new(settings: &Settings, limit: &Target) -> Mining {
        let shares = settings.all_shares();
        let sum: u64 = shares.iter().copied().map(u64::from).sum();
        let spacing_micros = u64::from(settings.spacing_seconds) * MICROS;

        Mining {
            shares,
            speed_percent: 100,
            is_paused: false,
            attacker: None,
            random: Random::new(u64::from(settings.seed) ^ 0x006d_696e_6572),
            // If nobody mines at first, the miners that come later are taken for usual ones.
            usual_sum: if sum > 0 { sum } else { settings.nodes as u64 * u64::from(USUAL_SHARE) },
            try_micros: spacing_micros >> doublings(settings),
            try_hashes: hashes(limit),
            miners: Vec::new(),
            interval_micros: None,
            generation: 0,
            last_difficulty: None,
        }
    }

    pub fn share(&self, node: usize) -> u32 {
        self.shares.get(node).copied().unwrap_or(0)
    }

    pub fn speed_percent(&self) -> u32 {
        self.speed_percent
    }

    pub fn has_hash_rate(&self) -> bool {
        self.sum_of_shares() > 0 && self.speed_percent > 0
    }

    /// Hashes a second for each unit of a share, at full speed.
    pub fn hashes_per_share(&self) -> f64 {
        let seconds = self.try_micros as f64 / MICROS as f64;
        self.try_hashes as f64 / seconds / self.usual_sum as f64
    }

    /// Hashes a second of a node's miner. 0 if the node is down.
    pub fn hash_rate(&self, world: &World, node: usize) -> f64 {
        let share = if world.node(node).is_some() { self.share(node) } else { 0 };
        f64::from(share) * self.hashes_per_share() * f64::from(self.speed_percent) / 100.0
    }

    pub fn set_share(&mut self, world: &mut World, node: usize, share: u32) -> Result<(), Refusal> {
        check_node(world, node)?;
        within("range.hash-rate", share.into(), 0, MAX_SHARE.into())?;
        let new_sum = self.sum_of_shares() + u64::from(share) - u64::from(self.share(node));
        self.check_growth(new_sum, self.speed_percent)?;

        self.shares[node] = share;
        self.reschedule(world);
        Ok(())
    }

    pub fn set_speed(&mut self, world: &mut World, percent: u32) -> Result<(), Refusal> {
        within("range.speed", percent.into(), 0, MAX_SPEED_PERCENT.into())?;
        self.check_growth(self.sum_of_shares(), percent)?;

        self.speed_percent = percent;
        self.reschedule(world);
        Ok(())
    }

    pub fn set_paused(&mut self, world: &mut World, is_paused: bool) {
        self.is_paused = is_paused;
        self.reschedule(world);
    }

    /// Adds a miner on an attacker's host, which has this percentage of the whole hash rate.
    pub fn add_attacker(&mut self, world: &mut World, host: usize, percent: u32) {
        self.attacker = Some(AttackingMiner { host, percent });
        self.reschedule(world);
    }

    /// Removes the attacker's miner, and ends a pause that the attack has caused.
    pub fn remove_attacker(&mut self, world: &mut World) {
        self.attacker = None;
        self.set_paused(world, false);
    }

    /// Draws the next try again. Call this whenever a node has started or stopped.
    pub fn reschedule(&mut self, world: &mut World) {
        self.generation = self.generation.wrapping_add(1);
        self.miners = self.active_miners(world);

        // The interval is inversely proportional to the hash rate.
        let usual = u128::from(self.try_micros) * u128::from(self.usual_sum * PERCENT * PERCENT);
        let rate = u128::from(self.total_rate()) * u128::from(self.speed_percent);
        let interval = usual.checked_div(rate).map(|micros| u64::try_from(micros).unwrap_or(u64::MAX).max(1));
        self.interval_micros = interval.filter(|_| !self.is_paused);

        self.schedule_try(world);
    }

    /// The miners try, when the alarm of this generation rings. Returns the host that finds a block.
    pub fn try_now(&mut self, world: &mut World, generation: u32) -> Option<usize> {
        if generation != self.generation {
            return None;
        }

        let draw = self.random.below(self.total_rate());
        let luck = self.random.next_u64();
        self.schedule_try(world);

        let index = self.miners.partition_point(|miner| miner.cumulative_rate <= draw);
        let host = self.miners.get(index)?.host;

        let needed = self.hashes_needed(world.node(host)?.chain());
        (Random::new(luck).below(needed) < self.try_hashes).then_some(host)
    }

    fn schedule_try(&mut self, world: &mut World) {
        if let Some(mean) = self.interval_micros {
            world.set_alarm(self.random.exponential(mean), Alarm::Mine(self.generation));
        }
    }

    fn active_miners(&self, world: &World) -> Vec<ActiveMiner> {
        let mut miners = Vec::new();
        let mut cumulative_rate = 0;

        for (host, share) in self.shares.iter().enumerate() {
            if *share > 0 && world.node(host).is_some() {
                // Shares count a hundredfold here, so that an attacker's part of them can be a whole number.
                cumulative_rate += u64::from(*share) * PERCENT;
                miners.push(ActiveMiner { host, cumulative_rate });
            }
        }

        if let Some(AttackingMiner { host, percent }) = self.attacker {
            cumulative_rate += cumulative_rate * u64::from(percent) / (PERCENT - u64::from(percent)).max(1);
            miners.push(ActiveMiner { host, cumulative_rate });
        }

        miners
    }

    /// The hash rate of all active miners, in hundredths of a share.
    fn total_rate(&self) -> u64 {
        self.miners.last().map_or(0, |miner| miner.cumulative_rate)
    }

    /// The shares of all nodes, also of those that are down, without an attacker's.
    fn sum_of_shares(&self) -> u64 {
        self.shares.iter().copied().map(u64::from).sum()
    }

    fn check_growth(&self, sum_of_shares: u64, speed_percent: u32) -> Result<(), Refusal> {
        let is_too_much = sum_of_shares * u64::from(speed_percent) > MAX_GROWTH * PERCENT * self.usual_sum;
        if is_too_much { Err(Refusal::new("refusal.hash-rate", json!({ "times": MAX_GROWTH }))) } else { Ok(()) }
    }

    /// The hashes that a block on top of this chain takes.
    fn hashes_needed(&mut self, chain: &Chain) -> u64 {
        let tip = chain.tip().hash;
        if let Some(last) = self.last_difficulty.filter(|last| last.tip == tip) {
            return last.hashes;
        }

        let hashes = chain.next_bits().to_target().map_or(self.try_hashes, |target| hashes(&target));
        self.last_difficulty = Some(Difficulty { tip, hashes });
        hashes
    }
}

/// The mean number of hashes that a block with this target takes.
fn hashes(target: &Target) -> u64 {
    let bytes = target.work().to_be_bytes();
    let low = bytes.last_chunk::<8>().map_or(u64::MAX, |low| u64::from_be_bytes(*low));
    // More than 64 bits are out of reach here.
    if bytes[..24].iter().all(|byte| *byte == 0) { low.max(1) } else { u64::MAX }
}
