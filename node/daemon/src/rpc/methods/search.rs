//! The one search, for the method `search` and the explorer.

mod contents;

use std::collections::BTreeSet;

use serde_json::Value;
use tally_node_core::chain::Chain;
use tally_node_store::read::scan::IdScan;
use tally_present::fate::Found;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::parsing::printable::quoted;
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Height;
use tally_rpc::arguments::Arguments;
use tally_rpc::error::RpcError;

use super::fate::locate;
use super::json_of;
use super::lookup::find;
use super::spenders::{Lost, find_lost, not_found_within, read_some, removed, stale_blocks};
use crate::rpc::{Context, Result, store_error};
use contents::Wanted;

/// Fewer digits are probably a word or a number.
const MIN_DIGITS: usize = 4;

const ALL_DIGITS: usize = 64;

/// Number of recent blocks that are searched first, because people mostly look for these.
const LAST_BLOCKS: u32 = 5_000;

/// The same for the blocks whose transactions are searched first.
const LAST_BODIES: usize = 100;

/// Most ids of blocks, and of transactions, that one search reads. That takes a fraction of a second.
const ROWS_READ: usize = 500_000;

/// With this many digits, an id hardly ever fits a second thing.
const DISTINCT_DIGITS: usize = 8;

const MAX_FOUND: usize = 10;

/// A shortened id: the first digits, or the first and the last ones with dots in between, as the pages show them.
#[derive(Clone, Debug, PartialEq, Eq)]
struct ShortId {
    /// The value of each digit.
    beginning: Vec<u8>,
    end: Vec<u8>,
}

impl ShortId {
    fn parse(text: &str) -> Option<ShortId> {
        let (beginning, end) = split_at_dots(text).unwrap_or((text, ""));
        if !(MIN_DIGITS..=ALL_DIGITS).contains(&(beginning.len() + end.len())) {
            return None;
        }

        let values =
            |digits: &str| digits.chars().map(|digit| u8::try_from(digit.to_digit(16)?).ok()).collect::<Option<_>>();
        Some(ShortId { beginning: values(beginning)?, end: values(end)? })
    }

    /// `id` has the stored bytes. They are shown with the last one first.
    fn fits(&self, id: &[u8; 32]) -> bool {
        let has_digit = |(index, digit): (usize, &u8)| {
            let byte = id[id.len() - 1 - index / 2];
            *digit == if index.is_multiple_of(2) { byte >> 4 } else { byte & 0xf }
        };
        (0..).zip(&self.beginning).all(has_digit) && (ALL_DIGITS - self.end.len()..).zip(&self.end).all(has_digit)
    }

    /// The first stored bytes, as far as they are known.
    fn stored_prefix(&self) -> Vec<u8> {
        self.end.rchunks_exact(2).map(|digits| digits[0] << 4 | digits[1]).collect()
    }

    /// Whether a match is almost certainly the only one. The leading zeros of a block do not tell it from others.
    fn identifies(&self, found: &Found) -> bool {
        let is_common = |digit: &&u8| **digit == 0 && matches!(found, Found::Block(_));
        self.beginning.iter().skip_while(is_common).count() + self.end.len() >= DISTINCT_DIGITS
    }
}

/// The two ends of a shortened text, without the full stop of the sentence that it was copied from.
fn split_at_dots(text: &str) -> Option<(&str, &str)> {
    let (beginning, end) = ["…", "...", "..", "."].iter().find_map(|dots| text.split_once(dots))?;
    Some((beginning, end.trim_end_matches('.')))
}

#[derive(Debug, Default, PartialEq)]
struct Matches {
    found: Vec<Found>,
    /// What the search has left out, as sentences for the error if nothing is found.
    limit: Option<String>,
}

impl Matches {
    fn one(found: Found) -> Self {
        Self { found: vec![found], limit: None }
    }

    /// For a search that has read only a part of the index. The only match of a few digits may be the wrong thing.
    fn in_part_of_index(mut found: Vec<Found>, short: &ShortId) -> Self {
        let mut limit = "But this chain is so long that the node has searched only a part of it: \
                         use the whole id, or add its last digits, as in 558890e0..c4f1."
            .to_owned();
        if let [only] = &found[..]
            && !short.identifies(only)
        {
            limit += &format!(" Perhaps you mean {only}.");
            found.clear();
        }
        Self { found, limit: Some(limit) }
    }
}

pub(super) async fn search(context: &Context, arguments: &Arguments) -> Result<Value> {
    let text = match arguments.required("text")? {
        Value::Number(height) => height.to_string(),
        _ => arguments.required("text")?,
    };
    json_of(&find_all(context, text.trim(), None).await?)
}

