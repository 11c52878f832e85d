//! What the other rooms need of the machine: small files, clocks, tasks, and the limits of open files. Also the error
//! of a command.

pub mod clock;
pub mod task;

use std::fmt::Display;
use std::fs;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use tally_node_core::mempool::estimate::{self, SavedEstimates};
use tally_node_core::node::discovery::address_book::{self, SavedBook};
use tally_node_core::node::limits::MAX_MANUAL_PEERS;
use tally_node_core::node::peers::bans::Ban;
use tally_node_core::stratum::limits::MAX_CONNECTIONS as STRATUM_CONNECTIONS;
use tally_node_store::directory::{ADDRESSES_FILE, BANS_FILE, FEES_FILE};
use tally_node_store::system::failpoint;
use tally_node_store::system::open_files::MaxOpenFiles;
use tally_node_store::system::refusal::is_refusal;
use tally_primitives::hash::BlockHash;
use tally_primitives::parsing::printable::one_line;
use tally_process::files::{self, MAX_SMALL_BYTES, NewFile, Readers};
use tally_process::system::raise_open_files;
use tally_rpc::auth::{COOKIE_FILE, COOKIE_USER};

pub use tally_rpc::node_file::{NODE_FILE, NodeFile};

/// The most bytes of a file with a checksum. The longest is the list of bans, which has 1.4 MB when it is full.
const MAX_CHECKED_BYTES: u64 = 16 << 20;

/// Leaves a working directory that was deleted, because fjall does not open without one. A relative `data_dir` would
/// change its meaning, so then the process stays, and the store names the problem.
pub fn leave_deleted_directory(data_dir: &Path) {
    if let Some(root) = data_dir.ancestors().last()
        && data_dir.is_absolute()
        && std::env::current_dir().is_err()
    {
        // If this fails, the store names the problem too.
        let _ = std::env::set_current_dir(root);
    }
}

pub fn random_bytes<const COUNT: usize>() -> Result<[u8; COUNT]> {
    let mut bytes = [0; COUNT];
    getrandom::fill(&mut bytes)
        .map_err(|error| CommandError::failure(format!("the system has no random bytes: {error}")))?;
    Ok(bytes)
}

/// Exit codes of all Tallystick programs.
pub mod exit_code {
    /// All errors without a code of their own.
    pub const FAILURE: u8 = 1;
    /// The command line, a configuration file or an input is wrong.
    pub const USAGE: u8 = 2;
    pub const REFUSED: u8 = 4;
    pub const UNREACHABLE: u8 = 5;
}

/// Longer messages lose their middle. They quote a value, and their end names the problem.
const MAX_MESSAGE: usize = 2000;

pub type Result<T, E = CommandError> = std::result::Result<T, E>;

#[derive(Debug, thiserror::Error)]
#[error("{message}")]
pub struct CommandError {
    /// What is wrong, in one line.
    pub message: String,
    /// What to do about it, in one line.
    pub hint: Option<String>,
    pub code: u8,
}

impl CommandError {
    pub fn failure(message: impl Display) -> Self {
        Self::new(exit_code::FAILURE, &message)
    }

    pub fn usage(message: impl Display) -> Self {
        Self::new(exit_code::USAGE, &message)
    }

    pub fn new(code: u8, message: &dyn Display) -> Self {
        Self { message: shortened(one_line(message.to_string().trim())), hint: None, code }
    }

    pub fn with_hint(mut self, hint: impl Display) -> Self {
        self.hint = Some(one_line(hint.to_string().trim()));
        self
    }
}

pub fn shortened(text: String) -> String {
    let half = MAX_MESSAGE / 2;
    match text.len() > MAX_MESSAGE {
        true => format!(
            "{} … {}",
            &text[..text.floor_char_boundary(half)],
            &text[text.ceil_char_boundary(text.len() - half)..]
        ),
        false => text,
    }
}

pub const COOKIE_BYTES: usize = 32;

/// A small file in the data directory that only its owner can read, such as the cookie. It is written completely or not at
/// all, and removed when this is dropped.
#[derive(Debug)]
pub struct PrivateFile {
    path: PathBuf,
}

