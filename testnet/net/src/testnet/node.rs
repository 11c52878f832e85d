//! The controls for one node. Each changes what is desired of it, and waits until the owner has carried that out.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use serde_json::json;
use tally_rpc::client::Client;
use tally_testnet_core::answer::Answer;
use tally_testnet_core::refusal::Refusal;
use tally_testnet_core::topology::{Link, node_name};

use super::Testnet;
use super::progress::{STALL_LIMIT, Wait, start_progress};
use super::relay::{Lag, PATIENCE};
use crate::files::{Error, Kind};
use crate::network::{MAX_RATE, NodeState};
use crate::nodes::links::PATIENT;
use crate::nodes::processes::require_unused;
use crate::nodes::{client, patient_client};
use crate::owner::DesiredNode;

const KILL_LIMIT: Duration = Duration::from_secs(10);

/// One node of a running network.
pub struct NodeControl<'a> {
    pub(super) net: &'a Testnet,
    pub index: usize,
    pub(super) name: String,
}

impl Testnet {
    pub fn node(&self, name: &str) -> Result<NodeControl<'_>, Error> {
        Ok(NodeControl::new(self, self.status().processes.index_of(name)?))
    }
}

impl<'a> NodeControl<'a> {
    pub(super) fn new(net: &'a Testnet, index: usize) -> NodeControl<'a> {
        NodeControl { net, index, name: node_name(index) }
    }

    pub fn desired(&self) -> DesiredNode {
        self.net.status().desired.nodes.swap_remove(self.index)
    }

    pub(super) fn state(&self) -> NodeState {
        self.net.status().processes.nodes.swap_remove(self.index)
    }

    /// Fails if the node is down.
    pub fn client(&self) -> Result<Client, Error> {
        patient_client(&self.net.layout, &self.state()).ok_or_else(|| Error::node_down(&self.name))
    }

    /// Sets the hash rate of its miner, in H/s. A node that is down gets it at its next start.
    pub fn limit(&self, rate: f64) -> Result<Answer, Error> {
        if !(0.0..=MAX_RATE).contains(&rate) {
            let values = json!({ "high": format!("{MAX_RATE:e}"), "rate": rate });
            return Err(Refusal::new("refusal.bad-rate", values).into());
        }

        let index = self.index;
        self.net.owner.change(move |desired| desired.set_hash_rate(index, rate));
        self.net.wait_for_calls(&[index], PATIENT.call)?;
        Ok(Answer::Limited { node: self.name.clone(), rate })
    }

    /// Ends its process as `kill -9` does. It stays down.
    pub fn kill(&self) -> Result<Answer, Error> {
        let index = self.index;
        let pid = self.state().pid;
        if !self.net.owner.change(move |desired| desired.kill(index)) {
            return Err(Error::node_down(&self.name));
        }

        // Somebody may start it again before we look.
        if let Some(pid) = pid {
            let ended = self.net.wait(KILL_LIMIT, || (self.state().pid != Some(pid)).then_some(()));
            ended.ok_or_else(|| Error::DoesNotStop { dir: self.net.layout.dir().to_owned(), pid })?;
        }
        Ok(Answer::Killed { node: self.name.clone() })
    }

    /// Starts a node that is down.
    pub fn start(&self) -> Result<Answer, Error> {
        if self.state().pid.is_some() {
            return Err(Refusal::about("refusal.runs", &self.name)
                .with_hint("hint.restart")
                .with_kind(Kind::Conflict)
                .into());
        }
        self.net.layout.check()?;
        self.check_settings()?;
        require_unused(&self.net.layout, &self.name)?;

        let racing = self.links_to_rival_branches();
        self.net.links().cut(&racing);
        let started = self.replace_process();
        self.net.links().heal(&racing);
        started
    }

    /// Restarts it with the newest rules. It keeps its chain.
    pub fn upgrade(&self) -> Result<Answer, Error> {
        self.check_settings()?;

        let index = self.index;
        if !self.net.owner.change(move |desired| std::mem::take(&mut desired.nodes[index].has_old_rules)) {
            return Err(Refusal::about("refusal.new-rules", &self.name).into());
        }
        self.net.owner.call(|owner| owner.write_settings())?;
        self.restart()
    }

    /// Gives it a new process of the program that is desired.
    pub(super) fn replace_process(&self) -> Result<Answer, Error> {
        let index = self.index;
        self.net.owner.change(move |desired| desired.restart(index));

        let pid = self.wait_until_ready()?.ok_or_else(|| Error::node_down(&self.name))?;
        Ok(Answer::Started { node: self.name.clone(), pid })
    }

    /// Fails if a mistake in its settings would keep it from starting.
    pub(super) fn check_settings(&self) -> Result<(), Error> {
        self.net.layout.check_node_settings(&self.name, self.desired().own_program.is_some())
    }

    /// On a seeded network, the open links of a node that is down, if its neighbours have different tips.
    fn links_to_rival_branches(&self) -> Vec<Link> {
        let status = self.net.status();
        let mut own = self.net.links().across(|node| node == self.index);
        own.retain(|link| self.net.seed.is_some() && status.desired.links[link].is_quick());

        let ends = own.iter().flat_map(|link| [link.from, link.to]);
        let clients = ends.filter_map(|end| client(&self.net.layout, &status.processes.nodes[end]));
        let tips = BTreeSet::from_iter(clients.filter_map(|client| client.best_block_hash().ok()));
        if tips.len() > 1 { own } else { Vec::new() }
    }

    /// Waits until the node answers, is linked, and has its mempool. Returns its process, or `None` if somebody has
    /// killed it in the meantime. Fails if it keeps failing.
    pub(super) fn wait_until_ready(&self) -> Result<Option<u32>, Error> {
        let mut wait = Wait::start();
        let is_over = || {
            let status = self.net.status();
            let is_down = !status.desired.nodes[self.index].should_run;
            let is_failing = status.processes.failing.contains_key(&self.index);
            (is_down || is_failing || status.observed.is_ready(self.index)).then_some(status)
        };

        let status = loop {
            if let Some(status) = self.net.wait(STALL_LIMIT, is_over) {
                break status;
            }
            if self.net.is_stopping() || wait.has_stalled(Instant::now(), || start_progress(&self.net.status())) {
                let log = self.net.layout.node_log(&self.name).display().to_string();
                let values = json!({ "name": self.name, "seconds": wait.elapsed().as_secs(), "log": log });
                return Err(Refusal::new("refusal.not-back", values)
                    .with_hint("hint.see-file")
                    .with_kind(Kind::NodeUnreachable)
                    .into());
            }
        };
        if !status.desired.nodes[self.index].should_run {
            return Ok(None);
        }
        status.require_not_failing(self.index)?;

        let links = self.net.links();
        links.wait_until_open(&links.across(|node| node == self.index));
        self.wait_for_mempool();
        Ok(status.processes.nodes[self.index].pid)
    }

    /// Waits while a node that has just started loads its last mempool. It answers before that.
    pub(super) fn wait_for_mempool(&self) {
        let Some(client) = client(&self.net.layout, &self.state()) else { return };

        // The next command finds out what is wrong with a node that gets no further.
        let _ = self.net.relay().wait_while_lagging(PATIENCE, || {
            let mempool = client.mempool_info().ok().filter(|mempool| !mempool.loaded)?;
            Some(Lag { amount: u64::MAX - mempool.size, text: format!("{} loads its mempool", self.name) })
        });
    }
}
