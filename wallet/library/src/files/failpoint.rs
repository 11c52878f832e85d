//! Points at which a test ends the program as `kill -9` does: before and after every step that touches the disk.
//!
//! They exist in debug builds only; in others [`hit`] does nothing. The environment variable `TALLY_WALLET_KILL` names a point and a visit:
//! `file.half@2`. Tests that run commands within their own process [`watch`] the points.

use std::cell::Cell;
use std::sync::atomic::{AtomicU32, Ordering};

pub const NAMES: [&str; 9] = [
    // The wallet has looked at the chain and decided what to send.
    "payment.decided",
    "file.create",
    "file.half",
    "file.written",
    "file.synced",
    "file.renamed",
    "file.done",
    // The wallet file has the payment, no node yet.
    "payment.written",
    // A node has the payment, and the wallet file does not know that.
    "payment.sent",
];

pub const IS_ACTIVE: bool = cfg!(debug_assertions);

pub const VARIABLE: &str = "TALLY_WALLET_KILL";

type Watcher = Box<dyn FnMut(&'static str)>;

thread_local! {
    /// What a test does when this thread reaches a point.
    static WATCHER: Cell<Option<Watcher>> = const { Cell::new(None) };
}

pub fn hit(name: &'static str) {
    static VISITS: AtomicU32 = AtomicU32::new(0);
    if !IS_ACTIVE {
        return;
    }
    assert!(NAMES.contains(&name), "{name} is not listed");
    if let Some(mut watcher) = WATCHER.take() {
        watcher(name);
        WATCHER.set(Some(watcher));
    }
    let Ok(wish) = std::env::var(VARIABLE) else { return };
    let (wanted, visit) = wish.split_once('@').unwrap_or((&wish, "1"));
    // A wrong setting must not look like a test that passes.
    assert!(NAMES.contains(&wanted), "{VARIABLE}: there is no point {wanted:?}");
    if wanted == name && (VISITS.fetch_add(1, Ordering::Relaxed) + 1).to_string() == visit {
        tally_process::system::kill_self();
    }
}

/// Runs `work`, and tells `watcher` every point that this thread reaches.
pub fn watch<T>(watcher: Watcher, work: impl FnOnce() -> T) -> T {
    WATCHER.set(Some(watcher));
    let result = work();
    WATCHER.set(None);
    result
}
