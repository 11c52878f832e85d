//! Writing.

pub mod prune;
mod rows;
pub mod threads;
