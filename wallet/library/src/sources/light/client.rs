//! Light mode as commands use it: connects to the peers, synchronises, saves the findings, sends payments. The connections are encrypted like those
//! between nodes.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::panic::resume_unwind;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use tally_present::twins::explain_spelling;
use tally_primitives::hash::{BlockHash, LockHash, Txid};
use tally_primitives::params::Params;
use tally_primitives::pow::Work;
use tally_primitives::transaction::{Input, Transaction};
use tally_primitives::units::{FeeRate, Height, Timestamp};
use tally_process::lookup::look_up;
use tally_process::proxy::{PATIENCE, ProxyAddress};
use tally_process::threads;
use tally_rpc::transaction::TransactionInfo;
use tally_wallet_core::keys::{Addresses, KeyPath, Keychain, hide_in_debug};
use tally_wallet_core::ledger::{ChangeSet, SearchWindow, Update};
use tally_wire::connection::{ConnectionError, Encoder, Event, PeerConnection};
use tally_wire::noise::{NodeKey, NoiseError};
use tally_wire::peer_address::{PeerAddress, with_default_port};
use tally_wire::version::PROTOCOL_VERSION;
use tally_wire::{InventoryItem, Message, Services, Version};
use tokio::runtime::Builder;

use super::by_identity::Call;
use super::chain::HeaderChain;
use super::memory::{Findings, Memory};
use super::spenders::{Search, Spender};
use super::sync::filters::watched_count;
use super::sync::{Found, Outside, Peer, synchronise};
use super::transactions::Transactions;
use super::{LightError, PeerFault};
use crate::events::{EventSink, FileEvent, ProgressEvent, SourceEvent};
use crate::files::replace::is_same_file;

/// The time limit for connecting, and for the handshake.
const CONNECT_SECONDS: u64 = 5;

/// The time limit for the handshake through a proxy, which may be slow.
const PROXY_SECONDS: u64 = 60;

const SILENCE_SECONDS: u64 = 30;

const READ_BYTES: usize = 64 << 10;

/// How peers are reached.
#[derive(Debug)]
pub struct Ways {
    pub proxy: Option<ProxyAddress>,
    /// Public nodes as `host:port`, which are asked for peers without an address.
    pub seeds: Vec<String>,
    /// The end of the error about a peer that cannot be found without a seed: how the user names one.
    pub seed_advice: &'static str,
}

hide_in_debug!(Link);

enum Line {
    Tcp(TcpStream),
    Quic(Box<Call>),
}

pub struct Link {
    line: Line,
    connection: PeerConnection,
    encoder: Encoder,
    buffer: Vec<u8>,
    pub min_fee_rate: FeeRate,
    /// From this time the peer can announce transactions.
    pub ready_at: Instant,
}

impl Link {
    /// Connects to a peer and makes both handshakes. Returns also the height that the peer claims.
    pub fn connect(
        peer: &PeerAddress,
        ways: &Ways,
        params: &Params,
        now: Timestamp,
    ) -> Result<(Link, Height), PeerFault> {
        let unreachable = |source| PeerFault::Unreachable { source };
        let patience = if ways.proxy.is_some() { PROXY_SECONDS } else { CONNECT_SECONDS };
        // A new key each time, so that peers cannot recognise the wallet.
        let key = NodeKey::generate().map_err(|source| NoiseError::Crypto { source })?;
        let (line, (connection, encoder)) = match (peer.identity_alone(), &ways.proxy) {
            (Some(_), Some(_)) => return Err(PeerFault::BesideProxy),
            (Some(id), None) => {
                let call = Call::connect(id, &ways.seeds, ways.seed_advice, key, params.genesis_hash())
                    .map_err(unreachable)?;
                (Line::Quic(Box::new(call)), PeerConnection::opened(params.magic))
            }
            (None, proxy) => {
                let place = peer.host_and_port(params.peer_port);
                let dialled = proxy.as_ref().map_or_else(|| dial(&place), |proxy| dial_through(proxy, &place));
                let mut stream = dialled.map_err(unreachable)?;
                let limit = |seconds| Some(Duration::from_secs(seconds));
                stream.set_read_timeout(limit(patience)).map_err(unreachable)?;
                stream.set_write_timeout(limit(patience.max(SILENCE_SECONDS))).map_err(unreachable)?;
                stream.set_nodelay(true).map_err(unreachable)?;
                let mut connection = PeerConnection::call(&key, params.magic, peer.id)?;
                let encoder = shake_hands(&mut stream, &mut connection)?;
                (Line::Tcp(stream), (connection, encoder))
            }
        };
        let buffer = vec![0; READ_BYTES];
        let mut link =
            Link { line, connection, encoder, buffer, min_fee_rate: FeeRate::ZERO, ready_at: Instant::now() };
        let height = link.introduce(params, now, patience)?;
        link.ready_at = Instant::now();
        Ok((link, height))
    }

