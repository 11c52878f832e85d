//! A coin set in one file: written by a node that has verified the history, and loaded by one that starts without it.
//!
//! The file contains a head (network, block, number of coins and their digest), all headers up to the block, the coins
//! in ascending order, and an end mark. Loading checks the headers' proof of work and that the coins match the digest.
//! It cannot check that the digest is the right one for the block: for that, the user has to trust somebody.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, BufWriter, ErrorKind, Read, Seek, SeekFrom, Write};
use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::chain::store::{BlockStatus, BlockUndo, ChainStore, CoinStats, IndexRecord, StoreError};
use tally_node_core::chain::{Chain, ChainError};
use tally_primitives::block::Header;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, SetDigest};
use tally_primitives::params::Params;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::{Amount, Height, Timestamp};
use tally_process::files::sync_name;

use super::directory::{
    INDEX_DIRECTORY, RULES_FILE, act_as_owner, delete_index, engine_of_index, flat_files, remove_if_there,
};
use super::flat::{FlatError, Kind};
use super::index::engine::{Engine, IndexBatch, Table};
use super::index::records::{self, Meta, Rebuilding, SnapshotBase};
use super::read::query::View;
use super::{Decision, LockedDirectory, Occasion, OpenError, Store, StoreConfig, damaged};

type Result<T, E = SnapshotError> = std::result::Result<T, E>;

pub const SNAPSHOT_VERSION: u32 = 2;

/// The first chunk: what the file contains.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Head {
    pub version: u32,
    pub genesis: BlockHash,
    pub block: BlockHash,
    pub height: Height,
    pub coins: u64,
    pub total: Amount,
    pub digest: SetDigest,
}

