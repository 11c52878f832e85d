//! A session passes work from a source to the engine, results back to the source, and every event to the report.
//!
//! All events come through one queue of limited length. While it is full, the source waits, and so a server that sends
//! too much is slowed down.

use std::io;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, SyncSender};
use std::time::{Duration, Instant};

use tally_kernels::{Engine, EngineConfig, Found};

use crate::error::MinerError;
use crate::report::{LAST_WORDS, Luck, Numbers, Payee, Report, ReportEvent};
use crate::source::{Event, Gate, Offer, Purpose, SourceEvents, Submission, WorkSource, spawn};

const EVENTS_WAITING_MAX: usize = 256;

const SHARES_WAITING_MAX: usize = 128;

/// How long a session waits for the last answers when it stops. It may have found a block.
const LAST_ANSWERS: Duration = Duration::from_secs(3);

pub struct Settings {
    pub engine: EngineConfig,
    pub payee: Payee,
    /// Stop after this many accepted results: shares for a pool, blocks for a node.
    pub results: Option<u64>,
    /// Stop after this many accepted shares that are blocks.
    pub blocks: Option<u64>,
    /// The longest time between requests for new work, which keep the time in the header up to date.
    pub refresh: Duration,
}

#[derive(Clone, Debug)]
pub struct Stopper {
    asked: Arc<AtomicU64>,
    session: SyncSender<Event>,
}

impl Stopper {
    /// Asks the session to stop. The first time it still waits for answers, the second time it stops at once.
    pub fn stop(&self) {
        self.asked.fetch_add(1, Ordering::Release);
        // This fails if the queue is full, and then the session is awake; or if the session has ended.
        let _ = self.session.try_send(Event::Wake);
    }
}

/// A session that does not run yet. Its queue exists already, so that a signal handler can stop it.
pub struct Session {
    stopper: Stopper,
    events: Receiver<Event>,
    settings: Settings,
}

impl Session {
    pub fn new(settings: Settings) -> Session {
        let (session, events) = mpsc::sync_channel(EVENTS_WAITING_MAX);
        Session { stopper: Stopper { asked: Arc::default(), session }, events, settings }
    }

    pub fn stopper(&self) -> Stopper {
        self.stopper.clone()
    }

    /// Mines until it is stopped, has found enough, or cannot write its report.
    pub fn run(self, source: &mut dyn WorkSource, report: &mut Report) -> Result<Numbers, MinerError> {
        let Session { stopper, events, settings } = self;
        let (engine, found) = Engine::start(settings.engine.clone())?;
        source.start(SourceEvents(stopper.session.clone()))?;
        if !has_begun(&events, &stopper.asked)? || report.say(&started(&engine, &settings)).is_err() {
            return Ok(Numbers::default());
        }
        let gate = matches!(settings.payee, Payee::User(_)).then(|| Gate::new(SHARES_WAITING_MAX));
        let overflow = Arc::default();
        let (for_thread, counter) = (gate.clone(), Arc::clone(&overflow));
        spawn("miner-forward", move || forward(&found, &stopper.session, for_thread.as_ref(), &counter))?;
        let mut running = Running {
            engine,
            source,
            report,
            settings: &settings,
            luck: Luck::default(),
            counted: Numbers::default(),
            started: Instant::now(),
            refreshed: Instant::now(),
            faults: 0,
            handed_in: 0,
            held_back: None,
            outage: None,
            stops_asked: stopper.asked,
            stops_seen: 0,
            stop_at: None,
            gate,
            overflow,
        };
        let ended = running.run(&events);
        let numbers = running.numbers();
        // If the output is closed, nobody can read a summary.
        if let Ok(ending) = ended {
            // This fails if the output was closed in the meantime.
            let _ = running.report.say(&ReportEvent::Ended(numbers));
            running.report.finish(LAST_WORDS);
            ending?;
        }
        Ok(numbers)
    }
}

/// Waits until the source has a server. Returns false if the session should stop before that.
fn has_begun(events: &Receiver<Event>, stops_asked: &AtomicU64) -> Result<bool, MinerError> {
    while stops_asked.load(Ordering::Acquire) == 0 {
        match events.recv() {
            Ok(Event::Started) => return Ok(true),
            Ok(Event::Failed(error)) => return Err(error),
            // The stopper wakes this loop.
            Ok(_) => {}
            Err(_) => return Ok(false),
        }
    }
    Ok(false)
}

