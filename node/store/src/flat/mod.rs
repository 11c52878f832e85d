//! Append-only files of blocks and undo data. Everything else in the store can be rebuilt from the blocks.
//!
//! Records are appended to `blocks-00000.dat`, `undo-00000.dat` and so on. When a file has reached its limit, the next
//! one begins. A record survives a power cut after [`FlatFiles::sync`]. If a crash leaves a torn record at the end, the
//! next start removes it ([`FlatFiles::recover`]).
//!
//! A peer's block may be stored before its parent. Each record begins with a magic word for its kind, so an unreadable
//! sector costs only the record there.
//!
//! | module | what |
//! |---|---|
//! | [`search`] | finds the records of a file without the index, and removes a torn one |
//! | [`filters`] | the files of compact filters, for light wallets |

pub mod filters;
pub(crate) mod search;

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use serde::{Deserialize, Serialize};
use tally_node_core::chain::store::StoreError;
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_process::files::remove_if_there;
use tally_process::system::{FileExt, UNREADABLE, sync_directory};

use super::directory::ownership::Maker;
use super::directory::tree;
use crate::system::failpoint;
use crate::system::open_files::MaxOpenFiles;

pub use super::directory::names::Kind;

type Result<T, E = FlatError> = std::result::Result<T, E>;

/// Size of what a record begins with: kind, length of the payload, and block.
const START_SIZE: usize = 4 + 4 + 32;

/// Bytes before the payload: the start, and a crc32c over start and payload.
pub(crate) const RECORD_HEADER_SIZE: usize = START_SIZE + 4;

/// The longest payload of a record, in bytes. A block has at most 1 MB, and its undo data even less. A longer length is
/// damage, and no memory is allocated for it.
pub(crate) const MAX_PAYLOAD_SIZE: usize = 4 * 1024 * 1024;

fn checksum(start: &[u8], payload: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(start), payload)
}

/// A file of this size or more is closed, in bytes.
pub const FILE_SIZE_LIMIT: u64 = 128 * 1024 * 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Place {
    pub file: u32,
    pub offset: u64,
    pub length: u32,
}

/// A point between two records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Position {
    pub file: u32,
    pub offset: u64,
}

impl Position {
    /// The beginning of the next file.
    fn after(file: u32) -> Self {
        Self { file: file.saturating_add(1), offset: 0 }
    }
}

/// Names a record: the body of a block, or its undo data.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RecordId {
    pub kind: Kind,
    pub hash: BlockHash,
}

impl RecordId {
    pub fn block(hash: &BlockHash) -> Self {
        Self { kind: Kind::Block, hash: *hash }
    }

    pub fn undo(hash: &BlockHash) -> Self {
        Self { kind: Kind::Undo, hash: *hash }
    }
}

/// A record, and where the files have it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlacedRecord {
    pub record: RecordId,
    pub place: Place,
}

/// Where the next record of each kind goes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Ends {
    pub blocks: Position,
    pub undo: Position,
}

#[derive(Debug, thiserror::Error)]
pub enum FlatError {
    #[error("{action} {}: {source}", path.display())]
    Io { action: &'static str, path: PathBuf, source: io::Error },
    #[error("{} holds a damaged record at byte {offset}", path.display())]
    Damaged { path: PathBuf, offset: u64 },
    #[error("a record of {size} bytes is longer than any block can be")]
    TooLong { size: usize },
}

impl From<FlatError> for StoreError {
    fn from(error: FlatError) -> Self {
        match error {
            FlatError::Io { action, path, source } => {
                Self::Io { action: format!("finish {action} {}", path.display()), reason: source.to_string() }
            }
            FlatError::TooLong { .. } => Self::Io { action: "append a record".to_owned(), reason: error.to_string() },
            FlatError::Damaged { .. } => Self::Damaged { what: error.to_string() },
        }
    }
}

/// The flat files of an open store.
pub(crate) struct BlockFiles {
    pub blocks: FlatFiles,
    pub undo: FlatFiles,
}

impl BlockFiles {
    pub fn open(directory: &Path, ends: Ends, file_limit: u64) -> Self {
        Self {
            blocks: FlatFiles::open(directory, Kind::Block, ends.blocks, file_limit),
            undo: FlatFiles::open(directory, Kind::Undo, ends.undo, file_limit),
        }
    }

