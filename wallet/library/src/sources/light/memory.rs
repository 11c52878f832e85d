//! The files that light mode keeps beside the wallet, so that the next command continues from there. Everything can be found again from peers, so
//! damaged parts are dropped.
//!
//! `FILE.headers` holds the headers, 80 bytes each, genesis first. Each contains the hash of the one before, so no other checksum is needed.
//! `FILE.light` holds the rest with a checksum, and is replaced as a whole. It is written last, so it never refers to missing headers.
//!
//! Both begin with a mark. If another file has such a name, it stays as it is, and light mode works without the file.

use std::fs::{File, OpenOptions};
use std::io::{self, Read, Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tally_primitives::block::Header;
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, FilterHeader, LockHash, sha256};
use tally_primitives::units::Height;
use tally_process::files::beside;
use tally_wallet_core::ledger::Covered;

use super::LightError;
use super::chain::{HeaderChain, MAX_HEADERS};
use super::transactions::Transactions;
use crate::events::{EventSink, FileEvent};
use crate::files::replace::{check_place, open_regular, remove_if_marked, skip_mark, write_beside_wallet};
use crate::files::wallet_file::FileError;

const HEADERS_ENDING: &str = ".headers";
const FINDINGS_ENDING: &str = ".light";

/// The first bytes of the file of headers. In version 0.1.0 it began with the genesis header.
const HEADERS_MARK: &[u8] = b"tallystick headers\n";

/// The first bytes of the file of findings. In version 0.1.0 it began with the checksum.
const FINDINGS_MARK: &[u8] = b"tallystick light mode\n";

const FORMAT: u32 = 2;

