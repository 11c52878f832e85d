//! What the owner knows of the nodes: their processes, and what each was told. It follows from [`Report`]s alone.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_process::system::End;
use tally_process::tally::typed;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::topology::Link;

use super::desired::{Desired, DesiredNode, Rate};
use crate::network::Addresses;
use crate::nodes::Ending;

/// The pause before a crashed node is started again. It doubles with each failure in a row.
pub(super) const RESTART_DELAY: Duration = Duration::from_millis(500);
pub(super) const MAX_RESTART_DELAY: Duration = Duration::from_secs(10);

/// A node that has answered for this long has recovered from its earlier failures.
pub(super) const RECOVERED_AFTER: Duration = Duration::from_secs(10);

/// A node that hangs carries out its waiting calls when it continues, in any order. So a call that got no answer is
/// repeated until this many in a row were answered.
const REPEATS: u8 = 5;
pub(super) const REPEAT_EVERY: Duration = Duration::from_secs(1);

/// How long a link may be wrong. A node dials a lost peer again by itself, but with growing pauses. And a connection
/// that was being made when its link was cut still comes about.
pub(super) const MEND_AFTER: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Default)]
pub(crate) struct Observed {
    pub nodes: Vec<ObservedNode>,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct ObservedNode {
    pub process: Option<Process>,
    /// Its addresses, which stay known after its process has ended.
    pub addresses: Option<Addresses>,
    /// Where it should listen after its next start, because peers and wallets know them. `None` means free ports.
    pub next_addresses: Option<Addresses>,
    pub identity: Option<String>,
    /// Which of the desired restarts was last carried out.
    pub restarts: u32,
    /// After a crash, the earliest time for the next start.
    pub retry_at: Option<Instant>,
    /// Its crashes and failed starts in a row.
    failures: u32,
    /// Whether it has failed twice in a row, and has not answered since. A single failure may be bad luck.
    keeps_failing: bool,
    /// How it has last ended by itself, or has failed to start. A restart on request clears it.
    pub failure: Option<Ending>,
}

#[derive(Clone, Debug)]
pub(crate) struct Process {
    pub pid: u32,
    pub phase: Phase,
    ready_at: Option<Instant>,
    pub rate: Told<Rate>,
    pub ahead_seconds: Told<u32>,
    /// Whether it dials, for each address that it was ever told.
    pub dials: BTreeMap<String, Told<bool>>,
    /// The rate before the last pause, and the limit that the miner really had. The user may have set that by RPC.
    pub before_pause: Option<(Rate, f64)>,
    /// For each peer that it dials: since when the link has been connected although it is cut, or the reverse.
    pub wrong_since: BTreeMap<usize, Instant>,
    /// Whether calls are under way. There is one batch at a time, so they arrive in order.
    pub is_in_call: bool,
    /// Why the last calls got no answer.
    pub silence: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Phase {
    /// The process runs, and does not answer yet.
    Starting,
    /// It has written its addresses to `node.json`.
    Ready,
    /// It was told to end.
    Ending { how: End, since: Instant },
}

/// A value that a node was told.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Told<T> {
    pub value: T,
    repeats_left: u8,
    at: Instant,
}

impl<T: PartialEq> Told<T> {
    fn new(value: T, now: Instant) -> Told<T> {
        Told { value, repeats_left: 0, at: now }
    }

    /// Whether the node must be told this value now.
    pub fn needs(&self, wanted: &T, now: Instant) -> bool {
        self.value != *wanted || (self.is_in_doubt() && now >= self.at + REPEAT_EVERY)
    }

    pub fn is_in_doubt(&self) -> bool {
        self.repeats_left > 0
    }

    fn record(&mut self, value: T, is_answered: bool, now: Instant) {
        let repeats_left = if is_answered { self.repeats_left.saturating_sub(1) } else { REPEATS };
        *self = Told { value, repeats_left, at: now };
    }
}

/// An RPC call to a node.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Call {
    /// Asks for the miner's limit. Infinity means that it has none.
    AskLimit,
    /// Sets the miner's `limit`, which carries out the `rate`.
    SetLimit { limit: f64, rate: Rate },
    /// Moves the node's date ahead of the machine's clock.
    SetDate { ahead_seconds: u32 },
    /// Closes the connection, and makes the node forget the address.
    Disconnect { address: String },
    /// The node dials this address now, and again whenever the connection ends.
    Connect { address: String },
    /// Dials the address without the pause that failed attempts have built up.
    Redial { address: String },
}

