//! Addresses: a lock hash as text that people can copy, with the network's prefix and a checksum (bech32m, BIP 350).

use core::fmt;
use core::str::FromStr;

use bech32::primitives::decode::{CharError, CheckedHrpstring, CheckedHrpstringError, UncheckedHrpstringError};
use bech32::primitives::iter::{ByteIterExt, Fe32IterExt};
use bech32::{Bech32m, Fe32, Hrp};

use crate::hash::LockHash;
use crate::parsing::printable::quoted;
use crate::parsing::text::joined;
use crate::serde_as_text;

/// The only version of addresses so far.
const VERSION: Fe32 = Fe32::Q;

/// The prefix in errors about addresses of any network.
const USUAL_PREFIX: &str = "tally";

/// What follows the prefix and its `1`: the version, 52 characters for the lock hash, and 6 for the checksum.
const DATA_CHARACTERS: usize = 59;

const MAX_PREFIX_BYTES: usize = 16;

/// The human-readable part of a network's addresses, such as `dtally`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AddressPrefix(String);

impl AddressPrefix {
    /// The prefix as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    fn hrp(&self) -> Hrp {
        Hrp::parse_unchecked(&self.0)
    }
}

impl FromStr for AddressPrefix {
    type Err = AddressError;

    /// Lower-case letters and digits, 1 to 16.
    fn from_str(text: &str) -> Result<AddressPrefix, AddressError> {
        let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit();
        if text.is_empty() || text.len() > MAX_PREFIX_BYTES || !text.bytes().all(allowed) {
            return Err(AddressError::BadPrefix { prefix: text.to_owned() });
        }
        Ok(AddressPrefix(text.to_owned()))
    }
}

impl fmt::Display for AddressPrefix {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Why a text is not an address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[allow(missing_docs, reason = "each message names its fields")]
pub enum AddressError {
    /// Not bech32m at all, or a mistyped character.
    #[error("'{}' is not an address: {reason}", quoted(.text))]
    Malformed {
        text: String,
        /// What the checksum's decoder says.
        reason: String,
    },
    /// A version that this program does not know.
    #[error("'{}' is an address of version {version}; only version 0 is known", quoted(.text))]
    UnknownVersion { text: String, version: u8 },
    #[error("'{}' is not an address: it holds {size} bytes instead of 32", quoted(.text))]
    WrongLength { text: String, size: usize },
    #[error("'{}' is an address of another network: it begins with '{found}', this network's begin with '{expected}'", quoted(.text))]
    WrongNetwork { text: String, found: String, expected: String },
    /// An address of Bitcoin, which people often have at hand.
    #[error("'{}' is a Bitcoin address: this network's addresses begin with '{expected}1'", quoted(.text))]
    Bitcoin { text: String, expected: String },
    #[error("'{prefix}' cannot be an address prefix: 1 to 16 lower-case letters and digits are needed")]
    BadPrefix { prefix: String },
}

/// Where to pay: a network's prefix and the hash of a spending policy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Address {
    /// The network's prefix.
    pub prefix: AddressPrefix,
    /// The hash of the spending policy.
    pub lock: LockHash,
}

impl Address {
    /// The address of `lock` on the network with this `prefix`.
    pub fn new(prefix: AddressPrefix, lock: LockHash) -> Address {
        Address { prefix, lock }
    }

    /// Reads an address of any network as people paste it, with white space and invisible characters even inside.
    pub fn parse_pasted(text: &str) -> Result<Address, AddressError> {
        read_pasted(text, USUAL_PREFIX)
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let hrp = self.prefix.hrp();
        let digits = self.lock.as_bytes().iter().copied().bytes_to_fes();
        let text: String = digits.with_checksum::<Bech32m>(&hrp).with_witness_version(VERSION).chars().collect();
        f.pad(&text)
    }
}

impl FromStr for Address {
    type Err = AddressError;

    fn from_str(text: &str) -> Result<Address, AddressError> {
        read(text, USUAL_PREFIX)
    }
}

