//! One connection as a state machine: lines, work and time go in, and [`Session::poll_output`] says what comes out.

use std::collections::VecDeque;
use std::sync::Arc;

use serde_json::{Value, json};
use tally_primitives::block::Block;
use tally_primitives::hash::LockHash;
use tally_primitives::params::Params;
use tally_primitives::units::Timestamp;
use tally_stratum::message::{self, BadLine};
use tally_stratum::request::{ROLLABLE_VERSION_BITS, user_name};
use tally_stratum::{Configure, Difficulty, ExtraNonce, Message, Submit, call};
use tally_wire::limits::RateLimit;

use crate::stratum::constants::{
    AUTHORIZE_TIMEOUT_MS, BAD_BURST, BAD_REFILL_MS, EXPLAIN_MS, IDLE_TIMEOUT_MS, MAX_AGENT_CHARS, MAX_DIFFICULTY,
    MAX_JOBS, MAX_RATE_FACTOR, MIN_DIFFICULTY, RENEW_AFTER_SHARES, REQUEST_BURST, REQUEST_REFILL_MS, SHARES_PER_MINUTE,
    START_DIFFICULTY, SUBSCRIBE_TIMEOUT_MS,
};
use crate::stratum::job::{EXTRANONCE2_SIZE, Job, NoWork, Seat, Share, User, Work};

pub use crate::stratum::error::{DisconnectReason, Refusal, UserError};

#[derive(Debug)]
pub struct Session {
    settings: Arc<Settings>,
    seat: Seat,
    outputs: VecDeque<Output>,
    connected_at: Timestamp,
    last_line_at: Timestamp,
    last_share_at: Option<Timestamp>,
    /// The name of the miner's program; `None` until it subscribes.
    agent: Option<String>,
    user: Option<User>,
    /// Version bits that the miner may roll; none until it asks.
    version_mask: u32,
    vardiff: Vardiff,
    /// A share has changed the difficulty. The miner gets a new job after the share's answer.
    has_new_difficulty: bool,
    announced: Option<Difficulty>,
    work: Result<Arc<Work>, NoWork>,
    /// When the miner last heard why there is no work; `None` while there is some.
    explained_at: Option<Timestamp>,
    /// Jobs whose shares count, oldest first. All have the same parent.
    jobs: VecDeque<Job>,
    next_job: u32,
    requests: RateLimit,
    bad: RateLimit,
    bad_count: u64,
    meter: Meter,
    counts: Counts,
    ended: bool,
}

#[derive(Clone, Debug)]
pub struct Settings {
    pub params: Arc<Params>,
    /// Who is paid when a miner names no address; `None`: such miners are refused.
    pub payout: Option<LockHash>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Send this line, followed by a line break.
    Line(String),
    /// Submit this block to the node, and report the result to [`Session::handle_block_outcome`].
    Block(Arc<Block>),
    /// Close the connection, after the lines that came before are sent.
    Disconnect(DisconnectReason),
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    pub accepted: u64,
    pub stale: u64,
    /// Shares refused for another reason.
    pub rejected: u64,
    pub blocks: u64,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Status {
    /// Set once the miner is authorized; of several workers the first.
    pub user: Option<User>,
    pub agent: String,
    /// Set once the miner has work.
    pub difficulty: Option<Difficulty>,
    pub counts: Counts,
    /// Estimated from the shares of the last minutes.
    pub hashes_per_second: f64,
    pub connected_at: Timestamp,
    pub last_share_at: Option<Timestamp>,
}

/// Extensions of `mining.configure` that are answered. Further ones are ignored, so that the answer stays short.
const MAX_EXTENSIONS: usize = 16;
/// The part of an unknown method's name that is sent back.
const MAX_METHOD_CHARS: usize = 32;

impl Session {
    pub fn new(settings: Arc<Settings>, seat: Seat, now: Timestamp) -> Session {
        Session {
            settings,
            seat,
            outputs: VecDeque::new(),
            connected_at: now,
            last_line_at: now,
            last_share_at: None,
            agent: None,
            user: None,
            version_mask: 0,
            vardiff: Vardiff::new(now, START_DIFFICULTY),
            has_new_difficulty: false,
            announced: None,
            work: Err(NoWork::Starting),
            explained_at: None,
            jobs: VecDeque::new(),
            next_job: 1,
            requests: RateLimit::new(REQUEST_BURST, REQUEST_REFILL_MS),
            bad: RateLimit::new(BAD_BURST, BAD_REFILL_MS),
            bad_count: 0,
            meter: Meter::new(now),
            counts: Counts::default(),
            ended: false,
        }
    }