fn started(engine: &Engine, settings: &Settings) -> ReportEvent {
    ReportEvent::Started {
        payee: settings.payee.clone(),
        threads: engine.threads(),
        kernel: engine.kernel().name(),
        limit: settings.engine.limit_hashes_per_second,
    }
}

/// Moves results from the engine into the session's queue. A block waits until there is room. Only shares have a gate:
/// they may come in masses, and the engine must not wait for them, so those that find no room are only counted.
fn forward(found: &Receiver<Found>, session: &SyncSender<Event>, gate: Option<&Gate>, overflow: &AtomicU64) {
    for result in found {
        if gate.is_some_and(|gate| !gate.enter()) {
            overflow.fetch_add(1, Ordering::Relaxed);
        } else if session.send(Event::Found(result)).is_err() {
            return;
        }
    }
}

struct Running<'a> {
    engine: Engine,
    source: &'a mut dyn WorkSource,
    report: &'a mut Report,
    settings: &'a Settings,
    luck: Luck,
    /// The fields that are counted here. `numbers` fills in the others.
    counted: Numbers,
    started: Instant,
    refreshed: Instant,
    faults: u64,
    /// Results that were handed in and not answered yet.
    handed_in: u64,
    /// A result that would be one too many if all of those are accepted.
    held_back: Option<Found>,
    /// The reason of the last outage, which is reported once.
    outage: Option<String>,
    /// How often the session was asked to stop, and how often it has reacted.
    stops_asked: Arc<AtomicU64>,
    stops_seen: u64,
    /// Set when the session is stopping: the latest time for the last answers.
    stop_at: Option<Instant>,
    /// Counts the shares in the queue.
    gate: Option<Gate>,
    /// Shares that found no room in the queue.
    overflow: Arc<AtomicU64>,
}

/// Whether the session continues after an event, or ends (with an error or without).
type Next = ControlFlow<Result<(), MinerError>>;

impl<'a> Running<'a> {
    /// The outer error means that the report could not be written.
    fn run(&mut self, events: &Receiver<Event>) -> io::Result<Result<(), MinerError>> {
        loop {
            let until_refresh = self.settings.refresh.saturating_sub(self.refreshed.elapsed());
            let until_stop = self.stop_at.map_or(Duration::MAX, |at| at.saturating_duration_since(Instant::now()));
            let wait = self.report.next_status(self.started.elapsed()).min(until_refresh).min(until_stop);
            let next = match events.recv_timeout(wait) {
                Ok(event) => self.handle(event)?,
                Err(RecvTimeoutError::Timeout) => ControlFlow::Continue(()),
                Err(RecvTimeoutError::Disconnected) => ControlFlow::Break(Ok(())),
            };
            if let ControlFlow::Break(ending) = next {
                return Ok(ending);
            }
            if let ControlFlow::Break(ending) = self.handle_stops()? {
                return Ok(ending);
            }
            if self.stop_at.is_some_and(|at| self.handed_in == 0 || Instant::now() >= at) {
                return Ok(Ok(()));
            }
            self.tick()?;
        }
    }

