//! Spending policies for people: a small readable language for [`SpendingPolicy`], the ways in which a policy can be satisfied as people distinguish
//! them (it does not matter which keys of a list sign), and the smallest witness that the available signatures and secrets allow.
//!
//! Time locks in words that people understand, because nobody sees that a certain block height will be reached in the year 36,000. And warnings about
//! policies that lock coins for longer than their owner may have meant, or forever.

mod language;

use core::fmt;
use std::time::SystemTime;

use serde::{Deserialize, Serialize};
use tally_present::date;
use tally_present::human::{YEAR_SECONDS, approximate_duration};
use tally_primitives::encode::encoded_size;
use tally_primitives::hash::{PreimageHash, Txid};
use tally_primitives::keys::{PublicKey, Signature};
use tally_primitives::params::Params;
use tally_primitives::spending::{Preimage, SpendingPolicy, Witness};
use tally_primitives::transaction::{Input, OutPoint};
use tally_primitives::units::Height;

use language::short_key;

pub use language::{
    KeyNames, ME, NameError, PolicyTextError, PolicyUseError, Problem, full_text, parse, short_hex, short_text, tree,
};

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NamedPolicy {
    pub policy: SpendingPolicy,
    /// Some keys may have no name.
    pub names: KeyNames,
}

/// The keys of a policy, in the order of their signatures. Hidden branches do not reveal theirs.
pub fn keys_of(policy: &SpendingPolicy) -> Vec<PublicKey> {
    match policy {
        SpendingPolicy::Key(key) => vec![*key],
        SpendingPolicy::Threshold { of, .. } => of.iter().flat_map(keys_of).collect(),
        _ => Vec::new(),
    }
}

/// Ways after this many are ignored.
pub const MAX_WAYS: usize = 64;

/// One way of spending: the number of keys of a list, and which of its other branches.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Way {
    keys: usize,
    branches: Vec<(usize, Way)>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Condition {
    Signatures { needed: usize, of: Vec<PublicKey> },
    Secret(PreimageHash),
    FromHeight(Height),
    BlocksAfterCoin(u32),
}

/// The ways to satisfy `policy`, at most [`MAX_WAYS`]. In each list those with the most keys come first.
pub fn ways(policy: &SpendingPolicy) -> Vec<Way> {
    let (required, of) = match policy {
        SpendingPolicy::Opaque(_) => return Vec::new(),
        SpendingPolicy::Threshold { required, of } => (usize::from(*required), of),
        _ => return vec![Way::default()],
    };
    let (keys, others): (Vec<_>, Vec<_>) =
        (0..).zip(of).partition(|(_, child)| matches!(child, SpendingPolicy::Key(_)));
    let others = others.into_iter().map(|(index, child)| (index, ways(child)));
    let others: Vec<(usize, Vec<Way>)> = others.filter(|(_, ways)| !ways.is_empty()).collect();
    let mut found = Vec::new();
    for keys in (0..=keys.len().min(required)).rev() {
        choose(&others, required - keys, &mut Way { keys, branches: Vec::new() }, &mut found);
    }
    found
}

/// Finds every choice of `needed` branches, and every way to satisfy each.
fn choose(branches: &[(usize, Vec<Way>)], needed: usize, so_far: &mut Way, found: &mut Vec<Way>) {
    if found.len() >= MAX_WAYS {
        return;
    }
    if needed == 0 {
        found.push(so_far.clone());
        return;
    }
    let Some(((index, ways), rest)) = branches.split_first() else { return };
    if branches.len() < needed {
        return;
    }
    for way in ways {
        so_far.branches.push((*index, way.clone()));
        choose(rest, needed - 1, so_far, found);
        so_far.branches.pop();
    }
    choose(rest, needed, so_far, found);
}

impl Way {
    pub fn lacks(&self, policy: &SpendingPolicy, at_hand: &AtHand<'_>) -> Vec<Condition> {
        let mut conditions = Vec::new();
        self.collect(policy, at_hand, &mut conditions);
        conditions
    }

    /// The last time lock that this way still has at a height.
    pub fn time_lock(&self, policy: &SpendingPolicy, height: Height, coin_height: Option<Height>) -> Option<Condition> {
        let lacks = self.lacks(policy, &AtHand { height: Some(height), coin_height, ..AtHand::NOTHING });
        lacks.into_iter().filter(Condition::is_time_lock).max()
    }

