//! One connection: a task that does the handshake and then reads, and a task that writes. [`tally_wire::connection`] does
//! the rest without I/O.
//!
//! An urgent message must not wait behind old blocks. QUIC has a second stream for those. TCP has one, so long frames go
//! in pieces, and the system may hold only a few of them.

use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tally_node_core::node::limits::PROXY_HANDSHAKE_TIMEOUT_MS;
use tally_node_core::node::peers::peer::PeerId;
use tally_primitives::sync::lock;
use tally_process::system::limit_unsent;
use tally_quic::PeerStreams;
use tally_rpc::network::{Carrier, ReachedBy, Route};
use tally_wire::connection::{ConnectionError, Encoder, Event, PeerConnection};
use tally_wire::frame::{MAX_PIECE_BYTES, encode_piece};
use tally_wire::identity::{NodeId, NodeKey};
use tally_wire::noise::{NoiseError, PREAMBLE};
use tally_wire::peer_address::Target;
use tally_wire::{FrameError, Message, Services, encode_frame};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::time::{sleep, timeout};

use super::link::{Link, QueueState, Queued, Queues, Traffic, is_urgent};
use super::{AcceptPlaintext, INBOX_BYTES_PER_PEER, PeerEvent, ROOM_UNIT, Remote, Transport};
use crate::machine::clock;
use crate::machine::task::boxed;

/// What carries a connection.
pub(super) enum Line {
    Tcp(TcpStream),
    /// It has proved both identities already.
    Quic(Box<PeerStreams>),
}

type Input = Box<dyn AsyncRead + Send + Sync + Unpin>;
type Output = Box<dyn AsyncWrite + Send + Sync + Unpin>;

#[derive(Clone)]
pub(super) struct Connection {
    pub transport: Transport,
    pub peer: PeerId,
    pub remote: Remote,
    pub traffic: Arc<Traffic>,
    pub waiting: Arc<QueueState>,
}

impl Connection {
    pub async fn gone(&self, reason: String) {
        let _ = self.transport.inbox.send(PeerEvent::Gone { peer: self.peer, reason }).await;
    }
}

/// The system takes only so many bytes before they can leave. It would take megabytes of old blocks, and a new header would
/// wait behind them.
const UNSENT_BYTES: u32 = 16 * 1024;

/// Starts the tasks of a connection, and reports it to the driver. `slot` is released when the connection ends.
pub(super) async fn start(transport: Transport, line: Line, remote: Remote, slot: Option<OwnedSemaphorePermit>) {
    let peer = PeerId(transport.next_peer.fetch_add(1, Ordering::Relaxed));
    let traffic = Arc::new(describe(&transport, &line, &remote));
    let total = Arc::clone(&transport.waiting);
    let (bytes, moved_at, is_notified) = Default::default();
    let waiting = Arc::new(QueueState { bytes, moved_at, total, is_notified });
    let (registered, go) = oneshot::channel::<()>();
    let connection = Connection { transport: transport.clone(), peer, remote: remote.clone(), traffic, waiting };
    let link = Link::new(Arc::clone(&connection.traffic), Arc::clone(&connection.waiting), |queues, closed| {
        let task = tokio::spawn(boxed(async move {
            // Reads and computes nothing before the driver knows the connection.
            if go.await.is_ok() {
                let reason = match line {
                    Line::Tcp(stream) => run_tcp(&connection, stream, queues, closed).await,
                    Line::Quic(streams) => run_quic(&connection, *streams, queues, closed).await,
                };
                connection.gone(reason).await;
            }
            drop(slot);
        }));
        task.abort_handle()
    });
    let connected = PeerEvent::Connected { peer, remote, link };
    if transport.inbox.send(connected).await.is_ok() {
        let _ = registered.send(());
    }
}

fn describe(transport: &Transport, line: &Line, remote: &Remote) -> Traffic {
    let mut traffic = Traffic::default();
    traffic.route.reached_by = match remote {
        Remote::Outbound(Target::Identity(_), _) => ReachedBy::Identity,
        Remote::Outbound(..) if transport.has_proxy() => ReachedBy::Proxy,
        _ => ReachedBy::Address,
    };
    if let Line::Quic(streams) = line {
        let reached_by = streams.meeting_point.map_or(traffic.route.reached_by, |_| ReachedBy::Meeting);
        traffic.route = Route { carrier: Carrier::Quic, reached_by, meeting_point: streams.meeting_point };
        traffic.identity = streams.peer.into();
    }
    traffic
}

