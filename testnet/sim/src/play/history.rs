//! The rules of a world's network, and the short chain that all its nodes have before somebody plays.

use std::sync::Arc;

use tally_consensus::header::{MEDIAN_TIME_SPAN, VERSION_TOP_BITS, median_time_past};
use tally_consensus::subsidy::subsidy;
use tally_node_core::chain::Chain;
use tally_node_core::testing;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::deployment::{Deployment, RuleChange};
use tally_primitives::hash::{LockHash, MerkleRoot};
use tally_primitives::params::{Allocation, Params};
use tally_primitives::random::Random;
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height, Timestamp};

use crate::events::draw_by_share;
use crate::play::hosts::memo_of;
use crate::play::people::Person;
use crate::play::settings::Settings;
use crate::world::disk::{Disk, History};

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
pub fn doublings(settings: &Settings) -> u32 {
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
    let shares = settings.all_shares();
    let mut random = Random::new(!u64::from(settings.seed));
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
    let tip = chain.tip();
    let height = tip.height.next();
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
    let mut fast = 0;
    let mut time = spacing;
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
