//! Mining: the node mines by itself (`--mine`), or gives work to miners that connect by Stratum. Both get a new template as
//! [`NodeHandle::better_work`] says.
//!
//! The engine of tally-kernels works for the node's own miner. The node treats a block that it found like any other block.
//!
//! Each Stratum connection has its own task, which checks its shares, and the core's sessions decide what to answer. The
//! node creates a template only once for all connections. So many miners do not slow down the node.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tally_kernels::{BIP_320_MASK, CoinbaseWork, Engine, EngineConfig, EngineError, Found, Job, Report};
use tally_node_core::chain::BlockFate;
use tally_node_core::mining::BlockTemplate;
use tally_node_core::stratum::job::Seat;
use tally_node_core::stratum::limits::{FEES_PAUSE_MS, MAX_CONNECTIONS, MAX_LINE_BYTES, REFRESH_MS};
use tally_node_core::stratum::session::{Counts, DisconnectReason, Status};
use tally_node_core::stratum::{Gate, NoWork, Output, Session, Settings, Work};
use tally_present::miner_name::MinerName;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{LockHash, MerkleRoot, Wtxid};
use tally_primitives::merkle;
use tally_primitives::params::Params;
use tally_primitives::sync::lock;
use tally_primitives::units::Timestamp;
use tally_process::threads;
use tally_rpc::mining::OwnMiner;
use tally_rpc::stratum::{StratumInfo, StratumWorker};
use tally_stratum::LineBuffer;
use tally_web::accepting::Accepting;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{Notify, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

use crate::driver::{Core, NodeHandle, Stopped};
use crate::machine::task::{boxed, until_set};
use crate::machine::{clock, share_descriptors};
use crate::network::caller;

#[derive(Clone, Debug)]
pub struct MineConfig {
    pub address: Address,
    pub threads: usize,
    /// Maximum hash rate in H/s; 0 pauses mining.
    pub limit: Option<f64>,
}

/// How long to wait for more transactions before the template is replaced.
const FEES_PAUSE: Duration = Duration::from_millis(500);

/// How often the template is replaced without a reason, so that its time stays current.
const REFRESH: Duration = Duration::from_secs(20);

/// Number of templates that are kept, because a result may come a moment after its template was replaced.
const JOBS_KEPT: usize = 4;

/// Size of the extra nonce, at the end of the coinbase's memo.
const EXTRA_NONCE_SIZE: usize = 8;

/// Size of the random tag before the extra nonce. It makes two miners with the same address hash different blocks.
const TAG_SIZE: usize = 8;

const RATE_WINDOW: Duration = Duration::from_secs(2);

pub struct Miner {
    found: mpsc::Receiver<Found>,
    pub status: Arc<MinerStatus>,
    node: NodeHandle,
    payout: LockHash,
    /// The miner's name, as it follows the height in the coinbase's memo.
    name: Vec<u8>,
    tag: u64,
    jobs: VecDeque<(u64, Arc<BlockTemplate>)>,
    next_job: u64,
}

/// The state of the miner for `getmininginfo`, and its limit for `setmininglimit`.
pub struct MinerStatus {
    engine: Engine,
    name: Option<MinerName>,
    threads: u32,
    limit: Mutex<Option<f64>>,
    is_working: watch::Sender<bool>,
    rate_bits: AtomicU64,
}

impl MinerStatus {
    pub fn read(&self) -> OwnMiner {
        OwnMiner {
            name: self.name.clone(),
            threads: self.threads,
            limit: *lock(&self.limit),
            hashes: self.engine.hashes(),
            hashespersec: f64::from_bits(self.rate_bits.load(Ordering::Relaxed)),
        }
    }

    /// Sets the maximum hash rate in H/s; 0 pauses mining, `None` removes the limit.
    /// If it is not a valid hash rate, the old limit stays.
    pub fn set_limit(&self, limit: Option<f64>) -> Result<(), EngineError> {
        let mut current = lock(&self.limit);
        if limit == Some(0.0) {
            self.engine.pause();
        } else {
            self.engine.set_limit(limit)?;
            self.engine.resume();
        }
        *current = limit;
        self.is_working.send_replace(limit != Some(0.0));
        Ok(())
    }

    /// Waits until the miner needs a new template. A paused one needs none, however many blocks come.
    async fn needs_work(
        &self,
        node: &NodeHandle,
        better_work: impl Future<Output = Result<(), Stopped>>,
    ) -> Result<(), Stopped> {
        better_work.await?;
        if *self.is_working.borrow() {
            return Ok(());
        }

        self.engine.set_job(None);
        let mut is_working = self.is_working.subscribe();
        tokio::select! {
            () = until_set(&mut is_working) => Ok(()),
            () = node.ended() => Err(Stopped),
        }
    }
}

impl Miner {
    pub fn start(
        config: &MineConfig,
        name: Option<&MinerName>,
        node: NodeHandle,
        tag: [u8; TAG_SIZE],
    ) -> Result<Self, EngineError> {
        let (engine, results) = Engine::start(EngineConfig { threads: config.threads, ..EngineConfig::default() })?;
        let (sender, found) = mpsc::channel(16);
        threads::spawn("mined", move || {
            // Ends when the engine is dropped, or when nothing receives results any more.
            while let Ok(result) = results.recv() {
                if sender.blocking_send(result).is_err() {
                    return;
                }
            }
        })
        .map_err(|error| EngineError::Threads { threads: config.threads, reason: error.to_string() })?;
        let status = Arc::new(MinerStatus {
            engine,
            name: name.cloned(),
            threads: u32::try_from(config.threads).unwrap_or(u32::MAX),
            limit: Mutex::new(None),
            is_working: watch::Sender::new(true),
            rate_bits: AtomicU64::new(0),
        });
        // Before there is work: so the limit holds from the first hash.
        status.set_limit(config.limit)?;
        let payout = config.address.lock;
        let (name, tag) = (name.map(MinerName::memo_part).unwrap_or_default(), u64::from_le_bytes(tag));
        Ok(Self { found, status, node, payout, name, tag, jobs: VecDeque::new(), next_job: 1 })
    }

    pub async fn run(mut self) {
        self.work().await;
        // `MinerStatus` keeps the engine alive, so it must be told to stop.
        self.status.engine.set_job(None);
    }

    async fn work(&mut self) {
        let mut measured = (Instant::now(), 0u64);
        loop {
            let stamp = *self.node.work().borrow();
            if self.renew().await.is_none() {
                return;
            }
            let fees_at = Instant::now() + FEES_PAUSE;
            let mut refresh = Instant::now() + REFRESH;
            loop {
                let better_work = self.node.better_work(stamp, fees_at, refresh);
                tokio::select! {
                    result = self.found.recv() => {
                        let Some(result) = result else { return };
                        if self.submit(&result).await.is_none() {
                            return;
                        }
                        // If the node refused the block, perhaps for its time, the engine needs new work soon.
                        refresh = refresh.min(Instant::now() + FEES_PAUSE);
                    }
                    needed = self.status.needs_work(&self.node, better_work) => match needed {
                        Ok(()) => break,
                        Err(Stopped) => return,
                    },
                    () = sleep(RATE_WINDOW) => measured = self.measure(measured),
                }
            }
            measured = self.measure(measured);
        }
    }

    fn measure(&self, last: (Instant, u64)) -> (Instant, u64) {
        let hashes = self.status.engine.hashes();
        let elapsed = last.0.elapsed();
        if elapsed < RATE_WINDOW {
            return last;
        }
        let rate = hashes.saturating_sub(last.1) as f64 / elapsed.as_secs_f64();
        self.status.rate_bits.store(rate.to_bits(), Ordering::Relaxed);
        (Instant::now(), hashes)
    }

    /// Gives the engine a new template. Returns `None` if the node stops.
    async fn renew(&mut self) -> Option<()> {
        let template =
            self.node.call(|core, now| NoWork::of(&core.node, now).is_none().then(|| core.node.template(now)));
        let Some(template) = template.await.ok()? else {
            self.status.engine.set_job(None);
            return Some(());
        };
        let template = Arc::new(template);
        let id = self.next_job;
        self.next_job += 1;
        let work = coinbase_work(&template, self.payout, &self.start_of(id));
        self.status.engine.set_job(Some(Job { id, report: Report::First, work: Arc::new(work) }));
        self.jobs.push_back((id, template));
        if self.jobs.len() > JOBS_KEPT {
            self.jobs.pop_front();
        }
        Some(())
    }

    /// The part of the coinbase's memo between the height and the extra nonce. It differs for each job: from the same
    /// input, the engine would find the same block again, even if that was marked as invalid in the meantime.
    fn start_of(&self, job: u64) -> Vec<u8> {
        [&self.name[..], &(self.tag ^ job).to_le_bytes()].concat()
    }

    /// Submits a found block. Returns `None` if the node stops.
    async fn submit(&self, found: &Found) -> Option<()> {
        let known = self.jobs.iter().find(|(id, _)| *id == found.job_id);
        let Some((_, template)) = known else {
            return Some(());
        };
        let block = Arc::new(assemble(template, self.payout, &self.start_of(found.job_id), found));
        let (hash, height) = (block.hash(), template.height);
        match self.node.submit_block(block).await.ok()? {
            Ok(_) => tracing::info!(height = height.get(), %hash, "mined a block"),
            Err(error) => tracing::warn!(height = height.get(), %error, "the node refused its own block"),
        }
        Some(())
    }
}

fn extra(start: &[u8], extra_nonce: u64) -> Vec<u8> {
    [start, &extra_nonce.to_le_bytes()].concat()
}

fn coinbase_work(template: &BlockTemplate, payout: LockHash, start: &[u8]) -> CoinbaseWork {
    let coinbase = template.coinbase(payout, &extra(start, 0));
    let mut prefix = tally_primitives::encode::encode(&coinbase);
    // The extra nonce is at the end of the memo, and the memo at the end of the transaction.
    prefix.truncate(prefix.len() - EXTRA_NONCE_SIZE);
    let rest: Vec<Wtxid> = template.transactions.iter().map(|transaction| transaction.wtxid).collect();
    let branch = merkle::coinbase_branch(&rest).iter().map(|node| node.to_bytes()).collect();
    CoinbaseWork {
        // The engine fills in the merkle root.
        header: template.header(MerkleRoot::ZERO).to_bytes(),
        version_mask: BIP_320_MASK,
        target: template.target.to_be_bytes(),
        coinbase_prefix: prefix,
        coinbase_suffix: Vec::new(),
        extra_nonce_size: EXTRA_NONCE_SIZE,
        branch,
    }
}

fn assemble(template: &BlockTemplate, payout: LockHash, start: &[u8], found: &Found) -> Block {
    let block = template.block(payout, &extra(start, found.extra_nonce));
    Block { header: Header::from_bytes(&found.header_bytes), ..block }
}

pub struct Stratum {
    pub listen: SocketAddr,
    payout: Option<Address>,
    settings: Arc<Settings>,
    node: NodeHandle,
    work: watch::Sender<Result<Arc<Work>, NoWork>>,
    door: Mutex<Door>,
    turned_away: AtomicU64,
}

struct Door {
    gate: Gate,
    next: u64,
    inside: BTreeMap<u64, Ticket>,
    /// Shares and blocks of closed connections.
    gone: Counts,
}

/// The connection's task drives the session. Other tasks only read its status.
type SharedSession = Arc<Mutex<Session>>;

#[derive(Clone)]
struct Ticket {
    number: u64,
    peer: SocketAddr,
    seat: Seat,
    session: SharedSession,
    /// Wakes the task when the connection must make room for another one.
    displaced: Arc<Notify>,
}

impl Stratum {
    /// Starts the server. `seed` must differ in every run.
    pub fn start(
        listener: (TcpListener, SocketAddr),
        node: NodeHandle,
        params: Arc<Params>,
        payout: Option<Address>,
        seed: u64,
        stop: watch::Receiver<bool>,
        tasks: &mut JoinSet<()>,
    ) -> Arc<Self> {
        let (listener, listen) = listener;
        let gate = Gate::with_places(seed, share_descriptors(MAX_CONNECTIONS));
        let server = Arc::new(Self {
            listen,
            settings: Arc::new(Settings { params, payout: payout.as_ref().map(|address| address.lock) }),
            payout,
            node,
            work: watch::Sender::new(Err(NoWork::Starting)),
            door: Mutex::new(Door { gate, next: 1, inside: BTreeMap::new(), gone: Counts::default() }),
            turned_away: AtomicU64::new(0),
        });
        tasks.spawn(boxed(feed_work(Arc::clone(&server), stop.clone())));
        tasks.spawn(boxed(accept_miners(Arc::clone(&server), listener, stop)));
        server
    }

    pub fn info(&self) -> StratumInfo {
        let now = clock::now();
        let (gone, inside) = {
            let door = lock(&self.door);
            let inside = door.inside.values().map(|inside| (inside.peer, Arc::clone(&inside.session)));
            (door.gone, inside.collect::<Vec<_>>())
        };
        let workers: Vec<StratumWorker> =
            inside.into_iter().map(|(peer, session)| worker(peer, lock(&session).status(now))).collect();
        let sum = |gone: u64, of: fn(&StratumWorker) -> u64| gone + workers.iter().map(of).sum::<u64>();
        StratumInfo {
            listen: self.listen,
            payout: self.payout.clone(),
            connections: workers.len() as u64,
            turned_away: self.turned_away.load(Ordering::Relaxed),
            accepted: sum(gone.accepted, |worker| worker.accepted),
            stale: sum(gone.stale, |worker| worker.stale),
            rejected: sum(gone.rejected, |worker| worker.rejected),
            blocks: sum(gone.blocks, |worker| worker.blocks),
            // `sum` would return -0 without miners.
            hashespersec: workers.iter().fold(0.0, |sum, worker| sum + worker.hashespersec),
            workers,
        }
    }

    fn admit(&self, now: Timestamp, peer: SocketAddr) -> Option<Ticket> {
        let mut door = lock(&self.door);
        let seat = match door.gate.admit(now, peer.ip()) {
            Ok(seat) => seat,
            Err(reason) => {
                self.turned_away.fetch_add(1, Ordering::Relaxed);
                if door.gate.note_refusal(now, peer.ip()) {
                    tracing::warn!(%peer, %reason, "a miner is turned away; its next attempts are not logged");
                }
                return None;
            }
        };
        if let Some(displaced) = door.gate.take_displaced() {
            door.inside.values().filter(|inside| inside.seat == displaced).for_each(|it| it.displaced.notify_one());
        }
        let session = Arc::new(Mutex::new(Session::new(Arc::clone(&self.settings), seat, now)));
        let number = door.next;
        door.next += 1;
        let ticket = Ticket { number, peer, seat, session, displaced: Arc::default() };
        door.inside.insert(number, ticket.clone());
        Some(ticket)
    }

    fn leave(&self, now: Timestamp, ticket: &Ticket, reason: DisconnectReason) {
        let status = lock(&ticket.session).status(now);
        let mut door = lock(&self.door);
        door.inside.remove(&ticket.number);
        let is_newly_avoided = door.gate.leave(now, ticket.peer.ip(), &ticket.seat, reason);
        let counts = status.counts;
        door.gone.accepted += counts.accepted;
        door.gone.stale += counts.stale;
        door.gone.rejected += counts.rejected;
        door.gone.blocks += counts.blocks;
        let user = status.user.map(|user| user.name).unwrap_or_default();
        let (peer, accepted, rejected) = (ticket.peer, counts.accepted, counts.rejected);
        if is_newly_avoided {
            tracing::warn!(%peer, user, accepted, rejected, %reason, "a miner was cut off");
        } else if reason.is_abuse() {
            // A broken miner connects again and again, which would fill the log.
            tracing::debug!(%peer, user, accepted, rejected, %reason, "a miner was cut off again");
        } else {
            tracing::info!(%peer, user, accepted, rejected, %reason, "miner gone");
        }
    }
}

fn worker(peer: SocketAddr, status: Status) -> StratumWorker {
    let (user, address) = status.user.map(|user| (user.name, user.payout)).unzip();
    StratumWorker {
        user: user.unwrap_or_default(),
        address,
        peer,
        agent: status.agent,
        difficulty: status.difficulty.map(|difficulty| difficulty.get()),
        accepted: status.counts.accepted,
        stale: status.counts.stale,
        rejected: status.counts.rejected,
        blocks: status.counts.blocks,
        hashespersec: status.hashes_per_second,
        conntime: clock::date_of(status.connected_at).as_seconds(),
        lastshare: status.last_share_at.map(|at| clock::date_of(at).as_seconds()),
    }
}

/// Accepts connections until the node stops, and then waits until the last one has ended.
async fn accept_miners(server: Arc<Stratum>, listener: TcpListener, mut stop: watch::Receiver<bool>) {
    let listener = Accepting::new(listener, "miners");
    let mut connections = JoinSet::new();
    loop {
        let (stream, peer) = tokio::select! {
            accepted = listener.next() => accepted,
            // This removes connections that have ended.
            Some(_) = connections.join_next() => continue,
            () = until_set(&mut stop) => break,
        };
        if let Some(ticket) = server.admit(clock::now(), caller(peer)) {
            connections.spawn(boxed(serve_miner(Arc::clone(&server), stream, ticket, stop.clone())));
        }
    }
    drop(listener);
    while connections.join_next().await.is_some() {}
}

const READ_BYTES: usize = 4 * 1024;

/// Lines that may wait until the miner reads them. A line has about 2,000 bytes at most.
const QUEUE_LINES: usize = 64;

/// How long the queue may be full before the connection is closed.
const WRITE_LIMIT: Duration = Duration::from_secs(5);

/// How long it may take to send the last lines when a connection is closed.
const CLOSE_LIMIT: Duration = Duration::from_secs(1);

async fn serve_miner(server: Arc<Stratum>, stream: TcpStream, ticket: Ticket, mut stop: watch::Receiver<bool>) {
    tracing::debug!(peer = %ticket.peer, "a miner connects");
    // Lines are short, and miners wait for them. If this fails, they are only slower.
    let _ = stream.set_nodelay(true);
    let (read, write) = stream.into_split();
    let (queue, lines) = mpsc::channel(QUEUE_LINES);
    let writing = tokio::spawn(boxed(write_lines(write, lines)));
    let connection = Connection { server: &server, ticket: &ticket, queue };
    let reason = tokio::select! {
        served = connection.serve(read) => served.err().unwrap_or(DisconnectReason::Gone),
        () = until_set(&mut stop) => DisconnectReason::Stopping,
        () = ticket.displaced.notified() => DisconnectReason::MadeRoom,
    };
    drop(connection);
    // Now the queue is closed. The writer sends what is in it, and ends.
    let abort = writing.abort_handle();
    if timeout(CLOSE_LIMIT, writing).await.is_err() {
        abort.abort();
    }
    server.leave(clock::now(), &ticket, reason);
}

async fn write_lines(mut write: OwnedWriteHalf, mut lines: mpsc::Receiver<String>) {
    while let Some(mut line) = lines.recv().await {
        line.push('\n');
        // The reading side notices the same failure.
        if write.write_all(line.as_bytes()).await.is_err() {
            return;
        }
    }
}

struct Connection<'a> {
    server: &'a Stratum,
    ticket: &'a Ticket,
    queue: mpsc::Sender<String>,
}

