//! Attackers who play by the nodes' protocol: their blocks are real ones, and the honest nodes follow their own rules.
//!
//! One attack runs at a time, on the spare hosts. [`Attackers`] starts and ends it, and passes the world's callbacks on
//! to it.
//!
//! # Map
//!
//! The modules, lowest first. Each imports only from those before it, and none has access to [`Attackers`].
//!
//! | module | what |
//! |---|---|
//! | `chains` | how attackers read the chains of hosts, and copy blocks between them |
//! | `double_spend` | two transactions that spend the same coins |
//! | `race` | the 51 % attack |
//! | [`selfish`] | selfish mining |
//! | [`eclipse`] | the eclipse attack |

mod chains;
mod double_spend;
pub mod eclipse;
mod race;
pub mod selfish;

use serde_json::json;
use tally_testnet_core::attack::AttackState;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::refusal::Refusal;

use crate::play::actions::nobody_mines;
use crate::play::attackers::double_spend::ATTACKER;
use crate::play::attackers::eclipse::Siege;
use crate::play::attackers::race::Race;
use crate::play::attackers::selfish::Pool;
use crate::play::hosts::{SPARE_HOSTS, honest_nodes, running_node, spare_host};
use crate::play::mining::Mining;
use crate::play::people::People;
use crate::play::settings::within;
use crate::play::topology::Topology;
use crate::world::World;
use crate::world::news::{Alarm, What};

/// The greatest share of the whole hash rate that an attacker can have, in percent.
const MAX_SHARE_PERCENT: u32 = 95;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Race,
    Selfish,
    Eclipse,
}

impl Kind {
    fn name(self) -> LocalizedMessage {
        LocalizedMessage::plain(match self {
            Kind::Race => "attacker.attack",
            Kind::Selfish => "attacker.selfish",
            Kind::Eclipse => "attacker.eclipse",
        })
    }
}

/// The last attack of each kind. An attack stays here after its end, because a stage still shows its result.
#[derive(Debug, Default)]
pub(super) struct Attackers {
    race: Option<Race>,
    pool: Option<Pool>,
    siege: Option<Siege>,
    running: Option<Kind>,
    /// Counts the attacks, so that an alarm of an earlier one can be ignored.
    generation: u32,
}

impl Attackers {
    pub fn race(&self) -> Option<&AttackState> {
        self.race.as_ref().map(Race::shown)
    }

    pub fn pool(&self) -> Option<&Pool> {
        self.pool.as_ref()
    }

    pub fn siege(&self) -> Option<&Siege> {
        self.siege.as_ref()
    }

    /// The index of Alice, if this host mines her branch of a 51 % attack.
    pub fn double_spender_at(&self, world: &World, host: usize) -> Option<usize> {
        (self.running == Some(Kind::Race) && host == race::attacker_host(world)).then_some(ATTACKER)
    }

    /// A host that the attacker follows has a new tip.
    pub fn on_new_tip(&mut self, world: &mut World, mining: &mut Mining, people: &People, host: usize) {
        let alarm = self.alarm();

        match self.running {
            Some(Kind::Race) => self.advance_race(world, mining, people),
            Some(Kind::Selfish) => {
                if let Some(pool) = &mut self.pool {
                    pool.on_new_tip(world, host, alarm);
                }
            }
            // The victim's chain is also of interest when its peers are honest again.
            Some(Kind::Eclipse) | None => {
                if let Some(siege) = &mut self.siege {
                    siege.observe_chains(world);
                }
            }
        }

        world.tell(What::Attackers);
    }

    pub fn on_alarm(&mut self, world: &mut World, mining: &mut Mining, people: &People, generation: u32) {
        if generation != self.generation {
            return;
        }

        match self.running {
            Some(Kind::Race) => self.advance_race(world, mining, people),
            Some(Kind::Selfish) => {
                if let Some(pool) = &mut self.pool {
                    pool.measure_tie(world, mining);
                }
            }
            Some(Kind::Eclipse) | None => {}
        }

        world.tell(What::Attackers);
    }

