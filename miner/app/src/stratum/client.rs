//! One connection to a server, as a state machine: lines and shares go in, lines and events come out. `now` is the time
//! since a moment that the caller chooses.
//!
//! Some servers refuse `mining.configure` (BIP 310), others never answer it. The client does not wait for that.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value, json};
use tally_kernels::{CoinbaseWork, Found, Job, Report, Work};
use tally_primitives::block::Header;
use tally_primitives::hash::{BlockHash, MerkleRoot};
use tally_stratum::request::ROLLABLE_VERSION_BITS;
use tally_stratum::{
    Call, Configure, Difficulty, ErrorCode, ErrorReply, ExtraNonce, Malformed, Message, Notify, Submit, message,
};

use crate::source::{Offer, Purpose, Submission};

/// The longest login, from the connection to the answer to `mining.authorize`.
pub const HANDSHAKE_MAX: Duration = Duration::from_secs(30);

/// How long a server may have no work before the miner tries the next one.
pub const WORK_MAX: Duration = Duration::from_secs(60);

/// How long a server may be silent before it counts as gone. Servers send a new job about every minute.
pub const SILENCE_MAX: Duration = Duration::from_secs(300);

/// How long a share may be unanswered before the server counts as gone.
pub const ANSWER_MAX: Duration = Duration::from_secs(60);

/// Lines that may make no sense. One may be an extension of this server's own, many are another protocol.
pub const MALFORMED_MAX: u32 = 16;

const AGENT: &str = concat!("tally-miner/", env!("CARGO_PKG_VERSION"));

/// The version bits wanted at least: with two, the kernels do part of the work once for four versions.
const VERSION_BITS_WANTED: u64 = 2;

const JOBS_KEPT: usize = 8;

/// Shares that may wait for an answer: with a round trip of 100 ms, 2,560 a second. More need a higher difficulty.
const SHARES_UNANSWERED_MAX: usize = 256;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Login {
    /// The server's host. The client follows a `client.reconnect` only to the same one.
    pub host: String,
    pub user: String,
    pub password: String,
    /// Send only what every server knows: some hang up on `mining.configure` or `mining.extranonce.subscribe`.
    pub is_plain: bool,
    /// Whether there are other servers, which may have work when this one has none.
    pub has_others: bool,
}

#[derive(Debug)]
pub enum Output {
    /// Send this line, followed by a line break.
    Line(String),
    /// The server has accepted the login.
    Ready,
    Work(Offer),
    Answered(Submission),
    Notice(String),
    /// Close the connection. Nothing follows.
    Over(Ending),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    Refused {
        reason: String,
    },
    /// The connection has failed, or the server does not do its part.
    Broken {
        reason: String,
    },
    /// The server accepted the login but has no work, and others may have some.
    NoWork,
    /// The server asked the miner to connect again.
    Reconnect {
        /// Another port of the same host.
        port: Option<u16>,
        wait: Duration,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fate {
    /// It was sent. The answer comes as [`Output::Answered`].
    Sent,
    Stale,
    /// Too many shares wait for an answer already.
    Dropped,
}

#[derive(Debug)]
pub struct Client {
    login: Login,
    next_id: u64,
    requests: BTreeMap<u64, Request>,
    /// Shares that wait for an answer, by the number of the request.
    shares: BTreeMap<u64, SentShare>,
    extra_nonce: Option<ExtraNonce>,
    difficulty: Difficulty,
    /// The version bits that may be changed; `None` until the server agrees to the extension.
    mask: Option<u32>,
    is_authorized: bool,
    /// The server has replaced the extra nonce, so the next job makes all earlier ones worthless.
    drops_jobs_next: bool,
    current: Option<CurrentJob>,
    jobs: VecDeque<ShareJob>,
    next_job: u64,
    connected_at: Duration,
    last_line_at: Duration,
    malformed: u32,
    is_over: bool,
    outputs: VecDeque<Output>,
}

/// A request of the login, which waits for its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Request {
    Configure,
    Subscribe,
    Authorize,
    ExtraNonceSubscribe,
}

#[derive(Debug)]
struct SentShare {
    hash: BlockHash,
    purpose: Purpose,
    is_block: bool,
    at: Duration,
}

/// The present job, with the difficulty and extra nonce that were in force when it came.
#[derive(Clone, Debug)]
struct CurrentJob {
    notify: Arc<Notify>,
    difficulty: Difficulty,
    /// Missing while the server has not answered `mining.subscribe`.
    extra_nonce: Option<ExtraNonce>,
}

impl Client {
    /// Begins the login on a new connection. Its jobs get numbers from `first_job` on.
    pub fn new(login: Login, first_job: u64, now: Duration) -> Client {
        let mut client = Client {
            login,
            next_id: 1,
            requests: BTreeMap::new(),
            shares: BTreeMap::new(),
            extra_nonce: None,
            difficulty: Difficulty::ONE,
            mask: None,
            is_authorized: false,
            drops_jobs_next: false,
            current: None,
            jobs: VecDeque::new(),
            next_job: first_job,
            connected_at: now,
            last_line_at: now,
            malformed: 0,
            is_over: false,
            outputs: VecDeque::new(),
        };
        if !client.login.is_plain {
            let wanted = Configure {
                extensions: vec!["version-rolling".to_owned(), "subscribe-extranonce".to_owned()],
                version_mask: Some(ROLLABLE_VERSION_BITS),
                min_version_bits: Some(VERSION_BITS_WANTED),
            };
            client.ask(Request::Configure, "mining.configure", &wanted.params());
        }
        client.ask(Request::Subscribe, "mining.subscribe", &json!([AGENT]));
        client
    }

