//! Searches the files for records. A damaged record is skipped, and the search continues with the next good one. So one
//! damaged block costs only this block, which the node downloads again. Only the bytes after the last good record are
//! removed: there a crash may have left a torn record.

use std::fs::File;
use std::io;
use std::ops::ControlFlow;

use tally_primitives::hash::BlockHash;
use tally_primitives::sync::lock;
use tally_process::system::{FileExt, sync_directory};

use super::{FlatError, FlatFiles, Found, Position, RECORD_HEADER_SIZE, Result, is_lost, read_exact};
use crate::system::failpoint;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ScanReport {
    pub records: u64,
    /// Damaged bytes between good records.
    pub damaged_bytes: u64,
    /// Bytes that were removed after the last good record.
    pub cut_bytes: u64,
}

const SEARCH_WINDOW: usize = 64 * 1024;

/// How many bytes are lost at most if the disk cannot read one of them.
const SECTOR_SIZE: u64 = 4096;

impl FlatFiles {
    /// Visits every good record from `from`, and removes the bytes after the last one, where the next record will be
    /// appended.
    ///
    /// The records are durable before `visit` sees them, so an index may refer to them at once. `visit` may stop the
    /// search with an error. Then nothing is removed.
    pub(crate) fn recover<E: From<FlatError>>(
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
    pub(crate) fn walk(&self, number: u32, mut visit: impl FnMut(Found) -> ControlFlow<()>) -> Result<ControlFlow<()>> {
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

    pub(crate) fn reaches(&self, end: Position) -> Result<bool> {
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

/// Fills `buffer` from `offset` as far as the file reaches. Unreadable sectors become zeros.
fn read_some(file: &File, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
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
