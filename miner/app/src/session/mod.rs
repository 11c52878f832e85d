//! `miner run`: the function [`Miner::mine`] is the whole loop of a miner.
//!
//! A *result* is a header whose hash meets the target of its job. For a node it is a block. For a pool it is a share,
//! which meets an easier target and is only seldom a block too.
//!
//! | file | what |
//! |---|---|
//! | `inbox.rs` | the queue through which all other threads reach the loop |
//! | `results.rs` | submits results, and counts what became of them |
//! | `progress.rs` | reports events, the hash rate and the luck |

mod inbox;
mod progress;
mod results;

use std::time::{Duration, Instant};

use tally_kernels::{Engine, EngineConfig};

use self::inbox::Inbox;
pub use self::inbox::Stopper;
use self::progress::Progress;
use self::results::{Goal, Results};
use crate::error::MinerError;
use crate::report::{Numbers, Payee, Report};
use crate::source::{Event, WorkSource};

/// How long a miner that is asked to stop waits for the server's answers. One of its results may be a block.
const STOP_TIMEOUT: Duration = Duration::from_secs(3);

/// The parts that the loop connects.
struct Miner<'a> {
    /// Talks to the node or the pool.
    source: &'a dyn WorkSource,
    /// Hashes on all processors.
    engine: &'a Engine,
    inbox: Inbox,
    results: Results<'a>,
    progress: Progress<'a>,
    refresh: Timer,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    /// The engine gets every new job.
    Mining,
    /// The engine is idle, and the loop only waits for the answers to submitted results.
    Stopping {
        deadline: Instant,
    },
    Stopped,
}

impl Miner<'_> {
    /// Gets work, searches and submits, until the goal (`--blocks`, `--shares`) is reached, the user stops it, or the
    /// source fails for good.
    ///
    /// The engine's threads hash, and the source's threads talk to the server. This thread only passes jobs and results
    /// between them, so it can react at once.
    fn mine(&mut self) -> Result<(), MinerError> {
        let mut state = State::Mining;

        while state != State::Stopped {
            match self.inbox.next(self.timeout(state)) {
                // 1. Get work. The source has made a job of a node's block template or a pool's message. A new job comes
                // with each new tip, and from time to time with newer transactions and a newer time.
                Event::Work(offer) => {
                    let hashes_before = self.engine.hashes();

                    // 2. Search. The engine's threads change to this job, and try nonces on it. After a share they
                    // continue. After a block for a node they sleep, until the source brings the next job.
                    if state == State::Mining {
                        self.engine.set_job(Some(offer.job.clone()));
                    }

                    self.refresh.restart();
                    self.progress.new_work(offer, hashes_before);
                }

                // 3. Submit, without waiting for the answer, also if a newer job has come. If accepted and pending results
                // would reach the goal, this one is kept instead, and is submitted only if one of those fails.
                Event::Found(found) => self.results.submit(found),

                // 4. Count what became of it. The server accepted or refused it, the source did not send it, or a
                // pool's connection ended before the answer.
                Event::Answered(submission) => {
                    self.results.count_answer(&submission);
                    self.progress.answer(submission);
                }
                Event::Stale => self.results.count_stale(),
                Event::Dropped => self.results.count_dropped(),
                Event::Unanswered(count) => self.results.count_unanswered(count),

                // Hashes on outdated work are wasted, so the engine pauses. The source connects again by itself, or changes
                // to another server, and then brings a new job.
                Event::NoWork(reason) => {
                    self.engine.set_job(None);
                    self.progress.no_work(reason);
                }
                Event::Lost { url, reason } => {
                    self.engine.set_job(None);
                    self.progress.lost(url, reason);
                }
                Event::Connected(url) => self.progress.connected(url),
                Event::Notice(text) => self.progress.notice(text),

                // The first Ctrl-C ends the search, and waits a few seconds if answers are missing. The second does not wait.
                Event::Stop => state = self.stop(state),
                Event::Failed(error) => return Err(error),
                Event::Started | Event::Wake => {}
            }

            if self.is_finished(state) {
                state = State::Stopped;
            } else {
                self.do_what_is_due();
            }
        }

        Ok(())
    }

    fn stop(&mut self, state: State) -> State {
        self.engine.set_job(None);

        let pending = self.results.pending();
        if state != State::Mining || pending == 0 {
            return State::Stopped;
        }

        self.progress.stopping(pending);
        State::Stopping { deadline: Instant::now() + STOP_TIMEOUT }
    }

    fn is_finished(&self, state: State) -> bool {
        match state {
            _ if self.results.is_goal_reached() => true,
            State::Mining => false,
            State::Stopping { deadline } => self.results.pending() == 0 || Instant::now() >= deadline,
            State::Stopped => true,
        }
    }

    /// How long the loop may wait for an event before something is due.
    fn timeout(&self, state: State) -> Duration {
        let timeout = self.refresh.time_left().min(self.progress.time_to_status());

        match state {
            State::Stopping { deadline } => timeout.min(deadline.saturating_duration_since(Instant::now())),
            State::Mining | State::Stopped => timeout,
        }
    }

    /// Asks a node for a newer template if the job is old (a pool sends one by itself), and reports the status from time to time.
    fn do_what_is_due(&mut self) {
        if self.refresh.time_left().is_zero() {
            self.refresh.restart();
            self.source.refresh();
        }

        self.progress.update(self.counts());
    }

    fn counts(&self) -> Numbers {
        self.results.counts(self.inbox.dropped_shares())
    }
}