    /// Exchanges versions. Refuses peers of other networks, and those without filters.
    fn introduce(&mut self, params: &Params, time: Timestamp, patience: u64) -> Result<Height, PeerFault> {
        let genesis = params.genesis_hash();
        self.send(&[Message::Version(Box::new(Version {
            protocol: PROTOCOL_VERSION,
            services: Services::NONE,
            genesis,
            time,
            // By this a node recognises a call to itself. The wallet takes no calls.
            nonce: 0,
            user_agent: concat!("tallystick-wallet:", env!("CARGO_PKG_VERSION")).to_owned(),
            listen_port: 0,
            // The wallet has no blocks to offer.
            height: Height::GENESIS,
            chain_work: Work::ZERO,
        }))])?;
        let deadline = Instant::now() + Duration::from_secs(patience);
        let mut height = Height::GENESIS;
        loop {
            match self.receive(deadline)? {
                Some(Message::Version(version)) if version.genesis != genesis => {
                    return Err(PeerFault::WrongGenesis {
                        found: version.genesis,
                        spelling: explain_spelling(params, version.genesis),
                    });
                }
                Some(Message::Version(version)) if !version.services.contains(Services::BLOCK_FILTERS) => {
                    return Err(PeerFault::NoFilters);
                }
                Some(Message::Version(version)) => {
                    height = version.height;
                    self.send(&[Message::VersionAck])?;
                }
                Some(Message::VersionAck) => return Ok(height),
                Some(message) => return Err(PeerFault::Unexpected { kind: message.kind() }),
                None => return Err(PeerFault::Silent),
            }
        }
    }

    pub fn send(&mut self, messages: &[Message]) -> Result<(), PeerFault> {
        for message in messages {
            let bytes = self.encoder.encode(message);
            let written = match &mut self.line {
                Line::Tcp(stream) => stream.write_all(&bytes),
                Line::Quic(call) => call.write(&bytes, Duration::from_secs(SILENCE_SECONDS)),
            };
            written.map_err(|error| closed(&error))?;
        }
        Ok(())
    }

    /// `None` if no message comes before the deadline. Questions that a peer asks everybody are answered here.
    pub fn receive(&mut self, deadline: Instant) -> Result<Option<Message>, PeerFault> {
        loop {
            match self.connection.poll()? {
                Some(Event::Message(Message::Ping { nonce })) => self.send(&[Message::Pong { nonce }])?,
                Some(Event::Message(Message::GetHeaders { .. })) => {
                    self.send(&[Message::Headers(Vec::new().into())])?
                }
                Some(Event::Message(Message::FeeFilter { rate })) => self.min_fee_rate = rate,
                Some(Event::Message(message)) => return Ok(Some(message)),
                // Ignore messages of newer versions. The handshake is done.
                Some(Event::Unknown(_) | Event::Write(_) | Event::Open { .. }) => {}
                None if !self.read(deadline)? => return Ok(None),
                None => {}
            }
        }
    }

    /// Returns false if nothing comes before the deadline.
    fn read(&mut self, deadline: Instant) -> Result<bool, PeerFault> {
        let left = deadline.saturating_duration_since(Instant::now());
        if left.is_zero() {
            return Ok(false);
        }
        let limit = left.min(Duration::from_secs(SILENCE_SECONDS));
        let read = match &mut self.line {
            Line::Tcp(stream) => {
                let read = stream.set_read_timeout(Some(limit)).and_then(|()| stream.read(&mut self.buffer));
                read.inspect(|count| self.connection.push(&self.buffer[..*count]))
            }
            Line::Quic(call) => call.read(&mut self.connection, &mut self.buffer, limit),
        };
        match read {
            Ok(0) => Err(PeerFault::Closed { reason: "it hung up".to_owned() }),
            Ok(_) => Ok(true),
            Err(error) if matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut) => Ok(false),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => Ok(true),
            Err(error) => Err(closed(&error)),
        }
    }
}

