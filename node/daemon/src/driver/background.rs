//! Work beside the node's thread: it saves the mempool (`mempool.dat`) and the fee estimates (`fees.dat`) for the next start,
//! and makes compact filters. A node also works without all of these, so a damaged file is only a warning.
//!
//! The files are written when the node stops, every few minutes, and by `savemempool`. Each is written under another name
//! first, and replaces the old file when it is complete on disk. The mempool is read and written in parts, so that the
//! node can work in between. A file that the system refuses to read is never replaced, because it may have more than
//! this run knows.
//!
//! On a seeded testnet, no timer may decide what survives a kill. So there is none, and the mempool's file is removed
//! once it is loaded: a killed node always starts with an empty mempool.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, BufReader, BufWriter, ErrorKind, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tally_node_core::mempool::KeptTransaction;
use tally_node_core::node::Node;
use tally_node_core::node::limits::RELAY_FIRST_TRANSACTIONS;
use tally_node_store::directory::{FEES_FILE, MEMPOOL_FILE};
use tally_node_store::flat::filters::Filters;
use tally_node_store::system::refusal::refusal_to_read;
use tally_node_store::{DELAY, Store};
use tally_primitives::encode;
use tally_primitives::filter::BlockFilter;
use tally_primitives::hash::{BlockHash, Txid, Wtxid};
use tally_primitives::params::Params;
use tally_primitives::transaction::MAX_ENCODED_SIZE;
use tally_primitives::units::{Height, Timestamp};
use tally_process::files::{NewFile, Readers, remove_if_there, replace};
use tokio::sync::Mutex;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};

use super::{NodeHandle, Stopped, WorkStamp};
use crate::machine::task::{blocking, boxed};

const INTERVAL: Duration = Duration::from_secs(5 * 60);

const WRITTEN_AT_A_TIME: usize = 2_000;

/// Number of transactions in one part when the mempool is loaded: checking their signatures takes a few milliseconds.
const READ_AT_A_TIME: usize = 50;

/// How long to wait for a new tip before looking again.
const ASK_AGAIN: Duration = Duration::from_secs(1);

/// How long to wait if the system refuses to read a file.
const READ_AGAIN: Duration = Duration::from_secs(10);

#[derive(Debug, thiserror::Error)]
pub enum KeepError {
    #[error(transparent)]
    Stopped(#[from] Stopped),
    /// The mempool on disk has not been loaded yet, and would be lost.
    #[error("the mempool has not been loaded yet")]
    NotLoaded,
    #[error("cannot write {}: {reason}", path.display())]
    Write { path: PathBuf, reason: String },
}

pub struct Keeper {
    node: NodeHandle,
    directory: PathBuf,
    genesis: BlockHash,
    /// Whether the mempool is saved without a request, and loaded at the start.
    persists: bool,
    is_seeded: bool,
    loaded: AtomicBool,
    /// Whether the saved fee estimates may be replaced: not if the system refused to read them.
    keeps_estimates: bool,
    /// The mempool that was saved last. Held while one is being saved.
    written: Mutex<Option<WorkStamp>>,
}

impl Keeper {
    pub fn new(node: NodeHandle, directory: &Path, params: &Params, persists: bool, keeps_estimates: bool) -> Self {
        Keeper {
            node,
            directory: directory.to_owned(),
            genesis: params.genesis_hash(),
            persists,
            is_seeded: params.testnet_seed().is_some(),
            loaded: AtomicBool::new(!persists),
            keeps_estimates,
            written: Mutex::new(None),
        }
    }

    pub fn is_loaded(&self) -> bool {
        self.loaded.load(Ordering::Relaxed)
    }

    /// Loads the mempool of the last run, then saves everything every few minutes. Ends with the node.
    pub async fn run(self: Arc<Self>) {
        if self.persists {
            if self.load().await.is_err() {
                return;
            }
            self.end_loading().await;
        }
        if self.is_seeded {
            return;
        }

        let mut ticks = interval(INTERVAL);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        ticks.tick().await;
        loop {
            ticks.tick().await;
            self.keep().await;
        }
    }

    async fn end_loading(&self) {
        // A stop that has come in the meantime has written the file for the next start.
        let written = self.written.lock().await;
        if self.is_seeded
            && written.is_none()
            && let Err(error) = remove_if_there(&self.directory.join(MEMPOOL_FILE))
        {
            tracing::warn!(%error, "the mempool of the last run is not removed");
        }
        self.loaded.store(true, Ordering::Relaxed);
    }