/// Something that has happened to a node.
#[derive(Clone, Debug)]
pub(crate) enum Report {
    /// The owner has started it as it is desired now.
    Started { pid: u32 },
    /// Not even its process could be started.
    NotStarted(Ending),
    /// It answers at these addresses.
    Ready(Addresses),
    /// The owner has sent it a signal.
    ToldToEnd(End),
    /// Its process is gone.
    Ended(Ending),
    /// The owner has begun a batch of calls.
    Called,
    /// The `answer` is that to [`Call::AskLimit`], or why there was none at all.
    Answered { pid: u32, calls: Vec<Call>, answer: Result<Option<f64>, String> },
}

impl Observed {
    /// Takes in what has happened to a node, and returns what the user should learn. Two things also change what is
    /// desired: a node that somebody has stopped stays down, and a program of the user that does not start is dropped.
    pub fn record(&mut self, desired: &mut Desired, index: usize, report: Report, now: Instant) -> Option<Notice> {
        let node = &mut self.nodes[index];
        match report {
            Report::Started { pid } => {
                node.begin_start(&desired.nodes[index]);
                node.process = Some(Process::new(pid, desired.rate(index), desired.ahead_seconds, now));
            }
            Report::NotStarted(ending) => {
                node.begin_start(&desired.nodes[index]);
                return Some(node.fail_start(&mut desired.nodes[index], ending, now));
            }
            Report::Ready(addresses) => return node.become_ready(addresses, now),
            Report::ToldToEnd(how) => node.process.as_mut()?.phase = Phase::Ending { how, since: now },
            Report::Ended(ending) => return node.end(&mut desired.nodes[index], ending, now),
            Report::Called => {
                let process = node.process.as_mut()?;
                process.is_in_call = true;
                process.wrong_since.retain(|_, since| now < *since + MEND_AFTER);
            }
            Report::Answered { pid, calls, answer } => {
                node.process.as_mut().filter(|process| process.pid == pid)?.record_answer(calls, answer, now);
            }
        }
        None
    }

    /// Notes which links are not as they should be.
    pub fn record_links(&mut self, desired: &Desired, connected: &[Link], now: Instant) {
        for (link, setting) in &desired.links {
            let is_wrong = self.is_ready(link.to) && setting.is_cut == connected.contains(link);
            let Some(dialler) = &mut self.nodes[link.from].process else { continue };

            if is_wrong {
                dialler.wrong_since.entry(link.to).or_insert(now);
            } else {
                dialler.wrong_since.remove(&link.to);
            }
        }
    }

    /// Why a node that is ready has not confirmed all that it was told.
    pub fn unconfirmed_calls(&self, node: usize) -> Option<String> {
        let process = self.nodes[node].process.as_ref().filter(|process| process.phase == Phase::Ready)?;
        process.silence.clone().or_else(|| process.is_in_call.then(|| "no answer in time".to_owned()))
    }

    pub fn is_any_miner_paused(&self) -> bool {
        let mut processes = self.nodes.iter().filter_map(|node| node.process.as_ref());
        processes.any(|process| process.phase == Phase::Ready && process.rate.value.is_paused)
    }

    /// Whether a node answers, and was not told to end.
    pub fn is_ready(&self, node: usize) -> bool {
        self.nodes[node].process.as_ref().is_some_and(|process| process.phase == Phase::Ready)
    }
}

impl ObservedNode {
    /// A node that has not run yet, and should get these addresses.
    pub fn new(preferred: Option<Addresses>) -> ObservedNode {
        ObservedNode { next_addresses: preferred, ..ObservedNode::default() }
    }

    pub fn pid(&self) -> Option<u32> {
        self.process.as_ref().map(|process| process.pid)
    }

    /// Why it keeps failing. `None` if it does not, or if a control has asked for a new attempt.
    pub fn lasting_failure(&self, wanted: &DesiredNode) -> Option<&Ending> {
        let is_failing = self.keeps_failing && wanted.should_run && self.restarts == wanted.restarts;
        if is_failing { self.failure.as_ref() } else { None }
    }

    fn begin_start(&mut self, wanted: &DesiredNode) {
        self.retry_at = None;
        if self.restarts != wanted.restarts {
            self.restarts = wanted.restarts;
            self.failures = 0;
            self.keeps_failing = false;
            self.failure = None;
        }
    }

    fn become_ready(&mut self, addresses: Addresses, now: Instant) -> Option<Notice> {
        let process = self.process.as_mut()?;
        process.phase = Phase::Ready;
        process.ready_at = Some(now);
        self.keeps_failing = false;
        self.next_addresses = Some(addresses);

        let has_run_before = self.addresses.replace(addresses).is_some();
        Some(Notice::Ready { pid: process.pid, has_run_before })
    }

