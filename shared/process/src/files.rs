//! Files that survive a crash, reads with a limit, and locks between processes.
//!
//! After a crash or a power cut, a file that [`NewFile`] replaces is either the old or the new one, complete. The
//! system releases a [`FileLock`] when the process ends, however it ends.

mod clutter;
mod read;
mod watched;

use std::fs::{self, DirBuilder, File, OpenOptions, TryLockError};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind, Read, Seek, Write};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use crate::system::{
    DirBuilderExt, OpenOptionsExt, close_to_others, inherit_owner, is_locked, replace_file, sync_directory, when_free,
};

pub use clutter::{is_clutter, list_directory, remove_empty_directory};
pub use read::{MAX_SMALL_BYTES, read, read_input, read_rest, read_text};
pub use watched::WatchedFile;

/// Digits in the name of a temporary file: `savings.0123456789abcdef.tmp`.
const RANDOM_DIGITS: usize = 16;

/// How often to try to take a lock that another process holds.
const RETRY_PAUSE: Duration = Duration::from_millis(10);

/// Longer than any process id with a line break.
const MAX_HOLDER_BYTES: u64 = 16;

/// A secret is a line of text.
const MAX_SECRET_BYTES: u64 = 4096;

/// Who may read a new file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Readers {
    /// Only its owner.
    Owner,
    /// Everybody, unless the process's umask forbids it.
    Everybody,
}

/// A file that gets its name when it is complete on disk. Dropping it before changes nothing.
#[derive(Debug)]
pub struct NewFile {
    file: File,
    temporary: PathBuf,
    path: PathBuf,
}

impl NewFile {
    /// Writes to `PATH.new` first, and removes what a crash has left there. Only one process at a time may do that.
    pub fn create(path: &Path, readers: Readers) -> io::Result<Self> {
        let temporary = beside(path, ".new");
        remove_if_there(&temporary)?;
        Self::open(path, temporary, readers)
    }

    /// For a private file in a directory where others write too. Removes the temporary files that crashes have left.
    pub fn create_among_others(path: &Path) -> io::Result<Self> {
        Self::open_under_random_name(path, Readers::Owner)
    }

    fn open_under_random_name(path: &Path, readers: Readers) -> io::Result<Self> {
        remove_leftovers(path);
        loop {
            let random = RandomState::new().hash_one(());
            let new = Self::open(path, beside(path, &format!(".{random:0RANDOM_DIGITS$x}.tmp")), readers)?;
            // Other processes remove temporary files that are not locked. Without locks on this drive, they remove none.
            let _ = new.file.lock();
            // One may have removed the file before it was locked.
            if new.temporary.exists() {
                return Ok(new);
            }
        }
    }

    fn open(path: &Path, temporary: PathBuf, readers: Readers) -> io::Result<Self> {
        let mut options = OpenOptions::new();
        options.write(true).create_new(true);
        if readers == Readers::Owner {
            options.mode(0o600);
        }
        let file = options.open(&temporary)?;
        if readers == Readers::Owner {
            // On Windows, a new file has the rights of its directory. Some drives know no rights at all.
            let _ = close_to_others(&temporary);
        }
        Ok(Self { file, temporary, path: path.to_owned() })
    }

    /// If root writes this file, it gets the owner of the old one. Without an old one, it gets that of `model`, a file
    /// in the same directory. A private file of root would lock that user out.
    pub fn keep_owner(&self, model: &Path) {
        let model = if self.path.exists() { &self.path } else { model };
        // Some drives know no owners.
        let _ = inherit_owner(&self.file, &self.temporary, model);
    }

    /// Replaces the old file. The new one is on disk when this returns.
    pub fn finish(self) -> io::Result<()> {
        let path = self.path.clone();
        self.sync()?;
        self.rename()?;
        sync_name(&path)
    }

    /// The first step of [`NewFile::finish`]: writes the content to disk.
    pub fn sync(&self) -> io::Result<()> {
        self.file.sync_all()
    }

    /// The second step: replaces the old file. After a power cut, a file that was not synced may be empty.
    pub fn rename(mut self) -> io::Result<()> {
        replace_file(&self.temporary, &self.path)?;
        self.temporary.clear();
        Ok(())
    }
}

impl Write for NewFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.file.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.flush()
    }
}

impl Drop for NewFile {
    fn drop(&mut self) {
        // This name is empty once the file has its own. If this fails, the next writer removes the file.
        let _ = fs::remove_file(&self.temporary);
    }
}

