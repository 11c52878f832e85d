//! A world that somebody plays with: nodes, miners, people and attackers, and what the user does to them.
//!
//! A world is a function of its [`Settings`] and of the user's timed [`Action`]s, which make a [`Story`]. It does not
//! matter in which steps it runs, nor on which processor: the [log hash](Play::log_hash) is the same. So the text of a
//! story is a link that shows everybody the same fork.

pub mod actions;
mod attackers;
mod controls;
mod history;
mod mining;
pub mod people;
mod recorder;
pub mod settings;
pub mod story;
mod summary;

use std::collections::BTreeSet;

use tally_node_core::input::Random;
use tally_node_core::testing;
use tally_primitives::units::Timestamp;
use tally_testnet_core::attack::AttackState;
use tally_testnet_core::topology::node_name;

use crate::events::{LogHash, VirtualTime};
use crate::network::regions::Region;
use crate::network::{Latency, Link, Network};
use crate::play::attackers::{Attacker, SPARE_HOSTS};
use crate::play::history::make_history;
use crate::play::mining::Mining;
use crate::play::recorder::Recorder;
use crate::world::news::{Alarm, Callback, Letter, News};
use crate::world::{World, WorldConfig};

pub use crate::play::actions::{Action, Done};
pub use crate::play::attackers::eclipse::Siege;
pub use crate::play::attackers::selfish::Pool;
pub use crate::play::people::Person;
pub use crate::play::settings::{Delay, Settings};
pub use crate::play::story::Story;
pub use crate::play::summary::{Branch, Summary};
pub use tally_testnet_core::refusal::Refusal;

/// Mean delay before a node announces a payment: as in a network whose blocks come often.
const TRICKLE_MS: u64 = 50;

pub struct Play {
    world: World,
    recorder: Recorder,
    links: Vec<Link>,
    cut: BTreeSet<Link>,
    people: Vec<Person>,
    mining: Mining,
    attacker: Attacker,
    payments: u64,
    random: Random,
}

impl Play {
    pub fn new(settings: Settings) -> Result<Play, Refusal> {
        settings.check()?;
        let seed = u64::from(settings.seed);
        let mut random = Random::new(seed.wrapping_add(0x0070_6c61_7965_7273));
        let people = people::people(settings.people, settings.nodes);
        let links = settings::links(settings.nodes, settings.seed);
        let hosts = settings.nodes + SPARE_HOSTS;
        let network = match settings.delay {
            Delay::Constant { ms } => Network::constant(ms.into()),
            Delay::Regions => Network::world(hosts, &mut random),
        };
        let history = make_history(&settings, &people, testing::now());
        let mining = Mining::new(&settings, &history.params.target_limit());
        let mut world = World::new(WorldConfig {
            idle: SPARE_HOSTS,
            history: Some(history),
            old_rules: (settings.nodes - settings.old_rules.unwrap_or(0)..settings.nodes).collect(),
            trickle_mean_ms: TRICKLE_MS,
            // Nobody looks for peers here, so addresses would only cost time.
            gossip: false,
            ..WorldConfig::new(seed, hosts, links.clone(), network)
        });
        world.start_observer();
        let mut play = Play {
            world,
            recorder: Recorder::new(settings),
            links,
            cut: BTreeSet::new(),
            people,
            mining,
            attacker: Attacker::default(),
            payments: 0,
            random,
        };
        play.mining.change(&mut play.world);
        play.plan_payment();
        Ok(play)
    }

    /// The world of a story at its beginning. While time passes, the user's actions happen again, until the user does
    /// something else.
    pub fn open(story: &Story) -> Result<Play, Refusal> {
        let mut play = Play::new(story.settings.clone())?;
        play.continue_with(story)?;
        Ok(play)
    }

    /// Continues with a story that is the same as this one until now: the rest of its actions happen again.
    pub fn continue_with(&mut self, story: &Story) -> Result<(), Refusal> {
        self.recorder.start_replay(story, self.now_ms())
    }

    /// The world of a story, at the moment that the story shows.
    pub fn replay(story: &Story) -> Result<Play, Refusal> {
        let mut play = Play::open(story)?;
        play.run_until(story.look_at_ms);

        match play.refused() {
            Some(refusal) => Err(refusal.clone()),
            None => Ok(play),
        }
    }

    /// Lets time pass until this many virtual milliseconds. Nothing happens if that is over.
    pub fn run_until(&mut self, ms: u64) {
        while let Some((at_ms, action)) = self.recorder.take_due(ms) {
            self.pass_time(at_ms);
            if let Err(refusal) = self.carry_out(action) {
                self.recorder.fail_replay(refusal);
            }
        }

        self.pass_time(ms);
    }

    fn pass_time(&mut self, ms: u64) {
        // What is due at this very moment happens too, so that it does not matter how often somebody asks for that.
        let end = VirtualTime::from_millis(ms).max(self.world.now());
        loop {
            let calls = self.world.run_to_call(end);
            if calls.is_empty() {
                return;
            }
            for call in calls {
                self.answer(call);
            }
        }
    }