impl From<ConnectionError> for PeerFault {
    fn from(error: ConnectionError) -> PeerFault {
        match error {
            ConnectionError::Handshake(source) => PeerFault::Noise(source),
            ConnectionError::Open(error) => closed(&error),
            ConnectionError::Frame(error) => PeerFault::Frame(error),
        }
    }
}

fn closed(reason: &dyn std::fmt::Display) -> PeerFault {
    PeerFault::Closed { reason: reason.to_string() }
}

fn dial(host_and_port: &str) -> io::Result<TcpStream> {
    let mut last = io::Error::new(io::ErrorKind::NotFound, "the name stands for no address");
    for address in look_up(host_and_port)? {
        match TcpStream::connect_timeout(&address, Duration::from_secs(CONNECT_SECONDS)) {
            Ok(stream) => return Ok(stream),
            Err(error) => last = error,
        }
    }
    Err(last)
}

fn dial_through(proxy: &ProxyAddress, host_and_port: &str) -> io::Result<TcpStream> {
    let runtime = Builder::new_current_thread().enable_all().build()?;
    let connected = runtime.block_on(proxy.connect(host_and_port, PATIENCE));
    let stream = connected.map_err(io::Error::other)?.into_std()?;
    stream.set_nonblocking(false)?;
    Ok(stream)
}

fn shake_hands(stream: &mut TcpStream, connection: &mut PeerConnection) -> Result<Encoder, PeerFault> {
    loop {
        match connection.poll()? {
            Some(Event::Write(bytes)) => stream.write_all(&bytes).map_err(NoiseError::from)?,
            Some(Event::Open { encoder, .. }) => return Ok(encoder),
            _ => {
                let mut bytes = vec![0; connection.wants()];
                stream.read_exact(&mut bytes).map_err(NoiseError::from)?;
                connection.push(&bytes);
            }
        }
    }
}

/// How long a peer may take for one answer, whatever its size.
const ANSWER_SECONDS: u64 = 120;

/// How long after the handshake the wallet listens for unconfirmed payments. Nodes collect announcements for a moment before they send them.
const LISTEN_MILLIS: u64 = 500;

/// The usual minimum of nodes.
const USUAL_MIN_FEE_RATE: FeeRate = FeeRate::from_notches_per_byte(1);

#[derive(Debug)]
pub struct LightClient {
    wallet: PathBuf,
    peers: Vec<Peer>,
    calls: Calls,
    known: Option<AccountFindings>,
}

#[derive(Debug)]
struct AccountFindings {
    /// The first address of the account that the findings belong to.
    owner: LockHash,
    chain: HeaderChain,
    findings: Findings,
}

/// The connections to the peers, and the files beside the wallet.
#[derive(Debug)]
struct Calls {
    addresses: Vec<PeerAddress>,
    ways: Ways,
    params: Params,
    /// One for each peer; `None` if there is no connection.
    links: Vec<Option<Link>>,
    /// The open question. Its answers must come before the deadline.
    question: Vec<Message>,
    deadline: Instant,
    answer_limit: Duration,
    /// Whether the peer was called again for this question.
    is_repeated: bool,
    /// `None` if nothing is saved.
    memory: Option<Memory>,
    events: EventSink,
}

fn now() -> Timestamp {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    Timestamp::from_millis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
}

impl Calls {
    /// Connects to this peer and all later ones at once, so that the waits for silent name servers and peers do not add up.
    fn call_all_from(&mut self, first: usize) -> Vec<Result<Height, PeerFault>> {
        if self.ways.proxy.is_some() {
            // The proxy looks up the names, and the progress line shows one peer at a time.
            return (first..self.addresses.len()).map(|peer| self.call(peer)).collect();
        }

        let connect = |address: &PeerAddress, slot: &mut Option<Link>| {
            *slot = None;
            let (link, height) = Link::connect(address, &self.ways, &self.params, now())?;
            *slot = Some(link);
            Ok(height)
        };
        let peers = self.addresses.iter().zip(&mut self.links).skip(first);
        thread::scope(|scope| {
            let calls: Vec<_> =
                peers.map(|(address, slot)| threads::beside(scope, move || connect(address, slot))).collect();
            calls.into_iter().map(|call| call.join().unwrap_or_else(|panic| resume_unwind(panic))).collect()
        })
    }

