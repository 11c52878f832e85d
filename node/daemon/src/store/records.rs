//! The index's records: their keys, values and checksums.
//!
//! A value is its content, followed by a crc32c over table, key and content. So a read finds a flipped bit, and also a
//! value that belongs to another key. A missing coin shows only in the count and the hash of the coin set, which are in
//! [`Meta`].

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tally_node_core::chain::store::{CoinStats, StoreError};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, SetDigest, Txid};
use tally_primitives::transaction::{Coin, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};

use super::flat::{Kind, Position};
use super::index::{IndexBatch, IndexStore, Table};
use super::{Result, damaged};

/// The version of the index's format. An index of another version is dropped and rebuilt.
pub const INDEX_VERSION: u32 = 4;

pub const META_KEY: &[u8] = b"meta";

/// The keys of lost records in [`Table::Meta`] have this prefix before their key in [`Table::Places`].
pub const LOST_PREFIX: &[u8] = b"lost";

const CHECKSUM_SIZE: usize = 4;

/// The description of the index. It is written with every flush.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Meta {
    /// The [`INDEX_VERSION`] that wrote it.
    pub version: u32,
    pub genesis: BlockHash,
    pub tip: Option<BlockHash>,
    pub stats: CoinStats,
    /// The index has everything before this point of the block files.
    pub blocks_end: Position,
    /// The index has everything before this point of the undo files.
    pub undo_end: Position,
    /// Whether the index is being built from the block files.
    pub rebuilding: Rebuilding,
    /// The height from which all blocks are stored. Those below were pruned, or the node began with a snapshot.
    pub blocks_from: Height,
    pub snapshot: Option<SnapshotBase>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotBase {
    pub block: BlockHash,
    pub height: Height,
    pub digest: SetDigest,
}

/// The state of an index that is being built from the block files.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Rebuilding {
    /// The index is complete.
    #[default]
    No,
    /// The block files are being searched for blocks. If that is interrupted, it begins again.
    Searching,
    /// Only in old directories: the blocks were being connected. The index is made again.
    Connecting,
}

/// What a transaction paid to a lock and spent from it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HistoryRow {
    pub txid: Txid,
    /// Sum of its outputs to the lock.
    pub received: Amount,
    /// Sum of the lock's coins that it spent.
    pub spent: Amount,
    /// The fee of the whole transaction; zero for a coinbase.
    pub fee: Amount,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct TransactionPlace {
    pub height: Height,
    /// Its position in the block; the coinbase is 0.
    pub position: u32,
}

/// The checksum does not match, or the content cannot be decoded.
fn damaged_record(table: Table, key: &[u8]) -> StoreError {
    damaged(&format!("record {} of the index's table {:?} is damaged", hex::encode(key), table.name()))
}

fn checksum(table: Table, key: &[u8], content: &[u8]) -> [u8; CHECKSUM_SIZE] {
    let sum = crc32c::crc32c(table.name().as_bytes());
    let sum = crc32c::crc32c_append(sum, key);
    crc32c::crc32c_append(sum, content).to_le_bytes()
}

/// Appends the value of a record: its content and the checksum.
pub(super) fn seal<T: Serialize>(table: Table, key: &[u8], content: &T, bytes: &mut Vec<u8>) {
    let start = bytes.len();
    encode::append(content, bytes);
    let sum = checksum(table, key, &bytes[start..]);
    bytes.extend_from_slice(&sum);
}

/// The content of a record's value, if the checksum matches.
pub fn open<T: DeserializeOwned>(table: Table, key: &[u8], value: &[u8]) -> Result<T> {
    let (content, sum) = value.split_last_chunk().ok_or_else(|| damaged_record(table, key))?;
    if checksum(table, key, content) != *sum {
        return Err(damaged_record(table, key));
    }
    encode::decode(content, content.len()).map_err(|_| damaged_record(table, key))
}

pub fn read<T: DeserializeOwned>(index: &dyn IndexStore, table: Table, key: &[u8]) -> Result<Option<T>> {
    let value = index.get(table, key)?;
    value.map(|value| open(table, key, &value)).transpose()
}

impl IndexBatch {
    pub fn put_record<T: Serialize>(&mut self, table: Table, key: impl AsRef<[u8]>, content: &T) {
        let key = key.as_ref();
        self.put_with(table, key, |bytes| seal(table, key, content, bytes));
    }
}

/// Key of [`Table::Coins`]: sorts by transaction, then by number.
pub fn outpoint_key(outpoint: &OutPoint) -> [u8; 36] {
    let mut key = [0; 36];
    key[..32].copy_from_slice(outpoint.txid.as_bytes());
    key[32..].copy_from_slice(&outpoint.index.to_be_bytes());
    key
}

pub fn outpoint_of(key: &[u8]) -> Option<OutPoint> {
    let (txid, index) = key.split_first_chunk::<32>()?;
    Some(OutPoint { txid: Txid::from_bytes(*txid), index: u32::from_be_bytes(index.try_into().ok()?) })
}

pub fn place_key(kind: Kind, hash: &BlockHash) -> Vec<u8> {
    let mut key = vec![match kind {
        Kind::Block => b'b',
        Kind::Undo => b'u',
    }];
    key.extend_from_slice(hash.as_bytes());
    key
}

pub fn place_of(key: &[u8]) -> Option<(Kind, BlockHash)> {
    let (kind, hash) = key.split_first()?;
    let kind = if *kind == b'b' { Kind::Block } else { Kind::Undo };
    Some((kind, BlockHash::from_bytes(hash.try_into().ok()?)))
}

pub fn height_key(height: Height) -> Vec<u8> {
    height.get().to_be_bytes().to_vec()
}

pub fn unspent_key(lock: &LockHash, outpoint: &OutPoint) -> [u8; 68] {
    let mut key = [0; 68];
    key[..32].copy_from_slice(lock.as_bytes());
    key[32..].copy_from_slice(&outpoint_key(outpoint));
    key
}

/// Key of [`Table::History`]: sorts by lock, then as the chain does.
pub fn history_key(lock: &LockHash, place: TransactionPlace) -> [u8; 40] {
    let mut key = [0; 40];
    key[..32].copy_from_slice(lock.as_bytes());
    key[32..36].copy_from_slice(&place.height.get().to_be_bytes());
    key[36..].copy_from_slice(&place.position.to_be_bytes());
    key
}

pub fn history_place(key: &[u8]) -> Option<TransactionPlace> {
    let (height, position) = key.get(32..)?.split_first_chunk::<4>()?;
    Some(TransactionPlace {
        height: Height::new(u32::from_be_bytes(*height)),
        position: u32::from_be_bytes(position.try_into().ok()?),
    })
}

/// The fee; zero for a coinbase.
pub fn fee(transaction: &Transaction, spent: &[Coin]) -> Amount {
    let inputs = Amount::checked_sum(spent.iter().map(|coin| coin.output.value));
    let outputs = Amount::checked_sum(transaction.outputs.iter().map(|output| output.value));
    match (inputs, outputs) {
        (Some(inputs), Some(outputs)) => inputs.checked_sub(outputs).unwrap_or(Amount::ZERO),
        _ => Amount::ZERO,
    }
}
