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
//!
//! Hexadecimal digits take 50 % more space than base64, but need no further crate.

use std::collections::BTreeSet;

use serde::Serialize;
use serde::de::DeserializeOwned;
use tally_primitives::encode::{self, DecodeError};
use tally_primitives::hash::sha256d;
use tally_primitives::parsing::text::{is_invisible, plain_hyphen};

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
    #[error("block {number} in the text is damaged: {source}")]
    InBlock { number: usize, source: Box<ArmourError> },
    #[error(
        "it has {count} different blocks 'TALLYSTICK {title}', perhaps an old one in a quotation: keep only the right one"
    )]
    Several { title: &'static str, count: usize },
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

/// Reads the only block of this kind in `text`. Equal blocks count as one.
pub fn read<T: DeserializeOwned>(kind: Kind, text: &str) -> Result<T, ArmourError> {
    match &blocks_in(kind, text)?.contents[..] {
        [only] => decode(kind, only),
        all => Err(ArmourError::Several { title: kind.title, count: all.len() }),
    }
}

/// Reads the different blocks of this kind in `text`, of which there must be at least one.
pub fn read_all<T: DeserializeOwned>(kind: Kind, text: &str) -> Result<Vec<T>, ArmourError> {
    blocks_in(kind, text)?.contents.iter().map(|content| decode(kind, content)).collect()
}

/// Whether a text has blocks of this kind, and nothing else.
pub fn is_alone(kind: Kind, text: &str) -> bool {
    blocks_in(kind, text).is_ok_and(|blocks| !blocks.has_other_text)
}

fn decode<T: DeserializeOwned>(kind: Kind, content: &[u8]) -> Result<T, ArmourError> {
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

struct Blocks {
    /// In the order of the text, without repetitions.
    contents: Vec<Vec<u8>>,
    has_other_text: bool,
}

/// Fails if any block is damaged, because that may be the one that the sender means.
fn blocks_in(kind: Kind, text: &str) -> Result<Blocks, ArmourError> {
    let title = kind.title;
    let text = plain(text);
    let mut rest = text.as_str();
    let mut contents = Vec::new();
    let mut other_texts = Vec::new();

    while let Some((before, block)) = split_at_heading(rest, "BEGIN", kind) {
        let number = contents.len() + 1;
        let locate = |error| match number > 1 || is_in(kind, block) {
            true => ArmourError::InBlock { number, source: Box::new(error) },
            false => error,
        };

        let (lines, after) =
            split_at_heading(block, "END", kind).ok_or(ArmourError::CutOff { title }).map_err(locate)?;
        contents.push(content_of(lines).map_err(locate)?);
        other_texts.push(before);
        // The last hyphen may also begin the next heading, if the line break between them is lost.
        rest = &text[text.len() - after.len() - 1..];
    }
    if contents.is_empty() {
        return Err(ArmourError::Missing { title });
    }

    other_texts.push(rest);
    if let Some(index) = other_texts.iter().position(|text| split_at_heading(text, "END", kind).is_some()) {
        return Err(ArmourError::InBlock { number: index + 1, source: Box::new(ArmourError::Missing { title }) });
    }

    let mut seen = BTreeSet::new();
    contents.retain(|content| seen.insert(sha256d(content)));
    Ok(Blocks { contents, has_other_text: !other_texts.into_iter().all(is_blank) })
}

fn is_blank(text: &str) -> bool {
    text.trim_start_matches('-').trim().is_empty()
}

/// The bytes of a block without their checksum.
fn content_of(lines: &str) -> Result<Vec<u8>, ArmourError> {
    let mut digits = String::with_capacity(lines.len());
    for (line, part) in (1..).zip(lines.lines()) {
        let start = digits.len();
        digits.extend(part.split_whitespace());
        if !digits[start..].bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(ArmourError::NotHex { line });
        }
    }

    let bytes = hex::decode(&digits).map_err(|_| ArmourError::Checksum)?;
    match bytes.split_last_chunk::<CHECKSUM_BYTES>() {
        Some((content, checksum)) if sha256d(content).starts_with(checksum) => Ok(content.to_vec()),
        _ => Err(ArmourError::Checksum),
    }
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
