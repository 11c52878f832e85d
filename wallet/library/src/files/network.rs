//! The network of a wallet: a built-in one, or a network file. The file may have gained allocations since the wallet was made, and so have another
//! genesis.

use std::io;
use std::path::{Path, PathBuf};

use tally_local::network_files::networks_beside;
use tally_present::twins;
use tally_primitives::params::{MAX_FILE_BYTES, Params, ParamsError};
use tally_process::files::read_text;
use tally_process::home::expand;

use super::wallet_file::Mark;

#[derive(Debug, thiserror::Error)]
pub enum NetworkError {
    #[error("there is no network '{name}': it is not mainnet, testnet or devnet, and {} does not exist", path.display())]
    Unknown { name: String, path: PathBuf },
    #[error("cannot read the network file {}: {source}", path.display())]
    Unreadable { path: PathBuf, source: io::Error },
    #[error("{}: {source}", path.display())]
    Invalid { path: PathBuf, source: ParamsError },
    #[error(
        "the wallet is for {} (addresses begin with '{}'), not for {network} ('{prefix}')",
        mark.network, mark.address_prefix
    )]
    WrongWallet { mark: Mark, network: String, prefix: String },
}

/// The built-in network `name`, or the one in the network file `name` (relative to `directory`).
pub fn resolve(name: &str, directory: &Path) -> Result<Params, NetworkError> {
    if let Some(params) = Params::by_name(name) {
        return Ok(params);
    }
    let path = directory.join(expand(Path::new(name)));
    let text = read_text(&path, MAX_FILE_BYTES as u64).map_err(|source| {
        if source.kind() == io::ErrorKind::NotFound {
            NetworkError::Unknown { name: name.to_owned(), path: path.clone() }
        } else {
            NetworkError::Unreadable { path: path.clone(), source }
        }
    })?;
    Params::from_toml(&text).map_err(|source| NetworkError::Invalid { path, source })
}

/// Warnings if this network, which [`resolve`] found, can be taken for another one.
pub fn confusions(params: &Params, name: &str, directory: &Path) -> Vec<String> {
    if Params::by_name(name).is_some() {
        return Vec::new();
    }
    twins::warnings(params, networks_beside(&directory.join(expand(Path::new(name)))))
}

/// Refuses the wallet of another network. Networks with the same prefix are told apart by their genesis, for which the node is asked.
pub fn check_mark(mark: &Mark, params: &Params) -> Result<(), NetworkError> {
    if mark.address_prefix == params.address_prefix {
        return Ok(());
    }
    Err(NetworkError::WrongWallet {
        mark: mark.clone(),
        network: params.name.clone(),
        prefix: params.address_prefix.to_string(),
    })
}
