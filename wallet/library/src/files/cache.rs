//! Facts that would take long to find again, kept beside the wallet file: the locks of all addresses, their transactions and coins, and the
//! recipients of the wallet's payments. This shows all payments, so the file is encrypted with a key that follows from the account's public key: only
//! somebody who can open the wallet file can read it. Whatever is wrong with the cache, it counts as missing.
//!
//! Each entry of the file has the changes since the one before: new locks, new details, and patches for the ledger.

mod log;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Seek, SeekFrom};
use std::path::{Path, PathBuf};

use chacha20poly1305::XNonce;
use chacha20poly1305::aead::AeadInOut;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tally_primitives::address::AddressPrefix;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, Txid, tagged_hash};
use tally_primitives::transaction::Transaction;
use tally_process::files::{beside, read_rest};
use tally_wallet_core::keys::{Account, Addresses, Both, Keychain};
use tally_wallet_core::ledger::{Covered, Details, KnownBlock, Ledger, OwnedCoin, Record};

use self::log::{Log, MARK, MAX_BYTES};
use super::replace::{check_place, open_regular, remove_if_marked, skip_mark};
use super::wallet_file::{FileError, NONCE_SIZE, cipher};

const KEY_TAG: &str = "tallystick/wallet-cache/1";

#[derive(Debug)]
pub struct Cache {
    key: [u8; 32],
    /// Whether the caller knows that another file has the cache's name.
    is_noted: bool,
    /// Transactions of the wallet that were read from a node.
    details: BTreeMap<Txid, Details>,
    /// The details that the file lacks.
    new_details: BTreeMap<Txid, Details>,
    written_locks: Both<usize>,
    written_block: Option<KnownBlock>,
    /// `None` if there is no file to append to.
    log: Option<Log>,
}

impl Cache {
    pub fn empty(account: &Account, genesis: &BlockHash) -> Cache {
        Cache {
            key: tagged_hash(KEY_TAG, &[account.key().to_string().as_bytes(), genesis.as_bytes()]),
            is_noted: false,
            details: BTreeMap::new(),
            new_details: BTreeMap::new(),
            written_locks: Both::default(),
            written_block: None,
            log: None,
        }
    }

    /// Reads the cache. A missing or damaged one counts as empty.
    pub fn load(
        wallet: &Path,
        account: &Account,
        genesis: &BlockHash,
        prefix: &AddressPrefix,
    ) -> (Cache, Addresses, Ledger) {
        let empty = Cache::empty(account, genesis);
        let read = open_regular(&cache_path(wallet)).and_then(|mut file| Contents::read(&mut file, &empty.key));
        let Contents { locks, details, ledger, log } = read.unwrap_or_default();

        let written_block = ledger.blocks.last().copied();
        let cache = Cache { details, written_locks: counts(&locks), written_block, log, ..empty };
        (cache, Addresses::with_locks(account, prefix.clone(), locks), ledger)
    }

    /// Removes the cache of this wallet, because its chain is gone.
    pub fn remove(wallet: &Path) {
        remove_if_marked(&cache_path(wallet), MARK);
    }

    pub fn details(&self, txid: &Txid) -> Option<&Details> {
        self.details.get(txid)
    }

    pub fn learn(&mut self, txid: Txid, transaction: &Transaction) {
        self.details.entry(txid).or_insert_with(|| self.new_details.entry(txid).or_insert(transaction.into()).clone());
    }

    /// Writes the news, if there is enough. The caller holds the wallet's lock.
    ///
    /// If another file has the cache's name, only the first call fails, and the wallet works without the file.
    pub fn save(&mut self, wallet: &Path, addresses: &Addresses, ledger: &mut Ledger) -> Result<(), FileError> {
        let locks = addresses.locks();
        if counts(locks) == self.written_locks
            && self.new_details.is_empty()
            && !ledger.is_worth_writing(self.written_block)
        {
            return Ok(());
        }

        let path = cache_path(wallet);
        if let Some(log) = self.log.take() {
            self.log = log.append(&path, encode_entry(locks, self.written_locks, &self.new_details, ledger));
        }
        let replaced = if self.log.is_none() { self.replace(&path, locks, ledger) } else { Ok(()) };
        let occupied = match replaced {
            Ok(()) => None,
            Err(error @ FileError::Occupied { .. }) => Some(error),
            Err(error) => return Err(error),
        };

        ledger.set_stored(true);
        self.new_details.clear();
        self.written_locks = counts(locks);
        self.written_block = ledger.blocks.last().copied();

        match occupied {
            Some(error) if !std::mem::replace(&mut self.is_noted, true) => Err(error),
            _ => Ok(()),
        }
    }