/// Returns why the connection has ended.
async fn run_tcp(connection: &Connection, mut stream: TcpStream, queues: Queues, closed: Closed) -> String {
    // Small messages must leave at once, because the peers wait for answers.
    let _ = stream.set_nodelay(true);
    limit_unsent(&stream, UNSENT_BYTES);
    let (wire, encoder) = match secure(connection, &mut stream).await {
        Ok(secured) => secured,
        Err(reason) => return reason,
    };
    let (read, write) = stream.into_split();
    write_until(closed, Writer::new(connection, Box::new(write), encoder).run(queues));
    Reader::new(connection, Box::new(read), None, wire).run().await
}

async fn run_quic(connection: &Connection, streams: PeerStreams, queues: Queues, closed: Closed) -> String {
    let PeerStreams { urgent, bulk, connection: quic, .. } = streams;
    let magic = connection.transport.config.magic;
    let writer = |write| Writer::new(connection, Box::new(write), PeerConnection::opened(magic).1);
    let (first, second) = (writer(urgent.0), writer(bulk.0));
    let [urgent_queue, bulk_queue] = queues.split();
    write_until(closed, async move {
        tokio::join!(first.run(urgent_queue), second.run(bulk_queue));
        // QUIC forgets what is still under way when its connection is dropped.
        quic.closed().await;
    });
    Reader::new(connection, Box::new(urgent.1), Some(Box::new(bulk.1)), PeerConnection::opened(magic).0).run().await
}

/// Ends when the driver drops the link.
type Closed = oneshot::Receiver<()>;

/// How long the last messages may take when a connection is closed.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);

fn write_until(closed: Closed, writing: impl Future<Output = ()> + Send + 'static) {
    tokio::spawn(boxed(async move {
        tokio::select! {
            () = writing => {}
            () = async { let _ = closed.await; sleep(CLOSE_TIMEOUT).await; } => {}
        }
    }));
}

const NOISE_TIMEOUT: Duration = Duration::from_secs(5);

/// The same for a node that uses a proxy: also its callers come through Tor, which sends each message over six machines.
const PROXY_NOISE_TIMEOUT: Duration = Duration::from_millis(PROXY_HANDSHAKE_TIMEOUT_MS);

async fn secure(connection: &Connection, stream: &mut TcpStream) -> Result<(PeerConnection, Encoder), String> {
    let config = &connection.transport.config;
    let mut wire = begin(connection, stream).map_err(|error| error.to_string())?;
    let limit = if config.proxy.is_some() { PROXY_NOISE_TIMEOUT } else { NOISE_TIMEOUT };
    let (peer, encoder) = match timeout(limit, shake_hands(stream, &mut wire)).await {
        Ok(Ok(secured)) => secured,
        Ok(Err(error)) => {
            connection.report(&error);
            return Err(error.to_string());
        }
        Err(_) => return Err("the peer did not finish the encryption handshake in time".to_owned()),
    };
    if let Some(peer) = peer {
        // This is set only once, so it cannot fail.
        let _ = connection.traffic.identity.set(peer);
    }
    Ok((wire, encoder))
}

fn begin(connection: &Connection, stream: &TcpStream) -> Result<PeerConnection, NoiseError> {
    let config = &connection.transport.config;
    let Some(key) = &config.key else {
        return Ok(PeerConnection::plaintext(config.magic));
    };
    let Remote::Outbound(target, _) = &connection.remote else {
        // A peer that knows this machine's address must not see the identity of the onion service.
        let new_key = connection.transport.bypasses_tor(stream).then(NodeKey::generate).transpose()?;
        return PeerConnection::answer(new_key.as_ref().unwrap_or(key), config.magic, connection.accepts_plaintext());
    };
    // Behind a proxy, peers must not recognise the node by its key, nor notice that they have the same peer.
    let new_key = config.proxy.is_some().then(NodeKey::generate).transpose()?;
    PeerConnection::call(new_key.as_ref().unwrap_or(key), config.magic, connection.transport.pin(target))
}