    fn handle(&mut self, event: Event) -> io::Result<Next> {
        match event {
            Event::Wake | Event::Started => {}
            Event::Found(found) => {
                self.gate.iter().for_each(Gate::leave);
                self.counted.found += 1;
                self.found(found);
            }
            Event::Failed(error) => return Ok(ControlFlow::Break(Err(error))),
            Event::Work(offer) => self.work(offer)?,
            Event::Submitted(submission) => return self.submitted(submission),
            Event::Stale => {
                self.counted.stale += 1;
                self.answered(1);
            }
            Event::Dropped => {
                self.counted.dropped += 1;
                self.answered(1);
            }
            Event::Unanswered(results) => {
                self.counted.unanswered += results;
                self.answered(results);
            }
            Event::Notice(text) => self.report.say(&ReportEvent::Notice { text })?,
            Event::Connected(url) => {
                self.outage = None;
                self.report.say(&ReportEvent::Connected { url })?;
            }
            Event::NoWork(reason) => {
                self.engine.set_job(None);
                self.report.say(&ReportEvent::NoWork { reason })?;
            }
            Event::Lost { url, reason } => {
                self.engine.set_job(None);
                if self.outage.replace(reason.clone()).as_ref() != Some(&reason) {
                    self.report.say(&ReportEvent::Lost { url, reason })?;
                }
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    fn handle_stops(&mut self) -> io::Result<Next> {
        while self.stops_seen < self.stops_asked.load(Ordering::Acquire) {
            self.stops_seen += 1;
            if let ControlFlow::Break(ending) = self.stop()? {
                return Ok(ControlFlow::Break(ending));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Stops hashing. Ends the session at once if no answer is missing, or if this is the second request.
    fn stop(&mut self) -> io::Result<Next> {
        self.engine.set_job(None);
        if self.handed_in == 0 || self.stop_at.is_some() {
            return Ok(ControlFlow::Break(Ok(())));
        }
        self.stop_at = Some(Instant::now() + LAST_ANSWERS);
        self.report.say(&ReportEvent::Stopping { handed_in: self.handed_in })?;
        Ok(ControlFlow::Continue(()))
    }

    fn work(&mut self, offer: Offer) -> io::Result<()> {
        let target = offer.job.work.target();
        self.luck.set_target(&target, self.engine.hashes());
        if let Purpose::Share { difficulty, .. } = &offer.purpose {
            self.counted.difficulty = Some(*difficulty);
        }
        if self.stop_at.is_none() {
            self.engine.set_job(Some(offer.job));
        }
        self.refreshed = Instant::now();
        let (prev_block, purpose) = (offer.prev_block, offer.purpose);
        self.report.say(&ReportEvent::Work { prev_block, purpose, target: hex::encode(target) })
    }

    /// Hands in a result, unless there may be enough already: no more may be accepted than were asked for.
    fn found(&mut self, found: Found) {
        if self.settings.results.is_some_and(|results| self.counted.accepted + self.handed_in >= results) {
            let replaced = self.held_back.replace(found);
            self.counted.dropped += u64::from(replaced.is_some());
        } else if self.source.submit(found) {
            self.handed_in += 1;
        } else {
            self.counted.dropped += 1;
        }
    }

    fn submitted(&mut self, submission: Submission) -> io::Result<Next> {
        let accepted = u64::from(submission.refusal.is_none());
        self.counted.accepted += accepted;
        if submission.is_stale {
            self.counted.stale += 1;
        } else {
            self.counted.rejected += 1 - accepted;
        }
        self.counted.blocks += accepted * u64::from(submission.is_block);
        self.report.say(&ReportEvent::Result(submission))?;
        let are_enough = |limit: Option<u64>, count: u64| limit.is_some_and(|limit| count >= limit);
        if are_enough(self.settings.results, self.counted.accepted)
            || are_enough(self.settings.blocks, self.counted.blocks)
        {
            return Ok(ControlFlow::Break(Ok(())));
        }
        self.answered(1);
        Ok(ControlFlow::Continue(()))
    }

    /// Results were answered or lost, so one that was held back may go.
    fn answered(&mut self, results: u64) {
        self.handed_in = self.handed_in.saturating_sub(results);
        if let Some(found) = self.held_back.take() {
            self.found(found);
        }
    }

    fn tick(&mut self) -> io::Result<()> {
        if self.refreshed.elapsed() >= self.settings.refresh {
            self.refreshed = Instant::now();
            self.source.refresh();
        }
        let faults = self.engine.faults();
        if faults > self.faults {
            self.faults = faults;
            self.report.say(&ReportEvent::Fault { kernel: self.engine.kernel().name(), faults })?;
        }
        let now = self.started.elapsed();
        if self.report.next_status(now).is_zero() {
            let numbers = self.numbers();
            self.report.status(&numbers, now)?;
        }
        Ok(())
    }

    fn numbers(&mut self) -> Numbers {
        let hashes = self.engine.hashes();
        let now = self.started.elapsed();
        let overflow = self.overflow.load(Ordering::Relaxed);
        Numbers {
            seconds: now.as_secs_f64(),
            hashes,
            hashes_per_second: self.luck.rate(hashes, now),
            expected: self.luck.expected(hashes),
            found: self.counted.found + overflow,
            dropped: self.counted.dropped + overflow,
            ..self.counted
        }
    }
}
