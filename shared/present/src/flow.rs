//! What a picture of a transaction says about its coins. The wallet, the explorer and the stage only draw it.

use core::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use tally_primitives::filter_commitment::FilterCommitment;
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::{Output, Transaction};
use tally_primitives::units::{Amount, Height};

use crate::names::Name;

/// What has become of a coin.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CoinState {
    /// A UTXO.
    Unspent,
    /// Another transaction has it as an input.
    Spent,
    /// No block has its transaction yet.
    Waiting,
    /// Its transaction has lost against a double spend, or has left the chain.
    Lost,
}

/// What an output is for. The chain does not say it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Role {
    /// Money for somebody else.
    Payment,
    /// It returns to the lock of an input, or to another lock that is known as the payer's.
    Change,
    /// Of two outputs, only the other one has a round amount.
    GuessedChange,
}

/// The memo of the background payments that `testnet crowd` makes. Pictures of the mempool mark all other payments.
pub const CROWD_MEMO: &[u8] = b"crowd";

/// People type amounts that are multiples of 0.001 TALLY. Change is what a fee leaves, and is seldom one.
const ROUND_NOTCHES: u64 = 100_000;

pub(crate) fn is_round(output: &Output) -> bool {
    output.value.to_notches().is_multiple_of(ROUND_NOTCHES)
}

/// The role of each output.
pub fn roles(transaction: &Transaction) -> Vec<Role> {
    let mut spent: Vec<LockHash> = transaction.inputs.iter().map(|input| input.witness.policy.hash()).collect();
    spent.sort_unstable();
    let returns = |output: &Output| spent.binary_search(&output.lock).is_ok();
    let may_guess = !transaction.is_coinbase()
        && matches!(&transaction.outputs[..], [a, b] if is_round(a) != is_round(b) && !returns(a) && !returns(b));
    let role = |output: &Output| match output {
        _ if returns(output) => Role::Change,
        _ if may_guess && !is_round(output) => Role::GuessedChange,
        _ => Role::Payment,
    };
    transaction.outputs.iter().map(role).collect()
}

/// The lock to which a coinbase pays most. Nobody has mined the initial coins of the genesis block.
pub fn reward_lock(coinbase: &Transaction, height: Height) -> Option<LockHash> {
    let largest = coinbase.outputs.iter().max_by_key(|output| output.value);
    largest.filter(|_| height > Height::GENESIS).map(|output| output.lock)
}

/// What a transaction pays: its outputs without the change. If all of them return to the payer, they all count.
pub fn paid(transaction: &Transaction) -> Amount {
    let roles = roles(transaction);
    let pays_others = roles.contains(&Role::Payment);
    let counted = transaction.outputs.iter().zip(roles).filter(|(_, role)| *role == Role::Payment || !pays_others);
    sum(counted.map(|(output, _)| output.value))
}

/// The outputs of a payment to oneself without its change. Of two amounts, the payer has typed the round one.
pub fn paid_to_self(outputs: &[Output]) -> &[Output] {
    match outputs {
        [a, b] if a.lock != b.lock && is_round(a) != is_round(b) => {
            core::slice::from_ref(if is_round(a) { a } else { b })
        }
        all => all,
    }
}

/// Who pays whom, as far as their locks have names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Parties<'a> {
    /// The owner of all inputs.
    pub payer: Option<&'a Name>,
    /// The owner of all outputs but the change.
    pub payee: Option<&'a Name>,
    /// See [`paid`].
    pub amount: Amount,
}

/// The notches that each lock receives.
pub(crate) fn sums_by_lock(transaction: &Transaction) -> BTreeMap<LockHash, u64> {
    let mut sums = BTreeMap::new();
    for output in &transaction.outputs {
        let sum = sums.entry(output.lock).or_insert(0);
        *sum = output.value.to_notches().saturating_add(*sum);
    }
    sums
}

/// Whether an output only commits to filters, and pays nobody (BLK-07).
pub fn is_commitment(transaction: &Transaction, index: usize) -> bool {
    transaction.is_coinbase() && transaction.outputs.get(index).and_then(FilterCommitment::of_output).is_some()
}

/// What a picture says in place of the address of a [commitment](is_commitment).
pub const COMMITMENT_TEXT: &str = "commits to the filters of the blocks below";

/// What a picture of a coinbase shows in place of inputs. The genesis block has no other transaction, and so no fees.
pub fn coinbase_source(height: Option<Height>) -> &'static str {
    if height == Some(Height::GENESIS) { "New money" } else { "New money and fees" }
}

/// A picture has room for this many inputs, and as many outputs.
pub(crate) const MOST_DRAWN: usize = 4;

/// Coins that are drawn as one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct Pile {
    /// At least two.
    pub count: usize,
    /// Their sum.
    pub value: Amount,
}

/// The positions of the coins that are drawn, and a pile of the others. If there are too many, the largest are drawn.
pub fn fold(values: &[Amount]) -> (Vec<usize>, Option<Pile>) {
    fold_around(values, None)
}

/// Like [`fold`], but the coin that the reader follows is never in the pile.
pub(crate) fn fold_around(values: &[Amount], followed: Option<usize>) -> (Vec<usize>, Option<Pile>) {
    let mut drawn: Vec<usize> = (0..values.len()).collect();
    if values.len() <= MOST_DRAWN {
        return (drawn, None);
    }
    drawn.sort_by_key(|index| (Some(*index) != followed, Reverse(values[*index])));
    let others = drawn.split_off(MOST_DRAWN - 1);
    (drawn, Some(Pile { count: others.len(), value: sum(others.iter().map(|position| values[*position])) }))
}

/// The value that is written on a coin: whole TALLY, or three significant digits below 100.
pub fn rounded(value: Amount) -> Amount {
    let notches = value.to_notches();
    let digits = notches.checked_ilog10().map_or(0, |log| log + 1);
    let step = 10_u64.pow(digits.saturating_sub(3)).min(Amount::ONE_TALLY.to_notches());
    Amount::from_notches(notches.saturating_add(step / 2) / step * step)
}

pub(crate) fn sum(values: impl Iterator<Item = Amount>) -> Amount {
    Amount::checked_sum(values).unwrap_or(Amount::from_notches(u64::MAX))
}

#[cfg(test)]
pub(crate) mod tests;