/// Makes a directory for its owner alone, with those above it, unless it exists. The error about a link that leads nowhere
/// names its target, which may be on a disk that is not mounted.
pub fn create_directory(path: &Path) -> io::Result<()> {
    let dead_link = |path: &Path| Some((path.to_owned(), fs::read_link(path).ok().filter(|_| !path.exists())?));
    DirBuilder::new().recursive(true).mode(0o700).create(path).map_err(|error| {
        path.ancestors().find_map(dead_link).map_or(error, |(link, target)| {
            let (link, target) = (link.display(), target.display());
            io::Error::new(
                ErrorKind::NotFound,
                format!("{link} is a link to {target}, which does not exist; if that is on another disk, mount it"),
            )
        })
    })
}

/// Replaces a small file in one step, as [`NewFile::create`] and [`NewFile::finish`] do. Only one writer at a time may do
/// that; for several, there is [`replace_among_others`].
pub fn replace(path: &Path, content: &[u8], readers: Readers) -> io::Result<()> {
    let mut new = NewFile::create(path, readers)?;
    new.write_all(content)?;
    new.finish()
}

/// Replaces a small file that other processes or threads may replace at the same time. The last one's content stays.
pub fn replace_among_others(path: &Path, content: &[u8], readers: Readers) -> io::Result<()> {
    let mut new = NewFile::open_under_random_name(path, readers)?;
    new.write_all(content)?;
    new.finish()
}

/// Reads a file that [`replace_among_others`] writes. The writer's lock lasts a moment longer than the renaming, and on
/// Windows it keeps readers out. So this waits for it.
pub fn read_replaced(path: &Path, max_bytes: u64) -> io::Result<Vec<u8>> {
    when_free(|| read(path, max_bytes))
}

/// The text of a small private file that several processes may make at the same time: they all get the same one. Writes
/// `new` if there is no text, or none that `is_valid` accepts.
pub fn shared_secret(path: &Path, new: &str, is_valid: impl Fn(&str) -> bool) -> io::Result<String> {
    let mut file = open_lock_file(path)?;
    // Some drives have no locks. Then two processes must not do this at the same moment.
    let _ = file.lock();
    let mut text = Vec::new();
    (&file).take(MAX_SECRET_BYTES).read_to_end(&mut text)?;
    if let Ok(text) = String::from_utf8(text)
        && is_valid(&text)
    {
        return Ok(text);
    }

    // The file may be somebody's copy, or have the rights of its directory on Windows. Some drives know no rights.
    let _ = close_to_others(path);
    file.set_len(0)?;
    file.rewind()?;
    file.write_all(new.as_bytes())?;
    file.sync_all()?;
    Ok(new.to_owned())
}

/// Writes a file's name to disk, so that a power cut does not bring back the old file.
pub fn sync_name(path: &Path) -> io::Result<()> {
    sync_directory(directory_of(path))
}

/// Whether a file certainly does not exist. Behind a broken link it may be on a disk that is not mounted.
pub fn is_missing(path: &Path) -> bool {
    let is_broken_link = |part: &Path| part.is_symlink() && !part.exists();
    path.symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound)
        && !path.ancestors().any(is_broken_link)
}

/// Removes a file, unless it is gone already.
pub fn remove_if_there(path: &Path) -> io::Result<()> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}

/// `path` with `suffix` appended to the name.
pub fn beside(path: &Path, suffix: &str) -> PathBuf {
    let mut name = path.file_name().unwrap_or_default().to_owned();
    name.push(suffix);
    path.with_file_name(name)
}

