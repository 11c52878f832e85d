//! Work from nodes over JSON-RPC: `getblocktemplate` with long poll (BIP 22), `submitblock`.
//!
//! There are two threads, because a long poll may wait for a minute. The poller waits for new templates, and changes to
//! another node when one fails. The courier hands in blocks, and fetches a template when it is needed at once.

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{self, Receiver, Sender};
use std::sync::{Arc, Condvar, Mutex};
use std::time::{Duration, Instant};

use tally_kernels::{BIP_320_MASK, CoinbaseWork, Found, Job, Report};
use tally_local::own_node::OwnNode;
use tally_primitives::address::Address;
use tally_primitives::block::{Block, Header};
use tally_primitives::hash::{LockHash, MerkleRoot, Wtxid};
use tally_primitives::sync::lock;
use tally_primitives::transaction::{MAX_ENCODED_SIZE, Output, Transaction};
use tally_primitives::units::Amount;
use tally_primitives::{encode, merkle};
use tally_rpc::address::AddressValidity;
use tally_rpc::client::{Auth, Client, ClientError, ask_at_terminal};
use tally_rpc::cookie_scope::CookieScope;
use tally_rpc::error::{FORBIDDEN, IN_WARMUP};
use tally_rpc::mining::BlockTemplate;
use tally_rpc::url::{MissingScheme, lacks_scheme, parse_rpc_url};

use crate::error::MinerError;
use crate::source::{Event, Offer, Purpose, RETURN_PAUSE, SourceEvents, Submission, WorkSource, random, spawn};

const ADDRESS_PATIENCE: Duration = Duration::from_secs(30);

pub struct RpcSource {
    shared: Arc<Shared>,
    wait: bool,
    errands: Option<Sender<Errand>>,
}

enum Errand {
    Submit(Found),
    Refresh,
}

struct Shared {
    nodes: Nodes,
    payout: Address,
    /// Random for each run, so that two miners with the same address do not hash the same headers.
    tag: [u8; 8],
    jobs: Mutex<Jobs>,
    /// A node before the current one that has work again.
    back: Mutex<Option<usize>>,
    stopped: Mutex<bool>,
    stopping: Condvar,
}

/// Jobs whose results can still be handed in: the present one, and a few that were replaced a moment ago.
const JOBS_KEPT: usize = 8;

#[derive(Default)]
struct Jobs {
    next_id: u32,
    /// How many templates have become work, and the `longpollid` of the last one.
    deliveries: u64,
    longpollid: Option<String>,
    recent: VecDeque<RecentJob>,
}

#[derive(Clone)]
struct RecentJob {
    id: u64,
    purpose: Purpose,
    job: Arc<BlockJob>,
}

impl RpcSource {
    /// Uses these nodes, for blocks that pay `payout`. With `wait`, no node needs to answer yet.
    pub fn new(nodes: Nodes, payout: Address, wait: bool) -> Result<RpcSource, MinerError> {
        let tag = random()?.to_le_bytes();
        let shared = Shared {
            nodes,
            payout,
            tag,
            jobs: Mutex::default(),
            back: Mutex::default(),
            stopped: Mutex::new(false),
            stopping: Condvar::new(),
        };
        Ok(RpcSource { shared: Arc::new(shared), wait, errands: None })
    }

    fn send(&self, errand: Errand) {
        if let Some(errands) = &self.errands {
            // This fails only when the session has ended, and then nobody waits for an answer.
            let _ = errands.send(errand);
        }
    }
}

