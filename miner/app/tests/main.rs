//! The miner as a program, against an imitated node and an imitated pool.

mod backups;
mod bench;
mod commands;
mod run;
mod stratum;
mod stratum_properties;
mod stratum_session;
mod support;
