//! Closes the file behind an output to other users, before a program prints a secret into it.
//!
//! For `wallet words > phrase.txt` the shell makes the file, and usually everybody can read it. Only such a file is
//! changed. One with content may be a shared log, and one that only a group can read has rights that somebody chose.

use std::fs::File;
use std::io;

use crate::lines::say;
use crate::system::{close_public_file, file_behind, is_public_log};

/// An output that may get a secret. Make it before the program prints anything: with `2>&1`, a warning lands in the same
/// file, which is then no longer empty.
#[derive(Debug)]
#[must_use]
pub struct SecretOutput {
    /// `None` for a terminal, a pipe, or a file with content.
    file: Option<File>,
}

impl SecretOutput {
    /// Standard output.
    pub fn stdout() -> SecretOutput {
        SecretOutput { file: file_behind(&io::stdout()).filter(is_empty) }
    }

    /// Standard error.
    pub fn stderr() -> SecretOutput {
        SecretOutput { file: file_behind(&io::stderr()).filter(is_empty) }
    }

    /// Standard output of a program that a script starts after it has printed there itself, as in `script > log`. That
    /// file is closed although it has content. `None` for a shared log (`>> log`), which must not get the secret.
    pub fn stdout_after_script() -> Option<SecretOutput> {
        let file = file_behind(&io::stdout());
        let is_shared = file.as_ref().is_some_and(|file| !is_empty(file) && is_public_log(file));
        (!is_shared).then_some(SecretOutput { file })
    }

    /// Call this before printing the secret. A failure is only a warning, because the secret may not be shown again.
    pub fn close_to_others(self) {
        let Some(file) = self.file else { return };

        match close_public_file(&file) {
            Ok(true) => say("note: the output file gets a secret, so only its owner can read it now"),
            Ok(false) => {}
            Err(error) => say(&format!(
                "warning: the output file gets a secret, but everybody can read it: cannot change its mode: {error}"
            )),
        }
    }
}

fn is_empty(file: &File) -> bool {
    file.metadata().is_ok_and(|found| found.len() == 0)
}