impl WorkSource for RpcSource {
    fn start(&mut self, events: SourceEvents) -> Result<(), MinerError> {
        let (sender, errands) = mpsc::channel();
        self.errands = Some(sender);
        let (shared, to_session, wait) = (Arc::clone(&self.shared), events.clone(), self.wait);
        // Not the caller: a silent node takes half a minute, too long for a session that should stop.
        spawn("miner-poll", move || {
            let mut skipped = Vec::new();
            let found = if wait { Ok(()) } else { shared.find_node(&mut skipped) };
            if to_session.begin(found, skipped).is_some() {
                let (following, next_pause) = (None, FIRST_PAUSE);
                let events = &to_session;
                Poller { shared: &shared, events, following, was_connected: false, next_pause }.run();
            }
        })?;
        let shared = Arc::clone(&self.shared);
        if shared.nodes.count() > 1 {
            let shared = Arc::clone(&shared);
            spawn("miner-return", move || shared.watch_preferred_nodes())?;
        }
        spawn("miner-courier", move || shared.run_errands(&errands, &events))
    }

    fn refresh(&self) {
        self.send(Errand::Refresh);
    }

    fn submit(&self, found: Found) -> bool {
        self.send(Errand::Submit(found));
        true
    }
}

impl Drop for RpcSource {
    fn drop(&mut self) {
        *lock(&self.shared.stopped) = true;
        self.shared.stopping.notify_all();
    }
}

impl Shared {
    fn is_stopped(&self) -> bool {
        *lock(&self.stopped)
    }

    /// Pauses, but not longer than until the session stops.
    fn pause(&self, pause: Duration) {
        let stopped = lock(&self.stopped);
        // The caller's loop checks whether the session has stopped.
        let _ = self.stopping.wait_timeout_while(stopped, pause, |stopped| !*stopped);
    }

    /// Finds the first node that can be used. One of another network than the address is an error at once.
    /// Adds an event to `skipped` for each node before it.
    fn find_node(&self, skipped: &mut Vec<Event>) -> Result<(), MinerError> {
        let mut first_error = None;
        for _ in 0..self.nodes.count() {
            let (index, client) = self.nodes.current();
            match check_address(&client, &self.payout.to_string(), ADDRESS_PATIENCE) {
                Ok(()) => return Ok(()),
                Err(error @ MinerError::AddressRefused { .. }) => return Err(error),
                // The node is still starting. The poller will wait for it.
                Err(MinerError::Node(ClientError::Rpc(error))) if error.code == IN_WARMUP => return Ok(()),
                Err(error) => {
                    skipped.push(Event::Lost { url: client.url().to_owned(), reason: error.to_string() });
                    first_error.get_or_insert(error);
                }
            }
            self.nodes.move_on(index);
        }
        first_error.map_or(Ok(()), Err)
    }

    /// While the miner uses a spare node, looks from time to time whether one before it has work again.
    fn watch_preferred_nodes(&self) {
        while !self.is_stopped() {
            self.pause(RETURN_PAUSE);
            let has_work = |client: &Client| {
                check_address(client, &self.payout.to_string(), RETURN_PAUSE).is_ok()
                    && client.block_template(None).is_ok()
            };
            *lock(&self.back) = (0..self.nodes.current().0).find(|index| has_work(&self.nodes.client(*index)));
        }
    }

    /// Turns a node's answer into work, if it `counts`: one that was overtaken by another may be out of date. Returns
    /// false if the session has ended.
    fn deliver(&self, answer: &BlockTemplate, counts: impl Fn(&Jobs) -> bool, events: &SourceEvents) -> bool {
        // The lock is held until the event is sent, so that jobs arrive in the order of their numbers.
        let mut jobs = lock(&self.jobs);
        if !counts(&jobs) {
            return true;
        }
        jobs.deliveries += 1;
        jobs.longpollid = Some(answer.longpollid.clone());
        let id = jobs.next_id;
        jobs.next_id = jobs.next_id.wrapping_add(1);
        // The job's number is in the coinbase, so no two jobs ever have the same header.
        let tag = [self.tag.as_slice(), &id.to_le_bytes()].concat();
        let job = match BlockJob::new(answer, self.payout.lock, &tag) {
            Ok(job) => Arc::new(job),
            Err(error) => return events.send(Event::NoWork(error.to_string())),
        };
        let (height, transactions, reward) = (answer.height, answer.transactions.len(), answer.coinbasevalue);
        let purpose = Purpose::Block { height, transactions, reward };
        let recent = RecentJob { id: u64::from(id), purpose: purpose.clone(), job };
        let offer = Offer {
            job: Job { id: recent.id, report: Report::First, work: Arc::<CoinbaseWork>::clone(&recent.job.work) },
            prev_block: answer.previousblockhash,
            purpose,
        };
        jobs.recent.push_back(recent);
        if jobs.recent.len() > JOBS_KEPT {
            jobs.recent.pop_front();
        }
        events.send(Event::Work(offer))
    }

