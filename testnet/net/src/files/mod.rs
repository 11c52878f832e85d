//! A network's directory: the paths in it, the lock with which one `testnet up` at a time uses it, and how its files
//! are read and written. Each is written whole or not at all, so nobody reads half of one.

pub mod copy;
pub mod error;
pub mod holder;
pub mod logs;

use std::env;
use std::fs::{self, DirBuilder, File};
use std::io::{self, ErrorKind, Read, Seek, SeekFrom};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tally_local::node_files::{CHECKPOINT_DIRECTORY, EXPORTED_BLOCKS_FILE, LOG_FILE};
use tally_local::testnet;
use tally_local::testnet::usual_testnet;
use tally_primitives::parsing::printable::one_line;
use tally_primitives::parsing::text;
use tally_process::disks;
use tally_process::failure::Failure;
use tally_process::files::{self, FileLock, LockError, Readers, WatchedFile, is_held, is_lock_file, open_lock_file};
use tally_process::system::{DirBuilderExt, is_own};
use tally_rpc::token::TOKEN_KEY_FILE;
use tally_tls::certificate::{CERTIFICATE_FILE, CERTIFICATE_KEY_FILE};

pub use error::{Error, Kind};
pub use tally_local::node_files;

/// The people whose wallets have coins from the start.
pub const PEOPLE: [&str; 2] = ["alice", "bob"];

/// The owner of the wallet that receives the nodes' rewards.
pub const MINER: &str = "miner";

/// The owners of the wallets that `up` makes.
pub const FIRST_OWNERS: [&str; 3] = [PEOPLE[0], PEOPLE[1], MINER];

const CLASS_FILE: &str = "class.json";

/// The ending of an added person's file.
pub(crate) const PERSON_ENDING: &str = ".person.json";

/// The attacker of `testnet attack`, and the directory of the attacker's own nodes.
pub const ATTACKER: &str = "attacker";

/// A network's directory, as an absolute path without links.
#[derive(Clone, Debug)]
pub struct Layout {
    dir: PathBuf,
    /// Whether the user has given `--trust-dir`.
    is_trusted: bool,
    /// The lock file, if this process runs the network.
    watched_lock: Option<Arc<WatchedFile>>,
}

impl PartialEq for Layout {
    fn eq(&self, other: &Layout) -> bool {
        self.dir == other.dir
    }
}

impl Eq for Layout {}

impl Layout {
    /// This directory, or the usual one. Makes it if there is none.
    pub fn create(dir: Option<&Path>) -> Result<Layout, Error> {
        let dir = named_or_here(dir)?;
        // It will hold wallets and cookies.
        make_private_directory(&dir)?;
        let layout = Layout::absolute(&dir)?;
        if !layout.settings().exists() {
            disks::require(&dir).map_err(Error::file("use the directory", &dir))?;
        }
        // Without it, only a warning is lost that may never be needed.
        let _ = disks::remember(&dir);
        Ok(layout)
    }

    /// This directory, or the usual one here or in a parent directory. Fails if there is none.
    pub fn open(dir: Option<&Path>) -> Result<Layout, Error> {
        Layout::open_here(testnet::find_directory(dir).as_deref())
    }

    /// The same without parent directories, for commands that delete something.
    pub fn open_here(dir: Option<&Path>) -> Result<Layout, Error> {
        if dir.is_none()
            && !usual_testnet().is_dir()
            && let Some(dir) = testnet::find_directory(None)
        {
            return Err(Error::NotChosen { dir, reason: "is not in this directory" });
        }

        let dir = named_or_here(dir)?;
        if !dir.is_dir() {
            return Err(Error::NotRunning { dir });
        }
        Layout::absolute(&dir)
    }

    fn absolute(dir: &Path) -> Result<Layout, Error> {
        let dir = real_path(dir).map_err(Error::file("use the directory", dir))?;
        if dir.to_str().is_none() {
            // The path will stand in JSON, TOML and command lines.
            let source = io::Error::new(ErrorKind::InvalidInput, "its path is not UTF-8");
            return Err(Error::File { action: "use the directory", path: dir, source });
        }
        Ok(Layout { dir, is_trusted: false, watched_lock: None })
    }

    /// A trusted directory passes every [`Layout::check`].
    pub fn trusted(self, is_trusted: bool) -> Layout {
        Layout { is_trusted, ..self }
    }

    pub(crate) fn is_trusted(&self) -> bool {
        self.is_trusted
    }

