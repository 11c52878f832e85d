//! Repair.

pub mod catch_up;
pub mod check;
mod recover;
pub mod validate;
