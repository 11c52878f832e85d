//! Miners whose hash rates may change at any time, and the chain that they have made before somebody plays.
//!
//! Mining has no memory: every hash succeeds with the same probability, whatever came before. So all miners together
//! *try* at random moments (a Poisson process), as often as they would find blocks at the easiest target. Who tries is
//! drawn by hash rate. With the target of that node's next block, one try in so many succeeds. Each node may have
//! another target, on another branch, and none of this needs to be planned again when a tip moves. If a hash rate
//! changes, the next try is simply drawn anew.
//!
//! The block that is found has real proof of work: see [`World::find_block_on`].

use std::sync::Arc;

use serde_json::json;
use tally_consensus::header::{MEDIAN_TIME_SPAN, VERSION_TOP_BITS, median_time_past};
use tally_consensus::subsidy::subsidy;
use tally_node_core::chain::Chain;
use tally_node_core::input::Random;
use tally_node_core::testing;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::deployment::{Deployment, RuleChange};
use tally_primitives::hash::{BlockHash, LockHash, MerkleRoot};
use tally_primitives::miner_name::MinerName;
use tally_primitives::params::{Allocation, Params};
use tally_primitives::pow::Target;
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height, Timestamp};
use tally_testnet_core::topology::node_name;

use crate::events::draw_by_share;
use crate::play::settings::USUAL_SHARE;
use crate::play::{Person, Refusal, Settings};
use crate::world::World;
use crate::world::disk::{Disk, History};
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

/// How often the difficulty has doubled when the world begins. It can then fall as often, and a block takes 64 hashes.
const DOUBLINGS: u32 = 5;

/// A long half-life needs many blocks for each doubling, so it gets fewer doublings instead of more blocks than this.
const FAST_BLOCKS: u32 = 200;

/// Blocks in step before the world begins: enough for the median time past, and for a picture of the chain.
const STEADY_BLOCKS: u32 = 12;

/// Coins that each person has from the start, of 100 TALLY each.
const COINS: usize = 10;

const MATURITY: u32 = 10;

/// How often the difficulty has doubled when a world with these settings begins.
pub(super) fn doublings(settings: &Settings) -> u32 {
    FAST_BLOCKS.checked_div(settings.half_life_blocks).map_or(0, |most| most.clamp(1, DOUBLINGS))
}

/// Blocks in which signals are counted, and how many of them must signal. So few that somebody can watch it.
const WINDOW: u32 = 10;
const THRESHOLD: u32 = 8;
const MOST_WINDOWS: u32 = 100;

/// What happened before somebody plays: a short chain that all nodes have from the start, up to the moment `now`.
///
/// The difficulty can only fall if it is above the easiest target, and every chain begins with that one. So the first
/// blocks of this chain come much too fast, which raises the difficulty by a few doublings. Then it goes on in step,
/// and the world begins where the hash rate and the difficulty fit together.
pub fn make_history(settings: &Settings, people: &[Person], now: Timestamp) -> History {
    let times = times(settings);
    let length = times.last().copied().unwrap_or(0);
    let mut params = params(settings, people, now.as_seconds() - length);
    if settings.old_rules.is_some() {
        params.deployments = vec![new_rules(times.len())];
    }
    let params = Arc::new(params);
    let disk = Disk::default();
    let mut chain = Chain::open(params.clone(), Box::new(disk.clone())).expect("an empty store opens");
    store_changes(&mut chain, &disk);
    let rewards = people.last().map_or_else(|| testing::lock_of(&testing::rich_key()), |miner| miner.lock);
    let (shares, mut random) = (settings.all_shares(), Random::new(!u64::from(settings.seed)));
    for time in times {
        // Each node found blocks as often as its hash rate says.
        let memo = memo_of(draw_by_share(&shares, &mut random));
        let block = next_block(&chain, params.genesis_time + time, rewards, &memo);
        let outcome = testing::add_block(&mut chain, Arc::new(block), now).expect("the store answers");
        outcome.verdict().expect("an honest block is valid");
        store_changes(&mut chain, &disk);
    }
    History { params, disk }
}

fn next_block(chain: &Chain, time: u32, rewards: LockHash, memo: &[u8]) -> Block {
    let (tip, height) = (chain.tip(), chain.tip().height.next());
    let reward = Output { value: subsidy(chain.params(), height), lock: rewards };
    let header = Header {
        version: VERSION_TOP_BITS,
        prev_block: tip.hash,
        merkle_root: MerkleRoot::ZERO,
        time,
        bits: chain.next_bits(),
        nonce: 0,
    };
    testing::sealed(Block { header, transactions: vec![Transaction::coinbase(height, memo, vec![reward])] })
}

fn store_changes(chain: &mut Chain, disk: &Disk) {
    while let Some(changes) = chain.take_changes() {
        disk.apply(changes).expect("change sets fit");
    }
    chain.changes_applied();
}

/// The deployment of the newest rules, which begins after this many blocks.
fn new_rules(blocks: usize) -> Deployment {
    let start = u32::try_from(blocks).unwrap_or(0).next_multiple_of(WINDOW);
    Deployment {
        name: RuleChange::FilterCommitments,
        bit: 0,
        start: Height::new(start),
        end: Height::new(start + MOST_WINDOWS * WINDOW),
        threshold: THRESHOLD,
        window: WINDOW,
    }
}

fn params(settings: &Settings, people: &[Person], genesis_time: u32) -> Params {
    let devnet = Params::devnet();
    let allocation = |person: &Person| {
        let address = Address::new(devnet.address_prefix.clone(), person.lock);
        vec![Allocation { address, value: testing::coin_value() }; COINS]
    };
    // The last one is the miner, who has rewards.
    let owners = &people[..people.len().saturating_sub(1)];
    let has_half_life = settings.half_life_blocks > 0;
    Params {
        name: "playground".to_owned(),
        spacing_seconds: settings.spacing_seconds,
        half_life_seconds: has_half_life.then(|| settings.half_life_blocks * settings.spacing_seconds),
        coinbase_maturity: MATURITY,
        halving_interval: 210_000,
        subsidy: Amount::from_notches(50 * Amount::ONE_TALLY.to_notches()),
        genesis_time,
        genesis_message: "Tallystick playground".to_owned(),
        allocations: owners.iter().flat_map(allocation).collect(),
        deployments: Vec::new(),
        ..devnet
    }
}

/// The times of all blocks after genesis, in seconds since genesis. At the end the chain is exactly [`doublings`]
/// half-lives ahead of its schedule.
fn times(settings: &Settings) -> Vec<u32> {
    let spacing = settings.spacing_seconds;
    let ahead = doublings(settings) * settings.half_life_blocks * spacing;
    // The schedule begins with the first block.
    let mut times = vec![0, spacing];
    let (mut fast, mut time) = (0, spacing);
    while fast * spacing < ahead + (time - spacing) {
        let latest = times.get(times.len().saturating_sub(MEDIAN_TIME_SPAN)..).unwrap_or_default();
        time = time.max(median_time_past(latest) + 1);
        times.push(time);
        fast += 1;
    }
    // The last fast block waits until the chain is no further ahead than it should be.
    if let Some(last) = times.last_mut() {
        time = spacing + fast * spacing - ahead;
        *last = time;
    }
    times.extend((1..=STEADY_BLOCKS).map(|block| time + block * spacing));
    times.split_off(1)
}

/// What a node's miner writes into its coinbase.
pub(super) fn memo_of(node: usize) -> Vec<u8> {
    let name: Option<MinerName> = node_name(node).parse().ok();
    name.map(|name| name.memo_part()).unwrap_or_default()
}

#[cfg(test)]
mod tests;