    /// Refuses a directory whose links or settings lead out of it, see [`testnet::check`].
    pub fn check(&self) -> Result<(), Error> {
        if self.is_trusted {
            return Ok(());
        }
        testnet::check(&self.dir).map_err(|untrusted| {
            let is_running = self.watched_lock.is_none() && is_held(&self.lock_file());
            Error::new(Kind::Untrusted, untrusted).with_hint(match is_running {
                true => "remove it; if you meant it, stop the network and start it with --trust-dir",
                false => "remove it; if you meant it, add --trust-dir",
            })
        })
    }

    /// Refuses to start a node whose `node.toml` has a mistake. A program of the user may know more settings than
    /// ours, so it gets them if the directory is trusted.
    pub(crate) fn check_node_settings(&self, node: &str, runs_own_program: bool) -> Result<(), Error> {
        if runs_own_program && self.is_trusted {
            return Ok(());
        }
        testnet::check_node_settings(&self.node_dir(node)).map_err(|mistake| {
            Error::Refused(Failure::new(Kind::FileDamaged, format!("{node} cannot start: {mistake}"), mistake.hint))
        })
    }

    /// Makes [`Layout::is_gone`] work. Call it with the lock.
    pub(crate) fn watched(self) -> Result<Layout, Error> {
        let lock = WatchedFile::open(&self.lock_file()).map_err(Error::file("open", self.lock_file()))?;
        Ok(Layout { watched_lock: Some(Arc::new(lock)), ..self })
    }

    /// Whether the directory was deleted or moved while this process ran its network. Then nothing may be written or
    /// removed there: the path may belong to another network already.
    pub fn is_gone(&self) -> bool {
        self.watched_lock.as_ref().is_some_and(|lock| lock.is_gone())
    }

    pub fn require_in_place(&self) -> Result<(), Error> {
        if !self.is_gone() {
            return Ok(());
        }
        let what = if self.dir.exists() { self.lock_file() } else { self.dir.clone() };
        Err(Error::new(Kind::Io, format!("{} was deleted or moved, so its network stops", what.display())))
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The names of everything in the directory except the clutter of file managers and editors, sorted.
    pub fn names(&self) -> Result<Vec<String>, Error> {
        let entries = files::list_directory(&self.dir).map_err(Error::file("read", &self.dir))?;
        Ok(entries.iter().filter_map(|entry| entry.file_name().into_string().ok()).collect())
    }

    /// The nodes that have a directory in the network's.
    pub(crate) fn node_names(&self) -> Result<Vec<String>, Error> {
        let is_number = |text: &str| !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit());
        Ok(self.names()?.into_iter().filter(|name| name.strip_prefix("node-").is_some_and(is_number)).collect())
    }

    /// The name of something in the directory that is not its lock, not clutter, and not allowed.
    pub(crate) fn find_file_except(&self, is_allowed: &dyn Fn(&str) -> bool) -> Result<Option<String>, Error> {
        let entries = files::list_directory(&self.dir).map_err(Error::file("read", &self.dir))?;
        for entry in entries {
            let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
            let is_lock = path == self.lock_file() && is_lock_file(&path);
            if !is_lock && !is_allowed(&name) && !testnet::elsewhere::holds_only_records(&path) {
                return Ok(Some(name));
            }
        }
        Ok(None)
    }

    /// Locks the directory, as soon as it is free. Fails with [`Error::InUse`] if it is still in use after this time.
    pub fn lock(&self, limit: Duration) -> Result<FileLock, Error> {
        let path = self.lock_file();
        FileLock::acquire(|| open_lock_file(&path), limit.max(PROBE_TIME)).map_err(|error| match error {
            LockError::Held { pid } => Error::InUse { dir: self.dir.clone(), pid },
            LockError::Open(source) => Error::file("open", path)(source),
            LockError::Unsupported(source) => Error::file("lock", path)(source),
        })
    }

    pub fn is_locked(&self) -> Result<bool, Error> {
        let path = self.lock_file();
        match File::open(&path) {
            // A shared lock, so that two processes that ask at the same time do not see each other's.
            Ok(file) => Ok(matches!(FileLock::share(file), Err(LockError::Held { .. }))),
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
            Err(error) => Err(Error::file("open", path)(error)),
        }
    }

    /// Fails unless an `up` uses the directory.
    pub fn require_running(&self) -> Result<(), Error> {
        if self.is_locked()? { Ok(()) } else { Err(self.not_running()) }
    }

    pub fn not_running(&self) -> Error {
        Error::NotRunning { dir: self.dir.clone() }
    }

