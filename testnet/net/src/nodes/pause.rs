//! Pauses the miners of all nodes for an attack, and corrects the limit of a miner that has missed a request.
//!
//! The attack asks for a pause by holding a file lock. The system frees that lock however the attack ends, so the
//! miners never stay paused. The supervisor does the rest, because it also starts nodes and changes their speed.

use std::panic::{RefUnwindSafe, UnwindSafe};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use tally_process::threads;
use tally_rpc::client::{Client, ClientError};

/// A node that hangs carries out its waiting requests when it continues, in any order. So after a request has failed,
/// the miner's limit must agree with the wanted one this many times in a row.
const CHECKS: u8 = 5;

const CHECK_EVERY: Duration = Duration::from_secs(1);

/// What the supervisor knows of one node's miner. Requests run in the background, one at a time, so that a node that
/// hangs delays nobody.
#[derive(Debug, Default)]
pub(super) struct PausableMiner {
    state: MinerState,
    request: Option<JoinHandle<MinerState>>,
    checks_left: u8,
    asked_at: Option<Instant>,
}

// The public `Supervisor` has these traits, and a `JoinHandle` lacks them. A panic cannot leave a request half changed:
// its result is read only after its thread has ended.
impl UnwindSafe for PausableMiner {}
impl RefUnwindSafe for PausableMiner {}

#[derive(Clone, Copy, Debug, Default, PartialEq)]
enum MinerState {
    #[default]
    Working,
    /// The limits from before the pause, if they are known.
    Paused(Option<Limits>),
    /// It works again, as the plan demanded at that moment.
    Resumed { planned: f64 },
    /// A request has failed, the limit is wrong, or the node has restarted since a pause began.
    Unknown,
}

/// Hash rates in H/s. They differ if somebody has called the node's `setmininglimit`.
#[derive(Clone, Copy, Debug, PartialEq)]
struct Limits {
    planned: f64,
    actual: Option<f64>,
}

impl PausableMiner {
    /// Call this when the node starts again. A pause may begin or end before it answers.
    pub(super) fn note_restart(&mut self, should_pause: bool) {
        if should_pause || self.state != MinerState::Working || self.request.is_some() {
            *self = PausableMiner { state: MinerState::Unknown, ..PausableMiner::default() };
        }
    }

    /// Call this when a request to change the limit has failed. The node may still carry it out.
    pub(super) fn note_failure(&mut self) {
        self.checks_left = CHECKS;
    }

    pub(super) fn is_paused(&self) -> bool {
        matches!(self.state, MinerState::Paused(_))
    }

    /// Takes the next step towards the wanted state. `planned` is its hash rate outside of a pause.
    pub(super) fn update(&mut self, should_pause: bool, planned: f64, client: impl FnOnce() -> Option<Client>) {
        if let Some(request) = self.request.take_if(|request| request.is_finished()) {
            self.state = match request.join().unwrap_or(MinerState::Unknown) {
                MinerState::Resumed { planned: sent } if sent == planned => MinerState::Working,
                // A control has changed the speed, and the node may have received the old one last.
                MinerState::Resumed { .. } => MinerState::Unknown,
                state => state,
            };
            if self.state == MinerState::Unknown {
                self.note_failure();
            }
        }

        let is_as_wanted = if should_pause { self.is_paused() } else { self.state == MinerState::Working };
        let is_check_due =
            self.checks_left > 0 && self.asked_at.is_none_or(|asked_at| asked_at.elapsed() >= CHECK_EVERY);
        if (is_as_wanted && !is_check_due) || self.request.is_some() {
            return;
        }

        let Some(client) = client() else { return };
        // A pause must not remember a limit that may be wrong.
        let state = if self.checks_left > 0 && !is_as_wanted { MinerState::Unknown } else { self.state };
        let step = match (is_as_wanted, should_pause) {
            (true, _) => check,
            (false, true) => pause,
            (false, false) => resume,
        };

        let request = move || step(&client, state, planned).unwrap_or(MinerState::Unknown);
        self.request = threads::spawn("pause-miner", request).ok();
        self.asked_at = Some(Instant::now());
        self.checks_left -= u8::from(is_as_wanted);
    }
}

fn check(client: &Client, state: MinerState, planned: f64) -> Result<MinerState, ClientError> {
    let wanted = if state == MinerState::Working { planned } else { 0.0 };
    let actual = client.mining_info()?.miner.and_then(|miner| miner.limit);

    // JSON may change the last digit.
    let agrees = actual.is_some_and(|actual| (actual - wanted).abs() <= wanted * 1e-9);
    Ok(if agrees { state } else { MinerState::Unknown })
}

fn pause(client: &Client, state: MinerState, planned: f64) -> Result<MinerState, ClientError> {
    let miner = if state == MinerState::Working { client.mining_info()?.miner } else { None };
    client.set_mining_limit(Some(0.0))?;
    Ok(MinerState::Paused(miner.map(|miner| Limits { planned, actual: miner.limit })))
}

fn resume(client: &Client, state: MinerState, planned: f64) -> Result<MinerState, ClientError> {
    let limit = match state {
        MinerState::Paused(Some(before)) if before.planned == planned => before.actual,
        _ => Some(planned),
    };
    client.set_mining_limit(limit)?;
    Ok(MinerState::Resumed { planned })
}
