//! Our own arithmetic, which makes a node fast. A first reader can skip it.
//!
//! | module | what |
//! |---|---|
//! | [`batch`] | many signatures verified together |
//! | [`lattice_hash`] | a hash of a set that is cheap to update, for the set of coins |

pub mod batch;
pub mod lattice_hash;
