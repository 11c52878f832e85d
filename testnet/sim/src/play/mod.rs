//! A world that somebody plays with: nodes, miners, people and attackers, and what the user does to them.
//!
//! A world is a function of its [`Settings`] and of the user's timed [`Action`]s, which make a [`Story`]. It does not
//! matter in which steps it runs, nor on which processor: the [log hash](Play::log_hash) is the same. So the text of a
//! story is a link that shows everybody the same fork.
//!
//! # Reading this
//!
//! Two things move a [`Play`]. Time passes in `pass_time`, which runs the [`World`] to its next callback and hands that
//! to the miners, the people or the attackers. The user acts in [`Play::act`], and `controls` shows the part for each
//! action.
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those before it.
//!
//! These are the *parts* of a play and what they share. Each part owns its state and has no access to [`Play`]. Its
//! methods take the world and the other parts that they need.
//!
//! | module | what |
//! |---|---|
//! | [`settings`] | what a world is made of, with the limits of each setting |
//! | [`actions`] | what the user can do, and the results |
//! | `hosts` | which hosts are nodes of the network, and which belong to attackers |
//! | `topology` | the links between the nodes, and which of them are cut |
//! | [`people`] | keys, coins and payments |
//! | `history` | the network's rules, and the chain that exists before somebody plays |
//! | `mining` | hash rates, and which host finds the next block |
//! | `attackers` | the 51 % attack, selfish mining and the eclipse attack |
//! | [`story`] | settings and timed actions, and their text as a link |
//! | `recorder` | records the user's actions, and replays those of a story |
//! | `summary` | a world in a few numbers, and the branches of its chain |
//!
//! This adds methods to [`Play`]. They combine the parts with each other.
//!
//! | module | what |
//! |---|---|
//! | `controls` | which part carries out which action |

pub mod actions;
mod attackers;
mod controls;
pub mod history;
mod hosts;
mod mining;
pub mod people;
mod recorder;
pub mod settings;
pub mod story;
mod summary;
mod topology;

use tally_present::miner_name::MinerName;
use tally_primitives::hash::BlockHash;
use tally_primitives::random::Random;
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height, Timestamp};
use tally_testnet_core::attack::AttackState;
use tally_testnet_core::coins::Coin;

use crate::events::{LogHash, VirtualTime};
use crate::network::regions::Region;
use crate::network::{Latency, Link, Network};
use crate::play::attackers::Attackers;
use crate::play::history::make_history;
use crate::play::hosts::SPARE_HOSTS;
use crate::play::mining::Mining;
use crate::play::people::{Order, People};
use crate::play::recorder::Recorder;
use crate::play::topology::Topology;
use crate::world::news::{Alarm, Callback, Letter, News};
use crate::world::{World, WorldConfig, start_time};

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
    topology: Topology,
    people: People,
    mining: Mining,
    attackers: Attackers,
}

