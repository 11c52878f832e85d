//! The payload of the wallet file: its contents in hex, which have megabytes in a busy wallet. Every command reads them,
//! so they go around the JSON parser. That sees only the *frame*: the file with an empty payload.

use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom};
use std::ops::{Deref, Range};
use std::path::Path;

use ring::digest::{Context, SHA256};
use tally_primitives::parsing::text;
use tally_process::files::read_rest;
use tally_wallet_core::keys::hide_in_debug;
use zeroize::Zeroizing;

use crate::files::replace::open_regular;

/// The JSON text before the hex digits of the payload.
const START: &str = "\"payload\": \"";

/// The usual fields before the payload are far shorter.
const HEAD_BYTES: u64 = 4096;

/// The frame has a few hundred bytes, and the name of a network.
const MAX_FRAME_BYTES: usize = 1 << 20;

/// The contents become digits in pieces of this size.
const PIECE_BYTES: usize = 16 << 10;

/// Erased from memory when dropped. `Zeroizing` would erase them byte by byte, and the unused room too.
#[derive(Default)]
pub(super) struct SecretBytes(pub Vec<u8>);

hide_in_debug!(SecretBytes);

impl SecretBytes {
    pub fn with_capacity(bytes: u64) -> SecretBytes {
        SecretBytes(Vec::with_capacity(usize::try_from(bytes).unwrap_or_default()))
    }

    pub fn read(file: File, max_bytes: u64) -> io::Result<SecretBytes> {
        let mut bytes = SecretBytes::default();
        read_rest(&file, max_bytes, &mut bytes.0)?;
        Ok(bytes)
    }
}

impl Deref for SecretBytes {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        &self.0
    }
}

impl Drop for SecretBytes {
    fn drop(&mut self) {
        self.0.fill(0);
        zeroize::optimization_barrier(self.0.as_slice());
    }
}

pub(super) struct Parts {
    pub frame: Zeroizing<String>,
    /// `None` unless the file has a payload of lowercase hex digits.
    pub contents: Option<SecretBytes>,
}

impl Parts {
    /// Git and editors change line ends and encodings. The checksum covers everything that matters. The error says
    /// why this is not a wallet.
    pub fn of(file: &[u8]) -> Result<Parts, String> {
        let decode_text = |bytes| text::decode(bytes).map(Zeroizing::new).map_err(|_| "it is not text".to_owned());

        // UTF-16 begins with a mark that is not UTF-8.
        let decoded;
        let text = match str::from_utf8(file) {
            Ok(text) => text,
            Err(_) => {
                decoded = decode_text(file)?;
                &decoded
            }
        };

        let digits = find_digits(text);
        let Range { start, end } = digits.clone().unwrap_or_default();
        if text.len() - (end - start) > MAX_FRAME_BYTES {
            return Err(format!("it has more than {MAX_FRAME_BYTES} bytes that are not a payload"));
        }

        let frame = Zeroizing::new([&text[..start], &text[end..]].concat());
        let contents = digits.and_then(|digits| decode(&text.as_bytes()[digits]));
        Ok(Parts { frame: decode_text(frame.as_bytes())?, contents })
    }
}

fn find_digits(text: &str) -> Option<Range<usize>> {
    let start = text.find(START)? + START.len();
    Some(start..start + text[start..].find('"')?)
}

fn decode(digits: &[u8]) -> Option<SecretBytes> {
    // Without an early exit, the compiler checks many digits at once.
    let has_capitals = digits.iter().fold(false, |found, digit| found | digit.is_ascii_uppercase());

    let mut contents = SecretBytes(vec![0; digits.len() / 2]);
    (!has_capitals && const_hex::decode_to_slice(digits, &mut contents.0).is_ok()).then_some(contents)
}

fn split_frame(frame: &str) -> (&str, &str) {
    frame.split_at(find_digits(frame).expect("a frame has an empty payload").start)
}

/// The whole file.
pub(super) fn insert(frame: &str, contents: &[u8]) -> SecretBytes {
    let (head, tail) = split_frame(frame);
    let mut file = SecretBytes(Vec::with_capacity(frame.len() + 2 * contents.len()));

    file.0.extend(head.as_bytes());
    encode(contents, |digits| file.0.extend(digits));
    file.0.extend(tail.as_bytes());
    file
}

/// SHA-256 of the header and the digits. On processors without SHA instructions, `ring` is faster than `sha2`.
pub(super) fn checksum(header: &[u8], contents: &[u8]) -> [u8; 32] {
    let mut hash = Context::new(&SHA256);
    hash.update(header);
    encode(contents, |digits| hash.update(digits));
    hash.finish().as_ref().try_into().expect("SHA-256 has 32 bytes")
}

fn encode(contents: &[u8], mut on_digits: impl FnMut(&[u8])) {
    for piece in contents.chunks(PIECE_BYTES) {
        on_digits(&SecretBytes(const_hex::encode(piece).into_bytes()));
    }
}

/// The fields before the payload as JSON, if the file is as a wallet has written it.
pub(super) fn read_fields_before(path: &Path) -> Option<String> {
    let mut head = SecretBytes::with_capacity(HEAD_BYTES);
    open_regular(path)?.take(HEAD_BYTES).read_to_end(&mut head.0).ok()?;

    let (fields, _) = str::from_utf8(&head).ok()?.split_once(START)?;
    Some(format!("{fields}{START}\"}}"))
}

/// Identifies a version of the file by its end, which has the checksum over everything else.
#[derive(Debug)]
pub(super) struct Stamp {
    offset: u64,
    tail: String,
}

impl Stamp {
    pub fn of(frame: &str, contents: &[u8]) -> Stamp {
        let (head, tail) = split_frame(frame);
        Stamp { offset: (head.len() + 2 * contents.len()) as u64, tail: tail.to_owned() }
    }

    pub fn matches(&self, path: &Path) -> bool {
        let Some(mut file) = open_regular(path) else { return false };
        file.seek(SeekFrom::Start(self.offset)).is_ok()
            && SecretBytes::read(file, self.tail.len() as u64).is_ok_and(|tail| *tail == *self.tail.as_bytes())
    }
}
