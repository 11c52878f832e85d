//! Whether a page may have changed. An open page asks every second, so the answer reads no block.

use std::hash::{DefaultHasher, Hash, Hasher};

use tally_node_core::chain::store::ChainStore;

use super::App;
use crate::rpc::methods::network::count_peers;
use crate::web::parts::Result;

/// A branch can become invalid while the tip stays. This is noticed for that many of the last branches.
const BRANCHES: usize = 100;

/// A hash of the state that pages are made from. It must be read before the page: then a change in between costs one
/// more request, and is never missed.
pub(super) async fn read(app: &App) -> Result<String> {
    let context = &app.context;
    let mut state = DefaultHasher::new();

    // Counters begin again after a restart.
    context.started.hash(&mut state);

    // The mempool's picture and the store may each be a moment behind the node.
    let work = *context.node.work().borrow();
    work.tip.hash(&mut state);
    work.sequence.hash(&mut state);
    app.pool.next_stamp().await.sequence.hash(&mut state);
    context.read(ChainStore::tip).await??.hash(&mut state);

    let state = context.node.call(move |core, now| {
        let index = core.node.chain().index();
        index.len().hash(&mut state);
        index.unlinked().hash(&mut state);
        for end in index.leaves().iter().rev().take(BRANCHES) {
            index.get(*end).is_invalid().hash(&mut state);
        }
        count_peers(core, now).hash(&mut state);
        state
    });
    Ok(format!("{:016x}", state.await?.finish()))
}
