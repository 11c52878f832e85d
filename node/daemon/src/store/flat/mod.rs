//! Append-only files of blocks and undo data. Everything else in the store can be rebuilt from the blocks.
//!
//! Records are appended to `blocks-00000.dat`, `undo-00000.dat` and so on. When a file has reached its limit, the next
//! one begins. A record survives a power cut after [`FlatFiles::sync`]. If a crash leaves a torn record at the end, the
//! next start removes it ([`FlatFiles::recover`]).
//!
//! A peer's block may be stored before its parent. Each record begins with a magic word for its kind, so an unreadable
//! sector costs only the record there.

pub mod filters;

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use serde::{Deserialize, Serialize};
use tally_primitives::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_process::files::remove_if_there;
use tally_process::system::{FileExt, UNREADABLE, sync_directory};

use super::directory::ownership::Maker;
use super::directory::tree;
use crate::machine::{self, failpoint};

pub use super::directory::names::Kind;

type Result<T, E = FlatError> = std::result::Result<T, E>;

/// Size of what a record begins with: kind, length of the payload, and block.
const START_SIZE: usize = 4 + 4 + 32;

/// Bytes before the payload: the start, and a crc32c over start and payload.
pub const RECORD_HEADER_SIZE: usize = START_SIZE + 4;

/// The longest payload of a record, in bytes. A block has at most 1 MB, and its undo data even less. A longer length is
/// damage, and no memory is allocated for it.
pub const MAX_PAYLOAD_SIZE: usize = 4 * 1024 * 1024;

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

#[derive(Debug, thiserror::Error)]
pub enum FlatError {
    #[error("{action} {}: {source}", path.display())]
    Io { action: &'static str, path: PathBuf, source: io::Error },
    #[error("{} holds a damaged record at byte {offset}", path.display())]
    Damaged { path: PathBuf, offset: u64 },
    #[error("a record of {size} bytes is longer than any block can be")]
    TooLong { size: usize },
}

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

    pub fn delete_all(&self) -> Result<()> {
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
    pub fn renumber_from(&self, first: u32) -> Result<()> {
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
        if self.0.len() > machine::max_flat_files() {
            self.0.remove(0);
        }
    }

    fn remove(&mut self, number: u32) -> Option<Arc<File>> {
        let place = self.0.iter().position(|(known, _)| *known == number)?;
        Some(self.0.remove(place).1)
    }
}

#[derive(Debug)]
pub struct Found {
    pub hash: BlockHash,
    pub place: Place,
    pub payload: Vec<u8>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScanReport {
    pub records: u64,
    /// Damaged bytes between good records.
    pub damaged_bytes: u64,
    /// Bytes that were removed after the last good record.
    pub cut_bytes: u64,
}

const SEARCH_WINDOW: usize = 64 * 1024;

/// Searching the files for records. A damaged record is skipped, and the search continues with the next good one. So one
/// damaged block costs only this block, which the node downloads again. Only the bytes after the last good record are
/// removed: there a crash may have left a torn record.
impl FlatFiles {
    /// Visits every good record from `from`, and removes the bytes after the last one, where the next record will be
    /// appended.
    ///
    /// The records are durable before `visit` sees them, so an index may refer to them at once. `visit` may stop the
    /// search with an error. Then nothing is removed.
    pub fn recover<E: From<FlatError>>(
        &self,
        from: Position,
        mut visit: impl FnMut(Found) -> Result<(), E>,
    ) -> Result<ScanReport, E> {
        // A file that has lost its end is not continued, so that a complete copy of it can come back.
        let from = if self.reaches(from)? { from } else { Position::after(from.file) };

        let mut report = ScanReport::default();
        let mut end = from;
        let numbers: Vec<u32> = self.numbers()?.into_iter().filter(|number| *number >= from.file).collect();
        for number in &numbers {
            let start = if *number == from.file { from.offset } else { 0 };
            if self.length_of(*number)? > start {
                self.sync_found(*number)?;
            }

            let good = self.scan_file(*number, start, &mut report, &mut visit)?;
            if !self.is_readable_from(*number, good)? {
                // A bad sector is not a torn record, and may be readable again.
                end = Position::after(*number);
            } else if *number == from.file || good > 0 {
                end = Position { file: *number, offset: good };
            }
        }
        self.cut(&numbers, end, &mut report)?;
        lock(&self.state).end = end;
        Ok(report)
    }

    /// Syncs a file and its name. The process that wrote it may have been killed before it did.
    fn sync_found(&self, number: u32) -> Result<()> {
        use io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem};

        let file = self.file(&mut lock(&self.state), number, false)?;
        match self.sync_file(&file).and_then(|()| sync_directory(&self.directory)) {
            // `node check` also works on a read-only disk, which has nothing to sync.
            Err(error) if matches!(error.kind(), InvalidInput | PermissionDenied | ReadOnlyFilesystem) => Ok(()),
            synced => synced.map_err(|source| self.io("syncing", number, source)),
        }
    }

    /// The blocks of all good records in a file.
    pub fn hashes(&self, number: u32) -> Result<Vec<BlockHash>> {
        let mut hashes = Vec::new();
        self.scan_file(number, 0, &mut ScanReport::default(), &mut |found: Found| {
            hashes.push(found.hash);
            Ok::<_, FlatError>(())
        })?;
        Ok(hashes)
    }

