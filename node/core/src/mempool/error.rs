//! Why the mempool refuses a transaction: it breaks a consensus rule, or the node's own relay policy.

use tally_consensus::error::{RuleError, RuleId};
use tally_primitives::hash::Txid;
use tally_primitives::spending::SpendError;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::{Amount, FeeRate};
use tally_rpc::rules::CLUSTER_LIMIT;

use crate::chain::ChainError;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MempoolError {
    /// It breaks a consensus rule on any chain. No honest node sends this.
    #[error(transparent)]
    Rule(RuleError),
    /// It would break a consensus rule in the next block, but not in a later one: an immature coin or a time lock.
    #[error("too early: {error}")]
    NotFinal { error: RuleError },
    /// A double spend of confirmed coins, or an orphan: the transaction that makes the coins has not come yet.
    #[error("IN-01: {} of its inputs are missing or spent, the first is {}", missing.len(), shown_first(missing))]
    MissingInputs { missing: Vec<OutPoint> },
    /// It is here already, perhaps with another witness.
    #[error("transaction {txid} is already in the mempool")]
    AlreadyInMempool { txid: Txid },
    #[error("transaction {txid} is already confirmed")]
    AlreadyConfirmed { txid: Txid },
    /// A version that has no meaning yet. Later rules may give it one.
    #[error("transaction version {version} is not relayed")]
    UnknownVersion { version: u32 },
    #[error("the transaction has {size} bytes, this node relays at most {max}")]
    TooLarge { size: usize, max: usize },
    #[error("output {index} of {} notches is dust: at least {} are relayed", value.to_notches(), min.to_notches())]
    Dust { index: usize, value: Amount, min: Amount },
    #[error("the fee of {} notches is too low: {} are needed for {size} bytes", fee.to_notches(), needed.to_notches())]
    FeeTooLow { fee: Amount, needed: Amount, size: usize },
    #[error("it would be one of {count} unconfirmed transactions that depend on each other; at most {max} are allowed")]
    ClusterTooMany { count: usize, max: usize },
    #[error(
        "with the unconfirmed transactions that depend on each other it has {size} bytes; at most {max} are allowed"
    )]
    ClusterTooLarge { size: usize, max: usize },
    /// It is a double spend, and does not pay enough to replace the transaction that came first.
    #[error("to replace {conflict} it must pay {} notches, it pays {}", needed.to_notches(), fee.to_notches())]
    ReplacementTooCheap { conflict: Txid, fee: Amount, needed: Amount },
    /// It is a double spend that pays more in total, but at a lower rate.
    #[error(
        "to replace {conflict} it must pay a higher fee rate: a miner with little room would earn less than before"
    )]
    ReplacementNotBetter { conflict: Txid },
    #[error("it would replace {count} transactions, at most {max} are allowed")]
    ReplacesTooMany { count: usize, max: usize },
    #[error("it spends an output of {conflict}, which it would replace")]
    SpendsReplaced { conflict: Txid },
    #[error("IN-01: it is a double spend of {conflict}, which comes before it in the list")]
    ConflictInList { conflict: Txid },
    #[error("the mempool is full: the minimum is now {min_fee_rate}")]
    Full { min_fee_rate: FeeRate },
    /// Only for transactions that were saved before a restart.
    #[error("transaction {txid} has waited too long")]
    Expired { txid: Txid },
    /// The chain is half-way to another branch, where no transaction can be judged.
    #[error("a long reorganisation is under way; try again")]
    ReorgUnderway,
    #[error(transparent)]
    Chain(#[from] ChainError),
}

impl MempoolError {
    /// The consensus rule that the transaction would break in the next block.
    pub fn rule_id(&self) -> Option<RuleId> {
        match self {
            Self::Rule(error) | Self::NotFinal { error } => Some(error.rule_id()),
            Self::MissingInputs { .. } | Self::ConflictInList { .. } => Some(RuleId::In01),
            _ => None,
        }
    }

    /// The name of the broken rule of the relay policy.
    pub fn relay_rule(&self) -> Option<&'static str> {
        Some(match self {
            Self::UnknownVersion { .. } => "version",
            Self::TooLarge { .. } => "max-size",
            Self::Dust { .. } => "dust",
            Self::FeeTooLow { .. } | Self::Full { .. } => "min-fee",
            Self::ClusterTooMany { .. } | Self::ClusterTooLarge { .. } => CLUSTER_LIMIT,
            Self::ReplacementTooCheap { .. }
            | Self::ReplacementNotBetter { .. }
            | Self::ReplacesTooMany { .. }
            | Self::SpendsReplaced { .. } => "replace-by-fee",
            _ => return None,
        })
    }

    /// Whether it may still be valid in a block: only this node's own limits are against it, or it comes too early.
    pub(crate) fn is_relay_policy(&self) -> bool {
        !matches!(
            self,
            Self::Rule(_)
                | Self::MissingInputs { .. }
                | Self::AlreadyInMempool { .. }
                | Self::AlreadyConfirmed { .. }
                | Self::ReorgUnderway
                | Self::Chain(_)
        )
    }

    /// Whether it is refused for its fee rate, which a child can raise in a package.
    pub fn is_low_fee_rate(&self) -> bool {
        matches!(self, Self::FeeTooLow { .. } | Self::Full { .. })
    }

    /// Whether no honest peer sends this transaction.
    pub fn is_violation(&self) -> bool {
        matches!(self, Self::Rule(_))
    }
}

impl From<RuleError> for MempoolError {
    fn from(error: RuleError) -> Self {
        let only_early = matches!(
            error,
            RuleError::ImmatureCoinbase { .. }
                | RuleError::PolicyNotSatisfied {
                    source: SpendError::TooEarly { .. } | SpendError::TooYoung { .. },
                    ..
                }
        );
        if only_early { Self::NotFinal { error } } else { Self::Rule(error) }
    }
}

fn shown_first(missing: &[OutPoint]) -> String {
    missing.first().map_or_else(String::new, ToString::to_string)
}
