//! Short runs of the programs that measure.

mod against_core;
mod chainstate;
