//! Reads coins: from the write buffer if they have changed lately, and otherwise from the index.

use std::thread;

use tally_node_core::chain::store::CoinStats;
use tally_primitives::transaction::{Coin, OutPoint};

use crate::Store;
use crate::damage::Result;
use crate::index::engine::Table;
use crate::index::{Index, records};

/// Another thread only reads the index for this many coins.
const COINS_PER_THREAD: usize = 128;
const MAX_THREADS: usize = 8;

impl Store {
    /// The coins at `outpoints`, in the same order.
    pub(crate) fn read_coins(&self, outpoints: &[OutPoint]) -> Result<Vec<Option<Coin>>> {
        let changes = self.parts.buffer.changes_at(outpoints);

        let unchanged = outpoints.iter().zip(&changes).filter(|(_, change)| change.is_none());
        let unchanged: Vec<&OutPoint> = unchanged.map(|(outpoint, _)| outpoint).collect();
        let mut stored = read_in_parallel(&self.parts.index, &unchanged)?.into_iter();

        let coins = changes.into_iter().map(|change| match change {
            Some(change) => change.now(),
            None => stored.next().flatten(),
        });
        Ok(coins.collect())
    }

    /// The figures of the UTXO set, with the changes that are not in the index yet.
    pub fn stats(&self) -> CoinStats {
        self.parts.buffer.compute_stats().unwrap_or_else(|| self.parts.index.read_meta().stats)
    }
}

/// Each coin takes about 10 µs, and a block may spend thousands of old ones.
fn read_in_parallel(index: &Index, outpoints: &[&OutPoint]) -> Result<Vec<Option<Coin>>> {
    let threads = (outpoints.len() / COINS_PER_THREAD).clamp(1, rayon::current_num_threads().min(MAX_THREADS));
    let mut chunks = outpoints.chunks(outpoints.len().div_ceil(threads).max(1));
    let own = chunks.next().unwrap_or_default();

    thread::scope(|scope| {
        let others: Vec<_> = chunks
            .map(|chunk| thread::Builder::new().spawn_scoped(scope, move || read_each(index, chunk)).map_err(|_| chunk))
            .collect();

        let mut coins = read_each(index, own)?;
        for other in others {
            coins.extend(match other {
                Ok(thread) => thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?,
                // The system refused a thread.
                Err(chunk) => read_each(index, chunk)?,
            });
        }
        Ok(coins)
    })
}

fn read_each(index: &Index, outpoints: &[&OutPoint]) -> Result<Vec<Option<Coin>>> {
    outpoints.iter().map(|outpoint| index.read(Table::Coins, &records::outpoint_key(outpoint))).collect()
}