impl Connection {
    /// Logs a failed handshake. The operator must know if the settings of two nodes do not fit, or if a peer has the
    /// wrong identity.
    fn report(&self, error: &ConnectionError) {
        match error {
            ConnectionError::Handshake(NoiseError::WrongIdentity { .. }) => {
                tracing::warn!(address = self.remote.to_string(), %error, "not connected")
            }
            ConnectionError::Handshake(NoiseError::Plaintext) => self.report_mismatch(&error.to_string()),
            _ if self.transport.may_warn() => {
                tracing::info!(address = self.remote.to_string(), %error, "not connected")
            }
            _ => tracing::debug!(address = self.remote.to_string(), %error, "not connected"),
        }
    }

    fn accepts_plaintext(&self) -> bool {
        match self.transport.config.accept_plaintext {
            AcceptPlaintext::All => true,
            AcceptPlaintext::Local => matches!(self.remote, Remote::Inbound(address) if address.ip().is_loopback()),
            AcceptPlaintext::None => false,
        }
    }

    pub(super) fn report_mismatch(&self, reason: &str) {
        if self.transport.may_warn() {
            tracing::warn!(address = self.remote.to_string(), reason, "not connected");
        } else {
            tracing::debug!(address = self.remote.to_string(), reason, "not connected");
        }
    }
}

const READ_BYTES: usize = 16 * 1024;

/// An incomplete message that takes more memory than this is counted as a long one.
const LONG_BYTES: usize = 64 * 1024;

/// Turns bytes into messages for the driver's inbox, and reads no faster than the driver takes them.
struct Reader {
    connection: Connection,
    read: Input,
    /// The second stream of QUIC, until it ends.
    bulk: Option<Input>,
    wire: PeerConnection,
    room: Arc<Semaphore>,
    /// Bytes received for the next message.
    cost: usize,
    /// Whether an unfinished message of this connection is in `Unfinished`.
    counted: bool,
    cut_off: Arc<Notify>,
}

impl Drop for Reader {
    fn drop(&mut self) {
        self.connection.transport.unfinished.gone(self.connection.peer);
    }
}

impl Reader {
    fn new(connection: &Connection, read: Input, bulk: Option<Input>, wire: PeerConnection) -> Self {
        let room = Arc::new(Semaphore::new(INBOX_BYTES_PER_PEER / ROOM_UNIT));
        let cut_off = Arc::new(Notify::new());
        Self { connection: connection.clone(), read, bulk, wire, room, cost: 0, counted: false, cut_off }
    }

    async fn run(&mut self) -> String {
        let mut buffer = vec![0; READ_BYTES];
        let mut bulk_buffer = vec![0; if self.bulk.is_some() { READ_BYTES } else { 0 }];
        loop {
            // After a lost packet, a payment could overtake the peer's `VersionAck`.
            let is_greeted = self.wire.decoder().is_handshake_done();
            let bulk = self.bulk.as_mut().filter(|_| is_greeted);
            let (read, is_bulk) = tokio::select! {
                read = self.read.read(&mut buffer) => (read, false),
                Some(read) = async { Some(bulk?.read(&mut bulk_buffer).await) } => (read, true),
                () = self.cut_off.notified() => {
                    return "its message did not end, and others need the memory".to_owned();
                }
            };
            let count = match read {
                // The first stream may still have the peer's reason.
                Ok(0) | Err(_) if is_bulk => {
                    self.bulk = None;
                    continue;
                }
                Ok(0) => return "the peer closed the connection".to_owned(),
                Ok(count) => count,
                Err(error) => return error.to_string(),
            };
            self.connection.traffic.received.fetch_add(count as u64, Ordering::Relaxed);
            self.connection.traffic.last_received.store(u64::from(clock::date().as_seconds()), Ordering::Relaxed);
            self.cost += count;
            if is_bulk {
                self.wire.decoder().push_bulk(&bulk_buffer[..count]);
            } else {
                self.wire.push(&buffer[..count]);
            }
            if let Err(reason) = self.deliver().await {
                return reason;
            }
            self.count_unfinished();
        }
    }

    fn count_unfinished(&mut self) {
        let held = self.wire.memory();
        if held > LONG_BYTES || self.counted {
            self.counted = held > LONG_BYTES;
            self.connection.transport.unfinished.note(self.connection.peer, held, &self.cut_off);
        }
    }

