//! The network file. Each network has a genesis block of its own, a difficulty that fits the hash rate, and coins for
//! the first wallets.

use std::path::Path;

use tally_primitives::address::Address;
use tally_primitives::deployment::{Deployment, RuleChange};
use tally_primitives::params::{Allocation, LOCAL_TESTNET_MESSAGE, MAX_FILE_BYTES, Params};
use tally_primitives::pow::{CompactTarget, Target};
use tally_primitives::units::{Amount, Height};
use tally_process::files::read_text;

use super::now_seconds;
use super::seed::Seed;
use crate::files::{self, Error, Layout};

/// Of one person in the genesis block.
const MOST_COINS: u64 = 10;

/// ASERT halves the difficulty when blocks are this many spacings late, and doubles it when they are as much too early.
/// With the usual spacing of three seconds that is two minutes.
const HALF_LIFE_BLOCKS: u32 = 40;

/// The first of the ports for nodes that are started without `--listen` and similar options.
const DEFAULT_PORT: u16 = 39740;

/// The rules of a new network, without coins: the wallets that get them do not exist yet.
pub fn fresh(hashrate: u64, spacing_seconds: u32) -> Result<Params, Error> {
    let magic = getrandom::u32().map_err(Error::system("get random numbers"))?;
    let devnet = Params::devnet();
    Ok(Params {
        name: name_for(magic),
        magic,
        spacing_seconds,
        half_life_seconds: Some(spacing_seconds.saturating_mul(HALF_LIFE_BLOCKS)),
        limit: easiest_target(hashrate, spacing_seconds),
        halving_interval: 210_000,
        peer_port: DEFAULT_PORT,
        rpc_port: DEFAULT_PORT + 1,
        web_port: DEFAULT_PORT + 2,
        genesis_time: now_seconds(),
        genesis_message: format!("{LOCAL_TESTNET_MESSAGE}{magic:08x}"),
        deployments: vec![new_rules()],
        ..devnet
    })
}

/// A program that starts without `--data-dir` or `--wallet` finds its files by this name.
pub(super) fn name_for(magic: u32) -> String {
    format!("local-{magic:08x}")
}

/// The newest rules apply from block 60 on if the miners are ready, so somebody can watch it. Three of four miners need
/// about four windows. One of four must not succeed by luck in a whole term, which has 160,000 windows.
fn new_rules() -> Deployment {
    Deployment {
        name: RuleChange::FilterCommitments,
        bit: 0,
        start: Height::new(20),
        end: Height::new(100_000_000),
        threshold: 17,
        window: 20,
    }
}

/// Writes the network file for nodes without the newest rules.
pub(crate) fn save_old(layout: &Layout) -> Result<(), Error> {
    let old = Params { deployments: Vec::new(), ..load(layout)? };
    files::replace(&layout.old_network_file(), &old.to_toml())
}

pub fn load(layout: &Layout) -> Result<Params, Error> {
    let path = layout.network_file();
    let text = files::read_if_there(&path)?.ok_or_else(|| layout.damaged(&path, "it is missing"))?;
    Params::from_toml(&text).map_err(|error| layout.damaged(&path, error))
}

/// The rules of a built-in network, or of a network file.
pub fn named(name: &str) -> Result<Params, Error> {
    if let Some(params) = Params::by_name(name) {
        return Ok(params);
    }
    let text = read_text(Path::new(name), MAX_FILE_BYTES as u64);
    let text = text.map_err(Error::named_file("read the network file", Path::new(name)))?;
    Params::from_toml(&text).map_err(|error| Error::bad(format!("{name}: {error}")))
}

/// Whether the network file in a directory is one that `up` made.
pub(crate) fn is_made_by_up(layout: &Layout) -> bool {
    load(layout).is_ok_and(|params| params.is_local_testnet())
}

/// The target for which this hash rate needs one spacing, on average.
pub(crate) fn easiest_target(hashrate: u64, spacing_seconds: u32) -> CompactTarget {
    // With fewer, the target would be 2^255 or more, which has no compact form.
    const FEWEST_HASHES: u64 = 4;
    let expected = hashrate.saturating_mul(u64::from(spacing_seconds)).max(FEWEST_HASHES);
    // A long division of 2^256 - 1 by the expected number of hashes, one byte after the other.
    let mut quotient = [0; 32];
    let mut rest: u128 = 0;
    for digit in &mut quotient {
        rest = (rest << 8) | 0xff;
        let value = rest / u128::from(expected);
        // The rest is less than `expected`, so the value is less than 256.
        *digit = u8::try_from(value).unwrap_or(u8::MAX);
        rest %= u128::from(expected);
    }
    Target::from_be_bytes(quotient).to_compact()
}

/// The same network with this amount for an address in its genesis block. It is paid as several coins unless it is
/// small, because a payment locks the coins that it spends until it is confirmed.
pub fn with_money(mut params: Params, to: &Address, amount: Amount) -> Params {
    let coins = (amount.to_notches() / Amount::ONE_TALLY.to_notches()).clamp(1, MOST_COINS);
    let (part, rest) = (amount.to_notches() / coins, amount.to_notches() % coins);
    for coin in 0..coins {
        let value = Amount::from_notches(if coin == 0 { part + rest } else { part });
        if value > Amount::ZERO {
            params.allocations.push(Allocation { address: to.clone(), value });
        }
    }
    params
}

/// The rules of a new chain that replaces an old one: the same, but with a new genesis block, and without coins. A new
/// spacing also changes the difficulty. A seeded network gets its seed's genesis block again.
pub fn again(old: Params, hashrate: u64, spacing_seconds: Option<u32>) -> Result<Params, Error> {
    let spacing = spacing_seconds.unwrap_or(old.spacing_seconds);
    let mut new = fresh(hashrate, spacing)?;
    if let Some(seed) = Seed::of(&old) {
        new = seed.apply(new);
    }
    let (magic, genesis_time, genesis_message) = (new.magic, new.genesis_time, new.genesis_message);
    let deployments = new.deployments;
    let same = Params { magic, genesis_time, genesis_message, deployments, allocations: Vec::new(), ..old };
    if spacing == same.spacing_seconds {
        return Ok(same);
    }
    let (half_life_seconds, limit) = (new.half_life_seconds, new.limit);
    Ok(Params { spacing_seconds: spacing, half_life_seconds, limit, ..same })
}

#[cfg(test)]
mod tests;
