//! `FILE.receipts`: the receipts of finished orders, once they are too many for the wallet file. That file is read and written as a whole by every
//! command. This one only grows, and a search reads little of it.
//!
//! After the mark come parts. Each has an index, with four bytes of a hash for each entry, and its entries as JSON. Both are encrypted like the cache:
//!
//! ```text
//! length of the index (4) · length of the entries (4) · nonce (24), index · nonce (24), entries
//! ```
//!
//! Each index authenticates the nonce of the one before, and the wallet file names the nonce of the last. So the wallet notices if any part is
//! missing, and then pays for no purpose.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use chacha20poly1305::XNonce;
use chacha20poly1305::aead::AeadInOut;
use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, LockHash, sha256, tagged_hash};
use tally_process::files::beside;
use tally_wallet_core::keys::Account;
use tally_wallet_core::ledger::Label;
use tally_wallet_core::orders::Receipt;
use tally_wallet_core::policies::UnixTime;

use super::replace::{check_place, open_regular, skip_mark, write_beside_wallet};
use super::wallet_file::{FileError, Hex, NONCE_SIZE, cipher};

/// The wallet file keeps at most this many receipts with a purpose. A part has as many, and as many addresses.
pub const PART_SIZE: usize = 200;

const MARK: &[u8] = b"tallystick receipts 1\n";
const KIND: &str = "the receipts of this wallet";

/// Far more than a part with the longest purposes.
const MAX_PART_BYTES: u32 = 4 << 20;

type Nonce = [u8; NONCE_SIZE];
type Tag = [u8; 4];

#[derive(Debug, Default, Serialize, Deserialize)]
struct Entries {
    /// The genesis of the network that the receipts belong to.
    network: BlockHash,
    receipts: Vec<Receipt>,
    /// Recipients, and when the wallet first paid them.
    paid: Vec<(LockHash, UnixTime)>,
}

#[derive(Debug)]
struct Part {
    nonce: Nonce,
    index: Vec<u8>,
    /// Where the entries begin, and their length.
    entries: (u64, u32),
}

#[derive(Debug)]
pub struct Archive {
    path: PathBuf,
    key: [u8; 32],
    parts: Vec<Part>,
}

impl Archive {
    /// Reads the indexes. `last` is the newest part that the wallet file knows. More may follow if that file is an older copy.
    pub fn open(wallet: &Path, account: &Account, last: Option<&str>) -> Result<Archive, FileError> {
        let key = tagged_hash("tallystick/wallet-receipts/1", &[account.key().to_string().as_bytes()]);
        let mut archive = Archive { path: beside(wallet, ".receipts"), key, parts: Vec::new() };
        if let Some(mut file) = open_regular(&archive.path) {
            archive.read_indexes(&mut file).map_err(FileError::io("read", &archive.path))?;
        }
        match last.is_none_or(|last| archive.parts.iter().any(|part| hex::encode(part.nonce) == last)) {
            true => Ok(archive),
            false => Err(FileError::ReceiptsMissing { path: archive.path }),
        }
    }

    /// Stops at the first part that is incomplete: a crash may have left half of one at the end.
    fn read_indexes(&mut self, file: &mut File) -> io::Result<()> {
        let size = file.metadata()?.len();
        if !skip_mark(file, MARK)? {
            return Ok(());
        }
        while self.end() + 8 <= size {
            let mut lengths = [[0; 4]; 2];
            file.seek(SeekFrom::Start(self.end()))?;
            file.read_exact(lengths.as_flattened_mut())?;
            let [index, entries] = lengths.map(u32::from_le_bytes);
            let start = self.end() + 8 + u64::from(index);
            if index.max(entries) > MAX_PART_BYTES || start + u64::from(entries) > size {
                break;
            }
            let Some((nonce, index)) = self.unseal(file, index, &self.last_nonce())? else { break };
            self.parts.push(Part { nonce, index, entries: (start, entries) });
        }
        Ok(())
    }

    fn end(&self) -> u64 {
        self.parts.last().map_or(MARK.len() as u64, |part| part.entries.0 + u64::from(part.entries.1))
    }

    fn last_nonce(&self) -> Nonce {
        self.parts.last().map_or([0; NONCE_SIZE], |part| part.nonce)
    }

    /// The receipts of a network: all, the oldest first, or some among which are those with this purpose.
    pub fn receipts(&self, network: BlockHash, purpose: Option<&Label>) -> Result<Vec<Receipt>, FileError> {
        let wanted = purpose.map(purpose_tag);
        let parts = self.read(|tag| wanted.is_none_or(|wanted| wanted == *tag))?.into_iter();
        Ok(parts.filter(|entries| entries.network == network).flat_map(|entries| entries.receipts).collect())
    }

    /// When the wallet first paid these locks, and perhaps others.
    pub fn paid(&self, locks: &[LockHash]) -> Result<BTreeMap<LockHash, UnixTime>, FileError> {
        let mut wanted: Vec<Tag> = locks.iter().map(lock_tag).collect();
        wanted.sort_unstable();
        // Each lock counts only where it appears first: a regular recipient is in every part.
        let is_new = |tag: &Tag| wanted.binary_search(tag).map(|found| wanted.remove(found)).is_ok();
        Ok(self.read(is_new)?.into_iter().rev().flat_map(|entries| entries.paid).collect())
    }

