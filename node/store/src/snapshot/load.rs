//! Makes a new store from a snapshot file.

use std::path::Path;
use std::sync::Arc;

use tally_node_core::chain::store::memory::MemoryStore;
use tally_node_core::chain::store::{BlockStatus, BlockUndo, CoinStats, IndexRecord};
use tally_node_core::chain::{Chain, ChainError};
use tally_primitives::block::Header;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, SetDigest};
use tally_primitives::params::Params;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::{Height, Timestamp};

use super::chunks::{COINS, ChunkKind, ChunkReader, END, HEAD, HEADERS, MAX_PAYLOAD};
use super::{Head, Progress, Result, SNAPSHOT_VERSION, SnapshotError};
use crate::directory::permissions::act_as_owner;
use crate::directory::{INDEX_DIRECTORY, RULES_FILE};
use crate::flat::{Kind, PlacedRecord, RecordId};
use crate::index::engine::{Engine, IndexBatch, Table};
use crate::index::records::{self, Meta, Rebuilding, SnapshotBase};
use crate::open::closed_store::{delete_index, engine_of_index, flat_files, remove_if_there};
use crate::{Decision, LockedDirectory, Occasion, OpenError, Store, StoreConfig};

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
        self.store.parts.index.commit(IndexBatch::default(), unfinished)?;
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

        let files = &self.store.parts.files;
        let body = files.append(RecordId::block(&hash), &encode::encode(&genesis))?;
        let undo = files.append(RecordId::undo(&hash), &encode::encode(&BlockUndo::default()))?;
        for PlacedRecord { record, place } in [body, undo] {
            self.batch.put_record(Table::Places, records::place_key(record), &place);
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
                let lock = self.store.parts.index.tag_key().tag(&coin.output.lock);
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
        self.store.parts.files.sync()?;

        let Head { block, height, digest, .. } = self.head;
        let meta = Meta {
            tip: Some(block),
            stats: *stats,
            rebuilding: Rebuilding::No,
            blocks_from: height.next(),
            snapshot: Some(SnapshotBase { block, height, digest }),
            ..self.meta()
        };
        Ok(self.store.parts.index.commit(std::mem::take(&mut self.batch), meta)?)
    }

    fn commit(&mut self) -> Result<()> {
        let meta = self.meta();
        Ok(self.store.parts.index.commit(std::mem::take(&mut self.batch), meta)?)
    }

    fn meta(&self) -> Meta {
        self.store.parts.index.meta_with_ends(&self.store.parts.files)
    }
}

#[derive(serde::Deserialize)]
struct CoinList(#[serde(deserialize_with = "encode::list::deserialize")] Vec<(OutPoint, Coin)>);
