//! Everything that we use of fjall and lsm-tree beyond their documented interface: hidden functions, and private files.
//!
//! Any release may change these, so `Cargo.toml` pins both crates. Each item gives its reason, and each assumption has a
//! test. Before an upgrade, run those tests and the whole trial `files`.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use fjall::{Database, DatabaseBuilder, Keyspace, SeqNo};
use lsm_tree::AbstractTree;
use tally_process::files::{self, list_directory};
use xxhash_rust::xxh3::{Xxh3Default, xxh3_128};

use crate::directory::names::fjall::{KEYSPACES, TABLES};
use crate::directory::tree;
use crate::index::engine::strays::{move_strays, move_top_strays};
use crate::index::engine::{Engine, IndexError, Result, guarded, io_error, read_error, require_content};

/// fjall ignores files with this prefix in the directory of a keyspace.
const HIDDEN: &str = "unlisted-";

/// fjall's own journal. Bulk ingestion does not write to it.
const FIRST_JOURNAL: &str = "0.jnl";

/// A list of tables counts the runs of a level in one byte. With more runs, fjall writes a list that it cannot read.
pub const MAX_RUNS: usize = 255;

/// fjall's own thread would begin to merge while the index opens, and also on a disk that has no room for it.
pub fn without_threads(builder: DatabaseBuilder<Database>) -> DatabaseBuilder<Database> {
    builder.worker_threads_unchecked(0)
}

/// Does the merge that fjall's thread would do, if one is due. We take no snapshots, so no old row needs to stay.
pub fn merge_if_due(keyspace: &Keyspace) -> Result<()> {
    guarded(|| keyspace.tree.compact(keyspace.config.compaction_strategy.clone(), SeqNo::MAX))
}

/// Merges all runs into one, so that a read searches only that one.
pub fn merge_all(keyspace: &Keyspace) -> Result<()> {
    guarded(|| keyspace.major_compact())
}

/// Deletes merged tables and old lists of tables, which fjall would keep for snapshots. A walk holds its own tables.
///
/// Otherwise the index would take twice its size. And with an older copy of `current`, fjall would use an old list, and
/// delete the newer tables.
pub fn delete_old_versions(keyspace: &Keyspace) {
    if let Err(error) = guarded(|| keyspace.tree.get_version_history_lock().maintenance(keyspace.path(), SeqNo::MAX)) {
        tracing::warn!(%error, "cannot delete merged tables of the index");
    }
}

/// The sizes that decide about a merge.
#[derive(Debug, PartialEq, Eq)]
pub struct Levels {
    /// Each unmerged run has at least one table.
    pub unmerged_tables: usize,
    pub unmerged_bytes: u64,
    /// The level into which these runs are merged.
    pub next_bytes: u64,
}

impl Levels {
    pub fn of(keyspace: &Keyspace) -> Self {
        let version = keyspace.tree.current_version();
        let next_bytes = version.iter_levels().skip(1).map(|level| level.size()).find(|bytes| *bytes > 0);
        Self {
            unmerged_tables: version.l0().table_count(),
            unmerged_bytes: version.l0().size(),
            next_bytes: next_bytes.unwrap_or(0),
        }
    }
}

/// Reads every table from the disk. An ordinary read uses the cache, which may have what the disk has lost.
pub fn read_all_tables(keyspace: &Keyspace) -> Result<()> {
    keyspace.tree.current_version().iter_tables().try_for_each(|table| {
        guarded(|| table.scan()?.try_for_each(|entry| entry.map(drop))).map_err(|error| error.in_file(&table.path))
    })
}

/// Whether a file of the index never changes once it is written.
pub fn is_table(path: &Path) -> bool {
    path.parent().is_some_and(|parent| parent.ends_with(TABLES))
}

/// Moves the files that fjall would mistake for its own. Its journals, keyspaces and tables have numbers as names.
pub fn move_all_strays(directory: &Path) -> Result<()> {
    move_top_strays(directory, Engine::Fjall)?;

    let keyspaces = directory.join(KEYSPACES);
    move_strays(directory, &keyspaces, |name| {
        let is_file = keyspaces.join(name).symlink_metadata().is_ok_and(|found| found.is_file());
        !is_number(name) && !is_file
    })?;

    for keyspace in list_keyspaces(directory)? {
        // fjall would delete these as old lists of tables.
        move_strays(directory, &keyspace, |name| name.strip_prefix('v').is_some_and(|rest| !is_number(rest)))?;
        move_strays(directory, &keyspace.join(TABLES), |name| {
            let is_skipped_by_fjall = name == ".DS_Store" || name.starts_with("._");
            !is_number(name) && !is_skipped_by_fjall
        })?;
    }
    Ok(())
}