    /// The entries of the parts whose index has a wanted tag.
    fn read(&self, mut is_wanted: impl FnMut(&Tag) -> bool) -> Result<Vec<Entries>, FileError> {
        let mut found = Vec::new();
        for part in &self.parts {
            if part.index.as_chunks().0.iter().filter(|tag| is_wanted(tag)).count() == 0 {
                continue;
            }
            found.push(self.read_part(part)?);
        }
        Ok(found)
    }

    /// At least `count` receipts of a network, if it has that many, from the newest parts. The oldest comes first.
    pub fn newest(&self, network: BlockHash, count: usize) -> Result<Vec<Receipt>, FileError> {
        let mut receipts = Vec::new();
        for part in self.parts.iter().rev() {
            // The last part may be short, and its orders need not be the last that began.
            if receipts.len() >= count.saturating_add(PART_SIZE) {
                break;
            }
            let entries = self.read_part(part)?;
            if entries.network == network {
                receipts.extend(entries.receipts.into_iter().rev());
            }
        }
        receipts.reverse();
        Ok(receipts)
    }

    fn read_part(&self, part: &Part) -> Result<Entries, FileError> {
        let read = || {
            let mut file = File::open(&self.path)?;
            file.seek(SeekFrom::Start(part.entries.0))?;
            self.unseal(&mut file, part.entries.1, &part.nonce)
        };
        let opened = read().map_err(FileError::io("read", &self.path))?;
        let entries = opened.and_then(|(_, text)| serde_json::from_slice(&text).ok());
        entries.ok_or_else(|| FileError::ReceiptsMissing { path: self.path.clone() })
    }

    /// Adds parts, and returns the name of the last one. When this returns, they are on disk.
    pub fn append(
        self,
        network: BlockHash,
        receipts: &[Receipt],
        paid: &BTreeMap<LockHash, UnixTime>,
    ) -> Result<String, FileError> {
        let paid: Vec<(LockHash, UnixTime)> = paid.iter().map(|(lock, time)| (*lock, *time)).collect();
        let (mut receipts, mut paid) = (receipts.chunks(PART_SIZE), paid.chunks(PART_SIZE));
        let (mut bytes, mut last) = (Vec::new(), self.last_nonce());
        while receipts.len() + paid.len() > 0 {
            let (receipts, paid) = (receipts.next().unwrap_or_default(), paid.next().unwrap_or_default());
            let purposes = receipts.iter().filter_map(|receipt| receipt.purpose.as_ref()).map(purpose_tag);
            let index: Vec<Tag> = purposes.chain(paid.iter().map(|(lock, _)| lock_tag(lock))).collect();
            let entries = Entries { network, receipts: receipts.to_vec(), paid: paid.to_vec() };
            let (nonce, index) = self.seal(index.into_flattened(), &last)?;
            let (_, entries) =
                self.seal(serde_json::to_vec(&entries).expect("every field has a form in JSON"), &nonce)?;
            let lengths = [&index, &entries].map(|part| u32::try_from(part.len()).unwrap_or(u32::MAX).to_le_bytes());
            bytes.extend([lengths.as_flattened(), &index, &entries].concat());
            last = nonce;
        }
        if self.parts.is_empty() {
            check_place(&self.path, KIND, |_| Ok(false))?;
            write_beside_wallet(&self.path, &[MARK, &bytes].concat())?;
        } else {
            let write = || {
                let mut file = OpenOptions::new().append(true).open(&self.path)?;
                file.set_len(self.end())?;
                file.write_all(&bytes)?;
                file.sync_all()
            };
            write().map_err(FileError::io("write", &self.path))?;
        }
        Ok(hex::encode(last))
    }

    fn seal(&self, mut text: Vec<u8>, before: &Nonce) -> Result<(Nonce, Vec<u8>), FileError> {
        let nonce = Hex::<NONCE_SIZE>::random()?.0;
        cipher(&self.key)
            .encrypt_in_place(&XNonce::from(nonce), before, &mut text)
            .map_err(|error| FileError::KeyDerivation { reason: error.to_string() })?;
        Ok((nonce, [&nonce[..], &text].concat()))
    }

    /// Reads and decrypts `length` bytes. `None` if they are damaged.
    fn unseal(&self, file: &mut File, length: u32, before: &Nonce) -> io::Result<Option<(Nonce, Vec<u8>)>> {
        let mut sealed = vec![0; length as usize];
        file.read_exact(&mut sealed)?;
        let Some((nonce, text)) = sealed.split_first_chunk::<NONCE_SIZE>() else { return Ok(None) };
        let mut text = text.to_vec();
        Ok(cipher(&self.key).decrypt_in_place(&XNonce::from(*nonce), before, &mut text).ok().map(|()| (*nonce, text)))
    }
}

fn purpose_tag(purpose: &Label) -> Tag {
    tag_of(&sha256(purpose.normalised().as_bytes()))
}

fn lock_tag(lock: &LockHash) -> Tag {
    tag_of(lock.as_bytes())
}

fn tag_of(hash: &[u8; 32]) -> Tag {
    [hash[0], hash[1], hash[2], hash[3]]
}

#[cfg(test)]
mod tests;
