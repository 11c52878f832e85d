//! The writes of one commit.

use std::cmp::Ordering;
use std::ops::ControlFlow;

use super::Table;

/// In place of the value's length, if the key is removed.
const REMOVED: u32 = u32::MAX;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Write<'a> {
    pub table: Table,
    pub key: &'a [u8],
    /// The key with the number of its table before it.
    pub prefixed: &'a [u8],
    pub value: Option<&'a [u8]>,
}

/// Writes that happen together or not at all. They need not be in memory together: each may be made when the engine asks
/// for it.
pub trait Writes {
    /// About how many bytes their keys and values have.
    fn bytes(&self) -> usize;

    /// Visits them in the order of tables and keys, until `visit` breaks. No key comes twice.
    fn walk(&self, visit: &mut dyn FnMut(Write<'_>) -> ControlFlow<()>) -> ControlFlow<()>;
}

impl dyn Writes + '_ {
    /// Visits them until the first error.
    pub fn try_for_each<E>(&self, mut visit: impl FnMut(Write<'_>) -> Result<(), E>) -> Result<(), E> {
        let mut outcome = Ok(());
        let _ = self.walk(&mut |write| {
            outcome = visit(write);
            if outcome.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        outcome
    }

    pub fn for_each(&self, mut visit: impl FnMut(Write<'_>)) {
        let _ = self.walk(&mut |write| {
            visit(write);
            ControlFlow::Continue(())
        });
    }
}

/// The place of a write in the memory of its batch.
#[derive(Clone, Copy, Debug)]
struct Entry {
    /// The table's number and the first seven bytes of the key, which are enough for most comparisons.
    order: u64,
    piece: u32,
    offset: u32,
    key: u32,
    value: u32,
}

/// [`Writes`] that are collected in any order. Keys and values are packed into pieces of memory, and only small entries
/// are sorted.
#[derive(Clone, Debug, Default)]
pub struct IndexBatch {
    /// For each write: the table's number, the key, the value.
    pieces: Vec<Vec<u8>>,
    bytes: usize,
    entries: Vec<Entry>,
}

/// The allocator can reuse pieces of one size. A single piece would not fit where the last, smaller batch was, and the
/// process would keep both.
const PIECE_BYTES: usize = 64 << 10;

/// Nearly every write is shorter. A longer one makes its piece grow.
const WRITE_BYTES: usize = 256;

impl IndexBatch {
    pub fn put(&mut self, table: Table, key: impl AsRef<[u8]>, value: impl AsRef<[u8]>) {
        self.put_with(table, key, |bytes| bytes.extend_from_slice(value.as_ref()));
    }

    /// Puts the value that `write` appends.
    pub(crate) fn put_with(&mut self, table: Table, key: impl AsRef<[u8]>, write: impl FnOnce(&mut Vec<u8>)) {
        let entry = self.begin(table, key.as_ref());

        let piece = &mut self.pieces[entry.piece as usize];
        let start = piece.len();
        write(piece);

        let value = piece.len() - start;
        self.bytes += value;
        self.entries.push(Entry { value: length(value), ..entry });
    }

    pub fn remove(&mut self, table: Table, key: impl AsRef<[u8]>) {
        let entry = self.begin(table, key.as_ref());
        self.entries.push(entry);
    }

    fn begin(&mut self, table: Table, key: &[u8]) -> Entry {
        if self.pieces.last().is_none_or(|piece| piece.len() + WRITE_BYTES > PIECE_BYTES) {
            self.pieces.push(Vec::with_capacity(PIECE_BYTES));
        }

        let last = self.pieces.len() - 1;
        let piece = &mut self.pieces[last];
        let offset = piece.len();
        piece.push(table as u8);
        piece.extend_from_slice(key);
        self.bytes += 1 + key.len();

        let mut order = [0; 8];
        for (to, from) in order.iter_mut().zip(&piece[offset..]) {
            *to = *from;
        }
        let order = u64::from_be_bytes(order);
        Entry { order, piece: length(last), offset: length(offset), key: length(key.len()), value: REMOVED }
    }

    pub fn append(&mut self, other: &Self) {
        for write in other.iter() {
            match write.value {
                Some(value) => self.put(write.table, write.key, value),
                None => self.remove(write.table, write.key),
            }
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = Write<'_>> {
        fetch_each(&self.entries, |entry| self.write(entry))
    }

    /// Sorts the writes by table and key. Of several writes to the same key, the last one remains.
    pub fn sort(&mut self) {
        if self.is_sorted() {
            return;
        }
        let mut entries = std::mem::take(&mut self.entries);
        // Later writes are later in the pieces, so they come last among equals.
        entries.sort_unstable_by(|a, b| self.compare(a, b).then_with(|| (a.piece, a.offset).cmp(&(b.piece, b.offset))));
        entries.dedup_by(|later, earlier| {
            let same = self.compare(later, earlier) == Ordering::Equal;
            if same {
                *earlier = *later;
            }
            same
        });
        self.entries = entries;
    }

    /// Whether the writes are sorted by table and key, and no key comes twice.
    fn is_sorted(&self) -> bool {
        self.entries.is_sorted_by(|a, b| self.compare(a, b) == Ordering::Less)
    }

    pub fn len(&self) -> usize {
        self.entries.len()
    }

    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    fn compare(&self, a: &Entry, b: &Entry) -> Ordering {
        a.order.cmp(&b.order).then_with(|| self.prefixed(a).cmp(self.prefixed(b)))
    }

    fn prefixed(&self, entry: &Entry) -> &[u8] {
        &self.pieces[entry.piece as usize][entry.offset as usize..][..=entry.key as usize]
    }

    fn write(&self, entry: &Entry) -> Write<'_> {
        let prefixed = self.prefixed(entry);
        let start = entry.offset as usize + prefixed.len();
        let value =
            (entry.value != REMOVED).then(|| &self.pieces[entry.piece as usize][start..][..entry.value as usize]);
        Write { table: Table::ALL[usize::from(prefixed[0])], key: &prefixed[1..], prefixed, value }
    }
}

impl Writes for IndexBatch {
    fn bytes(&self) -> usize {
        self.bytes
    }

    fn walk(&self, visit: &mut dyn FnMut(Write<'_>) -> ControlFlow<()>) -> ControlFlow<()> {
        if self.is_sorted() {
            return self.iter().try_for_each(visit);
        }

        let mut sorted = self.clone();
        sorted.sort();
        sorted.iter().try_for_each(visit)
    }
}

/// Follows references that were sorted, and so point all over the memory. The processor fetches several in the time of
/// one, so they are followed in groups.
pub fn fetch_each<'a, R, T>(references: &'a [R], fetch: impl Fn(&'a R) -> T) -> impl Iterator<Item = T> {
    references.chunks(32).flat_map(move |group| group.iter().map(&fetch).collect::<Vec<_>>())
}

/// Keys and values are far below 4 GiB, because engines refuse long ones.
fn length(bytes: usize) -> u32 {
    u32::try_from(bytes).unwrap_or(REMOVED - 1)
}
