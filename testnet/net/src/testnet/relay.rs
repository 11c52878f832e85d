//! Waits for blocks and transactions that are on their way between nodes, so that a command sees what the one before
//! it did.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use serde_json::json;
use tally_primitives::hash::Txid;
use tally_primitives::pow::Work;
use tally_process::threads;
use tally_rpc::chain::BlockchainInfo;
use tally_rpc::client::{Client, ClientError};
use tally_testnet_core::topology::{Link, node_name};

use super::Testnet;
use super::progress::{LastAnswers, Wait, lacking};
use crate::nodes::client;
use crate::nodes::links::sides;
use crate::owner::Status;

/// A control goes on after this time without progress. A node may refuse what the others have.
pub(super) const PATIENCE: Duration = Duration::from_secs(1);

/// A node that needs longer for an answer counts as hanging.
const ANSWER_LIMIT: Duration = Duration::from_millis(1_500);

/// How long nodes may make no progress before a control returns without their verdicts.
const VERDICT_LIMIT: Duration = Duration::from_secs(15);

/// What has not arrived yet.
pub(super) struct Lag {
    /// Falls as the nodes make progress.
    pub amount: u64,
    pub text: String,
}

/// Waits for the nodes of a running network.
pub struct Relay<'a> {
    net: &'a Testnet,
}

impl Testnet {
    pub fn relay(&self) -> Relay<'_> {
        Relay { net: self }
    }
}

impl Relay<'_> {
    /// Looks until nothing lags. Fails with the last text if there is no progress for `patience`.
    pub(super) fn wait_while_lagging(
        &self,
        patience: Duration,
        mut look: impl FnMut() -> Option<Lag>,
    ) -> Result<(), String> {
        let mut wait = Wait::start();
        wait.set_limit(patience);

        let outcome = self.net.wait(Duration::MAX, || match look() {
            Some(lag) => wait.has_stalled_at(Instant::now(), Reverse(lag.amount)).then_some(Err(lag.text)),
            None => Some(Ok(())),
        });
        outcome.unwrap_or_else(|| Err("the network stops".to_owned()))
    }

    /// On a seeded network, waits until all nodes have what can reach them. Otherwise chance would decide whether a
    /// payment crosses a link that is cut next. Returns a warning if it gives up.
    pub fn settle_if_seeded(&self) -> Option<String> {
        self.net.seed?;
        self.warning_about(&self.wait_for_neighbours())
    }

    /// Waits until all nodes have the blocks and payments that can reach them. Returns why it has given up.
    pub(super) fn wait_for_neighbours(&self) -> Vec<String> {
        let mut problems = Vec::new();
        for side in self.sides() {
            let mut neighbours = Neighbours::of(self.net, side[0]);
            neighbours.wait_for_equal_work(self.net);
            neighbours.wait_for_payments(self.net, &side);
            problems.extend(neighbours.problems);
        }
        problems
    }

    /// Waits until each node has accepted or refused the chains of the others.
    pub(super) fn wait_for_verdicts(&self) {
        let mut answers = LastAnswers::new(self.net.survey().health);
        let mut wait = Wait::start_at(answers.progress(), VERDICT_LIMIT);

        self.net.wait(Duration::MAX, || {
            let survey = self.net.survey();
            answers.update(&survey.health);
            (survey.has_all_verdicts() || wait.has_stalled(Instant::now(), || answers.progress())).then_some(())
        });
    }

    /// Only a seeded network promises that a command has the same result each time.
    pub(super) fn warning_about(&self, problems: &[String]) -> Option<String> {
        let problem = problems.first().filter(|_| self.net.seed.is_some())?;
        Some(format!("{problem}, so another run may give other hashes"))
    }

    /// Whether blocks get from one node to the other over quick links.
    pub(super) fn are_connected(&self, one: usize, other: usize) -> bool {
        self.sides().iter().any(|side| side.contains(&one) && side.contains(&other))
    }

    fn sides(&self) -> Vec<Vec<usize>> {
        sides(0..self.net.settings.nodes.into(), &quick_links(&self.net.status()))
    }
}

/// The links between nodes that are ready, except those that are cut or slow.
fn quick_links(Status { desired, observed, .. }: &Status) -> Vec<Link> {
    let mut links = desired.open_links();
    links.retain(|link| desired.links[link].is_quick() && observed.is_ready(link.from) && observed.is_ready(link.to));
    links
}

/// A node, and all that it reaches over quick links. A node that lets a wait fail is left out of the later ones.
pub(super) struct Neighbours {
    own: usize,
    links: Vec<Link>,
    /// By the node's index. Empty if the node is alone.
    clients: BTreeMap<usize, Client>,
    /// Whether they have different tips with equal work.
    pub is_tied: bool,
    /// Why a wait has failed.
    pub problems: Vec<String>,
}

impl Neighbours {
    pub fn of(net: &Testnet, own: usize) -> Neighbours {
        let status = net.status();
        let links = quick_links(&status);
        let nodes = status.processes.nodes;
        let side = sides(0..nodes.len(), &links).into_iter().find(|side| side.contains(&own) && side.len() > 1);

        let mut clients = BTreeMap::new();
        for index in side.into_iter().flatten() {
            if let Some(mut client) = client(&net.layout, &nodes[index]) {
                client.limit_calls(ANSWER_LIMIT);
                clients.insert(index, client);
            }
        }
        Neighbours { own, links, clients, is_tied: false, problems: Vec::new() }
    }

