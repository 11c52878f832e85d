//! Starts an attack, and follows and stops the one that runs, also if a terminal has started it.

use std::fs::File;
use std::process::{Child, Stdio};
use std::sync::Mutex;
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tally_net::files::{self, Error, Layout};
use tally_net::network::{Clock, Programs};
use tally_net::nodes::{end_child, end_ours};
use tally_primitives::sync::lock;
use tally_process::files::is_held;
use tally_process::system::CommandExt;
use tally_process::threads;
use tally_process::waiting::until;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::attack::{AttackState, formula};
use tally_testnet_core::refusal::Refusal;

pub fn attack_runs() -> Error {
    Refusal::conflict("refusal.attack-runs").with_hint("hint.wait").into()
}

/// How long an attack may take to stop before it is killed: longer than its node may take. The attack of a
/// terminal is never killed: after this time, the request to stop it is refused.
const STOP_LIMIT: Duration = Duration::from_secs(20);

/// How long the node of a killed attack may take to end.
const NODE_LIMIT: Duration = Duration::from_secs(5);

const LOOK_EVERY: Duration = Duration::from_secs(1);

const POLL_EVERY: Duration = Duration::from_millis(20);

const MAX_CONFIRMATIONS: u32 = 100;

/// The process `testnet attack`, of which a network has at most one. If the control room has started it, it is a child,
/// and ends with the network at the latest.
#[derive(Debug, Default)]
pub struct AttackProcess {
    state: Mutex<ProcessState>,
    watched: Mutex<Option<WatchedAttack>>,
}

/// An attack that has reported its state, and will report again. Anybody may have started it.
#[derive(Clone, Copy, Debug)]
struct WatchedAttack {
    started_ms: u64,
    seen_running: Instant,
    /// Then it only waits for a last Enter in its terminal.
    is_finished: bool,
    must_stop: bool,
}

#[derive(Debug, Default)]
struct ProcessState {
    child: Option<Child>,
    /// The first state of the child's attack, until it has reported one.
    unreported: Option<AttackState>,
    /// Whether an attack was asked to stop, and still runs.
    stopping: bool,
    /// Whether the last attack ended by itself.
    over: bool,
    /// Whether the room closes, so that no attack may start any more.
    closed: bool,
}

impl ProcessState {
    fn is_busy(&mut self) -> bool {
        self.stopping || self.child.as_mut().is_some_and(|child| matches!(child.try_wait(), Ok(None)))
    }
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
        if state.is_busy() {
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

        let terms = formula::terms(share, confirmations, None);
        state.unreported = Some(AttackState::new(terms, formula::probability(&terms), Clock::default().now_ms()));
        state.child = Some(child);
        state.over = false;
        Ok(Answer::Attack { pid })
    }

    /// Fails while an attack runs. One that has reported its end gets a moment to stop its node.
    pub fn require_no_attack(&self, layout: &Layout) -> Result<(), Error> {
        let is_free = || !is_running(layout) && !lock(&self.state).is_busy();
        until(NODE_LIMIT, POLL_EVERY, || (is_free() || self.watched().is_some()).then_some(()));

        match self.watched() {
            _ if is_free() => Ok(()),
            Some(watched) if watched.is_finished => {
                Err(Refusal::conflict("refusal.attack-open").with_hint("hint.press-enter").into())
            }
            _ => Err(attack_runs()),
        }
    }

    /// Stops the attack, whoever has started it.
    pub fn stop(&self, layout: &Layout) -> Result<Answer, Error> {
        if lock(&self.state).is_busy() || self.watched().is_none() || !is_running(layout) {
            return self.stop_own(layout);
        }

        // The process is not ours, so it gets no signal. The answer to its next report asks it to stop.
        // A suspended attack stops only when it continues.
        let pid = pid_of_attack(layout).unwrap_or_default();
        if let Some(watched) = lock(&self.watched).as_mut() {
            watched.must_stop = true;
        }

        let stopped = until(STOP_LIMIT, POLL_EVERY, || (!self.must_stop()).then_some(Answer::Attack { pid }));
        stopped.ok_or_else(|| Refusal::conflict("refusal.attack-hangs").with_hint("hint.interrupt").into())
    }