    fn end(&mut self, wanted: &mut DesiredNode, ending: Ending, now: Instant) -> Option<Notice> {
        let process = self.process.take()?;
        if process.ready_at.is_some_and(|ready_at| now >= ready_at + RECOVERED_AFTER) {
            self.failures = 0;
        }

        match process.phase {
            Phase::Ending { .. } => (!wanted.should_run).then_some(Notice::Killed),
            Phase::Ready if ending.is_clean => {
                wanted.should_run = false;
                self.failure = Some(ending);
                Some(Notice::Stopped)
            }
            Phase::Ready => Some(self.crash(ending, now)),
            // That is not the node's fault, so it starts again at once.
            Phase::Starting if ending.free_addresses.is_some() => {
                self.next_addresses = ending.free_addresses;
                Some(Notice::LostPort)
            }
            Phase::Starting => Some(self.fail_start(wanted, ending, now)),
        }
    }

    /// If a program of the user has failed, the node returns to the usual program.
    fn fail_start(&mut self, wanted: &mut DesiredNode, ending: Ending, now: Instant) -> Notice {
        if wanted.own_program.take().is_some() {
            self.failures = 0;
        }
        self.crash(ending, now)
    }

    fn crash(&mut self, ending: Ending, now: Instant) -> Notice {
        let pause = RESTART_DELAY.saturating_mul(1 << self.failures.min(10)).min(MAX_RESTART_DELAY);
        self.retry_at = Some(now + pause);

        self.keeps_failing = self.failures > 0;
        self.failures += 1;
        self.failure = Some(ending.clone());
        Notice::Crashed { ending, pause }
    }
}

impl Process {
    fn new(pid: u32, rate: Rate, ahead_seconds: u32, now: Instant) -> Process {
        Process {
            pid,
            phase: Phase::Starting,
            ready_at: None,
            rate: Told::new(rate, now),
            ahead_seconds: Told::new(ahead_seconds, now),
            dials: BTreeMap::new(),
            before_pause: None,
            wrong_since: BTreeMap::new(),
            is_in_call: false,
            silence: None,
        }
    }

    fn record_answer(&mut self, calls: Vec<Call>, answer: Result<Option<f64>, String>, now: Instant) {
        let is_answered = answer.is_ok();
        if let Ok(Some(limit)) = answer {
            self.before_pause = Some((self.rate.value, limit));
        }
        self.is_in_call = false;
        self.silence = answer.err();

        for call in calls {
            match call {
                Call::AskLimit => {}
                Call::SetLimit { rate, .. } => self.rate.record(rate, is_answered, now),
                // A node's date never moves back.
                Call::SetDate { ahead_seconds } => {
                    self.ahead_seconds.record(ahead_seconds.max(self.ahead_seconds.value), is_answered, now);
                }
                Call::Disconnect { address } => self.dial(address, now).record(false, is_answered, now),
                Call::Connect { address } | Call::Redial { address } => {
                    self.dial(address, now).record(true, is_answered, now)
                }
            }
        }
    }

    fn dial(&mut self, address: String, now: Instant) -> &mut Told<bool> {
        self.dials.entry(address).or_insert(Told::new(false, now))
    }
}

/// An event in the life of a node that the user learns of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Notice {
    /// The node answers.
    Ready { pid: u32, has_run_before: bool },
    /// The node ended without being asked to, or did not start. It is started again after a pause.
    Crashed { ending: Ending, pause: Duration },
    /// Another program has taken one of the node's ports. It is started again with another one.
    LostPort,
    /// A control killed the node. It stays down.
    Killed,
    /// The node ended because somebody else asked it to. It stays down.
    Stopped,
}

impl Notice {
    /// The sentence about the node with this name. After a crash, the last lines of its log follow.
    pub fn said(&self, name: &str) -> LocalizedMessage {
        let stays_down = || json!({ "name": name, "command": format!("`{} start {name}`", typed("testnet")) });
        match self {
            Notice::Ready { pid, has_run_before: false } => {
                LocalizedMessage::new("notice.runs", json!({ "name": name, "pid": pid }))
            }
            Notice::Ready { pid, .. } => {
                LocalizedMessage::new("notice.runs-again", json!({ "name": name, "pid": pid }))
            }
            Notice::Crashed { ending: Ending { how, last_log_lines, .. }, pause } => {
                let log: String = last_log_lines.iter().map(|line| format!("\n      its log: {line}")).collect();
                let pause = format!("{} s", pause.as_secs_f64());
                LocalizedMessage::new("notice.crashed", json!({ "name": name, "how": how, "pause": pause, "log": log }))
            }
            Notice::LostPort => LocalizedMessage::new("notice.lost-port", json!({ "name": name })),
            Notice::Killed => LocalizedMessage::new("notice.killed", stays_down()),
            Notice::Stopped => LocalizedMessage::new("notice.stopped", stays_down()),
        }
    }
}
