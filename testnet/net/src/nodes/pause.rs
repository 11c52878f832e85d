//! Pauses the miners of all nodes for an attack.
//!
//! The attack asks for a pause by holding a file lock. The system frees that lock however the attack ends, so the
//! miners never stay paused. The supervisor does the rest, because it also starts nodes and changes their speed.

use std::panic::{RefUnwindSafe, UnwindSafe};
use std::thread::JoinHandle;

use tally_process::threads;
use tally_rpc::client::{Client, ClientError};

/// What the supervisor knows of one node's miner. Requests run in the background, one at a time, so that a node that
/// hangs delays nobody.
#[derive(Debug, Default)]
pub(super) struct PausableMiner {
    state: MinerState,
    request: Option<JoinHandle<MinerState>>,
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
    /// A request has failed, or the node has restarted since a pause began.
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
            *self = PausableMiner { state: MinerState::Unknown, request: None };
        }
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
        }

        let is_as_wanted = if should_pause { self.is_paused() } else { self.state == MinerState::Working };
        if is_as_wanted || self.request.is_some() {
            return;
        }

        let Some(client) = client() else { return };
        let state = self.state;
        let change = if should_pause { pause } else { resume };
        let request = move || change(&client, state, planned).unwrap_or(MinerState::Unknown);
        self.request = threads::spawn("pause-miner", request).ok();
    }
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
