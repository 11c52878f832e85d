//! The real program, started as a process and used through its own interfaces.

mod access;
mod explorer;
mod http;
mod inspect;
mod kept;
mod kill;
mod load;
mod methods;
mod metrics;
mod network;
mod peers;
mod process;
mod proxy;
mod prune;
mod quic;
mod repair;
mod settings;
mod signals;
mod snapshot;
mod stratum;
mod stratum_miner;
mod template;
mod tls;
mod twins;
mod websocket;
