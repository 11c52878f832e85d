//! Light mode against imitated peers: honest ones, ones that lie, and ones that are behind.

mod chain;
mod finding;
mod keeping;
mod liars;
mod peer;
mod server;
mod transport;
mod waiting;
