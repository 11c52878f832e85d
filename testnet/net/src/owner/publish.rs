//! What the owner tells others: its status for jobs, events for watchers, and files for other programs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, channel};
use std::time::Instant;

use tally_testnet_core::answer::Obstacles;
use tally_testnet_core::languages::LocalizedMessage;
use tally_testnet_core::state::Mining;
use tally_testnet_core::topology::{Link, node_name};
use tally_testnet_core::words::whole;

use super::observed::{Observed, ObservedNode};
use super::{Desired, DesiredNode, Owner, Stage};
use crate::files::{Error, save_json};
use crate::network::saved::date;
use crate::network::{Conditions, NodeState, Person, Settings, State, wallets};
use crate::nodes::{DelayProxy, Survey};

/// The network at one moment.
#[derive(Clone, Debug, Default)]
pub struct Status {
    pub desired: Desired,
    pub(crate) observed: Observed,
    /// As in `state.json`.
    pub processes: State,
    pub people: Vec<Person>,
    /// Of the links that are slow, or were.
    pub(crate) proxies: BTreeMap<Link, Arc<DelayProxy>>,
}

/// What a watcher of the network receives, in the order in which it has happened.
#[derive(Clone, Debug)]
pub enum Event {
    /// What is desired, the processes, or the people have changed.
    Changed(Arc<Status>),
    /// The network has gone back to a saved state. All that a watcher knows of its chain is void.
    Restored(Arc<Status>),
    /// The nodes answer differently than before.
    Surveyed(Arc<Survey>),
    /// A node has started or ended.
    Notice(LocalizedMessage),
}

impl Status {
    pub fn obstacles(&self) -> Obstacles {
        self.processes.mining.into()
    }

    /// Fails if a node has ended by itself, for a caller that needs them all.
    pub fn require_no_failure(&self) -> Result<(), Error> {
        let mut nodes = self.observed.nodes.iter().enumerate();
        nodes.find_map(|(index, node)| Some(node.failure.as_ref()?.to_error(&node_name(index)))).map_or(Ok(()), Err)
    }

    /// Fails with the node's own reason if it keeps failing.
    pub(crate) fn require_not_failing(&self, node: usize) -> Result<(), Error> {
        let failure = self.observed.nodes[node].lasting_failure(&self.desired.nodes[node]);
        failure.map_or(Ok(()), |ending| Err(ending.to_error(&node_name(node))))
    }

    /// The open links, except those of nodes that keep failing.
    pub(crate) fn expected_links(&self) -> Vec<Link> {
        let mut links = self.desired.open_links();
        links.retain(|link| ![link.from, link.to].iter().any(|node| self.processes.failing.contains_key(node)));
        links
    }

    /// What a saved network needs to continue as this one is now.
    pub(crate) fn conditions(&self) -> Conditions {
        let desired = &self.desired;
        Conditions {
            date: date(desired.ahead_seconds),
            cut: desired.cut_links().iter().map(|link| (link.from, link.to)).collect(),
            slow: desired.slow_links().iter().map(|(link, delay)| (link.from, link.to, delay.as_secs_f64())).collect(),
            hashrates: desired.nodes.iter().map(|node| node.hash_rate).collect(),
            speed: desired.speed,
        }
    }
}

impl Owner {
    pub(super) fn status(&self) -> Status {
        Status {
            desired: self.desired.clone(),
            observed: self.observed.clone(),
            processes: self.processes(),
            people: self.people.clone(),
            proxies: self.proxies.clone(),
        }
    }

    pub(super) fn processes(&self) -> State {
        let describe = |(index, node): (usize, &ObservedNode)| NodeState {
            name: node_name(index),
            pid: node.pid(),
            addresses: node.addresses,
        };
        let own_program = |(index, node): (usize, &DesiredNode)| Some((index, node.own_program.as_ref()?.version));

        State {
            nodes: self.observed.nodes.iter().enumerate().map(describe).collect(),
            routers: self.homes.as_ref().map(|homes| homes.routers.clone()).unwrap_or_default(),
            cut: self.desired.cut_links(),
            mining: self.mining(),
            own_programs: self.desired.nodes.iter().enumerate().filter_map(own_program).collect(),
            failing: (0..self.nodes.len()).filter_map(|node| Some((node, self.why_failing(node)?))).collect(),
            is_busy: self.turns.get(self.layout.dir()).is_some_and(|jobs| !jobs.is_empty()),
        }
    }