    fn collect(&self, policy: &SpendingPolicy, at_hand: &AtHand<'_>, conditions: &mut Vec<Condition>) {
        let is_open = at_hand.is_open(policy);
        match policy {
            SpendingPolicy::Key(key) if (at_hand.signature)(key).is_none() => {
                conditions.push(Condition::Signatures { needed: 1, of: vec![*key] });
            }
            SpendingPolicy::Preimage(hash) if (at_hand.preimage)(hash).is_none() => {
                conditions.push(Condition::Secret(*hash));
            }
            SpendingPolicy::After(from) if !is_open => conditions.push(Condition::FromHeight(*from)),
            SpendingPolicy::Older(blocks) if !is_open => conditions.push(match at_hand.coin_height {
                Some(coin) => Condition::FromHeight(coin.saturating_add(*blocks)),
                None => Condition::BlocksAfterCoin(*blocks),
            }),
            SpendingPolicy::Threshold { of, .. } => {
                let mut missing: Vec<PublicKey> = of.iter().filter_map(as_key).collect();
                let keys = missing.len();
                missing.retain(|key| (at_hand.signature)(key).is_none());
                let needed = self.keys.saturating_sub(keys - missing.len());
                if needed > 0 {
                    conditions.push(Condition::Signatures { needed, of: missing });
                }
                for (index, way) in &self.branches {
                    way.collect(&of[*index], at_hand, conditions);
                }
            }
            _ => {}
        }
    }

    /// The encoded size of an input that spends a coin this way.
    pub fn input_size(&self, policy: &SpendingPolicy) -> usize {
        let (outpoint, signature) =
            (OutPoint { txid: Txid::ZERO, index: 0 }, Signature::from_bytes([0; Signature::SIZE]));
        // A witness with the size of the real one, but with false signatures and secrets.
        let sample = AtHand { signature: &|_| Some(signature), ..AtHand::ALL_BUT_SIGNATURES };
        satisfy(policy, Some(self), &sample).map_or(0, |witness| encoded_size(&Input { outpoint, witness }))
    }
}

/// The size of an input that spends a coin of this policy, in the way that takes the most room.
pub fn largest_input(policy: &SpendingPolicy) -> usize {
    ways(policy).iter().map(|way| way.input_size(policy)).max().unwrap_or(0)
}

fn as_key(policy: &SpendingPolicy) -> Option<PublicKey> {
    match policy {
        SpendingPolicy::Key(key) => Some(*key),
        _ => None,
    }
}

impl Condition {
    /// Whether only time is missing.
    pub fn is_time_lock(&self) -> bool {
        matches!(self, Condition::FromHeight(_) | Condition::BlocksAfterCoin(_))
    }

    /// For people: `2 of alice, bob, carol`.
    pub fn text(&self, names: &KeyNames) -> String {
        match self {
            Condition::Signatures { needed, of } => {
                let keys: Vec<String> = of.iter().map(|key| short_key(key, names)).collect();
                match (*needed == keys.len(), keys.as_slice()) {
                    (true, [key]) => key.clone(),
                    (true, keys) => keys.join(" and "),
                    (false, keys) => format!("{needed} of {}", keys.join(", ")),
                }
            }
            Condition::Secret(hash) => format!("the secret of {}", short_hex(hash)),
            Condition::FromHeight(height) => format!("from block {height} on"),
            Condition::BlocksAfterCoin(blocks) => format!("{blocks} blocks after the coin's own"),
        }
    }

    pub fn list(conditions: &[Condition], names: &KeyNames) -> String {
        conditions.iter().map(|condition| condition.text(names)).collect::<Vec<_>>().join("; ")
    }

    /// Alternatives, each with all its conditions.
    pub fn list_ways(ways: &[Vec<Condition>], names: &KeyNames) -> String {
        Vec::from_iter(ways.iter().map(|way| Condition::list(way, names))).join("; or ")
    }
}

#[derive(Clone, Copy)]
pub struct AtHand<'a> {
    pub signature: &'a dyn Fn(&PublicKey) -> Option<Signature>,
    pub preimage: &'a dyn Fn(&PreimageHash) -> Option<Preimage>,
    /// The height of the block that will spend the coin. If it is `None`, all time locks count as closed.
    pub height: Option<Height>,
    /// `None` while the coin is unconfirmed.
    pub coin_height: Option<Height>,
}

