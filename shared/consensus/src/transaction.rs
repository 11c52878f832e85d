//! Rules about a transaction in isolation: nothing but its own bytes is needed (TX-01 to TX-04).

use std::collections::BTreeSet;

use tally_primitives::transaction::{COINBASE_HEIGHT_SIZE, Transaction};
use tally_primitives::units::Amount;

use crate::error::{RuleError, ValueFault};

/// The longest memo of a transaction, in bytes. Longer data belongs elsewhere: every node keeps each memo forever.
pub const MAX_MEMO_SIZE: usize = 80;

/// The shortest memo of a coinbase, in bytes: it begins with the block's height (BLK-05).
pub(crate) const MIN_COINBASE_MEMO_SIZE: usize = COINBASE_HEIGHT_SIZE;

/// The longest memo of a coinbase, in bytes. It has room for the numbers that miners count up, and for a name.
pub(crate) const MAX_COINBASE_MEMO_SIZE: usize = 100;

/// Where a transaction is found. Only the first one of a block may have no inputs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Place {
    /// The first transaction of a block: the coinbase.
    FirstInBlock,
    /// Any other transaction of a block, and every one in a mempool.
    Elsewhere,
}

/// Checks all rules about a transaction in isolation. Without inputs it counts as a coinbase.
/// [`check_block`](crate::block::check_block) and [`check_loose_transaction`] also check whether a coinbase may be in
/// this place.
///
/// # Errors
/// The first rule that is broken.
pub fn check_transaction(transaction: &Transaction) -> Result<(), RuleError> {
    let place = if transaction.is_coinbase() { Place::FirstInBlock } else { Place::Elsewhere };
    check_transaction_at(transaction, place)
}

/// Checks all rules about a transaction that is not in a block, such as a new payment for the mempool. A coinbase is
/// refused (TX-01).
///
/// # Errors
/// The first rule that is broken.
pub fn check_loose_transaction(transaction: &Transaction) -> Result<(), RuleError> {
    check_transaction_at(transaction, Place::Elsewhere)
}

/// Checks all rules about a transaction in isolation, found in this place.
///
/// # Errors
/// The first rule that is broken.
pub(crate) fn check_transaction_at(transaction: &Transaction, place: Place) -> Result<(), RuleError> {
    check_inputs_and_outputs_present(transaction, place)?;
    check_output_values(transaction)?;
    check_inputs_distinct(transaction)?;
    check_memo_size(transaction)
}

/// TX-01: at least one input (unless coinbase) and one output.
///
/// So no valid transaction has an encoding of 64 bytes (28 bytes without inputs and outputs, and 40 for each output).
/// Otherwise somebody could pass off a transaction as an inner node of the Merkle tree (CVE-2017-12842).
///
/// # Errors
/// [`RuleError::NoInputsOrOutputs`].
pub fn check_inputs_and_outputs_present(transaction: &Transaction, place: Place) -> Result<(), RuleError> {
    let inputs_missing = transaction.inputs.is_empty() && place == Place::Elsewhere;
    if inputs_missing || transaction.outputs.is_empty() {
        return Err(RuleError::NoInputsOrOutputs {
            inputs: transaction.inputs.len(),
            outputs: transaction.outputs.len(),
        });
    }
    Ok(())
}

/// TX-02: every output's value is positive (zero is allowed in a coinbase) and at most the maximum supply; so is their
/// sum.
///
/// In 2010 a sum that overflowed created 184 billion bitcoins (CVE-2010-5139). A coinbase may pay zero because a block
/// without fees has nothing to claim after the last halving, and the chain must go on.
///
/// # Errors
/// [`RuleError::BadOutputValue`].
pub fn check_output_values(transaction: &Transaction) -> Result<(), RuleError> {
    let mut sum = Amount::ZERO;
    for (output, value) in transaction.outputs.iter().map(|output| output.value).enumerate() {
        let fault = |fault| RuleError::BadOutputValue { output, value, fault };
        if value == Amount::ZERO && !transaction.is_coinbase() {
            return Err(fault(ValueFault::Zero));
        }
        if value > Amount::MAX_SUPPLY {
            return Err(fault(ValueFault::AboveMaximum));
        }
        sum = match sum.checked_add(value) {
            Some(sum) if sum <= Amount::MAX_SUPPLY => sum,
            _ => return Err(fault(ValueFault::SumAboveMaximum)),
        };
    }
    Ok(())
}

/// TX-03: no outpoint twice in one transaction. That would be a double spend within one payment (CVE-2018-17144).
///
/// # Errors
/// [`RuleError::DuplicateInput`].
pub fn check_inputs_distinct(transaction: &Transaction) -> Result<(), RuleError> {
    let mut seen = BTreeSet::new();
    for input in &transaction.inputs {
        if !seen.insert(&input.outpoint) {
            return Err(RuleError::DuplicateInput { outpoint: input.outpoint });
        }
    }
    Ok(())
}

/// TX-04: the memo is at most 80 bytes; in a coinbase 8 to 100.
///
/// # Errors
/// [`RuleError::BadMemoSize`].
pub fn check_memo_size(transaction: &Transaction) -> Result<(), RuleError> {
    let (min, max) =
        if transaction.is_coinbase() { (MIN_COINBASE_MEMO_SIZE, MAX_COINBASE_MEMO_SIZE) } else { (0, MAX_MEMO_SIZE) };
    let size = transaction.memo.len();
    if (min..=max).contains(&size) { Ok(()) } else { Err(RuleError::BadMemoSize { size, min, max }) }
}
