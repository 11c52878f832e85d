//! Verifies a snapshot in the background: a node that began with a snapshot also fetches all blocks from genesis, and
//! connects them in a second store, until it knows from the blocks which coins existed at the snapshot's block.
//!
//! This is done by a second node in the same process, without RPC, miner or inbound peers, in the directory `verify` of
//! the data directory. It asks the peers of the first node. It writes down its verdict, and at the next start the second
//! store replaces the first ([`take_over_if_due`]). If the snapshot was right, this adds what was missing: old blocks, and the
//! history of addresses. If it was wrong, none of its coins may stay, so the node stops at once.
//!
//! The second store also replaces the first after a reorganisation below the snapshot.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use tally_node_core::chain::Chain;
use tally_node_core::mempool::RelayPolicy;
use tally_node_core::node::discovery::outbound::FindingConfig;
use tally_node_core::node::peers::peer::PeerInfo;
use tally_node_core::node::{Node, NodeConfig};
use tally_node_store::damage::Failure;
use tally_node_store::directory::lock::{LockError, lock_directory};
use tally_node_store::directory::{BLOCKS_DIRECTORY as BLOCKS, SECOND_DIRECTORY as DIRECTORY};
use tally_node_store::index::records::SnapshotBase;
use tally_node_store::open::closed_store::{read_if_there, remove_if_there};
use tally_node_store::open::moves::takeover::{VERDICT_FILE, require_readable, second_store};
use tally_node_store::open::problem::{Gap, Problem};
use tally_node_store::snapshot::{SnapshotError, coins_at};
use tally_node_store::{Decision, Inspection, LockedDirectory, Occasion, OpenError, SecondStore, Store, StoreConfig};
use tally_primitives::pow::Work;
use tally_process::files::{MAX_SMALL_BYTES, Readers, read_text, replace};
use tally_process::threads;
use tally_wire::peer_address::Target;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::commands::Bar;
use crate::commands::config::{Config, Location};
use crate::commands::store::{BRING_BACK, connect_blocks, occasion_after, open_store, open_with_bar};
use crate::driver::{Driver, DriverError, NodeHandle, Stopped};
use crate::machine::task::{blocking, boxed, until_set};
use crate::machine::{CommandError, Result, clock};
use crate::network::identity::KeyFile;
use crate::network::{AcceptPlaintext, Pins, TransportConfig};

/// Why there is no verdict.
#[derive(Debug, thiserror::Error)]
enum VerifyError {
    /// The second store has failed while it was open.
    #[error(transparent)]
    Store(#[from] Failure),
    #[error(transparent)]
    Other(#[from] CommandError),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// Its coins existed at its block, and no others.
    Right,
    /// Its coins differ, or its block is not on the best chain.
    Wrong,
}

/// The last word of the verdict on a wrong snapshot. It is part of the data directory's format, so it must stay.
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
    match verify(&config, base, &main, &store, stop.subscribe()).await {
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
            let second = second_store(&config.location.store);
            let path = second.directory.display();
            tracing::error!(%error, "cannot verify the snapshot; if a restart does not help, delete {path} to begin again");
            if let VerifyError::Store(failure) = error {
                // If this fails, the next start tries the same store again.
                let _ = blocking(move || repair(&second, &failure)).await;
            }
        }
    }
}

