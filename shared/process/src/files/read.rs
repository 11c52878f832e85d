//! Reads whole files. Each read has a limit: a wrong name may lead to a disk image, or to a device without an end.
//!
//! A file above its limit is an error of the kind `FileTooLarge`, which names the limit. The caller names the file.

use std::fs::File;
use std::io::{self, Seek};
use std::path::Path;

use tally_primitives::parsing::text;

/// For a file that has only a few lines, such as a key, a mark or a file of `/proc`.
pub const MAX_SMALL_BYTES: u64 = 1 << 20;

/// The bytes of a file.
pub fn read(path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    read_rest(&File::open(path)?, max_bytes, &mut bytes)?;
    Ok(bytes)
}

/// The text of a file, in any encoding that editors save.
pub fn read_text(path: &Path, max_bytes: u64) -> io::Result<String> {
    Ok(text::decode_in_place(&mut read(path, max_bytes)?)?)
}

/// The bytes of standard input.
pub fn read_input(max_bytes: u64) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    text::read_limited(io::stdin().lock(), max_bytes, &mut bytes)?;
    Ok(bytes)
}

/// Appends what follows the file's position. The caller owns the buffer, so that it can erase a secret.
pub fn read_rest(mut file: &File, max_bytes: u64, bytes: &mut Vec<u8>) -> io::Result<()> {
    // Pipes and devices have no length.
    let metadata = file.metadata()?;
    let length = if metadata.is_file() { metadata.len().saturating_sub(file.stream_position()?) } else { 0 };
    if length > max_bytes {
        return Err(text::too_large(max_bytes));
    }

    // A buffer that grows takes up to twice the memory, and leaves copies behind.
    bytes.try_reserve_exact(usize::try_from(length + 1).unwrap_or(usize::MAX))?;
    text::read_limited(file, max_bytes, bytes)
}
