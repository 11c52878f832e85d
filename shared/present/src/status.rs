//! The two answers that every view of a reorg gives: how a branch compares with the active chain, and what has become
//! of a transaction. The node finds them, and the explorer, `tally show` and the control room say them in these words.

use std::fmt;

use serde::{Deserialize, Serialize};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::Transaction;
use tally_primitives::units::{Amount, Height};

use crate::conflict::Outcome;
use crate::flow::CoinState;
use crate::owners::Owners;

/// How a branch compares with the active chain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum BranchStatus {
    Active,
    LessWork,
    EqualWork,
    /// It has more work, but the node lacks some of its blocks.
    Downloading,
    /// It has more work and all its blocks are stored, but the node has not connected them.
    NotConnected,
    Invalid,
}

impl BranchStatus {
    /// Whether the branch has lost. After a tie, it can still win with one block.
    pub fn has_lost(self) -> bool {
        matches!(self, BranchStatus::LessWork | BranchStatus::Invalid)
    }

    /// Where a block of such a branch is, and why.
    pub fn describe_block(self) -> &'static str {
        match self {
            BranchStatus::Active => "In the active chain",
            BranchStatus::LessWork => "Not in the active chain: another chain has more work",
            BranchStatus::EqualWork => {
                "Not in the active chain: both chains have equal work, and this node got the other one first. The next \
                 block decides"
            }
            BranchStatus::Downloading => {
                "Not in the active chain: its chain has more work, but this node is still downloading the blocks"
            }
            BranchStatus::NotConnected => {
                "Not in the active chain: its chain has more work, but this node has not connected the blocks"
            }
            BranchStatus::Invalid => {
                "Invalid: this block or one of its ancestors breaks a rule, or was marked as invalid manually"
            }
        }
    }
}

/// What has become of a transaction. It does not depend on the block in which somebody has found the transaction.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "status", rename_all = "snake_case")]
pub enum TransactionStatus {
    /// The active chain has it.
    Confirmed { block: BlockHash, height: Height },
    /// The mempool has it.
    Waiting,
    /// Another transaction spends one of its coins.
    Conflict {
        winner: Payment,
        /// The height of the winner's block. `None` while the winner is unconfirmed.
        height: Option<Height>,
        outcome: Outcome,
        /// False while its own branch can still win, or while the double spend of a once confirmed payment waits.
        decided: bool,
    },
    /// It spends a coin that only a dropped branch has: a reward, or an output of a payment that has lost.
    NoCoin,
    /// It is the coinbase of a dropped block, and no other block can have it.
    DroppedReward,
    /// The node has found neither the transaction nor a reason why a block could not confirm it.
    Absent,
}

/// A transaction, with what a list says about it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Payment {
    pub txid: Txid,
    /// Without the change, which may be a guess.
    pub paid: Amount,
    /// `alice → bob`, if one of them has a name.
    pub parties: Option<String>,
    pub transaction: Transaction,
}

impl TransactionStatus {
    /// Whether the active chain or the mempool has it.
    pub fn is_present(&self) -> bool {
        matches!(self, Self::Confirmed { .. } | Self::Waiting)
    }

    /// Whether its outputs will never be coins. After a fee bump that is so too, though nobody has lost money.
    pub fn is_gone(&self) -> bool {
        matches!(self, Self::Conflict { decided: true, .. } | Self::NoCoin | Self::DroppedReward)
    }

    /// Whether its recipients have lost their money.
    pub fn is_lost(&self) -> bool {
        self.is_gone() && !matches!(self, Self::Conflict { outcome: Outcome::Replaced, .. })
    }

    /// The transaction that spends one of its coins, also before the conflict is decided.
    pub fn rival(&self) -> Option<&Payment> {
        let Self::Conflict { winner, .. } = self else { return None };
        Some(winner)
    }

    /// The state of its outputs, unless another transaction spends them.
    pub fn coin_state(&self) -> CoinState {
        match self {
            Self::Confirmed { .. } => CoinState::Unspent,
            _ if self.is_gone() => CoinState::Lost,
            _ => CoinState::Waiting,
        }
    }

    /// The word for [`TransactionStatus::coin_state`].
    pub fn describe_coin(&self) -> &'static str {
        match self.coin_state() {
            CoinState::Lost => self.state(),
            CoinState::Waiting => "unconfirmed",
            CoinState::Unspent | CoinState::Spent => "unspent (a UTXO)",
        }
    }

    /// The word that continues "The payment is …".
    pub fn state(&self) -> &'static str {
        match self {
            Self::Confirmed { .. } => "confirmed",
            Self::Waiting => "waiting",
            Self::Conflict { decided: false, .. } => "in conflict",
            Self::Conflict { outcome: Outcome::Replaced, .. } => "replaced",
            Self::Conflict { outcome: Outcome::Cancelled, .. } => "cancelled",
            Self::Conflict { outcome: Outcome::DoubleSpent, .. } | Self::NoCoin | Self::DroppedReward => "lost",
            Self::Absent => "unconfirmed",
        }
    }

    /// The reason for [`TransactionStatus::state`], for a reader who has found it in a block outside the active chain.
    pub fn reason(&self) -> String {
        match self {
            Self::Confirmed { height, .. } => format!("block {height} of the active chain has it too"),
            Self::Waiting => "it is in the mempool, for another block".to_owned(),
            Self::Conflict { height: None, outcome: Outcome::Replaced, .. } => {
                "the mempool has a version that pays the same recipients".to_owned()
            }
            Self::Conflict { winner, height: None, .. } => {
                format!("an unconfirmed transaction spends the same coin ({winner})")
            }
            Self::Conflict { winner, height: Some(height), decided: false, .. } => format!(
                "block {height} of the active chain spends the same coin ({winner}), but its own branch can still win"
            ),
            Self::Conflict { height: Some(height), outcome: Outcome::Replaced, .. } => {
                format!("block {height} of the active chain has a version that pays the same recipients")
            }
            Self::Conflict { winner, height: Some(height), .. } => {
                format!("a double spend in block {height} of the active chain took its coin ({winner})")
            }
            Self::NoCoin => "it spends a coin that only its own branch has".to_owned(),
            Self::DroppedReward => "a reward counts only while its block is in the active chain".to_owned(),
            Self::Absent => "neither the active chain nor the mempool has it, and no double spend was found".to_owned(),
        }
    }

    /// Names the payer and the payee of the rival.
    pub fn learn_names(&mut self, owners: &Owners) {
        if let Self::Conflict { winner, .. } = self {
            winner.learn_names(owners);
        }
    }
}

impl fmt::Display for TransactionStatus {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.state(), self.reason())
    }
}

impl Payment {
    pub fn of(transaction: &Transaction, owners: &Owners) -> Payment {
        Payment {
            txid: transaction.txid(),
            paid: owners.paid(transaction),
            parties: owners.describe(transaction),
            transaction: transaction.clone(),
        }
    }

    pub(crate) fn learn_names(&mut self, owners: &Owners) {
        *self = Payment::of(&self.transaction, owners);
    }
}

impl fmt::Display for Payment {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} TALLY", self.parties.as_deref().unwrap_or("a payment of"), self.paid.short())
    }
}
