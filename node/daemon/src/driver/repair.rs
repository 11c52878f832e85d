//! What the driver does when the store is damaged or fails.
//!
//! A damaged block or undo record is replaced while the node runs. Any other failure halts the node. The main thread
//! then opens the store again, and if that succeeds, it starts a new node with the [`VolatileState`] of the old one.

use tally_node_core::chain::store::StoreError;
use tally_node_core::chain::{BlockedReorg, Chain, Position};
use tally_node_core::mempool::KeptTransaction;
use tally_node_core::node::{HaltCause, Node};
use tally_node_store::Store;
use tally_node_store::damage::Failure;
use tally_node_store::flat::{Kind, RecordId};
use tally_primitives::hash::BlockHash;
use tally_primitives::units::{Height, Timestamp};
use tally_process::tally::commands_in;
use tally_wire::peer_address::Target;

use super::storage::Storage;

/// Checks the whole index if a reader has found a contradiction in it.
pub(super) fn check_suspect_index(store: &Store) -> Result<(), Failure> {
    let Some(what) = store.damage().take_suspicion() else { return Ok(()) };

    // The check needs an index that has everything and does not change. A store that has failed reports that itself.
    if !store.settle() {
        return Ok(());
    }

    match store.check_index() {
        Ok(_) => {
            tracing::error!(what, "a reader found a mistake in the index, but a check of the whole index finds none")
        }
        // The index may be sound, and the next reader reports it again.
        Err(StoreError::Io { .. }) => {}
        Err(error) => return Err(error.into()),
    }
    Ok(())
}

/// Replaces a damaged record of the flat files. The node downloads a block again, and undo data are computed.
pub(super) fn replace_record(
    node: &mut Node,
    storage: &Storage,
    now: Timestamp,
    record: RecordId,
) -> Result<(), Failure> {
    match record.kind {
        Kind::Block => node.body_lost(now, &record.hash),
        Kind::Undo => restore_undo(storage, &record.hash)?,
    }
    Ok(())
}

fn restore_undo(storage: &Storage, hash: &BlockHash) -> Result<(), Failure> {
    let store = storage.store();
    store.settle();

    // The node can continue without the undo data until it disconnects the block: see `BlockedReorgWatch`.
    let Some(changes) = store.undo_made_again(hash)? else { return Ok(()) };

    tracing::info!(%hash, "damaged undo data are repaired");
    storage.commit(changes)
}

/// How long peers may take to send a lost block that is in the way of a reorg. Perhaps none has it: it has lost its race.
const PEER_PATIENCE_MS: u64 = 10_000;

/// Decides what happens if peers do not heal a reorg that waits for a lost record.
#[derive(Default)]
pub(super) struct BlockedReorgWatch {
    wait: Option<Wait>,
}

struct Wait {
    /// When this changes, the time starts again.
    lost_blocks: usize,
    since: Timestamp,
    has_warned: bool,
}

impl BlockedReorgWatch {
    /// Fails if only a new index can follow the better branch.
    pub fn check(&mut self, chain: &Chain, store: &Store, now: Timestamp) -> Result<(), Failure> {
        let lost_blocks = chain.lost_bodies().len();
        self.wait.take_if(|wait| wait.lost_blocks != lost_blocks);
        if self.wait.as_ref().is_some_and(|wait| wait.has_warned) {
            return Ok(());
        }

        let Some(reorg) = chain.blocked_reorg() else {
            self.wait = None;
            return Ok(());
        };

        // Only undo data are lost, and peers do not send those.
        if lost_blocks == 0 {
            return Err(describe_loss(chain, store, &reorg));
        }

        let wait = self.wait.get_or_insert(Wait { lost_blocks, since: now, has_warned: false });
        if now.millis_since(wait.since) < PEER_PATIENCE_MS {
            return Ok(());
        }

        let loss = describe_loss(chain, store, &reorg);
        if has_whole_better_chain(chain, store, &reorg) {
            return Err(loss);
        }

        wait.has_warned = true;
        let last_resort = commands_in("`node reindex --from-scratch`");
        tracing::warn!(
            "{loss}. The node stays on its old branch, and keeps asking its peers. Connect to a node that has this branch, or restore the file and restart. Otherwise {last_resort} downloads the chain again"
        );
        Ok(())
    }
}

fn has_whole_better_chain(chain: &Chain, store: &Store, reorg: &BlockedReorg) -> bool {
    let mut lost = chain.lost_bodies().iter().filter_map(|hash| chain.index().entry(hash));
    store.blocks_from() == Height::GENESIS && lost.all(|block| block.height > reorg.fork)
}

fn describe_loss(chain: &Chain, store: &Store, reorg: &BlockedReorg) -> Failure {
    let Position { hash, height } = reorg.block;
    let kind = if chain.is_lost(&hash) { Kind::Block } else { Kind::Undo };
    let file = store.file_of(RecordId { kind, hash });

    let reason = format!(
        "{} has lost its record of block {hash} at height {height}, which the node must disconnect to follow a better chain",
        file.display()
    );
    Failure { cause: HaltCause::BlockedReorg, reason }
}

#[derive(Debug, thiserror::Error)]
pub enum DriverError {
    /// The store failed, or the chain does not fit together.
    #[error("the node cannot continue: {failure}")]
    Halted { failure: Failure, state: VolatileState },
    #[error("the node ended unexpectedly; this is a bug")]
    Panicked,
}

/// State of a node that is only in memory. It survives a repair of the store.
#[derive(Debug, Default)]
pub struct VolatileState {
    pub added_nodes: Vec<Target>,
    /// The mempool, parents before children.
    pub transactions: Vec<KeptTransaction>,
}

impl VolatileState {
    pub fn of(node: &Node) -> Self {
        Self {
            added_nodes: node.added_nodes().cloned().collect(),
            transactions: node.mempool().entries().map(KeptTransaction::of).collect(),
        }
    }
}
