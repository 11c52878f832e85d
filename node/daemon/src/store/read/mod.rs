//! Reading.

pub mod holdings;
pub mod query;
pub(super) mod recent;
pub mod scan;
