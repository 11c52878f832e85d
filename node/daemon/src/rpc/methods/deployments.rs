//! `getdeploymentinfo`: how far the soft forks are, in our terms and in those of Bitcoin Core.

use std::collections::BTreeMap;

use serde_json::Value;
use tally_consensus::deployment::DeploymentStatus;
use tally_node_core::chain::Chain;
use tally_node_core::chain::deployments::DeploymentProgress;
use tally_node_core::chain::index::EntryId;
use tally_primitives::deployment::DeploymentState;
use tally_primitives::hash::BlockHash;
use tally_primitives::units::Height;
use tally_rpc::arguments::Arguments;
use tally_rpc::chain::{Bip9Info, Bip9Statistics, DeploymentInfo, DeploymentsInfo, SignalStatistics, signal_marks};

use super::json_of;
use crate::rpc::{Context, Result, unknown_block};

pub(super) async fn getdeploymentinfo(context: &Context, arguments: &Arguments) -> Result<Value> {
    let hash: Option<BlockHash> = arguments.optional("blockhash")?;
    let info = context.ask(move |chain| {
        let hash = hash.unwrap_or(chain.tip().hash);
        let id = chain.index().find(&hash).ok_or(hash)?;
        let height = chain.index().get(id).height;
        Ok::<_, BlockHash>(DeploymentsInfo { hash, height, deployments: describe_deployments(chain, id) })
    });
    json_of(&info.await?.map_err(unknown_block)?)
}

/// The network's deployments by name, as they are for the block above `parent`.
pub(crate) fn describe_deployments(chain: &Chain, parent: EntryId) -> BTreeMap<String, DeploymentInfo> {
    let mut described = BTreeMap::new();
    for progress in chain.deployment_progress(parent) {
        let DeploymentStatus { state, since } = progress.status;
        let info = DeploymentInfo::new(progress.deployment, progress.rules(), state, since, &progress.signals);
        let bip9 = Some(describe_like_core(chain, parent, &progress));
        described.insert(progress.deployment.name.to_string(), DeploymentInfo { bip9, ..info });
    }
    described
}

/// Bitcoin Core describes the named block itself. `next` is the progress for the block above it.
fn describe_like_core(chain: &Chain, block: EntryId, next: &DeploymentProgress<'_>) -> Bip9Info {
    let deployment = next.deployment;
    let DeploymentStatus { state, since } = chain.deployment_of(deployment, block);
    let signals = state.wants_signals().then(|| chain.signals_in_window(deployment, block));

    let is_open = state == DeploymentState::Started;
    let statistics = signals.as_ref().map(|signals| {
        let SignalStatistics { period, threshold, elapsed, count, possible } =
            SignalStatistics::count(deployment, signals);
        Bip9Statistics {
            period,
            threshold: is_open.then_some(threshold),
            elapsed,
            count,
            possible: is_open.then_some(possible),
        }
    });

    Bip9Info {
        bit: signals.is_some().then_some(deployment.bit),
        min_activation_height: Height::GENESIS,
        status: state,
        since,
        status_next: next.status.state,
        statistics,
        signalling: signals.as_deref().map(signal_marks),
    }
}
