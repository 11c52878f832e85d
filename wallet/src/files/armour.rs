//! Data as text that survives mail: a heading, hexadecimal digits in short lines, an ending.
//!
//! ```text
//! -----BEGIN TALLYSTICK PARTIAL TRANSACTION-----
//! 01000000…
//! -----END TALLYSTICK PARTIAL TRANSACTION-----
//! ```
//!
//! The bytes are the format's version (u32, little-endian), the data in the one binary encoding, and the first four bytes of the SHA-256d of both.
//! Text around the block is ignored, and so is what mail programs do to it: see [`plain`].

use serde::Serialize;
use serde::de::DeserializeOwned;
use tally_primitives::encode::{self, DecodeError};
use tally_primitives::hash::sha256d;
use tally_primitives::text::{is_invisible, plain_hyphen};

const LINE_BYTES: usize = 32;
const VERSION_BYTES: usize = 4;
const CHECKSUM_BYTES: usize = 4;
/// More than the largest transaction that nodes relay can need.
const MAX_BYTES: usize = 1_000_000;

/// The title and the format version of a block of text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Kind {
    pub title: &'static str,
    pub version: u32,
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ArmourError {
    #[error("there is no line '-----BEGIN TALLYSTICK {title}-----' in it")]
    Missing { title: &'static str },
    #[error("the text ends before its line '-----END TALLYSTICK {title}-----': a part was not copied")]
    CutOff { title: &'static str },
    #[error("line {line} has characters that are not hexadecimal digits")]
    NotHex {
        /// Counted from the heading, which is line 1.
        line: usize,
    },
    #[error("its checksum does not match: a part was lost or changed on the way")]
    Checksum,
    #[error("it has format version {found}; this program knows version {known}")]
    Version { found: u32, known: u32 },
    #[error("its data are invalid: {source}")]
    Malformed { source: DecodeError },
}

/// Writes `data` as text, with a line break at the end.
pub fn write(kind: Kind, data: &impl Serialize) -> String {
    let mut bytes = kind.version.to_le_bytes().to_vec();
    encode::append(data, &mut bytes);
    let checksum = sha256d(&bytes);
    bytes.extend_from_slice(&checksum[..CHECKSUM_BYTES]);
    let lines: String = bytes.chunks(LINE_BYTES).map(|line| format!("{}\n", hex::encode(line))).collect();
    format!("{}\n{lines}{}\n", heading("BEGIN", kind), heading("END", kind))
}

/// Reads the first block of this kind in `text`.
pub fn read<T: DeserializeOwned>(kind: Kind, text: &str) -> Result<T, ArmourError> {
    let bytes = bytes_of(kind, text)?;
    let (content, checksum) = match bytes.len().checked_sub(CHECKSUM_BYTES) {
        Some(length) if length >= VERSION_BYTES => bytes.split_at(length),
        _ => return Err(ArmourError::Checksum),
    };
    if sha256d(content)[..CHECKSUM_BYTES] != *checksum {
        return Err(ArmourError::Checksum);
    }
    let (version, data) = content.split_first_chunk::<VERSION_BYTES>().ok_or(ArmourError::Checksum)?;
    let version = u32::from_le_bytes(*version);
    if version != kind.version {
        return Err(ArmourError::Version { found: version, known: kind.version });
    }
    encode::decode(data, MAX_BYTES).map_err(|source| ArmourError::Malformed { source })
}

fn heading(word: &str, kind: Kind) -> String {
    format!("-----{word} TALLYSTICK {}-----", kind.title)
}

/// Whether a text has a block of this kind, perhaps a damaged one.
pub fn is_in(kind: Kind, text: &str) -> bool {
    split_at_heading(&plain(text), "BEGIN", kind).is_some()
}

fn bytes_of(kind: Kind, text: &str) -> Result<Vec<u8>, ArmourError> {
    let title = kind.title;
    let text = plain(text);
    let (_, block) = split_at_heading(&text, "BEGIN", kind).ok_or(ArmourError::Missing { title })?;
    let (content, _) = split_at_heading(block, "END", kind).ok_or(ArmourError::CutOff { title })?;
    let mut digits = String::with_capacity(content.len());
    for (line, part) in (1..).zip(content.lines()) {
        let start = digits.len();
        digits.extend(part.split_whitespace());
        if !digits[start..].bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(ArmourError::NotHex { line });
        }
    }
    hex::decode(&digits).map_err(|_| ArmourError::Checksum)
}

/// The text without the changes of mail programs: they quote lines with `>`, add invisible characters, and turn hyphens into dashes.
fn plain(text: &str) -> String {
    // The line breaks in the output of `--json`.
    let text = text.replace("\\n", "\n");
    let visible = text.chars().filter(|sign| !is_invisible(*sign));
    visible.map(|sign| if sign == '>' { ' ' } else { plain_hyphen(sign) }).collect()
}

/// The text before and after a heading. Mail programs may have wrapped the heading, joined it with the next line, or made one long dash of several
/// hyphens.
fn split_at_heading<'a>(text: &'a str, word: &str, kind: Kind) -> Option<(&'a str, &'a str)> {
    text.match_indices(word).find_map(|(at, _)| {
        let before = text[..at].strip_suffix('-')?;
        let mut words = [word, "TALLYSTICK"].into_iter().chain(kind.title.split(' '));
        let rest = words.try_fold(&text[at..], |rest, word| rest.trim_start().strip_prefix(word))?;
        Some((before.trim_end_matches('-'), rest.strip_prefix('-')?.trim_start_matches('-')))
    })
}

#[cfg(test)]
mod tests;
