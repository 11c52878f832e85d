//! Verifies a snapshot in the background: a node that began with a snapshot also fetches all blocks from genesis, and
//! connects them in a second store, until it knows from the blocks which coins existed at the snapshot's block.
//!
//! This is done by a second node in the same process, without RPC, miner or inbound peers, in the directory `verify` of
//! the data directory. It asks the peers of the first node. It writes down its verdict, and at the next start the second
//! store replaces the first ([`take_over`]). If the snapshot was right, this adds what was missing: old blocks, and the
//! history of addresses. If it was wrong, none of its coins may stay, so the node stops at once.
//!
//! The second store also replaces a first one that is damaged. That cannot be repaired, because its block files do not
//! have the blocks that made the snapshot's coins.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tally_node_core::chain::Chain;
use tally_node_core::mempool::RelayPolicy;
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::peers::peer::PeerInfo;
use tally_node_core::node::{Node, NodeConfig};
use tally_primitives::pow::Work;
use tally_process::files::{Readers, list_directory, replace};
use tally_process::threads;
use tally_wire::peer_address::Target;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::commands::Bar;
use crate::commands::config::{Config, Location};
use crate::commands::store::{has_second, open_store, refuse_to_change_engine};
use crate::driver::{Driver, NodeHandle, Stopped};
use crate::machine::task::{blocking, boxed, until_set};
use crate::machine::{CommandError, Result, clock};
use crate::network::connection::open_key;
use crate::network::{AcceptPlaintext, Pins, TransportConfig};
use crate::store::directory::{
    BLOCKS_DIRECTORY as BLOCKS, LockError, SECOND_DIRECTORY as DIRECTORY, lock_directory, refuse_foreign_files,
};
use crate::store::flat::{FILE_SIZE_LIMIT, FlatFiles, Kind, Position};
use crate::store::open::evidence::unexplained;
use crate::store::records::SnapshotBase;
use crate::store::snapshot::{SnapshotError, coins_at};
use crate::store::{OpenError, REBUILD_FILE, Store, StoreConfig};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Its coins existed at its block, and no others.
    Right,
    /// Its coins differ, or its block is not on the best chain.
    Wrong,
}

/// The last word of the verdict on a wrong snapshot.
pub const WRONG: &str = "wrong";

pub fn start(config: &Config, store: &Store, node: &NodeHandle, stop: &watch::Sender<bool>, tasks: &mut JoinSet<()>) {
    match store.meta().snapshot {
        Some(base) => {
            tasks.spawn(boxed(verify_and_report(config.clone(), base, node.clone(), store.clone(), stop.clone())));
        }
        None => clean_up(config.location.data_dir()),
    }
}

/// Verifies a snapshot until there is a verdict, or the node stops. Stops the node if the snapshot was wrong.
async fn verify_and_report(
    config: Config,
    base: SnapshotBase,
    main: NodeHandle,
    store: Store,
    stop: watch::Sender<bool>,
) {
    match verify(&config, base, &main, stop.subscribe()).await {
        Ok(Some(Verdict::Right)) => {
            store.note_snapshot_verified();
            tracing::info!(
                height = base.height.get(),
                "the snapshot is verified; the next start adds the blocks before it"
            );
        }
        Ok(Some(Verdict::Wrong)) => {
            tracing::error!(
                height = base.height.get(),
                block = %base.block,
                "THE SNAPSHOT WAS WRONG: its coins are not those of the blocks. Do not trust anything that this node reported about coins. The node \
                 stops; start it again, and it continues with the chain that it has verified"
            );
            stop.send_replace(true);
        }
        Ok(None) => {}
        Err(error) => {
            tracing::error!(%error, "cannot verify the snapshot");
            if unexplained(&error.message).is_some() {
                let location = second(&config.location);
                // Without a mark, the next start tries the same store again.
                let _ = blocking(move || mark_if_damaged(&location)).await;
            }
        }
    }
}

/// Lets the next start repair the second store, if it is damaged.
fn mark_if_damaged(second: &Location) -> Result<()> {
    wait_until_released(second.data_dir())?;
    Store::mark_if_damaged(&second.store)?;
    Ok(())
}

/// Memory of the second node's mempool, which it does not need.
const MEMPOOL_BYTES: usize = 1_000_000;

/// How often the second node looks for new peers, and checks whether it has reached the snapshot's block.
const PAUSE: Duration = Duration::from_secs(1);

