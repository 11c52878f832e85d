//! The one binary encoding: bincode, little-endian, fixed-width integers.
//!
//! A list is encoded as its length (u64) and its items, an enum as its index (u32) and its fields. Each value has
//! exactly one encoding, because hashes are made of it. Only this module uses bincode, so that it can be replaced.
//!
//! A limit on encoded bytes is checked before anything is decoded. bincode's own limit counts sizes in memory, which
//! differ between machines. Lists, bytes and text are decoded item by item ([`list`], [`bytes`], [`text`]). So an
//! attacker cannot make the decoder reserve memory by announcing a long list: the input ends first.

use core::fmt;
use core::marker::PhantomData;

use bincode::config::{Configuration, Fixint, Limit, LittleEndian};
use serde::de::{DeserializeOwned, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

/// The second line of defence: more than 16 times the largest frame of the peer protocol.
const MEMORY_LIMIT: usize = 64 << 20;

type Config = Configuration<LittleEndian, Fixint, Limit<MEMORY_LIMIT>>;

fn config() -> Config {
    bincode::config::standard().with_little_endian().with_fixed_int_encoding().with_limit::<MEMORY_LIMIT>()
}

/// Why bytes cannot be decoded.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum DecodeError {
    /// The input is longer than the limit for its type.
    #[error("{size} bytes are more than the limit of {max}")]
    TooLong { size: usize, max: usize },
    /// The value ended before the input did.
    #[error("{trailing} bytes too many after the value")]
    TrailingBytes {
        /// Bytes left over.
        trailing: usize,
    },
    /// The bytes are not the encoding of a value of this type.
    #[error("the bytes are not a valid encoding: {reason}")]
    Malformed { reason: String },
    #[error("not hexadecimal: {reason}")]
    NotHex { reason: String },
}

/// The encoding of `value`.
pub fn encode<T: Serialize + ?Sized>(value: &T) -> Vec<u8> {
    // To count first is cheaper than to grow the vector step by step.
    let mut bytes = Vec::with_capacity(encoded_size(value));
    append(value, &mut bytes);
    bytes
}

/// Adds the encoding of `value` to `bytes`.
pub fn append<T: Serialize + ?Sized>(value: &T, bytes: &mut Vec<u8>) {
    struct Appender<'a>(&'a mut Vec<u8>);
    impl bincode::enc::write::Writer for Appender<'_> {
        #[inline]
        fn write(&mut self, bytes: &[u8]) -> Result<(), bincode::error::EncodeError> {
            self.0.extend_from_slice(bytes);
            Ok(())
        }
    }
    bincode::serde::encode_into_writer(value, &mut Appender(bytes), config()).expect("our types always encode");
}

/// The size of the encoding of `value`, without creating it.
pub fn encoded_size<T: Serialize + ?Sized>(value: &T) -> usize {
    struct Counter(usize);
    impl bincode::enc::write::Writer for Counter {
        #[inline]
        fn write(&mut self, bytes: &[u8]) -> Result<(), bincode::error::EncodeError> {
            self.0 += bytes.len();
            Ok(())
        }
    }
    let mut counter = Counter(0);
    bincode::serde::encode_into_writer(value, &mut counter, config()).expect("our types always encode");
    counter.0
}

/// Decodes exactly one value from `bytes`, which may have at most `max_bytes`.
pub fn decode<T: DeserializeOwned>(bytes: &[u8], max_bytes: usize) -> Result<T, DecodeError> {
    if bytes.len() > max_bytes {
        return Err(DecodeError::TooLong { size: bytes.len(), max: max_bytes });
    }
    let (value, consumed) = bincode::serde::decode_from_slice(bytes, config())
        .map_err(|error| DecodeError::Malformed { reason: describe(&error) })?;
    if consumed != bytes.len() {
        return Err(DecodeError::TrailingBytes { trailing: bytes.len() - consumed });
    }
    Ok(value)
}

/// Decodes one value from hexadecimal `text`, as [`decode`] does from bytes.
pub fn decode_hex<T: DeserializeOwned>(text: &str, max_bytes: usize) -> Result<T, DecodeError> {
    if text.len() / 2 > max_bytes {
        return Err(DecodeError::TooLong { size: text.len() / 2, max: max_bytes });
    }
    decode(&from_hex(text)?, max_bytes)
}

