//! Testnets that a command does not use, but that its user may mean. They only appear in messages: no command chooses a
//! network here. `up` records the running ones in `~/.tallystick/running-testnets/`.

use std::ffi::OsString;
use std::hash::{BuildHasher, RandomState};
use std::path::{Path, PathBuf};
use std::{env, fs};

use tally_process::files::{MAX_SMALL_BYTES, create_directory, is_held, list_directory};
use tally_process::system::is_own;
use tally_process::tally::{PROGRAMS, typed};
use tally_process::{lines, shell};

use super::{LOCK_FILE, NODE_LOCK_FILE, TESTNET_VARIABLE, is_same_directory, named_by_variable, read_text, search};

/// Lists a network among the user's running ones, until it is dropped. Each is a file with the network's path.
#[derive(Debug)]
pub struct Record {
    file: PathBuf,
}

impl Record {
    /// Call this with the network's lock. `None` without a home directory that the user owns and can write.
    pub fn write(dir: &Path) -> Option<Record> {
        let folder = folder()?;
        create_directory(&folder).ok()?;

        // A killed network leaves its record behind.
        for (file, recorded) in records() {
            if recorded == dir || !is_running(&recorded) {
                let _ = fs::remove_file(file);
            }
        }

        let record = Record { file: folder.join(format!("{:016x}", RandomState::new().hash_one(()))) };
        fs::write(&record.file, dir.to_str()?).ok()?;
        Some(record)
    }
}

impl Drop for Record {
    fn drop(&mut self) {
        // Readers ignore the record of a stopped network.
        let _ = fs::remove_file(&self.file);
    }
}

/// Under `sudo`, the home directory may be another user's. A folder of root there would lock out that user's wallet.
fn folder() -> Option<PathBuf> {
    let home = env::home_dir().filter(|home| home.is_absolute())?.canonicalize().ok()?;
    is_own(&home).then(|| home.join(".tallystick").join("running-testnets"))
}

/// Whether this is the folder of the records, or its parent with nothing else in it. A network's directory may be the
/// home directory, and then contains them.
pub fn holds_only_records(path: &Path) -> bool {
    let Some(folder) = folder().filter(|folder| folder.is_dir() && !path.is_symlink()) else { return false };
    let is_parent = folder.parent().is_some_and(|parent| is_same_directory(path, parent));

    is_same_directory(path, &folder) || (is_parent && list_directory(path).is_ok_and(|entries| entries.len() == 1))
}

/// Each record's file, and the directory that it names. A file that is being written is still empty.
fn records() -> impl Iterator<Item = (PathBuf, PathBuf)> {
    let entries = folder().and_then(|folder| list_directory(&folder).ok()).unwrap_or_default();
    entries.into_iter().filter_map(|entry| {
        let dir = PathBuf::from(read_text(&entry.path(), MAX_SMALL_BYTES)?);
        dir.is_absolute().then(|| (entry.path(), dir))
    })
}

/// The nodes of a killed `up` count too: they must be found to be stopped.
fn is_running(dir: &Path) -> bool {
    let has_node =
        || list_directory(dir).into_iter().flatten().any(|entry| is_held(&entry.path().join(NODE_LOCK_FILE)));
    is_held(&dir.join(LOCK_FILE)) || has_node()
}

/// The directories of other users that the search has passed over.
fn skipped() -> Vec<PathBuf> {
    let start = env::current_dir().ok().filter(|_| named_by_variable().is_none());
    start.map(|start| search(&start, is_own).skipped).unwrap_or_default()
}

fn describe_skipped(dir: &Path) -> String {
    format!("the testnet in {} is skipped, because it belongs to another user", dir.display())
}

/// For a command that has found its network by searching: says if a nearer one was skipped.
pub fn note_skipped() {
    for dir in skipped() {
        lines::say(&format!("note: {}", describe_skipped(&dir)));
    }
}

/// A hint for a command that has found no running network. It lists the skipped networks and the user's running ones.
/// `command_for` returns the command that would use one of them, or `None` to leave it out.
pub fn hint(command_for: impl Fn(&Path) -> Option<String>) -> Option<String> {
    let skipped = skipped();
    let mut running: Vec<PathBuf> = records().map(|(_, dir)| dir).filter(|dir| is_running(dir)).collect();
    running.retain(|dir| !skipped.iter().any(|other| is_same_directory(dir, other)));
    running.sort();

    let mut lines = Vec::new();
    for dir in skipped {
        let advice = command_for(&dir).map(|command| format!("; if you mean it: `{command}`"));
        lines.push(describe_skipped(&dir) + &advice.unwrap_or_default());
    }
    for dir in running {
        let place = dir.display();
        lines.extend(match is_held(&dir.join(LOCK_FILE)) {
            true => command_for(&dir).map(|command| format!("a testnet runs in {place}: `{command}`")),
            false => Some(format!("nodes of a killed testnet still run: `testnet down --dir {}`", shell::word(&dir))),
        });
    }
    (!lines.is_empty()).then(|| lines.join("\n  "))
}

/// The same for a program that has no option for the directory. It repeats the command line of this process.
pub fn hint_with_variable(program: &str) -> Option<String> {
    let is_program = |word: &OsString| PROGRAMS.iter().any(|name| word == name);
    let words: Vec<String> = env::args_os().skip(1).skip_while(is_program).map(shell::word).collect();
    hint(|dir| Some(format!("{TESTNET_VARIABLE}={} {} {}", shell::word(dir), typed(program), words.join(" "))))
}

/// These arguments for a shell, with `--dir DIR` in place of an earlier `--dir`.
pub fn with_dir(arguments: &[OsString], dir: &Path) -> String {
    let mut words = arguments.to_vec();
    shell::take_option(&mut words, "--dir");

    let end = words.iter().position(|word| word == "--").unwrap_or(words.len());
    words.splice(end..end, ["--dir".into(), dir.into()]);
    Vec::from_iter(words.iter().map(shell::word)).join(" ")
}