/// Everything that fits a text. Finding nothing is an error that says what to give. `shown` is the block on
/// whose page the user searches.
pub(crate) async fn find_all(context: &Context, text: &str, shown: Option<BlockHash>) -> Result<Vec<Found>> {
    let advice = format!(
        "Give a height, an id or its first {MIN_DIGITS} digits, a coin (TXID:INDEX) or an address of this network ({}1…).",
        context.params.address_prefix
    );
    if text.is_empty() {
        return Err(RpcError::invalid_parameter(advice));
    }

    if let Ok(address) = Address::parse_for(text, &context.params) {
        return Ok(vec![Found::Address(address)]);
    }

    // The start of an id may also have only digits, but nobody writes a height with leading zeros.
    let height = text.parse().ok().map(Height::new).filter(|_| text.len() < ALL_DIGITS);
    let at_height = context.ask(move |chain| chain.block_at(height?)).await?.map(Found::Block);
    let coin = text.split_once(':').and_then(|(id, index)| Some((id, index.parse().ok()?)));
    let Matches { mut found, mut limit } = match coin {
        Some((id, index)) => find_coins(context, id, index).await?,
        None if at_height.is_some() && !text.starts_with('0') => Matches::default(),
        None => find_ids(context, text).await?,
    };
    found.extend(at_height.filter(|_| found.is_empty()));
    if !found.is_empty() {
        return Ok(found);
    }

    if let Some(wanted) = Wanted::parse(text, &context.params.address_prefix) {
        let in_contents = contents::find(context, wanted, shown).await?;
        if !in_contents.found.is_empty() {
            return Ok(in_contents.found);
        }
        limit = limit.into_iter().chain(in_contents.limit).reduce(|first, second| format!("{first} {second}"));
    }

    let short = quoted(text);
    let problem = match height {
        Some(height) => {
            format!("The chain has no block {height}: its tip is {}.", context.node.chain_status()?.tip.height)
        }
        None if text.parse::<Txid>().is_ok() => format!("This node knows no block and no transaction {text}."),
        None if coin.is_some() => format!("This node knows no coin {short}. Outputs are numbered from 0."),
        None => format!("Nothing found for “{short}”. {advice}"),
    };
    Err(not_found_within(&problem, limit))
}

async fn find_coins(context: &Context, id: &str, index: u32) -> Result<Matches> {
    let Matches { found, limit } = find_ids(context, id).await?;

    let mut coins = Vec::new();
    for found in found {
        let Found::Transaction(txid) = found else { continue };
        let located = locate(context, txid, None).await?;
        if located.transaction.outputs.len() > index as usize {
            coins.push(Found::Coin(OutPoint { txid, index }));
        }
    }
    Ok(Matches { found: coins, limit })
}

async fn find_ids(context: &Context, text: &str) -> Result<Matches> {
    let Ok(hash) = text.parse::<BlockHash>() else {
        let Some(short) = ShortId::parse(text) else { return Ok(Matches::default()) };
        return find_shortened(context, short).await;
    };

    if context.ask(move |chain| chain.header(&hash).is_some()).await? {
        return Ok(Matches::one(Found::Block(hash)));
    }

    let txid = Txid::from_bytes(hash.to_bytes());
    if find(context, txid, None).await?.is_some() {
        return Ok(Matches::one(Found::Transaction(txid)));
    }
    Ok(match find_lost(context, txid).await? {
        Lost::Found { .. } => Matches::one(Found::Transaction(txid)),
        Lost::NotFound { limit } => Matches { found: Vec::new(), limit },
    })
}

async fn find_shortened(context: &Context, short: ShortId) -> Result<Matches> {
    let waiting = context.node.call(|core, _| core.node.mempool().entries().map(|entry| entry.txid).collect());
    let mut txids: Vec<Txid> = waiting.await?;
    let hashes = context.ask(recent_blocks).await?;

    let removed = removed(context).await?;
    let mut bodies = read_some(context, hashes.iter().copied().take(LAST_BODIES).collect()).await?;
    let stale = context.ask(stale_blocks).await?;
    let stale_bodies = read_some(context, stale.searched.clone()).await?;
    let stale_limit = stale.limit_after(stale_bodies.len());
    bodies.extend(stale_bodies);

    let is_index_long = context.node.chain_status()?.tip.height.get() > LAST_BLOCKS;
    let found = context.read(move |store| {
        txids.extend(removed.iter().map(|transaction| transaction.txid()));
        txids.extend(bodies.iter().flat_map(|block| &block.transactions).map(Transaction::txid));
        let mut txids: BTreeSet<_> = txids.into_iter().filter(|txid| short.fits(txid.as_bytes())).collect();
        let mut hashes: BTreeSet<_> = hashes.into_iter().filter(|hash| short.fits(hash.as_bytes())).collect();

        // Without the end of the id, a long index is slow to search, so a recent match is enough.
        let prefix = &short.stored_prefix();
        let has_recent_match = list(&txids, &hashes).iter().any(|found| short.identifies(found));
        let mut is_complete = true;
        if !(has_recent_match && is_index_long && prefix.is_empty()) {
            let scan = IdScan { prefix, is_wanted: &|id| short.fits(id), max_rows: ROWS_READ, max_found: MAX_FOUND };
            let blocks = scan.blocks(store).map_err(store_error)?;
            let confirmed = scan.transactions(store).map_err(store_error)?;

            is_complete = blocks.is_complete && confirmed.is_complete;
            hashes.extend(blocks.ids);
            txids.extend(confirmed.ids);
        }

        let found = list(&txids, &hashes);
        Ok(if is_complete { Matches { found, limit: stale_limit } } else { Matches::in_part_of_index(found, &short) })
    });
    found.await?
}

/// The tip first.
fn recent_blocks(chain: &Chain) -> Vec<BlockHash> {
    let tip = chain.tip().height.get();
    let heights = (tip.saturating_sub(LAST_BLOCKS)..=tip).rev().map(Height::new);
    heights.filter_map(|height| chain.block_at(height)).collect()
}

fn list(txids: &BTreeSet<Txid>, hashes: &BTreeSet<BlockHash>) -> Vec<Found> {
    let transactions = txids.iter().copied().map(Found::Transaction);
    transactions.chain(hashes.iter().copied().map(Found::Block)).take(MAX_FOUND).collect()
}

#[cfg(test)]
mod tests;