    /// Waits until the own node has the blocks and payments of the others.
    pub fn wait_for_own_node(&mut self, net: &Testnet) {
        self.wait_for_equal_work(net);
        self.wait_for_payments(net, &[self.own]);
    }

    pub fn wait_for_equal_work(&mut self, net: &Testnet) {
        self.wait_for_chains(net, |own, other| own.chainwork == other.chainwork);
    }

    /// Waits until all have a block with this much work, or a better one.
    pub fn wait_for_work(&mut self, net: &Testnet, work: Work) {
        self.wait_for_chains(net, |_, other| other.chainwork >= work);
    }

    fn wait_for_chains(&mut self, net: &Testnet, agree: impl Fn(&BlockchainInfo, &BlockchainInfo) -> bool) {
        let mut others = Vec::new();
        let outcome = net.relay().wait_while_lagging(PATIENCE, || {
            let chains = self.ask(Client::blockchain_info);
            let own = chains.get(&self.own)?;
            self.is_tied = chains.values().any(|chain| chain.bestblockhash != own.bestblockhash);

            others = chains.iter().filter(|(_, chain)| !agree(own, chain)).map(|(index, _)| *index).collect();
            let text = format!("{} and {} do not agree on the chain", node_name(self.own), node_name(*others.first()?));
            let headers = chains.values().map(|chain| chain.headers);
            let blocks = chains.values().map(|chain| chain.blocks);
            Some(Lag { amount: lacking(headers, blocks), text })
        });

        if let Err(problem) = outcome {
            self.problems.push(problem);
            self.leave_out(&others);
        }
    }

    /// Waits until the `receivers` have the transactions that are in any mempool at the start.
    pub fn wait_for_payments(&mut self, net: &Testnet, receivers: &[usize]) {
        let mut awaited: Option<BTreeSet<Txid>> = None;
        let outcome = net.relay().wait_while_lagging(PATIENCE, || {
            let pools = self.ask(|client| client.call::<BTreeSet<Txid>>("getrawmempool", Vec::new()));
            let awaited = awaited.get_or_insert_with(|| pools.values().flatten().copied().collect());
            // The others are confirmed or replaced.
            awaited.retain(|txid| pools.values().any(|pool| pool.contains(txid)));

            let mut waiting = pools.iter().filter(|(index, _)| self.is_tied || receivers.contains(index));
            let (node, txid) = waiting.find_map(|(index, pool)| {
                let is_coming = |txid: &&Txid| !self.is_tied || self.is_next_hop(*index, txid, &pools);
                Some((*index, awaited.difference(pool).find(is_coming)?))
            })?;

            // The way to a receiver may lead through several nodes.
            let amount = pools.values().map(|pool| awaited.difference(pool).count() as u64).sum();
            Some(Lag {
                amount,
                text: format!("{} lacks the transaction {txid}, which another node has", node_name(node)),
            })
        });
        self.problems.extend(outcome.err());
    }

    /// Whether a node will get a transaction from one of its peers. In a tie, a transaction may be confirmed on one
    /// branch, or spend a coin that the other lacks. Then it stops at the nodes of that branch.
    fn is_next_hop(&self, node: usize, txid: &Txid, pools: &BTreeMap<usize, BTreeSet<Txid>>) -> bool {
        let is_peer = |other: usize| self.links.contains(&Link { from: node.max(other), to: node.min(other) });
        let sender = pools.iter().find(|(other, pool)| is_peer(**other) && pool.contains(txid));
        let Some((sender, _)) = sender else { return false };

        let receiver = &self.clients[&node];
        let hex = self.clients[sender].call::<String>("getrawtransaction", vec![json!(txid), json!(0)]);
        let verdicts = hex.and_then(|hex| receiver.test_mempool_accept(&[hex])).unwrap_or_default();

        // It may have arrived in the meantime, and has further to go.
        verdicts.iter().any(|verdict| verdict.allowed) || receiver.mempool_entry(txid).is_ok()
    }

    /// Asks all at the same time, and leaves out those that do not answer.
    fn ask<T: Send>(&mut self, question: impl Fn(&Client) -> Result<T, ClientError> + Sync) -> BTreeMap<usize, T> {
        let answers = threads::in_parallel(&self.clients, |(index, client)| Some((*index, question(client).ok()?)));
        let mut answers = BTreeMap::from_iter(answers.into_iter().flatten());

        let silent = Vec::from_iter(self.clients.keys().copied().filter(|index| !answers.contains_key(index)));
        self.problems.extend(silent.iter().map(|index| format!("{} does not answer", node_name(*index))));
        self.leave_out(&silent);

        answers.retain(|index, _| self.clients.contains_key(index));
        answers
    }

    /// Also leaves out the nodes that can only be reached through these.
    fn leave_out(&mut self, nodes: &[usize]) {
        let rest = self.clients.keys().copied().filter(|index| !nodes.contains(index));
        let side = sides(rest, &self.links).into_iter().find(|side| side.contains(&self.own)).unwrap_or_default();
        self.clients.retain(|index, _| side.contains(index));
    }
}