    async fn deliver(&mut self) -> Result<(), String> {
        let stops = || "the node stops".to_owned();
        let peer = self.connection.peer;
        loop {
            let (event, end) = match self.wire.poll() {
                Ok(None) => return Ok(()),
                Ok(Some(Event::Message(message))) => {
                    let units = self.cost.div_ceil(ROOM_UNIT).clamp(1, INBOX_BYTES_PER_PEER / ROOM_UNIT);
                    let units = u32::try_from(units).unwrap_or(1);
                    self.cost = self.wire.decoder().bulk_bytes();
                    if let Message::Version(version) = &message {
                        let _ = self.connection.traffic.services.set(version.services);
                    }
                    let mine = Arc::clone(&self.room).acquire_many_owned(units).await.map_err(|_| stops())?;
                    let all = Arc::clone(&self.connection.transport.room);
                    let all = all.acquire_many_owned(units).await.map_err(|_| stops())?;
                    (PeerEvent::Message { peer, message, room: [mine, all] }, None)
                }
                Ok(Some(Event::Unknown(error))) => (PeerEvent::BadFrame { peer, error }, None),
                // The handshake is done.
                Ok(Some(Event::Write(_) | Event::Open { .. })) => continue,
                Err(ConnectionError::Frame(error)) => {
                    self.look_for_encryption(&error);
                    let end = error.to_string();
                    (PeerEvent::BadFrame { peer, error }, Some(end))
                }
                Err(error) => return Err(error.to_string()),
            };
            let sent = self.connection.transport.inbox.send(event).await;
            end.map_or_else(|| sent.map_err(|_| stops()), Err)?;
        }
    }

    /// Warns if the peer encrypts and this node does not. Such a peer sends the preamble first, whoever opened the
    /// connection.
    fn look_for_encryption(&self, error: &FrameError) {
        if let FrameError::WrongMagic { found, .. } = error
            && PREAMBLE.starts_with(&found.to_le_bytes())
            && self.connection.transport.config.key.is_none()
        {
            self.connection.report_mismatch("the peer encrypts, but this node was started with --plaintext-peers");
        }
    }
}

/// Limits the memory of long messages that are still arriving. Each connection may have one, so a hundred hostile peers
/// that begin a block and never finish it would take 200 MB. So all of them together have a limit. When it is reached,
/// the peer that began first is disconnected: an honest peer would have finished by then.
#[derive(Debug)]
pub(super) struct Unfinished {
    max_bytes: usize,
    /// In the order in which they began.
    messages: Mutex<Vec<LongMessage>>,
}

#[derive(Debug)]
struct LongMessage {
    peer: PeerId,
    bytes: usize,
    cut_off: Arc<Notify>,
}

impl Unfinished {
    pub fn new(max_bytes: usize) -> Self {
        Self { max_bytes, messages: Mutex::default() }
    }

    /// Notes the current size of a connection's unfinished message. `cut_off` is notified if the connection must end.
    pub fn note(&self, peer: PeerId, bytes: usize, cut_off: &Arc<Notify>) {
        if bytes <= LONG_BYTES {
            return self.gone(peer);
        }
        let mut messages = lock(&self.messages);
        match messages.iter_mut().find(|message| message.peer == peer) {
            Some(message) => message.bytes = bytes,
            None => messages.push(LongMessage { peer, bytes, cut_off: Arc::clone(cut_off) }),
        }
        while messages.iter().map(|message| message.bytes).sum::<usize>() > self.max_bytes {
            messages.remove(0).cut_off.notify_one();
        }
    }

    pub fn gone(&self, peer: PeerId) {
        let mut messages = lock(&self.messages);
        messages.retain(|message| message.peer != peer);
    }
}

/// Messages are written together up to this size, because a system call takes as long as encrypting some kilobytes.
const BATCH_BYTES: usize = 32 * 1024;

/// How long a peer may take to read one message.
const WRITE_TIMEOUT: Duration = Duration::from_secs(120);

/// Writes urgent messages first, and several small messages together.
struct Writer {
    connection: Connection,
    write: Output,
    encoder: Encoder,
    /// Whether the handshake is done on our side. Until then each message is written alone, because the peer accepts
    /// only one at a time.
    acknowledged: bool,
}

#[derive(Default)]
struct Batch {
    bytes: Vec<u8>,
    /// A long frame, which follows in pieces.
    long: Vec<u8>,
    size: usize,
    /// Whether the driver must be notified when they are written.
    counted: bool,
}