    /// The next thing to do. Call this after every other call, until it returns `None`.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// The latest time for the next [`handle_timeout`](Client::handle_timeout).
    pub fn next_timeout(&self) -> Duration {
        let handshake = if self.is_authorized { Duration::MAX } else { self.connected_at + HANDSHAKE_MAX };
        let answer = self.oldest_share().map_or(Duration::MAX, |sent| sent + ANSWER_MAX);
        (self.last_line_at + SILENCE_MAX).min(handshake).min(answer).min(self.work_deadline())
    }

    fn work_deadline(&self) -> Duration {
        if self.login.has_others && self.current.is_none() { self.connected_at + WORK_MAX } else { Duration::MAX }
    }

    pub fn handle_timeout(&mut self, now: Duration) {
        if now < self.next_timeout() {
            return;
        }
        if self.is_authorized && now >= self.work_deadline() {
            return self.end(Ending::NoWork);
        }
        let reason = if !self.is_authorized {
            format!("it has not accepted the login within {} seconds", HANDSHAKE_MAX.as_secs())
        } else if self.oldest_share().is_some_and(|sent| now >= sent + ANSWER_MAX) {
            format!("it has not answered a share for {} seconds", ANSWER_MAX.as_secs())
        } else {
            format!("it has sent nothing for {} seconds", SILENCE_MAX.as_secs())
        };
        self.end(Ending::Broken { reason });
    }

    /// Handles a line from the server, given without its line break.
    pub fn handle_line(&mut self, line: &[u8], now: Duration) {
        if self.is_over || line.iter().all(u8::is_ascii_whitespace) {
            return;
        }
        self.last_line_at = now;
        let handled = match Message::read(line) {
            Ok(Message::Call { id, method, params }) => {
                Call::read(&method, &params).map(|call| self.handle_call(id.as_ref(), call))
            }
            Ok(Message::Answer { id: Some(id), result }) => {
                self.handle_answer(id, result);
                Ok(())
            }
            Ok(Message::Answer { id: None, .. }) => {
                Err(Malformed::NotRequest { reason: "it answers nothing that was asked" })
            }
            Err(bad) => Err(bad.fault),
        };
        if let Err(fault) = handled {
            self.handle_bad_line(&fault);
        }
    }

    /// The number for the first job of the next connection.
    pub fn next_job(&self) -> u64 {
        self.next_job
    }

    /// Shares that still wait for an answer. Once the connection is gone, it never comes.
    pub fn unanswered(&self) -> u64 {
        self.shares.len() as u64
    }

    fn request(&mut self, method: &str, params: &Value) -> u64 {
        let id = self.next_id;
        self.next_id += 1;
        self.outputs.push_back(Output::Line(message::request(id, method, params)));
        id
    }

    fn ask(&mut self, request: Request, method: &str, params: &Value) {
        let id = self.request(method, params);
        self.requests.insert(id, request);
    }

    fn end(&mut self, ending: Ending) {
        if !self.is_over {
            self.is_over = true;
            self.outputs.push_back(Output::Over(ending));
        }
    }

