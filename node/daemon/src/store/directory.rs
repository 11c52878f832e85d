//! The data directory: the names of its files, whether it is a node's, the chain that it belongs to, its lock, and who
//! else may read it.

use std::fs::{self, DirBuilder, DirEntry, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tally_primitives::hash::BlockHash;
use tally_process::disks;
use tally_process::files::{self, FileLock, create_directory, is_lock_file, list_directory, open_lock_file};
use tally_process::system::{
    DirBuilderExt, can_write, close_to_others, close_tree_to_others, command_to_close, link_file, rights_of_others,
};
use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::node_file::NODE_FILE;
use tally_rpc::token::TOKEN_KEY_FILE;
use tally_tls::certificate::{CERTIFICATE_FILE, CERTIFICATE_KEY_FILE};

use super::flat::{FlatError, FlatFiles, Kind, Position};
use super::index::Engine;
use super::open::{OpenError, StoreConfig};
use super::{filters, migrate};
use crate::machine::{ADDRESSES_FILE, BANS_FILE, FEES_FILE, KEY_FILE, MEMPOOL_FILE, is_refusal};

pub const INDEX_DIRECTORY: &str = "index";
/// The flat files of blocks and undo data.
pub const BLOCKS_DIRECTORY: &str = "blocks";
/// Has the hash of the genesis block: to which chain the directory belongs.
pub const GENESIS_FILE: &str = "genesis";
/// Marks the index as damaged, with the reason: the next start rebuilds it.
pub const REBUILD_FILE: &str = "rebuild-index";

/// Makes the directories, takes the lock, and checks that the directory belongs to this chain.
pub fn prepare(config: &StoreConfig) -> Result<FileLock, OpenError> {
    refuse_foreign_files(&config.directory)?;
    let path = config.directory.clone();
    create_directory(&path.join(BLOCKS_DIRECTORY)).map_err(|source| OpenError::Io {
        action: "make the directory",
        path,
        source,
    })?;
    let lock = lock_index(&config.directory)?;
    // Without it, only a warning is lost that may never be needed.
    let _ = disks::remember(&config.directory);
    let path = config.directory.join(GENESIS_FILE);
    let text = read_if_there(&path)?;
    let known = text.as_ref().and_then(|text| text.trim().parse::<BlockHash>().ok());
    if text == Some(genesis_text(config)) {
        return Ok(lock);
    }
    // The first block of the block files decides: the genesis file may be damaged or deleted.
    if let Some(found) = block_files(config).first()?.or(known)
        && found != config.genesis
    {
        return Err(OpenError::OtherChain { directory: config.directory.clone(), found, expected: config.genesis });
    }
    std::fs::write(&path, genesis_text(config)).map_err(|source| OpenError::Io { action: "write", path, source })?;
    Ok(lock)
}

/// Takes the lock, and finishes an interrupted migration. Until then the index may lack files.
pub fn lock_index(directory: &Path) -> Result<FileLock, OpenError> {
    let lock = lock_directory(directory)?;
    migrate::finish(directory)?;
    Ok(lock)
}

pub fn genesis_text(config: &StoreConfig) -> String {
    format!("{}\n", config.genesis)
}

pub fn is_empty(config: &StoreConfig) -> Result<bool, FlatError> {
    let blocks = config.directory.join(BLOCKS_DIRECTORY);
    Ok(!config.directory.join(INDEX_DIRECTORY).exists() && (!blocks.exists() || !has_blocks(config)?))
}

pub fn is_pruned(config: &StoreConfig) -> Result<bool, FlatError> {
    let blocks = config.directory.join(BLOCKS_DIRECTORY);
    Ok(blocks.exists() && block_files(config).numbers()?.first().is_some_and(|first| *first > 0))
}

pub fn block_files(config: &StoreConfig) -> FlatFiles {
    let directory = config.directory.join(BLOCKS_DIRECTORY);
    FlatFiles::open(&directory, Kind::Block, Position::default(), config.file_limit)
}

pub fn has_blocks(config: &StoreConfig) -> Result<bool, FlatError> {
    Ok(block_files(config).bytes()? > 0)
}

/// Whether the directory has never had a chain: it has no blocks, and no node has finished a start in it.
pub fn is_unused(config: &StoreConfig) -> Result<bool, OpenError> {
    Ok(!has_blocks(config)? && read_if_there(&config.directory.join(RULES_FILE))?.is_none())
}

pub fn read_if_there(path: &Path) -> Result<Option<String>, OpenError> {
    match fs::read(path) {
        Ok(text) => Ok(Some(String::from_utf8_lossy(&text).into_owned())),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(source) => Err(OpenError::Io { action: "read", path: path.to_owned(), source }),
    }
}

pub fn remove_if_there(path: &Path) -> Result<(), OpenError> {
    files::remove_if_there(path).map_err(|source| OpenError::Io { action: "remove", path: path.to_owned(), source })
}

/// The deployments by which the last run has judged blocks.
pub const RULES_FILE: &str = "rules.json";

/// Directory of the second store, which verifies a snapshot.
pub const SECOND_DIRECTORY: &str = "verify";

/// Directory of old indexes that could not be rebuilt from the block files.
pub const SET_ASIDE_DIRECTORY: &str = "set-aside";

/// Directory of a new index that shows whether the engine works. It exists only for a moment.
pub const TRIAL_DIRECTORY: &str = "trial-index";

/// Names that a node replaces or removes in its data directory.
const NAMES: [&str; 14] = [
    GENESIS_FILE,
    INDEX_DIRECTORY,
    REBUILD_FILE,
    filters::DIRECTORY,
    SECOND_DIRECTORY,
    TRIAL_DIRECTORY,
    LOCK_FILE,
    COOKIE_FILE,
    NODE_FILE,
    ADDRESSES_FILE,
    BANS_FILE,
    MEMPOOL_FILE,
    FEES_FILE,
    RULES_FILE,
];

/// Names that a node uses there, and never replaces.
const KEPT_NAMES: [&str; 6] =
    [BLOCKS_DIRECTORY, SET_ASIDE_DIRECTORY, KEY_FILE, TOKEN_KEY_FILE, CERTIFICATE_FILE, CERTIFICATE_KEY_FILE];

/// Whether a node uses this name in its data directory. While it writes a file, the name also ends in `.new`.
pub fn is_node_file_name(name: &str) -> bool {
    let name = name.strip_suffix(".new").unwrap_or(name);
    NAMES.contains(&name) || KEPT_NAMES.contains(&name)
}

/// Fails if a directory has files with the names that a node uses, but never belonged to a node. Such names are common
/// (`peers.dat`, `index`), and a node replaces files that it cannot read: so somebody who gives the wrong directory could
/// lose files. Files with other names do no harm.
/// Also fails if the disk is missing that had the directory.
pub fn refuse_foreign_files(directory: &Path) -> Result<(), OpenError> {
    if belongs_to_node(directory)? {
        return Ok(());
    }
    disks::require(directory).map_err(|source| OpenError::Io {
        action: "use the directory",
        path: directory.to_owned(),
        source,
    })?;
    match NAMES.into_iter().find(|name| holds_something(&directory.join(name))) {
        Some(found) => Err(OpenError::NotANodes { directory: directory.to_owned(), found }),
        None => Ok(()),
    }
}

/// The chain that a data directory belongs to, if its genesis file says that.
pub fn genesis_in(directory: &Path) -> Option<BlockHash> {
    fs::read_to_string(directory.join(GENESIS_FILE)).ok()?.trim().parse().ok()
}

/// Whether a directory belongs to a node. One sign is enough, because the others may be damaged or deleted: the genesis
/// file, the node's key, block files, or an index.
/// Fails if the system refuses to show that, perhaps because the files belong to another user.
pub fn belongs_to_node(directory: &Path) -> Result<bool, OpenError> {
    let is_key =
        |text: &str| text.lines().next().is_some_and(|line| hex::decode(line).is_ok_and(|key| key.len() == 32));
    let mut blocks = fs::read_dir(directory.join(BLOCKS_DIRECTORY)).into_iter().flatten().flatten();
    Ok(text_of(directory, GENESIS_FILE)?.trim().parse::<BlockHash>().is_ok()
        || is_key(&text_of(directory, KEY_FILE)?)
        || blocks.any(|entry| entry.file_name().to_str().is_some_and(|name| Kind::Block.number_of(name).is_some()))
        || Engine::found_in(&directory.join(INDEX_DIRECTORY)).is_some())
}

/// The text of a small file; empty if it is missing or damaged.
fn text_of(directory: &Path, name: &str) -> Result<String, OpenError> {
    let path = directory.join(name);
    match fs::read_to_string(&path) {
        Err(source) if is_refusal(&source) => Err(OpenError::Io { action: "read", path, source }),
        text => Ok(text.unwrap_or_default()),
    }
}

/// Whether a file or directory has content. A node that was killed during its first start leaves empty files and a lock
/// with its process id: they do not count.
fn holds_something(path: &Path) -> bool {
    if let Ok(entries) = list_directory(path) {
        return !entries.is_empty();
    }
    let is_lock = path.ends_with(LOCK_FILE) && is_lock_file(path);
    path.exists() && !is_lock && !fs::read(path).is_ok_and(|content| content.is_empty())
}

const WAIT_LIMIT: Duration = Duration::from_secs(1);

pub const LOCK_FILE: &str = tally_process::testnet::NODE_LOCK_FILE;

#[derive(Debug, thiserror::Error)]
pub enum LockError {
    #[error("the data directory {} is in use by {}", directory.display(), holder(*pid))]
    InUse { directory: PathBuf, pid: Option<u32> },
    /// The directory is on a read-only disk, or belongs to somebody else.
    #[error("the data directory {} cannot be written: {source}", directory.display())]
    NotWritable { directory: PathBuf, source: io::Error },
    /// The drive has no file locks.
    #[error("cannot lock the data directory {}: {source}", directory.display())]
    NoLocks { directory: PathBuf, source: io::Error },
    #[error("cannot use the lock file of the data directory {}: {source}", directory.display())]
    Io { directory: PathBuf, source: io::Error },
}

/// Containers count their processes on their own. So the id may belong to somebody else here: on a machine, 1 is never a
/// node, and this process is not the holder.
fn holder(pid: Option<u32>) -> String {
    match pid.filter(|pid| ![1, std::process::id()].contains(pid)) {
        Some(pid) => format!("process {pid}"),
        None => "another process, perhaps in a container".to_owned(),
    }
}

/// Whether the system lets this process only read.
pub fn is_read_only(error: &io::Error) -> bool {
    matches!(error.kind(), ErrorKind::PermissionDenied | ErrorKind::ReadOnlyFilesystem)
}

impl LockError {
    fn of(directory: &Path, error: files::LockError) -> Self {
        let directory = directory.to_owned();
        match error {
            files::LockError::Held { pid } => Self::InUse { directory, pid },
            files::LockError::Unsupported(source) => Self::NoLocks { directory, source },
            files::LockError::Open(source) if is_read_only(&source) => Self::NotWritable { directory, source },
            files::LockError::Open(source) => Self::Io { directory, source },
        }
    }
}

/// Locks an existing directory. Waits up to a second for another holder.
pub fn lock_directory(directory: &Path) -> Result<FileLock, LockError> {
    let path = directory.join(LOCK_FILE);
    let lock = FileLock::acquire(|| open_lock_file(&path), WAIT_LIMIT);
    // `protect` reports it for the whole directory if other users can still read this file.
    let _ = close_to_others(&path);
    lock.map_err(|error| LockError::of(directory, error))
}

/// Takes a shared lock in a read-only directory, if it has a lock file. No node can use the directory while the lock is
/// held.
pub fn share_lock(directory: &Path) -> Result<Option<FileLock>, LockError> {
    let Ok(file) = File::open(directory.join(LOCK_FILE)) else {
        return Ok(None);
    };
    match FileLock::share(file) {
        Ok(lock) => Ok(Some(lock)),
        // The disk has no locks, so no node can use it.
        Err(files::LockError::Unsupported(_)) => Ok(None),
        Err(error) => Err(LockError::of(directory, error)),
    }
}

/// The permissions of the group and all others to read a file, and to enter a directory.
const OTHERS_READ: u32 = 0o044;
const OTHERS_ENTER: u32 = 0o011;

/// Closes the node's files to other users, and the data directory itself unless it also holds files that others may
/// read. If it stays open, that is logged.
///
/// Whoever can read a file can also lock it, and so prevent the node from starting. The files also show which payments
/// this node has sent itself.
pub fn protect(data_dir: &Path) {
    if let Some(reason) = left_open(data_dir) {
        tracing::warn!(path = %data_dir.display(), "other users of this machine can open the data directory: {reason}");
    }
}

/// Closes a data directory. If others can still enter it, returns the reason, and what to do.
fn left_open(data_dir: &Path) -> Option<String> {
    let reason = match close_directory(data_dir) {
        Ok(None) => return None,
        Ok(Some(shared)) => format!(
            "it holds {shared}, which may be shared on purpose; the node's own files are closed. Move {shared} elsewhere, and the next start closes the directory"
        ),
        Err(error) => format!("{error}; run the node as the owner of the directory and of everything in it"),
    };
    (rights(data_dir) & OTHERS_ENTER != 0).then_some(reason)
}

fn rights(path: &Path) -> u32 {
    rights_of_others(path).unwrap_or(0)
}

pub fn check_password_file(path: &Path) {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    if let Some(command) = command_to_close(path).filter(|_| rights(directory) & OTHERS_ENTER != 0) {
        let shown = path.display();
        tracing::warn!("other users of this machine can read the password in {shown}; close the file: {command}");
    }
}

/// Returns the name of a file that may be shared on purpose, if there is one. Then only the node's files are closed.
fn close_directory(data_dir: &Path) -> io::Result<Option<String>> {
    let (mut outcome, mut shared) = (Ok(()), None);
    for entry in list_directory(data_dir)? {
        if entry.file_name().to_str().is_some_and(is_node_file_name) {
            outcome = outcome.and(close_tree_to_others(&entry.path()));
        } else if may_be_shared(&entry) {
            shared = Some(entry.file_name().to_string_lossy().into_owned());
        }
    }
    if shared.is_none() {
        outcome = outcome.and(close_to_others(data_dir));
    }
    outcome.map(|()| shared)
}

/// Whether somebody else may need a file that is not the node's. Nobody shares configuration files, logs, hidden files,
/// and what others cannot read anyway (`nohup.out`).
fn may_be_shared(entry: &DirEntry) -> bool {
    let path = entry.path();
    let is_hidden = entry.file_name().to_string_lossy().starts_with('.') && path.is_file();
    let is_nodes = path.extension().is_some_and(|extension| extension == "toml" || extension == "log");
    !is_hidden && !is_nodes && rights(&path) & OTHERS_READ != 0
}

/// Directory of fjall's tables, which never change once they are written.
const TABLES_DIRECTORY: &str = "tables";

/// A temporary copy of a data directory, which `node check` opens if the original cannot or must not be written: the
/// storage engines write even when they only open an index, and an old index is converted. Finished files are links in
/// it. Dropping this removes it.
pub struct Shadow {
    original: PathBuf,
    copy: PathBuf,
    _lock: Option<FileLock>,
}

impl Shadow {
    pub fn if_read_only(directory: &Path) -> Result<Option<Self>, OpenError> {
        if can_write(directory) { Ok(None) } else { Self::of(directory).map(Some) }
    }

    pub fn of(directory: &Path) -> Result<Self, OpenError> {
        let lock = share_lock(directory)?;
        let failed = |path: &Path| {
            let path = path.to_owned();
            move |source| OpenError::Io { action: "copy", path, source }
        };
        let copy = make_directory().map_err(failed(directory))?;
        let shadow = Self { original: directory.to_owned(), copy, _lock: lock };
        for name in [GENESIS_FILE, REBUILD_FILE] {
            copy_file(&directory.join(name), &shadow.copy.join(name)).map_err(failed(&directory.join(name)))?;
        }
        let blocks = directory.join(BLOCKS_DIRECTORY);
        let growing = newest_files(&blocks).map_err(failed(&blocks))?;
        copy_tree(&blocks, &shadow.copy.join(BLOCKS_DIRECTORY), &|path| !growing.iter().any(|file| file == path))
            .map_err(failed(&blocks))?;
        let index = directory.join(INDEX_DIRECTORY);
        let is_table = |path: &Path| path.parent().is_some_and(|parent| parent.ends_with(TABLES_DIRECTORY));
        copy_tree(&index, &shadow.copy.join(INDEX_DIRECTORY), &is_table).map_err(failed(&index))?;
        Ok(shadow)
    }

    pub fn config(&self, config: &StoreConfig) -> StoreConfig {
        StoreConfig { directory: self.copy.clone(), prune_target: None, ..config.clone() }
    }

    /// Replaces the path of the copy in a message by that of the original.
    pub fn translate(&self, message: &str) -> String {
        message.replace(&self.copy.display().to_string(), &self.original.display().to_string())
    }
}

impl Drop for Shadow {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_dir_all(&self.copy) {
            tracing::warn!(path = %self.copy.display(), %error, "cannot remove a temporary copy");
        }
    }
}