    pub(crate) fn not_in_sync(&self, waited: Duration, missing: String) -> Error {
        Error::NotInSync { seconds: waited.as_secs(), missing, dir: self.dir.clone() }
    }

    pub fn damaged(&self, path: &Path, reason: impl ToString) -> Error {
        Error::Damaged { path: path.to_owned(), reason: reason.to_string(), dir: self.dir.clone() }
    }

    /// The files that exist only while the network runs.
    pub(crate) fn files_of_run(&self) -> [PathBuf; 5] {
        [self.state(), self.condition(), self.control(), self.attack(), self.pace()]
    }

    /// All files with a fixed name, except the lock. The network file is last: it marks a half-deleted network as ours.
    pub(crate) fn own_files(&self) -> Vec<PathBuf> {
        let lasting = [
            self.settings(),
            self.chain(),
            self.old_network_file(),
            self.people_names(),
            self.attack_log(),
            self.room(),
            self.ports(),
            self.build(),
            self.up_log(),
            logs::old_path(&self.up_log()),
            self.token_key(),
            self.dir.join(CERTIFICATE_FILE),
            self.dir.join(CERTIFICATE_KEY_FILE),
            self.entrance(),
            self.saved(),
            self.class(),
            self.network_file(),
        ];
        self.files_of_run().into_iter().chain(lasting).collect()
    }

    pub fn network_file(&self) -> PathBuf {
        self.dir.join(testnet::NETWORK_FILE)
    }

    /// The same network without its newest rules, for the nodes of `--old-rules`.
    pub fn old_network_file(&self) -> PathBuf {
        self.dir.join("network-old-rules.toml")
    }

    /// What the network was made with. It is written last, so a network that has this file is complete.
    pub fn settings(&self) -> PathBuf {
        self.dir.join(testnet::SETTINGS_FILE)
    }

    /// The settings of a new network, while its genesis block is written.
    pub(crate) fn first_settings(&self) -> PathBuf {
        files::beside(&self.settings(), ".new")
    }

    /// See [`testnet::Chain`].
    pub(crate) fn chain(&self) -> PathBuf {
        self.dir.join(testnet::CHAIN_FILE)
    }

    /// What runs now. Missing when nothing runs.
    pub fn state(&self) -> PathBuf {
        self.dir.join("state.json")
    }

    /// The network's state in words, for wallets. Missing when nothing runs.
    pub fn condition(&self) -> PathBuf {
        self.dir.join("condition.json")
    }

    /// The nodes' last addresses, which the next start prefers.
    pub fn ports(&self) -> PathBuf {
        self.dir.join("ports.json")
    }

    /// The size and the time of the program that last ran the network.
    pub fn build(&self) -> PathBuf {
        self.dir.join("node-build.json")
    }

    /// Programs that the running network needs. Every start removes the directory, so nothing from before is run.
    pub fn programs(&self) -> PathBuf {
        self.dir.join("running-programs")
    }

    /// The directory with the program for a node's next restart.
    pub fn offered_program(&self, name: &str) -> PathBuf {
        self.programs().join(format!("{name}.offered"))
    }

    /// A node's chain from before it ran a program of the user.
    pub fn checkpoint(&self, name: &str) -> PathBuf {
        self.node_dir(name).join(CHECKPOINT_DIRECTORY)
    }

    /// The blocks since that checkpoint, one on each line.
    pub(crate) fn exported_blocks(&self, name: &str) -> PathBuf {
        self.node_dir(name).join(EXPORTED_BLOCKS_FILE)
    }

    /// The output of `up --detach`.
    pub fn up_log(&self) -> PathBuf {
        self.dir.join("up.log")
    }

    /// Locked by the `up` that uses the directory.
    pub fn lock_file(&self) -> PathBuf {
        self.dir.join(testnet::LOCK_FILE)
    }

    pub fn wallet(&self, person: &str) -> PathBuf {
        self.dir.join(format!("{person}.wallet"))
    }

    pub fn wallet_config(&self, person: &str) -> PathBuf {
        self.dir.join(format!("{person}.wallet.toml"))
    }

    /// The addresses of the network's people, for their wallets and the explorers.
    pub fn people_names(&self) -> PathBuf {
        self.dir.join(testnet::NAMES_FILE)
    }

