//! The ends of the class's cables at a student's node. Each is a TCP connection to the node, whose bytes travel through
//! the class.
//!
//! A cable to another computer needs that only if the two nodes cannot reach each other by identity.

use std::collections::BTreeMap;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use tally_class_core::frames;
use tally_net::nodes::links;
use tally_rpc::client::Client;
use tally_rpc::network::PeerInfo;
use tally_wire::identity::NodeId;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::{Receiver, Sender, channel};
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// After this time without a direct connection, the cable carries the bytes. The node keeps trying.
const DIRECT_PATIENCE: Duration = Duration::from_secs(6);

const CONNECT_LIMIT: Duration = Duration::from_secs(10);

/// A class lays fewer at one seat.
const MAX_CABLES: usize = 32;

/// Pieces that wait for the node: more than a few full blocks. A cable with more breaks.
const MOST_WAITING: usize = 512;

const PIECE_BYTES: usize = 16 << 10;

/// Dropping them ends all their connections.
pub struct Cables {
    node: Arc<Client>,
    /// Where the node accepts peers.
    listen: SocketAddr,
    all: BTreeMap<u32, Cable>,
    broken: Vec<u32>,
    from_node: (Sender<Piece>, Receiver<Piece>),
}

/// A cable, and bytes for its other end.
type Piece = (u32, Vec<u8>);

#[derive(Default)]
struct Cable {
    direct: Option<Direct>,
    tunnel: Option<Tunnel>,
}

/// A direct connection to a classmate. One of the two nodes calls the other by its identity.
struct Direct {
    we_call: bool,
    identity: String,
    name: String,
    is_connected: bool,
    /// When the connection was last seen, or first wanted.
    seen: Instant,
}

/// A connection to the node, whose bytes go through the class.
struct Tunnel {
    /// The address under which the node lists this peer.
    peer: SocketAddr,
    to_node: Sender<Vec<u8>>,
    task: JoinHandle<()>,
}

impl Cables {
    pub fn new(node: Arc<Client>, listen: SocketAddr) -> Cables {
        Cables { node, listen, all: BTreeMap::new(), broken: Vec::new(), from_node: channel(16) }
    }

    /// A node that is called notices the cable with its first bytes. They never come if the caller finds a direct way.
    pub fn open(&mut self, number: u32, calls: bool) {
        self.close(number);
        if self.all.len() < MAX_CABLES {
            self.all.insert(number, Cable::default());
        }
        if calls {
            self.plug_in(number, true);
        }
    }

    pub fn meet(&mut self, number: u32, identity: &str, name: String) {
        self.open(number, false);
        // Anything else could be an address, which the node would call.
        match (identity.parse::<NodeId>(), self.all.get_mut(&number)) {
            (Ok(identity), Some(cable)) if links::add(&self.node, identity).is_ok() => {
                let identity = identity.to_string();
                cable.direct =
                    Some(Direct { we_call: true, identity, name, is_connected: false, seen: Instant::now() });
            }
            _ => self.plug_in(number, true),
        }
    }

    pub fn expect(&mut self, number: u32, identity: String, name: String) {
        if let Some(cable) = self.all.get_mut(&number).filter(|cable| cable.direct.is_none()) {
            cable.direct = Some(Direct { we_call: false, identity, name, is_connected: false, seen: Instant::now() });
        }
    }

    pub fn close(&mut self, number: u32) {
        let Some(Cable { direct, tunnel }) = self.all.remove(&number) else { return };
        tunnel.inspect(|tunnel| tunnel.task.abort());
        // This fails only if the node hangs or has ended.
        let _ = direct.filter(|direct| direct.we_call).map(|direct| links::remove(&self.node, direct.identity));
    }

    /// Passes a frame of the class on to the node.
    pub fn carry(&mut self, frame: &[u8]) {
        let Some((number, bytes)) = frames::split(frame) else { return };
        if self.all.get(&number).is_some_and(|cable| cable.tunnel.is_none()) {
            self.plug_in(number, false);
        }
        let tunnel = self.all.get(&number).and_then(|cable| cable.tunnel.as_ref());
        if tunnel.is_some_and(|tunnel| tunnel.to_node.try_send(bytes.to_vec()).is_err()) {
            self.break_off(number);
        }
    }

    /// What the node sends.
    pub async fn next_bytes(&mut self) -> Option<Piece> {
        self.from_node.1.recv().await
    }

    /// The cables that have ended on this side. The class must hear of them.
    pub fn take_broken(&mut self) -> Vec<u32> {
        let has_ended = |cable: &Cable| cable.tunnel.as_ref().is_some_and(|tunnel| tunnel.task.is_finished());
        let ended: Vec<u32> =
            self.all.iter().filter(|(_, cable)| has_ended(cable)).map(|(number, _)| *number).collect();
        ended.into_iter().for_each(|number| self.break_off(number));
        std::mem::take(&mut self.broken)
    }

