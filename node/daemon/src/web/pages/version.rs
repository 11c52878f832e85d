//! Whether a page may have changed. An open page asks every second, so the answer must be cheap.

use std::hash::{DefaultHasher, Hash, Hasher};

use tally_node_core::chain::store::ChainStore;
use tally_primitives::hash::BlockHash;

use super::{App, peers};
use crate::rpc::Context;
use crate::rpc::methods::network::count_peers;
use crate::rpc::methods::summaries::{BlockId, Summary, summary};
use crate::web::parts::Result;

/// A branch can become invalid while the tip stays. This is noticed for that many of the last branches.
const BRANCHES: usize = 100;

/// The part of the node's state that a page is made from.
#[derive(Clone, Copy)]
pub(super) enum Scope {
    /// The chain, and what the mempool says about this block, if there is one. A large block is expensive to show, so
    /// other transactions must not renew its page.
    Block(Option<BlockId>),
    /// The chain, the mempool and the number of peers.
    Node,
    Peers,
}

/// What an open page sends back as `?since=`.
#[derive(Clone, Copy)]
pub(super) struct Version<'a> {
    /// The result of [`read_state`].
    pub state: &'a str,
    /// The block that the page shows. Its height may belong to another block by now.
    pub block: Option<BlockHash>,
}

impl Version<'_> {
    pub(super) fn parse(text: &str) -> Version<'_> {
        let (state, block) = text.split_once('-').unwrap_or((text, ""));
        Version { state, block: block.parse().ok() }
    }

    pub(super) fn to_text(self) -> String {
        self.block.map_or_else(|| self.state.to_owned(), |block| format!("{}-{block}", self.state))
    }
}

/// A hash of the state. It must be read before the page: then a change in between costs one more request, and is never
/// missed.
pub(super) async fn read_state(app: &App, scope: Scope) -> Result<String> {
    let mut state = DefaultHasher::new();

    // Counters begin again after a restart.
    app.context.started.hash(&mut state);

    match scope {
        Scope::Block(block) => hash_block(&app.context, block, &mut state).await?,
        Scope::Node => hash_node(app, &mut state).await?,
        Scope::Peers => peers::read(app).await?.hash_changes(&mut state),
    }
    Ok(format!("{:016x}", state.finish()))
}

async fn hash_node(app: &App, state: &mut DefaultHasher) -> Result<()> {
    let context = &app.context;

    // The mempool's picture may be a moment behind the node.
    let work = *context.node.work().borrow();
    work.tip.hash(state);
    work.sequence.hash(state);
    app.pool.next_stamp().await.sequence.hash(state);

    context.node.call(|core, now| count_peers(core, now)).await?.hash(state);
    hash_chain(context, state).await
}

async fn hash_block(context: &Context, block: Option<BlockId>, state: &mut DefaultHasher) -> Result<()> {
    hash_chain(context, state).await?;

    let Some(block) = block else { return Ok(()) };
    block.hash.hash(state);
    if context.ask(move |chain| chain.is_active(&block.hash)).await? {
        return Ok(());
    }

    // The page of any other block says whether its payments wait, or have a rival in the mempool.
    let Some(Summary { first_coins, .. }) = summary(context, block).await? else { return Ok(()) };
    let spenders = context.node.call(move |core, _| {
        let mempool = core.node.mempool();
        Vec::from_iter(first_coins.iter().map(|coin| mempool.spender(coin)))
    });
    spenders.await?.hash(state);
    Ok(())
}

async fn hash_chain(context: &Context, state: &mut DefaultHasher) -> Result<()> {
    // The store may be a moment behind the node, and a pruned one deletes blocks.
    context.read(ChainStore::tip).await??.hash(state);
    context.store.blocks_from().hash(state);

    let branches = context.ask(|chain| {
        let index = chain.index();
        let mut state = DefaultHasher::new();

        chain.tip().hash.hash(&mut state);
        index.len().hash(&mut state);
        index.unlinked().hash(&mut state);
        for end in index.leaves().iter().rev().take(BRANCHES) {
            index.get(*end).is_invalid().hash(&mut state);
        }
        state.finish()
    });
    branches.await?.hash(state);
    Ok(())
}