    fn call(&mut self, peer: usize) -> Result<Height, PeerFault> {
        self.links[peer] = None;

        let is_slow = self.ways.proxy.is_some();
        if is_slow {
            self.events.emit(ProgressEvent::ConnectingThroughProxy { peer: self.addresses[peer].clone() });
        }
        let connected = Link::connect(&self.addresses[peer], &self.ways, &self.params, now());
        if is_slow {
            self.events.emit(ProgressEvent::LightStepEnded);
        }

        let (link, height) = connected?;
        self.links[peer] = Some(link);
        Ok(height)
    }

    fn send(&mut self, peer: usize) -> Result<(), PeerFault> {
        self.deadline = Instant::now() + self.answer_limit;
        let sent = self.links[peer].as_mut().map_or(Err(PeerFault::Silent), |link| link.send(&self.question));
        sent.or_else(|fault| self.repeat(peer, fault))
    }

    /// Nodes close a connection after a long silence, and the wallet talks to one peer at a time. So it connects once more for each question. Otherwise
    /// one slow peer would soon be the only one.
    fn repeat(&mut self, peer: usize, fault: PeerFault) -> Result<(), PeerFault> {
        self.links[peer] = None;
        let is_closed = matches!(fault, PeerFault::Closed { .. });
        if !is_closed || std::mem::replace(&mut self.is_repeated, true) || self.call(peer).is_err() {
            return Err(fault);
        }
        self.send(peer)
    }

    /// Sends a transaction to a peer, then requests it back: a peer that has it has accepted it.
    fn offer(&mut self, peer: usize, transaction: &Transaction) -> Result<bool, PeerFault> {
        let wanted = InventoryItem::Transaction(transaction.wtxid());
        self.ask(peer, vec![Message::Transaction(Arc::new(transaction.clone())), Message::GetData(vec![wanted])])?;
        loop {
            match self.hear(peer)? {
                Message::Transaction(found) if found.wtxid() == transaction.wtxid() => return Ok(true),
                // It may have accepted the first copy, and put it into a block.
                Message::NotFound(items) if items.contains(&wanted) && self.is_repeated => {
                    return Err(closed(&"it hung up before it answered"));
                }
                Message::NotFound(items) if items.contains(&wanted) => return Ok(false),
                _ => {}
            }
        }
    }
}

impl Outside for Calls {
    fn ask(&mut self, peer: usize, question: Vec<Message>) -> Result<(), PeerFault> {
        (self.question, self.is_repeated) = (question, false);
        self.send(peer)
    }

    fn hear(&mut self, peer: usize) -> Result<Message, PeerFault> {
        loop {
            let fault = match self.links[peer].as_mut().map(|link| link.receive(self.deadline)) {
                Some(Ok(Some(message))) => return Ok(message),
                Some(Err(fault)) => fault,
                Some(Ok(None)) | None => PeerFault::Silent,
            };
            self.repeat(peer, fault)?;
        }
    }

    fn overhear(&mut self, peer: usize) -> Option<Message> {
        let link = self.links[peer].as_mut()?;
        // If the connection breaks now, the next question will notice.
        link.receive(link.ready_at + Duration::from_millis(LISTEN_MILLIS)).ok()?
    }

    fn save(&mut self, chain: &HeaderChain, findings: &Findings) -> Result<(), LightError> {
        self.memory.as_mut().map_or(Ok(()), |memory| memory.save(chain, findings))
    }

    fn show(&mut self, scanned: Height, known: Height) {
        self.events.emit(ProgressEvent::FiltersScanned { height: scanned, tip: known });
    }
}