    /// Visits the good records of one file, until `visit` returns `Break`.
    pub fn walk(&self, number: u32, mut visit: impl FnMut(Found) -> ControlFlow<()>) -> Result<ControlFlow<()>> {
        // The error `None` is the visitor's `Break`.
        let mut visit = |found| visit(found).continue_value().ok_or(None::<FlatError>);
        match self.scan_file(number, 0, &mut ScanReport::default(), &mut visit) {
            Ok(_) => Ok(ControlFlow::Continue(())),
            Err(None) => Ok(ControlFlow::Break(())),
            Err(Some(error)) => Err(error),
        }
    }

    /// Fails if the system refuses to open one of the files.
    pub fn require_readable(&self) -> Result<()> {
        self.numbers()?.into_iter().try_for_each(|number| self.file(&mut lock(&self.state), number, false).map(drop))
    }

    /// The block of the very first record, if that is good.
    pub fn first(&self) -> Result<Option<BlockHash>> {
        if self.length_of(0)? == 0 {
            return Ok(None);
        }
        let file = self.file(&mut lock(&self.state), 0, false)?;
        Ok(self.record_at(&file, 0, 0)?.map(|found| found.hash))
    }

    pub fn reaches(&self, end: Position) -> Result<bool> {
        Ok(end.offset == 0 || self.length_of(end.file)? >= end.offset)
    }

    /// Visits the good records of one file. Returns the end of the last one.
    fn scan_file<E: From<FlatError>>(
        &self,
        number: u32,
        start: u64,
        report: &mut ScanReport,
        visit: &mut impl FnMut(Found) -> Result<(), E>,
    ) -> Result<u64, E> {
        let length = self.length_of(number)?;
        let mut offset = start;
        let mut good = start;
        if offset >= length {
            return Ok(good.min(length));
        }
        let file = self.file(&mut lock(&self.state), number, false)?;

        // If both ends are unreadable, the disk fails as a whole. That says nothing about the records.
        let probe = read_exact(&file, &mut [0], 0).or_else(|_| read_exact(&file, &mut [0], length - 1));
        probe.map_err(|source| self.io("reading", number, source))?;

        while offset < length {
            let Some(found) = self.record_at(&file, number, offset)? else {
                let next = self.search(&file, offset + 1).map_err(|source| self.io("reading", number, source))?;
                offset = next.unwrap_or(length);
                continue;
            };
            report.records += 1;
            report.damaged_bytes += offset - good;
            offset += (RECORD_HEADER_SIZE + found.payload.len()) as u64;
            good = offset;
            visit(found)?;
        }
        Ok(good)
    }

    /// Whether the disk can read a file from `start` to its end.
    fn is_readable_from(&self, number: u32, start: u64) -> Result<bool> {
        let length = self.length_of(number)?;
        let mut window = vec![0; SEARCH_WINDOW];
        for offset in (start..length).step_by(SEARCH_WINDOW) {
            let file = self.file(&mut lock(&self.state), number, false)?;
            window.truncate(usize::try_from(length - offset).unwrap_or(usize::MAX));
            if !self.read_fully(&file, number, &mut window, offset)? {
                return Ok(false);
            }
        }
        Ok(true)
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

    /// The next place from `from` where a record could begin.
    fn search(&self, file: &File, from: u64) -> io::Result<Option<u64>> {
        let magic = self.kind.magic();
        let mut window = vec![0; SEARCH_WINDOW];
        let mut offset = from;
        loop {
            let got = read_some(file, &mut window, offset)?;
            if got < magic.len() {
                return Ok(None);
            }
            let hit = window[..got].windows(magic.len()).position(|bytes| bytes == magic);
            if let Some(at) = hit {
                return Ok(Some(offset + at as u64));
            }
            // The four bytes may be split between two windows.
            offset += (got - (magic.len() - 1)) as u64;
        }
    }

    fn cut(&self, numbers: &[u32], end: Position, report: &mut ScanReport) -> Result<()> {
        for number in numbers {
            let keep = if *number == end.file { end.offset } else { 0 };
            let length = self.length_of(*number)?;
            if *number < end.file || length <= keep {
                continue;
            }
            report.cut_bytes += length - keep;
            let file = self.file(&mut lock(&self.state), *number, false)?;
            let cut = failpoint::hit("flat.cut").and_then(|()| file.set_len(keep));
            cut.and_then(|()| file.sync_all()).map_err(|source| self.io("cutting", *number, source))?;
        }
        Ok(())
    }
}

/// How many bytes are lost at most if the disk cannot read one of them.
const SECTOR_SIZE: u64 = 4096;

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

/// Fills `buffer` from `offset` as far as the file reaches. Unreadable sectors become zeros.
pub fn read_some(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
    let mut got = 0;
    while got < buffer.len() {
        let at = offset + got as u64;
        let rest = usize::try_from(SECTOR_SIZE - at % SECTOR_SIZE).unwrap_or(usize::MAX);
        let end = buffer.len().min(got.saturating_add(rest));
        let sector = &mut buffer[got..end];
        match failpoint::read(at, sector.len()).and_then(|()| file.read_at(sector, at)) {
            Ok(0) => break,
            Ok(count) => got += count,
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) if is_lost(&error) => {
                sector.fill(0);
                got = end;
            }
            Err(error) => return Err(error),
        }
    }
    Ok(got)
}

#[cfg(test)]
mod tests;