/// Light mode writes no longer file.
const MAX_BYTES: usize = 60 << 20;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Scanned {
    pub height: Height,
    pub block: BlockHash,
    pub filter_header: Option<FilterHeader>,
    /// Up to this height the filters follow from a filter header on which the peers agreed.
    pub settled: Height,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Findings {
    /// `None` before the first scan.
    pub scanned: Option<Scanned>,
    /// The addresses that were searched in all scanned blocks.
    pub covered: Covered,
    pub transactions: Transactions,
}

#[derive(Serialize, Deserialize)]
struct Content {
    format: u32,
    /// The wallet's first address, in case another wallet gets the same file name.
    owner: LockHash,
    genesis: BlockHash,
    /// The last header in the file of headers.
    tip: BlockHash,
    findings: Findings,
}

#[derive(Debug)]
pub struct Memory {
    headers: PathBuf,
    findings: PathBuf,
    owner: LockHash,
    genesis: BlockHash,
    /// The height and hash of the last header in the file, as far as this process knows.
    written: Option<(Height, BlockHash)>,
    /// Whether an event has reported that another file has the name of one of these.
    is_noted: bool,
    events: EventSink,
}

impl Memory {
    /// `owner` is the lock of the wallet's first address.
    pub fn new(wallet: &Path, owner: LockHash, genesis: BlockHash, events: EventSink) -> Memory {
        let headers = beside(wallet, HEADERS_ENDING);
        let findings = beside(wallet, FINDINGS_ENDING);
        Memory { headers, findings, owner, genesis, written: None, is_noted: false, events }
    }

    pub fn load(&mut self, chain: &mut HeaderChain) -> Result<Findings, LightError> {
        let (_, content) = read(&self.findings, FINDINGS_MARK)?;
        let (tip, mut findings) = self.content_of(&content).unwrap_or_default();
        let (is_marked, headers) = read(&self.headers, HEADERS_MARK)?;
        let (headers, _) = headers.as_chunks::<{ Header::SIZE }>();
        if let Some((first, rest)) = headers.split_first()
            && Header::from_bytes(first).hash() == self.genesis
        {
            chain.resume(rest, &tip);
            // A file without the mark is written again as a whole.
            self.written = is_marked.then(|| (chain.height(), chain.tip()));
        }
        let is_on_chain = |scanned: &Scanned| chain.hash_at(scanned.height) == Some(scanned.block);
        if !findings.scanned.as_ref().is_none_or(is_on_chain) {
            return Ok(Findings::default());
        }
        // The headers may be newer than the findings.
        findings.transactions.follow(chain);
        Ok(findings)
    }

    /// The last header, and the findings if they are this wallet's.
    fn content_of(&self, bytes: &[u8]) -> Option<(BlockHash, Findings)> {
        let content: Content = encode::decode(checked(bytes)?, MAX_BYTES).ok()?;
        if content.format != FORMAT || content.genesis != self.genesis {
            return None;
        }
        Some((content.tip, if content.owner == self.owner { content.findings } else { Findings::default() }))
    }

    pub fn save(&mut self, chain: &HeaderChain, findings: &Findings) -> Result<(), LightError> {
        let saved = self.save_headers(chain).and_then(|()| self.save_findings(chain, findings));
        saved.or_else(|error| match error {
            FileError::Occupied { .. } => {
                if !std::mem::replace(&mut self.is_noted, true) {
                    self.events.emit(FileEvent::LightFileOccupied(error));
                }
                Ok(())
            }
            FileError::Io { path, source, .. } => Err(LightError::Memory { path, source }),
            other => Err(LightError::Memory { path: self.findings.clone(), source: io::Error::other(other) }),
        })
    }

    fn save_findings(&self, chain: &HeaderChain, findings: &Findings) -> Result<(), FileError> {
        let is_ours = |file: &mut File| {
            if skip_mark(file, FINDINGS_MARK)? {
                return Ok(true);
            }
            let mut bytes = Vec::new();
            file.take(MAX_BYTES as u64).read_to_end(&mut bytes)?;
            Ok(checked(&bytes).is_some())
        };
        check_place(&self.findings, "light mode's list of transactions", is_ours)?;
        let (owner, genesis, tip) = (self.owner, self.genesis, chain.tip());
        let content = encode::encode(&Content { format: FORMAT, owner, genesis, tip, findings: findings.clone() });
        write_beside_wallet(&self.findings, &[FINDINGS_MARK, &sha256(&content), &content].concat())
    }

    /// Appends new headers. After a reorganisation the file is truncated first. If the program is killed in between, the missing headers are
    /// downloaded again.
    fn save_headers(&mut self, chain: &HeaderChain) -> Result<(), FileError> {
        let now = (chain.height(), chain.tip());
        if self.written == Some(now) {
            return Ok(());
        }
        let is_ours = |file: &mut File| {
            let is_marked = skip_mark(file, HEADERS_MARK)?;
            let mut first = [0; Header::SIZE];
            Ok(is_marked
                || file.read_exact(&mut first).is_ok_and(|()| Header::from_bytes(&first).hash() == self.genesis))
        };
        check_place(&self.headers, "light mode's list of headers", is_ours)?;
        let kept = self.written.filter(|(height, hash)| chain.hash_at(*height) == Some(*hash));
        let kept = kept.map_or(0, |(height, _)| height.next().get() as usize);
        let headers_from = |first| chain.headers().iter().skip(first).flat_map(Header::to_bytes).collect::<Vec<u8>>();
        let end = HEADERS_MARK.len() + kept * Header::SIZE;
        match (kept > 0).then(|| cut(&self.headers, end as u64)).flatten() {
            Some(mut file) => file.write_all(&headers_from(kept)).map_err(FileError::io("write", &self.headers))?,
            // As a whole, so that the mark is never missing.
            None => write_beside_wallet(&self.headers, &[HEADERS_MARK, &headers_from(0)].concat())?,
        }
        self.written = Some(now);
        Ok(())
    }
}

/// Removes the files of this wallet, because their chain is gone.
pub fn remove(wallet: &Path) {
    remove_if_marked(&beside(wallet, FINDINGS_ENDING), FINDINGS_MARK);
    remove_if_marked(&beside(wallet, HEADERS_ENDING), HEADERS_MARK);
}

/// The part after the checksum, if the checksum is right.
fn checked(bytes: &[u8]) -> Option<&[u8]> {
    let (checksum, content) = bytes.split_first_chunk::<32>()?;
    (sha256(content) == *checksum).then_some(content)
}

/// Opens a file and truncates it to `end`. `None` if it is shorter.
fn cut(path: &Path, end: u64) -> Option<File> {
    let mut file = OpenOptions::new().write(true).open(path).ok()?;
    if file.metadata().ok()?.len() < end {
        return None;
    }
    file.set_len(end).ok()?;
    file.seek(SeekFrom::Start(end)).ok()?;
    Some(file)
}

/// Whether a file begins with the mark, and the rest of it. Empty if there is no such file.
fn read(path: &Path, mark: &[u8]) -> Result<(bool, Vec<u8>), LightError> {
    let mut bytes = Vec::new();
    let Some(mut file) = open_regular(path) else { return Ok((false, bytes)) };
    let limit = MAX_HEADERS as u64 * Header::SIZE as u64;
    let failed = |source| LightError::Memory { path: path.to_owned(), source };
    let is_marked = skip_mark(&mut file, mark).map_err(failed)?;
    file.take(limit).read_to_end(&mut bytes).map_err(failed)?;
    Ok((is_marked, bytes))
}