pub struct Settings {
    pub engine: EngineConfig,
    pub payee: Payee,
    /// Stop after this many accepted results: shares for a pool, blocks for a node.
    pub results: Option<u64>,
    /// Stop after this many accepted results that are blocks.
    pub blocks: Option<u64>,
    /// The longest time between requests for new work, which keep the time in the header up to date.
    pub refresh: Duration,
}

/// A session that does not run yet. Its inbox exists already, so that a signal handler can stop it.
pub struct Session {
    inbox: Inbox,
    settings: Settings,
}

impl Session {
    pub fn new(settings: Settings) -> Session {
        let finds_shares = matches!(settings.payee, Payee::User(_));
        Session { inbox: Inbox::new(finds_shares), settings }
    }

    pub fn stopper(&self) -> Stopper {
        self.inbox.stopper()
    }

    /// Starts the threads, mines, and reports a summary.
    pub fn run(self, source: &mut dyn WorkSource, report: &mut Report) -> Result<Numbers, MinerError> {
        let Session { inbox, settings } = self;

        let (engine, found) = Engine::start(settings.engine.clone())?;
        source.start(inbox.source_events())?;
        if wait_for_source(&inbox)? == State::Stopped {
            return Ok(Numbers::default());
        }

        let progress = Progress::start(report, &engine, settings.payee, settings.engine.limit_hashes_per_second);
        inbox.forward_results(found)?;

        let results = Results::new(source, Goal { results: settings.results, blocks: settings.blocks });
        let refresh = Timer::start(settings.refresh);
        let mut miner = Miner { source, engine: &engine, inbox, results, progress, refresh };
        let outcome = miner.mine();

        // Also after an error, since the miner may have earned something before.
        let summary = miner.progress.finish(miner.counts());
        outcome.map(|()| summary)
    }
}

/// Waits until the source has a server, or the user asks to stop.
fn wait_for_source(inbox: &Inbox) -> Result<State, MinerError> {
    loop {
        match inbox.next(Duration::MAX) {
            Event::Started => return Ok(State::Mining),
            Event::Stop => return Ok(State::Stopped),
            Event::Failed(error) => return Err(error),
            _ => {}
        }
    }
}

struct Timer {
    period: Duration,
    started: Instant,
}

impl Timer {
    fn start(period: Duration) -> Timer {
        Timer { period, started: Instant::now() }
    }

    fn restart(&mut self) {
        self.started = Instant::now();
    }

    fn time_left(&self) -> Duration {
        self.period.saturating_sub(self.started.elapsed())
    }
}