impl PrivateFile {
    /// Writes a file that only its owner can read. Replaces an old one in one step.
    pub fn write(directory: &Path, name: &str, content: &[u8]) -> Result<Self> {
        let path = directory.join(name);
        let write = || {
            let mut new = NewFile::create(&path, Readers::Owner)?;
            failpoint::hit("file.write")?;
            new.write_all(content)?;
            failpoint::hit("file.rename")?;
            new.finish()?;
            failpoint::hit("file.renamed")
        };
        write().map_err(|error| CommandError::failure(format!("cannot write {}: {error}", path.display())))?;
        Ok(Self { path })
    }

    pub fn keep(self) {
        std::mem::forget(self);
    }

    pub fn write_node(directory: &Path, node: &NodeFile) -> Result<Self> {
        let text = serde_json::to_vec(node).map_err(CommandError::failure)?;
        Self::write(directory, NODE_FILE, &text)
    }

    pub fn is_node_file(&self) -> bool {
        self.path.file_name().is_some_and(|name| name == NODE_FILE)
    }

    /// Writes a new cookie. Returns the file and the `user:password` in it.
    pub fn write_cookie(directory: &Path) -> Result<(Self, String)> {
        let cookie = format!("{COOKIE_USER}:{}", hex::encode(random_bytes::<COOKIE_BYTES>()?));
        let file = Self::write(directory, COOKIE_FILE, cookie.as_bytes())?;
        Ok((file, cookie))
    }
}

impl Drop for PrivateFile {
    fn drop(&mut self) {
        if let Err(error) = fs::remove_file(&self.path) {
            tracing::debug!(path = %self.path.display(), %error, "removing");
        }
    }
}

const LABEL: &str = "crc32c ";

/// Longer texts are not repaired. Trying every bit takes a time that grows with the square of the length.
const MAX_REPAIRED_BYTES: usize = 4096;

/// A small text file with a checksum in its last line. If the disk has flipped one bit, the file is repaired: of all texts
/// that differ in one bit, only the original one has this checksum. (For texts of this length, a crc32c finds up to three
/// wrong bits.)
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Opened {
    Good(String),
    /// One bit was wrong. This is the repaired text.
    Repaired(String),
    /// A text without a checksum, from an older version or written manually.
    Bare(String),
    Damaged,
}

/// Adds the checksum to a text, which must end with a line feed.
pub fn seal(text: &str) -> String {
    format!("{text}{LABEL}{:08x}\n", crc32c::crc32c(text.as_bytes()))
}

/// Checks and removes the checksum, and repairs one flipped bit.
pub fn open_checked(bytes: &[u8]) -> Opened {
    if let Some(text) = sealed(bytes) {
        return Opened::Good(text.to_owned());
    }
    if bytes.len() <= MAX_REPAIRED_BYTES {
        let mut tried = bytes.to_vec();
        for bit in 0..8 * bytes.len() {
            tried[bit / 8] ^= 1 << (bit % 8);
            if let Some(text) = sealed(&tried) {
                return Opened::Repaired(text.to_owned());
            }
            tried[bit / 8] ^= 1 << (bit % 8);
        }
    }
    match std::str::from_utf8(bytes) {
        Ok(text) if !text.contains(LABEL) => Opened::Bare(text.to_owned()),
        _ => Opened::Damaged,
    }
}

/// Reads a file of a data directory. Writes it again if it was repaired, or if it has no checksum yet and `accept` is
/// true for its text.
/// If it cannot be written, that is only logged.
pub fn read_checked(directory: &Path, name: &str, accept: &dyn Fn(&str) -> bool) -> io::Result<Option<String>> {
    let path = directory.join(name);
    let opened = open_checked(&files::read(&path, MAX_CHECKED_BYTES)?);
    let text = match opened {
        Opened::Good(text) => return Ok(Some(text)),
        Opened::Repaired(text) => {
            tracing::warn!(path = %path.display(), "repaired one wrong bit in the file");
            text
        }
        Opened::Bare(text) if accept(&text) => text,
        Opened::Bare(_) | Opened::Damaged => return Ok(None),
    };
    if let Err(error) = write_checked(directory, name, &text) {
        tracing::warn!(%error, "cannot write the file again");
    }
    Ok(Some(text))
}

pub fn write_checked(directory: &Path, name: &str, text: &str) -> Result<()> {
    PrivateFile::write(directory, name, seal(text).as_bytes()).map(PrivateFile::keep)
}

