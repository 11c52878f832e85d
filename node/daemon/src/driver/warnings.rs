//! Tells the operator about the node's warnings, and about the progress of new consensus rules.

use std::mem::discriminant;
use std::time::Duration;

use tally_consensus::deployment::DeploymentStatus;
use tally_node_core::chain::Chain;
use tally_node_core::chain::unknown_signals::UnknownChange;
use tally_node_core::node::Node;
use tally_node_core::node::output::Warning;
use tally_primitives::deployment::{Deployment, DeploymentState};
use tally_primitives::units::Timestamp;
use tally_process::tally::commands_in;
use tokio::sync::watch;
use tokio::time::Instant;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(super) struct Warnings {
    current: watch::Sender<Vec<Warning>>,
    checked_at: Option<Instant>,
    /// The state of each deployment at the last check.
    deployments: Vec<DeploymentState>,
}

impl Warnings {
    pub fn new() -> Self {
        Self { current: watch::Sender::new(Vec::new()), checked_at: None, deployments: Vec::new() }
    }

    pub fn subscribe(&self) -> watch::Receiver<Vec<Warning>> {
        self.current.subscribe()
    }

    /// Asks the node for its warnings and deployments, unless it was asked a moment ago.
    pub fn check(&mut self, node: &Node, now: Timestamp) {
        if self.checked_at.is_some_and(|checked_at| checked_at.elapsed() < CHECK_INTERVAL) {
            return;
        }
        self.checked_at = Some(Instant::now());

        self.log_deployments(node.chain());
        self.publish(node.warnings(now));
    }

    /// Logs each deployment whose state has changed.
    fn log_deployments(&mut self, chain: &Chain) {
        let deployments = chain.deployments();
        for ((deployment, status), known) in deployments.iter().zip(&self.deployments) {
            if *known != status.state && !chain.is_syncing() {
                tracing::info!("{}", describe_deployment(deployment, *status));
            }
        }

        self.deployments = deployments.into_iter().map(|(_, status)| status.state).collect();
    }

    fn publish(&self, warnings: Vec<Warning>) {
        if *self.current.borrow() == warnings {
            return;
        }
        let old = self.current.send_replace(warnings.clone());

        // The numbers in a warning change all the time, so only a new kind of warning is logged.
        let is_new = |warning: &&Warning| !old.iter().any(|known| discriminant(known) == discriminant(*warning));
        for warning in warnings.iter().filter(is_new) {
            tracing::warn!("{}", describe_warning(warning));
        }
    }
}

/// What a deployment's new state means, in one line.
fn describe_deployment(deployment: &Deployment, status: DeploymentStatus) -> String {
    let Deployment { name, threshold, window, .. } = deployment;
    let since = status.since;
    match status.state {
        DeploymentState::Defined => format!("miners cannot signal the new rules {name} yet"),
        DeploymentState::Started => {
            format!("miners can signal the new rules {name} from block {since}; {threshold} of {window} blocks decide")
        }
        DeploymentState::LockedIn => format!(
            "enough miners have signalled the new rules {name}: they apply from block {}",
            since.saturating_add(*window)
        ),
        DeploymentState::Active => format!("the new rules {name} apply from block {since}"),
        DeploymentState::Failed => format!("too few miners have signalled the new rules {name}, so the old ones stay"),
    }
}

/// A problem that the operator should look at, with what to do about it, in one line. Each is logged once, and RPC
/// shows them as `warnings`.
pub fn describe_warning(warning: &Warning) -> String {
    match *warning {
        Warning::ClockDiffers { ahead_millis } => {
            let direction = if ahead_millis > 0 { "behind" } else { "ahead of" };
            let seconds = ahead_millis.unsigned_abs() / 1000;
            format!("this machine's clock is {seconds} s {direction} those of the peers: check date and time")
        }
        Warning::ChainAhead { seconds, first } => {
            let hours = seconds.div_ceil(3600);
            let mut text = format!(
                "the newest blocks are dated ahead of this machine's clock, so no block can be mined for {hours} h: check date and time"
            );
            if let Some(hash) = first {
                text += &format!(
                    "; if they are right, the clock was ahead when these blocks were mined: `setclockahead` moves it again, where that is allowed, or `invalidateblock {hash}` removes them"
                );
            }
            text
        }
        Warning::HeadersAhead { peers, of } => format!(
            "this node refuses the newest blocks of {peers} of its {of} peers, because they are dated more than 2 h ahead of this machine's clock: check date and time"
        ),
        Warning::BlocksMissing { best, first, is_alone } => {
            let what = if is_alone {
                "there is no peer to send the blocks: connect to one (--connect ADDRESS)"
            } else {
                "no peer sends the blocks: the node goes on with its own chain until they come"
            };
            format!(
                "this node knows a longer chain by its headers, up to height {best}, but {what}; if nobody has them any more, `invalidateblock {first}` forgets them"
            )
        }
        Warning::UnknownRules(UnknownChange { bit, noticed_at }) => format!(
            "most miners have signalled new rules that this node does not know (bit {bit}, noticed at block {noticed_at}): they may be in force, so this node may accept blocks and transactions that others refuse. Get a newer version, or a newer network file"
        ),
        Warning::HistoryMissing { peers } => {
            let command = commands_in("`node snapshot load`");
            format!(
                "this node needs old blocks, but its peers ({peers}) have deleted them: connect to a node that is not pruned (--connect ADDRESS), or begin with a snapshot ({command})"
            )
        }
    }
}

#[cfg(test)]
mod tests;