    fn handle_bad_line(&mut self, fault: &Malformed) {
        self.malformed += 1;
        if self.malformed > MALFORMED_MAX {
            self.end(Ending::Broken { reason: format!("it does not speak Stratum: {fault}") });
        } else if self.malformed == 1 {
            self.outputs.push_back(Output::Notice(format!("the server has sent a line that makes no sense: {fault}")));
        }
    }

    fn handle_call(&mut self, id: Option<&Value>, call: Call) {
        match call {
            Call::Notify(notify) => self.notified(notify),
            Call::SetDifficulty(difficulty) => self.difficulty = difficulty,
            Call::SetExtraNonce(extra_nonce) => {
                self.drops_jobs_next |= self.extra_nonce.as_ref() != Some(&extra_nonce);
                self.extra_nonce = Some(extra_nonce);
            }
            Call::SetVersionMask(mask) => {
                // Only servers that have agreed to version rolling read the version bits of a share.
                if self.mask.is_some() {
                    self.set_mask(mask);
                }
            }
            Call::Reconnect { host, port, wait_seconds } => self.handle_reconnect(host, port, wait_seconds),
            Call::ShowMessage(text) => self.outputs.push_back(Output::Notice(format!("the server says: {text}"))),
            Call::GetVersion => self.reply(id, |id| message::answer(id, &json!(AGENT))),
            Call::Ping => self.reply(id, |id| message::answer(id, &json!("pong"))),
            Call::Unknown => {
                let error = ErrorReply::new(ErrorCode::UnknownMethod, "unknown method");
                self.reply(id, |id| message::refusal(id, false, &error));
            }
        }
    }

    /// Answers a server's request; a notification gets no answer.
    fn reply(&mut self, id: Option<&Value>, line: impl Fn(&Value) -> String) {
        self.outputs.extend(id.map(|id| Output::Line(line(id))));
    }

    /// Never follows the server to another host: whoever can write into this connection could redirect the miner.
    fn handle_reconnect(&mut self, host: Option<String>, port: Option<u16>, wait_seconds: u64) {
        match host {
            Some(host) if !host.eq_ignore_ascii_case(&self.login.host) => {
                let text = format!("the server sends us to another host, {host}: not followed");
                self.outputs.push_back(Output::Notice(text));
            }
            _ => self.end(Ending::Reconnect { port, wait: Duration::from_secs(wait_seconds) }),
        }
    }

    fn handle_answer(&mut self, id: u64, result: Result<Value, ErrorReply>) {
        let Some(request) = self.requests.remove(&id) else {
            return self.share_answered(id, result);
        };
        match (request, result) {
            (Request::Configure, Ok(result)) => {
                if let Some(mask) = Configure::agreed_mask(&result) {
                    self.set_mask(mask);
                }
            }
            (Request::Subscribe, Ok(result)) => match ExtraNonce::from_subscription(&result) {
                Ok(extra_nonce) => self.subscribed(extra_nonce),
                Err(error) => self
                    .end(Ending::Broken { reason: format!("its answer to mining.subscribe makes no sense: {error}") }),
            },
            (Request::Subscribe, Err(refusal)) => {
                self.end(Ending::Broken { reason: format!("it refuses mining.subscribe: {}", refusal.reason()) });
            }
            (Request::Authorize, Ok(Value::Bool(true))) => self.authorized(),
            (Request::Authorize, result) => {
                let reason = result.err().map_or_else(|| "it gives no reason".to_owned(), |refusal| refusal.reason());
                self.end(Ending::Refused { reason });
            }
            // The miner works without these extensions too.
            (Request::Configure, Err(_)) | (Request::ExtraNonceSubscribe, _) => {}
        }
    }

    fn subscribed(&mut self, extra_nonce: ExtraNonce) {
        // Some servers send the first job before this answer. The engine gets it once the server has accepted the login.
        if let Some(job) = &mut self.current {
            job.extra_nonce.get_or_insert_with(|| extra_nonce.clone());
        }
        // The server may have replaced it before its own answer.
        self.extra_nonce.get_or_insert(extra_nonce);
        let params = json!([self.login.user, self.login.password]);
        self.ask(Request::Authorize, "mining.authorize", &params);
        if !self.login.is_plain {
            self.ask(Request::ExtraNonceSubscribe, "mining.extranonce.subscribe", &json!([]));
        }
    }