    /// The next thing to do. Call this after every other call, until it returns `None`.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Handles a line from the miner, given without its line break.
    pub fn handle_line(&mut self, now: Timestamp, line: &[u8]) {
        if self.ended {
            return;
        }
        self.last_line_at = now;
        if self.requests.take(1, now) == 0 {
            return self.end(DisconnectReason::TooManyRequests);
        }
        match Message::read(line) {
            // The node asks miners nothing, so there is no answer to wait for.
            Ok(Message::Answer { .. }) => {}
            Ok(Message::Call { id, method, params }) => self.handle_request(now, id.as_ref(), &method, &params),
            Err(BadLine { id, fault }) => self.refuse(now, id.as_ref(), false, &fault.into()),
        }
    }

    /// Replaces the work. Without any, the miner hears the reason.
    pub fn handle_work(&mut self, now: Timestamp, work: Result<Arc<Work>, NoWork>) {
        if self.work.is_err() && work.is_ok() {
            self.explained_at = None;
            // Without work the miner had nothing to send, so its silence does not count.
            self.last_line_at = now;
        }
        self.work = work;
        let are_jobs_good = match (self.jobs.back(), &self.work) {
            (Some(job), Ok(work)) => work.keeps(&job.work),
            _ => false,
        };
        if !are_jobs_good {
            self.jobs.clear();
        }
        self.send_job(now, !are_jobs_good);
    }

    pub fn handle_block_outcome(&mut self, accepted: bool) {
        self.counts.blocks += u64::from(accepted);
    }

    /// The latest time for the next [`Session::tick`]; `None` after the end.
    pub fn next_timeout(&self) -> Option<Timestamp> {
        if self.ended {
            return None;
        }
        if let Some((ready_by, _)) = self.opening_deadline() {
            return Some(ready_by);
        }
        if self.work.is_err() {
            let explained = self.explained_at.map(|at| at.saturating_add_millis(EXPLAIN_MS));
            return Some(explained.unwrap_or(self.connected_at));
        }
        let idle_at = self.last_line_at.saturating_add_millis(IDLE_TIMEOUT_MS);
        Some(if self.jobs.is_empty() { idle_at } else { idle_at.min(self.vardiff.due()) })
    }

    pub fn tick(&mut self, now: Timestamp) {
        if self.ended {
            return;
        }
        if let Some((ready_by, reason)) = self.opening_deadline() {
            if now >= ready_by {
                self.end(reason);
            }
            return;
        }
        if self.work.is_err() {
            return self.send_job(now, false);
        }
        if now.millis_since(self.last_line_at) >= IDLE_TIMEOUT_MS {
            return self.end(DisconnectReason::Idle);
        }
        if !self.jobs.is_empty() && self.vardiff.tick(now) {
            self.send_job(now, false);
        }
    }

    pub fn status(&self, now: Timestamp) -> Status {
        Status {
            user: self.user.clone(),
            agent: self.agent.clone().unwrap_or_default(),
            difficulty: self.announced,
            counts: self.counts,
            hashes_per_second: self.meter.rate(now),
            connected_at: self.connected_at,
            last_share_at: self.last_share_at,
        }
    }

    pub fn user(&self) -> Option<&User> {
        self.user.as_ref()
    }

    /// When the connection ends if the miner does not log in, and for which reason. `None` once it is ready for work.
    fn opening_deadline(&self) -> Option<(Timestamp, DisconnectReason)> {
        let (millis, reason) = match (&self.agent, &self.user) {
            (None, _) => (SUBSCRIBE_TIMEOUT_MS, DisconnectReason::NotSubscribed),
            (Some(_), None) => (AUTHORIZE_TIMEOUT_MS, DisconnectReason::NotAuthorized),
            (Some(_), Some(_)) => return None,
        };
        Some((self.connected_at.saturating_add_millis(millis), reason))
    }

    /// That of [`Vardiff`], but no more than a block's, lest the miner leave out blocks (unless they come as a flood).
    fn wanted_difficulty(&self, work: &Work) -> Difficulty {
        let wanted = self.vardiff.difficulty();
        wanted.min(work.difficulty).max(wanted.scaled(MAX_RATE_FACTOR.recip()))
    }

    fn is_difficulty_outdated(&self) -> bool {
        let wanted = self.work.as_ref().ok().map(|work| self.wanted_difficulty(work));
        self.announced.is_some() && wanted.is_some() && wanted != self.announced
    }

