//! The one thread that owns a running network: its processes, what is [`Desired`] of them, and its files.
//!
//! A control changes what is desired. In each [round](Owner::round), the owner looks at the processes, and the pure
//! function [`reconcile`](reconcile::reconcile) says what to do about the difference. After `kill node-2`, for example:
//!
//! 1. [`Desired::kill`] notes that the node should not run.
//! 2. The next round sends SIGKILL. The round after it tells the nodes that dial it to forget its address.
//! 3. When the process has ended, a round writes `state.json`, and the control returns. Nothing starts the node until
//!    [`Desired::restart`] wants it again. After a crash it would still be desired, and would start by itself.
//!
//! Each round also checks whether an attack holds `pause.lock`, and if so pauses the miners.
//!
//! The owner never waits for a node or a wallet. Its calls to nodes run in the background. Whatever takes longer is a
//! job of [`testnet`](crate::testnet), which runs in the thread of its caller.
//!
//! Read [`desired`], [`observed`] and [`mod@reconcile`] first: they have no I/O. [`effects`] carries out what they decide,
//! [`surveys`] has the observer ask the nodes, [`handle`] takes requests, and [`publish`] tells others.

mod claim;
mod desired;
mod effects;
mod handle;
mod observed;
mod publish;
mod reconcile;
mod surveys;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::time::{Duration, Instant};

use tally_primitives::hash::BlockHash;
use tally_process::files::is_held;
use tally_process::system::End;
use tally_testnet_core::topology::{self, Link, node_name};

use crate::files::{Error, Layout, logs, save_json};
use crate::network::{Conditions, Person, Settings, people};
use crate::nodes::{DelayProxy, Homes, Node, Observer, Plan, delay, homes};
use handle::Request;
use observed::{Observed, ObservedNode, Report};
use reconcile::{Effect, reconcile};
use surveys::Surveys;

pub(crate) use claim::Claim;
pub use desired::{Desired, DesiredLink, DesiredNode, Route};
pub(crate) use handle::Handle;
pub use handle::Turn;
pub use publish::{Event, Status};

/// How soon an attack gets its pause. Until then, the attacker may lose a lead that the theory counts as a win.
const ATTACK_INTERVAL: Duration = Duration::from_millis(10);

/// Between two rounds while a node starts or ends, or a survey is near. A request also begins a round.
const BUSY_INTERVAL: Duration = Duration::from_millis(100);

/// Between two rounds at other times, and between two looks at the people and the logs.
const IDLE_INTERVAL: Duration = Duration::from_millis(500);

/// The stages of a network, from its start to its end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    /// Not all nodes have addresses yet, so the wallets cannot learn them.
    Starting,
    Connecting,
    Running,
    /// No file is written any more, except the settings.
    Stopping,
    /// The owner's thread ends.
    Ended,
}

pub(crate) struct Owner {
    pub desired: Desired,
    observed: Observed,
    pub stage: Stage,
    /// Whether a restore is replacing the files.
    is_restoring: bool,
    nodes: Vec<Node>,
    proxies: BTreeMap<Link, Arc<DelayProxy>>,
    homes: Option<Homes>,

    layout: Layout,
    settings: Settings,
    spacing_seconds: u32,
    people: Vec<Person>,
    /// Until the stop. It is dropped after the nodes.
    claim: Option<Claim>,

    pub handle: Handle,
    requests: Receiver<Request>,
    /// The jobs that work with a path or wait for it. The first one works.
    turns: BTreeMap<PathBuf, VecDeque<Sender<()>>>,
    pub surveys: Surveys,
    watchers: Vec<Sender<Event>>,
    /// What the watchers and the files know.
    published: Arc<Status>,
    /// Whether a file could not be written, and is out of date.
    has_unwritten_file: bool,
    housekeeping_at: Instant,
}

