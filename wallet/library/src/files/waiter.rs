//! Marks an order that a living `send --wait` follows.
//!
//! That order is stored as in doubt, because the wait may be killed. But while its command runs, an equal `send` is a second payment.
//! The mark is a file lock, so it ends with its process.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::Duration;

use tally_process::files::{FileLock, LockError, beside, open_lock_file_of};
use tally_wallet_core::orders::OrderRef;

use super::replace::real_path;

#[derive(Debug)]
pub struct Waiter {
    path: PathBuf,
    _lock: FileLock,
}

impl Waiter {
    /// Without a mark the order only stays in doubt, which never pays twice.
    pub fn mark(wallet: &Path, order: OrderRef) -> Option<Waiter> {
        let path = path_for(wallet, order);
        let open = || open_lock_file_of(&real_path(wallet), &path);
        let lock = FileLock::acquire(open, Duration::ZERO).ok()?;
        Some(Waiter { path, _lock: lock })
    }

    /// Call this with the wallet's lock. It removes the mark of a process that has died.
    pub fn is_alive(wallet: &Path, order: OrderRef) -> bool {
        let path = path_for(wallet, order);
        let lock = File::open(&path).map(FileLock::share);
        if matches!(lock, Ok(Ok(_))) {
            let _ = fs::remove_file(&path);
        }
        matches!(lock, Ok(Err(LockError::Held { .. })))
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

fn path_for(wallet: &Path, order: OrderRef) -> PathBuf {
    beside(&real_path(wallet), &format!(".wait-{order}.lock"))
}
