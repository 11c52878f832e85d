//! A connection to the student's node. A thread reads from it and answers as a node does, so a question only says what
//! it wants to send, and waits for what must come.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpStream};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};

use tally_primitives::block::Header;
use tally_primitives::encode::encode;
use tally_primitives::hash::BlockHash;
use tally_primitives::parsing::printable::one_line;
use tally_primitives::sync::lock;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::Timestamp;
use tally_wire::frame::checksum;
use tally_wire::limits::MAX_HEADERS;
use tally_wire::version::PROTOCOL_VERSION;
use tally_wire::{Decoder, InventoryItem, Message, Services, Version};

use crate::chain::{Chain, now};

/// More messages than any honest node sends between two looks.
const MESSAGES: usize = 10_000;

/// What a peer has to offer, and what it was asked for.
#[derive(Debug)]
pub struct Shelf {
    pub chain: Chain,
    pub payments: Vec<Transaction>,
    asked: BTreeSet<InventoryItem>,
}

/// What came from the student's node.
#[derive(Debug)]
enum Said {
    Message(Box<Message>),
    /// The connection ended, with the reason as far as one is known.
    Hung(String),
}

/// Nothing came that answers the question: what came instead.
#[derive(Debug)]
pub struct Silence(pub String);

/// A connection, seen from the examiner. Dropping it closes it.
#[derive(Debug)]
pub struct Peer {
    stream: TcpStream,
    /// The reading thread writes too. Without the lock, its answer could land inside a long message.
    writer: Arc<Mutex<TcpStream>>,
    magic: u32,
    shelf: Arc<Mutex<Shelf>>,
    said: Receiver<Said>,
    /// The last messages, in words.
    heard: Vec<String>,
    /// Why the student's node hung up, if it did.
    pub hung: Option<String>,
    patience: Duration,
}

impl Drop for Peer {
    fn drop(&mut self) {
        // The reading thread has a copy of the stream, and ends with the connection.
        let _ = self.stream.shutdown(Shutdown::Both);
    }
}

impl Peer {
    /// Reads from an open connection. Nothing is said yet.
    pub fn new(stream: TcpStream, chain: &Chain, patience: Duration) -> io::Result<Peer> {
        stream.set_nodelay(true)?;
        stream.set_write_timeout(Some(patience))?;
        let shelf = Shelf { chain: chain.clone(), payments: Vec::new(), asked: BTreeSet::new() };
        let shelf = Arc::new(Mutex::new(shelf));
        let magic = chain.params.magic;
        let (tell, said) = sync_channel(MESSAGES);
        let writer = Arc::new(Mutex::new(stream.try_clone()?));

        let reader = stream.try_clone()?;
        let shared_writer = Arc::clone(&writer);
        let shared_shelf = Arc::clone(&shelf);
        thread::spawn(move || {
            let why = read(reader, &shared_writer, magic, &shared_shelf, &tell);
            let _ = tell.send(Said::Hung(why));
        });
        Ok(Peer { stream, writer, magic, shelf, said, heard: Vec::new(), hung: None, patience })
    }

    /// Introduces the examiner, and waits until both sides have accepted each other.
    pub fn shake_hands(&mut self) -> Result<Version, Silence> {
        self.send(&Message::Version(Box::new(self.version())));
        let theirs = self.expect(|message| match message {
            Message::Version(version) => Some(*version.clone()),
            _ => None,
        })?;
        self.send(&Message::VersionAck);
        self.expect(|message| matches!(message, Message::VersionAck).then_some(()))?;
        Ok(theirs)
    }

    /// The examiner's `Version`.
    pub fn version(&self) -> Version {
        let chain = &self.shelf().chain;
        Version {
            protocol: PROTOCOL_VERSION,
            services: Services::FULL_CHAIN,
            genesis: chain.genesis(),
            time: Timestamp::from_seconds(now()),
            nonce: u64::from(self.stream.local_addr().map_or(0, |address| address.port())),
            user_agent: "examiner".to_owned(),
            listen_port: 0,
            height: chain.height(),
            chain_work: chain.work(),
        }
    }

