//! Tells a refusal by the system from damage.
//!
//! The system may **refuse** to do something: because too many files are open, the disk is full, or a directory belongs
//! to another user. That does not mean that data are damaged. So a refusal never leads to a repair or a deletion. The
//! caller reports it and stops, or does without the file and does not replace it. The next start finds everything as it
//! was.

use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::path::Path;

use tally_process::system::FAULTS_OF_DATA;

/// Whether the system refuses, so that the data may be sound.
pub fn is_refusal(error: &io::Error) -> bool {
    use ErrorKind::{OutOfMemory, PermissionDenied, QuotaExceeded, ReadOnlyFilesystem, StorageFull};
    let is_refusing_kind =
        matches!(error.kind(), OutOfMemory | PermissionDenied | QuotaExceeded | ReadOnlyFilesystem | StorageFull);
    is_refusing_kind || error.raw_os_error().map_or_else(|| is_refusal_text(&error.to_string()), is_refusing_number)
}

/// The same for the text of an error or a panic.
pub(crate) fn is_refusal_text(text: &str) -> bool {
    number_in(text).is_some_and(is_refusing_number)
}

/// The system's error in such a text. If there is none, the text becomes an error of its own.
pub(crate) fn system_error(text: &str) -> io::Error {
    number_in(text).map_or_else(|| io::Error::other(text), io::Error::from_raw_os_error)
}

/// The system's refusal to read a file, if it refuses. The content may be sound, so the file must not be replaced.
pub fn refusal_to_read(path: &Path) -> Option<io::Error> {
    let read = File::open(path).and_then(|mut file| file.read(&mut [0]));
    read.err().filter(is_refusal)
}

/// The words before the system's error number, where a library passes on an error as text: in the forms of `Debug` and
/// `Display`.
const NUMBER_MARKS: [&str; 2] = ["Os { code: ", "(os error "];

fn number_in(text: &str) -> Option<i32> {
    NUMBER_MARKS.iter().find_map(|mark| {
        let (_, rest) = text.split_once(mark)?;
        rest.split(|letter: char| !letter.is_ascii_digit()).next()?.parse().ok()
    })
}

fn is_refusing_number(number: i32) -> bool {
    !FAULTS_OF_DATA.contains(&number)
}

#[cfg(test)]
mod tests;
