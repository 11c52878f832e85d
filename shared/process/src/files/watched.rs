//! Notices that a file was deleted or moved, alone or with a directory above it.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use crate::system::{FileId, file_id};

/// A file that a running program expects at its path.
#[derive(Debug)]
pub struct WatchedFile {
    /// Without links.
    path: PathBuf,
    id: FileId,
    /// While it is open, no new file can get its id.
    _file: File,
}

impl WatchedFile {
    /// The file must exist.
    pub fn open(path: &Path) -> io::Result<WatchedFile> {
        let path = path.canonicalize()?;
        let file = File::open(&path)?;
        Ok(WatchedFile { id: file_id(&fs::metadata(&path)?), path, _file: file })
    }

    /// Whether its path certainly leads to nothing, to another file, or through a new link. A drive that fails for a
    /// moment does not count.
    pub fn is_gone(&self) -> bool {
        let is_other = self.path.canonicalize().and_then(|real| {
            let id = file_id(&fs::metadata(&real)?);
            Ok(real != self.path || id != self.id)
        });
        is_other.unwrap_or_else(|error| matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory))
    }
}