impl Connection<'_> {
    /// Serves until the miner closes the connection, or until there is another reason to end.
    async fn serve(&self, mut read: OwnedReadHalf) -> Result<(), DisconnectReason> {
        let session = &self.ticket.session;
        let mut work = self.server.work.subscribe();
        let mut lines = LineBuffer::new(MAX_LINE_BYTES);
        let mut buffer = [0; READ_BYTES];
        work.mark_changed();
        loop {
            let now = clock::now();
            let Some(due) = lock(session).next_timeout() else {
                return Ok(());
            };
            tokio::select! {
                // New work comes first, also for a miner that sends without a pause.
                biased;
                changed = work.changed() => {
                    changed.map_err(|_| DisconnectReason::Stopping)?;
                    let new = work.borrow_and_update().clone();
                    lock(session).handle_work(clock::now(), new);
                    self.carry_out().await?;
                }
                count = read.read(&mut buffer) => {
                    let count = count.map_err(|_| DisconnectReason::Gone)?;
                    if count == 0 {
                        return Ok(());
                    }
                    lines.push(buffer.get(..count).unwrap_or_default());
                    while let Some(line) = lines.next_line()? {
                        lock(session).handle_line(clock::now(), line);
                        self.carry_out().await?;
                    }
                }
                () = sleep(Duration::from_millis(due.millis_since(now))) => {
                    lock(session).tick(clock::now());
                    self.carry_out().await?;
                }
            }
        }
    }

    async fn carry_out(&self) -> Result<(), DisconnectReason> {
        loop {
            let Some(output) = lock(&self.ticket.session).poll_output() else {
                return Ok(());
            };
            match output {
                Output::Line(line) => self.send(line).await?,
                Output::Block(block) => self.submit(block).await?,
                Output::Disconnect(reason) => return Err(reason),
            }
        }
    }

    /// Queues a line. If the miner does not read, this gives up after [`WRITE_LIMIT`].
    async fn send(&self, line: String) -> Result<(), DisconnectReason> {
        match timeout(WRITE_LIMIT, self.queue.send(line)).await {
            Ok(Ok(())) => Ok(()),
            Ok(Err(_)) => Err(DisconnectReason::Gone),
            Err(_) => Err(DisconnectReason::SlowReader),
        }
    }

    async fn submit(&self, block: Arc<Block>) -> Result<(), DisconnectReason> {
        let (hash, peer) = (block.hash(), self.ticket.peer);
        let user = lock(&self.ticket.session).user().map(|user| user.name.clone()).unwrap_or_default();
        let fate = self.server.node.submit_block(block).await.map_err(|_| DisconnectReason::Stopping)?;
        match &fate {
            Ok(BlockFate::Connected) => tracing::info!(%hash, user, %peer, "a miner found a block"),
            Ok(_) => tracing::info!(%hash, user, %peer, "a miner found a block too late"),
            Err(error) => tracing::warn!(%error, user, %peer, "a miner's block was refused"),
        }
        lock(&self.ticket.session).handle_block_outcome(matches!(fate, Ok(BlockFate::Connected)));
        Ok(())
    }
}