    /// Saves what has changed; call it before a stop, too. Errors are only logged.
    pub async fn keep(&self) {
        let mut written = self.written.lock().await;
        if let Err(error) = self.save_estimates().await {
            tracing::warn!(%error, "the fee estimates are not saved");
        }
        let is_news = *written != Some(*self.node.work().borrow());
        if self.persists && is_news {
            let saved = if self.is_loaded() {
                self.save_mempool(&mut written).await
            } else {
                self.add_news(&mut written).await
            };
            match saved {
                Ok(path) => tracing::debug!(path = %path.display(), "the mempool is saved"),
                Err(error) => tracing::warn!(%error, "the mempool is not saved"),
            }
        }
    }

    /// Saves everything now. Returns the path of the mempool's file.
    pub async fn save(&self) -> Result<PathBuf, KeepError> {
        if !self.is_loaded() {
            return Err(KeepError::NotLoaded);
        }
        let mut written = self.written.lock().await;
        self.save_estimates().await?;
        self.save_mempool(&mut written).await
    }

    async fn save_estimates(&self) -> Result<(), KeepError> {
        if !self.keeps_estimates {
            return Ok(());
        }
        let genesis = self.genesis;
        let saved = self.node.call(move |core, _| core.node.mempool().save_estimates(genesis)).await?;
        let path = self.directory.join(FEES_FILE);
        write_at(&path, move |path| replace(path, &saved.encode(), Readers::Owner)).await
    }

    async fn save_mempool(&self, written: &mut Option<WorkStamp>) -> Result<PathBuf, KeepError> {
        let path = self.directory.join(MEMPOOL_FILE);
        let stamp = *self.node.work().borrow();
        let writer = self.write_pool(&path, &mut |_| ()).await?;
        write_at(&path, move |_| writer.finish()).await?;
        *written = Some(stamp);
        Ok(path)
    }

    /// The node stops before it has loaded the saved mempool: adds what has come in the meantime to the file. That comes
    /// first, because it may spend the same coins as something that was not loaded.
    async fn add_news(&self, written: &mut Option<WorkStamp>) -> Result<PathBuf, KeepError> {
        let path = self.directory.join(MEMPOOL_FILE);
        let stamp = *self.node.work().borrow();
        let (genesis, mut ids) = (self.genesis, BTreeSet::new());
        let mut note = |page: &[KeptTransaction]| ids.extend(page.iter().map(|kept| kept.transaction.wtxid()));
        let writer = self.write_pool(&path, &mut note).await?;
        write_at(&path, move |path| writer.finish_with_old(path, genesis, &ids)).await?;
        *written = Some(stamp);
        Ok(path)
    }

    /// Writes the node's mempool to a new file, which is not finished yet. `look` sees every part.
    async fn write_pool(
        &self,
        path: &Path,
        look: &mut (dyn FnMut(&[KeptTransaction]) + Send),
    ) -> Result<MempoolWriter, KeepError> {
        let genesis = self.genesis;
        let mut writer = write_at(path, move |path| MempoolWriter::create(path, genesis)).await?;
        let mut after = 0;
        loop {
            let page = self.node.call(move |core, _| {
                let entries = || core.node.mempool().entries_after(after).take(WRITTEN_AT_A_TIME);
                let last = entries().last().map_or(after, |entry| entry.sequence);
                (entries().map(KeptTransaction::of).collect::<Vec<_>>(), last)
            });
            let (page, last) = page.await?;
            if page.is_empty() {
                return Ok(writer);
            }
            look(&page);
            after = last;
            writer = write_at(path, move |_| writer.put(&page).map(|()| writer)).await?;
        }
    }

    /// Loads the saved mempool. Fails only if the node stops.
    async fn load(&self) -> Result<(), Stopped> {
        let path = self.directory.join(MEMPOOL_FILE);
        let genesis = self.genesis;
        let shown = path.display().to_string();
        self.wait_until_readable(&path).await?;
        let opened = blocking(move || MempoolReader::open(&path, genesis)).await;
        let mut reader = match opened.map_err(|error| error.to_string()).flatten() {
            Ok(Some(reader)) => reader,
            Ok(None) => return Ok(()),
            Err(reason) => {
                tracing::warn!(path = shown, reason, "ignoring the saved mempool; starting with an empty one");
                return Ok(());
            }
        };
        let (mut taken, mut refused) = (0_usize, 0_usize);
        loop {
            let read = blocking(move || (reader.next(READ_AT_A_TIME), reader)).await;
            let Ok((page, again)) = read else {
                return Ok(());
            };
            reader = again;
            let page = page.unwrap_or_else(|reason| {
                tracing::warn!(path = shown, reason, "the saved mempool changed while it was read");
                Vec::new()
            });
            if page.is_empty() {
                break;
            }
            let count = page.len();
            let entered = restore(&self.node, page).await?;
            taken += entered;
            refused += count - entered;
        }
        tracing::info!(transactions = taken, refused, "loaded the mempool of the last run");
        Ok(())
    }

