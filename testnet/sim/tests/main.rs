//! Simulated networks: whole worlds, and their parts. The labs are in `tests/system`.

mod map_order;
mod partition;
mod parts;
mod relay;
mod rush_hour;
mod sync;
mod upgrades;
mod worlds;
