//! Two transactions spend the same coin, and a chain can hold only one. What does that mean for the loser's recipients?

use serde::{Deserialize, Serialize};
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::{Output, Transaction};

use crate::flow::{self, Role};

/// What has become of the losing transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    /// The winner pays the same recipients, as after a fee bump (RBF).
    Replaced,
    /// The payer took the coins back before any confirmation.
    Cancelled,
    /// A recipient has lost the payment in another way.
    DoubleSpent,
}

impl Outcome {
    /// The words before and after the winner's id, in a sentence about the loser.
    pub fn about_loser(self) -> [&'static str; 2] {
        match self {
            Outcome::Replaced => ["Replaced by ", ", which pays the same recipients"],
            Outcome::Cancelled => ["Cancelled by ", ", which spends the same coin without this payment"],
            Outcome::DoubleSpent => ["Lost against a double spend: ", " spends the same coin"],
        }
    }

    /// The words before and after the loser's id, in a sentence about the winner.
    pub fn about_winner(self) -> [&'static str; 2] {
        match self {
            Outcome::Replaced => ["It replaces ", ", which paid the same recipients"],
            Outcome::Cancelled => ["It cancels ", ", which spent the same coin"],
            Outcome::DoubleSpent => ["It won a double spend against ", ", which spent the same coin"],
        }
    }
}

/// Two transactions with a common input.
#[derive(Clone, Copy, Debug)]
pub struct Conflict<'a> {
    /// It has left the mempool or the active chain.
    pub loser: &'a Transaction,
    /// It is in the mempool or the active chain.
    pub winner: &'a Transaction,
    /// Whether a block had the loser.
    pub was_confirmed: bool,
}

impl Conflict<'_> {
    /// The outcome as anybody can read it from the two transactions. It relies on the guess which output is change.
    pub fn outcome(&self) -> Outcome {
        let change = if self.loser_pays_itself() { Vec::new() } else { change_locks(self.loser) };
        let before = flow::sums_by_lock(self.loser);

        // A wallet cancels by sending everything to one new address of its own.
        let is_swept = matches!(&self.winner.outputs[..], [only] if !before.contains_key(&only.lock));
        match self.outcome_for_payer(|lock| change.binary_search(lock).is_ok()) {
            Outcome::Replaced if self.redirects_guessed_change() => Outcome::DoubleSpent,
            Outcome::DoubleSpent if is_swept && !self.was_confirmed => Outcome::Cancelled,
            outcome => outcome,
        }
    }

    /// The guessed change may be the real payment. A fee bump makes it smaller, but gives it to nobody else.
    fn redirects_guessed_change(&self) -> bool {
        let before = flow::sums_by_lock(self.loser);
        let after = flow::sums_by_lock(self.winner);

        let mut outputs = self.loser.outputs.iter().zip(flow::roles(self.loser));
        outputs.any(|(output, role)| role == Role::GuessedChange && after.get(&output.lock) < before.get(&output.lock))
            && after.iter().any(|(lock, value)| before.get(lock) < Some(value))
    }

    /// A round amount that returns to the payer may be the payment. Then no output is known to be change.
    fn loser_pays_itself(&self) -> bool {
        let mut outputs = self.loser.outputs.iter().zip(flow::roles(self.loser));
        outputs.any(|(output, role)| role == Role::Change && flow::is_round(output))
    }

    /// The outcome for a caller that knows which locks do not belong to recipients.
    pub fn outcome_for_payer(&self, is_payers: impl Fn(&LockHash) -> bool) -> Outcome {
        let before = flow::sums_by_lock(self.loser);
        let after = flow::sums_by_lock(self.winner);
        let has_change = before.keys().any(&is_payers);

        // Without known change, one output pays for the higher fee. A loss of more than a tenth is not a fee bump.
        let mut may_shrink = !has_change && after.iter().all(|(lock, value)| before.get(lock) >= Some(value));
        let pays_all = before.iter().filter(|(lock, _)| !is_payers(lock)).all(|(lock, promised)| {
            let missing = promised.saturating_sub(after.get(lock).copied().unwrap_or(0));
            missing == 0 || (missing <= promised / 10 && core::mem::take(&mut may_shrink))
        });

        // A payment to oneself has no recipients to compare. Only another one is a version of it.
        let gains_recipient = before.keys().all(&is_payers) && !after.keys().all(&is_payers);

        if pays_all && !gains_recipient {
            Outcome::Replaced
        } else if !self.was_confirmed && after.keys().all(is_payers) {
            Outcome::Cancelled
        } else {
            Outcome::DoubleSpent
        }
    }

    /// The roles of the winner's outputs. A lock that got the loser's change gets change here too.
    pub fn roles_of_winner(&self) -> Vec<Role> {
        let change = change_locks(self.loser);
        let role = |(output, role): (&Output, Role)| match role {
            Role::Payment if change.binary_search(&output.lock).is_ok() => Role::GuessedChange,
            other => other,
        };
        self.winner.outputs.iter().zip(flow::roles(self.winner)).map(role).collect()
    }
}

/// The locks of the inputs and of the change, sorted.
fn change_locks(transaction: &Transaction) -> Vec<LockHash> {
    let outputs = transaction.outputs.iter().zip(flow::roles(transaction));
    let change = outputs.filter(|(_, role)| *role != Role::Payment).map(|(output, _)| output.lock);

    let mut locks: Vec<_> = transaction.inputs.iter().map(|input| input.witness.policy.hash()).chain(change).collect();
    locks.sort_unstable();
    locks
}

#[cfg(test)]
mod tests;
