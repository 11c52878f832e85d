//! Compact filters of the active chain, in two files. The node makes them when it has time, and makes them again if
//! something is wrong with them.
//!
//! `filters` has the filters one after another, and `records` has an entry of fixed length for each height. A filter is
//! appended before its record, so a kill leaves at most a filter without a record. Nothing is synced: after a power
//! cut, checksums show what must be rebuilt.

use std::fs::{File, OpenOptions};
use std::io;
use std::path::Path;
use std::sync::Mutex;

use tally_node_core::chain::filters::FilterRecord;
use tally_primitives::encode;
use tally_primitives::filter::{BlockFilter, MAX_FILTER_BYTES};
use tally_primitives::hash::{BlockHash, FilterHash, FilterHeader};
use tally_primitives::sync::lock;
use tally_primitives::units::Height;
use tally_process::system::FileExt;

use crate::directory::FILTERS_DIRECTORY;

/// A record has the block's hash, the filter's hash and header, the end of the filter in its file, and a crc32c over
/// these and the height.
const RECORD_BYTES: usize = 3 * 32 + 8 + 4;

#[derive(Debug)]
pub struct Filters {
    records: File,
    filters: File,
    state: Mutex<State>,
}

#[derive(Clone, Copy, Debug, Default)]
struct State {
    count: u32,
    end: u64,
}

impl Filters {
    /// Opens the files, or makes new ones. Incomplete entries at the end are removed.
    pub fn open(data_dir: &Path) -> io::Result<Filters> {
        let directory = data_dir.join(FILTERS_DIRECTORY);
        std::fs::create_dir_all(&directory)?;
        let open = |name: &str| {
            OpenOptions::new().read(true).write(true).create(true).truncate(false).open(directory.join(name))
        };
        let filters = Filters { records: open("records")?, filters: open("filters")?, state: Mutex::default() };
        let records = filters.records.metadata()?.len() / RECORD_BYTES as u64;
        filters.cut(&mut lock(&filters.state), u32::try_from(records).unwrap_or(u32::MAX))?;
        Ok(filters)
    }

    pub fn next_height(&self) -> Height {
        Height::new(lock(&self.state).count)
    }

    pub fn truncate(&self, height: Height) -> io::Result<()> {
        let mut state = lock(&self.state);
        let count = height.get().min(state.count);
        self.cut(&mut state, count)
    }

    /// Keeps at most `count` records. The last one must be sound, and its filter complete.
    fn cut(&self, state: &mut State, mut count: u32) -> io::Result<()> {
        let available = self.filters.metadata()?.len();
        let end = loop {
            let Some(last) = count.checked_sub(1) else {
                break 0;
            };
            match self.read_record(last)? {
                Some((_, end)) if end <= available => break end,
                _ => count = last,
            }
        };
        self.records.set_len(place(count))?;
        *state = State { count, end };
        Ok(())
    }

    pub fn append(&self, block: BlockHash, filter: &BlockFilter) -> io::Result<()> {
        let mut state = lock(&self.state);
        let previous = match state.count.checked_sub(1) {
            None => FilterHeader::ZERO,
            Some(last) => {
                let (record, _) = self.read_record(last)?.ok_or(io::ErrorKind::InvalidData)?;
                record.header
            }
        };
        let record = FilterRecord::new(block, filter, &previous);
        self.filters.write_all_at(filter.as_bytes(), state.end)?;
        let end = state.end + filter.as_bytes().len() as u64;
        self.records.write_all_at(&encode(state.count, &record, end), place(state.count))?;
        *state = State { count: state.count + 1, end };
        Ok(())
    }

    /// At most `max` records from a height. A damaged record ends the list, and is removed with all above it.
    pub fn records(&self, from: Height, max: usize) -> io::Result<Vec<FilterRecord>> {
        Ok(self.read_records(from, max)?.into_iter().map(|(record, _)| record).collect())
    }

