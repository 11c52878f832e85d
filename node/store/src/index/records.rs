//! The index's records: their keys, values and checksums.
//!
//! A value is its content, followed by a crc32c over table, key and content. So a read finds a flipped bit, and also a
//! value that belongs to another key. A missing coin shows only in the count and the hash of the coin set, which are in
//! [`Meta`].
//!
//! The key of a transaction is its whole txid. A prefix would save a twentieth of the index, but a look-up would become
//! a scan without Bloom filters.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use siphasher::sip128::SipHasher24;
use tally_node_core::chain::store::{CoinStats, StoreError};
use tally_primitives::encode;
use tally_primitives::hash::{BlockHash, LockHash, SetDigest, Txid};
use tally_primitives::transaction::{Coin, OutPoint, Transaction};
use tally_primitives::units::{Amount, Height};

use super::engine::{IndexBatch, IndexStore, Table};
use crate::damage::{Result, damaged};
use crate::flat::{Ends, Kind, Position, RecordId};

/// The version of the index's format. `migrate` converts the one before, and a newer one is refused.
pub const INDEX_VERSION: u32 = 5;

/// The version before it, which the first releases have written. Those programs drop a converted index and rebuild it.
pub const OLD_VERSION: u32 = 4;

pub const META_KEY: &[u8] = b"meta";

/// The record of [`Table::Meta`] that has the [`TagKey`].
pub const TAG_KEY_KEY: &[u8] = b"tags";

/// The keys of lost records in [`Table::Meta`] have this prefix before their key in [`Table::Places`].
pub(crate) const LOST_PREFIX: &[u8] = b"lost";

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

impl Meta {
    pub(crate) fn ends(&self) -> Ends {
        Ends { blocks: self.blocks_end, undo: self.undo_end }
    }

    pub(crate) fn with_ends(self, ends: Ends) -> Self {
        Self { blocks_end: ends.blocks, undo_end: ends.undo, ..self }
    }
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

/// Stands for a lock in the keys of the index, in a third of its size.
///
/// It is a hash with a secret key. The first bytes of the lock would not do: anybody can pay to a lock that begins like
/// another, and the payment would appear in the other's history.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct LockTag([u8; LockTag::SIZE]);

impl LockTag {
    /// Among a billion locks, two have the same tag with a chance of one in two million. Their histories would
    /// then be mixed. Their coins would not, because those are compared with the whole lock.
    pub const SIZE: usize = 10;

    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }
}

/// The secret behind the [`LockTag`]s of one index. It is random, so two indexes of one chain differ in their bytes and
/// in the order of their rows.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct TagKey([u8; 16]);

impl TagKey {
    pub fn random() -> Result<Self> {
        let mut key = [0; 16];
        let failed = |error: getrandom::Error| StoreError::Io {
            action: "get random bytes".to_owned(),
            reason: error.to_string(),
        };
        getrandom::fill(&mut key).map_err(failed)?;
        Ok(Self(key))
    }

    /// The key of an index that has a description.
    pub fn of_index(index: &dyn IndexStore) -> Result<Self> {
        read(index, Table::Meta, TAG_KEY_KEY)?.ok_or_else(|| damaged("the index has lost the key of its rows by lock"))
    }

    pub fn tag(&self, lock: &LockHash) -> LockTag {
        let hash = SipHasher24::new_with_key(&self.0).hash(lock.as_bytes()).as_bytes();
        LockTag(std::array::from_fn(|index| hash[index]))
    }
}

/// What a transaction paid to a lock and spent from it.
///
/// The row has its own txid and fee. A table from positions to txids would make it shorter, but each row of an answer
/// would then need another read, which takes about as long as all else that the row costs through RPC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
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

/// What a record holds. Most have the encoding of the wire.
pub trait Content: Sized {
    fn append_to(&self, bytes: &mut Vec<u8>);

    fn from_bytes(bytes: &[u8]) -> Option<Self>;
}

impl<T: Serialize + DeserializeOwned> Content for T {
    fn append_to(&self, bytes: &mut Vec<u8>) {
        encode::append(self, bytes);
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        encode::decode(bytes, bytes.len()).ok()
    }
}

/// The first field of [`Meta`]. It is read before the others, which a newer program may have changed.
pub(crate) struct Version(pub u32);

impl Content for Version {
    fn append_to(&self, bytes: &mut Vec<u8>) {
        self.0.append_to(bytes);
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        bytes.first_chunk().map(|version| Self(u32::from_le_bytes(*version)))
    }
}