#[derive(Debug, thiserror::Error)]
pub enum SnapshotError {
    #[error("cannot {action} {}: {source}", path.display())]
    Io { action: &'static str, path: PathBuf, source: io::Error },
    #[error("{} is damaged at byte {offset}: {what}", path.display())]
    Damaged { path: PathBuf, offset: u64, what: String },
    #[error("the snapshot belongs to another network: its genesis block is {found}, this network's is {expected}")]
    OtherChain { found: BlockHash, expected: BlockHash },
    #[error("the digest of the snapshot's coins is {found}, not {expected} as expected")]
    OtherCoins {
        /// The digest in the file's head, or the one computed from its coins.
        found: SetDigest,
        /// The one given by the user, or by the file's head.
        expected: SetDigest,
    },
    #[error("the data directory {} is not empty; a snapshot can only be loaded into a new one", directory.display())]
    NotEmpty { directory: PathBuf },
    #[error("the chain has only {height} blocks: too few for a snapshot {depth} blocks below the tip")]
    TooShort { height: Height, depth: u32 },
    #[error("block {block} is no longer stored, so a snapshot this far below the tip is impossible")]
    NoHistory { block: BlockHash },
    #[error("the snapshot's header at height {height} is invalid: {error}")]
    Header { height: u32, error: ChainError },
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Flat(#[from] FlatError),
}

fn failed(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> SnapshotError {
    let path = path.to_owned();
    move |source| SnapshotError::Io { action, path, source }
}

/// Called with the number of coins done so far, and the total.
pub type Progress<'a> = &'a mut dyn FnMut(u64, u64);

const HEADERS_PER_CHUNK: usize = 2_000;
/// About 160 KB.
const COINS_PER_CHUNK: usize = 2_000;

/// The differences from the tip's coin set. `None`: the coin did not exist yet.
type Older = BTreeMap<OutPoint, Option<Coin>>;

/// Writes the coins as they were `depth` blocks below the tip into a new file, so that an ordinary reorganisation does not
/// make the snapshot useless. Nothing else may use the store meanwhile.
pub fn write(store: &Store, path: &Path, depth: u32, progress: Progress<'_>) -> Result<Head> {
    let meta = store.meta();
    let view = store.view();
    let tip = meta.tip.ok_or(SnapshotError::TooShort { height: Height::GENESIS, depth })?;
    let top = header(&view, &tip)?.height;
    let height = top.checked_sub_blocks(depth).ok_or(SnapshotError::TooShort { height: top, depth })?;
    let (mut older, mut stats) = (Older::new(), meta.stats);
    walk_back(store, &view, height..=top, &mut stats, |outpoint, coin| {
        older.insert(outpoint, coin);
    })?;
    let head = Head {
        version: SNAPSHOT_VERSION,
        genesis: meta.genesis,
        block: active(&view, height)?,
        height,
        coins: stats.count,
        total: stats.total,
        digest: stats.hash.digest(),
    };
    let mut file = ChunkWriter::create(path)?;
    file.put(HEAD, &encode::encode(&head))?;
    write_headers(&view, &mut file, height)?;
    let chunk = Vec::with_capacity(COINS_PER_CHUNK);
    write_coins(&view, older, CoinChunks { file: &mut file, chunk, done: 0, total: head.coins, progress })?;
    file.finish()?;
    Ok(head)
}

/// The block at a height, and the digest of the coins right after it. Works while the store is in use.
pub fn coins_at(store: &Store, height: Height) -> Result<(BlockHash, SetDigest)> {
    let (meta, view) = consistent_view(store);
    let too_short = |top| SnapshotError::TooShort { height: top, depth: height.get() };
    let tip = meta.tip.ok_or(too_short(Height::GENESIS))?;
    let top = header(&view, &tip)?.height;
    if top < height {
        return Err(too_short(top));
    }
    let mut stats = meta.stats;
    walk_back(store, &view, height..=top, &mut stats, |_, _| {})?;
    Ok((active(&view, height)?, stats.hash.digest()))
}

/// A consistent view of the index, with its metadata. The metadata is read first: reading it while holding the view
/// could deadlock with a commit.
fn consistent_view(store: &Store) -> (Meta, View<'_>) {
    loop {
        let (meta, view) = (store.meta(), store.view());
        if view.tip() == meta.tip {
            return (meta, view);
        }
    }
}

/// Takes the figures of the coin set back from the highest block of a range to its lowest. Visits each coin that changes,
/// with its older state: `None` if it did not exist yet. The latest change comes first, so a coin that was made and spent
/// is visited last as not existing.
fn walk_back(
    store: &Store,
    view: &View<'_>,
    heights: RangeInclusive<Height>,
    stats: &mut CoinStats,
    mut visit: impl FnMut(OutPoint, Option<Coin>),
) -> Result<()> {
    for above in (heights.start().get() + 1..=heights.end().get()).rev().map(Height::new) {
        let block_hash = active(view, above)?;
        let missing = || SnapshotError::NoHistory { block: block_hash };
        let block = store.block(&block_hash)?.ok_or_else(missing)?;
        let has_undo = block.transactions.len() > 1;
        let undo = if has_undo { store.undo(&block_hash)?.ok_or_else(missing)?.spent } else { Vec::new() };
        let mut spent = undo.iter().rev();
        for transaction in block.transactions.iter().rev() {
            let (txid, coinbase) = (transaction.txid(), transaction.is_coinbase());
            for (index, output) in (0u32..).zip(&transaction.outputs) {
                let outpoint = OutPoint { txid, index };
                stats.remove(&outpoint, &Coin { output: *output, height: above, coinbase });
                visit(outpoint, None);
            }
            if !coinbase {
                for (input, coin) in transaction.inputs.iter().zip(spent.next().into_iter().flatten()) {
                    stats.insert(&input.outpoint, coin);
                    visit(input.outpoint, Some(*coin));
                }
            }
        }
    }
    Ok(())
}

fn write_headers(view: &View<'_>, file: &mut ChunkWriter, height: Height) -> Result<()> {
    let heights: Vec<u32> = (1..=height.get()).collect();
    for part in heights.chunks(HEADERS_PER_CHUNK) {
        let mut chunk = Vec::with_capacity(part.len() * Header::SIZE);
        for at in part {
            let hash = active(view, Height::new(*at))?;
            chunk.extend_from_slice(&header(view, &hash)?.header.to_bytes());
        }
        file.put(HEADERS, &chunk)?;
    }
    Ok(())
}

struct CoinChunks<'a, 'p> {
    file: &'a mut ChunkWriter,
    chunk: Vec<(OutPoint, Coin)>,
    done: u64,
    total: u64,
    progress: Progress<'p>,
}

impl CoinChunks<'_, '_> {
    fn push(&mut self, outpoint: OutPoint, coin: Coin) -> Result<()> {
        self.chunk.push((outpoint, coin));
        if self.chunk.len() == COINS_PER_CHUNK { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<()> {
        if self.chunk.is_empty() {
            return Ok(());
        }
        self.done += self.chunk.len() as u64;
        self.file.put(COINS, &encode::encode(&self.chunk))?;
        self.chunk.clear();
        (self.progress)(self.done, self.total);
        Ok(())
    }
}

/// Merges the index's coins with the differences; both are in ascending order.
fn write_coins(view: &View<'_>, older: Older, mut chunks: CoinChunks<'_, '_>) -> Result<()> {
    let mut older = older.into_iter().peekable();
    view.coins(|outpoint, coin| {
        while let Some((below, other)) = older.next_if(|(below, _)| *below < outpoint) {
            other.map_or(Ok(()), |other| chunks.push(below, other))?;
        }
        match older.next_if(|(same, _)| *same == outpoint) {
            Some((_, other)) => other.map_or(Ok(()), |other| chunks.push(outpoint, other)),
            None => chunks.push(outpoint, coin),
        }
    })?;
    for (outpoint, other) in older {
        other.map_or(Ok(()), |other| chunks.push(outpoint, other))?;
    }
    chunks.flush()
}

fn active(view: &View<'_>, height: Height) -> Result<BlockHash> {
    Ok(view.active(height)?.ok_or_else(|| damaged(&format!("the chain has no block at height {height}")))?)
}

fn header(view: &View<'_>, hash: &BlockHash) -> Result<IndexRecord> {
    Ok(view.header(hash)?.ok_or_else(|| damaged(&format!("block {hash} has no header")))?)
}

/// Fills an empty data directory with the coins from a file. If `expect` is given, the coins must have this digest.
///
/// The index is marked as unfinished until everything has been checked, and nothing is kept of a snapshot that fails a
/// check.
pub fn load(
    config: &StoreConfig,
    params: &Arc<Params>,
    path: &Path,
    expect: Option<&SetDigest>,
    now: Timestamp,
    progress: Progress<'_>,
) -> Result<Head> {
    let mut file = ChunkReader::open(path)?;
    let head = read_head(&mut file, config)?;
    if let Some(expected) = expect.filter(|expected| **expected != head.digest) {
        return Err(SnapshotError::OtherCoins { found: head.digest, expected: *expected });
    }

    let _owner = act_as_owner(&config.directory);
    let locked = lock_if_without_chain(config)?;
    let locked = locked.ok_or_else(|| SnapshotError::NotEmpty { directory: config.directory.clone() })?;
    let old_engine = engine_of_index(config)?;
    let engine = locked.choose_engine(old_engine)?;
    discard(config, old_engine)?;

    let store = locked.open_new(engine)?.store;
    let outcome = Loading { store, file, head: head.clone(), batch: IndexBatch::default() }.run(params, now, progress);
    if outcome.is_err() {
        discard(config, Some(engine))?;
    }
    outcome.map(|()| head)
}

/// Locks a directory that is new, or has nothing but genesis: after an interrupted load, or `reindex --from-scratch`.
fn lock_if_without_chain(config: &StoreConfig) -> Result<Option<LockedDirectory<'_>>> {
    let blocks = flat_files(config, Kind::Block);
    let has_only_genesis = blocks.numbers()?.iter().all(|number| *number == 0)
        && blocks.hashes(0)?.iter().all(|hash| *hash == config.genesis);
    if !has_only_genesis {
        return Ok(None);
    }

    let locked = LockedDirectory::lock(config)?;
    let inspection = locked.inspect(&Occasion::Start)?;
    let has_no_coins = match inspection.meta() {
        Some(meta) => meta.tip.is_none_or(|tip| tip == config.genesis),
        None => match inspection.decide()? {
            Decision::Begin | Decision::Rebuild(_) => true,
            Decision::Open | Decision::Download(_) => false,
            Decision::Stop(reason) => return Err(OpenError::from(reason).into()),
        },
    };

    drop(inspection);
    Ok(has_no_coins.then_some(locked))
}

/// Deletes such a store, so that the directory is unused again.
fn discard(config: &StoreConfig, engine: Option<Engine>) -> Result<()> {
    remove_if_there(&config.directory.join(RULES_FILE))?;
    flat_files(config, Kind::Block).delete_all()?;
    delete_index(config, engine)?;

    // A link or a mount point stays, and so does a directory with other files.
    let index = config.directory.join(INDEX_DIRECTORY);
    if !index.is_symlink() {
        let _ = std::fs::remove_dir(&index);
    }
    Ok(())
}

fn read_head(file: &mut ChunkReader, config: &StoreConfig) -> Result<Head> {
    let (kind, payload) = file.next()?;
    if kind != HEAD {
        return Err(file.damaged("the head is missing"));
    }
    let head: Head = encode::decode(&payload, payload.len()).map_err(|error| file.damaged(error.to_string()))?;
    if head.version != SNAPSHOT_VERSION {
        return Err(file.damaged(format!(
            "it has format version {}, but this program reads only version {SNAPSHOT_VERSION}",
            head.version
        )));
    }
    if head.genesis != config.genesis {
        return Err(SnapshotError::OtherChain { found: head.genesis, expected: config.genesis });
    }
    Ok(head)
}

struct Loading {
    store: Store,
    file: ChunkReader,
    head: Head,
    batch: IndexBatch,
}

impl Loading {
    fn run(&mut self, params: &Arc<Params>, now: Timestamp, progress: Progress<'_>) -> Result<()> {
        let unfinished = Meta { rebuilding: Rebuilding::Searching, ..self.store.meta() };
        self.store.inner.commit(IndexBatch::default(), unfinished)?;
        self.put_genesis(params)?;
        let first = self.read_headers(params, now)?;
        let stats = self.read_coins(first, progress)?;
        self.finish(&stats)
    }

    /// Stores the genesis block, which is known without the snapshot. Its body and undo data identify the directory's
    /// network.
    fn put_genesis(&mut self, params: &Arc<Params>) -> Result<()> {
        let genesis = params.genesis();
        let hash = genesis.hash();
        self.put_header(&hash, genesis.header, Height::GENESIS);
        let inner = &self.store.inner;
        let body = inner.blocks.append(&hash, &encode::encode(&genesis))?;
        let undo = inner.undo.append(&hash, &encode::encode(&BlockUndo::default()))?;
        for (kind, place) in [(Kind::Block, body), (Kind::Undo, undo)] {
            self.batch.put_record(Table::Places, records::place_key(kind, &hash), &place);
        }
        Ok(())
    }

    fn put_header(&mut self, hash: &BlockHash, header: Header, height: Height) {
        // The snapshot claims that all these blocks were connected.
        let record = IndexRecord { header, height, status: BlockStatus::Connected, invalid: false };
        self.batch.put_record(Table::Headers, hash.as_bytes(), &record);
        self.batch.put_record(Table::Active, records::height_key(height), hash);
    }

    /// Reads and checks all headers. Returns the first chunk after them.
    fn read_headers(&mut self, params: &Arc<Params>, now: Timestamp) -> Result<(ChunkKind, Vec<u8>)> {
        let refused = |height: u32| move |error: ChainError| SnapshotError::Header { height, error };
        let mut chain = Chain::open(Arc::clone(params), Box::new(MemoryStore::new())).map_err(refused(0))?;
        let mut height = 0;
        loop {
            let (kind, payload) = self.file.next()?;
            if kind != HEADERS {
                let best = chain.best_header();
                if (best.hash, best.height) == (self.head.block, self.head.height) && height == best.height.get() {
                    return Ok((kind, payload));
                }
                return Err(self.file.damaged("the headers before this do not lead to the snapshot's block"));
            }
            let (headers, rest) = payload.as_chunks::<{ Header::SIZE }>();
            if headers.is_empty() || !rest.is_empty() {
                return Err(self.file.damaged("these are not headers"));
            }
            for bytes in headers {
                height += 1;
                let header = Header::from_bytes(bytes);
                chain.accept_header(&header, now).map_err(refused(height))?;
                self.put_header(&header.hash(), header, Height::new(height));
            }
            self.commit()?;
        }
    }

    /// Reads all coins. They must be in ascending order, so that none comes twice.
    fn read_coins(&mut self, first: (ChunkKind, Vec<u8>), progress: Progress<'_>) -> Result<CoinStats> {
        let (mut kind, mut payload) = first;
        let mut stats = CoinStats::default();
        let mut last: Option<OutPoint> = None;
        while kind == COINS {
            let decoded = encode::decode::<CoinList>(&payload, MAX_PAYLOAD).ok().filter(|list| !list.0.is_empty());
            let CoinList(coins) = decoded.ok_or_else(|| self.file.damaged("these are not coins"))?;
            for (outpoint, coin) in &coins {
                if last.is_some_and(|last| last >= *outpoint) {
                    return Err(self.file.damaged(format!("the coin {outpoint} is out of order")));
                }
                if coin.height > self.head.height {
                    return Err(self
                        .file
                        .damaged(format!("the coin {outpoint} was created after the snapshot's block")));
                }
                last = Some(*outpoint);
                stats.insert(outpoint, coin);
                self.batch.put_record(Table::Coins, records::outpoint_key(outpoint), coin);
                let lock = self.store.inner.tag_key.tag(&coin.output.lock);
                self.batch.put_record(Table::Unspent, records::unspent_key(lock, outpoint), &());
            }
            self.commit()?;
            progress(stats.count.min(self.head.coins), self.head.coins);
            (kind, payload) = self.file.next()?;
        }
        if kind != END {
            return Err(self.file.damaged("the end is missing"));
        }
        self.file.expect_no_more()?;
        let digest = stats.hash.digest();
        if (digest, stats.count, stats.total) == (self.head.digest, self.head.coins, self.head.total) {
            return Ok(stats);
        }
        Err(SnapshotError::OtherCoins { found: digest, expected: self.head.digest })
    }

    /// Marks the store as complete: all checks have passed.
    fn finish(&mut self, stats: &CoinStats) -> Result<()> {
        let inner = &self.store.inner;
        inner.blocks.sync()?;
        inner.undo.sync()?;
        let Head { block, height, digest, .. } = self.head;
        let meta = Meta {
            tip: Some(block),
            stats: *stats,
            rebuilding: Rebuilding::No,
            blocks_from: height.next(),
            snapshot: Some(SnapshotBase { block, height, digest }),
            ..inner.meta_now()
        };
        Ok(inner.commit(std::mem::take(&mut self.batch), meta)?)
    }

    fn commit(&mut self) -> Result<()> {
        let inner = &self.store.inner;
        Ok(inner.commit(std::mem::take(&mut self.batch), inner.meta_now())?)
    }
}

#[derive(serde::Deserialize)]
struct CoinList(#[serde(deserialize_with = "encode::list::deserialize")] Vec<(OutPoint, Coin)>);

const MARK: [u8; 8] = *b"TallySet";
/// Bytes before a chunk's payload: kind, length, checksum.
const CHUNK_HEADER_SIZE: usize = 4 + 4 + 4;
/// The longest payload in bytes. A longer one is refused before memory is allocated for it.
const MAX_PAYLOAD: usize = 1 << 20;

/// What a chunk contains. The file begins with a mark, and each chunk has its kind, length, checksum and payload.
///
/// The checksum also covers the chunk's number, so a missing, repeated or misplaced chunk is noticed. It only finds
/// accidents; forged files are caught by the digest of the coins.
type ChunkKind = [u8; 4];

const HEAD: ChunkKind = *b"head";
/// Raw headers, in ascending order from block 1.
const HEADERS: ChunkKind = *b"hdrs";
const COINS: ChunkKind = *b"coin";
/// No payload: the file is complete.
const END: ChunkKind = *b"end.";

fn checksum(number: u64, kind: ChunkKind, payload: &[u8]) -> u32 {
    let sum = crc32c::crc32c(&number.to_le_bytes());
    crc32c::crc32c_append(crc32c::crc32c_append(sum, &kind), payload)
}

/// Writes chunks into `FILE.part`, which is renamed to `FILE` once it is complete.
struct ChunkWriter {
    path: PathBuf,
    part: PathBuf,
    file: BufWriter<File>,
    number: u64,
}

impl ChunkWriter {
    pub fn create(path: &Path) -> Result<Self> {
        refuse_existing(path).map_err(failed("write", path))?;
        let mut name = path.as_os_str().to_owned();
        name.push(".part");
        let part = PathBuf::from(name);
        let mut file = BufWriter::new(create_part(&part).map_err(failed("write", &part))?);
        file.write_all(&MARK).map_err(failed("write", &part))?;
        Ok(Self { path: path.to_owned(), part, file, number: 0 })
    }

    pub fn put(&mut self, kind: ChunkKind, payload: &[u8]) -> Result<()> {
        let length = u32::try_from(payload.len()).unwrap_or(u32::MAX);
        let header = encode::encode(&(kind, length, checksum(self.number, kind, payload)));
        self.number += 1;
        let written = self.file.write_all(&header).and_then(|()| self.file.write_all(payload));
        written.map_err(failed("write", &self.part))
    }

    /// Ends the file, syncs it, and gives it its final name.
    pub fn finish(mut self) -> Result<()> {
        self.put(END, &[])?;
        let written = self.file.flush().and_then(|()| self.file.get_ref().sync_all());
        written.map_err(failed("write", &self.part))?;
        // Somebody may have created a file of this name in the meantime.
        let renamed = refuse_existing(&self.path)
            .and_then(|()| std::fs::rename(&self.part, &self.path))
            .and_then(|()| sync_name(&self.path));
        renamed.map_err(failed("write", &self.path))
    }
}

impl Drop for ChunkWriter {
    fn drop(&mut self) {
        // Only an unfinished file still has this name.
        let _ = std::fs::remove_file(&self.part);
    }
}

fn refuse_existing(path: &Path) -> io::Result<()> {
    if path.symlink_metadata().is_ok() { Err(ErrorKind::AlreadyExists.into()) } else { Ok(()) }
}

/// Creates the file to write to. An existing one is replaced only if it is an unfinished snapshot that no process is
/// writing.
fn create_part(part: &Path) -> io::Result<File> {
    let create = || OpenOptions::new().write(true).create_new(true).open(part);
    let file = match create() {
        Err(error) if error.kind() == ErrorKind::AlreadyExists => {
            if !std::fs::metadata(part)?.is_file() || !is_abandoned(part)? {
                return Err(error);
            }
            std::fs::remove_file(part)?;
            create()?
        }
        file => file?,
    };
    // On a file system without locks, a second process writing the same snapshot goes unnoticed.
    let _ = file.try_lock();
    Ok(file)
}

/// Whether a file begins like a snapshot but has no end mark, and no process is writing it.
fn is_abandoned(part: &Path) -> io::Result<bool> {
    let mut file = File::open(part)?;
    let mut mark = Vec::new();
    Read::by_ref(&mut file).take(MARK.len() as u64).read_to_end(&mut mark)?;
    if file.try_lock().is_err() || !(mark.is_empty() || mark == MARK) {
        return Ok(false);
    }
    let mut last = Vec::new();
    let length = file.metadata()?.len();
    file.seek(SeekFrom::Start(length.saturating_sub(CHUNK_HEADER_SIZE as u64)))?;
    file.read_to_end(&mut last)?;
    Ok(!last.starts_with(&END))
}

struct ChunkReader {
    path: PathBuf,
    file: BufReader<File>,
    number: u64,
    /// The byte range of the last chunk.
    begin: u64,
    end: u64,
}

impl ChunkReader {
    pub fn open(path: &Path) -> Result<Self> {
        let file = BufReader::new(File::open(path).map_err(failed("read", path))?);
        let mut reader = Self { path: path.to_owned(), file, number: 0, begin: 0, end: 0 };
        let mut mark = [0; MARK.len()];
        reader.fill(&mut mark)?;
        if mark != MARK {
            return Err(reader.damaged("this is not a coin snapshot"));
        }
        Ok(reader)
    }

    pub fn next(&mut self) -> Result<(ChunkKind, Vec<u8>)> {
        self.begin = self.end;
        let mut header = [0; CHUNK_HEADER_SIZE];
        self.fill(&mut header)?;
        let (kind, length, sum): (ChunkKind, u32, u32) =
            encode::decode(&header, CHUNK_HEADER_SIZE).map_err(|error| self.damaged(error.to_string()))?;
        if ![HEAD, HEADERS, COINS, END].contains(&kind) || length as usize > MAX_PAYLOAD {
            return Err(self.damaged("this is not the start of a chunk"));
        }
        let mut payload = vec![0; length as usize];
        self.fill(&mut payload)?;
        if checksum(self.number, kind, &payload) != sum {
            return Err(self.damaged("the chunk's checksum does not match"));
        }
        self.number += 1;
        Ok((kind, payload))
    }

    /// Fails if anything follows the last chunk.
    pub fn expect_no_more(&mut self) -> Result<()> {
        self.begin = self.end;
        match self.file.read(&mut [0]) {
            Ok(0) => Ok(()),
            Ok(_) => Err(self.damaged("there is more data after the end")),
            Err(error) => Err(failed("read", &self.path)(error)),
        }
    }

    pub fn damaged(&self, what: impl Into<String>) -> SnapshotError {
        SnapshotError::Damaged { path: self.path.clone(), offset: self.begin, what: what.into() }
    }

    fn fill(&mut self, buffer: &mut [u8]) -> Result<()> {
        match self.file.read_exact(buffer) {
            Ok(()) => {
                self.end += buffer.len() as u64;
                Ok(())
            }
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Err(self.damaged("the file is incomplete")),
            Err(error) => Err(failed("read", &self.path)(error)),
        }
    }
}

#[cfg(test)]
mod tests;