    /// What this peer offers. The reading thread looks at it, so do not hold it.
    pub fn shelf(&self) -> MutexGuard<'_, Shelf> {
        lock(&self.shelf)
    }

    pub fn send(&mut self, message: &Message) {
        self.send_bytes(&frame_of(self.magic, &encode(message)));
    }

    /// Sends bytes as they are. Whether the student's node takes them shows in what it says next.
    pub fn send_bytes(&mut self, bytes: &[u8]) {
        let _ = lock(&self.writer).write_all(bytes);
    }

    /// Offers a chain, and announces it with its headers from block 1 on.
    pub fn show(&mut self, chain: &Chain) {
        let headers: Vec<Header> = chain.blocks()[1..].iter().take(MAX_HEADERS).map(|block| block.header).collect();
        self.shelf().chain = chain.clone();
        self.send(&Message::Headers(headers.into()));
    }

    /// Offers a payment.
    pub fn announce(&mut self, payment: &Transaction) {
        self.shelf().payments.push(payment.clone());
        self.send(&Message::Inventory(vec![InventoryItem::Transaction(payment.wtxid())]));
    }

    /// Whether the student's node has asked this peer for a block.
    pub fn was_asked_for(&self, hash: BlockHash) -> bool {
        let shelf = self.shelf();
        requests_for(hash).iter().any(|item| shelf.asked.contains(item))
    }

    /// Waits until the student's node asks for a block, unless it has done so already.
    pub fn await_request(&mut self, hash: BlockHash) -> Result<(), Silence> {
        if self.was_asked_for(hash) {
            return Ok(());
        }
        self.expect(|message| {
            let Message::GetData(items) = message else { return None };
            requests_for(hash).iter().any(|item| items.contains(item)).then_some(())
        })
    }

    /// Waits for an answer; all other messages are only noted.
    pub fn expect<T>(&mut self, mut is_it: impl FnMut(&Message) -> Option<T>) -> Result<T, Silence> {
        let end = Instant::now() + self.patience;
        while self.hung.is_none() {
            match self.said.recv_timeout(end.saturating_duration_since(Instant::now())) {
                Ok(Said::Message(message)) => {
                    let answer = is_it(&message);
                    self.heard.push(in_words(&message));
                    if let Some(answer) = answer {
                        self.heard.clear();
                        return Ok(answer);
                    }
                }
                Ok(Said::Hung(why)) => self.hung = Some(why),
                Err(RecvTimeoutError::Disconnected) => self.hung = Some("the connection ended".to_owned()),
                Err(RecvTimeoutError::Timeout) => return Err(Silence(self.recently())),
            }
        }
        Err(Silence(self.recently()))
    }

    /// Waits until the student's node has read everything that was sent: it answers a ping, or hangs up.
    pub fn settle(&mut self) -> Result<(), Silence> {
        let nonce = 0x7a11;
        self.send(&Message::Ping { nonce });
        let answer = self.expect(|message| (*message == Message::Pong { nonce }).then_some(()));
        if self.hung.is_some() { Ok(()) } else { answer }
    }

    /// Waits until the connection has ended.
    pub fn must_hang_up(&mut self) -> Result<(), Silence> {
        let silence = self.expect(|_| None::<()>);
        if self.hung.is_some() { Ok(()) } else { silence }
    }

    /// The last block of the chain that the student's node follows.
    pub fn tip(&mut self) -> Result<BlockHash, Silence> {
        let mut from = self.shelf().chain.genesis();
        loop {
            self.send(&Message::GetHeaders { locator: vec![from], stop: BlockHash::ZERO });
            // A header that is announced without a question follows on another block.
            let headers = self.expect(|message| match message {
                Message::Headers(headers) if headers.first().is_none_or(|first| first.prev_block == from) => {
                    Some(Arc::clone(headers))
                }
                _ => None,
            })?;
            from = headers.last().map_or(from, Header::hash);
            if headers.len() < MAX_HEADERS {
                return Ok(from);
            }
        }
    }

    fn recently(&self) -> String {
        let end = match &self.hung {
            Some(why) => why.clone(),
            None => format!("nothing more in {} s", self.patience.as_secs()),
        };
        let last = self.heard.iter().rev().take(3).rev().cloned().chain([end]);
        last.collect::<Vec<_>>().join(", then ")
    }
}