    fn run_errands(&self, errands: &Receiver<Errand>, events: &SourceEvents) {
        for errand in errands {
            let goes_on = match errand {
                Errand::Refresh => self.fetch(events),
                Errand::Submit(found) => self.submit_and_report(&found, events),
            };
            if !goes_on {
                return;
            }
        }
    }

    /// Returns false if the session has ended.
    fn submit_and_report(&self, found: &Found, events: &SourceEvents) -> bool {
        let Some(submission) = self.submit(found) else {
            return events.send(Event::Stale);
        };
        let was_accepted = submission.refusal.is_none();
        // An accepted block is a new tip, which ends the long poll. After a refused one the engine would have no work.
        events.send(Event::Answered(submission)) && (was_accepted || self.fetch(events))
    }

    /// Fetches a template now. If that fails, the poller notices it too. Returns false if the session has ended.
    fn fetch(&self, events: &SourceEvents) -> bool {
        let deliveries = lock(&self.jobs).deliveries;
        match self.nodes.current().1.block_template(None) {
            Ok(answer) => self.deliver(&answer, |jobs| jobs.deliveries == deliveries, events),
            Err(_) => true,
        }
    }

    /// Hands in a result. Returns `None` if its job is too old.
    fn submit(&self, found: &Found) -> Option<Submission> {
        let recent = lock(&self.jobs).recent.iter().find(|recent| recent.id == found.job_id).cloned()?;
        let block = recent.job.block(found)?;
        let refusal = self.hand_in(&hex::encode(encode::encode(&block)));
        Some(Submission { hash: block.hash(), purpose: recent.purpose, is_block: true, refusal, is_stale: false })
    }

    /// Returns why the block was not accepted, if it was not.
    fn hand_in(&self, block_hex: &str) -> Option<String> {
        /// How long to try while no node answers. After that, other miners have surely found another block.
        const SUBMIT_PATIENCE: Duration = Duration::from_secs(60);
        /// BIP 22's word for a block that the node has already. It was handed in before, and only the answer was lost.
        const DUPLICATE: &str = "duplicate";
        /// BIP 22's word for a valid block that did not become the tip.
        const INCONCLUSIVE: &str = "inconclusive";

        let deadline = Instant::now() + SUBMIT_PATIENCE;
        let mut next_pause = FIRST_PAUSE;
        loop {
            let (index, client) = self.nodes.current();
            let error = match client.submit_block(block_hex) {
                Ok(None) => return None,
                Ok(Some(reason)) if reason == DUPLICATE => return None,
                Ok(Some(reason)) if reason == INCONCLUSIVE => {
                    return Some("another block of this height came first".to_owned());
                }
                Ok(Some(reason)) => return Some(reason),
                Err(ClientError::Rpc(error)) => return Some(error.to_string()),
                Err(error) => error,
            };
            if self.is_stopped() || Instant::now() >= deadline {
                return Some(format!("it could not be handed in: {error}"));
            }
            if self.nodes.move_on(index) {
                self.pause(take_pause(&mut next_pause));
            }
        }
    }
}

/// A node that answers a long poll sooner than this, without a new template, does not know long polls.
const LONG_POLL_MIN: Duration = Duration::from_secs(1);