fn sealed(bytes: &[u8]) -> Option<&str> {
    let (text, last) = std::str::from_utf8(bytes).ok()?.strip_suffix('\n')?.rsplit_once(LABEL)?;
    let sum = u32::from_str_radix(last, 16).ok()?;
    let is_canonical = format!("{sum:08x}") == last && (text.is_empty() || text.ends_with('\n'));
    (is_canonical && sum == crc32c::crc32c(text.as_bytes())).then_some(text)
}

/// What the last run left in the data directory: the address book, the operator's bans and the fee estimates. A node also
/// works without them, so a damaged file is only a warning, and the part is empty. A file that the system refuses to read
/// may be sound, so this run does not replace it.
#[derive(Debug)]
pub struct LastRun {
    pub estimates: Option<SavedEstimates>,
    pub addresses: Option<SavedBook>,
    pub bans: Vec<Ban>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Replaceable {
    pub estimates: bool,
    pub addresses: bool,
    pub bans: bool,
}

impl LastRun {
    pub fn read(directory: &Path, genesis: BlockHash) -> (Self, Replaceable) {
        let estimates = read_estimates(directory, genesis);
        let addresses = read_addresses(directory, genesis);
        let bans = read_bans(directory);
        let replaceable =
            Replaceable { estimates: estimates.is_ok(), addresses: addresses.is_ok(), bans: bans.is_ok() };
        let last_run = Self {
            estimates: estimates.unwrap_or_default(),
            addresses: addresses.unwrap_or_default(),
            bans: bans.unwrap_or_default(),
        };
        (last_run, replaceable)
    }
}

fn read_estimates(directory: &Path, genesis: BlockHash) -> io::Result<Option<SavedEstimates>> {
    let decode = |bytes: &[u8]| SavedEstimates::decode(bytes, genesis);
    read_file(&directory.join(FEES_FILE), "the saved fee estimates", estimate::MAX_SAVED_BYTES, decode)
}

fn read_addresses(directory: &Path, genesis: BlockHash) -> io::Result<Option<SavedBook>> {
    let decode = |bytes: &[u8]| SavedBook::decode(bytes, genesis);
    read_file(&directory.join(ADDRESSES_FILE), "the address book", address_book::MAX_SAVED_BYTES, decode)
}

pub fn save_addresses(directory: &Path, book: &[u8]) {
    match PrivateFile::write(directory, ADDRESSES_FILE, book) {
        Ok(file) => file.keep(),
        Err(error) => tracing::warn!(%error, "cannot save the address book"),
    }
}

/// Reads one file; `None` if there is none, or it is damaged. `what` is its name in the log.
/// Fails if the system refuses. Then the file must not be replaced.
fn read_file<T, E: Display>(
    path: &Path,
    what: &str,
    max_bytes: usize,
    decode: impl FnOnce(&[u8]) -> Result<T, E>,
) -> io::Result<Option<T>> {
    let reason = match files::read(path, max_bytes as u64) {
        Ok(bytes) => match decode(&bytes) {
            Ok(content) => return Ok(Some(content)),
            Err(error) => error.to_string(),
        },
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) if is_refusal(&error) => return Err(report_refusal(path, what, error)),
        Err(error) => error.to_string(),
    };
    tracing::warn!(path = %path.display(), reason, "ignoring {what}; starting with an empty one");
    Ok(None)
}

fn report_refusal(path: &Path, what: &str, error: io::Error) -> io::Error {
    tracing::warn!(path = %path.display(), %error, "cannot read {what}; starting with an empty one, and the file is not replaced");
    error
}

fn read_bans(directory: &Path) -> io::Result<Vec<Ban>> {
    let path = directory.join(BANS_FILE);
    let bans_of = |text: &str| serde_json::from_str::<Vec<Ban>>(text);
    let text = match read_checked(directory, BANS_FILE, &|text| bans_of(text).is_ok()) {
        Ok(text) => text,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) if is_refusal(&error) => return Err(report_refusal(&path, "the list of bans", error)),
        Err(error) => {
            tracing::warn!(path = %path.display(), %error, "ignoring the list of bans");
            return Ok(Vec::new());
        }
    };
    // Somebody may have edited the list, and left the old checksum below it.
    let edited = || {
        let text = files::read_text(&path, MAX_CHECKED_BYTES).ok()?;
        let bans = bans_of(text.split(LABEL).next()?).ok()?;
        tracing::warn!(path = %path.display(), "the list of bans was edited or is damaged: check it with `listbanned`");
        Some(bans)
    };
    Ok(text.and_then(|text| bans_of(&text).ok()).or_else(edited).unwrap_or_else(|| {
        tracing::warn!(path = %path.display(), "ignoring the list of bans, because the file is damaged");
        Vec::new()
    }))
}

