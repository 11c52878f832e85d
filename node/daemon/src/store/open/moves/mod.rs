//! Changes that move several files.

pub mod set_aside;
pub mod takeover;
