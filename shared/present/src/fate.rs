//! What a search finds, and a transaction with its coins. The explorer and `tally show` both draw these facts.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_primitives::address::{Address, AddressPrefix};
use tally_primitives::hash::{BlockHash, Txid};
use tally_primitives::transaction::{Coin, OutPoint, Transaction};
use tally_primitives::units::Height;

use crate::conflict::Outcome;
use crate::flow::{self, Parties, Pile, Role};
use crate::owners::Owners;
use crate::status::TransactionStatus;

/// One entry of `search`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "kind", content = "id", rename_all = "snake_case")]
pub enum Found {
    /// A block of any branch.
    Block(BlockHash),
    /// A transaction, which may be lost.
    Transaction(Txid),
    /// An output of a transaction.
    Coin(#[serde(with = "as_text")] OutPoint),
    /// An address of this network.
    Address(Address),
}

impl std::fmt::Display for Found {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Found::Block(hash) => write!(f, "block {hash}"),
            Found::Transaction(txid) => write!(f, "transaction {txid}"),
            Found::Coin(coin) => write!(f, "coin {coin}"),
            Found::Address(address) => write!(f, "address {address}"),
        }
    }
}

/// `gettransactionfate`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TransactionFate {
    /// Its id.
    pub txid: Txid,
    /// Its fields.
    pub transaction: Transaction,
    /// What has become of it.
    pub status: TransactionStatus,
    /// Where the node has found it.
    pub place: Place,
    /// The coins of its inputs, if all are known.
    pub spent: Option<Vec<Coin>>,
    /// What each output is for.
    pub roles: Vec<Role>,
    /// By index, for the outputs that a picture draws and those that were asked for.
    pub fates: BTreeMap<usize, SpendStatus>,
    /// The transaction that spends one of its coins instead, if that is decided.
    pub lost_to: Option<Rival>,
    /// A transaction that has recently lost against this one.
    pub won_against: Option<Rival>,
    /// Makes addresses of the locks.
    pub address_prefix: AddressPrefix,
}

/// The other transaction of a conflict.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Rival {
    /// Its id.
    pub txid: Txid,
    /// Its fields.
    pub transaction: Transaction,
    /// What has become of the loser.
    pub outcome: Outcome,
}

impl Rival {
    /// The winner against a transaction with this status. In a tie there is none.
    pub fn winner_in(status: &TransactionStatus) -> Option<Rival> {
        let TransactionStatus::Conflict { winner, outcome, decided: true, .. } = status else { return None };
        Some(Rival { txid: winner.txid, transaction: winner.transaction.clone(), outcome: *outcome })
    }
}

impl TransactionFate {
    /// The indexes of the outputs that a picture draws, always with `followed`, and the pile of the others.
    pub fn drawn_outputs(&self, followed: Option<usize>) -> (Vec<usize>, Option<Pile>) {
        let outputs = &self.transaction.outputs;
        let coins = Vec::from_iter((0..outputs.len()).filter(|index| !flow::is_commitment(&self.transaction, *index)));
        let values = Vec::from_iter(coins.iter().map(|index| outputs[*index].value));
        let followed = coins.iter().position(|index| Some(*index) == followed);

        let (drawn, pile) = flow::fold_around(&values, followed);
        (drawn.into_iter().map(|position| coins[position]).collect(), pile)
    }

    /// Names the rival, and replaces the node's guesses about change if the owners of the outputs show it.
    pub fn learn_owners(&mut self, owners: &Owners) {
        self.status.learn_names(owners);

        // The winner of a conflict keeps the guesses that follow from its rival.
        for (role, known) in self.roles.iter_mut().zip(owners.known_roles(&self.transaction).unwrap_or_default()) {
            if known == Role::Change || self.won_against.is_none() {
                *role = known;
            }
        }
    }

