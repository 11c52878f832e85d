//! `testnet` with real nodes, miners and wallets.

mod age;
pub mod attack;
mod bitflip;
mod changes;
mod class;
mod control;
mod crash;
mod engines;
mod errors;
mod events;
mod fees;
mod laptop;
mod lifecycle;
mod light;
mod miners;
mod missions;
mod own_program;
mod partition;
mod payment;
mod people;
mod saved;
mod soft_fork;
mod state;
mod terminals;
mod upgrade;
mod watching;
