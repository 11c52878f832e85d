//! Writes the UTXO set of a store into a snapshot file.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::path::Path;

use tally_node_core::chain::store::{ChainStore, CoinStats, IndexRecord};
use tally_primitives::block::Header;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, SetDigest};
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::Height;

use super::chunks::{COINS, ChunkWriter, HEAD, HEADERS};
use super::{Head, Progress, Result, SNAPSHOT_VERSION, SnapshotError};
use crate::Store;
use crate::damage::damaged;
use crate::index::records::Meta;
use crate::read::query::View;

const HEADERS_PER_CHUNK: usize = 2_000;
/// About 160 KB.
const COINS_PER_CHUNK: usize = 2_000;

/// The differences from the tip's coin set. `None`: the coin did not exist yet.
type Older = BTreeMap<OutPoint, Option<Coin>>;

/// Writes the coins as they were `depth` blocks below the tip into a new file, so that an ordinary reorganisation does not
/// make the snapshot useless. Nothing else may use the store meanwhile.
pub fn write(store: &Store, path: &Path, depth: u32, progress: Progress<'_>) -> Result<Head> {
    let meta = store.meta();
    let view = store.view();
    let tip = meta.tip.ok_or(SnapshotError::TooShort { height: Height::GENESIS, depth })?;
    let top = header(&view, &tip)?.height;
    let height = top.checked_sub_blocks(depth).ok_or(SnapshotError::TooShort { height: top, depth })?;
    let mut older = Older::new();
    let mut stats = meta.stats;
    walk_back(store, &view, height..=top, &mut stats, |outpoint, coin| {
        older.insert(outpoint, coin);
    })?;
    let head = Head {
        version: SNAPSHOT_VERSION,
        genesis: meta.genesis,
        block: active(&view, height)?,
        height,
        coins: stats.count,
        total: stats.total,
        digest: stats.hash.digest(),
    };
    let mut file = ChunkWriter::create(path)?;
    file.put(HEAD, &encode::encode(&head))?;
    write_headers(&view, &mut file, height)?;
    let chunk = Vec::with_capacity(COINS_PER_CHUNK);
    write_coins(&view, older, CoinChunks { file: &mut file, chunk, done: 0, total: head.coins, progress })?;
    file.finish()?;
    Ok(head)
}

/// The block at a height, and the digest of the coins right after it. Works while the store is in use.
pub fn coins_at(store: &Store, height: Height) -> Result<(BlockHash, SetDigest)> {
    let (meta, view) = consistent_view(store);
    let too_short = |top| SnapshotError::TooShort { height: top, depth: height.get() };
    let tip = meta.tip.ok_or(too_short(Height::GENESIS))?;
    let top = header(&view, &tip)?.height;
    if top < height {
        return Err(too_short(top));
    }
    let mut stats = meta.stats;
    walk_back(store, &view, height..=top, &mut stats, |_, _| {})?;
    Ok((active(&view, height)?, stats.hash.digest()))
}

/// A consistent view of the index, with its metadata. The metadata is read first: reading it while holding the view
/// could deadlock with a commit.
fn consistent_view(store: &Store) -> (Meta, View<'_>) {
    loop {
        let meta = store.meta();
        let view = store.view();
        if view.tip() == meta.tip {
            return (meta, view);
        }
    }
}

/// Undoes the blocks above the lowest one of a range, the highest first, and updates `stats`. Calls `visit` for each
/// changed coin with its earlier state, which is `None` if it did not exist yet. So the last call for a coin that was
/// made and spent has `None`.
fn walk_back(
    store: &Store,
    view: &View<'_>,
    heights: RangeInclusive<Height>,
    stats: &mut CoinStats,
    mut visit: impl FnMut(OutPoint, Option<Coin>),
) -> Result<()> {
    for above in (heights.start().get() + 1..=heights.end().get()).rev().map(Height::new) {
        let block_hash = active(view, above)?;
        let missing = || SnapshotError::NoHistory { block: block_hash };
        let block = store.block(&block_hash)?.ok_or_else(missing)?;
        let has_undo = block.transactions.len() > 1;
        let undo = if has_undo { store.undo(&block_hash)?.ok_or_else(missing)?.spent } else { Vec::new() };
        let mut spent = undo.iter().rev();
        for transaction in block.transactions.iter().rev() {
            let txid = transaction.txid();
            let coinbase = transaction.is_coinbase();
            for (index, output) in (0u32..).zip(&transaction.outputs) {
                let outpoint = OutPoint { txid, index };
                stats.remove(&outpoint, &Coin { output: *output, height: above, coinbase });
                visit(outpoint, None);
            }
            if !coinbase {
                for (input, coin) in transaction.inputs.iter().zip(spent.next().into_iter().flatten()) {
                    stats.insert(&input.outpoint, coin);
                    visit(input.outpoint, Some(*coin));
                }
            }
        }
    }
    Ok(())
}

fn write_headers(view: &View<'_>, file: &mut ChunkWriter, height: Height) -> Result<()> {
    let heights: Vec<u32> = (1..=height.get()).collect();
    for part in heights.chunks(HEADERS_PER_CHUNK) {
        let mut chunk = Vec::with_capacity(part.len() * Header::SIZE);
        for at in part {
            let hash = active(view, Height::new(*at))?;
            chunk.extend_from_slice(&header(view, &hash)?.header.to_bytes());
        }
        file.put(HEADERS, &chunk)?;
    }
    Ok(())
}

struct CoinChunks<'a, 'p> {
    file: &'a mut ChunkWriter,
    chunk: Vec<(OutPoint, Coin)>,
    done: u64,
    total: u64,
    progress: Progress<'p>,
}

impl CoinChunks<'_, '_> {
    fn push(&mut self, outpoint: OutPoint, coin: Coin) -> Result<()> {
        self.chunk.push((outpoint, coin));
        if self.chunk.len() == COINS_PER_CHUNK { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<()> {
        if self.chunk.is_empty() {
            return Ok(());
        }
        self.done += self.chunk.len() as u64;
        self.file.put(COINS, &encode::encode(&self.chunk))?;
        self.chunk.clear();
        (self.progress)(self.done, self.total);
        Ok(())
    }
}

/// Merges the index's coins with the differences; both are in ascending order.
fn write_coins(view: &View<'_>, older: Older, mut chunks: CoinChunks<'_, '_>) -> Result<()> {
    let mut older = older.into_iter().peekable();
    view.coins(|outpoint, coin| {
        while let Some((below, other)) = older.next_if(|(below, _)| *below < outpoint) {
            other.map_or(Ok(()), |other| chunks.push(below, other))?;
        }
        match older.next_if(|(same, _)| *same == outpoint) {
            Some((_, other)) => other.map_or(Ok(()), |other| chunks.push(outpoint, other)),
            None => chunks.push(outpoint, coin),
        }
    })?;
    for (outpoint, other) in older {
        other.map_or(Ok(()), |other| chunks.push(outpoint, other))?;
    }
    chunks.flush()
}

fn active(view: &View<'_>, height: Height) -> Result<BlockHash> {
    Ok(view.active(height)?.ok_or_else(|| damaged(&format!("the chain has no block at height {height}")))?)
}

fn header(view: &View<'_>, hash: &BlockHash) -> Result<IndexRecord> {
    Ok(view.header(hash)?.ok_or_else(|| damaged(&format!("block {hash} has no header")))?)
}