/// Provides new work for all connections until the node stops. A new tip or another date brings it at once, higher fees
/// after a moment. Without any of these it comes every 30 seconds, so that its time is up to date.
async fn feed_work(server: Arc<Stratum>, mut stop: watch::Receiver<bool>) {
    tokio::select! {
        // This also ends when the node ends.
        _ = feed(&server) => {}
        () = until_set(&mut stop) => {}
    }
}

async fn feed(server: &Stratum) -> Result<(), Stopped> {
    let mut refresh_at = Instant::now();
    loop {
        let stamp = *server.node.work().borrow();
        let work = |core: &mut Core, now| NoWork::of(&core.node, now).map_or_else(|| Ok(core.node.template(now)), Err);
        let template = server.node.call(work).await?;
        if refresh_at <= Instant::now() || is_better(server, &template) {
            let work = template.map(|template| Arc::new(Work::new(template)));
            server.work.send_modify(|current| *current = work);
            refresh_at = Instant::now() + Duration::from_millis(REFRESH_MS);
        }
        let fees_at = Instant::now() + Duration::from_millis(FEES_PAUSE_MS);
        server.node.better_work(stamp, fees_at, refresh_at).await?;
    }
}

/// Whether miners should change to this template: it has another tip or clock, or pays more.
fn is_better(server: &Stratum, template: &Result<BlockTemplate, NoWork>) -> bool {
    let work = server.work.borrow();
    match (work.as_ref(), template) {
        (Ok(work), Ok(new)) => {
            let old = &work.template;
            (old.prev_block, old.clock) != (new.prev_block, new.clock) || old.coinbase_value < new.coinbase_value
        }
        (Err(_), Err(_)) => false,
        _ => true,
    }
}

#[cfg(test)]
mod tests;
