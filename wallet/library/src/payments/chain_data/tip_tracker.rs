//! Compares a node's chain with the longest one that the wallet has seen. If its tip is lower: is the node behind, or on
//! another branch?
//!
//! A node that is behind will get the missing payments. On another branch they are lost, and the owner must see that.
//!
//! The highest tip is in the wallet file, because people delete caches. It causes a write only while an order is open,
//! or if the new blocks concern the wallet. A chain that was replaced by a shorter one counts as behind until it is as
//! long. While the node is behind, only `orders` reports lost payments.

use std::collections::BTreeSet;

use tally_primitives::hash::Txid;
use tally_primitives::units::Height;
use tally_wallet_core::ledger::{KnownBlock, Ledger, Snapshot};
use tally_wallet_core::orders::safeguards::BlindSpot;
use tally_wallet_core::orders::{Book, FINAL_DEPTH};

use crate::events::{EventSink, SourceEvent};
use crate::sources::{Nodes, Result};

#[derive(Debug)]
pub struct TipTracker {
    /// The maximum of the cache, the wallet file and all scans of this process.
    highest_tip: Height,
    seen_branch: SeenBranch,
    /// Set while the node's tip is below the highest one.
    shorter_chain: Option<BlindSpot>,
    /// `None` until a node without the whole history answers.
    is_hidden_by_gap: Option<bool>,
    events: EventSink,
}

impl TipTracker {
    pub(super) fn new(events: EventSink) -> TipTracker {
        TipTracker {
            highest_tip: Height::GENESIS,
            seen_branch: SeenBranch::default(),
            shorter_chain: None,
            is_hidden_by_gap: None,
            events,
        }
    }

    pub fn highest_tip(&self) -> Height {
        self.highest_tip
    }

    pub fn shorter_chain(&self) -> Option<&BlindSpot> {
        self.shorter_chain.as_ref()
    }

    pub(super) fn is_node_behind(&self) -> bool {
        matches!(self.shorter_chain, Some(BlindSpot::Behind { .. }))
    }

    pub(super) fn remember_tip(&mut self, tip: Option<Height>) {
        self.highest_tip = self.highest_tip.max(tip.unwrap_or_default());
    }

    /// Call this before a scan, which removes from the ledger what the node lacks.
    pub(super) fn remember_ledger(&mut self, ledger: &Ledger) {
        self.remember_tip(ledger.blocks.last().map(|block| block.height));
        self.seen_branch.remember(ledger);
    }

    /// Call this after a scan. Without a complete ledger, a node with a lower tip counts as behind.
    pub(super) fn compare(&mut self, nodes: &mut Nodes, snapshot: &Snapshot, ledger: Option<&Ledger>) -> Result<()> {
        let tip = snapshot.height;
        let highest = self.highest_tip.max(tip);
        self.highest_tip = highest;

        self.shorter_chain = match ledger {
            _ if tip == highest => None,
            Some(ledger) if self.seen_branch.differs_from(ledger, snapshot, nodes)? => {
                Some(BlindSpot::OtherBranch { tip, highest })
            }
            _ => Some(BlindSpot::Behind { tip, highest }),
        };
        Ok(())
    }

    /// Reports once that the node began with a snapshot. Returns whether it may lack transactions that the wallet
    /// waits for.
    pub(super) fn is_hidden_by_gap(&mut self, snapshot: &Snapshot, last_seen: Option<Height>, book: &Book) -> bool {
        let Some(gap) = snapshot.gap_until else { return false };

        *self.is_hidden_by_gap.get_or_insert_with(|| {
            self.events.emit(SourceEvent::HistoryMissing { until: gap });
            let has_older_order = book.orders().iter().any(|order| order.height() < Some(gap));
            has_older_order || last_seen.is_some_and(|height| height < gap)
        })
    }
}

/// What the wallet knows about the blocks of the longest chain that it has seen.
#[derive(Debug, Default)]
struct SeenBranch {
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
    fn remember(&mut self, ledger: &Ledger) {
        let Some(tip) = ledger.blocks.last() else { return };
        if self.blocks.last().is_some_and(|seen| seen.height > tip.height) {
            return;
        }

        let first_open = tip.height.checked_sub_blocks(FINAL_DEPTH).unwrap_or_default();
        self.blocks = ledger.blocks.clone();
        self.transactions = confirmed_since(ledger, first_open).collect();
    }

    /// Whether the scan has found another block at a height that the wallet knows.
    fn differs_from(&self, ledger: &Ledger, snapshot: &Snapshot, nodes: &mut Nodes) -> Result<bool> {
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