fn is_number(name: &str) -> bool {
    name.parse::<u64>().is_ok()
}

fn list_keyspaces(directory: &Path) -> Result<Vec<PathBuf>> {
    let keyspaces = directory.join(KEYSPACES);
    let mut entries = match list_directory(&keyspaces) {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        entries => entries.map_err(|source| read_error(&keyspaces, source))?,
    };
    entries.retain(|entry| entry.file_name().to_str().is_some_and(is_number));
    Ok(entries.iter().map(fs::DirEntry::path).collect())
}

/// Fails unless an existing index has all files that hold data. fjall must not open it then: it takes a missing file for
/// the sign of a half-made keyspace, and deletes all of its tables.
pub fn require_complete(directory: &Path) -> Result<()> {
    let version = directory.join("version");
    if !read(&version)?.starts_with(b"FJL\x03") {
        return Err(IndexError::DamagedFile(version));
    }

    let names = directory.join(KEYSPACES).join("0");
    if count_tables(&names)? == 0 {
        return Err(IndexError::DamagedFile(names.join("current")));
    }

    let mut others = list_keyspaces(directory)?;
    others.retain(|keyspace| *keyspace != names);
    if others.is_empty() {
        return Err(IndexError::MissingFile(names.with_file_name("1")));
    }
    others.iter().try_for_each(|keyspace| count_tables(keyspace).map(drop))
}

/// Fails if a table of the keyspace is missing or empty. fjall's own error would not name it.
fn count_tables(keyspace: &Path) -> Result<usize> {
    let tables = listed_tables(keyspace)?;
    tables.iter().try_for_each(|table| require_content(&table.path))?;
    Ok(tables.len())
}

/// The first table whose file is not as it was written. This reads all of them, so it is only for naming the file after
/// fjall has failed to open.
pub fn find_damaged_table(directory: &Path) -> Option<PathBuf> {
    let keyspaces = list_keyspaces(directory).ok()?;
    let mut tables = keyspaces.iter().flat_map(|keyspace| listed_tables(keyspace).unwrap_or_default());
    tables.find(|table| !checksum_of(&table.path).is_ok_and(|sum| sum == table.checksum)).map(|table| table.path)
}

fn checksum_of(table: &Path) -> io::Result<u128> {
    let mut hasher = Xxh3Default::new();
    io::copy(&mut File::open(table)?, &mut hasher)?;
    Ok(hasher.digest128())
}

/// The tables and lists of a keyspace that `current` does not lead to. A kill leaves such files. But if `current` comes
/// from an older backup, they have the newest coins.
fn find_unlisted(keyspace: &Path) -> Result<Vec<PathBuf>> {
    let list = read_list(keyspace)?.path;
    let listed: BTreeSet<PathBuf> = listed_tables(keyspace)?.into_iter().map(|table| table.path).collect();

    let mut unlisted = numbered_files(&keyspace.join(TABLES), "")?;
    unlisted.extend(numbered_files(keyspace, "v")?);
    unlisted.retain(|path| *path != list && !listed.contains(path));
    Ok(unlisted)
}

/// The files whose names are `prefix` and a number.
fn numbered_files(directory: &Path, prefix: &str) -> Result<Vec<PathBuf>> {
    let mut files = tree::entries(directory).map_err(|source| read_error(directory, source))?;
    files.retain(|path| name_of(path).strip_prefix(prefix).is_some_and(is_number) && !path.is_dir());
    Ok(files)
}

fn name_of(path: &Path) -> &str {
    path.file_name().and_then(|name| name.to_str()).unwrap_or_default()
}

/// fjall deletes unlisted files while it opens. For that moment they get other names, which works on a full disk too.
pub fn hide_unlisted(directory: &Path) -> Result<()> {
    for keyspace in list_keyspaces(directory)? {
        for path in find_unlisted(&keyspace)? {
            let hidden = keyspace.join(format!("{HIDDEN}{}", name_of(&path)));
            fs::rename(&path, hidden).map_err(|source| io_error("moving", &path, source))?;
        }
    }
    Ok(())
}

