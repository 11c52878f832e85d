//! Sequences that lost money in earlier versions, against the real node. Each must end without a complaint.

// Helpers of tests may panic as tests do.
#![allow(clippy::unwrap_used)]

mod blind_spots;
mod consent;
mod deadlines;
mod fee_bumps;
mod loss_reports;
mod order_terms;
mod orders;
mod packages;
mod reorgs_and_copies;
mod restore;
mod retry;
mod support;
