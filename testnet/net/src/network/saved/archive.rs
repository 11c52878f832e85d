//! Reads the entries of a tar archive. The library keeps all that describes an entry in memory, such as a long name or a
//! list of holes, however long that is. So it gets only a limited number of bytes between two entries. The holes have a
//! limit too: they take no room in the archive, but the library delivers each of their zeros.

use std::cell::Cell;
use std::io::{self, ErrorKind, Read};
use std::ops::ControlFlow;
use std::rc::Rc;

use tar::{Archive, Entry};

use crate::files::Error;

/// Our own entries have at most 1.5 KiB of headers. This is enough for a file with 80,000 holes.
const MAX_HEADER_BYTES: u64 = 2 << 20;

/// Of all files together. The journals of 30 nodes have 2 GB of them.
const MAX_HOLE_BYTES: u64 = 32 << 30;

pub(super) struct LimitedReader {
    source: Box<dyn Read>,
    position: u64,
    /// The position at which reading fails.
    limit: Rc<Cell<u64>>,
}

impl Read for LimitedReader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.position > self.limit.get() {
            let problem = format!("the name and headers of a file in it have more than {MAX_HEADER_BYTES} bytes");
            return Err(io::Error::new(ErrorKind::FileTooLarge, problem));
        }

        let count = self.source.read(buffer)?;
        self.position += count as u64;
        Ok(count)
    }
}

/// Calls `visit` for each entry, until it breaks with a result. Otherwise reads to the very end, where the checksum of
/// a compressed file is. `unreadable` explains a problem of the archive itself.
pub(super) fn walk<T>(
    source: Box<dyn Read>,
    unreadable: impl Fn(io::Error) -> Error,
    mut visit: impl FnMut(&mut Entry<'_, LimitedReader>) -> Result<ControlFlow<T>, Error>,
) -> Result<Option<T>, Error> {
    let limit = Rc::new(Cell::new(MAX_HEADER_BYTES));
    let mut archive = Archive::new(LimitedReader { source, position: 0, limit: Rc::clone(&limit) });
    let mut hole_bytes: u64 = 0;

    for entry in archive.entries().map_err(&unreadable)? {
        let mut entry = entry.map_err(&unreadable)?;

        // The size of a sparse file includes its holes, which take no room in the archive.
        let stored_bytes = match entry.header().entry_type().is_gnu_sparse() {
            true => entry.header().entry_size().map_err(&unreadable)?,
            false => entry.size(),
        };
        limit.set(entry.raw_file_position().saturating_add(stored_bytes).saturating_add(MAX_HEADER_BYTES));

        hole_bytes = hole_bytes.saturating_add(entry.size().saturating_sub(stored_bytes));
        if hole_bytes > MAX_HOLE_BYTES {
            let problem = format!("its files have more than {MAX_HOLE_BYTES} bytes of holes");
            return Err(unreadable(io::Error::new(ErrorKind::FileTooLarge, problem)));
        }

        if let ControlFlow::Break(result) = visit(&mut entry)? {
            return Ok(Some(result));
        }
    }

    io::copy(&mut archive.into_inner().source, &mut io::sink()).map_err(unreadable)?;
    Ok(None)
}
