//! Carries out what [`reconcile`](super::reconcile::reconcile) has decided, and reports the results.

use std::time::Instant;

use tally_process::threads;
use tally_rpc::client::{Auth, Client, ClientError};
use tally_rpc::error::IN_WARMUP;

use super::Owner;
use super::observed::{Call, Phase, Report};
use super::reconcile::Effect;
use crate::nodes::{Ending, Start, client_with, links};

impl Owner {
    /// Notices which processes have ended, and which have begun to answer.
    pub(super) fn look_at_processes(&mut self, now: Instant) {
        for index in 0..self.nodes.len() {
            let process = self.observed.nodes[index].process.as_ref();
            let is_starting = process.is_some_and(|process| process.phase == Phase::Starting);

            if let Some(ending) = self.nodes[index].ending() {
                self.record(index, Report::Ended(ending), now);
            } else if is_starting && let Some(addresses) = self.nodes[index].addresses() {
                self.record(index, Report::Ready(addresses), now);
            }
        }
    }

    pub(super) fn carry_out(&mut self, effect: Effect, now: Instant) {
        match effect {
            Effect::Start(node, start) => {
                let report = self.start_node(node, &start);
                self.record(node, report, now);
            }
            Effect::End(node, how) => {
                self.nodes[node].end(how);
                self.record(node, Report::ToldToEnd(how), now);
            }
            Effect::Call(node, calls) => self.call_in_background(node, calls, now),
        }
    }

    fn start_node(&mut self, node: usize, start: &Start) -> Report {
        match self.nodes[node].start(start) {
            Ok(pid) => Report::Started { pid },
            Err(error) => {
                Report::NotStarted(Ending { how: format!("did not start: {}", error.to_line()), ..Ending::default() })
            }
        }
    }

    fn call_in_background(&mut self, node: usize, calls: Vec<Call>, now: Instant) {
        let seen = &self.observed.nodes[node];
        let Some((pid, addresses)) = seen.pid().zip(seen.addresses) else { return };
        let client = client_with(&addresses, Auth::CookieFile(self.layout.cookie(&self.nodes[node].plan.name)));

        self.record(node, Report::Called, now);
        let owner = self.handle.clone();
        threads::spawn_or_run("call-node", move || {
            let answer = make_calls(&client, &calls).map_err(|error| error.to_string());
            owner.send(move |owner| owner.record(node, Report::Answered { pid, calls, answer }, Instant::now()));
        });
    }
}

/// Returns the answer to [`Call::AskLimit`]. Fails if the node does not answer.
pub(super) fn make_calls(client: &Client, calls: &[Call]) -> Result<Option<f64>, ClientError> {
    let mut own_limit = None;
    for call in calls {
        let answer = match call {
            Call::AskLimit => client.mining_info().map(|info| {
                own_limit = info.miner.map(|miner| miner.limit.unwrap_or(f64::INFINITY));
            }),
            Call::SetLimit { limit, .. } => client.set_mining_limit(limit.is_finite().then_some(*limit)).map(drop),
            Call::SetDate { ahead_seconds } => client.set_clock_ahead(*ahead_seconds).map(drop),
            Call::Disconnect { address } => links::remove(client, address),
            Call::Connect { address } => links::add(client, address),
            Call::Redial { address } => links::redial(client, address),
        };

        // A refusal is final, unless the node is repairing its store. A user's build may lack a method, for example.
        if answer.as_ref().is_err_and(|error| error.as_rpc().is_none_or(|refusal| refusal.code == IN_WARMUP)) {
            answer?;
        }
    }
    Ok(own_limit)
}