/// The bytes of hexadecimal `text`, as long as a block or longer.
pub fn from_hex(text: &str) -> Result<Vec<u8>, DecodeError> {
    // The fast decoder accepts "0x" before the digits, and does not say what is wrong.
    if const_hex::check_raw(text)
        && let Ok(bytes) = const_hex::decode(text)
    {
        return Ok(bytes);
    }
    hex::decode(text).map_err(|error| DecodeError::NotHex { reason: error.to_string() })
}

/// bincode's errors in plain words.
fn describe(error: &bincode::error::DecodeError) -> String {
    use bincode::error::DecodeError as E;
    match error {
        E::UnexpectedEnd { .. } => "it ends too early".to_owned(),
        E::OtherString(text) => text.clone(),
        E::LimitExceeded => "it claims more than fits into memory".to_owned(),
        other => format!("{other:?}"),
    }
}

/// Collects a list item by item, so that it grows only with items that are really there.
struct ItemByItem<T>(PhantomData<T>);

impl<'de, T: Deserialize<'de>> Visitor<'de> for ItemByItem<T> {
    type Value = Vec<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a list")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Vec<T>, A::Error> {
        // A vector reserves room for four items with the first one. Most lists have a single item, and need no more.
        const FEW: usize = 4;
        let claimed = items.size_hint();
        let Some(first) = items.next_element()? else {
            return Ok(Vec::new());
        };
        let mut list = Vec::with_capacity(claimed.map_or(1, |claimed| claimed.clamp(1, FEW)));
        list.push(first);
        while let Some(item) = items.next_element()? {
            list.push(item);
        }
        Ok(list)
    }
}

/// Encodes arrays of bytes as little-endian words: the same result with an eighth of the calls.
pub(crate) mod words {
    use core::fmt;

    use serde::de::{SeqAccess, Visitor};
    use serde::ser::SerializeTuple;
    use serde::{Deserializer, Serializer};

    const WORD_SIZE: usize = 8;

    /// The bytes, without a length. `N` is a multiple of eight.
    pub(crate) fn serialize<const N: usize, S: Serializer>(bytes: &[u8; N], to: S) -> Result<S::Ok, S::Error> {
        const { assert!(N.is_multiple_of(WORD_SIZE)) };
        let mut tuple = to.serialize_tuple(N / WORD_SIZE)?;
        let (words, _) = bytes.as_chunks::<WORD_SIZE>();
        for word in words {
            tuple.serialize_element(&u64::from_le_bytes(*word))?;
        }
        tuple.end()
    }

    /// The inverse of [`serialize`].
    pub(crate) fn deserialize<'de, const N: usize, D: Deserializer<'de>>(from: D) -> Result<[u8; N], D::Error> {
        from.deserialize_tuple(N / WORD_SIZE, Words)
    }

    struct Words<const N: usize>;

    impl<'de, const N: usize> Visitor<'de> for Words<N> {
        type Value = [u8; N];

        fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(f, "{N} bytes")
        }

        fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<[u8; N], A::Error> {
            let mut bytes = [0; N];
            let (words, _) = bytes.as_chunks_mut::<WORD_SIZE>();
            for (at, word) in words.iter_mut().enumerate() {
                let value: u64 =
                    items.next_element()?.ok_or_else(|| serde::de::Error::invalid_length(at * WORD_SIZE, &self))?;
                *word = value.to_le_bytes();
            }
            Ok(bytes)
        }
    }
}

/// Bytes that people see as text: hashes, keys, signatures. The binary encoding has the raw bytes.
pub(crate) mod shown {
    use core::fmt::Display;
    use core::str::FromStr;

    use serde::{Deserialize, Deserializer, Serializer};

    use super::words;

    pub(crate) fn serialize<const N: usize, S: Serializer>(
        bytes: &[u8; N],
        text: &dyn Display,
        to: S,
    ) -> Result<S::Ok, S::Error> {
        if to.is_human_readable() { to.collect_str(text) } else { words::serialize(bytes, to) }
    }