    /// Waits until the system allows to read a file, if it exists. Fails only if the node stops.
    async fn wait_until_readable(&self, path: &Path) -> Result<(), Stopped> {
        let mut is_reported = false;
        while let Some(error) = refusal_to_read(path) {
            if !is_reported {
                tracing::warn!(path = %path.display(), %error, "cannot read the mempool of the last run; trying again");
                is_reported = true;
            }
            tokio::select! {
                () = sleep(READ_AGAIN) => {}
                () = self.node.ended() => return Err(Stopped),
            }
        }
        Ok(())
    }
}

/// Restores transactions in the mempool, in parts, parents before children. Returns how many were accepted.
pub async fn restore(node: &NodeHandle, transactions: Vec<KeptTransaction>) -> Result<usize, Stopped> {
    let mut taken = 0;
    for page in transactions.chunks(READ_AT_A_TIME) {
        taken += restore_page(node, page.to_vec()).await?;
    }
    Ok(taken)
}

async fn restore_page(node: &NodeHandle, mut page: Vec<KeptTransaction>) -> Result<usize, Stopped> {
    let mut status = node.watch_chain_status();
    loop {
        status.mark_unchanged();
        match node.call(move |core, now| restore_now(&mut core.node, now, page)).await? {
            Ok(taken) => return Ok(taken),
            Err(same) => page = same,
        }
        // The tip moves when the stored blocks are connected. If the node stops, the next call fails.
        let _ = timeout(ASK_AGAIN, status.changed()).await;
    }
}

/// Returns how many of these transactions the node accepted. While stored blocks wait to be connected, it returns all
/// transactions instead, for another attempt: the last run may have ended in the middle of a reorganisation, where
/// valid payments seem to spend missing coins.
fn restore_now(node: &mut Node, now: Timestamp, page: Vec<KeptTransaction>) -> Result<usize, Vec<KeptTransaction>> {
    if node.chain().activation_pending() {
        return Err(page);
    }
    Ok(page.into_iter().filter_map(|kept| node.restore_transaction(now, kept).ok()).count())
}

async fn write_at<R: Send + 'static>(
    path: &Path,
    work: impl FnOnce(&Path) -> io::Result<R> + Send + 'static,
) -> Result<R, KeepError> {
    let (path, at) = (path.to_owned(), path.to_owned());
    let written = blocking(move || work(&at)).await.map_err(io::Error::other).flatten();
    written.map_err(|error| KeepError::Write { path, reason: error.to_string() })
}

/// `mempool.dat` has records with their length and a checksum. The first record has the format's version and the network,
/// the last one the number of transactions in between. A file without its last record is incomplete, and is not used at
/// all.
const FORMAT: u32 = 1;

const MAX_RECORD_BYTES: usize = MAX_ENCODED_SIZE + 64;

const COPIED_AT_A_TIME: usize = 500;

#[derive(Debug, Serialize, Deserialize)]
enum Record {
    Begin { format: u32, genesis: BlockHash },
    Transaction(KeptTransaction),
    End { count: u64 },
}

#[derive(Debug)]
pub(super) struct MempoolWriter {
    file: BufWriter<NewFile>,
    count: u64,
}

impl MempoolWriter {
    /// Begins a new file, which will replace the one at `path`.
    pub(super) fn create(path: &Path, genesis: BlockHash) -> io::Result<Self> {
        let mut writer = Self { file: BufWriter::new(NewFile::create(path, Readers::Owner)?), count: 0 };
        writer.record(&Record::Begin { format: FORMAT, genesis })?;
        Ok(writer)
    }

    pub(super) fn put(&mut self, transactions: &[KeptTransaction]) -> io::Result<()> {
        for transaction in transactions {
            self.count += 1;
            self.record(&Record::Transaction(transaction.clone()))?;
        }
        Ok(())
    }

    pub(super) fn finish(mut self) -> io::Result<()> {
        let count = self.count;
        self.record(&Record::End { count })?;
        self.file.into_inner().map_err(io::IntoInnerError::into_error)?.finish()
    }