    fn send_job(&mut self, now: Timestamp, clean: bool) {
        let Some(payout) = self.user.as_ref().map(|user| user.payout.lock) else {
            return;
        };
        if self.agent.is_none() || self.ended {
            return;
        }
        let work = match self.work.clone() {
            Ok(work) => work,
            Err(reason) => return self.explain(now, reason),
        };
        let difficulty = self.wanted_difficulty(&work);
        let job = Job::new(self.next_job, work, payout, &self.seat, difficulty);
        self.next_job = self.next_job.wrapping_add(1);
        if self.announced != Some(difficulty) {
            if self.announced.is_none() {
                self.vardiff.start(now);
            }
            self.announced = Some(difficulty);
            self.send(call::set_difficulty(difficulty));
        }
        self.send(job.notify(clean).to_line());
        self.jobs.push_back(job);
        if self.jobs.len() > MAX_JOBS {
            self.jobs.pop_front();
        }
    }

    /// Tells the miner why there is no work, again and again: a miner that hears nothing hangs up.
    fn explain(&mut self, now: Timestamp, reason: NoWork) {
        if self.explained_at.is_none_or(|at| now.millis_since(at) >= EXPLAIN_MS) {
            self.explained_at = Some(now);
            self.send(call::show_message(&reason.to_string()));
        }
    }

    fn send(&mut self, line: String) {
        self.outputs.push_back(Output::Line(line));
    }

    /// Answers with a refusal. Ends the connection after too many, unless there were more good shares.
    fn refuse(&mut self, now: Timestamp, id: Option<&Value>, is_yes_or_no: bool, refusal: &Refusal) {
        if let Some(id) = id {
            self.send(message::refusal(id, is_yes_or_no, &refusal.to_reply()));
        }
        if refusal.is_harmless() {
            return;
        }
        self.bad_count += 1;
        if self.bad.take(1, now) == 0 && self.bad_count > self.counts.accepted {
            self.end(DisconnectReason::TooManyBad);
        }
    }

    fn end(&mut self, reason: DisconnectReason) {
        if !self.ended {
            self.ended = true;
            self.outputs.push_back(Output::Disconnect(reason));
        }
    }

    /// Answers or refuses a request; a notification (without an id) gets neither.
    pub(super) fn handle_request(&mut self, now: Timestamp, id: Option<&Value>, method: &str, params: &[Value]) {
        let result = match method {
            "mining.subscribe" => Ok(self.subscribe(params)),
            "mining.authorize" => self.authorize(params),
            "mining.configure" => self.configure(params),
            "mining.submit" => self.submit(now, params),
            "mining.suggest_difficulty" => self.suggest_difficulty(now, params),
            // A connection's extranonce1 never changes, so there is nothing to report later.
            "mining.extranonce.subscribe" => Ok(Value::Bool(true)),
            _ => Err(Refusal::UnknownMethod { method: method.chars().take(MAX_METHOD_CHARS).collect() }),
        };
        match result {
            Ok(result) => {
                if let Some(id) = id {
                    self.send(message::answer(id, &result));
                }
                self.after_answer(now, method);
            }
            Err(refusal) => {
                let is_yes_or_no = matches!(method, "mining.submit" | "mining.authorize");
                self.refuse(now, id, is_yes_or_no, &refusal);
            }
        }
    }

    /// What follows an answer: the first job, or one of another difficulty.
    fn after_answer(&mut self, now: Timestamp, method: &str) {
        match method {
            "mining.subscribe" | "mining.authorize" if self.jobs.is_empty() => self.send_job(now, true),
            "mining.suggest_difficulty" if self.is_difficulty_outdated() => self.send_job(now, false),
            "mining.submit" => self.after_share(now),
            _ => {}
        }
    }

    /// Answers with the connection's extranonce1. That of an earlier session is never resumed.
    fn subscribe(&mut self, params: &[Value]) -> Value {
        let agent = params.first().and_then(Value::as_str).unwrap_or_default();
        let is_plain = |c: &char| c.is_ascii_graphic() || *c == ' ';
        self.agent = Some(agent.chars().filter(is_plain).take(MAX_AGENT_CHARS).collect());
        ExtraNonce { prefix: self.seat.extranonce1.to_vec(), size: EXTRANONCE2_SIZE }.to_subscription()
    }

    fn authorize(&mut self, params: &[Value]) -> Result<Value, Refusal> {
        match self.read_user(user_name(params)?) {
            Ok(user) => {
                self.user.get_or_insert(user);
                Ok(json!(true))
            }
            Err(reason) => {
                // Many miners show this message, but not the reason of a refusal.
                self.send(call::show_message(&reason));
                Err(Refusal::Unauthorized { reason })
            }
        }
    }