    pub(crate) fn deserialize<'de, const N: usize, D, T>(from: D, new: impl Fn([u8; N]) -> T) -> Result<T, D::Error>
    where
        D: Deserializer<'de>,
        T: FromStr<Err: Display>,
    {
        if from.is_human_readable() {
            String::deserialize(from)?.parse().map_err(serde::de::Error::custom)
        } else {
            words::deserialize(from).map(new)
        }
    }
}

/// Text and serde for a type that wraps bytes: hex for people, arranged by `$order`, and raw bytes in binary.
macro_rules! hex_bytes {
    ($name:ident, $size:literal, $order:expr, $error:ty, $refuse:expr) => {
        impl core::fmt::Display for $name {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                f.pad(&const_hex::encode($order(self.0)))
            }
        }

        impl core::fmt::Debug for $name {
            fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
                write!(f, "{}({self})", stringify!($name))
            }
        }

        impl core::str::FromStr for $name {
            type Err = $error;

            fn from_str(text: &str) -> Result<$name, $error> {
                let mut bytes = [0; $size];
                hex::decode_to_slice(text, &mut bytes).map_err(|_| $refuse(text))?;
                Ok($name($order(bytes)))
            }
        }

        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                $crate::encode::shown::serialize(&self.0, self, serializer)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<$name, D::Error> {
                $crate::encode::shown::deserialize(deserializer, $name)
            }
        }
    };
}

pub(crate) use hex_bytes;

/// Implements serde for a type that is text in every format, by its `Display` and `FromStr`.
#[macro_export]
macro_rules! serde_as_text {
    ($name:ident) => {
        impl serde::Serialize for $name {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.collect_str(self)
            }
        }

        impl<'de> serde::Deserialize<'de> for $name {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<$name, D::Error> {
                <String as serde::Deserialize>::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom)
            }
        }
    };
}

/// For `#[serde(with = "encode::list")]`: lists whose length prefix is not trusted.
pub mod list {
    use super::{Deserialize, Deserializer, ItemByItem, PhantomData, Serialize, Serializer};

    /// Encodes as serde does by default.
    pub fn serialize<T: Serialize, S: Serializer>(list: &[T], serializer: S) -> Result<S::Ok, S::Error> {
        list.serialize(serializer)
    }

    /// Decodes item by item, without trusting the length.
    pub fn deserialize<'de, T: Deserialize<'de>, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<T>, D::Error> {
        deserializer.deserialize_seq(ItemByItem(PhantomData))
    }
}

/// For `#[serde(with = "encode::shared_list")]`: the same as [`list`], for lists in an `Arc`.
pub mod shared_list {
    use std::sync::Arc;

    use super::{Deserialize, Deserializer, list};

    pub use super::list::serialize;

    /// Decodes item by item, without trusting the length.
    pub fn deserialize<'de, T: Deserialize<'de>, D: Deserializer<'de>>(deserializer: D) -> Result<Arc<[T]>, D::Error> {
        list::deserialize(deserializer).map(Arc::from)
    }
}

/// For `#[serde(with = "encode::bytes")]`: bytes, shown as hex to people, whose length prefix is not trusted.
pub mod bytes {
    use super::{Deserialize, Deserializer, ItemByItem, PhantomData, Serializer};

    /// Encodes as hex in formats for people, and as a list of bytes in the binary encoding.
    pub fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.serialize_str(&hex::encode(bytes))
        } else {
            serializer.serialize_bytes(bytes)
        }
    }

    /// The inverse, without trusting the length.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        if deserializer.is_human_readable() {
            let text = String::deserialize(deserializer)?;
            hex::decode(text).map_err(serde::de::Error::custom)
        } else {
            deserializer.deserialize_seq(ItemByItem(PhantomData))
        }
    }
}

/// For `#[serde(with = "encode::text")]`: UTF-8 text whose length prefix is not trusted.
pub mod text {
    use super::{Deserialize, Deserializer, ItemByItem, PhantomData, Serializer};

    /// Encodes as serde does by default.
    pub fn serialize<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(text)
    }

    /// The inverse, without trusting the length.
    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<String, D::Error> {
        if deserializer.is_human_readable() {
            return String::deserialize(deserializer);
        }
        let bytes = deserializer.deserialize_seq(ItemByItem(PhantomData))?;
        String::from_utf8(bytes).map_err(serde::de::Error::custom)
    }
}
