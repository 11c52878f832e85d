//! Which rules a transaction or a block obeys, and why a node refuses it.

use serde::{Deserialize, Serialize};
use tally_primitives::hash::Txid;
use tally_primitives::transaction::OutPoint;
use tally_primitives::units::Height;

use crate::error::RpcError;

/// The [`Cause::relay_rule`] if too many unconfirmed transactions would depend on each other, or if they would be too large.
pub const CLUSTER_LIMIT: &str = "cluster-limit";

impl RpcError {
    /// Whether the node refuses a transaction for [`CLUSTER_LIMIT`], so that the next block may help.
    pub fn is_cluster_limit(&self) -> bool {
        let cause = self.data.as_ref().and_then(|data| Cause::deserialize(data).ok());
        cause.and_then(|cause| cause.relay_rule).is_some_and(|rule| rule == CLUSTER_LIMIT)
    }
}

/// The facts of a refusal, for programs: the `data` of an error, and a part of each verdict in a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cause {
    /// The ID of the broken consensus rule, such as `IN-01`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rule: Option<String>,
    /// The broken rule of the node's relay policy, such as `min-fee`. A block may still include the transaction.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub relay_rule: Option<String>,
    /// The coin that is missing or spent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub coin: Option<OutPoint>,
    /// The transaction that spent the coin first.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spent_by: Option<Txid>,
    /// The height of that transaction's block.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub spent_at: Option<Height>,
}

/// A refusal, for people and for programs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refusal {
    /// One line, which begins with the ID if a consensus rule is broken.
    pub reason: String,
    /// The same as fields.
    #[serde(flatten)]
    pub cause: Cause,
}

/// `checktransaction` and `checkblock`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RuleReport {
    /// Whether the node has something with this id.
    pub known: Known,
    /// The height at which it was judged; `None` for a block with an unknown parent.
    pub height: Option<Height>,
    /// In the order in which a node checks them.
    pub steps: Vec<Step>,
}

/// Where a node has a transaction or a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Known {
    /// It is new to the node.
    No,
    /// The transaction is unconfirmed.
    InMempool,
    /// It is in the active chain.
    InChain,
    /// The block's header is known, but is not in the active chain.
    OffChain,
    /// The node or its operator has marked the block invalid.
    Invalid,
}

/// Some rules that are checked together.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Step {
    /// What the rules are about, such as `its form`.
    pub subject: String,
    /// Their IDs. Empty for the relay policy.
    pub rules: Vec<String>,
    /// The result.
    #[serde(flatten)]
    pub outcome: Outcome,
}

/// The result of a [`Step`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "outcome", rename_all = "snake_case")]
pub enum Outcome {
    /// It obeys all these rules.
    Passed,
    /// The first of them that it breaks.
    Broken(Refusal),
    /// The node cannot check them.
    Unchecked {
        /// What the node lacks.
        reason: String,
    },
}
