//! Nodes without processes: each knows only its limit, its date and the addresses that it dials.

use std::collections::BTreeSet;
use std::net::{Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};

use tally_primitives::random::Random;
use tally_process::system::End;
use tally_testnet_core::topology::{self, Link};

use crate::network::Addresses;
use crate::nodes::{Ending, Start};
use crate::owner::desired::{Desired, DesiredLink, DesiredNode, Route};
use crate::owner::observed::{Call, MAX_RESTART_DELAY, Observed, ObservedNode, REPEAT_EVERY, Report};
use crate::owner::reconcile::{Effect, reconcile};

pub const HASH_RATE: f64 = 100.0;

pub struct World {
    pub desired: Desired,
    observed: Observed,
    nodes: Vec<ModelNode>,
    now: Instant,
    next_pid: u32,
    next_port: u16,
    random: Random,
}

#[derive(Default)]
struct ModelNode {
    process: Option<ModelProcess>,
    fails_to_start: bool,
    /// What the owner learns in its next round.
    reports: Vec<Report>,
}

pub struct ModelProcess {
    pid: u32,
    listen: SocketAddr,
    /// The desired restarts when it started.
    restarts: u32,
    pub limit: f64,
    ahead_seconds: u32,
    pub dials: BTreeSet<String>,
    is_hanging: bool,
    /// The calls that it has received while it hangs.
    backlog: Vec<Call>,
}

impl World {
    /// No node has started yet.
    pub fn new(count: usize, seed: u64) -> World {
        let desired = Desired {
            nodes: vec![DesiredNode { should_run: true, hash_rate: HASH_RATE, ..DesiredNode::default() }; count],
            links: topology::links(count).into_iter().map(|link| (link, DesiredLink::default())).collect(),
            speed: 1.0,
            ..Desired::default()
        };
        World {
            desired,
            observed: Observed { nodes: vec![ObservedNode::default(); count] },
            nodes: (0..count).map(|_| ModelNode::default()).collect(),
            now: Instant::now(),
            next_pid: 1,
            next_port: 1_000,
            random: Random::new(seed),
        }
    }

    pub fn running(count: usize) -> World {
        let mut world = World::new(count, 0);
        world.settle();
        world
    }

    pub fn process(&mut self, node: usize) -> &mut ModelProcess {
        self.nodes[node].process.as_mut().expect("it runs")
    }

    pub fn effects(&self) -> Vec<Effect> {
        reconcile(&self.desired, &self.observed, self.now)
    }

    /// Lets time pass, and makes a round as the owner does. Returns its effects.
    pub fn round(&mut self, later: Duration) -> Vec<Effect> {
        self.now += later;
        for node in 0..self.nodes.len() {
            for report in std::mem::take(&mut self.nodes[node].reports) {
                self.record(node, report);
            }
        }

        let effects = self.effects();
        for effect in effects.clone() {
            match effect {
                Effect::Start(node, start) => self.start(node, &start),
                Effect::End(node, how) => self.end(node, how),
                Effect::Call(node, calls) => self.call(node, calls),
            }
        }
        effects
    }

    /// Makes rounds until nothing has happened for longer than any pause.
    pub fn settle(&mut self) {
        let mut quiet = Duration::ZERO;
        for _ in 0..200 {
            quiet = if self.round(REPEAT_EVERY).is_empty() { quiet + REPEAT_EVERY } else { Duration::ZERO };
            if quiet > MAX_RESTART_DELAY + REPEAT_EVERY {
                return;
            }
        }
        panic!("the effects never end: {:?}", self.effects());
    }

    pub fn survey_finds(&mut self, connected: &[Link]) {
        self.observed.record_links(&self.desired, connected, self.now);
    }

    fn record(&mut self, node: usize, report: Report) {
        self.observed.record(&mut self.desired, node, report, self.now);
    }

    fn start(&mut self, node: usize, start: &Start) {
        assert!(self.nodes[node].process.is_none(), "a node runs twice");
        assert!(self.desired.halt.is_none(), "a node starts while a job has its files");

        let pid = self.next_pid;
        let free = SocketAddr::from((Ipv4Addr::LOCALHOST, self.next_port));
        let listen = start.addresses.map_or(free, |addresses| addresses.listen);
        self.next_pid += 1;
        self.next_port += 1;

        self.record(node, Report::Started { pid });
        self.nodes[node].process = Some(ModelProcess {
            pid,
            listen,
            restarts: self.desired.nodes[node].restarts,
            limit: start.limit,
            ahead_seconds: start.ahead_seconds,
            dials: BTreeSet::new(),
            is_hanging: false,
            backlog: Vec::new(),
        });

        if self.nodes[node].fails_to_start {
            self.crash(node);
        } else {
            self.nodes[node].reports.push(Report::Ready(Addresses { listen, rpc: listen, web: None, stratum: None }));
        }
    }

    fn end(&mut self, node: usize, how: End) {
        self.record(node, Report::ToldToEnd(how));
        if how == End::Kill || !self.process(node).is_hanging {
            self.exit(node, how == End::Ask);
        }
    }