    /// Reads a user name, or returns why it is refused. All workers of a connection have one address.
    pub(super) fn read_user(&self, name: &str) -> Result<User, String> {
        let user = User::parse(name, &self.settings.params, self.settings.payout).map_err(|error| error.to_string())?;
        match &self.user {
            Some(first) if first.payout != user.payout => {
                Err(format!("this connection mines for {}; open another one for another address", first.payout))
            }
            _ => Ok(user),
        }
    }

    fn suggest_difficulty(&mut self, now: Timestamp, params: &[Value]) -> Result<Value, Refusal> {
        self.vardiff.suggest(now, Difficulty::read(params)?);
        Ok(json!(true))
    }

    /// Agrees on the version bits that the miner may roll: those that it asks for and that are free. The miner may have
    /// wanted more of them. It sees that in the answer, and can work with fewer (BIP 310).
    fn configure(&mut self, params: &[Value]) -> Result<Value, Refusal> {
        let mut wanted = Configure::read(params)?;
        wanted.extensions.truncate(MAX_EXTENSIONS);
        if wanted.wants_version_rolling() {
            self.version_mask = wanted.version_mask.unwrap_or(u32::MAX) & ROLLABLE_VERSION_BITS;
        }
        Ok(wanted.answer(self.version_mask))
    }

    pub(super) fn submit(&mut self, now: Timestamp, params: &[Value]) -> Result<Value, Refusal> {
        let result = self.check_share(now, params);
        match &result {
            Ok(()) => self.counts.accepted += 1,
            Err(Refusal::StaleJob) => self.counts.stale += 1,
            Err(_) => self.counts.rejected += 1,
        }
        result.map(|()| Value::Bool(true))
    }

    fn check_share(&mut self, now: Timestamp, params: &[Value]) -> Result<(), Refusal> {
        if self.agent.is_none() {
            return Err(Refusal::NotSubscribed);
        }
        let Some(user) = &self.user else {
            return Err(Refusal::Unauthorized { reason: "authorize first".to_owned() });
        };
        let submit = Submit::read(params)?;
        if submit.user != user.name {
            // Another worker of the same address.
            self.read_user(&submit.user).map_err(|reason| Refusal::Unauthorized { reason })?;
        }
        let number = self.job_number(&submit.job)?;
        let (version_bits, version_mask) = (submit.version_bits.unwrap_or(0), self.version_mask);
        if version_bits & !version_mask != 0 {
            let what = format!("version bits {version_bits:08x} are not within the mask {version_mask:08x}");
            return Err(Refusal::bad(what));
        }
        let wrong_size = |_| Refusal::bad(format!("extranonce2 does not have {EXTRANONCE2_SIZE} bytes"));
        let job = self.jobs.iter_mut().find(|job| job.number == number).ok_or(Refusal::StaleJob)?;
        let share = Share {
            extranonce2: submit.extranonce2.try_into().map_err(wrong_size)?,
            time: submit.time,
            nonce: submit.nonce,
            version: job.work.template.version & !version_mask | version_bits,
        };
        // Somebody may have set the clock since the job was made, so the newest work has the right one.
        let clock = self.work.as_ref().map_err(|_| Refusal::StaleJob)?.template.clock;
        let good = job.check_share(&share, clock.date(now))?;
        self.meter.add(now, good.credit);
        self.last_share_at = Some(now);
        self.outputs.extend(good.block.map(Output::Block));
        self.has_new_difficulty |= self.vardiff.add(now, good.credit);
        Ok(())
    }

    /// Reads a job's name. A job that this connection got but no longer has is stale, which is nobody's fault.
    fn job_number(&self, name: &str) -> Result<u32, Refusal> {
        let number = u32::from_str_radix(name, 16).map_err(|_| Refusal::UnknownJob)?;
        if (1..self.next_job).contains(&number) { Ok(number) } else { Err(Refusal::UnknownJob) }
    }

    /// After a good share: a job of another difficulty, or a new one before the present one is full.
    pub(super) fn after_share(&mut self, now: Timestamp) {
        let is_filling = self.jobs.back().is_some_and(|job| job.shares.len() >= RENEW_AFTER_SHARES);
        if std::mem::take(&mut self.has_new_difficulty) || is_filling {
            self.send_job(now, false);
        }
    }
}

/// Variable difficulty: fast miners get harder shares, so that each miner sends about [`SHARES_PER_MINUTE`].
///
/// The rate is measured over a window, which ends after [`WINDOW_MS`] or [`ENOUGH_SHARES`], so a miner that is far too
/// fast is slowed down within moments. Difficulties are powers of two. A new one is chosen only if the measured rate is
/// off by more than a factor of 2.2: with about 40 shares in a window, that seldom happens by chance.
#[derive(Clone, Debug)]
pub struct Vardiff {
    difficulty: Difficulty,
    window_start: Timestamp,
    shares: u32,
    /// Sum of the difficulties of the window's shares.
    work: f64,
}

const WINDOW_MS: u64 = 120_000;
const ENOUGH_SHARES: u32 = 60;
/// The difficulty stays while the measured one is within this factor of it.
const TOLERANCE: f64 = 2.2;
/// The difficulty never falls below this fraction in one step: a window with hardly any shares says little.
const STEEPEST_FALL: f64 = 1.0 / 16.0;

impl Vardiff {
    pub fn new(now: Timestamp, difficulty: Difficulty) -> Vardiff {
        Vardiff { difficulty, window_start: now, shares: 0, work: 0.0 }
    }

