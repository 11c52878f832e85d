//! What the driver does when the store is damaged or fails.
//!
//! A damaged block or undo record is replaced while the node runs. Any other failure halts the node. The main thread
//! then opens the store again, and if that succeeds, it starts a new node with the [`VolatileState`] of the old one.

use tally_node_core::mempool::KeptTransaction;
use tally_node_core::node::Node;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Timestamp;
use tally_wire::peer_address::Target;

use super::storage::Storage;
use crate::store::Store;
use crate::store::failure::{Cause, Failure};
use crate::store::flat::Kind;

/// Checks the whole index if a reader has found a contradiction in it.
pub(super) fn check_suspect_index(store: &Store) -> Result<(), Failure> {
    let Some(what) = store.take_suspicion() else { return Ok(()) };

    // The check needs an index that has everything and does not change. A store that has failed reports that itself.
    if !store.settle() {
        return Ok(());
    }
    if let Err(error) = store.check_index() {
        return match store.explain(error) {
            // The index may be sound, and the next reader reports it again.
            Failure { cause: Cause::Refused, .. } => Ok(()),
            failure => Err(failure),
        };
    }

    store.forget_failed_reads();
    tracing::error!(what, "a reader found a mistake in the index, but a check of the whole index finds none");
    Ok(())
}

/// Replaces a damaged record of the flat files. The node downloads a block again, and undo data are computed.
pub(super) fn replace_record(
    node: &mut Node,
    storage: &Storage,
    now: Timestamp,
    kind: Kind,
    hash: &BlockHash,
) -> Result<(), Failure> {
    match kind {
        Kind::Block => node.body_lost(now, hash),
        Kind::Undo => restore_undo(storage, hash)?,
    }
    Ok(())
}

fn restore_undo(storage: &Storage, hash: &BlockHash) -> Result<(), Failure> {
    let store = storage.store();
    store.settle();

    // The node can continue without the undo data until it disconnects the block. Then the index is rebuilt, and the
    // undo data with it.
    let Some(changes) = store.undo_made_again(hash)? else { return Ok(()) };

    tracing::info!(%hash, "damaged undo data are repaired");
    storage.commit(changes)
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
