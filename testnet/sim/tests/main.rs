//! Simulated networks: whole worlds, and their parts. The labs are in `tests/system`.

mod history;
mod map_order;
mod partition;
mod parts;
mod people;
mod relay;
mod rush_hour;
mod sync;
mod upgrades;
mod worlds;
