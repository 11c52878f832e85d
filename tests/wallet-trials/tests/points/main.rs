//! Sequences that lost money in earlier versions, against the real node. Each must end without a complaint.

// Helpers of tests may panic as tests do.
#![allow(clippy::unwrap_used)]

mod agreed;
mod blind;
mod consent;
mod orders;
mod packages;
mod point_1;
mod point_10;
mod point_6;
mod retry;
mod support;
mod twins;