    /// With `steps` the attack waits for the user before each of its phases.
    pub fn start_race(
        &mut self,
        world: &mut World,
        mining: &mut Mining,
        people: &People,
        share_percent: u32,
        confirmations: u32,
        steps: bool,
    ) -> Result<(), Refusal> {
        self.check_can_start(mining, share_percent)?;
        Race::check_can_start(world, people, confirmations)?;

        self.begin(world, Kind::Race);
        self.race = Some(Race::new(world, share_percent, confirmations, steps, self.alarm()));
        self.advance_race(world, mining, people);
        Ok(())
    }

    /// Lets a race that waits for the user enter its next phase.
    pub fn resume_race(&mut self, world: &mut World, mining: &mut Mining, people: &People) -> Result<(), Refusal> {
        self.check_running(Kind::Race)?;

        if let Some(race) = &mut self.race {
            race.resume(world, mining)?;
        }
        self.advance_race(world, mining, people);
        Ok(())
    }

    pub fn stop_race(&mut self, world: &mut World, mining: &mut Mining, people: &People) -> Result<(), Refusal> {
        self.check_running(Kind::Race)?;

        if let Some(race) = &mut self.race {
            race.abort(world, people, &LocalizedMessage::plain("story.stopped"));
        }
        self.end(world, mining);
        Ok(())
    }

    fn advance_race(&mut self, world: &mut World, mining: &mut Mining, people: &People) {
        let Some(race) = &mut self.race else { return };

        race.advance(world, mining, people);
        if race.is_over() {
            self.end(world, mining);
        }
    }

    pub fn start_selfish(&mut self, world: &mut World, mining: &mut Mining, share_percent: u32) -> Result<(), Refusal> {
        self.check_can_start(mining, share_percent)?;
        let origin = *honest_nodes(world).first().ok_or_else(nobody_mines)?;

        self.begin(world, Kind::Selfish);
        self.pool = Some(Pool::start(world, mining, origin, share_percent));
        Ok(())
    }

    pub fn stop_selfish(&mut self, world: &mut World, mining: &mut Mining) -> Result<(), Refusal> {
        self.check_running(Kind::Selfish)?;

        if let Some(pool) = &mut self.pool {
            pool.stop();
        }
        self.end(world, mining);
        Ok(())
    }

    pub fn start_eclipse(
        &mut self,
        world: &mut World,
        mining: &mut Mining,
        people: &People,
        topology: &mut Topology,
        victim: usize,
    ) -> Result<(), Refusal> {
        self.check_can_start(mining, eclipse::SHARE_PERCENT)?;
        running_node(world, victim)?;

        self.begin(world, Kind::Eclipse);
        self.siege = Some(Siege::start(world, mining, people, topology, victim));
        Ok(())
    }

    pub fn stop_eclipse(
        &mut self,
        world: &mut World,
        mining: &mut Mining,
        topology: &mut Topology,
    ) -> Result<(), Refusal> {
        self.check_running(Kind::Eclipse)?;

        self.end(world, mining);
        if let Some(siege) = &mut self.siege {
            siege.stop(world, topology);
        }
        Ok(())
    }

    fn check_can_start(&self, mining: &Mining, share_percent: u32) -> Result<(), Refusal> {
        if let Some(kind) = self.running {
            return Err(Refusal::new("refusal.busy", json!({ "what": kind.name() })).with_hint("hint.wait"));
        }
        within("range.attacker", share_percent.into(), 1, MAX_SHARE_PERCENT.into())?;
        if mining.has_hash_rate() { Ok(()) } else { Err(nobody_mines()) }
    }

    fn check_running(&self, kind: Kind) -> Result<(), Refusal> {
        if self.running != Some(kind) {
            return Err(Refusal::new("refusal.nothing", json!({ "what": kind.name() })));
        }
        Ok(())
    }

    fn begin(&mut self, world: &mut World, kind: Kind) {
        self.running = Some(kind);
        self.generation += 1;

        // An eclipse that has ended still follows its victim.
        world.follow([]);
        world.tell(What::Attackers);
    }

    fn end(&mut self, world: &mut World, mining: &mut Mining) {
        self.running = None;
        world.follow([]);

        mining.remove_attacker(world);
        for index in 0..SPARE_HOSTS {
            world.kill(spare_host(world, index));
        }

        world.tell(What::Attackers);
    }

    /// The alarm that wakes the running attack.
    fn alarm(&self) -> Alarm {
        Alarm::Attack(self.generation)
    }
}