    pub fn node_dir(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// The standard output and standard error of a node.
    pub fn node_log(&self, name: &str) -> PathBuf {
        self.node_dir(name).join(LOG_FILE)
    }

    /// The process and the addresses of a node that runs, as the node writes them.
    pub fn node_file(&self, name: &str) -> PathBuf {
        self.node_dir(name).join(tally_rpc::node_file::NODE_FILE)
    }

    pub fn cookie(&self, name: &str) -> PathBuf {
        self.node_dir(name).join(tally_rpc::auth::COOKIE_FILE)
    }

    /// The address of the control room, with its token. Missing when nothing runs.
    pub fn control(&self) -> PathBuf {
        self.dir.join("control.json")
    }

    /// The last address of the control room, with its token, so that a page that is still open finds it again.
    pub fn room(&self) -> PathBuf {
        self.dir.join("room.json")
    }

    /// The key of the tokens that open a closed network.
    pub fn token_key(&self) -> PathBuf {
        self.dir.join(TOKEN_KEY_FILE)
    }

    /// The same key, for a node's explorer.
    pub fn node_token_key(&self, name: &str) -> PathBuf {
        self.node_dir(name).join(TOKEN_KEY_FILE)
    }

    /// A page that sends a browser on to the control room. On a command line, other users could read the address with
    /// its token.
    pub fn entrance(&self) -> PathBuf {
        self.dir.join("open.html")
    }

    /// The network as one file, until `testnet save` has moved it to its place.
    pub fn saved(&self) -> PathBuf {
        self.dir.join("saved.tar.gz")
    }

    /// Payment channels between the network's people, each in a directory of its own. The Python package makes them.
    pub fn channels(&self) -> PathBuf {
        self.dir.join("channels")
    }

    /// The seats of the class, with the keys of its phones.
    pub fn class(&self) -> PathBuf {
        self.dir.join(CLASS_FILE)
    }

    /// The state of the attack on this network, or of the last one.
    pub fn attack(&self) -> PathBuf {
        self.dir.join("attack.json")
    }

    /// Older versions have left this file behind.
    pub fn pace(&self) -> PathBuf {
        self.dir.join("pace.json")
    }

    /// The directory of this network's attacker. It is laid out like a network's directory.
    pub fn attackers_dir(&self) -> PathBuf {
        self.dir.join(ATTACKER)
    }

    /// An attack holds this lock while it runs.
    pub fn attack_lock(&self) -> PathBuf {
        self.attackers_dir().join(testnet::LOCK_FILE)
    }

    /// An attack holds this lock while all miners should pause.
    pub(crate) fn pause_lock(&self) -> PathBuf {
        self.attackers_dir().join("pause.lock")
    }

    /// The output of an attack that was started in the control room.
    pub fn attack_log(&self) -> PathBuf {
        self.dir.join("attack.log")
    }
}

fn named_or_here(dir: Option<&Path>) -> Result<PathBuf, Error> {
    let usual = usual_testnet();
    match dir {
        Some(dir) => Ok(dir.to_owned()),
        None if usual.is_dir() && !is_own(&usual) => {
            Err(Error::NotChosen { dir: usual, reason: "belongs to another user" })
        }
        None => Ok(usual),
    }
}

/// A wallet that checks whether the network runs holds its lock for a moment.
const PROBE_TIME: Duration = Duration::from_millis(100);

/// Enough for the last lines of a log.
const TAIL_BYTES: u64 = 16 * 1024;

/// The limit of wallets, which have the longest files of a network. Without a limit, a device or another program's file
/// could fill the memory.
const MAX_FILE_BYTES: u64 = 64 << 20;

/// Replaces a file in one step, unless it has this content. `up` and other commands may do that at the same time.
pub fn replace(path: &Path, content: &str) -> Result<(), Error> {
    // Reading is much quicker than waiting for the disk. A pipe would block.
    if path.is_file() && read(path).is_ok_and(|old| old == content.as_bytes()) {
        return Ok(());
    }
    files::replace_among_others(path, content.as_bytes(), Readers::Everybody).map_err(Error::file("write", path))
}

/// Replaces a file that holds a secret. Only its owner can read it, from the first byte on.
pub fn replace_private(path: &Path, content: &str) -> Result<(), Error> {
    files::replace_among_others(path, content.as_bytes(), Readers::Owner).map_err(Error::file("write", path))
}

/// Makes a directory for its owner alone, unless it exists.
pub(crate) fn make_private_directory(path: &Path) -> Result<(), Error> {
    files::create_directory(path).map_err(Error::file("make the directory", path))
}

/// The absolute path without links, in the form that all programs understand.
pub fn real_path(path: &Path) -> io::Result<PathBuf> {
    let path = path.canonicalize()?;
    Ok(path.to_str().map(usual_form).map_or(path, PathBuf::from))
}

/// Windows begins such a path with `\\?\`, which its Explorer and some other programs refuse.
fn usual_form(path: &str) -> String {
    match path.strip_prefix(r"\\?\") {
        Some(rest) if rest.as_bytes().get(1) == Some(&b':') => rest.to_owned(),
        Some(rest) if rest.starts_with(r"UNC\") => format!(r"\\{}", &rest[4..]),
        _ => path.to_owned(),
    }
}

/// Reads a whole file, unless it is too long to be one of a network.
pub fn read(path: &Path) -> io::Result<Vec<u8>> {
    files::read_replaced(path, MAX_FILE_BYTES)
}

/// Reads a text in any encoding that an editor may have left; `None` if there is no such file.
pub fn read_if_there(path: &Path) -> Result<Option<String>, Error> {
    match read(path).and_then(|mut bytes| Ok(text::decode_in_place(&mut bytes)?)) {
        Ok(text) => Ok(Some(text)),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        Err(error) => Err(Error::file("read", path)(error)),
    }
}

pub fn remove_if_there(path: &Path) -> Result<(), Error> {
    files::remove_if_there(path).map_err(Error::file("remove", path))
}

/// Removes a file, or a directory with its content, if it exists.
pub fn remove_all(path: &Path) -> Result<(), Error> {
    if path.is_dir() { fs::remove_dir_all(path).map_err(Error::file("remove", path)) } else { remove_if_there(path) }
}

/// A value as JSON, in one line.
pub fn json(value: &impl Serialize) -> Result<String, Error> {
    serde_json::to_string(value).map_err(Error::system("write JSON"))
}

/// Reads a JSON file of a network; `None` if there is no such file.
pub fn load_json<T: DeserializeOwned>(layout: &Layout, path: &Path) -> Result<Option<T>, Error> {
    let text = read_if_there(path).map_err(|error| match error {
        Error::File { source, .. } if matches!(source.kind(), ErrorKind::InvalidData | ErrorKind::FileTooLarge) => {
            layout.damaged(path, source)
        }
        error => error,
    });
    text?.map(|text| serde_json::from_str(&text).map_err(|error| layout.damaged(path, error))).transpose()
}

/// Reads a JSON file. `None` if it is missing or damaged.
pub fn json_in<T: DeserializeOwned>(path: &Path) -> Option<T> {
    serde_json::from_str(&read_if_there(path).ok()??).ok()
}

/// Replaces a JSON file, laid out for people.
pub(crate) fn save_json(path: &Path, value: &impl Serialize) -> Result<(), Error> {
    let text = serde_json::to_string_pretty(value);
    let text = text.map_err(Error::system("write JSON"))?;
    replace(path, &(text + "\n"))
}

/// The last lines of a log without colours, from the byte `start` on. Empty if there is no log.
pub fn last_lines(path: &Path, start: u64, count: usize) -> Vec<String> {
    let read = || {
        let mut file = File::open(path)?;
        let length = file.metadata()?.len();
        file.seek(SeekFrom::Start(length.saturating_sub(TAIL_BYTES).max(start)))?;
        let mut bytes = Vec::new();
        file.take(TAIL_BYTES).read_to_end(&mut bytes)?;
        io::Result::Ok(bytes)
    };
    let bytes = read().unwrap_or_default();
    let text = String::from_utf8_lossy(&bytes);
    let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();
    lines[lines.len().saturating_sub(count)..].iter().map(|line| one_line(line)).collect()
}

/// A new directory for temporary files, for its owner alone: wallets without a passphrase may be in it. Dropping it
/// removes everything in it, unless the user wants to keep it.
#[derive(Debug)]
pub struct TemporaryDir {
    path: PathBuf,
    keep: bool,
}

impl TemporaryDir {
    /// `purpose` becomes a part of its name.
    pub fn new(purpose: &str, keep: bool) -> Result<TemporaryDir, Error> {
        let number = getrandom::u64().map_err(Error::system("get random numbers"))?;
        let path = env::temp_dir().join(format!("tally-{purpose}-{number:016x}"));
        DirBuilder::new().mode(0o700).create(&path).map_err(Error::file("make the directory", &path))?;
        Ok(TemporaryDir { path, keep })
    }

    pub fn path(&self) -> &Path {
        &self.path
    }
}

impl Drop for TemporaryDir {
    fn drop(&mut self) {
        if !self.keep {
            // The system cleans its directory for temporary files sooner or later.
            let _ = fs::remove_dir_all(&self.path);
        }
    }
}

#[cfg(test)]
mod tests;