    fn why_failing(&self, node: usize) -> Option<String> {
        let ending = self.observed.nodes[node].lasting_failure(&self.desired.nodes[node])?;
        Some(ending.to_error(&node_name(node)).to_string())
    }

    fn mining(&self) -> Mining {
        let Desired { speed, is_held_by_attack, .. } = self.desired;
        let mines = self.desired.nodes.iter().any(|node| node.should_run && node.hash_rate * speed > 0.0);
        let accepts_miners = self
            .nodes
            .iter()
            .zip(&self.desired.nodes)
            .any(|(node, wanted)| wanted.should_run && node.plan.stratum.is_some());

        match mines {
            // An attack's pause lasts until the last miner has resumed.
            _ if is_held_by_attack || self.observed.is_any_miner_paused() => Mining::HeldByAttack,
            true if speed < 1.0 => Mining::Slowed { percent: whole((speed * 100.0).round()) },
            true => Mining::Running { spacing_seconds: self.spacing_seconds },
            false if accepts_miners => Mining::OnlyStratum,
            false if speed <= 0.0 => Mining::Paused,
            false => Mining::NoHashRate,
        }
    }

    /// The first event has the present status.
    pub fn watch(&mut self) -> Receiver<Event> {
        let (watcher, events) = channel();
        let _ = watcher.send(Event::Changed(Arc::clone(&self.published)));
        self.watchers.push(watcher);
        events
    }

    pub(super) fn tell_watchers(&mut self, event: &Event) {
        self.watchers.retain(|watcher| watcher.send(event.clone()).is_ok());
    }

    /// Brings the files and the watchers up to date.
    pub(super) fn publish(&mut self, now: Instant) {
        let has_news_for_files = self.processes() != self.published.processes || self.people != self.published.people;
        if has_news_for_files {
            self.forget_survey(now);

            // A full disk must not end the network. The housekeeping tries again.
            if let Err(error) = self.write_files()
                && !std::mem::replace(&mut self.has_unwritten_file, true)
            {
                tracing::warn!("{error}");
            }
        }

        if has_news_for_files || self.desired != self.published.desired {
            self.surveys.has_news.store(true, Ordering::Relaxed);
            self.published = Arc::new(self.status());
            self.tell_watchers(&Event::Changed(Arc::clone(&self.published)));
        }
    }

    /// Tells `status`, an attack, the wallets and the next start where the nodes are.
    pub fn write_files(&self) -> Result<(), Error> {
        if !matches!(self.stage, Stage::Connecting | Stage::Running) || self.layout.is_gone() {
            return Ok(());
        }

        let state = self.processes();
        save_json(&self.layout.state(), &state)?;
        save_json(&self.layout.ports(), &Vec::from_iter(state.nodes.iter().map(|node| node.addresses)))?;

        // A job may be replacing the wallets.
        if self.desired.halt.is_some() { Ok(()) } else { wallets::publish(&self.layout, &state, &self.people) }
    }

    /// Saves what the next `up` continues with: the date, and which nodes have the old rules.
    pub fn write_settings(&self) -> Result<(), Error> {
        self.layout.require_in_place()?;
        let Some(mut settings) = Settings::load(&self.layout)?.filter(|_| !self.is_restoring) else { return Ok(()) };

        settings.clock_ahead_seconds = settings.clock_ahead_seconds.max(self.desired.ahead_seconds);
        settings.old_rules.retain(|index| self.desired.nodes.get(*index).is_none_or(|node| node.has_old_rules));
        settings.save(&self.layout)
    }
}