    pub fn of(&self, kind: Kind) -> &FlatFiles {
        match kind {
            Kind::Block => &self.blocks,
            Kind::Undo => &self.undo,
        }
    }

    pub fn ends(&self) -> Ends {
        Ends { blocks: self.blocks.end(), undo: self.undo.end() }
    }

    pub fn append(&self, record: RecordId, payload: &[u8]) -> Result<PlacedRecord> {
        let place = self.of(record.kind).append(&record.hash, payload)?;
        Ok(PlacedRecord { record, place })
    }

    pub fn sync(&self) -> Result<()> {
        self.blocks.sync()?;
        self.undo.sync()
    }

    pub fn read(&self, record: RecordId, place: &Place) -> Result<Vec<u8>> {
        self.of(record.kind).read(place, &record.hash)
    }
}

/// The files of one kind.
pub struct FlatFiles {
    directory: PathBuf,
    kind: Kind,
    file_limit: u64,
    state: Mutex<State>,
    /// Held during a sync: a second caller must wait until the first sync is done, because it covers records of the
    /// second caller.
    syncing: Mutex<()>,
}

struct State {
    end: Position,
    files: OpenFiles,
    /// Files written since the last sync, and whether one of them is new.
    unsynced: BTreeMap<u32, Arc<File>>,
    created: bool,
}

impl FlatFiles {
    /// Opens the files of `kind` in an existing directory, to append after `end`.
    ///
    /// This reads nothing. [`FlatFiles::recover`] finds records after `end`.
    pub fn open(directory: &Path, kind: Kind, end: Position, file_limit: u64) -> Self {
        Self {
            directory: directory.to_owned(),
            kind,
            file_limit,
            state: Mutex::new(State { end, files: OpenFiles::default(), unsynced: BTreeMap::new(), created: false }),
            syncing: Mutex::new(()),
        }
    }

    pub fn end(&self) -> Position {
        lock(&self.state).end
    }

    /// Appends a record. It is durable only after [`FlatFiles::sync`].
    pub fn append(&self, hash: &BlockHash, payload: &[u8]) -> Result<Place> {
        let size = payload.len();
        let length = u32::try_from(size).ok().filter(|_| size <= MAX_PAYLOAD_SIZE);
        let length = length.ok_or(FlatError::TooLong { size })?;

        let mut record = Vec::with_capacity(RECORD_HEADER_SIZE + size);
        encode::append(&(self.kind.magic(), length, hash), &mut record);
        let checksum = checksum(&record, payload);
        record.extend_from_slice(&checksum.to_le_bytes());
        record.extend_from_slice(payload);

        let mut state = lock(&self.state);
        if state.end.offset >= self.file_limit {
            state.end = Position::after(state.end.file);
        }
        let end = state.end;
        let file = self.file(&mut state, end.file, true)?;

        // In two halves, so that a test can leave a torn record.
        let written = self.hit(["blocks.append.before", "undo.append.before"]).and_then(|()| {
            let (first, rest) = record.split_at(record.len() / 2);
            file.write_all_at(first, end.offset)?;
            self.hit(["blocks.append.half", "undo.append.half"])?;
            file.write_all_at(rest, end.offset + first.len() as u64)?;
            self.hit(["blocks.append.after", "undo.append.after"])
        });
        written.map_err(|source| self.io("writing", end.file, source))?;

        state.unsynced.insert(end.file, file);
        state.end.offset += record.len() as u64;
        Ok(Place { file: end.file, offset: end.offset, length })
    }

    /// Makes everything appended so far durable. Other threads may append and read in the meantime.
    pub fn sync(&self) -> Result<()> {
        let _alone = lock(&self.syncing);
        let (unsynced, created) = {
            let mut state = lock(&self.state);
            (std::mem::take(&mut state.unsynced), std::mem::take(&mut state.created))
        };
        for (number, file) in &unsynced {
            self.sync_file(file).map_err(|source| self.io("syncing", *number, source))?;
        }
        if created {
            sync_directory(&self.directory).map_err(|source| FlatError::Io {
                action: "syncing",
                path: self.directory.clone(),
                source,
            })?;
        }
        Ok(())
    }

