//! The loop that keeps a network running. In each round the [`Supervisor`](crate::nodes::Supervisor) restarts nodes that
//! have crashed, and the monitors learn what has changed.

use std::time::{Duration, Instant};

use tally_process::files::is_held;
use tally_testnet_core::languages::LocalizedMessage;

use super::{Survey, Testnet};
use crate::files::Error;
use crate::network::{Person, State};
use crate::terminal::Interrupts;

/// Between two rounds while a node starts, or while a monitor needs quick rounds.
const BUSY_PAUSE: Duration = Duration::from_millis(100);

/// The same at other times. Monitors redraw this often.
const IDLE_PAUSE: Duration = Duration::from_millis(500);

/// How soon an attack gets its pause. Until then, the attacker may lose a lead that the theory counts as a win.
const FOLLOW_ATTACK_EVERY: Duration = Duration::from_millis(10);

/// How often the nodes are asked if no monitor follows their events.
const ASK_EVERY: Duration = Duration::from_secs(2);

/// Something that shows a running network, such as a terminal or the control room. A round of
/// [`Testnet::keep_running`] calls the methods in this order. They must return quickly, because no node is restarted in
/// the meantime.
pub trait Monitor {
    /// Whether somebody would notice a delay of half a second.
    fn needs_quick_rounds(&self) -> bool {
        false
    }

    /// Called in every round, with what has happened to the nodes since the last one.
    fn on_round(&mut self, notices: &[LocalizedMessage]);

    /// Nodes have started, ended or changed their addresses, or people have come.
    fn on_change(&mut self, _processes: &State, _people: &[Person]) {}

    /// A survey from what the monitor knows already, so that the nodes need not be asked.
    fn known_survey(&self, _processes: &State) -> Option<Survey> {
        None
    }

    /// Called once before the first round, and then with each survey that may differ from the last.
    fn on_survey(&mut self, survey: &Survey);

    /// Called after a change, and otherwise twice a second.
    fn redraw(&mut self) {}
}

impl Testnet {
    /// Supervises the network until an interrupt comes, or until `limit` is over. The nodes still run afterwards.
    pub fn keep_running(
        &self,
        limit: Option<Duration>,
        interrupts: &Interrupts,
        monitors: &mut [&mut dyn Monitor],
    ) -> Result<(), Error> {
        let end = limit.and_then(|limit| Instant::now().checked_add(limit));
        let mut survey = self.survey();
        monitors.iter_mut().for_each(|monitor| monitor.on_survey(&survey));

        let mut known_people = Vec::new();
        let mut known_limits = Vec::new();
        let mut asked_at = Instant::now();
        let mut drawn_at = Instant::now();

        while self.wait_for_round(end, interrupts, monitors) {
            let notices = self.tick()?;
            monitors.iter_mut().for_each(|monitor| monitor.on_round(&notices));

            let processes = self.processes();
            let people = self.people();
            let has_changed = processes != survey.processes || people != known_people;
            if has_changed {
                monitors.iter_mut().for_each(|monitor| monitor.on_change(&processes, &people));
                known_people = people;
            } else if drawn_at.elapsed() < IDLE_PAUSE {
                continue;
            }

            let known = monitors.iter().find_map(|monitor| monitor.known_survey(&processes));
            let mut fresh = known.map(|known| self.add_pace(known, &survey, &mut known_limits));
            if fresh.is_none() && (has_changed || asked_at.elapsed() >= ASK_EVERY) {
                fresh = Some(self.survey());
                asked_at = Instant::now();
            }

            if let Some(fresh) = fresh.filter(|fresh| has_changed || *fresh != survey) {
                self.save_condition(&fresh.state);
                monitors.iter_mut().for_each(|monitor| monitor.on_survey(&fresh));
                survey = Survey { processes, ..fresh };
            }

            monitors.iter_mut().for_each(|monitor| monitor.redraw());
            drawn_at = Instant::now();
        }
        Ok(())
    }

    /// Asks the nodes only if the chain or a hash rate has changed since the `last` survey.
    fn add_pace(&self, mut survey: Survey, last: &Survey, last_limits: &mut Vec<Option<f64>>) -> Survey {
        let limits = self.supervisor().limits();
        if survey.state.agreement == last.state.agreement && limits == *last_limits {
            survey.state.pace_ms = last.state.pace_ms;
            return survey;
        }

        *last_limits = limits;
        survey.with_pace(&self.layout)
    }

    /// Returns false after an interrupt, or if the time is over.
    fn wait_for_round(&self, end: Option<Instant>, interrupts: &Interrupts, monitors: &[&mut dyn Monitor]) -> bool {
        let is_busy = !self.is_settled() || monitors.iter().any(|monitor| monitor.needs_quick_rounds());
        let pause = if is_busy { BUSY_PAUSE } else { IDLE_PAUSE };
        let pause = end.map_or(pause, |end| end.saturating_duration_since(Instant::now()).min(pause));

        let is_under_attack = is_held(&self.layout.attack_lock()) || self.supervisor().is_paused_by_attack();
        let is_interrupted =
            if is_under_attack { self.follow_attack(pause, interrupts) } else { interrupts.wait(pause) };

        !is_interrupted && end.is_none_or(|end| Instant::now() < end)
    }

    /// Pauses and resumes the miners between two rounds. Returns true at once if there is an interrupt.
    fn follow_attack(&self, time: Duration, interrupts: &Interrupts) -> bool {
        let end = Instant::now() + time;
        while Instant::now() < end {
            self.supervisor().follow_attack();
            self.save_pause();
            if interrupts.wait(FOLLOW_ATTACK_EVERY) {
                return true;
            }
        }
        false
    }
}

#[cfg(test)]
mod tests;
