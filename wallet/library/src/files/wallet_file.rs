//! The wallet file: one JSON document with what everybody may read, the words and the state, and a checksum over both. The words and the state are
//! encrypted unless the owner chose otherwise: argon2id derives a key from the passphrase, and XChaCha20-Poly1305 encrypts with it. The file is
//! always replaced as a whole, never changed in place.
//!
//! Three failures are told apart. A damaged file fails its checksum, which needs no passphrase. A complete file that does not decrypt means a wrong
//! passphrase (or an attacker who altered the file and its checksum: authenticated encryption cannot distinguish the two, but refuses both). A file
//! of a newer version says so.

mod payload;

use std::borrow::Cow;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Weak};
use std::time::Duration;

use argon2::{Algorithm, Argon2, Params, Version};
use chacha20poly1305::aead::{AeadInOut, KeyInit};
use chacha20poly1305::{XChaCha20Poly1305, XNonce};
use serde::{Deserialize, Serialize};
use tally_primitives::address::AddressPrefix;
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params as Network;
use tally_process::disks;
use tally_process::files::{self, create_directory};
use tally_wallet_core::keys::{Backup, KeySource, Keychain, Words, hide_in_debug, words};
use tally_wallet_core::ledger::{ChangeSet, State};
use zeroize::Zeroizing;

use self::payload::{Parts, SecretBytes, Stamp};
use super::replace::{FileLock, write_atomically};

/// How long a change waits for another process that holds the file.
pub const LOCK_PATIENCE: Duration = Duration::from_secs(5);