/// A new directory that nobody else can enter.
fn make_directory() -> io::Result<PathBuf> {
    let mut number = 0;
    loop {
        let path = std::env::temp_dir().join(format!("tally-check-{}-{number}", std::process::id()));
        match DirBuilder::new().mode(0o700).create(&path) {
            Err(error) if error.kind() == ErrorKind::AlreadyExists => number += 1,
            made => return made.map(|()| path),
        }
    }
}

/// The last file of each kind. It may end with a torn record, which opening the store removes, so it is copied.
fn newest_files(blocks: &Path) -> io::Result<Vec<PathBuf>> {
    let mut newest = Vec::new();
    if !blocks.exists() {
        return Ok(newest);
    }
    for kind in [Kind::Block, Kind::Undo] {
        let mut last = None;
        for entry in fs::read_dir(blocks)? {
            last = last.max(entry?.file_name().to_str().and_then(|name| kind.number_of(name)));
        }
        newest.extend(last.map(|number| blocks.join(kind.file_name(number))));
    }
    Ok(newest)
}

/// Copies a directory. Finished files become links.
fn copy_tree(from: &Path, to: &Path, is_finished: &dyn Fn(&Path) -> bool) -> io::Result<()> {
    if !from.exists() {
        return Ok(());
    }
    fs::create_dir(to)?;
    for entry in list_directory(from)? {
        let path = entry.path();
        let copy = to.join(path.file_name().unwrap_or_default());
        if path.is_dir() {
            copy_tree(&path, &copy, is_finished)?;
        } else if is_finished(&path) {
            link_file(&fs::canonicalize(&path)?, &copy)?;
        } else {
            copy_file(&path, &copy)?;
        }
    }
    Ok(())
}

/// Copies the content of a file, if it exists. It does not copy the permissions, because the original may be read-only.
fn copy_file(from: &Path, to: &Path) -> io::Result<()> {
    let mut original = match fs::File::open(from) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        original => original?,
    };
    io::copy(&mut original, &mut fs::File::create(to)?).map(drop)
}

#[cfg(test)]
mod tests;
