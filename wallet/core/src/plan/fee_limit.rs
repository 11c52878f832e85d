//! Limits on the fee, which protect the owner from a typing error or a wrong estimate.

use tally_primitives::units::{Amount, FeeRate};

use super::{Parents, PaymentError};
use crate::ledger::saturating_sum;

/// Above this fee the owner must allow the payment: 0.1 TALLY, like Bitcoin Core's `-maxtxfee`.
pub const DEFAULT_MAX_FEE: Amount = Amount::from_notches(10_000_000);

/// No block has ever asked for this fee rate.
pub const ABSURD_RATE: FeeRate = FeeRate::from_notches_per_byte(1_000);

/// A very high fee is refused as a mistake, unless the owner allows it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FeeLimit {
    /// Up to [`DEFAULT_MAX_FEE`] and [`ABSURD_RATE`], and no more than the payment itself.
    #[default]
    Usual,
    /// Up to this fee, without further checks: the owner named it.
    UpTo(Amount),
}

impl FeeLimit {
    /// For one of several payments. Their total is checked later.
    pub const NONE: FeeLimit = FeeLimit::UpTo(Amount::from_notches(u64::MAX));

    /// Refuses a fee that is probably a mistake. If it pays for `parents` too, the rate is that of all together.
    pub fn check(self, fee: Amount, size: usize, amount: Amount, parents: Parents) -> Result<(), PaymentError> {
        let limit = match self {
            FeeLimit::Usual => DEFAULT_MAX_FEE,
            FeeLimit::UpTo(limit) => limit,
        };
        if fee > limit {
            return Err(PaymentError::FeeAboveLimit { fee, limit });
        }

        if self == FeeLimit::Usual {
            let fees = saturating_sum([fee, parents.fee]);
            let rate = FeeRate::of(fees, size.saturating_add(parents.size));
            if rate > ABSURD_RATE {
                return Err(PaymentError::AbsurdRate { rate });
            }
            if fee > amount {
                return Err(PaymentError::FeeAboveAmount { fee, amount });
            }
        }
        Ok(())
    }
}