struct Poller<'a> {
    shared: &'a Shared,
    events: &'a SourceEvents,
    /// The node that answered last, and its template's `longpollid`.
    following: Option<(usize, String)>,
    was_connected: bool,
    next_pause: Duration,
}

impl Poller<'_> {
    fn run(mut self) {
        while !self.shared.is_stopped() {
            // Only between two long polls: blocks must go to the node that their template is from.
            if let Some(back) = lock(&self.shared.back).take() {
                self.shared.nodes.current.fetch_min(back, Ordering::Relaxed);
            }
            let (index, client) = self.shared.nodes.current();
            let goes_on = match self.ask(index, &client) {
                Ok(answer) => self.follow(index, &client, answer),
                Err(error) => self.recover(index, &client, error),
            };
            if !goes_on {
                return;
            }
        }
    }

    /// The next template of a node. The first one comes at once, the others when there is something new.
    fn ask(&self, index: usize, client: &Client) -> Result<BlockTemplate, MinerError> {
        match &self.following {
            Some((followed, longpollid)) if *followed == index => {
                let asked = Instant::now();
                let answer = client.block_template(Some(longpollid))?;
                if answer.longpollid == *longpollid {
                    self.shared.pause(LONG_POLL_MIN.saturating_sub(asked.elapsed()));
                }
                Ok(answer)
            }
            _ => {
                check_address(client, &self.shared.payout.to_string(), ADDRESS_PATIENCE)?;
                Ok(client.block_template(None)?)
            }
        }
    }

    fn follow(&mut self, index: usize, client: &Client, answer: BlockTemplate) -> bool {
        let is_new = self.following.as_ref().is_none_or(|(followed, _)| *followed != index);
        self.following = Some((index, answer.longpollid.clone()));
        self.was_connected = true;
        self.next_pause = FIRST_PAUSE;
        if is_new && !self.events.send(Event::Connected(client.url().to_owned())) {
            return false;
        }
        // Otherwise the courier may have fetched the same template before.
        let counts = |jobs: &Jobs| is_new || jobs.longpollid.as_ref() != Some(&answer.longpollid);
        self.shared.deliver(&answer, counts, self.events)
    }

    /// Changes to the next node, with a pause when all have failed. Returns false if the thread must end.
    fn recover(&mut self, index: usize, client: &Client, error: MinerError) -> bool {
        self.following = None;
        // With several nodes, another one may work.
        let is_only_node = self.shared.nodes.count() == 1;
        let is_hopeless = match &error {
            MinerError::AddressRefused { .. } => true,
            MinerError::Node(ClientError::Rpc(error)) => is_only_node && error.code == FORBIDDEN,
            MinerError::Node(ClientError::Untrusted { .. }) => is_only_node,
            _ => false,
        };
        if !self.was_connected && is_hopeless {
            self.events.send(Event::Failed(error));
            return false;
        }
        if !self.events.send(Event::Lost { url: client.url().to_owned(), reason: error.to_string() }) {
            return false;
        }
        if self.shared.nodes.move_on(index) {
            self.shared.pause(take_pause(&mut self.next_pause));
            self.shared.nodes.find_again();
        }
        true
    }
}

/// Finds the user's own node. Its port and its password are known only while it runs.
#[derive(Debug)]
pub struct NodeFinder {
    /// The network's default data directory.
    pub directory: PathBuf,
    pub usual_url: String,
}

impl NodeFinder {
    pub fn find(&self) -> (String, Auth) {
        let node = OwnNode::below(&self.directory);
        let url = node.url().unwrap_or_else(|| self.usual_url.clone());
        let auth = node.auth(&url);
        (url, auth)
    }
}

#[derive(Debug)]
pub struct Nodes {
    clients: Vec<Mutex<Arc<Client>>>,
    current: AtomicUsize,
    finder: Option<NodeFinder>,
}

