//! The attack that the control room starts, and what becomes of one that was killed.

use std::fs::File;
use std::process::{Child, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_net::files::{self, Error, Layout};
use tally_net::network::Programs;
use tally_net::nodes::{end_attackers, end_child};
use tally_primitives::sync::lock;
use tally_process::system::CommandExt;
use tally_process::threads;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::attack::AttackState;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::refusal::Refusal;

pub fn attack_runs() -> Error {
    Refusal::plain("refusal.attack-runs").with_hint("hint.wait").with_code(1).into()
}

/// How long an attack may take to stop before it is killed: longer than its node may take.
const STOP_LIMIT: Duration = Duration::from_secs(20);

/// How long the node of a killed attack may take to end.
const NODE_LIMIT: Duration = Duration::from_secs(5);

const LOOK_EVERY: Duration = Duration::from_secs(1);

const MAX_CONFIRMATIONS: u32 = 100;

/// The attack that was started in the control room, at most one at a time. It runs as a process of its own,
/// `testnet attack`, and ends with the network at the latest.
#[derive(Debug, Default)]
pub struct AttackProcess {
    state: Mutex<ProcessState>,
    /// While the last reported state is unfinished: when the attack was last seen running.
    seen: Mutex<Option<Instant>>,
}

#[derive(Debug, Default)]
struct ProcessState {
    child: Option<Child>,
    /// Whether an attack was asked to stop, and still runs.
    stopping: bool,
    /// Whether the last attack ended by itself.
    over: bool,
    /// Whether the room closes, so that no attack may start any more.
    closed: bool,
}

impl AttackProcess {
    /// Attacks with this share of the whole hash rate, for a merchant who waits for these confirmations. With `steps`,
    /// the attack waits before each phase until the user lets it continue.
    pub fn start(
        &self,
        programs: &Programs,
        layout: &Layout,
        share: f64,
        confirmations: u32,
        steps: bool,
    ) -> Result<Answer, Error> {
        if !(0.01..=0.99).contains(&share) {
            return Err(Refusal::new("refusal.bad-share", json!({ "share": share })).into());
        }
        if confirmations > MAX_CONFIRMATIONS {
            let values = json!({ "high": MAX_CONFIRMATIONS, "confirmations": confirmations });
            return Err(Refusal::new("refusal.confirmations", values).into());
        }
        let mut state = lock(&self.state);
        if state.closed {
            return Err(layout.not_running());
        }
        if state.child.is_some() || state.stopping {
            return Err(attack_runs());
        }
        let path = layout.attack_log();
        let log = File::create(&path).map_err(Error::file("write", &path))?;
        let errors = log.try_clone().map_err(Error::file("write", &path))?;
        let mut command = programs.testnet.command_in(layout.dir());
        command.arg("attack").arg("--dir").arg(layout.dir()).args(["--share", &share.to_string()]);
        command.args(["--confirmations", &confirmations.to_string(), "--auto"]);
        if steps {
            command.arg("--steps");
        }
        // Ctrl-C in a terminal reaches the whole process group. We stop the attack ourselves, before the nodes.
        command.stdin(Stdio::null()).stdout(log).stderr(errors).process_group(0);
        let child = command.spawn().map_err(programs.testnet.start_error())?;
        let pid = child.id();
        (state.child, state.over) = (Some(child), false);
        Ok(Answer::Attack { pid })
    }

    pub fn stop(&self, layout: &Layout) -> Result<Answer, Error> {
        let nothing = if lock(&self.state).over { "refusal.attack-over" } else { "refusal.no-attack" };
        let child = self.take().ok_or(Refusal::plain(nothing).with_code(1))?;
        let pid = child.id();
        self.end(child, layout);
        Ok(Answer::Attack { pid })
    }

    /// Notices the end of the attack. If it failed, returns the end of its log.
    pub fn failure(&self, layout: &Layout) -> Option<LocalizedMessage> {
        let mut state = lock(&self.state);
        let status = state.child.as_mut()?.try_wait().ok()??;
        (state.child, state.over) = (None, true);
        if status.success() {
            return None;
        }
        let log = files::last_lines(&layout.attack_log(), 0, 2).join(" / ");
        Some(LocalizedMessage::new("notice.attack-failed", json!({ "log": log })))
    }

    /// Stops the attack, if one runs. No other can start after this.
    pub fn close(&self, layout: &Layout) {
        lock(&self.state).closed = true;
        if let Some(child) = self.take() {
            self.end(child, layout);
        }
    }

    fn take(&self) -> Option<Child> {
        let mut state = lock(&self.state);
        let child = state.child.take()?;
        state.stopping = true;
        Some(child)
    }

    /// Asks a process to end, and kills it if it does not. The lock is free during this time, so other requests do not
    /// have to wait.
    fn end(&self, mut child: Child, layout: &Layout) {
        end_child(&mut child, STOP_LIMIT);
        clear_killed(layout);
        lock(&self.state).stopping = false;
    }

    pub fn watch(&self, state: &AttackState) {
        *lock(&self.seen) = (!state.is_finished()).then(Instant::now);
    }

    /// Returns whether an unfinished attack was watched.
    pub fn stop_watching(&self) -> bool {
        lock(&self.seen).take().is_some()
    }

    /// Whether the watched attack was killed. Then this also clears away its node.
    pub fn is_killed(&self, layout: &Layout) -> bool {
        let mut seen = lock(&self.seen);
        let Some(silence) = seen.map(|seen| seen.elapsed()).filter(|silence| *silence >= LOOK_EVERY) else {
            return false;
        };
        if is_running(layout) {
            *seen = Some(Instant::now());
            return false;
        }
        // An attack that fails frees its lock just before it reports its end.
        if silence < 2 * LOOK_EVERY {
            return false;
        }
        let layout = layout.clone();
        // The caller looks after the whole network, and cannot wait until the attacker's node has ended.
        threads::spawn_or_run("clear-attack", move || clear_killed(&layout));
        true
    }
}

/// Whether an attack on this network runs: it holds the lock of the attacker's directory.
pub fn is_running(layout: &Layout) -> bool {
    let attackers = Layout::open(Some(&layout.attackers_dir()));
    attackers.is_ok_and(|attackers| attackers.is_locked().unwrap_or(true))
}

/// Removes the unfinished record of a killed attack, and ends its node. Does nothing while an attack runs.
fn clear_killed(layout: &Layout) {
    let Ok(attackers) = Layout::open(Some(&layout.attackers_dir())) else {
        return remove_unfinished(layout);
    };
    // Until the end, so that no new attack starts in between.
    let Ok(_lock) = attackers.lock(Duration::ZERO) else {
        return;
    };
    remove_unfinished(layout);
    end_attackers(&attackers, NODE_LIMIT);
}

fn remove_unfinished(layout: &Layout) {
    if !files::json_in(&layout.attack()).is_some_and(|record: AttackState| record.is_finished()) {
        // If this fails, the next look tries again.
        let _ = files::remove_if_there(&layout.attack());
    }
}

#[cfg(test)]
mod tests;
