//! A call to a peer whose address is not known, such as a node at home. It needs a UDP port, which is open only as long as the call.

use std::io;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use tally_meet::limits::MAX_ANCHORS;
use tally_meet::output::NoWay;
use tally_primitives::hash::BlockHash;
use tally_process::lookup::look_up_all;
use tally_process::threads;
use tally_quic::{PeerStreams, Quic, QuicConfig, QuicError};
use tally_wire::connection::PeerConnection;
use tally_wire::groups::AddressGroups;
use tally_wire::identity::{NodeId, NodeKey};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::Runtime;
use tokio::time::timeout;

/// Addresses of seeds that are tried. Each round of silent ones takes three seconds.
const MAX_SEED_ADDRESSES: usize = 4 * MAX_ANCHORS;

/// How long the wallet waits for its goodbye to leave. Without it, the peer keeps a slot for 20 seconds.
const GOODBYE: Duration = Duration::from_millis(100);

pub struct Call {
    streams: PeerStreams,
    quic: Quic,
    /// Its thread keeps the routers open while the wallet talks to other peers.
    runtime: Runtime,
}

impl Call {
    /// Asks the public nodes at `seeds` (`host:port`) for the way. Without any, the error ends with `advice`.
    pub fn connect(id: NodeId, seeds: &[String], advice: &str, key: NodeKey, genesis: BlockHash) -> io::Result<Call> {
        let found = look_up_all(seeds);
        let mut waiting = found.recv().unwrap_or_default();
        if waiting.is_empty() {
            let problem = if seeds.is_empty() { "no public node is known" } else { "no seed's name is found" };
            return Err(io::Error::other(format!("{problem}, so nobody can be asked for it{advice}")));
        }
        let socket = tally_quic::bind((Ipv6Addr::UNSPECIFIED, 0).into())
            .or_else(|_| tally_quic::bind((Ipv4Addr::UNSPECIFIED, 0).into()))?;
        let config = QuicConfig { key, genesis, callers: None, external_address: None, groups: AddressGroups::Public };
        let runtime = threads::runtime(1)?;
        let quic = runtime.block_on(async { Quic::start(socket, config) })?;
        let mut called = Err(QuicError::NoWay(NoWay::NobodyToAsk));
        let mut left = MAX_SEED_ADDRESSES;
        while left > 0 && matches!(called, Err(QuicError::NoWay(reason)) if reason.is_nobody_asked()) {
            // Wait for a slow name server only when no other address is left.
            if waiting.is_empty() {
                let Ok(addresses) = found.recv() else { break };
                waiting = addresses;
            }
            waiting.extend(found.try_iter().flatten());

            let count = waiting.len().min(MAX_ANCHORS).min(left);
            left -= count;
            waiting.drain(..count).for_each(|anchor| runtime.block_on(quic.add_anchor(anchor)));
            called = runtime.block_on(quic.call_identity(id));
        }
        Ok(Call { streams: called.map_err(io::Error::other)?, quic, runtime })
    }

    /// Everything goes on one stream, so a question cannot overtake the payment that it asks about.
    pub fn write(&mut self, bytes: &[u8], limit: Duration) -> io::Result<()> {
        let stream = &mut self.streams.urgent.0;
        self.runtime.block_on(async { timeout(limit, AsyncWriteExt::write_all(stream, bytes)).await? })
    }

    /// Gives `connection` what comes next on either stream. Returns how many bytes that were; 0 if the peer has hung up.
    pub fn read(&mut self, connection: &mut PeerConnection, buffer: &mut [u8], limit: Duration) -> io::Result<usize> {
        let PeerStreams { urgent: (_, urgent), bulk: (_, bulk), .. } = &mut self.streams;
        let (first, second) = buffer.split_at_mut(buffer.len() / 2);
        let decoder = connection.decoder();
        let read = async {
            tokio::select! {
                biased;
                Ok(count @ 1..) = AsyncReadExt::read(bulk, second), if decoder.is_handshake_done() => {
                    decoder.push_bulk(&second[..count]);
                    Ok(count)
                }
                read = AsyncReadExt::read(urgent, first) => read.inspect(|count| decoder.push(&first[..*count])),
            }
        };
        self.runtime.block_on(async { timeout(limit, read).await? })
    }
}

impl Drop for Call {
    fn drop(&mut self) {
        self.quic.close();
        let _ = self.runtime.block_on(async { timeout(GOODBYE, self.quic.closed()).await });
    }
}
