//! Facts that would take long to find again, kept beside the wallet file: the locks of all addresses, their transactions and coins, and the
//! recipients of the wallet's payments. This shows all payments, so the file is encrypted with a key that follows from the account's public key: only
//! somebody who can open the wallet file can read it. Whatever is wrong with the cache, it counts as missing.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use chacha20poly1305::XNonce;
use chacha20poly1305::aead::AeadInOut;
use tally_primitives::address::AddressPrefix;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, Txid, tagged_hash};
use tally_primitives::transaction::Transaction;
use tally_process::files::beside;

use super::notice;
use super::replace::{check_place, open_regular, skip_mark, write_quickly};
use super::wallet_file::{FileError, Hex, NONCE_SIZE, cipher};
use crate::keys::{Account, Addresses, Both};
use crate::ledger::{Details, KnownBlock, Ledger, Record};

/// Change the number with the encoding: older caches are then ignored and made again. (Those of version 0.1.0 have no mark, and would then count as
/// another's file: see [`write_cache`].) Only fields that are added at the end do not need this, see [`decode`].
const TAG: &str = "tallystick/wallet-cache/1";

/// Encoded like blocks and transactions.
type Contents = (Both<Vec<LockHash>>, Ledger);

#[derive(Debug)]
pub struct Cache {
    key: [u8; 32],
    /// Whether the owner was told that another file has the cache's name.
    is_noted: bool,
    /// Transactions of the wallet that were read from a node.
    details: BTreeMap<Txid, Details>,
    /// The numbers of locks and details in the file, and the last block that it knows.
    written: (usize, usize, Option<KnownBlock>),
}

/// The details, and payments that a reorganisation took out of the chain.
type Later = (BTreeMap<Txid, Details>, BTreeMap<Txid, Record>);

/// The caches of earlier versions end before the reorganised payments, or before the details.
fn decode(bytes: &[u8]) -> Option<(Contents, Later)> {
    let size = bytes.len();
    let with_details =
        || encode::decode(bytes, size).ok().map(|(contents, details)| (contents, (details, BTreeMap::new())));
    let oldest = || Some((encode::decode(bytes, size).ok()?, Later::default()));
    encode::decode(bytes, size).ok().or_else(with_details).or_else(oldest)
}

impl Cache {
    pub fn empty(account: &Account, genesis: &BlockHash) -> Cache {
        let key = tagged_hash(TAG, &[account.key().to_string().as_bytes(), genesis.as_bytes()]);
        Cache { key, is_noted: false, details: BTreeMap::new(), written: (0, 0, None) }
    }

    /// Reads the cache. A missing or damaged one counts as empty.
    pub fn load(
        wallet: &Path,
        account: &Account,
        genesis: &BlockHash,
        prefix: &AddressPrefix,
    ) -> (Cache, Addresses, Ledger) {
        let key = Cache::empty(account, genesis).key;
        let read = read_cache(wallet, &key).and_then(|bytes| decode(&bytes));
        let ((locks, mut ledger), (details, reorganised)) = read.unwrap_or_default();
        ledger.reorganised = reorganised;
        let addresses = Addresses::with_locks(account, prefix.clone(), locks);
        let written = (addresses.count(), details.len(), ledger.blocks.last().copied());
        (Cache { key, is_noted: false, details, written }, addresses, ledger)
    }

    pub fn details(&self, txid: &Txid) -> Option<&Details> {
        self.details.get(txid)
    }

    pub fn learn(&mut self, txid: Txid, transaction: &Transaction) {
        self.details.entry(txid).or_insert_with(|| Details::from(transaction));
    }

    /// Writes the file if there is enough news.
    pub fn save(&mut self, wallet: &Path, addresses: &Addresses, ledger: &mut Ledger) -> Result<(), FileError> {
        let (locks, details, block) = self.written;
        if addresses.count() == locks && self.details.len() == details && !ledger.is_worth_writing(block) {
            return Ok(());
        }
        let bytes = encode::encode(&((addresses.locks(), &*ledger), (&self.details, &ledger.reorganised)));
        ledger.is_changed = false;
        match write_cache(wallet, &self.key, bytes) {
            Err(error @ FileError::Occupied { .. }) => {
                if !std::mem::replace(&mut self.is_noted, true) {
                    notice::note(format_args!("{error}. Without a cache every command takes longer"));
                }
            }
            result => result?,
        }
        self.written = (addresses.count(), self.details.len(), ledger.blocks.last().copied());
        Ok(())
    }
}

const MARK: &[u8] = b"tallystick wallet cache\n";

const MAX_BYTES: u64 = 1 << 30;

pub fn cache_path(wallet: &Path) -> PathBuf {
    beside(wallet, ".cache")
}

/// `None` if there is no cache that this key opens.
pub fn read_cache(wallet: &Path, key: &[u8; 32]) -> Option<Vec<u8>> {
    let mut file = open_regular(&cache_path(wallet))?;
    skip_mark(&mut file, MARK).ok()?;
    unseal(&mut file, key).ok()?
}

/// Replaces the cache of a wallet file. The caches of version 0.1.0 have no mark, so only the key tells them from other files.
pub fn write_cache(wallet: &Path, key: &[u8; 32], mut contents: Vec<u8>) -> Result<(), FileError> {
    let path = cache_path(wallet);
    let is_cache = |file: &mut File| Ok(skip_mark(file, MARK)? || unseal(file, key)?.is_some());
    check_place(&path, "the cache of this wallet", is_cache)?;
    let nonce = Hex::<NONCE_SIZE>::random()?.0;
    cipher(key)
        .encrypt_in_place(&XNonce::from(nonce), b"", &mut contents)
        .map_err(|error| FileError::KeyDerivation { reason: error.to_string() })?;
    write_quickly(&path, &[MARK, &contents, &nonce])
}

/// Decrypts the rest of a file. `None` if this key does not open it.
fn unseal(file: &mut File, key: &[u8; 32]) -> io::Result<Option<Vec<u8>>> {
    if file.metadata()?.len() > MAX_BYTES {
        return Ok(None);
    }
    let mut contents = Vec::new();
    file.read_to_end(&mut contents)?;
    // The nonce is at the end, so that the contents need not be moved.
    let Some(nonce) = contents.last_chunk::<NONCE_SIZE>().map(|nonce| XNonce::from(*nonce)) else { return Ok(None) };
    contents.truncate(contents.len() - NONCE_SIZE);
    Ok(cipher(key).decrypt_in_place(&nonce, b"", &mut contents).ok().map(|()| contents))
}

#[cfg(test)]
mod tests;
