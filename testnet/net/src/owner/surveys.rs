//! When the owner has its observer ask the nodes. The survey runs beside the owner, one at a time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::Sender;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_process::threads;
use tally_testnet_core::state::NetworkState;

use super::{Desired, Event, Owner, Stage};
use crate::files::{Error, Layout, remove_if_there, save_json};
use crate::nodes::{Observer, Survey};

/// Before a survey after the processes or the links have changed, so that the nodes have connected by then.
const CHANGE_PAUSE: Duration = Duration::from_millis(100);

/// Between two surveys, with news and without.
pub(super) const NEWS_PAUSE: Duration = Duration::from_millis(400);
pub(super) const USUAL_PAUSE: Duration = Duration::from_secs(2);

pub(crate) struct Surveys {
    /// `None` while it asks the nodes.
    observer: Option<Observer>,
    /// The jobs that wait for the next survey.
    waiting: Vec<Sender<Survey>>,
    /// Whether the nodes may answer differently than last time.
    pub has_news: Arc<AtomicBool>,
    last_at: Instant,
    /// The one that the watchers have received last, unless it is about other processes or links.
    pub published: Option<Arc<Survey>>,
}

impl Surveys {
    pub fn new(observer: Observer) -> Surveys {
        Surveys {
            observer: Some(observer),
            waiting: Vec::new(),
            has_news: Arc::default(),
            last_at: Instant::now(),
            published: None,
        }
    }

    /// `None` if no survey is needed: all nodes answer and are linked, and somebody else would report news.
    pub(super) fn pause(&self, desired: &Desired) -> Option<Duration> {
        let Some(survey) = &self.published else { return Some(CHANGE_PAUSE) };
        if self.has_news.load(Ordering::Relaxed) {
            return Some(NEWS_PAUSE);
        }

        let has_reporter = Arc::strong_count(&self.has_news) > 1;
        let is_healthy = survey.state.silent.is_empty() && survey.links == desired.open_links();
        if has_reporter && is_healthy { None } else { Some(USUAL_PAUSE) }
    }
}

impl Owner {
    /// Answers with a survey that begins after this call.
    pub(crate) fn survey_for(&mut self, job: Sender<Survey>) {
        self.surveys.waiting.push(job);
    }

    /// Call this when the processes have changed.
    pub(super) fn forget_survey(&mut self, now: Instant) {
        self.surveys.last_at = now;
        if self.surveys.published.take().is_some() && !self.layout.is_gone() {
            let _ = remove_if_there(&self.layout.condition());
        }
    }

    pub(super) fn begin_survey_if_due(&mut self, now: Instant) {
        let surveys = &mut self.surveys;
        let is_running = self.stage == Stage::Running && self.desired.halt.is_none();
        let is_due = is_running && surveys.pause(&self.desired).is_some_and(|pause| now >= surveys.last_at + pause);

        let Some(mut observer) = surveys.observer.take_if(|_| is_due || !surveys.waiting.is_empty()) else { return };
        let jobs = std::mem::take(&mut surveys.waiting);
        if is_due {
            surveys.last_at = now;
            surveys.has_news.store(false, Ordering::Relaxed);
        }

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