    /// Looks after the direct connections, and returns news for the user.
    pub fn follow(&mut self, peers: &[PeerInfo]) -> Vec<String> {
        let (mut news, mut late) = (Vec::new(), Vec::new());
        for (number, Cable { direct, tunnel }) in &mut self.all {
            let Some(direct) = direct else { continue };
            let is_tunnel =
                |peer: &PeerInfo| tunnel.as_ref().is_some_and(|tunnel| tunnel.peer.to_string() == peer.addr);
            let peer = peers.iter().find(|peer| peer.node_id.as_ref() == Some(&direct.identity) && !is_tunnel(peer));
            if let Some(peer) = peer {
                news.extend(
                    (!direct.is_connected).then(|| format!("{} is connected directly, at {}.", direct.name, peer.addr)),
                );
                direct.seen = Instant::now();
            } else if direct.we_call && tunnel.is_none() && direct.seen.elapsed() > DIRECT_PATIENCE {
                news.push(format!("{} is not reached directly, so the relay carries this connection.", direct.name));
                late.push(*number);
            }
            direct.is_connected = peer.is_some();
        }
        late.into_iter().for_each(|number| self.plug_in(number, true));
        news
    }

    /// The cable through which the latest block has come, as far as the node's times in whole seconds tell.
    pub fn sender_of_tip(&self, peers: &[PeerInfo]) -> Option<u32> {
        let sender = peers.iter().filter(|peer| peer.last_block > 0).max_by_key(|peer| peer.last_block)?;
        let leads_there = |cable: &Cable| {
            cable.tunnel.as_ref().is_some_and(|tunnel| tunnel.peer.to_string() == sender.addr)
                || cable.direct.as_ref().is_some_and(|direct| sender.node_id.as_ref() == Some(&direct.identity))
        };
        self.all.iter().find(|(_, cable)| leads_there(cable)).map(|(number, _)| *number)
    }

    fn break_off(&mut self, number: u32) {
        self.close(number);
        self.broken.push(number);
    }

    fn plug_in(&mut self, number: u32, node_calls: bool) {
        let tunnel = self.all.contains_key(&number).then(|| self.connect(number, node_calls));
        match (tunnel, self.all.get_mut(&number)) {
            (Some(Ok(tunnel)), Some(cable)) => cable.tunnel = Some(tunnel),
            _ => self.break_off(number),
        }
    }

    fn connect(&self, number: u32, node_calls: bool) -> io::Result<Tunnel> {
        let ((to_node, waiting), from_node) = (channel(MOST_WAITING), self.from_node.0.clone());
        if !node_calls {
            let stream = std::net::TcpStream::connect_timeout(&self.listen, CONNECT_LIMIT)?;
            stream.set_nonblocking(true)?;
            let (peer, stream) = (stream.local_addr()?, TcpStream::from_std(stream)?);
            return Ok(Tunnel { peer, to_node, task: tokio::spawn(pass_on(number, stream, waiting, from_node)) });
        }
        let listener = std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        listener.set_nonblocking(true)?;
        let (peer, listener) = (listener.local_addr()?, TcpListener::from_std(listener)?);
        self.node.add_node(&peer.to_string(), "onetry").map_err(io::Error::other)?;
        let task = tokio::spawn(async move {
            if let Ok(Ok((stream, _))) = timeout(CONNECT_LIMIT, listener.accept()).await {
                pass_on(number, stream, waiting, from_node).await;
            }
        });
        Ok(Tunnel { peer, to_node, task })
    }
}

impl Drop for Cables {
    fn drop(&mut self) {
        while let Some(number) = self.all.keys().next().copied() {
            self.close(number);
        }
    }
}

/// Passes bytes in both directions until the node hangs up.
async fn pass_on(number: u32, mut stream: TcpStream, mut waiting: Receiver<Vec<u8>>, from_node: Sender<Piece>) {
    // If this fails, answers are only slower.
    let _ = stream.set_nodelay(true);
    let (mut reader, mut writer) = stream.split();
    let write = async {
        while let Some(bytes) = waiting.recv().await
            && writer.write_all(&bytes).await.is_ok()
        {}
    };
    let read = async {
        let mut piece = vec![0; PIECE_BYTES];
        while let Ok(length @ 1..) = reader.read(&mut piece).await
            && from_node.send((number, piece[..length].to_vec())).await.is_ok()
        {}
    };
    tokio::select! {
        () = write => {}
        () = read => {}
    }
}