/// The directory of a file, also of one that is named without any.
pub fn directory_of(path: &Path) -> &Path {
    path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

/// If this is the name of a temporary file of [`NewFile::create_among_others`] or [`replace_among_others`], the name
/// that it would have got.
pub fn final_name(temporary: &str) -> Option<&str> {
    let (name, random) = temporary.strip_suffix(".tmp")?.rsplit_once('.')?;
    let is_digit = |byte: u8| matches!(byte, b'0'..=b'9' | b'a'..=b'f');
    (random.len() == RANDOM_DIGITS && random.bytes().all(is_digit)).then_some(name)
}

/// Removes temporary files of `path` that no process is writing.
fn remove_leftovers(path: &Path) {
    let (Some(name), Ok(entries)) = (path.file_name(), fs::read_dir(directory_of(path))) else { return };
    let name = name.to_string_lossy();
    for entry in entries.flatten().filter(|entry| final_name(&entry.file_name().to_string_lossy()) == Some(&name)) {
        // Keep the lock until the file is removed: a process that has just created it waits for the lock, and then sees
        // that the file is gone.
        if entry.file_type().is_ok_and(|kind| kind.is_file())
            && let Ok(file) = File::open(entry.path())
            && file.try_lock().is_ok()
        {
            let _ = fs::remove_file(entry.path());
        }
    }
}

/// A lock on a file, which contains the id of this process unless it belongs to another program. Dropping it releases
/// it.
#[derive(Debug)]
pub struct FileLock {
    file: File,
    names_holder: bool,
}

/// Why a file could not be locked.
#[derive(Debug, thiserror::Error)]
pub enum LockError {
    /// Another process has the lock.
    #[error("another process has locked it")]
    Held {
        /// Its id, if it could be read.
        pid: Option<u32>,
    },
    /// The file cannot be opened or created.
    #[error("cannot open the lock file: {0}")]
    Open(io::Error),
    /// The drive has no file locks, as some network drives.
    #[error("cannot lock the file: {0}")]
    Unsupported(io::Error),
}

impl FileLock {
    /// Locks the file that `open` returns, usually with [`open_lock_file`]. Waits at most `patience`: a lock may
    /// outlive its holder for a moment, if that starts another process.
    pub fn acquire(open: impl Fn() -> io::Result<File>, patience: Duration) -> Result<Self, LockError> {
        let deadline = Instant::now() + patience;
        loop {
            // Opened each time, because the last holder may have removed the file.
            let mut file = open().map_err(LockError::Open)?;
            match file.try_lock() {
                Ok(()) => {
                    // The id only helps others to find this process. The lock works without it, also on a full disk.
                    let names_holder = read_lock_file(&file).is_ok() && write_holder(&mut file).is_ok();
                    return Ok(Self { file, names_holder });
                }
                Err(TryLockError::WouldBlock) if Instant::now() < deadline => thread::sleep(RETRY_PAUSE),
                Err(error) => return Err(refused(&file, error)),
            }
        }
    }

    /// Takes a lock that others can share, but that excludes [`FileLock::acquire`]. The file is only read.
    pub fn share(file: File) -> Result<Self, LockError> {
        match file.try_lock_shared() {
            Ok(()) => Ok(Self { file, names_holder: false }),
            Err(error) => Err(refused(&file, error)),
        }
    }
}

impl Drop for FileLock {
    fn drop(&mut self) {
        // An empty file says that nobody has the lock. Closing the file releases it, too.
        if self.names_holder {
            let _ = self.file.set_len(0);
        }
        let _ = self.file.unlock();
    }
}

/// Opens or creates a lock file. Only its owner can open a new one, because a reader can lock it.
pub fn open_lock_file(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).write(true).create(true).truncate(false).mode(0o600).open(path)
}

/// [`open_lock_file`] for the lock of `locked`, a file in the same directory. If root makes the lock file, it gets the
/// owner of that file.
pub fn open_lock_file_of(locked: &Path, path: &Path) -> io::Result<File> {
    // A file that exists keeps its owner: it may be a link to any other.
    let Ok(new) = OpenOptions::new().read(true).write(true).create_new(true).mode(0o600).open(path) else {
        return open_lock_file(path);
    };
    let _ = inherit_owner(&new, path, locked);
    Ok(new)
}

/// Whether a process holds the [`FileLock`] of this file. A link never counts: it may lead to any program's lock.
pub fn is_held(path: &Path) -> bool {
    let is_file = path.symlink_metadata().is_ok_and(|file| file.is_file());
    is_file && matches!(File::open(path).map(FileLock::share), Ok(Err(LockError::Held { .. })))
}

/// Whether a file looks like the file of a [`FileLock`]: it contains a process id, or nothing.
pub fn is_lock_file(path: &Path) -> bool {
    match File::open(path).and_then(|file| read_lock_file(&file)) {
        Ok(_) => true,
        Err(error) => is_locked(&error),
    }
}

fn refused(file: &File, error: TryLockError) -> LockError {
    match error {
        TryLockError::WouldBlock => LockError::Held { pid: read_lock_file(file).ok().flatten() },
        TryLockError::Error(error) => LockError::Unsupported(error),
    }
}

/// The process id in a lock file. An error if this is not a lock file.
fn read_lock_file(mut file: &File) -> io::Result<Option<u32>> {
    let mut text = String::new();
    // Reading a pipe could wait forever.
    if file.metadata()?.is_file() {
        file.rewind()?;
        file.take(MAX_HOLDER_BYTES).read_to_string(&mut text)?;
        let id = text.strip_suffix('\n').unwrap_or(&text);
        let pid = id.parse().ok().filter(|pid: &u32| pid.to_string() == id);
        if text.is_empty() || pid.is_some() {
            return Ok(pid);
        }
    }
    Err(ErrorKind::InvalidData.into())
}

fn write_holder(file: &mut File) -> io::Result<()> {
    file.set_len(0)?;
    file.rewind()?;
    file.write_all(format!("{}\n", std::process::id()).as_bytes()).inspect_err(|_| {
        let _ = file.set_len(0);
    })
}

#[cfg(test)]
mod tests;