impl LightClient {
    /// Saves its findings beside the wallet file `wallet`. Connects to nobody yet. A peer without an address is looked for at `seeds`, at the
    /// other peers, and at the network's seeds.
    pub fn new(
        addresses: Vec<PeerAddress>,
        seeds: &[PeerAddress],
        seed_advice: &'static str,
        proxy: Option<ProxyAddress>,
        params: Params,
        wallet: PathBuf,
        events: EventSink,
    ) -> LightClient {
        let public = seeds.iter().chain(&addresses).filter(|peer| peer.identity_alone().is_none());
        let usual = params.seeds.iter().map(|seed| with_default_port(seed, params.peer_port));
        let seeds = public.map(|peer| peer.host_and_port(params.peer_port)).chain(usual).collect();
        let ways = Ways { proxy, seeds, seed_advice };
        let (links, question, deadline) = (addresses.iter().map(|_| None).collect(), Vec::new(), Instant::now());
        let calls = Calls {
            addresses,
            ways,
            params,
            links,
            question,
            deadline,
            answer_limit: Duration::from_secs(ANSWER_SECONDS),
            is_repeated: false,
            memory: None,
            events,
        };
        LightClient { wallet, peers: Vec::new(), calls, known: None }
    }

    pub fn peer_count(&self) -> usize {
        self.calls.addresses.len()
    }

    /// Lowers the time that a peer may take for an answer.
    pub fn limit_calls(&mut self, limit: Duration) {
        self.calls.answer_limit = self.calls.answer_limit.min(limit);
    }

    fn connect(&mut self) {
        let first = self.peers.len();
        for (number, called) in (first..).zip(self.calls.call_all_from(first)) {
            let mut peer = Peer::new(self.calls.addresses[number].to_string(), Height::GENESIS);
            match called {
                Ok(height) => peer.height = height,
                Err(fault) => peer.fault = Some(fault),
            }
            self.peers.push(peer);
        }
    }

    /// Follows the chain to its tip, and finds the coins and payments of an account. `wallet` is the file of the account; `None` if its keys are only
    /// looked at.
    pub fn sync(
        &mut self,
        addresses: &mut Addresses,
        window: SearchWindow,
        wallet: Option<&Path>,
    ) -> Result<(Update, ChangeSet), LightError> {
        let owner = addresses.lock(KeyPath { keychain: Keychain::Receive, index: 0 })?;
        if self.known.as_ref().is_some_and(|known| known.owner != owner) {
            // The findings for another account do not help, and peers announce unconfirmed payments only after the handshake.
            self.forget_chain();
        }
        self.connect();
        let mut known = match self.known.take() {
            Some(known) => known,
            // Findings for other keys must not replace those for the wallet.
            None => self.remember(owner, wallet.is_some_and(|wallet| is_same_file(wallet, &self.wallet)))?,
        };
        let state = (&mut known.chain, &mut known.findings);
        let found = synchronise(addresses, window, state, &mut self.peers, &mut self.calls, now())?;
        self.calls.events.emit(ProgressEvent::LightStepEnded);
        self.calls.save(&known.chain, &known.findings)?;
        self.known = Some(known);
        let Found { update, changes, witnessed } = found.ok_or_else(|| self.no_peer())?;
        self.report_doubts(update.tip.height, witnessed);
        Ok((update, changes))
    }

    /// The next sync begins with the files on disk, and with new connections.
    pub fn forget_chain(&mut self) {
        self.known = None;
        self.peers.clear();
    }

    /// From now on, searches filters only for the addresses that a sync with this window watches.
    pub fn stop_watching_far(&mut self, window: &SearchWindow) -> Result<(), LightError> {
        let Some(AccountFindings { chain, findings, .. }) = &mut self.known else { return Ok(()) };
        for keychain in Keychain::ALL {
            findings.covered[keychain] = findings.covered[keychain].min(watched_count(window, keychain));
        }
        self.calls.save(chain, findings)
    }

    /// Reports the peers that have lied, or else that only one of several peers knows the newest blocks.
    fn report_doubts(&self, tip: Height, witnessed: Option<Height>) {
        let lies = self.reasons(PeerFault::is_lie);
        let is_unwitnessed = self.peers.len() > 1 && witnessed.is_none_or(|height| height < tip);

        if lies.is_empty() && is_unwitnessed {
            self.calls.events.emit(SourceEvent::SinglePeer { witnessed, faults: self.reasons(|_| true) });
        }
        for fault in lies {
            self.calls.events.emit(SourceEvent::PeerLied { fault });
        }
    }