/// The two ways to ask for a block.
fn requests_for(hash: BlockHash) -> [InventoryItem; 2] {
    [InventoryItem::Block(hash), InventoryItem::CompactBlock(hash)]
}

/// A frame with any payload, also one that breaks its limit.
pub fn frame_of(magic: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap_or(u32::MAX);
    [&magic.to_le_bytes()[..], &length.to_le_bytes(), &checksum(payload), payload].concat()
}

/// Reads until the connection ends, and says why it did.
fn read(
    mut stream: TcpStream,
    writer: &Mutex<TcpStream>,
    magic: u32,
    shelf: &Mutex<Shelf>,
    tell: &SyncSender<Said>,
) -> String {
    let mut decoder = Decoder::new(magic);
    let mut buffer = vec![0; 64 * 1024];
    let mut farewell = None;
    loop {
        let count = match stream.read(&mut buffer) {
            Ok(0) | Err(_) => return farewell.unwrap_or_else(|| "it hung up without a word".to_owned()),
            Ok(count) => count,
        };
        decoder.push(&buffer[..count]);
        loop {
            let message = match decoder.next() {
                Ok(Some(message)) => message,
                Ok(None) => break,
                Err(error) if error.is_fatal() => return format!("bytes that are no message: {error}"),
                Err(_) => continue,
            };
            if let Message::Goodbye { rule, reason } = &message {
                farewell = Some(format!("it hung up: {}", one_line(if reason.is_empty() { rule } else { reason })));
            }
            let reply = reply_to(&message, &mut lock(shelf));
            for reply in reply {
                let _ = lock(writer).write_all(&frame_of(magic, &encode(&reply)));
            }
            if tell.send(Said::Message(Box::new(message))).is_err() {
                return "the examiner has hung up".to_owned();
            }
        }
    }
}

/// What a node answers to this.
fn reply_to(message: &Message, shelf: &mut Shelf) -> Vec<Message> {
    match message {
        Message::Ping { nonce } => vec![Message::Pong { nonce: *nonce }],
        Message::GetHeaders { locator, stop } => vec![headers_after(&shelf.chain, locator, *stop)],
        Message::GetData(items) => {
            shelf.asked.extend(items);
            let (mut replies, mut missing) = (Vec::new(), Vec::new());
            for item in items {
                match find(shelf, item) {
                    Some(found) => replies.push(found),
                    None => missing.push(*item),
                }
            }
            replies.extend((!missing.is_empty()).then_some(Message::NotFound(missing)));
            replies
        }
        _ => Vec::new(),
    }
}

fn headers_after(chain: &Chain, locator: &[BlockHash], stop: BlockHash) -> Message {
    let hashes: Vec<BlockHash> = chain.blocks().iter().map(|block| block.hash()).collect();
    let start = locator.iter().find_map(|hash| hashes.iter().position(|own| own == hash)).unwrap_or(0);
    let end = hashes.iter().position(|hash| *hash == stop).map_or(hashes.len(), |last| (last + 1).max(start + 1));
    let headers = chain.blocks()[start + 1..end].iter().take(MAX_HEADERS).map(|block| block.header);
    Message::Headers(headers.collect())
}

fn find(shelf: &Shelf, item: &InventoryItem) -> Option<Message> {
    let payment = match item {
        InventoryItem::Block(hash) | InventoryItem::CompactBlock(hash) => {
            let block = shelf.chain.blocks().iter().rev().find(|block| block.hash() == *hash)?;
            return Some(Message::Block(Arc::clone(block)));
        }
        InventoryItem::Transaction(wtxid) => shelf.payments.iter().find(|payment| payment.wtxid() == *wtxid)?,
        InventoryItem::Parent(txid) => shelf.payments.iter().find(|payment| payment.txid() == *txid)?,
    };
    Some(Message::Transaction(Arc::new(payment.clone())))
}

fn in_words(message: &Message) -> String {
    let count = match message {
        Message::Headers(headers) => headers.len(),
        Message::Inventory(items) | Message::GetData(items) | Message::NotFound(items) => items.len(),
        Message::GetHeaders { locator, .. } => locator.len(),
        _ => return message.kind().to_string(),
    };
    format!("{} ({count})", message.kind())
}