    fn authorized(&mut self) {
        self.is_authorized = true;
        self.outputs.push_back(Output::Ready);
        // Many servers send the first job before this answer.
        self.offer(true);
    }
}

/// From the server's jobs to the engine's.
impl Client {
    fn set_mask(&mut self, mask: u32) {
        let mask = mask & ROLLABLE_VERSION_BITS;
        if self.mask.replace(mask) != Some(mask) {
            // A new mask applies to the present job too.
            self.offer(false);
        }
    }

    fn notified(&mut self, notify: Notify) {
        if std::mem::take(&mut self.drops_jobs_next) {
            self.jobs.clear();
        }
        let clean = notify.clean;
        if clean {
            self.jobs.iter_mut().for_each(|job| job.is_cleaned = true);
        }
        let (difficulty, extra_nonce) = (self.difficulty, self.extra_nonce.clone());
        self.current = Some(CurrentJob { notify: Arc::new(notify), difficulty, extra_nonce });
        self.offer(clean);
    }

    /// Gives the present job to the engine, if there is one and the server has accepted the login.
    fn offer(&mut self, clean: bool) {
        let Some(current) = self.current.as_ref().filter(|_| self.is_authorized) else { return };
        let CurrentJob { notify, difficulty, extra_nonce: Some(extra_nonce) } = current else { return };
        let number = self.next_job;
        self.next_job += 1;
        let work = Arc::new(ShareWork::new(notify, extra_nonce, number, *difficulty, self.mask.unwrap_or(0)));
        let offer = Offer {
            job: Job { id: number, report: Report::Every, work: Arc::<ShareWork>::clone(&work) },
            prev_block: notify.prev_block,
            purpose: Purpose::Share { job: notify.job.clone(), difficulty: difficulty.get(), clean },
        };
        let (notify, difficulty) = (Arc::clone(notify), *difficulty);
        self.jobs.push_back(ShareJob { number, notify, difficulty, work, is_cleaned: false });
        if self.jobs.len() > JOBS_KEPT {
            self.jobs.pop_front();
        }
        self.outputs.push_back(Output::Work(offer));
    }
}

/// From what the engine finds to shares, and to their answers.
impl Client {
    /// Hands in a share.
    ///
    /// The server refuses shares of a job that it has cleaned, so they are not sent, except for a block on the present
    /// tip: some servers clean jobs without a new tip, and a block is worth the risk of one refusal.
    pub fn submit(&mut self, found: &Found, now: Duration) -> Fate {
        let Some(job) = self.jobs.iter().find(|job| job.number == found.job_id).filter(|_| !self.is_over) else {
            return Fate::Stale;
        };
        let is_block = job.is_block(found);
        let is_on_tip = self.current.as_ref().is_some_and(|current| current.notify.prev_block == job.notify.prev_block);
        if job.is_cleaned && !(is_block && is_on_tip) {
            return Fate::Stale;
        }
        if self.shares.len() >= SHARES_UNANSWERED_MAX {
            return Fate::Dropped;
        }
        let Some(share) = job.share(&self.login.user, found, self.mask) else {
            return Fate::Stale;
        };
        let Notify { job: name, clean, .. } = &*job.notify;
        let purpose = Purpose::Share { job: name.clone(), difficulty: job.difficulty.get(), clean: *clean };
        let id = self.request("mining.submit", &share.params());
        self.shares.insert(id, SentShare { hash: BlockHash::from_bytes(found.hash), purpose, is_block, at: now });
        Fate::Sent
    }

    /// When the share was sent that waits longest for its answer.
    fn oldest_share(&self) -> Option<Duration> {
        self.shares.first_key_value().map(|(_, share)| share.at)
    }