impl AtHand<'_> {
    pub const NOTHING: AtHand<'static> =
        AtHand { signature: &|_| None, preimage: &|_| None, height: None, coin_height: None };

    const ALL_BUT_SIGNATURES: AtHand<'static> = AtHand {
        signature: &|_| None,
        preimage: &|_| Some(Preimage::from_bytes([0; 32])),
        height: Some(Height::new(u32::MAX)),
        coin_height: Some(Height::GENESIS),
    };

    /// Whether a time lock has ended. True for everything that is not a time lock.
    pub(super) fn is_open(&self, policy: &SpendingPolicy) -> bool {
        match policy {
            SpendingPolicy::After(from) => self.height.is_some_and(|height| height >= *from),
            SpendingPolicy::Older(blocks) => match (self.height, self.coin_height) {
                (Some(height), Some(coin)) => u64::from(height.get()) >= u64::from(coin.get()) + u64::from(*blocks),
                _ => false,
            },
            _ => true,
        }
    }
}

/// The smallest witness for `policy`, by one `way` if that is given. Unused branches are hidden.
pub fn satisfy(policy: &SpendingPolicy, way: Option<&Way>, at_hand: &AtHand<'_>) -> Option<Witness> {
    let leaf = |signatures: Vec<Signature>, preimages: Vec<Preimage>| {
        Some(Witness { policy: policy.clone(), signatures, preimages })
    };
    match policy {
        SpendingPolicy::Key(key) => leaf(vec![(at_hand.signature)(key)?], Vec::new()),
        SpendingPolicy::Preimage(hash) => leaf(Vec::new(), vec![(at_hand.preimage)(hash)?]),
        SpendingPolicy::After(_) | SpendingPolicy::Older(_) => {
            at_hand.is_open(policy).then(|| leaf(Vec::new(), Vec::new())).flatten()
        }
        SpendingPolicy::Opaque(_) => None,
        SpendingPolicy::Threshold { required, of } => threshold(usize::from(*required), of, way, at_hand),
    }
}

/// Whether every way of spending needs a signature. If not, anybody can take the coins as soon as their time lock ends or their secret is known.
pub fn needs_signature(policy: &SpendingPolicy) -> bool {
    satisfy(policy, None, &AtHand::ALL_BUT_SIGNATURES).is_none()
}

fn threshold(required: usize, of: &[SpendingPolicy], way: Option<&Way>, at_hand: &AtHand<'_>) -> Option<Witness> {
    let mut satisfied: Vec<(usize, Witness)> = Vec::new();
    for (index, child) in of.iter().enumerate() {
        let inner = match way {
            None => None,
            Some(_) if matches!(child, SpendingPolicy::Key(_)) => None,
            Some(way) => match way.branches.iter().find(|(branch, _)| *branch == index) {
                Some((_, inner)) => Some(inner),
                None => continue,
            },
        };
        satisfied.extend(satisfy(child, inner, at_hand).map(|witness| (index, witness)));
    }
    // All hidden branches have the same size, so revealing the smallest witnesses is the best choice.
    satisfied.sort_by_key(|(_, witness)| encoded_size(witness));
    if let Some(way) = way {
        // Any of the keys will do, but the other branches must be those of the way.
        let (keys, others): (Vec<_>, Vec<_>) =
            satisfied.into_iter().partition(|(index, _)| matches!(of[*index], SpendingPolicy::Key(_)));
        satisfied = keys.into_iter().take(way.keys).chain(others).collect();
    }
    satisfied.truncate(required);
    if satisfied.len() < required {
        return None;
    }
    satisfied.sort_by_key(|(index, _)| *index);
    let (mut signatures, mut preimages) = (Vec::new(), Vec::new());
    let mut revealed: Vec<SpendingPolicy> = of.iter().map(|child| SpendingPolicy::Opaque(child.hash())).collect();
    for (index, witness) in satisfied {
        revealed[index] = witness.policy;
        signatures.extend(witness.signatures);
        preimages.extend(witness.preimages);
    }
    let required = u8::try_from(required).ok()?;
    Some(Witness { policy: SpendingPolicy::Threshold { required, of: revealed }, signatures, preimages })
}