    /// Stops the attack only if the control room has started it. Closing a page must not end that of a terminal.
    pub fn stop_own(&self, layout: &Layout) -> Result<Answer, Error> {
        let Some(child) = self.take() else {
            // A page's "End" and the end of its scene both stop the attack.
            if lock(&self.state).stopping {
                until(STOP_LIMIT + NODE_LIMIT, POLL_EVERY, || (!lock(&self.state).stopping).then_some(()));
                return Err(Refusal::conflict("refusal.attack-over").into());
            }
            if self.watched().is_some_and(|watched| !watched.is_finished) && is_running(layout) {
                return Err(attack_runs());
            }
            let nothing = if lock(&self.state).over { "refusal.attack-over" } else { "refusal.no-attack" };
            return Err(Refusal::conflict(nothing).into());
        };

        let pid = child.id();
        self.end(child, layout);
        Ok(Answer::Attack { pid })
    }

    /// The last state of an attack that has ended before its first report. Pages would wait for that report forever.
    pub fn take_unreported_end(&self, why: Value) -> Option<AttackState> {
        let mut process = lock(&self.state);
        if process.is_busy() {
            return None;
        }

        let mut attack = process.unreported.take()?;
        attack.end_early(why);
        Some(attack)
    }

    /// Notices the end of the attack. If it failed, returns the end of its log.
    pub fn failure(&self, layout: &Layout) -> Option<String> {
        let mut state = lock(&self.state);
        let status = state.child.as_mut()?.try_wait().ok()??;
        (state.child, state.over) = (None, true);
        if status.success() {
            return None;
        }
        Some(files::last_lines(&layout.attack_log(), 0, 2).join(" / "))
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

    /// Call this with each state that an attack reports.
    pub fn watch(&self, state: &AttackState) {
        lock(&self.state).unreported = None;

        let mut watched = lock(&self.watched);
        let reports_again = !state.race.is_finished() || state.pacing.waits_for_enter.is_some();
        *watched = reports_again.then_some(WatchedAttack {
            started_ms: state.started_ms,
            seen_running: Instant::now(),
            is_finished: state.race.is_finished(),
            must_stop: watched.is_some_and(|before| before.must_stop && before.started_ms == state.started_ms),
        });
    }

    fn watched(&self) -> Option<WatchedAttack> {
        *lock(&self.watched)
    }

    pub fn must_stop(&self) -> bool {
        self.watched().is_some_and(|watched| watched.must_stop)
    }

    /// Returns whether an attack was watched.
    pub fn stop_watching(&self) -> bool {
        lock(&self.watched).take().is_some()
    }

    /// Whether the watched attack was killed. Then this also clears away its node.
    pub fn is_killed(&self, layout: &Layout) -> bool {
        let mut watched = lock(&self.watched);
        let Some(watched) = watched.as_mut().filter(|watched| watched.seen_running.elapsed() >= LOOK_EVERY) else {
            return false;
        };
        if is_running(layout) {
            watched.seen_running = Instant::now();
            return false;
        }

        // An attack that fails frees its lock just before it reports its end.
        if watched.seen_running.elapsed() < 2 * LOOK_EVERY {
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
    is_held(&layout.attack_lock())
}

fn pid_of_attack(layout: &Layout) -> Option<u32> {
    match Layout::open(Some(&layout.attackers_dir())).ok()?.lock(Duration::ZERO) {
        Err(Error::InUse { pid, .. }) => pid,
        _ => None,
    }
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
    end_ours(&attackers, NODE_LIMIT);
}

fn remove_unfinished(layout: &Layout) {
    if !files::json_in(&layout.attack()).is_some_and(|record: AttackState| record.race.is_finished()) {
        // If this fails, the next attack overwrites it.
        let _ = files::remove_if_there(&layout.attack());
    }
}

#[cfg(test)]
mod tests;