impl Owner {
    /// An owner whose nodes are all down.
    pub fn new(
        claim: Claim,
        settings: Settings,
        spacing_seconds: u32,
        plans: Vec<Plan>,
        homes: Option<Homes>,
    ) -> Owner {
        let layout = claim.layout().clone();
        let desired = Desired {
            nodes: vec![DesiredNode::default(); plans.len()],
            links: planned_links(plans.len(), homes.as_ref()),
            is_isolated: true,
            ..Desired::default()
        };
        let (sender, requests) = channel();

        Owner {
            desired,
            observed: Observed { nodes: plans.iter().map(|plan| ObservedNode::new(plan.preferred)).collect() },
            stage: Stage::Starting,
            is_restoring: false,
            nodes: plans.into_iter().map(|plan| Node::new(&layout, plan)).collect(),
            proxies: BTreeMap::new(),
            homes,
            settings,
            spacing_seconds,
            people: Vec::new(),
            claim: Some(claim),
            handle: Handle(sender),
            requests,
            turns: BTreeMap::new(),
            surveys: Surveys::new(Observer::new(&layout)),
            watchers: Vec::new(),
            published: Arc::default(),
            has_unwritten_file: false,
            housekeeping_at: Instant::now(),
            layout,
        }
    }

    /// The first start of the nodes. Unlike a later one, it is not repeated if it fails.
    pub fn start_nodes(&mut self) -> Result<(), Error> {
        let now = Instant::now();
        for effect in reconcile(&self.desired, &self.observed, now) {
            if let Effect::Start(node, start) = effect {
                let pid = self.nodes[node].start(&start)?;
                self.record(node, Report::Started { pid }, now);
            }
        }
        save_json(&self.layout.state(), &self.processes())
    }

    /// The owner's thread.
    pub fn run(mut self) {
        while self.stage != Stage::Ended {
            self.round(Instant::now());
            if let Ok(request) = self.requests.recv_timeout(self.interval()) {
                request(&mut self);
            }
        }
    }

    fn round(&mut self, now: Instant) {
        self.look_at_processes(now);
        self.desired.is_held_by_attack = is_held(&self.layout.pause_lock());

        self.adjust_proxies();
        for effect in reconcile(&self.desired, &self.observed, now) {
            self.carry_out(effect, now);
        }

        if now >= self.housekeeping_at {
            self.housekeeping_at = now + IDLE_INTERVAL;
            self.run_housekeeping();
        }
        self.publish(now);
        self.begin_survey_if_due(now);
    }

    /// The longest time until the next round.
    fn interval(&self) -> Duration {
        let is_settled = |node: usize| match self.desired.nodes[node].should_run {
            true => self.observed.is_ready(node),
            false => self.observed.nodes[node].process.is_none(),
        };

        if is_held(&self.layout.attack_lock()) {
            ATTACK_INTERVAL
        } else if self.surveys.published.is_none() || !(0..self.nodes.len()).all(is_settled) {
            BUSY_INTERVAL
        } else {
            IDLE_INTERVAL
        }
    }

    fn record(&mut self, node: usize, report: Report, now: Instant) {
        if let Some(notice) = self.observed.record(&mut self.desired, node, report, now) {
            self.tell_watchers(&Event::Notice(notice.said(&node_name(node))));
        }
    }

    fn adjust_proxies(&self) {
        for (link, proxy) in &self.proxies {
            proxy.set_delay(self.desired.links[link].delay);
            if let Some(addresses) = self.observed.nodes[link.to].addresses {
                proxy.lead_to(addresses.listen);
            }
        }
    }

    fn run_housekeeping(&mut self) {
        if self.desired.halt.is_some() || self.layout.is_gone() {
            return;
        }

        logs::rotate(&self.layout.up_log());
        self.nodes.iter_mut().for_each(Node::rotate_log);
        self.read_people();
        if self.has_unwritten_file {
            self.has_unwritten_file = self.write_files().is_err();
        }
    }

    /// `testnet person` may have added somebody. If a file is damaged now, the people stay as they were.
    fn read_people(&mut self) {
        if let Ok(people) = people::all(&self.layout, &self.settings) {
            self.people = people;
        }
    }
}

