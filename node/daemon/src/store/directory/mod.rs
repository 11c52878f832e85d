//! The data directory: the names of its files, whether it is a node's, the chain that it belongs to, its lock, and who
//! else may read it.

pub mod names;
pub mod ownership;
mod recognise;
pub mod temporary;
pub mod tree;

use std::fs::{self, DirEntry, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tally_primitives::hash::BlockHash;
use tally_process::disks;
use tally_process::files::{
    self, FileLock, MAX_SMALL_BYTES, create_directory, is_lock_file, list_directory, open_lock_file,
};
use tally_process::system::{OtherUser, close_to_others, close_tree_to_others, command_to_close, rights_of_others};
use tally_rpc::auth::COOKIE_FILE;
use tally_rpc::node_file::NODE_FILE;
use tally_rpc::token::TOKEN_KEY_FILE;
use tally_tls::certificate::{CERTIFICATE_FILE, CERTIFICATE_KEY_FILE};

use self::names::{Engine, fjall, redb, replacement};
use self::ownership::{Maker, find_obstacle, index_entries};
use super::flat::{FlatError, FlatFiles, Kind, Position, filters};
use super::open::config::StoreConfig;
use super::open::error::{LockError, OpenError};
use crate::machine::{ADDRESSES_FILE, BANS_FILE, FEES_FILE, KEY_FILE, MEMPOOL_FILE, is_refusal};

pub const INDEX_DIRECTORY: &str = "index";
/// The flat files of blocks and undo data.
pub const BLOCKS_DIRECTORY: &str = "blocks";
/// Has the hash of the genesis block: to which chain the directory belongs.
pub const GENESIS_FILE: &str = "genesis";
/// Marks the index as unusable, with the reason. It exists while a rebuild deletes the old index.
pub const REBUILD_FILE: &str = "rebuild-index";

/// Takes the lock of a directory that is new, or belongs to this chain.
pub fn lock_own(config: &StoreConfig) -> Result<FileLock, OpenError> {
    let directory = &config.directory;
    refuse_foreign_files(directory)?;
    create_directory(directory).map_err(OpenError::io("make the directory", directory))?;
    let lock = lock_directory(directory)?;

    // The first block of the block files decides: the genesis file may be damaged or deleted.
    if !has_right_genesis_file(config)?
        && let Some(found) = first_block(config)?.or_else(|| genesis_in(directory))
        && found != config.genesis
    {
        return Err(OpenError::OtherChain { directory: directory.clone(), found, expected: config.genesis });
    }
    Ok(lock)
}

/// The hash of the first stored block. If a bad directory keeps it from being read, the error names that directory.
fn first_block(config: &StoreConfig) -> Result<Option<BlockHash>, OpenError> {
    flat_files(config, Kind::Block).first().or_else(|error| {
        require_directories(&config.directory)?;
        Err(error.into())
    })
}

/// Fails if a part of the store is not a directory, or is a link to a disk that is not mounted.
pub fn require_directories(directory: &Path) -> Result<(), OpenError> {
    for part in [INDEX_DIRECTORY, BLOCKS_DIRECTORY].map(|name| directory.join(name)) {
        if let Ok(target) = fs::read_link(&part)
            && matches!(part.try_exists(), Ok(false))
        {
            return Err(OpenError::DeadLink { link: part, target });
        }

        match fs::metadata(&part) {
            Ok(found) if !found.is_dir() => return Err(OpenError::NotADirectory { path: part }),
            // For example, a link that leads to itself.
            Err(source) if !matches!(source.kind(), ErrorKind::NotFound | ErrorKind::PermissionDenied) => {
                return Err(OpenError::Io { action: "open", path: part, source });
            }
            _ => {}
        }
    }
    Ok(())
}

/// Makes the directory of the blocks and the genesis file, once it is decided that the store opens.
pub fn complete(config: &StoreConfig) -> Result<(), OpenError> {
    let blocks = config.directory.join(BLOCKS_DIRECTORY);
    create_directory(&blocks).map_err(OpenError::io("make the directory", &blocks))?;
    // Without it, only a warning is lost that may never be needed.
    let _ = disks::remember(&config.directory);

    if !has_right_genesis_file(config)? {
        let path = config.directory.join(GENESIS_FILE);
        fs::write(&path, genesis_text(config)).map_err(OpenError::io("write", &path))?;
    }
    Ok(())
}

fn genesis_text(config: &StoreConfig) -> String {
    format!("{}\n", config.genesis)
}

fn has_right_genesis_file(config: &StoreConfig) -> Result<bool, OpenError> {
    Ok(read_if_there(&config.directory.join(GENESIS_FILE))? == Some(genesis_text(config)))
}

/// What is wrong with the genesis file, if the block files belong to this chain. [`complete`] writes it again.
pub fn inspect_genesis(config: &StoreConfig) -> Result<Option<String>, OpenError> {
    let is_wrong = !has_right_genesis_file(config)? && flat_files(config, Kind::Block).first()? == Some(config.genesis);
    let path = config.directory.join(GENESIS_FILE);
    Ok(is_wrong.then(|| format!("{} does not name the chain of the block files", path.display())))
}

/// The files of a closed store.
pub fn flat_files(config: &StoreConfig, kind: Kind) -> FlatFiles {
    FlatFiles::open(&config.directory.join(BLOCKS_DIRECTORY), kind, Position::default(), config.file_limit)
}

pub fn is_pruned(config: &StoreConfig) -> Result<bool, FlatError> {
    Ok(flat_files(config, Kind::Block).numbers()?.first().is_some_and(|first| *first > 0))
}

pub fn has_blocks(config: &StoreConfig) -> Result<bool, FlatError> {
    Ok(flat_files(config, Kind::Block).bytes()? > 0)
}

/// Whether a node has finished a start with this store.
pub fn has_run(config: &StoreConfig) -> bool {
    !tree::is_absent(&config.directory.join(RULES_FILE))
}

/// The configured engine, or else that of an interrupted rebuild.
pub fn wanted_engine(config: &StoreConfig) -> Result<Option<Engine>, OpenError> {
    let mark = read_if_there(&config.directory.join(REBUILD_FILE))?;
    Ok(config.engine.or_else(|| mark?.lines().nth(1)?.parse().ok()))
}

/// The engine that has made the index. The names of the other engines are the operator's.
pub fn engine_of_index(config: &StoreConfig) -> Result<Option<Engine>, OpenError> {
    let index = config.directory.join(INDEX_DIRECTORY);
    if index.is_dir() {
        fs::read_dir(&index).map_err(OpenError::io("read", &index))?;
    }

    let wanted = wanted_engine(config)?;
    let proven = wanted.filter(|engine| engine.is_proven_in(&index));
    let proven =
        proven.or_else(|| Engine::proven_in(&index.join(replacement::MOVING))).or_else(|| Engine::proven_in(&index));
    if proven.is_some() {
        return Ok(proven);
    }
    if Engine::ALL.iter().any(|engine| engine.is_proven_in(&index)) {
        return Err(OpenError::SeveralEngines { index });
    }

    // Names alone count only where an index of that engine is to be expected.
    let had_index = has_run(config) || has_blocks(config).unwrap_or(true);
    let is_expected = |engine: &Engine| had_index && wanted.is_none_or(|wanted| wanted == *engine);
    Ok(Engine::ALL.into_iter().filter(is_expected).find(|engine| engine.is_likely_in(&index)))
}

/// Fails if `engine` would read or overwrite a foreign entry of `index`. `current` has made the index that is there.
pub fn refuse_obstacles(index: &Path, current: Option<Engine>, engine: Engine) -> Result<(), OpenError> {
    match find_obstacle(index, current, engine).map_err(OpenError::io("read", index))? {
        Some(path) => Err(OpenError::ForeignEntry { path, engine }),
        None => Ok(()),
    }
}

/// Deletes the index that `engine` has made, and the undo data. Connecting the blocks makes both again.
pub fn delete_index(config: &StoreConfig, engine: Option<Engine>) -> Result<(), OpenError> {
    flat_files(config, Kind::Undo).delete_all()?;

    let index = config.directory.join(INDEX_DIRECTORY);
    let deleted = index_entries(&index, engine).and_then(|entries| tree::delete_entries(&index, &entries));
    deleted.map_err(OpenError::io("empty", &index))
}

pub fn read_if_there(path: &Path) -> Result<Option<String>, OpenError> {
    match files::read(path, MAX_SMALL_BYTES) {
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

/// Directory of old stores that the node has given up.
pub const SET_ASIDE_DIRECTORY: &str = "set-aside";

/// Names that a node replaces or removes in its data directory.
const NAMES: [&str; 13] = [
    GENESIS_FILE,
    INDEX_DIRECTORY,
    REBUILD_FILE,
    filters::DIRECTORY,
    SECOND_DIRECTORY,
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
    files::read_text(&directory.join(GENESIS_FILE), MAX_SMALL_BYTES).ok()?.trim().parse().ok()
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
        || has_sign_of_index(&directory.join(INDEX_DIRECTORY)))
}

/// sled's files are not a sign, because many programs have files with those names.
fn has_sign_of_index(index: &Path) -> bool {
    let has = |engine, name| index.join(name).exists() && Maker::Engine(engine).has_made(&index.join(name));
    has(Engine::Fjall, fjall::KEYSPACES) || has(Engine::Redb, redb::FILE)
}

/// The text of a small file; empty if it is missing or damaged.
fn text_of(directory: &Path, name: &str) -> Result<String, OpenError> {
    let path = directory.join(name);
    match files::read_text(&path, MAX_SMALL_BYTES) {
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
    !is_lock && path.metadata().is_ok_and(|found| found.is_dir() || found.len() > 0)
}

const WAIT_LIMIT: Duration = Duration::from_secs(1);

pub const LOCK_FILE: &str = tally_process::testnet::NODE_LOCK_FILE;

/// Locks an existing directory. Waits up to a second for another holder.
pub fn lock_directory(directory: &Path) -> Result<FileLock, LockError> {
    let path = directory.join(LOCK_FILE);
    let lock = FileLock::acquire(|| open_lock_file(&path), WAIT_LIMIT);
    // `protect` reports it for the whole directory if other users can still read this file.
    let _ = close_node_file(&path);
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

/// Lets root work as the owner of a data directory. Files that root makes would lock that user's node out.
///
/// Root stays root if the owner could not use the store anyway.
pub fn act_as_owner(data_dir: &Path) -> Option<OtherUser> {
    // fjall uses the whole path, which may lead through a directory that only root can enter.
    let data_dir = &std::path::absolute(data_dir).ok()?;
    let index = data_dir.join(INDEX_DIRECTORY);
    let engine = Engine::found_in(&index);
    let owner = OtherUser::owner_of(data_dir)?;

    let can_use_part = |entries: io::Result<Vec<PathBuf>>| match entries {
        Ok(entries) => entries.iter().all(|path| tree::can_write_all(path)),
        Err(error) => error.kind() != ErrorKind::PermissionDenied,
    };
    let can_use_files = [LOCK_FILE, GENESIS_FILE].iter().all(|name| tree::can_write_all(&data_dir.join(name)));
    let can_use_index = can_use_part(index_entries(&index, engine));
    let can_use_blocks = can_use_part(Maker::FlatFiles.entries_in(&data_dir.join(BLOCKS_DIRECTORY)));

    (can_use_files && can_use_index && can_use_blocks).then_some(owner)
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
            outcome = outcome.and(close_node_file(&entry.path()));
        } else if may_be_shared(&entry) {
            shared = Some(entry.file_name().to_string_lossy().into_owned());
        }
    }
    if shared.is_none() {
        outcome = outcome.and(close_to_others(data_dir));
    }
    outcome.map(|()| shared)
}

/// Closes an entry of the data directory. A link may lead to anybody's file, so it counts only where it puts `blocks`
/// or `index` on another disk.
fn close_node_file(path: &Path) -> io::Result<()> {
    if path.ends_with(BLOCKS_DIRECTORY) && path.is_dir() {
        close_part(path, &Maker::FlatFiles.entries_in(path)?)
    } else if path.ends_with(INDEX_DIRECTORY) && path.is_dir() {
        close_part(path, &index_entries(path, Engine::proven_in(path))?)
    } else {
        close_unless_link(path)
    }
}

/// Closes the node's entries of `blocks` or `index`. The directory stays open if others need it to reach further entries.
fn close_part(part: &Path, own: &[PathBuf]) -> io::Result<()> {
    let mut outcome = Ok(());
    for path in own {
        outcome = outcome.and(close_unless_link(path));
    }

    if fs::read_dir(part)?.count() == own.len() {
        outcome = outcome.and(close_to_others(part));
    }
    outcome
}

fn close_unless_link(path: &Path) -> io::Result<()> {
    if path.is_symlink() { Ok(()) } else { close_tree_to_others(path) }
}

/// Whether somebody else may need a file that is not the node's. Nobody shares configuration files, logs, hidden files,
/// and what others cannot read anyway (`nohup.out`).
fn may_be_shared(entry: &DirEntry) -> bool {
    let path = entry.path();
    let is_hidden = entry.file_name().to_string_lossy().starts_with('.') && path.is_file();
    let is_nodes = path.extension().is_some_and(|extension| extension == "toml" || extension == "log");
    !is_hidden && !is_nodes && rights(&path) & OTHERS_READ != 0
}

#[cfg(test)]
mod tests;