/// Undoes [`hide_unlisted`], also that of a killed process.
pub fn restore_hidden(directory: &Path) -> Result<()> {
    for keyspace in list_keyspaces(directory)? {
        let tables = numbered_files(&keyspace, HIDDEN)?;
        let lists = numbered_files(&keyspace, &format!("{HIDDEN}v"))?;

        for hidden in tables.into_iter().chain(lists) {
            let name = name_of(&hidden).trim_start_matches(HIDDEN);
            let path = if is_number(name) { keyspace.join(TABLES).join(name) } else { keyspace.join(name) };

            // A backup or an earlier version of the program may have used the name since the kill.
            let restored = if tree::is_absent(&path) { fs::rename(&hidden, path) } else { fs::remove_file(&hidden) };
            restored.map_err(|source| io_error("moving", &hidden, source))?;
        }
    }
    Ok(())
}

/// Must come before the first commit, because fjall uses their numbers again.
pub fn delete_unlisted(directory: &Path) -> Result<()> {
    for keyspace in list_keyspaces(directory)? {
        for path in find_unlisted(&keyspace)? {
            fs::remove_file(&path).map_err(|source| io_error("deleting", &path, source))?;
        }
    }
    Ok(())
}

struct List {
    path: PathBuf,
    content: Vec<u8>,
}

struct ListedTable {
    path: PathBuf,
    checksum: u128,
}

fn listed_tables(keyspace: &Path) -> Result<Vec<ListedTable>> {
    parse_list(keyspace, &read_list(keyspace)?.content).ok_or_else(|| IndexError::DamagedFile(keyspace.to_owned()))
}

/// The newest list of tables. The file `current` has its number and its checksum, but fjall does not compare the
/// checksum. After a flipped bit, fjall may ask for more memory than there is, which ends the process.
fn read_list(keyspace: &Path) -> Result<List> {
    let current = keyspace.join("current");
    let content = read(&current)?;
    // The zero is the kind of checksum.
    let Some((number, [checksum @ .., 0])) = content.split_first_chunk() else {
        return Err(IndexError::DamagedFile(current));
    };

    let path = keyspace.join(format!("v{}", u64::from_le_bytes(*number)));
    let list = read(&path).map_err(|error| error.in_file(&current))?;
    let is_sound = xxh3_128(&list).to_le_bytes() == checksum;
    if is_sound { Ok(List { path, content: list }) } else { Err(IndexError::DamagedFile(path).in_file(&current)) }
}

/// A list begins with a byte, lsm-tree's version as text, and three more bytes. Levels of runs of tables follow.
fn parse_list(keyspace: &Path, list: &[u8]) -> Option<Vec<ListedTable>> {
    // The number, the kind of checksum, the checksum, and a sequence number.
    const ENTRY_BYTES: usize = 8 + 1 + 16 + 8;

    let version_length = list.iter().skip(1).take_while(|byte| byte.is_ascii_graphic()).count();
    let mut rest = list.get(1 + version_length + 3..)?;
    let mut tables = Vec::new();
    for _level in 0..*rest.split_off_first()? {
        for _run in 0..*rest.split_off_first()? {
            for _table in 0..u32::from_le_bytes(*rest.split_off(..4)?.first_chunk()?) {
                let entry = rest.split_off(..ENTRY_BYTES)?;
                let number = u64::from_le_bytes(*entry.first_chunk()?);
                let checksum = u128::from_le_bytes(*entry[9..].first_chunk()?);
                tables.push(ListedTable { path: keyspace.join(TABLES).join(number.to_string()), checksum });
            }
        }
    }
    Some(tables)
}

fn read(path: &Path) -> Result<Vec<u8>> {
    /// The list of a million tables is shorter.
    const MAX_LIST_BYTES: u64 = 64 << 20;

    files::read(path, MAX_LIST_BYTES).map_err(|source| read_error(path, source))
}

/// Makes the two files again that hold no data. Without its lock file, fjall does not open. Without a journal it does,
/// but its sequence numbers begin again: then old rows win over new ones, and spent coins come back.
pub fn restore_empty_files(directory: &Path) -> Result<()> {
    let journal = (!has_lost_its_journal(directory)).then_some(FIRST_JOURNAL);
    for path in journal.into_iter().chain(["lock"]).map(|name| directory.join(name)) {
        File::options().append(true).create(true).open(&path).map_err(|source| io_error("making", &path, source))?;
    }
    Ok(())
}

/// Whether an earlier program has opened the index without a journal. fjall made one with the next number then.
pub fn has_lost_its_journal(directory: &Path) -> bool {
    directory.join("1.jnl").exists()
}

#[cfg(test)]
mod tests;
