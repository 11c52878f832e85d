//! One QUIC connection. TLS encrypts it, and a Noise handshake on its first stream proves both identities.
//!
//! That handshake includes a secret which TLS derives for this connection alone. Somebody in the middle has two
//! connections with two secrets, so the handshake that he passes on fails.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use quinn::crypto::rustls::{HandshakeData, QuicClientConfig, QuicServerConfig};
use quinn::{ClientConfig, Connection, Endpoint, Incoming, RecvStream, SendStream, ServerConfig, TransportConfig};
use tally_meet::output::NoWay;
use tally_primitives::hash::BlockHash;
use tally_wire::groups::canonical;
use tally_wire::identity::{NodeId, NodeKey};
use tally_wire::noise::{Handshake, NoiseError, Step};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

/// The names by which a caller says what the connection is for (ALPN).
pub(crate) const PEER: &[u8] = b"tally-peer/1";
pub(crate) const TALK: &[u8] = b"tally-meet/1";
/// A talk with a meeting point that belongs to no network. Callers offer both, and nodes accept only the first.
pub(crate) const OPEN_TALK: &[u8] = b"tally-meet-open/1";

/// Routers forget a silent connection after as little as 30 seconds.
const KEEP_ALIVE: Duration = Duration::from_secs(5);
const SILENCE_MS: u32 = 20_000;
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

/// Bytes under way on one stream: 30 Mbit/s with a round trip of 100 ms.
const STREAM_WINDOW: u32 = 384 << 10;
/// The same for all streams of a peer, which is also the memory for each direction. It is more than that of one stream, or
/// old blocks would leave no room for an urgent message.
const PEER_WINDOW: u32 = 512 << 10;
/// The same for a talk, and for a stranger.
const SMALL_WINDOW: u32 = 16 << 10;