    /// At most `max` filters from a height, each with its hash. The list ends when it reaches `target_bytes`, or at a
    /// damaged filter, which is removed with all above it. They are read together, because single reads would take five
    /// system calls each.
    pub fn filters(&self, from: Height, max: usize, target_bytes: usize) -> io::Result<Vec<(FilterHash, BlockFilter)>> {
        let mut start = 0;
        if let Some(below) = from.checked_sub_blocks(1) {
            let Some((_, end)) = self.read_records(below, 1)?.pop() else {
                return Ok(Vec::new());
            };
            start = end;
        }
        let (mut end, mut lengths) = (start, Vec::new());
        for (record, next_end) in self.read_records(from, max)? {
            let length = next_end.checked_sub(end).and_then(|length| usize::try_from(length).ok());
            let Some(length) = length.filter(|length| *length <= MAX_FILTER_BYTES) else {
                break;
            };
            lengths.push((record.hash, length));
            end = next_end;
            if end - start >= target_bytes as u64 {
                break;
            }
        }
        let mut bytes = vec![0; lengths.iter().map(|(_, length)| length).sum()];
        self.filters.read_exact_at(&mut bytes, start)?;
        self.split(from, &bytes, &lengths)
    }

    fn split(
        &self,
        from: Height,
        mut bytes: &[u8],
        lengths: &[(FilterHash, usize)],
    ) -> io::Result<Vec<(FilterHash, BlockFilter)>> {
        let mut filters = Vec::with_capacity(lengths.len());
        for (height, (hash, length)) in (from.get()..).zip(lengths) {
            let (own, rest) = bytes.split_at(*length);
            let filter = BlockFilter::from_bytes(own.to_vec());
            if filter.hash() != *hash {
                self.truncate(Height::new(height))?;
                break;
            }
            filters.push((*hash, filter));
            bytes = rest;
        }
        Ok(filters)
    }

    /// Records, each with the end of its filter.
    fn read_records(&self, from: Height, max: usize) -> io::Result<Vec<(FilterRecord, u64)>> {
        let count = lock(&self.state).count;
        let wanted = usize::try_from(count.saturating_sub(from.get())).unwrap_or(usize::MAX).min(max);
        let mut bytes = vec![0; wanted * RECORD_BYTES];
        self.records.read_exact_at(&mut bytes, place(from.get()))?;
        let mut records = Vec::with_capacity(wanted);
        for (height, bytes) in (from.get()..).zip(bytes.as_chunks::<RECORD_BYTES>().0) {
            let Some(record) = decode(height, bytes) else {
                self.truncate(Height::new(height))?;
                break;
            };
            records.push(record);
        }
        Ok(records)
    }

    fn read_record(&self, height: u32) -> io::Result<Option<(FilterRecord, u64)>> {
        let mut bytes = [0; RECORD_BYTES];
        self.records.read_exact_at(&mut bytes, place(height))?;
        Ok(decode(height, &bytes))
    }
}

fn place(height: u32) -> u64 {
    u64::from(height) * RECORD_BYTES as u64
}

fn checksum(height: u32, content: &[u8]) -> u32 {
    crc32c::crc32c_append(crc32c::crc32c(&height.to_le_bytes()), content)
}

fn encode(height: u32, record: &FilterRecord, end: u64) -> Vec<u8> {
    let mut bytes = encode::encode(&(record.block, record.hash, record.header, end));
    bytes.extend_from_slice(&checksum(height, &bytes).to_le_bytes());
    bytes
}

fn decode(height: u32, bytes: &[u8]) -> Option<(FilterRecord, u64)> {
    let (content, sum) = bytes.split_last_chunk::<4>()?;
    if u32::from_le_bytes(*sum) != checksum(height, content) {
        return None;
    }
    let (block, hash, header, end) = encode::decode(content, RECORD_BYTES).ok()?;
    Some((FilterRecord { block, hash, header }, end))
}

#[cfg(test)]
mod tests;
