//! Replacing a file of the wallet atomically: after a crash at any moment either the old file or the new one is there, complete.

use std::fs::{self, File};
use std::io::{self, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tally_primitives::parsing::text;
use tally_process::files::{self, LockError, NewFile, beside, open_lock_file_of, sync_name};
use zeroize::Zeroizing;

use super::failpoint;
use super::wallet_file::FileError;

/// Writes `bytes` to `path`, readable only by the owner. When this returns, the file is on disk.
///
/// A symbolic link stays a link: the file behind it is replaced. The file keeps its owner, also if root writes it.
///
/// If anything fails, the old file is untouched.
pub fn write_atomically(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    write_and_sync(path, path, bytes)
}

/// The same for a file whose name is a wallet's with an ending, such as `savings.names`. A new one belongs to
/// the wallet's owner.
pub fn write_beside_wallet(path: &Path, bytes: &[u8]) -> Result<(), FileError> {
    write_and_sync(path, &path.with_extension(""), bytes)
}

fn write_and_sync(path: &Path, owned_like: &Path, bytes: &[u8]) -> Result<(), FileError> {
    let path = &follow_link(path)?;
    failpoint::hit("file.create");
    let write = || {
        let mut new = NewFile::create_among_others(path)?;
        new.keep_owner(owned_like);
        let (first, second) = bytes.split_at(bytes.len() / 2);
        new.write_all(first)?;
        failpoint::hit("file.half");
        new.write_all(second)?;
        failpoint::hit("file.written");
        new.sync()?;
        Ok(new)
    };
    let new = write().map_err(FileError::io("write", path))?;
    failpoint::hit("file.synced");
    new.rename().map_err(FileError::io("replace", path))?;
    failpoint::hit("file.renamed");
    sync_name(path).map_err(FileError::io("sync the directory of", path))?;
    failpoint::hit("file.done");
    Ok(())
}

/// [`write_beside_wallet`] without syncing. After a power failure the file may be lost or incomplete.
pub(super) fn write_quickly(path: &Path, parts: &[&[u8]]) -> Result<(), FileError> {
    let wallet = path.with_extension("");
    let path = &follow_link(path)?;
    let write = || {
        let mut new = NewFile::create_among_others(path)?;
        new.keep_owner(&wallet);
        parts.iter().try_for_each(|part| new.write_all(part))?;
        new.rename()
    };
    write().map_err(FileError::io("write", path))
}

/// Renaming to a link would replace the link, and leave the old contents in the file behind it.
fn follow_link(path: &Path) -> Result<PathBuf, FileError> {
    match path.symlink_metadata() {
        Ok(found) if found.is_symlink() => path.canonicalize().map_err(FileError::io("follow the link", path)),
        _ => Ok(path.to_owned()),
    }
}

/// Room for what usually comes through a pipe: a text that grows is moved in memory, and leaves copies of the secret behind.
const USUAL_BYTES: usize = 16 << 10;

/// [`files::read_text`] for a file that may have a secret.
pub fn read_text(path: &Path, max_bytes: u64) -> io::Result<Zeroizing<String>> {
    let mut bytes = read_secret(&File::open(path)?, max_bytes)?;
    Ok(Zeroizing::new(text::decode_in_place(&mut bytes)?))
}

/// The rest of a file, in memory that is erased afterwards.
pub fn read_secret(file: &File, max_bytes: u64) -> io::Result<Zeroizing<Vec<u8>>> {
    let mut bytes = Zeroizing::new(Vec::with_capacity(USUAL_BYTES));
    files::read_rest(file, max_bytes, &mut bytes)?;
    Ok(bytes)
}

/// The same for a stream, which has no length.
pub fn read_secret_stream(stream: impl Read, max_bytes: u64) -> io::Result<Zeroizing<Vec<u8>>> {
    let mut bytes = Zeroizing::new(Vec::with_capacity(USUAL_BYTES));
    text::read_limited(stream, max_bytes, &mut bytes)?;
    Ok(bytes)
}

/// One process at a time: a lock on a file beside the wallet, held until this and its clones are dropped. (The wallet file itself is replaced by
/// renaming, so a lock on it would be on a file that is gone.)
#[derive(Clone, Debug)]
pub struct FileLock(pub(super) Arc<files::FileLock>);

impl FileLock {
    /// Locks the wallet file `wallet`, and waits for other processes at most `patience`.
    pub fn acquire(wallet: &Path, patience: Duration) -> Result<FileLock, FileError> {
        let path = beside(wallet, ".lock");
        // If another file has this name, it may be write-protected. It can still be locked.
        let open = || open_lock_file_of(wallet, &path).or_else(|error| File::open(&path).map_err(|_| error));
        let lock = files::FileLock::acquire(open, patience).map_err(|error| match error {
            LockError::Held { pid } => FileError::Locked { path: wallet.to_owned(), owner: pid },
            LockError::Open(source) => FileError::io("open", &path)(source),
            LockError::Unsupported(source) => FileError::io("lock", &path)(source),
        })?;
        Ok(FileLock(Arc::new(lock)))
    }
}

/// Refuses `path` if it holds anything else than `kind`, which `is_ours` recognises. The path may follow from the wallet's name or come from the
/// command line, and another file can have it: for example a wallet that is itself called `savings.cache`.
///
/// An empty file may be replaced: `mktemp` makes such files, and so does a power failure.
pub fn check_place(
    path: &Path,
    kind: &'static str,
    is_ours: impl FnOnce(&mut File) -> io::Result<bool>,
) -> Result<(), FileError> {
    match path.symlink_metadata() {
        Ok(_) => {}
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(FileError::io("find", path)(error)),
    }
    let recognise = |mut file: File| Ok::<bool, io::Error>(file.metadata()?.len() == 0 || is_ours(&mut file)?);
    // This program did not write a file that it cannot read.
    match open_regular(path).map(recognise) {
        Some(Ok(true)) => Ok(()),
        _ => Err(FileError::Occupied { path: path.to_owned(), kind }),
    }
}

/// `None` if there is no such file, and for pipes and devices: reading them could wait forever.
pub(crate) fn open_regular(path: &Path) -> Option<File> {
    fs::metadata(path).ok().filter(fs::Metadata::is_file)?;
    File::open(path).ok()
}

/// Skips the mark at the beginning of a file. Without the mark, the file is at its start again.
pub(crate) fn skip_mark(file: &mut File, mark: &[u8]) -> io::Result<bool> {
    let mut start = Vec::with_capacity(mark.len());
    Read::by_ref(file).take(mark.len() as u64).read_to_end(&mut start)?;
    let is_marked = start == mark;
    if !is_marked {
        file.rewind()?;
    }
    Ok(is_marked)
}

/// Removes a file that begins with this mark. Any other file is not ours. One that cannot be removed could not be
/// written either.
pub(crate) fn remove_if_marked(path: &Path, mark: &[u8]) {
    if open_regular(path).is_some_and(|mut file| skip_mark(&mut file, mark).unwrap_or(false)) {
        let _ = fs::remove_file(path);
    }
}

/// The path without links. A file that does not exist keeps the path it was given.
pub fn real_path(path: &Path) -> PathBuf {
    fs::canonicalize(path).unwrap_or_else(|_| path.to_owned())
}

/// Links and relative paths can lead to the same file.
pub fn is_same_file(one: &Path, other: &Path) -> bool {
    real_path(one) == real_path(other)
}

/// The folder of a file as an absolute path: relative paths in that file start there.
pub fn folder_of(file: &Path) -> PathBuf {
    let file = std::path::absolute(file).unwrap_or_else(|_| file.to_owned());
    file.parent().unwrap_or(Path::new("/")).to_owned()
}