    fn sync_file(&self, file: &File) -> io::Result<()> {
        self.hit(["blocks.sync.before", "undo.sync.before"])?;
        file.sync_data()?;
        self.hit(["blocks.sync.after", "undo.sync.after"])
    }

    /// The payload of the record at `place`, which must belong to `hash` and be undamaged.
    pub fn read(&self, place: &Place, hash: &BlockHash) -> Result<Vec<u8>> {
        let file = self.file(&mut lock(&self.state), place.file, false);
        let found = match file {
            Ok(file) => self.record_at(&file, place.file, place.offset)?,
            Err(FlatError::Io { source, .. }) if is_lost(&source) => None,
            Err(error) => return Err(error),
        };
        let found = found.filter(|found| (found.place, found.hash) == (*place, *hash));
        let damaged = || FlatError::Damaged { path: self.path(place.file), offset: place.offset };
        found.map(|found| found.payload).ok_or_else(damaged)
    }

    /// The record that begins here; `None` if it is damaged.
    fn record_at(&self, file: &File, number: u32, offset: u64) -> Result<Option<Found>> {
        let mut header = [0; RECORD_HEADER_SIZE];
        if !self.read_fully(file, number, &mut header, offset)? {
            return Ok(None);
        }
        let (start, sum) = header.split_at(START_SIZE);
        let is_possible = |(magic, length, _): &([u8; 4], u32, BlockHash)| {
            *magic == self.kind.magic() && *length as usize <= MAX_PAYLOAD_SIZE
        };
        let Some((_, length, hash)) = encode::decode(start, START_SIZE).ok().filter(is_possible) else {
            return Ok(None);
        };
        let mut payload = vec![0; length as usize];
        if !self.read_fully(file, number, &mut payload, offset + RECORD_HEADER_SIZE as u64)? {
            return Ok(None);
        }
        let is_sound = checksum(start, &payload).to_le_bytes() == *sum;
        Ok(is_sound.then_some(Found { hash, place: Place { file: number, offset, length }, payload }))
    }

    /// Fills `buffer` from `offset`; false if the data are lost. A disk may fail once, and then succeed.
    fn read_fully(&self, file: &File, number: u32, buffer: &mut [u8], offset: u64) -> Result<bool> {
        match read_exact(file, buffer, offset).or_else(|_| read_exact(file, buffer, offset)) {
            Ok(()) => Ok(true),
            Err(error) if is_lost(&error) => Ok(false),
            Err(source) => Err(self.io("reading", number, source)),
        }
    }

    /// The numbers of the files that exist, lowest first.
    pub fn numbers(&self) -> Result<Vec<u32>> {
        let failed = |source| FlatError::Io { action: "listing", path: self.directory.clone(), source };
        let files = Maker::FlatFiles.entries_in(&self.directory).map_err(failed)?;

        let mut numbers: Vec<u32> =
            files.iter().filter_map(|path| self.kind.number_of(path.file_name()?.to_str()?)).collect();
        numbers.sort_unstable();
        Ok(numbers)
    }

    pub fn bytes(&self) -> Result<u64> {
        let mut bytes = 0;
        for number in self.numbers()? {
            bytes += self.length_of(number)?;
        }
        Ok(bytes)
    }

    pub(crate) fn delete_all(&self) -> Result<()> {
        let numbers = self.numbers()?;
        let mut state = lock(&self.state);
        state.files = OpenFiles::default();
        state.unsynced.clear();
        state.end = Position::default();
        for number in numbers {
            failpoint::hit("undo.delete")
                .and_then(|()| std::fs::remove_file(self.path(number)))
                .map_err(|source| self.io("removing", number, source))?;
        }
        Ok(())
    }