    /// Adds the other transactions of the old file, and replaces it. `ids` are those of this file. If all are in the old
    /// one, it stays as it is.
    /// Fails if the system refuses to read the old file, which must not be replaced then.
    pub(super) fn finish_with_old(mut self, path: &Path, genesis: BlockHash, ids: &BTreeSet<Wtxid>) -> io::Result<()> {
        if ids.is_empty() {
            return Ok(());
        }
        if let Some(error) = refusal_to_read(path) {
            return Err(error);
        }
        let mut known = 0;
        // A damaged file has nothing to keep.
        if let Ok(Some(mut old)) = MempoolReader::open(path, genesis) {
            loop {
                let mut page = old.next(COPIED_AT_A_TIME).map_err(io::Error::other)?;
                if page.is_empty() {
                    break;
                }
                let count = page.len();
                page.retain(|kept| !ids.contains(&kept.transaction.wtxid()));
                known += count - page.len();
                self.put(&page)?;
            }
        }
        if known == ids.len() { Ok(()) } else { self.finish() }
    }

    fn record(&mut self, record: &Record) -> io::Result<()> {
        let payload = encode::encode(record);
        let length = u32::try_from(payload.len()).map_err(io::Error::other)?;
        self.file.write_all(&encode::encode(&(length, crc32c::crc32c(&payload))))?;
        self.file.write_all(&payload)
    }
}

/// Reads a file that has been checked from beginning to end.
#[derive(Debug)]
pub(super) struct MempoolReader {
    file: BufReader<File>,
    left: usize,
}

impl MempoolReader {
    pub(super) fn open(path: &Path, genesis: BlockHash) -> Result<Option<Self>, String> {
        let file = match File::open(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            other => other.map_err(|error| error.to_string())?,
        };
        let mut reader = Self { file: BufReader::new(file), left: 0 };
        reader.begin(genesis)?;
        loop {
            match reader.record()? {
                Record::Transaction(_) => reader.left += 1,
                Record::End { count } if count == reader.left as u64 => break,
                Record::End { count } => return Err(format!("it has only {} transactions of {count}", reader.left)),
                Record::Begin { .. } => return Err("it begins twice".to_owned()),
            }
        }
        if reader.file.read(&mut [0]).map_err(|error| error.to_string())? > 0 {
            return Err("there is something after its end".to_owned());
        }
        reader.file.rewind().map_err(|error| error.to_string())?;
        reader.begin(genesis)?;
        Ok(Some(reader))
    }

    /// The next transactions, at most `max`; empty at the end. Fails if the file has changed since it was opened.
    pub(super) fn next(&mut self, max: usize) -> Result<Vec<KeptTransaction>, String> {
        let count = max.min(self.left);
        self.left -= count;
        let next = |_| match self.record()? {
            Record::Transaction(transaction) => Ok(transaction),
            Record::Begin { .. } | Record::End { .. } => Err("a transaction is missing".to_owned()),
        };
        (0..count).map(next).collect()
    }

    fn begin(&mut self, expected: BlockHash) -> Result<(), String> {
        match self.record()? {
            Record::Begin { format: FORMAT, genesis } if genesis == expected => Ok(()),
            Record::Begin { format: FORMAT, genesis } => {
                Err(format!("it belongs to the network with genesis {genesis}"))
            }
            Record::Begin { format, .. } => Err(format!("its format is {format}, this program reads {FORMAT}")),
            _ => Err("its beginning is missing".to_owned()),
        }
    }

    fn record(&mut self) -> Result<Record, String> {
        let mut head = [0; 8];
        self.file.read_exact(&mut head).map_err(|error| cut_short(&error))?;
        let (length, checksum): (u32, u32) = encode::decode(&head, head.len()).map_err(|error| error.to_string())?;
        if length as usize > MAX_RECORD_BYTES {
            return Err("a record's length is damaged".to_owned());
        }
        let mut payload = vec![0; length as usize];
        self.file.read_exact(&mut payload).map_err(|error| cut_short(&error))?;
        if crc32c::crc32c(&payload) != checksum {
            return Err("a record's checksum is wrong".to_owned());
        }
        encode::decode(&payload, MAX_RECORD_BYTES).map_err(|error| error.to_string())
    }
}

