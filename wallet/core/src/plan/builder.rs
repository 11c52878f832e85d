//! Builds a payment: [`crate::selection`] chooses the coins, and this file makes inputs, outputs and a fee of them.

use tally_consensus::transaction::MAX_MEMO_SIZE;
use tally_primitives::hash::LockHash;
use tally_primitives::transaction::{DUST_LIMIT, Output};
use tally_primitives::units::Amount;

use super::sizes::{output_size, size_without_inputs};
use super::{Payment, PaymentError, Recipient, Request, SendAmount};
use crate::ledger::{OwnedCoin, saturating_sum, sum};
use crate::selection::{self, Candidate, LONG_TERM_RATE, SelectionError, Target};

/// Plans a payment. All `coins` must be spendable, and none may be in `request.must_spend`. The wallet's own unconfirmed change is used only for `max`,
/// or if the confirmed coins cannot make the payment.
pub fn plan(request: &Request, coins: &[OwnedCoin]) -> Result<Payment, PaymentError> {
    let exact_sum = check_request(request)?;

    let all: Vec<(&OwnedCoin, usize)> = coins.iter().map(|coin| (coin, request.input_size)).collect();
    let payment = if max_recipient(request).is_some() {
        choose(request, exact_sum, &all)?
    } else {
        let confirmed: Vec<_> = all.iter().copied().filter(|(coin, _)| coin.height.is_some()).collect();
        choose(request, exact_sum, &confirmed).or_else(|_| choose(request, exact_sum, &all))?
    };

    request.limit.check(payment.fee, payment.size, payment.amount(), request.parents)?;
    Ok(payment)
}

/// Refuses a request that no coins can fulfil. Returns the sum for all recipients except a `max` one.
fn check_request(request: &Request) -> Result<Amount, PaymentError> {
    if request.memo.len() > MAX_MEMO_SIZE {
        return Err(PaymentError::MemoTooLong { size: request.memo.len() });
    }

    let mut exact_amounts = Vec::new();
    for recipient in &request.recipients {
        match recipient.amount {
            SendAmount::Exactly(amount) if amount < DUST_LIMIT => return Err(PaymentError::Dust { amount }),
            SendAmount::Exactly(amount) => exact_amounts.push(amount),
            SendAmount::Max => {}
        }
    }

    if request.recipients.len() - exact_amounts.len() > 1 {
        return Err(PaymentError::SeveralMax);
    }
    Ok(saturating_sum(exact_amounts))
}

/// Selects from `coins`, and computes the inputs and outputs of the payment.
///
/// `exact_sum` is the sum for all recipients except a `max` one. Each coin comes with the size of its input.
pub fn choose(request: &Request, exact_sum: Amount, coins: &[(&OwnedCoin, usize)]) -> Result<Payment, SelectionError> {
    // The order in which the wallet has learnt of its coins must not change a payment.
    let mut coins = coins.to_vec();
    coins.sort_unstable_by_key(|(coin, _)| coin.outpoint);

    // 1. Coin selection needs only values and sizes.
    let candidates: Vec<Candidate> =
        coins.iter().map(|(coin, input_size)| Candidate { value: coin.value, input_size: *input_size }).collect();
    let target = target(request, exact_sum, &coins);

    // 2. Select. With `max`, the payment spends every coin that is worth its fee, and has no change.
    let max_to = max_recipient(request);
    let (selection, rest) = match max_to {
        Some(_) => selection::select_all(&candidates, &target)?,
        None => (selection::select(&candidates, &target)?, Amount::ZERO),
    };

    // 3. Make inputs and outputs, each in a fixed order (like BIP 69) that reveals nothing about the wallet or the change.
    let amounts = recipient_amounts(request, rest);
    let spent = sorted_inputs(request, selection.chosen.iter().map(|index| coins[*index].0));
    let outputs = sorted_outputs(request, &amounts, selection.change);

    // 4. The target counted the fee for unconfirmed parents (CPFP) as an amount. It has no output, so the miner gets it.
    let fee = saturating_sum([selection.fee, request.parents.missing_fee(request.rate)]);

    let memo = request.memo.clone();
    Ok(Payment { amounts, change: selection.change, max_to, fee, size: selection.size, spent, outputs, memo })
}

fn max_recipient(request: &Request) -> Option<LockHash> {
    let recipient = request.recipients.iter().find(|recipient| recipient.amount == SendAmount::Max)?;
    Some(recipient.to)
}

/// What each recipient gets. A `max` recipient gets `rest`.
fn recipient_amounts(request: &Request, rest: Amount) -> Vec<Amount> {
    let amount = |recipient: &Recipient| match recipient.amount {
        SendAmount::Exactly(amount) => amount,
        SendAmount::Max => rest,
    };
    request.recipients.iter().map(amount).collect()
}

/// The coins that the request must spend, and the selected ones.
fn sorted_inputs<'a>(request: &'a Request, selected: impl Iterator<Item = &'a OwnedCoin>) -> Vec<OwnedCoin> {
    let mut spent: Vec<OwnedCoin> = request.must_spend.iter().chain(selected).cloned().collect();
    spent.sort_by_key(|coin| coin.outpoint);
    spent
}

/// An output for each recipient, and one for the change.
fn sorted_outputs(request: &Request, amounts: &[Amount], change: Option<Amount>) -> Vec<Output> {
    let mut outputs = Vec::new();
    for (recipient, value) in request.recipients.iter().zip(amounts) {
        outputs.push(Output { value: *value, lock: recipient.to });
    }
    if let Some(value) = change {
        outputs.push(Output { value, lock: request.change_to });
    }

    outputs.sort_by_key(|output| (output.value, output.lock));
    outputs
}

fn target(request: &Request, exact_sum: Amount, coins: &[(&OwnedCoin, usize)]) -> Target {
    // The parents cost money, but they take no room in this transaction.
    let amount = saturating_sum([exact_sum, request.parents.missing_fee(request.rate)]);
    let own_size = size_without_inputs(request.recipients.len(), request.memo.len());
    Target {
        amount,
        given: sum(&request.must_spend),
        fixed_size: own_size + request.must_spend.len() * request.input_size,
        change_size: output_size(),
        change_input_size: request.input_size,
        rate: request.rate,
        long_term_rate: LONG_TERM_RATE,
        seed: selection::seed_of(exact_sum, coins.iter().map(|(coin, _)| &coin.outpoint)),
    }
}