    pub fn difficulty(&self) -> Difficulty {
        self.difficulty
    }

    /// Follows the miner's own suggestion, until its rate shows otherwise.
    pub fn suggest(&mut self, now: Timestamp, difficulty: Difficulty) {
        *self = Vardiff::new(now, difficulty.clamped(MIN_DIFFICULTY, MAX_DIFFICULTY));
    }

    /// Starts measuring: the miner has work from now on.
    pub fn start(&mut self, now: Timestamp) {
        *self = Vardiff::new(now, self.difficulty);
    }

    /// Counts a share of this difficulty. Returns true if the miner's difficulty changes.
    pub fn add(&mut self, now: Timestamp, difficulty: Difficulty) -> bool {
        self.shares += 1;
        self.work += difficulty.get();
        self.shares >= ENOUGH_SHARES && self.close(now)
    }

    pub fn due(&self) -> Timestamp {
        self.window_start.saturating_add_millis(WINDOW_MS)
    }

    /// Ends the window if its time is over. Returns true if the miner's difficulty changes.
    pub fn tick(&mut self, now: Timestamp) -> bool {
        self.due() <= now && self.close(now)
    }

    fn close(&mut self, now: Timestamp) -> bool {
        let elapsed_ms = now.millis_since(self.window_start).max(1);
        let interval_ms = 60_000 / SHARES_PER_MINUTE;
        // The difficulty at which one share would have come in each interval.
        let measured = self.work * interval_ms as f64 / elapsed_ms as f64;
        let ratio = (measured / self.difficulty.get()).max(STEEPEST_FALL);
        let old = self.difficulty;
        if !(TOLERANCE.recip()..=TOLERANCE).contains(&ratio) {
            self.difficulty = old.scaled(ratio).rounded().clamped(MIN_DIFFICULTY, MAX_DIFFICULTY);
        }
        self.start(now);
        self.difficulty != old
    }
}

/// A miner's hash rate, estimated from its shares: each counts for the hashes that it takes on average.
#[derive(Clone, Debug)]
pub(crate) struct Meter {
    started: Timestamp,
    /// (number of a piece, hashes in it), oldest first.
    pieces: VecDeque<(u64, f64)>,
}

/// Hashes are summed up in pieces of 15 seconds.
const PIECE_MS: u64 = 15_000;
/// The pieces that count: five minutes. A miner on target sends 100 shares in that time, which gives an error of 10 %.
const PIECES: u64 = 20;

impl Meter {
    pub fn new(now: Timestamp) -> Meter {
        Meter { started: now, pieces: VecDeque::new() }
    }

    pub fn add(&mut self, now: Timestamp, difficulty: Difficulty) {
        let piece = self.piece(now);
        match self.pieces.back_mut() {
            Some((last, hashes)) if *last == piece => *hashes += difficulty.hashes(),
            _ => self.pieces.push_back((piece, difficulty.hashes())),
        }
        while self.pieces.len() as u64 > PIECES {
            self.pieces.pop_front();
        }
    }

    /// Hashes per second over the last five minutes, or since the start.
    pub fn rate(&self, now: Timestamp) -> f64 {
        let piece = self.piece(now);
        let counts = |number: &u64| number.saturating_add(PIECES) > piece;
        let hashes = self.pieces.iter().filter(|(number, _)| counts(number)).fold(0.0, |sum, (_, hashes)| sum + hashes);
        let elapsed_ms = now.millis_since(self.started);
        let into_piece_ms = elapsed_ms % PIECE_MS;
        let span_ms = elapsed_ms.min((PIECES - 1) * PIECE_MS + into_piece_ms).max(1_000);
        hashes * 1_000.0 / span_ms as f64
    }

    fn piece(&self, now: Timestamp) -> u64 {
        now.millis_since(self.started) / PIECE_MS
    }
}

#[cfg(test)]
mod tests;