    fn replace(&mut self, path: &Path, locks: &Both<Vec<LockHash>>, ledger: &mut Ledger) -> Result<(), FileError> {
        // The caches of version 0.1.0 have no mark, so only the key tells them from other files.
        let is_cache = |file: &mut File| Ok(skip_mark(file, MARK)? || Contents::read(file, &self.key).is_some());
        check_place(path, "the cache of this wallet", is_cache)?;

        ledger.set_stored(false);
        self.log = Some(Log::create(path, &self.key, encode_entry(locks, Both::default(), &self.details, ledger))?);
        Ok(())
    }
}

pub fn cache_path(wallet: &Path) -> PathBuf {
    beside(wallet, ".cache")
}

fn counts(locks: &Both<Vec<LockHash>>) -> Both<usize> {
    Both { receive: locks.receive.len(), change: locks.change.len() }
}

fn encode_entry(
    locks: &Both<Vec<LockHash>>,
    written: Both<usize>,
    details: &BTreeMap<Txid, Details>,
    ledger: &Ledger,
) -> Vec<u8> {
    let mut entry = Vec::new();
    for keychain in Keychain::ALL {
        push_value(&mut entry, &locks[keychain].get(written[keychain]..).unwrap_or_default());
    }
    push_value(&mut entry, details);
    for patch in ledger.patches() {
        push_value(&mut entry, &patch);
    }
    entry
}

/// Values are encoded like blocks and transactions, each after its length.
fn push_value(entry: &mut Vec<u8>, value: &impl Serialize) {
    let mut bytes = Vec::new();
    encode::append(value, &mut bytes);
    entry.extend((bytes.len() as u64).to_le_bytes());
    entry.append(&mut bytes);
}

fn take_value<T: DeserializeOwned>(entry: &mut &[u8]) -> Option<T> {
    let (length, rest) = entry.split_first_chunk()?;
    let (bytes, rest) = rest.split_at_checked(usize::try_from(u64::from_le_bytes(*length)).ok()?)?;
    *entry = rest;
    decode(bytes)
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    encode::decode(bytes, bytes.len()).ok()
}

#[derive(Default)]
struct Contents {
    locks: Both<Vec<LockHash>>,
    details: BTreeMap<Txid, Details>,
    ledger: Ledger,
    log: Option<Log>,
}

/// The beginning of an earlier version's cache. The details may follow, and after them the reorganised payments.
#[derive(Deserialize)]
struct OldContents {
    locks: Both<Vec<LockHash>>,
    blocks: Vec<KnownBlock>,
    covered: Covered,
    coins: Vec<OwnedCoin>,
    transactions: Vec<Record>,
}

impl Contents {
    /// `None` if this key does not open the file.
    fn read(file: &mut File, key: &[u8; 32]) -> Option<Contents> {
        skip_mark(file, MARK).ok()?;
        let start = file.stream_position().ok()?;

        let mut contents = Contents::default();
        if let Some(log) = Log::read(file, key, |entry| contents.replay(entry)) {
            return Some(Contents { log: Some(log), ..contents });
        }

        file.seek(SeekFrom::Start(start)).ok()?;
        Contents::read_old(file, key)
    }

    fn replay(&mut self, mut entry: &[u8]) -> Option<()> {
        for keychain in Keychain::ALL {
            self.locks[keychain].append(&mut take_value(&mut entry)?);
        }
        self.details.extend(take_value::<BTreeMap<Txid, Details>>(&mut entry)?);
        while !entry.is_empty() {
            self.ledger.replay(take_value(&mut entry)?)?;
        }
        Some(())
    }

    /// Earlier versions sealed everything as one message, with the nonce at the end.
    fn read_old(file: &mut File, key: &[u8; 32]) -> Option<Contents> {
        let mut bytes = Vec::new();
        read_rest(file, MAX_BYTES, &mut bytes).ok()?;
        let nonce = XNonce::from(*bytes.last_chunk::<NONCE_SIZE>()?);
        bytes.truncate(bytes.len() - NONCE_SIZE);
        cipher(key).decrypt_in_place(&nonce, b"", &mut bytes).ok()?;

        let (old, details, reorganised): (OldContents, _, _) = decode(&bytes)
            .or_else(|| decode(&bytes).map(|(old, details)| (old, details, BTreeMap::new())))
            .or_else(|| decode(&bytes).map(|old| (old, BTreeMap::new(), BTreeMap::new())))?;
        let mut ledger = Ledger::new(old.blocks, old.covered, old.coins, old.transactions);
        ledger.reorganised = reorganised;
        Some(Contents { locks: old.locks, details, ledger, log: None })
    }
}

#[cfg(test)]
mod tests;
