//! A file that redb can open and repair without changing it.

use std::fs::File;
use std::io;
use std::path::Path;
use std::sync::Mutex;

use redb::StorageBackend;
use tally_primitives::sync::lock;
use tally_process::system::FileExt;

/// Writes stay in memory. They are few, as long as nothing is committed.
#[derive(Debug)]
pub struct UnchangedFile {
    file: File,
    changes: Mutex<Changes>,
}

#[derive(Debug)]
struct Changes {
    length: u64,
    /// The part of the real file that no `set_len` has cut off.
    original_length: u64,
    /// Oldest first.
    writes: Vec<Written>,
}

#[derive(Debug)]
struct Written {
    offset: u64,
    bytes: Vec<u8>,
}

impl UnchangedFile {
    pub fn open(path: &Path) -> io::Result<Self> {
        let file = File::open(path)?;
        let length = file.metadata()?.len();
        Ok(Self { file, changes: Mutex::new(Changes { length, original_length: length, writes: Vec::new() }) })
    }
}

/// How many of `count` bytes from `start` are before `end`.
fn count_before(end: u64, start: u64, count: usize) -> usize {
    usize::try_from(end.saturating_sub(start)).map_or(count, |distance| distance.min(count))
}

impl StorageBackend for UnchangedFile {
    fn len(&self) -> io::Result<u64> {
        Ok(lock(&self.changes).length)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let changes = lock(&self.changes);
        let count = out.len();
        if count_before(changes.length, offset, count) < count {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }

        let (original, added) = out.split_at_mut(count_before(changes.original_length, offset, count));
        self.file.read_exact_at(original, offset)?;
        added.fill(0);

        for written in &changes.writes {
            let from = &written.bytes[count_before(offset, written.offset, written.bytes.len())..];
            let to = &mut out[count_before(written.offset, offset, count)..];
            let shared = from.len().min(to.len());
            to[..shared].copy_from_slice(&from[..shared]);
        }
        Ok(())
    }

    fn set_len(&self, length: u64) -> io::Result<()> {
        let mut changes = lock(&self.changes);
        changes.length = length;
        changes.original_length = changes.original_length.min(length);
        for written in &mut changes.writes {
            written.bytes.truncate(count_before(length, written.offset, written.bytes.len()));
        }
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        Ok(())
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        lock(&self.changes).writes.push(Written { offset, bytes: bytes.to_vec() });
        Ok(())
    }
}