impl Nodes {
    /// The nodes at these URLs, the preferred one first. `auth` has no entry, one for all nodes, or one for each.
    pub fn new(
        urls: &[String],
        usual_port: Option<u16>,
        auth: &[Auth],
        cookie_scope: CookieScope,
    ) -> Result<Nodes, MinerError> {
        let mut clients = Vec::with_capacity(urls.len());
        for (index, url) in urls.iter().enumerate() {
            let client = Client::new(complete_url(url, usual_port)?, auth_of(auth, index, urls.len())?);
            clients.push(Mutex::new(Arc::new(client.with_cookie_scope(cookie_scope))));
        }
        Ok(Nodes { clients, current: AtomicUsize::new(0), finder: None })
    }

    /// With a finder, the first node is looked for again after each failure.
    pub fn with_finder(self, finder: Option<NodeFinder>) -> Nodes {
        Nodes { finder, ..self }
    }

    /// Asks the user about each node whose certificate is unknown, also about the spare ones. Later, the status line
    /// would be drawn over the question.
    pub fn ask_about_certificates(&self, limit: Duration) {
        for index in 0..self.count() {
            self.client(index).ask_now(limit, ask_at_terminal);
        }
    }

    fn find_again(&self) {
        if let Some((url, auth)) = self.finder.as_ref().map(NodeFinder::find) {
            let client = Client::new(url, auth).with_cookie_scope(CookieScope::OwnNode);
            *lock(&self.clients[0]) = Arc::new(client);
        }
    }

    fn client(&self, index: usize) -> Arc<Client> {
        Arc::clone(&lock(&self.clients[index]))
    }

    pub fn current(&self) -> (usize, Arc<Client>) {
        let index = self.current.load(Ordering::Relaxed);
        (index, self.client(index))
    }

    /// Changes to the node after `failed`, unless another thread has. True if all have failed: then pause.
    pub fn move_on(&self, failed: usize) -> bool {
        let next = (failed + 1) % self.clients.len();
        let moved = self.current.compare_exchange(failed, next, Ordering::Relaxed, Ordering::Relaxed);
        moved.map_or_else(|now| now == 0, |_| next == 0)
    }

    pub fn count(&self) -> usize {
        self.clients.len()
    }
}

/// Checks that a node accepts this text as an address of its network.
pub fn check_address(client: &Client, address: &str, limit: Duration) -> Result<(), MinerError> {
    let validity: AddressValidity = client.call_within(limit, "validateaddress", vec![address.into()])?;
    if validity.isvalid {
        return Ok(());
    }
    Err(MinerError::AddressRefused {
        url: client.url().to_owned(),
        address: address.to_owned(),
        reason: validity.error.unwrap_or_else(|| "it is not valid there".to_owned()),
    })
}

fn auth_of(auth: &[Auth], index: usize, nodes: usize) -> Result<Auth, MinerError> {
    match auth {
        [] => Ok(Auth::None),
        [one] => Ok(one.clone()),
        several if several.len() == nodes => Ok(several[index].clone()),
        // Only cookies can be several.
        several => Err(MinerError::CookieCount { cookies: several.len(), nodes }),
    }
}

pub(crate) fn complete_url(text: &str, usual_port: Option<u16>) -> Result<String, MinerError> {
    // For the miner, `http://HOST` without a port and a path means the node's usual port.
    let short = text.strip_prefix("http://").unwrap_or(text).trim_end_matches('/');
    let url = parse_rpc_url(if short.contains('/') { text } else { short }, usual_port);
    let url = url.map_err(|error| MinerError::BadUrl { url: text.to_owned(), reason: error.to_string() })?;

    if lacks_scheme(text) {
        // Without a usual port, the text has its own.
        return Err(MissingScheme::new(text, usual_port.unwrap_or_default()).into());
    }
    Ok(url)
}

/// The first pause between attempts.
pub const FIRST_PAUSE: Duration = Duration::from_millis(250);

/// Returns the pause, and doubles the next one, up to ten seconds.
pub fn take_pause(next: &mut Duration) -> Duration {
    let longer = (*next * 2).min(Duration::from_secs(10));
    std::mem::replace(next, longer)
}