/// Why there is no connection.
#[derive(Debug, thiserror::Error)]
pub enum QuicError {
    /// No node answers a knock.
    #[error("no answer over UDP")]
    Silent,
    /// The node cannot be found or reached by its identity.
    #[error(transparent)]
    NoWay(#[from] NoWay),
    /// The other side has not proved its identity.
    #[error(transparent)]
    Noise(#[from] NoiseError),
    /// The connection could not be made, or broke.
    #[error("QUIC: {0}")]
    Line(#[from] io::Error),
}

impl From<quinn::ConnectionError> for QuicError {
    fn from(error: quinn::ConnectionError) -> QuicError {
        QuicError::Line(error.into())
    }
}

/// A connection to a peer. It ends when all its parts are dropped.
#[derive(Debug)]
pub struct PeerStreams {
    /// The identity that the peer has proved.
    pub peer: NodeId,
    /// Its UDP address.
    pub address: SocketAddr,
    /// Who has introduced both, if they needed that.
    pub meeting_point: Option<SocketAddr>,
    /// The stream whose bytes leave first.
    pub urgent: (SendStream, RecvStream),
    /// The stream for everything else. A lost packet holds up only its own stream.
    pub bulk: (SendStream, RecvStream),
    /// Tells when the connection has ended.
    pub connection: Connection,
}

/// A connection whose first stream has proved both identities.
#[derive(Debug)]
pub(crate) struct Session {
    pub connection: Connection,
    pub peer: NodeId,
    pub address: SocketAddr,
    pub is_talk: bool,
    pub send: SendStream,
    pub receive: RecvStream,
}

/// What all connections of a port have in common.
#[derive(Clone, Debug)]
pub(crate) struct Sessions {
    pub endpoint: Endpoint,
    pub key: NodeKey,
    pub genesis: BlockHash,
}

fn transport() -> Arc<TransportConfig> {
    let mut config = TransportConfig::default();
    config
        .max_concurrent_bidi_streams(2_u8.into())
        .max_concurrent_uni_streams(0_u8.into())
        .datagram_receive_buffer_size(None)
        .keep_alive_interval(Some(KEEP_ALIVE))
        .max_idle_timeout(Some(quinn::VarInt::from_u32(SILENCE_MS).into()))
        .stream_receive_window(STREAM_WINDOW.into())
        .receive_window(SMALL_WINDOW.into())
        .send_window(SMALL_WINDOW.into());
    Arc::new(config)
}

pub(crate) fn server_config(purposes: &[&[u8]]) -> io::Result<ServerConfig> {
    let tls = tally_tls::quic::answering(purposes).map_err(io::Error::other)?;
    let mut config = ServerConfig::with_crypto(Arc::new(QuicServerConfig::try_from(tls).map_err(io::Error::other)?));
    // A connection keeps the address that it has proved: limits and bans know it, and meeting points pass it on.
    config.transport_config(transport()).migration(false);
    config.max_incoming(256).incoming_buffer_size(SMALL_WINDOW.into());
    Ok(config)
}

impl Sessions {
    /// Connects to an address that has answered a knock.
    pub async fn call(&self, address: SocketAddr, purpose: &[u8], id: Option<NodeId>) -> Result<Session, QuicError> {
        let mut tls = tally_tls::quic::calling(purpose).map_err(io::Error::other)?;
        tls.alpn_protocols.extend((purpose == TALK).then(|| OPEN_TALK.to_vec()));
        let mut config = ClientConfig::new(Arc::new(QuicClientConfig::try_from(tls).map_err(io::Error::other)?));
        config.transport_config(transport());
        let connecting = self.endpoint.connect_with(config, address, "peer").map_err(io::Error::other)?;
        in_time(async {
            let connection = connecting.await?;
            let mut stream = connection.open_bi().await?;
            let (handshake, opening) = Handshake::call_within(&self.key, &self.binding(&connection)?, id)?;
            stream.0.write_all(&opening).await.map_err(io::Error::from)?;
            Session::prove(connection, stream, handshake).await
        })
        .await
    }

    pub async fn answer(&self, incoming: Incoming) -> Result<Session, QuicError> {
        in_time(async {
            let connection = incoming.await?;
            let stream = connection.accept_bi().await?;
            let handshake = Handshake::answer_within(&self.key, &self.binding(&connection)?)?;
            Session::prove(connection, stream, handshake).await
        })
        .await
    }

    /// The secret of this connection. That of a talk also depends on the network, so look-ups of two networks never mix.
    /// Peers compare their networks later, and can say what differs.
    fn binding(&self, connection: &Connection) -> io::Result<[u8; 32]> {
        let (mut secret, network) = ([0; 32], self.genesis.to_string());
        let context = if is_for(connection, TALK) { network.as_bytes() } else { &[] };
        let exported = connection.export_keying_material(&mut secret, b"EXPORTER-tallystick-identity", context);
        exported.map(|()| secret).map_err(|_| io::Error::other("TLS exports no secret"))
    }
}

fn is_for(connection: &Connection, purpose: &[u8]) -> bool {
    let data = connection.handshake_data().and_then(|data| data.downcast::<HandshakeData>().ok());
    data.is_some_and(|data| data.protocol.as_deref() == Some(purpose))
}

async fn in_time<T>(steps: impl Future<Output = Result<T, QuicError>>) -> Result<T, QuicError> {
    let late = |_| io::Error::new(io::ErrorKind::TimedOut, "the handshake takes too long");
    timeout(HANDSHAKE_TIMEOUT, steps).await.map_err(late)?
}

impl Session {
    async fn prove(
        connection: Connection,
        (mut send, mut receive): (SendStream, RecvStream),
        mut handshake: Handshake,
    ) -> Result<Session, QuicError> {
        loop {
            let mut bytes = vec![0; handshake.wants()];
            AsyncReadExt::read_exact(&mut receive, &mut bytes).await?;
            match handshake.take(&bytes)? {
                Step::Continue(answer, next) => {
                    AsyncWriteExt::write_all(&mut send, &answer).await?;
                    handshake = *next;
                }
                // The keys of Noise are not used: QUIC encrypts already.
                Step::Done(answer, secured) => {
                    AsyncWriteExt::write_all(&mut send, &answer).await?;
                    let (address, is_talk) = (canonical(connection.remote_address()), !is_for(&connection, PEER));
                    return Ok(Session { connection, peer: secured.peer, address, is_talk, send, receive });
                }
            }
        }
    }

    /// Adds the second stream. The caller opens it with one byte, since the other side hears of a stream only by its content.
    pub async fn into_peer(self, meeting_point: Option<SocketAddr>) -> Result<PeerStreams, QuicError> {
        let Session { connection, peer, address, send, receive, .. } = self;
        let bulk = in_time(async {
            if connection.side().is_client() {
                let mut bulk = connection.open_bi().await?;
                bulk.0.write_u8(0).await?;
                return Ok(bulk);
            }
            let mut bulk = connection.accept_bi().await?;
            bulk.1.read_u8().await?;
            Ok(bulk)
        });
        let bulk = bulk.await?;
        send.set_priority(1).map_err(io::Error::from)?;
        connection.set_receive_window(PEER_WINDOW.into());
        connection.set_send_window(PEER_WINDOW.into());
        Ok(PeerStreams { peer, address, meeting_point, urgent: (send, receive), bulk, connection })
    }
}