/// Replaces a damaged index of the second store. The next start connects its blocks.
fn repair(second: &StoreConfig, failure: &Failure) -> Result<()> {
    wait_until_released(&second.directory)?;
    let occasion = occasion_after(second, failure)?;
    LockedDirectory::lock(second)?.open(&occasion, &|_, _, _| ())?;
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
    first: &Store,
    mut stop: watch::Receiver<bool>,
) -> Result<Option<Verdict>, VerifyError> {
    let work = main.call(move |core, _| core.node.chain().index().entry(&base.block).map(|entry| entry.work));
    let Ok(Some(work)) = work.await else {
        return Ok(None);
    };
    let location = second(&config.location);
    let (params, data_dir) = (Arc::clone(&location.params), location.data_dir().to_owned());
    let stopping = stop.clone();
    let opening = blocking(move || open_store(&location, &Bar::new(true), &|| !*stopping.borrow()));
    let store = opening.await.map_err(CommandError::failure)??;

    let now = clock::now();
    let node_config = second_node_config(config, &store, work);
    let node = Node::new(node_config, Arc::clone(&params), Box::new(store.clone()), now.as_millis(), now);
    let network = TransportConfig {
        magic: params.magic,
        default_port: params.peer_port,
        max_inbound: 0,
        key: if config.encrypt_peers { Some(KeyFile::Node.open(&data_dir)?) } else { None },
        accept_plaintext: AcceptPlaintext::None,
        pins: Pins::default(),
        proxy: config.proxy.clone(),
    };
    let node = node.map_err(Failure::from)?;
    let start = || Driver::start(node, store.clone(), network, Some(data_dir), Handle::current());
    let (driver, handle, _transport) = tracing::info_span!("verifying_the_snapshot")
        .in_scope(start)
        .map_err(|error| CommandError::failure(format!("cannot start a thread: {}", threads::explain(error))))?;

    let mut called = BTreeSet::new();
    let mut found = None;
    let verdict = loop {
        // It ends when one of the two nodes stops. The next start continues with what is stored.
        if call_peers(main, &handle, &mut called).await.is_err() {
            break None;
        }
        if found.is_none() {
            found = check(&store, &handle, base, work).await?;
        }
        if found == Some(Verdict::Wrong) || (found.is_some() && reaches_kept_blocks(&handle, first).await) {
            break found;
        }
        tokio::select! {
            () = sleep(PAUSE) => {}
            () = until_set(&mut stop) => break None,
        }
    };

    handle.stop().await;
    match blocking(move || driver.join()).await.map_err(CommandError::failure)? {
        Err(DriverError::Halted { failure, .. }) => return Err(failure.into()),
        ended => ended.map_err(CommandError::failure)?,
    }
    drop(store);
    if let Some(verdict) = verdict {
        let SnapshotBase { height, block, .. } = base;
        let verdict = if verdict == Verdict::Right { "right" } else { WRONG };
        let text = format!("the snapshot of block {height} {block} was {verdict}");
        write_verdict(&config.location.store, &text)?;
    }
    Ok(verdict)
}

