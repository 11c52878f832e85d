//! The chunks that a snapshot file consists of, with their checksums.

use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, BufWriter, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use tally_primitives::encode;
use tally_process::files::sync_name;

use super::{Result, SnapshotError, failed};

const MARK: [u8; 8] = *b"TallySet";
/// Bytes before a chunk's payload: kind, length, checksum.
const CHUNK_HEADER_SIZE: usize = 4 + 4 + 4;
/// The longest payload in bytes. A longer one is refused before memory is allocated for it.
pub const MAX_PAYLOAD: usize = 1 << 20;

/// What a chunk contains. The file begins with a mark, and each chunk has its kind, length, checksum and payload.
///
/// The checksum also covers the chunk's number, so a missing, repeated or misplaced chunk is noticed. It only finds
/// accidents; forged files are caught by the digest of the coins.
pub type ChunkKind = [u8; 4];

pub const HEAD: ChunkKind = *b"head";
/// Raw headers, in ascending order from block 1.
pub const HEADERS: ChunkKind = *b"hdrs";
pub const COINS: ChunkKind = *b"coin";
/// No payload: the file is complete.
pub const END: ChunkKind = *b"end.";

fn checksum(number: u64, kind: ChunkKind, payload: &[u8]) -> u32 {
    let sum = crc32c::crc32c(&number.to_le_bytes());
    crc32c::crc32c_append(crc32c::crc32c_append(sum, &kind), payload)
}

/// Writes chunks into `FILE.part`, which is renamed to `FILE` once it is complete.
pub struct ChunkWriter {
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

pub struct ChunkReader {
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