/// Seconds since the Unix epoch, shown in UTC.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct UnixTime(pub u32);

impl UnixTime {
    pub fn now() -> UnixTime {
        let seconds = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).map_or(0, |passed| passed.as_secs());
        UnixTime(u32::try_from(seconds).unwrap_or(u32::MAX))
    }
}

impl fmt::Display for UnixTime {
    /// `2026-11-21 03:46:49`, in UTC.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&date::utc(self.0))
    }
}

/// A longer lock is usually a mistake.
const LONG_SECONDS: u64 = 2 * YEAR_SECONDS;
/// The same for networks where blocks have no fixed pace: two years of blocks every ten minutes.
const LONG_BLOCKS: u32 = 105_190;

/// Whether coins with this time lock are out of reach for more than two years.
pub fn is_long(blocks: u32, params: &Params) -> bool {
    match params.spacing_seconds {
        0 => blocks > LONG_BLOCKS,
        spacing => u64::from(blocks) * u64::from(spacing) > LONG_SECONDS,
    }
}

/// How long `blocks` blocks take, with the date: `about 3 years, until 2029-12-20`. If blocks have no fixed pace, only their number.
pub fn describe(blocks: u32, params: &Params, now: UnixTime) -> String {
    let seconds = u64::from(blocks) * u64::from(params.spacing_seconds);
    if seconds == 0 {
        return format!("{blocks} blocks");
    }

    let duration = approximate_duration(seconds);
    let end = u64::from(now.0) + seconds;
    match u32::try_from(end) {
        Ok(end) => format!("{duration}, until {:.10}", UnixTime(end).to_string()),
        Err(_) => format!("{duration}, until the year {}", 1970 + end / YEAR_SECONDS),
    }
}

/// The number of blocks before the first that may spend coins locked until `height`.
pub fn blocks_until(height: Height, tip: Height) -> u32 {
    height.get().saturating_sub(tip.next().get())
}

/// In Bitcoin's language numbers from here on are times. Here every number is a height.
const LEAST_BITCOIN_TIME: Height = Height::new(500_000_000);

/// What the owner should know before they send coins to a policy: that nobody can spend them, or that a way of spending opens only after more than
/// two years. Without the tip's height, the dates assume that the chain kept its pace since its first block.
pub fn risks(named: &NamedPolicy, params: &Params, tip: Option<Height>, now: UnixTime) -> Vec<String> {
    let ways = ways(&named.policy);
    if ways.is_empty() {
        return vec!["nobody can ever spend coins of this policy".to_owned()];
    }
    let what = if ways.len() == 1 { "coins of this policy are locked" } else { "one way of spending is closed" };
    let wait = |condition: &Condition| match condition {
        Condition::FromHeight(height) => match tip {
            Some(tip) => Some((blocks_until(*height, tip), now)),
            None => Some((height.get(), UnixTime(params.genesis_time))),
        },
        Condition::BlocksAfterCoin(blocks) => Some((*blocks, now)),
        Condition::Signatures { .. } | Condition::Secret(_) => None,
    };
    let risk = |way: &Way| {
        let needs = way.lacks(&named.policy, &AtHand::NOTHING);
        let (blocks, start) = needs.iter().filter_map(wait).max_by_key(|(blocks, _)| *blocks)?;
        if !is_long(blocks, params) {
            return None;
        }
        let is_time =
            |condition: &Condition| matches!(condition, Condition::FromHeight(height) if *height >= LEAST_BITCOIN_TIME);
        let hint = match needs.iter().any(is_time) {
            true => " (`after` takes the number of a block; only in Bitcoin's language can it be a time)",
            false => "",
        };
        let duration = describe(blocks, params, start);
        Some(format!("{what} for {duration}: {}{hint}", Condition::list(&needs, &named.names)))
    };
    ways.iter().filter_map(risk).collect()
}

/// Whether [`risks`] depends on the tip's height.
pub fn depends_on_tip(policy: &SpendingPolicy, params: &Params) -> bool {
    match policy {
        SpendingPolicy::After(from) => is_long(from.get(), params),
        SpendingPolicy::Threshold { of, .. } => of.iter().any(|child| depends_on_tip(child, params)),
        _ => false,
    }
}

#[cfg(test)]
mod tests;
