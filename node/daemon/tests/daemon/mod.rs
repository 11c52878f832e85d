//! The real program, started as a process and used through its own interfaces.

mod access;
mod disks;
mod explorer;
mod http;
mod inspect;
mod kept;
mod kill;
mod load;
mod lost_blocks;
mod methods;
mod metrics;
mod migrate;
mod network;
mod peers;
mod process;
mod proxy;
mod prune;
mod quic;
mod refusals;
mod repair;
mod settings;
mod signals;
mod slow_disk;
mod snapshot;
mod stratum;
mod stratum_miner;
mod submitting;
mod template;
mod tls;
mod trouble;
mod twins;
mod websocket;

/// Linux has all of 127.0.0.0/8. Other systems have only 127.0.0.1.
fn has_many_loopback_addresses() -> bool {
    std::net::TcpListener::bind("127.0.0.2:0").is_ok()
}
