//! How numbers and hashes are written in parameters. Each reader takes the name that people see if it fails.

use serde_json::Value;

use crate::error::Malformed;

pub(crate) fn bad(what: impl Into<String>) -> Malformed {
    Malformed::Parameter { what: what.into() }
}

fn parameter<'a>(params: &'a [Value], index: usize, name: &str) -> Result<&'a Value, Malformed> {
    params.get(index).ok_or_else(|| bad(format!("{name} is missing")))
}

/// The parameter at this place as text.
pub(crate) fn text<'a>(params: &'a [Value], index: usize, name: &str) -> Result<&'a str, Malformed> {
    parameter(params, index, name)?.as_str().ok_or_else(|| bad(format!("{name} is not text")))
}

/// Bytes in hex, of any length.
pub(crate) fn bytes(params: &[Value], index: usize, name: &str) -> Result<Vec<u8>, Malformed> {
    hex::decode(text(params, index, name)?).map_err(|_| bad(format!("{name} is not hex")))
}

/// A hash in hex.
pub(crate) fn hash(value: &Value, name: &str) -> Result<[u8; 32], Malformed> {
    let mut bytes = [0; 32];
    let is_hash = hex::decode_to_slice(value.as_str().unwrap_or_default(), &mut bytes).is_ok();
    if is_hash { Ok(bytes) } else { Err(bad(format!("{name} is not 64 hex digits"))) }
}

/// A number of up to 32 bits in hex: versions, times and nonces. Some programs leave out leading zeros.
pub(crate) fn word(value: &Value, name: &str) -> Result<u32, Malformed> {
    let is_word = |digits: &&str| digits.len() <= 8 && digits.bytes().all(|digit| digit.is_ascii_hexdigit());
    let word = value.as_str().filter(is_word).and_then(|digits| u32::from_str_radix(digits, 16).ok());
    word.ok_or_else(|| bad(format!("{name} is not 1 to 8 hex digits")))
}

/// The [`word`] at this place.
pub(crate) fn word_at(params: &[Value], index: usize, name: &str) -> Result<u32, Malformed> {
    word(parameter(params, index, name)?, name)
}

/// A number of 32 bits as [`word`] reads it.
pub(crate) fn word_hex(word: u32) -> String {
    format!("{word:08x}")
}

/// The parent's hash travels as eight words in the other byte order. This turns it around, in both directions.
pub(crate) fn word_swapped(mut hash: [u8; 32]) -> [u8; 32] {
    for word in hash.as_chunks_mut::<4>().0 {
        word.reverse();
    }
    hash
}
