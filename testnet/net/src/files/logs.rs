//! Log rotation: a full `NAME.log` replaces `NAME.log.old`, and a reader follows it there.
//!
//! A node's log is its standard output, which nobody else can reopen. So the log is copied and then truncated, like
//! logrotate's `copytruncate`. A line that arrives between the last read and the truncation is lost. A pipe would avoid
//! that, but would lose everything that a node logs after `up` was killed.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};

const MAX_BYTES: u64 = 8 << 20;

/// The start of a log identifies it, because the first line has a timestamp.
const FINGERPRINT_BYTES: u64 = 256;

pub(crate) fn old_path(log: &Path) -> PathBuf {
    log.with_extension("log.old")
}

/// Starts an empty log. Its writer must append, or it would continue at its old offset after a rotation.
pub fn create(log: &Path) -> io::Result<File> {
    File::create(log)?;
    File::options().append(true).open(log)
}

/// Rotates a log if it is full, and returns whether it did. After an error the log is unchanged, so call it again later.
pub fn rotate(log: &Path) -> bool {
    fs::metadata(log).is_ok_and(|log| log.len() > MAX_BYTES) && copy_and_truncate(log).is_ok()
}

fn copy_and_truncate(log: &Path) -> io::Result<()> {
    let mut current = File::options().read(true).write(true).open(log)?;
    let mut old = File::create(old_path(log))?;

    // On a full disk, the nodes need the space that a partial copy takes.
    io::copy(&mut current, &mut old).inspect_err(|_| drop(old.set_len(0)))?;
    current.set_len(0)
}

/// Reads the old log and then the current one, across rotations. After the end, a later read returns what is new.
#[derive(Debug)]
pub struct Reader {
    log: PathBuf,
    /// The start of the file that `offset` refers to. An empty one matches every file.
    fingerprint: Vec<u8>,
    offset: u64,
}

impl Reader {
    pub fn new(log: &Path) -> Reader {
        let fingerprint = File::open(old_path(log)).and_then(fingerprint_of).unwrap_or_default();
        Reader { log: log.to_owned(), fingerprint, offset: 0 }
    }

    /// `None` if the file is missing, or is not the one that we were reading.
    fn continue_in(&mut self, path: &Path, buffer: &mut [u8]) -> io::Result<Option<usize>> {
        let mut file = match File::open(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
            file => file?,
        };
        file.seek(SeekFrom::Start(self.offset))?;
        let count = file.read(buffer)?;

        // Checked last, because the log may rotate during the read.
        let fingerprint = fingerprint_of(file)?;
        if !fingerprint.starts_with(&self.fingerprint) {
            return Ok(None);
        }

        self.fingerprint = fingerprint;
        self.offset += count as u64;
        Ok(Some(count))
    }
}

impl Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let log = self.log.clone();
        if let Some(count) = self.continue_in(&log, buffer)? {
            return Ok(count);
        }
        if !self.fingerprint.is_empty()
            && let Some(count @ 1..) = self.continue_in(&old_path(&log), buffer)?
        {
            return Ok(count);
        }

        // We have read the old log to its end, or `testnet reset` has deleted it.
        self.fingerprint.clear();
        self.offset = 0;
        Ok(self.continue_in(&log, buffer)?.unwrap_or(0))
    }
}

fn fingerprint_of(mut file: File) -> io::Result<Vec<u8>> {
    let mut start = Vec::new();
    file.rewind()?;
    file.take(FINGERPRINT_BYTES).read_to_end(&mut start)?;
    Ok(start)
}

#[cfg(test)]
mod tests;