/// Whether a text has the form of an address of Bitcoin's networks, even if it is mistyped.
pub(crate) fn is_bitcoin_address(text: &str) -> bool {
    let is_plain = text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    let lower = text.to_ascii_lowercase();
    if ["bc1", "tb1", "bcrt1"].iter().any(|prefix| lower.starts_with(prefix)) {
        return is_plain && text.len() > 26;
    }
    // Base58 has no 0, O, I and l. Digits and letters of both cases distinguish an address from a long name.
    is_plain
        && (26..=35).contains(&text.len())
        && text.starts_with(['1', '3', 'm', 'n', '2'])
        && !text.contains(['0', 'O', 'I', 'l'])
        && text.bytes().any(|byte| byte.is_ascii_digit())
        && text.bytes().any(|byte| byte.is_ascii_lowercase())
        && text.bytes().any(|byte| byte.is_ascii_uppercase())
}

/// An error quotes the text as it came.
pub(crate) fn read_pasted(text: &str, usual: &str) -> Result<Address, AddressError> {
    let text = text.trim();
    read(&joined(text), usual).map_err(|error| match error {
        AddressError::Malformed { reason, .. } => AddressError::Malformed { text: text.to_owned(), reason },
        error => error,
    })
}

/// Reads an address of any network. `usual` is the prefix that an error shows as an example.
fn read(text: &str, usual: &str) -> Result<Address, AddressError> {
    let malformed = |reason: String| AddressError::Malformed { text: text.to_owned(), reason };
    let checked = CheckedHrpstring::new::<Bech32m>(text);
    let mut checked = checked.map_err(|error| malformed(reason_of(text, usual, &error)))?;
    let prefix: AddressPrefix = checked.hrp().to_lowercase().parse()?;
    let version = checked.remove_witness_version().ok_or_else(|| malformed("it holds nothing".to_owned()))?;
    if version != VERSION {
        return Err(AddressError::UnknownVersion { text: text.to_owned(), version: version.to_u8() });
    }
    checked.validate_segwit_padding().map_err(|error| malformed(error.to_string()))?;
    let bytes: Vec<u8> = checked.byte_iter().collect();
    let size = bytes.len();
    let lock = bytes.try_into().map_err(|_| AddressError::WrongLength { text: text.to_owned(), size })?;
    Ok(Address { prefix, lock: LockHash::from_bytes(lock) })
}

/// The error in plain words. The decoder takes any text with a `1` for an address, so its reason counts only if the
/// text begins like one.
fn reason_of(text: &str, usual: &str, error: &CheckedHrpstringError) -> String {
    if is_bitcoin_address(text) {
        return "it is a Bitcoin address".to_owned();
    }
    let Some(length) = characters_after_prefix(text, usual) else {
        return format!("addresses begin like {usual}1q…");
    };

    match error {
        CheckedHrpstringError::Parse(UncheckedHrpstringError::Char(CharError::InvalidChar(sign))) => {
            format!("{sign:?} cannot be in an address")
        }
        _ if length < DATA_CHARACTERS => {
            format!("it is too short: {length} of {DATA_CHARACTERS} characters follow the prefix")
        }
        _ if length > DATA_CHARACTERS => {
            format!("it is too long: {length} characters follow the prefix, instead of {DATA_CHARACTERS}")
        }
        CheckedHrpstringError::Parse(UncheckedHrpstringError::Char(CharError::MixedCase)) => {
            "it has both small and capital letters".to_owned()
        }
        // It has a wrong checksum, or a second `1`.
        _ => "a character is wrong, so its checksum does not match".to_owned(),
    }
}

/// `None` unless the text begins like an address: with a known prefix, or with any prefix and then enough characters.
fn characters_after_prefix(text: &str, usual: &str) -> Option<usize> {
    let lower = text.to_ascii_lowercase();
    if let Some(data) = lower.strip_prefix(usual).and_then(|rest| rest.strip_prefix('1')) {
        return Some(data.chars().count());
    }

    let (prefix, data) = lower.split_once('1')?;
    let is_long = data.starts_with('q') && data.len() > DATA_CHARACTERS / 2;
    let is_likely = prefix.parse::<AddressPrefix>().is_ok() && (prefix.ends_with(USUAL_PREFIX) || is_long);
    is_likely.then(|| data.chars().count())
}

serde_as_text!(AddressPrefix);
serde_as_text!(Address);
