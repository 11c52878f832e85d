//! Reads text files. Editors, shells and spreadsheets save the same text in different bytes. All our programs read such
//! files here, and so get the same text.
//!
//! | bytes | written by |
//! |---|---|
//! | UTF-8, with or without a byte order mark | most programs; Windows and spreadsheets with the mark |
//! | UTF-16 in either order, with the mark | PowerShell's `>`, "Unicode" in Notepad |
//! | lines that end with CR LF or CR | Windows; spreadsheets on a Mac |
//!
//! Spaces stay, because they matter in some kinds of files.

use core::mem;
use std::borrow::Cow;
use std::io::{self, ErrorKind, Read};

use encoding_rs::{Encoding, UTF_8};
use zeroize::Zeroize;

/// The byte order mark, once it is decoded.
pub const BYTE_ORDER_MARK: char = '\u{feff}';

/// Why bytes are not a text that can be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TextError {
    /// An older code page, in which the same byte is a different letter in each country.
    #[error("line {line} is not UTF-8, perhaps of an older Windows code page: save the file as UTF-8")]
    NotUtf8 {
        /// The first such line, from 1.
        line: usize,
    },
    /// UTF-16 with a missing part.
    #[error("it is damaged UTF-16: save the file as UTF-8")]
    DamagedUtf16,
    /// A file of an office program, which holds much more than the text.
    #[error("it is a document, not plain text: save it as text, or a table as CSV")]
    Document,
    /// Text has no zeros. They also show UTF-16 that lacks its byte order mark.
    #[error("it is not text, or it is UTF-16 without a byte order mark: save text as UTF-8")]
    NotText,
}

/// How the files of office programs begin: new ones (a zip file), old ones, RTF, and PDF.
const DOCUMENTS: [&[u8]; 4] = [b"PK\x03\x04", b"\xd0\xcf\x11\xe0", b"{\\rtf", b"%PDF-"];

/// For callers that report it like a file that cannot be read.
impl From<TextError> for io::Error {
    fn from(error: TextError) -> io::Error {
        io::Error::new(io::ErrorKind::InvalidData, error)
    }
}

/// The text of a file, without a byte order mark, and with `\n` alone between its lines.
pub fn decode(bytes: &[u8]) -> Result<String, TextError> {
    Ok(into_plain_text(characters_of(bytes)?.into_owned().into_bytes()))
}

/// [`decode`] for a long file. If that is UTF-8, the text takes the memory of the bytes, which are then empty.
pub fn decode_in_place(bytes: &mut Vec<u8>) -> Result<String, TextError> {
    let mark_length = match characters_of(bytes)? {
        Cow::Borrowed(text) => bytes.len() - text.len(),
        Cow::Owned(text) => return Ok(into_plain_text(text.into_bytes())),
    };

    bytes.drain(..mark_length);
    Ok(into_plain_text(mem::take(bytes)))
}

/// Reads a file of at most `max_bytes`: a wrong name may lead to a disk image, or a device without an end.
pub fn read_limited(mut source: impl Read, max_bytes: u64, into: &mut Vec<u8>) -> io::Result<()> {
    const FIRST_ROOM: usize = 8 << 10;

    // One more byte shows that there are too many. The buffer doubles, but never grows beyond that byte.
    let mut left = usize::try_from(max_bytes).unwrap_or(usize::MAX).saturating_add(1);
    while left > 0 {
        if into.len() == into.capacity() {
            into.try_reserve_exact(into.len().max(FIRST_ROOM).min(left))?;
        }

        let room = (into.capacity() - into.len()).min(left);
        if source.by_ref().take(room as u64).read_to_end(into)? < room {
            return Ok(());
        }
        left -= room;
    }
    Err(too_large(max_bytes))
}

/// The error for a file that exceeds its limit. The caller names the file.
pub fn too_large(max_bytes: u64) -> io::Error {
    io::Error::new(ErrorKind::FileTooLarge, format!("it has more than {max_bytes} bytes"))
}

