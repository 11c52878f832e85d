//! Why an engine has failed. The node gives up an index only for damage, so an error that nobody has listed here or in
//! an engine's `cause_of` is a refusal.
//!
//! Some failures prove nothing. A flipped bit can make an engine panic, and so can a bug or the state of the machine.
//! They count as damage only if they happen again after the index is opened again.

use std::any::Any;
use std::error::Error;
use std::fmt::Display;
use std::io::{self, ErrorKind};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use lsm_tree::Error as LsmError;
use tally_node_core::chain::store::StoreError;

use super::{Result, Table};
use crate::system::refusal::{is_refusal, is_refusal_text, system_error};

#[derive(Debug, thiserror::Error)]
pub enum IndexError {
    /// The engine's files are wrong.
    #[error("the index engine failed: {reason}")]
    Engine { reason: String },
    #[error("{} is missing", .0.display())]
    MissingFile(PathBuf),
    #[error("{} is damaged", .0.display())]
    DamagedFile(PathBuf),
    #[error("the index engine failed for an unknown reason: {reason}")]
    Unexplained { reason: String },
    /// The engine is closed, or refuses all calls after an earlier failure.
    #[error("the index engine has stopped for an unknown reason: {reason}")]
    Stopped { reason: String },
    #[error("{action} {}: {source}", path.display())]
    Io { action: &'static str, path: PathBuf, source: io::Error },
    #[error("a value of {size} bytes in table {table:?}; at most {max} are kept")]
    ValueTooLong { table: Table, size: usize, max: usize },
}

impl IndexError {
    /// Adds the file that was being read. An engine's own errors do not name it.
    pub(super) fn in_file(self, path: &Path) -> Self {
        let with_path = |reason: &dyn Display| format!("reading {}: {reason}", path.display());
        match self {
            Self::Engine { reason } => Self::Engine { reason: with_path(&reason) },
            Self::Unexplained { reason } => Self::Unexplained { reason: with_path(&reason) },
            Self::MissingFile(_) | Self::DamagedFile(_) => Self::Engine { reason: with_path(&self) },
            other => other,
        }
    }
}

impl From<IndexError> for StoreError {
    fn from(error: IndexError) -> Self {
        match error {
            IndexError::Engine { .. } | IndexError::MissingFile(_) | IndexError::DamagedFile(_) => {
                Self::Damaged { what: error.to_string() }
            }
            IndexError::Unexplained { .. } => Self::Unexplained { what: error.to_string() },
            IndexError::Io { action, path, source } => {
                Self::Io { action: format!("finish {action} {}", path.display()), reason: source.to_string() }
            }
            IndexError::Stopped { .. } | IndexError::ValueTooLong { .. } => {
                Self::Io { action: "continue".to_owned(), reason: error.to_string() }
            }
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EngineFault {
    /// The system or the engine refused. That says nothing about the files.
    Refusal,
    /// The engine has stopped after an earlier failure, and does not say which.
    Stopped,
    /// Wrong or missing files cause this failure, but other things do too.
    Unexplained,
    /// The engine has read other bytes than it wrote.
    Damage,
}

impl EngineFault {
    pub fn of_io(error: &io::Error) -> Self {
        // Engines often pass on only the text of the system's error.
        let has_number = system_error(&error.to_string()).raw_os_error().is_some();
        let is_about_content = matches!(error.kind(), ErrorKind::UnexpectedEof | ErrorKind::InvalidData);

        if !is_refusal(error) && (has_number || is_about_content) { Self::Unexplained } else { Self::Refusal }
    }

    /// The cause of an error of fjall, of its trees or of the system. The innermost error decides.
    pub fn of(error: &(dyn Error + 'static)) -> Self {
        if let Some(error) = error.downcast_ref::<io::Error>() {
            return Self::of_io(error);
        }
        if let Some(source) = error.source() {
            return Self::of(source);
        }

        match error.downcast_ref::<LsmError>() {
            Some(
                LsmError::ChecksumMismatch { .. }
                | LsmError::Decompress(_)
                | LsmError::InvalidHeader(_)
                | LsmError::InvalidTag(_)
                | LsmError::InvalidTrailer
                | LsmError::Utf8(_),
            ) => Self::Damage,
            Some(LsmError::InvalidVersion(_) | LsmError::Unrecoverable) => Self::Unexplained,
            _ => Self::Refusal,
        }
    }
}

/// Runs a call into an engine. A panic becomes an error.
pub(super) fn guarded<T, E: Error + 'static>(call: impl FnOnce() -> Result<T, E>) -> Result<T> {
    guarded_by(call, |error| EngineFault::of(error))
}

/// The same for an engine whose errors need a function of their own (`judge`) to find the cause.
pub(super) fn guarded_by<T, E: Display>(
    call: impl FnOnce() -> Result<T, E>,
    judge: impl FnOnce(&E) -> EngineFault,
) -> Result<T> {
    // The closure may leave the engine half changed. So only an engine that is opened again can prove damage.
    match catch_unwind(AssertUnwindSafe(call)) {
        Ok(Ok(value)) => Ok(value),
        Ok(Err(error)) => Err(error_of(judge(&error), error.to_string())),
        Err(panic) => Err(error_of_panic(panic.as_ref())),
    }
}

fn error_of(cause: EngineFault, reason: String) -> IndexError {
    match cause {
        EngineFault::Refusal => io_error("writing", Path::new("the index"), system_error(&reason)),
        EngineFault::Stopped => IndexError::Stopped { reason },
        EngineFault::Unexplained => IndexError::Unexplained { reason },
        EngineFault::Damage => IndexError::Engine { reason },
    }
}

fn error_of_panic(panic: &(dyn Any + Send)) -> IndexError {
    let text = panic.downcast_ref::<&str>().copied().or(panic.downcast_ref::<String>().map(String::as_str));
    let text = text.unwrap_or("no message");

    // Some engines panic if the system refuses, for example a thread.
    let cause = if is_refusal_text(text) { EngineFault::Refusal } else { EngineFault::Unexplained };
    error_of(cause, format!("it panicked: {text}"))
}

/// Drops an engine. Engines write a last time then, and may panic.
pub(super) fn drop_guarded(call: impl FnOnce()) {
    let outcome = guarded(|| {
        call();
        Ok::<_, IndexError>(())
    });
    if let Err(error) = outcome {
        tracing::warn!(%error, "cannot close the index cleanly");
    }
}

pub fn io_error(action: &'static str, path: &Path, source: io::Error) -> IndexError {
    IndexError::Io { action, path: path.to_owned(), source }
}

/// The error of an unreadable file.
pub(super) fn read_error(path: &Path, source: io::Error) -> IndexError {
    match EngineFault::of_io(&source) {
        _ if source.kind() == ErrorKind::NotFound => IndexError::MissingFile(path.to_owned()),
        EngineFault::Refusal => io_error("reading", path, source),
        cause => error_of(cause, format!("{} cannot be read: {source}", path.display())),
    }
}

#[cfg(test)]
mod tests;