/// The history is most of the index, and most of its amounts are zero or small. So each amount is a length, and then its
/// bytes without the leading zeros.
impl Content for HistoryRow {
    fn append_to(&self, bytes: &mut Vec<u8>) {
        bytes.extend_from_slice(self.txid.as_bytes());
        for amount in [self.received, self.spent, self.fee] {
            let notches = amount.to_notches();
            let zeros = notches.leading_zeros().to_le_bytes()[0] / 8;
            bytes.push(8 - zeros);
            bytes.extend_from_slice(&notches.to_be_bytes()[usize::from(zeros)..]);
        }
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (txid, mut rest) = bytes.split_first_chunk()?;
        let mut amount = || {
            let length = rest.split_off_first().filter(|length| **length <= 8)?;
            let digits = rest.split_off(..usize::from(*length))?;
            Some(Amount::from_notches(digits.iter().fold(0, |notches, digit| notches << 8 | u64::from(*digit))))
        };

        let row = Self { txid: Txid::from_bytes(*txid), received: amount()?, spent: amount()?, fee: amount()? };
        rest.is_empty().then_some(row)
    }
}

/// Appends the value of a record: its content and the checksum.
pub(crate) fn seal(table: Table, key: &[u8], content: &impl Content, bytes: &mut Vec<u8>) {
    let start = bytes.len();
    content.append_to(bytes);
    let sum = checksum(table, key, &bytes[start..]);
    bytes.extend_from_slice(&sum);
}

/// The content of a record's value, if the checksum matches.
pub fn open<T: Content>(table: Table, key: &[u8], value: &[u8]) -> Result<T> {
    let (content, sum) = value.split_last_chunk().ok_or_else(|| damaged_record(table, key))?;
    if checksum(table, key, content) != *sum {
        return Err(damaged_record(table, key));
    }
    T::from_bytes(content).ok_or_else(|| damaged_record(table, key))
}

pub fn read<T: Content>(index: &dyn IndexStore, table: Table, key: &[u8]) -> Result<Option<T>> {
    let value = index.get(table, key)?;
    value.map(|value| open(table, key, &value)).transpose()
}

impl IndexBatch {
    pub fn put_record(&mut self, table: Table, key: impl AsRef<[u8]>, content: &impl Content) {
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

/// Key of [`Table::Places`].
pub(crate) fn place_key(record: RecordId) -> Vec<u8> {
    let mut key = vec![match record.kind {
        Kind::Block => b'b',
        Kind::Undo => b'u',
    }];
    key.extend_from_slice(record.hash.as_bytes());
    key
}

pub(crate) fn record_of(place_key: &[u8]) -> Option<RecordId> {
    let (kind, hash) = place_key.split_first()?;
    let kind = if *kind == b'b' { Kind::Block } else { Kind::Undo };
    Some(RecordId { kind, hash: BlockHash::from_bytes(hash.try_into().ok()?) })
}

/// Key of [`Table::Meta`] that lists a record as lost.
pub(crate) fn lost_key(record: RecordId) -> Vec<u8> {
    [LOST_PREFIX, &place_key(record)].concat()
}

pub(crate) fn height_key(height: Height) -> Vec<u8> {
    height.get().to_be_bytes().to_vec()
}

/// Key of [`Table::Unspent`]: sorts by lock, then by outpoint.
pub(crate) fn unspent_key(lock: LockTag, outpoint: &OutPoint) -> [u8; LockTag::SIZE + 36] {
    let mut key = [0; LockTag::SIZE + 36];
    key[..LockTag::SIZE].copy_from_slice(&lock.0);
    key[LockTag::SIZE..].copy_from_slice(&outpoint_key(outpoint));
    key
}

/// Key of [`Table::History`]: sorts by lock, then as the chain does.
pub(crate) fn history_key(lock: LockTag, place: TransactionPlace) -> [u8; LockTag::SIZE + 8] {
    let mut key = [0; LockTag::SIZE + 8];
    key[..LockTag::SIZE].copy_from_slice(&lock.0);
    key[LockTag::SIZE..][..4].copy_from_slice(&place.height.get().to_be_bytes());
    key[LockTag::SIZE + 4..].copy_from_slice(&place.position.to_be_bytes());
    key
}

/// The place at the end of a key of [`Table::History`].
pub(crate) fn history_place(key: &[u8]) -> Option<TransactionPlace> {
    let (rest, position) = key.split_last_chunk()?;
    let height = rest.last_chunk()?;
    Some(TransactionPlace { height: Height::new(u32::from_be_bytes(*height)), position: u32::from_be_bytes(*position) })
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

#[cfg(test)]
mod tests;