async fn verify(
    config: &Config,
    base: SnapshotBase,
    main: &NodeHandle,
    mut stop: watch::Receiver<bool>,
) -> Result<Option<Verdict>> {
    let work = main.call(move |core, _| core.node.chain().index().entry(&base.block).map(|entry| entry.work));
    let Ok(Some(work)) = work.await else {
        return Ok(None);
    };
    let location = second(&config.location);
    let (params, data_dir) = (Arc::clone(&location.params), location.data_dir().to_owned());
    let stopping = stop.clone();
    let opening = blocking(move || open_store(&location, &Bar::new(true), &|| !*stopping.borrow()));
    let store = opening.await.map_err(CommandError::failure)??;
    let node_config = NodeConfig {
        relay: RelayPolicy { max_bytes: MEMPOOL_BYTES, ..RelayPolicy::default() },
        max_inbound: 0,
        minimum_chain_work: config.node.minimum_chain_work.max(work),
        verification: config.node.verification,
        finding: FindingConfig { behind_proxy: config.proxy.is_some(), ..FindingConfig::default() },
        ..NodeConfig::default()
    };
    let now = clock::now();
    let node = Node::new(node_config, Arc::clone(&params), Box::new(store.clone()), now.as_millis(), now);
    let network = TransportConfig {
        magic: params.magic,
        default_port: params.peer_port,
        max_inbound: 0,
        key: if config.encrypt_peers { Some(open_key(&data_dir)?) } else { None },
        accept_plaintext: AcceptPlaintext::None,
        pins: Pins::default(),
        proxy: config.proxy.clone(),
    };
    let node = node.map_err(CommandError::failure)?;
    let start = || Driver::start(node, store.clone(), network, Some(data_dir), Handle::current());
    let (driver, handle, _transport) = tracing::info_span!("verifying_the_snapshot")
        .in_scope(start)
        .map_err(|error| CommandError::failure(format!("cannot start a thread: {}", threads::explain(error))))?;
    let mut called = BTreeSet::new();
    let verdict = loop {
        // It ends when one of the two nodes stops. The next start continues with what is stored.
        if call_peers(main, &handle, &mut called).await.is_err() {
            break None;
        }
        if let Some(verdict) = check(&store, &handle, base, work).await? {
            break Some(verdict);
        }
        tokio::select! {
            () = sleep(PAUSE) => {}
            () = until_set(&mut stop) => break None,
        }
    };
    handle.stop().await;
    let ended = blocking(move || driver.join()).await.map_err(CommandError::failure)?;
    ended.map_err(CommandError::failure)?;
    drop(store);
    if let Some(verdict) = verdict {
        let SnapshotBase { height, block, .. } = base;
        let verdict = if verdict == Verdict::Right { "right" } else { WRONG };
        let text = format!("the snapshot of block {height} {block} was {verdict}");
        write_verdict(&config.location, &text).map_err(CommandError::failure)?;
    }
    Ok(verdict)
}

async fn call_peers(main: &NodeHandle, own: &NodeHandle, called: &mut BTreeSet<Target>) -> Result<(), Stopped> {
    // This node has no UDP port, so it cannot dial an identity.
    let target = |peer: PeerInfo| peer.listen_address.map(|address| peer.dialled.unwrap_or(Target::Ip(address)));
    let known = main.call(move |core, now| core.node.peers(now).filter_map(target).collect::<Vec<_>>());
    for target in known.await? {
        if called.insert(target.clone()) {
            // It may refuse a peer: there are others.
            let _ = own.call(move |core, now| core.node.add_node(now, target)).await?;
        }
    }
    Ok(())
}

/// The verdict, once the second node has reached the snapshot's block. `work` is the work of the chain up to that
/// block.
async fn check(store: &Store, handle: &NodeHandle, base: SnapshotBase, work: Work) -> Result<Option<Verdict>> {
    match handle.call(move |core, _| is_on_chain(core.node.chain(), &base, work)).await {
        Ok(Some(true)) => {}
        Ok(Some(false)) => return Ok(Some(Verdict::Wrong)),
        Ok(None) | Err(Stopped) => return Ok(None),
    }
    let store = store.clone();
    let found = blocking(move || coins_at(&store, base.height)).await;
    match found.map_err(CommandError::failure)? {
        Ok((block, digest)) if block == base.block => {
            Ok(Some(if digest == base.digest { Verdict::Right } else { Verdict::Wrong }))
        }
        // A reorganisation came in between: the next check decides.
        Ok(_) | Err(SnapshotError::TooShort { .. }) => Ok(None),
        Err(error) => Err(CommandError::failure(error)),
    }
}

/// Whether the snapshot's block is on the best chain; `None` while that is open. Another block at its height only
/// counts once the chain has as much work as the one up to the snapshot's block, and no better chain is known: anybody
/// can make a long chain of empty blocks with little work, and that may connect before the real chain does.
fn is_on_chain(chain: &Chain, base: &SnapshotBase, work: Work) -> Option<bool> {
    let is_here = chain.block_at(base.height)? == base.block;
    let tip = chain.tip();
    let is_best = tip.hash == chain.best_header_hash() && tip.work >= work;
    (is_here || is_best).then_some(is_here)
}

/// Why the second store replaces the first. Once this file exists, every start continues the replacement.
const VERDICT_FILE: &str = "verdict";

/// Writes down why the second store replaces the first at the next start.
pub fn write_verdict(location: &Location, verdict: &str) -> std::io::Result<()> {
    replace(&second(location).data_dir().join(VERDICT_FILE), format!("{verdict}\n").as_bytes(), Readers::Owner)
}

