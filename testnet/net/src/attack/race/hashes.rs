//! Measures the share of the hashes that the attacker really computes. A mining limit is only an upper bound, and on a
//! busy computer the fastest miner is the first that cannot reach it.

use tally_rpc::client::Client;

use crate::attack::nodes::{Honest, NamedNode};

/// Miners hash in batches, and do not start at the same instant. A shorter race would measure mostly that.
const MIN_SECONDS: f64 = 2.0;
const MIN_HASHES: f64 = 1_000.0;

/// How many hashes each node has computed since it started.
pub(super) struct HashCounts {
    attacker: u64,
    honest: Vec<u64>,
}

impl HashCounts {
    /// `None` if a node does not answer.
    pub(super) fn read(attacker: &NamedNode, honest: &Honest) -> Option<HashCounts> {
        let count = |node: &NamedNode| Some(node.read(Client::mining_info).ok()?.miner.map_or(0, |miner| miner.hashes));
        let honest = honest.nodes.iter().map(|(node, _)| count(node)).collect::<Option<_>>()?;
        Some(HashCounts { attacker: count(attacker)?, honest })
    }

    /// `None` after a short race, or if a restart has lowered a count. The honest side's hashes give the length of the
    /// race without its pauses. `honest_rate` is in H/s.
    pub(super) fn attackers_share_since(&self, start: &HashCounts, honest_rate: f64) -> Option<f64> {
        let hers = self.attacker.checked_sub(start.attacker)? as f64;

        let mut theirs = 0.0;
        for (end, start) in self.honest.iter().zip(&start.honest) {
            theirs += end.checked_sub(*start)? as f64;
        }

        (theirs >= MIN_HASHES.max(MIN_SECONDS * honest_rate)).then(|| hers / (hers + theirs))
    }
}

#[cfg(test)]
mod tests;