/// The transactions that a node with this data directory loads at its next start. It ignores a damaged file.
pub(crate) fn saved_txids(directory: &Path, genesis: BlockHash) -> Vec<Txid> {
    let mut txids = Vec::new();
    let Ok(Some(mut reader)) = MempoolReader::open(&directory.join(MEMPOOL_FILE), genesis) else { return txids };

    while let Ok(page) = reader.next(COPIED_AT_A_TIME)
        && !page.is_empty()
    {
        txids.extend(page.iter().map(|kept| kept.transaction.txid()));
    }
    txids
}

fn cut_short(error: &io::Error) -> String {
    match error.kind() {
        ErrorKind::UnexpectedEof => "it is cut short".to_owned(),
        _ => error.to_string(),
    }
}

/// Number of filters that are made before the node is asked for the next blocks.
const BATCH_BLOCKS: u32 = 500;

/// Opens the store's filters, if it has all blocks. A node also works without filters.
pub fn open_filters(store: &Store) {
    if store.lacks_history() {
        return;
    }
    if let Err(error) = store.keep_filters() {
        tracing::warn!(%error, "cannot open the compact filters: wallets in light mode must ask other nodes");
    }
}

pub fn start_filters(store: &Store, node: &NodeHandle, tasks: &mut JoinSet<()>) {
    if store.filters().is_some() {
        tasks.spawn(boxed(follow(store.clone(), node.clone())));
    }
}

/// Makes compact filters for light wallets, so that no block has to wait for its filter. After the initial sync it makes
/// the filters of all blocks, and from then on each filter a moment after its block.
async fn follow(store: Store, node: NodeHandle) {
    let mut status = node.watch_chain_status();
    loop {
        // An error means that the node has ended.
        if status.wait_for(|chain| !chain.initial_sync).await.is_err() {
            return;
        }
        // Blocks that are on their way go first, but they may never come.
        let _ = timeout(ASK_AGAIN, status.wait_for(|chain| chain.tip.height >= chain.headers)).await;
        if let Err(error) = make_filters(&store, &node).await {
            tracing::warn!(%error, "cannot make compact filters any more");
            return;
        }
        if status.changed().await.is_err() {
            return;
        }
    }
}

async fn make_filters(store: &Store, node: &NodeHandle) -> io::Result<()> {
    loop {
        let (reader, from) = (store.clone(), store.clone());
        let next = node.call(move |core, _| {
            let chain = core.node.chain();
            let active = |height: Height| chain.block_at(height);
            let blocks = reader.filters().map_or(Ok(Vec::new()), |filters| next_blocks(filters, active))?;
            let newest = if let [hash] = &blocks[..] { chain.block(hash).ok().flatten() } else { None };
            io::Result::Ok((blocks, newest.is_some_and(|block| block.transactions.len() > RELAY_FIRST_TRANSACTIONS)))
        });
        let Ok(next) = next.await else {
            return Ok(());
        };
        let (blocks, is_being_relayed) = next?;
        if is_being_relayed {
            // Leave the processors to the relay of the new block.
            let _ = timeout(DELAY, node.ended()).await;
        }
        let asked = blocks.len();
        let made = blocking(move || make_batch(&from, &blocks)).await.map_err(io::Error::other)??;
        // If a block is missing, the node is downloading it again. The next attempt is after the next block.
        if made == 0 || made < asked {
            return Ok(());
        }
    }
}

/// Removes the filters of blocks that left the chain in a reorganisation, and returns the next blocks that need
/// filters.
fn next_blocks(filters: &Filters, active: impl Fn(Height) -> Option<BlockHash>) -> io::Result<Vec<BlockHash>> {
    let mut next = filters.next_height();
    while let Some(last) = next.checked_sub_blocks(1) {
        let known = filters.records(last, 1)?.first().map(|record| record.block);
        if known.is_some() && known == active(last) {
            break;
        }
        next = last;
        filters.truncate(next)?;
    }
    let heights = (next.get()..).take(BATCH_BLOCKS as usize).map(Height::new);
    Ok(heights.map_while(active).collect())
}

/// Makes the filters of these blocks. Returns how many were made.
fn make_batch(store: &Store, blocks: &[BlockHash]) -> io::Result<usize> {
    let Some(filters) = store.filters() else {
        return Ok(0);
    };
    for (made, hash) in blocks.iter().enumerate() {
        let Some(block) = store.block_once(hash).map_err(io::Error::other)? else {
            return Ok(made);
        };
        filters.append(*hash, &BlockFilter::of(&block, hash))?;
    }
    Ok(blocks.len())
}

#[cfg(test)]
mod tests;