    /// The wallet's transactions, after a synchronisation.
    pub fn transactions(&self) -> Option<&Transactions> {
        Some(&self.known.as_ref()?.findings.transactions)
    }

    /// The confirmed transactions from this height on that spend the coins of these inputs. Empty if no peer answers.
    pub fn find_spenders(&mut self, inputs: &[Input], from: Height) -> Vec<Spender> {
        let Some(AccountFindings { chain, .. }) = &self.known else { return Vec::new() };
        let mut usable = (0..self.peers.len()).filter(|peer| self.peers[*peer].fault.is_none());
        usable
            .find_map(|peer| Search { outside: &mut self.calls, peer, chain, inputs }.run(from).ok())
            .unwrap_or_default()
    }

    /// `None` before the first sync.
    pub fn height(&self) -> Option<Height> {
        Some(self.known.as_ref()?.chain.height())
    }

    pub fn block_hash(&self, height: Height) -> Option<BlockHash> {
        self.known.as_ref()?.chain.hash_at(height)
    }

    pub fn describe(&self, txid: &Txid) -> Option<TransactionInfo> {
        let height = self.known.as_ref()?.chain.height();
        self.transactions()?.describe(txid, height, &self.calls.params.address_prefix)
    }

    fn remember(&mut self, owner: LockHash, is_kept: bool) -> Result<AccountFindings, LightError> {
        let mut chain = HeaderChain::new(self.calls.params.clone());
        let mut memory = Memory::new(&self.wallet, owner, chain.tip(), self.calls.events.clone());
        let findings = memory.load(&mut chain)?;
        self.calls.memory = is_kept.then_some(memory);
        Ok(AccountFindings { owner, chain, findings })
    }

    /// One line for each peer with a fault.
    fn reasons(&self, is_wanted: impl Fn(&PeerFault) -> bool) -> Vec<String> {
        let faults = self.peers.iter().filter_map(|peer| Some((&peer.name, peer.fault.as_ref()?)));
        faults.filter(|(_, fault)| is_wanted(fault)).map(|(name, fault)| format!("the peer {name} {fault}")).collect()
    }

    fn no_peer(&self) -> LightError {
        let is_ahead = |peer: &Peer| matches!(peer.fault, Some(PeerFault::DatedAhead { .. }));
        LightError::NoPeer { reasons: self.reasons(|_| true), is_clock_doubtful: self.peers.iter().any(is_ahead) }
    }

    /// Sends a payment to all peers. Afterwards at least one has it in its mempool. A payment that spends coins of this wallet is remembered, so that
    /// the next command shows it even if no peer announces it.
    pub fn broadcast(&mut self, transaction: &Transaction) -> Result<(), LightError> {
        self.connect();
        let (mut is_taken, mut is_in_doubt) = (false, false);
        for (number, peer) in self.peers.iter_mut().enumerate().filter(|(_, peer)| peer.fault.is_none()) {
            match self.calls.offer(number, transaction) {
                Ok(true) => {
                    // The peer announces nothing back to its sender, and the next sync must find it.
                    peer.announced.insert(transaction.wtxid());
                    is_taken = true;
                }
                Ok(false) => {}
                Err(fault) => {
                    is_in_doubt = true;
                    peer.fault = Some(fault);
                }
            }
        }
        if !is_taken {
            return Err(match self.peers.iter().all(|peer| peer.fault.is_some()) {
                _ if is_in_doubt => LightError::Unanswered { reasons: self.reasons(|_| true) },
                true => self.no_peer(),
                false => LightError::NotTaken { txid: transaction.txid() },
            });
        }
        if let Some(known) = &mut self.known
            && known.findings.transactions.take_sent(transaction, now().as_seconds())
            && let Err(error) = self.calls.save(&known.chain, &known.findings)
        {
            // Not an error: the payment is sent.
            self.calls.events.emit(FileEvent::LightFindingsNotSaved { reason: error.to_string() });
        }
        Ok(())
    }

    /// The minimum fee rate that all peers accept, as far as they have announced one.
    pub fn min_fee_rate(&mut self) -> FeeRate {
        self.connect();
        let told = self.calls.links.iter().flatten().map(|link| link.min_fee_rate).max();
        told.unwrap_or_default().max(USUAL_MIN_FEE_RATE)
    }
}
