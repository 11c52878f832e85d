//! The journal of fjall's small commits.

use std::cmp;
use std::fs::{File, OpenOptions};
use std::io::{self, BufReader, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use tally_process::files::sync_name;

use super::{IndexBatch, Table, Writes};

/// Bytes of a frame before its epoch.
const HEADER_SIZE: usize = 8;
const EPOCH_SIZE: usize = 8;
/// Commits of a few megabytes go to the tables instead, so a greater length is damage.
const MAX_FRAME_BYTES: u32 = 64 << 20;
/// In place of the value's length, if the key is removed.
const REMOVED: u32 = u32::MAX;

/// A small append-only file of commits that are not in the tables yet, with one frame for each commit.
///
/// | bytes | what |
/// |---|---|
/// | 4 | length of the rest after the checksum |
/// | 4 | crc32c of the length and the rest |
/// | 8 | epoch: how often the tables had been written before this commit |
/// | … | operations: table (1), length of the key (4), length of the value or 2^32 - 1 for a removal (4), key, value |
///
/// Frames of an earlier epoch are already in the tables, and are skipped, so it does not matter when the file is
/// cleared. The first incomplete frame ends the file: a crash left it, and no commit after it was finished.
pub(super) struct Journal {
    path: PathBuf,
    /// The length of the complete frames when the file was read.
    whole: u64,
    /// `None` until the first write.
    file: Option<File>,
}

/// What the tables do not have yet.
pub(super) struct Replayed {
    pub writes: IndexBatch,
    /// An epoch that the tables never reached, which means that they are older than the journal.
    pub ahead: Option<u64>,
}

impl Journal {
    /// Reads the frames of `epoch`. Only the first write makes the file, or removes a torn frame at its end.
    pub fn open(path: &Path, epoch: u64) -> io::Result<(Self, Replayed)> {
        let mut reader: Box<dyn Read> = match File::open(path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Box::new(io::empty()),
            file => Box::new(BufReader::new(file?)),
        };

        let mut replayed = Replayed { writes: IndexBatch::default(), ahead: None };
        let mut whole = 0;
        while let Some(content) = read_frame(&mut reader)? {
            // The checksum is right, so this is neither torn nor damaged.
            let unknown = || io::Error::new(ErrorKind::Unsupported, "a newer program has written it");
            let (of, writes) = decode_frame(&content).ok_or_else(unknown)?;
            match of.cmp(&epoch) {
                cmp::Ordering::Less => {}
                cmp::Ordering::Equal => replayed.writes.append(&writes),
                cmp::Ordering::Greater => replayed.ahead = Some(of),
            }
            whole += HEADER_SIZE + content.len();
        }
        Ok((Self { path: path.to_owned(), whole: whole as u64, file: None }, replayed))
    }

    /// Appends a commit, and syncs it.
    pub fn append(&mut self, epoch: u64, writes: &dyn Writes) -> io::Result<()> {
        let file = self.file()?;
        file.write_all(&frame(epoch, writes)?)?;
        file.sync_data()
    }

    pub fn clear(&mut self) -> io::Result<()> {
        cut(self.file()?, 0)
    }

    fn file(&mut self) -> io::Result<&mut File> {
        match &mut self.file {
            Some(file) => Ok(file),
            closed => {
                let mut file = OpenOptions::new().write(true).create(true).truncate(false).open(&self.path)?;
                cut(&mut file, self.whole)?;
                sync_name(&self.path)?;
                Ok(closed.insert(file))
            }
        }
    }
}

fn cut(file: &mut File, length: u64) -> io::Result<()> {
    file.set_len(length)?;
    file.seek(SeekFrom::Start(length)).map(drop)
}

fn frame(epoch: u64, writes: &dyn Writes) -> io::Result<Vec<u8>> {
    let mut frame = vec![0; HEADER_SIZE];
    frame.extend_from_slice(&epoch.to_le_bytes());
    writes.try_for_each(|write| {
        let length = write.value.map_or(Ok(REMOVED), |value| length_of(value.len()))?;
        frame.push(write.table as u8);
        frame.extend_from_slice(&length_of(write.key.len())?.to_le_bytes());
        frame.extend_from_slice(&length.to_le_bytes());
        frame.extend_from_slice(write.key);
        frame.extend_from_slice(write.value.unwrap_or_default());
        io::Result::Ok(())
    })?;

    let length = length_of(frame.len() - HEADER_SIZE)?.to_le_bytes();
    let sum = checksum(&length, &frame[HEADER_SIZE..]);
    frame[..4].copy_from_slice(&length);
    frame[4..HEADER_SIZE].copy_from_slice(&sum.to_le_bytes());
    Ok(frame)
}

fn length_of(bytes: usize) -> io::Result<u32> {
    let length = u32::try_from(bytes).ok().filter(|length| *length < REMOVED);
    length.ok_or_else(|| io::Error::new(ErrorKind::InvalidInput, "a commit of 4 GiB"))
}

fn checksum(length: &[u8], content: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(length), content)
}

/// The content of the next frame; `None` if the frame is incomplete.
fn read_frame(reader: &mut impl Read) -> io::Result<Option<Vec<u8>>> {
    let mut length = [0; 4];
    let mut sum = [0; 4];
    match reader.read_exact(&mut length).and_then(|()| reader.read_exact(&mut sum)) {
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok(None),
        read => read?,
    }

    let size = u32::from_le_bytes(length);
    if size > MAX_FRAME_BYTES {
        return Ok(None);
    }

    let mut content = Vec::new();
    reader.take(size.into()).read_to_end(&mut content)?;
    let is_complete = content.len() == size as usize && checksum(&length, &content) == u32::from_le_bytes(sum);
    Ok(is_complete.then_some(content))
}

/// The epoch and the writes of a frame.
fn decode_frame(content: &[u8]) -> Option<(u64, IndexBatch)> {
    let (epoch, mut content) = content.split_first_chunk::<EPOCH_SIZE>()?;
    let mut writes = IndexBatch::default();
    while !content.is_empty() {
        content = split_write(content, &mut writes)?;
    }
    Some((u64::from_le_bytes(*epoch), writes))
}

/// Adds the first write to `writes`. Returns the rest.
fn split_write<'a>(bytes: &'a [u8], writes: &mut IndexBatch) -> Option<&'a [u8]> {
    let (table, rest) = bytes.split_first()?;
    let table = Table::ALL.get(usize::from(*table)).copied()?;
    let (key_length, rest) = rest.split_first_chunk::<4>()?;
    let (value_length, rest) = rest.split_first_chunk::<4>()?;
    let (key, rest) = rest.split_at_checked(u32::from_le_bytes(*key_length) as usize)?;
    let value_length = u32::from_le_bytes(*value_length);
    if value_length == REMOVED {
        writes.remove(table, key);
        return Some(rest);
    }
    let (value, rest) = rest.split_at_checked(value_length as usize)?;
    writes.put(table, key, value);
    Some(rest)
}
