//! An attacker's connection to the node: real encryption and real frames, and full control over their contents.

use std::net::SocketAddr;
use std::time::Duration;

use tally_node::network::NodeKey;
use tally_node::network::connection::shake_hands;
use tally_node_core::testing::params;
use tally_primitives::pow::Work;
use tally_primitives::units::{Height, Timestamp};
use tally_wire::connection::{Encoder, Event, PeerConnection};
use tally_wire::{Message, Services, Version, encode_frame};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;

/// How long an attacker waits for the node before it gives up.
const PATIENCE: Duration = Duration::from_secs(20);

/// The node has disconnected the attacker, or does not answer.
#[derive(Debug)]
pub struct Thrown;

impl<E: std::error::Error> From<E> for Thrown {
    fn from(_: E) -> Thrown {
        Thrown
    }
}

/// An encrypted connection to the node.
pub struct Line {
    stream: TcpStream,
    connection: PeerConnection,
    encoder: Encoder,
}

impl Line {
    /// Connects, and completes the encryption's handshake.
    pub async fn open(target: SocketAddr) -> Result<Line, Thrown> {
        let key = NodeKey::generate()?;
        let mut stream = timeout(PATIENCE, TcpStream::connect(target)).await??;
        let mut connection = PeerConnection::call(&key, params().magic, None)?;
        let (_, encoder) = timeout(PATIENCE, shake_hands(&mut stream, &mut connection)).await??;
        Ok(Line { stream, connection, encoder })
    }

    /// Also completes the protocol's handshake, like an ordinary peer.
    pub async fn greeted(target: SocketAddr, nonce: u64) -> Result<Line, Thrown> {
        let mut line = Line::open(target).await?;
        line.send(&Message::Version(Box::new(version(nonce)))).await?;
        line.send(&Message::VersionAck).await?;
        while line.receive().await? != Message::VersionAck {}
        Ok(line)
    }

    /// Sends a message in a frame.
    pub async fn send(&mut self, message: &Message) -> Result<(), Thrown> {
        self.send_bytes(&encode_frame(params().magic, message)).await
    }

    /// Sends bytes, encrypted. A node that stops reading for long counts as having disconnected.
    pub async fn send_bytes(&mut self, bytes: &[u8]) -> Result<(), Thrown> {
        for piece in self.encoder.seal(bytes) {
            timeout(PATIENCE, self.stream.write_all(&piece)).await??;
        }
        Ok(())
    }

    /// Sends unencrypted bytes in the middle of an encrypted connection.
    pub async fn send_raw(&mut self, bytes: &[u8]) -> Result<(), Thrown> {
        Ok(timeout(PATIENCE, self.stream.write_all(bytes)).await??)
    }

    /// The node's next message.
    pub async fn receive(&mut self) -> Result<Message, Thrown> {
        let mut buffer = [0; 4096];
        loop {
            if let Some(event) = self.connection.poll()? {
                let Event::Message(message) = event else { return Err(Thrown) };
                return Ok(message);
            }
            match timeout(PATIENCE, self.stream.read(&mut buffer)).await?? {
                0 => return Err(Thrown),
                count => self.connection.push(&buffer[..count]),
            }
        }
    }

    /// Discards everything until the node closes the connection.
    pub async fn drain(&mut self) -> Result<(), Thrown> {
        let mut buffer = [0; 4096];
        while self.stream.read(&mut buffer).await? > 0 {}
        Ok(())
    }

    /// The plain connection.
    pub fn into_stream(self) -> TcpStream {
        self.stream
    }
}

/// The version message of an ordinary peer.
pub fn version(nonce: u64) -> Version {
    Version {
        protocol: 1,
        services: Services::FULL_CHAIN,
        genesis: params().genesis_hash(),
        time: Timestamp::from_seconds(1_800_000_000),
        nonce,
        user_agent: "attacker".to_owned(),
        listen_port: 0,
        height: Height::GENESIS,
        chain_work: Work::ZERO,
    }
}
