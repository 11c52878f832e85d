//! A network that runs, with its stage. It does what the user wants now, and what a link says that somebody did.

use serde_json::{Value, json};
use tally_primitives::block::Block;
use tally_sim::play::{self, Play, Settings, Story};
use tally_testnet_core::answer::Answer;
use tally_testnet_core::controls::Action;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::refusal::Refusal;
use tally_ui::model;

use crate::controls::{self, Drafts};
use crate::feed::Stage;
use crate::inside;
use crate::question::Question;

/// News are taken after steps of this length, so that they never fill the memory.
const STEP_MS: u64 = 1_000;

pub struct Game {
    play: Play,
    stage: Stage,
    drafts: Drafts,
    /// What the opened link says.
    link: Story,
    /// Whether the page knows that the link's story broke off.
    is_warned: bool,
    /// Whether the author of the link saw another network.
    is_other: bool,
}

impl Game {
    /// A new network at its beginning.
    pub fn new(settings: Settings) -> Result<Game, Refusal> {
        Ok(Game::with(Play::new(settings)?, Story::default()))
    }

    /// The network of a link, at its beginning. While it runs, it does what the link says.
    pub fn open(link: &str) -> Result<Game, Refusal> {
        let link: Story = link.parse()?;
        Ok(Game::with(Play::open(&link)?, link))
    }

    fn with(mut play: Play, link: Story) -> Game {
        let mut stage = Stage::new(&mut play);
        // The link has caused what happens until its moment, so that does not count for missions.
        stage.model.missions_begin_after(play.date_ms(link.look_at_ms));
        let is_other = play.differs_from(&link);
        Game { play, stage, drafts: Drafts::default(), link, is_warned: false, is_other }
    }

    /// The first answer: the state, the settings, and what the link says that somebody did.
    pub(crate) fn describe(&mut self) -> Value {
        json!({
            "events": self.stage.state(&self.play),
            "now_ms": self.play.now_ms(),
            "settings": self.play.settings(),
            "look_at_ms": self.link.look_at_ms,
            "actions": self.in_words(&self.link.actions),
        })
    }

    pub(crate) fn answer(&mut self, question: Question) -> Result<Value, Refusal> {
        match question {
            Question::Run { until_ms, silent } => Ok(self.run(until_ms, silent)),
            Question::Follow(link) => {
                self.play.continue_with(&link.parse()?)?;
                Ok(json!({}))
            }
            Question::State {} => Ok(json!({ "events": self.stage.state(&self.play) })),
            Question::Control(control) => self.control(control),
            Question::Block(hash) => Ok(model::describe_block(&*inside::find_block(self.play.world(), &hash)?)),
            Question::Link {} => Ok(self.link()),
            Question::Hash {} => Ok(json!({
                "hash": self.play.log_hash().to_string(),
                "events": self.play.world().steps(),
                "now_ms": self.play.now_ms(),
                "is_other": self.is_other,
            })),
            Question::Inside { node } => inside::look(&self.play, node),
            // The playground answers these itself.
            Question::New(_) | Question::Open(_) | Question::Lab(_) => Err(Refusal::plain("refusal.no-network")),
        }
    }

    fn control(&mut self, control: Value) -> Result<Value, Refusal> {
        let control: Action = serde_json::from_value(control).map_err(Refusal::unreadable)?;
        if let Action::Offer { block, header, coinbase, payments } = &control {
            let original = Block::clone(&*inside::find_block(self.play.world(), block)?);
            let changed = model::change_block(original, header, coinbase, payments).map_err(Refusal::unfit)?;
            return Ok(control.reply(&self.drafts.offer(&self.play, changed)));
        }
        if let Action::Reopen { missions } = &control {
            self.stage.model.reopen_missions(missions, self.play.date_ms(self.play.now_ms()))?;
            return Ok(control.reply(&Answer::Done {}));
        }
        let answer = controls::carry_out(&mut self.play, &control)?;
        self.stage.user_acted(&self.play, &answer);
        self.stage.follow(&mut self.play);
        self.stage.settings_changed(&self.play);
        Ok(control.reply(&answer))
    }

    fn run(&mut self, until_ms: u64, silent: bool) -> Value {
        loop {
            let (now_ms, look_at_ms) = (self.play.now_ms(), self.link.look_at_ms);
            let next_ms = (now_ms + STEP_MS).min(until_ms);
            // Only at its moment a link can be compared with the network.
            self.play.run_until(if now_ms < look_at_ms { next_ms.min(look_at_ms) } else { next_ms });
            self.is_other |= self.play.differs_from(&self.link);
            self.stage.follow(&mut self.play);
            if self.play.now_ms() >= until_ms {
                break;
            }
        }
        if let Some(refusal) = self.play.refused().filter(|_| !self.is_warned) {
            // The same action was possible in the same world, so somebody has changed the link's text.
            self.stage.model.say(LocalizedMessage::new("refusal.link-ends", json!({ "reason": refusal.said() })));
            self.is_warned = true;
        }
        if silent {
            // Nobody asks for them later, and in an hour they would fill the memory.
            self.stage.drain(&self.play);
            return json!({ "now_ms": self.play.now_ms() });
        }
        json!({ "now_ms": self.play.now_ms(), "events": self.stage.drain(&self.play) })
    }

    fn link(&mut self) -> Value {
        let story = self.play.checked_story();
        json!({ "link": story.to_string(), "actions": self.in_words(&story.actions) })
    }

    fn in_words(&self, actions: &[(u64, play::Action)]) -> Vec<Value> {
        let told = |(at_ms, action): &(u64, play::Action)| {
            let said = self.play.with_names(action).ok()?.said(&Answer::Done {});
            Some(json!({ "at_ms": at_ms, "text": said.to_string(), "text_said": said }))
        };
        actions.iter().filter_map(told).collect()
    }
}
