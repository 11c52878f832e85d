//! The log's lines about the node's events, and about the peers that it disconnects.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use tally_node_core::node::peers::connection::DisconnectReason;
use tally_node_core::node::peers::peer::PeerId;
use tally_present::twins::explain_spelling;
use tally_primitives::params::Params;
use tally_process::tally::commands_in;
use tally_rpc::events::Event;

/// Logs a line for each tip, except during the initial sync, which has a progress bar.
pub(super) fn log_event(event: &Event, is_syncing: bool) {
    match event {
        Event::TipChanged { new, height, reorg_depth, .. } => match (reorg_depth, is_syncing) {
            (0, true) => tracing::debug!(height = height.get(), hash = %new, "new tip"),
            (0, false) => tracing::info!(height = height.get(), hash = %new, "new tip"),
            (depth, _) => tracing::info!(height = height.get(), hash = %new, depth, "reorganisation"),
        },
        Event::BlockRejected { hash, reason } => tracing::warn!(%hash, reason, "block refused"),
        Event::PeerDisconnected { peer, reason } => tracing::info!(peer, reason, "peer gone"),
        Event::TransactionAccepted { txid, fee, size, .. } => {
            tracing::debug!(%txid, fee = fee.to_notches(), size, "transaction accepted");
        }
        Event::TransactionRemoved { txid, reason } => tracing::debug!(%txid, ?reason, "transaction left the mempool"),
        _ => {}
    }
}

/// Maximum number of addresses that are remembered. Then all are forgotten, and the log may repeat them.
const MAX_LOGGED: usize = 1_000;

/// Remembers which addresses the log has named, because a refused peer connects again every few seconds.
#[derive(Debug, Default)]
pub(super) struct DisconnectLog {
    logged: BTreeSet<IpAddr>,
}

impl DisconnectLog {
    /// Logs why the node ends a connection: at the level `info` if it is the first refusal of this address, else at
    /// `debug`.
    pub fn write(&mut self, peer: PeerId, address: SocketAddr, reason: &DisconnectReason, params: &Params) {
        if let DisconnectReason::WrongGenesis { theirs, .. } = reason
            && self.is_first(address.ip())
            && let Some(spelling) = explain_spelling(params, *theirs)
        {
            return tracing::warn!(%address, "the peer is on another network: {spelling}");
        }

        if self.is_first_refusal(address.ip(), reason) {
            let hint = commands_in("`node rpc listbanned` shows who is banned or avoided");
            tracing::info!(%address, %reason, "peer refused; {hint}");
        } else if address.ip().to_canonical().is_loopback() && is_fault(reason) {
            // Somebody writes a program here, and must learn each time what is wrong with it.
            tracing::info!(%address, %reason, "disconnecting");
        } else {
            tracing::debug!(peer = peer.0, %address, %reason, "disconnecting");
        }
    }

    fn is_first_refusal(&mut self, ip: IpAddr, reason: &DisconnectReason) -> bool {
        matches!(reason, DisconnectReason::Banned | DisconnectReason::Discouraged) && self.is_first(ip)
    }

    fn is_first(&mut self, ip: IpAddr) -> bool {
        if self.logged.len() >= MAX_LOGGED {
            self.logged.clear();
        }
        self.logged.insert(ip)
    }
}

fn is_fault(reason: &DisconnectReason) -> bool {
    use DisconnectReason::{BadFrame, HandshakeTimeout, OldProtocol, Violation, WrongGenesis};
    matches!(
        reason,
        BadFrame { .. } | HandshakeTimeout { .. } | OldProtocol { .. } | Violation { .. } | WrongGenesis { .. }
    )
}

#[cfg(test)]
mod tests;