    /// Renames the files, so that their numbers begin at `first` and have no gaps. Each step keeps their order, so the
    /// next call can finish an interrupted one.
    pub(crate) fn renumber_from(&self, first: u32) -> Result<()> {
        let changes: Vec<(u32, u32)> = self.numbers()?.into_iter().zip(first..).collect();

        // In this order each new name is free.
        let upwards = changes.iter().rev().filter(|(old, new)| old < new);
        let downwards = changes.iter().filter(|(old, new)| old > new);
        for (old, new) in upwards.chain(downwards) {
            let moved =
                tree::move_path(&self.path(*old), &self.path(*new)).and_then(|()| sync_directory(&self.directory));
            moved.map_err(|source| self.io("moving blocks to", *new, source))?;
        }
        Ok(())
    }

    /// Deletes one file, which nothing must refer to any more.
    pub fn remove(&self, number: u32) -> Result<()> {
        let mut state = lock(&self.state);
        state.files.remove(number);
        state.unsynced.remove(&number);
        remove_if_there(&self.path(number)).map_err(|source| self.io("removing", number, source))
    }

    fn length_of(&self, number: u32) -> Result<u64> {
        match std::fs::metadata(self.path(number)) {
            Ok(metadata) => Ok(metadata.len()),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
            Err(source) => Err(self.io("reading", number, source)),
        }
    }

    /// An open file, which is created if it is missing and `creates` is set.
    fn file(&self, state: &mut State, number: u32, creates: bool) -> Result<Arc<File>> {
        use io::ErrorKind::{PermissionDenied, ReadOnlyFilesystem};
        if let Some(file) = state.files.get(number) {
            return Ok(file);
        }
        let path = self.path(number);
        state.created |= creates && !path.exists();
        let opened = match OpenOptions::new().read(true).write(true).create(creates).truncate(false).open(&path) {
            // `node check` also works on a read-only disk.
            Err(error) if !creates && matches!(error.kind(), PermissionDenied | ReadOnlyFilesystem) => {
                File::open(&path)
            }
            opened => opened,
        };
        let file = Arc::new(opened.map_err(|source| self.io("opening", number, source))?);
        state.files.insert(number, Arc::clone(&file));
        Ok(file)
    }

    /// A point at which a test can end the process, with one name for blocks and one for undo data.
    fn hit(&self, [blocks, undo]: [&'static str; 2]) -> io::Result<()> {
        failpoint::hit(match self.kind {
            Kind::Block => blocks,
            Kind::Undo => undo,
        })
    }

    pub fn path(&self, number: u32) -> PathBuf {
        self.directory.join(self.kind.file_name(number))
    }

    fn io(&self, action: &'static str, number: u32, source: io::Error) -> FlatError {
        FlatError::Io { action, path: self.path(number), source }
    }
}

/// The recently used files of one kind, which stay open; the last one was used last. A chain can have more files than the
/// system lets a process open.
#[derive(Debug, Default)]
struct OpenFiles(Vec<(u32, Arc<File>)>);

impl OpenFiles {
    fn get(&mut self, number: u32) -> Option<Arc<File>> {
        let used = self.remove(number)?;
        self.0.push((number, Arc::clone(&used)));
        Some(used)
    }

    /// Adds an open file. If there are too many, the least recently used one is closed, as soon as its last reader has
    /// finished.
    fn insert(&mut self, number: u32, file: Arc<File>) {
        self.remove(number);
        self.0.push((number, file));
        if self.0.len() > MaxOpenFiles::allowed().flat_files {
            self.0.remove(0);
        }
    }

    fn remove(&mut self, number: u32) -> Option<Arc<File>> {
        let place = self.0.iter().position(|(known, _)| *known == number)?;
        Some(self.0.remove(place).1)
    }
}

#[derive(Debug)]
pub(crate) struct Found {
    pub hash: BlockHash,
    pub place: Place,
    pub payload: Vec<u8>,
}

/// Whether an error means that the data are lost: the disk cannot read them (EIO), the file is too short, or it is
/// gone.
pub fn is_lost(error: &io::Error) -> bool {
    let is_unreadable = error.raw_os_error() == Some(UNREADABLE);
    is_unreadable || matches!(error.kind(), io::ErrorKind::UnexpectedEof | io::ErrorKind::NotFound)
}

pub fn read_exact(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<()> {
    failpoint::read(offset, buffer.len())?;
    file.read_exact_at(buffer, offset)
}

#[cfg(test)]
mod tests;
