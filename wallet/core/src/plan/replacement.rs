//! Replace by fee (RBF): the lowest fee at which nodes accept a payment in place of another one.

use tally_primitives::units::{Amount, FeeRate};

use super::builder::plan;
use super::{Payment, PaymentError, Request};
use crate::ledger::{OwnedCoin, saturating_sum};

/// The rate is raised at most this many times until coins and fee fit together.
const MAX_ROUNDS: usize = 20;

/// What a replacement must outbid (replace-by-fee). Nodes accept it only if it pays for everything that it removes from their mempools and for its own
/// way through the network, and if miners earn more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ToBeat {
    /// The fees of everything that the replacement removes.
    pub fees: Amount,
    /// The fee rate of the replaced payment.
    pub rate: FeeRate,
    /// The extra rate that a replacement pays for its own bytes.
    pub incremental: FeeRate,
}

impl ToBeat {
    pub fn least_fee(&self, size: usize) -> Amount {
        let all_and_relay = saturating_sum([self.fees, self.incremental.fee_for(size)]);
        // At the same rate miners would earn nothing more.
        all_and_relay.max(next_rate(self.rate).fee_for(size))
    }
}

/// [`plan`] for a replacement: at the rate of `request`, or at the lowest higher one that nodes accept. Returns that rate too.
pub fn plan_replacement(
    request: &Request,
    coins: &[OwnedCoin],
    to_beat: &ToBeat,
) -> Result<(Payment, FeeRate), PaymentError> {
    let mut request = request.clone();
    let mut payment = plan(&request, coins)?;

    for _ in 0..MAX_ROUNDS {
        let least = to_beat.least_fee(payment.size);
        if payment.fee >= least {
            return Ok((payment, request.rate));
        }

        request.rate = FeeRate::of(least, payment.size).max(next_rate(request.rate));
        payment = plan(&request, coins)?;
    }
    Err(PaymentError::SelfCheck { problem: "no fee rate fits its size".to_owned() })
}

/// The lowest rate above this one.
fn next_rate(rate: FeeRate) -> FeeRate {
    FeeRate::from_notches_per_kilobyte(rate.to_notches_per_kilobyte().saturating_add(1))
}
