//! Real nodes in network namespaces: behind routers, and at the ends of slow lines.
//!
//! This needs Linux, root, `ip`, `nft` and `python3`. If one of them is missing, the tests print a message and pass.
//! The script `delay-line` delays packets. `tc netem` could do the same, but not every kernel has it.
//!
//! With `TALLY_MEASURED=FOLDER`, the tests that print times start the `node` in that folder, such as a release build.

#![allow(clippy::unwrap_used, reason = "helpers of tests stop a test as the tests themselves do")]

mod class;
mod computer;
mod homes;
mod line;
mod routers;
mod simulator;
mod up;

use std::fmt::Display;
use std::sync::{PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard};

static MACHINE: RwLock<()> = RwLock::new(());

/// For a test that measures time.
fn alone() -> RwLockWriteGuard<'static, ()> {
    MACHINE.write().unwrap_or_else(PoisonError::into_inner)
}

/// For all others.
fn together() -> RwLockReadGuard<'static, ()> {
    MACHINE.read().unwrap_or_else(PoisonError::into_inner)
}

/// Says why this machine cannot run a test.
fn or_skip<T>(made: Result<T, impl Display>) -> Option<T> {
    made.inspect_err(|why| tally_testing::skip::because(why)).ok()
}