#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("there is no wallet file {}", path.display())]
    Missing { path: PathBuf },
    #[error("{} exists already; a wallet is never overwritten", path.display())]
    Exists { path: PathBuf },
    #[error("{} exists and is not {kind}; it stays as it is", path.display())]
    Occupied { path: PathBuf, kind: &'static str },
    #[error("the wallet file {} is corrupt: {problem}", path.display())]
    Corrupt { path: PathBuf, problem: String },
    #[error("the wallet file {} has format version {found}; this program knows up to {known}", path.display())]
    NewerVersion { path: PathBuf, found: u64, known: u64 },
    #[error("{} is missing, damaged or older than its wallet file, so the wallet cannot tell which purposes (idempotency keys) it has paid", path.display())]
    ReceiptsMissing { path: PathBuf },
    #[error("wrong passphrase for {}", path.display())]
    WrongPassphrase { path: PathBuf },
    #[error("{} is encrypted and needs its passphrase", path.display())]
    PassphraseNeeded { path: PathBuf },
    #[error("{} is in use by another wallet process{}", path.display(), owner_text(*owner))]
    Locked { path: PathBuf, owner: Option<u32> },
    #[error("{} was replaced by another wallet in the meantime", path.display())]
    Replaced { path: PathBuf },
    #[error("{} has another passphrase now", path.display())]
    Resealed { path: PathBuf },
    #[error("cannot derive the file's key: {reason}")]
    KeyDerivation { reason: String },
    #[error("the operating system returns no random numbers: {reason}")]
    NoRandomness { reason: String },
    #[error("cannot {action} {}: {source}", path.display())]
    Io { action: &'static str, path: PathBuf, source: io::Error },
}

fn owner_text(owner: Option<u32>) -> String {
    owner.map(|pid| format!(" (process {pid})")).unwrap_or_default()
}

impl FileError {
    pub fn io(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> FileError {
        let path = path.to_owned();
        move |source| FileError::Io { action, path, source }
    }
}

#[derive(Debug)]
pub enum Protection {
    /// Anybody who reads the file can take the money. For networks without value.
    None,
    Passphrase {
        passphrase: Passphrase,
        cost: KdfParams,
    },
}

impl Protection {
    fn into_key(self) -> Result<Option<FileKey>, FileError> {
        match self {
            Protection::None => Ok(None),
            Protection::Passphrase { passphrase, cost } => {
                FileKey::derive(cost, Hex::random()?, &passphrase.text).map(Some)
            }
        }
    }
}

/// A wallet file that was read but not opened: everything that can be known without its passphrase.
#[derive(Debug)]
pub struct Closed {
    path: PathBuf,
    envelope: Envelope,
}

impl Closed {
    pub fn read(path: &Path) -> Result<Closed, FileError> {
        // The file is replaced by renaming, which would replace a symbolic link instead of the file behind it.
        let path = path.canonicalize().map_err(|error| match error.kind() {
            io::ErrorKind::NotFound => FileError::Missing { path: path.to_owned() },
            _ => FileError::io("open", path)(error),
        })?;
        let envelope = Envelope::read(&path)?;
        Ok(Closed { path, envelope })
    }

    pub fn mark(&self) -> &Mark {
        &self.envelope.mark
    }

    pub fn is_encrypted(&self) -> bool {
        self.envelope.encryption.is_some()
    }

    /// Tries the passphrase in all its spellings.
    pub fn open(self, passphrase: Option<&Passphrase>) -> Result<WalletFile, FileError> {
        let Closed { path, envelope } = self;
        let Some(encryption) = &envelope.encryption else {
            let contents = envelope.open(&path, None)?;
            return Ok(WalletFile::new(path, envelope, None, contents));
        };

        let Some(passphrase) = passphrase else { return Err(FileError::PassphraseNeeded { path }) };
        for spelling in [&passphrase.text].into_iter().chain(&passphrase.earlier) {
            let key = FileKey::derive(encryption.cost, encryption.salt, spelling)?;
            match envelope.open(&path, Some(&key)) {
                Err(FileError::WrongPassphrase { .. }) => {}
                contents => return Ok(WalletFile::new(path, envelope, Some(key), contents?)),
            }
        }
        Err(FileError::WrongPassphrase { path })
    }
}

#[derive(Debug)]
pub struct WalletFile {
    pub path: PathBuf,
    pub mark: Mark,
    /// `None` if the file is not encrypted.
    key: Option<FileKey>,
    pub keys: KeySource,
    state: State,
    /// See [`WalletFile::current_address`]. The file stores it beside the state.
    current_address: Option<u32>,
    /// The genesis of the network whose payments are in `state`. See [`WalletFile::enter`].
    network: Option<BlockHash>,
    /// Changes that are in `state` but not in the file: they were postponed, another process held the lock, or the disk
    /// failed.
    unwritten: ChangeSet,
    /// The lock, while this process holds it: a command may need it in several places.
    held: Weak<files::FileLock>,
    /// Whether `state` differs from the file.
    is_ahead: bool,
    /// The file as this process has last read or written it.
    stamp: Stamp,
}

impl WalletFile {
    fn new(path: PathBuf, envelope: Envelope, key: Option<FileKey>, contents: Contents) -> WalletFile {
        let Contents { keys, state, current_address } = contents;
        WalletFile {
            path,
            stamp: envelope.stamp(),
            mark: envelope.mark,
            key,
            keys,
            state,
            current_address,
            network: None,
            unwritten: ChangeSet::default(),
            held: Weak::new(),
            is_ahead: false,
        }
    }

    /// Makes a new file, and its directories if they are missing.
    pub fn create(
        path: &Path,
        mark: Mark,
        keys: impl Into<KeySource>,
        protection: Protection,
    ) -> Result<WalletFile, FileError> {
        // Does not follow symbolic links, and the file need not exist.
        let path = std::path::absolute(path).map_err(FileError::io("find", path))?;
        if let Some(directory) = path.parent() {
            disks::require(directory).map_err(FileError::io("use the directory", directory))?;
            create_directory(directory).map_err(FileError::io("make the directory", directory))?;
            // Without it, only a warning is lost that may never be needed.
            let _ = disks::remember(directory);
        }
        let _lock = FileLock::acquire(&path, LOCK_PATIENCE)?;
        if path.symlink_metadata().is_ok() {
            return Err(FileError::Exists { path });
        }

        let key = protection.into_key()?;
        let keys = keys.into();
        let state = State::of_new_wallet();
        let envelope = Envelope::seal(mark, key.as_ref(), &keys, &state, None)?;
        envelope.write(&path)?;
        Ok(WalletFile::new(path, envelope, key, Contents { keys, state, current_address: None }))
    }

    /// Opens the file a second time, for another thread. That needs no passphrase.
    pub fn reopen(&self) -> Result<WalletFile, FileError> {
        let envelope = Envelope::read(&self.path)?;
        let mut contents = envelope.open(&self.path, self.key.as_ref())?;
        contents.state = self.entered(contents.state);
        let file = WalletFile::new(self.path.clone(), envelope, self.key.clone(), contents);
        Ok(WalletFile { network: self.network, ..file })
    }

    pub fn state(&self) -> &State {
        &self.state
    }

    /// The index of the address that a plain `wallet address` has last shown. A file of an earlier version lacks it,
    /// until this version shows such an address, labels one, or finds a new one paid.
    pub fn current_address(&self) -> Option<u32> {
        self.current_address
    }

    /// Marks this address as given out, without waiting for other processes. Fails if the file lacks that mark
    /// afterwards; the state in memory has it anyway.
    pub fn remember_current_address(&mut self, index: u32) -> Result<(), FileError> {
        let is_new = self.postpone(&ChangeSet::revealed(Keychain::Receive, index.saturating_add(1)));
        self.is_ahead |= self.current_address.replace(index) != Some(index);

        let written = self.try_lock().and_then(|lock| self.write_over_newest(&lock));
        if is_new { written } else { Ok(()) }
    }

    /// From here on, the state has the payments of this network only. The file keeps those of others.
    pub fn enter(&mut self, genesis: BlockHash) {
        self.network = Some(genesis);
        let state = std::mem::take(&mut self.state);
        self.state = self.entered(state);
    }

    fn entered(&self, mut state: State) -> State {
        if let Some(genesis) = self.network {
            // Files up to version 3 know only the name of the wallet's first network.
            let first = || Network::by_name(&self.mark.network).map_or(genesis, |first| first.genesis_hash());
            state.network.get_or_insert_with(first);
            state.enter(genesis);
        }
        state
    }

    /// Keeps other processes from changing the file, or from spending from the same wallet, until the lock is dropped.
    /// It is re-entrant: while this value holds the lock, every further call shares it.
    pub fn lock(&mut self) -> Result<FileLock, FileError> {
        self.lock_within(LOCK_PATIENCE)
    }

    /// The same, without waiting for other processes.
    pub fn try_lock(&mut self) -> Result<FileLock, FileError> {
        self.lock_within(Duration::ZERO)
    }

    pub fn lock_within(&mut self, patience: Duration) -> Result<FileLock, FileError> {
        if let Some(held) = self.held.upgrade().map(FileLock) {
            return Ok(held);
        }
        let lock = FileLock::acquire(&self.path, patience)?;
        self.held = Arc::downgrade(&lock.0);
        Ok(lock)
    }

    /// Adds changes to the file, on top of what other processes have written. Writes nothing if nothing is new.
    ///
    /// If this fails, the state in memory has the changes anyway.
    pub fn update(&mut self, changes: &ChangeSet) -> Result<(), FileError> {
        self.postpone(changes);
        let lock = self.lock()?;
        self.write_over_newest(&lock)
    }

    /// [`WalletFile::update`] for a caller that holds the lock.
    pub fn update_locked(&mut self, lock: &FileLock, changes: &ChangeSet) -> Result<(), FileError> {
        self.postpone(changes);
        self.write_over_newest(lock)
    }

    /// Adds changes without which something must not happen: either the file has them, or this fails and they are forgotten.
    pub fn commit(&mut self, lock: &FileLock, change: impl FnOnce(&mut State)) -> Result<(), FileError> {
        self.refresh()?;
        let mut state = self.state.clone();
        change(&mut state);
        if state == self.state {
            return self.write_over_newest(lock);
        }

        let old = std::mem::replace(&mut self.state, state);
        self.write().inspect_err(|_| self.state = old)
    }

    /// Adds changes that could be found again at any time. If the file cannot be written now, because another process holds the lock, the disk is
    /// read-only or the passphrase has changed, they stay in memory, and the command goes on.
    pub fn remember(&mut self, changes: &ChangeSet) {
        if self.postpone(changes) {
            let _ = self.try_lock().and_then(|lock| self.write_over_newest(&lock));
        }
    }

    /// Whether there is something for the owner that only this process knows.
    pub fn has_unwritten_news(&self) -> bool {
        !self.unwritten.news.is_empty()
    }

    /// Adds changes in memory, for the next write. Returns whether they made a difference.
    pub fn postpone(&mut self, changes: &ChangeSet) -> bool {
        // From here on, a label on the next address no longer means that an earlier version showed it to everybody.
        let used = self.state.rows.receive.used;
        if changes.rows.receive.used > used || changes.address_labels.values().any(Option::is_some) {
            self.current_address.get_or_insert(used.max(changes.rows.receive.used));
        }

        self.unwritten.merge(changes.clone());
        let is_new = self.state.apply(changes);
        self.is_ahead |= is_new;
        is_new
    }

    fn write_over_newest(&mut self, _held: &FileLock) -> Result<(), FileError> {
        self.refresh()?;
        if self.is_ahead {
            self.write()?;
        }
        self.unwritten = ChangeSet::default();
        Ok(())
    }

    /// Changes the protection of the file. Older copies keep their passphrase.
    ///
    /// If this fails, the old passphrase still opens the file.
    pub fn protect(&mut self, protection: Protection) -> Result<(), FileError> {
        let _lock = self.lock()?;
        self.refresh()?;
        let old = std::mem::replace(&mut self.key, protection.into_key()?);
        self.write().inspect_err(|_| self.key = old)
    }

    /// Reads what other processes have written since the file was opened. Without the lock they may write again at any moment.
    pub fn refresh(&mut self) -> Result<(), FileError> {
        if self.stamp.matches(&self.path) {
            return Ok(());
        }

        let newest = Envelope::read(&self.path)?;
        if newest.mark != self.mark {
            return Err(FileError::Replaced { path: self.path.clone() });
        }
        // Without another key derivation.
        let own = self.key.as_ref().map(|key| (key.cost, key.salt));
        if newest.encryption.as_ref().map(|encryption| (encryption.cost, encryption.salt)) != own {
            return Err(FileError::Resealed { path: self.path.clone() });
        }
        let Contents { keys, state, current_address } = newest.open(&self.path, self.key.as_ref())?;
        if keys != self.keys {
            return Err(FileError::Replaced { path: self.path.clone() });
        }

        self.stamp = newest.stamp();
        self.state = self.entered(state);
        self.current_address = current_address.or(self.current_address);
        self.is_ahead = self.state.apply(&self.unwritten);
        Ok(())
    }

    fn write(&mut self) -> Result<(), FileError> {
        let envelope =
            Envelope::seal(self.mark.clone(), self.key.as_ref(), &self.keys, &self.state, self.current_address)?;
        let stamp = envelope.stamp();
        // The new file may be there, although the system has reported an error afterwards.
        envelope.write(&self.path).or_else(|error| if stamp.matches(&self.path) { Ok(()) } else { Err(error) })?;

        self.stamp = stamp;
        self.is_ahead = false;
        self.unwritten = ChangeSet::default();
        Ok(())
    }
}

const FORMAT: &str = "tallystick-wallet";
/// The version that this program writes, and the newest that it reads.
///
/// 1: words, and the two rows of addresses. 2: state has more fields, which a program that knows only version 1 would drop; words may have an
/// extension, or there is a public key instead. 3: state knows payments that are gone. 4: state knows payments without an answer, purposes, and to which
/// network they belong; without them a program might pay twice. 5: state has orders in place of payments and purposes. 6: orders have numbers,
/// and can be abandoned or belong to a contract. 7: orders keep their agreed coins and their outcomes, and the book the
/// highest tip.
pub const VERSION: u64 = 7;
/// The largest file that is read, and so the largest that is written.
const MAX_FILE_BYTES: u64 = 64 << 20;

/// The network of a wallet. Anybody who can read the file can read this.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// The network's name when the wallet was made.
    pub network: String,
    /// The prefix of its addresses. The wallet can be used on every network with this prefix.
    pub address_prefix: AddressPrefix,
}

impl Mark {
    /// Reads only the start of a file, and checks nothing.
    pub fn peek(path: &Path) -> Option<Mark> {
        serde_json::from_str(&payload::read_fields_before(path)?).ok()
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Envelope {
    format: String,
    version: u64,
    #[serde(flatten)]
    pub mark: Mark,
    pub encryption: Option<Encryption>,
    /// Always empty: the digits of `contents` take its place in the file.
    payload: String,
    pub checksum: Hex<32>,
    #[serde(skip)]
    contents: SecretBytes,
}

/// Read first: the other fields depend on it.
#[derive(Deserialize)]
struct FormatVersion {
    format: String,
    version: u64,
}

impl Envelope {
    /// Reads the file, and checks everything that does not need the key.
    pub fn read(path: &Path) -> Result<Envelope, FileError> {
        let file = File::open(path).map_err(FileError::io("open", path))?;
        let corrupt = |problem: String| FileError::Corrupt { path: path.to_owned(), problem };
        let bytes = SecretBytes::read(file, MAX_FILE_BYTES).map_err(|error| match error.kind() {
            io::ErrorKind::FileTooLarge => corrupt(error.to_string()),
            _ => FileError::io("read", path)(error),
        })?;
        let Parts { frame: text, contents } = Parts::of(&bytes).map_err(corrupt)?;

        let kind: FormatVersion = serde_json::from_str(&text).map_err(|error| corrupt(not_readable(&error)))?;
        if kind.format != FORMAT {
            return Err(corrupt(format!("its format is not \"{FORMAT}\"")));
        }
        if kind.version > VERSION {
            return Err(FileError::NewerVersion { path: path.to_owned(), found: kind.version, known: VERSION });
        }
        let mut envelope: Envelope = serde_json::from_str(&text).map_err(|error| corrupt(not_readable(&error)))?;
        envelope.contents =
            contents.ok_or_else(|| corrupt("its payload is not written as wallets write it".to_owned()))?;
        if envelope.checksum != envelope.compute_checksum() {
            return Err(corrupt("its checksum does not match".to_owned()));
        }
        // Otherwise there is only one way to write a wallet. A changed space or letter case is damage too, although the checksum does not notice it.
        if envelope.frame().trim_end() != text.trim_end() {
            return Err(corrupt("it is not written as wallets write it".to_owned()));
        }
        if envelope.encryption.as_ref().is_some_and(|encryption| !encryption.cost.is_within_limits()) {
            return Err(corrupt("its key derivation asks for too much".to_owned()));
        }
        Ok(envelope)
    }

    pub fn seal(
        mark: Mark,
        key: Option<&FileKey>,
        keys: &KeySource,
        state: &State,
        current_address: Option<u32>,
    ) -> Result<Envelope, FileError> {
        let mut contents = encode(keys, state, current_address);
        let mut envelope = Envelope {
            format: FORMAT.to_owned(),
            version: VERSION,
            mark,
            encryption: None,
            payload: String::new(),
            contents: SecretBytes::default(),
            checksum: Hex([0; 32]),
        };
        if let Some(FileKey { cost, salt, key }) = key {
            let (kdf, cipher, nonce) = (Kdf::Argon2id, Cipher::XChaCha20Poly1305, Hex::random()?);
            envelope.encryption = Some(Encryption { kdf, cost: *cost, salt: *salt, cipher, nonce });
            // The header stays readable, but cannot be altered either.
            self::cipher(key)
                .encrypt_in_place(&XNonce::from(nonce.0), &envelope.header(), &mut contents.0)
                .map_err(|error| FileError::KeyDerivation { reason: error.to_string() })?;
        }
        envelope.contents = contents;
        envelope.checksum = envelope.compute_checksum();
        Ok(envelope)
    }

    pub fn open(&self, path: &Path, key: Option<&FileKey>) -> Result<Contents, FileError> {
        let invalid = || FileError::Corrupt { path: path.to_owned(), problem: "its contents are invalid".to_owned() };
        let (Some(key), Some(encryption)) = (key, &self.encryption) else {
            return decode(&self.contents).ok_or_else(invalid);
        };

        // Fails on a wrong key, and on any change.
        let mut contents = SecretBytes(self.contents.to_vec());
        cipher(&key.key)
            .decrypt_in_place(&XNonce::from(encryption.nonce.0), &self.header(), &mut contents.0)
            .map_err(|_| FileError::WrongPassphrase { path: path.to_owned() })?;
        decode(&contents).ok_or_else(invalid)
    }

    fn write(&self, path: &Path) -> Result<(), FileError> {
        let text = payload::insert(&self.frame(), &self.contents);
        if text.len() as u64 > MAX_FILE_BYTES {
            let error = io::Error::new(io::ErrorKind::FileTooLarge, "no wallet could read so large a file again");
            return Err(FileError::io("write", path)(error));
        }
        write_atomically(path, &text)
    }

    /// The file's text with an empty payload.
    fn frame(&self) -> String {
        serde_json::to_string_pretty(self).expect("every field has a form in JSON") + "\n"
    }

    fn stamp(&self) -> Stamp {
        Stamp::of(&self.frame(), &self.contents)
    }

    /// All readable fields in one fixed form. The encryption and the checksum both protect them from changes.
    fn header(&self) -> Vec<u8> {
        let header = (&self.format, self.version, &self.mark, &self.encryption);
        serde_json::to_vec(&header).expect("every field has a form in JSON")
    }

    pub fn compute_checksum(&self) -> Hex<32> {
        Hex(payload::checksum(&self.header(), &self.contents))
    }
}

/// The place of the mistake, without quoting the file: it may contain secrets.
fn not_readable(error: &serde_json::Error) -> String {
    format!("line {}, column {} cannot be read", error.line(), error.column())
}

/// The encrypted part.
pub(super) struct Contents {
    keys: KeySource,
    state: State,
    current_address: Option<u32>,
}

#[derive(Serialize, Deserialize)]
struct ContentsJson<'a> {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    words: Option<Zeroizing<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    extension: Option<Zeroizing<String>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    xpub: Option<String>,
    state: Cow<'a, State>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    current_address: Option<u32>,
}

fn encode(keys: &KeySource, state: &State, current_address: Option<u32>) -> SecretBytes {
    let (words, extension, xpub) = match keys {
        KeySource::Backup(Backup { words, extension }) => (Some(words.reveal()), Some(extension.clone()), None),
        KeySource::Watched(key) => (None, None, Some(key.to_string())),
    };
    let extension = extension.filter(|extension| !extension.is_empty());
    let json = ContentsJson { words, extension, xpub, state: Cow::Borrowed(state), current_address };

    // A text that grows is moved in memory, and leaves copies of the words behind. Room that stays unused costs nothing.
    let mut bytes = SecretBytes::with_capacity(MAX_FILE_BYTES / 2);
    serde_json::to_writer(&mut bytes.0, &json).expect("every field has a form in JSON");
    bytes
}

fn decode(bytes: &[u8]) -> Option<Contents> {
    let ContentsJson { words, extension, xpub, state, current_address } = serde_json::from_slice(bytes).ok()?;
    let keys = match (words, xpub) {
        (Some(words), None) => {
            KeySource::Backup(Backup { words: Words::parse(&words).ok()?, extension: extension.unwrap_or_default() })
        }
        (None, Some(key)) => KeySource::Watched(key.parse().ok()?),
        _ => return None,
    };
    Some(Contents { keys, state: state.into_owned(), current_address })
}

const KEY_SIZE: usize = 32;
const SALT_SIZE: usize = 16;
pub(super) const NONCE_SIZE: usize = 24;

hide_in_debug!(Passphrase, FileKey);

/// Erased from memory when dropped.
pub struct Passphrase {
    /// The spelling that new files are encrypted with.
    text: Zeroizing<String>,
    /// Spellings that files of earlier versions may be encrypted with.
    earlier: Vec<Zeroizing<String>>,
}

impl Passphrase {
    pub fn new(text: Zeroizing<String>) -> Passphrase {
        Passphrase { text: words::normal_spelling(&text), earlier: words::earlier_spellings(&text) }
    }

    pub fn is_empty(&self) -> bool {
        self.text.is_empty()
    }
}

/// The cost of trying one passphrase. It is in the file, so new files can have a higher cost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KdfParams {
    pub memory_kib: u32,
    pub passes: u32,
    /// Parts of the memory that are filled in parallel.
    pub lanes: u32,
}

impl KdfParams {
    /// Opening a stranger's file must not exhaust a machine with 4 GiB.
    pub const MAX_MEMORY_KIB: u32 = 1 << 20;
    pub const MAX_PASSES: u32 = 64;
    pub const MAX_LANES: u32 = 16;

    pub fn is_within_limits(self) -> bool {
        (self.lanes.saturating_mul(8)..=KdfParams::MAX_MEMORY_KIB).contains(&self.memory_kib)
            && (1..=KdfParams::MAX_PASSES).contains(&self.passes)
            && (1..=KdfParams::MAX_LANES).contains(&self.lanes)
    }
}

impl Default for KdfParams {
    /// 64 MiB, three passes and four lanes: the second choice that RFC 9106 recommends, for machines with little memory. The lanes run in parallel,
    /// so the owner waits less, but somebody who tries many passphrases gains nothing.
    fn default() -> KdfParams {
        KdfParams { memory_kib: 64 * 1024, passes: 3, lanes: 4 }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Encryption {
    pub kdf: Kdf,
    #[serde(flatten)]
    pub cost: KdfParams,
    pub salt: Hex<SALT_SIZE>,
    pub cipher: Cipher,
    pub nonce: Hex<NONCE_SIZE>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Kdf {
    Argon2id,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Cipher {
    XChaCha20Poly1305,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(super) struct Hex<const N: usize>(pub [u8; N]);

impl<const N: usize> TryFrom<String> for Hex<N> {
    type Error = hex::FromHexError;

    fn try_from(text: String) -> Result<Hex<N>, hex::FromHexError> {
        let mut bytes = [0; N];
        hex::decode_to_slice(text, &mut bytes)?;
        Ok(Hex(bytes))
    }
}

impl<const N: usize> From<Hex<N>> for String {
    fn from(bytes: Hex<N>) -> String {
        hex::encode(bytes.0)
    }
}

impl<const N: usize> Hex<N> {
    pub fn random() -> Result<Hex<N>, FileError> {
        let mut bytes = [0; N];
        getrandom::fill(&mut bytes).map_err(|error| FileError::NoRandomness { reason: error.to_string() })?;
        Ok(Hex(bytes))
    }
}

/// The key of an open file. It is kept because a key derivation for every change would take too long.
#[derive(Clone)]
pub(super) struct FileKey {
    cost: KdfParams,
    salt: Hex<SALT_SIZE>,
    key: Zeroizing<[u8; KEY_SIZE]>,
}

impl FileKey {
    pub fn derive(cost: KdfParams, salt: Hex<SALT_SIZE>, passphrase: &str) -> Result<FileKey, FileError> {
        let failed = |error: argon2::Error| FileError::KeyDerivation { reason: error.to_string() };
        let params = Params::new(cost.memory_kib, cost.passes, cost.lanes, Some(KEY_SIZE)).map_err(failed)?;
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
        let mut key = Zeroizing::new([0; KEY_SIZE]);
        argon2.hash_password_into(passphrase.as_bytes(), &salt.0, key.as_mut_slice()).map_err(failed)?;
        Ok(FileKey { cost, salt, key })
    }
}

pub(super) fn cipher(key: &[u8; KEY_SIZE]) -> XChaCha20Poly1305 {
    XChaCha20Poly1305::new(key.into())
}

#[cfg(test)]
mod tests;
