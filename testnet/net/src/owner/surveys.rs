//! When the owner has its observer ask the nodes. The survey runs beside the owner, one at a time.

use std::sync::Arc;
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_process::threads;
use tally_testnet_core::state::NetworkState;

use super::{Event, Owner, Stage};
use crate::files::{Error, Layout, remove_if_there, save_json};
use crate::nodes::{Observer, Survey};

/// The time from a change to the next survey. By then, links are connected and blocks have reached all nodes.
pub const SURVEY_SOON: Duration = Duration::from_millis(100);

/// Between two surveys while nothing changes.
const SURVEY_EVERY: Duration = Duration::from_secs(2);

pub(super) struct Surveys {
    /// `None` while it asks the nodes.
    observer: Option<Observer>,
    /// The jobs that wait for the next survey.
    waiting: Vec<Sender<Survey>>,
    pub due_at: Instant,
    /// The one that the watchers have received last.
    published: Option<Arc<Survey>>,
}

impl Surveys {
    pub fn new(observer: Observer) -> Surveys {
        Surveys { observer: Some(observer), waiting: Vec::new(), due_at: Instant::now(), published: None }
    }
}

impl Owner {
    /// Answers with a survey that begins after this call.
    pub(crate) fn survey_for(&mut self, job: Sender<Survey>) {
        self.surveys.waiting.push(job);
    }

    pub(crate) fn survey_soon(&mut self) {
        self.surveys.due_at = self.surveys.due_at.min(Instant::now() + SURVEY_SOON);
    }

    /// Call this when the processes have changed. A survey at this moment would only show links that are being made.
    pub(super) fn forget_survey(&mut self, now: Instant) {
        self.surveys.due_at = now + SURVEY_SOON;
        if self.surveys.published.take().is_some() && !self.layout.is_gone() {
            let _ = remove_if_there(&self.layout.condition());
        }
    }

    pub(super) fn begin_survey_if_due(&mut self, now: Instant) {
        let is_due = now >= self.surveys.due_at && self.stage == Stage::Running && self.desired.halt.is_none();
        let is_wanted = is_due || !self.surveys.waiting.is_empty();
        let Some(mut observer) = self.surveys.observer.take_if(|_| is_wanted) else { return };
        if is_due {
            self.surveys.due_at = now + SURVEY_EVERY;
        }

        let jobs = std::mem::take(&mut self.surveys.waiting);
        let processes = self.processes();
        let owner = self.handle.clone();
        threads::spawn_or_run("survey", move || {
            let survey = Survey::take(&mut observer, processes);
            owner.send(move |owner| {
                owner.surveys.observer = Some(observer);
                owner.record_survey(&survey, is_due);
                jobs.iter().for_each(|job| drop(job.send(survey.clone())));
            });
        });
    }

    /// The surveys of a job are not published, because it waits for the end of a passing state.
    fn record_survey(&mut self, survey: &Survey, is_for_watchers: bool) {
        if survey.processes != self.processes() {
            return;
        }

        self.observed.record_links(&self.desired, &survey.links, Instant::now());
        for (node, identity) in &survey.identities {
            self.observed.nodes[*node].identity = Some(identity.clone());
        }

        if is_for_watchers && self.stage == Stage::Running && self.surveys.published.as_deref() != Some(survey) {
            // The file only explains a wait, so a full disk is no error.
            let _ = write_condition(&self.layout, &survey.state);

            let survey = Arc::new(survey.clone());
            self.surveys.published = Some(Arc::clone(&survey));
            self.tell_watchers(&Event::Surveyed(survey));
            self.survey_soon();
        }
    }
}

/// Tells a wallet that waits for a block why none comes.
fn write_condition(layout: &Layout, state: &NetworkState) -> Result<(), Error> {
    layout.require_in_place()?;

    // Otherwise the file would change with each block.
    let lines = if state.can_mine() { Vec::new() } else { state.lines() };
    save_json(&layout.condition(), &json!({ "lines": lines, "can_mine": state.can_mine() }))
}
