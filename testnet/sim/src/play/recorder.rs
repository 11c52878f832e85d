//! Records the user's actions as a story, and replays those of a story that was opened.

use std::collections::VecDeque;

use serde_json::json;
use tally_testnet_core::refusal::Refusal;

use crate::play::actions::Action;
use crate::play::settings::Settings;
use crate::play::story::Story;
use crate::play::story::readable::write_action;
use crate::world::World;

/// The most actions of a story. They take memory, and nobody does that many.
const MAX_ACTIONS: usize = 10_000;

pub(super) struct Recorder {
    /// The settings, and what the user has done so far.
    story: Story,
    /// The actions of the replayed story that have not happened yet.
    script: VecDeque<(u64, Action)>,
    /// Why an action of the script was refused. The replay ended there.
    refusal: Option<Refusal>,
}

impl Recorder {
    pub fn new(settings: Settings) -> Recorder {
        Recorder { story: Story { settings, ..Story::default() }, script: VecDeque::new(), refusal: None }
    }

    pub fn settings(&self) -> &Settings {
        &self.story.settings
    }

    pub fn actions(&self) -> &[(u64, Action)] {
        &self.story.actions
    }

    pub fn story(&self, look_at_ms: u64) -> Story {
        Story { look_at_ms, ..self.story.clone() }
    }

    /// Fails if the story cannot hold another action.
    pub fn check_capacity(&self) -> Result<(), Refusal> {
        if self.story.actions.len() >= MAX_ACTIONS {
            return Err(Refusal::new("refusal.actions", json!({ "max": MAX_ACTIONS })).with_hint("hint.new-network"));
        }
        Ok(())
    }

    /// Adds an action that has succeeded to the story and to the world's log hash.
    pub fn record(&mut self, world: &mut World, action: Action) {
        world.log_action(&write_action(&action, self.story.settings.people));
        self.story.actions.push((world.now().as_millis(), action));
    }

    /// Replays the rest of a story. Fails unless that story is the same as the recorded one until now.
    pub fn start_replay(&mut self, story: &Story, now_ms: u64) -> Result<(), Refusal> {
        let rest = story.actions.strip_prefix(self.actions());
        let rest = rest.filter(|rest| rest.first().is_none_or(|(at_ms, _)| *at_ms >= now_ms));
        let rest = rest.filter(|_| story.settings == self.story.settings);
        let rest = rest.ok_or(Refusal::plain("refusal.other-network"))?;

        self.script = rest.iter().cloned().collect();
        self.refusal = None;
        Ok(())
    }

    /// Takes the next action of the replay with its time, unless it comes after `until_ms`.
    pub fn take_due(&mut self, until_ms: u64) -> Option<(u64, Action)> {
        let (at_ms, _) = self.script.front()?;
        if *at_ms <= until_ms { self.script.pop_front() } else { None }
    }

    pub fn stop_replay(&mut self) {
        self.script.clear();
    }

    /// Stops the replay because one of its actions was refused.
    pub fn fail_replay(&mut self, refusal: Refusal) {
        self.refusal = Some(refusal);
        self.stop_replay();
    }

    pub fn refusal(&self) -> Option<&Refusal> {
        self.refusal.as_ref()
    }
}
