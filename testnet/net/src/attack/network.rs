//! The network that an attack makes for itself: a [`Testnet`] in a temporary directory, whose difficulty never changes.

use tally_primitives::params::Params;
use tally_testnet_core::words::whole;

use crate::files::{Error, Layout, TemporaryDir};
use crate::network::{self, NetworkSize, Programs, rules};
use crate::terminal::Interrupts;
use crate::testnet::{Options, Testnet};

#[derive(Clone, Copy, Debug, PartialEq)]
pub struct AttackNetworkConfig {
    /// Honest nodes.
    pub nodes: u8,
    /// Hash rate of everybody together, the attacker included, in H/s.
    pub hashrate: u64,
    /// Seconds between blocks if everybody mined on the same chain.
    pub spacing: f64,
    /// The attacker's share of the hash rate.
    pub share: f64,
}

impl AttackNetworkConfig {
    /// Starts the honest nodes, and returns when they agree. With `keep`, their directory stays after the stop.
    pub fn start(&self, keep: bool, programs: &Programs, interrupts: &Interrupts) -> Result<Testnet, Error> {
        let dir = TemporaryDir::new("attack", keep)?;
        let layout = Layout::create(Some(dir.path()))?;
        network::create(&layout, &programs.wallet, self.params()?, self.size())?;

        let options = Options { programs: Some(programs.clone()), is_temporary: !keep, ..Options::default() };
        Testnet::start_in(dir, options, interrupts)
    }

    /// Rules as `up` makes them, but every block has the same target, which fits the hash rate of everybody together.
    /// So this is the race of the textbook: the probability that the next block is the attacker's never changes.
    #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "positive, and far below 2^64")]
    fn params(&self) -> Result<Params, Error> {
        let usual = rules::fresh(self.hashrate, self.spacing.ceil() as u32)?;
        let hashes_per_block = (self.hashrate as f64 * self.spacing) as u64;
        Ok(Params { half_life_seconds: None, limit: rules::easiest_target(hashes_per_block, 1), ..usual })
    }

    fn size(&self) -> NetworkSize {
        let honest_hashrate = whole((self.hashrate as f64 * (1.0 - self.share)).round()) as u64;
        NetworkSize { nodes: self.nodes, hashrate: honest_hashrate, made_for_hashrate: self.hashrate }
    }
}
