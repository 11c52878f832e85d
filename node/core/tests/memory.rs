//! Memory as the allocator counts it. A program of its own, because it counts what the whole process allocates.

use std::alloc::System;
use std::sync::{Mutex, MutexGuard};

use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};
use tally_primitives::sync::lock;

#[expect(dead_code, reason = "the peer protocol's tests use the rest")]
mod bench;
mod peer_memory;
mod pool_memory;

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// Bytes in use.
fn in_use() -> usize {
    let stats = ALLOCATOR.stats();
    stats.bytes_allocated - stats.bytes_deallocated
}

/// Held by a test while it runs, so that the other one allocates nothing.
fn alone() -> MutexGuard<'static, ()> {
    static ALONE: Mutex<()> = Mutex::new(());
    lock(&ALONE)
}
