//! A node's tip is lower than one that the wallet has seen. Is the node behind, or on another branch?
//!
//! A node that is behind will get the missing payments. On another branch they are lost, and the owner must see that.

use std::collections::BTreeSet;

use tally_primitives::hash::Txid;
use tally_primitives::units::Height;

use crate::ledger::{KnownBlock, Ledger, Snapshot};
use crate::orders::FINAL_DEPTH;
use crate::sources::{Nodes, Result};

/// What the wallet knows about the blocks of the longest chain that it has seen.
#[derive(Debug, Default)]
pub(super) struct SeenBranch {
    blocks: Vec<KnownBlock>,
    /// The ledger has the hashes of only a few blocks. Its transactions identify those in between.
    transactions: Vec<ConfirmedTxid>,
}

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct ConfirmedTxid {
    height: Height,
    txid: Txid,
}

impl SeenBranch {
    /// Call this before a scan, which removes from the ledger what the node lacks.
    pub fn remember(&mut self, ledger: &Ledger) {
        let Some(tip) = ledger.blocks.last() else { return };
        if self.blocks.last().is_some_and(|seen| seen.height > tip.height) {
            return;
        }

        let first_open = tip.height.checked_sub_blocks(FINAL_DEPTH).unwrap_or_default();
        self.blocks = ledger.blocks.clone();
        self.transactions = confirmed_since(ledger, first_open).collect();
    }

    /// Whether the scan has found another block at a height that the wallet knows.
    pub fn differs_from(&self, ledger: &Ledger, snapshot: &Snapshot, nodes: &mut Nodes) -> Result<bool> {
        let first = self.transactions.first().map_or(snapshot.height, |seen| seen.height);
        let found: BTreeSet<ConfirmedTxid> = confirmed_since(ledger, first).collect();
        let is_scanned =
            |seen: &&ConfirmedTxid| seen.height <= snapshot.height && Some(seen.height) > snapshot.gap_until;
        if self.transactions.iter().filter(is_scanned).any(|seen| !found.contains(seen)) {
            return Ok(true);
        }

        let Some(seen) = self.blocks.iter().rfind(|seen| seen.height <= snapshot.height) else { return Ok(false) };
        Ok(nodes.block_hash(seen.height)?.is_some_and(|hash| hash != seen.hash))
    }
}

fn confirmed_since(ledger: &Ledger, height: Height) -> impl Iterator<Item = ConfirmedTxid> {
    ledger.since(height).filter_map(|record| Some(ConfirmedTxid { height: record.height?, txid: record.txid }))
}
