//! What people read and bring: tables and QR codes on the terminal, and text files in any encoding that editors save.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use qrcode::render::unicode::Dense1x2;
use qrcode::{EcLevel, QrCode};
use tally_primitives::parsing::text::{self, BYTE_ORDER_MARK};
use tally_process::secrets::unbuffered_input;
use tally_wallet_library::files::replace::{read_secret, read_secret_stream};
use zeroize::Zeroizing;

use super::Notices;

pub use super::table::render;

/// The text of a cell that may be empty.
pub fn text_or(value: &Option<impl ToString>, nothing: &str) -> String {
    value.as_ref().map_or_else(|| nothing.to_owned(), ToString::to_string)
}

/// Black on white, whatever colours the terminal has.
const COLOURS: &str = "\u{1b}[30;107m";
const RESET: &str = "\u{1b}[0m";

/// The code as text; each line is two modules high. `None` if `text` is too long.
pub fn for_terminal(text: &str) -> Option<String> {
    let code = QrCode::with_error_correction_level(text, EcLevel::L).ok()?;
    let picture = code.render::<Dense1x2>().build();
    Some(picture.lines().map(|line| format!("{COLOURS}{line}{RESET}\n")).collect())
}

#[derive(Debug, thiserror::Error)]
#[error("cannot read {}: {source}", path.display())]
pub struct UnreadableFile {
    pub path: PathBuf,
    pub source: io::Error,
}

/// Most bytes of a file with a secret in its first line.
const MAX_SECRET_BYTES: u64 = 1 << 20;

/// The text of a file with at most `max_bytes`; `-` is standard input.
pub fn read_text_file(path: &Path, max_bytes: u64) -> Result<Zeroizing<String>, UnreadableFile> {
    let bytes = match path == Path::new("-") {
        true => unbuffered_input().and_then(|input| read_secret_stream(input, max_bytes)),
        false => File::open(path).and_then(|file| read_secret(&file, max_bytes)),
    };
    decode(path, bytes)
}

/// An argument that is a pasted text, the name of a file with that text, or `-` for standard input.
pub fn read_pasted(argument: &str, max_bytes: u64) -> Result<String, UnreadableFile> {
    let path = Path::new(argument);
    match argument == "-" || path.is_file() {
        true => Ok(read_text_file(path, max_bytes)?.to_string()),
        false => Ok(argument.to_owned()),
    }
}

/// The first line of a file that holds a secret, with the spaces and the byte order mark around it: an earlier version may have taken them for a
/// part of the secret. [`tally_wallet_core::keys::words`] removes them.
pub fn first_line(path: &Path, notices: &Notices) -> Result<Zeroizing<String>, UnreadableFile> {
    let bytes = File::open(path).and_then(|file| read_secret(&file, MAX_SECRET_BYTES));
    let is_marked = bytes.as_ref().is_ok_and(|bytes| bytes.starts_with("\u{feff}".as_bytes()));
    let text = decode(path, bytes)?;
    let line = text.lines().next().unwrap_or_default();
    if line.trim().is_empty() && !text.trim().is_empty() {
        notices.note(format!("only the first line of {} counts, and it is empty", path.display()));
    }
    let mut secret = Zeroizing::new(String::with_capacity(BYTE_ORDER_MARK.len_utf8() + line.len()));
    if is_marked {
        secret.push(BYTE_ORDER_MARK);
    }
    secret.push_str(line);
    Ok(secret)
}

fn decode(path: &Path, bytes: io::Result<Zeroizing<Vec<u8>>>) -> Result<Zeroizing<String>, UnreadableFile> {
    bytes
        .and_then(|mut bytes| Ok(Zeroizing::new(text::decode_in_place(&mut bytes)?)))
        .map_err(|source| UnreadableFile { path: path.to_owned(), source })
}

#[cfg(test)]
mod tests;