/// Bytes of the extra nonce, which is at the end of the coinbase's memo.
const EXTRA_NONCE_SIZE: usize = 8;

/// What is wrong with a node's template. Correct nodes send no such template.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TemplateError {
    #[error("the node's template contradicts itself: bits {bits} are not its target {target}")]
    TargetMismatch { bits: String, target: String },
    /// A transaction cannot be decoded, or does not have the hash that the template says.
    #[error("transaction {index} of the node's template is broken: {reason}")]
    BadTransaction { index: usize, reason: String },
    #[error("the node's template makes a block of {size} bytes, more than its own limit of {limit}")]
    TooLarge { size: u64, limit: u64 },
}

#[derive(Clone, Debug)]
pub struct BlockJob {
    pub work: Arc<CoinbaseWork>,
    transactions: Vec<Transaction>,
}

impl BlockJob {
    /// Work on a node's template that pays `payout`. `tag` makes it different from the work of all other miners and jobs.
    pub fn new(template: &BlockTemplate, payout: LockHash, tag: &[u8]) -> Result<BlockJob, TemplateError> {
        if template.bits.to_target() != Ok(template.target) {
            let (bits, target) = (template.bits.to_string(), template.target.to_string());
            return Err(TemplateError::TargetMismatch { bits, target });
        }
        let extra = [tag, &[0; EXTRA_NONCE_SIZE]].concat();
        let reward = Output { value: template.coinbasevalue, lock: payout };
        let commitment = template.default_filter_commitment.map(|lock| Output { value: Amount::ZERO, lock });
        let outputs = std::iter::once(reward).chain(commitment).collect();
        let mut transactions = vec![Transaction::coinbase(template.height, &extra, outputs)];
        for (index, entry) in template.transactions.iter().enumerate() {
            let broken = |reason: String| TemplateError::BadTransaction { index, reason };
            let transaction: Transaction =
                encode::decode_hex(&entry.data, MAX_ENCODED_SIZE).map_err(|error| broken(error.to_string()))?;
            if transaction.wtxid() != entry.hash {
                return Err(broken(format!("its hash is {}, not {}", transaction.wtxid(), entry.hash)));
            }
            transactions.push(transaction);
        }
        let block = Block { header: template.header(MerkleRoot::ZERO), transactions };
        let (size, limit) = (block.encoded_size() as u64, template.sizelimit);
        if size > limit {
            return Err(TemplateError::TooLarge { size, limit });
        }
        // The memo is the last field of a transaction, and the extra nonce the last of the memo.
        let mut coinbase_prefix = encode::encode(&block.transactions[0]);
        coinbase_prefix.truncate(coinbase_prefix.len() - EXTRA_NONCE_SIZE);
        let leaves: Vec<Wtxid> = template.transactions.iter().map(|entry| entry.hash).collect();
        let work = CoinbaseWork {
            header: block.header.to_bytes(),
            version_mask: BIP_320_MASK,
            target: template.target.to_be_bytes(),
            coinbase_prefix,
            coinbase_suffix: Vec::new(),
            extra_nonce_size: EXTRA_NONCE_SIZE,
            branch: merkle::coinbase_branch(&leaves).iter().map(|node| node.to_bytes()).collect(),
        };
        Ok(BlockJob { work: Arc::new(work), transactions: block.transactions })
    }

    /// The block for a result of the engine; `None` if the result does not belong to this work.
    pub fn block(&self, found: &Found) -> Option<Block> {
        let coinbase = encode::decode(&self.work.coinbase(found.extra_nonce)?, MAX_ENCODED_SIZE).ok()?;
        let mut transactions = self.transactions.clone();
        *transactions.first_mut()? = coinbase;
        let block = Block { header: Header::from_bytes(&found.header_bytes), transactions };
        (block.merkle_root() == block.header.merkle_root).then_some(block)
    }
}

#[cfg(test)]
mod tests;
