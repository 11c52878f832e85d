//! What the driver does when the store is damaged or fails.
//!
//! A damaged block or undo record is replaced while the node runs. A damaged index halts the node: the driver marks the
//! index, and the main thread rebuilds it and starts a new node with the [`VolatileState`] of the old one. After a
//! failure that proves no damage, the driver marks nothing.

use tally_node_core::chain::store::StoreError;
use tally_node_core::mempool::KeptTransaction;
use tally_node_core::node::Node;
use tally_node_core::node::output::HaltCause;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Timestamp;
use tally_wire::peer_address::Target;

use super::storage::{Halt, Storage};
use crate::store::Store;
use crate::store::flat::Kind;

/// Checks the whole index if a reader has found a contradiction in it.
pub(super) fn check_suspect_index(store: &Store) -> Result<(), Halt> {
    let Some(what) = store.take_suspicion() else { return Ok(()) };

    // The check needs an index that has everything and does not change. A store that has failed reports that itself.
    if !store.settle() {
        return Ok(());
    }
    if let Err(error) = store.check_index()
        && (matches!(error, StoreError::Damaged { .. }) || store.doubt(&error.to_string()).is_some())
    {
        return Err(error.into());
    }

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
) -> Result<(), Halt> {
    match kind {
        Kind::Block => node.body_lost(now, hash),
        Kind::Undo => restore_undo(storage, hash)?,
    }
    Ok(())
}

fn restore_undo(storage: &Storage, hash: &BlockHash) -> Result<(), Halt> {
    let store = storage.store();
    store.settle();

    // The node can continue without the undo data until it disconnects the block. Then the index is rebuilt, and the
    // undo data with it.
    let Some(changes) = store.undo_made_again(hash)? else { return Ok(()) };

    tracing::info!(%hash, "damaged undo data are repaired");
    storage.commit(changes)
}

/// Marks the index for a rebuild if a new one lets the node continue. Keeps the node's volatile state if it may.
///
/// This does not check the index: after a failed commit, the open engine and the store's memory may disagree although
/// the files are sound.
pub(super) fn prepare_restart(halt: Halt, store: &Store, node: &Node) -> DriverError {
    let Halt { reason, cause } = halt;
    if let Some(reason) = store.doubt(&reason) {
        return DriverError::Halted { reason, cause: HaltCause::Refused, state: Some(VolatileState::of(node)) };
    }

    let needs_rebuild = cause != HaltCause::Refused;
    if needs_rebuild && let Err(error) = store.mark_damaged(&reason) {
        tracing::error!(%error, "cannot mark the index as damaged");
    }

    DriverError::Halted { reason, cause, state: needs_rebuild.then(|| VolatileState::of(node)) }
}

#[derive(Debug, thiserror::Error)]
pub enum DriverError {
    /// The store failed, or the chain does not fit together.
    #[error("the node cannot continue: {reason}")]
    Halted {
        reason: String,
        cause: HaltCause,
        /// Set if a new index may help. The old one is marked then, unless `cause` is [`HaltCause::Refused`]: in that
        /// case [`Store::mark_if_damaged`] must decide when the store is closed.
        state: Option<VolatileState>,
    },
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
