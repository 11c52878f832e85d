//! The file that remembers a swap or a channel. It is replaced as a whole before every step, so a program that is killed at any moment can continue
//! from there.
//!
//! The paths of the contract's wallets are relative to the file, so the folder of both can be moved or copied.

use std::io;
use std::path::{Component, Path, PathBuf};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tally_primitives::hash::BlockHash;
use tally_primitives::keys::PublicKey;

use super::replace::{self, folder_of, real_path, write_atomically};
use super::wallet_file::FileError;

/// The version that this program writes, and the newest that it reads.
///
/// 1: no version in the file, and absolute paths of the wallets. 2: the paths are relative to the file. 3: payments of a channel may have fee rates of
/// their own.
pub const VERSION: u32 = 3;

/// A state has a few kilobytes.
const MAX_BYTES: u64 = 16 << 20;

#[derive(Debug, thiserror::Error)]
pub enum StateFileError {
    #[error("there is no file {}", path.display())]
    Missing { path: PathBuf },
    #[error("{} exists already; it may be needed to get money back", path.display())]
    Exists { path: PathBuf },
    #[error("{} does not describe {what}: {problem}", path.display())]
    Invalid { path: PathBuf, what: &'static str, problem: String },
    #[error("{} has format version {found}; this program knows up to {VERSION}", path.display())]
    NewerVersion { path: PathBuf, found: u32 },
    #[error("cannot read {}: {source}", path.display())]
    Unreadable { path: PathBuf, source: io::Error },
    #[error(transparent)]
    Unwritable(#[from] FileError),
}

/// Read first: the other fields depend on it.
#[derive(Deserialize)]
struct FormatVersion {
    #[serde(default)]
    version: u32,
}

#[derive(Serialize)]
struct Contents<'a, T> {
    version: u32,
    #[serde(flatten)]
    state: &'a T,
}

/// Refuses an existing file. To be called before the wallet pays or gives out keys for a new contract.
pub fn check_free(path: &Path) -> Result<(), StateFileError> {
    match path.symlink_metadata() {
        Ok(_) => Err(StateFileError::Exists { path: path.to_owned() }),
        Err(_) => Ok(()),
    }
}

pub trait ContractState: Serialize + DeserializeOwned {
    /// What the file describes, for errors.
    const WHAT: &str;

    /// After the file was read again: keeps what this process knows better than the file.
    fn keep(&mut self, known: &Self);
}

/// A file that holds one `T`. Only its owner can read it.
#[derive(Debug)]
pub struct StateFile<T> {
    pub path: PathBuf,
    /// [`StateFile::save`] writes it.
    pub state: T,
}

impl<T: ContractState> StateFile<T> {
    pub fn create(path: &Path, state: T) -> Result<StateFile<T>, StateFileError> {
        check_free(path)?;
        let file = StateFile { path: path.to_owned(), state };
        file.save()?;
        Ok(file)
    }

    pub fn open(path: &Path) -> Result<StateFile<T>, StateFileError> {
        let path = path.to_owned();
        let text = match replace::read_text(&path, MAX_BYTES) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(StateFileError::Missing { path }),
            Err(source) => return Err(StateFileError::Unreadable { path, source }),
        };
        let FormatVersion { version: found } = serde_json::from_str(&text).map_err(invalid(&path, T::WHAT))?;
        if found > VERSION {
            return Err(StateFileError::NewerVersion { path, found });
        }
        let state = serde_json::from_str(&text).map_err(invalid(&path, T::WHAT))?;
        Ok(StateFile { path, state })
    }

    /// For a file that the owner has not named in this command. `None` if it cannot be read, or could block like a pipe.
    pub(crate) fn open_if_possible(path: &Path) -> Option<StateFile<T>> {
        replace::open_regular(path)?;
        StateFile::open(path).ok()
    }

    /// Reads what other processes have written. If the file cannot be read, the state stays as it is: taking coins must not wait for a disk.
    pub fn refresh(&mut self) {
        let _ = self.read_again();
    }

    /// The same for a step that changes the state: it must not be taken without the file.
    pub fn read_again(&mut self) -> Result<(), StateFileError> {
        let mut newest: StateFile<T> = StateFile::open(&self.path)?;
        newest.state.keep(&self.state);
        self.state = newest.state;
        Ok(())
    }

    /// Writes the file. After that no crash can undo it.
    ///
    /// If this fails, the step that it remembers must not be taken.
    pub fn save(&self) -> Result<(), StateFileError> {
        let contents = Contents { version: VERSION, state: &self.state };
        let text = serde_json::to_string_pretty(&contents).map_err(invalid(&self.path, T::WHAT))?;
        write_atomically(&self.path, format!("{text}\n").as_bytes())?;
        Ok(())
    }
}

fn invalid(path: &Path, what: &'static str) -> impl FnOnce(serde_json::Error) -> StateFileError {
    move |error| StateFileError::Invalid { path: path.to_owned(), what, problem: error.to_string() }
}

/// What identifies a contract's wallet: its network, and its key in the contract.
#[derive(Clone, Copy, Debug)]
pub struct Owner {
    pub genesis: BlockHash,
    pub key: PublicKey,
}

/// `wallet` as seen from the folder of `file`. The path is absolute only where no relative one exists, as between two drives.
pub fn relative(wallet: &Path, file: &Path) -> PathBuf {
    let (wallet, folder) = (real_path(wallet), real_path(&folder_of(file)));
    let shared = wallet.components().zip(folder.components()).take_while(|(one, other)| one == other).count();
    if shared == 0 {
        return wallet;
    }
    let up = folder.components().skip(shared).map(|_| Component::ParentDir);
    up.chain(wallet.components().skip(shared)).collect()
}

/// Where a recorded wallet is now. If it is gone, it may have moved together with `file`: then it is beside it, under the same name.
pub fn resolve(recorded: &Path, file: &Path) -> PathBuf {
    let folder = real_path(&folder_of(file));
    // Joining an absolute path gives that path.
    let there = folder.join(recorded);
    match recorded.file_name().map(|name| folder.join(name)) {
        Some(beside) if !there.exists() && beside.exists() => beside,
        _ => there,
    }
}

#[cfg(test)]
mod tests;
