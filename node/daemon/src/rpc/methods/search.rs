//! The one search, for the method `search` and the explorer.

use std::collections::BTreeSet;

use serde_json::Value;
use tally_primitives::address::Address;
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{OutPoint, Transaction};
use tally_primitives::units::Height;
use tally_rpc::arguments::Arguments;
use tally_rpc::error::RpcError;
use tally_rpc::fate::Found;

use super::fate::locate;
use super::json_of;
use super::spenders::{find_lost, read_some, removed, stale_blocks};
use super::transactions::find;
use crate::rpc::{Context, Result, store_error};

/// Fewer digits are probably a word or a number.
const MIN_DIGITS: usize = 4;

const ALL_DIGITS: usize = 64;

/// Number of recent blocks that are searched first, because people mostly look for these.
const LAST_BLOCKS: u32 = 5_000;

const ROWS_READ: usize = 10_000;

/// The index finds ids only by their end, so the transactions of this many recent blocks are read too.
const LAST_BODIES: usize = 100;

const MAX_FOUND: usize = 10;

/// An error repeats at most this much of the text.
const MAX_LETTERS: usize = 100;

/// A shortened id: the first digits, or the first and the last ones with dots in between, as the pages show them.
#[derive(Clone, Debug, PartialEq, Eq)]
struct ShortId {
    beginning: String,
    end: String,
}

impl ShortId {
    fn parse(text: &str) -> Option<ShortId> {
        let parts = ["…", "...", "..", "."].iter().find_map(|dots| text.split_once(dots));
        let (beginning, end) = parts.unwrap_or((text, ""));
        let are_digits = beginning.bytes().chain(end.bytes()).all(|letter| letter.is_ascii_hexdigit());
        let has_room = (MIN_DIGITS..ALL_DIGITS).contains(&(beginning.len() + end.len()));
        let short = || ShortId { beginning: beginning.to_ascii_lowercase(), end: end.to_ascii_lowercase() };
        (are_digits && has_room).then(short)
    }

    fn fits(&self, id: &str) -> bool {
        id.starts_with(&self.beginning) && id.ends_with(&self.end)
    }

    /// The last complete bytes. The index can search for ids by their end.
    fn last_bytes(&self) -> Vec<u8> {
        let odd = self.end.len() % 2;
        hex::decode(&self.end[odd..]).unwrap_or_default()
    }
}

pub(super) async fn search(context: &Context, arguments: &Arguments) -> Result<Value> {
    let text = match arguments.required("text")? {
        Value::Number(height) => height.to_string(),
        _ => arguments.required("text")?,
    };
    json_of(&find_all(context, text.trim()).await?)
}

/// Everything that fits a text. Finding nothing is an error that says what to give.
pub(crate) async fn find_all(context: &Context, text: &str) -> Result<Vec<Found>> {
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
    let mut found = match coin {
        Some((id, index)) => find_coins(context, id, index).await?,
        None if at_height.is_some() && !text.starts_with('0') => Vec::new(),
        None => find_ids(context, text).await?,
    };
    found.extend(at_height.filter(|_| found.is_empty()));
    if !found.is_empty() {
        return Ok(found);
    }

    let short: String = text.chars().take(MAX_LETTERS).collect();
    let dots = if short.len() < text.len() { "…" } else { "" };
    Err(RpcError::not_found(match height {
        Some(height) => {
            format!("The chain has no block {height}: its tip is {}.", context.node.chain_status()?.tip.height)
        }
        None if text.parse::<Txid>().is_ok() => format!("This node knows no block and no transaction {text}."),
        None if coin.is_some() => format!("This node knows no coin {short}{dots}. Outputs are numbered from 0."),
        None => format!("Nothing found for “{short}{dots}”. {advice}"),
    }))
}

async fn find_coins(context: &Context, id: &str, index: u32) -> Result<Vec<Found>> {
    let mut coins = Vec::new();
    for found in find_ids(context, id).await? {
        let Found::Transaction(txid) = found else { continue };
        let (located, _) = locate(context, txid, None).await?;
        if located.transaction.outputs.len() > index as usize {
            coins.push(Found::Coin(OutPoint { txid, index }));
        }
    }
    Ok(coins)
}

async fn find_ids(context: &Context, text: &str) -> Result<Vec<Found>> {
    if let Some(short) = ShortId::parse(text) {
        return find_shortened(context, short).await;
    }

    let Ok(hash) = text.parse::<BlockHash>() else { return Ok(Vec::new()) };
    if context.ask(move |chain| chain.header(&hash).is_some()).await? {
        return Ok(vec![Found::Block(hash)]);
    }

    let txid = Txid::from_bytes(hash.to_bytes());
    let is_known = find(context, txid, None).await?.is_some() || find_lost(context, txid).await?.is_some();
    Ok(Vec::from_iter(is_known.then_some(Found::Transaction(txid))))
}

async fn find_shortened(context: &Context, short: ShortId) -> Result<Vec<Found>> {
    let waiting = context.node.call(|core, _| core.node.mempool().entries().map(|entry| entry.txid).collect());
    let mut txids: Vec<Txid> = waiting.await?;
    let recent = context.ask(|chain| {
        let tip = chain.tip().height.get();
        let heights = (tip.saturating_sub(LAST_BLOCKS)..=tip).rev().map(Height::new);
        heights.filter_map(|height| chain.block_at(height)).collect::<Vec<_>>()
    });
    let hashes = recent.await?;

    let removed = removed(context).await?;
    let mut bodies = read_some(context, hashes.iter().copied().take(LAST_BODIES).collect()).await?;
    bodies.extend(read_some(context, context.ask(stale_blocks).await?).await?);

    let is_index_long = context.node.chain_status()?.tip.height.get() > LAST_BLOCKS;
    let found = context.read(move |store| {
        txids.extend(removed.iter().map(|transaction| transaction.txid()));
        txids.extend(bodies.iter().flat_map(|block| &block.transactions).map(Transaction::txid));
        let mut txids: BTreeSet<_> = txids.into_iter().filter(|txid| short.fits(&txid.to_string())).collect();
        let mut hashes: BTreeSet<_> = hashes.into_iter().filter(|hash| short.fits(&hash.to_string())).collect();

        // Without the end of the id, a long index is slow to search, so a recent match is enough.
        let ending = short.last_bytes();
        let has_recent_match = !txids.is_empty() || !hashes.is_empty();
        if !(has_recent_match && is_index_long && ending.is_empty()) {
            let indexed = store.view().ids_ending(&ending, ROWS_READ, MAX_FOUND, |id| short.fits(id));
            let (blocks, confirmed) = indexed.map_err(store_error)?;
            hashes.extend(blocks);
            txids.extend(confirmed);
        }

        let found = txids.into_iter().map(Found::Transaction).chain(hashes.into_iter().map(Found::Block));
        Ok(found.take(MAX_FOUND).collect())
    });
    found.await?
}

#[cfg(test)]
mod tests;
