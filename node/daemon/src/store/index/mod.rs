//! The index.

pub(super) mod buffer;
pub mod engine;
pub mod records;
