//! Why a transaction waits. The wallet, `tally show` and the explorer all explain it in these words.

use std::fmt;

use serde::Serialize;
use tally_primitives::hash::Txid;
use tally_primitives::units::FeeRate;

use crate::mempool::{MempoolEntry, MempoolQueue, QueuedBlock};

/// A transaction that is in the mempool, but not in the next block. It prints as two or three lines.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Outbid {
    own_rate: FeeRate,
    /// The rate and the size that miners count, with the relatives that are mined together with it.
    chunk_rate: FeeRate,
    chunk_size: u64,
    /// The transactions with a higher fee rate, as far as the node lists them.
    paying_more: u64,
    is_count_exact: bool,
    /// The lowest fee rate in the next block.
    next_block_rate: FeeRate,
}

impl Outbid {
    /// `None` if the transaction is in the queue's next block.
    pub fn in_queue(queue: &MempoolQueue, txid: Txid, entry: &MempoolEntry) -> Option<Outbid> {
        let lists_it = |block: &QueuedBlock| block.transactions.iter().any(|listed| listed.txid == txid);
        let next = queue.blocks.first().filter(|next| queue.is_congested() && !lists_it(next))?;
        let is_listed = queue.blocks.iter().any(lists_it);

        // A long list is cut, so the transaction may be in the next block after all.
        let rate = entry.chunk_rate();
        let is_cut = |block: &QueuedBlock| block.count > block.transactions.len() as u64;
        if !is_listed && is_cut(next) && rate > next.minfeerate {
            return None;
        }

        let count_higher = |block: &QueuedBlock| match block.minfeerate > rate {
            true => block.count,
            false => block.transactions.iter().filter(|listed| listed.feerate > rate).count() as u64,
        };
        Some(Outbid {
            own_rate: entry.rate(),
            chunk_rate: rate,
            chunk_size: entry.chunksize,
            paying_more: queue.blocks.iter().map(count_higher).sum(),
            is_count_exact: is_listed,
            next_block_rate: next.minfeerate,
        })
    }
}

impl fmt::Display for Outbid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let rate = self.chunk_rate.short();
        let at_least = if self.is_count_exact { "" } else { "at least " };
        let ahead = match self.paying_more {
            0 => "earlier payments pay as much as".to_owned(),
            1 => format!("{at_least}1 payment pays more than"),
            count => format!("{at_least}{count} payments pay more than"),
        };
        writeln!(f, "Waiting: {ahead} its {rate} notch/byte.")?;

        let own_rate = self.own_rate.short();
        if own_rate != rate {
            let relatives = if self.own_rate > self.chunk_rate { "parents" } else { "children" };
            writeln!(f, "It pays {own_rate} itself, but miners count it with its unconfirmed {relatives}.")?;
        }

        let needed = self.next_block_rate.short();
        if self.chunk_rate > self.next_block_rate {
            write!(f, "The next block has no room left for its {} bytes.", self.chunk_size)
        } else if needed != rate {
            write!(f, "The next block is full, and takes {needed} or more.")
        } else {
            // At about the same rate, the order of arrival decides.
            write!(f, "The next block is full.")
        }
    }
}

#[cfg(test)]
mod tests;
