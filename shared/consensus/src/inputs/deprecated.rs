//! Wrappers that keep released signatures working. The node calls none of them.

use tally_primitives::hash::SigHash;
use tally_primitives::spending::{SpendContext, Verify, Witness};
use tally_primitives::transaction::Coin;
use tally_primitives::units::Height;

use crate::{RuleError, inputs};

#[doc(hidden)]
#[deprecated(note = "the rule is `check_witness_satisfies_policy`")]
pub fn check_policy_satisfied(
    input: usize,
    witness: &Witness,
    coin: &Coin,
    sighash: &SigHash,
    height: Height,
) -> Result<(), RuleError> {
    let context = SpendContext { height, coin_height: coin.height, sighash };
    inputs::check_witness_satisfies_policy(input, witness, &context, &mut Verify::Now)
}