impl Writer {
    fn new(connection: &Connection, write: Output, encoder: Encoder) -> Self {
        Self { connection: connection.clone(), write, encoder, acknowledged: false }
    }

    /// Writes all queued messages until the link is dropped and the queue is empty.
    async fn run(mut self, mut queues: Queues) {
        while let Some(first) = queues.next().await {
            let batch = self.gather(first, || queues.urgent.try_recv().or_else(|_| queues.bulk.try_recv()).ok());
            let written = timeout(WRITE_TIMEOUT, self.write_batch(&batch, &mut queues)).await;
            if let Err(reason) = written.unwrap_or_else(|_| Err("the peer does not read".to_owned())) {
                return self.connection.gone(reason).await;
            }
            self.note_written(&batch).await;
        }
        let _ = self.write.shutdown().await;
    }

    fn gather(&mut self, first: Queued, mut more: impl FnMut() -> Option<Queued>) -> Batch {
        let traffic = &self.connection.traffic;
        let may_cut = traffic.route.carrier == Carrier::Tcp && traffic.offers(Services::PIECES);
        let mut batch = Batch::default();
        let mut queued = Some(first);
        while let Some((message, size)) = queued {
            batch.size += size;
            // The node serves blocks only as fast as the peer reads them, so it must know when they are written.
            batch.counted |= message.is_bulk();
            let frame = encode_frame(self.connection.transport.config.magic, &message);
            if may_cut && frame.len() > MAX_PIECE_BYTES && !is_urgent(&message) {
                batch.long = frame;
                break;
            }
            if batch.bytes.is_empty() {
                batch.bytes = frame;
            } else {
                batch.bytes.extend_from_slice(&frame);
            }
            let alone = !self.acknowledged && traffic.route.carrier == Carrier::Tcp;
            self.acknowledged |= matches!(message, Message::VersionAck);
            if alone || batch.bytes.len() >= BATCH_BYTES {
                break;
            }
            queued = more();
        }
        batch
    }

    async fn write_batch(&mut self, batch: &Batch, queues: &mut Queues) -> Result<(), String> {
        self.write_out(&batch.bytes).await?;
        for piece in batch.long.chunks(MAX_PIECE_BYTES) {
            while let Ok(first) = queues.urgent.try_recv() {
                let urgent = self.gather(first, || queues.urgent.try_recv().ok());
                self.write_out(&urgent.bytes).await?;
                self.note_written(&urgent).await;
            }
            self.write_out(&encode_piece(self.connection.transport.config.magic, piece)).await?;
        }
        Ok(())
    }

    async fn note_written(&self, batch: &Batch) {
        let Connection { waiting, traffic, transport, peer, .. } = &self.connection;
        waiting.bytes.fetch_sub(batch.size, Ordering::Relaxed);
        waiting.total.fetch_sub(batch.size, Ordering::Relaxed);
        waiting.moved_at.store(clock::now().as_millis(), Ordering::Relaxed);
        traffic.last_sent.store(u64::from(clock::date().as_seconds()), Ordering::Relaxed);
        if batch.counted && !waiting.is_notified.swap(true, Ordering::AcqRel) {
            let _ = transport.inbox.send(PeerEvent::Drained { peer: *peer }).await;
        }
    }

    async fn write_out(&mut self, bytes: &[u8]) -> Result<(), String> {
        for piece in self.encoder.seal(bytes) {
            self.connection.traffic.sent.fetch_add(piece.len() as u64, Ordering::Relaxed);
            self.write.write_all(&piece).await.map_err(|error| error.to_string())?;
        }
        Ok(())
    }
}

/// Does the handshake, for which the caller must limit the time.
pub async fn shake_hands<S: AsyncRead + AsyncWrite + Unpin>(
    stream: &mut S,
    wire: &mut PeerConnection,
) -> Result<(Option<NodeId>, Encoder), ConnectionError> {
    loop {
        match wire.poll()? {
            Some(Event::Write(bytes)) => stream.write_all(&bytes).await.map_err(NoiseError::from)?,
            Some(Event::Open { peer, encoder }) => return Ok((peer, encoder)),
            _ => {
                let mut bytes = vec![0; wire.wants()];
                stream.read_exact(&mut bytes).await.map_err(NoiseError::from)?;
                wire.push(&bytes);
            }
        }
    }
}

#[cfg(test)]
mod tests;
