//! How many new notches a block may create.

use tally_primitives::params::Params;
use tally_primitives::units::{Amount, Height};

/// The subsidy of the block at this height. It begins with the network's first subsidy, and halves (rounded down) after
/// each `halving_interval` blocks until nothing is left. The genesis block has no subsidy: it pays the network's
/// allocations.
pub fn subsidy(params: &Params, height: Height) -> Amount {
    if height == Height::GENESIS {
        return Amount::ZERO;
    }
    // An interval of 0 means: never halved.
    let halvings = height.get().checked_div(params.halving_interval).unwrap_or(0);
    halved(params.subsidy, halvings)
}

fn halved(first: Amount, halvings: u32) -> Amount {
    Amount::from_notches(first.to_notches().checked_shr(halvings).unwrap_or(0))
}