    fn answer(&mut self, call: Callback) {
        match call {
            Callback::Rings(Alarm::Mine(changes)) => {
                if let Some(host) = self.mining.try_now(changes, &mut self.world) {
                    self.find_block(host);
                }
            }
            Callback::Rings(Alarm::Pay) => self.pay_at_random(),
            Callback::Rings(Alarm::Attack(turn)) => self.attacker_wakes(turn),
            Callback::HasNewTip(host) => self.attacker_sees_tip(host),
        }
    }

    /// Does something in the world, now. A success becomes a part of the story, which goes on from here: what is left
    /// of a story that is played again does not happen any more. After a refusal nothing has changed.
    pub fn act(&mut self, action: Action) -> Result<Done, Refusal> {
        self.pass_time(self.now_ms());
        let done = self.carry_out(action)?;
        self.recorder.stop_replay();
        Ok(done)
    }

    /// An action of an [opened](Play::open) story that was refused. What came after it did not happen.
    pub fn refused(&self) -> Option<&Refusal> {
        self.recorder.refusal()
    }

    /// Virtual milliseconds since the beginning.
    pub fn now_ms(&self) -> u64 {
        self.world.now().as_millis()
    }

    /// Settings and actions so far, with this moment as the one to look at.
    pub fn story(&self) -> Story {
        self.recorder.story(self.now_ms())
    }

    /// The story until now, with a check value.
    pub fn checked_story(&mut self) -> Story {
        Story { check: Some(self.check_value()), ..self.story() }
    }

    /// Whether this world is not the one that the author of a link saw. Only the moment of the link can show that.
    pub fn differs_from(&mut self, link: &Story) -> bool {
        let done = link.actions.iter().take_while(|(at_ms, _)| *at_ms <= link.look_at_ms);
        let is_there = self.now_ms() == link.look_at_ms && self.recorder.actions().iter().eq(done);
        is_there && link.check.is_some_and(|check| check != self.check_value())
    }

    fn check_value(&mut self) -> u16 {
        let LogHash([first, second, ..]) = self.log_hash();
        u16::from_be_bytes([first, second])
    }

    /// A hash over everything that has happened until now.
    pub fn log_hash(&mut self) -> LogHash {
        self.pass_time(self.now_ms());
        self.world.log().hash()
    }
}

impl Play {
    pub fn settings(&self) -> &Settings {
        self.recorder.settings()
    }

    /// What the nodes' clocks showed when the world began. Headers have dates by these clocks.
    pub fn began_at(&self) -> Timestamp {
        self.world.start
    }

    /// The date at a moment of the world, which is given in virtual milliseconds.
    pub fn date_ms(&self, at_ms: u64) -> u64 {
        self.began_at().as_millis() + at_ms
    }

    /// The nodes, and what they know. Hosts from `settings().nodes` on belong to attackers, and run only when needed.
    pub fn world(&self) -> &World {
        &self.world
    }

    /// What a node is called: `node-1`, or `attacker`.
    pub fn name_of(&self, node: usize) -> String {
        if node < self.settings().nodes { node_name(node) } else { "attacker".to_owned() }
    }

    /// The links of the network, also those that are cut. The first node of each calls the second.
    pub fn links(&self) -> &[Link] {
        &self.links
    }

    /// Whether the user has cut the link between these nodes.
    pub fn is_cut(&self, a: usize, b: usize) -> bool {
        self.cut.contains(&(a.max(b), a.min(b)))
    }

    /// The hash rate of a node, as a share without a unit.
    pub fn share(&self, node: usize) -> u32 {
        self.mining.shares.get(node).copied().unwrap_or(0)
    }

    /// The part of their hash rates at which all miners work.
    pub fn speed_percent(&self) -> u32 {
        self.mining.speed_percent
    }

    /// Hashes a second that a share of 1 stands for, at full speed.
    pub fn hashes_per_share(&self) -> f64 {
        self.mining.hashes_per_share()
    }

    /// Hashes a second of a node's miner at present. 0 if the node is down.
    pub fn hash_rate(&self, node: usize) -> f64 {
        let share = if self.world.node(node).is_some() { self.share(node) } else { 0 };
        f64::from(share) * self.hashes_per_share() * f64::from(self.speed_percent()) / 100.0
    }

    /// The region of a node, if the nodes are all over the world.
    pub fn region(&self, node: usize) -> Option<Region> {
        match &self.world.network().latency {
            Latency::Regions { of } => of.get(node).copied(),
            _ => None,
        }
    }

    /// The people, and last the miner, who gets the rewards of all nodes.
    pub fn people(&self) -> &[Person] {
        &self.people
    }

    /// The attack under way, or the last one.
    pub fn attack(&self) -> Option<&AttackState> {
        self.attacker.attack.as_ref().map(|attack| &attack.shown)
    }

    pub fn selfish(&self) -> Option<&Pool> {
        self.attacker.selfish.as_ref()
    }

    pub fn eclipse(&self) -> Option<&Siege> {
        self.attacker.eclipse.as_ref()
    }

    /// The last messages of a node, the oldest first.
    pub fn letters(&self, node: usize) -> impl Iterator<Item = &Letter> {
        self.world.letters(node)
    }

    /// What has happened since the last call.
    pub fn take_news(&mut self) -> Vec<News> {
        self.world.take_news()
    }

    /// Whether to collect news. While a world runs silently, nobody needs them.
    pub fn collect_news(&mut self, wanted: bool) {
        self.world.collect_news(wanted);
    }
}
