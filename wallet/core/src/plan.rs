//! A payment, from the request to the signed transaction. [`plan`] turns a [`Request`] into a [`Payment`], which has
//! every output and the exact fee, so that the owner can agree to them. [`Payment::sign`] only adds signatures.
//!
//! | file | what |
//! |---|---|
//! | `sizes` | the bytes of inputs, outputs and transactions |
//! | `fee_limit` | which fee is refused as a mistake |
//! | `builder` | selects the coins, and makes inputs and outputs of them |
//! | `replacement` | the fee that replaces another transaction (RBF) |
//! | `signing` | signs the inputs, and verifies the result |

mod builder;
mod fee_limit;
mod replacement;
mod signing;
mod sizes;

use tally_consensus::transaction::MAX_MEMO_SIZE;
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::{DUST_LIMIT, Output};
use tally_primitives::units::{Amount, FeeRate};

use crate::keys::KeysError;
use crate::ledger::{OwnedCoin, saturating_sum};
use crate::selection::SelectionError;

pub use self::builder::{choose, plan};
pub use self::fee_limit::{ABSURD_RATE, DEFAULT_MAX_FEE, FeeLimit};
pub use self::replacement::{ToBeat, plan_replacement};
pub use self::signing::{OtherKeys, Signer};
pub use self::sizes::{key_input, most_inputs, most_recipients, output_size, size_without_inputs};
pub use crate::orders::{Recipient, SendAmount};

/// Unconfirmed transactions that a payment speeds up: together they pay its fee rate.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Parents {
    pub size: usize,
    pub fee: Amount,
}

impl Parents {
    /// What their child must add to their fees, so that they pay this rate.
    pub fn missing_fee(self, rate: FeeRate) -> Amount {
        rate.fee_for(self.size).checked_sub(self.fee).unwrap_or_default()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PaymentError {
    #[error("{amount} TALLY is too little to send: nodes relay no output below {DUST_LIMIT} TALLY")]
    Dust { amount: Amount },
    #[error("the memo has {size} bytes; at most {MAX_MEMO_SIZE} are allowed")]
    MemoTooLong { size: usize },
    #[error("only one of several recipients can get max")]
    SeveralMax,
    #[error(transparent)]
    Selection(#[from] SelectionError),
    #[error("the fee would be {fee} TALLY, above the limit of {limit} TALLY")]
    FeeAboveLimit { fee: Amount, limit: Amount },
    #[error("the fee rate would be {rate}; above {ABSURD_RATE} it is refused as a mistake")]
    AbsurdRate { rate: FeeRate },
    #[error("the fee would be {fee} TALLY, more than the {amount} TALLY that are sent")]
    FeeAboveAmount { fee: Amount, amount: Amount },
    #[error(transparent)]
    Keys(#[from] KeysError),
    /// The transaction is not what was planned. This should never happen, and nothing is sent then.
    #[error("the signed transaction is not the planned one: {problem}")]
    SelfCheck { problem: String },
}

/// What one transaction is to pay, and how.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Request {
    /// At most one of them gets [`SendAmount::Max`].
    pub recipients: Vec<Recipient>,
    pub rate: FeeRate,
    pub memo: Vec<u8>,
    pub change_to: LockHash,
    pub limit: FeeLimit,
    pub must_spend: Vec<OwnedCoin>,
    /// The encoded size of an input that spends a coin or the change: [`key_input`] for the wallet's own coins, another size under a policy.
    pub input_size: usize,
    /// Transactions that the fee also pays for.
    pub parents: Parents,
}

impl Request {
    /// Pays everything to one lock, without change.
    pub fn all_to(to: LockHash, rate: FeeRate, limit: FeeLimit) -> Request {
        Request {
            recipients: vec![Recipient { to, amount: SendAmount::Max }],
            rate,
            memo: Vec::new(),
            change_to: to,
            limit,
            must_spend: Vec::new(),
            input_size: key_input(),
            parents: Parents::default(),
        }
    }
}

/// A payment with its exact amounts, not signed yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Payment {
    /// The recipients' amounts, in the order of the recipients.
    pub amounts: Vec<Amount>,
    pub change: Option<Amount>,
    pub max_to: Option<LockHash>,
    pub fee: Amount,
    /// The encoded size of the signed transaction in bytes.
    pub size: usize,
    /// In the order of the inputs.
    pub spent: Vec<OwnedCoin>,
    pub outputs: Vec<Output>,
    memo: Vec<u8>,
}

impl Payment {
    /// The sum of all recipients' amounts.
    pub fn amount(&self) -> Amount {
        // Cannot overflow: coin selection has added them up before.
        saturating_sum(self.amounts.iter().copied())
    }

    pub fn rate(&self) -> FeeRate {
        FeeRate::of(self.fee, self.size)
    }
}

#[cfg(test)]
mod tests;