    /// One sentence that says who pays whom, or what has become of the payment.
    pub fn headline(&self, owners: &Owners) -> String {
        if self.transaction.is_coinbase() {
            return match self.place.height() {
                Height::GENESIS => "The first coins of the network".to_owned(),
                height => format!("The reward of block {height}"),
            };
        }

        let parties = owners.parties(&self.transaction);
        let amount = parties.amount.short();
        if !self.status.is_present() {
            return format!("{} is {}", payment("A", &parties), self.status.state());
        }

        if let Some(loser) = &self.won_against {
            let lost = payment("a", &owners.parties(&loser.transaction));
            match loser.outcome {
                Outcome::Replaced => {}
                Outcome::Cancelled => return format!("The cancellation of {lost}"),
                Outcome::DoubleSpent => return format!("The double spend that undid {lost}"),
            }
        }

        match (parties.payer, parties.payee) {
            (Some(payer), Some(payee)) if payer == payee => format!("{amount} TALLY return to {payer}"),
            (Some(payer), Some(payee)) => format!("{payer} pays {payee} {amount} TALLY"),
            (None, Some(payee)) => format!("{payee} gets {amount} TALLY"),
            (Some(payer), None) if !self.roles.contains(&Role::Payment) => format!("{amount} TALLY return to {payer}"),
            (Some(payer), None) => format!("{payer} pays {amount} TALLY"),
            (None, None) => format!("A payment of {amount} TALLY"),
        }
    }
}

fn payment(article: &str, parties: &Parties<'_>) -> String {
    match (parties.payer, parties.payee) {
        (Some(payer), Some(payee)) => format!("{payer}’s payment to {payee}"),
        (None, Some(payee)) => format!("{article} payment to {payee}"),
        _ => format!("{article} payment of {} TALLY", parties.amount.short()),
    }
}

/// Where the node has found a transaction. A dropped block may have a copy of one that is confirmed, so only
/// [`TransactionStatus`] says what has become of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "status", rename_all = "snake_case")]
pub enum Place {
    /// In the mempool.
    Waiting {
        /// The height of the next block.
        next: Height,
    },
    /// In the active chain.
    Confirmed {
        /// The hash of its block.
        block: BlockHash,
        /// The height of its block.
        height: Height,
        /// The block's time, in seconds since the Unix epoch.
        time: u32,
        /// Its index in the block.
        position: usize,
        /// 1 in the tip.
        confirmations: u32,
    },
    /// Among the transactions that have recently left the mempool.
    Replaced {
        /// The winner.
        by: Txid,
        /// The height of the next block.
        next: Height,
    },
    /// In a block outside the active chain.
    Stale {
        /// The hash of its block.
        block: BlockHash,
        /// The height of its block.
        height: Height,
        /// Its index in the block.
        position: usize,
        /// The winner, if it has lost a conflict.
        #[serde(skip_serializing_if = "Option::is_none")]
        by: Option<Txid>,
    },
}

impl Place {
    /// The height at which its inputs are checked.
    pub fn height(self) -> Height {
        match self {
            Self::Waiting { next } | Self::Replaced { next, .. } => next,
            Self::Confirmed { height, .. } | Self::Stale { height, .. } => height,
        }
    }

    /// Its block, active or not.
    pub fn block(self) -> Option<BlockHash> {
        match self {
            Self::Confirmed { block, .. } | Self::Stale { block, .. } => Some(block),
            _ => None,
        }
    }
}

/// What has become of an output.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "fate", rename_all = "snake_case")]
pub enum SpendStatus {
    /// No transaction spends it.
    Unspent,
    /// An unconfirmed transaction spends it.
    SpenderWaits {
        /// The spender.
        spent_by: Txid,
    },
    /// A confirmed transaction spends it.
    Spent {
        /// The spender.
        spent_by: Txid,
        /// The height of the spender's block.
        spent_at: Height,
    },
    /// It is spent, but the search did not find the spender.
    SpentSomewhere,
    /// The active chain and the mempool lack its transaction, or it is only a commitment.
    NoCoin,
}

/// A coin as `TXID:INDEX`, so that every `id` is text.
mod as_text {
    use serde::{Deserialize, Deserializer, Serializer, de};
    use tally_primitives::transaction::OutPoint;

    pub fn serialize<S: Serializer>(coin: &OutPoint, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(coin)
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<OutPoint, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
    }
}

#[cfg(test)]
mod tests;
