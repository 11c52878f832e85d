//! Connects the stored blocks without a running node: for a reindex, and for commands after a crash.

use std::ops::ControlFlow;
use std::sync::Arc;

use tally_node_core::chain::store::StoreError;
use tally_node_core::chain::{Chain, ChainError, Tip};
use tally_primitives::params::Params;

use crate::Store;
use crate::damage::{Result, hit};
use crate::flat::Place;
use crate::index::Index;
use crate::index::engine::Table;
use crate::write::schedule::DELAY;
use crate::write::threads::{StoreWriter, thread_panicked};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CaughtUp {
    pub blocks: u64,
    /// Blocks that are damaged or break a rule, and their descendants.
    pub unusable: u64,
    pub tip: Tip,
}

#[derive(Debug, thiserror::Error)]
pub enum CatchUpError {
    #[error(transparent)]
    Chain(#[from] ChainError),
    /// The caller asked to stop. The next start continues.
    #[error("stopped before all blocks were connected")]
    Stopped,
}

impl From<StoreError> for CatchUpError {
    fn from(error: StoreError) -> Self {
        Self::Chain(error.into())
    }
}

/// Connects all blocks that are stored but not connected. `progress` receives the height of the tip and of the best
/// header. `Break` stops it.
pub fn catch_up(
    store: &Store,
    params: &Arc<Params>,
    mut progress: impl FnMut(u64, u64) -> ControlFlow<()>,
) -> Result<CaughtUp, CatchUpError> {
    let mut chain = Chain::open_with(Arc::clone(params), Box::new(store.clone()), store.verification())?;
    // Normal priority: without a running node, no peers have to wait.
    let (writer, mut failure) = StoreWriter::start(store.clone(), DELAY, 0)
        .map_err(|error| StoreError::Io { action: "start a thread".to_owned(), reason: error.to_string() })?;

    let mut flow = ControlFlow::Continue(());
    while flow.is_continue() && chain.activation_pending() {
        let step = connect_some(&mut chain, &writer);

        // A failure of the writer comes first, because it may have made the step fail.
        if let Ok(error) = failure.try_recv() {
            return Err(error.into());
        }
        step?;

        flow = progress(chain.tip().height.get().into(), chain.best_header().height.get().into());
    }

    if let Some(disagreement) = chain.verifier().take_disagreement() {
        tracing::error!("{disagreement}");
        store.note_batch_disagreed();
    }

    chain.flush();
    hand_over(&mut chain, &writer)?;
    if !store.settle() {
        return Err(failure.try_recv().unwrap_or_else(|_| thread_panicked()).into());
    }
    if flow.is_break() { Err(CatchUpError::Stopped) } else { Ok(count_blocks(&store.parts.index, &chain)?) }
}

fn connect_some(chain: &mut Chain, writer: &StoreWriter) -> Result<(), ChainError> {
    hit("rebuild.connect")?;
    for rejection in chain.connect_stored()?.rejected {
        tracing::warn!(hash = %rejection.hash, error = %rejection.error, "a stored block breaks a rule");
    }
    Ok(hand_over(chain, writer)?)
}

fn count_blocks(index: &Index, chain: &Chain) -> Result<CaughtUp> {
    let mut blocks = 0;
    index.for_each(Table::Places, b"b", |_, _: Place| {
        blocks += 1;
        Ok(())
    })?;
    let entries = chain.index().ids().map(|id| chain.index().get(id));
    let usable = entries.filter(|entry| entry.linked && !entry.is_invalid()).count() as u64;
    Ok(CaughtUp { blocks, unusable: blocks.saturating_sub(usable), tip: chain.tip() })
}

fn hand_over(chain: &mut Chain, writer: &StoreWriter) -> Result<()> {
    while let Some(changes) = chain.take_changes() {
        writer.put(changes)?;
    }
    chain.changes_applied();
    Ok(())
}
