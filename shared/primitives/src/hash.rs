//! A type for each kind of hash, and the functions that compute them: SHA-256, SHA-256d, tagged hashes (BIP 340).

use core::cmp::Ordering;
use core::convert::identity as forward;
use std::sync::OnceLock;

use sha2::{Digest, Sha256};
use tally_lanes::Prefix;

use crate::encode::hex_bytes;
use crate::parsing::printable::quoted;

/// Why a text is not a hash.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("'{}' is not a hash: 64 hexadecimal digits are needed", quoted(.text))]
pub struct HashParseError {
    /// The text that could not be read.
    pub text: String,
}

/// Defines 32-byte hash types, shown in hex: `reversed` as Bitcoin shows block hashes, or `forward`.
macro_rules! hash_types {
    ($($(#[$doc:meta])* $name:ident $order:ident;)*) => {$(
        $(#[$doc])*
        #[derive(Clone, Copy, Default, PartialEq, Eq, Hash)]
        pub struct $name([u8; 32]);

        impl Ord for $name {
            #[inline]
            fn cmp(&self, other: &$name) -> Ordering {
                compare(&self.0, &other.0)
            }
        }

        impl PartialOrd for $name {
            #[inline]
            fn partial_cmp(&self, other: &$name) -> Option<Ordering> {
                Some(self.cmp(other))
            }
        }

        impl $name {
            /// All bytes zero: "none".
            pub const ZERO: $name = $name([0; 32]);

            /// The hash with these bytes, in the order in which they are hashed and encoded.
            pub const fn from_bytes(bytes: [u8; 32]) -> $name {
                $name(bytes)
            }

            /// The bytes, in the order in which they are hashed and encoded.
            pub const fn to_bytes(self) -> [u8; 32] {
                self.0
            }

            /// The bytes, in the order in which they are hashed and encoded.
            pub const fn as_bytes(&self) -> &[u8; 32] {
                &self.0
            }
        }

        hex_bytes!($name, 32, $order, HashParseError, |text: &str| HashParseError { text: text.to_owned() });
    )*};
}

/// The order of arrays, only faster, since maps spend most of their time here: eight bytes nearly always decide.
#[inline]
fn compare(a: &[u8; 32], b: &[u8; 32]) -> Ordering {
    let first = |bytes: &[u8; 32]| bytes.first_chunk().copied().map(u64::from_be_bytes);
    first(a).cmp(&first(b)).then_with(|| a.cmp(b))
}

fn reversed(mut bytes: [u8; 32]) -> [u8; 32] {
    bytes.reverse();
    bytes
}

hash_types! {
    /// The identifier of a block: SHA-256d of its 80-byte header.
    BlockHash reversed;
    /// The identifier of a transaction without its witnesses.
    Txid reversed;
    /// The identifier of a transaction with its witnesses.
    Wtxid reversed;
    /// The Merkle root over a block's [`Wtxid`]s.
    MerkleRoot reversed;
    /// The hash of a spending policy. An output is locked to it.
    LockHash forward;
    /// The SHA-256 of a secret preimage.
    PreimageHash forward;
    /// The digest of a set's [`crate::arithmetic::lattice_hash::LatticeHash`].
    SetDigest forward;
    /// SHA-256d of a block's filter (see [`crate::filter`]).
    FilterHash reversed;
    /// Commits to the filters of a block and of all blocks below it.
    FilterHeader reversed;
    /// The message that all signatures of a transaction sign.
    SigHash forward;
    /// SHA-256 of a certificate. People compare it to know whose certificate they see.
    Fingerprint forward;
}

/// SHA-256 of `data`.
pub fn sha256(data: &[u8]) -> [u8; 32] {
    // A `Prefix` may have faster code, but takes a moment to set up.
    const LONG_BYTES: usize = 1024;

    if data.len() < LONG_BYTES { Sha256::digest(data).into() } else { Prefix::new(&[]).digest(&[data]) }
}

/// SHA-256 of the SHA-256 of `data`, Bitcoin's hash.
pub fn sha256d(data: &[u8]) -> [u8; 32] {
    sha256(&sha256(data))
}

/// SHA-256 of each message, in much less time than one by one where the processor has no instructions for it.
pub(crate) fn sha256_each<M: AsRef<[u8]>>(messages: &[M]) -> Vec<[u8; 32]> {
    Prefix::new(&[]).digests(messages)
}

/// SHA-256d of each message.
pub(crate) fn sha256d_each<M: AsRef<[u8]>>(messages: &[M]) -> Vec<[u8; 32]> {
    sha256_each(&sha256_each(messages))
}

/// The tagged hash of BIP 340 over the concatenated `parts`: SHA-256(SHA-256(tag) ‖ SHA-256(tag) ‖ parts). Each use has
/// its own tag, so that a hash made for one purpose is worthless for another.
pub fn tagged_hash(tag: &str, parts: &[&[u8]]) -> [u8; 32] {
    prefix_of(tag).digest(parts)
}

/// A tag whose own hash is computed only once. For short parts this costs half as much as [`tagged_hash`].
#[derive(Debug)]
pub struct HashTag {
    tag: &'static str,
    prefix: OnceLock<Prefix>,
}

impl HashTag {
    /// The tag with this text.
    pub const fn new(tag: &'static str) -> HashTag {
        HashTag { tag, prefix: OnceLock::new() }
    }

    /// The same result as [`tagged_hash`] with this tag.
    pub fn hash(&self, parts: &[&[u8]]) -> [u8; 32] {
        self.prefix().digest(parts)
    }

    /// The same results as [`HashTag::hash`] for each message, in less time.
    pub(crate) fn hash_each<M: AsRef<[u8]>>(&self, messages: &[M]) -> Vec<[u8; 32]> {
        self.prefix().digests(messages)
    }

    fn prefix(&self) -> &Prefix {
        self.prefix.get_or_init(|| prefix_of(self.tag))
    }
}

/// What is hashed before the parts: one block of SHA-256, the same for every use of the tag.
fn prefix_of(tag: &str) -> Prefix {
    let mut block = [0; 64];
    let tag_hash = sha256(tag.as_bytes());
    block[..32].copy_from_slice(&tag_hash);
    block[32..].copy_from_slice(&tag_hash);
    Prefix::new(&[block])
}