/// `work` is the work of the chain up to the snapshot's block.
fn second_node_config(config: &Config, store: &Store, work: Work) -> NodeConfig {
    NodeConfig {
        relay: RelayPolicy { max_bytes: MEMPOOL_BYTES, ..RelayPolicy::default() },
        max_inbound: 0,
        minimum_chain_work: config.node.minimum_chain_work.max(work),
        verification: store.verification(),
        finding: FindingConfig { behind_proxy: config.proxy.is_some(), ..FindingConfig::default() },
        ..NodeConfig::default()
    }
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

/// Whether the blocks of both stores together have no gap. A pruned first store deletes blocks above its snapshot.
async fn reaches_kept_blocks(second: &NodeHandle, first: &Store) -> bool {
    second.call(|core, _| core.node.chain().tip().height).await.is_ok_and(|height| height.next() >= first.blocks_from())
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

/// Writes down why the second store replaces the first at the next start.
fn write_verdict(first: &StoreConfig, verdict: &str) -> Result<()> {
    let path = first.directory.join(DIRECTORY).join(VERDICT_FILE);
    replace(&path, format!("{verdict}\n").as_bytes(), Readers::Owner)
        .map_err(|source| OpenError::Io { action: "write", path, source }.into())
}

fn says_wrong(verdict: &str) -> bool {
    verdict.trim_end().ends_with(WRONG)
}

pub fn fail_if_snapshot_was_wrong(data_dir: &Path) -> Result<()> {
    let verdict = read_text(&data_dir.join(DIRECTORY).join(VERDICT_FILE), MAX_SMALL_BYTES).unwrap_or_default();
    if says_wrong(&verdict) {
        return Err(CommandError::failure(verdict.trim_end())
            .with_hint("start the node again: it continues with the chain that it has verified"));
    }
    Ok(())
}

fn second(location: &Location) -> Location {
    Location { params: Arc::clone(&location.params), store: second_store(&location.store) }
}

/// Removes what is left of an interrupted replacement. There is no second store in it any more.
pub fn clean_up(data_dir: &Path) {
    // A store that this process cannot see may still be there.
    if matches!(data_dir.join(DIRECTORY).join(BLOCKS).try_exists(), Ok(false)) {
        // If that fails, the files take some room and do no harm.
        let _ = std::fs::remove_dir_all(data_dir.join(DIRECTORY));
    }
}

/// After a reorganisation below the kept blocks, the node continues with the second store, or else with an empty one.
pub fn give_up_first(first: &StoreConfig) -> Result<()> {
    let second = first.directory.join(DIRECTORY);
    if second.join(VERDICT_FILE).exists() {
        return Ok(());
    }

    let kept = Store::start_from_scratch(first, SecondStore::Stays)?;
    tracing::warn!(path = %kept.display(), "the old store is set aside; delete it when the node has its chain again");
    if second.join(BLOCKS).exists() {
        write_verdict(first, "the store that began with a snapshot cannot continue")?;
    }
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Takeover {
    /// The second store has not reached a verdict, or does not exist.
    NotDue,
    Done,
    /// The chain would lose blocks. The first store stays, and the second one continues to a new verdict.
    Postponed,
}

/// Before a node starts: replaces the first store by the second, if there is a verdict.
pub fn take_over_if_due(
    first: &LockedDirectory<'_>,
    location: &Location,
    bar: &Bar,
    go_on: &dyn Fn() -> bool,
) -> Result<Takeover> {
    let second = second(location);
    let verdict_file = second.data_dir().join(VERDICT_FILE);
    let Some(verdict) = read_if_there(&verdict_file)? else { return Ok(Takeover::NotDue) };
    let verdict = verdict.trim();
    let is_wrong = says_wrong(verdict);

    let inspection = first.inspect(&Occasion::Start)?;
    require_disks(&inspection)?;
    require_readable(&location.store)?;

    // The first store's chain must survive, unless it was built on a wrong snapshot.
    let obstacle = match open_second(&second, bar, go_on)? {
        None => Some("it has lost files".to_owned()),
        Some(_) if is_wrong => None,
        Some(store) => inspection.gap_after_takeover(&store)?.map(|gap| gap.to_string()),
    };
    let Some(obstacle) = obstacle else {
        drop(inspection);
        first.take_over()?;
        tracing::info!(reason = verdict, "the node now uses the store that it verified in the background");
        return Ok(Takeover::Done);
    };

    let path = second.data_dir().display();
    if is_wrong && inspection.meta().is_some_and(|meta| meta.snapshot.is_some()) {
        return Err(CommandError::failure(format!("{verdict}, and {path} has lost files")).with_hint(BRING_BACK));
    }

    // The verdict stays if the node has to stop.
    if let Decision::Stop(reason) = inspection.decide()? {
        return Err(OpenError::from(reason).into());
    }
    tracing::warn!("{path} replaces nothing yet: {obstacle}. Restart the node after the next verdict");
    remove_if_there(&verdict_file)?;
    Ok(Takeover::Postponed)
}

/// Fails if a disk of the first store may be absent. A damaged index does not matter.
fn require_disks(first: &Inspection<'_>) -> Result<(), OpenError> {
    let Decision::Stop(reason) = first.decide()? else { return Ok(()) };
    match (&reason.problem, &reason.gap) {
        (Problem::EmptyIndex(_) | Problem::ShortFile(_), _) | (_, Gap::NoBlocks(_)) => Err(reason.into()),
        _ => Ok(()),
    }
}

/// Opens the second store, and connects its blocks. `None` if it has lost some.
fn open_second(second: &Location, bar: &Bar, go_on: &dyn Fn() -> bool) -> Result<Option<Store>> {
    wait_until_released(second.data_dir())?;
    let locked = LockedDirectory::lock(&second.store)?;
    let inspection = locked.inspect(&Occasion::Start)?;
    if !matches!(inspection.decide()?, Decision::Open | Decision::Rebuild(_)) {
        return Ok(None);
    }

    let store = open_with_bar(inspection, bar)?.store;
    connect_blocks(&store, second, bar, go_on)?;
    Ok(Some(store))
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