pub fn save_bans(directory: &Path, bans: &[Ban]) -> Result<()> {
    let text = serde_json::to_string(bans).map_err(CommandError::failure)?;
    write_checked(directory, BANS_FILE, &format!("{text}\n"))
}

/// Maximum number of connections. When all are taken, the one that has been idle longest is closed.
pub const HTTP_CONNECTIONS: usize = 256;

/// Number of inbound connections above the node's limit. They are accepted, so that the node can choose which peers to
/// keep.
pub const SPARE_INBOUND: usize = 128;

/// Number of stores. A node that began with a snapshot verifies it in a second store.
const STORES: usize = 2;

/// Descriptors without a limit of their own: standard streams, listeners, runtimes, locks, journals, tables that are
/// being merged, and outbound peers.
const UNCOUNTED: usize = 128;

/// Set if the system allows fewer descriptors than all parts want.
static SCARCE: OnceLock<Budget> = OnceLock::new();

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Budget {
    wanted: usize,
    available: usize,
}

impl Budget {
    /// The share of a part that wants `limit` descriptors: at least 1, unless it wants none.
    fn share(self, limit: usize) -> usize {
        if self.available >= self.wanted { limit } else { limit.min((limit * self.available / self.wanted).max(1)) }
    }
}

/// The sum of all limits: both HTTP servers, miners, inbound peers, manually added peers, and the files of the stores.
fn wanted_descriptors(max_inbound: usize) -> usize {
    let connections = 2 * HTTP_CONNECTIONS + STRATUM_CONNECTIONS + max_inbound + SPARE_INBOUND + MAX_MANUAL_PEERS;
    connections + STORES * MaxOpenFiles::WANTED.total()
}

/// Raises the process's limit to what a node with this many inbound peers needs. If the system allows less, [`share_descriptors`]
/// returns smaller shares from now on.
pub fn raise_file_limit(max_inbound: usize) {
    let wanted = wanted_descriptors(max_inbound);
    let needed = (wanted + UNCOUNTED) as u64;
    let Some(current) = raise_open_files(needed) else {
        return;
    };
    let available = usize::try_from(current).unwrap_or(usize::MAX).saturating_sub(UNCOUNTED);
    tracing::warn!(
        limit = current,
        needed,
        "the system allows this process only few open files, so it accepts fewer connections; raise the limit with ulimit -n, or LimitNOFILE= of systemd"
    );
    // A second node in the same process has the same limit.
    let _ = SCARCE.set(Budget { wanted, available });
    MaxOpenFiles::reduced(share_descriptors).enforce();
}

/// glibc reserves 64 MB of address space for each thread. Under a limit, a process that uses little memory may then abort,
/// or get no more threads. Neither failure names the limit.
///
/// The node neither replaces nor tunes the allocator. mimalloc takes more memory. With glibc, fewer arenas or a fixed
/// mmap threshold save memory, but are slower. Only the container image limits the arenas.
pub fn warn_if_address_space_is_limited() {
    if std::env::var_os("MALLOC_ARENA_MAX").is_some_and(|arenas| arenas == "1") {
        return;
    }

    // Only Linux has this file, and glibc.
    let limits = files::read_text(Path::new("/proc/self/limits"), MAX_SMALL_BYTES).unwrap_or_default();
    let limit = limits.lines().find_map(|line| line.strip_prefix("Max address space")?.split_whitespace().next());
    if let Some(bytes) = limit.and_then(|limit| limit.parse::<u64>().ok()) {
        tracing::warn!(
            limit_mib = bytes >> 20,
            "the address space is limited, so the node may abort or get no threads although it uses little memory; set MALLOC_ARENA_MAX=1, or raise the limit with ulimit -v, or LimitAS= of systemd"
        );
    }
}

/// The connection slots that a server gets: `limit`, or fewer where the system allows few open files.
pub fn share_descriptors(limit: usize) -> usize {
    SCARCE.get().map_or(limit, |budget| budget.share(limit))
}

#[cfg(test)]
mod tests;