/// The changes that need more than [`Desired`].
impl Owner {
    /// Makes the date, the rules, the miners and the links those of a stopped or saved network.
    pub fn continue_from(&mut self, settings: &Settings, conditions: &Conditions) -> Result<(), Error> {
        self.desired.ahead_seconds = settings.clock_ahead_seconds;
        self.desired.speed = conditions.speed;

        let usual_rate = settings.hashrate as f64 / f64::from(settings.nodes);
        for (index, node) in self.desired.nodes.iter_mut().enumerate() {
            node.hash_rate = conditions.hashrates.get(index).copied().unwrap_or(usual_rate);
            node.has_old_rules = settings.old_rules.contains(&index);
        }

        for (link, setting) in &mut self.desired.links {
            setting.is_cut = conditions.cut.contains(&(link.from, link.to));
            setting.delay = Duration::ZERO;
        }
        // With another number of nodes, there are other links.
        for (from, to, seconds) in conditions.slow.iter().copied() {
            let link = Link { from, to };
            if self.desired.links.contains_key(&link) && self.homes.is_none() {
                self.set_delay(link, delay(seconds)?)?;
            }
        }
        Ok(())
    }

    /// Returns the right to the directory, unless a stop has begun before.
    pub fn begin_stop(&mut self) -> Option<Claim> {
        self.stage = Stage::Stopping;
        self.claim.take()
    }

    /// Kills all nodes, and makes a saved network the desired one. So later controls apply to that network.
    pub fn begin_restore(
        &mut self,
        saved: &Settings,
        conditions: &Conditions,
        genesis: BlockHash,
    ) -> Result<(), Error> {
        self.is_restoring = true;
        self.desired.halt = Some(End::Kill);
        for index in 0..self.nodes.len() {
            self.desired.restart(index);
        }

        // A program of the user stays, and gets a checkpoint of the restored chain.
        for own in self.desired.nodes.iter_mut().filter_map(|node| node.own_program.as_mut()) {
            own.since = genesis;
        }
        self.continue_from(saved, conditions)
    }

    /// Lets the nodes start from the replaced files. A `mine` that was still running may have moved the saved date.
    pub fn finish_restore(&mut self, saved_ahead_seconds: u32) {
        self.is_restoring = false;
        self.desired.halt = None;
        self.desired.ahead_seconds = saved_ahead_seconds;

        self.read_people();
        self.tell_watchers(&Event::Restored(Arc::new(self.status())));
    }

    /// Sets how long messages take over a link. From its first delay on, a link leads through a proxy.
    pub fn set_delay(&mut self, link: Link, delay: Duration) -> Result<(), Error> {
        if self.homes.is_some() {
            return Err(Error::bad("links between routers cannot be slowed: start the network without --routers"));
        }

        let proxy = match self.proxies.entry(link) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => new.insert(DelayProxy::open().map_err(Error::system("open a port for a slow link"))?),
        };
        let route = Route::Through(proxy.address());
        self.desired.links.entry(link).and_modify(|setting| *setting = DesiredLink { delay, route, ..*setting });
        Ok(())
    }

    /// Moves the network's date forward, and returns how far it is ahead now. A `miner` is not told: its job sets the
    /// date before each block.
    ///
    /// Blocks on demand take hardly any time, but their timestamps must be as far apart as those of usual blocks:
    /// otherwise the difficulty would double with every forty of them, and time locks would not open.
    pub fn advance_date(&mut self, seconds: u32, miner: Option<usize>) -> u32 {
        self.desired.ahead_seconds = self.desired.ahead_seconds.saturating_add(seconds);
        if let Some(process) = miner.and_then(|miner| self.observed.nodes[miner].process.as_mut()) {
            process.ahead_seconds.value = self.desired.ahead_seconds;
        }
        self.desired.ahead_seconds
    }
}

fn planned_links(count: usize, homes: Option<&Homes>) -> BTreeMap<Link, DesiredLink> {
    let route = |link: Link| match homes {
        None => Route::Direct,
        Some(homes) if link.to == 0 => Route::Through(homes.public),
        Some(_) => Route::Identity,
    };
    let links = if homes.is_some() { homes::links(count) } else { topology::links(count) };
    links.into_iter().map(|link| (link, DesiredLink { route: route(link), ..DesiredLink::default() })).collect()
}

#[cfg(test)]
mod tests;
