//! A peer in this process. It is the core of a node, with a store that makes empty blocks when they are asked for.

use std::collections::BTreeMap;
use std::io::{ErrorKind, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use tally_node_core::chain::store::{BlockStatus, BlockUndo, ChainStore, CoinStats, IndexRecord, StoreError};
use tally_node_core::node::peers::peer::{Direction, PeerId};
use tally_node_core::node::{Node, NodeConfig, Output};
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::BlockHash;
use tally_primitives::params::Params;
use tally_primitives::transaction::{Coin, OutPoint};
use tally_primitives::units::{Height, Timestamp};
use tally_wire::{Decoder, frame};

use super::long::empty;
use crate::Failure;

const PIECE_BYTES: usize = 64 * 1024;

/// How long to wait for bytes before the next tick.
const PAUSE: Duration = Duration::from_millis(50);

/// A chain in memory: all headers, and the blocks with more than a coinbase.
pub struct Shelf {
    params: Arc<Params>,
    headers: Vec<Header>,
    heights: BTreeMap<BlockHash, u32>,
    bodies: BTreeMap<BlockHash, Arc<Block>>,
}

impl Shelf {
    pub fn new(params: &Arc<Params>) -> Shelf {
        let mut shelf =
            Shelf { params: params.clone(), headers: Vec::new(), heights: BTreeMap::new(), bodies: BTreeMap::new() };
        shelf.put(params.genesis());
        shelf
    }

    /// Adds a block to the tip.
    pub fn put(&mut self, block: Block) {
        let (hash, height) = (block.hash(), u32::try_from(self.headers.len()).unwrap_or(u32::MAX));
        self.headers.push(block.header);
        self.heights.insert(hash, height);
        if height == 0 || block.transactions.len() > 1 {
            self.bodies.insert(hash, Arc::new(block));
        }
    }
}

impl ChainStore for Shelf {
    fn index(&self) -> Result<Vec<IndexRecord>, StoreError> {
        let record = |(height, header): (u32, &Header)| IndexRecord {
            header: *header,
            height: Height::new(height),
            status: BlockStatus::Connected,
            invalid: false,
        };
        Ok((0u32..).zip(&self.headers).map(record).collect())
    }

    fn tip(&self) -> Result<Option<BlockHash>, StoreError> {
        Ok(self.headers.last().map(Header::hash))
    }

    fn coin(&self, _: &OutPoint) -> Result<Option<Coin>, StoreError> {
        Ok(None)
    }

    fn block(&self, hash: &BlockHash) -> Result<Option<Arc<Block>>, StoreError> {
        if let Some(body) = self.bodies.get(hash) {
            return Ok(Some(body.clone()));
        }
        let Some(parent) = self.heights.get(hash).and_then(|height| height.checked_sub(1)) else {
            return Ok(None);
        };
        let header = self.headers.get(parent as usize);
        Ok(header.map(|header| Arc::new(empty(&self.params, header, Height::new(parent)))))
    }

    fn undo(&self, _: &BlockHash) -> Result<Option<BlockUndo>, StoreError> {
        Ok(None)
    }

    fn coin_stats(&self) -> Result<CoinStats, StoreError> {
        Ok(CoinStats::default())
    }
}

/// Starts a peer with this chain, and returns its address. It accepts one connection after the other, and does not encrypt them.
pub fn start(params: Arc<Params>, shelf: Shelf) -> Result<String, Failure> {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    let address = listener.local_addr()?.to_string();
    let magic = params.magic;
    let mut node = Node::new(NodeConfig::default(), params, Box::new(shelf), 1, now())?;
    thread::spawn(move || {
        for (number, stream) in (1..).zip(listener.incoming()) {
            let id = PeerId(number);
            let outcome = stream.map_err(Failure::from).and_then(|stream| serve(&mut node, id, stream, magic));
            if let Err(error) = outcome {
                eprintln!("the peer: {error}");
            }
            node.handle_peer_gone(now(), id, "the connection has ended");
        }
    });
    Ok(address)
}

fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp::from_millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

fn serve(node: &mut Node, id: PeerId, mut stream: TcpStream, magic: u32) -> Result<(), Failure> {
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(PAUSE))?;
    node.handle_peer_connected(now(), id, stream.peer_addr()?, Direction::Inbound);
    let mut decoder = Decoder::new(magic);
    let mut piece = vec![0; PIECE_BYTES];
    loop {
        while let Some(output) = node.poll_output() {
            match output {
                Output::Send { peer, message } if peer == id => stream.write_all(&frame::encode(magic, &message))?,
                Output::Disconnect { peer, reason, .. } if peer == id => {
                    return Err(format!("disconnected: {reason}").into());
                }
                _ => {}
            }
        }
        node.handle_send_queue(now(), id, 0);
        match stream.read(&mut piece) {
            Ok(0) => return Ok(()),
            Ok(count) => decoder.push(&piece[..count]),
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::TimedOut) => {}
            // The node has ended.
            Err(_) => return Ok(()),
        }
        while let Some(message) = decoder.next()? {
            node.handle_message(now(), id, message);
        }
        node.tick(now());
    }
}
