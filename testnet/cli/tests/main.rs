//! The scripts in `testnet`. Real networks and the labs are in `tests/system`.

mod script;
mod with_cpuminer;
