//! Why the chain refuses something, or cannot continue.

use tally_consensus::error::{RuleError, RuleId};
use tally_primitives::hash::BlockHash;

use crate::chain::index::EntryId;
use crate::chain::store::StoreError;

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ChainError {
    #[error("block {hash}: {error}")]
    Rule {
        hash: BlockHash,
        #[source]
        error: RuleError,
    },
    /// Not known yet (HDR-04), which is nobody's fault: the header may have overtaken its parent on the way.
    #[error("block {hash}: its parent {parent} is unknown (HDR-04)")]
    UnknownParent { hash: BlockHash, parent: BlockHash },
    /// The block, or one below it, was found invalid before.
    #[error("block {hash} is known to be invalid")]
    KnownInvalid { hash: BlockHash },
    #[error("block {hash} is unknown")]
    UnknownBlock { hash: BlockHash },
    #[error("the genesis block cannot be invalidated")]
    GenesisIsValid,
    /// A block that would have to be taken off the chain is not stored: it was pruned, or lost by damage.
    #[error("the chain cannot go back that far: this node does not have block {hash} of height {height} any more")]
    TooDeep { hash: BlockHash, height: u32 },
    #[error("a better chain forks below block {height}, which this node has pruned or skipped with a snapshot")]
    ReorgTooDeep { height: u32 },
    /// The driver holds the chain ([`Chain::hold_on`](super::Chain::hold_on)) while blocks leave it.
    #[error("the node stops, so block {hash} stays valid: invalidate it again after the next start")]
    Interrupted { hash: BlockHash },
    #[error("the store belongs to another network: its genesis is {found}, this network's is {expected}")]
    WrongGenesis { expected: BlockHash, found: BlockHash },
    #[error("the store is inconsistent: {what}")]
    Inconsistent { what: String },
    /// A block that was connected once breaks a rule with the store's coins. The chain blames its store for that. But in
    /// a sound store, the rules have changed or the first verdict was wrong.
    #[error("the store is inconsistent: block {hash} was connected before, and now: {error}")]
    NoLongerValid { hash: BlockHash, error: Box<RuleError> },
    #[error(transparent)]
    Store(#[from] StoreError),
}

impl ChainError {
    pub fn rule_id(&self) -> Option<RuleId> {
        match self {
            Self::Rule { error, .. } => Some(error.rule_id()),
            Self::UnknownParent { .. } => Some(RuleId::Hdr04),
            _ => None,
        }
    }

    /// Whether the chain itself cannot go on. The other errors are about what it was given.
    pub fn is_fatal(&self) -> bool {
        matches!(
            self,
            Self::WrongGenesis { .. }
                | Self::ReorgTooDeep { .. }
                | Self::Inconsistent { .. }
                | Self::NoLongerValid { .. }
                | Self::Store(_)
        )
    }
}

/// Why a step cannot connect a block.
pub(super) enum ConnectError {
    /// The block breaks a rule.
    Invalid { id: EntryId, error: RuleError },
    /// Nothing is known about the block.
    Store(StoreFault),
}

impl From<ChainError> for ConnectError {
    fn from(error: ChainError) -> Self {
        Self::Store(error.into())
    }
}

/// How the store has made a step fail.
pub(super) enum StoreFault {
    /// It does not have a body that it said it had.
    BodyLost(EntryId),
    Chain(ChainError),
}

impl From<ChainError> for StoreFault {
    fn from(error: ChainError) -> Self {
        Self::Chain(error)
    }
}