/// Whether nobody can see a character. Programs add them to text that people copy, such as soft hyphens.
pub fn is_invisible(letter: char) -> bool {
    matches!(letter, '\u{ad}' | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2060}'..='\u{2069}')
        || letter == BYTE_ORDER_MARK
}

/// A hyphen for every kind of dash, and other letters as they are. Office and mail programs change hyphens into dashes.
pub fn plain_hyphen(letter: char) -> char {
    if matches!(letter, '\u{2010}'..='\u{2015}' | '\u{2212}') { '-' } else { letter }
}

/// The sign of the keyboard for those that office and mail programs write in its place: curly quotes, dashes and no-break
/// spaces. Other letters stay as they are.
pub fn plain_sign(letter: char) -> char {
    match letter {
        '\u{2018}'..='\u{201b}' | '\u{2032}' | '\u{b4}' => '\'',
        '\u{201c}'..='\u{201f}' | '\u{2033}' => '"',
        letter if letter.is_whitespace() && !letter.is_ascii() => ' ',
        letter => plain_hyphen(letter),
    }
}

/// Names the first such sign in a line, for a reader who sees nothing wrong there.
pub(crate) fn explain_sign(line: &str) -> Option<String> {
    let sign = line.chars().find(|letter| plain_sign(*letter) != *letter)?;
    let plain = if sign.is_whitespace() { "space".to_owned() } else { plain_sign(sign).to_string() };
    Some(format!("a program has written U+{:04X} in place of the keyboard's {plain}", u32::from(sign)))
}

/// A copied word without spaces, line breaks and invisible characters, also inside: mail programs wrap long words.
pub fn joined(text: &str) -> String {
    text.chars().filter(|letter| !letter.is_whitespace() && !is_invisible(*letter)).collect()
}

/// Removes `0x`, spaces and invisible characters from copied hexadecimal text. The caller must check the rest.
pub fn hex_digits(text: &str) -> String {
    let mut joined = String::with_capacity(text.len());
    for part in text.split(|letter: char| letter.is_whitespace() || is_invisible(letter)) {
        joined.push_str(part.strip_prefix("0x").or_else(|| part.strip_prefix("0X")).unwrap_or(part));
    }
    joined
}

/// The text after the byte order mark, which says how the bytes are encoded. Without a mark they are UTF-8.
fn characters_of(bytes: &[u8]) -> Result<Cow<'_, str>, TextError> {
    if DOCUMENTS.iter().any(|start| bytes.starts_with(start)) {
        return Err(TextError::Document);
    }
    // No encoding of a text has two such zeros. So a long binary file is refused before it is copied.
    if bytes.as_chunks().0.contains(&[0, 0]) {
        return Err(TextError::NotText);
    }

    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    let error = if text.contains('\0') {
        TextError::NotText
    } else if !is_malformed {
        return Ok(text);
    } else if encoding == UTF_8 {
        let before = &bytes[..Encoding::utf8_valid_up_to(bytes)];
        TextError::NotUtf8 { line: before.split(|byte| *byte == b'\n').count() }
    } else {
        TextError::DamagedUtf16
    };

    // The text may be a secret.
    if let Cow::Owned(mut copy) = text {
        copy.zeroize();
    }
    Err(error)
}

/// Replaces CR LF and CR by LF, without making a copy.
fn into_plain_text(mut utf8: Vec<u8>) -> String {
    if utf8.contains(&b'\r') {
        let mut is_after_return = false;
        utf8.retain_mut(|byte| {
            let is_second_half = is_after_return && *byte == b'\n';
            is_after_return = *byte == b'\r';
            if is_after_return {
                *byte = b'\n';
            }
            !is_second_half
        });
    }
    String::from_utf8(utf8).expect("only ASCII characters have changed")
}

#[cfg(test)]
mod tests;
