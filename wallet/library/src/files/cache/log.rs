//! The cache's file: a mark, then encrypted entries. A write appends one entry, or replaces the file.
//!
//! An entry is a random salt, its sealed length, and its sealed contents. Its key follows from the cache's key, its salt and the key of the entry
//! before it, so entries cannot change places. Without the key, not even their number is visible. A reader stops at the first damaged entry: after a
//! torn write it has the state before that write.

use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, Read, Seek, SeekFrom, Write};
use std::path::Path;

// The wallet file's cipher is generic code, which an unoptimised build runs at 5 MB/s. That of `ring` is always fast.
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use tally_primitives::hash::tagged_hash;

use crate::files::replace::write_quickly;
use crate::files::wallet_file::{FileError, Hex};

pub(super) const MARK: &[u8] = b"tallystick wallet cache\n";
pub(super) const MAX_BYTES: u64 = 1 << 30;

/// Change the number with the encoding: older caches are then ignored and made again.
const ENTRY_TAG: &str = "tallystick/wallet-cache-entry/1";
const SALT_SIZE: usize = 24;
const TAG_SIZE: usize = 16;
const SEALED_LENGTH_SIZE: usize = size_of::<u64>() + TAG_SIZE;
const LENGTH_NONCE: [u8; NONCE_LEN] = [0; NONCE_LEN];
const CONTENTS_NONCE: [u8; NONCE_LEN] = [1; NONCE_LEN];

/// Later entries may always take this many bytes. In a large file they may take a sixteenth of the first entry.
const MIN_ROOM: u64 = 64 << 10;

/// The end of the file, as this process has read or written it.
#[derive(Debug)]
pub(super) struct Log {
    last_key: [u8; 32],
    last_salt: [u8; SALT_SIZE],
    last_start: u64,
    first_end: u64,
    end: u64,
}

impl Log {
    fn empty(key: &[u8; 32]) -> Log {
        Log { last_key: *key, last_salt: [0; SALT_SIZE], last_start: 0, first_end: 0, end: MARK.len() as u64 }
    }

    /// Passes each entry after the mark to `accept`. `None` if this key opens none, or if `accept` refuses one.
    pub(super) fn read(file: &mut File, key: &[u8; 32], mut accept: impl FnMut(&[u8]) -> Option<()>) -> Option<Log> {
        let mut log = Log::empty(key);
        let mut reader = BufReader::new(file);
        while let Some(contents) = log.read_entry(&mut reader) {
            accept(&contents)?;
        }
        (log.first_end > 0).then_some(log)
    }

    /// Replaces the file by one with a single entry.
    pub(super) fn create(path: &Path, key: &[u8; 32], mut contents: Vec<u8>) -> Result<Log, FileError> {
        let mut log = Log::empty(key);
        let head = log.seal_entry(&mut contents)?;
        write_quickly(path, &[MARK, &head, &contents])?;
        Ok(log)
    }

    /// `None` if the file must be replaced instead: it has too many entries, another process has changed it, or the write has failed.
    pub(super) fn append(mut self, path: &Path, mut contents: Vec<u8>) -> Option<Log> {
        let appended = self.end - self.first_end + contents.len() as u64;
        if appended > MIN_ROOM.max(self.first_end / 16) || !path.is_file() {
            return None;
        }

        let mut file = OpenOptions::new().read(true).append(true).open(path).ok()?;
        if !self.is_end_of(&mut file).ok()? {
            return None;
        }

        let head = self.seal_entry(&mut contents).ok()?;
        file.write_all(&[head, contents].concat()).ok()?;
        Some(self)
    }

    fn is_end_of(&self, file: &mut File) -> io::Result<bool> {
        let mut salt = [0; SALT_SIZE];
        file.seek(SeekFrom::Start(self.last_start))?;
        file.read_exact(&mut salt)?;
        Ok(salt == self.last_salt && file.metadata()?.len() == self.end)
    }

    fn read_entry(&mut self, reader: &mut impl Read) -> Option<Vec<u8>> {
        let mut salt = [0; SALT_SIZE];
        reader.read_exact(&mut salt).ok()?;
        let key = self.next_key(&salt);

        let length = read_sealed(reader, &key, LENGTH_NONCE, size_of::<u64>())?;
        let length = u64::from_le_bytes(length.try_into().ok()?);
        if self.end.saturating_add(length) > MAX_BYTES {
            return None;
        }

        let contents = read_sealed(reader, &key, CONTENTS_NONCE, usize::try_from(length).ok()?)?;
        self.advance(salt, length);
        Some(contents)
    }

    /// Encrypts the contents, and returns the bytes that come before them.
    fn seal_entry(&mut self, contents: &mut Vec<u8>) -> Result<Vec<u8>, FileError> {
        let salt = Hex::<SALT_SIZE>::random()?.0;
        let key = self.next_key(&salt);
        let length = contents.len() as u64;

        let mut sealed_length = length.to_le_bytes().to_vec();
        seal(&key, LENGTH_NONCE, &mut sealed_length)?;
        seal(&key, CONTENTS_NONCE, contents)?;

        self.advance(salt, length);
        Ok([&salt[..], &sealed_length].concat())
    }

    fn next_key(&self, salt: &[u8; SALT_SIZE]) -> [u8; 32] {
        tagged_hash(ENTRY_TAG, &[&self.last_key, salt])
    }

    fn advance(&mut self, salt: [u8; SALT_SIZE], length: u64) {
        self.last_key = self.next_key(&salt);
        self.last_salt = salt;
        self.last_start = self.end;
        self.end += (SALT_SIZE + SEALED_LENGTH_SIZE + TAG_SIZE) as u64 + length;
        if self.first_end == 0 {
            self.first_end = self.end;
        }
    }
}

fn cipher(key: &[u8; 32]) -> Result<LessSafeKey, ring::error::Unspecified> {
    UnboundKey::new(&CHACHA20_POLY1305, key).map(LessSafeKey::new)
}

fn seal(key: &[u8; 32], nonce: [u8; NONCE_LEN], bytes: &mut Vec<u8>) -> Result<(), FileError> {
    cipher(key)
        .and_then(|cipher| cipher.seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), bytes))
        .map_err(|error| FileError::KeyDerivation { reason: error.to_string() })
}

fn read_sealed(reader: &mut impl Read, key: &[u8; 32], nonce: [u8; NONCE_LEN], length: usize) -> Option<Vec<u8>> {
    let mut bytes = vec![0; length + TAG_SIZE];
    reader.read_exact(&mut bytes).ok()?;
    cipher(key).ok()?.open_in_place(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut bytes).ok()?;
    bytes.truncate(length);
    Some(bytes)
}