impl Play {
    pub fn new(settings: Settings) -> Result<Play, Refusal> {
        settings.check()?;
        let seed = u64::from(settings.seed);
        let mut random = Random::new(seed.wrapping_add(0x0070_6c61_7965_7273));

        let host_count = settings.nodes + SPARE_HOSTS;
        let topology = Topology::new(settings::links(settings.nodes, settings.seed));
        let network = match settings.delay {
            Delay::Constant { ms } => Network::constant(ms.into()),
            Delay::Regions => Network::world(host_count, &mut random),
        };

        let mut people = People::new(&settings, random);
        let history = make_history(&settings, people.all(), start_time());
        let mut mining = Mining::new(&settings, &history.params.target_limit());

        let mut world = World::new(WorldConfig {
            idle: SPARE_HOSTS,
            history: Some(history),
            old_rules: (settings.nodes - settings.old_rules.unwrap_or(0)..settings.nodes).collect(),
            trickle_mean_ms: TRICKLE_MS,
            // Nobody looks for peers here, so addresses would only cost time.
            gossip: false,
            ..WorldConfig::new(seed, host_count, topology.links().to_vec(), network)
        });
        world.start_observer();

        mining.reschedule(&mut world);
        people.schedule_payment(&mut world);

        Ok(Play { world, recorder: Recorder::new(settings), topology, people, mining, attackers: Attackers::default() })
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

    /// Runs the world until it has callbacks, hands those to the parts, and repeats that until the time is over.
    fn pass_time(&mut self, ms: u64) {
        // What is due at this very moment happens too, so that it does not matter how often somebody asks for that.
        let end = VirtualTime::from_millis(ms).max(self.world.now());

        loop {
            let callbacks = self.world.run_to_call(end);
            if callbacks.is_empty() {
                return;
            }

            for callback in callbacks {
                self.handle(callback);
            }
        }
    }

    fn handle(&mut self, callback: Callback) {
        let Play { world, people, mining, attackers, .. } = self;

        match callback {
            Callback::Rings(Alarm::Mine(generation)) => {
                if let Some(host) = mining.try_now(world, generation) {
                    self.find_block(host);
                }
            }
            Callback::Rings(Alarm::Pay) => people.pay_at_random(world),
            Callback::Rings(Alarm::Attack(generation)) => attackers.on_alarm(world, mining, people, generation),
            Callback::HasNewTip(host) => attackers.on_new_tip(world, mining, people, host),
        }
    }

    /// A host finds a block now. The coinbase of a selfish pool or of an eclipse names nobody.
    fn find_block(&mut self, host: usize) -> Option<(BlockHash, Height)> {
        if let Some(index) = self.attackers.double_spender_at(&self.world, host) {
            let alice = &self.people.all()[index];
            let memo = alice.name.parse::<MinerName>().ok()?.memo_part();
            return self.world.find_block_on(host, alice.lock, &memo);
        }

        let memo = if host < self.settings().nodes { hosts::memo_of(host) } else { Vec::new() };
        self.world.find_block_on(host, self.people.miner().lock, &memo)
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
        start_time()
    }

    /// The date at a moment of the world, which is given in virtual milliseconds.
    pub fn date_ms(&self, at_ms: u64) -> u64 {
        hosts::date_ms(at_ms)
    }

    /// The nodes, and what they know. Hosts from `settings().nodes` on belong to attackers, and run only when needed.
    pub fn world(&self) -> &World {
        &self.world
    }

    /// What a node is called: `node-1`, or `attacker`.
    pub fn name_of(&self, node: usize) -> String {
        hosts::name_of(&self.world, node)
    }

    /// The links of the network, also those that are cut. The first node of each calls the second.
    pub fn links(&self) -> &[Link] {
        self.topology.links()
    }

    /// Whether the user has cut the link between these nodes.
    pub fn is_cut(&self, a: usize, b: usize) -> bool {
        self.topology.is_cut(a, b)
    }

    /// The hash rate of a node, as a share without a unit.
    pub fn share(&self, node: usize) -> u32 {
        self.mining.share(node)
    }

    /// The part of their hash rates at which all miners work.
    pub fn speed_percent(&self) -> u32 {
        self.mining.speed_percent()
    }

    /// Hashes a second that a share of 1 stands for, at full speed.
    pub fn hashes_per_share(&self) -> f64 {
        self.mining.hashes_per_share()
    }

    /// Hashes a second of a node's miner at present. 0 if the node is down.
    pub fn hash_rate(&self, node: usize) -> f64 {
        self.mining.hash_rate(&self.world, node)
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
        self.people.all()
    }

    /// What a person has in blocks, as the home node sees it. `None` if that is down.
    pub fn balance(&self, person: usize) -> Option<Amount> {
        self.people().get(person)?.balance(&self.world)
    }

    /// A person's unspent coins, as the home node sees them with its mempool. `None` if that is down.
    pub fn coins(&self, person: usize) -> Option<Vec<Coin>> {
        self.people().get(person)?.coins(&self.world)
    }

    /// A signed payment that no node gets.
    pub fn signed_payment(&self, from: usize, to: usize, amount: Amount) -> Result<Transaction, Refusal> {
        self.people.signed_payment(&self.world, &Order::new(from, to, amount))
    }

    /// The attack under way, or the last one.
    pub fn attack(&self) -> Option<&AttackState> {
        self.attackers.race()
    }

    pub fn selfish(&self) -> Option<&Pool> {
        self.attackers.pool()
    }

    /// The highest block that the pool has published, with a host that has it. The others know it too, but follow it
    /// only if it is better than theirs.
    pub fn published_by_pool(&self) -> Option<(usize, BlockHash, Height)> {
        self.selfish()?.last_published(&self.world)
    }

    pub fn eclipse(&self) -> Option<&Siege> {
        self.attackers.siege()
    }

    /// Every branch that a node knows, the best one first.
    pub fn branches(&self) -> Vec<Branch> {
        summary::branches(&self.world)
    }

    pub fn summary(&mut self) -> Summary {
        let log_hash = self.log_hash();
        let branches = self.branches();
        let followed = branches.iter().filter(|branch| !branch.nodes.is_empty());

        Summary {
            now_ms: self.now_ms(),
            height: followed.map(|branch| branch.height).max().unwrap_or(0),
            blocks: self.world.blocks_mined(),
            branches,
            payments: self.people.payments(),
            actions: self.recorder.actions().len(),
            events: self.world.log().events(),
            log_hash,
        }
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