pub fn fail_if_snapshot_was_wrong(data_dir: &Path) -> Result<()> {
    let verdict = std::fs::read_to_string(data_dir.join(DIRECTORY).join(VERDICT_FILE)).unwrap_or_default();
    if verdict.trim_end().ends_with(WRONG) {
        return Err(CommandError::failure(verdict.trim_end())
            .with_hint("start the node again: it continues with the chain that it has verified"));
    }
    Ok(())
}

/// The second store of a node. It is not pruned before it replaces the first.
pub fn second(location: &Location) -> Location {
    let store =
        StoreConfig { directory: location.data_dir().join(DIRECTORY), prune_target: None, ..location.store.clone() };
    Location { params: Arc::clone(&location.params), store }
}

/// Removes what is left of an interrupted replacement. There is no second store in it any more.
pub fn clean_up(data_dir: &Path) {
    // A store that this process cannot see may still be there.
    if matches!(data_dir.join(DIRECTORY).join(BLOCKS).try_exists(), Ok(false)) {
        // If that fails, the files take some room and do no harm.
        let _ = std::fs::remove_dir_all(data_dir.join(DIRECTORY));
    }
}

/// Before a node starts: replaces the first store by the second, if there is a verdict, or if the first one cannot be
/// used.
pub fn take_over_if_due(location: &Location, bar: &Bar, go_on: &dyn Fn() -> bool) -> Result<()> {
    let data_dir = location.data_dir();
    refuse_foreign_files(data_dir)?;
    let is_decided = data_dir.join(DIRECTORY).join(VERDICT_FILE).exists();
    let is_first_usable = || -> Result<bool> {
        let config = &location.store;
        refuse_to_change_engine(config)?;
        let problem = Store::inspect(config)?;
        // A first store without the snapshot was started again from nothing, and knows less than the second.
        Ok(problem.is_none() && Store::is_from_snapshot(config)?)
    };
    if is_decided {
        // The replacement deletes the first index, which may belong to a newer program.
        Store::require_readable(&location.store)?;
    }
    if is_decided || (has_second(data_dir) && !is_first_usable()?) {
        return take_over(location, bar, go_on);
    }
    Ok(())
}

/// Replaces the first store, which must not be open, by the second. A kill at any step is harmless: the next start
/// continues.
pub fn take_over(location: &Location, bar: &Bar, go_on: &dyn Fn() -> bool) -> Result<()> {
    let data_dir = location.data_dir();
    let second = second(location);
    let verdict_file = second.data_dir().join(VERDICT_FILE);
    if !verdict_file.exists() {
        wait_until_released(second.data_dir())?;
        // Opening it repairs it, if needed.
        drop(open_store(&second, bar, go_on)?);
        Store::keep_irreplaceable_index(&location.store)?;
        write_verdict(location, "the store that began with a snapshot cannot continue")
            .map_err(CommandError::failure)?;
    }
    let verdict = std::fs::read_to_string(&verdict_file).map_err(CommandError::failure)?;
    let _lock = lock_directory(data_dir).map_err(OpenError::from)?;
    // The first store may have newer blocks, and perhaps no peer has them yet. Their undo data are rebuilt: the old
    // ones may come from wrong coins.
    let (blocks, old_blocks) = (second.data_dir().join(BLOCKS), data_dir.join(BLOCKS));
    if blocks.exists() && old_blocks.exists() {
        let blocks = FlatFiles::open(&blocks, Kind::Block, Position::default(), FILE_SIZE_LIMIT);
        blocks.adopt(&old_blocks).map_err(OpenError::from)?;
    }
    let moved = move_parts(second.data_dir(), data_dir).and_then(|()| std::fs::remove_dir_all(second.data_dir()));
    moved.map_err(|error| {
        CommandError::failure(format!(
            "cannot replace {1} by {0}: {error}",
            second.data_dir().display(),
            data_dir.display()
        ))
    })?;
    tracing::info!(reason = verdict.trim(), "the node now uses the store that it verified in the background");
    Ok(())
}

/// Moves the blocks and the index, whose name may have a suffix. The mark of a damaged index goes: it was about the old
/// one.
fn move_parts(from: &Path, to: &Path) -> std::io::Result<()> {
    let mark = to.join(REBUILD_FILE);
    if mark.exists() {
        std::fs::remove_file(mark)?;
    }
    for entry in list_directory(from)? {
        let name = entry.file_name();
        if name.to_str().is_some_and(|name| name == BLOCKS || name.starts_with("index")) {
            let place = to.join(&name);
            if place.exists() {
                std::fs::remove_dir_all(&place)?;
            }
            std::fs::rename(from.join(&name), place)?;
        }
    }
    Ok(())
}

/// How long the last threads of the second node may take to release its store.
const RELEASE_LIMIT: Duration = Duration::from_secs(60);

fn wait_until_released(directory: &Path) -> Result<()> {
    let begun = Instant::now();
    loop {
        // Taking the lock waits for a moment, so this loop does not spin.
        match lock_directory(directory) {
            Ok(_) => return Ok(()),
            Err(LockError::InUse { .. }) if begun.elapsed() < RELEASE_LIMIT => {}
            Err(error) => return Err(OpenError::from(error).into()),
        }
    }
}

#[cfg(test)]
mod tests;