    fn call(&mut self, node: usize, calls: Vec<Call>) {
        self.record(node, Report::Called);
        let process = self.process(node);

        let answer = if process.is_hanging {
            // The owner sends no further call after one without an answer.
            process.backlog.push(calls[0].clone());
            Err("no answer".to_owned())
        } else {
            Ok(calls.iter().fold(None, |limit, call| limit.or(process.carry_out(call))))
        };
        let pid = process.pid;
        self.nodes[node].reports.push(Report::Answered { pid, calls, answer });
    }

    fn exit(&mut self, node: usize, is_clean: bool) {
        if self.nodes[node].process.take().is_some() {
            let ending = Ending { is_clean, ..Ending::default() };
            self.nodes[node].reports.push(Report::Ended(ending));
        }
    }

    pub fn crash(&mut self, node: usize) {
        self.exit(node, false);
    }

    /// A node that continues carries out its waiting calls in any order, and perhaps after a newer one.
    pub fn set_hanging(&mut self, node: usize, is_hanging: bool) {
        let Some(process) = &mut self.nodes[node].process else { return };
        process.is_hanging = is_hanging;
        if is_hanging {
            return;
        }

        let mut backlog = std::mem::take(&mut process.backlog);
        let pid = process.pid;
        if self.random.chance(1, 2) {
            self.round(REPEAT_EVERY);
        }
        while let Some(process) = self.nodes[node].process.as_mut().filter(|now| now.pid == pid && !backlog.is_empty())
        {
            process.carry_out(&backlog.swap_remove(self.random.index(backlog.len())));
        }
    }

    /// One control, or one fault.
    pub fn do_something(&mut self, random: &mut Random) {
        let node = random.index(self.nodes.len());
        let mut links = Vec::from_iter(self.desired.links.keys().copied());
        links.retain(|_| random.chance(1, 2));
        let is_on = random.chance(1, 2);

        match random.below(14) {
            0 => drop(self.desired.kill(node)),
            1 => self.desired.restart(node),
            2 => drop(self.desired.set_cut(&links, is_on)),
            3 => self.desired.set_hash_rate(node, random.below(4) as f64),
            4 => self.desired.set_speed(random.below(3) as f64 / 2.0),
            5 => self.desired.ahead_seconds += 3,
            6 => self.desired.is_held_by_attack = is_on,
            7 => self.desired.halt = [Some(End::Ask), Some(End::Kill), None, None][random.index(4)],
            8 => links.iter().for_each(|link| self.desired.links.get_mut(link).unwrap().route = proxy_of(*link)),
            9 => self.crash(node),
            10 => self.exit(node, true),
            11 => self.nodes[node].fails_to_start = is_on,
            12 => self.survey_finds(&links),
            _ => self.set_hanging(node, is_on),
        }
    }

    pub fn end_all_faults(&mut self) {
        self.desired.halt = None;
        for node in 0..self.nodes.len() {
            self.nodes[node].fails_to_start = false;
            self.set_hanging(node, false);
        }
    }

    /// The first thing in which a node is not as it is desired.
    pub fn difference(&self) -> Option<String> {
        (0..self.nodes.len()).find_map(|node| Some(format!("node {node}: {}", self.difference_of(node)?)))
    }

    fn difference_of(&self, node: usize) -> Option<String> {
        let wanted = &self.desired.nodes[node];
        let Some(process) = &self.nodes[node].process else {
            return wanted.should_run.then(|| "it is down".to_owned());
        };

        let limit = if self.desired.is_held_by_attack { 0.0 } else { wanted.hash_rate * self.desired.speed };
        let own_links = self.desired.open_links().into_iter().filter(|link| link.from == node);
        let dials = BTreeSet::from_iter(own_links.filter_map(|link| match self.desired.links[&link].route {
            Route::Through(proxy) => Some(proxy.to_string()),
            _ => Some(self.nodes[link.to].process.as_ref()?.listen.to_string()),
        }));

        let expected = (wanted.should_run, wanted.restarts, limit, self.desired.ahead_seconds, &dials);
        let actual = (true, process.restarts, process.limit, process.ahead_seconds, &process.dials);
        (actual != expected).then(|| format!("{actual:?}, and not {expected:?}"))
    }
}

impl ModelProcess {
    /// Returns the answer to [`Call::AskLimit`].
    fn carry_out(&mut self, call: &Call) -> Option<f64> {
        match call {
            Call::AskLimit => return Some(self.limit),
            Call::SetLimit { limit, .. } => self.limit = *limit,
            Call::SetDate { ahead_seconds } => self.ahead_seconds = self.ahead_seconds.max(*ahead_seconds),
            Call::Disconnect { address } => drop(self.dials.remove(address)),
            Call::Connect { address } => drop(self.dials.insert(address.clone())),
            Call::Redial { .. } => {}
        }
        None
    }
}

fn proxy_of(link: Link) -> Route {
    Route::Through(SocketAddr::from((Ipv4Addr::LOCALHOST, u16::try_from(10 * link.from + link.to).unwrap())))
}