    /// Handles the answer to a share. An answer to nothing that we sent is ignored.
    fn share_answered(&mut self, id: u64, result: Result<Value, ErrorReply>) {
        let Some(SentShare { hash, purpose, is_block, .. }) = self.shares.remove(&id) else { return };
        let refusal = match result {
            Ok(Value::Bool(true)) => None,
            Ok(_) => Some(ErrorReply { code: None, text: String::new() }),
            Err(refusal) => Some(refusal),
        };
        let is_login_lost = refusal.as_ref().is_some_and(ErrorReply::is_login_lost);
        let is_stale = refusal.as_ref().is_some_and(ErrorReply::is_stale);
        let refusal = refusal.map(|refusal| refusal.reason());
        self.outputs.push_back(Output::Answered(Submission { hash, purpose, is_block, refusal, is_stale }));
        if is_login_lost {
            self.end(Ending::Broken { reason: "it no longer knows us".to_owned() });
        }
    }
}

/// How far the time may move ahead of the job's, in seconds. Networks accept two hours, servers less.
const TIME_ROLL_MAX: u32 = 600;

#[derive(Clone, Debug)]
pub struct ShareWork {
    inner: CoinbaseWork,
    time: u32,
    counter_bits: u32,
    /// What follows the counter in `extranonce2`.
    tail: Vec<u8>,
}

impl ShareWork {
    /// Work on a job, which the engine knows by `number`. The engine may change the version's bits within `mask`.
    pub fn new(notify: &Notify, extra: &ExtraNonce, number: u64, difficulty: Difficulty, mask: u32) -> ShareWork {
        let counter_size = extra.size.saturating_sub(1).min(8);
        let mut tail = vec![0; extra.size - counter_size];
        if let Some(last) = tail.last_mut() {
            *last = number.to_le_bytes()[0];
        }
        let Notify { version, prev_block, time, bits, .. } = *notify;
        let header = Header { version, prev_block, merkle_root: MerkleRoot::ZERO, time, bits, nonce: 0 };
        let inner = CoinbaseWork {
            header: header.to_bytes(),
            version_mask: mask,
            target: difficulty.target().to_be_bytes(),
            coinbase_prefix: [notify.coinbase_1.as_slice(), &extra.prefix].concat(),
            coinbase_suffix: [tail.as_slice(), &notify.coinbase_2].concat(),
            extra_nonce_size: counter_size,
            branch: notify.branch.iter().map(|node| *node.as_bytes()).collect(),
        };
        // At most 64.
        let counter_bits = u32::try_from(8 * counter_size).unwrap_or(64);
        ShareWork { inner, time, counter_bits, tail }
    }

    /// Splits the engine's extra nonce: the low bits are the counter, those above move the time on, in seconds.
    fn split(&self, extra_nonce: u64) -> (u64, u64) {
        let seconds = extra_nonce.checked_shr(self.counter_bits).unwrap_or(0);
        let counter_mask = 1_u64.checked_shl(self.counter_bits).map_or(u64::MAX, |next| next - 1);
        (extra_nonce & counter_mask, seconds)
    }

    pub fn extranonce2(&self, extra_nonce: u64) -> Vec<u8> {
        let (counter, _) = self.split(extra_nonce);
        let bytes = counter.to_le_bytes();
        [&bytes[..self.inner.extra_nonce_size], &self.tail].concat()
    }
}

impl Work for ShareWork {
    fn header(&self, extra_nonce: u64) -> Option<[u8; 80]> {
        let (counter, seconds) = self.split(extra_nonce);
        let seconds = u32::try_from(seconds).ok().filter(|seconds| *seconds <= TIME_ROLL_MAX)?;
        let time = self.time.checked_add(seconds)?;
        let mut header = self.inner.header(counter)?;
        header[68..72].copy_from_slice(&time.to_le_bytes());
        Some(header)
    }

    fn target(&self) -> [u8; 32] {
        self.inner.target()
    }

    fn version_mask(&self) -> u32 {
        self.inner.version_mask()
    }
}

/// A job whose shares may still count.
#[derive(Clone, Debug)]
pub struct ShareJob {
    pub number: u64,
    pub notify: Arc<Notify>,
    pub difficulty: Difficulty,
    pub work: Arc<ShareWork>,
    /// The server has said that shares of this job no longer count.
    pub is_cleaned: bool,
}

impl ShareJob {
    pub fn is_block(&self, found: &Found) -> bool {
        let target = self.notify.bits.to_target();
        target.is_ok_and(|target| target.is_met_by(&BlockHash::from_bytes(found.hash)))
    }

    /// What the engine found, as a share. `mask` has the version bits that the server reads (BIP 310). `None` if the
    /// version has other bits changed, because the server could not build the same header.
    pub fn share(&self, user: &str, found: &Found, mask: Option<u32>) -> Option<Submit> {
        let Header { version, time, nonce, .. } = Header::from_bytes(&found.header_bytes);
        if (version ^ self.notify.version) & !mask.unwrap_or(0) != 0 {
            return None;
        }
        Some(Submit {
            user: user.to_owned(),
            job: self.notify.job.clone(),
            extranonce2: self.work.extranonce2(found.extra_nonce),
            time,
            nonce,
            version_bits: mask.map(|mask| version & mask),
        })
    }
}

#[cfg(test)]
mod tests;
