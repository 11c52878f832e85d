//! How long the nodes' miners need for a block. The difficulty keeps that near the spacing, but it takes a while to
//! recover from other miners, or from a new hash rate.

use tally_rpc::mining::MiningInfo;
use tally_testnet_core::words::whole;

/// By this factor, a pace must differ from the spacing. Chance alone does not move the difficulty that far.
const FAR: f64 = 2.5;

pub(super) struct Pace {
    /// For the next block, on average.
    hashes: f64,
    /// Of all miners together, in H/s: the most that they may do, and what they have done lately.
    allowed_rate: f64,
    measured_rate: f64,
}

impl Pace {
    pub fn of(nodes: &[MiningInfo]) -> Option<Pace> {
        let miners = Vec::from_iter(nodes.iter().filter_map(|node| node.miner.as_ref()));
        Some(Pace {
            hashes: nodes.first()?.next.target.work().to_f64(),
            allowed_rate: miners.iter().map(|miner| miner.limit.unwrap_or(miner.hashespersec)).sum(),
            measured_rate: miners.iter().map(|miner| miner.hashespersec).sum(),
        })
    }

    /// The milliseconds for a block, with two significant digits. `None` if that is about the spacing, or unknown.
    pub fn unless_near(&self, spacing_seconds: u32) -> Option<u64> {
        let spacing = f64::from(spacing_seconds);

        // A miner is never faster than its limit, but the machine may be too slow for that.
        let at_least = self.hashes / self.allowed_rate;
        let measured = at_least.max(self.hashes / self.measured_rate);
        let seconds = if at_least > spacing * FAR { at_least } else { measured };

        let is_far = at_least > spacing * FAR || measured < spacing / FAR;
        (is_far && seconds.is_finite()).then(|| round(seconds * 1e3))
    }
}

fn round(millis: f64) -> u64 {
    let unit = 10f64.powf(millis.log10().floor() - 1.0).max(1.0);
    whole((millis / unit).round() * unit).max(1) as u64
}

#[cfg(test)]
mod tests;
